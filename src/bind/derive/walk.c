/*
 * bind/derive/walk.c: visiting the expressions of a logical tree (walk.h).
 */
#include "bind/derive/walk.h"

#include "bind/bind_int.h"

typedef struct Walk {
    ExprVisit (*visit)(void *arg, const Expr *e);
    void *arg;
    Error *err;
    Status failed;
} Walk;

static ExprVisit visit_node(void *arg, const Expr *e)
{
    Walk *w = arg;
    if (e->kind == EXPR_SUBLINK) {
        w->failed = logical_walk_exprs(e->u.sublink->query, w->visit, w->arg, w->err);
    }
    return w->failed != ST_OK ? EXPR_STOP : w->visit(w->arg, e);
}

static Status visit_tree(void *arg, const Expr **e)
{
    Walk *w = arg;
    TRY(expr_walk(*e, visit_node, w, w->err));
    return w->failed;
}

Status logical_walk_exprs(const LogicalQuery *q, ExprVisit (*visit)(void *arg, const Expr *e), void *arg, Error *err)
{
    Walk w = {visit, arg, err, ST_OK};
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        TRY(logical_walk_exprs(q->ctes[i].query, visit, arg, err));
    }
    return logical_each_expr(NULL, q->root, visit_tree, &w);
}

Status logical_own_exprs(Logical *l, Status (*fn)(void *arg, const Expr **io), void *arg)
{
    Logical one = *l;
    one.left = one.right = NULL;
    TRY(logical_each_expr(NULL, &one, fn, arg));
    l->u = one.u;
    return ST_OK;
}
