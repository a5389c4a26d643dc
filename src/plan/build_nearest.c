/*
 * plan/build_nearest.c: ORDER BY a distance of pg_trgm with LIMIT.
 *
 * Key idea: the index finds the texts that reach the threshold of similarity, and each of those is nearer than all others. So they come
 * first, and the table is read only if they are too few:
 *
 *   Sort (Limit (Append (Sort (rows that are similar), Filter not similar (Sort (all rows)))))
 *
 * The last sort changes no order. It has all rows found in one step, so that a cursor cannot see two values of the threshold.
 */
#include "plan/build.h"
#include "plan/order.h"
#include "types/extensions/trigram/trigram.h"

typedef struct Nearest {
    const Rel *input; /* of the sort */
    const Rel *scan;
    PlanOrder order;
    const Expr *is_similar;
    const Expr *enough[2]; /* count and offset */
} Nearest;

static bool is_fixed(const Expr *e)
{
    return e == NULL || (e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) == 0;
}

/* A table with conditions that can be tested twice; NULL: it is something else. */
static const Rel *table_of(const Rel *r)
{
    for (uint32_t i = 0; r->kind == LOGICAL_FILTER && i < r->conds.n; i++) {
        if (!is_fixed(r->conds.v[i])) {
            return NULL;
        }
    }
    r = r->kind == LOGICAL_FILTER ? r->left : r;
    return r->kind == LOGICAL_SCAN && !r->l->u.scan.past && r->l->u.scan.cursor == NULL ? r : NULL;
}

/* Leaves io->is_similar NULL unless the first key is such a distance, from the least on. */
static Status find_order(Planner *p, const Logical *sort, Nearest *io)
{
    const LogicalSort *by = sort->u.sort.keys;
    const Expr *first;
    TRY(place_aliases(p, by->key, &first));
    const OperRow *similar = first->kind == EXPR_CALL ? trigram_operator_of_distance(first->u.call->oper) : NULL;
    if (similar == NULL || by->descending || by->nulls_first) {
        return ST_OK;
    }
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, sort->u.sort.n);
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, sort->u.sort.n);
    if (keys == NULL || order == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        order[i] = (PhysicalSortKey){by[i].descending, by[i].nulls_first};
        TRY(place_aliases(p, by[i].key, &keys[i]));
        if (!is_fixed(keys[i])) {
            return ST_OK;
        }
    }
    io->order.keys = keys;
    io->order.order = order;
    io->order.n = sort->u.sort.n;
    return expr_operator(&p->b, similar, first->args[0], first->args[1], OID_BOOL,
                         first->u.call->call.args[0].collation, first->location, &io->is_similar);
}

/* Does an index serve the similarity, while none serves the query's own conditions? */
static Status index_helps(Planner *p, const Nearest *x, bool *out)
{
    Exprs conds = {0};
    PhysicalCost cost;
    bool is_served_anyway;
    TRY(x->input != x->scan ? plan_append(p, &conds, &x->input->conds) : ST_OK);
    TRY(scan_price(p, x->scan, &conds, NULL, &cost, &is_served_anyway));
    TRY(PUSH(p, &conds, x->is_similar));
    TRY(scan_price(p, x->scan, &conds, NULL, &cost, out));
    *out &= !is_served_anyway;
    return ST_OK;
}

/* The nearest of the rows that satisfy `cond` (NULL: of all), as many as the limit can use. */
static Status build_top(Planner *p, const Nearest *x, const Expr *cond, Physical **out)
{
    Exprs conds = {0};
    TRY(cond != NULL ? PUSH(p, &conds, cond) : ST_OK);
    p->order = NULL;
    TRY(build_rel(p, x->input, conds, out));
    TRY(order_complete(p, &x->order, out));
    return place_exprs(p, x->enough, x->enough[1] != NULL ? 2 : 1, &(*out)->u.sort.top);
}

static Status build_similar_first(Planner *p, const Nearest *x, Physical **out)
{
    const Expr *differs;
    Physical *near, *far;
    TRY(build_top(p, x, x->is_similar, &near));
    TRY(build_columns(p, &x->scan->l->columns, NULL, &near));
    TRY(build_top(p, x, NULL, &far));
    TRY(expr_bool_test(&p->b, x->is_similar, EXPR_IS_NOT_TRUE, &differs));
    TRY(build_filter(p, &(Exprs){&differs, 1, 1}, &far));
    TRY(build_columns(p, &x->scan->l->columns, NULL, &far));
    TRY(build_node(p, PHYSICAL_APPEND, near, far, out));
    (*out)->ids = far->ids;
    (*out)->types = far->types;
    (*out)->n_columns = far->n_columns;
    cost_node(p, *out);
    return ST_OK;
}

Status build_nearest(Planner *p, const Rel *limit, double rows, Physical **out)
{
    const Rel *sort = limit->left;
    bool helps = false;
    *out = NULL;
    if (sort->kind != LOGICAL_SORT || rows < 0 || limit->l->u.limit.with_ties || !is_fixed(limit->count) ||
        !is_fixed(limit->offset) || !p->plan->statement->read_only) {
        return ST_OK;
    }
    Nearest x = {sort->left, table_of(sort->left), {.limit = rows}, NULL, {limit->count, limit->offset}};
    TRY(x.scan != NULL ? find_order(p, sort->l, &x) : ST_OK);
    TRY(x.is_similar != NULL ? index_helps(p, &x, &helps) : ST_OK);
    if (!helps) {
        return ST_OK;
    }
    TRY(build_similar_first(p, &x, out));
    TRY(build_node(p, PHYSICAL_LIMIT, *out, NULL, out));
    TRY(place_exprs(p, &limit->count, 1, &(*out)->u.limit.count));
    TRY(limit->offset != NULL ? place_exprs(p, &limit->offset, 1, &(*out)->u.limit.offset) : ST_OK);
    cost_node(p, *out);
    return order_complete(p, &x.order, out);
}
