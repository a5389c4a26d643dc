/*
 * plan/ctid/shown.c: see shown.h.
 */
#include "plan/ctid/shown.h"

#include "base/try.h"
#include "plan/ctid/forms.h"
#include "plan/shard/cutter.h"

static bool is_aggregate(const Expr *e)
{
    return e->kind == EXPR_AGGREGATE || e->kind == EXPR_WINDOW;
}

static bool calls_user_function(const Expr *e)
{
    const bool is_call = e->kind == EXPR_CALL || e->kind == EXPR_SET || e->kind == EXPR_ANY_ALL;
    const FnRow *fn = is_call ? e->u.call->call.fn : NULL;
    fn = is_aggregate(e) ? e->u.aggregate->fn : fn;
    return fn != NULL && (fn->flags & FN_USER) != 0;
}

static bool lets_tid_out(const Expr *e)
{
    bool takes_tid = false;
    for (uint32_t i = 0; i < e->nargs; i++) {
        takes_tid |= type_holds_tids(e->args[i]->type.oid);
    }
    const bool counts = is_aggregate(e) && e->type.oid == OID_INT8;
    const bool ranks = e->type.oid == OID_FLOAT8; /* TABLESAMPLE system_rows sorts by a hash of the ctid */
    const bool is_harmless = counts || ranks || e->type.oid == OID_BOOL || type_holds_tids(e->type.oid);
    return takes_tid && (!is_harmless || calls_user_function(e));
}

static void visit_expr(TreeWalk *w, const Expr *e)
{
    *(bool *)w->arg |= lets_tid_out(e);
}

static Status visit_node(TreeWalk *w, const Logical *l)
{
    const bool stores = l->kind == LOGICAL_MODIFY && l->u.modify.kind != LOGICAL_DELETE;
    for (uint32_t i = 0; stores && i < l->u.modify.relation->n_columns; i++) {
        *(bool *)w->arg |= type_holds_tids(l->u.modify.relation->columns[i].value_type.oid);
    }
    *(bool *)w->arg |= l->kind == LOGICAL_ROUTE; /* Its rows go to other groups. */
    return ST_OK;
}

Status ctids_are_shown(Ctx *cx, const LogicalStatement *s, bool *out)
{
    Cutter c = {.p = {.cx = cx}};
    bool are_shown = false;
    for (uint32_t i = 0; i < s->query->output.n; i++) {
        are_shown |= type_holds_tids(s->query->output.v[i].type.oid);
    }
    if (!are_shown) {
        TRY(tree_walk(&(TreeWalk){.c = &c, .node = visit_node, .expr = visit_expr, .arg = &are_shown}, s->query));
    }
    *out = are_shown;
    return ST_OK;
}
