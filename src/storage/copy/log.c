/*
 * storage/copy/log.c: the segments of a copy, from the one with the redo position to the block that was written last.
 */
#include "base/try.h"
#include "storage/copy/copy_int.h"
#include "storage/entries/entry_int.h"

static uint64_t segment_bytes(const StoreCopy *copy)
{
    return copy->store->config.wal_segment_bytes;
}

/* A lost hold explains whatever is wrong with the files. */
static Status refuse_log(Ctx *cx, const StoreCopy *copy, uint64_t segment, uint64_t offset)
{
    char path[WAL_PATH_BYTES];
    TRY(store_copy_check(copy, cx->err));
    wal_segment_path(segment, path);
    const Status st =
        err_set(cx->err, ST_CORRUPTED, "the log is damaged in file \"%s\" at offset %llu, and cannot be backed up",
                path, (unsigned long long)offset);
    err_hint(cx->err, "A backup that begins with a new checkpoint does not need the older log.");
    return st;
}

static Status open_segment(Ctx *cx, StoreCopy *copy, uint64_t number)
{
    TRY(segment_open(cx, &copy->reader, number));
    return copy->reader.state == SEGMENT_STARTED ? ST_OK : refuse_log(cx, copy, number, 0);
}

/* On a node the files go on with entries that may never be committed. */
static WalPlace place_after(Wal *w, Lsn stop)
{
    if (w->entries != NULL) {
        return entry_log_place_after(w->entries, stop);
    }
    mutex_lock(&w->flush_mutex);
    const WalPlace place = wal_place(w);
    mutex_unlock(&w->flush_mutex);
    return place;
}

Status store_copy_stop(Ctx *cx, StoreCopy *copy, Lsn *out_stop)
{
    Store *s = copy->store;
    const Lsn stop = wal_end(s);
    ASSERT(copy->data_at == copy->data_bytes && copy->end.segment == 0);
    TRY(wal_wait(cx, s, stop));
    copy->end = place_after(s->wal, stop);
    TRY(store_state(s, cx->err)); /* a flush that failed may have left blocks that are not durable */
    TRY(segment_reader_init(cx, &s->wal->files, &copy->reader));
    copy->next_segment = copy->end.segment + 1;
    do {
        TRY(ctx_poll(cx));
        TRY(open_segment(cx, copy, --copy->next_segment));
    } while (copy->reader.header.first_lsn > copy->start.v);
    *out_stop = stop;
    return ST_OK;
}

uint64_t store_copy_log_growth(const StoreCopy *copy)
{
    return (atomic_load(&copy->store->wal->segment) - copy->opened_in_segment) * segment_bytes(copy);
}

uint64_t store_copy_log_bytes(const StoreCopy *copy)
{
    const uint64_t segments = copy->end.segment != 0
                                  ? copy->end.segment + 1 - copy->next_segment
                                  : 1 + (wal_end(copy->store).v - copy->start.v) / segment_bytes(copy);
    return segments * segment_bytes(copy);
}

/* Like recovery, it passes over damage before the redo position. */
static Status next_block(Ctx *cx, StoreCopy *copy, uint64_t reached, uint64_t *io_offset,
                         const WalBlockHeader **out_block)
{
    uint64_t offset = *io_offset;
    TRY(segment_block(cx, &copy->reader, offset, out_block));
    if (*out_block != NULL && (*out_block)->chain == copy->chain) {
        return ST_OK;
    }
    *out_block = NULL;
    if (reached < copy->start.v) {
        const WalBlockHeader *later = NULL;
        TRY(segment_find_block(cx, &copy->reader, &offset, &later));
        if (later != NULL && later->start_lsn > reached && later->start_lsn <= copy->start.v) {
            *io_offset = offset;
            *out_block = later;
        }
    }
    return ST_OK;
}

/* Sets valid_bytes. Whether a segment that is not the last has ended early shows in the chain of the next one. */
static Status verify_blocks(Ctx *cx, StoreCopy *copy)
{
    const uint64_t number = copy->reader.number;
    const uint64_t limit = number == copy->end.segment ? copy->end.offset : segment_bytes(copy);
    uint64_t offset = WAL_SEGMENT_HEADER_BYTES, reached = copy->reader.header.first_lsn;
    if (copy->has_chain && copy->reader.header.prev_chain != copy->chain) {
        return refuse_log(cx, copy, number - 1, copy->valid_bytes);
    }
    copy->chain = copy->reader.header.prev_chain;
    copy->has_chain = true;
    while (offset < limit) {
        const WalBlockHeader *block = NULL;
        TRY(ctx_poll(cx));
        TRY(next_block(cx, copy, reached, &offset, &block));
        if (block == NULL) {
            break;
        }
        copy->chain = block->checksum;
        reached = block->start_lsn + wal_block_stream_bytes(block);
        offset += wal_block_disk_bytes(block);
    }
    copy->valid_bytes = offset;
    return number == copy->end.segment && offset != limit ? refuse_log(cx, copy, number, offset) : ST_OK;
}

Status store_copy_segment(Ctx *cx, StoreCopy *copy, CopiedSegment *out_segment)
{
    STATIC_ASSERT(sizeof out_segment->path >= WAL_PATH_BYTES, "the path fits");
    ASSERT(copy->end.segment != 0);
    if (copy->next_segment > copy->end.segment) {
        return ST_END;
    }
    TRY(open_segment(cx, copy, copy->next_segment));
    TRY(verify_blocks(cx, copy));
    wal_segment_path(copy->next_segment++, out_segment->path);
    out_segment->bytes = segment_bytes(copy);
    copy->segment_at = 0;
    return ST_OK;
}

/* Behind the last block a recycled segment has old blocks, which may be clear or sealed with an old key. */
Status store_copy_log(Ctx *cx, StoreCopy *copy, Str *out_piece)
{
    const bool is_tail = copy->segment_at >= copy->valid_bytes;
    const uint64_t left = (is_tail ? segment_bytes(copy) : copy->valid_bytes) - copy->segment_at;
    const size_t len = left < COPY_PIECE_BYTES ? (size_t)left : COPY_PIECE_BYTES;
    if (is_tail) {
        memset(copy->piece, 0, len);
    } else {
        TRY(store_copy_read(cx, copy->reader.file, copy->piece, len, copy->segment_at));
    }
    TRY(store_copy_check(copy, cx->err));
    copy->segment_at += len;
    *out_piece = (Str){(const char *)copy->piece, len};
    return ST_OK;
}
