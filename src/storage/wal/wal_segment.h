/*
 * storage/wal/wal_segment.h: reading the files of the log block by block, without regard to the records in them. It
 * needs no key, and no store.
 */
#ifndef RDB_STORAGE_WAL_WAL_SEGMENT_H
#define RDB_STORAGE_WAL_WAL_SEGMENT_H

#include "storage/wal/wal.h"

typedef VEC(uint64_t) SegmentNumbers;
/* Appends the numbers of all files in wal/, ascending. */
STATUS wal_list_segments(Ctx *cx, const WalFiles *files, SegmentNumbers *io_numbers);

typedef enum SegmentState {
    SEGMENT_MISSING,
    SEGMENT_WRONG_SIZE,
    SEGMENT_NO_HEADER, /* prepared, recycled, or with a damaged header */
    SEGMENT_STARTED,
} SegmentState;

typedef struct SegmentReader {
    const WalFiles *files;
    File *file;
    uint64_t number;
    SegmentState state;
    WalSegmentHeader header; /* as the file has it, valid or not */
    uint64_t size;
    uint8_t *window; /* bytes [window_at, window_at + window_len) of the file */
    uint64_t window_at, window_len;
} SegmentReader;

/* Initializes a reader, and allocates its buffer. Call segment_reader_done even if this fails. */
STATUS segment_reader_init(Ctx *cx, const WalFiles *files, SegmentReader *r);
/* Closes the reader's file and frees its buffer. */
void segment_reader_done(SegmentReader *r);
/* Switches to a segment and sets `state`. A file that is missing or not started is no error. */
STATUS segment_open(Ctx *cx, SegmentReader *r, uint64_t number);
/*
 * Reads the block at `offset` of the open segment. It is valid until the next call, and NULL if no block with a correct
 * checksum starts there. The caller decides whether it belongs to the log.
 */
STATUS segment_block(Ctx *cx, SegmentReader *r, uint64_t offset, const WalBlockHeader **out_block);
/*
 * Finds the first block with a correct checksum at or after *io_offset, and moves the offset to it. It is NULL if none.
 */
STATUS segment_find_block(Ctx *cx, SegmentReader *r, uint64_t *io_offset, const WalBlockHeader **out_block);

/* Writes the header of segment `number`, with its checksum, into the WAL_SEGMENT_HEADER_BYTES at `block`. */
void wal_segment_header(const WalFiles *files, uint64_t number, uint64_t first_lsn, uint64_t chain, uint8_t *block);
/*
 * Records the error for damage at a place in the log. `proof` is a sentence that says why the log does not just end
 * there.
 */
Status wal_damaged(Ctx *cx, const WalFiles *files, WalPlace at, const char *proof);

#endif
