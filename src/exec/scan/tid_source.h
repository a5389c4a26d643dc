/*
 * exec/scan/tid_source.h: running the sources of a bitmap scan (plan/scan/tid_source.h). Private.
 */
#ifndef RDB_EXEC_TID_SOURCE_H
#define RDB_EXEC_TID_SOURCE_H

#include "exec/scan/tid_set.h"
#include "plan/scan/tid_source.h"

typedef struct TidSourceClass {
    size_t state_bytes; /* zeroed */
    Status (*open)(Op *op, const TidSource *source, void *state);
    /*
     * Adds the source's TIDs to a set that may hold others already. It is called again after a restart, so it evaluates its values anew
     * (op_exprs_restart). Whoever reads an index records that for SERIALIZABLE and calls txn_snapshot_check, as tid_set_add_range does.
     */
    Status (*collect)(Op *op, const TidSource *source, void *state, TidSet *io_set);
    void (*end)(void *state); /* also after a failed open */
} TidSourceClass;

typedef struct TidRun {
    const TidSource *source; /* NULL: not opened */
    void *state;
    ExecNodeStats *stats;
    RelationCounts *counts; /* of its index; NULL: it reads none */
} TidRun;

/* `op` is the bitmap scan. */
STATUS tid_run_open(Op *op, const TidSource *source, TidRun *out_run);
STATUS tid_run_collect(Op *op, TidRun *run, TidSet *io_set);
void tid_run_end(TidRun *run); /* also after a failed open, or none */

#endif
