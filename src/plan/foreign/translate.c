/*
 * plan/foreign/translate.c: rewrites expressions of the plan for a ForeignQuery (W1 of wrapper.h).
 *
 * A part that has one value for all rows is computed here and sent as a parameter. So `now()`, `current_user` and an
 * uncorrelated subquery have their local values, and the server can still use an index for the condition.
 */
#include "plan/foreign/foreign_int.h"

typedef struct Translation {
    Planner *p;
    const Physical *scan;
    Exprs params; /* those that are new */
    bool is_possible;
} Translation;

static bool is_same_for_all_rows(const Expr *e)
{
    return (e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE | EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW | EXPR_HAS_SET |
                        EXPR_HAS_CASE_VALUE | EXPR_HAS_DOMAIN_VALUE)) == 0;
}

/* Its arguments may be there only for the rows that an earlier one leaves, as in `$1 = '' OR id = $1::int`. */
static bool guards_arguments(const Expr *e)
{
    return e->kind == EXPR_CASE || e->kind == EXPR_COALESCE || e->kind == EXPR_OR ||
           (e->kind == EXPR_AGGREGATE && e->u.aggregate->has_filter);
}

static bool cannot_fail(const Expr *e)
{
    return e->kind == EXPR_SESSION || (e->kind != EXPR_SUBPLAN && e->nargs == 0) ||
           (expr_is_leakproof(e) && (e->facts & EXPR_HAS_SUBLINK) == 0);
}

static const Expr *value_of_column(const Translation *t, ColumnId id)
{
    const Physical *n = t->scan;
    uint32_t at = plan_column(t->p, id)->index; /* right for the columns of a table */
    if (at >= n->n_columns || n->ids[at] != id) {
        for (at = 0; at < n->n_columns && n->ids[at] != id; at++) {
        }
    }
    return at < n->n_columns ? n->u.foreign->columns[at].value : NULL;
}

static Status make_parameter(Translation *t, const Expr *e, const Expr **out)
{
    TRY(PUSH(t->p, &t->params, e));
    return expr_param(&t->p->b, EXPR_PARAM_EXTERN, t->scan->u.foreign->params.n + t->params.n, &e->type, -1, out);
}

/* The result is only printed, so a node may keep a call whose arguments now have other representations. */
static Status rewrite(Translation *t, const Expr *e, bool is_guarded, const Expr **out)
{
    Planner *p = t->p;
    *out = e;
    TRY(plan_deeper(p));
    if (e->kind == EXPR_COLUMN) {
        const Expr *value = value_of_column(t, e->u.column);
        t->is_possible &= value != NULL && value->type.collation == e->type.collation;
        *out = value != NULL ? value : e;
        return ST_OK;
    }
    if (!expr_is_const(e) && is_same_for_all_rows(e) && (!is_guarded || cannot_fail(e))) {
        return make_parameter(t, e, out);
    }
    if (e->nargs == 0) {
        return ST_OK;
    }
    const Expr **args = ARENA_ARRAY(p->b.arena, const Expr *, e->nargs);
    Expr *copy = arena_copy(p->b.arena, e, sizeof *e);
    if (args == NULL || copy == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < e->nargs; i++) {
        TRY(rewrite(t, e->args[i], is_guarded || guards_arguments(e), &args[i]));
    }
    copy->args = args;
    *out = expr_seal(copy);
    return ST_OK;
}

Status foreign_append(Planner *p, LogicalExprs *io_list, const Expr *const *more, uint32_t n_more)
{
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, io_list->n + n_more + 1);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < io_list->n + n_more; i++) {
        v[i] = i < io_list->n ? io_list->v[i] : more[i - io_list->n];
    }
    *io_list = (LogicalExprs){v, io_list->n + n_more};
    return ST_OK;
}

/* The protocol counts parameters in 16 bits, and a join's keys need some too. */
enum { PARAMS_MAX = 30000 };

Status foreign_translate_all(Planner *p, Physical *scan, LogicalExprs exprs, bool names_columns, LogicalExprs *out)
{
    PhysicalForeign *f = scan->u.foreign;
    const ForeignRelation *relation = f->query.relation;
    Translation t = {.p = p, .scan = scan, .is_possible = relation->wrapper->can_evaluate != NULL};
    const Expr **v = ARENA_ARRAY(p->b.arena, const Expr *, exprs.n + 1);
    *out = (LogicalExprs){0};
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < exprs.n && t.is_possible; i++) {
        TRY(rewrite(&t, exprs.v[i], false, &v[i]));
        t.is_possible &= !names_columns || (v[i]->facts & (EXPR_HAS_COLUMN | EXPR_HAS_AGGREGATE)) != 0;
        if (t.is_possible) {
            TRY(relation->wrapper->can_evaluate(p->cx, relation, v[i], &t.is_possible));
        }
    }
    if (!t.is_possible || f->params.n + t.params.n > PARAMS_MAX) {
        return ST_OK;
    }
    if (t.params.n > 0) {
        TRY(foreign_append(p, &f->query.params, t.params.v, t.params.n));
        f->params = (PhysicalExprs){.exprs = f->query.params.v, .n = f->query.params.n};
    }
    *out = (LogicalExprs){v, exprs.n};
    return ST_OK;
}

Status foreign_translate(Planner *p, Physical *scan, const Expr *e, const Expr **out)
{
    LogicalExprs one;
    TRY(foreign_translate_all(p, scan, (LogicalExprs){&e, 1}, false, &one));
    *out = one.v != NULL ? one.v[0] : NULL;
    return ST_OK;
}
