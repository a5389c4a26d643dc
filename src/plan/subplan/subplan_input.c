/*
 * plan/subplan/subplan_input.c: a correlated aggregate over a join whose rows are computed once (see subplan.h).
 *
 *     (SELECT avg(x) FROM a JOIN b ON ... WHERE a.k = outer.k)
 *
 * is planned as if the join, without the conditions that name outer columns, were a WITH query. The executor then finds each outer
 * value's rows in a hash table (exec/repeat/keyed_scan.h). The aggregate still runs for each value, so it sees the rows that it would
 * have seen, also when there are none.
 */
#include "base/testing/code_paths.h"
#include "plan/join/join.h"
#include "plan/subplan/decorrelate.h"
#include "plan/subplan/subplan.h"

enum {
    CALLS_MIN = 32,
    RUNS_PAID_MAX = 8, /* the whole join may cost as much as so many runs */
};
/* For fewer calls, whose number may be a wrong estimate. */
static const double RUNS_RISKED_MAX = 1.1;

/* Rows that an outer value would have kept from a condition now meet it, so it must not be able to fail. */
static Status is_harmless_join(Planner *p, const Rel *r, bool *io)
{
    TRY(plan_deeper(p));
    *io &= r->kind == LOGICAL_SCAN || r->kind == LOGICAL_SOURCE || r->kind == LOGICAL_FILTER || r->kind == LOGICAL_JOIN;
    for (uint32_t i = 0; i < r->conds.n && *io; i++) {
        const Expr *e;
        TRY(place_aliases(p, r->conds.v[i], &e));
        *io = expr_leaks_no_column(e) && !(e->facts & EXPR_HAS_SUBLINK);
    }
    TRY(*io && r->left != NULL ? is_harmless_join(p, r->left, io) : ST_OK);
    return *io && r->right != NULL ? is_harmless_join(p, r->right, io) : ST_OK;
}

/* The columns of a join that are read above it. */
typedef struct Kept {
    Planner *p;
    const Rel *join;
    PLAN_VEC(LogicalColumn) columns;
    ColumnIds ids;
    Status status;
} Kept;

static void keep_column(void *arg, const Expr *column)
{
    Kept *k = arg;
    const Column *c = plan_column(k->p, column->u.column);
    bool is_new = k->status == ST_OK && rel_has(k->join, c->place);
    for (uint32_t i = 0; i < k->ids.n; i++) {
        is_new &= k->ids.v[i] != column->u.column;
    }
    if (is_new) {
        k->status = PUSH(k->p, &k->columns, c->producer->columns.v[c->index]);
    }
    if (is_new && k->status == ST_OK) {
        k->status = PUSH(k->p, &k->ids, column->u.column);
    }
}

static Status keep_columns_of(Kept *k, const Expr *const *v, uint32_t n, bool *io_ok)
{
    for (uint32_t i = 0; i < n; i++) {
        const Expr *e;
        TRY(place_aliases(k->p, v[i], &e));
        *io_ok &= !(e->facts & EXPR_HAS_SUBLINK);
        TRY(expr_columns(e, keep_column, k, k->p->cx->err));
    }
    return k->status;
}

/* Is one of the conditions an equality by which the rows can be looked up? */
static Status has_key(Planner *p, const Rel *join, const Exprs *conds, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < conds->n && !*out; i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e));
        *out = join_is_equality(e) && e->args[0]->kind == EXPR_COLUMN && e->args[1]->kind == EXPR_COLUMN &&
               rel_has(join, plan_column(p, e->args[0]->u.column)->place) !=
                   rel_has(join, plan_column(p, e->args[1]->u.column)->place);
    }
    return ST_OK;
}

