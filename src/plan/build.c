/*
 * plan/build.c: the second pass: from Rels to physical nodes. Conditions come down from above and end where they can be tested first.
 */
#include "plan/build.h"

#include <math.h>

#include "base/testing/code_paths.h"
#include "expr/fold.h"
#include "plan/cte_conditions.h"
#include "plan/equal_values.h"
#include "plan/foreign/foreign_int.h"
#include "plan/join/join.h"
#include "plan/nearest.h"
#include "plan/order.h"
#include "plan/shard/remote_plan.h"
#include "plan/shard/route.h"
#include "plan/subplan/subplan.h"

Status build_node(Planner *p, PhysicalKind kind, Physical *left, Physical *right, Physical **out)
{
    Physical *n = ARENA_NEW(p->b.arena, Physical);
    if (n == NULL) {
        return plan_nomem(p);
    }
    n->kind = kind;
    n->left = left;
    n->right = right;
    n->order = order_is_kept_by(kind) ? left->order : (PhysicalOrder){0};
    *out = n;
    return ST_OK;
}

Status build_unsupported(const Planner *p, const char *what)
{
    return err_set(p->cx->err, ST_FEATURE_NOT_SUPPORTED, "%s not supported", what);
}

/* The node delivers these columns; a column's representation may differ from what its logical operator says. */
Status build_delivers(Planner *p, Physical *n, const LogicalColumns *columns, const ValueType *types)
{
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, columns->n);
    ValueType *own = ARENA_ARRAY(p->b.arena, ValueType, columns->n);
    if (ids == NULL || own == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        ids[i] = columns->v[i].id;
        own[i] = types != NULL ? types[i] : columns->v[i].type;
        TRY(place_retype(p, ids[i], &columns->v[i].type, &own[i]));
    }
    n->ids = ids;
    n->types = own;
    n->n_columns = columns->n;
    return ST_OK;
}

/* The results of `e` are the node's columns. */
Status build_delivers_exprs(Planner *p, Physical *n, const LogicalColumns *columns, const PhysicalExprs *e)
{
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, columns->n);
    if (types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        types[i] = e->exprs[i]->type;
    }
    return build_delivers(p, n, columns, types);
}

/* ---- conditions ---- */

Status build_first(Planner *p, int64_t rows, Physical **io)
{
    ValueType type = value_type_of(OID_INT8);
    const Expr **count = ARENA_ARRAY(p->b.arena, const Expr *, 1);
    Physical *n;
    if (count == NULL) {
        return plan_nomem(p);
    }
    TRY(expr_const(&p->b, &type, &rows, -1, count));
    TRY(build_node(p, PHYSICAL_LIMIT, *io, NULL, &n));
    n->u.limit.count = (PhysicalExprs){.exprs = count, .n = 1};
    cost_node(p, n);
    *io = n;
    return ST_OK;
}

Status plan_append(Planner *p, Exprs *to, const Exprs *more)
{
    for (uint32_t i = 0; i < more->n; i++) {
        TRY(PUSH(p, to, more->v[i]));
    }
    return ST_OK;
}

static bool never_true(const Exprs *conds)
{
    for (uint32_t i = 0; i < conds->n; i++) {
        if (expr_is_false(conds->v[i]) || expr_is_null_const(conds->v[i])) {
            return true;
        }
    }
    return false;
}

Status build_filter(Planner *p, const Exprs *conds, Physical **io)
{
    Exprs placed = {0};
    Physical *n;
    p->calls = (*io)->cost.rows;
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_expr(p, conds->v[i], &e));
        TRY(PUSH(p, &placed, e));
    }
    if (placed.n == 0) {
        return ST_OK;
    }
    if (never_true(&placed)) {
        return build_first(p, 0, io);
    }
    TRY(build_node(p, PHYSICAL_FILTER, *io, NULL, &n));
    TRY(build_condition(p, &placed, &n->u.filter.condition));
    cost_node(p, n);
    *io = n;
    return ST_OK;
}

