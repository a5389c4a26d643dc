/*
 * bind/select.c: one SELECT: clauses in the order in which PostgreSQL looks at them, so that the first error is its.
 *
 * The tree, bottom up: FROM, filter, aggregate, filter (HAVING), windows, project (with hidden sort keys behind), sort,
 * distinct, limit, lock.
 */
#include "bind/derive/collation.h"
#include "bind/record_values.h"
#include "bind/stored/query_text.h"

/* ---- ORDER BY, GROUP BY, DISTINCT ON: what an item means ---- */

Status bind_target_at(Binder *b, const Targets *t, const AstConst *c, const char *clause, uint32_t *out)
{
    uint32_t visible = 0;
    if (c->kind != AST_CONST_INT) {
        return bind_error(b, c->node.location, ST_SYNTAX_ERROR, "non-integer constant in %s", clause);
    }
    for (uint32_t i = 0; i < t->n; i++) {
        if (!t->v[i].hidden && ++visible == (uint32_t)c->ival && c->ival > 0) {
            *out = i;
            return ST_OK;
        }
    }
    return bind_error(b, c->node.location, ST_INVALID_COLUMN_REFERENCE, "%s position %d is not in select list", clause,
                      c->ival);
}

Status bind_target_named(Binder *b, const Targets *t, const AstColumnRef *ref, const char *clause, uint32_t *out,
                         bool *out_found)
{
    *out_found = false;
    for (uint32_t i = 0; i < t->n; i++) {
        bool same = false;
        if (t->v[i].hidden || strcmp(t->v[i].name, ref->names.items[0].p) != 0) {
            continue;
        }
        if (*out_found) {
            TRY(expr_equal(t->v[i].expr, t->v[*out].expr, b->cx->err, &same));
            if (!same) {
                return bind_error(b, ref->node.location, ST_AMBIGUOUS_COLUMN, "%s \"%s\" is ambiguous", clause,
                                  ref->names.items[0].p);
            }
            continue;
        }
        *out_found = true;
        *out = i;
    }
    return ST_OK;
}

/* The number of the target that an item means; a new hidden one when there is none. */
static Status find_target(Binder *b, Scope *s, AstNode *node, Targets *t, BindPlace place, uint32_t *out)
{
    const char *clause = bind_place_name(place);
    const Expr *e;
    if (node->tag == AST_CONST) {
        return bind_target_at(b, t, (AstConst *)node, clause, out);
    }
    if (node->tag == AST_COLUMN_REF && ((AstColumnRef *)node)->names.count == 1 && !((AstColumnRef *)node)->star) {
        bool found;
        TRY(bind_target_named(b, t, (AstColumnRef *)node, clause, out, &found));
        if (found) {
            return ST_OK;
        }
    }
    TRY(bind_expr_at(b, s, node, place, &e));
    TRY(coerce_known(&b->c, e, &e));
    for (uint32_t i = 0; i < t->n; i++) {
        bool same;
        TRY(expr_equal(t->v[i].expr, e, b->cx->err, &same));
        if (same) {
            *out = i;
            return ST_OK;
        }
    }
    Target hidden = {.expr = e, .name = "?column?", .hidden = true};
    *out = t->n;
    return PUSH(b, t, hidden);
}

/* The operators that order: all of the default operator classes go by < and >, those of patterns order by bytes. */
static Status using_operator(Binder *b, const AstSortBy *sb, const Expr **io_key, bool *out_descending)
{
    Str name = sb->using_op.items[sb->using_op.count - 1];
    *out_descending = str_eq(name, STR_LIT(">")) || str_eq(name, STR_LIT("~>~"));
    if (str_eq(name, STR_LIT("~<~")) || str_eq(name, STR_LIT("~>~"))) {
        const ValueType bytes = value_type_of(OID_NAME); /* whose collation is C */
        OperChoice choice;
        TRY(overload_operator(&b->c, name.p, *io_key, *io_key, sb->node.location, &choice));
        return collator_order((*io_key)->type.collator) == NULL ? ST_OK
               : b->notes != NULL ? expr_collate(&b->c.b, *io_key, COLLATION_C, -1, io_key)
                                  : expr_collate_as(&b->c.b, *io_key, &bytes, io_key);
    }
    if (*out_descending || str_eq(name, STR_LIT("<"))) {
        return ST_OK;
    }
    Status st =
        bind_error(b, sb->node.location, ST_WRONG_OBJECT_TYPE, "operator %s is not a valid ordering operator", name.p);
    err_hint(b->cx->err, "Ordering operators must be \"<\" or \">\" members of btree operator families.");
    return st;
}

