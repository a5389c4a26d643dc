/*
 * plan/build_window.c: window functions: the order their rows come in, and what they compute.
 *
 * The binder has stacked the windows so that what an upper one is ordered by is often the beginning of the lower one's order. So each asks
 * its input for its order like any ORDER BY, and sorts only when it does not get it.
 */
#include "plan/build.h"

#include <math.h>

#include "base/testing/code_paths.h"
#include "expr/pred.h"
#include "parse/ast.h"
#include "plan/nearest.h"
#include "plan/order.h"
#include "plan/window_arguments.h"
#include "plan/window_hashed.h"

/* ---- order ---- */

static Status window_order(Planner *p, const LogicalWindow *w, PlanOrder *out)
{
    uint32_t n = w->partition.n + w->n_order;
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, n);
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, n);
    if (keys == NULL || order == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n; i++) {
        const LogicalSort *s = i < w->partition.n ? NULL : &w->order[i - w->partition.n];
        TRY(place_aliases(p, s != NULL ? s->key : w->partition.v[i], &keys[i]));
        order[i] = s != NULL ? (PhysicalSortKey){s->descending, s->nulls_first} : (PhysicalSortKey){0};
    }
    *out = (PlanOrder){.keys = keys, .order = order, .n = n, .limit = -1};
    return ST_OK;
}

/* The input of the window in its order, of which `limit` rows will be read (-1: all).
 * *out_unsorted is what lies below a sort that was made for it, or else the input itself. */
static Status build_sorted(Planner *p, const Rel *r, Exprs conds, double limit, Physical **out, Physical **out_unsorted)
{
    PlanOrder mine;
    TRY(window_order(p, &r->l->u.window, &mine));
    mine.limit = limit;
    mine.partial = limit >= 0 && p->settings->enable_incremental_sort;
    TRY(build_rel(p, r->left, conds, mine.n > 0 ? &mine : NULL, out));
    *out_unsorted = *out;
    return order_complete(p, &mine, out);
}

/* ---- conditions that whole partitions pass or fail ---- */

typedef struct OfPartition {
    const Planner *p;
    const Rel *r;
    const Exprs *keys;
    bool yes;
    Status failed;
} OfPartition;

static ExprVisit visit_condition(void *arg, const Expr *e)
{
    OfPartition *o = arg;
    for (uint32_t i = 0; i < o->keys->n; i++) {
        bool same = false;
        o->failed = expr_equal(o->keys->v[i], e, o->p->cx->err, &same);
        if (o->failed != ST_OK || same) {
            return same ? EXPR_SKIP : EXPR_STOP;
        }
    }
    o->yes &= e->kind != EXPR_COLUMN || !rel_has(o->r, plan_column(o->p, e->u.column)->place);
    return o->yes ? EXPR_DESCEND : EXPR_STOP;
}

Status build_push_by_keys(Planner *p, const Rel *r, const LogicalExprs *by, Exprs *conds, Exprs *below)
{
    Exprs keys = {0};
    Exprs rest = {0};
    for (uint32_t i = 0; i < by->n && conds->n > 0; i++) {
        const Expr *key;
        TRY(place_aliases(p, by->v[i], &key));
        TRY(PUSH(p, &keys, key));
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e));
        OfPartition o = {.p = p, .r = r, .keys = &keys};
        o.yes = keys.n > 0 && build_is_movable(e);
        if (o.yes) {
            TRY(expr_walk(e, visit_condition, &o, p->cx->err));
            TRY(o.failed);
        }
        TRY(PUSH(p, o.yes ? below : &rest, conds->v[i]));
    }
    *conds = rest;
    return ST_OK;
}

/* ---- calls ---- */

