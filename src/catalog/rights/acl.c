/*
 * catalog/rights/acl.c: who may do what: ACLs as the catalogs keep them, and membership in roles.
 */
#include <ctype.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/rights/loan.h"
#include "catalog/rights/membership.h"
#include "catalog/rights/role_rights.h"
#include "types/array/array.h"

const char acl_letters[ACL_BITS + 1] = "arwdDxtXUCTcsAm";

/* ---- items as text ---- */

static Status role_of_text(Ctx *cx, CatView *v, Str text, Oid *out)
{
    CatObject o;
    *out = 0;
    if (text.len > 0 && text.p[0] == '#') {
        for (size_t i = 1; i < text.len && isdigit((unsigned char)text.p[i]); i++) {
            *out = *out * 10 + (Oid)(text.p[i] - '0');
        }
        return ST_OK;
    }
    Status st = text.len > 0 ? catalog_object_named(cx, v, CAT_ROLE, 0, text, &o) : ST_OK;
    if (st == ST_OK && text.len > 0) {
        *out = o.oid != 0 ? o.oid : ACL_NOBODY;
    }
    return st;
}

STATUS acl_item(Ctx *cx, CatView *v, Str text, AclItem *out)
{
    const char *p = memchr(text.p, '=', text.len), *end = text.p + text.len;
    *out = (AclItem){.grantee = ACL_NOBODY};
    if (p == NULL) {
        return ST_OK;
    }
    Status st = role_of_text(cx, v, (Str){text.p, (size_t)(p - text.p)}, &out->grantee);
    for (p++; p < end && *p != '/'; p++) {
        const char *letter = strchr(acl_letters, *p);
        if (letter != NULL) {
            AclMode bit = (AclMode)1 << (letter - acl_letters);
            out->granted |= bit;
            out->grantable |= p + 1 < end && p[1] == '*' ? bit : 0;
        }
    }
    return st == ST_OK && p < end ? role_of_text(cx, v, (Str){p + 1, (size_t)(end - p - 1)}, &out->grantor) : st;
}

void acl_put_item(const AclItem *item, StrBuf *sb)
{
    if (item->grantee != 0) {
        strbuf_printf(sb, "#%u", item->grantee);
    }
    strbuf_putc(sb, '=');
    for (unsigned i = 0; i < ACL_BITS; i++) {
        if (item->granted >> i & 1) {
            strbuf_putc(sb, acl_letters[i]);
        }
        if (item->grantable >> i & 1) {
            strbuf_putc(sb, '*');
        }
    }
    strbuf_printf(sb, "/#%u", item->grantor);
}

/* ---- what holds without an ACL ---- */

AclMode acl_default_owner(char kind)
{
    switch (kind) {
    case 'r': return ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | ACL_REFERENCES | ACL_TRIGGER;
    case 's': return ACL_USAGE | ACL_SELECT | ACL_UPDATE;
    case 'd': return ACL_CREATE | ACL_CREATE_TEMP | ACL_CONNECT;
    case 'f': return ACL_EXECUTE;
    case 'l':
    case 'T':
    case 'F':
    case 'S': return ACL_USAGE;
    case 'n': return ACL_USAGE | ACL_CREATE;
    case 't': return ACL_CREATE;
    case 'L': return ACL_SELECT | ACL_UPDATE;
    case 'p': return ACL_SET | ACL_ALTER_SYSTEM;
    default: return 0;
    }
}

AclMode acl_default_public(char kind)
{
    switch (kind) {
    case 'd': return ACL_CREATE_TEMP | ACL_CONNECT;
    case 'f': return ACL_EXECUTE;
    case 'l':
    case 'T': return ACL_USAGE;
    default: return 0;
    }
}

/* ---- membership ---- */

/* A role and those it is a member of, each once. */
typedef struct Roles {
    U64Map set;
    VEC(Oid) list;
} Roles;

static void roles_init(Roles *r, Ctx *cx)
{
    *r = (Roles){.list = {.budget = cx->budget}};
    u64map_init(&r->set, cx->budget);
}

static void roles_done(Roles *r)
{
    u64map_done(&r->set);
    VEC_DONE(&r->list);
}

static bool roles_have(const Roles *r, Oid role)
{
    uint64_t ignored;
    return u64map_get(&r->set, role, &ignored);
}

