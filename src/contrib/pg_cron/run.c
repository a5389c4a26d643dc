/*
 * contrib/pg_cron/run.c: one run of a job, in a thread of its own. It reads the job and records the start, runs the
 * command as the job's role, and records the outcome. No session of the engine's stays open meanwhile.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "contrib/pg_cron/cron.h"
#include "parse/hide.h"
#include "session/core.h"
#include "session/engine/paused_work.h"
#include "session/replica/replica.h"

enum { ARENA_BYTES = 4096, NUMBER_BYTES = 24, MESSAGE_BYTES = 1024, HELD_POLL_US = 20 * 1000 };
enum { COMMAND, DATABASE, USER, SCHEDULE, LOGIN_ROLE, JOB_VALUES };

typedef struct Run {
    CronWorker *worker;
    JobKey key;
    Ctx cx;
    Error err;
    const char *job[JOB_VALUES]; /* NULL: it has been removed or paused */
    int32_t pid;                 /* of the job's session */
    char id[NUMBER_BYTES];       /* in cron.job_run_details; "" = it is not recorded */
    char message[MESSAGE_BYTES];
} Run;

/* ---- the start ---- */

static Status take_job(void *arg, const Str *values)
{
    Run *r = arg;
    for (unsigned i = 0; i < JOB_VALUES; i++) {
        r->job[i] = arena_strndup(r->cx.arena, values[i].p, values[i].len);
        TRY(r->job[i] != NULL ? ST_OK : ctx_nomem(&r->cx, values[i].len));
    }
    return ST_OK;
}

static Status take_id(void *arg, const Str *values)
{
    Run *r = arg;
    (void)snprintf(r->id, sizeof r->id, "%s", values[0].p);
    return ST_OK;
}

static Status read_and_record(Run *r, Session *s)
{
    char job_id[NUMBER_BYTES], pid[NUMBER_BYTES];
    (void)snprintf(job_id, sizeof job_id, "%" PRId64, r->key.id);
    (void)snprintf(pid, sizeof pid, "%d", r->pid);
    TRY(cron_query(s,
                   "SELECT command, database, username, schedule,"
                   " (SELECT oid FROM pg_roles WHERE rolcanlogin AND rolname::text = username)"
                   " FROM ONLY cron.job WHERE jobid = $1 AND active",
                   (const char *[]){job_id, NULL}, take_job, r));
    if (r->job[COMMAND] == NULL || server_setting(r->worker->engine->settings, SETTING_cron_log_run).i == 0) {
        return ST_OK;
    }
    return cron_query(
        s,
        "INSERT INTO cron.job_run_details (jobid, job_pid, database, username, command, status, start_time)"
        " VALUES ($1, $2, $3, $4, $5, 'running', now()) RETURNING runid",
        (const char *[]){job_id, pid, r->job[DATABASE], r->job[USER], r->job[COMMAND], NULL}, take_id, r);
}

/* ---- the command ---- */

static Status run_statement(Run *r, Session *s, Portal *p)
{
    uint64_t rows = 0;
    PortalState state = PORTAL_READY;
    Chunk *chunk = NULL;
    do {
        TRY(portal_next(p, 0, &chunk, &state));
        rows += chunk != NULL ? chunk_rows(chunk) : 0;
    } while (chunk != NULL);
    for (SessionNotice unwanted; session_next_notice(s, &unwanted);) {
    }
    if (state != PORTAL_DONE) {
        const Status st =
            err_set(&r->err, ST_FEATURE_NOT_SUPPORTED, "COPY from or to the client is not supported in a job");
        session_fail(s, &r->err);
        return st;
    }
    if (portal_columns(p) != NULL) {
        (void)snprintf(r->message, sizeof r->message, "%" PRIu64 " row%s", rows, rows == 1 ? "" : "s");
    } else {
        (void)snprintf(r->message, sizeof r->message, "%s", portal_tag(p));
    }
    return ST_OK;
}

static Status run_statements(Run *r, Session *s)
{
    Portal *p = NULL;
    Status st = session_submit(s, r->job[COMMAND], strlen(r->job[COMMAND]));
    while (st == ST_OK && (st = session_next_statement(s, &p)) == ST_OK) {
        st = run_statement(r, s, p);
    }
    TRY(cron_end_batch(s, st == ST_END ? ST_OK : st));
    return session_status(s) == 'I'
               ? ST_OK
               : err_set(&r->err, ST_ACTIVE_SQL_TRANSACTION, "the job left a transaction open, which was rolled back");
}

static bool logs_statements(const Run *r)
{
    return server_setting(r->worker->engine->settings, SETTING_cron_log_statement).i != 0;
}

