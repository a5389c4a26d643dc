/*
 * contrib/pg_cron/run.c: one run of a job, in a thread of its own. It reads the job and records the start, runs the
 * command as the job's role, and records the outcome. No session of the engine's stays open meanwhile.
 * The command runs in the group that has its database (groups.c).
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "contrib/pg_cron/cron.h"
#include "parse/hide.h"
#include "session/cluster/cluster_wide.h"
#include "session/core.h"
#include "session/engine/paused_work.h"
#include "session/replica/replica.h"

enum { ARENA_BYTES = 4096, NUMBER_BYTES = 24, HELD_POLL_US = 20 * 1000 };
enum { COMMAND, DATABASE, USER, SCHEDULE, LOGIN_ROLE, JOB_VALUES };

typedef struct Run {
    CronWorker *worker;
    JobKey key;
    Ctx cx;
    Error err;
    const char *job[JOB_VALUES]; /* NULL: it has been removed or paused */
    GroupId group;               /* that has the database in which it runs */
    char id[NUMBER_BYTES];       /* in cron.job_run_details; "" = it is not recorded */
    CronCommand command;         /* its pid is 0 if that group is not available */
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

/* A database that does not exist is left to this group, where the login fails. */
static Status find_group(void *run, Ctx *cx, CatView *v)
{
    Run *r = run;
    CatObject database;
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, str_from(r->job[DATABASE]), &database));
    return database.oid != 0 ? cron_group_of(cx, v, database.oid, &r->group) : ST_OK;
}

static Status choose_pid(Run *r)
{
    Engine *e = r->worker->engine;
    r->group = cron_own_group(e);
    if (e->links != NULL) {
        TRY(cron_transact(e, find_group, r, &r->err, &(Lsn){0}));
    }
    if (r->group == cron_own_group(e)) {
        r->command.pid = engine_new_pid(e);
        return ST_OK;
    }
    const Status st = cron_pid_in_group(&r->cx, e, r->group, &r->command.pid);
    if (!wide_is_unreachable(st)) {
        return st;
    }
    err_clear(&r->err);
    return ST_OK;
}

static Status read_and_record(Run *r, Session *s)
{
    char job_id[NUMBER_BYTES], pid[NUMBER_BYTES];
    (void)snprintf(job_id, sizeof job_id, "%" PRId64, r->key.id);
    TRY(cron_query(s,
                   "SELECT command, database, username, schedule,"
                   " (SELECT oid FROM pg_roles WHERE rolcanlogin AND rolname::text = username)"
                   " FROM ONLY cron.job WHERE jobid = $1 AND active",
                   (const char *[]){job_id, NULL}, take_job, r));
    if (r->job[COMMAND] == NULL) {
        return ST_OK;
    }
    TRY(choose_pid(r));
    if (server_setting(r->worker->engine->settings, SETTING_cron_log_run).i == 0) {
        return ST_OK;
    }
    (void)snprintf(pid, sizeof pid, "%d", r->command.pid);
    return cron_query(
        s,
        "INSERT INTO cron.job_run_details (jobid, job_pid, database, username, command, status, start_time)"
        " VALUES ($1, $2, $3, $4, $5, 'running', now()) RETURNING runid",
        (const char *[]){job_id, pid, r->job[DATABASE], r->job[USER], r->job[COMMAND], NULL}, take_id, r);
}

/* ---- the command ---- */

static Status run_statement(Ctx *cx, CronCommand *c, Session *s, Portal *p)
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
            err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "COPY from or to the client is not supported in a job");
        session_fail(s, cx->err);
        return st;
    }
    if (portal_columns(p) != NULL) {
        (void)snprintf(c->message, sizeof c->message, "%" PRIu64 " row%s", rows, rows == 1 ? "" : "s");
    } else {
        (void)snprintf(c->message, sizeof c->message, "%s", portal_tag(p));
    }
    return ST_OK;
}

static Status run_statements(Ctx *cx, CronCommand *c, Session *s)
{
    Portal *p = NULL;
    Status st = session_submit(s, c->text, strlen(c->text));
    while (st == ST_OK && (st = session_next_statement(s, &p)) == ST_OK) {
        st = run_statement(cx, c, s, p);
    }
    TRY(cron_end_batch(s, st == ST_END ? ST_OK : st));
    return session_status(s) == 'I'
               ? ST_OK
               : err_set(cx->err, ST_ACTIVE_SQL_TRANSACTION, "the job left a transaction open, which was rolled back");
}

