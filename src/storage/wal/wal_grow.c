/*
 * storage/wal/wal_grow.c: the first segment of a single server gets its disk blocks as the log grows.
 *
 * The file has its full size from the start, so readers see no difference. Its end is a hole, which disk_bytes does not
 * count (W4): admission promises only what is allocated.
 *
 * W8  No block is written into the hole, and no other segment is prepared while there is one. So zeros never overwrite the
 *     log, and w->file is the first segment for whoever holds prepare_mutex and sees a hole.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/wal/wal.h"

enum { STEP_BYTES = 512 << 10, WHOLE_BYTES_MAX = 1 << 20 };

bool wal_segment_grows(const Wal *w, uint64_t number)
{
    return w->starts_small && number == 1 && w->files.segment_bytes > WHOLE_BYTES_MAX;
}

/*
 * Either call provides the blocks. The zeros make later syncs quicker (fill_segment), and succeed where a full file system
 * refuses to allocate blocks that the file has already. Nothing is synced: the next start allocates again.
 */
static Status allocate_or_write(Wal *w, uint64_t at, uint64_t bytes, Error *err)
{
    if (vfs_is_temporary(w->files.vfs)) {
        return file_allocate(w->file, at, bytes, err);
    }
    const bool is_allocated = file_allocate(w->file, at, bytes, NULL) == ST_OK;
    const Status st = file_write(w->file, w->zeros, bytes, at, err);
    if (st == ST_OK || st == ST_DISK_FULL || !is_allocated) {
        return st;
    }
    err_clear(err); /* If the disk stays broken, the flusher stops the engine. */
    return ST_OK;
}

/* A step that meets a full disk keeps nothing: the audit log gives its reserve back in smaller steps, for its own use. */
static Status provide(Wal *w, uint64_t at, uint64_t bytes, Error *err)
{
    const Status st = allocate_or_write(w, at, bytes, err);
    if (st == ST_DISK_FULL) {
        (void)!file_punch(w->file, at, bytes, NULL);
    }
    return st;
}

Status wal_grow_locked(Ctx *cx, Wal *w, uint64_t end)
{
    for (uint64_t at = wal_allocated_end(w); at < end && at < w->files.segment_bytes; at = wal_allocated_end(w)) {
        const uint64_t step = STEP_BYTES - at % STEP_BYTES, left = w->files.segment_bytes - at;
        const uint64_t bytes = MIN(step, left);
        ASSERT(atomic_load(&w->newest_segment) == 1 && bytes <= wal_zeros_bytes(w));
        TRY(provide(w, at, bytes, cx->err));
        /* In this order: the flusher takes from disk_bytes what it writes. */
        atomic_fetch_add(&w->disk_bytes, bytes);
        atomic_fetch_sub(&w->hole_bytes, bytes);
    }
    return ST_OK;
}

Status wal_grow(Ctx *cx, Wal *w, uint64_t end)
{
    if (!wal_has_hole(w) || end <= wal_allocated_end(w)) {
        return ST_OK;
    }
    mutex_lock(&w->prepare_mutex);
    const Status st = wal_grow_locked(cx, w, end);
    mutex_unlock(&w->prepare_mutex);
    return st;
}

void wal_assume_hole(Wal *w)
{
    const uint64_t rest = w->files.segment_bytes - w->file_pos;
    if (!wal_segment_grows(w, atomic_load(&w->segment)) || rest == 0) {
        return;
    }
    if (atomic_load(&w->newest_segment) == 1) {
        atomic_store(&w->hole_bytes, rest);
        atomic_fetch_sub(&w->disk_bytes, rest);
    } else { /* It has been whole (W8), but a crash or a copy may have lost blocks. A full disk must not fail the start. */
        (void)!file_allocate(w->file, w->file_pos, rest, NULL);
    }
}

Status wal_prepare_ahead(Ctx *cx, Wal *w)
{
    enum { SEGMENTS_AHEAD = 2 };
    /* In this order: growth in between makes the used part look smaller. */
    const uint64_t allocated = wal_allocated_end(w);
    const uint64_t free_bytes = atomic_load(&w->disk_bytes);
    const uint64_t used = allocated > free_bytes ? allocated - free_bytes : 0;
    const bool is_small = atomic_load(&w->segment) == 1 && used < w->files.segment_bytes / 3 * 2;
    return is_small ? wal_grow(cx, w, used + wal_disk_needed(w, w->files.segment_bytes / 8))
                    : wal_prepare_segments(cx, w, SEGMENTS_AHEAD);
}