typedef struct Definitions {
    const Planner *p;
    const Logical *l;
    const Expr *const *v; /* by index in l->columns */
    uint32_t n;
} Definitions;

static const Expr *definition(void *arg, const Expr *column)
{
    const Definitions *d = arg;
    const Column *c = plan_column(d->p, column->u.column);
    return c->producer == d->l && c->index < d->n ? d->v[c->index] : NULL;
}

typedef struct Stops {
    const Definitions *d;
    bool yes;
} Stops;

/* A column of the operator that has no definition, or one that must be computed once. */
static void stops(void *arg, const Column *c)
{
    Stops *s = arg;
    s->yes |= c->producer == s->d->l && (c->index >= s->d->n || !build_is_movable(s->d->v[c->index]));
}

/* A column may stand for a constant, such as the label of a union's arm. */
static Status push_folded(Planner *p, const Expr *e, Exprs *to)
{
    TRY(place_aliases(p, e, &e));
    TRY(expr_fold(&p->b, NULL, e, &e));
    if (e->kind == EXPR_AND) {
        return plan_append(p, to, &(Exprs){(const Expr **)(uintptr_t)e->args, e->nargs, e->nargs});
    }
    return expr_is_true(e) ? ST_OK : PUSH(p, to, e);
}

/* What a correlated subquery names cannot be rewritten. */
Status build_rewrite_below(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, const Expr *e, const Expr **out)
{
    Definitions d = {p, l, v, n};
    TRY(place_aliases(p, e, &e));
    /* As in PostgreSQL, IN (SELECT ...) goes into the arms of a union, but not below groups or volatile calls. */
    const bool may_go = l->kind == LOGICAL_SET_OPERATION ? !(e->facts & EXPR_HAS_VOLATILE) && !build_is_correlated(e)
                                                         : build_is_movable(e);
    Stops s = {&d, !may_go || rel_is_huge(e)};
    TRY(s.yes ? ST_OK : rel_columns(p, e, stops, &s));
    *out = NULL;
    return s.yes ? ST_OK : expr_substitute(&p->b, e, definition, &d, out);
}

Status build_push_through(Planner *p, const Logical *l, const Expr *const *v, uint32_t n, Exprs *conds, Exprs *below)
{
    Exprs rest = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(build_rewrite_below(p, l, v, n, conds->v[i], &e));
        /* An empty set, or a condition that stays, may be its guard. */
        const bool is_guarded = l->kind == LOGICAL_SET_PROJECT || (rest.n > 0 && (conds->v[i]->facts & EXPR_HAS_SUBLINK));
        if (e != NULL && !(is_guarded && build_may_fail(e))) {
            TRY(push_folded(p, e, below));
        } else {
            TRY(PUSH(p, &rest, conds->v[i]));
        }
    }
    *conds = rest;
    return ST_OK;
}

/* ---- columns ---- */

Status build_columns(Planner *p, const LogicalColumns *columns, const LogicalColumns *types, Physical **io)
{
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, columns->n);
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, columns->n);
    ValueType *own = ARENA_ARRAY(p->b.arena, ValueType, columns->n);
    Physical *n;
    if (v == NULL || ids == NULL || own == NULL) {
        return plan_nomem(p);
    }
    p->calls = (*io)->cost.rows;
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(place_column(p, &columns->v[i], &v[i]));
        if (types != NULL) {
            TRY(expr_rep(&p->b, v[i], &types->v[i].type, &v[i]));
        }
        ids[i] = columns->v[i].id;
        own[i] = v[i]->type;
    }
    TRY(build_node(p, PHYSICAL_PROJECT, *io, NULL, &n));
    n->u.project = (PhysicalExprs){.exprs = v, .n = columns->n};
    n->ids = ids;
    n->types = own;
    n->n_columns = columns->n;
    cost_node(p, n);
    *io = n;
    return ST_OK;
}