static Status roles_add(Ctx *cx, Roles *r, Oid role)
{
    return roles_have(r, role) || (u64map_put(&r->set, role, 0) && VEC_PUSH(&r->list, role))
               ? ST_OK
               : ctx_nomem(cx, sizeof role);
}

/* What it was granted in this way; *io_admin_of 0 or a role: becomes 0 when one of them may grant that. */
static Status add_granted(Ctx *cx, CatView *v, Oid member, CatMembership how, bool inherits, Roles *io,
                          Oid *io_admin_of)
{
    CatRowSet set = {0};
    HeapValue key = cat_oid(member);
    ArenaMark mark = arena_mark(cx->arena);
    Status st = cat_find(cx, v, pg_auth_members_member_role_index, &key, 1, &set);
    for (uint32_t i = 0; st == ST_OK && i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        Oid role = cat_get_oid(&row[pg_auth_members_roleid]);
        *io_admin_of = role == *io_admin_of && row[pg_auth_members_admin_option].u8 ? 0 : *io_admin_of;
        MembershipOptions options = {0};
        st = how != CAT_GRANTED ? catalog_membership_options(cx, v, role, member, &options) : ST_OK;
        const bool counts = how == CAT_PRIVILEGED ? membership_inherits(options, inherits) : !options.no_set;
        st = st == ST_OK && counts ? roles_add(cx, io, role) : st;
    }
    arena_rewind(cx->arena, mark);
    return st;
}

/* roles_is_member_of. */
static Status roles_of(Ctx *cx, CatView *v, Oid member, CatMembership how, Roles *io, Oid *io_admin_of)
{
    CatObject role = {.inherit = true}, database = {.owner = 0};
    Status st = v->database != 0 ? catalog_object(cx, v, CAT_DATABASE, v->database, &database) : ST_OK;
    st = st == ST_OK ? roles_add(cx, io, member) : st;
    for (size_t i = 0; st == ST_OK && i < io->list.n; i++) { /* it grows meanwhile */
        st = how == CAT_PRIVILEGED ? catalog_object(cx, v, CAT_ROLE, io->list.v[i], &role) : ST_OK;
        bool owner = io->list.v[i] == database.owner && role.inherit;
        st = st == ST_OK ? add_granted(cx, v, io->list.v[i], how, role.inherit, io, io_admin_of) : st;
        st = st == ST_OK && owner ? roles_add(cx, io, ROLE_DATABASE_OWNER) : st;
    }
    return st;
}

Status catalog_each_role(Ctx *cx, CatView *v, Oid member, CatMembership how,
                         Status (*fn)(void *arg, Ctx *cx, CatView *v, Oid role), void *arg)
{
    Roles roles;
    Oid none = 0;
    roles_init(&roles, cx);
    Status st = roles_of(cx, v, member, how, &roles, &none);
    for (size_t i = 0; st == ST_OK && i < roles.list.n; i++) {
        st = fn(arg, cx, v, roles.list.v[i]);
    }
    roles_done(&roles);
    return st;
}

static Status is_superuser(Ctx *cx, CatView *v, Oid oid, bool *out)
{
    CatObject role;
    Status st = catalog_object(cx, v, CAT_ROLE, oid, &role);
    *out = st == ST_OK && role.superuser;
    return st;
}

STATUS catalog_is_member(Ctx *cx, CatView *v, Oid member, Oid of, CatMembership how, bool *out_is)
{
    Roles roles;
    Oid none = 0;
    *out_is = member == of;
    Status st = *out_is || how == CAT_GRANTED ? ST_OK : is_superuser(cx, v, member, out_is);
    if (st != ST_OK || *out_is) {
        return st;
    }
    roles_init(&roles, cx);
    st = roles_of(cx, v, member, how, &roles, &none);
    *out_is = st == ST_OK && roles_have(&roles, of);
    roles_done(&roles);
    return st;
}

STATUS catalog_is_admin(Ctx *cx, CatView *v, Oid member, Oid of, bool *out_is)
{
    Roles roles;
    Oid admin_of = of;
    Status st = is_superuser(cx, v, member, out_is);
    if (st != ST_OK || *out_is || member == of) {
        return st;
    }
    roles_init(&roles, cx);
    st = roles_of(cx, v, member, CAT_GRANTED, &roles, &admin_of);
    *out_is = st == ST_OK && admin_of == 0;
    roles_done(&roles);
    return st;
}

/* ---- what an ACL says ---- */

