/*
 * plan/build_select.c: select lists, grouping, and the operators behind them: DISTINCT, ORDER BY, LIMIT, FOR UPDATE.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "bind/range/hierarchy.h"
#include "expr/fold.h"
#include "plan/build.h"
#include "plan/carried_keys.h"
#include "plan/foreign/foreign_int.h"
#include "plan/guards.h"
#include "plan/nearest.h"
#include "plan/order.h"
#include "plan/switch/build_switch.h"
#include "types/agg/agg_batch.h"
#include "types/agg/agg_select.h"
#include "types/srf.h"
#include "types/user_fn.h"

/* ---- select lists ---- */

/* COPY FROM computes defaults such as nextval() for all rows, also for those that its WHERE leaves out. */
static bool is_copy_with_effects(const Logical *project)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < project->u.project.n && project->left->kind == LOGICAL_INPUT; i++) {
        facts |= project->u.project.v[i]->facts;
    }
    return (facts & EXPR_HAS_VOLATILE) != 0;
}

Status build_project(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    const Logical *l = r->l;
    const Rel *from = r->left;
    Exprs below = {0};
    Physical *n;
    PhysicalExprs exprs;
    if (!is_copy_with_effects(l)) {
        TRY(build_push_through(p, l, l->u.project.v, l->u.project.n, conds, &below));
    }
    if (from->kind == LOGICAL_VALUES && from->l->columns.n == 0 && from->l->u.values.n_rows == 1 && below.n == 0) {
        Logical row = {.kind = LOGICAL_VALUES, .columns = l->columns, .u.values = {l->u.project.v, 1}};
        Rel one = {.kind = LOGICAL_VALUES, .l = &row};
        return build_values(p, &one, out);
    }
    PlanOrder through = {0};
    for (uint32_t i = 0; i < l->u.project.n; i++) { /* the order of rows decides what a volatile function gives for each */
        order = l->u.project.v[i]->facts & EXPR_HAS_VOLATILE && order != NULL && order->n > 0 ? NULL : order;
    }
    TRY(order_is_limited(order) ? order_through(p, l, l->u.project.v, l->u.project.n, order, &through) : ST_OK);
    TRY(build_rel(p, from, below, order_is_limited(order) ? &through : NULL, &n));
    p->calls = order_is_limited(order) ? fmin(order->limit, n->cost.rows) : n->cost.rows;
    TRY(place_exprs(p, l->u.project.v, l->u.project.n, &exprs));
    TRY(build_node(p, PHYSICAL_PROJECT, n, NULL, out));
    (*out)->u.project = exprs;
    order_promise(*out, order, order_served_keys(&through, n));
    return build_delivers_exprs(p, *out, &l->columns, &exprs);
}

typedef struct SetCalls {
    Planner *p;
    ColumnId first; /* ids from here on are results of calls */
    PLAN_VEC(PhysicalFunction) v;
    Exprs args;
    ColumnIds ids;
    PLAN_VEC(ValueType) types;
    bool shares_calls; /* equal calls run once, */
    Exprs results;     /* and this is what stands for each of `v` */
} SetCalls;

static bool is_result(void *arg, ColumnId id)
{
    return id >= ((const SetCalls *)arg)->first;
}

/* A function that has ended before the others delivers NULLs, and its record is then NULL. */
static Status record_of_columns(const ExprBuilder *b, const Expr *const *columns, const Str *names, uint32_t n,
                                const Expr **out)
{
    const Expr *arms[3];
    const char **texts = ARENA_ARRAY(b->arena, const char *, n);
    for (uint32_t i = 0; i < n; i++) {
        if (texts == NULL || (texts[i] = arena_strndup(b->arena, names[i].p, names[i].len)) == NULL) {
            return ctx_nomem(b->cx, names[i].len);
        }
    }
    TRY(expr_row(b, columns, texts, n, -1, &arms[2]));
    TRY(expr_fields_test(b, arms[2], false, &arms[0]));
    TRY(expr_const_null(b, &arms[2]->type, &arms[1]));
    return expr_case(b, false, arms, ARRAY_LEN(arms), -1, out);
}

