/*
 * exec/join/fallback.h: the hash join that takes over the remaining left rows of a nested loop (PhysicalJoin.fallback).
 * Private.
 *
 * What a left row gives does not depend on the other left rows, for each kind of join that a loop can do. So the change
 * is possible between any two of them.
 *
 * A loop that promises an order changes only if the table fits into memory and no left row can give two rows.
 */
#ifndef RDB_EXEC_JOIN_FALLBACK_H
#define RDB_EXEC_JOIN_FALLBACK_H

#include "exec/collect.h"

/* The fallback state of one nested loop. It starts zeroed. */
typedef struct Fallback {
    Op *join;        /* NULL: it was never needed */
    Op *scan;        /* of the rows that were looked up; NULL: the loop has materialized its right side */
    RowReader *kept; /* reads that materialized side */
    bool is_active;
    bool is_refused; /* the hash join would lose the order, so fallback_begin leaves the rows to the loop */
    Chunk rest;      /* of the left chunk that the loop had begun */
    uint16_t *rest_sel;
    bool has_rest;
} Fallback;

/*
 * Switches the loop to the hash join, for the rows of `left` from number `first` on and for all later chunks. If the
 * join would lose an order that the plan needs, it sets f->is_refused and the loop continues. `kept` reads the
 * materialized right side, if there is one. `repeats` says that the loop is likely to be rescanned.
 */
STATUS fallback_begin(Op *loop, Fallback *f, const Chunk *left, uint32_t first, RowReader *kept, bool repeats);
/* Runs one step of the hash join in place of the loop's own step. Call it while f->is_active. */
STATUS fallback_step(Op *loop, Fallback *f, const Chunk *in, ExecAnswer *out_answer);
/* Prepares the fallback for a rescan of the loop. It stays active if its hash table is still valid for the next run. */
STATUS fallback_restart(Fallback *f);
/* Frees the hash join, if one was created. */
void fallback_end(Fallback *f);

#endif
