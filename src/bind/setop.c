/*
 * bind/setop.c: UNION, INTERSECT, EXCEPT and VALUES: bringing columns to one type.
 */
#include "bind/derive/collation.h"
#include "bind/record_fields.h"
#include "bind/stored/query_text.h"

Status bind_take_column(Binder *b, const Rows *rows, uint32_t column, const Expr **out)
{
    const Logical *l = rows->root;
    while (l->kind == LOGICAL_LIMIT || l->kind == LOGICAL_SORT || l->kind == LOGICAL_LOCK ||
           l->kind == LOGICAL_DISTINCT) {
        l = l->left;
    }
    const bool projects = l->kind == LOGICAL_PROJECT || l->kind == LOGICAL_SET_PROJECT;
    const LogicalColumn *c = &rows->columns[column];
    if (!projects || c->type.oid != OID_UNKNOWN || l->u.project.v[column]->kind == EXPR_COLUMN) {
        return expr_column(&b->c.b, c->id, &c->type, -1, out);
    }
    const Expr **slot = (const Expr **)(uintptr_t)&l->u.project.v[column]; /* the array is the binder's own */
    *out = *slot;
    return expr_const_null(&b->c.b, &c->type, slot);
}

/*
 * Columns as the given types. Literals without a type, which the project below carries, are read as of the type.
 * Nothing is added when all columns are right already.
 */
Status bind_rows_as(Binder *b, Rows *io, const ValueType *types, const char *what)
{
    bool needed = false;
    for (uint32_t i = 0; i < io->n; i++) {
        const ValueType *own = &io->columns[i].type;
        needed |= own->oid != types[i].oid || collator_order(own->collator) != collator_order(types[i].collator);
        needed |= type_is_composite_or_array(&types[i]) && own->domain != types[i].domain; /* by a user's cast */
    }
    if (!needed) {
        return ST_OK;
    }
    Targets t = {0};
    for (uint32_t i = 0; i < io->n; i++) {
        const LogicalColumn *c = &io->columns[i];
        Target target = {.name = c->name};
        TRY(bind_take_column(b, io, i, &target.expr));
        const bool carried = target.expr->kind != EXPR_COLUMN;
        int32_t at = carried ? target.expr->location : -1;
        Status st =
            coerce_expr(&b->c, target.expr, &types[i], COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, at, &target.expr);
        /* A pseudo-type takes a value as it is, which would leave the column with two types. */
        if (st == ST_NOT_FOUND || (st == ST_OK && target.expr->type.oid != types[i].oid)) {
            return bind_error(b, at, ST_CANNOT_COERCE, "%s could not convert type %s to %s", what,
                              type_text(c->type.oid).s, type_text(type_declared(&types[i])).s);
        }
        TRY(st);
        TRY(expr_order_as(&b->c.b, target.expr, &types[i], &target.expr));
        if (carried && io->note != NULL) {
            io->note->targets[i].expr = target.expr;
        }
        TRY(PUSH(b, &t, target));
    }
    return bind_project(b, io->root, &t, io);
}

static const char *op_name(AstSetOp op)
{
    return op == AST_SETOP_UNION ? "UNION" : op == AST_SETOP_INTERSECT ? "INTERSECT" : "EXCEPT";
}

static LogicalSetKind op_kind(const AstSelectStmt *q)
{
    switch (q->op) {
    case AST_SETOP_UNION: return q->all ? LOGICAL_UNION_ALL : LOGICAL_UNION;
    case AST_SETOP_INTERSECT: return q->all ? LOGICAL_INTERSECT_ALL : LOGICAL_INTERSECT;
    default: return q->all ? LOGICAL_EXCEPT_ALL : LOGICAL_EXCEPT;
    }
}

/* An output column as an expression for the choice of types; errors point at its text where it is known. */
static Status output_expr(Binder *b, const Rows *rows, uint32_t i, const Expr **out)
{
    const Logical *p = rows->root;
    if (p->kind == LOGICAL_PROJECT && rows->columns[i].id == p->columns.v[i].id) {
        *out = p->u.project.v[i];
        return ST_OK;
    }
    return expr_column(&b->c.b, rows->columns[i].id, &rows->columns[i].type, -1, out);
}

