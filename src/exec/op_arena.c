/*
 * exec/op_arena.c: operators that are freed before their execution ends.
 *
 * The operators of a member's scan allocate from op_arena, which op_tree_in chooses. Those that write to a partition
 * allocate from the execution's arena, whose place another one takes while they open (exec_swap_arena).
 */
#include "exec/exec_int.h"
#include "exec/long_values/outlet.h"

void exec_swap_arena(Exec *e, Arena *other)
{
    const Arena own = e->arena;
    e->arena = *other;
    *other = own;
}

/* A freed tree leaves an Op without a class in e->ops, which keeps the statistics of its root. */
Status op_tree_in(Exec *e, Arena *arena, const Physical *root, Op **out_op)
{
    Op *remains = e->ops[root->id];
    e->ops[root->id] = NULL;
    ASSERT(e->ops_arena == NULL);
    e->ops_arena = arena;
    const Status st = op_tree_plain(e, root, out_op);
    e->ops_arena = NULL;
    if (st == ST_OK && remains != NULL) {
        (*out_op)->stats = remains->stats;
        (*out_op)->remains = remains;
    }
    return st;
}

Status op_tree_free(Op *root, uint32_t n_nodes)
{
    Exec *e = root->exec;
    const uint32_t first = root->first, n = root->number + 1 - first;
    Op *remains = root->remains != NULL ? root->remains : ARENA_NEW(&e->arena, Op);
    if (remains == NULL) {
        return ctx_nomem(e->cx, sizeof *remains);
    }
    for (uint32_t i = first + n; i-- > first;) {
        Op *op = e->order[i];
        outlet_free(op);
        if (op->class->end != NULL) {
            op->class->end(op);
        }
    }
    memset(&e->ops[root->node->id], 0, n_nodes * sizeof(Op *));
    remains->stats = root->stats;
    e->ops[root->node->id] = remains;
    e->n_ops -= n;
    for (uint32_t i = first; i < e->n_ops; i++) {
        Op *later = e->order[i] = e->order[i + n];
        later->first -= n;
        later->number -= n;
    }
    return ST_OK;
}