PhysicalWindowFn build_window_function(const FnRow *fn)
{
    static const char *const names[] = {
        [WINDOW_ROW_NUMBER] = "row_number",
        [WINDOW_RANK] = "rank",
        [WINDOW_DENSE_RANK] = "dense_rank",
        [WINDOW_PERCENT_RANK] = "percent_rank",
        [WINDOW_CUME_DIST] = "cume_dist",
        [WINDOW_NTILE] = "ntile",
        [WINDOW_LAG] = "lag",
        [WINDOW_LEAD] = "lead",
        [WINDOW_FIRST_VALUE] = "first_value",
        [WINDOW_LAST_VALUE] = "last_value",
        [WINDOW_NTH_VALUE] = "nth_value",
    };
    for (uint32_t i = WINDOW_ROW_NUMBER; i < ARRAY_LEN(names); i++) {
        if (fn->kind == 'w' && strcmp(fn->name, names[i]) == 0) {
            return (PhysicalWindowFn)i;
        }
    }
    return WINDOW_AGGREGATE;
}

/* The value that lag and its like look for, and the one they give instead, are of one representation. */
static Status value_args(Planner *p, const Expr *e, Exprs *inputs)
{
    const Expr *both[2];
    bool has_default = e->nargs == 3;
    TRY(place_expr(p, e->args[0], &both[0]));
    if (has_default) {
        TRY(place_expr(p, e->args[2], &both[1]));
        TRY(expr_unify(&p->b, both, 2));
    }
    TRY(PUSH(p, inputs, both[0]));
    if (e->nargs > 1) {
        TRY(build_input_expr(p, e->args[1], NULL, inputs));
    }
    return has_default ? PUSH(p, inputs, both[1]) : ST_OK;
}

static Status build_call(Planner *p, const Expr *e, Exprs *inputs, PhysicalWindowCall *out, ValueType *out_type)
{
    const FnRow *fn = e->u.aggregate->fn;
    *out = (PhysicalWindowCall){
        .expr = e, .fn = build_window_function(fn), .first_arg = inputs->n, .n_args = e->nargs, .filter = -1};
    *out_type = e->type;
    if (out->fn == WINDOW_AGGREGATE) {
        PhysicalAggregateCall a;
        TRY(build_aggregate_call(p, e, inputs, &a));
        out->aggregate = a.call;
        out->n_args = a.call.nargs;
        out->filter = a.filter;
        *out_type = a.call.result;
    } else if (out->fn >= WINDOW_LAG) {
        TRY(value_args(p, e, inputs));
        *out_type = inputs->v[out->first_arg]->type;
        out_type->typmod = e->type.typmod; /* the default need not fit that of the value */
    } else if (e->nargs > 0) {
        TRY(build_input_expr(p, e->args[0], NULL, inputs));
    }
    return ST_OK;
}

/* ---- the frame ---- */

/* A bound with an offset: the offset as in_range wants it, and the order key likewise. */
static Status build_bound(Planner *p, const LogicalWindow *w, const Expr *offset, const FnRow *in_range, Exprs *inputs,
                          PhysicalExprs *out_offset, PhysicalInRange *out)
{
    const Expr **placed = ARENA_ARRAY(p->b.arena, const Expr *, 1);
    if (offset == NULL) {
        return ST_OK;
    }
    if (placed == NULL) {
        return plan_nomem(p);
    }
    TRY(place_expr(p, offset, placed));
    if (in_range != NULL) {
        const Expr *key;
        const ValueType boolean = value_type_of(OID_BOOL);
        TRY(place_expr(p, w->order[0].key, &key));
        const ValueType types[] = {key->type, key->type, placed[0]->type, boolean, boolean};
        TRY(fn_resolve(p->b.registry, in_range, types, ARRAY_LEN(types), OID_BOOL, p->cx->err, &out->fn));
        TRY(expr_rep(&p->b, placed[0], &out->fn.args[2], placed));
        out->key = inputs->n;
        TRY(build_input_expr(p, w->order[0].key, &out->fn.args[0], inputs));
    }
    *out_offset = (PhysicalExprs){.exprs = placed, .n = 1};
    return ST_OK;
}

/* ---- conditions that end the rows ---- */

