/*
 * plan/shard/ctids.c: statements that compare the ctids of a table that is in several groups or partitions.
 *
 * Equal ctids of different ones mean different rows. So a statement such as DELETE ... WHERE ctid IN (SELECT ctid ...
 * LIMIT n) reads ATTRIBUTE_CLUSTER_CTID, which no two rows share. Such a value means nothing outside the statement, so
 * that is done only if its ctids are compared with each other and with nothing else. Any other statement that would change
 * rows by ctids that repeat is refused.
 */
#include "bind/range/hierarchy.h"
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
    case EXPR_CASE:
    case EXPR_COALESCE:
    case EXPR_MIN_MAX:
    case EXPR_SUBSCRIPT:
    case EXPR_ROW_COMPARE: return true;
    case EXPR_SET: return e->nargs == 1 && holds_tids(&e->args[0]->type) && user_fn(e->u.call->call.fn) == NULL;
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

static ExprVisit find_tid(void *arg, const Expr *e)
{
    *(bool *)arg |= holds_tids(&e->type);
    return EXPR_DESCEND;
}

static bool may_read_tids(const Cutter *c, const Expr *e)
{
    bool may = e->facts & EXPR_HAS_SUBLINK;
    return expr_walk(e, find_tid, &may, c->p.cx->err) != ST_OK || may;
}

/* Are the only tids in the statement's result those of the rows that it changes? They do not come from its scans. */
static bool returns_only_changed_ctids(const Cutter *c, const Logical *l)
{
    bool is = c->split == NULL && l == c->statement->query->root && l->kind == LOGICAL_MODIFY;
    for (uint32_t i = 0; is && i < l->u.modify.returning.n; i++) {
        const Expr *e = l->u.modify.returning.v[i];
        is = (e->kind == EXPR_COLUMN && columns_find(&l->u.modify.system, e->u.column) != NO_COLUMN) ||
             !may_read_tids(c, e);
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
    const bool may_meet = c->n_ctids > 1 || (c->split == NULL && c->statement->changes); /* as in DISTINCT ON (ctid) */
    c->widens_ctids = may_meet && lock_has_snapshot_ctid(c->options->view) &&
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

/* ---- partitions and child tables ---- */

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

typedef struct Conditions {
    Cutter *c;
    Exprs conjuncts; /* of all filters and joins */
    bool tests_tids;
} Conditions;

static void note_test(TreeWalk *w, const Expr *e)
{
    Conditions *all = w->arg;
    if (e->type.oid == OID_BOOL && !all->tests_tids && w->status == ST_OK) {
        w->status = expr_walk(e, find_tid, &all->tests_tids, w->c->p.cx->err);
    }
}

static Status add_conjunct(void *arg, const Expr *e)
{
    Conditions *all = arg;
    return ADD(all->c, &all->conjuncts, e);
}

static Status note_conjuncts(TreeWalk *w, const Logical *l)
{
    const Expr *e = l->kind == LOGICAL_FILTER ? l->u.filter.condition
                    : l->kind == LOGICAL_JOIN ? l->u.join.condition
                                              : NULL;
    return e != NULL ? expr_conjuncts(e, add_conjunct, w->arg, w->c->p.cx->err) : ST_OK;
}

static const LogicalColumn *column_of(const Logical *scan, int16_t attribute)
{
    for (uint32_t i = 0; i < scan->columns.n; i++) {
        if (scan->u.scan.attributes[i] == attribute) {
            return &scan->columns.v[i];
        }
    }
    return NULL;
}

/* Do the conditions give one value to each column of the member's partition key? */
static Status is_key_given(const Conditions *all, const Logical *scan, const Member *m, bool *out)
{
    const CatPartitioning *by = m->rel->partitioning;
    *out = by != NULL;
    for (unsigned k = 0; *out && k < by->key.n_keys; k++) {
        const int16_t attnum = by->key.columns[k].attnum;
        const LogicalColumn *column =
            attnum > 0 ? column_of(scan, hierarchy_named_attribute(scan->u.scan.hierarchy, m, attnum)) : NULL;
        *out = false;
        for (uint32_t i = 0; column != NULL && i < all->conjuncts.n && !*out; i++) {
            ExprBound bound;
            bool found = false;
            TRY(expr_index_bound(&all->c->p.b, all->conjuncts.v[i], column->id, NULL, NULL, &found, &bound));
            *out = found && (bound.kind == EXPR_BOUND_EQ || bound.kind == EXPR_BOUND_NULL);
        }
    }
    return ST_OK;
}

static Status refuse_ambiguous(TreeWalk *w, const Logical *l)
{
    const Hierarchy *h = l->kind == LOGICAL_SCAN ? l->u.scan.hierarchy : NULL;
    if (h == NULL || column_of(l, ATTRIBUTE_CTID) == NULL || column_of(l, ATTRIBUTE_TABLEOID) != NULL) {
        return ST_OK;
    }
    bool is_one_table = true;
    for (uint32_t i = 0; is_one_table && i < h->n_members; i++) {
        TRY(h->members[i].rel->n_children > 0 ? is_key_given(w->arg, l, &h->members[i], &is_one_table) : ST_OK);
    }
    return is_one_table
               ? ST_OK
               : placement_refuse(w->c->p.cx, "Compare tableoid too, or name one value of the partition key.",
                                  "ctid does not identify a row of \"%s\", which has partitions or child tables",
                                  l->u.scan.relation->name);
}

Status ctids_widen_of_members(Ctx *cx, const LogicalStatement *s, const SplitOptions *options, const Registry *registry)
{
    Cutter c = {
        .p = {.cx = cx, .b = {.cx = cx, .arena = cx->arena, .registry = registry}}, .options = options, .statement = s};
    Conditions all = {.c = &c};
    TRY(tree_walk(&(TreeWalk){.c = &c, .node = count_ctids}, s->query));
    if (!c.widens_ctids) {
        return ST_OK;
    }
    TRY(ctids_survey(&c));
    if (c.widens_ctids) {
        return tree_walk(&(TreeWalk){.c = &c, .node = widen_in_place}, s->query);
    }
    TRY(s->changes ? tree_walk(&(TreeWalk){.c = &c, .node = note_conjuncts, .expr = note_test, .arg = &all}, s->query)
                   : ST_OK);
    return all.tests_tids ? tree_walk(&(TreeWalk){.c = &c, .node = refuse_ambiguous, .arg = &all}, s->query) : ST_OK;
}

/* ---- groups ---- */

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
