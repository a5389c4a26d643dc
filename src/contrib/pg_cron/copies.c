/*
 * contrib/pg_cron/copies.c: finds the jobs that a dump has copied from another database of this server or cluster (C5).
 *
 * A dump does not say which database it is of. So a job that names another database counts as a copy if the original
 * is found: a job with its number, role and database, and with its name or command. A recorded run will do for an
 * original that has been removed since. Without either, a gap in the numbers is reason enough to restore the job as inactive.
 */
#include <inttypes.h>
#include <stdio.h>

#include "contrib/pg_cron/cron.h"
#include "session/engine/engine_int.h"
#include "session/services.h"
#include "session/statement/other_database.h"
#include "storage/pool/damage.h"

static const char FOREIGN_JOBS[] =
    "SELECT json_agg(j) FROM (SELECT jobid, username, database, command, jobname, schedule FROM ONLY cron.job"
    " WHERE active AND database <> current_database()) j";

/* Jobs for a third database must be equal, and count only if $2 says that this database's jobs go first. */
static const char ORIGINALS[] =
    "WITH c AS (SELECT * FROM json_to_recordset($1::json)"
    " AS (jobid bigint, username text, database text, command text, jobname text, schedule text)),"
    " own AS (SELECT * FROM c WHERE database = current_database())"
    " SELECT json_object_agg(jobid, is_own) FROM ("
    "SELECT jobid, true FROM own JOIN ONLY cron.job j USING (jobid, username, database)"
    " WHERE own.command = j.command OR own.jobname = j.jobname"
    " UNION SELECT jobid, true FROM own JOIN ONLY cron.job_run_details USING (jobid, username, database, command)"
    " UNION SELECT jobid, false FROM c JOIN ONLY cron.job USING (jobid, username, database, command, schedule)"
    " WHERE $2::boolean AND active AND database <> current_database()) found (jobid, is_own)";

static const char DETACH[] =
    "WITH done AS (UPDATE ONLY cron.job SET active = active AND value::boolean,"
    " database = CASE WHEN value::boolean THEN current_database() ELSE database END"
    " FROM json_each_text($1::json) WHERE jobid = key::bigint RETURNING jobid, active)"
    " SELECT format('cron jobs of database \"%s\" are copies of another database''s: %s', current_database(),"
    " string_agg(jobid || CASE WHEN active THEN ' now runs here' ELSE ' is now inactive' END, ', ')) FROM done";

static const char REMOVED[] = "SELECT 1 FROM cron.jobid_seq WHERE is_called AND last_value >= $1::bigint"
                              " AND NOT EXISTS (SELECT FROM ONLY cron.job WHERE jobid = $1::bigint)"
                              " AND NOT EXISTS (SELECT FROM ONLY cron.job_run_details WHERE jobid = $1::bigint)";

static const char *const QUERIES[] = {
    [CRON_ORIGINALS] = ORIGINALS, [CRON_REMOVED] = REMOVED, [CRON_FOREIGN_JOBS] = FOREIGN_JOBS, [CRON_DETACH] = DETACH};

static Status is_removed_in_group(Session *s, const CronDatabase *database, const char *number, bool *out_is)
{
    const char *answer = "";
    const Status st =
        cron_query_in_group(&s->cx, s->engine, database, CRON_REMOVED, (const char *[]){number, ""}, &answer);
    if (st != ST_UNDEFINED_TABLE && st != ST_INVALID_SCHEMA_NAME) { /* otherwise it lacks the extension */
        TRY(st);
    }
    err_clear(&s->error);
    *out_is = answer[0] != '\0';
    return ST_OK;
}

