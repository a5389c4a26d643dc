/*
 * ddl/role/role.c: CREATE and ALTER ROLE; who may do what with roles.
 *
 * A superuser may do everything. A role with CREATEROLE manages all other roles, or within the limits of PostgreSQL 16
 * (creator_limits.h) those that it administers. An administrator manages the roles that are not protected
 * (catalog/rights/role_rights.h), and cannot give CREATEROLE. Every role may change its own password.
 */
#include "ddl/locale/database_locale.h"
#include "ddl/role/creator_limits.h"
#include "ddl/role/role_int.h"
#include "ddl/role/role_password.h"
#include "ddl/role/stand_in.h"
#include "session/engine/part.h"

typedef enum Flag {
    FLAG_SUPERUSER,
    FLAG_INHERIT,
    FLAG_CREATE_ROLE,
    FLAG_CREATE_DB,
    FLAG_LOGIN,
    FLAG_REPLICATION,
    FLAG_BYPASS_RLS,
    FLAG_COUNT
} Flag;

static const struct {
    const char *option;
    uint8_t column; /* of pg_authid */
} flags[FLAG_COUNT] = {
    [FLAG_SUPERUSER] = {"superuser", pg_authid_rolsuper},
    [FLAG_INHERIT] = {"inherit", pg_authid_rolinherit},
    [FLAG_CREATE_ROLE] = {"createrole", pg_authid_rolcreaterole},
    [FLAG_CREATE_DB] = {"createdb", pg_authid_rolcreatedb},
    [FLAG_LOGIN] = {"canlogin", pg_authid_rolcanlogin},
    [FLAG_REPLICATION] = {"isreplication", pg_authid_rolreplication},
    [FLAG_BYPASS_RLS] = {"bypassrls", pg_authid_rolbypassrls},
};

/* What a statement says; what it does not say is not `given`. */
typedef struct RoleOptions {
    bool flag_given[FLAG_COUNT];
    bool flag[FLAG_COUNT];
    bool limit_given, password_given, until_given;
    int32_t limit;
    RolePassword password;
    HeapValue until;
    const AstList *members, *admins, *in_roles;
} RoleOptions;

/* ---- reading options ---- */

static Status read_until(Ddl *d, const AstDefElem *e, HeapValue *out)
{
    FnCtx fx = {.cx = d->cx, .arena = d->cx->arena, .facts = d->exec.facts};
    ValueType t = value_type_of(OID_TIMESTAMPTZ);
    int64_t at;
    TRY(type_in(&fx, &t, AST_CAST(e->arg, String, STRING)->text, d->cx->arena, &at));
    *out = heap_i64(at);
    return ST_OK;
}

static Status repeated(Ddl *d, const AstDefElem *e, bool given)
{
    return given ? ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "conflicting or redundant options") : ST_OK;
}

static Status read_list(Ddl *d, const AstDefElem *e, const AstList **out)
{
    TRY(repeated(d, e, *out != NULL));
    *out = &AST_CAST(e->arg, NodeList, NODE_LIST)->items;
    return ST_OK;
}

static Status read_option(Ddl *d, const AstDefElem *e, RoleOptions *out)
{
    for (unsigned i = 0; i < FLAG_COUNT; i++) {
        if (str_eq(e->name, str_from(flags[i].option))) {
            TRY(repeated(d, e, out->flag_given[i]));
            out->flag_given[i] = true;
            out->flag[i] = AST_CAST(e->arg, Const, CONST)->ival != 0;
            return ST_OK;
        }
    }
    if (str_eq(e->name, STR_LIT("connectionlimit"))) {
        TRY(repeated(d, e, out->limit_given));
        out->limit_given = true;
        out->limit = AST_CAST(e->arg, Const, CONST)->ival;
        return out->limit >= -1
                   ? ST_OK
                   : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "invalid connection limit: %d", out->limit);
    }
    if (str_eq(e->name, STR_LIT("password"))) {
        TRY(repeated(d, e, out->password_given));
        out->password_given = true;
        return role_make_password(d, e, &out->password);
    }
    if (str_eq(e->name, STR_LIT("validUntil"))) {
        TRY(repeated(d, e, out->until_given));
        out->until_given = true;
        return read_until(d, e, &out->until);
    }
    if (str_eq(e->name, STR_LIT("rolemembers"))) {
        return read_list(d, e, &out->members);
    }
    if (str_eq(e->name, STR_LIT("adminmembers"))) {
        return read_list(d, e, &out->admins);
    }
    if (str_eq(e->name, STR_LIT("addroleto"))) {
        return read_list(d, e, &out->in_roles);
    }
    if (str_eq(e->name, STR_LIT("sysid"))) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "SYSID can no longer be specified");
        return ST_OK;
    }
    return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "option \"%s\" not recognized", e->name.p);
}

