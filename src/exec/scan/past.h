/*
 * exec/scan/past.h: what a scan of the past (plan/scan/past_scan.h) needs from above: the changes since its moment.
 */
#ifndef RDB_EXEC_PAST_H
#define RDB_EXEC_PAST_H

#include "exec/exec.h"

/* A row by which the table at the moment differs from the table in the execution's snapshot. */
typedef struct PastRow {
    const HeapValue *values; /* [attnum - 1] of the scanned table */
    Oid table;               /* that one, or the partition or child that had the row */
    int sign;                /* 1: add it to the snapshot's rows; -1: take it away */
} PastRow;

typedef struct PastSink {
    Status (*take)(void *arg, const PastRow *row); /* the row is valid during the call */
    void *arg;
} PastSink;

/*
 * The session's hook for `as_of`. `differences` passes every PastRow for env->as_of to `sink`, in no order; many cancel
 * each other. It fails with 55000 if the table has no history, and with 72000 if the history does not reach back so
 * far.
 */
typedef struct ExecPast {
    Status (*differences)(const ExecEnv *env, const LogicalScan *table, const PastSink *sink);
} ExecPast;

#endif