static void log_start(const Run *r)
{
    char shown[QUERY_TEXT_BYTES];
    size_t len = utf8_clip(r->job[COMMAND], strlen(r->job[COMMAND]), sizeof shown);
    memcpy(shown, r->job[COMMAND], len);
    len = text_has_password((Str){shown, len}) ? hide_passwords(shown, len) : len;
    log_line(r->worker->engine->log, LOG_ASKED, "cron job %" PRId64 " starting: %.*s", r->key.id, (int)len, shown);
}

/* The name may have passed to another role since the job was read. */
static Status run_as_owner(Run *r, Session *s)
{
    if (s->own->login.role != strtoul(r->job[LOGIN_ROLE], NULL, 10)) {
        return err_set(&r->err, ST_UNDEFINED_OBJECT, "role \"%s\" was concurrently replaced", r->job[USER]);
    }
    if (s->own->login.is_superuser) {
        TRY(cron_admit_superuser(s));
    }
    if (logs_statements(r)) {
        log_start(r);
    }
    return run_statements(r, s);
}

/* C1 */
static Status run_command(Run *r)
{
    const SessionOptions options = {.user = r->job[USER],
                                    .database = r->job[DATABASE],
                                    .application_name = "pg_cron",
                                    .pid = r->pid,
                                    .client_address = ""};
    Session *s = NULL;
    if (!schedule_parse(str_from(r->job[SCHEDULE]), &(Schedule){0})) {
        return err_set(&r->err, ST_INVALID_PARAMETER_VALUE, "invalid schedule: %s", r->job[SCHEDULE]);
    }
    if (r->job[LOGIN_ROLE][0] == '\0') {
        return err_set(&r->err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                       "role \"%s\" does not exist or is not permitted to log in", r->job[USER]);
    }
    atomic_store(&r->worker->pid, r->pid);
    TRY(session_open(&r->cx, r->worker->engine, &options, &s));
    return cron_disconnect(r->worker, s, run_as_owner(r, s), &r->err);
}

/* ---- the outcome ---- */

static Status record_outcome(Run *r, Status outcome)
{
    Session *s = NULL;
    if (outcome != ST_OK) {
        const int len = snprintf(r->message, sizeof r->message, "ERROR:  %s", r->err.message);
        r->message[utf8_complete(r->message, len < MESSAGE_BYTES ? (size_t)len : MESSAGE_BYTES - 1)] = '\0';
        log_line(r->worker->engine->log, LOG_WARNING, "cron job %" PRId64 " failed: %s", r->key.id, r->err.message);
        err_clear(&r->err);
    } else if (logs_statements(r)) {
        log_line(r->worker->engine->log, LOG_ASKED, "cron job %" PRId64 " completed: %s", r->key.id, r->message);
    }
    if (r->id[0] == '\0') {
        return ST_OK;
    }
    const char *const params[] = {outcome == ST_OK ? "succeeded" : "failed", r->message, r->id, NULL};
    TRY(cron_connect(r->worker, r->key.database, &r->err, &s));
    const Status st = cron_query(
        s, "UPDATE cron.job_run_details SET status = $1, return_message = $2, end_time = now() WHERE runid = $3",
        params, NULL, NULL);
    return cron_disconnect(r->worker, s, st, &r->err);
}

static Status run_job(Run *r)
{
    Session *s = NULL;
    r->pid = engine_new_pid(r->worker->engine);
    TRY(cron_connect(r->worker, r->key.database, &r->err, &s));
    TRY(cron_disconnect(r->worker, s, read_and_record(r, s), &r->err));
    TRY(cron_stores_due_jobs(r->worker->engine) ? cron_due_take(r->worker, r->key, &r->err) : ST_OK);
    return r->job[COMMAND] != NULL ? record_outcome(r, run_command(r)) : ST_OK;
}

/* A switchover between the steps would lose the run, or record it as failed after it has committed. */
static Status run_as_series(Run *r)
{
    while (!engine_begin_series(r->worker->engine)) {
        TRY(atomic_load(&r->worker->is_stopping) ? ST_END : ST_OK);
        os_sleep_us(HELD_POLL_US);
    }
    const Status st = run_job(r);
    engine_end_series(r->worker->engine);
    return st;
}

void cron_run_main(void *run)
{
    CronRun *started = run;
    Engine *e = started->worker.engine;
    Run r = {.worker = &started->worker, .key = started->job};
    Arena arena;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&r.cx, &r.err, &e->budget, &arena);
    err_clear(&r.err);
    WatchedWork work;
    background_begin(&work, e, BACKGROUND_JOB, r.key.database, r.key.id);
    const Status st = run_as_series(&r);
    watched_work_end(&work);
    wal_request(engine_store(e), wal_end(engine_store(e))); /* No client waits for the job's commits. */
    if (st != ST_OK && st != ST_END && !atomic_load(&started->worker.is_stopping)) {
        log_line(e->log, LOG_WARNING, "cron job %" PRId64 " could not be read or recorded: %s", r.key.id,
                 r.err.message);
    }
    arena_done(&arena);
    atomic_store(&started->worker.is_done, true);
}
