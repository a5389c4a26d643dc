/*
 * txn/snapshot.c: the timestamps that a transaction reads at, and what its slot tells purge of them.
 *
 * Key idea: the slot names one snapshot exactly, which lets purge prune what lies above it. All further ones (of the catalogs, of a row
 * looked at again, of statements beside a cursor) are covered by a floor, which is there only while they are in use.
 *
 * T2  Purge knows of every timestamp that is in use or about to be. The owner stores the floor and then reads `published`; purge reads
 *     `published` and then the slots. So purge either sees the floor, or has stopped at a timestamp that is not above the new snapshot.
 */
#include "txn/snapshot.h"

#include "base/testing/planted.h"
#include "txn/distributed.h"
#include "txn/foreign_key.h"
#include "txn/replay/replay_int.h"
#include "txn/serial/read_set.h"

/* Txn.floor_uses */
enum { FLOOR_STATEMENT = 1, FLOOR_FRESH = 2, FLOOR_VIEWS = 4, FLOOR_SHARED = 8 };

/* ---- the slot ---- */

static SnapshotSlot *slot_of(const Txn *t)
{
    return &t->ts->slots[t->slot];
}

static uint64_t take_above_floor(Txn *t, uint8_t use)
{
    if (t->floor_uses == 0) {
        const uint64_t floor = atomic_load_explicit(&t->ts->published, memory_order_acquire);
        SYNC_POINT("snapshot.before_floor");
        atomic_store_explicit(&slot_of(t)->floor, floor, memory_order_seq_cst); /* seq_cst, with the load below: T2 */
    }
    t->floor_uses |= use;
    return atomic_load_explicit(&t->ts->published, memory_order_seq_cst);
}

static void leave_floor(Txn *t, uint8_t use)
{
    t->floor_uses &= (uint8_t)~use;
    if (t->floor_uses == 0) {
        /* Release: after the reads above it, and after the snapshot that takes its place. */
        atomic_store_explicit(&slot_of(t)->floor, 0, memory_order_release);
    }
}

static void leave_fresh(Txn *t)
{
    atomic_store_explicit(&slot_of(t)->fresh, 0, memory_order_release); /* release: after its reads */
}

void snapshot_hold(Txn *t, uint64_t snapshot)
{
    SnapshotSlot *slot = slot_of(t);
    t->snapshot = snapshot;
    SYNC_POINT("snapshot.before_hold");
    /* Relaxed: published by the store of `ts`. That is a release also for the reads by the snapshot before. */
    atomic_store_explicit(&slot->next_txn, atomic_load_explicit(&t->ts->next_txn, memory_order_relaxed),
                          memory_order_relaxed);
    atomic_store_explicit(&slot->validates, t->reads != NULL, memory_order_relaxed);
    atomic_store_explicit(&slot->ts, snapshot, memory_order_release);
}

TxnId txn_id_or_next(Txn *t)
{
    if (t->id.v != 0) {
        return t->id;
    }
    /* With kept views the slot tells of an older snapshot. Relaxed: the number orders nothing. */
    const bool in_slot = t->snapshot != 0 && t->kept_views == 0;
    return (TxnId){atomic_load_explicit(in_slot ? &slot_of(t)->next_txn : &t->ts->next_txn, memory_order_relaxed)};
}

uint64_t snapshot_now(Txn *t)
{
    return take_above_floor(t, FLOOR_STATEMENT);
}

void snapshot_take(Txn *t)
{
    t->snapshot = snapshot_now(t);
    if (t->kept_views == 0) {
        snapshot_hold(t, t->snapshot);
        leave_floor(t, FLOOR_STATEMENT);
    }
}

static void snapshot_drop(Txn *t)
{
    t->snapshot = 0;
    leave_floor(t, FLOOR_STATEMENT);
    if (t->kept_views == 0) {
        atomic_store_explicit(&slot_of(t)->ts, 0, memory_order_release); /* release: after its reads */
    }
}

void snapshots_end(Txn *t)
{
    if (UNLIKELY(t->exports != NULL)) {
        snapshot_exports_end(t); /* first: the slot keeps for importers what they validate against */
    }
    t->kept_views = t->shared_floors = t->floor_uses = 0;
    leave_fresh(t);
    snapshot_drop(t);
}

