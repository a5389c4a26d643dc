/*
 * txn/replay/thread.c: the thread that replays committed records, and waiting for it.
 *
 * Waking up costs more than replaying a small transaction. So the thread naps when it has caught up with a busy leader, and
 * takes what has come meanwhile at once. Whoever waits for a position ends the nap.
 */
#include "base/minmax.h"
#include "storage/entries/entry_log.h"
#include "txn/replay/replay_int.h"

enum {
    RUN_RECORDS = 1024, /* between two calls of ReplayHooks.advanced, at most */
    NAP_US = 50000,
    INTERRUPT_LOOK_US = 10000,
    SHORTAGE_PAUSE_US = 10000,
    SHORTAGE_US = 30000000,
};

/* ---- progress ---- */

/* seq_cst, both: a waiter stores `awaited` and then reads `replayed`, so one of the two sees the other. */
static void publish(Replayer *r, Lsn replayed)
{
    atomic_store(&r->replayed, replayed.v);
    if (UNLIKELY(atomic_load(&r->awaited) <= replayed.v)) {
        mutex_lock(&r->mutex);
        atomic_store(&r->awaited, UINT64_MAX); /* those who want more say so again */
        cond_broadcast(&r->progress);
        mutex_unlock(&r->mutex);
    }
}

static void declare_over(Replayer *r)
{
    mutex_lock(&r->mutex);
    r->over = true;
    cond_broadcast(&r->progress);
    mutex_unlock(&r->mutex);
}

Lsn txn_replayed_lsn(TxnSystem *ts)
{
    return txn_is_follower(ts) ? (Lsn){atomic_load(&ts->replayer->replayed)} : wal_end(ts->store);
}

static bool has_replayed(TxnSystem *ts, Lsn lsn)
{
    return !txn_is_follower(ts) || lsn.v <= atomic_load(&ts->replayer->replayed);
}

/* One wait of at most `timeout_us`. Returns false if replay is over short of the position. */
static bool wait_once(Replayer *r, Lsn lsn, int64_t timeout_us)
{
    mutex_lock(&r->mutex);
    if (lsn.v < atomic_load(&r->awaited)) {
        atomic_store(&r->awaited, lsn.v);
        cond_signal(&r->urged);
    }
    if (!has_replayed(r->ts, lsn) && !r->over) {
        (void)cond_wait_for(&r->progress, &r->mutex, timeout_us);
    }
    const bool may_come = !r->over || has_replayed(r->ts, lsn);
    mutex_unlock(&r->mutex);
    return may_come;
}

static Status wait_until(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t until_us)
{
    while (!has_replayed(ts, lsn)) {
        const int64_t left_us = until_us - os_monotonic_us();
        TRY(store_state(ts->store, cx->err));
        TRY(ctx_interrupted(cx));
        if (left_us <= 0) {
            return ST_WOULD_BLOCK;
        }
        if (!wait_once(ts->replayer, lsn, MIN(left_us, INTERRUPT_LOOK_US))) {
            TRY(store_state(ts->store, cx->err));
            return err_set(cx->err, ST_CRASH_SHUTDOWN, "replay has stopped on this node");
        }
    }
    return ST_OK;
}

Status txn_wait_replayed(Ctx *cx, TxnSystem *ts, Lsn lsn, int64_t timeout_us)
{
    if (has_replayed(ts, lsn)) {
        return ST_OK;
    }
    ctx_wait_begin(cx, WAIT_LOG);
    const Status st = wait_until(cx, ts, lsn, timeout_us < 0 ? INT64_MAX : os_monotonic_us() + timeout_us);
    ctx_wait_end(cx);
    return st;
}

/* ---- the thread ---- */

Status replay_bear(Ctx *cx, Replayer *r, Status st)
{
    if (st != ST_OUT_OF_MEMORY && st != ST_DISK_FULL) {
        return st;
    }
    const int64_t now_us = os_monotonic_us();
    if (r->short_since_us == 0) {
        log_error(r->ts->log, LOG_WARNING, cx->err, "replaying the log; replay waits");
        r->short_since_us = now_us;
    } else if (now_us - r->short_since_us >= SHORTAGE_US) {
        return st;
    }
    err_clear(cx->err);
    os_sleep_us(SHORTAGE_PAUSE_US);
    return ctx_poll(cx);
}

