/*
 * exec/long_values/outlet.h: the handling of an operator's output once the plan has met long (out-of-line) values.
 * Private.
 *
 * An *outlet* returns a chunk in slices that are bounded in bytes. It also replaces references by their values
 * (detoasts them), unless the consumer of the rows is known to accept references. README.md has the rules.
 */
#ifndef RDB_EXEC_LONG_VALUES_OUTLET_H
#define RDB_EXEC_LONG_VALUES_OUTLET_H

#include "exec/exec_int.h"

/*
 * Returns the next slice of op->out, with the references read that its consumer needs as bytes. The slice is valid
 * until the next call. Sets op->n_sliced, which is 0 after the last slice.
 */
STATUS outlet_next(Op *op, Chunk **out_slice);
/*
 * Shortens *io_chunk, which `op` has just returned, to its first n_taken rows. The operator returns the other rows
 * again, with the same row numbers, before it does anything else.
 */
STATUS outlet_hand_back(Op *op, uint32_t n_taken, const Chunk **io_chunk);
/* Frees the operator's outlet, if it has one. */
void outlet_free(Op *op);

/* Marks the plan as having met long values. From then on each operator's output passes through an outlet. */
void exec_note_long_values(Exec *e);
/*
 * Turns the out-of-line value *io_value of `rel` into a reference, as long_ref_make does. It first marks the plan as
 * having met long values, which must happen before a reference enters a chunk.
 */
STATUS exec_refer(Exec *e, const CatRelation *rel, Arena *arena, HeapValue *io_value);
/*
 * Marks the plan as having met long values if `rows` holds a reference or a long string. An operator whose rows come
 * from another plan must call it.
 */
void exec_look_for_long_values(Exec *e, const Chunk *rows);

/* Returns whether the chunk's own string buffers have reached LONG_CHUNK_BYTES. */
bool chunk_owns_many_bytes(const Chunk *c);
/*
 * Returns whether an operator that is filling `c` should return it before it is full, because it holds many bytes of
 * long values.
 */
static inline bool op_chunk_is_heavy(const Op *op, const Chunk *c)
{
    return exec_met_long_values(op->exec) && c->count > 0 && chunk_owns_many_bytes(c);
}

#endif