static Status conflicts_with_replay(Ctx *cx)
{
    Status st = err_set(cx->err, ST_SERIALIZATION_FAILURE, "canceling statement due to conflict with recovery");
    err_detail(cx->err, "User query might have needed to see row versions that must be removed.");
    err_hint(cx->err, "Retry the transaction, or raise max_standby_streaming_delay.");
    return st;
}

Status snapshot_too_old(Ctx *cx, const TxnSystem *ts, uint64_t snapshot)
{
    if (ts->replayer != NULL && snapshot < atomic_load(&ts->replayer->cancelled_below)) {
        return conflicts_with_replay(cx);
    }
    Status st = err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "snapshot too old");
    err_detail(cx->err, "The row versions that were kept for it took too much room and have been removed.");
    err_hint(cx->err, "Retry the transaction, or raise undo_file_limit and memory_limit.");
    return st;
}

Status txn_snapshot_check(Ctx *cx, const Txn *t)
{
    return snapshot_valid(cx, t->ts, t->snapshot);
}

/* ---- statements and views ---- */

void txn_statement(Txn *t)
{
    if (UNLIKELY(t->reads != NULL)) {
        readers_begin_statement(t);
    }
    if (t->snapshot == 0 || t->isolation == TXN_READ_COMMITTED) {
        snapshot_take(t);
        t->first_snapshot = t->snapshot;
    }
    txn_next_command(t);
}

void txn_expression(Txn *t, uint64_t *io_written)
{
    const bool sees_all = t->last == *io_written && t->command == t->last_command && t->command != 0;
    txn_statement(t);
    if (sees_all) {
        t->command = --t->last_command;
    }
    *io_written = t->last;
}

Status txn_check_commands(Ctx *cx, const Txn *t)
{
    enum { RESERVE = 1 << 28 }; /* for the checks and catalog changes of the statement that begins */
    return t->last_command < UINT32_MAX - RESERVE
               ? ST_OK
               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "cannot have more than %u commands in a transaction",
                         UINT32_MAX - RESERVE);
}

void txn_statement_end(Txn *t)
{
    if (t->isolation == TXN_READ_COMMITTED) {
        snapshot_drop(t);
    } else if (t->kept_views == 0) {
        leave_floor(t, FLOOR_STATEMENT);
    }
}

void txn_next_command(Txn *t)
{
    t->command = ++t->last_command;
}

TxnFresh txn_fresh_begin(Txn *t)
{
    TxnFresh saved = {.snapshot = t->snapshot, .command = t->command, .last_command = t->last_command, .last = t->last};
    saved.crosscheck = t->crosscheck;
    t->crosscheck = 0;
    if (t->fresh_depth == 0) {
        atomic_store(&slot_of(t)->fresh, atomic_load(&t->ts->published)); /* before the snapshot is taken: T2 */
    }
    if (t->snapshot == 0) {
        snapshot_take(t);
    } else {
        t->snapshot = take_above_floor(t, FLOOR_FRESH);
    }
    t->fresh_depth++;
    txn_next_command(t);
    return saved;
}

TxnFresh txn_fresh_begin_with(Txn *t, TxnNewerRows newer)
{
    TxnFresh saved = txn_fresh_begin(t);
    t->waiting_depth = t->fresh_depth;
    if (t->isolation != TXN_READ_COMMITTED && saved.snapshot != 0) {
        t->snapshot = newer == TXN_NEWER_HIDDEN ? saved.snapshot : t->snapshot;
        t->crosscheck = newer == TXN_NEWER_REFUSED ? saved.snapshot : 0;
    }
    return saved;
}

void txn_fresh_end(Txn *t, TxnFresh saved)
{
    t->crosscheck = saved.crosscheck;
    t->snapshot = saved.snapshot;
    t->command = saved.command; /* the statement underway is not to see its own changes */
    if (t->last == saved.last) {
        t->last_command = saved.last_command; /* nothing was written: the numbers are free again */
    }
    if (--t->fresh_depth == 0) {
        leave_floor(t, FLOOR_FRESH);
        leave_fresh(t);
    }
    t->waiting_depth = t->waiting_depth < t->fresh_depth ? t->waiting_depth : t->fresh_depth;
    if (saved.snapshot == 0) {
        snapshot_drop(t);
    }
}