/* As in PostgreSQL, equal calls of a select list run once, as those of (f(x)).* do, unless each call is a column by itself. */
static bool shares_calls(const PhysicalExprs *list)
{
    bool is_nested = false;
    for (uint32_t i = 0; i < list->n; i++) {
        const Expr *e = list->exprs[i];
        while (e->kind == EXPR_CALL && e->op == EXPR_FORM_REP) {
            e = e->args[0];
        }
        is_nested |= e->kind != EXPR_SET && (e->facts & EXPR_HAS_SET) != 0;
    }
    return is_nested;
}

/* Sets *io to the result of an earlier call that equals it, if there is one. */
static Status find_equal_call(const SetCalls *s, const Expr **io)
{
    for (uint32_t i = 0; i < s->v.n; i++) {
        bool is_equal = false;
        TRY(expr_equal(s->v.v[i].call, *io, s->p->cx->err, &is_equal));
        if (is_equal) {
            *io = s->results.v[i];
            break;
        }
    }
    return ST_OK;
}

/* Bottom-up: a call becomes the column that it delivers, or the record of its columns. */
static Status set_call(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    SetCalls *s = arg;
    Planner *p = s->p;
    PhysicalFunction f;
    ColumnId id;
    bool nested = false;
    *out = e;
    if (e->kind == EXPR_SET && s->shares_calls) {
        TRY(find_equal_call(s, out));
    }
    if ((*out)->kind != EXPR_SET) {
        return ST_OK;
    }
    TRY(expr_uses_columns(e, is_result, s, p->cx->err, &nested));
    if (nested) {
        return build_unsupported(p, "a set-returning function within the arguments of another one is");
    }
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX] = {{0}};
    const Expr *columns[SRF_COLUMNS_MAX];
    const uint32_t n = srf_columns(&e->u.call->call, types, names, SRF_COLUMNS_MAX);
    types[0] = n == 1 ? e->type : types[0];
    TRY(build_function(p, e, n, &s->args, &f));
    TRY(PUSH(p, &s->v, f));
    for (uint32_t i = 0; i < n; i++) {
        TRY(plan_new_column(p, &id));
        TRY(PUSH(p, &s->ids, id));
        TRY(PUSH(p, &s->types, types[i]));
        TRY(expr_column(b, id, &types[i], e->location, &columns[i]));
    }
    *out = columns[0];
    if (n > 1) {
        TRY(record_of_columns(b, columns, names, n, out));
    }
    return PUSH(p, &s->results, *out);
}

/* The calls' results stand behind the node's columns in ids and types: layout.c compiles `output` by them. */
static Status append_results(Planner *p, Physical *n, const SetCalls *s)
{
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, n->n_columns + s->ids.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, n->n_columns + s->ids.n);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n->n_columns + s->ids.n; i++) {
        ids[i] = i < n->n_columns ? n->ids[i] : s->ids.v[i - n->n_columns];
        types[i] = i < n->n_columns ? n->types[i] : s->types.v[i - n->n_columns];
    }
    n->ids = ids;
    n->types = types;
    return ST_OK;
}

Status build_set_project(Planner *p, const Rel *r, Exprs *conds, Physical **out)
{
    const Logical *l = r->l;
    SetCalls s = {.p = p};
    PhysicalExprs exprs;
    Physical *n;
    Exprs below = {0};
    TRY(build_push_through(p, l, l->u.project.v, l->u.project.n, conds, &below));
    TRY(build_rel(p, r->left, below, NULL, &n));
    TRY(place_exprs(p, l->u.project.v, l->u.project.n, &exprs));
    s.first = p->n_columns;
    s.shares_calls = shares_calls(&exprs);
    const Expr **output = (const Expr **)(uintptr_t)exprs.exprs;
    for (uint32_t i = 0; i < exprs.n; i++) {
        TRY(expr_rewrite(&p->b, output[i], set_call, &s, &output[i]));
    }
    TRY(build_node(p, PHYSICAL_SET_PROJECT, n, NULL, out));
    (*out)->u.functions =
        (PhysicalFunctions){.v = s.v.v, .n = s.v.n, .args = {.exprs = s.args.v, .n = s.args.n}, .output = exprs};
    TRY(build_delivers_exprs(p, *out, &l->columns, &exprs));
    return append_results(p, *out, &s);
}

