/*
 * storage/entries/read.c: reading an entry by its index: a recent one from memory, any other from its blocks.
 *
 * Segments are read past the page cache where they are written so, and never beyond the last block that has been written. So
 * a window becomes stale only when the tail is cut, which the log counts.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

enum { WINDOW_BYTES = 2 * WAL_BLOCK_MAX };

/* What the index said of the entry, and of the files at that moment. */
typedef struct Wanted {
    EntryPosition position;
    Lsn start;
    EntrySlot slot;
    WalPlace written;
    uint64_t cuts;
} Wanted;

/* ---- the window ---- */

static void close_segment(EntryWindow *window)
{
    file_close(window->file);
    window->file = NULL;
    window->len = 0;
}

void entry_window_done(EntryLog *log, EntryWindow *window)
{
    close_segment(window);
    if (window->bytes != NULL) {
        vmem_free(log->budget, window->bytes, WINDOW_BYTES);
        window->bytes = NULL;
    }
}

static Status fill(Ctx *cx, EntryLog *log, EntryWindow *window, WalPlace at, uint64_t limit)
{
    char path[WAL_PATH_BYTES];
    if (window->bytes == NULL && (window->bytes = vmem_alloc(log->budget, WINDOW_BYTES)) == NULL) {
        return ctx_nomem(cx, WINDOW_BYTES);
    }
    if (window->file == NULL) {
        wal_segment_path(at.segment, path);
        TRY(vfs_open(log->vfs, path, FILE_READONLY | (log->wal->direct_io ? FILE_DIRECT : 0), cx->err, &window->file));
    }
    const uint64_t len = MIN(limit - at.offset, WINDOW_BYTES);
    window->at = at;
    window->len = 0;
    TRY(file_read(window->file, window->bytes, len, at.offset, cx->err));
    window->len = len;
    return ST_OK;
}

/* The block at a place, if all of it is in the window and it is valid. */
static WalBlockHeader *block_in(const EntryWindow *window, WalPlace at)
{
    if (at.offset < window->at.offset || at.offset >= window->at.offset + window->len) {
        return NULL;
    }
    const uint64_t offset = at.offset - window->at.offset;
    WalBlockHeader *block = (WalBlockHeader *)(void *)(window->bytes + offset);
    const bool fits = wal_block_is_plausible(block) && wal_block_disk_bytes(block) <= window->len - offset;
    return fits && wal_block_verify(block) ? block : NULL;
}

/* *out_block is NULL if there is no valid block. */
static Status block_at(Ctx *cx, EntryLog *log, EntryWindow *window, const Wanted *wanted, WalPlace at,
                       const WalBlockHeader **out_block)
{
    const uint64_t limit =
        at.segment == wanted->written.segment ? wanted->written.offset : log->wal->files.segment_bytes;
    if (window->cuts != wanted->cuts || window->at.segment != at.segment) {
        close_segment(window);
        window->cuts = wanted->cuts;
    }
    *out_block = block_in(window, at);
    if (*out_block == NULL && at.offset < limit) {
        TRY(fill(cx, log, window, at, limit));
        *out_block = block_in(window, at);
    }
    return ST_OK;
}

/* ---- entries ---- */

static Status append_blocks(Ctx *cx, EntryLog *log, EntryWindow *window, const Wanted *wanted, StrBuf *out)
{
    WalPlace at = slot_place(&wanted->slot);
    Lsn reached = wanted->start;
    for (bool goes_on = true; goes_on;) {
        const WalBlockHeader *block = NULL;
        if (at.offset == log->wal->files.segment_bytes) {
            at = (WalPlace){at.segment + 1, WAL_SEGMENT_HEADER_BYTES};
        }
        Status st = block_at(cx, log, window, wanted, at, &block);
        if (st == ST_FILE_NOT_FOUND || st == ST_END) {
            err_clear(cx->err);
            return entry_log_lost(cx, at, "The file is missing or too short.");
        }
        TRY(st);
        if (block == NULL || block->index != wanted->position.index || block->term != wanted->position.term ||
            block->start_lsn != reached.v) {
            return entry_log_lost(cx, at, "The block was valid when it was written.");
        }
        if (!strbuf_reserve(out, block->payload_bytes + 1)) {
            return ctx_nomem(cx, out->len + block->payload_bytes);
        }
        st = wal_block_open(block, log->keyring, (uint8_t *)out->p + out->len, cx->err);
        if (st == ST_CORRUPTED) {
            err_clear(cx->err);
            return entry_log_lost(cx, at, "The block cannot be decrypted.");
        }
        TRY(st);
        out->len += block->payload_bytes;
        reached.v += wal_block_stream_bytes(block);
        at.offset += wal_block_disk_bytes(block);
        goes_on = (block->flags & WAL_BLOCK_GOES_ON) != 0;
    }
    return reached.v == wanted->position.end.v ? ST_OK : entry_log_lost(cx, at, "The entry has another length.");
}

static void append_recent_locked(const EntryLog *log, Lsn start, size_t len, StrBuf *out)
{
    const size_t offset = start.v & (log->recent_bytes - 1);
    const size_t first = MIN(len, log->recent_bytes - offset);
    strbuf_append(out, log->recent + offset, first);
    strbuf_append(out, log->recent, len - first);
}

/* Begins the entry's data, and completes them if they are in memory. */
static Status look_up_locked(Ctx *cx, EntryLog *log, uint64_t index, StrBuf *out, Wanted *out_wanted, bool *out_done)
{
    const EntryIndex *x = &log->index;
    if (index <= x->base.index || index > index_last(x)) {
        return ST_NOT_FOUND;
    }
    const Wanted wanted = {index_position(x, index), index_end(x, index - 1), *index_slot(x, index), log->written,
                           log->cuts};
    const size_t len = wanted.position.end.v - wanted.start.v;
    *out_wanted = wanted;
    *out_done = len == 0 ? !wanted.slot.is_members : lsn_le(log->recent_from, wanted.start);
    if (len == 0) {
        return ST_OK;
    }
    if (!strbuf_reserve(out, ENTRY_HEAD_BYTES + len + 1)) {
        return ctx_nomem(cx, len);
    }
    strbuf_append(out, &wanted.start.v, ENTRY_HEAD_BYTES);
    if (*out_done) {
        append_recent_locked(log, wanted.start, len, out);
    }
    return ST_OK;
}

Status entry_log_fetch(Ctx *cx, EntryLog *log, EntryWindow *window, uint64_t index, StrBuf *out_data, Entry *out_entry)
{
    Wanted wanted = {0};
    bool done = false;
    strbuf_reset(out_data);
    mutex_lock(&log->mutex);
    Status st = look_up_locked(cx, log, index, out_data, &wanted, &done);
    mutex_unlock(&log->mutex);
    TRY(st);
    if (done) {
        close_segment(window); /* an open file would keep the disk space of a segment that is removed */
    } else {
        st = append_blocks(cx, log, window, &wanted, out_data);
    }
    if (st != ST_OK && index <= entry_log_bounds(log).base.index) { /* it was recycled meanwhile */
        err_clear(cx->err);
        return ST_NOT_FOUND;
    }
    TRY(st);
    *out_entry = (Entry){.index = index,
                         .term = wanted.position.term,
                         .kind = wanted.slot.is_members ? ENTRY_MEMBERS : ENTRY_NORMAL,
                         .data = strbuf_str(out_data)};
    return ST_OK;
}

Status entry_log_read(Ctx *cx, EntryLog *log, uint64_t index, Entry *out_entry)
{
    return entry_log_fetch(cx, log, &log->window, index, &log->read, out_entry);
}
