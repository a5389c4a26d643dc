/*
 * plan/join/join_stream.c: which scan of a subquery the keys of a hash join above it will filter (exec/runtime/filter.h).
 *
 * It serves estimates only, and follows just the left sides of joins: the executor finds the real way when it builds the operators.
 */
#include "plan/join/join.h"

/* What the column stands for outside its subquery; NULL: it is no other column. */
static const Expr *copied_column(const Planner *p, const Expr *column)
{
    const Column *c = plan_column(p, column->u.column);
    const bool is_projected = c->producer != NULL && c->producer->kind == LOGICAL_PROJECT;
    const Expr *e = is_projected ? c->producer->u.project.v[c->index] : NULL;
    return e != NULL && e->kind == EXPR_COLUMN && e->u.column != column->u.column ? e : NULL;
}

static bool streams_left_rows(const Physical *n)
{
    if (n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_NESTED_LOOP) {
        return n->u.join.kind != LOGICAL_RIGHT && n->u.join.kind != LOGICAL_FULL && !n->u.join.right_only;
    }
    return n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_PROJECT;
}

const Physical *join_streaming_scan(const Planner *p, const Physical *plan, const Expr *key)
{
    ASSERT(key->kind == EXPR_COLUMN);
    while (streams_left_rows(plan)) {
        plan = plan->left;
    }
    if (plan->kind != PHYSICAL_SEQ_SCAN) {
        return NULL;
    }
    for (const Expr *e = key; e != NULL; e = copied_column(p, e)) {
        key = e;
    }
    const Logical *l = plan_column(p, key->u.column)->producer;
    return l != NULL && l->kind == LOGICAL_SCAN && l->u.scan.range == plan->u.scan.range ? plan : NULL;
}