/* ---- aggregation ---- */

Status build_input_expr(Planner *p, const Expr *e, const ValueType *to, Exprs *inputs)
{
    TRY(place_expr(p, e, &e));
    if (to != NULL) {
        TRY(expr_rep(&p->b, e, to, &e));
    }
    return PUSH(p, inputs, e);
}

static Status compute_once(Planner *p, const Expr **io)
{
    COUNT_PATH(plan_computed_once);
    ColumnId id;
    TRY(plan_new_column(p, &id));
    return expr_once(&p->b, *io, id, io);
}

/* The call's FILTER, placed; NULL: it has none. As a test, for AND and OR keep no result when they choose rows. */
static Status place_filter(Planner *p, const Expr *call, const Expr **out)
{
    *out = NULL;
    if (!call->u.aggregate->has_filter) {
        return ST_OK;
    }
    TRY(place_expr(p, call->args[call->nargs - 1], out));
    TRY(expr_bool_test(&p->b, *out, EXPR_IS_TRUE, out));
    return compute_once(p, out);
}

/* The test goes below an EXPR_ONCE, because two CASEs would each evaluate it. Casts to json pass the NULL on. */
static Status null_unless(Planner *p, const Expr *filter, const Expr *e, const Expr **out)
{
    const Expr *choice[3] = {filter, e};
    TRY(plan_deeper(p));
    if (e->kind == EXPR_ONCE || (e->kind == EXPR_CALL && user_fn_casts_parts(user_fn(e->u.call->call.fn)))) {
        TRY(null_unless(p, filter, e->args[0], &choice[1]));
        return expr_with_args(&p->b, e, &choice[1], out);
    }
    TRY(expr_const_null(&p->b, &e->type, &choice[2]));
    return expr_case(&p->b, false, choice, ARRAY_LEN(choice), e->location, out);
}

/* An argument is computed only for the rows that `filter` (or NULL) lets through: sum(a / b) FILTER (WHERE b <> 0). */
static Status place_argument(Planner *p, const Expr *e, const Expr *filter, const Expr **out)
{
    TRY(place_expr(p, e, out));
    const bool is_computed = (*out)->kind != EXPR_COLUMN && !expr_is_const(*out);
    return filter != NULL && is_computed ? null_unless(p, filter, *out, out) : ST_OK;
}

/* A sort key that is also one of the call's arguments is that very value, volatile or not; `placed` has them. */
static Status place_order_key(Planner *p, const Expr *call, const Expr *key, const Expr *filter, const Expr **placed,
                              const Expr **out)
{
    const ExprAggregate *a = call->u.aggregate;
    for (uint32_t i = 0; i < a->nargs && (key->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)); i++) {
        bool same;
        TRY(expr_equal(key, call->args[a->ndirect + i], p->cx->err, &same));
        if (same) {
            TRY(compute_once(p, &placed[i]));
            *out = placed[i];
            return ST_OK;
        }
    }
    return place_argument(p, key, filter, out);
}

/* sum(a * b) may rather have the factors than their product, which is the last of `inputs`. */
static Status pass_factors(Planner *p, Exprs *inputs, AggCall *call)
{
    const Expr *e = inputs->v[inputs->n - 1];
    const KernelDef *def = e->kind == EXPR_CALL && e->u.call->call.fn != NULL ? e->u.call->call.def : NULL;
    if (def == NULL || strcmp(def->src, "numeric_mul") != 0 ||
        !agg_take_factors(call, &e->args[0]->type, &e->args[1]->type)) {
        return ST_OK;
    }
    COUNT_PATH(plan_sum_of_products);
    inputs->v[inputs->n - 1] = e->args[0];
    return PUSH(p, inputs, e->args[1]);
}

