/*
 * txn/horizon.c: which snapshots purge has to serve, and cancelling the oldest when that costs too much.
 *
 * Key idea: a snapshot is cancelled without its owner's help, who may be idle or waiting. `oldest_valid` is raised first, and purge ignores
 * the snapshots below it only after every reader has left the epoch.
 *
 * O1  A snapshot that passes snapshot_valid inside an epoch finds all its versions until it leaves that epoch.
 */
#include <stdlib.h>

#include "txn/purge/purge.h"
#include "txn/replay/replay_int.h"
#include "txn/undo/versions_spill.h"

enum {
    TS_PER_US = 4096,
    ENTRY_BYTES_MAX = 192 /* what one changed or locked row can add to the version tables */
};

/* ---- the census ---- */

typedef struct Counting {
    Census *census;
    uint64_t revoked;   /* snapshots below are cancelled */
    uint64_t pruned_to; /* below it there are only the snapshots that an earlier census has listed */
    uint64_t age;
    bool failed;
} Counting;

static void count_timestamp(Census *c, uint64_t ts)
{
    if (ts < c->horizon) {
        c->second = c->horizon;
        c->horizon = ts;
    } else if (ts > c->horizon && ts < c->second) {
        c->second = ts;
    }
}

/* A floor may be stored long after it was read; the snapshot that follows it is a later one (T2). */
static void count_floor(Counting *n, uint64_t floor)
{
    floor = floor > n->revoked ? floor : n->revoked;
    floor = floor > n->pruned_to ? floor : n->pruned_to;
    count_timestamp(n->census, floor);
    n->census->young = floor < n->census->young ? floor : n->census->young;
}

static void count_unlocked(Census *c, uint64_t ts)
{
    c->unlocked = ts != 0 && ts < c->unlocked ? ts : c->unlocked;
}

/* One that `validates` needs every change since, not only the versions that it sees. */
static void count_snapshot(Counting *n, uint64_t ts, bool validates)
{
    if (ts < n->revoked) {
        return;
    }
    if (validates) { /* its reads name objects by their addresses, which must not be used again */
        count_unlocked(n->census, ts);
    }
    if (ts >= n->pruned_to && (validates || ts + n->age >= n->census->published)) {
        count_floor(n, ts);
    } else {
        count_timestamp(n->census, ts);
        n->failed |= !VEC_PUSH(&n->census->old, ts);
    }
}

static void count_all_locked(TxnSystem *ts, Counting *n)
{
    const uint32_t top = atomic_load_explicit(&ts->slots_top, memory_order_seq_cst);
    for (const SnapshotSlot *slot = ts->slots; slot < ts->slots + top; slot++) {
        /* In this order: the owner clears the floor after it has stored the other two (T2). */
        uint64_t floor = atomic_load_explicit(&slot->floor, memory_order_seq_cst);
        SYNC_POINT("census.slot");
        uint64_t snapshot = atomic_load_explicit(&slot->ts, memory_order_seq_cst);
        count_unlocked(n->census, atomic_load(&slot->fresh));
        if (floor != 0) {
            count_floor(n, floor);
        }
        if (snapshot != 0) {
            count_snapshot(n, snapshot, atomic_load_explicit(&slot->validates, memory_order_seq_cst));
        }
    }
    size_t cursor = 0;
    uint64_t key, exported;
    while (u64map_next(&ts->exports, &cursor, &key, &exported)) {
        count_snapshot(n, ((const SnapshotExport *)(uintptr_t)exported)->snapshot, false);
    }
}

/*
 * Unlike a snapshot of the leader's, the followers' floor can move into an interval that is pruned, whose kept versions would then outlive a
 * table that was dropped within it (P1 of prune.c). So the last floor that was outside stands for it, and pruning pauses to let it get out.
 */
static void count_followers(TxnSystem *ts, Counting *n)
{
    const uint64_t now = n->census->published, reported = follower_floor(ts);
    const uint64_t floor = reported < now ? reported : now;
    if (floor == 0 || floor < n->revoked || floor >= n->pruned_to) {
        atomic_store(&ts->replayer->counted_floor, floor);
    }
    const uint64_t counted = atomic_load(&ts->replayer->counted_floor);
    if (counted != 0 && counted < now) {
        count_snapshot(n, counted, false);
        count_unlocked(n->census, counted < n->revoked ? 0 : counted);
    }
    if (floor > counted) {
        count_floor(n, floor);
    }
}

static int compare_timestamps(const void *a, const void *b)
{
    return (load_u64(a) > load_u64(b)) - (load_u64(a) < load_u64(b));
}

