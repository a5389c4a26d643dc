/*
 * plan/join/join_sort_keys.c: sort keys that another leaf can deliver, because a join makes their columns equal.
 *
 * After an inner join on a.id = b.a_id, rows in the order of b.a_id are also in the order of a.id. The columns that such equalities
 * tie together form an equivalence class, as in PostgreSQL, and any member can stand for a sort key. The right side of a semi join is
 * a member too, since each row of the result has a partner with the same value.
 */
#include "base/work.h"
#include "plan/join/join.h"

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* Returns whether equal values of both expressions stand at the same place in their sort orders. */
static bool sort_alike(const Expr *a, const Expr *b)
{
    if (is_integer(a->type.oid) && is_integer(b->type.oid)) {
        return true;
    }
    return opclass_type(a->type.oid) == opclass_type(b->type.oid) && a->type.collation == b->type.collation &&
           a->type.collator == b->type.collator;
}

/* Returns whether every row of the result satisfies the edge's condition, as far as it concerns `leaf` and the inner leaves. */
static bool holds_for_result(const Group *g, const Edge *e, uint32_t leaf)
{
    if (e->owner != 0 && (e->owner != leaf + 1 || g->v[leaf].kind != LOGICAL_SEMI)) {
        return false;
    }
    for (uint64_t rest = e->leaves; rest != 0; rest &= rest - 1) {
        if (g->v[join_first(rest)].kind != LOGICAL_INNER && e->owner != join_first(rest) + 1) {
            return false;
        }
    }
    return true;
}

/* Returns the column that the condition makes equal to `column` in the sense of its sort order, or NULL if there is none. */
static const Expr *partner_in(const Expr *cond, const Expr *column)
{
    if (join_comparison(cond) != STRATEGY_EQUAL) {
        return NULL;
    }
    for (uint32_t side = 0; side < 2; side++) {
        const Expr *own = join_without_relabel(cond->args[side]), *other = join_without_relabel(cond->args[1 - side]);
        const bool is_column = own->kind == EXPR_COLUMN && own->u.column == column->u.column;
        if (is_column && other->kind == EXPR_COLUMN && sort_alike(column, other) &&
            sort_alike(column, cond->args[side]) && sort_alike(column, cond->args[1 - side])) {
            return other;
        }
    }
    return NULL;
}

static bool has_column(const Exprs *columns, const Expr *column)
{
    for (uint32_t i = 0; i < columns->n; i++) {
        if (columns->v[i]->u.column == column->u.column) {
            return true;
        }
    }
    return false;
}

Status join_equal_sort_key(const Group *g, const Expr *key, uint32_t leaf, const Expr **out)
{
    Exprs class = {0};
    *out = NULL;
    if (key->kind == EXPR_COLUMN) {
        TRY(PUSH(g->p, &class, key));
    }
    for (uint32_t visited = 0; visited < class.n; visited++) {
        const Expr *column = class.v[visited];
        if (rel_has(g->v[leaf].rel, plan_column(g->p, column->u.column)->place)) {
            *out = column;
            break;
        }
        TRY(ctx_work(g->p->cx, (size_t)g->edges.n * WORK_CACHE_MISS));
        for (const Edge *e = g->edges.v; e < g->edges.v + g->edges.n; e++) {
            const Expr *partner = holds_for_result(g, e, leaf) ? partner_in(e->cond, column) : NULL;
            if (partner != NULL && !has_column(&class, partner)) {
                TRY(PUSH(g->p, &class, partner));
            }
        }
    }
    return ST_OK;
}

/* Adds `cond` for `column` in place of `key`, if it is an inequality between `key` and a value that is the same for all rows. */
static Status copy_bound(Planner *p, const Expr *cond, const Expr *key, const Expr *column, Exprs *io_conds)
{
    const int strategy = join_comparison(cond);
    for (uint32_t side = 0; strategy != 0 && strategy != STRATEGY_EQUAL && side < 2; side++) {
        const Expr *own = cond->args[side], *value = cond->args[1 - side];
        if (own->kind != EXPR_COLUMN || own->u.column != key->u.column || !expr_is_row_free(value) ||
            build_may_fail(value)) {
            continue;
        }
        const Expr *left = side == 0 ? column : value, *right = side == 0 ? value : column, *copy = NULL;
        const Oid family = opclass_default(opclass_type(own->type.oid), METHOD_BTREE)->family;
        const OperRow *op = oper_by_oid(amop_operator(family, left->type.oid, right->type.oid, strategy));
        if (op != NULL) {
            TRY(expr_operator(&p->b, op, left, right, OID_BOOL, 0, -1, &copy));
        }
        return copy != NULL ? PUSH(p, io_conds, copy) : ST_OK;
    }
    return ST_OK;
}

Status join_copy_range(const Group *g, const Expr *key, const Expr *column, Exprs *io_conds)
{
    /* A condition may have a collation under which equal strings differ. */
    if (key->type.collation != 0 || type_holds_records(key->type.oid)) {
        return ST_OK;
    }
    for (const Leaf *l = g->v; l < g->v + g->n; l++) {
        for (uint32_t i = 0; l->kind == LOGICAL_INNER && i < l->conds.n; i++) {
            TRY(copy_bound(g->p, l->conds.v[i], key, column, io_conds));
        }
    }
    return ST_OK;
}
