/*
 * parse/deparse_json.c: the deparser's part for SQL/JSON. A clause is written only where it says something, so that a call
 * without clauses stays one.
 */
#include "parse/deparse_int.h"

static void put_format(Printer *p, const AstJsonFormat *format)
{
    static const char *const encodings[] = {"", " ENCODING UTF8", " ENCODING UTF16", " ENCODING UTF32"};
    if (format != NULL && format->kind == AST_JSON_FORMAT_JSON) {
        put(p, " FORMAT JSON");
        put(p, encodings[format->encoding]);
    }
}

static void put_input(Printer *p, const AstNode *node)
{
    const AstJsonInput *input = AST_CAST(node, JsonInput, JSON_INPUT);
    put_operand(p, input->expr);
    put_format(p, input->format);
}

static void put_output(Printer *p, const AstJsonOutput *output)
{
    if (output != NULL) {
        put(p, " RETURNING ");
        put_type(p, output->type);
        put_format(p, output->returning->format);
    }
}

static void put_member(Printer *p, const AstNode *node)
{
    const AstJsonKeyValue *member = AST_CAST(node, JsonKeyValue, JSON_KEY_VALUE);
    put_operand(p, member->key);
    put(p, " : ");
    put_input(p, &member->value->node);
}

static void put_unique(Printer *p, bool unique)
{
    put(p, unique ? " WITH UNIQUE KEYS" : "");
}

static void put_object(Printer *p, const AstJsonObject *x)
{
    put(p, "JSON_OBJECT(");
    put_list(p, &x->members, ", ", put_member);
    put(p, x->absent_on_null ? " ABSENT ON NULL" : "");
    put_unique(p, x->unique);
    put_output(p, x->output);
    put(p, ")");
}

static void put_array(Printer *p, const AstJsonArray *x)
{
    put(p, "JSON_ARRAY(");
    put_list(p, &x->elements, ", ", put_input);
    put(p, x->absent_on_null ? "" : " NULL ON NULL");
    put_output(p, x->output);
    put(p, ")");
}

static void put_array_query(Printer *p, const AstJsonArrayQuery *x)
{
    put(p, "JSON_ARRAY(");
    put_query(p, x->query);
    put_format(p, x->format);
    put_output(p, x->output);
    put(p, ")");
}

static void put_aggregate_end(Printer *p, const AstJsonAggregate *x)
{
    put_output(p, x->output);
    put(p, ")");
    put_filter_and_window(p, x->filter, x->over);
}

static void put_object_agg(Printer *p, const AstJsonObjectAgg *x)
{
    put(p, "JSON_OBJECTAGG(");
    put_member(p, &x->member->node);
    put(p, x->absent_on_null ? " ABSENT ON NULL" : "");
    put_unique(p, x->unique);
    put_aggregate_end(p, x->aggregate);
}

static void put_array_agg(Printer *p, const AstJsonArrayAgg *x)
{
    put(p, "JSON_ARRAYAGG(");
    put_input(p, &x->element->node);
    put_order_by(p, " ", &x->aggregate->order_by);
    put(p, x->absent_on_null ? "" : " NULL ON NULL");
    put_aggregate_end(p, x->aggregate);
}

static void put_predicate(Printer *p, const AstJsonPredicate *x)
{
    static const char *const types[] = {" IS JSON", " IS JSON OBJECT", " IS JSON ARRAY", " IS JSON SCALAR"};
    put_operand(p, x->arg);
    put(p, types[x->item_type]);
    put_unique(p, x->unique);
}

static void put_argument(Printer *p, const AstNode *node)
{
    const AstJsonArgument *argument = AST_CAST(node, JsonArgument, JSON_ARGUMENT);
    put_input(p, &argument->value->node);
    put(p, " AS ");
    put_ident(p, argument->name);
}

static void put_passing(Printer *p, const AstList *passing)
{
    put(p, passing->count > 0 ? " PASSING " : "");
    put_list(p, passing, ", ", put_argument);
}

static void put_behavior(Printer *p, const AstJsonBehavior *behavior, const char *when)
{
    static const char *const words[] = {" NULL",    " ERROR",       " EMPTY",        " TRUE",    " FALSE",
                                        " UNKNOWN", " EMPTY ARRAY", " EMPTY OBJECT", " DEFAULT "};
    if (behavior != NULL) {
        put(p, words[behavior->kind]);
        put_expr(p, behavior->expr);
        put(p, when);
    }
}

static void put_wrapper_and_quotes(Printer *p, AstJsonWrapper wrapper, AstJsonQuotes quotes)
{
    static const char *const wrappers[] = {"", " WITHOUT WRAPPER", " WITH CONDITIONAL WRAPPER",
                                           " WITH UNCONDITIONAL WRAPPER"};
    put(p, wrappers[wrapper]);
    put(p, quotes == AST_QUOTES_KEEP ? " KEEP QUOTES" : quotes == AST_QUOTES_OMIT ? " OMIT QUOTES" : "");
}

