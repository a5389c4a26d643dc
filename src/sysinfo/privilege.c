/*
 * sysinfo/privilege.c: has_table_privilege and its kin, pg_has_role, ACLs as values.
 *
 * Each of these functions comes in six forms: for the current role, or a role by name or OID; for an object by name or OID. Which
 * one runs is told by the declared argument types.
 */
#include <ctype.h>
#include <strings.h>

#include "catalog/rights/loan.h"
#include "catalog/rights/membership.h"
#include "catalog/rights/parameter.h"
#include "catalog/rights/role_rights.h"
#include "sysinfo/sysinfo_int.h"

static const char *const privilege_names[ACL_BITS] = {
    "INSERT", "SELECT", "UPDATE",    "DELETE",  "TRUNCATE", "REFERENCES",   "TRIGGER",  "EXECUTE",
    "USAGE",  "CREATE", "TEMPORARY", "CONNECT", "SET",      "ALTER SYSTEM", "MAINTAIN",
};

/* ---- "SELECT, INSERT WITH GRANT OPTION" ---- */

typedef struct Wanted {
    AclMode plain;
    AclMode grantable;
    bool member, usage, set, admin; /* of pg_has_role */
} Wanted;

static Str trim(Str s)
{
    while (s.len > 0 && isspace((unsigned char)s.p[0])) {
        s.p++;
        s.len--;
    }
    while (s.len > 0 && isspace((unsigned char)s.p[s.len - 1])) {
        s.len--;
    }
    return s;
}

static bool strip_suffix(Str *io, const char *suffix)
{
    size_t n = strlen(suffix);
    if (io->len <= n || strncasecmp(io->p + io->len - n, suffix, n) != 0) {
        return false;
    }
    io->len -= n;
    return true;
}

/* false: no privilege of this kind of object. */
static bool add_privilege(Str word, AclMode possible, Wanted *out)
{
    bool grant = strip_suffix(&word, " WITH GRANT OPTION");
    for (unsigned i = 0; i < ACL_BITS; i++) {
        AclMode bit = (AclMode)1 << i;
        bool same = str_eq_ascii_nocase(word, str_from(privilege_names[i])) ||
                    (bit == ACL_CREATE_TEMP && str_eq_ascii_nocase(word, STR_LIT("TEMP")));
        if (same && (possible & bit) != 0) {
            *(grant ? &out->grantable : &out->plain) |= bit;
            return true;
        }
    }
    return false;
}

static bool add_role_privilege(Str word, Wanted *out)
{
    bool admin = strip_suffix(&word, " WITH ADMIN OPTION") || strip_suffix(&word, " WITH GRANT OPTION");
    bool member = str_eq_ascii_nocase(word, STR_LIT("MEMBER")), usage = str_eq_ascii_nocase(word, STR_LIT("USAGE"));
    const bool set = str_eq_ascii_nocase(word, STR_LIT("SET"));
    out->admin |= admin;
    out->set |= set && !admin;
    out->member |= member && !admin;
    out->usage |= usage && !admin;
    return member || usage || set;
}

static Status wanted(SysRow *r, Str text, AclMode possible, Wanted *out)
{
    *out = (Wanted){0};
    for (;;) {
        const char *comma = memchr(text.p, ',', text.len);
        size_t len = comma != NULL ? (size_t)(comma - text.p) : text.len;
        Str word = trim((Str){text.p, len});
        if (!(possible != 0 ? add_privilege(word, possible, out) : add_role_privilege(word, out))) {
            return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized privilege type: \"%.*s\"",
                           (int)word.len, word.p);
        }
        if (comma == NULL) {
            return ST_OK;
        }
        text = (Str){comma + 1, text.len - len - 1};
    }
}

/* ---- roles ---- */

