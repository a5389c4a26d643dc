/*
 * bind/json/table.c: JSON_TABLE.
 *
 * Key idea: it is a chain of lateral joins with a project on top. Each list of sibling paths is one call of a function, which
 * delivers the items of the first path, then those of the second, and so on. Its document is the item of the parent path, and
 * NULL in the rows of the parent's siblings. Each column is a JSON_VALUE, JSON_QUERY or JSON_EXISTS of the item of its path.
 */
#include "bind/derive/collation.h"
#include "bind/json/json.h"
#include "bind/stored/query_text.h"
#include "types/json/json.h"

enum { PATH_NUMBER, ITEM_NUMBER, ITEM, ITEM_COLUMNS }; /* of PROC_JSON_ITEMS */

typedef struct Table {
    Binder *b;
    Scope *s;
    const AstJsonTable *x;
    const Expr *passing;
    bool is_stable;
    Logical *rows;
    Targets columns;
    U64Map names; /* hashes of those of columns and paths */
} Table;

/* The row of one path. */
typedef struct Level {
    const Expr *items[ITEM_COLUMNS];
    const Expr *is_present; /* NULL: always */
} Level;

static Status take_name(Table *t, Str name, int32_t location)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325), other = 0;
    for (size_t i = 0; i < name.len; i++) {
        hash = (hash ^ (uint8_t)name.p[i]) * UINT64_C(0x100000001b3);
    }
    if (name.p != NULL && u64map_get(&t->names, hash >> 1, &other) &&
        str_eq(name, str_from((const char *)(uintptr_t)other))) {
        return bind_error(t->b, location, ST_DUPLICATE_ALIAS, "duplicate JSON_TABLE column or path name: %s", name.p);
    }
    return name.p == NULL || u64map_put(&t->names, hash >> 1, (uintptr_t)name.p) ? ST_OK
                                                                                 : ctx_nomem(t->b->cx, name.len);
}

/* The value in the rows of the level, and NULL in all others. */
static Status within(Binder *b, const Level *level, const Expr **io)
{
    const Expr *arms[3] = {level->is_present, *io};
    if (level->is_present == NULL || b->notes != NULL) {
        return ST_OK;
    }
    TRY(expr_const_null(&b->c.b, &(*io)->type, &arms[2]));
    return expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), -1, io);
}

/* ---- columns ---- */

/* Without PATH it is $."name". */
static Status column_path(Table *t, const AstJsonTableColumn *c, JsonQuery *io)
{
    StrBuf text;
    if (c->path != NULL) {
        return json_path(t->b, t->s, &c->path->string->node, &io->path, &io->is_stable);
    }
    strbuf_init(&text, t->b->cx->budget);
    strbuf_puts(&text, "$.");
    json_put_string(c->name, &text);
    AstConst path = {.node = {AST_CONST, c->node.location}, .kind = AST_CONST_STRING, .text = strbuf_str(&text)};
    const Status st =
        text.failed ? ctx_nomem(t->b->cx, text.len) : json_path(t->b, t->s, &path.node, &io->path, &io->is_stable);
    strbuf_done(&text);
    return st;
}

static AstJsonQueryOp column_op(const AstJsonTableColumn *c, const ValueType *type)
{
    const bool is_json = type->oid == OID_JSON || type->oid == OID_JSONB || type->oid == OID_RECORD ||
                         type_element(type->oid) != 0 || c->kind == AST_JSON_COLUMN_FORMATTED ||
                         c->wrapper != AST_WRAPPER_UNSPECIFIED || c->quotes != AST_QUOTES_UNSPECIFIED;
    return c->kind == AST_JSON_COLUMN_EXISTS ? AST_JSON_EXISTS : is_json ? AST_JSON_QUERY : AST_JSON_VALUE;
}

static Status column_value(Table *t, const Level *level, const AstJsonTableColumn *c, const Expr **out)
{
    Binder *b = t->b;
    JsonQuery q = {.document = level->items[ITEM],
                   .passing = t->passing,
                   .is_stable = t->is_stable,
                   .wrapper = c->wrapper,
                   .quotes = c->quotes,
                   .on_empty = c->on_empty,
                   .on_error = c->on_error,
                   .column = c->name,
                   .location = c->node.location};
    TRY(json_output_type(b, c->type, &q.type));
    TRY(json_check_output(b, c->format, &q.type));
    TRY(column_path(t, c, &q));
    q.op = column_op(c, &q.type);
    TRY(json_query(b, t->s, &q, out));
    TRY(note_part(b, &c->name, q.path));
    return note_part(b, c, *out);
}

