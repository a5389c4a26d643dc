/*
 * plan/shard/ctids.c: statements that compare the ctids of a table that is in several groups or partitions.
 *
 * Equal ctids of different ones mean different rows. So a statement such as DELETE ... WHERE ctid IN (SELECT ctid ...
 * LIMIT n) reads ATTRIBUTE_CLUSTER_CTID, which no two rows share. Such a value means nothing outside the statement, so
 * that is done only if its ctids are compared with each other and with nothing else.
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

static bool may_widen(Cutter *c, const CatRelation *rel)
{
    if (c->split != NULL) {
        return spread_of_table(c, rel).site == SITE_SHARDS;
    }
    return rel->placement == NULL || cat_is_distributed(rel); /* each copy of a reference table has other ctids */
}

/* Are the only tids in the statement's result those of the rows that it changes? They do not come from its scans. */
static bool returns_only_changed_ctids(const Cutter *c, const Logical *l)
{
    bool is = c->split == NULL && l == c->statement->query->root && l->kind == LOGICAL_MODIFY;
    for (uint32_t i = 0; is && i < l->u.modify.returning.n; i++) {
        const Expr *e = l->u.modify.returning.v[i];
        is = !holds_tids(&e->type)
                 ? !(e->facts & EXPR_HAS_SUBLINK)
                 : e->kind == EXPR_COLUMN && columns_find(&l->u.modify.system, e->u.column) != NO_COLUMN;
    }
    return is;
}

/* No other table, function or RETURNING may give a tid, and none may be stored. */
static Status note_node(TreeWalk *w, const Logical *l)
{
    Cutter *c = w->c;
    for (uint32_t i = 0; l->kind == LOGICAL_SCAN && i < l->columns.n; i++) {
        c->widens_ctids &= !holds_tids(&l->columns.v[i].type) ||
                           (l->u.scan.attributes[i] == ATTRIBUTE_CTID && may_widen(c, l->u.scan.relation));
    }
    if (l->kind == LOGICAL_FUNCTIONS || l->kind == LOGICAL_SOURCE || l->kind == LOGICAL_INPUT) {
        c->widens_ctids &= !any_holds_tids(&l->columns);
    }
    if (l->kind == LOGICAL_MODIFY) {
        const CatRelation *rel = l->u.modify.relation;
        c->widens_ctids &= !any_holds_tids(&l->u.modify.system) || returns_only_changed_ctids(c, l);
        for (uint32_t i = 0; i < rel->n_columns; i++) {
            c->widens_ctids &= !holds_tids(&rel->columns[i].value_type);
        }
    }
    return ST_OK;
}

Status ctids_survey(Cutter *c)
{
    const LogicalQuery *q = c->statement->query;
    c->widens_ctids = c->n_ctids > 1 && lock_has_snapshot_ctid(c->options->view) &&
                      (!any_holds_tids(&q->output) || returns_only_changed_ctids(c, q->root));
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

static Status count_ctids(TreeWalk *w, const Logical *l)
{
    for (uint32_t i = 0; l->kind == LOGICAL_SCAN && i < l->columns.n; i++) {
        const bool is_ctid = l->u.scan.attributes[i] == ATTRIBUTE_CTID;
        w->c->n_ctids += is_ctid;
        w->c->widens_ctids |= is_ctid && l->u.scan.hierarchy != NULL;
    }
    return ST_OK;
}

static Status widen_in_place(TreeWalk *w, const Logical *l)
{
    (void)w;
    for (uint32_t i = 0; l->kind == LOGICAL_SCAN && i < l->columns.n; i++) {
        if (l->u.scan.attributes[i] == ATTRIBUTE_CTID) {
            *(int16_t *)(uintptr_t)&l->u.scan.attributes[i] = ATTRIBUTE_CLUSTER_CTID;
        }
    }
    return ST_OK;
}

Status ctids_widen_of_members(Ctx *cx, const LogicalStatement *s, const SplitOptions *options)
{
    Cutter c = {.p = {.cx = cx}, .options = options, .statement = s};
    TRY(tree_walk(&(TreeWalk){.c = &c, .node = count_ctids}, s->query));
    TRY(c.widens_ctids ? ctids_survey(&c) : ST_OK);
    return c.widens_ctids ? tree_walk(&(TreeWalk){.c = &c, .node = widen_in_place}, s->query) : ST_OK;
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