/* Do all calls look at the rows before theirs only? */
static bool looks_back(const LogicalWindow *w)
{
    for (uint32_t i = 0; i < w->calls.n; i++) {
        PhysicalWindowFn fn = build_window_function(w->calls.v[i]->u.aggregate->fn);
        if (fn != WINDOW_ROW_NUMBER && fn != WINDOW_RANK && fn != WINDOW_DENSE_RANK) {
            return false;
        }
    }
    return true;
}

/* The bound as a number. A parameter is none: before a large sort, each execution is then planned for its value. */
static bool is_known(Planner *p, const ExprBound *bound, const Physical *sort, double *out)
{
    enum { ROWS_MIN = 10000 };
    p->plan->wants_params |= (bound->value->facts & EXPR_HAS_PARAM) != 0 && sort->cost.rows >= plan_threshold(p, ROWS_MIN);
    return cost_integer(bound->value, out);
}

/* row_number() <= 10: no more rows than that need be sorted for the window. */
static Status limit_sort(Planner *p, const LogicalWindow *w, const ExprBound *bound, Physical *window)
{
    const Expr **count = ARENA_ARRAY(p->b.arena, const Expr *, 1);
    ValueType int8 = value_type_of(OID_INT8);
    double rows = 0;
    if (count == NULL) {
        return plan_nomem(p);
    }
    if (window->left->kind != PHYSICAL_SORT || !looks_back(w) || !is_known(p, bound, window->left, &rows) ||
        rows > UINT32_MAX) {
        return ST_OK;
    }
    ExprValue n = {.i64 = (int64_t)fmax(0, rows)};
    TRY(expr_const(&p->b, &int8, &n, -1, count));
    COUNT_PATH(plan_window_limits_sort);
    window->left->u.sort.top = (PhysicalExprs){.exprs = count, .n = 1};
    return ST_OK;
}

/* An upper bound on one of the calls that only grow from row to row; false: none. */
static Status find_end(Planner *p, const Rel *r, const Expr *cond, PhysicalWindowFn *out_fn, ExprBound *out,
                       bool *found)
{
    const LogicalWindow *w = &r->l->u.window;
    const LogicalColumn *columns = r->l->columns.v + r->l->left->columns.n;
    const Expr *e;
    *found = false;
    TRY(place_aliases(p, cond, &e));
    for (uint32_t i = 0; i < w->calls.n && !*found; i++) {
        *out_fn = build_window_function(w->calls.v[i]->u.aggregate->fn);
        if (*out_fn == WINDOW_ROW_NUMBER || *out_fn == WINDOW_RANK || *out_fn == WINDOW_DENSE_RANK) {
            TRY(expr_index_bound(&p->b, e, columns[i].id, NULL, NULL, found, out));
            *found = *found && out->exact &&
                     (out->kind == EXPR_BOUND_LT || out->kind == EXPR_BOUND_LE ||
                      (out->kind == EXPR_BOUND_EQ && w->partition.n > 0));
        }
    }
    return ST_OK;
}

/* Is the window's input a whole sort by exactly its keys? */
static Status is_sorted_for(Planner *p, const Physical *window, bool *out_yes)
{
    const PhysicalWindow *w = &window->u.window;
    const PhysicalSort *sort = &window->left->u.sort;
    *out_yes = window->left->kind == PHYSICAL_SORT && sort->n_presorted == 0 && sort->top.n == 0 &&
               sort->keys.n == w->n_partition + w->n_order;
    for (uint32_t i = 0; *out_yes && i < sort->keys.n; i++) {
        TRY(expr_equal(sort->keys.exprs[i], w->inputs.exprs[i], p->cx->err, out_yes));
        *out_yes &= (sort->keys.exprs[i]->facts & EXPR_HAS_VOLATILE) == 0;
    }
    return ST_OK;
}