/* Some roles may read, write or maintain all data without a grant. */
static AclMode by_role(char kind, const Roles *roles)
{
    bool reads = roles_have(roles, ROLE_READ_ALL_DATA), writes = roles_have(roles, ROLE_WRITE_ALL_DATA);
    if (kind == 'r' || kind == 's') {
        return (reads ? ACL_SELECT : 0u) | (writes ? ACL_INSERT | ACL_UPDATE | ACL_DELETE : 0u) |
               (roles_have(roles, ROLE_MAINTAIN) ? ACL_MAINTAIN : 0u);
    }
    return kind == 'n' && (reads || writes) ? ACL_USAGE : 0u;
}

/* Adds what the items grant to any of the roles. */
static Status add_items(Ctx *cx, CatView *v, const Roles *roles, const HeapValue *acl, AclMode *io_granted,
                        AclMode *io_grantable)
{
    ArrayView items;
    Status st = ST_OK;
    Str bytes = cat_get_str(acl);
    StrView array = strview_make(bytes.p, (uint32_t)bytes.len), text;
    array_view(&array, &items);
    for (uint32_t i = 0; st == ST_OK && i < items.n; i++) {
        AclItem item;
        array_element(&items, i, &text);
        st = acl_item(cx, v, strview_str(&text), &item);
        if (st == ST_OK && (item.grantee == 0 || roles_have(roles, item.grantee))) {
            *io_granted |= item.granted;
            *io_grantable |= item.grantable;
        }
    }
    return st;
}

STATUS catalog_acl(Ctx *cx, CatView *v, char kind, Oid owner, const HeapValue *acl, Oid role, AclMode want,
                   AclMode *out_allowed, AclMode *out_grantable)
{
    Roles roles;
    Oid none = 0;
    AclMode granted = 0, grantable = 0;
    bool all;
    Status st = is_superuser(cx, v, role, &all);
    roles_init(&roles, cx);
    st = st != ST_OK || all ? st : roles_of(cx, v, role, CAT_PRIVILEGED, &roles, &none);
    bool owns = all || roles_have(&roles, owner);
    if (st == ST_OK && all) {
        granted = want;
    } else if (st == ST_OK && acl->state != HEAP_PRESENT) {
        granted = acl_default_public(kind) | (owns ? acl_default_owner(kind) : 0);
    } else if (st == ST_OK) {
        st = add_items(cx, v, &roles, acl, &granted, &grantable);
    }
    granted |= by_role(kind, &roles) | (owns ? ACL_MAINTAIN : 0u); /* the owner's item does not list it */
    roles_done(&roles);
    if (st == ST_OK) {
        *out_allowed = granted & want;
        if (out_grantable != NULL) {
            *out_grantable = owns ? want : grantable & want;
        }
    }
    return st;
}

STATUS acl_grantor(Ctx *cx, CatView *v, Oid owner, const Acl *acl, Oid role, AclMode want, Oid *out_grantor,
                   AclMode *out_grantable)
{
    Roles roles;
    Oid none = 0;
    bool all;
    Status st = is_superuser(cx, v, role, &all);
    *out_grantor = all ? owner : role;
    *out_grantable = all ? want : 0;
    if (st != ST_OK || all) {
        return st;
    }
    roles_init(&roles, cx);
    st = roles_of(cx, v, role, CAT_PRIVILEGED, &roles, &none);
    for (size_t i = 0; st == ST_OK && i < roles.list.n && *out_grantable != want; i++) {
        AclMode may = roles.list.v[i] == owner ? want : 0;
        for (uint32_t k = 0; k < acl->n; k++) {
            may |= acl->items[k].grantee == roles.list.v[i] ? acl->items[k].grantable & want : 0;
        }
        if (__builtin_popcount(may) > __builtin_popcount(*out_grantable)) {
            *out_grantor = roles.list.v[i];
            *out_grantable = may;
        }
    }
    roles_done(&roles);
    return st;
}

