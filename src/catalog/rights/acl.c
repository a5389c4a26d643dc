/*
 * catalog/rights/acl.c: who may do what: ACLs as the catalogs keep them, and membership in roles.
 */
#include <ctype.h>

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/values.h"
#include "catalog/rights/grants.h"
#include "catalog/rights/loan.h"
#include "catalog/rights/role_rights.h"
#include "types/aclitem.h"
#include "types/array/array.h"

const char acl_letters[ACL_BITS + 1] = ACLITEM_LETTERS;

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

static Status is_superuser(Ctx *cx, CatView *v, Oid oid, bool *out)
{
    CatObject role;
    Status st = catalog_object(cx, v, CAT_ROLE, oid, &role);
    *out = st == ST_OK && role.superuser;
    return st;
}

STATUS catalog_is_member(Ctx *cx, CatView *v, Oid member, Oid of, CatMembership how, bool *out_is)
{
    RoleSet roles;
    *out_is = member == of;
    if (!*out_is && how != CAT_GRANTED) {
        TRY(is_superuser(cx, v, member, out_is));
    }
    if (*out_is) {
        return ST_OK;
    }
    TRY(role_set_open(cx, v, member, how, &roles));
    *out_is = role_set_has(&roles, of);
    role_set_close(&roles);
    return ST_OK;
}

STATUS catalog_is_admin(Ctx *cx, CatView *v, Oid member, Oid of, bool *out_is)
{
    RoleSet roles;
    TRY(is_superuser(cx, v, member, out_is));
    if (*out_is || member == of) {
        return ST_OK;
    }
    TRY(role_set_open(cx, v, member, CAT_GRANTED, &roles));
    *out_is = role_set_administers(&roles, of);
    role_set_close(&roles);
    return ST_OK;
}

/* ---- what an ACL says ---- */

/* Some roles may read, write or maintain all data without a grant. */
static AclMode by_role(char kind, const RoleSet *roles)
{
    bool reads = role_set_has(roles, ROLE_READ_ALL_DATA), writes = role_set_has(roles, ROLE_WRITE_ALL_DATA);
    if (kind == 'r' || kind == 's') {
        return (reads ? ACL_SELECT : 0u) | (writes ? ACL_INSERT | ACL_UPDATE | ACL_DELETE : 0u) |
               (role_set_has(roles, ROLE_MAINTAIN) ? ACL_MAINTAIN : 0u);
    }
    return kind == 'n' && (reads || writes) ? ACL_USAGE : 0u;
}

/* Adds what the items grant to any of the roles. */
static Status add_items(Ctx *cx, CatView *v, const RoleSet *roles, const HeapValue *acl, AclItem *io_sum)
{
    const ArrayView items = cat_get_array(acl);
    for (uint32_t i = 0; i < items.n; i++) {
        StrView text;
        AclItem item;
        array_element(&items, i, &text);
        TRY(acl_item(cx, v, strview_str(&text), &item));
        if (item.grantee == 0 || role_set_has(roles, item.grantee)) {
            io_sum->granted |= item.granted;
            io_sum->grantable |= item.grantable;
        }
    }
    return ST_OK;
}

/* Asks which of `want` a role may do with an object, and may grant. */
typedef struct Question {
    char kind;
    Oid owner;
    const Grants *grants; /* NULL: `acl` counts */
    const HeapValue *acl;
    AclMode want;
    bool asks_grantable;
} Question;

static Status answer_for_roles(Ctx *cx, CatView *v, const Question *q, const RoleSet *roles, AclItem *out_answer)
{
    const bool owns = role_set_has(roles, q->owner);
    AclItem sum = {0};
    if (q->grants != NULL) {
        const AclItem enough = {.granted = q->want, .grantable = q->asks_grantable && !owns ? q->want : 0};
        sum = grants_to(q->grants, roles, &enough);
    } else if (q->acl->state == HEAP_PRESENT) {
        TRY(add_items(cx, v, roles, q->acl, &sum));
    } else {
        sum.granted = acl_default_public(q->kind) | (owns ? acl_default_owner(q->kind) : 0);
    }
    sum.granted |= by_role(q->kind, roles) | (owns ? ACL_MAINTAIN : 0u); /* the owner's item does not list it */
    *out_answer = (AclItem){.granted = sum.granted & q->want, .grantable = owns ? q->want : sum.grantable & q->want};
    return ST_OK;
}

static Status answer(Ctx *cx, CatView *v, const Question *q, Oid role, AclMode *out_allowed, AclMode *out_grantable)
{
    AclItem modes = {.granted = q->want, .grantable = q->want};
    bool has_all;
    TRY(is_superuser(cx, v, role, &has_all));
    if (!has_all) {
        RoleSet roles;
        TRY(role_set_open(cx, v, role, CAT_PRIVILEGED, &roles));
        const Status st = answer_for_roles(cx, v, q, &roles, &modes);
        role_set_close(&roles);
        TRY(st);
    }
    *out_allowed = modes.granted;
    if (out_grantable != NULL) {
        *out_grantable = modes.grantable;
    }
    return ST_OK;
}

