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

/*
 * Begins a copy: takes a hold on the WAL and reads the control file. Without `verifies`, damaged pages are copied as
 * they are, but torn reads are still repeated.
 */
STATUS store_copy_open(Ctx *cx, Store *s, bool verifies, StoreCopy **out_copy);
/* Releases the hold on the WAL, and frees the copy. NULL is allowed. */
void store_copy_close(StoreCopy *copy);
/* Fails with 53400 if the copy has lost its hold on the WAL by exceeding max_slot_wal_keep_size. */
STATUS store_copy_check(const StoreCopy *copy, Error *err);

/* Returns the content of the copy's file "control". */
Str store_copy_control(const StoreCopy *copy);
/* Returns the redo position in the copy's control file. */
Lsn store_copy_start(const StoreCopy *copy);
/* Returns the size of the copy's file "data". */
uint64_t store_copy_data_bytes(const StoreCopy *copy);

/*
 * Reads the next piece of the file "data", which is empty at the end. Returns ST_WOULD_BLOCK, without an error, if a
 * page is being written: call again in a moment. Fails with XX001 for a damaged page that is in use. If that page is
 * all zeros, the error comes in place of the last piece.
 */
STATUS store_copy_pages(Ctx *cx, StoreCopy *copy, Str *out_piece);

/* Returns the present size of the data file, which is about what a copy opened now would have. */
STATUS store_copy_measure(Ctx *cx, Store *s, uint64_t *out_bytes);

/* Fixes the end of the WAL that belongs to the copy, and waits until it is durable. Call it after the last page. */
STATUS store_copy_stop(Ctx *cx, StoreCopy *copy, Lsn *out_stop);
/* Returns the size of the WAL segments that are yet to be opened. It is an estimate before store_copy_stop. */
uint64_t store_copy_log_bytes(const StoreCopy *copy);
/* Returns the size of the WAL segments that the store has begun since the copy was opened. */
uint64_t store_copy_log_growth(const StoreCopy *copy);

typedef struct CopiedSegment {
    char path[32];
    uint64_t bytes;
} CopiedSegment;
/*
 * Opens the next WAL segment and verifies its blocks. Fails with XX001 if they are damaged. Returns ST_END, without an
 * error, after the last segment.
 */
STATUS store_copy_segment(Ctx *cx, StoreCopy *copy, CopiedSegment *out_segment);
/* Reads the next piece of the open WAL segment, which is empty at its end. Bytes after its last block are zeros. */
STATUS store_copy_log(Ctx *cx, StoreCopy *copy, Str *out_piece);

#endif