Status build_all_columns(Planner *p, const LogicalColumns *columns, PhysicalExprs *out)
{
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, columns->n);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(place_column(p, &columns->v[i], &v[i]));
    }
    *out = (PhysicalExprs){.exprs = v, .n = columns->n};
    return ST_OK;
}

/* ---- everything ---- */

/* `conds` are left with what is still to be tested on the node's rows. */
static Status build_kind(Planner *p, const Rel *r, Exprs *conds, const PlanOrder *order, Physical **out)
{
    switch (r->kind) {
    case LOGICAL_VALUES: return build_values(p, r, out);
    case LOGICAL_FUNCTIONS: return build_functions(p, r, out);
    case LOGICAL_INPUT: return build_input(p, r, out);
    case LOGICAL_CTE_SCAN: return build_cte_scan(p, r, out);
    case LOGICAL_PROJECT: return build_project(p, r, conds, order, out);
    case LOGICAL_SET_PROJECT: return build_set_project(p, r, conds, out);
    case LOGICAL_AGGREGATE: return build_aggregate(p, r, conds, order, out);
    case LOGICAL_DISTINCT: return build_distinct(p, r, conds, order, out);
    case LOGICAL_SORT: return build_sort(p, r, conds, order, out);
    case LOGICAL_LIMIT: return build_limit(p, r, out);
    case LOGICAL_LOCK: return build_lock(p, r, conds, order, out);
    case LOGICAL_SET_OPERATION: return build_set_operation(p, r, conds, order, out);
    case LOGICAL_RECURSIVE: return build_recursive(p, r, out);
    case LOGICAL_MODIFY: return build_modify(p, r, out);
    case LOGICAL_REMOTE: return build_remote(p, r, out);
    case LOGICAL_ROUTE: return build_route(p, r, out);
    case LOGICAL_WINDOW:
    case LOGICAL_SCAN:
    case LOGICAL_SOURCE:
    case LOGICAL_FILTER:
    case LOGICAL_JOIN: break;
    }
    return err_set(p->cx->err, ST_INTERNAL, "no plan for operator %d", (int)r->kind);
}

Status build_take_leakproof(Planner *p, Exprs *conds, Exprs *taken)
{
    Exprs rest = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e)); /* columns may stand for functions, too */
        bool safe = expr_leaks_no_column(e) && !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
        TRY(PUSH(p, safe ? taken : &rest, conds->v[i]));
    }
    *conds = rest;
    return ST_OK;
}

static bool scans_members(const Rel *r)
{
    return r != NULL &&
           (r->kind == LOGICAL_SCAN ? r->l->u.scan.hierarchy != NULL : scans_members(r->left) || scans_members(r->right));
}

/* A merge of partitions computes its key, also for the rows that a join or a filter above the scan has yet to hide. */
static Status may_pass_order(Planner *p, const Rel *below, const PlanOrder *order, bool *out)
{
    const Expr *key = NULL;
    const Rel *r = below->kind == LOGICAL_PROJECT ? below->left : below;
    r = r->kind == LOGICAL_FILTER ? r->left : r;
    *out = order == NULL || order->n == 0 || r->kind == LOGICAL_SCAN || !scans_members(r);
    TRY(*out ? ST_OK : place_aliases(p, order->keys[0], &key));
    *out = *out || expr_leaks_no_column(key);
    return *out ? ST_OK : nearest_is_harmless(p, key, out);
}

/*
 * A security_barrier view: a function that may tell its arguments must not see rows that the view leaves out. Other conditions go below, to
 * indexes for example.
 */
