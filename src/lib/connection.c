/*
 * lib/connection.c: engines, connections, and what calls on them have in common.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/host_poll.h"
#include "boot/boot.h"
#include "lib/lib_int.h"
#include "os/process.h"
#include "os/thread.h"
#include "os/vmem.h"
#include "session/services.h"
#include "settings/compatibility.h"

/* ---- errors ---- */

static void copy_text(char *to, size_t bytes, const char *from)
{
    size_t len = from != NULL ? utf8_clip(from, strlen(from), bytes - 1) : 0;
    memcpy(to, from != NULL ? from : "", len);
    to[len] = '\0';
}

void error_out(const Error *e, rdb_error *out)
{
    copy_text(out->sqlstate, sizeof out->sqlstate, e->status != ST_OK ? e->sqlstate : NULL);
    out->position = e->position;
    copy_text(out->message, sizeof out->message, e->message);
    copy_text(out->detail, sizeof out->detail, e->detail);
    copy_text(out->hint, sizeof out->hint, e->hint);
    copy_text(out->schema_name, sizeof out->schema_name, e->schema_name);
    copy_text(out->table_name, sizeof out->table_name, e->table_name);
    copy_text(out->column_name, sizeof out->column_name, e->column_name);
    copy_text(out->constraint_name, sizeof out->constraint_name, e->constraint_name);
}

static void tell(const Error *e, rdb_error *error)
{
    if (error != NULL) {
        error_out(e, error);
    }
}

int conn_fail(rdb_conn *c, Status st, const char *fmt, ...)
{
    va_list ap;
    err_clear(&c->err);
    va_start(ap, fmt);
    (void)err_setv(&c->err, st, fmt, ap);
    va_end(ap);
    error_out(&c->err, &c->last_error);
    return RDB_ERROR;
}

int conn_failed(rdb_conn *c)
{
    conn_tell_notices(c);
    error_out(session_error(c->session), &c->last_error);
    (void)!conn_durable(c); /* L3; if the log has failed, that is the error */
    return RDB_ERROR;
}

const rdb_error *rdb_last_error(const rdb_conn *conn)
{
    return &conn->last_error;
}

/* ---- engines ---- */

static void write_line(void *sink, const char *line, size_t len)
{
    rdb_engine *e = sink;
    (void)IN_HOST_LOCALE((e->log_line(e->log_arg, line, len), 0));
}

static int64_t now_us(void *clock)
{
    (void)clock;
    return os_wall_us();
}

static Log *engine_log_to(rdb_engine *e, const rdb_options *o)
{
    if (o->log == NULL) {
        return NULL;
    }
    e->log_line = o->log;
    e->log_arg = o->log_arg;
    e->log = (Log){.format = LOG_TEXT, .write_line = write_line, .sink = e, .now_us = now_us};
    atomic_init(&e->log.min_level, LOG_INFO);
    return &e->log;
}

static Status open_engine(rdb_engine *e, const char *directory, const rdb_options *o, Error *err)
{
    uint32_t n = 0;
    while (o->settings != NULL && o->settings[n] != NULL) {
        n++;
    }
    if (n % 2 != 0) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "setting \"%s\" has no value", o->settings[n - 1]);
    }
    if (directory == NULL && o->must_exist) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "must_exist needs a directory: a temporary engine is always new");
    }
    const EngineOptions options = {.dir = directory,
                                   .log = engine_log_to(e, o),
                                   .settings = o->settings,
                                   .n_settings = n / 2,
                                   .must_exist = o->must_exist != 0};
    Status st = IN_C_LOCALE(engine_open(&options, err, &e->engine));
    if (st != ST_OK) {
        return st;
    }
    e->here = fork_mark_new(engine_budget(e->engine));
    if (e->here == NULL) {
        engine_close(e->engine, true);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    return ST_OK;
}

rdb_engine *rdb_open(const char *directory, const rdb_options *options, rdb_error *error)
{
    static const rdb_options none;
    Error err;
    err_clear(&err);
    if (os_check_processor(&err) != ST_OK) {
        tell(&err, error);
        return NULL;
    }
    rdb_engine *e = calloc(1, sizeof *e); /* there is no budget yet to charge it to */
    Status st = e == NULL ? err_set(&err, ST_OUT_OF_MEMORY, NULL)
                          : open_engine(e, directory, options != NULL ? options : &none, &err);
    tell(&err, error);
    if (st != ST_OK) {
        free(e);
        return NULL;
    }
    atomic_init(&e->references, 1);
    return e;
}

void rdb_close(rdb_engine *engine)
{
    /* In a child process there are no threads to stop, and the files are the parent's. */
    if (engine == NULL || *engine->here == 0 ||
        atomic_fetch_sub_explicit(&engine->references, 1, memory_order_acq_rel) > 1) {
        return;
    }
    fork_mark_free(engine_budget(engine->engine), engine->here);
    engine_close(engine->engine, true);
    free(engine);
}

const char *rdb_version(void)
{
    return RDB_VERSION;
}

/* ---- connections ---- */