static Status unite(Binder *b, const AstSelectStmt *q, Rows *l, Rows *r, const ValueType **out_types)
{
    const char *name = op_name(q->op);
    if (l->n != r->n) {
        const Expr *e = NULL;
        if (r->n > 0) {
            TRY(output_expr(b, r, 0, &e));
        }
        return bind_error(b, e != NULL ? expr_leftmost(e) : -1, ST_SYNTAX_ERROR,
                          "each %s query must have the same number of columns", name);
    }
    ValueType *types = ARENA_ARRAY(b->c.b.arena, ValueType, l->n + 1u);
    if (types == NULL) {
        return ctx_nomem(b->cx, sizeof *types);
    }
    for (uint32_t i = 0; i < l->n; i++) {
        const Expr *pair[2];
        Oid type;
        TRY(output_expr(b, l, i, &pair[0]));
        TRY(output_expr(b, r, i, &pair[1]));
        TRY(coerce_common_type(&b->c, pair, 2, name, &type));
        TRY(coerce_target(&b->c, pair, 2, type, &types[i]));
        TRY(bind_common_collation(b, pair, 2, op_kind(q) != LOGICAL_UNION_ALL, &types[i]));
        for (uint32_t k = 0; k < 2 && op_kind(q) != LOGICAL_UNION_ALL; k++) {
            TRY(pair[k]->type.oid != OID_UNKNOWN ? bind_check_equality(b, pair[k], expr_leftmost(pair[k])) : ST_OK);
        }
    }
    *out_types = types;
    TRY(bind_rows_as(b, l, types, name));
    return bind_rows_as(b, r, types, name);
}

/* Where an expression begins that is not bound. */
static int32_t ast_leftmost(const AstNode *n)
{
    while (n->tag == AST_OP_EXPR && ((const AstOpExpr *)n)->left != NULL) {
        n = ((const AstOpExpr *)n)->left;
    }
    return n->location;
}

static bool has_number(const uint32_t *numbers, uint32_t n, uint32_t number)
{
    for (uint32_t i = 0; i < n; i++) {
        if (numbers[i] == number) {
            return true;
        }
    }
    return false;
}

/* The output column that an item of ORDER BY means by its position or name; NULL: none. */
static Status output_column(Binder *b, const Rows *rows, const AstNode *node, const LogicalColumn **out)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;
    const AstConst *k = (const AstConst *)node;
    *out = NULL;
    if (node->tag == AST_CONST) {
        if (k->kind != AST_CONST_INT) {
            return bind_error(b, node->location, ST_SYNTAX_ERROR, "non-integer constant in ORDER BY");
        }
        if (k->ival < 1 || (uint32_t)k->ival > rows->n) {
            return bind_error(b, node->location, ST_INVALID_COLUMN_REFERENCE,
                              "ORDER BY position %d is not in select list", k->ival);
        }
        *out = &rows->columns[k->ival - 1];
    }
    if (node->tag != AST_COLUMN_REF || ref->names.count != 1 || ref->star) {
        return ST_OK;
    }
    const char *name = ref->names.items[0].p;
    for (uint32_t i = 0; i < rows->n; i++) {
        if (strcmp(rows->columns[i].name, name) != 0) {
            continue;
        }
        if (*out != NULL) {
            return bind_error(b, node->location, ST_AMBIGUOUS_COLUMN, "ORDER BY \"%s\" is ambiguous", name);
        }
        *out = &rows->columns[i];
    }
    return *out != NULL ? ST_OK
                        : bind_error(b, node->location, ST_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
}

/* Lets expressions name the columns of VALUES. */
static Status name_values(Binder *b, Scope *s, const Rows *rows)
{
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *names = ARENA_ARRAY(b->c.b.arena, RangeColumn, rows->n);
    if (item == NULL || names == NULL) {
        return ctx_nomem(b->cx, rows->n * sizeof *names);
    }
    *item = (RangeItem){.name = "*VALUES*", .columns = names, .n_columns = rows->n};
    for (uint32_t i = 0; i < rows->n; i++) {
        const LogicalColumn *c = &rows->columns[i];
        ColumnId id = c->id;
        b->owners.v[id].scope = s;
        /* The text needs columns of its own: the query around VALUES becomes the owner of these. */
        TRY(s->note != NULL ? bind_new_column(b, s, item, c->name, &id) : ST_OK);
        names[i].name = c->name;
        TRY(expr_column(&b->c.b, id, &c->type, -1, &names[i].expr));
    }
    const ScopeEntry entry = {.item = item, .table_visible = true, .columns_visible = true};
    TRY(scope_add(b, s, item));
    return PUSH(b, &s->names, entry);
}

