/*
 * txn/give_up.c: rollbacks in the background (see give_up.h).
 *
 * Key idea: the transaction leaves its session as at PREPARE, and stays an ordinary running writer until a thread has undone it. So
 * snapshots, checkpoints, recovery and followers know nothing of this. When all threads are busy, a session rolls back for itself.
 *
 * A1  No object is freed while such a rollback runs: a temporary table is dropped without waiting for locks. After a crash or a
 *     failover losers take the place of such rollbacks, so they count too.
 */
#include "txn/give_up.h"

#include "base/try.h"
#include "txn/txn_int.h"

enum { LOOK_US = 2000 };

bool is_given_up(TxnSystem *ts, TxnId id)
{
    for (unsigned i = 0; i < UNDOERS_MAX; i++) {
        if (atomic_load(&ts->undoers[i].id) == id.v) {
            return true;
        }
    }
    return is_loser(ts, id);
}

bool undoers_are_busy(TxnSystem *ts)
{
    for (unsigned i = 0; i < UNDOERS_MAX; i++) {
        if (atomic_load(&ts->undoers[i].is_busy)) {
            return true;
        }
    }
    return txn_has_losers(ts);
}

Status undoers_wait(Ctx *cx, TxnSystem *ts)
{
    for (Undoer *u = ts->undoers; u < ts->undoers + UNDOERS_MAX; u++) {
        const uint64_t id = atomic_load(&u->id);
        while (atomic_load(&u->is_busy) && atomic_load(&u->id) == id) {
            TRY(ctx_poll(cx));
            os_sleep_us(LOOK_US);
        }
    }
    return ST_OK;
}

void undoers_stop(TxnSystem *ts, bool finish)
{
    atomic_store(&ts->undoers_stop, !finish);
    for (Undoer *u = ts->undoers; u < ts->undoers + UNDOERS_MAX; u++) {
        if (u->thread != NULL) {
            os_thread_join(u->thread);
            u->thread = NULL;
        }
    }
}

static void undoer_main(void *arg)
{
    Undoer *u = arg;
    TxnSystem *ts = u->txn->ts;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, ts->budget, NULL);
    if (abort_unless_stopped(&cx, u->txn, &ts->undoers_stop)) {
        u->txn = NULL;
        atomic_store(&u->is_busy, false);
    }
}

/* NULL: all are at work. */
static Undoer *claim_undoer(TxnSystem *ts)
{
    for (Undoer *u = ts->undoers; u < ts->undoers + UNDOERS_MAX; u++) {
        if (atomic_exchange(&u->is_claimed, true)) {
            continue;
        }
        if (!atomic_load(&u->is_busy)) {
            return u;
        }
        atomic_store(&u->is_claimed, false);
    }
    return NULL;
}

static void note_lock(void *arg, const LockTag *tag, LockMode mode)
{
    *(bool *)arg |= mode > LOCK_ROW_EXCLUSIVE || tag->kind == LOCK_KIND_ADVISORY;
}

/* A client expects the locks that it asked for to be free when ROLLBACK has answered. */
static bool may_go_on_alone(Txn *t)
{
    bool has_other_locks = false;
    if (t->id.v == 0 || t->undo_bytes < t->ts->give_up_bytes || !t->ts->config.background || t->state != TXN_ACTIVE ||
        t->prepared != NULL || t->is_shared || t->notes.n > 0) {
        return false;
    }
    lock_each_held(&t->locks, note_lock, &has_other_locks);
    return !has_other_locks;
}

/* False: *io_txn is still the caller's. */
static bool hand_over(Ctx *quiet, Undoer *u, Txn **io_txn)
{
    TxnSystem *ts = (*io_txn)->ts;
    if (u->thread != NULL) {
        os_thread_join(u->thread);
        u->thread = NULL;
    }
    if (txn_detach(quiet, io_txn) != ST_OK) {
        return false;
    }
    u->txn = *io_txn;
    outcome_note_abort(ts, u->txn->id);
    atomic_store(&u->id, u->txn->id.v);
    atomic_store(&u->is_busy, true);
    if (os_thread_start("rollback", undoer_main, u, quiet->err, &u->thread) != ST_OK) {
        u->thread = NULL;
        u->txn = NULL;
        atomic_store(&u->is_busy, false);
        return false;
    }
    return true;
}

Status txn_give_up(Ctx *cx, Txn *t)
{
    Undoer *u = may_go_on_alone(t) ? claim_undoer(t->ts) : NULL;
    if (u == NULL) {
        return txn_abort(cx, t);
    }
    Error err; /* a failure only means that the session does the work */
    Ctx quiet;
    err_clear(&err);
    ctx_init(&quiet, &err, cx->budget, NULL);
    const bool is_gone = hand_over(&quiet, u, &t);
    atomic_store(&u->is_claimed, false);
    return is_gone ? ST_OK : txn_abort(cx, t);
}