static void put_func(Printer *p, const AstJsonFunc *x)
{
    put(p, x->op == AST_JSON_EXISTS ? "JSON_EXISTS(" : x->op == AST_JSON_QUERY ? "JSON_QUERY(" : "JSON_VALUE(");
    put_input(p, &x->document->node);
    put(p, ", ");
    put_operand(p, x->path);
    put_passing(p, &x->passing);
    put_output(p, x->output);
    put_wrapper_and_quotes(p, x->wrapper, x->quotes);
    put_behavior(p, x->on_empty, " ON EMPTY");
    put_behavior(p, x->on_error, " ON ERROR");
    put(p, ")");
}

static void put_conversion(Printer *p, const char *name, const AstJsonInput *arg, bool unique,
                           const AstJsonOutput *output)
{
    put(p, name);
    put_input(p, &arg->node);
    put_unique(p, unique);
    put_output(p, output);
    put(p, ")");
}

void put_json_expr(Printer *p, const AstNode *node)
{
    const AstJsonParse *parse = (const AstJsonParse *)node;
    const AstJsonSerialize *serialize = (const AstJsonSerialize *)node;
    switch (node->tag) {
    case AST_JSON_OBJECT: put_object(p, (const AstJsonObject *)node); break;
    case AST_JSON_ARRAY: put_array(p, (const AstJsonArray *)node); break;
    case AST_JSON_ARRAY_QUERY: put_array_query(p, (const AstJsonArrayQuery *)node); break;
    case AST_JSON_OBJECT_AGG: put_object_agg(p, (const AstJsonObjectAgg *)node); break;
    case AST_JSON_ARRAY_AGG: put_array_agg(p, (const AstJsonArrayAgg *)node); break;
    case AST_JSON_PREDICATE: put_predicate(p, (const AstJsonPredicate *)node); break;
    case AST_JSON_FUNC: put_func(p, (const AstJsonFunc *)node); break;
    case AST_JSON_PARSE: put_conversion(p, "JSON(", parse->arg, parse->unique, NULL); break;
    case AST_JSON_SERIALIZE: put_conversion(p, "JSON_SERIALIZE(", serialize->arg, false, serialize->output); break;
    case AST_JSON_SCALAR:
        put(p, "JSON_SCALAR(");
        put_expr(p, ((const AstJsonScalar *)node)->arg);
        put(p, ")");
        break;
    default: put_unsupported(p, node);
    }
}

/* JSON_TABLE. */

static void put_table_path(Printer *p, const char *before, const AstJsonTablePath *path)
{
    if (path != NULL) {
        put(p, before);
        put_string(p, path->string->text);
        if (path->name.p != NULL) {
            put(p, " AS ");
            put_ident(p, path->name);
        }
    }
}

static void put_table_columns(Printer *p, const AstList *columns);

static void put_table_column(Printer *p, const AstNode *node)
{
    const AstJsonTableColumn *c = AST_CAST(node, JsonTableColumn, JSON_TABLE_COLUMN);
    if (c->kind == AST_JSON_COLUMN_NESTED) {
        put_table_path(p, "NESTED PATH ", c->path);
        put_table_columns(p, &c->columns);
        return;
    }
    put_ident(p, c->name);
    if (c->kind == AST_JSON_COLUMN_ORDINALITY) {
        put(p, " FOR ORDINALITY");
        return;
    }
    put(p, " ");
    put_type(p, c->type);
    put_format(p, c->format);
    put(p, c->kind == AST_JSON_COLUMN_EXISTS ? " EXISTS" : "");
    put_table_path(p, " PATH ", c->path);
    if (c->kind != AST_JSON_COLUMN_EXISTS) {
        put_wrapper_and_quotes(p, c->wrapper, c->quotes);
    }
    put_behavior(p, c->on_empty, " ON EMPTY");
    put_behavior(p, c->on_error, " ON ERROR");
}

static void put_table_columns(Printer *p, const AstList *columns)
{
    if (put_may_descend(p)) {
        put(p, " COLUMNS (");
        put_list(p, columns, ", ", put_table_column);
        put(p, ")");
    }
}

void put_json_table(Printer *p, const AstJsonTable *table)
{
    put(p, table->lateral ? "LATERAL JSON_TABLE(" : "JSON_TABLE(");
    put_input(p, &table->document->node);
    put_table_path(p, ", ", table->path);
    put_passing(p, &table->passing);
    put_table_columns(p, &table->columns);
    put_behavior(p, table->on_error, " ON ERROR");
    put(p, ")");
}