/* Changes of system catalogs are for superusers, whatever their ACLs say. */
static Status allowed_by_acl(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want, AclMode *out)
{
    CatRow row;
    HeapValue key = cat_oid(rel->oid);
    ArenaMark mark = arena_mark(cx->arena);
    *out = 0;
    want &= rel->oid < OID_FIRST_NORMAL && rel->kind == 'r' ? ACL_SELECT | ACL_REFERENCES | ACL_TRIGGER : want;
    Status st = cat_find_one(cx, v, pg_class_oid_index, &key, 1, &row);
    if (st == ST_OK && row.values != NULL) {
        const CatSecured object = {rel->kind == 'S' ? 's' : 'r', rel->oid, rel->owner, &row.values[pg_class_relacl]};
        st = catalog_rights(cx, v, &object, v->role, want, out, NULL);
    }
    arena_rewind(cx->arena, mark);
    return st;
}

/* ---- columns ---- */

static Status may_use_column(Ctx *cx, CatView *v, const CatRelation *rel, const HeapValue *row, AclMode mode, bool *out)
{
    AclMode allowed = 0;
    /* Earlier releases left the ACL on a column that they dropped. */
    const HeapValue *acl = row != NULL && !row[pg_attribute_attisdropped].u8 ? &row[pg_attribute_attacl] : NULL;
    Status st = acl != NULL && acl->state == HEAP_PRESENT
                    ? catalog_acl(cx, v, 'c', rel->owner, acl, v->role, mode, &allowed, NULL)
                    : ST_OK;
    *out = allowed == mode;
    return st;
}

/* One of them is enough for a statement that names none: SELECT count(*), SELECT ... FOR UPDATE, INSERT ... DEFAULT VALUES. */
static Status may_use_some(Ctx *cx, CatView *v, const CatRelation *rel, AclMode mode, bool *out)
{
    CatRowSet rows = {0};
    HeapValue key = cat_oid(rel->oid);
    Status st = cat_find(cx, v, pg_attribute_relid_attnum_index, &key, 1, &rows);
    *out = false;
    for (uint32_t i = 0; st == ST_OK && !*out && i < rows.n; i++) {
        st = may_use_column(cx, v, rel, rows.rows[i].values, mode, out);
    }
    return st;
}

/* What a statement does with columns, and whose uses are meant. */
typedef struct Uses {
    const CatColumnUse *v;
    uint32_t n;
    Oid as;
} Uses;

static Status may_use_named(Ctx *cx, CatView *v, const CatRelation *rel, AclMode mode, const Uses *uses, bool *out)
{
    Status st = ST_OK;
    bool some = false;
    *out = true;
    for (uint32_t i = 0; st == ST_OK && *out && i < uses->n; i++) {
        CatRow row;
        const CatColumnUse *use = &uses->v[i];
        HeapValue key[2] = {cat_oid(rel->oid), cat_int2(use->attribute)};
        if (use->table == rel->oid && use->mode == mode && use->as == uses->as) {
            some = true;
            st = cat_find_one(cx, v, pg_attribute_relid_attnum_index, key, 2, &row);
            st = st == ST_OK ? may_use_column(cx, v, rel, row.values, mode, out) : st;
        }
    }
    return st != ST_OK || some ? st : may_use_some(cx, v, rel, mode, out);
}

/* What the whole table does not allow, do its columns? *io: what they do not, either. */
static Status ask_columns(Ctx *cx, CatView *v, const CatRelation *rel, const Uses *uses, AclMode *io)
{
    static const AclMode modes[] = {ACL_SELECT, ACL_INSERT, ACL_UPDATE, ACL_REFERENCES};
    Status st = ST_OK;
    ArenaMark mark = arena_mark(cx->arena);
    for (unsigned i = 0; st == ST_OK && i < ARRAY_LEN(modes); i++) {
        bool may = false;
        st = (*io & modes[i]) != 0 ? may_use_named(cx, v, rel, modes[i], uses, &may) : ST_OK;
        *io &= may ? ~modes[i] : ~0u;
    }
    arena_rewind(cx->arena, mark);
    return st;
}

/* ---- relations ---- */

static Status borrow_columns(Ctx *cx, CatView *v, const CatRelation *rel, const Uses *uses, AclMode *io_missing)
{
    bool is_lent = false;
    TRY(catalog_borrow(cx, v, &(Loan){v->role, rel->oid, LOAN_ANY_COLUMN}, &is_lent));
    for (uint32_t i = 0; is_lent && i < uses->n; i++) {
        const CatColumnUse *use = &uses->v[i];
        if (use->table == rel->oid && use->as == uses->as) {
            TRY(catalog_borrow(cx, v, &(Loan){v->role, rel->oid, use->attribute}, &is_lent));
        }
    }
    *io_missing = is_lent ? 0 : *io_missing;
    return ST_OK;
}

