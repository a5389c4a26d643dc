/*
 * storage/wal/wal_trim.c: how many spare segments the log keeps, and removing the others.
 *
 * A spare segment is allocated and not started yet. Admission adds spare segments to cover the reserve for rollbacks. When the
 * transactions that needed them have ended, the page writer removes those that the next checkpoint cycle will not use.
 *
 * A cycle is not expected to use more segments than the log has used recently, which is in the present *period* and the one
 * before. A period is as long as the time between timed checkpoints. So the segments of a burst go after one to two periods.
 *
 * W7  Trimming never takes disk space that an admitted operation or a rollback was promised (O3), nor a segment that the flusher
 *     has started. It removes the highest number first and durably, so a crash leaves no gap in the numbers.
 */
#include "base/try.h"
#include "storage/wal/wal.h"

/*
 * Padding of blocks, the switch of segments and checkpoints cost space that no operation reserves: a quarter segment and some
 * blocks are kept for them. A small log needs as much: each open transaction may end in a flush of its own.
 */
uint64_t wal_disk_needed(const Wal *w, uint64_t bytes)
{
    return bytes + bytes / 8 + w->files.segment_bytes / 4 + UINT64_C(16) * WAL_BLOCK_ALIGN;
}

static uint64_t usable_bytes(const Wal *w)
{
    return w->files.segment_bytes - WAL_SEGMENT_HEADER_BYTES;
}

static uint64_t spare_count(const Wal *w)
{
    /* In this order: the flusher starts only segments that exist. */
    uint64_t current = atomic_load_explicit(&w->segment, memory_order_acquire);
    return atomic_load_explicit(&w->newest_segment, memory_order_acquire) - current;
}

/* The log up to the next checkpoint, and the two segments that the page writer prepares ahead. */
static uint64_t spares_of_cycle(const Wal *w)
{
    uint64_t cycle_bytes = atomic_load_explicit(&w->cycle_bytes, memory_order_relaxed); /* a setting */
    const uint64_t most = cycle_bytes / w->files.segment_bytes;
    const uint64_t current = atomic_load(&w->segment), since = atomic_load(&w->recent_segment);
    const uint64_t recent = current > since ? current - since : 0; /* a node's log can be cut back */
    return (since == 0 || most < recent ? most : recent) + 2;
}

void wal_note_time(Wal *w)
{
    const int64_t period_us = atomic_load_explicit(&w->period_us, memory_order_relaxed); /* a setting */
    const int64_t now_us = os_monotonic_us();
    if (w->period_segment == 0 || (period_us > 0 && now_us - w->period_began_us >= period_us)) {
        atomic_store(&w->recent_segment, w->period_segment);
        w->period_segment = atomic_load(&w->segment);
        w->period_began_us = now_us;
    }
}

/*
 * Does the free space of the log cover all promises with `bytes` to spare? An admission adds to one of the two counters and then
 * reads disk_bytes. They are read here by read-modify-write, so either this function sees the admission, or the admission sees what
 * the caller has taken from disk_bytes. What an admission takes from a lease is in the counters already.
 */
static bool promises_leave(Wal *w, uint64_t bytes)
{
    wal_recall_leases(w);
    uint64_t written = atomic_load_explicit(&w->written, memory_order_acquire);
    uint64_t promised = atomic_fetch_add_explicit(&w->undo_reserved, 0, memory_order_acq_rel);
    promised += atomic_fetch_add_explicit(&w->admitted, 0, memory_order_acq_rel) - written;
    return wal_disk_needed(w, promised) + bytes <= atomic_load_explicit(&w->disk_bytes, memory_order_acquire);
}

bool wal_wants_spare(Wal *w)
{
    return spare_count(w) < spares_of_cycle(w) || !promises_leave(w, usable_bytes(w));
}

/* Two segments stay beyond the promises, so that a growing transaction does not prepare what was just removed. */
static bool has_surplus(Wal *w)
{
    return spare_count(w) > spares_of_cycle(w) && promises_leave(w, 3 * usable_bytes(w));
}

/* Hides the newest segment from admission and the flusher. The caller holds flush_mutex and prepare_mutex. */
static bool withdraw_newest_locked(Wal *w)
{
    ASSERT(spare_count(w) > 0); /* W7 */
    atomic_fetch_sub_explicit(&w->disk_bytes, usable_bytes(w), memory_order_acq_rel);
    if (!promises_leave(w, 0)) {
        atomic_fetch_add_explicit(&w->disk_bytes, usable_bytes(w), memory_order_acq_rel);
        return false;
    }
    atomic_fetch_sub_explicit(&w->newest_segment, 1, memory_order_acq_rel);
    return true;
}

/* The caller holds prepare_mutex. A file that cannot be removed is a spare segment again. */
static Status remove_withdrawn_locked(Ctx *cx, Wal *w)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(atomic_load_explicit(&w->newest_segment, memory_order_acquire) + 1, path);
    Status st = vfs_unlink(w->files.vfs, path, cx->err);
    if (st != ST_OK && st != ST_FILE_NOT_FOUND) {
        atomic_fetch_add_explicit(&w->disk_bytes, usable_bytes(w), memory_order_acq_rel);
        atomic_fetch_add_explicit(&w->newest_segment, 1, memory_order_acq_rel);
    }
    return st == ST_OK ? vfs_sync_dir(w->files.vfs, "wal", cx->err) : st;
}

/* Commits wait for flush_mutex, so it is held neither while waiting for prepare_mutex nor while the file is removed. */
static Status trim_one(Ctx *cx, Wal *w, bool *out_removed)
{
    mutex_lock(&w->flush_mutex);
    const bool locked = mutex_try_lock(&w->prepare_mutex);
    *out_removed = locked && has_surplus(w) && withdraw_newest_locked(w);
    mutex_unlock(&w->flush_mutex);
    Status st = *out_removed ? remove_withdrawn_locked(cx, w) : ST_OK;
    if (locked) {
        mutex_unlock(&w->prepare_mutex);
    }
    return st;
}

static Status trim(Ctx *cx, Wal *w, uint64_t segments_max)
{
    bool go_on = atomic_load_explicit(&w->trims, memory_order_acquire);
    for (uint64_t i = 0; go_on && i < segments_max && has_surplus(w); i++) {
        TRY(trim_one(cx, w, &go_on));
    }
    return ST_OK;
}

Status wal_trim(Ctx *cx, Wal *w)
{
    enum { SEGMENTS_MAX = 32 }; /* in one call: the page writer has pages to clean too */
    return trim(cx, w, SEGMENTS_MAX);
}

Status wal_trim_for_stop(Ctx *cx, Wal *w)
{
    atomic_store(&w->recent_segment, atomic_load(&w->segment));
    return trim(cx, w, spare_count(w));
}

/* prepare_mutex keeps the recycler from taking the space back first. */
bool wal_trade_spare(Ctx *cx, Wal *w, File *file, uint64_t offset, uint64_t bytes)
{
    mutex_lock(&w->flush_mutex);
    mutex_lock(&w->prepare_mutex);
    const bool has_spare = spare_count(w) > 0 && withdraw_newest_locked(w);
    mutex_unlock(&w->flush_mutex);
    if (has_spare && remove_withdrawn_locked(cx, w) == ST_OK) {
        (void)!file_allocate(file, offset, bytes, cx->err);
    }
    mutex_unlock(&w->prepare_mutex);
    err_clear(cx->err);
    return has_spare;
}