Status build_aggregate_call(Planner *p, const Expr *e, Exprs *inputs, PhysicalAggregateCall *out)
{
    const ExprAggregate *a = e->u.aggregate;
    const Expr *const *args = e->args + a->ndirect;
    ValueType types[FN_ARGS_MAX];
    uint32_t n = a->nargs + a->ndirect; /* direct arguments come last */
    types[0] = (ValueType){0};          /* count(*) has none */
    ASSERT(n <= FN_ARGS_MAX);
    *out = (PhysicalAggregateCall){.expr = e,
                                   .first_arg = inputs->n,
                                   .filter = -1,
                                   .distinct = a->distinct,
                                   .n_order = a->norder,
                                   .order_flags = a->order_flags};
    const Expr *filter, *arg;
    TRY(place_filter(p, e, &filter));
    for (uint32_t i = 0; i < n; i++) {
        TRY(i < a->nargs ? place_argument(p, args[i], filter, &arg) : place_expr(p, e->args[i - a->nargs], &arg));
        TRY(PUSH(p, inputs, arg));
        types[i] = arg->type;
    }
    TRY(agg_resolve(a->fn, types, n, e->type.oid, p->cx->err, &out->call));
    out->call.result.domain = e->type.domain; /* aggregates know base types only */
    for (uint32_t i = 0; i < n && i < out->call.nargs; i++) {
        const Expr **input = &inputs->v[out->first_arg + i];
        TRY(expr_rep(&p->b, *input, &out->call.args[i], input));
    }
    TRY(n == 1 && !a->distinct && a->norder == 0 ? pass_factors(p, inputs, &out->call) : ST_OK);
    out->first_order = inputs->n;
    if (a->norder == 1 && !a->distinct && (a->order_flags[0] & 1) == 0 && agg_drop_order(&out->call)) {
        out->n_order = 0;
    }
    for (uint32_t i = 0; i < out->n_order; i++) {
        TRY(place_order_key(p, e, args[a->nargs + i], filter, inputs->v + out->first_arg, &arg));
        TRY(PUSH(p, inputs, arg));
    }
    if (filter != NULL) {
        out->filter = (int32_t)inputs->n;
        TRY(PUSH(p, inputs, filter));
    }
    return ST_OK;
}

Status build_aggregate(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    const Logical *l = r->l;
    const LogicalAggregate *a = &l->u.aggregate;
    PhysicalAggregateCall *calls = ARENA_ARRAY(p->b.arena, PhysicalAggregateCall, a->keys.n + a->aggregates.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, l->columns.n);
    Exprs below = {0};
    Exprs inputs = {0};
    if (calls == NULL || types == NULL) {
        return plan_nomem(p);
    }
    /* Groups whose keys fail need not be made. Without keys there is one group whatever the input. */
    if (a->grouping_sets == NULL && a->keys.n > 0) {
        TRY(build_push_through(p, l, a->keys.v, a->keys.n, conds, &below));
    }
    TRY(build_node(p, PHYSICAL_AGGREGATE, NULL, NULL, out));
    TRY(build_groups_input(p, r, below, order, *out));
    TRY(group_keys_carry(p, l, &l));
    a = &l->u.aggregate;
    const bool sorted = (*out)->u.aggregate.sorted;
    p->calls = (*out)->left->cost.rows;
    for (uint32_t i = 0; i < a->keys.n; i++) {
        TRY(build_input_expr(p, a->keys.v[i], NULL, &inputs));
        types[i] = inputs.v[i]->type;
    }
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        TRY(build_aggregate_call(p, a->aggregates.v[i], &inputs, &calls[i]));
        types[a->keys.n + i] = calls[i].call.result;
    }
    for (uint32_t i = a->keys.n + a->aggregates.n; i < l->columns.n; i++) {
        types[i] = l->columns.v[i].type;
    }
    (*out)->u.aggregate = (PhysicalAggregate){
        .inputs = {.exprs = inputs.v, .n = inputs.n},
        .n_keys = a->keys.n,
        .grouping_sets = a->grouping_sets,
        .n_grouping_sets = a->n_grouping_sets,
        .calls = calls,
        .n_calls = a->aggregates.n,
        .grouping_values = a->grouping_values,
        .n_groupings = a->groupings.n,
        .sorted = sorted,
    };
    return build_delivers(p, *out, &l->columns, types);
}