STATUS catalog_acl(Ctx *cx, CatView *v, char kind, Oid owner, const HeapValue *acl, Oid role, AclMode want,
                   AclMode *out_allowed, AclMode *out_grantable)
{
    const Question q = {kind, owner, NULL, acl, want, out_grantable != NULL};
    return answer(cx, v, &q, role, out_allowed, out_grantable);
}

Status grants_allow(Ctx *cx, CatView *v, char kind, const Grants *grants, Oid role, AclMode want, AclMode *out_allowed,
                    AclMode *out_grantable)
{
    const Question q = {kind, grants->owner, grants, NULL, want, out_grantable != NULL};
    ASSERT(grants->exists);
    return answer(cx, v, &q, role, out_allowed, out_grantable);
}

static AclMode grant_options_of(const Acl *acl, Oid role)
{
    AclMode options = 0;
    for (uint32_t i = 0; i < acl->n; i++) {
        options |= acl->items[i].grantee == role ? acl->items[i].grantable : 0;
    }
    return options;
}

STATUS acl_grantor(Ctx *cx, CatView *v, Oid owner, const Acl *acl, Oid role, AclMode want, Oid *out_grantor,
                   AclMode *out_grantable)
{
    RoleSet roles;
    bool all;
    TRY(is_superuser(cx, v, role, &all));
    *out_grantor = all ? owner : role;
    *out_grantable = all ? want : 0;
    if (all) {
        return ST_OK;
    }
    TRY(role_set_open(cx, v, role, CAT_PRIVILEGED, &roles));
    for (uint32_t i = 0; i < roles.n && *out_grantable != want; i++) {
        const Oid candidate = role_set_at(&roles, i);
        const AclMode may = candidate == owner ? want : grant_options_of(acl, candidate) & want;
        if (__builtin_popcount(may) > __builtin_popcount(*out_grantable)) {
            *out_grantor = candidate;
            *out_grantable = may;
        }
    }
    role_set_close(&roles);
    return ST_OK;
}

/* Changes of system catalogs are for superusers, whatever their ACLs say. */
static Status allowed_by_acl(Ctx *cx, CatView *v, const CatRelation *rel, AclMode want, AclMode *out)
{
    const bool is_catalog = rel->oid < OID_FIRST_NORMAL && rel->kind == 'r';
    const AclMode possible = is_catalog ? want & (ACL_SELECT | ACL_REFERENCES | ACL_TRIGGER) : want;
    bool exists;
    return catalog_rights_by_oid(cx, v, rel->kind == 'S' ? 's' : 'r', rel->oid, possible, out, &exists);
}

/* ---- columns ---- */

static Status may_use_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, AclMode mode, bool *out)
{
    AclMode allowed = 0;
    Grants grants;
    TRY(grants_open_column(cx, v, rel->oid, attnum, rel->owner, &grants));
    const Status st = grants.acl.n > 0 ? grants_allow(cx, v, 'c', &grants, v->role, mode, &allowed, NULL) : ST_OK;
    grants_close(&grants);
    *out = allowed == mode;
    return st;
}

/* One of them is enough for a statement that names none: SELECT count(*), SELECT ... FOR UPDATE, INSERT ... DEFAULT VALUES. */
static Status may_use_some(Ctx *cx, CatView *v, const CatRelation *rel, AclMode mode, bool *out)
{
    *out = false;
    for (unsigned i = 0; !*out && i < rel->n_columns; i++) {
        TRY(may_use_column(cx, v, rel, rel->columns[i].attnum, mode, out));
    }
    return ST_OK;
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
        const CatColumnUse *use = &uses->v[i];
        if (use->table == rel->oid && use->mode == mode && use->as == uses->as) {
            some = true;
            st = may_use_column(cx, v, rel, use->attribute, mode, out);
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
                     : rel->kind == 'f' ? "foreign table"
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
    char kind;
    const char *word;
} object_acls[] = {[CAT_SCHEMA] = {'n', "schema"}, [CAT_DATABASE] = {'d', "database"}, [CAT_TYPE] = {'T', "type"}};

STATUS catalog_may_use_object(Ctx *cx, CatView *v, CatKind kind, Oid oid, AclMode want)
{
    const struct ObjectAcl *a = &object_acls[kind];
    bool may, exists;
    AclMode allowed;
    CatObject object;
    ASSERT(a->word != NULL);
    if (kind == CAT_SCHEMA && oid == v->temp && oid != 0) { /* it is the engine's, for whoever has the session */
        return ST_OK;
    }
    TRY(is_superuser(cx, v, v->role, &may));
    if (may) {
        return ST_OK;
    }
    TRY(catalog_rights_by_oid(cx, v, a->kind, oid, want, &allowed, &exists));
    if (!exists || allowed == want) {
        return ST_OK;
    }
    if (kind == CAT_SCHEMA && want == ACL_USAGE) {
        TRY(catalog_borrow(cx, v, &(Loan){v->role, oid, LOAN_SCHEMA}, &may));
    }
    TRY(catalog_object(cx, v, kind, oid, &object));
    return may ? ST_OK
               : err_set(cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s", a->word, object.name);
}