static Status read_options(Ddl *d, const AstList *list, RoleOptions *out)
{
    for (uint32_t i = 0; i < list->count; i++) {
        TRY(read_option(d, AST_CAST(list->items[i], DefElem, DEF_ELEM), out));
    }
    return ST_OK;
}

/* ---- who may ---- */

static Status find_role(Ddl *d, Oid oid, CatRow *out)
{
    HeapValue key = cat_oid(oid);
    TRY(cat_find_one(d->cx, d->v, pg_authid_oid_index, &key, 1, out));
    return out->values != NULL ? ST_OK : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role with OID %u does not exist", oid);
}

static Status manages_as_administrator(Ddl *d, Oid role, bool *out)
{
    return role == 0 ? session_has_role(d->s, ROLE_ADMINISTRATOR, out)
                     : catalog_manages_role(d->cx, d->v, d->s->role, role, out);
}

static Status manages_as_creator(Ddl *d, CreatorPower power, Oid role, bool *out)
{
    *out = power != CREATOR_NONE;
    return power == CREATOR_LIMITED && role != 0 ? catalog_is_admin(d->cx, d->v, d->s->role, role, out) : ST_OK;
}

Status role_may_manage(Ddl *d, Oid role, bool *out)
{
    CreatorPower power;
    TRY(creator_power(d, &power));
    TRY(manages_as_creator(d, power, role, out));
    return *out ? ST_OK : manages_as_administrator(d, role, out);
}

/* A role with CREATEROLE is protected, so an administrator cannot make one. */
static Status may_give_options(Ddl *d, CreatorPower power, Oid role, const RoleOptions *o, bool *out)
{
    TRY(manages_as_creator(d, power, role, out));
    return *out || o->flag[FLAG_CREATE_ROLE] ? ST_OK : manages_as_administrator(d, role, out);
}

Status role_refuse(Ddl *d, const char *text)
{
    return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "%s", text);
}

Status role_refuse_to_manage(Ddl *d, const char *text, const char *verb, const char *role)
{
    CreatorPower power;
    TRY(creator_power(d, &power));
    if (power != CREATOR_LIMITED) {
        return role_refuse(d, text);
    }
    const Status st = ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to %s role", verb);
    err_detail(d->cx->err,
               "Only roles with the CREATEROLE attribute and the ADMIN option on role \"%s\" may %s this role.", role, verb);
    return st;
}

