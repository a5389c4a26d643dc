/*
 * contrib/pg_cron/names.c: keeps jobs with their roles and databases, which cron.job knows only by name (C4, C5).
 *
 * The rows change in the transaction of the definition, so no run sees one without the other.
 */
#include <inttypes.h>
#include <stdio.h>

#include "catalog/other_database.h"
#include "catalog/rights/role_rights.h"
#include "catalog/shard/database_owner.h"
#include "contrib/pg_cron/cron.h"
#include "session/cluster/distribution.h"
#include "session/services.h"
#include "session/statement/other_database.h"
#include "storage/pool/damage.h"

#define UPDATE_JOBS "UPDATE ONLY cron.job SET "
#define DISOWN_JOBS UPDATE_JOBS "active = false, username = $2 WHERE username = $1"
/* In nodename, which nothing else uses, it tells the jobs of a dropped role from those that wait for theirs. */
#define ROLE_DROPPED "'(role dropped)'"

static Status look_for_extension(void *out_has, Ctx *cx, CatView *v)
{
    const HeapValue name = cat_text("pg_cron");
    CatRow row;
    TRY(cat_find_one(cx, v, pg_extension_name_index, &name, 1, &row));
    *(bool *)out_has = row.values != NULL;
    return ST_OK;
}

Status cron_is_installed(Ctx *cx, CatView *v, Oid database, bool *out_is)
{
    bool is_absent = false;
    GroupId group = 0;
    *out_is = false;
    TRY(cron_group_of(cx, v, database, &group));
    if (group != catalog_group(v->catalog)) {
        return ST_OK;
    }
    TRY(catalog_database_is_absent(cx, v, database, &is_absent));
    const Status st = is_absent ? ST_OK : catalog_in_database(cx, v, database, look_for_extension, out_is);
    TRY(status_is_damage(st) || st == ST_INVALID_CATALOG_NAME ? ST_OK : st);
    err_clear(cx->err);
    return ST_OK;
}

Status cron_lock(Session *s, CatTableNo catalog, Oid object, LockMode mode)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[catalog].oid, object);
    return lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, mode, LOCK_WAIT, -1);
}

static Status update(Session *s, const CatObject *database, const char *sql, const char *from, const char *to)
{
    uint64_t rows = 0;
    return session_change_in_database(s, database->oid, sql, (const char *[]){from, to}, &rows);
}

/* `whose` describes the jobs in the warning. */
static Status deactivate(Session *s, const CatObject *database, const char *sql, const char *from, const char *to,
                         const char *whose)
{
    uint64_t rows = 0;
    TRY(session_change_in_database(s, database->oid, sql, (const char *[]){from, to}, &rows));
    if (rows > 0) {
        session_notice(s, "WARNING", ST_WARNING, NULL, "%" PRIu64 " job%s %s %s inactive in database \"%s\"", rows,
                       rows == 1 ? "" : "s", whose, rows == 1 ? "is" : "are", database->name);
    }
    return ST_OK;
}

static Status follow_role(Session *s, const CatObject *database, const NameChange *c)
{
    char earlier[CAT_NAME_MAX + sizeof " (before role 4294967295)"];
    RoleStanding standing;
    TRY(cron_lock(s, CAT_pg_authid, c->oid, LOCK_ACCESS_EXCLUSIVE)); /* waits for jobs that are being written */
    if (c->new_name == NULL) {
        return deactivate(s, database, UPDATE_JOBS "active = false, nodename = " ROLE_DROPPED " WHERE username = $1",
                          c->old_name, "", "of the dropped role");
    }
    (void)snprintf(earlier, sizeof earlier, "%s (before role %u)", c->new_name, c->oid);
    /* A restore may bring jobs before their role. Earlier releases left no mark, so a protected role takes none. */
    TRY(catalog_role_standing(&s->cx, &s->view, c->oid, &standing));
    const bool takes_waiting = c->old_name == NULL && !standing.is_protected;
    TRY(deactivate(s, database, takes_waiting ? DISOWN_JOBS " AND nodename = " ROLE_DROPPED : DISOWN_JOBS, c->new_name,
                   earlier, "of an earlier role with this name"));
    return c->old_name != NULL
               ? update(s, database, UPDATE_JOBS "username = $2 WHERE username = $1", c->old_name, c->new_name)
               : ST_OK;
}

static Status follow_database(Session *s, const CatObject *database, const NameChange *c)
{
    if (c->kind == NAME_COPY) {
        TRY(deactivate(s, database, UPDATE_JOBS "active = false WHERE active AND database <> $1", c->old_name, "",
                       "for another database"));
    }
    return update(s, database, UPDATE_JOBS "database = $2 WHERE database = $1", c->old_name, c->new_name);
}

/* It locks the database, so that it is neither dropped nor copied meanwhile. */
static Status follow_in(Session *s, Oid oid, const NameChange *c)
{
    CatObject database;
    bool is_installed = false;
    TRY(cron_is_installed(&s->cx, &s->view, oid, &is_installed));
    if (!is_installed) {
        return ST_OK;
    }
    if (c->kind == NAME_COPY) { /* Its template may be in another group, so this one may have no scheduler yet. */
        TRY(cron_start(s->engine, &s->error));
    }
    TRY(cron_lock(s, CAT_pg_database, oid, LOCK_ROW_EXCLUSIVE));
    TRY(catalog_object(&s->cx, &s->view, CAT_DATABASE, oid, &database));
    return database.oid == 0 ? ST_OK : (c->kind == NAME_ROLE ? follow_role : follow_database)(s, &database, c);
}

Status cron_name_changed(Session *s, const NameChange *c)
{
    CatRowSet all;
    if (c->kind == NAME_EXTENSION) {
        return strcmp(c->new_name, "pg_cron") == 0 && session_owns_database(s) ? cron_start(s->engine, &s->error)
                                                                               : ST_OK;
    }
    if (c->kind != NAME_COPY && cron_is_unused(s->engine)) {
        return ST_OK;
    }
    if (c->kind != NAME_ROLE) {
        return follow_in(s, c->oid, c);
    }
    TRY(cat_find(&s->cx, &s->view, pg_database_oid_index, NULL, 0, &all));
    for (const CatRow *row = all.rows; row < all.rows + all.n; row++) {
        TRY(follow_in(s, cat_get_oid(&row->values[pg_database_oid]), c));
    }
    return ST_OK;
}
