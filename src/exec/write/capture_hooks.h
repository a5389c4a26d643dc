/*
 * exec/write/capture_hooks.h: how the executor's writes report changed rows to the event store, which the session keeps.
 */
#ifndef RDB_EXEC_CAPTURE_HOOKS_H
#define RDB_EXEC_CAPTURE_HOOKS_H

#include "catalog/catalog.h"

typedef struct ExecCapture {
    void *arg;
    /* Asked when a locked table is opened for writing. The answer stands while ExecEnv.capture_serial does. */
    Status (*wants)(void *arg, const CatRelation *rel, bool *out_wants);
    /*
     * The row has been changed, and is in all indexes. Physical rows (CatColumn.physical), NULL where there is none; they
     * may have overflow references. `lsn` lies in one of the change's own log records.
     */
    Status (*row)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row, Lsn lsn);
    bool *wrote_uncaptured;               /* set when a row of another table changes that is not temporary */
    const struct ExecShardWrites *shards; /* shard/write_hooks.h; NULL: placements are ignored */
} ExecCapture;

#endif
