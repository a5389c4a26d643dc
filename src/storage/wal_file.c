/*
 * storage/wal_file.c: the log on disk: segments and blocks, writing and syncing them.
 *
 * A segment file (wal/<number>.wal) starts with a 4,096-byte header; then come blocks, as wal_format.h describes them.
 * Blocks are never rewritten: bytes once durable are not put at risk by later writes. The payload of all blocks in
 * order is the record stream; a block whose start LSN lies before the end of the one before it cuts the stream back (the
 * tail of a record that a crash left incomplete).
 *
 * W4  Segments from the one with the redo position to newest_segment exist on disk with full size before they are needed;
 *     disk_bytes never counts space that is not allocated. They are prepared ahead of need and beside the flusher: it waits for
 *     prepare_mutex only when the log has outrun the preparation.
 * W5  A segment is started only when all blocks before it are durable.
 * W6  A flush that meets a full disk or a lack of memory before it has written anything of what is left has changed
 *     nothing: it is tried again. Any other failure stops the engine.
 */
#include "base/try.h"
#include "storage/entries/entry_int.h"
#include "storage/wal/wal_segment.h"

enum { FULL_PAUSE_US = 20000, ZEROS_BYTES_MOST = 1 << 20 };

static uint64_t usable(const Wal *w)
{
    return w->files.segment_bytes - WAL_SEGMENT_HEADER_BYTES;
}

/* ---- preparing and recycling ---- */

size_t wal_zeros_bytes(const Wal *w)
{
    return w->files.segment_bytes < ZEROS_BYTES_MOST ? w->files.segment_bytes : ZEROS_BYTES_MOST;
}

/* Other operations may be waiting for the mutex, with answers to give: a full disk is not tried again at once. */
static Status note_full(Wal *w, Status st)
{
    if (st == ST_DISK_FULL && w->has_flusher) {
        w->full_until_us = os_monotonic_us() + FULL_PAUSE_US;
    }
    return st;
}

/*
 * Writes zeros into all of a new segment. Space that is allocated but was never written makes each later write change the file's extents,
 * and each sync of a commit write those too: it takes twice as long. Past the page cache where the log is: else each of its writes would have to
 * drop pages there.
 */
static Status fill_segment(const Wal *w, File *f, Error *err)
{
    Status st = ST_OK;
    for (uint64_t at = 0; st == ST_OK && at < w->files.segment_bytes; at += wal_zeros_bytes(w)) {
        uint64_t left = w->files.segment_bytes - at;
        st = file_write(f, w->zeros, left < wal_zeros_bytes(w) ? left : wal_zeros_bytes(w), at, err);
    }
    return st;
}

static Status allocate_segment(const Wal *w, File *f, Error *err)
{
    TRY(file_allocate(f, 0, w->files.segment_bytes, err));
    return vfs_is_temporary(w->files.vfs) ? ST_OK : fill_segment(w, f, err);
}

/* From now on the flusher may take the segment behind the newest; it is whole and durable. Caller holds prepare_mutex. */
static void segment_is_ready(Wal *w)
{
    atomic_fetch_add_explicit(&w->disk_bytes, usable(w), memory_order_release);
    /* Release: with the space counted, which the flusher takes from. */
    atomic_fetch_add_explicit(&w->newest_segment, 1, memory_order_release);
}

static uint64_t newest_segment(Wal *w)
{
    return atomic_load_explicit(&w->newest_segment, memory_order_acquire);
}