Status bind_check_equality(Binder *b, const Expr *e, int32_t location)
{
    Oid type;
    TRY(bind_key_collation(b, e));
    TRY(bind_incomparable(b, e, &type));
    return type == 0 ? ST_OK
                     : bind_error(b, location, ST_UNDEFINED_FUNCTION,
                                  "could not identify an equality operator for type %s", type_text(type).s);
}

/* Some have an order of ours, for sorts that nobody sees, but none in SQL. */
static Status type_without_order(Binder *b, const Expr *e, Oid *out)
{
    const Oid type = e->type.oid;
    *out = type;
    return type == OID_XID || type == OID_CID || type == OID_ACLITEM ? ST_OK : bind_incomparable(b, e, out);
}

Status bind_order_key(Binder *b, const AstSortBy *sb, const Expr *key, LogicalSort *out)
{
    bool descending = sb->dir == AST_SORT_DESC;
    TRY(bind_key_collation(b, key));
    if (sb->dir == AST_SORT_USING) {
        TRY(using_operator(b, sb, &key, &descending));
    }
    Oid unordered;
    TRY(type_without_order(b, key, &unordered));
    if (unordered != 0 && key->type.oid != OID_UNKNOWN) {
        Status st = bind_error(b, expr_leftmost(key), ST_UNDEFINED_FUNCTION,
                               "could not identify an ordering operator for type %s", type_text(unordered).s);
        err_hint(b->cx->err, "Use an explicit ordering operator or modify the query.");
        return st;
    }
    *out = (LogicalSort){.key = key,
                         .descending = descending,
                         .nulls_first = sb->nulls == AST_NULLS_DEFAULT ? descending : sb->nulls == AST_NULLS_FIRST};
    return ST_OK;
}

typedef struct SortItem {
    uint32_t target;
    LogicalSort sort;
} SortItem;
typedef BIND_VEC(SortItem) SortItems;

/* What has come already orders nothing more, in whatever direction: PostgreSQL drops it too, but not from what it has stored. */
static bool is_sorted_by(const SortItems *items, uint32_t target)
{
    for (uint32_t i = 0; i < items->n; i++) {
        if (items->v[i].target == target) {
            return true;
        }
    }
    return false;
}

static Status bind_order(Binder *b, Scope *s, const AstList *list, Targets *t, SortItems *out)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const AstSortBy *sb = AST_CAST(list->items[i], SortBy, SORT_BY);
        SortItem item;
        TRY(find_target(b, s, sb->expr, t, PLACE_ORDER_BY, &item.target));
        TRY(bind_order_key(b, sb, t->v[item.target].expr, &item.sort));
        TRY(b->stored == 0 && is_sorted_by(out, item.target) ? ST_OK : PUSH(b, out, item));
    }
    return ST_OK;
}

/* Keys as columns of the project. */
static Status add_sort(Binder *b, const SortItems *items, Rows *io)
{
    Logical *l;
    LogicalSort *keys = ARENA_ARRAY(b->c.b.arena, LogicalSort, items->n + 1u);
    if (keys == NULL) {
        return ctx_nomem(b->cx, sizeof *keys);
    }
    if (items->n == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < items->n; i++) {
        const LogicalColumn *c = &io->columns[items->v[i].target];
        keys[i] = items->v[i].sort;
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &keys[i].key));
        TRY(expr_order_as(&b->c.b, keys[i].key, &items->v[i].sort.key->type, &keys[i].key));
    }
    TRY(bind_logical(b, LOGICAL_SORT, io->root, NULL, &l));
    l->u.sort.keys = keys;
    l->u.sort.n = items->n;
    io->root = l;
    return ST_OK;
}

/* ---- DISTINCT ---- */

static bool is_distinct_on(const ExprVec *on, uint32_t target)
{
    for (uint32_t i = 0; i < on->n; i++) {
        if (on->v[i]->u.number == target) {
            return true;
        }
    }
    return false;
}

/* ORDER BY may name something else only behind all keys of DISTINCT ON. */
static Status check_distinct_order(Binder *b, const AstList *written, const Targets *t, const SortItems *order, const ExprVec *on)
{
    SortItems leading = {.v = order->v};
    while (leading.n < order->n && is_distinct_on(on, order->v[leading.n].target)) {
        leading.n++;
    }
    for (uint32_t i = 0; i < on->n && leading.n < order->n; i++) {
        const uint32_t target = on->v[i]->u.number;
        if (!is_sorted_by(&leading, target)) {
            const AstNode *key = written->items[i];
            return bind_error(b, key->tag == AST_COLUMN_REF ? key->location : expr_leftmost(t->v[target].expr), ST_INVALID_COLUMN_REFERENCE,
                              "SELECT DISTINCT ON expressions must match initial ORDER BY expressions");
        }
    }
    return ST_OK;
}