/* Builds the join that is to be materialized. *out is NULL if it names outer columns or costs too much. */
static Status build_input(Kept *k, const PhysicalCost *each, Physical **out)
{
    Planner *p = k->p;
    Outer outer;
    Physical *root = NULL;
    const double runs = p->calls * p->loops < CALLS_MIN ? RUNS_RISKED_MAX : RUNS_PAID_MAX;
    *out = NULL;
    place_begin(p, &outer, k->join->first, k->join->end, true);
    Status st = build_rel(p, k->join, (Exprs){0}, NULL, &root);
    if (st == ST_OK) {
        st = build_columns(p, &(LogicalColumns){k->columns.v, k->columns.n}, NULL, &root);
    }
    place_end(p, &outer);
    TRY(st);
    double width = 0;
    for (uint32_t i = 0; i < k->columns.n; i++) {
        width += cost_type_width(&k->columns.v[i].type);
    }
    const bool pays = root->cost.total <= runs * each->total && cost_spill(p, root->cost.rows, width) == 0;
    *out = outer.params.n == 0 && pays ? root : NULL;
    return ST_OK;
}

/* Makes `root` a WITH query. Its scan delivers the join's columns under their own ids. */
static Status scan_of_input(const Kept *k, Physical *root, Rel **out)
{
    COUNT_PATH(plan_subquery_over_kept_input);
    Planner *p = k->p;
    const LogicalColumns columns = {k->columns.v, k->columns.n};
    Logical *l = ARENA_NEW(p->b.arena, Logical);
    Rel *r = *out = ARENA_NEW(p->b.arena, Rel);
    if (l == NULL || r == NULL) {
        return plan_nomem(p);
    }
    *l = (Logical){.kind = LOGICAL_CTE_SCAN, .columns = columns, .u.cte_scan = {p->cte_names.n, k->ids.v}};
    *r = (Rel){.kind = LOGICAL_CTE_SCAN, .l = l, .first = k->join->first, .end = k->join->end};
    const PlanCte name = {.number = p->ctes.n, .columns = columns, .types = root->types, .rows = root->cost.rows};
    TRY(PUSH(p, &p->cte_names, name));
    return PUSH(p, &p->ctes, ((PhysicalCte){.name = "subquery_input", .root = root}));
}

Status subplan_over_kept_input(Planner *p, const Expr *link, const PhysicalCost *each, const Expr **out)
{
    const LogicalQuery *q = link->u.sublink->query;
    Rel *r;
    *out = NULL;
    if (link->op != EXPR_SUBLINK_SCALAR || q->n_outer == 0 || q->n_ctes > 0 ||
        each->total < plan_threshold(p, WORTH_JOINED_SUBQUERY) || !subplan_may_plan_again(p, link) ||
        !p->plan->statement->read_only || p->settings->narrow_reads) {
        return ST_OK;
    }
    TRY(rel_make(p, q->root, REL_OUTPUT, &r));
    if (r->kind != LOGICAL_AGGREGATE || r->l->u.aggregate.keys.n > 0 ||
        (r->left->kind == LOGICAL_FILTER ? r->left->left : r->left)->kind != LOGICAL_JOIN) {
        return ST_OK;
    }
    Decorrelated d;
    TRY(decorrelate(p, r->left, NULL, DECORRELATE_ROWS, &d));
    if (d.rel == NULL) {
        return ST_OK;
    }
    const Exprs correlated = d.conds;
    bool ok;
    TRY(has_key(p, d.rel, &correlated, &ok));
    TRY(is_harmless_join(p, d.rel, &ok));
    Kept k = {.p = p, .join = d.rel};
    TRY(ok ? keep_columns_of(&k, correlated.v, correlated.n, &ok) : ST_OK);
    for (uint32_t i = 0; i < r->l->u.aggregate.aggregates.n && ok; i++) {
        const Expr *call = r->l->u.aggregate.aggregates.v[i];
        TRY(keep_columns_of(&k, call->args, call->nargs, &ok));
    }
    Physical *root = NULL;
    TRY(ok ? build_input(&k, each, &root) : ST_OK);
    if (root == NULL) {
        return ST_OK;
    }
    Rel filter = {.kind = LOGICAL_FILTER, .first = d.rel->first, .end = d.rel->end, .conds = correlated};
    TRY(scan_of_input(&k, root, &filter.left));
    r->left = &filter;
    Outer outer;
    place_begin(p, &outer, r->first, r->end, true);
    Status st = build_rel(p, r, (Exprs){0}, NULL, &root);
    if (st == ST_OK) {
        st = build_columns(p, &q->output, NULL, &root);
    }
    place_end(p, &outer);
    TRY(st);
    return subplan_of(p, link, root, &outer, out);
}
