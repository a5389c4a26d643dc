/*
 * ddl/role/stand_in.c: see stand_in.h.
 */
#include "ddl/role/stand_in.h"

#include <stdio.h>

#include "base/rng.h"
#include "catalog/other_database.h"
#include "catalog/rights/named_key.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/features.h"
#include "ddl/role/handover.h"
#include "ddl/role/role_int.h"
#include "distributed/define/shared_objects.h"

#define NAME_MARK " (former role "

/* ---- the role ---- */

static bool is_stand_in(const char *name)
{
    return strstr(name, NAME_MARK) != NULL;
}

static Status find_or_create(Ddl *d, const char *name, Oid oid, CatObject *out_role)
{
    char suffix[sizeof NAME_MARK "4294967295)"] = "";
    if (!is_stand_in(name)) {
        (void)snprintf(suffix, sizeof suffix, NAME_MARK "%u)", oid);
    }
    const int kept = (int)utf8_clip(name, strlen(name), CAT_NAME_MAX - strlen(suffix));
    const char *whole = arena_printf(d->cx->arena, "%.*s%s", kept, name, suffix);
    if (whole == NULL) {
        return ctx_nomem(d->cx, CAT_NAME_MAX);
    }
    const CatRoleNew role = {.name = str_from(whole), .inherit = true, .connection_limit = -1};
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, role.name, out_role));
    if (out_role->oid != 0) {
        return ddl_keep_role(d, out_role->oid);
    }
    TRY(catalog_create_role(d->cx, d->v, &role, &oid));
    session_notice(d->s, "NOTICE", ST_OK, "It cannot log in. pg_seclabels lists its code.",
                   "created role \"%s\" as the author of code that has changed hands", whole);
    return catalog_object(d->cx, d->v, CAT_ROLE, oid, out_role);
}

/* The OID is not known. A hash takes its place, to keep long names apart that are cut to the same beginning. */
static Status find_or_create_by_name(Ddl *d, const char *name, CatObject *out_role)
{
    uint64_t hash = 0;
    for (const char *c = name; *c != '\0'; c++) {
        hash = mix64(hash + (uint8_t)*c);
    }
    return find_or_create(d, name, (Oid)hash, out_role);
}

/* The arguments of the step for a name. */
typedef struct NameStep {
    Oid no_role;
    char name[CAT_NAME_MAX + 1];
} NameStep;

Status stand_in_for_name(Ddl *d, const char *name, CatObject *out_role)
{
    if (catalog_view_is_placed(d->v)) { /* The other groups do not run the statement. */
        NameStep step = {0};
        memcpy(step.name, name, utf8_clip(name, strlen(name), CAT_NAME_MAX));
        TRY(definition_create_stand_in(d->s, &step.no_role, sizeof step / sizeof(uint32_t)));
        return find_or_create_by_name(d, step.name, out_role);
    }
    return find_or_create_by_name(d, name, out_role);
}

/* Kept code cannot use SET ROLE, so only the memberships whose privileges are inherited count. */
static Status copy_memberships(Ddl *d, Oid from, Oid to)
{
    const HeapValue member = cat_oid(from);
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, pg_auth_members_member_role_index, &member, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const Oid role = cat_get_oid(&set.rows[i].values[pg_auth_members_roleid]);
        const HeapValue row[] = {cat_oid(role), cat_oid(to), cat_oid(OID_ADMIN), cat_bool(false)};
        bool inherits = false, is_circle = false;
        CatRow old;
        TRY(catalog_is_member(d->cx, d->v, from, role, CAT_PRIVILEGED, &inherits));
        TRY(catalog_is_member(d->cx, d->v, role, to, CAT_GRANTED, &is_circle));
        TRY(cat_find_one(d->cx, d->v, pg_auth_members_role_member_index, row, 2, &old));
        if (inherits && !is_circle && old.values == NULL) {
            TRY(ddl_keep_role(d, role));
            TRY(cat_insert(d->cx, d->v, CAT_pg_auth_members, row));
        }
    }
    return ST_OK;
}