Status cron_may_copy_removed(Session *s, Str database, int64_t job, bool *out_may)
{
    char number[sizeof "-9223372036854775808"];
    CatObject other;
    GroupId group = 0;
    uint64_t rows = 0;
    bool is_installed = false;
    (void)snprintf(number, sizeof number, "%" PRId64, job);
    TRY(catalog_object_named(&s->cx, &s->view, CAT_DATABASE, 0, database, &other));
    TRY(cron_group_of(&s->cx, &s->view, other.oid, &group));
    if (other.oid != 0 && group != session_group(s) && session_owns_database(s) && s->engine->links != NULL) {
        return is_removed_in_group(s, &(CronDatabase){.oid = other.oid, .group = group}, number, out_may);
    }
    if (other.oid != 0 && other.oid != s->view.database) {
        TRY(cron_lock(s, CAT_pg_database, other.oid, LOCK_ROW_EXCLUSIVE));
        TRY(cron_is_installed(&s->cx, &s->view, other.oid, &is_installed));
    }
    TRY(is_installed ? session_change_in_database(s, other.oid, REMOVED, (const char *[]){number, ""}, &rows) : ST_OK);
    *out_may = rows > 0;
    return ST_OK;
}

typedef struct FirstValue {
    Ctx *cx;
    const char *text;
} FirstValue;

static Status take_first_value(void *arg, const Str *values)
{
    FirstValue *first = arg;
    first->text = arena_strndup(first->cx->arena, values[0].p, values[0].len);
    return first->text != NULL ? ST_OK : ctx_nomem(first->cx, values[0].len);
}

Status cron_query_here(Ctx *cx, CronWorker *w, Oid database, CronQuery query, const char *const params[2],
                       const char **out_answer)
{
    const char *const given[] = {params[0], query == CRON_ORIGINALS ? params[1] : NULL, NULL};
    FirstValue first = {cx, ""};
    Session *s = NULL;
    const Status st = cron_connect(w, database, cx->err, &s);
    if (st != ST_END) {
        TRY(st);
        TRY(cron_disconnect(w, s, cron_query(s, QUERIES[query], given, take_first_value, &first), cx->err));
    }
    *out_answer = first.text;
    return ST_OK;
}

/* `jobs` are those of `database` that name another one. */
static Status compare_with(Ctx *cx, CronWorker *w, const CronDatabase *other, Oid database, const char *jobs)
{
    const char *const params[] = {jobs, other->runs_jobs && other->oid < database ? "t" : "f"};
    const char *originals = "", *report = "";
    const Status st = other->group == cron_own_group(w->engine)
                          ? cron_query_here(cx, w, other->oid, CRON_ORIGINALS, params, &originals)
                          : cron_query_in_group(cx, w->engine, other, CRON_ORIGINALS, params, &originals);
    if (!status_is_damage(st)) {
        TRY(st);
    }
    err_clear(cx->err);
    if (originals[0] != '\0') {
        TRY(cron_query_here(cx, w, database, CRON_DETACH, (const char *[]){originals, NULL}, &report));
        log_line(w->engine->log, LOG_WARNING, "%s", report);
    }
    return ST_OK;
}

static Status compare(Ctx *cx, CronWorker *w, const CronDatabases *own, Oid database, CronDatabases *all)
{
    const char *jobs = "";
    for (size_t i = 0; i < own->n; i++) {
        if (!VEC_PUSH(all, own->v[i])) {
            return ctx_nomem(cx, sizeof own->v[i]);
        }
    }
    TRY(cron_add_other_groups(cx, w->engine, all));
    if (all->n > 1) {
        TRY(cron_query_here(cx, w, database, CRON_FOREIGN_JOBS, (const char *[]){NULL, NULL}, &jobs));
    }
    for (size_t i = 0; jobs[0] != '\0' && i < all->n; i++) {
        if (all->v[i].oid != database && !all->v[i].is_template) {
            TRY(compare_with(cx, w, &all->v[i], database, jobs));
        }
    }
    return ST_OK;
}

Status cron_detach_copies(CronWorker *w, const CronDatabases *own, Oid database, Error *err)
{
    enum { ARENA_BYTES = 4096 };
    CronDatabases all = {.budget = &w->engine->budget};
    Arena arena;
    Ctx cx;
    arena_init(&arena, &w->engine->budget, ARENA_BYTES);
    ctx_init(&cx, err, &w->engine->budget, &arena);
    cx.intr = &w->intr;
    const Status st = compare(&cx, w, own, database, &all);
    VEC_DONE(&all);
    arena_done(&arena);
    return st;
}
