/*
 * ddl/role/creator_limits.c: see creator_limits.h.
 */
#include "ddl/role/creator_limits.h"

#include "catalog/find_rows.h"
#include "catalog/upgrade/features.h"
#include "ddl/role/stored_settings.h"
#include "settings/value.h"

#define MARK "rustdb.createrole_limits"

enum { FIRST_LIMITED_VERSION = 16 };

/* ---- whether the limits apply ---- */

/* A group that still runs release 0.6 would neither mark a role nor give its creator the ADMIN option. */
static bool is_available(const Ddl *d)
{
    return feature_is_active(d->v->catalog, FEATURE_ROLE_CREATOR_LIMITS);
}

static bool reports_limits(const CatRow *settings)
{
    const Str version = stored_settings_value(settings, STR_LIT("postgres_version"));
    return version.p != NULL && !str_eq(version, STR_LIT("15"));
}

static bool server_or_session_reports_limits(const Session *s)
{
    const int64_t of_server = POSTGRES_VERSION_OLDEST + engine_setting(s->engine, "postgres_version");
    return of_server >= FIRST_LIMITED_VERSION || s->facts.postgres_version >= FIRST_LIMITED_VERSION;
}

static Status is_marked(Ddl *d, Oid role, bool *out_is)
{
    CatRow settings;
    TRY(stored_settings_row(d->cx, d->v, 0, role, &settings));
    *out_is = stored_settings_value(&settings, STR_LIT(MARK)).p != NULL;
    return ST_OK;
}

static Status limits_apply(Ddl *d, bool *out_apply)
{
    const Oid all_roles = 0;
    CatRowSet databases = {0};
    *out_apply = false;
    if (!is_available(d)) {
        return ST_OK;
    }
    *out_apply = server_or_session_reports_limits(d->s);
    if (!*out_apply) {
        TRY(is_marked(d, d->s->role, out_apply));
    }
    if (!*out_apply) {
        TRY(cat_find_ending_in(d->cx, d->v, pg_db_role_setting_databaseid_rol_index, NULL, 0, (CatOids){&all_roles, 1},
                               &databases));
    }
    for (uint32_t i = 0; i < databases.n; i++) {
        *out_apply |= reports_limits(&databases.rows[i]);
    }
    return ST_OK;
}

Status creator_power(Ddl *d, CreatorPower *out_power)
{
    CatObject me;
    bool is_limited = false;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, d->s->role, &me));
    if (me.create_role && !d->s->superuser) {
        TRY(limits_apply(d, &is_limited));
    }
    *out_power = is_limited ? CREATOR_LIMITED : d->s->superuser || me.create_role ? CREATOR_FULL : CREATOR_NONE;
    return ST_OK;
}

/* ---- the mark ---- */

static Status set_mark(Ddl *d, Oid role, bool is_wanted)
{
    bool has_mark = false;
    TRY(is_marked(d, role, &has_mark));
    return has_mark == is_wanted ? ST_OK
                                 : stored_settings_put(d, 0, role, STR_LIT(MARK), is_wanted ? STR_LIT("on") : (Str){0});
}

Status creator_limits_follow_attributes(Ddl *d, Oid role)
{
    CatObject now;
    bool is_limited = false;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &now));
    if (!now.create_role) {
        return is_available(d) ? set_mark(d, role, false) : ST_OK;
    }
    if (!now.superuser) {
        TRY(limits_apply(d, &is_limited));
    }
    return is_limited ? set_mark(d, role, true) : ST_OK;
}

bool creator_limits_is_mark(Str name)
{
    return str_eq_ascii_nocase(name, STR_LIT(MARK));
}

Status creator_limits_check_mark(Ddl *d, Oid database, Oid role, Str value)
{
    bool is_on = false;
    if (value.p == NULL) {
        return session_must_be_superuser(d->s, "must be superuser to reset \"" MARK "\"");
    }
    if (database == 0 && role != 0 && setting_read_bool(value, &is_on) && is_on) {
        return ST_OK;
    }
    const Status st =
        ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "\"" MARK "\" can only be on, for one role in all databases");
    err_hint(d->cx->err, "A superuser removes it with ALTER ROLE ... RESET " MARK ".");
    return st;
}

static Status mark_if_creator(void *ddl, Ctx *cx, const CatRow *role)
{
    const HeapValue *r = role->values;
    (void)cx;
    return r[pg_authid_rolcreaterole].u8 && !r[pg_authid_rolsuper].u8
               ? set_mark(ddl, cat_get_oid(&r[pg_authid_oid]), true)
               : ST_OK;
}

Status creator_limits_outlast_database(Ddl *d, Oid database)
{
    CatRow settings;
    if (d->s->superuser || !is_available(d)) {
        return ST_OK;
    }
    TRY(stored_settings_row(d->cx, d->v, database, 0, &settings));
    return reports_limits(&settings) ? cat_find_each(d->cx, d->v, pg_authid_oid_index, NULL, 0, mark_if_creator, d)
                                     : ST_OK;
}
