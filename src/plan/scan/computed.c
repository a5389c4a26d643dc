/*
 * plan/scan/computed.c: indexes that compute: their expressions in terms of a scan, and whether it may read a partial one.
 */
#include "expr/fold.h"
#include "plan/plan_int.h"

/* ---- in terms of the scan ---- */

typedef struct Naming {
    Planner *p;
    const ColumnId *ids;
} Naming;

/* A column that the scan does not read becomes one that no condition names. */
static Status put_scan_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Naming *n = arg;
    *out = e;
    if (e->kind != EXPR_COLUMN) {
        return ST_OK;
    }
    ColumnId id = n->ids[e->u.column + 1];
    if (id == 0) {
        TRY(plan_new_column(n->p, &id));
        id++;
    }
    return expr_column(b, id - 1, &e->type, -1, out);
}

Status index_expr(Planner *p, const ColumnId *ids, const Expr *e, const Expr **out)
{
    Naming n = {p, ids};
    TRY(expr_rewrite(&p->b, e, put_scan_column, &n, &e));
    return expr_fold(&p->b, NULL, e, out);
}

static Status put_key_column(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Expr *key = arg;
    bool same = false;
    TRY(e->hash == key->hash ? expr_equal(e, key, b->cx->err, &same) : ST_OK);
    *out = e;
    return same ? expr_column(b, INDEX_KEY_COLUMN, &key->type, -1, out) : ST_OK;
}

Status index_condition(const Planner *p, const Expr *cond, const Expr *key, const Expr **out)
{
    return expr_rewrite(&p->b, cond, put_key_column, (void *)(uintptr_t)key, out);
}

/* ---- predicates ---- */

typedef struct Parts {
    Planner *p;
    const CatRelation *rel;
    const ColumnId *ids;
    Exprs conds;
    bool implied;
} Parts;

/* Over the table's own columns: x IS NOT NULL of one that is declared so. Such conditions have left the scan's. */
static bool holds_always(const CatRelation *rel, const Expr *e)
{
    return e->kind == EXPR_NULL_TEST && e->op == 1 && e->args[0]->kind == EXPR_COLUMN &&
           rel->columns[e->args[0]->u.column].not_null;
}

static Status check_part(void *arg, const Expr *e)
{
    Parts *x = arg;
    if (!x->implied || holds_always(x->rel, e)) {
        return ST_OK;
    }
    TRY(index_expr(x->p, x->ids, e, &e));
    return expr_implies(&x->p->b, x->conds.v, x->conds.n, e, &x->implied);
}

typedef struct Reads {
    const CatComputed *computed;
    const ColumnId *ids;
} Reads;

static bool is_read(void *arg, ColumnId id)
{
    const Reads *r = arg;
    for (uint16_t i = 0; i < r->computed->n_inputs; i++) {
        if (r->ids[r->computed->inputs[i] + 1] == id + 1) {
            return true;
        }
    }
    return false;
}

/* Does a condition compare something that the index computes with, and a parameter? */
static Status depends_on_params(Planner *p, const ColumnId *ids, const Exprs *conds, const CatComputed *c, bool *out)
{
    Reads r = {c, ids};
    *out = false;
    for (uint32_t i = 0; i < conds->n && !*out; i++) {
        if (conds->v[i]->facts & EXPR_HAS_PARAM) {
            TRY(expr_uses_columns(conds->v[i], is_read, &r, p->cx->err, out));
        }
    }
    return ST_OK;
}

Status index_implied(Planner *p, const CatRelation *rel, const ColumnId *ids, const Exprs *conds, const CatComputed *c,
                     bool *out, bool *out_wants_params)
{
    Parts x = {.p = p, .rel = rel, .ids = ids, .conds = *conds, .implied = true};
    TRY(expr_conjuncts(c->predicate, check_part, &x, p->cx->err));
    *out = x.implied;
    *out_wants_params = false;
    return x.implied ? ST_OK : depends_on_params(p, ids, conds, c, out_wants_params);
}
