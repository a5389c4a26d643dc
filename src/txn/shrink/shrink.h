/*
 * txn/shrink/shrink.h: when tables and indexes give back their empty pages (storage/object/SHRINKING.md).
 */
#ifndef RDB_TXN_SHRINK_SHRINK_H
#define RDB_TXN_SHRINK_SHRINK_H

#include "txn/txn.h"

enum { SHRINK_TICK_US = 5000000, SHRINK_DELAY_TICKS = 2 };

/* The state of the background thread that shrinks. It is all zero at first. */
typedef struct Shrinker {
    int64_t due_us;                /* of the next tick */
    Lsn notes[SHRINK_DELAY_TICKS]; /* the end of the log at the last ticks, the oldest first */
} Shrinker;

/*
 * Releases, if a tick is due, the pages of tables and indexes that have been empty for SHRINK_DELAY_TICKS ticks. The
 * delay lets a busy queue table reuse its pages first.
 */
STATUS shrinker_tick(Ctx *cx, TxnSystem *ts, Shrinker *io_shrinker);

/* Releases now the empty pages of all objects that shrinker_tick would release later. */
STATUS txn_shrink_all(Ctx *cx, TxnSystem *ts);

/*
 * Releases the pages of a table or index that have been empty since the LSN `since`. The caller keeps the object from
 * being dropped.
 */
STATUS txn_shrink_object(Ctx *cx, TxnSystem *ts, StoreObject *o, Lsn since);

#endif
