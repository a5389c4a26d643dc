/*
 * plan/derived.c: how many different values a column has that no table has: one of a WITH query, of groups or of a union.
 *
 * Key idea: the column is followed to the tables and constants that its values come from. It has no more values than they have.
 */
#include "plan/facts.h"

/* Each union doubles the ways, so the steps of one search are bounded. */
enum { STEPS_MAX = 128 };

typedef struct Search {
    const Planner *p;
    uint32_t steps_left;
} Search;

static double of_expr(Search *s, const Expr *e);

static double of_column(Search *s, ColumnId id, const ValueType *type)
{
    return of_expr(s, &(Expr){.kind = EXPR_COLUMN, .facts = EXPR_HAS_COLUMN, .type = *type, .u.column = id});
}

/* The arms of a union mostly have the same values, unless a constant labels each. */
static double of_set_operation(Search *s, const Logical *l, uint32_t index)
{
    const LogicalColumn *a = &l->left->columns.v[index], *b = &l->right->columns.v[index];
    const double left = of_column(s, a->id, &a->type);
    if (l->u.set_operation.kind != LOGICAL_UNION && l->u.set_operation.kind != LOGICAL_UNION_ALL) {
        return left;
    }
    const double right = of_column(s, b->id, &b->type);
    return left == 0 || right == 0 ? 0 : fmax(left, right) + (fmin(left, right) == 1);
}

static double of_cte(Search *s, const Logical *l, uint32_t index)
{
    const uint32_t number = l->u.cte_scan.number;
    if (number >= s->p->cte_names.n) {
        return 0;
    }
    return fmin(s->p->cte_names.v[number].rows,
                of_column(s, l->u.cte_scan.attributes[index], &l->columns.v[index].type));
}

static double of_produced(Search *s, const Expr *column, const Logical *l, uint32_t index)
{
    switch (l->kind) {
    case LOGICAL_SOURCE:
    case LOGICAL_SCAN: {
        const Facts f = facts_of(s->p, column, 1, false);
        return f.s != NULL || f.unique ? f.distinct : 0;
    }
    case LOGICAL_PROJECT: return of_expr(s, l->u.project.v[index]);
    case LOGICAL_AGGREGATE: return index < l->u.aggregate.keys.n ? of_expr(s, l->u.aggregate.keys.v[index]) : 0;
    case LOGICAL_SET_OPERATION: return of_set_operation(s, l, index);
    case LOGICAL_CTE_SCAN: return of_cte(s, l, index);
    default: return 0;
    }
}

static double of_expr(Search *s, const Expr *e)
{
    e = facts_as_varied(e);
    if (expr_is_row_free(e)) {
        return 1;
    }
    if (e->kind != EXPR_COLUMN || e->u.column >= s->p->n_columns || s->steps_left == 0) {
        return 0;
    }
    s->steps_left--;
    const Column *c = plan_column(s->p, e->u.column);
    if (c->alias != NULL && (c->alias->kind != EXPR_COLUMN || c->alias->u.column != e->u.column)) {
        return of_expr(s, c->alias);
    }
    return c->producer != NULL ? of_produced(s, e, c->producer, c->index) : 0;
}

double facts_derived_distinct(const Planner *p, const Expr *e)
{
    return of_expr(&(Search){p, STEPS_MAX}, e);
}
