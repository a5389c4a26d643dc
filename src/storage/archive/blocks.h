/*
 * storage/archive/blocks.h: reads and truncates WAL blocks as they are stored, encrypted or not. Nothing here needs a
 * key.
 */
#ifndef RDB_STORAGE_ARCHIVE_BLOCKS_H
#define RDB_STORAGE_ARCHIVE_BLOCKS_H

#include "storage/storage_int.h"

/* Returns whether `a` comes before `b`, by segment and then by offset. */
static inline bool place_before(WalPlace a, WalPlace b)
{
    return a.segment != b.segment ? a.segment < b.segment : a.offset < b.offset;
}

typedef struct Block {
    const uint8_t *bytes; /* NULL = there is none */
    uint32_t len;         /* without padding */
    uint32_t padded_len;
    Lsn start, end;
    uint64_t chain, checksum;
    bool sealed;
} Block;

/*
 * Parses the WAL block at the start of `bytes`. Block.bytes is NULL unless there is one with a correct checksum. The
 * bytes are modified during the call, and restored.
 */
Block block_parse(uint8_t *bytes, size_t len);

/* Reads segments past the page cache, which would slow the log's own writes down. */
typedef struct BlockReader {
    Store *store;
    File *file;
    WalSegmentHeader header;
    uint8_t *window;
    uint64_t window_at, window_len;
} BlockReader;

/* Initializes a reader, and allocates its buffer. Call block_reader_done even if this fails. */
STATUS block_reader_init(Ctx *cx, Store *s, BlockReader *r);
/* Closes the reader's file and frees its buffer. */
void block_reader_done(BlockReader *r);
/* Switches the reader to a WAL segment. *out_started is false if the segment is missing or has no valid header. */
STATUS block_reader_open(Ctx *cx, BlockReader *r, uint64_t segment, bool *out_started);
/*
 * Reads the block at `offset` of the open segment, without reading from offset `limit` on. The block is valid until the
 * next call. Its `bytes` are NULL if there is none.
 */
STATUS block_reader_get(Ctx *cx, BlockReader *r, uint64_t offset, uint64_t limit, Block *out_block);

/* The end of a log: where its next block goes, and what that block chains to. */
typedef struct LogTail {
    WalPlace place;
    uint64_t chain;
    Lsn end; /* of the last block */
} LogTail;

/*
 * Removes all blocks after the one that holds the last byte before `cut`, durably. The rest of that block stays: the
 * next block will start at `cut` and so end it. If the log ends earlier nothing changes, and out_tail->end is below `cut`.
 */
STATUS log_cut(Ctx *cx, Store *s, Lsn cut, LogTail *out_tail);

#endif
