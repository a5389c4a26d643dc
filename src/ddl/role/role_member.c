/*
 * ddl/role/role_member.c: which roles belong to which: GRANT and REVOKE of roles, and the same said in CREATE ROLE.
 */
#include "catalog/rights/membership.h"
#include "catalog/rights/role_set.h"
#include "catalog/upgrade/features.h"
#include "ddl/role/creator_limits.h"
#include "ddl/role/role_int.h"
#include "session/access/code_privileges.h"
#include "settings/value.h"

static Status role_name(Ddl *d, Oid oid, const char **out)
{
    CatObject o;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, oid, &o));
    *out = arena_strdup(d->cx->arena, o.name);
    return *out != NULL ? ST_OK : ctx_nomem(d->cx, sizeof o.name);
}

/* The ADMIN option of another role counts only if the current role inherits from that role or may become it. */
static Status has_admin_option(Ddl *d, Oid role, bool *out_has)
{
    static const CatMembership ways[] = {CAT_PRIVILEGED, CAT_MEMBER};
    *out_has = d->s->superuser;
    for (size_t i = 0; !*out_has && role != d->s->role && i < ARRAY_LEN(ways); i++) {
        RoleSet roles;
        TRY(role_set_open(d->cx, d->v, d->s->role, ways[i], &roles));
        *out_has = role_set_administers(&roles, role);
        role_set_close(&roles);
    }
    return ST_OK;
}

/* Sets *out_may to whether the current role needs no ADMIN option to grant and revoke the role. */
static Status manages_members(Ddl *d, Oid role, bool *out_may)
{
    CreatorPower power;
    TRY(creator_power(d, &power));
    *out_may = power == CREATOR_FULL;
    return *out_may ? ST_OK : catalog_manages_role(d->cx, d->v, d->s->role, role, out_may);
}

/* Without the admin option the current role must manage both sides, and only CREATEROLE changes a built-in member. */
static Status may_change_membership(Ddl *d, Oid role, Oid member)
{
    bool may;
    const char *name;
    TRY(has_admin_option(d, role, &may));
    if (may) {
        return ST_OK;
    }
    Oid refused = role;
    TRY(manages_members(d, role, &may));
    if (may && member != d->s->role) {
        refused = member;
        TRY(manages_members(d, member >= OID_FIRST_NORMAL ? member : OID_ADMIN, &may));
    }
    TRY(role_name(d, refused, &name));
    return may ? ST_OK : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied to manage role \"%s\"", name);
}

static Status refuse_circle(Ddl *d, Oid role, Oid member)
{
    const char *role_text, *member_text;
    TRY(role_name(d, role, &role_text));
    TRY(role_name(d, member, &member_text));
    return ddl_fail(d, -1, ST_INVALID_GRANT_OPERATION, "role \"%s\" is a member of role \"%s\"", role_text, member_text);
}

/* ---- the membership of a role's creator ---- */

/*
 * PostgreSQL keeps the ADMIN option of a role's creator as a grant by the bootstrap superuser, apart from what the creator
 * grants itself. Here both are one row, whose INHERIT and SET are what the creator has granted itself.
 */
static Status set_self_grant(Ddl *d, Oid role, bool inherits, bool may_set)
{
    const MembershipOptions options = {.inherits = inherits ? INHERITS_ALWAYS : INHERITS_NEVER, .no_set = !may_set};
    return catalog_set_membership_options(d->cx, d->v, role, d->s->role, options);
}

/* Sets *out_is to whether the membership is such a row, and the current role is its member. */
static Status is_own_creator_row(Ddl *d, const CatRow *membership, bool *out_is)
{
    const HeapValue *row = membership->values;
    CreatorPower power = CREATOR_NONE;
    if (row[pg_auth_members_admin_option].u8 && cat_get_oid(&row[pg_auth_members_member]) == d->s->role &&
        cat_get_oid(&row[pg_auth_members_grantor]) == OID_ADMIN) {
        TRY(creator_power(d, &power));
    }
    *out_is = power == CREATOR_LIMITED;
    return ST_OK;
}

Status role_add_creator(Ddl *d, Oid role)
{
    const Str options = setting_str(d->s->settings, SETTING_createrole_self_grant);
    const HeapValue row[] = {cat_oid(role), cat_oid(d->s->role), cat_oid(OID_ADMIN), cat_bool(true)};
    bool is_circular = false;
    TRY(catalog_is_member(d->cx, d->v, role, d->s->role, CAT_GRANTED, &is_circular));
    if (is_circular) {
        return refuse_circle(d, role, d->s->role);
    }
    TRY(cat_insert(d->cx, d->v, CAT_pg_auth_members, row));
    return set_self_grant(d, role, setting_list_has(options, STR_LIT("inherit")), setting_list_has(options, STR_LIT("set")));
}

/* ---- one membership ---- */