/* A creator within the limits gives or changes only the attributes that it has. `role` is 0 for a new role. */
static Status may_pass_on_attributes(Ddl *d, Oid role, const RoleOptions *o)
{
    static const struct {
        Flag flag;
        const char *word;
    } guarded[] = {{FLAG_SUPERUSER, "SUPERUSER"},
                   {FLAG_CREATE_DB, "CREATEDB"},
                   {FLAG_REPLICATION, "REPLICATION"},
                   {FLAG_BYPASS_RLS, "BYPASSRLS"}};
    CatRow me;
    bool is_administrator = false;
    TRY(find_role(d, d->s->role, &me));
    TRY(session_has_role(d->s, ROLE_ADMINISTRATOR, &is_administrator));
    for (size_t i = 0; i < ARRAY_LEN(guarded); i++) {
        const Flag flag = guarded[i].flag;
        const bool has_it = me.values[flags[flag].column].u8 || (flag == FLAG_CREATE_DB && is_administrator);
        if (!has_it && (role == 0 ? o->flag[flag] : o->flag_given[flag])) {
            const Status st = role_refuse(d, role == 0 ? "permission denied to create role" : "permission denied to alter role");
            err_detail(d->cx->err, "Only roles with the %s attribute may %s the %s attribute.", guarded[i].word,
                       role == 0 ? "create roles with" : "change", guarded[i].word);
            return st;
        }
    }
    return ST_OK;
}

static Status may_create(Ddl *d, CreatorPower power, const RoleOptions *o)
{
    bool allowed;
    if (d->s->superuser) {
        return ST_OK;
    }
    if (power == CREATOR_LIMITED) {
        return may_pass_on_attributes(d, 0, o);
    }
    if (o->flag[FLAG_SUPERUSER]) {
        return role_refuse(d, "must be superuser to create superusers");
    }
    if (o->flag[FLAG_REPLICATION]) {
        return role_refuse(d, "must be superuser to create replication users");
    }
    if (o->flag[FLAG_BYPASS_RLS]) {
        return role_refuse(d, "must be superuser to create bypassrls users");
    }
    TRY(may_give_options(d, power, 0, o, &allowed));
    return allowed ? ST_OK : role_refuse(d, "permission denied to create role");
}

static bool only_password(const RoleOptions *o)
{
    for (unsigned i = 0; i < FLAG_COUNT; i++) {
        if (o->flag_given[i]) {
            return false;
        }
    }
    return o->password_given && !o->limit_given && !o->until_given && o->members == NULL;
}

static Status may_alter(Ddl *d, const CatRow *role, const RoleOptions *o)
{
    const Oid oid = cat_get_oid(&role->values[pg_authid_oid]);
    CreatorPower power;
    bool allowed;
    if (d->s->superuser) {
        return ST_OK;
    }
    if (role->values[pg_authid_rolsuper].u8 || o->flag_given[FLAG_SUPERUSER]) {
        return role_refuse(d, "must be superuser to alter superuser roles or change superuser attribute");
    }
    TRY(creator_power(d, &power));
    TRY(manages_as_creator(d, power, oid, &allowed));
    if (power == CREATOR_LIMITED && allowed) {
        return may_pass_on_attributes(d, oid, o);
    }
    if (role->values[pg_authid_rolreplication].u8 || o->flag_given[FLAG_REPLICATION]) {
        return role_refuse(d, "must be superuser to alter replication roles or change replication attribute");
    }
    if (o->flag_given[FLAG_BYPASS_RLS]) {
        return role_refuse(d, "must be superuser to change bypassrls attribute");
    }
    TRY(may_give_options(d, power, oid, o, &allowed));
    if (allowed || (oid == d->s->role && only_password(o))) {
        return ST_OK;
    }
    CatObject named;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, oid, &named));
    return role_refuse_to_manage(d, "permission denied", "alter", named.name);
}

STATUS role_may_comment(Ddl *d, const CatObject *role)
{
    bool allowed;
    TRY(role_may_manage(d, role->oid, &allowed));
    if (role->superuser && !d->s->superuser) {
        return role_refuse(d, "must be superuser");
    }
    return allowed ? ST_OK : role_refuse_to_manage(d, "must have CREATEROLE privilege", "comment on", role->name);
}

/* ---- CREATE, ALTER ---- */

static Status refuse_reserved(Ddl *d, Str name, const char *detail)
{
    Status st = ST_OK;
    if (name.len >= 3 && memcmp(name.p, "pg_", 3) == 0) {
        st = ddl_fail(d, -1, ST_RESERVED_NAME, "role name \"%s\" is reserved", name.p);
        err_detail(d->cx->err, "%s", detail);
    }
    return st;
}