/* Creates segment newest+1 at full size. Caller holds prepare_mutex. */
static Status prepare_one(Ctx *cx, Wal *w)
{
    char path[WAL_PATH_BYTES];
    File *f;
    if (w->full_until_us > 0 && os_monotonic_us() < w->full_until_us) {
        return err_set(cx->err, ST_DISK_FULL, "there is no disk space for another segment of the log");
    }
    w->full_until_us = 0;
    TRY(note_full(w, wal_grow_locked(cx, w, w->files.segment_bytes))); /* W8 */
    wal_segment_path(newest_segment(w) + 1, path);
    Status st = vfs_open(w->files.vfs, path, FILE_CREATE | (w->direct_io ? FILE_DIRECT : 0), cx->err, &f);
    if (st != ST_OK) {
        return st;
    }
    SYNC_POINT("wal.preparing");
    st = wal_segment_grows(w, newest_segment(w) + 1) ? file_truncate(f, w->files.segment_bytes, cx->err)
                                                     : allocate_segment(w, f, cx->err);
    if (st == ST_OK) {
        st = file_sync(f, cx->err);
    }
    file_close(f);
    if (st == ST_OK) {
        st = vfs_sync_dir(w->files.vfs, "wal", cx->err);
    }
    if (st != ST_OK) {
        Error ignored;
        err_clear(&ignored);
        if (vfs_unlink(w->files.vfs, path, &ignored) != ST_OK) {
            log_error(w->log, LOG_WARNING, &ignored, "removing a log segment that could not be prepared");
        }
        return note_full(w, st);
    }
    count_own(&w->segments_added, 1);
    segment_is_ready(w);
    return ST_OK;
}

Status wal_prepare_segments(Ctx *cx, Wal *w, unsigned ahead)
{
    Status st = ST_OK;
    uint64_t wanted = atomic_load_explicit(&w->segment, memory_order_acquire) + ahead;
    if (newest_segment(w) >= wanted) {
        return ST_OK;
    }
    mutex_lock(&w->prepare_mutex);
    while (st == ST_OK && newest_segment(w) < wanted) {
        st = prepare_one(cx, w);
    }
    mutex_unlock(&w->prepare_mutex);
    return st;
}

/* A segment no longer needed becomes the next prepared one, or goes. Caller holds prepare_mutex. */
static Status retire_one(Ctx *cx, Wal *w, uint64_t number)
{
    char from[WAL_PATH_BYTES];
    char to[WAL_PATH_BYTES];
    wal_segment_path(number, from);
    if (number < w->recycle_from || !wal_wants_spare(w)) {
        count_own(&w->segments_removed, 1);
        return vfs_unlink(w->files.vfs, from, cx->err);
    }
    wal_segment_path(newest_segment(w) + 1, to);
    Status st = vfs_rename(w->files.vfs, from, to, cx->err);
    if (st != ST_OK) {
        return st;
    }
    if (vfs_sync_dir(w->files.vfs, "wal", cx->err) != ST_OK) {
        /* It has gone from its old place, but its new name may not last: prepared anew when it is needed. */
        log_error(w->log, LOG_WARNING, cx->err, "recycling a log segment");
        err_clear(cx->err);
        return ST_OK;
    }
    count_own(&w->segments_recycled, 1);
    segment_is_ready(w);
    return ST_OK;
}

/* The oldest segment that holds something from `keep` on. */
static uint64_t oldest_needed(Wal *w, Lsn keep)
{
    size_t n = 0;
    mutex_lock(&w->segment_mutex);
    while (n + 1 < w->live.n && w->live.v[n + 1].first_lsn.v <= keep.v) {
        n++;
    }
    const uint64_t number = w->live.n > 0 ? w->live.v[n].number : 0;
    mutex_unlock(&w->segment_mutex);
    return number;
}

/* How many segments in use have a lower number; *out_first is the number of the first of them. */
static size_t count_below(Wal *w, uint64_t segment, uint64_t *out_first)
{
    mutex_lock(&w->segment_mutex);
    *out_first = w->live.n > 0 ? w->live.v[0].number : segment;
    const size_t n = segment > *out_first ? segment - *out_first : 0;
    ASSERT(n == 0 || (n < w->live.n && w->live.v[n].number == segment)); /* they have no gaps */
    mutex_unlock(&w->segment_mutex);
    return n;
}

Status wal_recycle(Ctx *cx, Wal *w, Lsn keep)
{
    return w->entries != NULL ? entry_log_release(cx, w->entries, keep) : wal_recycle_below(cx, w, oldest_needed(w, keep));
}

