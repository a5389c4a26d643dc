/*
 * plan/build_groups.c: the input of an aggregate, where an order helps: the first rows of indexes for min and max, and groups one after
 * the other for a LIMIT or in place of a hash table that would go to files.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "catalog/objects/foreign.h"
#include "plan/build.h"
#include "plan/carried_keys.h"
#include "plan/order.h"
#include "plan/switch/build_switch.h"

static const Rel *table_of(const Rel *r)
{
    while (r->kind == LOGICAL_FILTER || (r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier)) {
        r = r->left;
    }
    return r->kind == LOGICAL_SCAN ? r : NULL;
}

/* ---- min and max ---- */

/* The row that decides one call: the first in this order, among those whose key is not NULL. */
typedef struct Extreme {
    const Rel *input;
    const Expr *key, *not_null;
    PhysicalSortKey direction;
    PlanOrder order;
} Extreme;

/*
 * Describes for each call the order whose first row gives its result. *out is NULL unless there is no GROUP BY and all
 * calls are min or max of arguments without volatile calls or subqueries.
 */
static Status find_extremes(Planner *p, const LogicalAggregate *a, Extreme **out)
{
    *out = NULL;
    bool all = a->keys.n == 0 && a->aggregates.n > 0;
    for (uint32_t i = 0; i < a->aggregates.n && all; i++) {
        const ExprAggregate *x = a->aggregates.v[i]->u.aggregate;
        all = x->agg != NULL && x->agg->sort_operator != 0 && x->nargs == 1 && a->aggregates.v[i]->nargs == 1 &&
              oper_by_oid(x->agg->sort_operator) != NULL;
    }
    if (!all) {
        return ST_OK;
    }
    Extreme *v = ARENA_ARRAY(p->b.arena, Extreme, a->aggregates.n);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        const Expr *call = a->aggregates.v[i];
        TRY(place_aliases(p, call->args[0], &v[i].key));
        if (v[i].key->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) {
            return ST_OK;
        }
        TRY(expr_null_test(&p->b, v[i].key, true, &v[i].not_null));
        v[i].direction.descending = strcmp(oper_by_oid(call->u.aggregate->agg->sort_operator)->name, ">") == 0;
        v[i].order = (PlanOrder){.keys = &v[i].key, .order = &v[i].direction, .n = 1, .limit = 1, .no_nulls = true};
    }
    *out = v;
    return ST_OK;
}

/* Builds the rows that an Extreme needs: one if its order is served, otherwise all. */
static Status build_deciding_rows(Planner *p, const void *extreme, EarlyStop *stop, Physical **out)
{
    const Extreme *x = extreme;
    Exprs conds = {0};
    PlanOrder order = x->order;
    order.stop = stop;
    TRY(PUSH(p, &conds, x->not_null));
    if (stop->policy == EARLY_STOP_NEVER) { /* A fallback must have done its work when it gives a row. */
        TRY(build_rel(p, x->input, conds, NULL, out));
        TRY(order_complete(p, &order, out));
        TRY(build_first(p, 1, out));
        return order_bound_sorts(p, (*out)->left, &(*out)->u.limit.count);
    }
    TRY(build_rel(p, x->input, conds, &order, out));
    stop->was_rejected = false;
    stop->was_chosen &= order_is_served(&order, *out);
    return order_is_served(&order, *out) ? build_first(p, 1, out) : ST_OK;
}

static Status build_extreme(Planner *p, const Rel *r, Extreme *x, Physical **out)
{
    const ValueType int8 = value_type_of(OID_INT8);
    const Expr *one;
    SwitchRequest request = {.rel = r, .arg = x, .build = build_deciding_rows};
    x->input = r;
    TRY(expr_const(&p->b, &int8, &(int64_t){1}, -1, &one));
    TRY(PUSH(p, &request.needed, one));
    return build_switch(p, &request, out);
}

