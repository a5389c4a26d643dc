/*
 * plan/params.c: plans for the actual values of parameters.
 *
 * Key idea: a statement is planned once, for any values. That plan asks to be made anew for each execution only where it can gain much:
 *  - It reads many rows of a table, and tests them against a parameter in a column that an index has. A pattern may then turn out to
 *    have a prefix, an optional filter ($1 IS NULL OR a = $1) to be one, a range to be short or a value to be rare.
 *  - Its joins were chosen by an estimate that no guard checks, and they would be costly if that estimate were too low.
 * Where guards check all estimates that depend on the values, a few kept plans serve them all (guards.h).
 */
#include "base/testing/code_paths.h"
#include "bind/derive/functions_used.h"
#include "catalog/index_text.h"
#include "plan/guards.h"
#include "plan/join/join.h"
#include "plan/joint.h"
#include "plan/plan_int.h"
#include "plan/scan/member_scan.h"
#include "plan/subplan/subplan.h"
#include "plan/walk.h"

/* ---- putting values in ---- */

static Status put_param(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const ExprParam *params = arg;
    *out = e;
    if (e->kind != EXPR_PARAM || e->op != EXPR_PARAM_EXTERN || e->type.oid == OID_UNKNOWN) {
        return ST_OK;
    }
    const ExprParam *p = &params[e->u.number - 1];
    return expr_const(b, &e->type, p->is_null ? NULL : &p->value, e->location, out);
}

Status params_replace(const ExprBuilder *b, const ExprParam *params, const Expr *e, const Expr **out)
{
    *out = e;
    return params != NULL && (e->facts & EXPR_HAS_PARAM) ? expr_rewrite(b, e, put_param, (void *)(uintptr_t)params, out)
                                                         : ST_OK;
}

Status params_put(const Planner *p, const Expr *e, const Expr **out)
{
    return params_replace(&p->b, p->statistics != NULL ? p->statistics->params : NULL, e, out);
}

/* ---- whether they matter ---- */

bool params_is_indexed(const CatRelation *r, int16_t attribute)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        if (catalog_key_reads(&r->indexes[i], attribute)) {
            return true;
        }
    }
    return false;
}

typedef struct Look {
    const Planner *p;
    const Physical *scan;
    const PhysicalMembers *members; /* of which `scan` is one; NULL = none */
    bool matters;
} Look;

static bool is_indexed(void *arg, ColumnId id)
{
    const Physical *n = ((const Look *)arg)->scan;
    for (uint32_t i = 0; i < n->n_columns; i++) {
        if (n->ids[i] == id && params_is_indexed(n->u.scan.relation, n->u.scan.attributes[i])) {
            return true;
        }
    }
    return false;
}

/* An equality that chooses the partition. Where the partition's values are skewed, it has a guard. */
static bool is_pruned_by(const Look *l, const Expr *e)
{
    ExprBound b;
    const bool is_equality = l->members != NULL && cost_find_bound(l->p, e, &b) && b.kind == EXPR_BOUND_EQ;
    for (uint32_t i = 0; is_equality && i < l->members->values.n; i++) {
        if (l->members->values.exprs[i]->hash == b.value->hash) {
            return true;
        }
    }
    return false;
}

static bool is_index_bound(const Look *l, const Expr *e)
{
    const Expr *all = l->scan->kind == PHYSICAL_INDEX_SCAN ? l->scan->u.scan.index_condition : NULL;
    bool is = all != NULL && all->hash == e->hash;
    for (uint32_t i = 0; all != NULL && all->kind == EXPR_AND && i < all->nargs; i++) {
        is |= all->args[i]->hash == e->hash;
    }
    return is;
}

static Status look_at_condition(void *arg, const Expr *e)
{
    Look *l = arg;
    if (is_pruned_by(l, e)) {
        return ST_OK;
    }
    /* A LIMIT ends the scan early, by an estimate that a guard keeps true. */
    if (l->p->plan->root->cost.total <= plan_threshold(l->p, WORTH_REPLAN_SEQ_SCAN) && guards_cover(l->p, e)) {
        return ST_OK;
    }
    return !l->matters && (e->facts & EXPR_HAS_PARAM) ? expr_uses_columns(e, is_indexed, l, l->p->cx->err, &l->matters)
                                                      : ST_OK;
}

/* A bound that the filter tests again counts as a bound. */
static Status look_at_filter(void *arg, const Expr *e)
{
    return is_index_bound(arg, e) ? ST_OK : look_at_condition(arg, e);
}

