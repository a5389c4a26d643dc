/*
 * ddl/shard/steps.h: what the statements need to run in all members (distributed/define/definition.h).
 *
 * A step is a part of a statement that a member runs by OIDs, after home has checked the privileges and done the same. A new
 * step is a function beside the code that it repeats, and a row in steps.c.
 */
#ifndef RDB_DDL_SHARD_STEPS_H
#define RDB_DDL_SHARD_STEPS_H

#include "catalog/shard/placement.h"
#include "ddl/ddl_int.h"
#include "session/command.h"
#include "distributed/define/definition.h"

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
    DDL_STEPS
} DdlStepKind;

/* The table is locked as steps.c says. If the next argument is an index, it is one of the table's. */
typedef Status DdlStep(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args);
DdlStep step_maintain, step_cluster, step_reindex, step_finish_detach;
DdlStep step_index_state, step_await_holders, step_merge_index, step_copy_index, step_swap_index, step_drop_index;
DdlStep step_place, step_unplace, step_empty;

/*
 * Called in home, after home has done the step itself. Sends nothing for a temporary table, which exists only in home.
 */
STATUS ddl_send_step(Ddl *d, DdlStepKind step, const CatRelation *table, const uint32_t *args, uint32_t n_args);
/* DdlOps.run_step */
STATUS ddl_run_step(Session *s, uint32_t step, const uint32_t *args, uint32_t n_args);

/* ---- for statements that travel as texts (texts.c) ---- */

static inline bool ddl_replays(const Ddl *d)
{
    return tape_replays(d->v);
}

/*
 * To be called for each name in a list of relations. In a member, *out_skips is true if the name means a temporary
 * relation in home.
 */
STATUS ddl_skips_temporary(Ddl *d, Str schema, Str name, bool *out_skips);
/* CREATE TABLE AS has made its table: the members get a plain CREATE TABLE. */
STATUS ddl_send_new_table(Ddl *d, const AstCreateStmt *stmt);
/* Makes a value that home has computed that of all members. */
STATUS ddl_agree_on_value(Ddl *d, const ValueType *type, HeapValue *io_value, bool *io_is_known);
/* 0A000 if each member would compute other values for its copy of a reference table. `value` may be NULL. */
STATUS ddl_check_same_everywhere(Ddl *d, const CatRelation *rel, const Expr *value);
/* Before a new column of a reference table is filled: if the members would compute other values, they get home's. */
STATUS ddl_agree_on_fill(Ddl *d, const CatRelation *rel, const CatColumn *column);
/* Before a new serial or identity column is filled: gives each group as many numbers of its sequence as it has rows. */
STATUS ddl_lend_numbers(Ddl *d, const CatRelation *rel, int16_t attnum);

/* ---- convert.c, maintain/maintain.c ---- */

/* DdlOps.convert_table */
STATUS ddl_convert_table(Session *s, const TableConversion *conversion);
/* ANALYZE of all columns, in each group that has rows of the table. */
STATUS maintain_analyze(Ddl *d, const CatRelation *rel);

#endif
