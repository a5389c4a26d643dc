/*
 * storage/archive/blocks.h: the blocks of the log as they are stored, sealed or not. Nothing here needs a key.
 */
#ifndef RDB_STORAGE_ARCHIVE_BLOCKS_H
#define RDB_STORAGE_ARCHIVE_BLOCKS_H

#include "storage/storage_int.h"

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

/* The block with a correct checksum at the beginning of `bytes`, which are changed and restored meanwhile. */
Block block_parse(uint8_t *bytes, size_t len);

/* Reads segments past the page cache, which would slow the log's own writes down. */
typedef struct BlockReader {
    Store *store;
    File *file;
    WalSegmentHeader header;
    uint8_t *window;
    uint64_t window_at, window_len;
} BlockReader;

/* block_reader_done is needed after a failure too. */
STATUS block_reader_init(Ctx *cx, Store *s, BlockReader *r);
void block_reader_done(BlockReader *r);
/* Switches to a segment. *out_started is false if it is missing or has no valid header. */
STATUS block_reader_open(Ctx *cx, BlockReader *r, uint64_t segment, bool *out_started);
/* The block at `offset`, valid until the next call. Nothing from `limit` on is read. */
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
