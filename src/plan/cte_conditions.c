/*
 * plan/cte_conditions.c: rows of a WITH query that none of its readers wants need not be computed.
 *
 * If every reader tests a column, the OR of their tests goes into the query; the readers keep their own. Nobody can tell: the tests
 * are leakproof, the column is computed by no function that they could make run early, and the query has no effects.
 */
#include "plan/cte_conditions.h"

#include "base/testing/code_paths.h"
#include "bind/derive/walk.h"
#include "expr/fold.h"
#include "plan/equal_values.h"
#include "plan/order.h"

enum { READERS_MAX = 16, CTES_MAX = 16 }; /* the statement is searched once for each WITH query */

/* The conditions above a node that its rows must satisfy. */
typedef struct Above {
    const struct Above *next;
    const Expr *condition;
} Above;

typedef struct Reader {
    const Logical *scan;
    Exprs conds;
} Reader;

typedef struct Search {
    Planner *p;
    uint32_t number;
    Reader readers[READERS_MAX];
    uint32_t n; /* may exceed READERS_MAX */
    Status status;
} Search;

/* ---- readers ---- */

static Status add_conjunct(void *arg, const Expr *e)
{
    Search *s = arg;
    const bool is_harmless = expr_is_leakproof(e) && !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK));
    return is_harmless ? PUSH(s->p, &s->readers[s->n].conds, e) : ST_OK;
}

static Status add_reader(Search *s, const Logical *scan, const Above *above)
{
    for (; s->n < READERS_MAX && above != NULL; above = above->next) {
        const Expr *e;
        TRY(params_put(s->p, above->condition, &e));
        TRY(expr_fold(&s->p->b, NULL, e, &e)); /* 2020 + 1 is leakproof only as a constant */
        TRY(expr_conjuncts(e, add_conjunct, s, s->p->cx->err));
    }
    if (s->n < READERS_MAX) {
        s->readers[s->n].scan = scan;
    }
    s->n++;
    return ST_OK;
}

static Status search_tree(Search *s, const Logical *l, const Above *above)
{
    if (l == NULL) {
        return ST_OK;
    }
    TRY(plan_deeper(s->p));
    if (l->kind == LOGICAL_CTE_SCAN && l->u.cte_scan.number == s->number) {
        return add_reader(s, l, above);
    }
    const bool is_inner = l->kind == LOGICAL_JOIN && l->u.join.kind == LOGICAL_INNER;
    const Above here = {above, l->kind == LOGICAL_FILTER ? l->u.filter.condition
                               : is_inner                ? l->u.join.condition
                                                         : NULL};
    const Above *below = here.condition != NULL ? &here : is_inner ? above : NULL;
    TRY(search_tree(s, l->left, l->kind == LOGICAL_JOIN && l->u.join.kind == LOGICAL_LEFT ? above : below));
    return search_tree(s, l->right, below);
}

static Status search_query(Search *s, const LogicalQuery *q)
{
    TRY(plan_deeper(s->p));
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(search_query(s, q->ctes[i].query));
    }
    return search_tree(s, q->root, NULL);
}

static ExprVisit search_sublink(void *arg, const Expr *e)
{
    Search *s = arg;
    if (e->kind == EXPR_SUBLINK && s->status == ST_OK) {
        s->status = search_query(s, e->u.sublink->query);
    }
    return EXPR_DESCEND;
}

/* ---- what they say of one column ---- */

typedef struct Renaming {
    const Logical *scan;
    const Expr *column; /* of the WITH query */
} Renaming;

static bool is_another_column(void *arg, ColumnId id)
{
    const Renaming *r = arg;
    for (uint32_t i = 0; i < r->scan->columns.n; i++) {
        if (r->scan->columns.v[i].id == id) {
            return r->scan->u.cte_scan.attributes[i] != r->column->u.column;
        }
    }
    return true;
}

static const Expr *renamed(void *arg, const Expr *column)
{
    (void)column;
    return ((const Renaming *)arg)->column;
}

