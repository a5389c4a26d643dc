/*
 * bind/ship/tree.c: logical operators and queries. Changes are in modify.c.
 */
#include "bind/ship/ship_int.h"

/* ---- columns ---- */

static void column(Ship *s, LogicalColumn *c)
{
    ship_column_id(s, &c->id);
    ship_type(s, &c->type);
    ship_text(s, &c->name);
    ship_u32(s, &c->table);
    ship_i16(s, &c->attribute);
}

void ship_columns(Ship *s, LogicalColumns *io)
{
    ship_u32(s, &io->n);
    LogicalColumn *v = SHIP_ARRAY(s, io->v, io->n);
    for (uint32_t i = 0; i < io->n && ship_ok(s); i++) {
        column(s, &v[i]);
    }
}

static bool same_column(const LogicalColumn *a, const LogicalColumn *b)
{
    const ValueType *x = &a->type, *y = &b->type;
    const bool same_name = a->name == b->name || (a->name != NULL && b->name != NULL && strcmp(a->name, b->name) == 0);
    return a->id == b->id && same_name && a->table == b->table && a->attribute == b->attribute && x->oid == y->oid &&
           x->collation == y->collation && x->collator == y->collator && x->typmod == y->typmod &&
           x->domain == y->domain && x->precision == y->precision && rep_same(x, y);
}

static const LogicalColumn *column_below(const LogicalColumns *left, const LogicalColumns *right, uint32_t i)
{
    return i < left->n ? &left->v[i] : &right->v[i - left->n];
}

/* Most operators begin with the columns of their children, which do not travel again. */
static void columns_above(Ship *s, const Logical *left_child, const Logical *right_child, LogicalColumns *io)
{
    const LogicalColumns left = left_child != NULL ? left_child->columns : (LogicalColumns){0};
    const LogicalColumns right = right_child != NULL ? right_child->columns : (LogicalColumns){0};
    const uint64_t n_below = (uint64_t)left.n + right.n;
    uint32_t n_same = 0;
    while (n_same < io->n && n_same < n_below && same_column(&io->v[n_same], column_below(&left, &right, n_same))) {
        n_same++;
    }
    LogicalColumns own = {io->n > n_same ? io->v + n_same : NULL, io->n - n_same};
    n_same = (uint32_t)ship_number(s, n_same, n_below);
    ship_columns(s, &own);
    if (!s->is_taking || !ship_ok(s)) {
        return;
    }
    if (n_same == 0 || (own.n == 0 && n_same <= left.n)) {
        *io = n_same == 0 ? own : (LogicalColumns){left.v, n_same};
        return;
    }
    const uint32_t n = n_same + own.n;
    LogicalColumn *all = ARENA_ARRAY(s->cx->arena, LogicalColumn, n);
    for (uint32_t i = 0; all != NULL && i < n; i++) {
        all[i] = i < n_same ? *column_below(&left, &right, i) : own.v[i - n_same];
    }
    if (ship_has_memory(s, all != NULL)) {
        *io = (LogicalColumns){all, n};
    }
}

/* ---- the payloads of operators ---- */

static bool reads_as(const CatRelation *rel, int16_t attribute, const ValueType *type)
{
    if (attribute <= 0) {
        return attribute >= ATTRIBUTE_CLUSTER_CTID && attribute != 0;
    }
    const CatColumn *c = attribute <= rel->n_columns ? &rel->columns[attribute - 1] : NULL;
    return c != NULL && !c->dropped && c->value_type.oid == type->oid && rep_same(&c->value_type, type);
}

