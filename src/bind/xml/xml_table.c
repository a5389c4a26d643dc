/*
 * bind/xml/xml_table.c: XMLTABLE. A function delivers each row as an array of texts, and a project converts these.
 */
#include "bind/json/json.h"
#include "bind/stored/query_text.h"
#include "bind/xml/xml.h"

typedef struct Table {
    Binder *b;
    Scope *s;
    ExprVec paths; /* for each column its path and whether it is of type xml */
    Targets columns;
} Table;

static Status typed(Table *t, AstNode *node, const ValueType *to, const Expr **out)
{
    const Expr *e = NULL;
    TRY(bind_expr(t->b, t->s, node, &e));
    TRY(table_check_input(t->b, e));
    const Status st = coerce_expr(&t->b->c, e, to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    if (st == ST_NOT_FOUND) {
        return bind_error(t->b, expr_leftmost(e), ST_DATATYPE_MISMATCH,
                          "argument of XMLTABLE must be type %s, not type %s", type_text(type_declared(to)).s,
                          type_text(type_declared(&e->type)).s);
    }
    return st == ST_OK ? note_part(t->b, node, *out) : st;
}

static Status add_text(Table *t, AstNode *node, ExprVec *list)
{
    const ValueType text = value_type_of(OID_TEXT);
    const Expr *e = NULL;
    TRY(typed(t, node, &text, &e));
    return PUSH(t->b, list, e);
}

static Status add_name(Table *t, Str name, ExprVec *list)
{
    const Expr *e = NULL;
    TRY(json_text_constant(t->b, name, &e));
    return PUSH(t->b, list, e);
}

static Status namespaces(Table *t, const AstList *list, const Expr **out)
{
    ExprVec pairs = {0};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstResTarget *space = AST_CAST(list->items[i], ResTarget, RES_TARGET);
        if (space->name.p == NULL) {
            return bind_error(t->b, space->node.location, ST_FEATURE_NOT_SUPPORTED,
                              "DEFAULT namespace is not supported");
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(space->name, ((const AstResTarget *)list->items[k])->name)) {
                return bind_error(t->b, space->node.location, ST_SYNTAX_ERROR, "namespace name \"%s\" is not unique",
                                  space->name.p);
            }
        }
        TRY(add_name(t, space->name, &pairs));
        TRY(add_text(t, space->value, &pairs));
    }
    return expr_row(&t->b->c.b, pairs.v, NULL, pairs.n, -1, out);
}

static const AstXmlTableColumn *column_at(const AstXmlTable *x, uint32_t i)
{
    return AST_CAST(x->columns.items[i], XmlTableColumn, XML_TABLE_COLUMN);
}

static Status check_column(Table *t, const AstXmlTable *x, uint32_t at)
{
    const AstXmlTableColumn *c = column_at(x, at);
    for (uint32_t i = 0; i < at; i++) {
        if (c->ordinality && column_at(x, i)->ordinality) {
            return bind_error(t->b, c->node.location, ST_SYNTAX_ERROR, "only one FOR ORDINALITY column is allowed");
        }
        if (str_eq(c->name, column_at(x, i)->name)) {
            return bind_error(t->b, c->node.location, ST_SYNTAX_ERROR, "column name \"%s\" is not unique", c->name.p);
        }
    }
    return c->ordinality || !c->type->setof ? ST_OK
                                            : bind_error(t->b, c->node.location, ST_INVALID_TABLE_DEFINITION,
                                                         "column \"%s\" cannot be declared SETOF", c->name.p);
}

static Status column_type(Table *t, const AstXmlTableColumn *c, ValueType *out)
{
    *out = value_type_of(OID_INT4);
    return c->ordinality ? ST_OK : bind_type_name(t->b, c->type, out);
}

/* The function reads a boolean as a number if the column is one. */
static Status add_path(Table *t, const AstXmlTableColumn *c)
{
    ValueType type;
    TRY(column_type(t, c, &type));
    TRY(c->path != NULL ? add_text(t, c->path, &t->paths) : add_name(t, c->name, &t->paths));
    const char *kind = c->ordinality ? "o" : type.oid == OID_XML ? "x" : type_category(type.oid) == 'N' ? "n" : "t";
    return add_name(t, str_from(kind), &t->paths);
}

static Status add_column(Table *t, const AstXmlTableColumn *c, const Expr *texts)
{
    Binder *b = t->b;
    const ValueType int4 = value_type_of(OID_INT4);
    const int32_t number = (int32_t)t->columns.n + 1;
    const Expr *text = NULL, *arms[3] = {0};
    Target column = {.name = c->name.p};
    ValueType type;
    TRY(column_type(t, c, &type));
    TRY(expr_const(&b->c.b, &int4, &number, -1, &text));
    TRY(expr_subscript(&b->c.b, texts, false, &text, 1, -1, &text));
    if (json_has_interval_fields(&type)) {
        TRY(bind_call(b, "to_jsonb", &text, 1, -1, &column.expr));
        TRY(json_read_interval(b, column.expr, &type, &column.expr));
    } else {
        TRY(bind_assigned(b, text, &type, &column.expr));
    }
    if (c->default_value != NULL) {
        TRY(expr_null_test(&b->c.b, text, false, &arms[0]));
        TRY(typed(t, c->default_value, &type, &arms[1]));
        arms[2] = column.expr;
        TRY(expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), -1, &column.expr));
    }
    if (c->not_null) {
        const ValueType boolean = value_type_of(OID_BOOL);
        TRY(expr_null_test(&b->c.b, column.expr, false, &arms[0]));
        TRY(json_text_constant(b, c->name, &arms[1]));
        TRY(json_call(b, PROC_XML_NOT_NULL, arms, 2, &boolean, c->node.location, &arms[0]));
        arms[1] = arms[2] = column.expr;
        TRY(expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), -1, &column.expr));
    }
    return PUSH(b, &t->columns, column);
}

Status bind_xml_table(Binder *b, Scope *s, const AstXmlTable *x, Rows *out)
{
    const ValueType text = value_type_of(OID_TEXT), xml = value_type_of(OID_XML), texts = value_type_of(OID_TEXT_ARRAY);
    Table t = {.b = b, .s = s};
    const Expr *args[4], *call = NULL, *row = NULL;
    Logical *rows = NULL;
    TRY(bind_require_format(b, "XMLTABLE"));
    TRY(bind_check_width(b, x->columns.count));
    TRY(typed(&t, x->path, &text, &args[1]));
    TRY(typed(&t, x->document, &xml, &args[0]));
    TRY(namespaces(&t, &x->namespaces, &args[2]));
    for (uint32_t i = 0; i < x->columns.count; i++) {
        TRY(check_column(&t, x, i));
        TRY(add_path(&t, column_at(x, i)));
    }
    TRY(expr_row(&b->c.b, t.paths.v, NULL, t.paths.n, -1, &args[3]));
    TRY(json_call(b, PROC_XML_ROWS, args, ARRAY_LEN(args), &texts, x->node.location, &call));
    TRY(table_join_call(b, call, &texts.oid, 1, LOGICAL_INNER, &rows, &row));
    for (uint32_t i = 0; i < x->columns.count; i++) {
        TRY(add_column(&t, column_at(x, i), row));
    }
    return table_project(b, rows, &t.columns, out);
}