static Status role_named(SysRow *r, Str name, Oid *out)
{
    CatObject o;
    TRY(catalog_object_named(r->cx, r->view, CAT_ROLE, 0, name, &o));
    *out = o.oid;
    return o.oid != 0 ? ST_OK
                      : err_set(r->cx->err, ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", (int)name.len, name.p);
}

/* The argument as a role; `public` is nobody in particular. */
static Status role_arg(SysRow *r, unsigned i, Oid *out)
{
    if (r->fx->call->fn->args[i] == OID_OID) {
        *out = sys_oid(r, i);
        return ST_OK;
    }
    if (str_eq(sys_str(r, i), STR_LIT("public"))) {
        *out = 0;
        return ST_OK;
    }
    return role_named(r, sys_str(r, i), out);
}

/* ---- objects ---- */

/* Where owner and ACL of a kind of object stand, and how it is found by name: through a reg type or an index of names. */
typedef struct Securable {
    const char *function;
    char kind; /* as in acldefault */
    AclMode possible;
    CatIndexNo by_oid;
    uint8_t owner, acl;
    Oid reg;
    CatIndexNo by_name; /* when reg is 0 */
    Status missing;
    const char *word;
} Securable;

enum { ACL_TABLE = ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE | ACL_REFERENCES | ACL_TRIGGER };
enum { ACL_COLUMN = ACL_INSERT | ACL_SELECT | ACL_UPDATE | ACL_REFERENCES };

#define SECURABLE(kind, possible, table, oid_index, prefix)                                                            \
    kind, possible, oid_index, table##_##prefix##owner, table##_##prefix##acl
static const Securable securables[] = {
    {"has_table_privilege", SECURABLE('r', ACL_TABLE | ACL_MAINTAIN, pg_class, pg_class_oid_index, rel),
     .reg = OID_REGCLASS},
    {"has_sequence_privilege", SECURABLE('s', ACL_USAGE | ACL_SELECT | ACL_UPDATE, pg_class, pg_class_oid_index, rel),
     .reg = OID_REGCLASS},
    {"has_function_privilege", SECURABLE('f', ACL_EXECUTE, pg_proc, pg_proc_oid_index, pro), .reg = OID_REGPROCEDURE},
    {"has_largeobject_privilege", 'L', ACL_SELECT | ACL_UPDATE, pg_largeobject_metadata_oid_index,
     pg_largeobject_metadata_lomowner, pg_largeobject_metadata_lomacl, .word = "large object"},
    {"has_type_privilege", SECURABLE('T', ACL_USAGE, pg_type, pg_type_oid_index, typ), .reg = OID_REGTYPE},
    {"has_schema_privilege", SECURABLE('n', ACL_USAGE | ACL_CREATE, pg_namespace, pg_namespace_oid_index, nsp),
     .by_name = pg_namespace_nspname_index, .missing = ST_INVALID_SCHEMA_NAME, .word = "schema"},
    {"has_database_privilege", 'd', ACL_CREATE | ACL_CREATE_TEMP | ACL_CONNECT, pg_database_oid_index,
     pg_database_datdba, pg_database_datacl, .by_name = pg_database_datname_index, .missing = ST_INVALID_CATALOG_NAME,
     .word = "database"},
    {"has_language_privilege", SECURABLE('l', ACL_USAGE, pg_language, pg_language_oid_index, lan),
     .by_name = pg_language_name_index, .missing = ST_UNDEFINED_OBJECT, .word = "language"},
    {"has_tablespace_privilege", SECURABLE('t', ACL_CREATE, pg_tablespace, pg_tablespace_oid_index, spc),
     .by_name = pg_tablespace_spcname_index, .missing = ST_UNDEFINED_OBJECT, .word = "tablespace"},
    {"has_foreign_data_wrapper_privilege",
     SECURABLE('F', ACL_USAGE, pg_foreign_data_wrapper, pg_foreign_data_wrapper_oid_index, fdw),
     .by_name = pg_foreign_data_wrapper_name_index, .missing = ST_UNDEFINED_OBJECT, .word = "foreign-data wrapper"},
    {"has_server_privilege", SECURABLE('S', ACL_USAGE, pg_foreign_server, pg_foreign_server_oid_index, srv),
     .by_name = pg_foreign_server_name_index, .missing = ST_UNDEFINED_OBJECT, .word = "server"},
};

static const Securable *securable(const char *function)
{
    for (size_t i = 0; i < ARRAY_LEN(securables); i++) {
        if (strcmp(securables[i].function, function) == 0) {
            return &securables[i];
        }
    }
    return &securables[0]; /* has_column_privilege: of a table */
}

/* The object's row; values NULL: no object of this OID (a name that does not exist is an error). */
static Status object_arg(SysRow *r, const Securable *s, unsigned i, CatRow *out)
{
    const NameHooks *names = r->fx->facts->names;
    Oid oid;
    if (r->fx->call->fn->args[i] == OID_OID) {
        return sys_find(r, s->by_oid, sys_oid(r, i), out);
    }
    Str name = sys_str(r, i);
    if (s->reg != 0) {
        if (names == NULL) {
            return sys_fail(r, ST_FEATURE_NOT_SUPPORTED, "names outside of a session are not supported");
        }
        TRY(names->reg_in(names->arg, r->fx, s->reg, name, &oid));
        return sys_find(r, s->by_oid, oid, out);
    }
    HeapValue key = cat_str(name);
    TRY(cat_find_one(r->cx, r->view, s->by_name, &key, 1, out));
    return out->values != NULL
               ? ST_OK
               : err_set(r->cx->err, s->missing, "%s \"%.*s\" does not exist", s->word, (int)name.len, name.p);
}

/* Has the role one of the privileges wanted, by this ACL? */
static Status any_of(SysRow *r, const CatSecured *object, Oid role, const Wanted *w, bool *io_has)
{
    AclMode allowed, grantable;
    const bool is_table = object->kind == 'r' || object->kind == 'c';
    const Status st = is_table ? catalog_check_loans(r->cx, r->view, object->oid, role) : ST_OK;
    if (st == ST_INSUFFICIENT_PRIVILEGE) { /* so pg_stats hides a closed table too */
        err_clear(r->cx->err);
        return ST_OK;
    }
    TRY(st);
    TRY(catalog_rights(r->cx, r->view, object, role, w->plain | w->grantable, &allowed, &grantable));
    *io_has |= (allowed & w->plain) != 0 || (grantable & w->grantable) != 0;
    return ST_OK;
}

SYS_FN(has_privilege)
{
    const Securable *s = securable(r->fx->call->fn->name);
    unsigned at = r->n_args - 2;
    Oid role = r->view->role;
    Wanted w;
    CatRow row;
    bool has = false;
    if (at > 0) {
        TRY(role_arg(r, 0, &role));
    }
    TRY(object_arg(r, s, at, &row));
    TRY(wanted(r, sys_str(r, at + 1), s->possible, &w));
    if (row.values == NULL) {
        return sys_null(r);
    }
    if (s->kind == 's' && row.values[pg_class_relkind].u8 != 'S') {
        Str name = cat_get_str(&row.values[pg_class_relname]);
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "\"%.*s\" is not a sequence", (int)name.len, name.p);
    }
    const CatSecured object = {s->kind, cat_get_oid(&row.values[0]), cat_get_oid(&row.values[s->owner]),
                               &row.values[s->acl]};
    TRY(any_of(r, &object, role, &w, &has));
    r->value.b = has;
    return ST_OK;
}