static Status copy_key_grants(Ddl *d, Oid from, Oid to)
{
    const HeapValue role = cat_oid(from);
    CatRowSet set;
    TRY(cat_find(d->cx, d->v, rdb_key_grant_role_index, &role, 1, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(catalog_grant_named_key(d->cx, d->v, cat_get_oid(&set.rows[i].values[rdb_key_grant_key]), to, true));
    }
    return ST_OK;
}

/* ---- labels ---- */

typedef struct Relabelling {
    Ddl *d;
    const CatObject *role;
    const char *new_name; /* NULL until the first label has called for a stand-in */
    CatObject stand_in;
    Oid heir; /* the stand-in, if it gets the role's privileges */
} Relabelling;

/* An administrator can take a stand-in over, so it gets nothing of a protected role. */
static Status choose_stand_in(Relabelling *r)
{
    Ddl *d = r->d;
    RoleStanding standing;
    r->new_name = r->stand_in.name;
    if (is_stand_in(r->role->name)) {
        return catalog_object(d->cx, d->v, CAT_ROLE, ROLE_FORMER_OWNER, &r->stand_in);
    }
    TRY(find_or_create(d, r->role->name, r->role->oid, &r->stand_in));
    TRY(catalog_role_standing(d->cx, d->v, r->role->oid, &standing));
    if (standing.is_protected) {
        return ST_OK;
    }
    r->heir = r->stand_in.oid;
    TRY(copy_memberships(d, r->role->oid, r->heir));
    return copy_key_grants(d, r->role->oid, r->heir);
}

Status stand_in_step(Ddl *d, const uint32_t *args, uint32_t n_args)
{
    CatObject role;
    NameStep step;
    if (n_args == sizeof step / sizeof *args) {
        memcpy(&step, args, sizeof step);
        step.name[CAT_NAME_MAX] = '\0';
        return find_or_create_by_name(d, step.name, &role);
    }
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, n_args == 1 ? args[0] : 0, &role));
    return role.oid != 0 ? choose_stand_in(&(Relabelling){.d = d, .role = &role}) : tape_diverged(d->cx);
}

/* A database with such a label is locked as by a login, so that it is neither dropped nor copied meanwhile. */
static Status relabel(void *arg, Ctx *cx, CatView *v)
{
    Relabelling *r = arg;
    CatObject database = {0};
    CatRowSet labels;
    ASSERT(v == r->d->v);
    TRY(cat_find(cx, v, pg_seclabel_object_index, NULL, 0, &labels));
    for (uint32_t i = 0; i < labels.n; i++) {
        if (!str_eq(cat_get_str(&labels.rows[i].values[pg_seclabel_label]), str_from(r->role->name))) {
            continue;
        }
        if (database.oid == 0) {
            TRY(ddl_lock_object(r->d, CAT_DATABASE, v->database, LOCK_ROW_EXCLUSIVE));
            TRY(catalog_object(cx, v, CAT_DATABASE, v->database, &database));
        }
        if (database.oid == 0) {
            return ST_OK;
        }
        TRY(r->new_name == NULL ? choose_stand_in(r) : ST_OK);
        TRY(handover_relabel(r->d, &labels.rows[i], r->new_name));
    }
    return ST_OK;
}

/* A role that drops its own privileges gets no stand-in, which would keep them from a later REVOKE. */
Status stand_in_before_drop_owned(Ddl *d, Oid role, Oid *out_heir)
{
    CatObject named;
    Relabelling r = {.d = d, .role = &named};
    bool manages = false;
    Oid *databases = NULL;
    uint32_t n_databases = 0;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &named));
    TRY(role_may_manage(d, role, &manages));
    if (manages && !is_stand_in(named.name) && feature_is_active(d->v->catalog, FEATURE_AUTHORS)) {
        TRY(shared_depend_labelled(d->cx, d->v, str_from(named.name), &databases, &n_databases));
    }
    for (uint32_t i = 0; i < n_databases; i++) {
        if (databases[i] == d->v->database && catalog_view_is_placed(d->v)) { /* Only this group has the labels. */
            TRY(definition_create_stand_in(d->s, &role, 1));
        }
        if (databases[i] == d->v->database) {
            TRY(relabel(&r, d->cx, d->v));
        }
    }
    *out_heir = r.heir;
    return ST_OK;
}

Status stand_in_release_name(Ddl *d, const CatObject *role, const char *new_name)
{
    Relabelling r = {.d = d, .role = role, .new_name = new_name};
    Oid *databases = NULL;
    uint32_t n_databases = 0;
    if (!feature_is_active(d->v->catalog, FEATURE_AUTHORS)) {
        return ST_OK;
    }
    TRY(ddl_lock_object(d, CAT_ROLE, role->oid, LOCK_ACCESS_EXCLUSIVE)); /* waits for labels that are being written */
    TRY(shared_depend_labelled(d->cx, d->v, str_from(role->name), &databases, &n_databases));
    for (uint32_t i = 0; i < n_databases; i++) {
        const Oid database = databases[i];
        bool is_absent = false;
        TRY(catalog_database_is_absent(d->cx, d->v, database, &is_absent));
        const Status st = is_absent ? ST_OK : catalog_in_database(d->cx, d->v, database, relabel, &r);
        TRY(st == ST_INVALID_CATALOG_NAME ? ST_OK : st); /* it has just been dropped */
        err_clear(d->cx->err);
    }
    return ST_OK;
}