static Status distinct_on(Binder *b, Scope *s, const AstSelectStmt *q, Targets *t, const SortItems *order, ExprVec *out)
{
    bool on = q->distinct.count > 0 && q->distinct.items[0] != NULL;
    for (uint32_t i = 0; on && i < q->distinct.count; i++) {
        uint32_t target;
        TRY(find_target(b, s, q->distinct.items[i], t, PLACE_DISTINCT_ON, &target));
        TRY(coerce_known(&b->c, t->v[target].expr, &t->v[target].expr));
        TRY(bind_check_equality(b, t->v[target].expr, expr_leftmost(t->v[target].expr)));
        ValueType int4 = value_type_of(OID_INT4);
        const Expr *number; /* of the target, until the project gives it a column */
        TRY(expr_param(&b->c.b, EXPR_PARAM_EXEC, target, &int4, -1, &number));
        TRY(PUSH(b, out, number));
    }
    for (uint32_t k = 0; q->distinct.count > 0 && !on && k < order->n; k++) {
        const Target *x = &t->v[order->v[k].target];
        if (x->hidden) {
            return bind_error(b, expr_leftmost(x->expr), ST_INVALID_COLUMN_REFERENCE,
                              "for SELECT DISTINCT, ORDER BY expressions must appear in select list");
        }
    }
    return check_distinct_order(b, &q->distinct, t, order, out);
}

static Status add_distinct(Binder *b, const AstSelectStmt *q, const ExprVec *on, Rows *io)
{
    Logical *l;
    if (q->distinct.count == 0) {
        return ST_OK;
    }
    for (uint32_t i = 0; on->n == 0 && i < io->n; i++) {
        const Expr *e = io->root->u.project.v[i];
        TRY(bind_check_equality(b, e, expr_leftmost(e)));
    }
    TRY(bind_logical(b, LOGICAL_DISTINCT, io->root, NULL, &l));
    for (uint32_t i = 0; i < on->n; i++) {
        const LogicalColumn *c = &io->columns[on->v[i]->u.number];
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &on->v[i]));
    }
    l->u.distinct.on = (LogicalExprs){on->v, on->n};
    io->root = l;
    return ST_OK;
}

/* Under ORDER BY, sets are expanded after DISTINCT ON has chosen its rows, unless one of them is a key (make_sort_input_target). */
static bool sets_come_last(const Targets *t, const SortItems *order, const ExprVec *on)
{
    bool any = false;
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->v[i].expr->facts & EXPR_HAS_SET) {
            if (is_sorted_by(order, i) || is_distinct_on(on, i)) {
                return false;
            }
            any = true;
        }
    }
    return any && order->n > 0 && on->n > 0;
}

static bool is_field_of_set(void *arg, ColumnId id)
{
    const Scope *s = arg;
    for (uint32_t i = 0; i < s->record_sets.n; i++) {
        for (uint32_t k = 0; k < s->record_sets.v[i].n; k++) {
            if (s->record_sets.v[i].columns[k].id == id) {
                return true;
            }
        }
    }
    return false;
}

/* The same for functions that deliver records, which the targets name by their fields. */
static Status records_come_last(Binder *b, Scope *s, const Targets *t, const SortItems *order, const ExprVec *on,
                                bool *out)
{
    bool sets = false, is_key = false;
    for (uint32_t i = 0; i < s->record_sets.n; i++) {
        sets |= (s->record_sets.v[i].call->u.call->call.fn->flags & FN_RETSET) != 0;
    }
    for (uint32_t i = 0; sets && i < t->n && !is_key; i++) {
        if (is_sorted_by(order, i) || is_distinct_on(on, i)) {
            TRY(expr_uses_columns(t->v[i].expr, is_field_of_set, s, b->cx->err, &is_key));
        }
    }
    *out = sets && !is_key && order->n > 0 && on->n > 0;
    return ST_OK;
}

static Status refuse_volatile_key(Binder *b, const Expr *key)
{
    return bind_unsupported(b, expr_leftmost(key), "a volatile key beside DISTINCT ON and a set-returning function");
}

static Status sort_again(Binder *b, const LogicalSort *keys, uint32_t n, LogicalSort last, Logical **io)
{
    BIND_VEC(LogicalSort) all = {0};
    for (uint32_t i = 0; i < n; i++) {
        TRY(keys[i].key->facts & EXPR_HAS_VOLATILE ? refuse_volatile_key(b, keys[i].key) : ST_OK);
        TRY(PUSH(b, &all, keys[i]));
    }
    TRY(PUSH(b, &all, last));
    TRY(bind_logical(b, LOGICAL_SORT, *io, NULL, io));
    (*io)->u.sort.keys = all.v;
    (*io)->u.sort.n = all.n;
    return ST_OK;
}

