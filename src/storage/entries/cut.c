/*
 * storage/entries/cut.c: cutting off the tail of the log.
 *
 * The blocks are overwritten with zeros, so that no reader of the files needs to know of dead entries. A power cut may keep
 * any part of those writes, and what it leaves would look like damage: valid blocks behind a bad one. So the state file first
 * names the range, and the next start erases it again before it reads the log.
 *
 * L5  No block of an entry that was cut off is on disk when another entry with its index is written.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

static Status open_segment(Ctx *cx, const Wal *w, uint64_t number, File **out_file)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(number, path);
    return vfs_open(w->files.vfs, path, w->direct_io ? FILE_DIRECT : 0, cx->err, out_file);
}

static Status erase_in_segment(Ctx *cx, const Wal *w, uint64_t number, uint64_t from, uint64_t to)
{
    const uint64_t step = wal_zeros_bytes(w);
    File *file = NULL;
    Status st = open_segment(cx, w, number, &file);
    for (uint64_t at = from; st == ST_OK && at < to; at += step) {
        st = file_write(file, w->zeros, MIN(to - at, step), at, cx->err);
    }
    st = st == ST_OK ? file_sync(file, cx->err) : st;
    file_close(file);
    return st;
}

/* The segments after the first lose their headers too, which makes them spare ones. */
Status entry_log_erase(Ctx *cx, EntryLog *log, WalPlace from, WalPlace to)
{
    const Wal *w = log->wal;
    for (uint64_t number = to.segment; number >= from.segment; number--) {
        TRY(erase_in_segment(cx, w, number, number == from.segment ? from.offset : 0,
                             number == to.segment ? to.offset : w->files.segment_bytes));
    }
    return ST_OK;
}

/* Durably, before the range is: a start that erases it would find the log shorter than the mark says. */
static Status lower_mark(Ctx *cx, EntryLog *log, uint64_t last)
{
    mutex_lock(&log->state_mutex);
    Status st = state_file_mark(&log->state_file, last, cx->err);
    st = st == ST_OK ? file_sync(log->state_file.file, cx->err) : st;
    mutex_unlock(&log->state_mutex);
    return st;
}

static Status note_range(Ctx *cx, EntryLog *log, WalPlace from, WalPlace to)
{
    mutex_lock(&log->state_mutex);
    log->state.cut_from = from;
    log->state.cut_to = to;
    const Status st = entry_log_save_locked(cx, log);
    mutex_unlock(&log->state_mutex);
    return st;
}

static void forget_after(EntryLog *log, uint64_t last, WalPlace place)
{
    mutex_lock(&log->mutex);
    ASSERT(last >= log->commit); /* L4 */
    index_drop_after(&log->index, last);
    log->synced = last;
    log->recent_from = lsn_min(log->recent_from, index_end(&log->index, last));
    log->written = place;
    log->cuts++;
    mutex_unlock(&log->mutex);
}

/* The next block goes to `place`, and chains as the block that is there now. */
static Status go_back(Ctx *cx, Wal *w, WalPlace place)
{
    const WalPlace end = wal_place(w);
    File *file = NULL;
    TRY(open_segment(cx, w, place.segment, &file));
    file_close(w->file);
    w->file = file;
    TRY(file_read(file, w->block, WAL_BLOCK_ALIGN, place.offset, cx->err));
    w->chain = load_u64(w->block + offsetof(WalBlockHeader, chain));
    w->file_pos = place.offset;
    mutex_lock(&w->segment_mutex);
    w->live.n -= end.segment - place.segment;
    ASSERT(w->live.n > 0 && w->live.v[w->live.n - 1].number == place.segment);
    mutex_unlock(&w->segment_mutex);
    atomic_store_explicit(&w->segment, place.segment, memory_order_release);
    const uint64_t usable = w->files.segment_bytes - WAL_SEGMENT_HEADER_BYTES;
    atomic_fetch_add_explicit(&w->disk_bytes, (end.segment - place.segment) * usable + end.offset - place.offset,
                              memory_order_acq_rel);
    return ST_OK;
}

Status entry_log_cut_locked(Ctx *cx, EntryLog *log, uint64_t last, WalPlace place)
{
    Wal *w = log->wal;
    const WalPlace end = wal_place(w);
    TRY(file_sync(w->file, cx->err)); /* the entries that stay are synced from here on */
    log->has_unsynced = false;
    forget_after(log, last, place);
    TRY(go_back(cx, w, place));
    TRY(lower_mark(cx, log, last));
    TRY(note_range(cx, log, place, end));
    TRY(entry_log_erase(cx, log, place, end));
    return note_range(cx, log, (WalPlace){0}, (WalPlace){0});
}