/* ---- operators that pass rows on ---- */

/* Conditions that may be tested before duplicates are dropped: any, as equal rows pass or fail together, or those on the keys of ON. */
/* DISTINCT ON over a large sort that begins with its keys: the sort need not take rows that are behind another of their group. */
static Status sort_first_of_each(Planner *p, const PhysicalExprs *on, Physical *below)
{
    enum { ROWS_MIN = 10000 };
    PhysicalSort *sort = &below->u.sort;
    bool suits = below->kind == PHYSICAL_SORT && below->cost.rows >= plan_threshold(p, ROWS_MIN) &&
                 sort->n_presorted == 0 && sort->top.n == 0 && sort->keys.n > on->n;
    for (uint32_t i = 0; suits && i < sort->keys.n; i++) {
        TRY(i < on->n ? expr_equal(sort->keys.exprs[i], on->exprs[i], p->cx->err, &suits) : ST_OK);
        suits &= (sort->keys.exprs[i]->facts & EXPR_HAS_VOLATILE) == 0;
    }
    if (suits) {
        sort->n_partition = on->n;
        COUNT_PATH(plan_first_of_each);
        sort->ranks_wanted = 1;
    }
    return ST_OK;
}

Status build_distinct(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    const LogicalExprs *on = &r->l->u.distinct.on;
    Exprs below = {0};
    Physical *n;
    Exprs rest = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        bool stays = on->n > 0 || (conds->v[i]->facts & EXPR_HAS_VOLATILE);
        TRY(stays ? PUSH(p, &rest, conds->v[i]) : PUSH(p, &below, conds->v[i]));
    }
    *conds = rest;
    TRY(build_push_by_keys(p, r, on, conds, &below));
    /* The rows that stay keep their order. With ON it matters which ones those are, so the order below stands. */
    const bool hands_on = order_is_limited(order) && (on->n == 0 || order->n == 0);
    PlanOrder through = hands_on ? order_prefix(order, order->n) : (PlanOrder){0};
    if (hands_on) {
        const Expr *key = on->n > 0 ? on->v[0] : order->n > 0 ? order->keys[0] : NULL;
        TRY(key != NULL ? place_aliases(p, key, &key) : ST_OK);
        through.limit *= on->n > 1 || (on->n == 0 && r->l->columns.n > 1) ? 2 : cost_group_rows(p, &key, key != NULL);
    }
    TRY(build_rel(p, r->left, below, hands_on ? &through : NULL, &n));
    TRY(build_node(p, PHYSICAL_DISTINCT, n, NULL, out));
    if (on->n == 0) {
        return build_all_columns(p, &r->l->columns, &(*out)->u.distinct.keys);
    }
    TRY(place_exprs(p, on->v, on->n, &(*out)->u.distinct.keys));
    return sort_first_of_each(p, &(*out)->u.distinct.keys, n);
}

Status build_order_of(Planner *p, const Logical *l, PlanOrder *out)
{
    uint32_t n_keys = l->u.sort.n;
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, n_keys);
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, n_keys);
    if (order == NULL || keys == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < n_keys; i++) {
        order[i] = (PhysicalSortKey){l->u.sort.keys[i].descending, l->u.sort.keys[i].nulls_first};
        TRY(place_aliases(p, l->u.sort.keys[i].key, &keys[i]));
    }
    *out = (PlanOrder){.keys = keys, .order = order, .n = n_keys};
    return ST_OK;
}