/* Sort and DISTINCT ON below the project. Each computes its own keys, so a volatile one can serve only one of the three. */
static Status distinct_first(Binder *b, Scope *s, const Targets *t, const SortItems *order, const ExprVec *on,
                             Logical *l, Rows *out)
{
    BIND_VEC(LogicalSort) sort = {0};
    ExprVec keys = {0};
    Targets shown = {0};
    for (uint32_t i = 0; i < t->n; i++) {
        const Target *x = &t->v[i];
        if ((x->expr->facts & EXPR_HAS_VOLATILE) && !x->hidden + is_sorted_by(order, i) + is_distinct_on(on, i) > 1) {
            return refuse_volatile_key(b, x->expr);
        }
        TRY(is_distinct_on(on, i) ? PUSH(b, &keys, x->expr) : ST_OK);
        TRY(x->hidden ? ST_OK : PUSH(b, &shown, *x));
    }
    for (uint32_t i = 0; i < order->n; i++) {
        TRY(PUSH(b, &sort, order->v[i].sort));
        sort.v[i].key = t->v[order->v[i].target].expr;
    }
    TRY(bind_logical(b, LOGICAL_SORT, l, NULL, &l));
    l->u.sort.keys = sort.v;
    l->u.sort.n = sort.n;
    TRY(bind_logical(b, LOGICAL_DISTINCT, l, NULL, &l));
    l->u.distinct.on = (LogicalExprs){keys.v, keys.n};
    LogicalSort within_row = {0};
    TRY(bind_record_sets(b, s, &l, &within_row.key));
    if (within_row.key != NULL) { /* their join keeps no order */
        TRY(sort_again(b, sort.v, sort.n, within_row, &l));
    }
    return bind_project(b, l, &shown, out);
}

/* Without ORDER BY, PostgreSQL returns the rows of DISTINCT ON in the order of its keys, and programs rely on that. */
static Status order_of_keys(Binder *b, const Targets *t, const ExprVec *on, SortItems *out)
{
    for (uint32_t i = 0; i < on->n; i++) {
        const SortItem item = {on->v[i]->u.number, {.key = t->v[on->v[i]->u.number].expr}};
        Oid unordered;
        TRY(type_without_order(b, item.sort.key, &unordered));
        TRY(unordered == 0 ? PUSH(b, out, item) : ST_OK);
    }
    return ST_OK;
}

/* The select list, ORDER BY and DISTINCT. `records_last`: the functions that deliver records have not been joined yet. */
static Status add_output(Binder *b, Scope *s, const AstSelectStmt *q, const Targets *t, const SortItems *order,
                         const ExprVec *on, bool records_last, Logical *l, Rows *out)
{
    if (records_last || sets_come_last(t, order, on)) {
        if (q->limit_kind == AST_LIMIT_WITH_TIES) {
            return bind_unsupported(b, -1, "WITH TIES beside DISTINCT ON and a set-returning function");
        }
        return distinct_first(b, s, t, order, on, l, out);
    }
    TRY(bind_project(b, l, t, out));
    if (on->n == 0) {
        TRY(add_distinct(b, q, on, out));
        return add_sort(b, order, out);
    }
    SortItems afterwards = {0};
    TRY(order->n == 0 ? order_of_keys(b, t, on, &afterwards) : ST_OK);
    TRY(add_sort(b, order, out));
    TRY(add_distinct(b, q, on, out));
    return add_sort(b, &afterwards, out);
}

/* ---- LIMIT ---- */

typedef struct Variable {
    const Binder *b;
    const Scope *s;
    int32_t location; /* of the first one */
    bool any;
} Variable;

static void note_variable(void *arg, const Expr *column)
{
    Variable *v = arg;
    if (!v->any && v->b->owners.v[column->u.column].scope == v->s) {
        v->any = true;
        v->location = column->location;
    }
}

/* Replaces nothing: what names no column stands for itself, so that it is not looked into. */
static Status find_variable(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    (void)depth;
    if (e->kind == EXPR_COLUMN) {
        note_variable(arg, e);
    }
    *out = e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SUBLINK) ? NULL : e;
    return ST_OK;
}

Status bind_names_columns(Binder *b, const Scope *s, const Expr *e, bool *out)
{
    Variable v = {.b = b, .s = s};
    TRY(bind_replace(b, find_variable, &v, &e));
    *out = v.any;
    return ST_OK;
}

Status bind_no_variables(Binder *b, const Scope *s, const Expr *e, const char *what)
{
    Variable v = {.b = b, .s = s};
    TRY(bind_replace(b, find_variable, &v, &e));
    return v.any ? bind_error(b, v.location, ST_INVALID_COLUMN_REFERENCE, "argument of %s must not contain variables",
                              what)
                 : ST_OK;
}

