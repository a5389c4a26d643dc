/*
 * plan/foreign/push.c: moves the work of operators into the query of the foreign scan below them.
 *
 * The clauses of a query apply in SQL's order, so an operator can move only while no later clause is there.
 */
#include <math.h>

#include "plan/build.h"
#include "plan/foreign/foreign_int.h"
#include "plan/order.h"
#include "plan/walk.h"

static bool is_unlimited_select(const Physical *n)
{
    return n != NULL && n->kind == PHYSICAL_FOREIGN_SCAN && n->u.foreign->query.command == FOREIGN_SELECT &&
           n->u.foreign->query.limit == NULL && n->u.foreign->query.offset == NULL;
}

/* The rows that the server no longer sends cost nothing. */
static void reduce_rows(Physical *scan, double rows)
{
    PhysicalCost *cost = &scan->cost;
    rows = fmax(1, fmin(rows, cost->rows));
    cost->total = fmax(cost->startup, cost->total - (cost->rows - rows) * scan->u.foreign->estimate.row_cost);
    cost->rows = rows;
}

/* ---- WHERE and HAVING ---- */

Status foreign_push_conditions(Planner *p, Physical *n, Exprs *io_conds)
{
    Exprs rest = {0}, pushed = {0}, translated = {0};
    if (!is_unlimited_select(n) || io_conds->n == 0) {
        return ST_OK;
    }
    ForeignQuery *q = &n->u.foreign->query;
    p->calls = n->cost.rows;
    for (uint32_t i = 0; i < io_conds->n; i++) {
        const Expr *e, *remote = NULL;
        TRY(place_expr(p, io_conds->v[i], &e));
        if ((e->facts & EXPR_HAS_COLUMN) != 0) {
            TRY(foreign_translate(p, n, e, &remote));
        }
        TRY(PUSH(p, remote != NULL ? &pushed : &rest, e));
        if (remote != NULL) {
            TRY(PUSH(p, &translated, remote));
        }
    }
    *io_conds = rest;
    if (pushed.n > 0) {
        reduce_rows(n, n->cost.rows * cost_scaled(p, cost_conditions(p, &pushed, n->cost.rows)));
    }
    return foreign_append(p, q->is_grouped ? &q->having : &q->conditions, translated.v, translated.n);
}

/* ---- ORDER BY ---- */

/* `placed` are the keys of `order`. */
static Status push_sort_keys(Planner *p, Physical *scan, const PlanOrder *order, const PhysicalExprs *placed)
{
    ForeignQuery *q = &scan->u.foreign->query;
    LogicalExprs keys;
    TRY(foreign_translate_all(p, scan, (LogicalExprs){placed->exprs, placed->n}, true, &keys));
    if (keys.v == NULL) {
        return ST_OK;
    }
    LogicalSort *sort = ARENA_ARRAY(p->b.arena, LogicalSort, keys.n);
    if (sort == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < keys.n; i++) {
        sort[i] = (LogicalSort){keys.v[i], order->order[i].descending, order->order[i].nulls_first};
    }
    q->order = sort;
    q->n_order = keys.n;
    order_promise(scan, order, order->n);
    return ST_OK;
}

Status foreign_push_order(Planner *p, Physical *scan, const PlanOrder *order)
{
    PhysicalExprs placed;
    for (uint32_t i = 0; i < order->n; i++) {
        if ((order->keys[i]->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE)) != 0) {
            return ST_OK;
        }
    }
    TRY(place_exprs(p, order->keys, order->n, &placed));
    return push_sort_keys(p, scan, order, &placed);
}

static PlanOrder promised_order(const Physical *n)
{
    return (PlanOrder){.keys = n->order.keys, .order = n->order.directions, .n = n->order.n};
}

static Status push_sort(Planner *p, Physical **io)
{
    Physical *sort = *io, *scan = sort->left;
    const PlanOrder order = promised_order(sort);
    if (order.n != sort->u.sort.keys.n) {
        return ST_OK;
    }
    TRY(push_sort_keys(p, scan, &order, &sort->u.sort.keys));
    *io = scan->order.keys == order.keys && scan->order.n == order.n ? scan : sort;
    return ST_OK;
}

/* ---- GROUP BY ---- */

/* Translates the keys and then the calls of an aggregate. */
static Status translate_groups(Planner *p, const PhysicalAggregate *a, Physical *scan, LogicalExprs *out)
{
    Exprs placed = {0};
    *out = (LogicalExprs){0};
    for (uint32_t i = 0; i < a->n_keys + a->n_calls; i++) {
        const Expr *e = i < a->n_keys ? a->inputs.exprs[i] : a->calls[i - a->n_keys].expr;
        if ((e->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE)) != 0) {
            return ST_OK;
        }
        TRY(place_expr(p, e, &e));
        TRY(PUSH(p, &placed, e));
    }
    return foreign_translate_all(p, scan, (LogicalExprs){placed.v, placed.n}, true, out);
}