/* The files change with prepare_mutex alone: the flusher goes on, and adds to the end of `live`. */
Status wal_recycle_below(Ctx *cx, Wal *w, uint64_t segment)
{
    Status st = ST_OK;
    uint64_t first;
    size_t gone = 0;
    mutex_lock(&w->prepare_mutex);
    size_t n = count_below(w, segment, &first);
    while (st == ST_OK && gone < n) {
        st = retire_one(cx, w, first + gone);
        gone += st == ST_OK;
    }
    mutex_lock(&w->segment_mutex);
    memmove(w->live.v, w->live.v + gone, (w->live.n - gone) * sizeof *w->live.v);
    w->live.n -= gone;
    mutex_unlock(&w->segment_mutex);
    mutex_unlock(&w->prepare_mutex);
    return st;
}

/* ---- writing ---- */

/* What the next segment takes before anything is written: see W6. */
static Status open_next(Ctx *cx, Wal *w, uint64_t number, File **out_file)
{
    char path[WAL_PATH_BYTES];
    if (number == w->being_wiped) { /* wal_wipe_spare holds the mutex until it is done */
        mutex_lock(&w->prepare_mutex);
        mutex_unlock(&w->prepare_mutex);
    }
    TRY(wal_prepare_segments(cx, w, 1));
    mutex_lock(&w->segment_mutex);
    bool room = VEC_RESERVE(&w->live, 1);
    mutex_unlock(&w->segment_mutex);
    if (!room) {
        return ctx_nomem(cx, sizeof(WalLive));
    }
    wal_segment_path(number, path);
    return vfs_open(w->files.vfs, path, w->direct_io ? FILE_DIRECT : 0, cx->err, out_file);
}

/* The sync is for W5, and ST_RETRY for W6. */
Status wal_next_segment_locked(Ctx *cx, Wal *w, uint64_t first_lsn)
{
    uint64_t number = atomic_load_explicit(&w->segment, memory_order_relaxed) + 1;
    File *f = NULL;
    Status st = w->file != NULL ? file_sync(w->file, cx->err) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    st = open_next(cx, w, number, &f);
    if (st == ST_DISK_FULL || st == ST_OUT_OF_MEMORY) {
        return ST_RETRY;
    }
    if (st == ST_OK) {
        wal_segment_header(&w->files, number, first_lsn, w->chain, w->block);
        st = file_write(f, w->block, WAL_SEGMENT_HEADER_BYTES, 0, cx->err);
    }
    if (st != ST_OK) {
        file_close(f);
        return st;
    }
    mutex_lock(&w->segment_mutex);
    bool pushed = VEC_PUSH(&w->live, ((WalLive){number, {first_lsn}}));
    mutex_unlock(&w->segment_mutex);
    ASSERT(pushed); /* open_next made room, and only we push */
    file_close(w->file);
    w->file = f;
    /* What was left unused at the end of the old segment no longer counts. */
    atomic_fetch_sub_explicit(&w->disk_bytes, w->files.segment_bytes - w->file_pos, memory_order_acq_rel);
    w->file_pos = WAL_SEGMENT_HEADER_BYTES;
    atomic_store_explicit(&w->segment, number, memory_order_release);
    return ST_OK;
}

/* Blocks in Wal.block that follow file_pos. */
typedef struct BlockRun {
    uint64_t bytes, end_lsn, chain;
} BlockRun;