static Status limit_expr(Binder *b, Scope *s, AstNode *node, BindPlace place, const Expr **out)
{
    const char *what = bind_place_name(place);
    ValueType int8 = value_type_of(OID_INT8);
    if (node == NULL || (node->tag == AST_CONST && ((AstConst *)node)->kind == AST_CONST_NULL)) {
        *out = NULL;
        return ST_OK;
    }
    const Expr *e;
    TRY(bind_expr_at(b, s, node, place, &e));
    int32_t at = expr_leftmost(e);
    Status st = coerce_expr(&b->c, e, &int8, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    if (st == ST_NOT_FOUND) {
        return bind_error(b, at, ST_DATATYPE_MISMATCH, "argument of %s must be type bigint, not type %s", what,
                          type_text(e->type.oid).s);
    }
    TRY(st);
    return bind_no_variables(b, s, *out, what);
}

Status bind_limit(Binder *b, Scope *s, AstSelectStmt *q, Rows *io)
{
    const Expr *count, *offset;
    Logical *l;
    bool with_ties = q->limit_kind == AST_LIMIT_WITH_TIES;
    if (with_ties && q->limit != NULL && q->limit->tag == AST_CONST && ((AstConst *)q->limit)->kind == AST_CONST_NULL) {
        return bind_error(b, -1, ST_INVALID_ROW_COUNT_IN_LIMIT_CLAUSE,
                          "row count cannot be null in FETCH FIRST ... WITH TIES clause");
    }
    TRY(limit_expr(b, s, q->offset, PLACE_OFFSET, &offset));
    TRY(limit_expr(b, s, q->limit, PLACE_LIMIT, &count));
    if (s->note != NULL) {
        s->note->offset = offset;
        s->note->limit = count;
    }
    if (count == NULL && offset == NULL) {
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_LIMIT, io->root, NULL, &l));
    l->u.limit.count = count;
    l->u.limit.offset = offset;
    l->u.limit.with_ties = with_ties;
    if (with_ties && q->order_by.count == 0) {
        return bind_error(b, -1, ST_SYNTAX_ERROR, "WITH TIES cannot be specified without ORDER BY clause");
    }
    io->root = l;
    return ST_OK;
}

/* ---- FOR UPDATE ---- */

static const char *const lock_words[] = {[AST_LOCK_FOR_KEY_SHARE] = "FOR KEY SHARE",
                                         [AST_LOCK_FOR_SHARE] = "FOR SHARE",
                                         [AST_LOCK_FOR_NO_KEY_UPDATE] = "FOR NO KEY UPDATE",
                                         [AST_LOCK_FOR_UPDATE] = "FOR UPDATE"};

Status bind_set_unlocked(Binder *b, const AstSelectStmt *q)
{
    const AstSelectStmt *const parts[] = {q, q->left, q->right};
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        if (parts[i]->locking.count > 0) {
            const AstLockingClause *c = (const AstLockingClause *)parts[i]->locking.items[0];
            return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed with UNION/INTERSECT/EXCEPT",
                              lock_words[c->strength]);
        }
    }
    return ST_OK;
}

static Status check_locking(Binder *b, const Scope *s, const AstSelectStmt *q)
{
    const AstLockingClause *c = (const AstLockingClause *)q->locking.items[0];
    const char *with = q->distinct.count > 0   ? "DISTINCT clause"
                       : q->group_by.count > 0 ? "GROUP BY clause"
                       : q->having != NULL     ? "HAVING clause"
                       : s->aggregates.n > 0   ? "aggregate functions"
                       : s->has_window         ? "window functions"
                       : s->has_set            ? "set-returning functions in the target list"
                                               : NULL;
    return with == NULL ? ST_OK
                        : bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s is not allowed with %s",
                                     lock_words[c->strength], with);
}

static bool is_lockable(const RangeItem *item)
{
    return item->rel != NULL || item->rows != NULL;
}

static bool is_named(const RangeItem *item, const AstRangeVar *rv)
{
    return item->name != NULL && strcmp(item->name, rv->name.p) == 0;
}

ItemLock bind_item_lock(const AstList *clauses, const RangeItem *item)
{
    ItemLock lock = {AST_LOCK_NONE, AST_LOCK_WAIT};
    for (uint32_t i = 0; i < clauses->count && is_lockable(item); i++) {
        const AstLockingClause *c = (const AstLockingClause *)clauses->items[i];
        bool meant = c->relations.count == 0;
        for (uint32_t k = 0; k < c->relations.count; k++) {
            meant |= is_named(item, (const AstRangeVar *)c->relations.items[k]);
        }
        if (meant) {
            lock.strength = c->strength > lock.strength ? c->strength : lock.strength;
            lock.wait = c->wait > lock.wait ? c->wait : lock.wait;
        }
    }
    return lock;
}

