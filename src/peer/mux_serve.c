/*
 * peer/mux_serve.c: the workers at the serving end of a Mux.
 *
 * All idle workers poll the link, and an event wakes one of them. The last idle worker starts another before it serves a
 * mux stream (M2), and a worker that has had nothing to do for a while ends. The handler's own thread only supervises.
 */
#include "base/testing/planted.h"
#include "base/try.h"
#include "peer/mux_int.h"

enum { SUPERVISE_EVERY_US = 1000 * 1000, WORKER_IDLE_US = 2 * 1000 * 1000 };

typedef struct Pool Pool;

typedef struct PoolWorker {
    Pool *pool;
    OsThread *thread;
    struct PoolWorker *next_ended;
} PoolWorker;

/* Mux.mutex guards it. */
struct Pool {
    Mux *mux;
    const Ctx *handler;
    unsigned count, idle_count; /* of workers that have not been joined; of those that run and serve no mux stream */
    PoolWorker *ended;
    Cond worker_ended;
};

static void work(void *arg);

static Status start_worker_locked(Pool *pool, Error *err)
{
    PoolWorker *w = mem_alloc0(pool->mux->budget, sizeof *w);
    if (w == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    w->pool = pool;
    const Status st = os_thread_start("conduits", work, w, err, &w->thread);
    if (st != ST_OK) {
        mem_free(pool->mux->budget, w, sizeof *w);
        return st;
    }
    pool->count++;
    pool->idle_count++;
    return ST_OK;
}

static void serve_locked(Pool *pool, Ctx *cx, MuxStream *c)
{
    Mux *m = pool->mux;
    bool stays = true;
    ASSERT(c->is_scheduled); /* M4 */
    if (--pool->idle_count == 0 && !PLANTED("no_idle_worker") && start_worker_locked(pool, NULL) != ST_OK) {
        c->has_ended = true; /* M2: without input it will not wait */
        c->taken_bytes = c->inbox.len = 0;
    }
    while (stays && (c->inbox.len > 0 || c->has_ended)) {
        mux_hand_over_locked(m);
        mux_unlock(m);
        err_clear(cx->err);
        stays = m->service->serve(m->service->arg, cx, c, c->state);
        mux_stream_drop_piece(c);
        mutex_lock(&m->mutex);
    }
    pool->idle_count++;
    c->is_scheduled = false;
    if (!stays) {
        mux_stream_close_locked(c);
    }
}

/* NULL: the worker is to end. */
static MuxStream *await_stream_locked(Pool *pool)
{
    Mux *m = pool->mux;
    const int64_t until_us = os_monotonic_us() + WORKER_IDLE_US;
    mux_transfer_locked(m);
    while (TAILQ_EMPTY(&m->ready)) {
        if (m->is_closing || (pool->idle_count > 1 && os_monotonic_us() >= until_us)) {
            return NULL;
        }
        mux_poll_locked(m, pool->idle_count > 1 ? WORKER_IDLE_US : -1);
    }
    MuxStream *c = TAILQ_FIRST(&m->ready);
    TAILQ_REMOVE(&m->ready, c, in_ready);
    return c;
}

static void work(void *arg)
{
    PoolWorker *w = arg;
    Pool *pool = w->pool;
    Mux *m = pool->mux;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, pool->handler->budget, NULL);
    cx.intr = pool->handler->intr;
    mutex_lock(&m->mutex);
    for (MuxStream *c; (c = await_stream_locked(pool)) != NULL;) {
        serve_locked(pool, &cx, c);
    }
    pool->idle_count--;
    w->next_ended = pool->ended;
    pool->ended = w;
    cond_signal(&pool->worker_ended);
    mux_hand_over_locked(m);
    mux_unlock(m);
}

static void join_ended_locked(Pool *pool)
{
    for (PoolWorker *w; (w = pool->ended) != NULL;) {
        pool->ended = w->next_ended;
        pool->count--;
        mux_unlock(pool->mux);
        os_thread_join(w->thread);
        mem_free(pool->mux->budget, w, sizeof *w);
        mutex_lock(&pool->mux->mutex);
    }
}

static void supervise_locked(Pool *pool)
{
    Mux *m = pool->mux;
    _Atomic uint32_t *intr = (_Atomic uint32_t *)(uintptr_t)pool->handler->intr; /* peers_withdraw unparks it */
    while (!m->is_closing && atomic_load(intr) == 0) {
        mux_unlock(m);
        os_park(intr, 0, SUPERVISE_EVERY_US);
        mutex_lock(&m->mutex);
        mux_check_silence_locked(m);
        join_ended_locked(pool);
    }
    mux_end_streams_locked(m);
    mux_unlock(m); /* wakes the workers */
    mutex_lock(&m->mutex);
    for (join_ended_locked(pool); pool->count > 0; join_ended_locked(pool)) {
        cond_wait(&pool->worker_ended, &m->mutex);
    }
}

Status mux_serve(Ctx *cx, PeerStream *s, const MuxService *service)
{
    Pool pool = {.handler = cx};
    TRY(mux_new(s, cx->err, &pool.mux));
    ASSERT(pool.mux != NULL && cx->intr != NULL);
    pool.mux->service = service;
    cond_init(&pool.worker_ended);
    mutex_lock(&pool.mux->mutex);
    const Status st = start_worker_locked(&pool, cx->err);
    if (st == ST_OK) {
        supervise_locked(&pool);
    }
    mux_unlock(pool.mux);
    cond_done(&pool.worker_ended);
    mux_free(pool.mux);
    return st;
}