/* Adds a block of at most what fits the segment. */
static void add_block(Wal *w, BlockRun *run, uint64_t end)
{
    const uint64_t room = w->files.segment_bytes - w->file_pos - run->bytes;
    const uint32_t key_id = w->keyring != NULL ? keyring_current(w->keyring) : 0;
    WalBlockHeader *h = (WalBlockHeader *)(void *)(w->block + run->bytes);
    *h = (WalBlockHeader){.magic = key_id != 0 ? WAL_SEALED_MAGIC : WAL_BLOCK_MAGIC,
                          .start_lsn = run->end_lsn,
                          .chain = run->chain,
                          .incarnation = w->incarnation};
    const uint64_t max = (room < WAL_BLOCK_MAX ? room : WAL_BLOCK_MAX) - wal_block_head_bytes(h);
    const uint32_t payload = h->payload_bytes = (uint32_t)(end - run->end_lsn < max ? end - run->end_lsn : max);
    wal_copy_out(w, run->end_lsn, (uint8_t *)h + wal_block_head_bytes(h), payload);
    wal_block_finish(h, w->keyring, key_id);
    *run = (BlockRun){run->bytes + wal_block_disk_bytes(h), run->end_lsn + payload, h->checksum};
}

/* Writes as many blocks as one write takes; *io_at moves on. */
static Status write_blocks(Ctx *cx, Wal *w, uint64_t *io_at, uint64_t end)
{
    TRY(w->files.segment_bytes - w->file_pos < WAL_BLOCK_ALIGN ? wal_next_segment_locked(cx, w, *io_at) : ST_OK);
    BlockRun run = {0, *io_at, w->chain};
    do { /* Only the first block may need new disk space, so a full disk holds back no block that has room. */
        add_block(w, &run, end);
    } while (run.end_lsn < end && run.bytes + WAL_BLOCK_MAX <= wal_write_bytes_max(w) &&
             w->file_pos + run.bytes + WAL_BLOCK_MAX <= wal_allocated_end(w));
    const Status st = wal_grow(cx, w, w->file_pos + run.bytes); /* W8 */
    TRY(st == ST_DISK_FULL ? ST_RETRY : st);
    TRY(file_write(w->file, w->block, run.bytes, w->file_pos, cx->err));
    count_own(&w->writes, 1);
    w->chain = run.chain;
    w->file_pos += run.bytes;
    atomic_fetch_sub_explicit(&w->disk_bytes, run.bytes, memory_order_acq_rel);
    *io_at = run.end_lsn;
    return ST_OK;
}

static void note_synced_locked(Wal *w)
{
    if (w->owner.synced_locked != NULL) {
        w->owner.synced_locked(w->owner.arg);
    }
}

static Status flush_locked(Ctx *cx, Wal *w, Lsn target)
{
    if (target.v <= atomic_load_explicit(&w->durable, memory_order_acquire)) {
        return ST_OK;
    }
    uint64_t end = wal_complete(w).v;
    uint64_t at = atomic_load_explicit(&w->written, memory_order_relaxed);
    ASSERT(at <= end);
    Status st = ST_OK;
    while (st == ST_OK && at < end) {
        st = write_blocks(cx, w, &at, end);
        /* Release: the ring below may be overwritten now. A later flush must not write these bytes again. */
        atomic_store_explicit(&w->written, at, memory_order_release);
    }
    if (st != ST_OK && st != ST_RETRY) {
        return st;
    }
    SYNC_POINT("wal.before_sync");
    Error *err = st == ST_OK ? cx->err : NULL; /* the one who is told of lacking space is not told of this */
    Status synced = file_sync(w->file, err);
    count_own(&w->syncs, 1);
    if (synced != ST_OK) {
        return synced;
    }
    note_synced_locked(w);
    /* Release: whoever sees durable may rely on the bytes. */
    atomic_store_explicit(&w->durable, at, memory_order_release);
    return st;
}

/* Ends a turn under flush_mutex that had the outcome `st`. */
static Status unlock_and_tell(Ctx *cx, Wal *w, Status st)
{
    if (st == ST_RETRY) {
        st = cx->err->status;
    } else if (st != ST_OK && !wal_has_failed(w)) {
        /* The outcome of what was in flight is unknown: nothing is retried, the engine stops. */
        st = wal_fail_locked(w, WAL_WRITE_FAILED, cx->err);
    }
    mutex_unlock(&w->flush_mutex);
    wal_tell(w);
    return st;
}