static Status check_locked_names(Binder *b, const Scope *s, const AstLockingClause *c)
{
    for (uint32_t i = 0; i < c->relations.count; i++) {
        const AstRangeVar *rv = (const AstRangeVar *)c->relations.items[i];
        bool found = false;
        for (uint32_t k = 0; k < s->names.n; k++) {
            const RangeItem *item = s->names.v[k].item;
            if (is_named(item, rv) && !is_lockable(item)) {
                return bind_error(b, rv->node.location, ST_FEATURE_NOT_SUPPORTED,
                                  "%s cannot be applied to this FROM item", lock_words[c->strength]);
            }
            found |= is_named(item, rv);
        }
        if (!found) {
            return bind_error(b, rv->node.location, ST_UNDEFINED_TABLE,
                              "relation \"%s\" in %s clause not found in FROM clause", rv->name.p,
                              lock_words[c->strength]);
        }
    }
    return ST_OK;
}

typedef struct LockWanted {
    const CatRelation *rel;
    uint32_t target; /* hidden, the TID */
    ColumnId row;    /* the same, once it is a column */
    ItemLock lock;
} LockWanted;
typedef BIND_VEC(LockWanted) LocksWanted;

/* `held`: the place in Binder.relations. The same table may stand there again, read by another role or not to be locked. */
static void note_lock(Binder *b, uint32_t held)
{
    if (b->lock_modes.v[held] < LOCK_ROW_SHARE) {
        b->lock_modes.v[held] = LOCK_ROW_SHARE;
        bind_lock_descendants(b, held, LOCK_ROW_SHARE);
    }
    if (b->wanted.v[held] != 0) {
        b->wanted.v[held] |= ACL_UPDATE; /* a lock keeps others from changing the row */
    }
    b->writes = true;
}

static Status add_lock(Binder *b, const LocksWanted *wanted, Logical **io)
{
    static const TxnRowLock strengths[] = {[AST_LOCK_FOR_KEY_SHARE] = TXN_KEY_SHARE,
                                           [AST_LOCK_FOR_SHARE] = TXN_SHARE,
                                           [AST_LOCK_FOR_NO_KEY_UPDATE] = TXN_NO_KEY_UPDATE,
                                           [AST_LOCK_FOR_UPDATE] = TXN_UPDATE};
    static const LockWait waits[] = {
        [AST_LOCK_WAIT] = LOCK_WAIT, [AST_LOCK_SKIP] = LOCK_TRY, [AST_LOCK_NOWAIT] = LOCK_NOWAIT};
    Logical *l;
    if (wanted->n == 0) {
        return ST_OK;
    }
    LogicalRowLock *modes = ARENA_ARRAY(b->c.b.arena, LogicalRowLock, wanted->n);
    ColumnId *rows = ARENA_ARRAY(b->c.b.arena, ColumnId, wanted->n);
    const CatRelation **relations = ARENA_ARRAY(b->c.b.arena, const CatRelation *, wanted->n);
    if (modes == NULL || rows == NULL || relations == NULL) {
        return ctx_nomem(b->cx, sizeof *rows);
    }
    for (uint32_t i = 0; i < wanted->n; i++) {
        rows[i] = wanted->v[i].row;
        relations[i] = wanted->v[i].rel;
        const ItemLock lock = wanted->v[i].lock;
        modes[i] = (LogicalRowLock){strengths[lock.strength], waits[lock.wait]};
    }
    TRY(bind_logical(b, LOGICAL_LOCK, *io, NULL, &l));
    l->u.lock.modes = modes;
    l->u.lock.rows = rows;
    l->u.lock.relations = relations;
    l->u.lock.n = wanted->n;
    *io = l;
    return ST_OK;
}

/* Rows that a LIMIT counts are locked below it, as if its own query had the clause. `nullable`: an outer join may find no row of `l`. */
static Status lock_under_limits(Binder *b, Logical *l, ItemLock lock, bool nullable)
{
    const bool join = l->kind == LOGICAL_JOIN, full = join && l->u.join.kind == LOGICAL_FULL;
    RowsBelow rows = {0};
    LocksWanted wanted = {0};
    if (!join && l->kind != LOGICAL_PROJECT && l->kind != LOGICAL_FILTER && l->kind != LOGICAL_SORT &&
        l->kind != LOGICAL_LOCK && l->kind != LOGICAL_LIMIT) {
        return ST_OK;
    }
    TRY(bind_deeper(b));
    TRY(lock_under_limits(b, l->left, lock, nullable || full || (join && l->u.join.kind == LOGICAL_RIGHT)));
    if (join) {
        return lock_under_limits(b, l->right, lock, nullable || full || l->u.join.kind == LOGICAL_LEFT);
    }
    if (l->kind != LOGICAL_LIMIT || l->u.limit.barrier) {
        return ST_OK;
    }
    if (nullable) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s cannot be applied to the nullable side of an outer join",
                          lock_words[lock.strength]);
    }
    TRY(bind_rows_below(b, l->left, lock_words[lock.strength], &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        const LockWanted w = {.rel = rows.v[i].rel, .row = rows.v[i].id, .lock = lock};
        TRY(PUSH(b, &wanted, w));
        note_lock(b, rows.v[i].held);
    }
    return add_lock(b, &wanted, &l->left);
}