static Status values_key(Binder *b, Scope *s, const Rows *rows, const AstSortBy *sb, LogicalSort *out)
{
    const Expr *key;
    TRY(s->names.n == 0 ? name_values(b, s, rows) : ST_OK);
    TRY(bind_expr_at(b, s, sb->expr, PLACE_ORDER_BY, &key));
    TRY(coerce_known(&b->c, key, &key));
    if (s->aggregates.n > 0 || s->has_window || s->has_set || s->record_sets.n > 0) {
        return bind_unsupported(b, expr_leftmost(key), "this expression in ORDER BY of VALUES");
    }
    return bind_order_key(b, sb, key, out);
}

static Status order_by_output(Binder *b, Scope *s, const AstSelectStmt *q, Rows *io)
{
    LogicalSort *keys = ARENA_ARRAY(b->c.b.arena, LogicalSort, q->order_by.count + 1u);
    uint32_t *numbers = ARENA_ARRAY(b->c.b.arena, uint32_t, q->order_by.count + 1u);
    uint32_t n_keys = 0;
    Logical *l;
    if (keys == NULL || numbers == NULL) {
        return ctx_nomem(b->cx, sizeof *keys);
    }
    for (uint32_t i = 0; i < q->order_by.count; i++) {
        const AstSortBy *sb = (const AstSortBy *)q->order_by.items[i];
        const LogicalColumn *c;
        TRY(output_column(b, io, sb->expr, &c));
        if (c == NULL && q->values.count > 0) {
            TRY(values_key(b, s, io, sb, &keys[n_keys]));
            numbers[n_keys++] = 0;
            continue;
        }
        if (c == NULL) {
            Status st = bind_error(b, ast_leftmost(sb->expr), ST_FEATURE_NOT_SUPPORTED,
                                   "invalid UNION/INTERSECT/EXCEPT ORDER BY clause");
            err_detail(b->cx->err, "Only result column names can be used, not expressions or functions.");
            err_hint(b->cx->err, "Add the expression/function to every SELECT, or move the UNION into a FROM clause.");
            return st;
        }
        const Expr *key;
        TRY(expr_column(&b->c.b, c->id, &c->type, -1, &key));
        TRY(bind_order_key(b, sb, key, &keys[n_keys]));
        numbers[n_keys] = (uint32_t)(c - io->columns) + 1;
        n_keys += b->stored > 0 ||
                  !has_number(numbers, n_keys, numbers[n_keys]); /* once ordered by, a column orders nothing more */
    }
    if (s->note != NULL) {
        s->note->order = keys;
        s->note->order_columns = numbers;
        s->note->n_order = n_keys;
    }
    if (q->order_by.count == 0) {
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_SORT, io->root, NULL, &l));
    l->u.sort.keys = keys;
    l->u.sort.n = n_keys;
    io->root = l;
    return ST_OK;
}

Status bind_set_operation(Binder *b, Scope *s, AstSelectStmt *q, Rows *out)
{
    Rows l, r;
    Logical *op;
    TRY(bind_deeper(b));
    TRY(bind_set_unlocked(b, q));
    TRY(bind_select(b, s, &q->left->node, false, &l));
    TRY(bind_select(b, s, &q->right->node, false, &r));
    const ValueType *types = NULL;
    TRY(unite(b, q, &l, &r, &types));
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, l.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(b->cx, l.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < l.n; i++) {
        columns[i] =
            (LogicalColumn){.type = expr_common_rep(&l.columns[i].type, &r.columns[i].type), .name = l.columns[i].name};
        type_copy_collation(&columns[i].type, &types[i]);
        TRY(bind_new_column(b, NULL, NULL, columns[i].name, &columns[i].id));
        TRY(record_fields_unite(b, l.columns[i].id, r.columns[i].id, columns[i].id));
    }
    TRY(bind_logical(b, LOGICAL_SET_OPERATION, l.root, r.root, &op));
    op->columns = (LogicalColumns){columns, l.n};
    op->u.set_operation.kind = op_kind(q);
    *out = (Rows){.root = op, .columns = columns, .n = l.n};
    TRY(order_by_output(b, s, q, out));
    return bind_limit(b, s, q, out);
}

