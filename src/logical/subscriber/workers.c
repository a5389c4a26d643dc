/*
 * logical/subscriber/workers.c: the threads of subscriptions, and their life cycle in an engine.
 *
 * Key idea: nobody tells a worker what has changed. A statement locks the subscription and ends the attempt; the next
 * attempt waits for that lock, and reads what was committed. A worker that finds nothing to do ends.
 */
#include "logical/logical.h"
#include "logical/subscriber/worker.h"
#include "session/cluster/links.h"
#include "session/engine/paused_work.h"

enum { POLL_US = 2000, ARENA_BYTES = 4096 };

static Worker *worker_at(uint64_t value)
{
    return (Worker *)(uintptr_t)value; // NOLINT(performance-no-int-to-ptr)
}

Worker *workers_enter(Engine *e, Oid subscription)
{
    uint64_t found = 0;
    mutex_lock(&e->subscriber->mutex);
    return u64map_get(&e->subscriber->workers, subscription, &found) ? worker_at(found) : NULL;
}

void workers_leave(Engine *e)
{
    mutex_unlock(&e->subscriber->mutex);
}

WorkerReport *worker_report(Worker *w)
{
    mutex_lock(&w->engine->subscriber->mutex);
    return &w->report;
}

/* ---- a worker's thread ---- */

/* Returns when the retry interval has passed since `since_us`, or when a statement wants another attempt. */
static void await_retry(Worker *w, uint32_t begun, int64_t since_us)
{
    int64_t left_us = 1;
    while (left_us > 0 && atomic_load(&w->wanted) == begun) {
        os_park(&w->wanted, begun, left_us);
        left_us = since_us + worker_setting(w, SETTING_wal_retrieve_retry_interval) * 1000 - os_monotonic_us();
    }
}

static void worker_main(void *arg)
{
    Worker *w = arg;
    Subscriber *hub = w->engine->subscriber;
    AttemptEnd end = ATTEMPT_AGAIN;
    for (;;) {
        mutex_lock(&hub->mutex);
        const uint32_t wanted = atomic_load(&w->wanted);
        const bool ends = atomic_load(&hub->is_stopping) || (end >= ATTEMPT_DISABLED && wanted == w->begun);
        w->is_done = ends;
        w->is_dropped = ends && end == ATTEMPT_DROPPED;
        w->begun = wanted;
        mutex_unlock(&hub->mutex);
        if (ends) {
            return;
        }
        const int64_t started_us = os_monotonic_us();
        WatchedWork work;
        background_begin(&work, w->engine, BACKGROUND_SUBSCRIPTION, w->database, w->subscription);
        end = attempt_run(w);
        watched_work_end(&work);
        if (end == ATTEMPT_RESUME || end == ATTEMPT_LATER) {
            await_retry(w, wanted, end == ATTEMPT_RESUME ? started_us : os_monotonic_us());
        }
    }
}

/* ---- starting and ending attempts ---- */

static void free_worker(Worker *w)
{
    if (w->thread != NULL) {
        os_thread_join(w->thread);
    }
    mem_free(&w->engine->budget, w, sizeof *w);
}

/* One for each that is added keeps the number of dropped ones bounded. */
static void forget_one_dropped_locked(Subscriber *hub)
{
    uint64_t key = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&hub->workers, &cursor, &key, &value);) {
        if (worker_at(value)->is_dropped && worker_at(value)->paused_by == 0) {
            (void)u64map_remove(&hub->workers, key, NULL);
            free_worker(worker_at(value));
            return;
        }
    }
}

static Worker *add_locked(Engine *e, Oid database, Oid subscription)
{
    forget_one_dropped_locked(e->subscriber);
    Worker *w = mem_alloc0(&e->budget, sizeof *w);
    if (w == NULL || !u64map_put(&e->subscriber->workers, subscription, (uintptr_t)w)) {
        mem_free(&e->budget, w, w != NULL ? sizeof *w : 0);
        return NULL;
    }
    w->engine = e;
    w->database = database;
    w->subscription = subscription;
    w->is_done = true;
    atomic_store(&w->pause_lsn, NOT_PAUSED);
    return w;
}

static Status start_locked(Worker *w, Error *err)
{
    if (w->thread != NULL) {
        os_thread_join(w->thread);
        w->thread = NULL;
    }
    w->is_dropped = false;
    TRY(os_thread_start("subscription", worker_main, w, err, &w->thread));
    w->is_done = false;
    return ST_OK;
}

/* Sees to it that the worker begins another attempt. */
static Status want_attempt(Engine *e, Oid database, Oid subscription, Error *err)
{
    if (!e->serves || !e->has_threads) {
        return ST_OK;
    }
    Status st = ST_OK;
    Worker *w = workers_enter(e, subscription);
    if (!atomic_load(&e->subscriber->is_stopping)) {
        w = w != NULL ? w : add_locked(e, database, subscription);
        if (w == NULL) {
            st = err_set(err, ST_OUT_OF_MEMORY, NULL);
        } else {
            atomic_fetch_add(&w->wanted, 1);
            os_unpark(&w->wanted, 1);
            st = w->is_done ? start_locked(w, err) : ST_OK;
        }
    }
    workers_leave(e);
    return st;
}

/* True while an attempt runs that is to end. Its session may not be listed yet, so the caller repeats this. */
static bool interrupt_outdated(Engine *e, Oid subscription)
{
    const Worker *w = workers_enter(e, subscription);
    const bool runs = w != NULL && !w->is_done && w->begun != atomic_load(&w->wanted);
    const int32_t pid = runs ? atomic_load(&w->pid) : 0;
    workers_leave(e);
    (void)(pid != 0 && engine_interrupt(e, pid, INTR_TERMINATE));
    return runs;
}