/* Returns whether the key is a CASE whose first condition is the same for all rows, as where a parameter chooses the order. */
static bool is_chosen_key(const Expr *key)
{
    return key->kind == EXPR_CASE && expr_is_row_free(key->args[0]);
}

/*
 * Replaces each chosen key with the arm that it takes, and leaves out those that become constant, so that an index can
 * serve the order. Sets *out_awaits_params if a choice depends on a parameter whose value is not known.
 */
static Status decide_chosen_keys(Planner *p, PlanOrder *io, bool *out_awaits_params)
{
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, io->n);
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, io->n);
    uint32_t n = 0;
    if (order == NULL || keys == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < io->n; i++) {
        const Expr *key = io->keys[i], *arm = key;
        if (is_chosen_key(key)) {
            TRY(params_put(p, key, &arm));
            TRY(expr_fold(&p->b, NULL, arm, &arm));
            *out_awaits_params |= is_chosen_key(arm) && (arm->args[0]->facts & EXPR_HAS_PARAM) != 0;
        }
        if (arm == key || !expr_is_const(arm)) {
            const bool sorts_alike = arm->type.oid == key->type.oid && arm->type.collation == key->type.collation;
            order[n] = io->order[i];
            keys[n++] = sorts_alike ? arm : key;
        }
    }
    if (n > 0) {
        *io = (PlanOrder){.keys = keys, .order = order, .n = n};
    }
    return ST_OK;
}

/* A sort with the conditions on its rows, and the request from above (or NULL). */
typedef struct SortInput {
    const Rel *sort;
    const Exprs *conds;
    const PlanOrder *above;
} SortInput;

/* Builds the rows of a SortInput in its order. */
static Status build_sorted(Planner *p, const void *sort_input, EarlyStop *stop, Physical **out)
{
    const SortInput *in = sort_input;
    PlanOrder wanted = {0};
    Exprs conds = {0};
    TRY(plan_append(p, &conds, in->conds));
    bool awaits_params = false;
    TRY(build_order_of(p, in->sort->l, &wanted));
    /* Only below a LIMIT that asks for no order of its own does nothing above look for the keys as they were written. */
    if (in->above != NULL && in->above->n == 0 && in->above->limit >= 0) {
        TRY(decide_chosen_keys(p, &wanted, &awaits_params));
    }
    /* The order of a subquery may be asked for once more. */
    wanted.limit = in->above != NULL && order_is_prefix(in->above, &wanted) ? in->above->limit : -1;
    wanted.partial = wanted.limit >= 0 && p->settings->enable_incremental_sort;
    wanted.stop = stop;
    const bool sorts_all = stop != NULL && stop->policy == EARLY_STOP_NEVER;
    TRY(build_rel(p, in->sort->left, conds, sorts_all ? NULL : &wanted, out));
    p->plan->wants_params |= awaits_params && (*out)->cost.total > plan_threshold(p, WORTH_REPLAN_SEQ_SCAN);
    return order_complete(p, &wanted, out);
}

Status build_sort(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *above, Physical **out)
{
    const Exprs taken = *conds;
    const SortInput input = {r, &taken, above};
    EarlyStop *stop = above != NULL ? above->stop : NULL;
    *conds = (Exprs){0};
    if (stop == NULL || stop->sort != r) {
        return build_sorted(p, &input, stop, out);
    }
    SwitchRequest request = {.rel = r, .limit = above->limit, .arg = &input, .build = build_sorted};
    TRY(PUSH(p, &request.needed, stop->limit->count));
    if (stop->limit->offset != NULL) {
        TRY(PUSH(p, &request.needed, stop->limit->offset));
    }
    return build_switch(p, &request, out);
}

