/*
 * plan/join/join_merge.c: merge joins: both sides in the order of their keys, ascending and with NULLs last. A table whose index has that order is
 * read by it when that costs less than sorting.
 */
#include "plan/foreign/foreign_int.h"
#include "plan/join/join.h"
#include "plan/order.h"

PhysicalCost join_sorted_cost(const Planner *p, const PhysicalCost *side)
{
    PhysicalCost sorted = *side;
    sorted.startup = sorted.total = side->total + cost_sort(p, side->rows, side->width);
    return sorted;
}

PhysicalCost join_merge_cost(const Planner *p, const PhysicalCost *left, const PhysicalCost *right, uint32_t n_keys)
{
    const PlanSettings *c = p->settings;
    return (PhysicalCost){
        .startup = left->startup + right->startup,
        .total = left->total + right->total +
                 (left->rows + right->rows) * (c->cpu_tuple_cost + n_keys * c->cpu_operator_cost),
        .width = left->width + right->width,
    };
}

/* The leaf's table by an index in this order, if that is cheaper; *out NULL: it is not. */
static Status by_index(Planner *p, const Leaf *leaf, const PlanOrder *order, double sorted, Physical **out)
{
    const Rel *r = leaf->rel->kind == LOGICAL_FILTER ? leaf->rel->left : leaf->rel;
    Physical *n;
    *out = NULL;
    if (r->kind != LOGICAL_SCAN || leaf->lateral) {
        return ST_OK;
    }
    TRY(build_rel(p, leaf->rel, leaf->conds, order, &n));
    /* A remote server sorts by its own types and collations, and a merge in another order would miss rows. */
    const bool may_be_remote = foreign_is_used(p) && n->kind != PHYSICAL_INDEX_SCAN;
    *out = order_is_served(order, n) && n->cost.total < sorted && !may_be_remote ? n : NULL;
    return ST_OK;
}

/* `leaf` NULL: the side is a join. */
static Status sort_side(Planner *p, const Leaf *leaf, const Exprs *keys, Physical **io)
{
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, keys->n);
    const PhysicalCost *c = &(*io)->cost;
    Physical *n;
    if (order == NULL) {
        return plan_nomem(p);
    }
    const PlanOrder wanted = {.keys = keys->v, .order = order, .n = keys->n, .limit = -1};
    if (leaf != NULL) {
        TRY(by_index(p, leaf, &wanted, join_sorted_cost(p, c).total, &n));
        if (n != NULL) {
            *io = n;
            bool tested = leaf->late_at != NULL && leaf->late_at->method == JOIN_LEAF; /* in the plan that *io was */
            return tested ? build_filter(p, &leaf->late, io) : ST_OK;
        }
    }
    TRY(build_node(p, PHYSICAL_SORT, *io, NULL, &n));
    n->u.sort.order = order;
    n->u.sort.keys = (PhysicalExprs){.exprs = keys->v, .n = keys->n};
    order_promise(n, &wanted, wanted.n);
    cost_node(p, n);
    *io = n;
    return ST_OK;
}

static const Leaf *leaf_of(const Group *g, const JoinTree *t)
{
    return t->method == JOIN_LEAF ? &g->v[join_first(t->leaves)] : NULL;
}

Status join_make_merge(Group *g, const JoinTree *t, LogicalJoinKind kind, const JoinKeys *k, Physical *left,
                       Physical *right, Physical **out)
{
    Planner *p = g->p;
    TRY(sort_side(p, t != NULL ? leaf_of(g, t->left) : &g->v[0], &k->left, &left));
    TRY(sort_side(p, t != NULL ? leaf_of(g, t->right) : &g->v[1], &k->right, &right));
    TRY(build_node(p, PHYSICAL_MERGE_JOIN, left, right, out));
    (*out)->u.join = (PhysicalJoin){.kind = kind,
                                    .left_keys = {.exprs = k->left.v, .n = k->left.n},
                                    .right_keys = {.exprs = k->right.v, .n = k->right.n},
                                    .null_equal = k->any_null_equal ? k->null_equal.v : NULL};
    (*out)->cost = join_merge_cost(p, &left->cost, &right->cost, k->left.n);
    (*out)->cost.rows = left->cost.rows > right->cost.rows ? left->cost.rows : right->cost.rows;
    return build_condition(p, &k->rest, &(*out)->u.join.condition);
}