Status subscription_lock(Session *s, Oid subscription, LockMode mode)
{
    const LockTag tag = lock_tag_object(s->view.database, CLASS_SUBSCRIPTION, subscription);
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, mode, LOCK_WAIT, -1));
    if (mode != LOCK_ACCESS_EXCLUSIVE) {
        return ST_OK;
    }
    TRY(want_attempt(s->engine, s->view.database, subscription, &s->error));
    while (interrupt_outdated(s->engine, subscription)) {
        ctx_wait_begin(&s->cx, WAIT_NONE);
        os_sleep_us(POLL_US);
        ctx_wait_end(&s->cx);
        TRY(ctx_poll(&s->cx));
    }
    return ST_OK;
}

/* ---- the engine's part ---- */

static Status prepare(Ctx *cx, Engine *e)
{
    e->subscriber = mem_alloc0(&e->budget, sizeof *e->subscriber);
    TRY(e->subscriber != NULL ? ST_OK : ctx_nomem(cx, sizeof *e->subscriber));
    mutex_init(&e->subscriber->mutex, RANK_ENGINE);
    u64map_init(&e->subscriber->workers, &e->budget);
    return subscriber_register(&e->registry, cx->err);
}

static Status start_listed(void *engine, Ctx *cx, CatView *v)
{
    CatRowSet all;
    TRY(cat_find(cx, v, pg_subscription_oid_index, NULL, 0, &all));
    for (const CatRow *row = all.rows; row < all.rows + all.n; row++) {
        TRY(want_attempt(engine, cat_get_oid(&row->values[pg_subscription_subdbid]),
                         cat_get_oid(&row->values[pg_subscription_oid]), cx->err));
    }
    return ST_OK;
}

static Status start_arrived(Session *s, Oid database)
{
    const HeapValue key = cat_oid(database);
    CatRowSet own;
    TRY(cat_find(&s->cx, &s->view, pg_subscription_subname_index, &key, 1, &own));
    for (const CatRow *row = own.rows; row < own.rows + own.n; row++) {
        TRY(want_attempt(s->engine, database, cat_get_oid(&row->values[pg_subscription_oid]), &s->error));
    }
    return ST_OK;
}

static Status start_all(Ctx *cx, Engine *e)
{
    Arena arena;
    Ctx own;
    if (!e->serves || !e->has_threads) {
        return ST_OK;
    }
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&own, cx->err, &e->budget, &arena);
    if (engine_transact(&own, e, start_listed, e, NULL) != ST_OK) { /* the server is of use without them */
        log_error(e->log, LOG_WARNING, cx->err, "starting the subscriptions");
        err_clear(cx->err);
    }
    arena_done(&arena);
    return ST_OK;
}

/* Once is_stopping is set, the map does not change. */
static void stop(Engine *e)
{
    Subscriber *hub = e->subscriber;
    uint64_t key = 0, value = 0;
    if (hub == NULL) {
        return;
    }
    mutex_lock(&hub->mutex);
    atomic_store(&hub->is_stopping, true);
    for (size_t cursor = 0; u64map_next(&hub->workers, &cursor, &key, &value);) {
        atomic_fetch_add(&worker_at(value)->wanted, 1);
        os_unpark(&worker_at(value)->wanted, 1);
    }
    mutex_unlock(&hub->mutex);
    for (size_t cursor = 0; u64map_next(&hub->workers, &cursor, &key, &value);) {
        while (interrupt_outdated(e, (Oid)key)) {
            os_sleep_us(POLL_US);
        }
    }
}

static void release(Engine *e)
{
    Subscriber *hub = e->subscriber;
    uint64_t key = 0, value = 0;
    if (hub == NULL) {
        return;
    }
    for (size_t cursor = 0; u64map_next(&hub->workers, &cursor, &key, &value);) {
        ASSERT(worker_at(value)->is_done);
        free_worker(worker_at(value));
    }
    u64map_done(&hub->workers);
    mutex_done(&hub->mutex);
    mem_free(&e->budget, hub, sizeof *hub);
    e->subscriber = NULL;
}

/* Is a worker paused by the session? With `resumes` it goes on. */
static bool find_pauses(const Session *s, bool resumes)
{
    Subscriber *hub = s->engine->subscriber;
    uint64_t key = 0, value = 0;
    bool found = false;
    if (hub == NULL || atomic_load(&hub->n_pauses) == 0) {
        return false;
    }
    mutex_lock(&hub->mutex);
    for (size_t cursor = 0; u64map_next(&hub->workers, &cursor, &key, &value);) {
        Worker *w = worker_at(value);
        found |= w->paused_by == s->pid;
        if (resumes && w->paused_by != 0 && w->paused_by == s->pid) {
            w->paused_by = 0;
            atomic_store(&w->pause_lsn, NOT_PAUSED);
            atomic_fetch_sub(&hub->n_pauses, 1);
        }
    }
    mutex_unlock(&hub->mutex);
    return found;
}

static void session_ends(Session *s)
{
    (void)find_pauses(s, true);
}

static bool holds_session(const Session *s)
{
    return atomic_load(&s->own->origin.id) != 0 || find_pauses(s, false);
}

const EnginePart SUBSCRIBER_PART = {
    .steps[STEP_REGISTER] = prepare,
    .steps[STEP_SERVE] = start_all,
    .steps[STEP_SETTLED] = start_all,
    .database_arrived = start_arrived,
    .stop = stop,
    .release = release,
    .session_ends = session_ends,
    .holds_session = holds_session,
};
