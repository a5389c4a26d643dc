/*
 * exec/join/stand_in.c: a hash join that works for another operator (see join.h). The driver does not know of it: its owner hands it
 * its input, and gives its output and its figures as the owner's own.
 */
#include "base/try.h"
#include "exec/join/join.h"

Status join_stand_in_open(Op *owner, const Physical *node, Op *left, Op *right, Op **out)
{
    Exec *e = owner->exec;
    Op *op = ARENA_NEW(&e->arena, Op);
    JoinState *s = ARENA_NEW(&e->arena, JoinState);
    if (op == NULL || s == NULL) {
        return ctx_nomem(e->cx, sizeof *s);
    }
    *op = (Op){.exec = e,
               .node = node,
               .class = &op_hash_join,
               .state = s,
               .child = {left, right},
               .capacity = owner->capacity,
               .wanted = UINT32_MAX};
    s->is_stand_in = true;
    *out = op;
    TRY(op->class->open(op));
    /* A join below may have planned to keep its table for later runs, which must not lack what these filters leave out. */
    for (uint32_t i = 0; i < s->n_keys; i++) {
        s->filters[i].run = 1;
    }
    return ST_OK;
}

Status join_stand_in_step(Op *owner, Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    op->wanted = owner->wanted;
    TRY(ctx_poll(op->exec->cx));
    TRY(op->class->step(op, in, out_answer));
    owner->out = op->out;
    owner->stats.rows_removed += op->stats.rows_removed;
    owner->stats.spilled_bytes += op->stats.spilled_bytes;
    owner->stats.swapped += op->stats.swapped;
    op->stats.rows_removed = op->stats.spilled_bytes = op->stats.swapped = 0;
    return ST_OK;
}

Status join_stand_in_restart(Op *op)
{
    op->ended[0] = op->ended[1] = false;
    return op->class->restart(op);
}

void join_stand_in_end(Op *op)
{
    if (op != NULL) {
        op->class->end(op);
    }
}
