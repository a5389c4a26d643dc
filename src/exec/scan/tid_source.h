/*
 * exec/scan/tid_source.h: running the sources of a bitmap scan (plan/scan/tid_source.h). Private.
 */
#ifndef RDB_EXEC_TID_SOURCE_H
#define RDB_EXEC_TID_SOURCE_H

#include "exec/scan/tid_set.h"
#include "plan/scan/tid_source.h"

/* The functions that run one kind of source. */
typedef struct TidSourceClass {
    size_t state_bytes; /* zeroed */
    Status (*open)(Op *op, const TidSource *source, void *state);
    /*
     * Adds the source's TIDs to a set that may hold others already. It is called again after a restart, so it evaluates
     * its values anew (op_exprs_restart). Whoever reads an index records that for SERIALIZABLE and calls
     * txn_snapshot_check, as tid_set_add_range does.
     */
    Status (*collect)(Op *op, const TidSource *source, void *state, TidSet *io_set);
    void (*end)(void *state); /* also after a failed open */
} TidSourceClass;

/* The run-time state of one source. */
typedef struct TidRun {
    const TidSource *source; /* NULL: not opened */
    void *state;
    ExecNodeStats *stats;
    RelationCounts *counts; /* of its index; NULL: it reads none */
} TidRun;

/* Opens `source` for the bitmap scan `op`, and initializes *out_run. */
STATUS tid_run_open(Op *op, const TidSource *source, TidRun *out_run);
/* Runs the source and adds its TIDs to `io_set`. Updates the statistics of EXPLAIN ANALYZE and of the index. */
STATUS tid_run_collect(Op *op, TidRun *run, TidSet *io_set);
/* Frees the source's state. It may be called after a failed open, or on a zeroed TidRun. */
void tid_run_end(TidRun *run);

#endif
