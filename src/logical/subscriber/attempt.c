/*
 * logical/subscriber/attempt.c: one session of a worker, and what follows from its failure.
 */
#include <stdio.h>

#include "base/error_context.h"
#include "catalog/objects/origin.h"
#include "logical/subscriber/worker.h"
#include "session/client_text.h"
#include "session/engine/paused_work.h"
#include "session/origin.h"
#include "session/worker.h"

enum { ARENA_BYTES = 4096 };

/* ---- sessions ---- */

static Status prefer_database(Session *s, const SessionOptions *options)
{
    TRY(worker_begin_txn(s, "reading the settings"));
    TRY(session_worker_prefer_database(s, options));
    return worker_commit_txn(s);
}

/*
 * The owner of a database can store settings for it, which must not change what is applied. But `rustdb migrate` moves a
 * database with its settings, and its checks and indexes need the last three as they were in the source.
 */
Status worker_connect(Worker *w, int32_t pid, Error *err, Session **out_session)
{
    SessionOptions options = {.application_name = "logical replication worker",
                              .pid = pid,
                              WORKER_SETTINGS("session_replication_role", "replica", "extra_float_digits", "3",
                                              "array_nulls", "on", "xmloption", "content", "client_min_messages",
                                              "error", "enable_seqscan", "off", "synchronous_commit", "off",
                                              "lc_monetary", "C", "search_path", "", "DateStyle", "ISO",
                                              "IntervalStyle", "postgres")};
    options.n_settings -= w->is_of_migration ? 3 : 0;
    Session *s = NULL;
    TRY(session_open_worker(w->engine, w->database, &options, err, &s));
    Status st = w->is_of_migration ? SESSION_GUARDED(s, prefer_database(s, &options)) : ST_OK;
    if (st == ST_OK) {
        st = session_use_database_encoding(s);
    }
    if (st != ST_OK) {
        const Status closed = worker_disconnect(s, st, err);
        ASSERT(closed != ST_OK);
        return closed;
    }
    *out_session = s;
    return ST_OK;
}

Status worker_disconnect(Session *s, Status st, Error *err)
{
    st = session_leave(s, st);
    if (st != ST_OK) {
        err_copy(err, &s->error);
    }
    session_close(s);
    return st;
}

Status worker_begin_txn(Session *s, const char *activity)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running(s, str_from(activity));
    TRY(session_begin_read_committed(s));
    return block_statement(s, NULL);
}

Status worker_commit_txn(Session *s)
{
    TRY(session_commit(s));
    atomic_store(&s->cx.intr_masked, 0); /* no client waits to be told of the commit */
    arena_reset(&s->own->scratch);
    session_idle(s);
    return ST_OK;
}

/* ---- the attempt ---- */

void attempt_set_state(Attempt *a, WorkerState state)
{
    a->state = state;
    worker_report(a->worker)->state = state;
    workers_leave(a->worker->engine);
}

static Status read_origin(Attempt *a)
{
    Session *s = a->session;
    char room[SUBSCRIPTION_ORIGIN_BYTES];
    OriginProgress progress;
    TRY(catalog_origin_named(&s->cx, &s->view, subscription_origin_name(a->sub.oid, room), &a->origin));
    if (a->origin == 0) {
        return err_set(&s->error, ST_UNDEFINED_OBJECT, "replication origin \"%s\" does not exist", room);
    }
    TRY(origin_set_up(s, a->origin));
    TRY(catalog_origin_progress(&s->cx, &s->view, a->origin, &progress));
    a->start_lsn = progress.remote_lsn;
    return ST_OK;
}

static Status read_subscription(Attempt *a)
{
    Session *s = a->session;
    CatObject owner;
    TRY(subscription_lock(s, a->worker->subscription, LOCK_ACCESS_SHARE));
    TRY(catalog_subscription(&s->cx, &s->view, a->worker->subscription, &a->sub));
    if (!a->sub.enabled) {
        return ST_OK;
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, a->sub.owner, &owner));
    if (!owner.superuser) {
        return err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "the owner of the subscription is no superuser any more");
    }
    TRY(catalog_subscribed_tables(&s->cx, &s->view, a->sub.oid, &a->tables, &a->n_tables));
    return read_origin(a);
}

/* ST_OK: there is nothing to do, or the subscription is paused. */
static Status run(Attempt *a)
{
    Session *s = a->session;
    Arena *outer = s->cx.arena;
    TRY(worker_begin_txn(s, "reading the subscription"));
    s->cx.arena = &a->arena;
    const Status st = read_subscription(a);
    s->cx.arena = outer;
    TRY(st);
    TRY(worker_commit_txn(s));
    if (!a->sub.enabled) {
        return ST_OK;
    }
    if (a->worker->is_of_migration != (strncmp(a->sub.name, "rustdb_migrate_", strlen("rustdb_migrate_")) == 0)) {
        a->worker->is_of_migration = !a->worker->is_of_migration;
        return err_set(&s->error, ST_ADMIN_SHUTDOWN, NULL); /* the next attempt begins at once, with other settings */
    }
    if (background_is_paused(s->engine, BACKGROUND_SUBSCRIPTION, a->worker->database, a->sub.oid)) {
        return ST_OK;
    }
    TRY(copy_tables(a));
    return stream_follow(a);
}