static Status build_barrier(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    Exprs below = {0}, above = *conds;
    bool passes_order = false;
    TRY(build_take_leakproof(p, &above, &below));
    TRY(may_pass_order(p, r->left, order, &passes_order));
    const Logical *outer = p->barrier;
    p->barrier = r->l;
    TRY(build_rel(p, r->left, below, passes_order ? order : NULL, out));
    p->barrier = outer;
    TRY(build_filter(p, &above, out));
    const bool filters_order = above.n > 0 && (*out)->kind == PHYSICAL_FILTER && (*out)->order.n > 0;
    return filters_order ? nearest_pass_thresholds(p, *out) : ST_OK;
}

typedef struct Names {
    const Rel *r;
    bool any, own; /* columns; those of r */
} Names;

static void note_column(void *arg, const Column *c)
{
    Names *names = arg;
    names->any = true;
    names->own |= c->place == 0 || rel_has(names->r, c->place);
}

/*
 * Does the condition settle the matter for all rows of the filter `r` at once: one on parameters or columns of an outer query, or a subquery
 * such as EXISTS without a column from outside? A scan sees to constants itself.
 */
static Status is_for_all(const Planner *p, const Rel *r, const Expr *e, bool *out)
{
    const Expr *link = e->kind == EXPR_NOT ? e->args[0] : e;
    Names names = {.r = r};
    bool exists = link->kind == EXPR_SUBLINK && link->op == EXPR_SUBLINK_EXISTS; /* answered once, whatever it does */
    TRY(rel_columns(p, e, note_column, &names));
    bool varies = (e->facts & EXPR_HAS_SUBLINK ? names.any : names.own) || (!exists && (e->facts & EXPR_HAS_VOLATILE));
    *out = !varies && !(expr_is_const(e) && r->left->kind == LOGICAL_SCAN);
    return ST_OK;
}

Status build_gate(Planner *p, Exprs *conds, Physical **io)
{
    if (conds->n == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(place_expr(p, conds->v[i], &conds->v[i]));
    }
    TRY(build_node(p, PHYSICAL_FILTER, *io, NULL, io));
    (*io)->u.filter.once = true;
    (*io)->cost = (*io)->left->cost;
    return build_condition(p, conds, &(*io)->u.filter.condition);
}

/* A NOT IN that has become a join may be the guard of other conditions, which then wait for it. Keys of joins cannot wait. */
static Status take_guarded(Planner *p, const Rel *below, Exprs *conds, Exprs *taken)
{
    Exprs rest = {0};
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e));
        const bool is_key = below->kind == LOGICAL_JOIN && join_may_be_key(e) &&
                            (e->args[0]->facts & e->args[1]->facts & EXPR_HAS_COLUMN) != 0;
        const bool waits = (e->facts & EXPR_HAS_VOLATILE) || (!is_key && build_may_fail(e));
        TRY(PUSH(p, waits ? taken : &rest, conds->v[i]));
    }
    *conds = rest;
    return ST_OK;
}

/* Its own conditions come before those from `above`, which may rely on them. */
static Status build_filtered(Planner *p, const Rel *r, const Exprs *above, const PlanOrder *order, Physical **out)
{
    Exprs for_all = {0}, conds = {0}, guarded = {0};
    PLAN_VEC(NotIn) joins = {0};
    for (uint32_t i = 0; i < r->conds.n; i++) {
        NotIn test = {0};
        bool gates;
        TRY(is_for_all(p, r, r->conds.v[i], &gates));
        if (!gates && (!order_is_limited(order) || p->limit_is_guess)) {
            TRY(not_in_plan(p, r->conds.v[i], &test));
        }
        Exprs *place = gates ? &for_all : rel_guards(p, r->left, r->conds.v[i]) ? &guarded : &conds;
        TRY(test.rows != NULL ? PUSH(p, &joins, test) : PUSH(p, place, r->conds.v[i]));
    }
    TRY(plan_append(p, &conds, above));
    TRY(joins.n > 0 ? take_guarded(p, r->left, &conds, &guarded) : ST_OK);
    TRY(build_rel(p, r->left, conds, joins.n + guarded.n > 0 ? NULL : order, out));
    for (uint32_t i = 0; i < joins.n; i++) {
        TRY(not_in_join(p, &joins.v[i], out));
    }
    TRY(guarded.n > 0 ? build_filter(p, &guarded, out) : ST_OK);
    return build_gate(p, &for_all, out);
}