/* It works on a copy of the scan, which is dropped if the server cannot give the order that the aggregate promises. */
static Status push_aggregate(Planner *p, Physical **io)
{
    const Physical *n = *io;
    const PhysicalAggregate *a = &n->u.aggregate;
    const ForeignQuery *below = &n->left->u.foreign->query;
    LogicalExprs values;
    if (below->is_grouped || below->lock != NULL || a->grouping_sets != NULL || a->n_groupings > 0 ||
        n->n_columns == 0 || (a->n_calls > 0 && below->n_order > (a->sorted ? a->n_keys : 0))) {
        return ST_OK; /* string_agg and its like may rely on the order of a subquery */
    }
    Physical *scan = arena_copy(p->b.arena, n->left, sizeof *scan);
    PhysicalForeign *f = arena_copy(p->b.arena, n->left->u.foreign, sizeof *f);
    ForeignColumn *columns = ARENA_ARRAY(p->b.arena, ForeignColumn, n->n_columns);
    if (scan == NULL || f == NULL || columns == NULL) {
        return plan_nomem(p);
    }
    scan->u.foreign = f;
    TRY(translate_groups(p, a, scan, &values));
    if (values.v == NULL) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < n->n_columns; i++) {
        columns[i].value = values.v[i];
    }
    f->columns = columns;
    f->query.is_grouped = true;
    f->query.group_keys = (LogicalExprs){values.v, a->n_keys};
    f->query.n_order = 0;
    scan->order = (PhysicalOrder){0};
    scan->ids = n->ids;
    scan->types = n->types;
    scan->n_columns = n->n_columns;
    reduce_rows(scan, n->cost.rows);
    scan->cost.startup = scan->cost.total;
    const PlanOrder order = promised_order(n);
    if (order.n > 0) {
        TRY(foreign_push_order(p, scan, &order));
    }
    *io = scan->order.n == order.n ? scan : *io;
    return ST_OK;
}

/* ---- LIMIT ---- */

static bool is_volatile(const PhysicalExprs *exprs)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < exprs->n; i++) {
        facts |= exprs->exprs[i]->facts;
    }
    return (facts & EXPR_HAS_VOLATILE) != 0;
}

static Status push_limit(Planner *p, Physical **io)
{
    Physical *limit = *io, *child = limit->left;
    Physical *scan = child->kind == PHYSICAL_PROJECT && !is_volatile(&child->u.project) ? child->left : child;
    const PhysicalExprs *count = &limit->u.limit.count, *offset = &limit->u.limit.offset;
    const Expr *both[2] = {NULL, NULL};
    LogicalExprs values;
    if (!is_unlimited_select(scan) || limit->u.limit.ties.n > 0 || count->n + offset->n == 0) {
        return ST_OK;
    }
    both[0] = count->n > 0 ? count->exprs[0] : offset->exprs[0];
    both[1] = offset->n > 0 ? offset->exprs[0] : NULL;
    TRY(foreign_translate_all(p, scan, (LogicalExprs){both, count->n + offset->n}, false, &values));
    if (values.v == NULL) {
        return ST_OK;
    }
    scan->u.foreign->query.limit = count->n > 0 ? values.v[0] : NULL;
    scan->u.foreign->query.offset = offset->n > 0 ? values.v[values.n - 1] : NULL;
    scan->cost = child->cost = limit->cost;
    *io = child;
    return ST_OK;
}

Status foreign_push_operator(Planner *p, Physical **io)
{
    switch ((*io)->kind) {
    case PHYSICAL_AGGREGATE: return is_unlimited_select((*io)->left) ? push_aggregate(p, io) : ST_OK;
    case PHYSICAL_SORT: return is_unlimited_select((*io)->left) ? push_sort(p, io) : ST_OK;
    case PHYSICAL_LIMIT: return push_limit(p, io);
    default: return ST_OK;
    }
}

/* ---- FOR UPDATE ---- */

Status foreign_push_lock(Planner *p, Physical *n, uint32_t range, const LogicalRowLock *mode)
{
    Physical *child;
    TRY(plan_deeper(p));
    if (n->kind == PHYSICAL_FOREIGN_SCAN && n->u.foreign->range == range) {
        ForeignQuery *q = &n->u.foreign->query;
        const bool is_stronger = q->lock == NULL || mode->strength > q->lock->strength;
        q->lock = q->relation->wrapper->can_evaluate != NULL && is_stronger ? mode : q->lock;
    }
    for (uint32_t i = 0; (child = physical_child(n, i)) != NULL; i++) {
        TRY(foreign_push_lock(p, child, range, mode));
    }
    return ST_OK;
}
