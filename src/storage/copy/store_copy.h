/*
 * storage/copy/store_copy.h: a copy of a running store, read piece by piece: for a backup, or to seed a replica.
 *
 * The copy is the control file of the last complete checkpoint, the pages as they are found after it, and the log from that
 * checkpoint's redo position to a point after the last page. Recovery makes the three consistent. The log has no page images
 * that could mend a torn read, so every page is verified here.
 *
 *     store_copy_open --> store_copy_pages ... --> store_copy_stop --> (store_copy_segment --> store_copy_log ...) ...
 *
 * Y1  A page is given out with a correct checksum, or as zeros if it has no content. Sealed pages and blocks stay sealed.
 * Y2  Up to store_copy_stop nothing waits for a checkpoint, the log or the page writer, and nothing is logged.
 * Y3  The data file has the size that it had when the control file was read. The log initialises every page beyond.
 *
 * One thread at a time uses a copy. A piece is valid until the next call.
 */
#ifndef RDB_STORAGE_COPY_STORE_COPY_H
#define RDB_STORAGE_COPY_STORE_COPY_H

#include "base/str.h"
#include "storage/storage.h"

typedef struct StoreCopy StoreCopy;

/* Holds the log. Without `verifies`, damaged pages are copied as they are; torn reads are still repeated. */
STATUS store_copy_open(Ctx *cx, Store *s, bool verifies, StoreCopy **out_copy);
void store_copy_close(StoreCopy *copy); /* NULL is allowed */
/* 53400 if the copy has held more log than max_slot_wal_keep_size, and has lost it. */
STATUS store_copy_check(const StoreCopy *copy, Error *err);

Str store_copy_control(const StoreCopy *copy); /* the content of the file "control" */
Lsn store_copy_start(const StoreCopy *copy);   /* its redo position */
uint64_t store_copy_data_bytes(const StoreCopy *copy);

/*
 * The next piece of the file "data"; empty at its end. ST_WOULD_BLOCK, without an error: a page is being written, ask again in
 * a moment. XX001 for a damaged page that is in use; for one that is all zeros, in place of the last piece.
 */
STATUS store_copy_pages(Ctx *cx, StoreCopy *copy, Str *out_piece);

/* About what store_copy_data_bytes would be for a copy that is opened now. */
STATUS store_copy_measure(Ctx *cx, Store *s, uint64_t *out_bytes);

/* After the last page: fixes the end of the log in the copy, and waits until it is durable. */
STATUS store_copy_stop(Ctx *cx, StoreCopy *copy, Lsn *out_stop);
/* Of the segments that are yet to be opened; an estimate before store_copy_stop. */
uint64_t store_copy_log_bytes(const StoreCopy *copy);
/* Of the segments that the log has begun since the copy was opened. */
uint64_t store_copy_log_growth(const StoreCopy *copy);

typedef struct CopiedSegment {
    char path[32];
    uint64_t bytes;
} CopiedSegment;
/* Opens the next segment and verifies its blocks (XX001). ST_END, without an error, after the last. */
STATUS store_copy_segment(Ctx *cx, StoreCopy *copy, CopiedSegment *out_segment);
/* The next piece of that segment; empty at its end. What follows its last block is given as zeros. */
STATUS store_copy_log(Ctx *cx, StoreCopy *copy, Str *out_piece);

#endif