/* Of a view or a subquery all tables in it are locked; who reads a view needs the right to do so on the view itself. */
static Status lock_below(Binder *b, const RangeItem *item, ItemLock lock, Targets *t, LocksWanted *out)
{
    RowsBelow rows = {0};
    ValueType int8 = value_type_of(OID_INT8);
    TRY(lock_under_limits(b, item->rows, lock, item->nullable));
    TRY(bind_rows_below(b, item->rows, lock_words[lock.strength], &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        Target hidden = {.name = "row", .hidden = true};
        LockWanted w = {.rel = rows.v[i].rel, .target = t->n, .lock = lock};
        TRY(expr_column(&b->c.b, rows.v[i].id, &int8, -1, &hidden.expr));
        TRY(PUSH(b, t, hidden));
        TRY(PUSH(b, out, w));
        note_lock(b, rows.v[i].held);
    }
    if (item->rel != NULL) {
        note_lock(b, item->held);
    }
    return ST_OK;
}

static Status lock_targets(Binder *b, Scope *s, const AstSelectStmt *q, Targets *t, LocksWanted *out)
{
    if (q->locking.count == 0) {
        return ST_OK;
    }
    TRY(check_locking(b, s, q));
    for (uint32_t i = 0; i < q->locking.count; i++) {
        TRY(check_locked_names(b, s, (const AstLockingClause *)q->locking.items[i]));
    }
    for (uint32_t i = 0; i < s->names.n; i++) {
        bool found;
        RangeItem *item = s->names.v[i].item;
        const ItemLock lock = bind_item_lock(&q->locking, item);
        const bool locks = lock.strength != AST_LOCK_NONE;
        if (locks && item->rows != NULL) {
            TRY(lock_below(b, item, lock, t, out));
        }
        if (!locks || item->scan == NULL) {
            continue;
        }
        Target hidden = {.name = "row", .hidden = true};
        LockWanted w = {.rel = item->rel, .target = t->n, .lock = lock};
        TRY(scope_system_column(b, s, item, SYSTEM_ROW, -1, &hidden.expr, &found));
        TRY(PUSH(b, t, hidden));
        TRY(PUSH(b, out, w));
        note_lock(b, item->held);
    }
    return ST_OK;
}

/* ---- the whole ---- */

static Status add_filter(Binder *b, const Expr *condition, Logical **io)
{
    if (condition == NULL) {
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_FILTER, *io, NULL, io));
    (*io)->u.filter.condition = condition;
    return ST_OK;
}

static Status add_windows(Binder *b, Scope *s, const SortItems *order, Targets *targets, Logical **io)
{
    ExprVec keys = {0};
    if (!s->has_window) {
        return ST_OK;
    }
    TRY(bind_window_keys(b, s, targets, io));
    for (uint32_t i = 0; i < order->n; i++) {
        TRY(PUSH(b, &keys, targets->v[order->v[i].target].expr));
    }
    return bind_windows(b, s, &keys, *io, targets, io);
}

Status bind_one_row(Binder *b, Logical **out)
{
    TRY(bind_logical(b, LOGICAL_VALUES, NULL, NULL, out));
    (*out)->u.values.n_rows = 1;
    return ST_OK;
}

static Status resolve_unknowns(Binder *b, Targets *t)
{
    for (uint32_t i = 0; i < t->n; i++) {
        TRY(coerce_known(&b->c, t->v[i].expr, &t->v[i].expr));
    }
    return ST_OK;
}

static Status note_clauses(Binder *b, Scope *s, const Targets *t, const SortItems *order, const ExprVec *on,
                           const Expr *where, const Expr *having)
{
    QueryNote *note = s->note;
    LogicalSort *keys = ARENA_ARRAY(b->c.b.arena, LogicalSort, order->n + 1u);
    if (keys == NULL) {
        return ctx_nomem(b->cx, order->n * sizeof *keys);
    }
    for (uint32_t i = 0; i < order->n; i++) {
        keys[i] = order->v[i].sort;
        keys[i].key = t->v[order->v[i].target].expr;
    }
    note->order = keys;
    note->n_order = order->n;
    for (uint32_t i = 0; i < on->n; i++) {
        TRY(PUSH(b, &note->on, t->v[on->v[i]->u.number].expr));
    }
    return note_select(b, s, t, where, having);
}