static Status are_served(Planner *p, const Rel *r, const Extreme *v, uint32_t n, bool *out)
{
    *out = trial_is_repeatable(r);
    for (uint32_t i = 0; i < n && *out; i++) {
        const Expr *not_null = v[i].not_null;
        uint32_t n_served = 0;
        PhysicalCost cost;
        TRY(trial_is_allowed(p) ? trial_price(p, r, &(Exprs){&not_null, 1, 1}, &v[i].order, &cost, &n_served) : ST_OK);
        *out = n_served > 0;
    }
    return ST_OK;
}

typedef struct KeyColumns {
    Planner *p;
    const Rel *r;
    PLAN_VEC(LogicalColumn) v;
    Status status;
} KeyColumns;

static void add_key_column(void *arg, const Expr *column)
{
    KeyColumns *k = arg;
    bool is_new = k->status == ST_OK && rel_has(k->r, plan_column(k->p, column->u.column)->place);
    for (uint32_t i = 0; i < k->v.n; i++) {
        is_new &= k->v.v[i].id != column->u.column;
    }
    if (is_new) {
        k->status = PUSH(k->p, &k->v, ((LogicalColumn){.id = column->u.column, .type = column->type}));
    }
}

/*
 * Builds an APPEND of the deciding row of each min or max. These are rows of the input, so the calls give the same
 * results over them as over all rows.
 */
static Status build_extremes(Planner *p, const Rel *r, Extreme *v, uint32_t n, Physical **out)
{
    COUNT_PATH(plan_extremes_by_index);
    KeyColumns k = {.p = p, .r = r};
    for (uint32_t i = 0; i < n; i++) {
        TRY(expr_columns(v[i].key, add_key_column, &k, p->cx->err));
        TRY(k.status);
    }
    const LogicalColumns columns = {k.v.v, k.v.n};
    TRY(build_extreme(p, r, &v[0], out));
    for (uint32_t i = 1; i < n; i++) {
        Physical *next;
        TRY(build_extreme(p, r, &v[i], &next));
        TRY(build_columns(p, &columns, NULL, out));
        TRY(build_columns(p, &columns, NULL, &next));
        TRY(build_node(p, PHYSICAL_APPEND, *out, next, out));
        (*out)->ids = next->ids;
        (*out)->types = next->types;
        (*out)->n_columns = next->n_columns;
        cost_node(p, *out);
    }
    return ST_OK;
}

/* ---- groups one after the other ---- */

/*
 * Builds a sort order in which equal GROUP BY keys are adjacent. It begins with the *out_matched keys that `wanted`,
 * which may be NULL, begins with. *out has no keys if the groups cannot be made by sorting.
 */
static Status key_order(Planner *p, const Logical *l, const PlanOrder *wanted, PlanOrder *out, uint32_t *out_matched)
{
    const LogicalAggregate *a = &l->u.aggregate;
    const uint32_t n_wanted = wanted != NULL ? wanted->n : 0;
    const Expr **keys = ARENA_ARRAY(p->b.arena, const Expr *, a->keys.n);
    PhysicalSortKey *order = ARENA_ARRAY(p->b.arena, PhysicalSortKey, a->keys.n);
    bool *taken = ARENA_ARRAY(p->b.arena, bool, a->keys.n);
    uint32_t n = 0;
    if (keys == NULL || order == NULL || taken == NULL) {
        return plan_nomem(p);
    }
    for (; n < n_wanted && wanted->keys[n]->kind == EXPR_COLUMN; n++) {
        const Column *c = plan_column(p, wanted->keys[n]->u.column);
        if (c->producer != l || c->index >= a->keys.n || taken[c->index] ||
            a->keys.v[c->index]->type.collation != wanted->keys[n]->type.collation) {
            break;
        }
        taken[c->index] = true;
        keys[n] = a->keys.v[c->index];
        order[n] = wanted->order[n];
    }
    *out_matched = n;
    for (uint32_t i = 0; i < a->keys.n; i++) {
        bool is_carried = false;
        TRY(group_key_is_carried(p, a, i, &is_carried));
        if (!taken[i] && !is_carried) {
            if (n > 0) { /* an index is read in one direction */
                order[n] = order[n - 1];
            }
            keys[n++] = a->keys.v[i];
        }
    }
    bool sortable = a->grouping_sets == NULL;
    for (uint32_t i = 0; i < n; i++) { /* a sort evaluates them, and the aggregate again */
        TRY(place_aliases(p, keys[i], &keys[i]));
        sortable &= !(keys[i]->facts & (EXPR_HAS_SUBLINK | EXPR_HAS_VOLATILE)) && type_compare(&keys[i]->type) != NULL;
    }
    *out = (PlanOrder){.keys = keys, .order = order, .n = sortable ? n : 0, .limit = -1};
    return ST_OK;
}