/* ---- columns ---- */

static Status column_acls(SysRow *r, Oid table, Oid owner, Oid role, const Wanted *w, int16_t only, bool *io_has)
{
    CatRowSet set;
    HeapValue keys[2] = {cat_oid(table), cat_int2(only)};
    TRY(cat_find(r->cx, r->view, pg_attribute_relid_attnum_index, keys, only != 0 ? 2 : 1, &set));
    for (uint32_t i = 0; i < set.n && !*io_has; i++) {
        const HeapValue *v = set.rows[i].values;
        if (v[pg_attribute_attacl].state == HEAP_PRESENT && !v[pg_attribute_attisdropped].u8) {
            TRY(any_of(r, &(CatSecured){'c', table, owner, &v[pg_attribute_attacl]}, role, w, io_has));
        }
    }
    return ST_OK;
}

/* The number a column argument means; 0 with *out_found false: there is none of this number. */
static Status column_arg(SysRow *r, unsigned i, Oid table, int16_t *out_attnum, bool *out_found)
{
    CatRow row;
    bool by_name = r->fx->call->fn->args[i] != OID_INT2;
    HeapValue second = by_name ? cat_str(sys_str(r, i)) : cat_int2(*(const int16_t *)r->args[i]);
    TRY(sys_find2(r, by_name ? pg_attribute_relid_attnam_index : pg_attribute_relid_attnum_index, cat_oid(table),
                  second, &row));
    *out_found = row.values != NULL && !row.values[pg_attribute_attisdropped].u8;
    *out_attnum = *out_found ? (int16_t)row.values[pg_attribute_attnum].u16 : 0;
    if (by_name && !*out_found) {
        CatRelation *rel;
        Str name = sys_str(r, i);
        TRY(catalog_relation(r->cx, r->view, table, &rel));
        Status st = err_set(r->cx->err, ST_UNDEFINED_COLUMN, "column \"%.*s\" of relation \"%s\" does not exist",
                            (int)name.len, name.p, rel->name);
        catalog_release(rel);
        return st;
    }
    return ST_OK;
}

