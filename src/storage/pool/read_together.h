/*
 * storage/pool/read_together.h: reads the table pages that an index scan needs from disk concurrently.
 */
#ifndef RDB_STORAGE_POOL_READ_TOGETHER_H
#define RDB_STORAGE_POOL_READ_TOGETHER_H

#include "storage/storage.h"

enum { TOGETHER_MAX = 64 };

/* The read-ahead state of one scan. It is all zero at the start. */
typedef struct ReadTogether {
    uint64_t calm_at;   /* 1 + the pool's misses when nothing was missing last */
    uint32_t stride;    /* pages that were read ahead last time */
    PageId last;        /* the highest page that was missing or read then */
    uint64_t own_reads; /* 1 + the session's reads before the last call */
    bool met_frozen; /* The last call named frozen pages, whose columns are likely on disk: the scan has had to read. */
} ReadTogether;

/*
 * Reads, concurrently, those of these pages of the object that are not in the pool. A scan passes the pages that it is
 * about to latch, at most TOGETHER_MAX, in any order and with repetitions. While the scan follows the order of the
 * file, the pages after them are read too. Like object_read_ahead it never fails, and waits only for the disk. No latch
 * may be held.
 */
void object_read_together(Ctx *cx, StoreObject *o, ReadTogether *io_state, const PageId *ids, unsigned n);

#endif
