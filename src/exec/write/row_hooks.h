/*
 * exec/write/row_hooks.h: how the executor's writes call triggers, which the session fires.
 *
 * The executor calls a hook only where CatRelation.fires says that the relation has a trigger for it. Whether a trigger
 * fires for this row, in this session, is the hook's decision. A hook may run any number of other statements; the
 * transaction's view is the same afterwards.
 */
#ifndef RDB_EXEC_ROW_HOOKS_H
#define RDB_EXEC_ROW_HOOKS_H

#include "catalog/objects/trigger.h"
#include "exec/exec.h"

/* What the system columns of a row are made from. */
typedef struct RowVersion {
    Tid tid;
    uint32_t xmin, xmax;
} RowVersion;
#define ROW_NOT_STORED ((RowVersion){.xmin = 0}) /* all zero: the row is in no table */

/* A change of one row, or what a statement does as a whole. */
typedef struct RowChange {
    const CatRelation *rel;    /* that has the row */
    const CatRelation *target; /* that the statement names: `rel`, or an ancestor whose transition tables get the row */
    uint8_t event;             /* TRIGGER_INSERT, ... */
    const bool *updated;       /* UPDATE: by attnum - 1 of `rel`, whether the statement sets the column */
    /*
     * Physical rows (CatColumn.physical); NULL where the event has none. A HEAP_OVERFLOW value of the new row is that
     * of the old row in the same column, also after before_row.
     */
    const HeapValue *old_row, *new_row;
    /* A DELETE or INSERT that is one half of an UPDATE across partitions, for the target's transition tables. */
    bool moves;
    RowVersion old_version, new_version;
} RowChange;

typedef struct ExecTriggers {
    void *arg;
    /* Fires the BEFORE statement triggers. */
    Status (*before_statement)(void *arg, const RowChange *change);
    /* Queues the AFTER statement triggers. */
    Status (*after_statement)(void *arg, const RowChange *change);
    /*
     * Fires the BEFORE row triggers of a table, or the INSTEAD OF triggers of a view. io_new_row is change->new_row,
     * which they may change; new strings go to `arena`. *out_skip: a trigger has returned NULL.
     */
    Status (*before_row)(void *arg, const RowChange *change, Arena *arena, HeapValue *io_new_row, bool *out_skip);
    /* Queues the AFTER row triggers of a row that is written and in all indexes, and adds it to transition tables. */
    Status (*after_row)(void *arg, const RowChange *change);
    /* Tells whether an AFTER UPDATE row trigger of the table may read the ctid of OLD or NEW. It runs no statement. */
    Status (*reads_ctid)(void *arg, const CatRelation *rel, bool *out_reads);
    /*
     * Returns the rows of a transition table of the running trigger, or NULL if there are none. They are valid until
     * that trigger ends. *out_serial differs for each table of each call. Fails with 42P01 if the trigger has no table
     * of this name and these types.
     */
    Status (*transition_table)(void *arg, const char *name, const ValueType *types, uint32_t n_columns,
                               ExecKept **out_rows, uint64_t *out_serial);
} ExecTriggers;

/* Returns the trigger event of an INSERT, UPDATE or DELETE. */
static inline uint8_t trigger_event_of(LogicalModifyKind kind)
{
    return kind == LOGICAL_INSERT ? TRIGGER_INSERT : kind == LOGICAL_UPDATE ? TRIGGER_UPDATE : TRIGGER_DELETE;
}

#endif