static Status bind_plain(Binder *b, Scope *s, AstSelectStmt *q, bool resolve_unknown, Rows *out)
{
    Targets targets = {0};
    SortItems order = {0};
    ExprVec on = {0};
    LocksWanted locks = {0};
    Logical *l = NULL;
    const Expr *where, *having;
    if (q->into != NULL) {
        return bind_error(b, q->into->relation->node.location, ST_SYNTAX_ERROR, "SELECT ... INTO is not allowed here");
    }
    for (uint32_t i = 0; i < q->windows.count; i++) {
        TRY(PUSH(b, &s->window_defs, AST_CAST(q->windows.items[i], WindowDef, WINDOW_DEF)));
    }
    TRY(bind_from(b, s, &q->from, &l));
    if (l == NULL) {
        TRY(bind_one_row(b, &l));
    }
    bool has_sets = false;
    for (uint32_t i = 0; i < q->group_by.count; i++) {
        has_sets |= q->group_by.items[i]->tag == AST_GROUPING_SET;
    }
    b->in_grouping_sets = has_sets;
    TRY(bind_targets(b, s, &q->targets, PLACE_SELECT, &targets));
    for (uint32_t i = 0; i < s->carried.n; i++) {
        const Target carried = {.expr = s->carried.v[i], .name = "?column?"};
        TRY(PUSH(b, &targets, carried));
    }
    b->in_grouping_sets = false;
    TRY(bind_condition(b, s, q->where, PLACE_WHERE, "WHERE", &where));
    b->in_grouping_sets = has_sets;
    TRY(bind_condition(b, s, q->having, PLACE_HAVING, "HAVING", &having));
    TRY(bind_order(b, s, &q->order_by, &targets, &order));
    if (resolve_unknown || (q->distinct.count > 0 && q->distinct.items[0] == NULL)) {
        TRY(resolve_unknowns(b, &targets));
    }
    for (uint32_t i = 0; i < order.n; i++) {
        TRY(coerce_known(&b->c, targets.v[order.v[i].target].expr, &targets.v[order.v[i].target].expr));
    }
    TRY(distinct_on(b, s, q, &targets, &order, &on));
    TRY(bind_window_clauses(b, s));
    TRY(s->note != NULL ? note_clauses(b, s, &targets, &order, &on, where, having) : ST_OK);
    TRY(add_filter(b, where, &l));
    if (s->reads_work && s->aggregates.n > 0) {
        return bind_error(b, s->aggregates.v[0]->location, ST_INVALID_RECURSION,
                          "aggregate functions are not allowed in a recursive query's recursive term");
    }
    const bool grouped = q->group_by.count > 0 || s->aggregates.n > 0 || having != NULL || s->has_window;
    bool records_last = false;
    TRY(record_values_choose(b, s, grouped));
    if (!s->records_are_values) {
        TRY(records_come_last(b, s, &targets, &order, &on, &records_last));
    }
    if (!records_last) {
        TRY(bind_record_sets(b, s, &l, NULL));
    }
    TRY(bind_grouping(b, s, q, l, &targets, &having, &l));
    TRY(add_filter(b, having, &l));
    TRY(add_windows(b, s, &order, &targets, &l));
    TRY(bind_check_width(b, targets.n));
    TRY(lock_targets(b, s, q, &targets, &locks));
    TRY(add_output(b, s, q, &targets, &order, &on, records_last, l, out));
    for (uint32_t i = 0; i < locks.n; i++) {
        locks.v[i].row = out->columns[locks.v[i].target].id;
    }
    TRY(add_lock(b, &locks, &out->root));
    return bind_limit(b, s, q, out);
}

Status bind_select_in(Binder *b, Scope *s, AstSelectStmt *q, bool resolve_unknown, Rows *out)
{
    TRY(b->notes != NULL ? note_query(b, s, &q->node) : ST_OK);
    const bool was_in_sets = b->in_grouping_sets;
    b->in_grouping_sets = false;
    TRY(bind_with(b, s, q->with));
    if (q->op != AST_SETOP_NONE) {
        TRY(bind_set_operation(b, s, q, out));
    } else {
        TRY(q->values.count > 0 ? bind_values(b, s, q, out) : bind_plain(b, s, q, resolve_unknown, out));
        out->note = s->note;
    }
    b->in_grouping_sets = was_in_sets;
    return ST_OK;
}

Status bind_select(Binder *b, Scope *parent, AstNode *node, bool resolve_unknown, Rows *out)
{
    Scope *s = scope_new(b, parent);
    TRY(bind_deeper(b));
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (node->tag != AST_SELECT_STMT) {
        return bind_unsupported(b, node->location, "a data-modifying statement here");
    }
    TRY(bind_select_in(b, s, (AstSelectStmt *)node, resolve_unknown, out));
    return resolve_unknown && b->notes == NULL ? bind_with_again(b, s, out) : ST_OK;
}