void census_take(TxnSystem *ts, Census *out)
{
    const uint64_t now = atomic_load_explicit(&ts->published, memory_order_seq_cst); /* before the slots (T2) */
    Counting n = {.census = out,
                  .revoked = atomic_load_explicit(&ts->cancelling.revoked, memory_order_acquire), /* acquire: O1 */
                  .pruned_to = atomic_load_explicit(&ts->pruned_to, memory_order_relaxed), /* relaxed: purge's own */
                  .age = (uint64_t)ts->config.old_snapshot_us * TS_PER_US};
    *out = (Census){.published = now, .horizon = now, .second = now, .young = now, .old = {.budget = ts->budget}};
    out->unlocked = now;
    mutex_lock(&ts->export_mutex); /* a snapshot is not to slip from one holder to another unseen */
    count_all_locked(ts, &n);
    mutex_unlock(&ts->export_mutex);
    if (ts->replayer != NULL && !txn_is_follower(ts)) {
        count_followers(ts, &n);
    }
    if (n.failed) {
        out->young = out->horizon;
    } else if (out->old.n > 1) {
        qsort(out->old.v, out->old.n, sizeof *out->old.v, compare_timestamps);
    }
}

/* ---- the limits ---- */

static uint64_t files_used(TxnSystem *ts)
{
    return undo_file_used(&ts->undo) + versions_file_used(ts);
}

/* What running writers need does not count: no snapshot is to blame for it. */
static bool keeps_too_much(TxnSystem *ts)
{
    uint64_t file_limit = ts->config.undo_file_bytes;
    uint64_t memory_limit = ts->config.version_table_bytes;
    for (const UndoLane *lane = purge_lanes(ts); lane != NULL; lane = lane->next_all) {
        /* Relaxed, both: estimates. */
        uint64_t entry_bytes = atomic_load_explicit(&lane->running_rows, memory_order_relaxed) * ENTRY_BYTES_MAX;
        file_limit += atomic_load_explicit(&lane->running_bytes, memory_order_relaxed) + entry_bytes;
        memory_limit += entry_bytes;
    }
    return files_used(ts) > file_limit || budget_used(&ts->versions_budget) > memory_limit;
}

/* On a follower both purge and replay cancel snapshots. */
static void raise_to(_Atomic uint64_t *value, uint64_t least)
{
    uint64_t now = atomic_load(value);
    while (now < least && !atomic_compare_exchange_weak(value, &now, least)) {
    }
}

void horizon_invalidate(TxnSystem *ts, uint64_t oldest)
{
    raise_to(&ts->oldest_valid, oldest); /* seq_cst: whoever enters a later epoch sees it (O1) */
}

void horizon_revoke(TxnSystem *ts, uint64_t oldest)
{
    raise_to(&ts->cancelling.revoked, oldest); /* purge takes away what the readers have read only after this */
}

static void readers_have_left(void *arg, EpochNode *node)
{
    TxnSystem *ts = arg;
    (void)node;
    horizon_revoke(ts, atomic_load(&ts->cancelling.awaited));
    atomic_store(&ts->cancelling.awaited, 0);
}

/* One of those who hold a snapshot below `oldest`; 0: it is only exported, or a follower's. */
static int32_t holder_below(TxnSystem *ts, uint64_t oldest)
{
    int32_t pid = 0;
    mutex_lock(&ts->mutex);
    /* Relaxed, all: shown, no more. */
    const uint64_t valid = atomic_load_explicit(&ts->oldest_valid, memory_order_relaxed);
    for (uint32_t i = atomic_load_explicit(&ts->slots_top, memory_order_relaxed); i-- > 0;) {
        const uint64_t snapshot = atomic_load_explicit(&ts->slots[i].ts, memory_order_relaxed);
        pid = snapshot != 0 && snapshot >= valid && snapshot < oldest ? ts->slots[i].pid : pid;
    }
    mutex_unlock(&ts->mutex);
    return pid;
}

static void cancel_below(TxnSystem *ts, uint64_t oldest)
{
    log_line(
        ts->log, LOG_WARNING,
        "cancelling the snapshot of process %d: old row versions take %llu MB of the undo file and %zu MB of memory",
        holder_below(ts, oldest), (unsigned long long)(files_used(ts) >> 20), budget_used(&ts->versions_budget) >> 20);
    atomic_store(&ts->cancelling.awaited, oldest);
    horizon_invalidate(ts, oldest);
    epoch_retire(ts->epoch, &ts->cancelling.grace, readers_have_left, ts);
}

void horizon_enforce_limits(TxnSystem *ts, const Census *census, bool disk_full)
{
    Cancelling *c = &ts->cancelling;
    if (census->horizon == census->published || !(disk_full || keeps_too_much(ts))) {
        c->published_then = 0;
        return;
    }
    /* Every snapshot is older than a large commit for a moment. Only one that stays is cancelled. */
    if (census->horizon >= c->published_then) {
        c->published_then = census->published;
        c->since_us = os_monotonic_us();
        return;
    }
    /* One at a time, and not before a pass has shown what the last one has freed. */
    const uint64_t valid = atomic_load(&ts->oldest_valid);
    if (os_monotonic_us() - c->since_us >= ts->config.old_snapshot_us && census->horizon >= valid &&
        atomic_load(&c->awaited) == 0) {
        cancel_below(ts, census->second);
    }
}