/*
 * Returns whether `n` joins a costly scan by a range whose bounds have a parameter. With its value the range may turn
 * out to be so narrow that look-ups in an index cost less (estimate/width.c).
 */
static bool joins_by_unknown_width(const Planner *p, const Physical *n)
{
    const PhysicalBand *band = n->kind == PHYSICAL_NESTED_LOOP ? n->u.join.band : NULL;
    return band != NULL && band->has_high && band->has_low && band->ends.exprs[0]->hash == band->ends.exprs[1]->hash &&
           band->bounds.exprs[0]->hash != band->bounds.exprs[1]->hash &&
           ((band->bounds.exprs[0]->facts | band->bounds.exprs[1]->facts) & EXPR_HAS_PARAM) != 0 &&
           n->right->cost.total > plan_threshold(p, WORTH_REPLAN_SEQ_SCAN);
}

/*
 * Searches the tree for a costly scan whose conditions would gain from known parameter values. Below a join even an
 * index bound matters, because the number of rows decides how they are joined.
 */
static Status look_at(Look *l, const Physical *n, bool joined)
{
    if (n == NULL || l->matters) {
        return ST_OK;
    }
    TRY(plan_deeper(l->p));
    if (physical_is_scan(n) &&
        n->cost.total >
            plan_threshold(l->p, n->kind == PHYSICAL_SEQ_SCAN ? WORTH_REPLAN_SEQ_SCAN : WORTH_REPLAN_INDEX)) {
        const PhysicalScan *s = &n->u.scan;
        l->scan = n;
        if (s->condition != NULL) {
            TRY(expr_conjuncts(s->condition, look_at_filter, l, l->p->cx->err));
        }
        return joined && s->index_condition != NULL ? look_at_condition(l, s->index_condition) : ST_OK;
    }
    for (uint32_t i = 0; n->kind == PHYSICAL_MEMBER_SCAN && i < n->u.members->n_scans; i++) {
        l->members = n->u.members;
        TRY(look_at(l, n->u.members->scans[i].node, joined));
        l->members = NULL;
    }
    l->matters |= joins_by_unknown_width(l->p, n);
    joined |= n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_MERGE_JOIN;
    TRY(look_at(l, n->left, joined));
    return look_at(l, n->right, joined);
}

/* ---- estimates that no guard checks ---- */

typedef struct Exposure {
    const Planner *p;
    double cost;   /* of the most expensive node */
    double factor; /* by which an unguarded estimate may be too low at most; 0: there is none */
    bool has_join, has_switch;
    bool may_use_other_index; /* a scan that costs more than planning has an unguarded filter on an indexed column */
} Exposure;

/* Returns the most rows that the scan could give, whatever its filter turns out to keep. */
static double rows_before_filter(const Planner *p, const Physical *scan)
{
    const PhysicalScan *s = &scan->u.scan;
    double pages, rows;
    if (join_is_single_row(scan)) {
        return 1;
    }
    plan_table_size(p, s->relation, &pages, &rows);
    const bool is_bounded = s->index_condition != NULL && !guards_miss(p, s->index_condition);
    return is_bounded ? rows * cost_selectivity(p, s->index_condition, rows) : rows;
}

static bool is_unguarded(const Planner *p, const Expr *condition)
{
    return condition != NULL && guards_miss(p, condition);
}

/* Returns whether a parameter bounds the partition key. A guard knows only one partition, so it cannot tell how many are left. */
static bool prunes_by_range(const PhysicalMembers *m)
{
    for (uint32_t i = 0; m->prunes_when_run && i < m->steps[0].n_terms; i++) {
        const PruneTerm *term = &m->steps[0].terms[i];
        const bool is_range = term->kind == EXPR_BOUND_LT || term->kind == EXPR_BOUND_LE ||
                              term->kind == EXPR_BOUND_GT || term->kind == EXPR_BOUND_GE;
        if (is_range && (m->values.exprs[term->value]->facts & EXPR_HAS_PARAM) != 0) {
            return true;
        }
    }
    return false;
}

/* Returns the factor by which the node's own conditions may keep more rows than estimated, or 0 if guards check their estimates. */
static double unguarded_factor(const Planner *p, const Physical *n)
{
    const double rows = fmax(1, n->cost.rows);
    if (physical_is_scan(n) && (is_unguarded(p, n->u.scan.condition) || is_unguarded(p, n->u.scan.index_condition))) {
        return fmax(1, rows_before_filter(p, n) / rows);
    }
    if (n->kind == PHYSICAL_FILTER && !n->u.filter.once && is_unguarded(p, n->u.filter.condition.exprs[0])) {
        return fmax(1, n->left->cost.rows / rows);
    }
    return n->kind == PHYSICAL_MEMBER_SCAN && prunes_by_range(n->u.members) ? 1 : 0;
}