/* has_any_column_privilege has no column argument. */
static Status on_column(SysRow *r, bool any)
{
    const Securable *s = securable(r->fx->call->fn->name);
    bool has = false, found = true;
    unsigned at = r->n_args - (any ? 2 : 3);
    Oid role = r->view->role;
    Wanted w;
    CatRow row;
    int16_t attnum = 0;
    if (at > 0) {
        TRY(role_arg(r, 0, &role));
    }
    TRY(object_arg(r, s, at, &row));
    TRY(wanted(r, sys_str(r, r->n_args - 1), ACL_COLUMN, &w));
    if (row.values == NULL) {
        return sys_null(r);
    }
    Oid table = cat_get_oid(&row.values[pg_class_oid]), owner = cat_get_oid(&row.values[pg_class_relowner]);
    if (!any) {
        TRY(column_arg(r, at + 1, table, &attnum, &found));
    }
    if (!found) {
        return sys_null(r);
    }
    TRY(any_of(r, &(CatSecured){'r', table, owner, &row.values[pg_class_relacl]}, role, &w, &has));
    if (!has) {
        TRY(column_acls(r, table, owner, role, &w, attnum, &has));
    }
    r->value.b = has;
    return ST_OK;
}

SYS_FN(has_column_privilege)
{
    return on_column(r, false);
}

SYS_FN(has_any_column_privilege)
{
    return on_column(r, true);
}

/* ---- settings: only superusers change those that need a privilege, until GRANT ... ON PARAMETER exists ---- */

SYS_FN(has_parameter_privilege)
{
    Oid role = r->view->role;
    AclMode allowed = 0, grantable = 0;
    Wanted w;
    if (r->n_args == 3) {
        TRY(role_arg(r, 0, &role));
    }
    TRY(wanted(r, sys_str(r, r->n_args - 1), ACL_SET | ACL_ALTER_SYSTEM, &w));
    TRY(catalog_parameter_rights(r->cx, r->view, sys_str(r, r->n_args - 2), role, &allowed, &grantable));
    r->value.b = ((allowed & w.plain) | (grantable & w.grantable)) != 0;
    return ST_OK;
}

/* ---- membership ---- */

SYS_FN(has_role)
{
    Oid member = r->view->role, role;
    unsigned at = r->n_args - 2;
    Wanted w;
    bool has = false, some;
    if (at > 0) {
        TRY(role_arg(r, 0, &member));
    }
    TRY(role_arg(r, at, &role));
    TRY(wanted(r, sys_str(r, at + 1), 0, &w));
    if (w.admin) {
        TRY(catalog_is_admin(r->cx, r->view, member, role, &some));
        has |= some;
    }
    TRY(!has && w.member ? catalog_is_member(r->cx, r->view, member, role, CAT_GRANTED, &has) : ST_OK);
    TRY(!has && (w.member || w.set) ? catalog_is_member(r->cx, r->view, member, role, CAT_MEMBER, &has) : ST_OK);
    TRY(!has && w.usage ? catalog_is_member(r->cx, r->view, member, role, CAT_PRIVILEGED, &has) : ST_OK);
    r->value.b = has;
    return ST_OK;
}

