/*
 * bind/stored/query_table.c: the text of JSON_TABLE and XMLTABLE. Their expressions are noted by note_part.
 */
#include "bind/stored/query_text_int.h"
#include "expr/deparse_json.h"

static const Expr *part(const Text *t, const void *node)
{
    const Expr *e = note_find(t->b->notes, node);
    ASSERT(e != NULL);
    return e;
}

static Status put_expr(void *arg, const Expr *e)
{
    return text_expr(arg, e, EXPR_IS_TARGET);
}

static Status put_type(void *arg, const ValueType *type)
{
    Text *t = arg;
    return expr_deparse_type(t->b->cx, type, t->form->hooks, t->out);
}

static JsonPrinter printer(Text *t)
{
    return (JsonPrinter){.arg = t, .expr = put_expr, .type = put_type, .out = t->out, .pretty = t->form->pretty};
}

/* ---- JSON_TABLE ---- */

static void put_path(Text *t, const AstJsonTablePath *path)
{
    deparse_json_path(strview_str(&part(t, path)->u.value->str), t->out);
    if (path->name.p != NULL) {
        strbuf_puts(t->out, " AS ");
        text_ident(t, path->name.p);
    }
}

static Status put_json_column(Text *t, const AstJsonTableColumn *c)
{
    const JsonPrinter p = printer(t);
    text_ident(t, c->name.p);
    if (c->kind == AST_JSON_COLUMN_ORDINALITY) {
        strbuf_puts(t->out, " FOR ORDINALITY");
        return ST_OK;
    }
    strbuf_putc(t->out, ' ');
    TRY(put_type(t, &part(t, c)->type));
    strbuf_puts(t->out, c->kind == AST_JSON_COLUMN_EXISTS      ? " EXISTS PATH "
                        : c->kind == AST_JSON_COLUMN_FORMATTED ? " FORMAT JSON PATH "
                                                               : " PATH ");
    deparse_json_path(strview_str(&part(t, &c->name)->u.value->str), t->out);
    return deparse_json_clauses(&p, part(t, c));
}

static Status put_json_columns(Text *t, const AstList *columns)
{
    TRY(bind_deeper(t->b));
    text_line(t, "COLUMNS (", 0, ITEM_STEP, 0);
    for (uint32_t i = 0; i < columns->count; i++) {
        const AstJsonTableColumn *c = AST_CAST(columns->items[i], JsonTableColumn, JSON_TABLE_COLUMN);
        strbuf_puts(t->out, i > 0 ? "," : "");
        text_line(t, c->kind == AST_JSON_COLUMN_NESTED ? "NESTED PATH " : "", 0, 0, 0);
        if (c->kind == AST_JSON_COLUMN_NESTED) {
            put_path(t, c->path);
        }
        TRY(c->kind == AST_JSON_COLUMN_NESTED ? put_json_columns(t, &c->columns) : put_json_column(t, c));
    }
    text_line(t, ")", -ITEM_STEP, 0, 0);
    return ST_OK;
}

Status text_json_table(Text *t, const AstJsonTable *x)
{
    const JsonPrinter p = printer(t);
    strbuf_puts(t->out, "JSON_TABLE(");
    text_line(t, "", ITEM_STEP, 0, 0);
    TRY(put_expr(t, part(t, x->document)));
    strbuf_puts(t->out, ", ");
    put_path(t, x->path);
    TRY(deparse_json_passing(&p, part(t, &x->passing)));
    TRY(put_json_columns(t, &x->columns));
    strbuf_puts(t->out, x->on_error != NULL && x->on_error->kind == AST_BEHAVIOR_ERROR ? " ERROR ON ERROR" : "");
    text_line(t, ")", -ITEM_STEP, 0, 0);
    return ST_OK;
}

/* ---- XMLTABLE ---- */

static Status put_enclosed(Text *t, const char *before, const AstNode *node)
{
    strbuf_printf(t->out, "%s(", before);
    TRY(put_expr(t, part(t, node)));
    strbuf_putc(t->out, ')');
    return ST_OK;
}

static Status put_xml_column(Text *t, const AstXmlTableColumn *c)
{
    ValueType type;
    text_ident(t, c->name.p);
    if (c->ordinality) {
        strbuf_puts(t->out, " FOR ORDINALITY");
        return ST_OK;
    }
    strbuf_putc(t->out, ' ');
    TRY(bind_type_name(t->b, c->type, &type));
    TRY(put_type(t, &type));
    TRY(c->default_value != NULL ? put_enclosed(t, " DEFAULT ", c->default_value) : ST_OK);
    TRY(c->path != NULL ? put_enclosed(t, " PATH ", c->path) : ST_OK);
    strbuf_puts(t->out, c->not_null ? " NOT NULL" : "");
    return ST_OK;
}

Status text_xml_table(Text *t, const AstXmlTable *x)
{
    strbuf_puts(t->out, "XMLTABLE(");
    for (uint32_t i = 0; i < x->namespaces.count; i++) {
        const AstResTarget *space = AST_CAST(x->namespaces.items[i], ResTarget, RES_TARGET);
        TRY(put_enclosed(t, i == 0 ? "XMLNAMESPACES (" : ", ", space->value));
        strbuf_puts(t->out, " AS ");
        text_ident(t, space->name.p);
    }
    TRY(put_enclosed(t, x->namespaces.count > 0 ? "), " : "", x->path));
    TRY(put_enclosed(t, " PASSING ", x->document));
    for (uint32_t i = 0; i < x->columns.count; i++) {
        strbuf_puts(t->out, i == 0 ? " COLUMNS " : ", ");
        TRY(put_xml_column(t, AST_CAST(x->columns.items[i], XmlTableColumn, XML_TABLE_COLUMN)));
    }
    strbuf_putc(t->out, ')');
    return ST_OK;
}
