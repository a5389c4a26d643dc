/*
 * bind/json/keyword_call.c: calls of users' functions that the grammar has taken for SQL/JSON or MERGE_ACTION (see json.h).
 */
#include "bind/json/json.h"
#include "bind/routine/routine_int.h"

const char *bind_keyword_name(const AstNode *node)
{
    static const char *const queries[] = {"json_exists", "json_query", "json_value"};
    switch (node->tag) {
    case AST_JSON_OBJECT: return "json_object";
    case AST_JSON_ARRAY:
    case AST_JSON_ARRAY_QUERY: return "json_array";
    case AST_JSON_OBJECT_AGG: return "json_objectagg";
    case AST_JSON_ARRAY_AGG: return "json_arrayagg";
    case AST_JSON_PARSE: return "json";
    case AST_JSON_SCALAR: return "json_scalar";
    case AST_JSON_SERIALIZE: return "json_serialize";
    case AST_JSON_FUNC: return queries[((const AstJsonFunc *)node)->op];
    case AST_MERGE_ACTION: return "merge_action";
    default: return NULL;
    }
}

typedef struct Call {
    BIND_VEC(AstNode *) args;
    const AstJsonAggregate *aggregate;
    bool is_syntax; /* it has a clause, or stands in stored text, which names users' functions by OID */
} Call;

static Status add_input(Binder *b, Call *call, const AstJsonInput *input)
{
    call->is_syntax |= input->format->kind != AST_JSON_NO_FORMAT;
    return PUSH(b, &call->args, input->expr);
}

static Status read_array(Binder *b, const AstJsonArray *x, Call *call)
{
    call->is_syntax = x->stored || x->output != NULL || !x->absent_on_null;
    for (uint32_t i = 0; i < x->elements.count; i++) {
        TRY(add_input(b, call, AST_CAST(x->elements.items[i], JsonInput, JSON_INPUT)));
    }
    return ST_OK;
}

static Status read_query(Binder *b, const AstJsonFunc *x, Call *call)
{
    call->is_syntax = x->stored || x->passing.count > 0 || x->output != NULL || x->on_empty != NULL ||
                      x->on_error != NULL || x->wrapper != AST_WRAPPER_UNSPECIFIED ||
                      x->quotes != AST_QUOTES_UNSPECIFIED;
    TRY(add_input(b, call, x->document));
    return PUSH(b, &call->args, x->path);
}

static Status read_call(Binder *b, const AstNode *node, Call *call)
{
    const AstJsonObject *object = (const AstJsonObject *)node;
    const AstJsonArrayAgg *aggregate = (const AstJsonArrayAgg *)node;
    const AstJsonParse *parse = (const AstJsonParse *)node;
    const AstJsonSerialize *serialize = (const AstJsonSerialize *)node;
    switch (node->tag) {
    case AST_JSON_ARRAY: return read_array(b, (const AstJsonArray *)node, call);
    case AST_JSON_FUNC: return read_query(b, (const AstJsonFunc *)node, call);
    case AST_JSON_OBJECT:
        call->is_syntax = object->stored || object->members.count > 0 || object->output != NULL;
        return ST_OK;
    case AST_JSON_ARRAY_AGG:
        call->aggregate = aggregate->aggregate;
        call->is_syntax = aggregate->stored || !aggregate->absent_on_null || call->aggregate->output != NULL;
        return add_input(b, call, aggregate->element);
    case AST_JSON_PARSE: call->is_syntax = parse->stored || parse->unique; return add_input(b, call, parse->arg);
    case AST_JSON_SERIALIZE:
        call->is_syntax = serialize->stored || serialize->output != NULL;
        return add_input(b, call, serialize->arg);
    case AST_JSON_SCALAR:
        call->is_syntax = ((const AstJsonScalar *)node)->stored;
        return PUSH(b, &call->args, ((const AstJsonScalar *)node)->arg);
    case AST_MERGE_ACTION: call->is_syntax = ((const AstMergeAction *)node)->stored; return ST_OK;
    default: call->is_syntax = true; return ST_OK;
    }
}

static bool any_takes(const Visible *visible, uint32_t n_args)
{
    for (uint32_t i = 0; i < visible->n; i++) {
        const FnRow *fn = visible->rows[i].fn;
        if (n_args + fn->ndefaults >= fn->nargs && (n_args <= fn->nargs || fn->variadic != 0)) {
            return true;
        }
    }
    return false;
}

Status bind_keyword_as_call(Binder *b, const AstNode *node, AstFuncCall **out)
{
    Call call = {0};
    Visible visible = {0};
    const char *keyword = bind_keyword_name(node);
    *out = NULL;
    TRY(read_call(b, node, &call));
    if (call.is_syntax) {
        return ST_OK;
    }
    Str name = str_from(keyword);
    TRY(routine_visible_functions(b, &(AstNames){&name, 1}, false, &visible));
    if (!any_takes(&visible, call.args.n)) {
        return ST_OK;
    }
    AstFuncCall plain = {
        .node = {AST_FUNC_CALL, call.aggregate != NULL ? call.aggregate->node.location : node->location},
        .name = {arena_copy(b->c.b.arena, &name, sizeof name), 1},
        .args = {call.args.v, call.args.n}};
    if (call.aggregate != NULL) {
        plain.order_by = call.aggregate->order_by;
        plain.filter = call.aggregate->filter;
        plain.over = call.aggregate->over;
    }
    *out = arena_copy(b->c.b.arena, &plain, sizeof plain);
    return *out != NULL && plain.name.items != NULL ? ST_OK : ctx_nomem(b->cx, sizeof plain);
}