static Status add_column(Table *t, const Level *level, const AstJsonTableColumn *c, bool *io_has_ordinality)
{
    Target column = {.name = c->name.p, .expr = level->items[ITEM_NUMBER]};
    const bool is_ordinality = c->kind == AST_JSON_COLUMN_ORDINALITY;
    TRY(take_name(t, c->name, c->node.location));
    if (is_ordinality && *io_has_ordinality) {
        return bind_error(t->b, c->node.location, ST_SYNTAX_ERROR, "only one FOR ORDINALITY column is allowed");
    }
    *io_has_ordinality |= is_ordinality;
    TRY(is_ordinality ? ST_OK : column_value(t, level, c, &column.expr));
    TRY(within(t->b, level, &column.expr));
    return PUSH(t->b, &t->columns, column);
}

/* ---- paths ---- */

/* Joins the items of the paths to the rows so far. */
static Status join_items(Table *t, const Expr *document, const ExprVec *paths, LogicalJoinKind kind, Level *out)
{
    static const Oid types[ITEM_COLUMNS] = {OID_INT4, OID_INT4, OID_JSONB};
    const ValueType record = value_type_of(OID_RECORD);
    const JsonClauses clauses = {.on_error = t->x->on_error != NULL ? t->x->on_error->kind : AST_BEHAVIOR_EMPTY};
    const Expr *args[4] = {document, NULL, t->passing}, *call = NULL;
    TRY(expr_row(&t->b->c.b, paths->v, NULL, paths->n, -1, &args[1]));
    TRY(json_clauses(t->b, clauses, t->is_stable, &args[3]));
    TRY(json_call(t->b, PROC_JSON_ITEMS, args, ARRAY_LEN(args), &record, t->x->node.location, &call));
    return table_join_call(t->b, call, types, ITEM_COLUMNS, kind, &t->rows, out->items);
}

static Status add_path(Table *t, const AstJsonTablePath *path, ExprVec *paths)
{
    const Expr *bound = NULL;
    TRY(take_name(t, path->name, path->node.location));
    TRY(json_path(t->b, t->s, &path->string->node, &bound, &t->is_stable));
    TRY(note_part(t->b, path, bound));
    return PUSH(t->b, paths, bound);
}

static const AstJsonTableColumn *column_at(const AstList *columns, uint32_t i)
{
    return AST_CAST(columns->items[i], JsonTableColumn, JSON_TABLE_COLUMN);
}

/* The columns of a level come before those of the levels below it. */
static Status add_level(Table *t, const Level *level, const AstList *columns)
{
    Binder *b = t->b;
    const ValueType int4 = value_type_of(OID_INT4);
    const Expr *document = level->items[ITEM], *number = NULL;
    ExprVec paths = {0};
    Level below = {0};
    bool has_ordinality = false;
    TRY(bind_deeper(b));
    for (uint32_t i = 0; i < columns->count; i++) {
        const AstJsonTableColumn *c = column_at(columns, i);
        TRY(c->kind == AST_JSON_COLUMN_NESTED ? add_path(t, c->path, &paths)
                                              : add_column(t, level, c, &has_ordinality));
    }
    if (paths.n == 0) {
        return ST_OK;
    }
    TRY(within(b, level, &document));
    TRY(join_items(t, document, &paths, LOGICAL_LEFT, &below));
    for (int32_t i = 0, sibling = 0; i < (int32_t)columns->count; i++) {
        if (column_at(columns, (uint32_t)i)->kind == AST_JSON_COLUMN_NESTED) {
            TRY(expr_const(&b->c.b, &int4, &sibling, -1, &number));
            TRY(bind_operator(&b->c, "=", below.items[PATH_NUMBER], number, -1, &below.is_present));
            TRY(add_level(t, &below, &column_at(columns, (uint32_t)i)->columns));
            sibling++;
        }
    }
    return ST_OK;
}