/* Rows that will be read below a LIMIT; -1: all. A count or offset that is not known yet is taken for that of a page of results. */
static double limit_rows(const Planner *p, const Rel *r)
{
    enum { PAGE_ROWS = 50 };
    double rows = 0;
    const Expr *both[2] = {r->count, r->offset};
    for (uint32_t i = 0; i < 2; i++) {
        if (both[i] != NULL && !expr_is_null_const(both[i])) {
            rows += expr_is_const(both[i]) ? fmax(0, (double)both[i]->u.value->i64) : guard_count(p, both[i], PAGE_ROWS);
        }
    }
    return r->count != NULL && !expr_is_null_const(r->count) ? rows : -1;
}

/* The keys of ORDER BY, for WITH TIES: between it and LIMIT are only DISTINCT ON and row locks. */
static Status build_ties(Planner *p, const Logical *l, PhysicalExprs *out)
{
    while (l->kind == LOGICAL_DISTINCT || l->kind == LOGICAL_LOCK) {
        l = l->left;
    }
    ASSERT(l->kind == LOGICAL_SORT); /* the binder wants one */
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, l->u.sort.n);
    if (keys == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->u.sort.n; i++) {
        keys[i] = l->u.sort.keys[i].key;
    }
    return place_exprs(p, keys, l->u.sort.n, out);
}

/* Builds the LIMIT node of the Rel `limit`, with one plan for its input. */
static Status build_limited(Planner *p, const void *limit, EarlyStop *stop, Physical **out)
{
    const Rel *r = limit;
    Physical *n;
    bool with_ties = r->l->u.limit.with_ties;
    Rel page;
    TRY(nearest_first_page(p, r, &page));
    PlanOrder first = {.limit = limit_rows(p, &page), .stop = stop};
    if (stop != NULL && stop->policy == EARLY_STOP_NEVER) {
        first.limit = -1;
    }
    const bool was_guess = p->limit_is_guess;
    p->limit_is_guess = false;
    TRY(build_rel(p, r->left, (Exprs){0}, &first, &n));
    p->limit_is_guess = was_guess;
    TRY(build_node(p, PHYSICAL_LIMIT, n, NULL, out));
    if (r->count != NULL) {
        TRY(place_exprs(p, &r->count, 1, &(*out)->u.limit.count));
    }
    if (r->offset != NULL) {
        TRY(place_exprs(p, &r->offset, 1, &(*out)->u.limit.offset));
    }
    cost_node(p, *out);
    TRY(build_nearest(p, r, out));
    if (with_ties) {
        return build_ties(p, r->l->left, &(*out)->u.limit.ties);
    }
    unsigned facts = (r->count != NULL ? r->count->facts : 0u) | (r->offset != NULL ? r->offset->facts : 0u);
    const Physical *top = n->kind == PHYSICAL_PROJECT ? n->left : n;
    const bool may_sort = top->kind == PHYSICAL_SORT || top->kind == PHYSICAL_MERGE_APPEND || top->kind == PHYSICAL_SWITCH ||
                          (top->kind == PHYSICAL_MEMBER_SCAN && top->order.n > 0);
    if (!may_sort || r->count == NULL || (facts & EXPR_HAS_VOLATILE)) { /* they are evaluated again */
        return ST_OK;
    }
    const Expr *both[2] = {r->count, r->offset};
    PhysicalExprs enough;
    TRY(place_exprs(p, both, r->offset != NULL ? 2 : 1, &enough));
    return order_bound_sorts(p, n, &enough);
}

Status build_limit(Planner *p, const Rel *r, Physical **out)
{
    if (r->count == NULL || expr_is_null_const(r->count)) {
        return build_limited(p, r, NULL, out);
    }
    const Rel *sort = switch_sort_below_effects(r->left);
    if (sort != NULL) {
        return build_limited(p, r, &(EarlyStop){.sort = sort, .limit = r}, out);
    }
    SwitchRequest request = {.rel = r, .arg = r, .build = build_limited};
    TRY(PUSH(p, &request.needed, r->count));
    return build_switch(p, &request, out);
}

