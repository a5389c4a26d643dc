/*
 * incremental/projection/worker.c: a thread that runs the passes of projections, each as one transaction (hub.h).
 *
 * It has a session only while there is work. It waits for a lock only briefly, so that one blocked projection does not
 * hold up the others.
 */
#include "incremental/projection/hub.h"

#include "catalog/shard/database_owner.h"
#include "session/engine/paused_work.h"
#include "session/worker.h"
#include "txn/outcome.h"

enum { LINGER_US = 200000, ARENA_BYTES = 4096 };

/* ---- its session ---- */

/* False: the hub stops. */
static bool publish_session(HubWorker *w, Oid database, int32_t pid)
{
    mutex_lock(&w->hub->mutex);
    w->database = database;
    w->pid = pid;
    const bool goes_on = !w->hub->is_stopping;
    mutex_unlock(&w->hub->mutex);
    return goes_on;
}

static void close_session(HubWorker *w)
{
    if (w->session != NULL) {
        session_close(w->session);
        w->session = NULL;
    }
    (void)publish_session(w, 0, 0);
}

/* ST_END: the database takes no connections, does not exist, or is in another group. */
static Status open_session(Ctx *cx, HubWorker *w, Oid database)
{
    /* If a worker's commit is lost, the worker simply repeats the pass. */
    const SessionOptions options = {.application_name = "projection worker",
                                    WORKER_SETTINGS("lock_timeout", "20", "synchronous_commit", "off")};
    close_session(w);
    const Status st = session_open_worker(w->hub->engine, database, &options, cx->err, &w->session);
    if (st == ST_INVALID_CATALOG_NAME || st == ST_CANNOT_CONNECT_NOW) {
        err_clear(cx->err);
        return ST_END;
    }
    TRY(st);
    return publish_session(w, database, session_pid(w->session)) ? ST_OK : ST_ADMIN_SHUTDOWN;
}

/* ---- one job ---- */

static Status pass_in_transaction(Session *s, const HubJob *job, Pass *pass)
{
    TRY(session_begin_read_committed(s));
    TRY(block_statement(s, NULL));
    return projection_pass(s, job->entry->view, job->is_thorough, job->is_overdue, pass);
}

static Status run_pass(Ctx *cx, Session *s, const HubJob *job, Pass *pass)
{
    session_settings_refresh(s->settings);
    session_enter(s);
    session_running(s, STR_LIT("maintaining a projection"));
    Status st = session_leave(s, SESSION_GUARDED(s, pass_in_transaction(s, job, pass)));
    st = st == ST_OK ? session_end_of_batch(s) : st;
    err_copy(cx->err, session_error(s));
    return st;
}

/* What is known before the pass looks for the view. */
typedef struct Origin {
    const HubJob *job;
    bool is_pending; /* the creator may still commit */
    bool has_database;
} Origin;

static Status find_origin(void *arg, Ctx *cx, CatView *v)
{
    Origin *o = arg;
    CatObject database = {0};
    o->is_pending = o->job->creator.v != 0 && txn_outcome(v->txn, o->job->creator) == OUTCOME_RUNNING;
    TRY(catalog_object(cx, v, CAT_DATABASE, o->job->entry->database, &database));
    bool is_absent = false;
    TRY(catalog_database_is_absent(cx, v, o->job->entry->database, &is_absent));
    o->has_database = database.oid != 0 && !is_absent;
    return ST_OK;
}

static void count_pass(ProjectionHub *hub, const Pass *pass)
{
    counter_add(hub->updates, pass->outcome == PASS_UPDATED);
    counter_add(hub->rebuilds, pass->outcome == PASS_REBUILT);
    counter_add(hub->failures, pass->outcome == PASS_FAILED);
    counter_add(hub->rows, pass->n_rows);
}

static void conclude(ProjectionHub *hub, const HubJob *job, const Pass *pass, bool may_appear)
{
    count_pass(hub, pass);
    if (pass->outcome == PASS_PAUSED) {
        hub_put_off(job);
        return;
    }
    if (pass->outcome == PASS_ABSENT && !may_appear) {
        hub_retire(job);
        return;
    }
    if (pass->consumer != NULL) {
        feed_consumer_advance(pass->consumer, pass->position);
    }
    if (pass->outcome == PASS_FAILED || pass->outcome == PASS_FAILED_AGAIN) {
        hub_back_off(job);
        return;
    }
    if (pass->n_rows > 0) { /* Consumers of the view's own events are woken only when those events are durable. */
        wal_request(engine_store(hub->engine), feed_last_position(engine_feed(hub->engine)));
    }
    hub_finish(job, pass->consumer != NULL ? pass->position : LSN_NONE);
}

static void run_job(Ctx *cx, HubWorker *w, const HubJob *job)
{
    Engine *e = w->hub->engine;
    const Oid database = job->entry->database, view = job->entry->view;
    Origin origin = {.job = job, .is_pending = true, .has_database = true};
    Pass pass = {.outcome = PASS_ABSENT};
    Status st = job->is_thorough ? engine_transact(cx, e, find_origin, &origin, NULL) : ST_OK;
    if (st == ST_OK && (w->session == NULL || w->session->view.database != database)) {
        st = open_session(cx, w, database);
    }
    const bool is_closed = st == ST_END;
    st = st == ST_OK ? run_pass(cx, w->session, job, &pass) : st;
    if (st == ST_OK || is_closed) { /* The commit that lets the view appear calls projections_look_again. */
        conclude(w->hub, job, &pass, origin.is_pending || (is_closed && origin.has_database));
    } else {
        const bool was_locked_out = !delta_may_refill(st) && st != ST_ASSERTION_FAILED;
        if (st != ST_LOCK_NOT_AVAILABLE) {
            close_session(w);
        }
        if (hub_retry(job, was_locked_out) == 1) {
            log_line(e->log, LOG_WARNING, "projection %u of database %u is delayed: %s", view, database,
                     cx->err->status != ST_OK ? cx->err->message : status_text(st));
        }
    }
    feed_consumer_release(pass.consumer);
}

void worker_main(void *arg)
{
    HubWorker *w = arg;
    Engine *e = w->hub->engine;
    HubJob job;
    Error err;
    Arena arena;
    Ctx cx;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, &err, &e->budget, &arena);
    while (hub_take(w->hub, w->session != NULL ? LINGER_US : -1, &job)) {
        if (job.entry == NULL) {
            close_session(w);
            continue;
        }
        (void)hub_add_worker(w->hub, NULL); /* If this fails, other projections only wait longer. */
        err_clear(&err);
        WatchedWork work;
        background_begin(&work, e, BACKGROUND_PROJECTION, job.entry->database, job.entry->view);
        run_job(&cx, w, &job);
        watched_work_end(&work);
        arena_reset(&arena);
    }
    close_session(w);
    arena_done(&arena);
}