Status wal_flush(Ctx *cx, Wal *w, Lsn target)
{
    if (w->entries != NULL) {
        return wal_await(cx, w, target);
    }
    Status st = ST_OK;
    uint64_t segment = atomic_load_explicit(&w->segment, memory_order_relaxed); /* relaxed: for a hint */
    do {
        mutex_lock(&w->flush_mutex);
        st = wal_state(w, cx->err);
        st = unlock_and_tell(cx, w, st == ST_OK ? flush_locked(cx, w, target) : st);
    } while (st == ST_OK && !w->has_flusher && wal_durable_lsn(w).v < target.v && (os_yield(), true));
    if (w->owner.segment_started != NULL && atomic_load_explicit(&w->segment, memory_order_relaxed) != segment) {
        w->owner.segment_started(w->owner.arg);
    }
    return st;
}

/* ---- leaving old bytes behind ---- */

static Status zero_segment(Ctx *cx, Wal *w, uint64_t number)
{
    char path[WAL_PATH_BYTES];
    File *f;
    wal_segment_path(number, path);
    TRY(vfs_open(w->files.vfs, path, w->direct_io ? FILE_DIRECT : 0, cx->err, &f));
    Status st = fill_segment(w, f, cx->err);
    st = st == ST_OK ? file_sync(f, cx->err) : st;
    file_close(f);
    return st;
}

/* Commits wait for flush_mutex, so it is held neither while waiting for prepare_mutex nor while zeros are written. */
Status wal_wipe_spare(Ctx *cx, Wal *w, uint64_t number)
{
    mutex_lock(&w->flush_mutex);
    const bool locked = mutex_try_lock(&w->prepare_mutex);
    const bool is_spare = locked && number > wal_place(w).segment && number <= newest_segment(w);
    w->being_wiped = is_spare ? number : 0;
    mutex_unlock(&w->flush_mutex);
    if (!locked) {
        return ST_WOULD_BLOCK;
    }
    const Status st = is_spare ? zero_segment(cx, w, number) : ST_OK;
    mutex_unlock(&w->prepare_mutex);
    return st;
}

static Status switch_locked(Ctx *cx, Wal *w)
{
    TRY(wal_state(w, cx->err));
    TRY(wal_next_segment_locked(cx, w, atomic_load_explicit(&w->written, memory_order_relaxed)));
    TRY(file_sync(w->file, cx->err));
    note_synced_locked(w);
    return ST_OK;
}

Status wal_switch_segment(Ctx *cx, Wal *w)
{
    /* The rest of the current segment may have been promised to operations: one more segment makes up for it. */
    const uint64_t current = atomic_load_explicit(&w->segment, memory_order_acquire);
    TRY(wal_prepare_segments(cx, w, (unsigned)(newest_segment(w) - current) + 1));
    if (w->entries != NULL) {
        return entry_log_switch_segment(cx, w->entries);
    }
    mutex_lock(&w->flush_mutex);
    return unlock_and_tell(cx, w, switch_locked(cx, w));
}

/* ---- creating ---- */

Status wal_create(Ctx *cx, Wal *w, uint64_t segment, Lsn at)
{
    atomic_store_explicit(&w->newest_segment, segment - 1, memory_order_relaxed);
    atomic_store_explicit(&w->segment, segment - 1, memory_order_relaxed);
    atomic_store(&w->hole_bytes, 0); /* a repair replaces a log that it has opened */
    w->file_pos = w->files.segment_bytes;
    w->chain = 0;
    wal_set_position(w, at);
    w->opened_at = at.v;
    Status st = wal_next_segment_locked(cx, w, at.v);
    if (st == ST_RETRY) {
        st = cx->err->status;
    }
    if (st == ST_OK) {
        wal_assume_hole(w);
        st = file_sync(w->file, cx->err);
    }
    if (st == ST_OK) {
        st = vfs_sync_dir(w->files.vfs, "", cx->err);
    }
    return st;
}