/* rank() <= 3 with partitions: the sort need not take rows that are behind three others of their partition. */
static Status limit_partitions(Planner *p, const LogicalWindow *w, const ExprBound *bound, Physical *window)
{
    enum { RANKS_MAX = 100 };
    bool sorted = false;
    double ranks = 0;
    TRY(w->n_order > 0 && looks_back(w) ? is_sorted_for(p, window, &sorted) : ST_OK);
    if (sorted && is_known(p, bound, window->left, &ranks) && ranks >= 1 && ranks <= RANKS_MAX) {
        COUNT_PATH(plan_window_limits_partitions);
        window->left->u.sort.n_partition = w->partition.n;
        window->left->u.sort.ranks_wanted = (uint32_t)ranks;
    }
    return ST_OK;
}

Status build_window_end(Planner *p, const Rel *r, const Exprs *conds, Physical *filter)
{
    const LogicalWindow *w = &r->l->u.window;
    if (filter->kind != PHYSICAL_FILTER) {
        return ST_OK;
    }
    Physical *window = filter->left->kind == PHYSICAL_PROJECT ? filter->left->left : filter->left; /* window_arguments.h */
    if (window->kind != PHYSICAL_WINDOW) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        PhysicalWindowFn fn = WINDOW_AGGREGATE;
        ExprBound bound;
        bool found;
        TRY(find_end(p, r, conds->v[i], &fn, &bound, &found));
        if (found && w->partition.n > 0) {
            return limit_partitions(p, w, &bound, window);
        }
        if (found) {
            TRY(place_exprs(p, &conds->v[i], 1, &filter->u.filter.lasting));
            return fn == WINDOW_ROW_NUMBER ? limit_sort(p, w, &bound, window) : ST_OK;
        }
    }
    return ST_OK;
}

/* Is a row given out before its partition has been read to the end? */
static bool gives_rows_early(const LogicalWindow *w)
{
    bool early = w->n_order > 0 && !(w->frame & AST_FRAME_END_UNBOUNDED_FOLLOWING);
    for (uint32_t i = 0; i < w->calls.n; i++) {
        const PhysicalWindowFn fn = build_window_function(w->calls.v[i]->u.aggregate->fn);
        early &= fn != WINDOW_PERCENT_RANK && fn != WINDOW_CUME_DIST && fn != WINDOW_NTILE;
    }
    return early;
}

/* Are the first rows wanted by their rank of distance, as in hybrid searches? The window gives them in that order. */
static Status is_wanted_by_rank(Planner *p, const Rel *r, const PlanOrder *above, bool *out)
{
    const LogicalWindow *w = &r->l->u.window;
    const Expr *key = NULL;
    *out = order_is_limited(above) && above->n == 1 && !above->order[0].descending && above->keys[0]->kind == EXPR_COLUMN &&
           plan_column(p, above->keys[0]->u.column)->producer == r->l && looks_back(w) && w->partition.n == 0 && w->n_order > 0;
    TRY(*out ? place_aliases(p, w->order[0].key, &key) : ST_OK);
    *out = *out && !p->settings->only_plain_nearest && nearest_may_order(key);
    return ST_OK;
}

/* How many rows of its input the window will read, given the conditions on its rows and the wish of those above; -1: all. */
static Status rows_wanted(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *above, double *out)
{
    enum { PAGE_ROWS = 50 }; /* for a bound that is not known yet */
    const LogicalWindow *w = &r->l->u.window;
    bool found = false;
    *out = -1;
    if (!gives_rows_early(w)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < conds->n && w->partition.n == 0 && !found; i++) {
        PhysicalWindowFn fn;
        ExprBound bound;
        TRY(find_end(p, r, conds->v[i], &fn, &bound, &found));
        if (found) {
            *out = cost_integer(bound.value, out) ? fmax(0, *out) : PAGE_ROWS;
        }
    }
    if (conds->n == 0 && order_is_limited(above)) {
        PlanOrder mine;
        TRY(window_order(p, w, &mine));
        *out = order_is_prefix(above, &mine) ? above->limit : -1;
    }
    return ST_OK;
}