static Status look_at_unguarded(void *arg, const Expr *e)
{
    Look *l = arg;
    if (l->matters || !guards_miss(l->p, e)) {
        return ST_OK;
    }
    return expr_uses_columns(e, is_indexed, l, l->p->cx->err, &l->matters);
}

static Status measure_exposure(const Physical *n, Exposure *io)
{
    TRY(plan_deeper(io->p));
    io->cost = fmax(io->cost, n->cost.total);
    io->factor = fmax(io->factor, unguarded_factor(io->p, n));
    io->has_join |= n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_MERGE_JOIN;
    io->has_switch |= n->kind == PHYSICAL_SWITCH;
    if (physical_is_scan(n) && n->u.scan.condition != NULL && n->cost.total > plan_threshold(io->p, COST_PLANNING)) {
        Look l = {.p = io->p, .scan = n};
        TRY(expr_conjuncts(n->u.scan.condition, look_at_unguarded, &l, io->p->cx->err));
        io->may_use_other_index |= l.matters;
    }
    for (uint32_t i = 0; physical_child(n, i) != NULL; i++) {
        TRY(measure_exposure(physical_child(n, i), io));
    }
    return ST_OK;
}

/*
 * Notes in the plan whether one of its choices rests on an unguarded estimate. Sets *io_matters if that is the choice of a join, and the
 * plan could cost far more than planning it again.
 */
static Status look_at_estimates(const Planner *p, bool *io_matters)
{
    Exposure x = {.p = p};
    TRY(measure_exposure(p->plan->root, &x));
    for (uint32_t i = 0; i < p->subplans.n; i++) {
        if (!subplan_is_reserve(p, i)) {
            TRY(measure_exposure(p->subplans.v[i].root, &x));
        }
    }
    for (uint32_t i = 0; i < p->ctes.n; i++) {
        TRY(measure_exposure(p->ctes.v[i].root, &x));
    }
    const bool may_read_needlessly = p->settings->narrow_reads && x.factor > 1;
    p->plan->is_in_doubt =
        ((x.has_join || x.has_switch) && x.factor > 0) || x.may_use_other_index || may_read_needlessly;
    *io_matters |= x.has_join && x.cost * x.factor > plan_threshold(p, WORTH_REPLAN_JOIN);
    return ST_OK;
}

/* The root's cost leaves out the WITH queries and the subqueries that run once. */
static double cost_of_dearest_part(const Planner *p)
{
    double cost = p->plan->root->cost.total;
    for (uint32_t i = 0; i < p->ctes.n; i++) {
        cost = fmax(cost, p->ctes.v[i].root->cost.total);
    }
    for (uint32_t i = 0; i < p->subplans.n; i++) {
        if (p->subplans.v[i].n_params == 0 && !subplan_is_reserve(p, i)) {
            cost = fmax(cost, p->subplans.v[i].root->cost.total);
        }
    }
    return cost;
}

Status params_decide(Planner *p)
{
    PhysicalPlan *plan = p->plan;
    Look l = {.p = p, .matters = plan->wants_params};
    guards_drop_if_needless(p);
    if (plan->statement->n_params == 0 || p->statistics == NULL || p->statistics->params != NULL) {
        plan->wants_params = false;
        return ST_OK;
    }
    TRY(look_at(&l, plan->root, false));
    for (uint32_t i = 0; i < p->subplans.n; i++) {
        if (!subplan_is_reserve(p, i)) {
            TRY(look_at(&l, p->subplans.v[i].root, false));
        }
    }
    for (uint32_t i = 0; i < p->ctes.n; i++) {
        TRY(look_at(&l, p->ctes.v[i].root, false));
    }
    struct PlanGuard *guards = plan->guards; /* estimating again must add none */
    if (!l.matters) {
        TRY(look_at_estimates(p, &l.matters));
    }
    plan->guards = guards;
    COUNT_PATH_IF(plan_wants_parameters, l.matters);
    plan->wants_params = l.matters;
    plan->trial_estimate = cost_of_dearest_part(p);
    plan->may_be_abandoned = (plan->wants_params || plan->is_in_doubt || plan->guards != NULL) &&
                             plan->statement->read_only && logical_calls_only(plan->statement, NULL);
    return ST_OK;
}