Status build_rel(Planner *p, const Rel *r, Exprs conds, const PlanOrder *order, Physical **out)
{
    TRY(plan_deeper(p));
    p->calls = 1;
    if (r->kind == LOGICAL_FILTER) {
        return build_filtered(p, r, &conds, order, out);
    }
    if (r->kind == LOGICAL_LIMIT && r->l->u.limit.barrier) {
        return build_barrier(p, r, &conds, order, out);
    }
    if (r->kind == LOGICAL_SCAN) {
        return r->l->u.scan.past ? build_past_scan(p, r, &conds, out) : build_scan(p, r, &conds, order, out);
    }
    if (r->kind == LOGICAL_SOURCE) {
        return build_source_scan(p, r, &conds, out);
    }
    if (r->kind == LOGICAL_JOIN) {
        return build_join(p, r, &conds, order, out);
    }
    Exprs above = {0};
    TRY(equal_values_hold_back(p, r, &conds, &above));
    TRY(r->kind == LOGICAL_WINDOW ? build_window(p, r, &conds, order, out) : build_kind(p, r, &conds, order, out));
    cost_node(p, *out);
    TRY(foreign_push_operator(p, out));
    TRY(plan_append(p, &above, &conds));
    TRY(foreign_push_conditions(p, *out, &above));
    TRY(build_filter(p, &above, out));
    return r->kind == LOGICAL_WINDOW && conds.n > 0 ? build_window_end(p, r, &conds, *out) : ST_OK;
}

/* ---- whole queries ---- */

/* Those of the query that it stands in have no place yet; now they have one outside of everything that is built for it. */
static void place_outside(const Planner *p, const LogicalQuery *cte)
{
    for (uint32_t i = 0; i < cte->n_outer; i++) {
        Column *c = plan_column(p, cte->outer[i]);
        c->place = c->place == 0 ? UINT32_MAX : c->place;
    }
}

/* From here on scans of the query read its work table. Its own WITH queries are planned before the base tells how many rows that has. */
static Status begin_recursion(Planner *p, const LogicalColumns *columns, PlanCte *io)
{
    enum { WORK_ROWS_GUESS = 10 };
    const ValueType int8 = value_type_of(OID_INT8);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, columns->n);
    ColumnId round;
    if (types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        types[i] = columns->v[i].type;
    }
    io->columns = *columns;
    io->types = types;
    io->rows = WORK_ROWS_GUESS;
    TRY(plan_new_column(p, &round));
    plan_column(p, round)->place = UINT32_MAX;
    return expr_column(&p->b, round, &int8, -1, &io->round);
}

/* The parameters for the round are set by the recursion itself; the others stay for whoever scans it. */
static Status end_recursion(Planner *p, Outer *outer, PlanCte *io)
{
    PLAN_VEC(uint32_t) rounds = {0};
    uint32_t n = 0;
    for (uint32_t i = 0; i < outer->params.n; i++) {
        const OuterParam param = outer->params.v[i];
        if (param.column == io->round->u.column) {
            TRY(PUSH(p, &rounds, param.number));
        } else {
            outer->params.v[n++] = param;
        }
    }
    outer->params.n = n;
    p->ctes.v[io->number].rounds = rounds.v;
    p->ctes.v[io->number].n_rounds = rounds.n;
    io->round = NULL;
    return ST_OK;
}

/* The query's own WITH queries, and its Rel. */
static Status prepare_query(Planner *p, const LogicalQuery *q, Rel **out);