/* `quiet`: the statement changes options too, so it is no mistake that the membership exists. */
static Status add_member(Ddl *d, Oid role, Oid member, bool admin, Oid grantor, bool quiet)
{
    CatRow old;
    const char *role_text, *member_text;
    bool loop;
    HeapValue key[2] = {cat_oid(role), cat_oid(member)};
    CatObject target;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &target));
    if (target.superuser && !d->s->superuser) { /* a member may become the role: SET ROLE */
        return role_refuse(d, "must be superuser to alter superusers");
    }
    TRY(may_change_membership(d, role, member));
    TRY(role_name(d, role, &role_text));
    TRY(role_name(d, member, &member_text));
    if (role == ROLE_DATABASE_OWNER || member == ROLE_DATABASE_OWNER) {
        return role == ROLE_DATABASE_OWNER
                   ? ddl_fail(d, -1, ST_INTERNAL, "role \"%s\" cannot have explicit members", role_text)
                   : ddl_fail(d, -1, ST_INTERNAL, "role \"%s\" cannot be a member of any role", member_text);
    }
    TRY(catalog_is_member(d->cx, d->v, role, member, CAT_GRANTED, &loop));
    if (loop) {
        return refuse_circle(d, role, member);
    }
    TRY(cat_find_one(d->cx, d->v, pg_auth_members_role_member_index, key, 2, &old));
    HeapValue row[] = {key[0], key[1], cat_oid(grantor), cat_bool(admin)};
    if (old.values == NULL) {
        if (role == ROLE_ADMINISTRATOR) {
            TRY(code_privileges_note_administrator(d->s));
        }
        return cat_insert(d->cx, d->v, CAT_pg_auth_members, row);
    }
    bool is_creators = false;
    TRY(is_own_creator_row(d, &old, &is_creators));
    if (is_creators && !quiet) {
        CatObject me;
        TRY(catalog_object(d->cx, d->v, CAT_ROLE, member, &me));
        return set_self_grant(d, role, me.inherit, true);
    }
    if (!admin || old.values[pg_auth_members_admin_option].u8) {
        if (!quiet) {
            session_notice(d->s, "NOTICE", ST_OK, NULL, "role \"%s\" is already a member of role \"%s\"", member_text,
                           role_text);
        }
        return ST_OK;
    }
    return cat_update(d->cx, d->v, CAT_pg_auth_members, &old, row);
}

Status role_add_member(Ddl *d, Oid role, Oid member, bool admin, Oid grantor)
{
    return add_member(d, role, member, admin, grantor, false);
}

Status role_drop_member(Ddl *d, Oid role, Oid member, bool admin_only)
{
    CatRow old;
    HeapValue key[2] = {cat_oid(role), cat_oid(member)};
    TRY(may_change_membership(d, role, member));
    TRY(cat_find_one(d->cx, d->v, pg_auth_members_role_member_index, key, 2, &old));
    if (old.values == NULL) {
        const char *role_text, *member_text;
        TRY(role_name(d, role, &role_text));
        TRY(role_name(d, member, &member_text));
        session_notice(d->s, "WARNING", ST_WARNING, NULL, "role \"%s\" is not a member of role \"%s\"", member_text,
                       role_text);
        return ST_OK;
    }
    bool is_creators = false;
    TRY(is_own_creator_row(d, &old, &is_creators));
    if (is_creators) {
        return admin_only ? ST_OK : set_self_grant(d, role, false, false);
    }
    if (!admin_only) {
        TRY(catalog_set_membership_options(d->cx, d->v, role, member, (MembershipOptions){0}));
        return cat_delete(d->cx, d->v, CAT_pg_auth_members, &old);
    }
    HeapValue row[] = {key[0], key[1], old.values[pg_auth_members_grantor], cat_bool(false)};
    return cat_update(d->cx, d->v, CAT_pg_auth_members, &old, row);
}

Status role_add_members(Ddl *d, Oid role, const AstList *members, bool admin)
{
    for (uint32_t i = 0; members != NULL && i < members->count; i++) {
        Oid member;
        TRY(ddl_role(d, AST_CAST(members->items[i], RoleSpec, ROLE_SPEC), &member));
        TRY(role_add_member(d, role, member, admin, d->s->role));
    }
    return ST_OK;
}

/* ---- GRANT role TO role ---- */

static Status may_grant(Ddl *d, const CatObject *role)
{
    bool allowed;
    if (role->superuser && !d->s->superuser) {
        return role_refuse(d, "must be superuser to alter superusers");
    }
    TRY(manages_members(d, role->oid, &allowed));
    if (!allowed) {
        TRY(has_admin_option(d, role->oid, &allowed));
    }
    return allowed ? ST_OK
                   : ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must have admin option on role \"%s\"", role->name);
}