static void scan(Ship *s, Logical *l)
{
    LogicalScan *scan = &l->u.scan;
    const uint32_t held = ship_relation(s, &scan->relation);
    if (s->is_taking) {
        scan->held = held;
    }
    ship_text(s, &scan->alias);
    int16_t *attributes = SHIP_ARRAY(s, scan->attributes, l->columns.n);
    for (uint32_t i = 0; i < l->columns.n && ship_ok(s); i++) {
        ship_i16(s, &attributes[i]);
        ship_expect(s, reads_as(scan->relation, attributes[i], &l->columns.v[i].type), "column of a table");
    }
    ship_u32(s, &scan->range);
    ship_text(s, &scan->cursor);
    ship_bool(s, &scan->past);
    ship_hierarchy(s, &scan->hierarchy);
    if (scan->cursor != NULL || scan->past) {
        ship_own_only(s, scan->past ? "a scan of the past" : "WHERE CURRENT OF");
    }
}

static void values(Ship *s, Logical *l)
{
    ship_u32(s, &l->u.values.n_rows);
    ship_exprs(s, &l->u.values.rows, (size_t)l->u.values.n_rows * l->columns.n);
}

static bool has_volatile_call(const LogicalExprs *calls)
{
    for (uint32_t i = 0; i < calls->n; i++) {
        if (calls->v[i]->kind == EXPR_SET && calls->v[i]->u.call->call.fn->volatility == 'v') {
            return true;
        }
    }
    return false;
}

static void functions(Ship *s, LogicalFunctions *f)
{
    ship_expr_list(s, &f->calls);
    ship_u32s(s, &f->widths, f->calls.n);
    if (!s->is_taking && f->of_select_list && has_volatile_call(&f->calls)) {
        ship_own_only(s, "a volatile function that returns records in a select list");
    }
    const uint64_t flags = ship_number(s, (f->ordinality ? 1U : 0U) | (f->of_select_list ? 2U : 0U), 3);
    if (s->is_taking) {
        f->ordinality = (flags & 1) != 0;
        f->of_select_list = (flags & 2) != 0;
    }
    ship_text(s, &f->alias);
}

static void aggregate(Ship *s, Logical *l)
{
    LogicalAggregate *a = &l->u.aggregate;
    ship_expr_list(s, &a->keys);
    ship_expr_list(s, &a->aggregates);
    ship_expr_list(s, &a->groupings);
    ship_expect(s, (uint64_t)a->keys.n + a->aggregates.n + a->groupings.n == l->columns.n, "grouping");
    for (uint32_t i = 0; i < a->aggregates.n && ship_ok(s); i++) {
        ship_expect(s, a->aggregates.v[i]->kind == EXPR_AGGREGATE, "aggregate");
    }
    if (ship_flag(s, a->grouping_sets != NULL)) {
        ship_u32(s, &a->n_grouping_sets);
        uint64_t *sets = SHIP_ARRAY(s, a->grouping_sets, a->n_grouping_sets);
        for (uint32_t i = 0; i < a->n_grouping_sets && ship_ok(s); i++) {
            SHIP_UP_TO(s, sets[i], a->keys.n < 64 ? (UINT64_C(1) << a->keys.n) - 1 : UINT64_MAX);
        }
    }
    const size_t n_values = (size_t)a->groupings.n * (a->n_grouping_sets > 0 ? a->n_grouping_sets : 1);
    int32_t *grouping_values = SHIP_ARRAY(s, a->grouping_values, n_values);
    for (size_t i = 0; i < n_values && ship_ok(s); i++) {
        ship_i32(s, &grouping_values[i]);
    }
}

static void sort_keys(Ship *s, const LogicalSort **io, uint32_t *io_n)
{
    ship_u32(s, io_n);
    LogicalSort *keys = SHIP_ARRAY(s, *io, *io_n);
    for (uint32_t i = 0; i < *io_n && ship_ok(s); i++) {
        ship_expr(s, &keys[i].key);
        ship_bool(s, &keys[i].descending);
        ship_bool(s, &keys[i].nulls_first);
    }
}