static Status check_name(Ddl *d, Str name)
{
    return refuse_reserved(d, name, "Role names starting with \"pg_\" are reserved.");
}

static Status check_alterable(Ddl *d, const AstRoleSpec *role)
{
    return role->kind == AST_ROLE_NAME ? refuse_reserved(d, role->name, "Cannot alter reserved roles.") : ST_OK;
}

Status role_create(Ddl *d, const AstCreateRoleStmt *q)
{
    RoleOptions o = {.until = heap_null(), .limit = -1};
    CreatorPower power;
    Oid oid;
    o.flag[FLAG_INHERIT] = true;
    o.flag[FLAG_LOGIN] = q->kind == AST_ROLESTMT_USER;
    TRY(read_options(d, &q->options, &o));
    TRY(creator_power(d, &power));
    TRY(may_create(d, power, &o));
    TRY(check_name(d, q->name));
    TRY(check_shared_name(d, q->name));
    CatRoleNew role = {.name = q->name,
                       .superuser = o.flag[FLAG_SUPERUSER],
                       .inherit = o.flag[FLAG_INHERIT],
                       .create_role = o.flag[FLAG_CREATE_ROLE],
                       .create_db = o.flag[FLAG_CREATE_DB],
                       .login = o.flag[FLAG_LOGIN],
                       .replication = o.flag[FLAG_REPLICATION],
                       .bypass_rls = o.flag[FLAG_BYPASS_RLS],
                       .connection_limit = o.limit,
                       .password = o.password.shown,
                       .has_valid_until = o.until_given,
                       .valid_until = o.until.i64};
    TRY(catalog_create_role(d->cx, d->v, &role, &oid));
    TRY(catalog_set_argon2id(d->cx, d->v, oid, o.password.hidden));
    for (uint32_t i = 0; o.in_roles != NULL && i < o.in_roles->count; i++) {
        Oid in;
        TRY(ddl_role(d, AST_CAST(o.in_roles->items[i], RoleSpec, ROLE_SPEC), &in));
        TRY(role_add_member(d, in, oid, false, d->s->role));
    }
    TRY(creator_limits_follow_attributes(d, oid));
    if (power == CREATOR_LIMITED) {
        TRY(role_add_creator(d, oid));
    }
    TRY(parts_name_changed(d->s, &(NameChange){NAME_ROLE, oid, NULL, q->name.p}));
    TRY(role_add_members(d, oid, o.admins, true));
    return role_add_members(d, oid, o.members, false);
}

Status role_alter(Ddl *d, const AstAlterRoleStmt *q)
{
    RoleOptions o = {.until = heap_null()};
    CatRow row;
    Oid oid;
    HeapValue now[pg_authid_rolvaliduntil + 1];
    TRY(check_alterable(d, q->role));
    TRY(read_options(d, &q->options, &o));
    TRY(ddl_role(d, q->role, &oid));
    TRY(find_role(d, oid, &row));
    TRY(may_alter(d, &row, &o));
    if (o.members != NULL) { /* ALTER GROUP ... ADD, DROP USER */
        for (uint32_t i = 0; q->action < 0 && i < o.members->count; i++) {
            Oid member;
            TRY(ddl_role(d, AST_CAST(o.members->items[i], RoleSpec, ROLE_SPEC), &member));
            TRY(role_drop_member(d, oid, member, false));
        }
        return q->action > 0 ? role_add_members(d, oid, o.members, false) : ST_OK;
    }
    if (oid == OID_ADMIN && o.flag_given[FLAG_SUPERUSER] && !o.flag[FLAG_SUPERUSER]) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "the bootstrap user must stay a superuser");
    }
    memcpy(now, row.values, sizeof now);
    for (unsigned i = 0; i < FLAG_COUNT; i++) {
        if (o.flag_given[i]) {
            now[flags[i].column] = cat_bool(o.flag[i]);
        }
    }
    if (o.limit_given) {
        now[pg_authid_rolconnlimit] = cat_int4(o.limit);
    }
    if (o.password_given) {
        now[pg_authid_rolpassword] = o.password.shown.len > 0 ? cat_str(o.password.shown) : heap_null();
    }
    if (o.until_given) {
        now[pg_authid_rolvaliduntil] = o.until;
    }
    TRY(cat_update(d->cx, d->v, CAT_pg_authid, &row, now));
    if (o.flag_given[FLAG_CREATE_ROLE] || o.flag_given[FLAG_SUPERUSER]) {
        TRY(creator_limits_follow_attributes(d, oid));
    }
    return role_credentials_altered(d, row.values, now, o.password_given ? &o.password : NULL);
}

