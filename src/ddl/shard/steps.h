/*
 * ddl/shard/steps.h: what the statements need to run in all members (distributed/define/definition.h).
 *
 * A step is a part of a statement that a member runs by OIDs, after home has checked the privileges and done the same.
 * A new step is a function beside the code that it repeats, and a row in steps.c.
 */
#ifndef RDB_DDL_SHARD_STEPS_H
#define RDB_DDL_SHARD_STEPS_H

#include "catalog/shard/placement.h"
#include "ddl/ddl_int.h"
#include "session/command.h"
#include "distributed/define/shared_objects.h"

/* The numbers are sent. The first argument of each is a table; the comments name the others. */
typedef enum DdlStepKind {
    STEP_MAINTAIN = 1,      /* flags, the numbers of the columns to analyse */
    STEP_CLUSTER = 2,       /* index */
    STEP_REINDEX = 3,       /* index */
    STEP_FINISH_DETACH = 4, /* partition */
    /* Of concurrent index DDL: */
    STEP_INDEX_STATE = 5,   /* index, state */
    STEP_AWAIT_HOLDERS = 6, /* lock mode */
    STEP_MERGE_INDEX = 7,   /* index */
    STEP_COPY_INDEX = 8,    /* index */
    STEP_SWAP_INDEX = 9,    /* index, copy */
    STEP_DROP_INDEX = 10,   /* index */
    /* Of conversions: */
    STEP_PLACE = 11,   /* key or 0, shards */
    STEP_UNPLACE = 12, /* nothing */
    STEP_EMPTY = 13,   /* nothing */
    /* It has no table, and takes everything from the tape: */
    STEP_EXTENSION_ROW = 14,
    STEP_TABLESPACE = 15,                     /* of a table again: index, its reltablespace */
    STEP_STAND_IN = SHARED_STEP_STAND_IN,     /* It has no table either. */
    STEP_CHECK_DROP = SHARED_STEP_CHECK_DROP, /* The same holds, and it is never sent. */
    DDL_STEPS
} DdlStepKind;

/* Runs one step. The table is locked as steps.c says. If the next argument is an index, it is one of the table's. */
typedef Status DdlStep(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args);

/*
 * step_maintain runs VACUUM, VACUUM FULL or ANALYZE on the table, as the flags say. step_cluster runs CLUSTER on an
 * index, step_reindex rebuilds an index, and step_finish_detach completes the detaching of a partition.
 */
DdlStep step_maintain, step_cluster, step_reindex, step_finish_detach;

/* Assigns an index to a tablespace, for REINDEX (TABLESPACE ...). */
DdlStep step_tablespace;

/*
 * These are the phases of concurrent index DDL. step_index_state sets an index's CatIndexState. step_await_holders
 * waits for the transactions whose locks on the table conflict with a mode. step_merge_index adds the entries that the
 * index lacks. step_copy_index creates the copy of an index for REINDEX, step_swap_index exchanges the two, and
 * step_drop_index drops an index.
 */
DdlStep step_index_state, step_await_holders, step_merge_index, step_copy_index, step_swap_index, step_drop_index;

/*
 * step_place makes the table distributed, or a reference table if the key is 0. step_unplace makes it an ordinary table
 * again. step_empty truncates it in this group.
 */
DdlStep step_place, step_unplace, step_empty;

/*
 * Makes the other groups run a step on `table`. Home calls it after it has done the step itself. Nothing is sent for a
 * temporary table, which exists only in home.
 */
STATUS ddl_send_step(Ddl *d, DdlStepKind step, const CatRelation *table, const uint32_t *args, uint32_t n_args);

/* Runs a step that home has sent, in another group. It implements DdlOps.run_step. */
STATUS ddl_run_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args);

/* ---- for statements that travel as texts (texts.c) ---- */

/* Returns whether this group is replaying a statement that home has run. */
static inline bool ddl_replays(const Ddl *d)
{
    return tape_replays(d->v);
}

/*
 * Sets *out_skips to whether a replaying group must skip this name, because it means a temporary relation in home. Home
 * and the others must all call it for each name in a list of relations.
 */
STATUS ddl_skips_temporary(Ddl *d, Str schema, Str name, bool *out_skips);

/* Sends the other groups a plain CREATE TABLE for the table that CREATE TABLE AS has made. */
STATUS ddl_send_new_table(Ddl *d, const AstCreateStmt *stmt);

/* Makes all groups use the value that home has computed: home records it, and a replaying group overwrites its own. */
STATUS ddl_agree_on_value(Ddl *d, const ValueType *type, HeapValue *io_value, bool *io_is_known);

/*
 * Fails with 0A000 if the groups could compute different results of `value` for their copies of a reference table,
 * because it is volatile or not parallel safe. `value` may be NULL.
 */
STATUS ddl_check_same_everywhere(Ddl *d, const CatRelation *rel, const Expr *value);

/*
 * Arranges for the other groups to get home's values for a new column of a reference table, if they would compute
 * different ones. Call it before the column is filled.
 */
STATUS ddl_agree_on_fill(Ddl *d, const CatRelation *rel, const CatColumn *column);

/*
 * Reserves for each group as many numbers of the column's sequence as the group has rows. Call it before a new serial
 * or identity column of a distributed table is filled.
 */
STATUS ddl_lend_numbers(Ddl *d, const CatRelation *rel, int16_t attnum);

/* ---- convert.c, maintain/maintain.c ---- */

/* Converts a table between ordinary, distributed and reference placement. It implements DdlOps.convert_table. */
STATUS ddl_convert_table(Session *s, const TableConversion *conversion);

/* Runs ANALYZE on all columns of the table, in each group that has rows of it. */
STATUS maintain_analyze(Ddl *d, const CatRelation *rel);

#endif