/* `uses` NULL: the privileges must be on the whole table. */
static Status may_use(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want, bool any, const Uses *uses)
{
    bool may = rel->owner == v->role && !rel->has_acl;
    AclMode allowed;
    TRY(catalog_check_loans(cx, v, rel->oid, v->role));
    Status st = may ? ST_OK : is_superuser(cx, v, v->role, &may);
    if (st != ST_OK || may) {
        return st; /* at once: that is every statement of most sessions */
    }
    if (rel->row_security && (any ? (want & ACL_SELECT) == 0 : want != ACL_SELECT)) {
        TRY(catalog_may_change_guarded(cx, v, rel));
    }
    st = allowed_by_acl(cx, v, rel, want, &allowed);
    AclMode missing = want & ~allowed;
    if (st == ST_OK && missing != 0 && uses != NULL) {
        st = ask_columns(cx, v, rel, uses, &missing);
    }
    const AclMode lendable = ACL_SELECT | ACL_INSERT | ACL_UPDATE | ACL_DELETE; /* the lender lets no change stay */
    if (st == ST_OK && missing != 0 && (missing & ~lendable) == 0 && uses != NULL) {
        st = borrow_columns(cx, v, rel, uses, &missing);
    }
    if (st == ST_OK && (any ? allowed == 0 : missing != 0)) {
        st = err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s",
                     rel->kind == 'v'   ? "view"
                     : rel->kind == 'm' ? "materialized view"
                     : rel->kind == 'S' ? "sequence"
                                        : "table",
                     rel->name);
    }
    return st;
}

STATUS catalog_may_use(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want)
{
    return may_use(cx, v, rel, want, false, NULL);
}

STATUS catalog_may_use_for_any(Ctx *cx, CatView *v, const CatRelation *rel, AclMode any)
{
    return may_use(cx, v, rel, any, true, NULL);
}

STATUS catalog_may_use_columns(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want, const CatColumnUse *uses,
                               uint32_t n, Oid as)
{
    Oid role = v->role;
    v->role = as != 0 ? as : role;
    Status st = may_use(cx, v, rel, want, false, &(Uses){uses, n, as});
    v->role = role;
    return st;
}

/* What has an ACL and is no relation. */
static const struct ObjectAcl {
    CatIndexNo by_oid;
    uint8_t name, owner, acl;
    char kind;
    const char *word;
} object_acls[] = {
    [CAT_SCHEMA] = {pg_namespace_oid_index, pg_namespace_nspname, pg_namespace_nspowner, pg_namespace_nspacl, 'n',
                    "schema"},
    [CAT_DATABASE] = {pg_database_oid_index, pg_database_datname, pg_database_datdba, pg_database_datacl, 'd',
                      "database"},
    [CAT_TYPE] = {pg_type_oid_index, pg_type_typname, pg_type_typowner, pg_type_typacl, 'T', "type"},
};

STATUS catalog_may_use_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, AclMode want)
{
    const struct ObjectAcl *a = &object_acls[kind];
    bool may;
    CatRow row;
    HeapValue key = cat_oid(oid);
    AclMode allowed = want;
    ASSERT(a->word != NULL);
    if (kind == CAT_SCHEMA && oid == v->temp && oid != 0) { /* it is the engine's, for whoever has the session */
        return ST_OK;
    }
    Status st = is_superuser(cx, v, v->role, &may);
    if (st != ST_OK || may) {
        return st;
    }
    ArenaMark mark = arena_mark(cx->arena);
    st = cat_find_one(cx, v, a->by_oid, &key, 1, &row);
    if (st == ST_OK && row.values != NULL) {
        const HeapValue *r = row.values;
        const CatSecured object = {a->kind, oid, cat_get_oid(&r[a->owner]), &r[a->acl]};
        st = catalog_rights(cx, v, &object, v->role, want, &allowed, NULL);
        Str name = cat_get_str(&r[a->name]);
        if (st == ST_OK && allowed != want && kind == CAT_SCHEMA && want == ACL_USAGE) {
            st = catalog_borrow(cx, v, &(Loan){v->role, oid, LOAN_SCHEMA}, &may);
        }
        if (st == ST_OK && allowed != want && !may) {
            st = err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s", a->word, (int)name.len,
                         name.p);
        }
    }
    arena_rewind(cx->arena, mark);
    return st;
}
