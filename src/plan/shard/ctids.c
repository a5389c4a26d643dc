/*
 * plan/shard/ctids.c: statements that compare the ctids of a table that is in several groups.
 *
 * Equal ctids of different groups mean different rows. So a statement such as DELETE ... WHERE ctid IN (SELECT ctid ...
 * LIMIT n) reads ATTRIBUTE_CLUSTER_CTID, which has the group too. Such a value means nothing outside the statement, so
 * that is done only if its ctids are compared with each other and with nothing else. One scan is enough for such a
 * comparison, as in count(DISTINCT ctid).
 *
 * Other statements read plain ctids. Where they group rows by one, they get the row's distribution key as a further
 * key, because the two together identify the row. Where the key cannot be had, the statement is refused
 * (ctid_flow.c).
 */
#include "base/minmax.h"
#include "plan/ctid/forms.h"
#include "plan/shard/cutter.h"
#include "plan/shard/row_identity.h"
#include "types/agg/agg.h"
#include "types/user_fn.h"

static bool holds_tids(const ValueType *type)
{
    return type_holds_tids(type->oid);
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

/* Clears c->widens_ctids if `l` gives a tid from another table, a function or RETURNING, or may store one. */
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

/* ---- grouping by plain ctids ---- */

bool ctids_keeps_apart(const Expr *e)
{
    static const char *const joiners[] = {"textcat", "anytextcat", "textanycat", "concat", "concat_ws"};
    if (e->kind != EXPR_CALL || (e->type.oid != OID_TEXT && e->type.oid != OID_VARCHAR)) {
        return e->kind == EXPR_ROW || e->kind == EXPR_COLLATE;
    }
    const FnRow *fn = e->u.call->call.fn;
    bool keeps = e->nargs == 1 && (e->op == EXPR_FORM_CAST_EXPLICIT || e->op == EXPR_FORM_CAST_IMPLICIT);
    for (size_t i = 0; fn != NULL && user_fn(fn) == NULL && i < ARRAY_LEN(joiners); i++) {
        keeps |= strcmp(fn->name, joiners[i]) == 0;
    }
    return keeps;
}

/* Appends the distribution key of each row whose ctid `e` holds. *io becomes a tree that gives those keys. */
static Status carry_keys(Cutter *c, Logical **io, const Expr *e, Exprs *keys)
{
    const Logical *l = *io;
    const uint32_t at = e->kind == EXPR_COLUMN ? columns_find(&l->columns, e->u.column) : NO_COLUMN;
    TRY(plan_deeper(&c->p));
    for (uint32_t i = 0; i < e->nargs && ctids_keeps_apart(e); i++) {
        TRY(carry_keys(c, io, e->args[i], keys));
    }
    if (at == NO_COLUMN) {
        return ST_OK;
    }
    if (l->kind == LOGICAL_SCAN) {
        const CatRelation *rel = l->u.scan.relation;
        const Expr *key = NULL;
        const bool is_ctid = l->u.scan.attributes[at] == ATTRIBUTE_CTID && spread_of_table(c, rel).site == SITE_SHARDS;
        TRY(is_ctid ? scan_column(c, io, rel->placement->key, &key) : ST_OK);
        return is_ctid ? exprs_add(c, keys, key) : ST_OK;
    }
    const bool computes = l->kind == LOGICAL_PROJECT || l->kind == LOGICAL_SET_PROJECT;
    const Logical *source =
        computes || l->kind == LOGICAL_WINDOW ? l->left : tree_source_of(l, &(ColumnId){e->u.column});
    Logical *sides[2] = {l->left, l->right};
    const uint32_t first = keys->n;
    TRY(source != NULL ? carry_keys(c, &sides[source == l->right], computes ? l->u.project.v[at] : e, keys) : ST_OK);
    TRY(keys->n > first ? tree_over(c, l, sides[0], sides[1], io) : ST_OK);
    for (uint32_t i = first; computes && i < keys->n; i++) {
        TRY(project_column(c, *io, &keys->v[i]));
    }
    return ST_OK;
}

/* Appends to the list the keys that belong to its ctids. */
static Status extend_list(Cutter *c, Logical **io_input, LogicalExprs *io_list)
{
    Exprs all = {0};
    for (uint32_t i = 0; i < io_list->n; i++) {
        TRY(exprs_add(c, &all, io_list->v[i]));
    }
    for (uint32_t i = 0; i < io_list->n; i++) {
        TRY(carry_keys(c, io_input, io_list->v[i], &all));
    }
    *io_list = (LogicalExprs){all.v, all.n};
    return ST_OK;
}

/* Rewrites count(DISTINCT x) of ctids to count the rows of x and its distribution keys, where x is not NULL. */
static Status extend_count(Cutter *c, Logical **io_input, const Expr **io_call)
{
    const Expr *call = *io_call, *choice[3];
    const bool counts = call->u.aggregate->distinct && agg_kind(call->u.aggregate->fn) == AGG_KIND_COUNT;
    LogicalExprs fields = {call->args, counts};
    Exprs args = {0};
    TRY(extend_list(c, io_input, &fields));
    if (fields.n <= 1) {
        return ST_OK;
    }
    TRY(expr_null_test(&c->p.b, call->args[0], true, &choice[0]));
    TRY(expr_row(&c->p.b, fields.v, NULL, fields.n, -1, &choice[1]));
    TRY(expr_const_null(&c->p.b, &choice[1]->type, &choice[2]));
    for (uint32_t i = 0; i < call->nargs; i++) {
        TRY(exprs_add(c, &args, call->args[i]));
    }
    TRY(expr_case(&c->p.b, false, choice, ARRAY_LEN(choice), -1, &args.v[0]));
    return expr_with_args(&c->p.b, call, args.v, io_call);
}

static Status extend_aggregate(Cutter *c, Logical *l)
{
    LogicalAggregate *a = &l->u.aggregate;
    const uint32_t n_keys = a->keys.n;
    Exprs calls = {0};
    Columns columns = {0};
    TRY(a->grouping_sets == NULL ? extend_list(c, &l->left, &a->keys) : ST_OK);
    for (uint32_t i = 0, old = 0; old < l->columns.n || i < a->keys.n; i++) {
        LogicalColumn column;
        if (i >= n_keys && i < a->keys.n) {
            TRY(split_new_column(c, &a->keys.v[i]->type, "?column?", &column));
        } else {
            column = l->columns.v[old++];
        }
        TRY(ADD(c, &columns, column));
    }
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        TRY(exprs_add(c, &calls, a->aggregates.v[i]));
        TRY(extend_count(c, &l->left, &calls.v[i]));
    }
    l->columns = (LogicalColumns){columns.v, columns.n};
    a->aggregates.v = calls.v;
    return ST_OK;
}

