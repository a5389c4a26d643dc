/*
 * txn/losers/losers.c: the thread that rolls back losers, and waiting for it (see README.md).
 */
#include <limits.h>

#include "base/try.h"
#include "txn/txn_int.h"

enum { INTERRUPT_LOOK_US = 10000, MEMORY_WAIT_US = 100000, MEMORY_TRIES = 300 };

static LosersState state_of(const TxnSystem *ts)
{
    return (LosersState)atomic_load(&ts->losers.state);
}

static void set_state(TxnSystem *ts, LosersState state)
{
    atomic_store(&ts->losers.state, state);
    os_unpark(&ts->losers.state, UINT_MAX);
}

bool txn_has_losers(const TxnSystem *ts)
{
    return state_of(ts) != LOSERS_NONE;
}

bool losers_are_unlinked(const TxnSystem *ts)
{
    return state_of(ts) == LOSERS_UNLINKED;
}

bool is_loser(const TxnSystem *ts, TxnId id)
{
    for (size_t i = 0; txn_has_losers(ts) && i < ts->losers.all.n; i++) {
        if (ts->losers.all.v[i].id.v == id.v) {
            return true;
        }
    }
    return false;
}

/* ---- waiting ---- */

static bool is_running(const Loser *loser)
{
    return atomic_load(&loser->txn) != NULL;
}

static Status park_until(Ctx *cx, TxnSystem *ts, LosersState wanted, const Loser *loser)
{
    for (;;) {
        const LosersState state = state_of(ts);
        const bool is_over = state <= wanted || (loser != NULL && !is_running(loser));
        TRY(store_state(ts->store, cx->err)); /* afterwards: a rollback that has failed is over too */
        if (is_over) {
            return ST_OK;
        }
        TRY(atomic_load(&ts->losers.stop) ? err_set(cx->err, ST_ADMIN_SHUTDOWN, NULL) : ctx_interrupted(cx));
        os_park(&ts->losers.state, state, INTERRUPT_LOOK_US);
    }
}

/* Also ends when `loser` is rolled back, unless that is NULL. Losers wait for no lock, so there is no deadlock. */
static Status wait_until(Ctx *cx, TxnSystem *ts, LosersState wanted, const Loser *loser)
{
    ctx_wait_begin(cx, WAIT_LOCK_TRANSACTION);
    const Status st = park_until(cx, ts, wanted, loser);
    ctx_wait_end(cx);
    return st;
}

Status txn_wait_losers(Ctx *cx, TxnSystem *ts)
{
    return txn_has_losers(ts) ? wait_until(cx, ts, LOSERS_NONE, NULL) : ST_OK;
}

Status losers_await_links(Ctx *cx, TxnSystem *ts, ObjId table)
{
    for (size_t i = 0; losers_are_unlinked(ts) && i < ts->losers.all.n; i++) {
        const Loser *loser = &ts->losers.all.v[i];
        TRY(changed_tables_has(&loser->tables, table) ? wait_until(cx, ts, LOSERS_LINKED, loser) : ST_OK);
    }
    return ST_OK;
}

static Status wait_as_for_lock(Ctx *cx, TxnSystem *ts, const Loser *loser, LockWait wait)
{
    switch (wait) {
    case LOCK_WAIT: return wait_until(cx, ts, LOSERS_NONE, loser);
    case LOCK_NOWAIT:
        return err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "could not obtain lock while transaction %llu is rolled back",
                       (unsigned long long)loser->id.v);
    default: return ST_WOULD_BLOCK;
    }
}

Status txn_wait_losers_of(Ctx *cx, TxnSystem *ts, ObjId table, ObjId other, LockWait wait)
{
    for (size_t i = 0; txn_has_losers(ts) && i < ts->losers.all.n; i++) {
        const Loser *loser = &ts->losers.all.v[i];
        if (is_running(loser) && changed_tables_has(&loser->tables, table) &&
            changed_tables_has(&loser->tables, other)) {
            TRY(wait_as_for_lock(cx, ts, loser, wait));
        }
    }
    return ST_OK;
}

/* ---- the thread ---- */

/* Sessions may hold the memory for a while. */
static Status rebuild(Ctx *cx, TxnSystem *ts)
{
    Status st = recover_rebuild_late(cx, ts);
    for (unsigned tries = 0; st == ST_OUT_OF_MEMORY && cx->intr == &ts->losers.interrupts && tries < MEMORY_TRIES;
         tries++) {
        err_clear(cx->err);
        TRY(ctx_interrupted(cx));
        os_sleep_us(MEMORY_WAIT_US);
        st = recover_rebuild_late(cx, ts);
    }
    return st;
}

