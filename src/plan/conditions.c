/*
 * plan/conditions.c: the order in which the conditions of one filter are tested.
 *
 * As in PostgreSQL they go by cost, and as written where the costs are equal. That decides for which rows a function
 * with effects is called. Simple tests cost nothing here, because pages and indexes make them first anyway. For errors
 * the order matters little: see expr_conditions.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "plan/facts.h"
#include "types/user_fn.h"

enum { HASHED_LIST_MIN = 9 };

/* ---- kinds of conditions ---- */

/* Too deep an expression has whatever is looked for. */
static bool has(const Expr *e, ExprVisit (*find)(void *found, const Expr *e))
{
    bool found = false;
    return expr_walk(e, find, &found, NULL) != ST_OK || found;
}

static ExprVisit find_rerun(void *found, const Expr *e)
{
    const LogicalQuery *q = e->kind == EXPR_SUBLINK ? e->u.sublink->query : NULL;
    *(bool *)found |= (q != NULL && q->n_outer > 0) || ((q != NULL || e->kind == EXPR_SUBPLAN) && e->nargs > 0);
    return e->facts & EXPR_HAS_SUBLINK ? EXPR_DESCEND : EXPR_SKIP;
}

static ExprVisit find_correlated(void *found, const Expr *e)
{
    *(bool *)found |= e->kind == EXPR_SUBLINK && ((const LogicalQuery *)e->u.sublink->query)->n_outer > 0;
    return e->facts & EXPR_HAS_SUBLINK ? EXPR_DESCEND : EXPR_SKIP;
}

bool build_is_correlated(const Expr *e)
{
    return has(e, find_correlated);
}

bool build_is_movable(const Expr *e)
{
    return !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SET)) && !has(e, find_rerun);
}

static bool is_plain_operand(const Expr *e)
{
    while (e->kind == EXPR_CALL && (e->u.call->relabel || e->op == EXPR_FORM_REP)) {
        e = e->args[0];
    }
    return e->kind == EXPR_COLUMN || expr_is_row_free(e) || (e->kind == EXPR_SUBPLAN && e->nargs == 0);
}

static const UserFn *routine_of(const Expr *e)
{
    const UserFn *u = e->kind == EXPR_CALL ? user_fn(e->u.call->call.fn) : NULL;
    return u != NULL && user_fn_has_body(u) ? u : NULL;
}

bool build_is_simple(const Expr *cond)
{
    if ((cond->facts & EXPR_HAS_VOLATILE) || cond->kind == EXPR_SUBLINK || cond->kind == EXPR_SUBPLAN ||
        routine_of(cond) != NULL) {
        return false;
    }
    return expr_is_leakproof(cond) ||
           (cond->nargs == 2 && is_plain_operand(cond->args[0]) && is_plain_operand(cond->args[1]));
}

/* Most built-in functions are not leakproof, but those that give a text, a truth value or a document rarely fail. */
static bool call_may_fail(const Expr *e)
{
    const FnRow *fn = e->u.call->call.fn;
    const TypeRow *result = type_by_oid(e->type.oid);
    if (e->u.call->relabel || e->op == EXPR_FORM_REP || (fn != NULL && (fn->flags & FN_LEAKPROOF))) {
        return false;
    }
    if (routine_of(e) != NULL || result == NULL) {
        return true;
    }
    const bool is_cast = e->op == EXPR_FORM_CAST_EXPLICIT || fn == NULL;
    return result->category != 'S' && (is_cast || (result->category != 'B' && result->category != 'U'));
}

static ExprVisit find_failing(void *found, const Expr *e)
{
    if (expr_is_leakproof(e) || !(e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK))) {
        return EXPR_SKIP;
    }
    const bool reads_row = (e->facts & EXPR_HAS_COLUMN) != 0;
    *(bool *)found |= e->kind == EXPR_SUBLINK ? ((const LogicalQuery *)e->u.sublink->query)->n_outer > 0
                      : e->kind == EXPR_CALL  ? reads_row && call_may_fail(e)
                                              : reads_row && e->kind == EXPR_DOMAIN;
    return EXPR_DESCEND;
}

bool build_may_fail(const Expr *e)
{
    return has(e, find_failing);
}

typedef struct Guarded {
    const Expr *guard;
    bool found;
} Guarded;

static bool is_column(void *column, ColumnId id)
{
    return id == *(const ColumnId *)column;
}

static bool is_named_by_guard(void *arg, ColumnId id)
{
    bool names = false;
    return expr_uses_columns(((const Guarded *)arg)->guard, is_column, &id, NULL, &names) == ST_OK && names;
}

/* What the call casts through text or divides by, or NULL. */
static const Expr *risky_operand(const Expr *call)
{
    const OperRow *oper = call->u.call->oper != 0 ? oper_by_oid(call->u.call->oper) : NULL;
    if (oper != NULL && call->nargs == 2 && strchr("/%", oper->name[0]) != NULL) {
        return call->args[1];
    }
    return call->u.call->call.fn == NULL && call->op == EXPR_FORM_CAST_EXPLICIT ? call->args[0] : NULL;
}

static ExprVisit find_refusing(void *found, const Expr *e)
{
    const Expr *operand = e->kind == EXPR_CALL ? risky_operand(e) : NULL;
    if (operand != NULL && (operand->facts & EXPR_HAS_COLUMN) != 0 && !e->u.call->relabel) {
        const bool is_json = (operand->type.oid == OID_JSON && e->type.oid == OID_JSONB) ||
                             (operand->type.oid == OID_JSONB && e->type.oid == OID_JSON);
        *(bool *)found |= !is_json && e->type.oid != OID_TEXT;
    }
    return EXPR_DESCEND;
}

