/*
 * exec/join/fallback.h: the hash join that takes over the remaining left rows of a nested loop (PhysicalJoin.fallback). Private.
 *
 * What a left row gives does not depend on the other left rows, for each kind of join that a loop can do. So the change is possible
 * between any two of them.
 *
 * A loop that promises an order changes only if the table fits into memory and no left row can give two rows.
 */
#ifndef RDB_EXEC_JOIN_FALLBACK_H
#define RDB_EXEC_JOIN_FALLBACK_H

#include "exec/collect.h"

/* Starts as zeros. */
typedef struct Fallback {
    Op *join;        /* NULL: it was never needed */
    Op *scan;        /* of the rows that were looked up; NULL: the loop has kept its right side, */
    RowReader *kept; /* and this reads it */
    bool is_active;
    bool is_refused; /* the hash join would lose the order, so fallback_begin leaves the rows to the loop */
    Chunk rest;      /* of the left chunk that the loop had begun */
    uint16_t *rest_sel;
    bool has_rest;
} Fallback;

/* The rows of `left` from number `first` on, and all later ones, go to the hash join. `repeats`: the loop is likely to start over. */
STATUS fallback_begin(Op *loop, Fallback *f, const Chunk *left, uint32_t first, RowReader *kept, bool repeats);
/* The loop's step while f->is_active. */
STATUS fallback_step(Op *loop, Fallback *f, const Chunk *in, ExecAnswer *out_answer);
/* It stays active if its table is good for the next run. */
STATUS fallback_restart(Fallback *f);
void fallback_end(Fallback *f);

#endif