/* L3 */
static Status link_all(Ctx *cx, TxnSystem *ts)
{
    Status st = ST_OK;
    SYNC_POINT("losers.before_links");
    TRY(rebuild(cx, ts));
    for (size_t i = 0; st == ST_OK && i < ts->losers.all.n; i++) {
        st = loser_link(cx, ts->losers.all.v[i].txn);
    }
    if (st == ST_OK) {
        log_line(ts->log, LOG_INFO, "recovery: the tables of unfinished transactions can be used");
        set_state(ts, LOSERS_LINKED);
        wal_start_trimming(ts->store);
    } else if (st == ST_OUT_OF_MEMORY || st == ST_DISK_FULL) {
        log_error(ts->log, LOG_WARNING, cx->err,
                  "recovery: the tables of unfinished transactions wait for the rollback");
        err_clear(cx->err);
        st = ST_OK;
    }
    return st;
}

/* NULL: none is left. A small one frees its rows soonest. */
static Loser *smallest(const Losers *losers)
{
    Loser *best = NULL;
    for (Loser *l = losers->all.v; l < losers->all.v + losers->all.n; l++) {
        if (is_running(l) && (best == NULL || atomic_load(&l->txn)->undo_bytes < atomic_load(&best->txn)->undo_bytes)) {
            best = l;
        }
    }
    return best;
}

static Status roll_back_all(Ctx *cx, TxnSystem *ts)
{
    TRY(losers_are_unlinked(ts) ? link_all(cx, ts) : ST_OK);
    SYNC_POINT("losers.before_rollback");
    for (Loser *loser = smallest(&ts->losers); loser != NULL; loser = smallest(&ts->losers)) {
        if (!abort_unless_stopped(cx, loser->txn, &ts->losers.stop)) {
            return ST_OK;
        }
        atomic_store(&loser->txn, NULL);
    }
    TRY(store_state(ts->store, cx->err));
    log_line(ts->log, LOG_INFO, "%s: all unfinished transactions are rolled back",
             ts->replayer != NULL ? "promotion" : "recovery");
    set_state(ts, LOSERS_NONE);
    wal_start_trimming(ts->store);
    return ST_OK;
}

static void losers_main(void *arg)
{
    TxnSystem *ts = arg;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, ts->budget, NULL);
    cx.intr = &ts->losers.interrupts;
    if (roll_back_all(&cx, ts) != ST_OK && !atomic_load(&ts->losers.stop) && store_state(ts->store, NULL) == ST_OK) {
        (void)store_stop(ts->store, "reading the undo of unfinished transactions; the engine stops", &err);
    }
}

void losers_add(TxnSystem *ts, Txn *t, const ChangedTables *tables)
{
    ASSERT(!txn_has_losers(ts) && ts->losers.all.n < ts->losers.all.cap && t->prepared == NULL);
    Loser *loser = &ts->losers.all.v[ts->losers.all.n++];
    *loser = (Loser){.id = t->id, .txn = t};
    changed_tables_add_all(&loser->tables, ts->budget, tables);
    outcome_note_abort(ts, t->id);
}

Status losers_start(Ctx *cx, TxnSystem *ts, LosersState state, bool has_thread)
{
    ASSERT(state != LOSERS_NONE);
    if (ts->losers.all.n == 0 || state == LOSERS_LINKED) {
        wal_start_trimming(ts->store); /* otherwise the spare segments are the reserve of the rollback */
    }
    if (ts->losers.all.n == 0) {
        return ST_OK;
    }
    set_state(ts, state);
    return has_thread ? os_thread_start("losers", losers_main, ts, cx->err, &ts->losers.thread) : roll_back_all(cx, ts);
}

void losers_stop(TxnSystem *ts)
{
    if (ts->losers.thread != NULL) {
        atomic_store(&ts->losers.stop, true);
        atomic_store(&ts->losers.interrupts, INTR_TERMINATE);
        os_thread_join(ts->losers.thread);
        ts->losers.thread = NULL;
    }
}

void losers_free(TxnSystem *ts)
{
    for (size_t i = 0; i < ts->losers.all.n; i++) {
        Loser *loser = &ts->losers.all.v[i];
        if (is_running(loser)) {
            txn_abandon(loser->txn);
            txn_free(loser->txn);
        }
        u64map_done(&loser->tables.ids);
    }
    VEC_DONE(&ts->losers.all);
    u64map_done(&ts->losers.late);
}
