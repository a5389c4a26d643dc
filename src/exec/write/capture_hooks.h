/*
 * exec/write/capture_hooks.h: how the executor's writes report changed rows to the event store, which the session
 * keeps.
 */
#ifndef RDB_EXEC_CAPTURE_HOOKS_H
#define RDB_EXEC_CAPTURE_HOOKS_H

#include "catalog/catalog.h"

typedef struct ExecCapture {
    void *arg;
    /*
     * Sets *out_wants to whether changes of `rel` are captured. It is called when the locked table is opened for
     * writing. The answer holds until ExecEnv.capture_serial changes.
     */
    Status (*wants)(void *arg, const CatRelation *rel, bool *out_wants);
    /*
     * Reports a row that has been changed and is in all indexes. The rows are physical (CatColumn.physical), may have
     * overflow references, and are NULL where the change has none. `lsn` lies in one of the change's own WAL records.
     */
    Status (*row)(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row, Lsn lsn);
    bool *wrote_uncaptured;               /* set when a row of another table changes that is not temporary */
    const struct ExecShardWrites *shards; /* shard/write_hooks.h; NULL: placements are ignored */
} ExecCapture;

#endif