static void window(Ship *s, Logical *l)
{
    LogicalWindow *w = &l->u.window;
    ship_expr_list(s, &w->calls);
    ship_expect(s, (uint64_t)l->left->columns.n + w->calls.n == l->columns.n, "window");
    for (uint32_t i = 0; i < w->calls.n && ship_ok(s); i++) {
        ship_expect(s, w->calls.v[i]->kind == EXPR_WINDOW, "window");
    }
    ship_expr_list(s, &w->partition);
    sort_keys(s, &w->order, &w->n_order);
    ship_i32(s, &w->frame);
    ship_optional_expr(s, &w->start_offset);
    ship_optional_expr(s, &w->end_offset);
    ship_function(s, &w->start_in_range);
    ship_function(s, &w->end_in_range);
}

static void row_locks(Ship *s, Logical *l)
{
    ship_u32(s, &l->u.lock.n);
    const uint32_t n = l->u.lock.n;
    ship_column_ids(s, &l->u.lock.rows, n);
    LogicalRowLock *modes = SHIP_ARRAY(s, l->u.lock.modes, n);
    const CatRelation **relations = SHIP_ARRAY(s, l->u.lock.relations, n);
    for (uint32_t i = 0; i < n && ship_ok(s); i++) {
        SHIP_UP_TO(s, modes[i].strength, TXN_UPDATE);
        SHIP_UP_TO(s, modes[i].wait, LOCK_TRY);
        ship_relation(s, &relations[i]);
    }
}

/* L3 of logical.h. */
static void check_sides(Ship *s, const Logical *l)
{
    const LogicalColumns *left = &l->left->columns, *right = &l->right->columns;
    ship_expect(s, left->n >= l->columns.n && right->n >= l->columns.n, "set operation");
    for (uint32_t i = 0; i < l->columns.n && ship_ok(s); i++) {
        const Oid type = l->columns.v[i].type.oid;
        ship_expect(s, left->v[i].type.oid == type && right->v[i].type.oid == type, "set operation");
    }
}

static void payload(Ship *s, Logical *l)
{
    switch (l->kind) {
    case LOGICAL_SCAN: scan(s, l); break;
    case LOGICAL_VALUES: values(s, l); break;
    case LOGICAL_FUNCTIONS: functions(s, &l->u.functions); break;
    case LOGICAL_INPUT:
        ship_text(s, &l->u.transition_table);
        SHIP_UP_TO(s, l->u.input_rows, UINT64_MAX);
        break;
    case LOGICAL_CTE_SCAN:
        ship_u32(s, &l->u.cte_scan.number);
        ship_column_ids(s, &l->u.cte_scan.attributes, l->columns.n);
        break;
    case LOGICAL_FILTER:
        ship_condition(s, &l->u.filter.condition);
        ship_expect(s, l->u.filter.condition != NULL, "filter");
        break;
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT:
        ship_expr_list(s, &l->u.project);
        ship_expect(s, l->u.project.n == l->columns.n, "select list");
        break;
    case LOGICAL_JOIN:
        SHIP_UP_TO(s, l->u.join.kind, LOGICAL_ANTI);
        ship_bool(s, &l->u.join.lateral);
        ship_condition(s, &l->u.join.condition);
        break;
    case LOGICAL_AGGREGATE: aggregate(s, l); break;
    case LOGICAL_WINDOW: window(s, l); break;
    case LOGICAL_DISTINCT: ship_expr_list(s, &l->u.distinct.on); break;
    case LOGICAL_SORT: sort_keys(s, &l->u.sort.keys, &l->u.sort.n); break;
    case LOGICAL_LIMIT:
        ship_optional_expr(s, &l->u.limit.count);
        ship_optional_expr(s, &l->u.limit.offset);
        ship_bool(s, &l->u.limit.with_ties);
        ship_bool(s, &l->u.limit.barrier);
        break;
    case LOGICAL_SET_OPERATION:
        SHIP_UP_TO(s, l->u.set_operation.kind, LOGICAL_EXCEPT_ALL);
        check_sides(s, l);
        break;
    case LOGICAL_RECURSIVE:
        ship_u32(s, &l->u.recursive.cte);
        ship_bool(s, &l->u.recursive.distinct);
        break;
    case LOGICAL_LOCK: row_locks(s, l); break;
    case LOGICAL_MODIFY:
        ship_modify(s, &l->u.modify);
        ship_expect(s, l->u.modify.returning.n == l->columns.n, "RETURNING");
        break;
    case LOGICAL_SOURCE:
    case LOGICAL_REMOTE:
    case LOGICAL_ROUTE: break;
    }
}