static Status read_next(Ctx *cx, Replayer *r, WalRecord *out_record)
{
    PERSIST(cx, r, entry_reader_next(cx, r->reader, out_record));
    return ST_OK;
}

/* ST_WOULD_BLOCK: it has caught up. */
static Status replay_run(Ctx *cx, Replayer *r)
{
    WalRecord record;
    for (unsigned n = 0; n < RUN_RECORDS; n++) {
        TRY(ctx_poll(cx));
        TRY(read_next(cx, r, &record));
        TRY(replay_record(cx, r->ts, &record));
        r->short_since_us = 0;
        publish(r, record.end);
    }
    return ST_OK;
}

static void nap(Replayer *r)
{
    mutex_lock(&r->mutex);
    if (atomic_load(&r->awaited) == UINT64_MAX && atomic_load(&r->interrupts) == 0) {
        (void)cond_wait_for(&r->urged, &r->mutex, NAP_US);
    }
    mutex_unlock(&r->mutex);
}

/* Returns whether the leader is busy: the next records came sooner than a nap would have ended. */
static bool await_records(Replayer *r)
{
    const int64_t since_us = os_monotonic_us();
    entry_reader_wait(r->reader, -1);
    return os_monotonic_us() - since_us < NAP_US;
}

static Status replay_all(Ctx *cx, Replayer *r)
{
    for (bool is_busy = false;;) {
        const uint64_t before = atomic_load(&r->replayed);
        const Status st = replay_run(cx, r);
        const Lsn replayed = {atomic_load(&r->replayed)};
        if (st != ST_OK && st != ST_WOULD_BLOCK) {
            return st;
        }
        if (replayed.v != before && r->hooks.advanced != NULL) {
            r->hooks.advanced(r->hooks.arg, replayed);
        }
        if (st == ST_OK) {
            continue;
        }
        r->blocked_since_us = 0;
        if (is_busy && replayed.v != before) {
            nap(r);
        } else {
            is_busy = await_records(r);
        }
    }
}

static void fail(Replayer *r, const Error *err)
{
    Error stopped;
    err_copy(&stopped, err);
    (void)store_stop(r->ts->store, "replaying the log; the engine stops", &stopped);
    declare_over(r);
    if (r->hooks.failed != NULL) {
        r->hooks.failed(r->hooks.arg, err);
    }
}

static void replay_main(void *arg)
{
    Replayer *r = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, r->ts->budget, NULL);
    cx.intr = &r->interrupts;
    if (replay_all(&cx, r) != ST_OK && atomic_load(&r->interrupts) == 0) {
        fail(r, &err);
    }
}

/* ---- starting and stopping ---- */

static Status hand_out_notes(Ctx *cx, const Replayer *r, const Txn *t)
{
    ReplayNote note;
    for (size_t cursor = 0; r->hooks.note != NULL && txn_next_note(t, &cursor, &note);) {
        TRY(r->hooks.note(r->hooks.arg, cx, &note));
    }
    return ST_OK;
}

Status txn_replay_start(Ctx *cx, TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    uint64_t id, t;
    ASSERT(txn_is_follower(ts) && !r->started);
    r->started = true;
    for (size_t cursor = 0; u64map_next(&ts->replay, &cursor, &id, &t);) {
        TRY(hand_out_notes(cx, r, (const Txn *)(uintptr_t)t));
    }
    TRY(entry_reader_open(cx, store_entry_log(ts->store), txn_replayed_lsn(ts), &r->reader));
    return os_thread_start("replay", replay_main, r, cx->err, &r->thread);
}

void replay_join(TxnSystem *ts)
{
    Replayer *r = ts->replayer;
    if (r->thread != NULL) {
        mutex_lock(&r->mutex);
        atomic_store(&r->interrupts, INTR_TERMINATE);
        cond_signal(&r->urged);
        mutex_unlock(&r->mutex);
        entry_reader_wake(r->reader);
        os_thread_join(r->thread);
        r->thread = NULL;
        store_replay_done(ts->store);
    }
    entry_reader_close(r->reader);
    r->reader = NULL;
    replay_close_tables(r);
}

void txn_replay_stop(TxnSystem *ts)
{
    if (ts->replayer != NULL) {
        replay_join(ts);
        declare_over(ts->replayer);
    }
}