/* The rows that a cursor is expected to fetch. *io_limit stays if the plan for all rows starts soon enough. */
static Status guess_cursor_limit(Planner *p, const Rel *r, double *io_limit)
{
    const double fraction = (double)p->settings->cursor_tuple_fraction;
    PhysicalCost all;
    r = r->kind == LOGICAL_LOCK ? r->left : r;
    if (fraction >= 1 || !trial_is_allowed(p) || !trial_is_repeatable(r)) {
        return ST_OK;
    }
    TRY(trial_price(p, r, &(Exprs){0}, NULL, &all, &(uint32_t){0}));
    if (all.startup >= plan_threshold(p, WORTH_CURSOR_PLAN)) {
        COUNT_PATH(plan_cursor_first_rows);
        *io_limit = fmax(1, fraction * all.rows);
        p->limit_is_guess = true;
    }
    return ST_OK;
}

/* As build_query, with only the rows that satisfy `conds`. */
static Status build_prepared(Planner *p, Rel *r, Exprs conds, Outer *outer, const LogicalColumns *output, Physical **out)
{
    if (outer != NULL) {
        place_begin(p, outer, r->first, r->end, true);
    }
    PlanOrder first = {.limit = output == NULL ? 1 : -1};
    if (outer == NULL && output != NULL && p->settings->wants_first_rows) {
        TRY(guess_cursor_limit(p, r, &first.limit));
    }
    Status st = build_rel(p, output != NULL ? r : rel_without_trimmings(r), conds, first.limit >= 0 ? &first : NULL, out);
    st = st != ST_OK ? st : build_columns(p, output != NULL ? output : &(LogicalColumns){0}, NULL, out);
    if (outer != NULL) {
        place_end(p, outer);
    }
    return st;
}

static Status build_cte(Planner *p, const LogicalQuery *owner, const LogicalCte *cte)
{
    const LogicalColumns *columns = &cte->query->output;
    uint32_t number = p->ctes.n;
    Outer outer = {0};
    Physical *root;
    PhysicalCte made = {.name = cte->name, .modifies = logical_changes_rows(cte->query->root)};
    while (p->cte_names.n <= cte->number) {
        TRY(PUSH(p, &p->cte_names, (PlanCte){0}));
    }
    p->cte_names.v[cte->number].number = number;
    TRY(PUSH(p, &p->ctes, made));
    place_outside(p, cte->query);
    TRY(plan_deeper(p));
    TRY(cte->recursive ? begin_recursion(p, columns, &p->cte_names.v[cte->number]) : ST_OK);
    Rel *r;
    Exprs wanted = {0};
    TRY(prepare_query(p, cte->query, &r));
    TRY(cte_conditions(p, owner, cte, r, &wanted));
    TRY(build_prepared(p, r, wanted, &outer, columns, &root));
    p->ctes.v[number].root = root;
    PlanCte *named = &p->cte_names.v[cte->number];
    TRY(cte->recursive ? end_recursion(p, &outer, named) : ST_OK);
    named->columns = *columns;
    named->types = root->types;
    named->rows = root->cost.rows;
    named->outer = outer.params.v;
    named->n_outer = outer.params.n;
    PLAN_VEC(uint32_t) params = {0};
    for (uint32_t i = 0; i < outer.params.n; i++) {
        TRY(PUSH(p, &params, outer.params.v[i].number));
    }
    p->ctes.v[number].params = params.v;
    p->ctes.v[number].n_params = params.n;
    return ST_OK;
}

static Status prepare_query(Planner *p, const LogicalQuery *q, Rel **out)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(build_cte(p, q, &q->ctes[i]));
    }
    return rel_make(p, q->root, REL_OUTPUT, out);
}

Status build_query(Planner *p, const LogicalQuery *q, Outer *outer, const LogicalColumns *output, Physical **out)
{
    Rel *r;
    TRY(prepare_query(p, q, &r));
    return build_prepared(p, r, (Exprs){0}, outer, output, out);
}
