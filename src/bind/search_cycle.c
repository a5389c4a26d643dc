/*
 * bind/search_cycle.c: the SEARCH and CYCLE clauses of a recursive WITH query.
 *
 * Key idea: they are more columns, computed by a project over each term from a row's keys and the same columns of the row that it was made of.
 *
 *                      base                 step
 *      DEPTH FIRST     ARRAY[ROW(keys)]     sequence || ROW(keys)
 *      BREADTH FIRST   ROW(0, keys)         ROW(depth + 1, keys)
 *      CYCLE: mark     open                 closed if ROW(keys) = ANY (path), else open; nothing is made of a closed row
 *             path     ARRAY[ROW(keys)]     path || ROW(keys)
 */
#include "bind/stored/forms.h"
#include "bind/stored/query_text.h"

/* One side of the UNION. */
typedef struct Term {
    Binder *b;
    const CteEntry *cte;
    Targets columns;
} Term;

/* Its position; e->columns.n: there is none. */
static uint32_t find_column(const CteEntry *e, Str name)
{
    uint32_t i = 0;
    while (i < e->columns.n && strcmp(e->columns.v[i].name, name.p) != 0) {
        i++;
    }
    return i;
}

static Status check_keys(Binder *b, const CteEntry *e, const AstNames *keys, const char *clause, int32_t location)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        const Str name = keys->items[i];
        if (find_column(e, name) == e->columns.n) {
            return bind_error(b, location, ST_SYNTAX_ERROR, "%s column \"%s\" not in WITH query column list", clause,
                              name.p);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(keys->items[k], name)) {
                return bind_error(b, location, ST_DUPLICATE_COLUMN, "%s column \"%s\" specified more than once", clause,
                                  name.p);
            }
        }
    }
    return ST_OK;
}

static Status check_new_names(Binder *b, const CteEntry *e, const AstCommonTableExpr *c)
{
    struct Added {
        const char *what;
        Str name;
        int32_t location;
    } v[3];
    uint32_t n = 0;
    if (c->search != NULL) {
        v[n++] = (struct Added){"search sequence", c->search->sequence_column, c->search->node.location};
    }
    if (c->cycle != NULL) {
        v[n++] = (struct Added){"cycle mark", c->cycle->mark_column, c->cycle->node.location};
        v[n++] = (struct Added){"cycle path", c->cycle->path_column, c->cycle->node.location};
    }
    for (uint32_t i = 0; i < n; i++) {
        if (find_column(e, v[i].name) < e->columns.n) {
            return bind_error(b, v[i].location, ST_SYNTAX_ERROR,
                              "%s column name \"%s\" already used in WITH query column list", v[i].what, v[i].name.p);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(v[k].name, v[i].name)) {
                return bind_error(b, v[k].location, ST_SYNTAX_ERROR, "%s column name and %s column name are the same",
                                  v[k].what, v[i].what);
            }
        }
    }
    return ST_OK;
}

static Status check_clauses(Binder *b, const CteEntry *e, const AstCommonTableExpr *c)
{
    const AstSelectStmt *q = (const AstSelectStmt *)c->query;
    if (q->left->op != AST_SETOP_NONE) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED,
                          "with a SEARCH or CYCLE clause, the left side of the UNION must be a SELECT");
    }
    if (q->right->op != AST_SETOP_NONE) {
        return bind_error(b, -1, ST_SYNTAX_ERROR,
                          "with a SEARCH or CYCLE clause, the right side of the UNION must be a SELECT");
    }
    TRY(c->search != NULL ? check_keys(b, e, &c->search->columns, "search", c->search->node.location) : ST_OK);
    TRY(c->cycle != NULL ? check_keys(b, e, &c->cycle->columns, "cycle", c->cycle->node.location) : ST_OK);
    return check_new_names(b, e, c);
}

static Status bind_mark(Binder *b, Scope *s, AstNode *mark, const Expr **out)
{
    const AstTypeCast *cast = (const AstTypeCast *)mark;
    if (mark->tag == AST_TYPE_CAST && cast->type->stored && cast->type->names.count == 2 &&
        str_eq(cast->type->names.items[0], STR_LIT("pg_catalog")) &&
        str_eq(cast->type->names.items[1], STR_LIT(QUOTED_EXPR_TYPE))) {
        const Str text = AST_CAST(cast->arg, Const, CONST)->text;
        TRY(parse_expr(&parse_stored, b->cx, text.p, text.len, &mark));
    }
    return bind_expr(b, s, mark, out);
}

static Status marks_of(Binder *b, Scope *s, const AstCteCycle *c, CycleMarks *out)
{
    const Expr *pair[2];
    Oid type;
    TRY(bind_mark(b, s, c->mark_value, &pair[0]));
    TRY(bind_mark(b, s, c->mark_default, &pair[1]));
    TRY(coerce_common_type(&b->c, pair, 2, "CYCLE", &type));
    TRY(coerce_all(&b->c, pair, 2, type, "CYCLE"));
    TRY(bind_check_equality(b, pair[0], -1));
    *out = (CycleMarks){.closed = pair[0], .open = pair[1]};
    return b->notes != NULL ? note_cycle(b, c, out) : ST_OK;
}

static Status add_column(Term *t, const char *name, const Expr *value)
{
    const Target column = {.expr = value, .name = name};
    return PUSH(t->b, &t->columns, column);
}