/* Small inputs are sorted, so that their rows come in the order that PostgreSQL gives them. */
static bool is_better_hashed(const Planner *p, const PhysicalWindow *w, double rows)
{
    enum { ROWS_MIN = 20000, PARTITION_ROWS_MIN = 8 };
    bool suits = w->n_order == 0 && !(w->frame & AST_FRAME_NONDEFAULT) && rows >= plan_threshold(p, ROWS_MIN) &&
                 p->settings->enable_hashagg;
    for (uint32_t i = 0; suits && i < w->n_calls; i++) {
        suits = w->calls[i].fn == WINDOW_AGGREGATE && w->calls[i].aggregate.fn->kind != 'w' &&
                w->calls[i].filter < 0 && agg_takes_any_order(&w->calls[i].aggregate);
    }
    for (uint32_t i = 0; suits && i < w->n_partition; i++) {
        suits = type_is_hashable(w->inputs.exprs[i]->type.oid);
    }
    return suits && cost_groups(p, w->inputs.exprs, w->n_partition, rows) * PARTITION_ROWS_MIN <= rows;
}

Status build_window(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    const Logical *l = r->l;
    const LogicalWindow *w = &l->u.window;
    Exprs below = {0};
    Exprs inputs = {0};
    Physical *from = NULL, *unsorted = NULL;
    TRY(build_push_by_keys(p, r, &w->partition, conds, &below));
    double limit;
    bool is_by_rank = false;
    TRY(is_wanted_by_rank(p, r, order, &is_by_rank));
    TRY(rows_wanted(p, r, conds, is_by_rank ? &(PlanOrder){.limit = order->limit} : order, &limit));
    TRY(build_sorted(p, r, below, limit, &from, &unsorted));
    WindowArguments arguments;
    TRY(window_arguments_defer(p, l, &arguments));
    const LogicalColumns columns = {arguments.calls.columns.v, arguments.calls.columns.n};
    PhysicalWindowCall *calls = ARENA_ARRAY(p->b.arena, PhysicalWindowCall, columns.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, columns.n);
    if (calls == NULL || types == NULL) {
        return plan_nomem(p);
    }
    TRY(build_node(p, PHYSICAL_WINDOW, from, NULL, out));
    if (is_by_rank && conds->n == 0) {
        order_promise(*out, order, 1);
    }
    PhysicalWindow *x = &(*out)->u.window;
    for (uint32_t i = 0; i < w->partition.n + w->n_order; i++) {
        const Expr *key = i < w->partition.n ? w->partition.v[i] : w->order[i - w->partition.n].key;
        TRY(build_input_expr(p, key, NULL, &inputs));
    }
    for (uint32_t i = 0; i < columns.n; i++) {
        TRY(build_call(p, arguments.calls.exprs.v[i], &inputs, &calls[i], &types[i]));
    }
    TRY(build_bound(p, w, w->start_offset, w->start_in_range, &inputs, &x->start, &x->start_in_range));
    TRY(build_bound(p, w, w->end_offset, w->end_in_range, &inputs, &x->end, &x->end_in_range));
    x->inputs = (PhysicalExprs){.exprs = inputs.v, .n = inputs.n};
    x->n_partition = w->partition.n;
    x->n_order = w->n_order;
    x->order =
        w->n_order > 0 ? (PhysicalSortKey){w->order[0].descending, w->order[0].nulls_first} : (PhysicalSortKey){0};
    x->frame = w->frame;
    x->calls = calls;
    x->n_calls = columns.n;
    const bool spares_sort = from != unsorted && (order == NULL || order->n == 0 || !order_is_served(order, from));
    if ((spares_sort || x->n_partition == 0) && is_better_hashed(p, x, from->cost.rows)) {
        x->frame |= WINDOW_FRAME_HASHED;
        (*out)->left = unsorted;
        (*out)->order = spares_sort ? (PhysicalOrder){0} : from->order;
    }
    TRY(build_delivers(p, *out, &columns, types));
    return window_arguments_compute(p, &arguments, out);
}