/* ---- after a failure ---- */

static Status store_disabled(Worker *w, Session *s)
{
    CatSubscription sub;
    TRY(worker_begin_txn(s, "disabling the subscription"));
    TRY(subscription_lock(s, w->subscription, LOCK_ACCESS_SHARE));
    TRY(catalog_subscription(&s->cx, &s->view, w->subscription, &sub));
    sub.enabled = false;
    TRY(sub.oid != 0 ? catalog_store_subscription(&s->cx, &s->view, &sub) : ST_OK);
    return worker_commit_txn(s);
}

/* If this fails, the next attempt meets the same error. */
static bool disable(Worker *w)
{
    Session *s = NULL;
    Error err;
    err_clear(&err);
    return worker_connect(w, atomic_load(&w->pid), &err, &s) == ST_OK &&
           worker_disconnect(s, SESSION_GUARDED(s, store_disabled(w, s)), &err) == ST_OK;
}

/* ST_INTERNAL stands for the errors that the publisher sends. */
static bool may_pass(Status st)
{
    return st == ST_CONNECTION_FAILURE || st == ST_INTERNAL || st == ST_DEADLOCK_DETECTED || st == ST_QUERY_CANCELED ||
           st == ST_SERIALIZATION_FAILURE || st == ST_RETRY;
}

static void report_failure(const Attempt *a, const Error *err)
{
    Worker *w = a->worker;
    char text[WORKER_ERROR_BYTES];
    ErrorContext room;
    const char *context = err_context_with_query(err, &room);
    (void)snprintf(text, sizeof text, "%s%s%s%s%s%s%s", err->message, err->detail != NULL ? "\nDETAIL:  " : "",
                   err->detail != NULL ? err->detail : "", err->hint != NULL ? "\nHINT:  " : "",
                   err->hint != NULL ? err->hint : "", context != NULL ? "\nCONTEXT:  " : "",
                   context != NULL ? context : "");
    text[utf8_complete(text, strlen(text))] = '\0';
    WorkerReport *report = worker_report(w);
    report->state = WORKER_FAILED;
    report->error_lsn = a->failed_lsn;
    report->copy_errors += a->state == WORKER_COPYING;
    report->apply_errors += a->state != WORKER_COPYING;
    memcpy(report->error, text, sizeof text);
    workers_leave(w->engine);
    log_line(w->engine->log, LOG_ERROR, "subscription \"%s\": %s", a->sub.name != NULL ? a->sub.name : "?", text);
}

static AttemptEnd after_failure(const Attempt *a, Status st, const Error *err)
{
    if (st == ST_ADMIN_SHUTDOWN || atomic_load(&a->worker->engine->subscriber->is_stopping)) {
        return ATTEMPT_AGAIN;
    }
    if (st == ST_CANNOT_CONNECT_NOW && a->session == NULL) { /* The database has moved, with the subscription. */
        return ATTEMPT_DROPPED;
    }
    if (a->failed_in_group && !may_pass(st)) { /* W4 */
        a->worker->singly_up_to = a->failed_lsn;
        return ATTEMPT_AGAIN;
    }
    report_failure(a, err);
    if (a->sub.disable_on_error && !may_pass(st) && disable(a->worker)) {
        log_line(a->worker->engine->log, LOG_WARNING, "subscription \"%s\" has been disabled because of an error",
                 a->sub.name);
        return ATTEMPT_DISABLED;
    }
    if (a->state == WORKER_FOLLOWING && may_pass(st)) {
        /* Tools for a switchover end the publisher's sessions, and expect the subscriber back at once. */
        return ATTEMPT_RESUME;
    }
    return st == ST_INVALID_CATALOG_NAME ? ATTEMPT_DISABLED : ATTEMPT_LATER;
}

AttemptEnd attempt_run(Worker *w)
{
    Attempt a = {.worker = w};
    Error err;
    err_clear(&err);
    arena_init(&a.arena, &w->engine->budget, ARENA_BYTES);
    attempt_set_state(&a, WORKER_STARTING);
    atomic_store(&w->pid, engine_new_pid(w->engine));
    Status st = worker_connect(w, atomic_load(&w->pid), &err, &a.session);
    if (st == ST_OK) {
        st = SESSION_GUARDED(a.session, run(&a));
        publisher_close(&a.publisher);
        st = worker_disconnect(a.session, st, &err);
    }
    const AttemptEnd end = st != ST_OK      ? after_failure(&a, st, &err)
                           : a.sub.enabled  ? ATTEMPT_LATER
                           : a.sub.oid != 0 ? ATTEMPT_DISABLED
                                            : ATTEMPT_DROPPED;
    atomic_store(&w->pid, 0);
    arena_done(&a.arena);
    return end;
}