/* Sets *out to the AND of the reader's conditions on this column alone, rewritten over `column`, or to NULL. */
static Status reader_says(Planner *p, const Reader *reader, const Expr *column, const Expr **out)
{
    Renaming r = {reader->scan, column};
    Exprs tests = {0};
    *out = NULL;
    for (uint32_t i = 0; i < reader->conds.n; i++) {
        const Expr *e = reader->conds.v[i];
        bool names_others;
        TRY(expr_uses_columns(e, is_another_column, &r, p->cx->err, &names_others));
        if (!names_others && (e->facts & EXPR_HAS_COLUMN)) {
            TRY(expr_substitute(&p->b, e, renamed, &r, &e));
            TRY(equal_values_differ_in(e, &column, 1) ? ST_OK : PUSH(p, &tests, e));
        }
    }
    return tests.n > 0 ? expr_and(&p->b, tests.v, tests.n, out) : ST_OK;
}

/* Does a condition on `e` meet only columns and constants, however far down it goes? */
static Status is_plain(Planner *p, const Expr *e, bool *out)
{
    TRY(plan_deeper(p));
    TRY(place_aliases(p, e, &e));
    const Column *c = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column) : NULL;
    const Logical *l = c != NULL ? c->producer : NULL;
    *out = expr_is_const(e) || (l != NULL && l->kind == LOGICAL_SCAN);
    if (l != NULL && l->kind == LOGICAL_PROJECT) {
        return is_plain(p, l->u.project.v[c->index], out);
    }
    if (l != NULL && l->kind == LOGICAL_AGGREGATE && c->index < l->u.aggregate.keys.n) {
        return is_plain(p, l->u.aggregate.keys.v[c->index], out);
    }
    if (l != NULL && l->kind == LOGICAL_SET_OPERATION) {
        const LogicalColumn *sides[2] = {&l->left->columns.v[c->index], &l->right->columns.v[c->index]};
        *out = true;
        for (uint32_t i = 0; i < 2 && *out; i++) {
            TRY(expr_column(&p->b, sides[i]->id, &sides[i]->type, -1, &e));
            TRY(is_plain(p, e, out));
        }
    }
    return ST_OK;
}

static Status add_column_condition(const Search *s, const LogicalColumn *c, Exprs *to)
{
    COUNT_PATH(plan_cte_conditions);
    Planner *p = s->p;
    const Expr *column, *arms[READERS_MAX], *either;
    bool plain;
    TRY(expr_column(&p->b, c->id, &c->type, -1, &column));
    for (uint32_t i = 0; i < s->n; i++) {
        TRY(reader_says(p, &s->readers[i], column, &arms[i]));
        if (arms[i] == NULL) {
            return ST_OK;
        }
    }
    TRY(is_plain(p, column, &plain));
    if (!plain) {
        return ST_OK;
    }
    TRY(expr_or(&p->b, arms, s->n, &either));
    TRY(expr_fold(&p->b, NULL, either, &either));
    if (either->kind == EXPR_OR) {
        return or_factor(p, either, to);
    }
    return PUSH(p, to, either);
}

Status cte_conditions(Planner *p, const LogicalQuery *owner, const LogicalCte *cte, const Rel *rel, Exprs *to)
{
    if (cte->recursive || owner->n_ctes > CTES_MAX || !p->plan->statement->read_only || !trial_is_repeatable(rel)) {
        return ST_OK;
    }
    Search s = {.p = p, .number = cte->number};
    TRY(search_query(&s, owner));
    TRY(logical_walk_exprs(owner, search_sublink, &s, p->cx->err));
    TRY(s.status);
    /* With one reader, the user has asked for MATERIALIZED in order to keep conditions out. */
    for (uint32_t i = 0; s.n > 1 && s.n <= READERS_MAX && i < cte->query->output.n; i++) {
        TRY(add_column_condition(&s, &cte->query->output.v[i], to));
    }
    return ST_OK;
}