/* Would a hash table of the groups go to files? */
static bool groups_spill(const Planner *p, const Rel *r, const PlanOrder *keys)
{
    const LogicalAggregate *a = &r->l->u.aggregate;
    const Rel *table = table_of(r->left);
    double pages, rows, width = 0;
    if (table == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < keys->n + a->aggregates.n; i++) {
        width += cost_type_width(i < keys->n ? &keys->keys[i]->type : &a->aggregates.v[i - keys->n]->type);
    }
    plan_table_size(p, table->l->u.scan.relation, &pages, &rows);
    return cost_spill(p, cost_groups(p, keys->keys, keys->n, rows), width) > 0;
}

/* Builds the input of an aggregate with keys, and chooses between hashed and sorted grouping. */
static Status build_grouped(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical *node)
{
    const bool hashes = p->settings->enable_hashagg;
    PlanOrder keys;
    uint32_t matched;
    TRY(key_order(p, r->l, order_is_limited(order) ? order : NULL, &keys, &matched));
    /* Groups that differ in no key are one: behind all keys, whatever else is wanted is in order too. */
    const uint32_t served = order != NULL && matched == keys.n ? order->n : matched;
    const bool first_only =
        keys.n > 0 && order_is_limited(order) && (served == order->n || (served > 0 && order->partial));
    if (first_only) {
        keys.limit = (order->limit + 1) * cost_group_rows(p, keys.keys, keys.n);
        keys.partial = p->settings->enable_incremental_sort;
        keys.stop = order->stop;
    }
    const bool wishes = keys.n > 0 && (first_only || !hashes || groups_spill(p, r, &keys));
    TRY(build_rel(p, r->left, conds, wishes ? &keys : NULL, &node->left));
    const bool has_order = wishes && order_served_keys(&keys, node->left) > 0;
    TRY(has_order ? build_nearest_grouped(p, node->left) : ST_OK);
    node->u.aggregate.sorted = has_order || (wishes && !hashes);
    if (node->u.aggregate.sorted) {
        TRY(order_complete(p, &keys, &node->left));
        order_promise(node, order, first_only ? served : 0);
    }
    return ST_OK;
}

Status build_groups_input(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical *node)
{
    const LogicalAggregate *a = &r->l->u.aggregate;
    Extreme *v;
    if (a->keys.n > 0) {
        return build_grouped(p, r, conds, order, node);
    }
    ASSERT(conds.n == 0);
    const Rel *table = table_of(r->left);
    if (table != NULL && cat_is_foreign(table->l->u.scan.relation)) { /* its server gets the aggregate */
        return build_rel(p, r->left, conds, NULL, &node->left);
    }
    TRY(find_extremes(p, a, &v));
    /* One column of one table needs no trial: if no index serves it, the test for NULL costs next to nothing. */
    bool served = v != NULL && a->aggregates.n == 1 && v->key->kind == EXPR_COLUMN && table != NULL;
    TRY(v != NULL && !served ? are_served(p, r->left, v, a->aggregates.n, &served) : ST_OK);
    return served ? build_extremes(p, r->left, v, a->aggregates.n, &node->left)
                  : build_rel(p, r->left, conds, NULL, &node->left);
}
