/*
 * plan/either.c: conditions with OR. What stands in each of their arms is a condition of its own: (a = b AND x) OR (a = b AND y) joins a and b. And
 * each arm that says something of a table says, with the others, something of it alone, which can be tested before it is joined.
 */
#include "base/testing/code_paths.h"
#include "expr/fold.h"
#include "plan/plan_int.h"

/* ---- lists ---- */

/* a = x OR a = y OR ..., with values that need no row. */
static bool is_list(const Expr *e)
{
    const Expr *first = e->args[0];
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Expr *a = e->args[i];
        bool ok = a->kind == EXPR_CALL && a->nargs == 2 && a->u.call->oper != 0 && first->kind == EXPR_CALL &&
                  a->u.call->oper == first->u.call->oper && strcmp(oper_by_oid(a->u.call->oper)->name, "=") == 0;
        if (!ok || a->args[0]->kind != EXPR_COLUMN || !expr_same_node(a->args[0], first->args[0]) ||
            !expr_is_row_free(a->args[1]) || !rep_same(&a->args[1]->type, &first->args[1]->type)) {
            return false;
        }
    }
    return true;
}

/* As a = ANY (...), which an index and a hash set serve. */
static Status as_any(const Planner *p, const Expr *e, const Expr **out)
{
    *out = e;
    if (e->kind != EXPR_OR || e->nargs > EXPR_ARRAY_MAX || !is_list(e)) {
        return ST_OK;
    }
    const Expr *first = e->args[0];
    Oid array = type_array(first->args[1]->type.oid);
    const Expr **values = ARENA_ARRAY(p->b.arena, const Expr *, e->nargs);
    if (values == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        values[i] = e->args[i]->args[1];
    }
    if (array == 0) {
        return ST_OK;
    }
    TRY(expr_array(&p->b, array, values, e->nargs, -1, out));
    TRY(expr_any_all(&p->b, oper_by_oid(first->u.call->oper), false, first->args[0], *out, e->location, out));
    return expr_fold(&p->b, NULL, *out, out);
}

/* ---- arms ---- */

typedef struct Arm {
    const Expr *const *v; /* all must hold */
    uint32_t n;
} Arm;

static Arm arm_of(const Expr *const *e)
{
    return (*e)->kind == EXPR_AND ? (Arm){(*e)->args, (*e)->nargs} : (Arm){e, 1};
}

static Status has(const Planner *p, const Arm *arm, const Expr *e, bool *out)
{
    *out = false;
    for (uint32_t i = 0; i < arm->n && !*out; i++) {
        if (arm->v[i]->hash == e->hash) {
            TRY(expr_equal(arm->v[i], e, p->cx->err, out));
        }
    }
    return ST_OK;
}

static Status all_have(const Planner *p, const Expr *either, const Expr *e, bool *out)
{
    *out = true;
    for (uint32_t i = 0; i < either->nargs && *out; i++) {
        const Arm arm = arm_of(&either->args[i]);
        TRY(has(p, &arm, e, out));
    }
    return ST_OK;
}

/* OR of what `keep` leaves of each arm; *out NULL: of one nothing. */
static Status reduced(Planner *p, const Expr *either, Status (*keep)(void *arg, const Expr *e, bool *out), void *arg,
                      const Expr **out)
{
    const Expr **arms = ARENA_ARRAY(p->b.arena, const Expr *, either->nargs);
    *out = NULL;
    if (arms == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < either->nargs; i++) {
        const Arm arm = arm_of(&either->args[i]);
        Exprs kept = {0};
        for (uint32_t k = 0; k < arm.n; k++) {
            bool yes;
            TRY(keep(arg, arm.v[k], &yes));
            TRY(yes ? PUSH(p, &kept, arm.v[k]) : ST_OK);
        }
        if (kept.n == 0) {
            return ST_OK;
        }
        TRY(expr_and(&p->b, kept.v, kept.n, &arms[i]));
    }
    TRY(expr_or(&p->b, arms, either->nargs, out));
    return as_any(p, *out, out);
}

typedef struct Common {
    const Planner *p;
    const Exprs *v;
} Common;

static Status is_not_common(void *arg, const Expr *e, bool *out)
{
    const Common *c = arg;
    const Arm common = {c->v->v, c->v->n};
    TRY(has(c->p, &common, e, out));
    *out = !*out;
    return ST_OK;
}

Status or_factor(Planner *p, const Expr *e, Exprs *to)
{
    const Arm first = arm_of(&e->args[0]);
    Exprs common = {0};
    const Expr *rest;
    for (uint32_t i = 0; i < first.n && !(e->facts & EXPR_HAS_VOLATILE); i++) {
        bool yes;
        TRY(all_have(p, e, first.v[i], &yes));
        TRY(yes ? PUSH(p, &common, first.v[i]) : ST_OK);
    }
    if (common.n == 0) {
        TRY(as_any(p, e, &e));
        return expr_is_true(e) ? ST_OK : PUSH(p, to, e);
    }
    for (uint32_t i = 0; i < common.n; i++) {
        if (common.v[i]->kind == EXPR_OR) {
            TRY(or_factor(p, common.v[i], to));
        } else {
            TRY(PUSH(p, to, common.v[i]));
        }
    }
    COUNT_PATH(plan_or_factored);
    TRY(reduced(p, e, is_not_common, &(Common){p, &common}, &rest));
    return rest != NULL ? PUSH(p, to, rest) : ST_OK; /* otherwise one arm says no more than they all do */
}

Status or_restrict(Planner *p, const Expr *e, Status (*is_of)(void *arg, const Expr *e, bool *out), void *arg,
                   const Expr **out)
{
    *out = NULL;
    return e->kind != EXPR_OR || (e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) ? ST_OK
                                                                                     : reduced(p, e, is_of, arg, out);
}
