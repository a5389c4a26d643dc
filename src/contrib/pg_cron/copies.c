/*
 * contrib/pg_cron/copies.c: finds the jobs that a dump has copied from another database of this server (C5).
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

Status cron_may_copy_removed(Session *s, Str database, int64_t job, bool *out_may)
{
    char number[sizeof "-9223372036854775808"];
    CatObject other;
    uint64_t rows = 0;
    bool is_installed = false;
    TRY(catalog_object_named(&s->cx, &s->view, CAT_DATABASE, 0, database, &other));
    if (other.oid != 0 && other.oid != s->view.database) {
        TRY(cron_lock(s, CAT_pg_database, other.oid, LOCK_ROW_EXCLUSIVE));
        TRY(cron_is_installed(&s->cx, &s->view, other.oid, &is_installed));
    }
    (void)snprintf(number, sizeof number, "%" PRId64, job);
    TRY(is_installed ? session_change_in_database(s, other.oid, REMOVED, (const char *[]){number, ""}, &rows) : ST_OK);
    *out_may = rows > 0;
    return ST_OK;
}

typedef struct Comparison {
    CronWorker *worker;
    Ctx cx;
    const char *answer; /* of the last query; "" = NULL, or its database takes no connections */
} Comparison;

static Status take_answer(void *arg, const Str *values)
{
    Comparison *c = arg;
    c->answer = arena_strndup(c->cx.arena, values[0].p, values[0].len);
    return c->answer != NULL ? ST_OK : ctx_nomem(&c->cx, values[0].len);
}

static Status ask(Comparison *c, Oid database, const char *sql, const char *first, const char *second)
{
    Session *s = NULL;
    c->answer = "";
    const Status st = cron_connect(c->worker, database, c->cx.err, &s);
    if (st != ST_OK) {
        return st == ST_END ? ST_OK : st;
    }
    return cron_disconnect(c->worker, s, cron_query(s, sql, (const char *[]){first, second, NULL}, take_answer, c),
                           c->cx.err);
}

static Status compare(Comparison *c, const CronDatabases *all, Oid database)
{
    TRY(ask(c, database, FOREIGN_JOBS, NULL, NULL));
    const char *jobs = c->answer;
    for (size_t i = 0; jobs[0] != '\0' && i < all->n; i++) {
        const CronDatabase *other = &all->v[i];
        if (other->oid == database || other->is_template) {
            continue;
        }
        const Status st = ask(c, other->oid, ORIGINALS, jobs, other->runs_jobs && other->oid < database ? "t" : "f");
        TRY(status_is_damage(st) ? ST_OK : st);
        err_clear(c->cx.err);
        if (c->answer[0] != '\0') {
            TRY(ask(c, database, DETACH, c->answer, NULL));
            log_line(c->worker->engine->log, LOG_WARNING, "%s", c->answer);
        }
    }
    return ST_OK;
}

Status cron_detach_copies(CronWorker *w, const CronDatabases *all, Oid database, Error *err)
{
    enum { ARENA_BYTES = 4096 };
    Comparison c = {.worker = w};
    Arena arena;
    arena_init(&arena, &w->engine->budget, ARENA_BYTES);
    ctx_init(&c.cx, err, &w->engine->budget, &arena);
    const Status st = compare(&c, all, database);
    arena_done(&arena);
    return st;
}