/* Of the role and the member: inherit_option of pg_auth_members, or else set_option. */
SYS_FN(membership_option)
{
    MembershipOptions options;
    CatObject member;
    TRY(catalog_membership_options(r->cx, r->view, sys_oid(r, 0), sys_oid(r, 1), &options));
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, sys_oid(r, 1), &member));
    r->value.b = sys_bool(r, 2) ? membership_inherits(options, member.inherit) : !options.no_set;
    return ST_OK;
}

/* ---- ACLs as values ---- */

static Status add_acl_item(SysRow *r, ArrayBuilder *b, Oid grantee, AclMode mode, Oid grantor)
{
    StrBuf sb;
    if (mode == 0) {
        return ST_OK;
    }
    strbuf_init(&sb, r->cx->budget);
    acl_put_item(&(AclItem){grantee, grantor, mode, 0}, &sb);
    StrView item = strview_make(sb.p, (uint32_t)sb.len);
    Status st = sb.failed || !array_builder_add(b, &item, true) ? ctx_nomem(r->cx, sb.len) : ST_OK;
    strbuf_done(&sb);
    return st;
}

SYS_FN(acl_default)
{
    ArrayBuilder b;
    char kind = (char)*(const uint8_t *)r->args[0];
    Oid owner = sys_oid(r, 1);
    if (strchr("crsdflLntFSTp", kind) == NULL || kind == '\0') {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized objtype abbreviation: %c",
                       kind >= ' ' && kind <= '~' ? kind : '?');
    }
    array_builder_init(&b, r->cx->arena, OID_ACLITEM);
    TRY(add_acl_item(r, &b, 0, acl_default_public(kind), owner));
    TRY(add_acl_item(r, &b, owner, acl_default_owner(kind), owner));
    return sys_set_array(r, &b);
}

static Status acl_element(SysRow *r, const ArrayView *items, uint32_t i, AclItem *out_item)
{
    StrView text;
    if (array_is_null(items, i)) {
        return err_set(r->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "ACL arrays must not contain null values");
    }
    array_element(items, i, &text);
    return acl_item(r->cx, r->view, strview_str(&text), out_item);
}

/* Does one item with the same grantee and grantor have all the privileges and grant options? */
SYS_FN(acl_contains)
{
    ArrayView items;
    AclItem asked, item;
    array_view(r->args[0], &items);
    TRY(acl_item(r->cx, r->view, strview_str(r->args[1]), &asked));
    r->value.b = false;
    for (uint32_t i = 0; i < items.n; i++) {
        TRY(acl_element(r, &items, i, &item));
        r->value.b |= item.grantee == asked.grantee && item.grantor == asked.grantor && item.grantee != ACL_NOBODY &&
                      (asked.granted & ~item.granted) == 0 && (asked.grantable & ~item.grantable) == 0;
    }
    return ST_OK;
}

SYS_FN(make_acl_item)
{
    Wanted privileges;
    TRY(wanted(r, strview_str(r->args[2]), ((AclMode)1 << ACL_BITS) - 1, &privileges));
    const AclMode grantable = sys_bool(r, 3) ? privileges.plain : 0;
    acl_put_item(&(AclItem){sys_oid(r, 0), sys_oid(r, 1), privileges.plain | privileges.grantable,
                            grantable | privileges.grantable},
                 &r->text);
    return ST_OK;
}

