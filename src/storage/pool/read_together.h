/*
 * storage/pool/read_together.h: the table pages that an index leads to, read from disk side by side.
 */
#ifndef RDB_STORAGE_POOL_READ_TOGETHER_H
#define RDB_STORAGE_POOL_READ_TOGETHER_H

#include "storage/storage.h"

enum { TOGETHER_MAX = 64 };

/* Of one scan; zero at the start. */
typedef struct ReadTogether {
    uint64_t calm_at;   /* 1 + the pool's misses when nothing was missing last */
    uint32_t stride;    /* pages that were read ahead last time */
    PageId last;        /* the highest page that was missing or read then */
    uint64_t own_reads; /* 1 + the session's reads before the last call */
    bool met_frozen; /* The last call named frozen pages, whose columns are likely on disk: the scan has had to read. */
} ReadTogether;

/*
 * The scan is about to fix these pages of the object, at most TOGETHER_MAX, in any order and with repetitions. Reads those that are
 * missing at one time. While the scan follows the order of the file, the pages behind them are read too. As object_read_ahead it never
 * fails, and waits for nothing but the disk. No latch is held.
 */
void object_read_together(Ctx *cx, StoreObject *o, ReadTogether *io_state, const PageId *ids, unsigned n);

#endif