/* Adds the distribution keys of its ctids to a DISTINCT, and to the sort below DISTINCT ON, which has the same keys. */
static Status extend_distinct(Cutter *c, Logical *l)
{
    LogicalExprs *on = &l->u.distinct.on;
    const uint32_t n_on = on->n, n_columns = n_on == 0 ? l->columns.n : 0;
    PLAN_VEC(LogicalSort) order = {0};
    for (uint32_t i = 0; i < n_columns; i++) {
        const Expr *column;
        TRY(tree_column(c, &l->columns.v[i], &column));
        TRY(carry_keys(c, &l->left, column, &(Exprs){0}));
    }
    TRY(extend_list(c, &l->left, on));
    if (on->n == n_on || l->left->kind != LOGICAL_SORT) {
        return ST_OK;
    }
    Logical *sort = l->left; /* carry_keys has copied it */
    const uint32_t last = MIN(n_on, sort->u.sort.n);
    for (uint32_t i = 0; i < sort->u.sort.n; i++) {
        TRY(ADD(c, &order, sort->u.sort.keys[i]));
        for (uint32_t k = n_on; i + 1 == last && k < on->n; k++) {
            TRY(ADD(c, &order, ((LogicalSort){.key = on->v[k]})));
        }
    }
    sort->u.sort.keys = order.v;
    sort->u.sort.n = order.n;
    return ST_OK;
}

/*
 * Adds the distribution keys of its ctids to a window's partition and order, since rows of different groups are no
 * peers.
 */
static Status extend_window(Cutter *c, Logical *l)
{
    LogicalWindow *w = &l->u.window;
    PLAN_VEC(LogicalSort) order = {0};
    Exprs keys = {0};
    for (uint32_t i = 0; i < w->n_order; i++) {
        TRY(ADD(c, &order, w->order[i]));
        TRY(carry_keys(c, &l->left, w->order[i].key, &keys));
    }
    for (uint32_t i = 0; i < keys.n; i++) {
        TRY(ADD(c, &order, ((LogicalSort){.key = keys.v[i]})));
    }
    w->order = order.v;
    w->n_order = order.n;
    return extend_list(c, &l->left, &w->partition);
}

Status ctids_add_keys(Cutter *c, const Logical **io)
{
    if (c->n_ctids == 0 || c->widens_ctids) {
        return ST_OK;
    }
    Logical l = **io, *copy = NULL;
    TRY(l.kind == LOGICAL_AGGREGATE ? extend_aggregate(c, &l)
        : l.kind == LOGICAL_WINDOW  ? extend_window(c, &l)
                                    : extend_distinct(c, &l));
    TRY(tree_over(c, &l, l.left, NULL, &copy));
    *io = copy;
    return ST_OK;
}

/* Other ctids may meet only within one fragment. */
Status ctids_check(Cutter *c, const LogicalQuery *finished)
{
    const uint32_t n = c->widens_ctids ? 0 : c->n_ctids;
    if ((n > 1 && c->n_calls > 1) || (n == 1 && c->changes_unpinned)) {
        return placement_refuse(c->p.cx, "Use the primary key in its place, or name one value of the distribution key.",
                                "ctid does not identify a row of a table that is in several groups");
    }
    const LogicalQuery all = {.root = finished->root, .ctes = c->ctes.v, .n_ctes = c->ctes.n};
    bool may_merge = false;
    TRY(n > 0 ? ctid_flow_may_merge(c, &all, &may_merge) : ST_OK);
    return may_merge ? placement_refuse(c->p.cx,
                                        "Compare the distribution key together with the ctid, or use the primary key.",
                                        "ctid does not identify a row of a table that is in several groups")
                     : ST_OK;
}