rdb_conn *rdb_connect(rdb_engine *engine, const char *user, const char *database, rdb_error *error)
{
    Error err;
    Ctx cx;
    Budget *budget = engine_budget(engine->engine);
    err_clear(&err);
    ctx_init(&cx, &err, budget, NULL);
    rdb_conn *c = NULL;
    Status st = *engine->here == 0
                    ? err_set(&err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the engine was opened by another process")
                    : ST_OK;
    if (st == ST_OK) {
        c = mem_alloc0(budget, sizeof *c);
        st = c != NULL ? ST_OK : ctx_nomem(&cx, sizeof *c);
    }
    if (st == ST_OK) {
        user = user != NULL ? user : "postgres";
        static const char *const settings[] = {"client_encoding", "UTF8"}; /* whatever the role's default is */
        const SessionOptions o = {.user = user,
                                  .database = database != NULL ? database : user,
                                  .pid = engine_new_pid(engine->engine),
                                  .settings = settings,
                                  .n_settings = 1,
                                  .client_address = "",
                                  .owner = c,
                                  .interrupted = conn_interrupted,
                                  .notified = conn_wake,
                                  .noticed = conn_noticed};
        st = IN_C_LOCALE(session_open(&cx, engine->engine, &o, &c->session));
    }
    tell(&err, error);
    if (st != ST_OK) {
        mem_free(budget, c, c != NULL ? sizeof *c : 0);
        return NULL;
    }
    c->engine = engine;
    c->references = 1;
    ctx_init(&c->cx, &c->err, budget, NULL);
    atomic_fetch_add_explicit(&engine->references, 1, memory_order_relaxed); /* relaxed: the caller has one */
    return c;
}

void conn_release(rdb_conn *c)
{
    rdb_engine *engine = c->engine;
    if (--c->references == 0) {
        mem_free(conn_budget(c), c, sizeof *c);
        rdb_close(engine);
    }
}

void rdb_disconnect(rdb_conn *conn)
{
    if (conn == NULL || *conn->engine->here == 0) {
        return;
    }
    ASSERT(conn->in_text == NULL);
    for (rdb_stmt *t = LIST_FIRST(&conn->statements); t != NULL; t = LIST_NEXT(t, in_connection)) {
        stmt_detach(t);
    }
    conn->notice = NULL;
    session_close(conn->session);
    conn->session = NULL;
    conn_release(conn);
}

char rdb_transaction_state(const rdb_conn *conn)
{
    return session_status(conn->session);
}

void rdb_interrupt(rdb_conn *conn)
{
    session_interrupt(conn->session, INTR_CANCEL);
}

static _Thread_local void (*poll_of_thread)(int waits_for_lock);

static void call_poll(int waits_for_lock)
{
    (void)IN_HOST_LOCALE((poll_of_thread(waits_for_lock), 0));
}

void rdb_on_poll(void (*poll)(int waits_for_lock))
{
    poll_of_thread = poll;
    host_poll.call = poll != NULL ? call_poll : NULL;
}

void rdb_request_poll(rdb_conn *conn)
{
    session_interrupt(conn->session, INTR_HOST_POLL);
}

/* ---- notices ---- */

void rdb_on_notice(rdb_conn *conn, void (*notice)(void *arg, const char *severity, const rdb_error *notice), void *arg)
{
    conn->notice = notice;
    conn->notice_arg = arg;
}

/* Those of the login wait for the first call, before which the program can set its callback. */
void conn_noticed(void *owner)
{
    rdb_conn *c = owner;
    if (c->engine != NULL) {
        (void)IN_HOST_LOCALE((conn_tell_notices(c), 0));
    }
}

void conn_tell_notices(rdb_conn *c)
{
    SessionNotice notice;
    while (session_next_notice(c->session, &notice)) {
        if (c->notice != NULL && conn_durable(c)) {
            rdb_error out;
            error_out(&notice.error, &out);
            c->notice(c->notice_arg, notice.severity, &out);
        }
    }
}

/* ---- what every call asks ---- */

bool conn_turn(rdb_conn *c, rdb_stmt *stmt)
{
    if (UNLIKELY(*c->engine->here == 0)) {
        conn_fail(c, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the connection was opened by another process");
        return false;
    }
    if (UNLIKELY(c->session == NULL)) {
        conn_fail(c, ST_CONNECTION_DOES_NOT_EXIST, "the connection is closed");
        return false;
    }
    if (UNLIKELY(c->in_text != NULL && c->in_text != stmt)) {
        conn_fail(c, ST_OBJECT_IN_USE, "the connection is in the middle of a text");
        return false;
    }
    return c->reading == NULL || c->reading == stmt || stmt_set_aside(c->reading);
}

bool conn_durable(rdb_conn *c)
{
    err_clear(&c->err);
    if (wal_force(&c->cx, engine_store(c->engine->engine), session_gate(c->session)) == ST_OK) {
        return true;
    }
    error_out(&c->err, &c->last_error);
    return false;
}

int rdb_has_behavior(const rdb_conn *conn, const char *name)
{
    const Behavior behavior = behavior_named(name);
    return behavior != BEHAVIOR_COUNT && conn != NULL && conn->session != NULL &&
           setting_has_behavior(conn->session->settings, behavior);
}
