/*
 * storage/archive/blocks.c: reading the log block by block, and cutting it.
 */
#include "storage/archive/blocks.h"

#include "base/minmax.h"
#include "base/try.h"
#include "storage/wal/wal_segment.h"

enum { WINDOW_BYTES = 1024 * 1024 };

Block block_parse(uint8_t *bytes, size_t len)
{
    WalBlockHeader h;
    if (len < sizeof h) {
        return (Block){0};
    }
    memcpy(&h, bytes, sizeof h);
    if (!wal_block_is_plausible(&h) || wal_block_used_bytes(&h) > len) {
        return (Block){0};
    }
    store_u64(bytes + offsetof(WalBlockHeader, checksum), 0);
    const bool valid = wal_hash(bytes, wal_block_used_bytes(&h)) == h.checksum;
    store_u64(bytes + offsetof(WalBlockHeader, checksum), h.checksum);
    return (Block){.bytes = valid ? bytes : NULL,
                   .len = wal_block_used_bytes(&h),
                   .padded_len = wal_block_disk_bytes(&h),
                   .start = {h.start_lsn},
                   .end = {h.start_lsn + wal_block_stream_bytes(&h)},
                   .chain = h.chain,
                   .checksum = h.checksum,
                   .sealed = wal_block_is_sealed(&h)};
}

/* ---- reading ---- */

Status block_reader_init(Ctx *cx, Store *s, BlockReader *r)
{
    *r = (BlockReader){.store = s, .window = vmem_alloc(s->budget, WINDOW_BYTES)};
    return r->window != NULL ? ST_OK : ctx_nomem(cx, WINDOW_BYTES);
}

void block_reader_done(BlockReader *r)
{
    file_close(r->file);
    if (r->window != NULL) {
        vmem_free(r->store->budget, r->window, WINDOW_BYTES);
    }
}

Status block_reader_open(Ctx *cx, BlockReader *r, uint64_t segment, bool *out_started)
{
    const Store *s = r->store;
    const WalSegmentHeader *h = &r->header;
    char path[WAL_PATH_BYTES];
    bool exists = false;
    uint64_t size = 0;
    file_close(r->file);
    *r = (BlockReader){.store = r->store, .window = r->window};
    *out_started = false;
    wal_segment_path(segment, path);
    TRY(vfs_exists(s->vfs, path, cx->err, &exists));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_open(s->vfs, path, FILE_READONLY | (s->config.direct_io ? FILE_DIRECT : 0), cx->err, &r->file));
    TRY(file_size(r->file, cx->err, &size));
    if (size != s->config.wal_segment_bytes) {
        return ST_OK;
    }
    TRY(file_read(r->file, r->window, WAL_SEGMENT_HEADER_BYTES, 0, cx->err));
    memcpy(&r->header, r->window, sizeof r->header);
    *out_started = h->magic == WAL_SEGMENT_MAGIC && h->number == segment &&
                   memcmp(h->uuid, s->control.uuid, sizeof h->uuid) == 0 &&
                   h->checksum == wal_hash(h, offsetof(WalSegmentHeader, checksum));
    return ST_OK;
}

Status block_reader_get(Ctx *cx, BlockReader *r, uint64_t offset, uint64_t limit, Block *out_block)
{
    *out_block = (Block){0};
    if (offset >= limit) {
        return ST_OK;
    }
    const uint64_t needed = MIN(limit - offset, WAL_BLOCK_MAX);
    if (offset < r->window_at || offset + needed > r->window_at + r->window_len) {
        const uint64_t len = MIN(limit - offset, WINDOW_BYTES);
        r->window_len = 0;
        TRY(file_read(r->file, r->window, len, offset, cx->err));
        r->window_at = offset;
        r->window_len = len;
    }
    *out_block = block_parse(r->window + (offset - r->window_at), needed);
    return ST_OK;
}

/* ---- cutting ---- */

/* Opens the last segment whose first block starts before `cut`. */
static Status open_segment_before(Ctx *cx, BlockReader *r, const SegmentNumbers *numbers, Lsn cut, bool *out_found)
{
    *out_found = false;
    for (size_t i = numbers->n; i-- > 0 && !*out_found;) {
        TRY(block_reader_open(cx, r, numbers->v[i], out_found));
        *out_found = *out_found && r->header.first_lsn < cut.v;
    }
    return ST_OK;
}

/* After a crash a block may start before the end of the one before it, so the last one that starts early enough counts. */
static Status find_tail(Ctx *cx, BlockReader *r, Lsn cut, LogTail *out_tail)
{
    LogTail at = {{r->header.number, WAL_SEGMENT_HEADER_BYTES}, r->header.prev_chain, {r->header.first_lsn}};
    *out_tail = at;
    for (;;) {
        Block block;
        TRY(block_reader_get(cx, r, at.place.offset, r->store->config.wal_segment_bytes, &block));
        if (block.bytes == NULL || block.chain != at.chain) {
            return ST_OK;
        }
        at = (LogTail){{at.place.segment, at.place.offset + block.padded_len}, block.checksum, block.end};
        if (lsn_lt(block.start, cut)) {
            *out_tail = at;
        }
    }
}

static Status erase_from(Ctx *cx, BlockReader *r, WalPlace place)
{
    const Store *s = r->store;
    char path[WAL_PATH_BYTES];
    File *file;
    ASSERT(r->window != NULL);
    wal_segment_path(place.segment, path);
    TRY(vfs_open(s->vfs, path, 0, cx->err, &file));
    memset(r->window, 0, WINDOW_BYTES);
    r->window_len = 0;
    Status st = ST_OK;
    for (uint64_t at = place.offset; st == ST_OK && at < s->config.wal_segment_bytes; at += WINDOW_BYTES) {
        const uint64_t left = s->config.wal_segment_bytes - at;
        st = file_write(file, r->window, MIN(left, WINDOW_BYTES), at, cx->err);
    }
    st = st == ST_OK ? file_sync(file, cx->err) : st;
    file_close(file);
    return st;
}

static Status cut_with(Ctx *cx, BlockReader *r, SegmentNumbers *numbers, Lsn cut, LogTail *out_tail)
{
    Store *s = r->store;
    bool found;
    *out_tail = (LogTail){0};
    TRY(wal_list_segments(cx, &s->wal->files, numbers));
    TRY(open_segment_before(cx, r, numbers, cut, &found));
    TRY(found ? find_tail(cx, r, cut, out_tail) : ST_OK);
    if (lsn_lt(out_tail->end, cut)) {
        return ST_OK;
    }
    for (size_t i = numbers->n; i-- > 0 && numbers->v[i] > out_tail->place.segment;) {
        char path[WAL_PATH_BYTES];
        wal_segment_path(numbers->v[i], path);
        TRY(vfs_unlink(s->vfs, path, cx->err));
    }
    TRY(vfs_sync_dir(s->vfs, "wal", cx->err));
    return erase_from(cx, r, out_tail->place);
}

Status log_cut(Ctx *cx, Store *s, Lsn cut, LogTail *out_tail)
{
    BlockReader reader;
    SegmentNumbers numbers = {.budget = s->budget};
    Status st = block_reader_init(cx, s, &reader);
    st = st == ST_OK ? cut_with(cx, &reader, &numbers, cut, out_tail) : st;
    block_reader_done(&reader);
    VEC_DONE(&numbers);
    return st;
}
