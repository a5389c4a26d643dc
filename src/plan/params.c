/*
 * plan/params.c: plans for the actual values of parameters.
 *
 * Key idea: a statement is planned once, for any values. That plan asks to be made anew for each execution only where it can gain much: where
 * it reads many rows of a table, and tests them against a parameter in a column that an index has. A pattern may then turn out to have a
 * prefix, an optional filter ($1 IS NULL OR a = $1) to be one, a range to be short or a value to be rare. Where only an estimate
 * depends on the values, a few kept plans serve them all (guards.h).
 */
#include "base/testing/code_paths.h"
#include "catalog/index_text.h"
#include "plan/guards.h"
#include "plan/joint.h"
#include "plan/plan_int.h"
#include "plan/scan/member_scan.h"
#include "plan/subplan/subplan.h"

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
    joined |= n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_MERGE_JOIN;
    TRY(look_at(l, n->left, joined));
    return look_at(l, n->right, joined);
}

Status params_decide(Planner *p)
{
    PhysicalPlan *plan = p->plan;
    Look l = {.p = p, .matters = plan->wants_params};
    if (plan->statement->n_params == 0 || p->statistics == NULL) {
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
    COUNT_PATH_IF(plan_wants_parameters, l.matters);
    plan->wants_params = l.matters;
    return ST_OK;
}
