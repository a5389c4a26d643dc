/*
 * exec/long_values/outlet.h: what the driver does with an operator's chunks once the plan has met long values. Private.
 *
 * An outlet gives a chunk out in slices that are bounded in bytes, and reads the references that the receiver of the
 * rows is not known to take. README.md has the rules.
 */
#ifndef RDB_EXEC_LONG_VALUES_OUTLET_H
#define RDB_EXEC_LONG_VALUES_OUTLET_H

#include "exec/exec_int.h"

/* The next slice of op->out, valid until the next call. It sets op->n_sliced, which is 0 after the last slice. */
STATUS outlet_next(Op *op, Chunk **out_slice);
void outlet_free(Op *op); /* it need not have one */

/* long_ref_make for a value that is to enter a chunk of the execution (L1). */
STATUS exec_refer(Exec *e, const CatRelation *rel, Arena *arena, HeapValue *io_value);
/* For an operator whose rows come from another plan, and so may hold references or long strings (L1). */
void exec_look_for_long_values(Exec *e, const Chunk *rows);

bool chunk_owns_many_bytes(const Chunk *c);
/* For an operator that copies rows into a chunk: is it to be given out before it has all its rows? */
static inline bool op_chunk_is_heavy(const Op *op, const Chunk *c)
{
    return exec_met_long_values(op->exec) && c->count > 0 && chunk_owns_many_bytes(c);
}

#endif
