/*
 * storage/entries/recycler.c: preparing segments ahead of the Raft thread, recycling those that nobody needs, and syncing the
 * mark. The log has a thread of its own for that, because it grows while no store is open.
 *
 * L6  The state file names the new base before a segment goes, and the first entry after the base is readable. So a start
 *     knows where the log begins, and the tail is never cut back to a place whose predecessor is gone.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

enum { MARK_EVERY_US = 1000000, REPEAT_US = 10000000, SEGMENTS_AHEAD = 2 };

void entry_log_keep_from(EntryLog *log, uint64_t index)
{
    mutex_lock(&log->mutex);
    log->replicas_keep = index;
    mutex_unlock(&log->mutex);
}

void entry_log_keep_for_archive(EntryLog *log, Lsn from)
{
    mutex_lock(&log->mutex);
    log->archive_keeps = from;
    mutex_unlock(&log->mutex);
}

void entry_log_set_retention(EntryLog *log, uint64_t bytes)
{
    mutex_lock(&log->mutex);
    log->retention_bytes = bytes;
    mutex_unlock(&log->mutex);
}

/* ---- recycling ---- */

static uint64_t segment_of(const EntryIndex *x, uint64_t index)
{
    return index_slot(x, index > x->base.index ? index : x->base.index + 1)->segment;
}

/* The oldest segment that the store or a replica needs. Some entry after the base is readable. */
static uint64_t oldest_needed_locked(const EntryLog *log)
{
    const EntryIndex *x = &log->index;
    const uint64_t readable = readable_locked(log);
    const uint64_t of_store = index_ending_by(x, lsn_max(log->store_keeps, x->base.end)) + 1;
    const uint64_t for_store = segment_of(x, MIN(of_store, readable));
    if (log->replicas_keep >= readable || log->disk_was_full) {
        return for_store;
    }
    const uint64_t retained = log->retention_bytes / log->wal->files.segment_bytes;
    const uint64_t oldest_retained = log->written.segment > retained ? log->written.segment - retained : 0;
    const uint64_t wanted = segment_of(x, log->replicas_keep);
    const uint64_t for_replicas = MAX(wanted, oldest_retained);
    return MIN(for_replicas, for_store);
}

/* Drops the entries that may go from the index. False if there are none. */
static bool raise_base(EntryLog *log, EntryPosition *out_base, WalPlace *out_place)
{
    EntryIndex *x = &log->index;
    mutex_lock(&log->mutex);
    const bool has_readable = readable_locked(log) > x->base.index;
    const uint64_t base = has_readable ? index_before_segment(x, oldest_needed_locked(log)) : x->base.index;
    const bool rises = base > x->base.index;
    if (rises) {
        index_drop_through(x, base);
        *out_base = x->base;
        *out_place = slot_place(index_slot(x, base + 1));
    }
    mutex_unlock(&log->mutex);
    return rises;
}

static Status recycle_locked(Ctx *cx, EntryLog *log)
{
    EntryState *state = &log->state;
    EntryPosition base;
    WalPlace place;
    Status st = ST_OK;
    if (raise_base(log, &base, &place)) {
        mutex_lock(&log->state_mutex);
        state->base = base;
        state->base_place = place;
        st = entry_log_save_locked(cx, log); /* L6 */
        mutex_unlock(&log->state_mutex);
    }
    TRY(st == ST_OK ? entry_log_state(log, cx->err) : st);
    return wal_recycle_below(cx, log->wal, state->base_place.segment);
}

static Status recycle(Ctx *cx, EntryLog *log)
{
    mutex_lock(&log->recycle_mutex);
    const Status st = recycle_locked(cx, log);
    mutex_unlock(&log->recycle_mutex);
    return st != ST_OK && entry_log_state(log, NULL) != ST_OK ? entry_log_fail(cx, log) : st;
}

Status entry_log_release(Ctx *cx, EntryLog *log, Lsn keep)
{
    mutex_lock(&log->mutex);
    log->store_keeps = keep;
    mutex_unlock(&log->mutex);
    return recycle(cx, log);
}

/* ---- the thread ---- */

/* While no segment can be made, the log that only other replicas need is given up. */
static Status prepare(Ctx *cx, EntryLog *log)
{
    const Status st = wal_prepare_segments(cx, log->wal, SEGMENTS_AHEAD);
    mutex_lock(&log->mutex);
    log->disk_was_full = st == ST_DISK_FULL;
    mutex_unlock(&log->mutex);
    return st;
}

static Status sync_mark_if_due(Ctx *cx, EntryLog *log)
{
    const int64_t now_us = os_monotonic_us();
    if (now_us - log->mark_synced_us < MARK_EVERY_US ||
        !atomic_exchange_explicit(&log->state_file.mark_unsynced, false, memory_order_acquire)) {
        return ST_OK;
    }
    log->mark_synced_us = now_us;
    mutex_lock(&log->state_mutex); /* a sync beside a write of the state could take that write's error */
    const Status st = file_sync(log->state_file.file, cx->err);
    mutex_unlock(&log->state_mutex);
    return st == ST_OK ? ST_OK : entry_log_fail(cx, log);
}

Status entry_log_tick(Ctx *cx, EntryLog *log)
{
    TRY(recycle(cx, log));
    TRY(sync_mark_if_due(cx, log));
    return prepare(cx, log);
}

static void recycler_main(void *arg)
{
    EntryLog *log = arg;
    Error err;
    Ctx cx;
    int64_t quiet_until_us = 0;
    err_clear(&err);
    ctx_init(&cx, &err, log->budget, NULL);
    mutex_lock(&log->mutex);
    while (!log->stop_recycler && !log->failed) {
        const uint64_t segment = log->written.segment;
        mutex_unlock(&log->mutex);
        if (entry_log_tick(&cx, log) != ST_OK && os_monotonic_us() >= quiet_until_us) {
            log_error(log->sink, LOG_WARNING, &err, "preparing or recycling segments of the log");
            quiet_until_us = os_monotonic_us() + REPEAT_US;
        }
        err_clear(&err);
        mutex_lock(&log->mutex);
        if (!log->stop_recycler && log->written.segment == segment) {
            (void)cond_wait_for(&log->recycler_cond, &log->mutex, MARK_EVERY_US); /* a new segment wakes it */
        }
    }
    mutex_unlock(&log->mutex);
}

Status entry_log_start_recycler(Ctx *cx, EntryLog *log)
{
    return os_thread_start("log-recycler", recycler_main, log, cx->err, &log->recycler);
}

void entry_log_stop_recycler(EntryLog *log)
{
    if (log->recycler == NULL) {
        return;
    }
    mutex_lock(&log->mutex);
    log->stop_recycler = true;
    cond_signal(&log->recycler_cond);
    mutex_unlock(&log->mutex);
    os_thread_join(log->recycler);
    log->recycler = NULL;
}
