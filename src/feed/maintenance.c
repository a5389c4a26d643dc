/*
 * feed/maintenance.c: the background thread, which stores commits, saves consumers and removes events. It exists only in an
 * engine that uses the event store, and in a follower. No writer and no reader ever waits for it.
 */
#include "feed/feed_int.h"
#include "txn/clock_watch.h"

enum { ROUND_US = 500 * 1000, HOUSEKEEPING_ROUNDS = 10, ROUND_ARENA_BYTES = 16 * 1024 };

static Status round_locked(Ctx *cx, Feed *f, bool housekeeping, bool *out_more)
{
    if (atomic_load(&f->follows)) {
        *out_more = false;
        return feed_catch_up(cx, f);
    }
    const uint64_t message_bytes = atomic_load(&f->ended_message_bytes);
    txn_watch_clock(cx, f->txns);
    TRY(commits_store(cx, f));
    TRY(consumers_save(cx, f, false));
    TRY(housekeeping ? consumers_tidy(cx, f) : ST_OK);
    TRY(retention_run(cx, f, out_more));
    if (!*out_more) {
        atomic_fetch_sub(&f->ended_message_bytes, message_bytes);
        atomic_fetch_sub(&f->new_message_bytes, message_bytes);
    }
    return housekeeping ? descriptions_tidy(cx, f) : ST_OK;
}

Status feed_tidy(Ctx *cx, Feed *f)
{
    bool more = true;
    Status st = wal_wait(cx, feed_store(f), feed_last_position(f));
    mutex_lock(&f->round_mutex);
    while (st == ST_OK && more) {
        st = round_locked(cx, f, true, &more);
    }
    mutex_unlock(&f->round_mutex);
    return st;
}

static Status save_all(Ctx *cx, Feed *f)
{
    TRY(wal_wait(cx, feed_store(f), feed_last_position(f)));
    mutex_lock(&f->round_mutex);
    Status st = commits_store(cx, f);
    st = st == ST_OK ? consumers_save(cx, f, true) : st;
    mutex_unlock(&f->round_mutex);
    return st;
}

typedef struct Worker {
    Ctx cx;
    Error err;
    Arena arena;
    Status reported; /* the failure of the last round, which is not logged again */
} Worker;

static void worker_init(Worker *w, Feed *f)
{
    w->reported = ST_OK;
    err_clear(&w->err);
    arena_init(&w->arena, f->budget, ROUND_ARENA_BYTES);
    ctx_init(&w->cx, &w->err, f->budget, &w->arena);
}

static void round_ended(Worker *w, Feed *f, Status st)
{
    if (st != ST_OK && st != w->reported) {
        log_error(f->log, LOG_WARNING, &w->err, "keeping the event store; this is tried again");
    }
    w->reported = st;
    err_clear(&w->err);
    arena_reset(&w->arena);
}

void maintenance_round_alone(Feed *f, bool is_last)
{
    Worker w;
    worker_init(&w, f);
    round_ended(&w, f, is_last ? save_all(&w.cx, f) : feed_tidy(&w.cx, f));
    arena_done(&w.arena);
}

void maintenance_main(void *arg)
{
    Feed *f = arg;
    Worker w;
    worker_init(&w, f);
    while (atomic_load(&f->stop) == 0) {
        bool more = false;
        mutex_lock(&f->round_mutex);
        const Status st = round_locked(&w.cx, f, ++f->rounds % HOUSEKEEPING_ROUNDS == 0, &more);
        mutex_unlock(&f->round_mutex);
        round_ended(&w, f, st);
        if (st != ST_OK || !more) {
            os_park(&f->stop, 0, ROUND_US);
        }
    }
    arena_done(&w.arena);
}