/* Everybody may change his own. */
static Status may_set(Ddl *d, const CatObject *role)
{
    bool allowed;
    if (role->superuser && !d->s->superuser) {
        return role_refuse(d, "must be superuser to alter superusers");
    }
    TRY(role_may_manage(d, role->oid, &allowed));
    return allowed || role->oid == d->s->role ? ST_OK : role_refuse_to_manage(d, "permission denied", "alter", role->name);
}

Status role_alter_set(Ddl *d, const AstAlterRoleSetStmt *q)
{
    CatObject role = {.oid = 0}, database = {.oid = 0};
    if (q->role != NULL) {
        Oid oid;
        TRY(check_alterable(d, q->role));
        TRY(ddl_role(d, q->role, &oid));
        TRY(catalog_object(d->cx, d->v, CAT_ROLE, oid, &role));
        TRY(may_set(d, &role));
    }
    if (q->database.p != NULL) {
        TRY(catalog_object_named(d->cx, d->v, CAT_DATABASE, 0, q->database, &database));
        if (database.oid == 0) {
            return ddl_fail(d, -1, ST_INVALID_CATALOG_NAME, "database \"%s\" does not exist", q->database.p);
        }
    }
    if (q->role == NULL && database.oid != 0) {
        TRY(ddl_must_own(d, database.oid, database.owner, "database", database.name));
    }
    if (q->role == NULL && database.oid == 0) {
        TRY(session_must_be_superuser(d->s, "must be superuser to alter settings globally"));
    }
    return stored_settings_change(d, database.oid, role.oid, q->set);
}

STATUS role_rename(Ddl *d, Str old_name, Str new_name)
{
    CatObject o, other;
    CatRow row;
    bool allowed;
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, old_name, &o));
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", old_name.p);
    }
    if (o.oid == d->s->session_role || o.oid == d->s->role) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "%s user cannot be renamed",
                        o.oid == d->s->session_role ? "session" : "current");
    }
    TRY(check_name(d, old_name));
    TRY(check_name(d, new_name));
    TRY(check_shared_name(d, new_name));
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, new_name, &other));
    if (other.oid != 0) {
        return ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "role \"%s\" already exists", new_name.p);
    }
    TRY(role_may_manage(d, o.oid, &allowed));
    if (o.superuser && !d->s->superuser) {
        return role_refuse(d, "must be superuser to rename superusers");
    }
    if (!allowed) {
        return role_refuse_to_manage(d, "permission denied to rename role", "rename", o.name);
    }
    TRY(stand_in_release_name(d, &o, new_name.p));
    TRY(parts_name_changed(d->s, &(NameChange){NAME_ROLE, o.oid, o.name, new_name.p}));
    TRY(find_role(d, o.oid, &row));
    const CatSet set = {pg_authid_rolname, cat_str(new_name)};
    return cat_set(d->cx, d->v, CAT_pg_authid, &row, &set, 1);
}

Status role_drop_all(Ddl *d, const AstDropRoleStmt *q)
{
    for (uint32_t i = 0; i < q->roles.count; i++) {
        TRY(role_drop(d, AST_CAST(q->roles.items[i], RoleSpec, ROLE_SPEC), q->missing_ok));
    }
    return ST_OK;
}
