/*
 * storage/wal_segment.h: reading the files of the log block by block, without regard to the records in them.
 */
#ifndef RDB_STORAGE_WAL_SEGMENT_H
#define RDB_STORAGE_WAL_SEGMENT_H

#include "storage/wal_format.h"

typedef VEC(uint64_t) SegmentNumbers;
/* Appends the numbers of all files in wal/, ascending. */
STATUS wal_list_segments(Ctx *cx, Store *s, SegmentNumbers *io_numbers);

typedef enum SegmentState {
    SEGMENT_MISSING,
    SEGMENT_WRONG_SIZE,
    SEGMENT_NO_HEADER, /* prepared, recycled, or with a damaged header */
    SEGMENT_STARTED,
} SegmentState;

typedef struct SegmentReader {
    Store *store;
    File *file;
    uint64_t number;
    SegmentState state;
    WalSegmentHeader header; /* as the file has it, valid or not */
    uint64_t size;
    uint8_t *window; /* bytes [window_at, window_at + window_len) of the file */
    uint64_t window_at, window_len;
} SegmentReader;

/* segment_reader_done is needed after a failure too. */
STATUS segment_reader_init(Ctx *cx, Store *s, SegmentReader *r);
void segment_reader_done(SegmentReader *r);
/* Switches to a segment and sets `state`. A file that is missing or not started is no error. */
STATUS segment_open(Ctx *cx, SegmentReader *r, uint64_t number);
/*
 * The block at `offset`, valid until the next call; NULL if no block with a correct checksum starts there. Whether it
 * belongs to the log is for the caller to decide.
 */
STATUS segment_block(Ctx *cx, SegmentReader *r, uint64_t offset, const WalBlockHeader **out_block);
/* The first such block at or after *io_offset, which is moved to it. */
STATUS segment_find_block(Ctx *cx, SegmentReader *r, uint64_t *io_offset, const WalBlockHeader **out_block);

#endif