/* ---- VALUES ---- */

static Status values_column(Binder *b, const Expr **cells, uint32_t n_rows, uint32_t n, uint32_t at,
                            ValueType *out_type)
{
    const Expr **v = ARENA_ARRAY(b->c.b.arena, const Expr *, n_rows);
    Oid type;
    if (v == NULL) {
        return ctx_nomem(b->cx, n_rows * sizeof *v);
    }
    for (uint32_t i = 0; i < n_rows; i++) {
        v[i] = cells[i * n + at];
    }
    TRY(coerce_common_type(&b->c, v, n_rows, "VALUES", &type));
    TRY(coerce_all(&b->c, v, n_rows, type, "VALUES"));
    *out_type = v[0]->type;
    for (uint32_t i = 0; i < n_rows; i++) {
        cells[i * n + at] = v[i];
        *out_type = expr_common_rep(out_type, &v[i]->type);
    }
    return bind_common_collation(b, v, n_rows, false, out_type);
}

/* Row after row, *out_width cells each. */
static Status values_cells(Binder *b, Scope *s, const AstList *rows, ExprVec *out, uint32_t *out_width)
{
    Targets values = {0};
    for (uint32_t i = 0; i < rows->count; i++) {
        const AstList *row = &AST_CAST(rows->items[i], NodeList, NODE_LIST)->items;
        values.n = 0;
        for (uint32_t k = 0; k < row->count; k++) {
            TRY(bind_cell(b, s, row->items[k], PLACE_VALUES, &values));
        }
        if (i > 0 && values.n != *out_width) {
            return bind_uneven_values(b, row);
        }
        *out_width = values.n;
        for (uint32_t k = 0; k < values.n; k++) {
            TRY(PUSH(b, out, values.v[k].expr));
        }
    }
    return ST_OK;
}

Status bind_uneven_values(Binder *b, const AstList *row)
{
    return bind_error(b, row->items[0]->location, ST_SYNTAX_ERROR, "VALUES lists must all be the same length");
}

Status bind_values(Binder *b, Scope *s, AstSelectStmt *q, Rows *out)
{
    uint32_t rows = q->values.count, n = 0;
    ExprVec all = {0};
    TRY(values_cells(b, s, &q->values, &all, &n));
    const Expr **cells = all.v;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, n + 1u);
    Logical *l;
    if (columns == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    for (uint32_t k = 0; k < n; k++) {
        const char *name = arena_printf(b->c.b.arena, "column%u", k + 1);
        if (name == NULL) {
            return ctx_nomem(b->cx, 16);
        }
        columns[k] = (LogicalColumn){.name = name};
        TRY(values_column(b, cells, rows, n, k, &columns[k].type));
        TRY(bind_new_column(b, NULL, NULL, name, &columns[k].id));
    }
    if (s->note != NULL && all.n > 0) { /* a copy: the grouping of an outer level replaces cells in place */
        s->note->width = n;
        s->note->cells = arena_copy(b->c.b.arena, cells, all.n * sizeof *cells);
        if (s->note->cells == NULL) {
            return ctx_nomem(b->cx, all.n * sizeof *cells);
        }
    }
    TRY(bind_logical(b, LOGICAL_VALUES, NULL, NULL, &l));
    l->columns = (LogicalColumns){columns, n};
    l->u.values.rows = cells;
    l->u.values.n_rows = rows;
    *out = (Rows){.root = l, .columns = columns, .n = n};
    TRY(order_by_output(b, s, q, out));
    TRY(bind_check_width(b, n));
    return bind_limit(b, s, q, out);
}