TxnView txn_view_keep(Txn *t)
{
    ASSERT(t->snapshot != 0);
    t->kept_views++;
    if (t->snapshot != atomic_load_explicit(&slot_of(t)->ts, memory_order_relaxed)) { /* relaxed: its own */
        ASSERT(t->floor_uses != 0);
        t->floor_uses |= FLOOR_VIEWS;
    }
    return (TxnView){t->snapshot, t->command};
}

TxnView txn_view_swap(Txn *t, TxnView v)
{
    TxnView before = {t->snapshot, t->command};
    t->snapshot = v.snapshot;
    t->command = v.command;
    return before;
}

void txn_view_drop(Txn *t)
{
    ASSERT(t->kept_views > 0);
    if (--t->kept_views == 0) {
        leave_floor(t, FLOOR_VIEWS);
    }
    if (t->snapshot == 0) {
        snapshot_drop(t);
    }
}

TxnNested txn_nested_begin(Txn *t, bool keeps_snapshot)
{
    const TxnNested outer = {txn_view_keep(t), t->crosscheck};
    if (t->floor_uses != 0) { /* the outer statement may be looking at a newer version of a row */
        t->floor_uses |= FLOOR_VIEWS;
    }
    t->crosscheck = 0;
    if (!keeps_snapshot && t->isolation != TXN_READ_COMMITTED && t->first_snapshot != 0) {
        t->snapshot = t->first_snapshot; /* the outer statement may be the action of a foreign key */
    }
    return outer;
}

void txn_nested_end(Txn *t, TxnNested outer)
{
    const bool had_floor = (t->floor_uses & FLOOR_VIEWS) != 0;
    t->snapshot = outer.view.snapshot;
    t->command = outer.view.command;
    t->crosscheck = outer.crosscheck;
    t->floor_uses |= had_floor ? FLOOR_STATEMENT : 0; /* the nested statements have given it up */
    txn_view_drop(t);
}

/* ---- snapshots that several groups share ---- */

Ts txn_hold_floor(Txn *t)
{
    t->shared_floors++;
    return (Ts){take_above_floor(t, FLOOR_SHARED)};
}

void txn_release_floor(Txn *t)
{
    if (t->shared_floors > 0 && --t->shared_floors == 0) {
        leave_floor(t, FLOOR_SHARED);
    }
}

/* Relaxed, both: its own. */
static bool is_kept_from_purge(const Txn *t, uint64_t snapshot)
{
    const SnapshotSlot *slot = slot_of(t);
    return (t->floor_uses != 0 && snapshot >= atomic_load_explicit(&slot->floor, memory_order_relaxed)) ||
           (snapshot != 0 && snapshot == atomic_load_explicit(&slot->ts, memory_order_relaxed));
}

Status txn_read_at(Ctx *cx, Txn *t, Ts snapshot)
{
    Lsn gate = LSN_NONE;
    ASSERT(t->snapshot != 0);
    if (!is_kept_from_purge(t, snapshot.v)) {
        return snapshot_too_old(cx, t->ts, snapshot.v);
    }
    TRY(PLANTED("no_raise_for_reads") ? ST_OK : txn_reach(cx, t->ts, snapshot, &gate));
    txn_raise_gate(t, gate);
    t->snapshot = snapshot.v;
    if (t->fresh_depth == 0) {
        t->first_snapshot = snapshot.v;
    }
    if (t->kept_views == 0 && t->fresh_depth == 0) {
        snapshot_hold(t, snapshot.v);
    } else if (t->floor_uses != 0) {
        t->floor_uses |= FLOOR_STATEMENT;
    }
    return ST_OK;
}

void txn_read_in_log_order(Txn *t)
{
    t->in_log_order = true;
}

uint32_t txn_last_command(const Txn *t)
{
    return t->last_command;
}

void txn_raise_command(Txn *t, uint32_t command)
{
    t->last_command = command > t->last_command ? command : t->last_command;
}