/* The FROM item whose scan produces the column, which projects hand up, whether they were dropped or not. */
uint32_t build_range_of(const Planner *p, const Expr *column)
{
    for (;;) {
        ASSERT(column->kind == EXPR_COLUMN);
        const Column *c = plan_column(p, column->u.column);
        if (c->producer != NULL && c->producer->kind == LOGICAL_SCAN) {
            return c->producer->u.scan.range;
        }
        ASSERT(c->producer == NULL || c->producer->kind == LOGICAL_PROJECT);
        column = c->producer != NULL ? c->producer->u.project.v[c->index] : c->alias;
    }
}

Status build_row_column(Planner *p, ColumnId id, const Expr **out)
{
    LogicalColumn c = {.id = id, .type = value_type_of(OID_INT8)};
    TRY(place_column(p, &c, out));
    ASSERT((*out)->kind == EXPR_COLUMN);
    return ST_OK;
}

/* TID columns and their FROM items; layout.c makes them positions. */
static Status build_row_columns(Planner *p, const ColumnId *ids, uint32_t n, uint32_t *out_rows, uint32_t *out_ranges)
{
    for (uint32_t i = 0; i < n; i++) {
        const Expr *row;
        TRY(build_row_column(p, ids[i], &row));
        out_rows[i] = row->u.column;
        out_ranges[i] = build_range_of(p, row);
    }
    return ST_OK;
}

/* Has the servers of foreign tables lock their rows, and takes those tables off the list, unless they have children. */
static Status leave_foreign_locks(Planner *p, Physical *from, PhysicalLockRows *io)
{
    LogicalRowLock *modes = arena_copy(p->b.arena, io->modes, io->n * sizeof *modes);
    const CatRelation **relations = arena_copy(p->b.arena, io->relations, io->n * sizeof *relations);
    uint32_t *rows = (uint32_t *)(uintptr_t)io->rows, *ranges = (uint32_t *)(uintptr_t)io->ranges;
    uint32_t n = 0;
    if (modes == NULL || relations == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < io->n; i++) {
        TRY(foreign_push_lock(p, from, ranges[i], &io->modes[i]));
        if (!cat_is_foreign(relations[i]) || hierarchy_of(p->plan->statement, relations[i]) != NULL) {
            modes[n] = modes[i];
            relations[n] = relations[i];
            rows[n] = rows[i];
            ranges[n++] = ranges[i];
        }
    }
    io->modes = modes;
    io->relations = relations;
    io->n = from->kind == PHYSICAL_FOREIGN_SCAN ? 0 : n;
    return ST_OK;
}

/* Rows that fail a condition are not locked; a volatile one may depend on the lock. */
Status build_lock(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    Exprs below = {0};
    Exprs above = {0};
    const Logical *l = r->l;
    uint32_t n = l->u.lock.n;
    uint32_t *rows = ARENA_ARRAY(p->b.arena, uint32_t, n);
    uint32_t *ranges = ARENA_ARRAY(p->b.arena, uint32_t, n);
    Physical *from;
    if (rows == NULL || ranges == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(PUSH(p, conds->v[i]->facts & EXPR_HAS_VOLATILE ? &above : &below, conds->v[i]));
    }
    *conds = above;
    /* A row that was waited for may have left its place in an order. */
    TRY(build_rel(p, r->left, below, order != NULL && order->n == 0 ? order : NULL, &from));
    TRY(build_row_columns(p, l->u.lock.rows, n, rows, ranges));
    TRY(build_node(p, PHYSICAL_LOCK_ROWS, from, NULL, out));
    (*out)->u.lock = (PhysicalLockRows){
        .modes = l->u.lock.modes, .rows = rows, .relations = l->u.lock.relations, .ranges = ranges, .n = n};
    PhysicalLockRows *lock = &(*out)->u.lock;
    if (foreign_is_used(p)) {
        TRY(leave_foreign_locks(p, from, lock));
    }
    if (from->kind == PHYSICAL_FOREIGN_SCAN) {
        *out = from;
    }
    return lock->n > 0 ? build_partners(p, from, ranges, lock->n, &lock->partners) : ST_OK;
}
