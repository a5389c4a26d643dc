/*
 * txn/shrink/shrink.h: when tables and indexes give back their empty pages (storage/object/SHRINKING.md).
 */
#ifndef RDB_TXN_SHRINK_SHRINK_H
#define RDB_TXN_SHRINK_SHRINK_H

#include "txn/txn.h"

enum { SHRINK_TICK_US = 5000000, SHRINK_DELAY_TICKS = 2 };

/* The background thread's own; all zero at first. */
typedef struct Shrinker {
    int64_t due_us;                /* of the next tick */
    Lsn notes[SHRINK_DELAY_TICKS]; /* the end of the log at the last ticks, the oldest first */
} Shrinker;

/* If a tick is due, gives back what has been empty for SHRINK_DELAY_TICKS. A busy queue uses its pages again sooner. */
STATUS shrinker_tick(Ctx *cx, Store *s, Shrinker *io_shrinker);
/* Gives back now what the ticks would. */
STATUS txn_shrink_all(Ctx *cx, TxnSystem *ts);
/* Gives back the pages of a table or index that have been empty since `since`. The caller keeps it from being dropped. */
STATUS txn_shrink_object(Ctx *cx, StoreObject *o, Lsn since);

#endif