static Status acl_explode(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ArrayView items;
    TRY(sys_begin(fx, &r));
    array_view(values[0], &items);
    for (uint32_t i = 0; i < items.n; i++) {
        AclItem item;
        TRY(acl_element(&r, &items, i, &item));
        for (unsigned k = 0; k < ACL_BITS; k++) {
            if (item.granted >> k & 1) {
                StrView name = strview_make(privilege_names[k], (uint32_t)strlen(privilege_names[k]));
                uint8_t grantable = (uint8_t)(item.grantable >> k & 1);
                TRY(srf_add(fx, state, (const void *[]){&item.grantor, &item.grantee, &name, &grantable}));
            }
        }
    }
    return ST_OK;
}

enum { OF_ROLE = FN_READS_CATALOG | FN_ANY_ROLE, OF_OBJECT = OF_ROLE | FN_ASKS_PRIVILEGES };
#define FORMS(name, ...)                                                                                               \
    SYS(name "_name_name", __VA_ARGS__), SYS(name "_name_id", __VA_ARGS__), SYS(name "_id_name", __VA_ARGS__),         \
        SYS(name "_id_id", __VA_ARGS__), SYS(name "_name", __VA_ARGS__ | FN_OF_CURRENT_ROLE),                          \
        SYS(name "_id", __VA_ARGS__ | FN_OF_CURRENT_ROLE)
#define COLUMN_FORMS(suffix)                                                                                           \
    SYS("has_column_privilege_name_name" suffix, has_column_privilege, OF_OBJECT),                                     \
        SYS("has_column_privilege_name_id" suffix, has_column_privilege, OF_OBJECT),                                   \
        SYS("has_column_privilege_id_name" suffix, has_column_privilege, OF_OBJECT),                                   \
        SYS("has_column_privilege_id_id" suffix, has_column_privilege, OF_OBJECT),                                     \
        SYS("has_column_privilege_name" suffix, has_column_privilege, OF_OBJECT | FN_OF_CURRENT_ROLE),                 \
        SYS("has_column_privilege_id" suffix, has_column_privilege, OF_OBJECT | FN_OF_CURRENT_ROLE)
static const KernelDef kernels[] = {
    SYS("rustdb_membership_option", membership_option, FN_READS_CATALOG | FN_ASKS_PRIVILEGES),
    FORMS("has_table_privilege", has_privilege, OF_OBJECT),
    FORMS("has_sequence_privilege", has_privilege, OF_OBJECT),
    FORMS("has_function_privilege", has_privilege, OF_OBJECT),
    SYS("has_largeobject_privilege", has_privilege,
        FN_READS_SESSION | FN_ASKS_PRIVILEGES | FN_ANY_ROLE | FN_OF_CURRENT_ROLE),
    FORMS("has_type_privilege", has_privilege, OF_OBJECT),
    FORMS("has_schema_privilege", has_privilege, OF_OBJECT),
    FORMS("has_database_privilege", has_privilege, OF_OBJECT),
    FORMS("has_language_privilege", has_privilege, OF_OBJECT),
    FORMS("has_tablespace_privilege", has_privilege, OF_OBJECT),
    FORMS("has_foreign_data_wrapper_privilege", has_privilege, OF_OBJECT),
    FORMS("has_server_privilege", has_privilege, OF_OBJECT),
    COLUMN_FORMS("_name"),
    COLUMN_FORMS("_attnum"),
    FORMS("has_any_column_privilege", has_any_column_privilege, OF_OBJECT),
    SYS("has_parameter_privilege_name_name", has_parameter_privilege, OF_OBJECT),
    SYS("has_parameter_privilege_id_name", has_parameter_privilege, OF_OBJECT),
    SYS("has_parameter_privilege_name", has_parameter_privilege, OF_OBJECT | FN_OF_CURRENT_ROLE),
    FORMS("pg_has_role", has_role, OF_ROLE),
    SYS("acldefault_sql", acl_default),
    SYS("aclcontains", acl_contains, FN_READS_CATALOG, .since_format = 7),
    SYS("makeaclitem", make_acl_item, .since_format = 7),
};
static const SrfDef srfs[] = {{.fn = 1689, .rows = acl_explode, .flags = FN_READS_CATALOG}};
const SysList sys_privilege_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