static Status take_columns(Term *t, const Rows *rows)
{
    for (uint32_t i = 0; i < rows->n; i++) {
        const LogicalColumn *c = &rows->columns[i];
        const Expr *value;
        TRY(expr_column(&t->b->c.b, c->id, &c->type, -1, &value));
        TRY(add_column(t, c->name, value));
    }
    return ST_OK;
}

/* ROW(depth, keys); `depth` NULL: ROW(keys). */
static Status key_row(const Term *t, const Expr *depth, const AstNames *keys, const Expr **out)
{
    ExprVec fields = {0};
    BIND_VEC(const char *) names = {0};
    if (depth != NULL) {
        TRY(PUSH(t->b, &fields, depth));
        TRY(PUSH(t->b, &names, "*DEPTH*"));
    }
    for (uint32_t i = 0; i < keys->count; i++) {
        TRY(PUSH(t->b, &fields, t->columns.v[find_column(t->cte, keys->items[i])].expr));
        TRY(PUSH(t->b, &names, keys->items[i].p));
    }
    return expr_row(&t->b->c.b, fields.v, names.v, fields.n, -1, out);
}

/* `before` is the value in the row that this one was made of; NULL in the base. */
static Status next_path(const Term *t, const AstNames *keys, const Expr *before, const Expr **out)
{
    const Expr *args[2] = {before};
    TRY(key_row(t, NULL, keys, &args[1]));
    return before != NULL ? bind_call(t->b, "array_append", args, 2, -1, out)
                          : expr_array(&t->b->c.b, type_array(OID_RECORD), &args[1], 1, -1, out);
}

static Status next_sequence(const Term *t, const AstCteSearch *c, const Expr *before, const Expr **out)
{
    if (!c->breadth_first) {
        return next_path(t, &c->columns, before, out);
    }
    const ValueType int8 = value_type_of(OID_INT8);
    const int64_t steps = before != NULL;
    const Expr *depth, *above;
    TRY(expr_const(&t->b->c.b, &int8, &steps, -1, &depth));
    if (before != NULL) {
        TRY(expr_field(&t->b->c.b, before, 0, &int8, -1, &above));
        TRY(bind_operator(&t->b->c, "+", above, depth, -1, &depth));
    }
    return key_row(t, depth, &c->columns, out);
}

static Status next_mark(const Term *t, const AstNames *keys, const CycleMarks *marks, const Expr *path,
                        const Expr **out)
{
    const Expr *row, *args[3] = {NULL, marks->closed, marks->open};
    OperChoice equal;
    TRY(key_row(t, NULL, keys, &row));
    TRY(bind_check_equality(t->b, row, -1));
    TRY(overload_operator(&t->b->c, "=", row, row, -1, &equal));
    TRY(expr_any_all(&t->b->c.b, equal.oper, false, row, path, -1, &args[0]));
    return expr_case(&t->b->c.b, false, args, 3, -1, out);
}

Status bind_search_base(Binder *b, Scope *s, CteEntry *e, const AstCommonTableExpr *c, Rows *io, CycleMarks *out_marks)
{
    Term t = {.b = b, .cte = e};
    const Expr *value;
    TRY(check_clauses(b, e, c));
    TRY(take_columns(&t, io));
    if (c->search != NULL) {
        TRY(next_sequence(&t, c->search, NULL, &value));
        TRY(add_column(&t, c->search->sequence_column.p, value));
    }
    if (c->cycle != NULL) {
        TRY(marks_of(b, s, c->cycle, out_marks));
        TRY(add_column(&t, c->cycle->mark_column.p, out_marks->open));
        TRY(next_path(&t, &c->cycle->columns, NULL, &value));
        TRY(add_column(&t, c->cycle->path_column.p, value));
    }
    TRY(bind_project(b, io->root, &t.columns, io));
    e->n_added = io->n - e->columns.n;
    for (uint32_t i = e->columns.n; i < io->n; i++) {
        TRY(PUSH(b, &e->columns, io->columns[i]));
    }
    return ST_OK;
}

Status bind_search_step(Binder *b, const CteEntry *e, const AstCommonTableExpr *c, const CycleMarks *marks, Rows *io)
{
    Term t = {.b = b, .cte = e};
    const uint32_t first = io->n - e->n_added;
    ASSERT(io->n == e->columns.n && e->step->carried.n == e->n_added);
    for (uint32_t i = first; e->step->note != NULL && i < io->n; i++) {
        e->step->note->targets[i].hidden = true; /* they were not written */
    }
    TRY(take_columns(&t, io));
    if (c->search != NULL) {
        Target *sequence = &t.columns.v[first];
        TRY(next_sequence(&t, c->search, sequence->expr, &sequence->expr));
    }
    if (c->cycle != NULL) {
        Target *mark = &t.columns.v[io->n - 2], *path = mark + 1;
        TRY(bind_logical(b, LOGICAL_FILTER, io->root, NULL, &io->root));
        TRY(bind_operator(&b->c, "<>", mark->expr, marks->closed, -1, &io->root->u.filter.condition));
        TRY(next_mark(&t, &c->cycle->columns, marks, path->expr, &mark->expr));
        TRY(next_path(&t, &c->cycle->columns, path->expr, &path->expr));
    }
    return bind_project(b, io->root, &t.columns, io);
}