/* WITH ADMIN, INHERIT or SET, each TRUE or FALSE. REVOKE ... OPTION FOR says FALSE. */
typedef struct MemberOptions {
    bool admin, no_admin, inherit, no_inherit, set, no_set;
} MemberOptions;

static Status read_options(Ddl *d, const AstList *options, MemberOptions *out)
{
    *out = (MemberOptions){0};
    for (uint32_t i = 0; i < options->count; i++) {
        const AstDefElem *option = AST_CAST(options->items[i], DefElem, DEF_ELEM);
        const bool value = AST_CAST(option->arg, Const, CONST)->ival != 0;
        if (str_eq(option->name, STR_LIT("admin"))) {
            out->admin = value;
            out->no_admin = !value;
        } else if (str_eq(option->name, STR_LIT("inherit"))) {
            out->inherit = value;
            out->no_inherit = !value;
        } else if (str_eq(option->name, STR_LIT("set"))) {
            out->set = value;
            out->no_set = !value;
        } else {
            return ddl_fail(d, option->node.location, ST_SYNTAX_ERROR, "unrecognized role option \"%s\"", option->name.p);
        }
    }
    return ST_OK;
}

/* Of a membership that exists. An INHERIT that agrees with the member's attribute is kept only where that can be stored. */
static Status change_options(Ddl *d, const MemberOptions *o, Oid role, Oid member)
{
    MembershipOptions options;
    CatObject m;
    TRY(catalog_membership_options(d->cx, d->v, role, member, &options));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, member, &m));
    const bool can_store = feature_is_active(d->v->catalog, FEATURE_MEMBERSHIP_OPTIONS);
    if ((o->inherit || o->no_inherit) && (can_store || o->inherit != m.inherit)) {
        options.inherits = o->inherit ? INHERITS_ALWAYS : INHERITS_NEVER;
    }
    options.no_set = o->no_set || (options.no_set && !o->set);
    return catalog_set_membership_options(d->cx, d->v, role, member, options);
}

/* A creator's first grant to itself is a new one in PostgreSQL, so the options that it omits have their defaults. */
static Status complete_self_grant(Ddl *d, const CatRow *membership, MemberOptions *io)
{
    MembershipOptions old;
    CatObject me;
    bool is_creators = false;
    TRY(is_own_creator_row(d, membership, &is_creators));
    if (!is_creators) {
        return ST_OK;
    }
    TRY(catalog_membership_options(d->cx, d->v, cat_get_oid(&membership->values[pg_auth_members_roleid]), d->s->role, &old));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, d->s->role, &me));
    if (old.no_set && old.inherits == INHERITS_NEVER) {
        io->set |= !io->no_set;
        io->inherit |= !io->no_inherit && me.inherit;
    }
    return ST_OK;
}

static Status change_membership(Ddl *d, const AstGrantRoleStmt *q, Oid role, Oid member, Oid grantor)
{
    const HeapValue key[] = {cat_oid(role), cat_oid(member)};
    MemberOptions o;
    CatRow old;
    TRY(read_options(d, &q->options, &o));
    TRY(cat_find_one(d->cx, d->v, pg_auth_members_role_member_index, key, ARRAY_LEN(key), &old));
    const bool has_options = o.inherit || o.no_inherit || o.set || o.no_set;
    if (!q->is_grant && (!has_options || old.values == NULL)) {
        return role_drop_member(d, role, member, o.no_admin);
    }
    if (q->is_grant && has_options && old.values != NULL) {
        TRY(complete_self_grant(d, &old, &o));
    }
    if (o.no_admin && old.values != NULL && old.values[pg_auth_members_admin_option].u8) {
        TRY(role_drop_member(d, role, member, true));
    } else {
        TRY(add_member(d, role, member, o.admin, grantor, has_options));
    }
    return has_options ? change_options(d, &o, role, member) : ST_OK;
}

Status role_grant(Ddl *d, const AstGrantRoleStmt *q)
{
    Oid grantor = d->s->role;
    TRY(q->grantor != NULL ? ddl_role(d, q->grantor, &grantor) : ST_OK);
    if (q->is_grant && grantor != d->s->role && !d->s->superuser) {
        return role_refuse(d, "must be superuser to set grantor");
    }
    for (uint32_t i = 0; i < q->granted.count; i++) {
        Str name = AST_CAST(q->granted.items[i], AccessPriv, ACCESS_PRIV)->name;
        CatObject role;
        TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, name, &role));
        if (role.oid == 0) {
            return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", name.p);
        }
        TRY(may_grant(d, &role));
        TRY(ddl_keep_role(d, role.oid));
        for (uint32_t k = 0; k < q->grantees.count; k++) {
            Oid member;
            TRY(ddl_role(d, AST_CAST(q->grantees.items[k], RoleSpec, ROLE_SPEC), &member));
            TRY(change_membership(d, q, role.oid, member, grantor));
        }
    }
    return ST_OK;
}
