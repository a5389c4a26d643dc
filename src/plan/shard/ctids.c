/*
 * plan/shard/ctids.c: statements that compare the ctids of a table that is in several groups.
 *
 * Equal ctids of different groups mean different rows. So a statement such as DELETE ... WHERE ctid IN (SELECT ctid ...
 * LIMIT n) reads ATTRIBUTE_CLUSTER_CTID, which has the group too. Such a value means nothing outside the statement, so
 * that is done only if its ctids are compared with each other and with nothing else. One scan is enough for such a
 * comparison, as in count(DISTINCT ctid).
 */
#include "plan/shard/cutter.h"
#include "plan/shard/row_identity.h"
#include "types/user_fn.h"

static bool holds_tids(const ValueType *type)
{
    enum { OID_TID_ARRAY = 1010 };
    return type->oid == OID_TID || type->oid == OID_TID_ARRAY;
}

static bool any_holds_tids(const LogicalColumns *columns)
{
    bool any = false;
    for (uint32_t i = 0; i < columns->n; i++) {
        any |= holds_tids(&columns->v[i].type);
    }
    return any;
}

/* Is the result a truth value or a count, or made of the operands alone? */
static bool keeps_tids_inside(const Expr *e)
{
    switch (e->kind) {
    case EXPR_COLUMN:
    case EXPR_NULL_TEST:
    case EXPR_SUBLINK:
    case EXPR_ROW_COMPARE: return true;
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_ANY_ALL:
        return e->type.oid == OID_BOOL && e->nargs == 2 && e->args[0]->type.oid == OID_TID &&
               user_fn(e->u.call->call.fn) == NULL;
    case EXPR_AGGREGATE:
    case EXPR_WINDOW: return user_fn(e->u.aggregate->fn) == NULL && (holds_tids(&e->type) || e->type.oid == OID_INT8);
    default: return false;
    }
}

static void note_expr(TreeWalk *w, const Expr *e)
{
    bool has_tids = holds_tids(&e->type);
    for (uint32_t i = 0; i < e->nargs; i++) {
        has_tids |= holds_tids(&e->args[i]->type);
    }
    w->c->widens_ctids &= !has_tids || keeps_tids_inside(e);
}

/* No other table, function or RETURNING may give a tid, and none may be stored. */
static Status note_node(TreeWalk *w, const Logical *l)
{
    Cutter *c = w->c;
    for (uint32_t i = 0; l->kind == LOGICAL_SCAN && i < l->columns.n; i++) {
        c->widens_ctids &=
            !holds_tids(&l->columns.v[i].type) ||
            (l->u.scan.attributes[i] == ATTRIBUTE_CTID && spread_of_table(c, l->u.scan.relation).site == SITE_SHARDS);
    }
    if (l->kind == LOGICAL_FUNCTIONS || l->kind == LOGICAL_SOURCE || l->kind == LOGICAL_INPUT) {
        c->widens_ctids &= !any_holds_tids(&l->columns);
    }
    if (l->kind == LOGICAL_MODIFY) {
        const CatRelation *rel = l->u.modify.relation;
        c->widens_ctids &= !any_holds_tids(&l->u.modify.system);
        for (uint32_t i = 0; i < rel->n_columns; i++) {
            c->widens_ctids &= !holds_tids(&rel->columns[i].value_type);
        }
    }
    return ST_OK;
}

Status ctids_survey(Cutter *c)
{
    const LogicalQuery *q = c->statement->query;
    c->widens_ctids = c->n_ctids > 0 && lock_has_snapshot_ctid(c->options->view) && !any_holds_tids(&q->output);
    return c->widens_ctids ? tree_walk(&(TreeWalk){.c = c, .node = note_node, .expr = note_expr}, q) : ST_OK;
}

Status ctids_widen(Cutter *c, Logical *io_scan)
{
    const uint32_t n = io_scan->columns.n;
    int16_t *attributes = ARENA_ARRAY(c->p.b.arena, int16_t, n);
    if (attributes == NULL) {
        return plan_nomem(&c->p);
    }
    for (uint32_t i = 0; i < n; i++) {
        const int16_t was = io_scan->u.scan.attributes[i];
        attributes[i] = was == ATTRIBUTE_CTID ? (int16_t)ATTRIBUTE_CLUSTER_CTID : was;
    }
    io_scan->u.scan.attributes = attributes;
    return ST_OK;
}

/* Other ctids may meet only within one fragment. */
Status ctids_check(Cutter *c)
{
    const uint32_t n = c->widens_ctids ? 0 : c->n_ctids;
    if ((n > 1 && c->n_calls > 1) || (n == 1 && c->changes_unpinned)) {
        return placement_refuse(c->p.cx, "Use the primary key in its place, or name one value of the distribution key.",
                                "ctid does not identify a row of a table that is in several groups");
    }
    return ST_OK;
}
