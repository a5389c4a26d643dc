/*
 * plan/subplan/decorrelate.c: see decorrelate.h.
 */
#include "plan/subplan/decorrelate.h"

#include "bind/derive/walk.h"

typedef struct Lift {
    Planner *p;
    const Rel *subquery, *outer;
    DecorrelateGoal goal;
    Exprs lifted;
    bool is_deep, has_nested_semi_join;
    bool is_stuck; /* an outer column is named where it cannot move */
    bool may_fail; /* a condition that stays, or another expression */
} Lift;

/* ---- what names outer columns ---- */

typedef struct Naming {
    const Lift *lift;
    bool names_outer, may_fail;
} Naming;

static void note_column(void *arg, const Column *c)
{
    Naming *n = arg;
    const Lift *lift = n->lift;
    n->names_outer |= lift->outer != NULL ? rel_has(lift->outer, c->place) : !rel_has(lift->subquery, c->place);
}

static Status note_expr(void *arg, const Expr **io)
{
    Naming *n = arg;
    const Expr *e = NULL;
    TRY(place_aliases(n->lift->p, *io, &e));
    n->may_fail |= build_may_fail(e);
    return rel_columns(n->lift->p, e, note_column, n);
}

static Status note_tree(const Rel *r, Naming *io)
{
    TRY(plan_deeper(io->lift->p));
    if (r->kind != LOGICAL_FILTER && r->kind != LOGICAL_JOIN) {
        Logical own = *r->l;
        TRY(logical_own_exprs(&own, note_expr, io));
    }
    for (uint32_t i = 0; i < r->conds.n; i++) {
        TRY(note_expr(io, &r->conds.v[i]));
    }
    if (r->left != NULL) {
        TRY(note_tree(r->left, io));
    }
    return r->right != NULL ? note_tree(r->right, io) : ST_OK;
}

/* Notes that the expressions that `n` has seen stay in the subquery. */
static void leave(Lift *lift, const Naming *n)
{
    lift->is_stuck |= n->names_outer;
    lift->may_fail |= n->may_fail;
}

static Status leave_tree(Lift *lift, const Rel *r)
{
    Naming n = {.lift = lift};
    TRY(note_tree(r, &n));
    leave(lift, &n);
    return ST_OK;
}

/* ---- moving conditions ---- */

/* Moves those of `io_conds` that name outer columns up. */
static Status lift_conditions(Lift *lift, bool is_deep, Exprs *io_conds)
{
    const unsigned stays = EXPR_HAS_VOLATILE | (lift->goal == DECORRELATE_JOIN ? 0 : EXPR_HAS_SUBLINK);
    Exprs rest = {0};
    for (uint32_t i = 0; i < io_conds->n; i++) {
        const Expr *e = io_conds->v[i];
        Naming n = {.lift = lift};
        TRY(note_expr(&n, &e));
        if (n.names_outer && !(e->facts & stays)) {
            lift->is_deep |= is_deep;
            TRY(PUSH(lift->p, &lift->lifted, e));
        } else {
            leave(lift, &n);
            TRY(PUSH(lift->p, &rest, e));
        }
    }
    *io_conds = rest;
    return ST_OK;
}

static Status lift_from(Lift *lift, bool is_deep, Rel **io);

/* Handles an outer, semi or anti join, which is a copy. Only the side that keeps its rows can give up conditions. */
static Status lift_from_outer_join(Lift *lift, bool is_deep, Rel **io)
{
    Rel *join = *io;
    Rel **kept = join->join == LOGICAL_RIGHT ? &join->right : &join->left;
    Naming other = {.lift = lift};
    TRY(note_tree(join->join == LOGICAL_RIGHT ? join->left : join->right, &other));
    for (uint32_t i = 0; i < join->conds.n; i++) {
        TRY(note_expr(&other, &join->conds.v[i]));
    }
    if (other.names_outer && join->join == LOGICAL_SEMI && lift->goal == DECORRELATE_KEYS) {
        join->join = LOGICAL_INNER;
        return lift_from(lift, is_deep, io);
    }
    /* A condition below the join may guard the join's own conditions, and a lifted join may be hashed for all its rows. */
    TRY(lift_from(lift, is_deep || join->written == NULL || other.may_fail, kept));
    if (other.names_outer && !other.may_fail && join->written != NULL && lift->goal == DECORRELATE_JOIN) {
        *io = *kept;
        lift->has_nested_semi_join |= join->join == LOGICAL_SEMI;
        lift->is_deep |= is_deep;
        return PUSH(lift->p, &lift->lifted, join->written);
    }
    leave(lift, &other);
    return ST_OK;
}

/* Replaces *io by a copy without the conditions that can move. Those from further down come first, as they may be guards. */
static Status lift_from(Lift *lift, bool is_deep, Rel **io)
{
    Planner *p = lift->p;
    const bool is_join = (*io)->kind == LOGICAL_JOIN;
    if (is_join ? (*io)->join == LOGICAL_FULL : (*io)->kind != LOGICAL_FILTER) {
        return leave_tree(lift, *io);
    }
    TRY(plan_deeper(p));
    Rel *r = arena_copy(p->b.arena, *io, sizeof *r);
    if (r == NULL) {
        return plan_nomem(p);
    }
    *io = r;
    if (is_join && r->join != LOGICAL_INNER) {
        return lift_from_outer_join(lift, is_deep, io);
    }
    TRY(lift_from(lift, is_deep || is_join, &r->left));
    if (is_join) {
        TRY(lift_from(lift, true, &r->right));
    }
    return lift_conditions(lift, is_deep || is_join, &r->conds);
}

Status decorrelate(Planner *p, Rel *r, const Rel *outer, DecorrelateGoal goal, Decorrelated *out)
{
    Lift lift = {.p = p, .subquery = r, .outer = outer, .goal = goal};
    TRY(lift_from(&lift, false, &r));
    if (lift.is_stuck || (lift.is_deep && lift.may_fail)) {
        *out = (Decorrelated){0};
    } else {
        *out = (Decorrelated){
            .rel = r, .conds = lift.lifted, .is_deep = lift.is_deep, .has_nested_semi_join = lift.has_nested_semi_join};
    }
    return ST_OK;
}