static bool logs_statements(const Engine *e)
{
    return server_setting(e->settings, SETTING_cron_log_statement).i != 0;
}

static void log_start(const Engine *e, const CronCommand *c)
{
    char shown[QUERY_TEXT_BYTES];
    size_t len = utf8_clip(c->text, strlen(c->text), sizeof shown);
    memcpy(shown, c->text, len);
    len = text_has_password((Str){shown, len}) ? hide_passwords(shown, len) : len;
    log_line(e->log, LOG_ASKED, "cron job %" PRId64 " starting: %.*s", c->job, (int)len, shown);
}

/* The name may have passed to another role since the job was read. */
static Status run_as_owner(Ctx *cx, CronCommand *c, Session *s)
{
    if (s->own->login.role != c->login_role) {
        return err_set(cx->err, ST_UNDEFINED_OBJECT, "role \"%s\" was concurrently replaced", c->user);
    }
    if (s->own->login.is_superuser) {
        TRY(cron_admit_superuser(s));
    }
    if (logs_statements(s->engine)) {
        log_start(s->engine, c);
    }
    return run_statements(cx, c, s);
}

/* C1 */
Status cron_execute(Ctx *cx, CronWorker *w, CronCommand *io)
{
    const SessionOptions options = {.user = io->user,
                                    .database = io->database,
                                    .application_name = "pg_cron",
                                    .pid = io->pid,
                                    .client_address = ""};
    Session *s = NULL;
    atomic_store(&w->pid, io->pid);
    TRY(session_open(cx, w->engine, &options, &s));
    return cron_disconnect(w, s, run_as_owner(cx, io, s), cx->err);
}

static Status run_command(Run *r)
{
    Engine *e = r->worker->engine;
    CronCommand *c = &r->command;
    if (!schedule_parse(str_from(r->job[SCHEDULE]), &(Schedule){0})) {
        return err_set(&r->err, ST_INVALID_PARAMETER_VALUE, "invalid schedule: %s", r->job[SCHEDULE]);
    }
    if (r->job[LOGIN_ROLE][0] == '\0') {
        return err_set(&r->err, ST_INVALID_AUTHORIZATION_SPECIFICATION,
                       "role \"%s\" does not exist or is not permitted to log in", r->job[USER]);
    }
    if (c->pid == 0) {
        return err_set(&r->err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION,
                       "group %u, which has database \"%s\", is not available", r->group, r->job[DATABASE]);
    }
    c->job = r->key.id;
    c->user = r->job[USER];
    c->database = r->job[DATABASE];
    c->text = r->job[COMMAND];
    c->login_role = (Oid)strtoul(r->job[LOGIN_ROLE], NULL, 10);
    return r->group == cron_own_group(e) ? cron_execute(&r->cx, r->worker, c)
                                         : cron_execute_in_group(&r->cx, e, r->group, c);
}

/* ---- the outcome ---- */

static Status record_outcome(Run *r, Status outcome)
{
    Session *s = NULL;
    if (outcome != ST_OK) {
        const int len = snprintf(r->command.message, sizeof r->command.message, "ERROR:  %s", r->err.message);
        r->command.message[utf8_complete(r->command.message,
                                         len < CRON_MESSAGE_BYTES ? (size_t)len : CRON_MESSAGE_BYTES - 1)] = '\0';
        log_line(r->worker->engine->log, LOG_WARNING, "cron job %" PRId64 " failed: %s", r->key.id, r->err.message);
        err_clear(&r->err);
    } else if (logs_statements(r->worker->engine)) {
        log_line(r->worker->engine->log, LOG_ASKED, "cron job %" PRId64 " completed: %s", r->key.id,
                 r->command.message);
    }
    if (r->id[0] == '\0') {
        return ST_OK;
    }
    const char *const params[] = {outcome == ST_OK ? "succeeded" : "failed", r->command.message, r->id, NULL};
    TRY(cron_connect(r->worker, r->key.database, &r->err, &s));
    const Status st = cron_query(
        s, "UPDATE cron.job_run_details SET status = $1, return_message = $2, end_time = now() WHERE runid = $3",
        params, NULL, NULL);
    return cron_disconnect(r->worker, s, st, &r->err);
}

static Status run_job(Run *r)
{
    Session *s = NULL;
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
    r.cx.intr = &started->worker.intr;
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