/* Every path and column uses PASSING, so values that may differ from one use to the next become a column first. */
static Status settle_passing(Table *t)
{
    const ValueType record = t->passing->type;
    Target value = {.expr = t->passing, .name = "passing"};
    Rows rows;
    if ((t->passing->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) == 0) {
        return ST_OK;
    }
    TRY(bind_one_row(t->b, &t->rows));
    TRY(bind_project(t->b, t->rows, &(Targets){&value, 1, 1}, &rows));
    t->rows = rows.root;
    return expr_column(&t->b->c.b, rows.columns[0].id, &record, -1, &t->passing);
}

static Status bind_levels(Table *t, Rows *out)
{
    Binder *b = t->b;
    const AstJsonTable *x = t->x;
    const AstJsonBehaviorKind on_error = x->on_error != NULL ? x->on_error->kind : AST_BEHAVIOR_EMPTY;
    const Expr *document = NULL;
    ExprVec paths = {0};
    Level top = {0};
    if (on_error != AST_BEHAVIOR_ERROR && on_error != AST_BEHAVIOR_EMPTY && on_error != AST_BEHAVIOR_EMPTY_ARRAY) {
        const Status st = bind_error(b, x->on_error->node.location, ST_SYNTAX_ERROR, "invalid ON ERROR behavior");
        err_detail(b->cx->err, "Only EMPTY [ ARRAY ] or ERROR is allowed in the top-level ON ERROR clause.");
        return st;
    }
    TRY(json_input(b, t->s, x->document, OID_JSONB, &document));
    TRY(json_passing(b, t->s, &x->passing, &t->passing, &t->is_stable));
    TRY(table_check_input(b, document));
    TRY(table_check_input(b, t->passing));
    TRY(note_part(b, x->document, document));
    TRY(note_part(b, &x->passing, t->passing));
    TRY(settle_passing(t));
    TRY(add_path(t, x->path, &paths));
    TRY(join_items(t, document, &paths, LOGICAL_INNER, &top));
    TRY(add_level(t, &top, &x->columns));
    return table_project(b, t->rows, &t->columns, out);
}

Status bind_json_table(Binder *b, Scope *s, const AstJsonTable *x, Rows *out)
{
    Table t = {.b = b, .s = s, .x = x};
    TRY(bind_require_format(b, "JSON_TABLE"));
    u64map_init(&t.names, b->cx->budget);
    const Status st = bind_levels(&t, out);
    u64map_done(&t.names);
    return st;
}

/* ---- what XMLTABLE needs too ---- */

Status table_check_input(Binder *b, const Expr *e)
{
    return (e->facts & EXPR_HAS_SET) == 0 ? ST_OK
                                          : bind_error(b, expr_leftmost(e), ST_FEATURE_NOT_SUPPORTED,
                                                       "set-returning functions must appear at top level of FROM");
}

Status table_join_call(Binder *b, const Expr *call, const Oid *types, uint32_t n, LogicalJoinKind kind,
                       Logical **io_rows, const Expr **out_columns)
{
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, n);
    const Expr **calls = arena_copy(b->c.b.arena, &call, sizeof call);
    const uint32_t *widths = arena_copy(b->c.b.arena, &n, sizeof n);
    Logical *scan = NULL;
    if (columns == NULL || calls == NULL || widths == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    TRY(bind_collations(b, call));
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = (LogicalColumn){.type = value_type_of(types[i]), .name = "item"};
        TRY(bind_new_column(b, NULL, NULL, columns[i].name, &columns[i].id));
        TRY(expr_column(&b->c.b, columns[i].id, &columns[i].type, -1, &out_columns[i]));
    }
    TRY(bind_logical(b, LOGICAL_FUNCTIONS, NULL, NULL, &scan));
    scan->columns = (LogicalColumns){columns, n};
    scan->u.functions = (LogicalFunctions){.calls = {calls, 1}, .widths = widths, .alias = "items"};
    if (*io_rows == NULL) {
        *io_rows = scan;
        return ST_OK;
    }
    TRY(bind_logical(b, LOGICAL_JOIN, *io_rows, scan, io_rows));
    (*io_rows)->u.join.kind = kind;
    (*io_rows)->u.join.lateral = true;
    return ST_OK;
}

Status table_project(Binder *b, Logical *rows, const Targets *columns, Rows *out)
{
    TRY(bind_check_width(b, columns->n));
    for (uint32_t i = 0; i < columns->n; i++) {
        TRY(bind_collations(b, columns->v[i].expr));
    }
    return bind_project(b, rows, columns, out);
}