bool build_may_refuse_values(const Expr *e)
{
    return has(e, find_refusing);
}

static ExprVisit find_guarded(void *arg, const Expr *e)
{
    Guarded *g = arg;
    const Expr *operand = e->kind == EXPR_CALL ? risky_operand(e) : NULL;
    bool names = false;
    if (operand != NULL && build_may_fail(e)) {
        g->found |= expr_uses_columns(operand, is_named_by_guard, g, NULL, &names) == ST_OK && names;
    }
    return EXPR_DESCEND;
}

bool build_looks_guarded(const Expr *e, const Expr *guard)
{
    Guarded g = {.guard = guard};
    return expr_walk(e, find_guarded, &g, NULL) != ST_OK || g.found;
}

/* ---- costs ---- */

typedef struct Priced {
    const Planner *p;
    double cost; /* for one row */
    uint32_t written;
} Priced;

static double call_cost(const Expr *e)
{
    const UserFn *routine = routine_of(e);
    if (routine != NULL) {
        return routine->cost > 0 ? routine->cost : COST_ROUTINE;
    }
    if (e->u.call->relabel || e->op == EXPR_FORM_REP) {
        return 0;
    }
    return e->u.call->call.fn == NULL && !e->u.call->is_typmod ? 2 : 1; /* a cast through text writes and reads */
}

static ExprVisit find_costly(void *found, const Expr *e)
{
    *(bool *)found |= routine_of(e) != NULL && (e->facts & EXPR_HAS_COLUMN) && call_cost(e) >= COST_ROUTINE;
    return e->facts & EXPR_HAS_COLUMN ? EXPR_DESCEND : EXPR_SKIP;
}

bool build_is_costly(const Expr *e)
{
    return e->kind != EXPR_COLUMN && has(e, find_costly);
}

static double own_cost(const Planner *p, const Expr *e)
{
    switch (e->kind) {
    case EXPR_CALL: return call_cost(e);
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_MIN_MAX:
    case EXPR_DOMAIN: return 1;
    case EXPR_ROW_COMPARE: return e->nargs / 2.0;
    case EXPR_ANY_ALL: {
        const double length = facts_length(p, e->args[1]);
        return expr_is_const(e->args[1]) && length >= HASHED_LIST_MIN ? 2 : length / 2;
    }
    /* Subqueries that run for each row stay as written among each other, whatever their estimates are. */
    case EXPR_SUBPLAN: return e->nargs == 0 || p->subplans.v[e->u.number].hashed ? e->nargs : COST_RERUN;
    default: return 0;
    }
}

static ExprVisit add_cost(void *arg, const Expr *e)
{
    Priced *priced = arg;
    if (expr_is_row_free(e)) {
        return EXPR_SKIP;
    }
    priced->cost += own_cost(priced->p, e);
    priced->cost = MIN(priced->cost, COST_RERUN);
    return EXPR_DESCEND;
}

static int compare_priced(const void *left, const void *right)
{
    const Priced *a = left, *b = right;
    return a->cost != b->cost ? (a->cost < b->cost ? -1 : 1) : (a->written > b->written) - (a->written < b->written);
}

/* A volatile condition cannot be tested again after an error, so it does not pass what looks like its guard. */
static Status stay_behind_guards(const Planner *p, const Exprs *conds, uint32_t at, Priced *priced)
{
    for (uint32_t i = 0; i < at; i++) {
        TRY(plan_deeper(p));
        if (priced[i].cost > priced[at].cost && build_looks_guarded(conds->v[at], conds->v[i])) {
            priced[at].cost = priced[i].cost;
        }
    }
    return ST_OK;
}

static Status order_by_cost(Planner *p, const Exprs *conds, const Expr **out)
{
    Priced *priced = ARENA_ARRAY(p->b.arena, Priced, conds->n);
    const Expr **ordered = ARENA_ARRAY(p->b.arena, const Expr *, conds->n);
    uint32_t *written = ARENA_ARRAY(p->b.arena, uint32_t, conds->n);
    if (priced == NULL || ordered == NULL || written == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        priced[i] = (Priced){.p = p, .written = i};
        TRY(build_is_simple(conds->v[i]) ? ST_OK : expr_walk(conds->v[i], add_cost, &priced[i], p->cx->err));
        TRY(conds->v[i]->facts & EXPR_HAS_VOLATILE ? stay_behind_guards(p, conds, i, priced) : ST_OK);
    }
    qsort(priced, conds->n, sizeof *priced, compare_priced);
    for (uint32_t i = 0; i < conds->n; i++) {
        written[i] = priced[i].written;
        ordered[i] = conds->v[written[i]];
    }
    return expr_conditions(&p->b, ordered, written, conds->n, out);
}

typedef struct Conjuncts {
    Planner *p;
    Exprs all;
} Conjuncts;

static Status add_conjunct(void *arg, const Expr *e)
{
    Conjuncts *c = arg;
    return PUSH(c->p, &c->all, e);
}

Status build_condition(Planner *p, const Exprs *conds, PhysicalExprs *out)
{
    Conjuncts c = {.p = p};
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(expr_conjuncts(conds->v[i], add_conjunct, &c, p->cx->err));
    }
    TRY(c.all.n > 1 ? order_by_cost(p, &c.all, &c.all.v[0]) : ST_OK);
    *out = (PhysicalExprs){.exprs = c.all.v, .n = c.all.n > 0};
    return ST_OK;
}