/* ---- operators and queries ---- */

static unsigned children_of(LogicalKind kind)
{
    switch (kind) {
    case LOGICAL_SCAN:
    case LOGICAL_VALUES:
    case LOGICAL_FUNCTIONS:
    case LOGICAL_INPUT:
    case LOGICAL_CTE_SCAN: return 0;
    case LOGICAL_JOIN:
    case LOGICAL_SET_OPERATION:
    case LOGICAL_RECURSIVE: return 2;
    default: return 1;
    }
}

static void tree(Ship *s, Logical **io);

/* False: the replacements have no filter for this operator. */
static bool put_filtered_input(Ship *s, Logical *l)
{
    const ShipReplacements *r = s->replacements;
    const bool is_input = l->kind == LOGICAL_INPUT && l->u.transition_table != NULL;
    const Expr *condition = is_input ? r->input_condition(r->arg, l->u.transition_table) : NULL;
    if (condition != NULL) {
        Logical *filter =
            &(Logical){.kind = LOGICAL_FILTER, .left = l, .columns = l->columns, .u.filter.condition = condition};
        s->replacements = NULL;
        tree(s, &filter);
        s->replacements = r;
    }
    return condition != NULL;
}

static void tree(Ship *s, Logical **io)
{
    if (s->replacements != NULL && put_filtered_input(s, *io)) {
        return;
    }
    Logical *l = ship_deeper(s) ? SHIP_OBJECT(s, *io) : NULL;
    if (l == NULL) {
        return;
    }
    if (l->kind == LOGICAL_REMOTE || l->kind == LOGICAL_ROUTE) {
        ship_own_only(s, "a part that itself runs in other groups");
    }
    if (l->kind == LOGICAL_SOURCE) {
        ship_own_only(s, "a function that reads files");
        return;
    }
    SHIP_UP_TO(s, l->kind, LOGICAL_MODIFY);
    const unsigned children = children_of(l->kind);
    if (children > 0) {
        tree(s, &l->left);
    }
    if (children > 1) {
        tree(s, &l->right);
    }
    if (ship_ok(s)) {
        columns_above(s, children > 0 ? l->left : NULL, children > 1 ? l->right : NULL, &l->columns);
    }
    if (ship_ok(s)) {
        payload(s, l);
    }
}

static void query_fields(Ship *s, LogicalQuery *q)
{
    ship_u32(s, &q->n_ctes);
    LogicalCte *ctes = SHIP_ARRAY(s, q->ctes, q->n_ctes);
    for (uint32_t i = 0; i < q->n_ctes && ship_ok(s); i++) {
        ship_text(s, &ctes[i].name);
        ship_query(s, &ctes[i].query);
        ship_u32(s, &ctes[i].number);
        ship_bool(s, &ctes[i].recursive);
    }
    tree(s, &q->root);
    if (ship_ok(s)) {
        columns_above(s, q->root, NULL, &q->output);
    }
    ship_u32(s, &q->n_outer);
    ship_column_ids(s, &q->outer, q->n_outer);
    ship_bool(s, &q->finished);
    ship_bool(s, &q->shared);
}

void ship_query(Ship *s, LogicalQuery **io)
{
    LogicalQuery *q = ship_shared(s, SHARED_QUERY, (void *)io, sizeof *q);
    if (q != NULL) {
        query_fields(s, q);
        ship_shared_end(s, SHARED_QUERY, q);
    }
    ship_expect(s, *io != NULL, "query");
}
