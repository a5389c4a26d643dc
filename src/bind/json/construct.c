/*
 * bind/json/construct.c: the constructors of SQL/JSON, its aggregates, and IS JSON (types/json/sql_json.h has their calls).
 */
#include "bind/json/json.h"

/* ---- what all expressions need ---- */

Status json_call(Binder *b, Oid function, const Expr *const *args, uint32_t n, const ValueType *result,
                 int32_t location, const Expr **out)
{
    const Expr *call = NULL;
    TRY(expr_function(&b->c.b, fn_by_oid(function), EXPR_FORM_SQL, args, n, result->oid,
                      type_by_oid(result->oid)->collation, location, &call));
    Expr *own = (Expr *)(uintptr_t)call; /* nobody else has seen it yet */
    own->type.typmod = result->typmod;
    *out = call;
    return type_is_composite_or_array(result) ? expr_of_composite(&b->c.b, call, result->domain, out) : ST_OK;
}

Status json_clauses(Binder *b, JsonClauses clauses, bool is_stable, const Expr **out)
{
    const ValueType int4 = value_type_of(OID_INT4);
    const int32_t bits = json_clauses_pack(clauses);
    TRY(expr_const(&b->c.b, &int4, &bits, -1, out));
    return is_stable ? json_call(b, PROC_JSON_STABLE, out, 1, &int4, -1, out) : ST_OK;
}

bool json_type_is_stable(Oid type)
{
    const Oid scalar = type_element(type) != 0 ? type_element(type) : type;
    const char category = type_category(scalar);
    return category == 'D' || category == 'T' || category == 'E' || category == 'R' || category == 'P' ||
           scalar == OID_MONEY || (type_is_unsigned_i32(scalar) && scalar != OID_OID);
}

static bool is_json(Oid type)
{
    return type == OID_JSON || type == OID_JSONB;
}

static Status check_encoding(Binder *b, const AstJsonFormat *format, Oid type, const char *use)
{
    if (format->encoding != AST_JSON_NO_ENCODING && type != OID_BYTEA) {
        return bind_error(b, format->node.location, use[0] == 'i' ? ST_DATATYPE_MISMATCH : ST_FEATURE_NOT_SUPPORTED,
                          "JSON ENCODING clause is only allowed for bytea %s type", use);
    }
    if (format->encoding > AST_JSON_UTF8) {
        const Status st = bind_error(b, format->node.location, ST_FEATURE_NOT_SUPPORTED, "unsupported JSON encoding");
        err_hint(b->cx->err, "Only UTF8 JSON encoding is supported.");
        return st;
    }
    return ST_OK;
}

Status json_text_constant(Binder *b, Str text, const Expr **out)
{
    const ValueType type = value_type_of(OID_TEXT);
    const StrView view = strview_make(text.p, (uint32_t)text.len);
    return expr_const(&b->c.b, &type, text.p != NULL ? &view : NULL, -1, out);
}

static Status decode(Binder *b, const Expr **io)
{
    const Expr *args[2] = {*io};
    const ValueType name = value_type_of(OID_NAME);
    const StrView utf8 = strview_make("UTF8", 4);
    TRY(expr_const(&b->c.b, &name, &utf8, -1, &args[1]));
    return bind_call(b, "convert_from", args, 2, (*io)->location, io);
}

Status json_input(Binder *b, Scope *s, const AstJsonInput *input, Oid wanted, const Expr **out)
{
    const bool is_formatted = input->format->kind != AST_JSON_NO_FORMAT;
    const ValueType to = value_type_of(wanted != 0 ? wanted : OID_JSON);
    TRY(bind_row_or_expr(b, s, input->expr, out));
    const Oid type = (*out)->type.oid;
    TRY(check_encoding(b, input->format, type, "input"));
    if (wanted == 0 && (!is_formatted || is_json(type))) {
        return coerce_known(&b->c, *out, out);
    }
    const bool is_text = type == OID_UNKNOWN || type == OID_BYTEA || type_category(type) == 'S';
    if (is_formatted && !is_text && !is_json(type)) {
        return bind_error(b, expr_leftmost(*out), ST_DATATYPE_MISMATCH,
                          "cannot use non-string types with explicit FORMAT JSON clause");
    }
    TRY(type == OID_BYTEA ? decode(b, out) : ST_OK);
    return coerce_cast(&b->c, *out, &to, expr_leftmost(*out), out);
}

Status json_check_output(Binder *b, const AstJsonFormat *format, const ValueType *type)
{
    if (format->kind != AST_JSON_NO_FORMAT && !is_json(type->oid) && type->oid != OID_BYTEA &&
        type_category(type->oid) != 'S') {
        return bind_error(b, format->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "cannot use JSON format with non-string output types");
    }
    return check_encoding(b, format, type->oid, "output");
}

Status json_output_type(Binder *b, const AstTypeName *name, ValueType *out)
{
    TRY(bind_type_name(b, name, out));
    const bool is_pseudo = type_by_oid(out->oid)->kind == 'p' && !type_is_composite_or_array(out);
    return name->setof || is_pseudo ? bind_error(b, name->node.location, ST_FEATURE_NOT_SUPPORTED,
                                                 "returning %s is not supported in SQL/JSON functions",
                                                 name->setof ? "SETOF types" : "pseudo-types")
                                    : ST_OK;
}

Status json_output(Binder *b, const AstJsonOutput *output, Oid otherwise, ValueType *out)
{
    if (output == NULL) {
        *out = value_type_of(otherwise);
        return ST_OK;
    }
    TRY(json_output_type(b, output->type, out));
    return json_check_output(b, output->returning->format, out);
}

/* ---- constructors ---- */

static bool takes_text(const ValueType *type)
{
    return type->oid == OID_BYTEA || type_category(type->oid) == 'S';
}

/* Makes json or jsonb the type that RETURNING names. */
static Status convert(Binder *b, const ValueType *to, int32_t location, const Expr **io)
{
    ValueType base = *to;
    base.domain = 0;
    if (takes_text(to)) {
        const Expr *args[2] = {*io};
        TRY(expr_const_null(&b->c.b, &base, &args[1]));
        TRY(json_call(b, PROC_JSON_SERIALIZE, args, 2, &base, location, io));
    }
    return (*io)->type.oid == to->oid && to->domain == 0 ? ST_OK : coerce_cast(&b->c, *io, to, location, io);
}

/* Without RETURNING, one jsonb among the values makes the result jsonb. */
static Status result_type(Binder *b, const AstJsonOutput *output, const ExprVec *values, ValueType *out)
{
    bool has_jsonb = false;
    for (uint32_t i = 0; i < values->n; i++) {
        has_jsonb |= values->v[i]->type.oid == OID_JSONB;
    }
    return json_output(b, output, has_jsonb ? OID_JSONB : OID_JSON, out);
}

static Status construct(Binder *b, Oid function, const ExprVec *values, JsonClauses clauses,
                        const AstJsonOutput *output, int32_t location, const Expr **out)
{
    const Expr *args[2];
    ValueType to;
    bool is_stable = false;
    for (uint32_t i = 0; i < values->n; i++) {
        const Expr *value = values->v[i];
        is_stable |= json_type_is_stable(value->type.oid) ||
                     (value->kind == EXPR_CALL && user_fn_casts_parts(user_fn(value->u.call->call.fn)));
    }
    TRY(bind_check_width(b, values->n));
    TRY(result_type(b, output, values, &to));
    TRY(expr_row(&b->c.b, values->v, NULL, values->n, location, &args[0]));
    TRY(json_clauses(b, clauses, is_stable, &args[1]));
    const ValueType made = value_type_of(to.oid == OID_JSONB ? OID_JSONB : OID_JSON);
    TRY(json_call(b, function, args, 2, &made, location, out));
    return convert(b, &to, location, out);
}

static Status add_value(Binder *b, Scope *s, const AstJsonInput *input, ExprVec *values)
{
    const Expr *value = NULL;
    TRY(json_input(b, s, input, 0, &value));
    TRY(json_cast_parts(b, &value));
    return PUSH(b, values, value);
}

static Status add_member(Binder *b, Scope *s, const AstJsonKeyValue *member, ExprVec *values)
{
    const Expr *key = NULL;
    TRY(bind_row_or_expr(b, s, member->key, &key));
    TRY(coerce_known(&b->c, key, &key));
    TRY(PUSH(b, values, key));
    return add_value(b, s, member->value, values);
}

static Status object(Binder *b, Scope *s, const AstJsonObject *x, const Expr **out)
{
    const JsonClauses clauses = {.absent_on_null = x->absent_on_null, .unique = x->unique};
    ExprVec values = {0};
    for (uint32_t i = 0; i < x->members.count; i++) {
        TRY(add_member(b, s, AST_CAST(x->members.items[i], JsonKeyValue, JSON_KEY_VALUE), &values));
    }
    return construct(b, PROC_JSON_OBJECT, &values, clauses, x->output, x->node.location, out);
}

static Status array(Binder *b, Scope *s, const AstJsonArray *x, const Expr **out)
{
    const JsonClauses clauses = {.absent_on_null = x->absent_on_null};
    ExprVec values = {0};
    for (uint32_t i = 0; i < x->elements.count; i++) {
        TRY(add_value(b, s, AST_CAST(x->elements.items[i], JsonInput, JSON_INPUT), &values));
    }
    return construct(b, PROC_JSON_ARRAY, &values, clauses, x->output, x->node.location, out);
}

/* ---- aggregates: they are json_agg_strict and its kin ---- */

static Status aggregate(Binder *b, Scope *s, const AstJsonAggregate *x, const ExprVec *values, JsonClauses clauses,
                        const Expr **out)
{
    const AstFuncCall call = {
        .node = {AST_FUNC_CALL, x->node.location}, .order_by = x->order_by, .filter = x->filter, .over = x->over};
    ValueType to;
    TRY(result_type(b, x->output, values, &to));
    const char *name = arena_printf(b->c.b.arena, "%s_%s%s%s", to.oid == OID_JSONB ? "jsonb" : "json",
                                    values->n == 2 ? "object_agg" : "agg", clauses.unique ? "_unique" : "",
                                    clauses.absent_on_null ? "_strict" : "");
    TRY(name != NULL ? bind_aggregate_call(b, s, &call, name, values->v, values->n, out) : ctx_nomem(b->cx, 0));
    /* The cast is what PostgreSQL 16 can read, too. */
    return to.oid == OID_TEXT ? coerce_cast(&b->c, *out, &to, x->node.location, out)
                              : convert(b, &to, x->node.location, out);
}

static Status object_aggregate(Binder *b, Scope *s, const AstJsonObjectAgg *x, const Expr **out)
{
    ExprVec values = {0};
    TRY(add_member(b, s, x->member, &values));
    return aggregate(b, s, x->aggregate, &values,
                     (JsonClauses){.absent_on_null = x->absent_on_null, .unique = x->unique}, out);
}

static Status array_aggregate(Binder *b, Scope *s, const AstJsonArrayAgg *x, const Expr **out)
{
    ExprVec values = {0};
    TRY(add_value(b, s, x->element, &values));
    return aggregate(b, s, x->aggregate, &values, (JsonClauses){.absent_on_null = x->absent_on_null}, out);
}

/* The syntax tree of (SELECT JSON_ARRAYAGG(q.a) FROM (query) q(a)). */
typedef struct ArrayQuery {
    Str names[2];
    AstColumnRef column;
    AstJsonInput element;
    AstJsonAggregate clauses;
    AstJsonArrayAgg call;
    AstResTarget target;
    AstAlias alias;
    AstRangeSubselect from;
    AstNode *targets[1], *items[1];
    AstSelectStmt select;
    AstSubLink link;
} ArrayQuery;

static Status array_of_query(Binder *b, Scope *s, const AstJsonArrayQuery *x, const Expr **out)
{
    static const char alias[] = "q";
    const int32_t at = x->node.location;
    const uint32_t first = b->owners.n;
    ArrayQuery *q = ARENA_NEW(b->c.b.arena, ArrayQuery);
    if (q == NULL) {
        return ctx_nomem(b->cx, sizeof *q);
    }
    *q = (ArrayQuery){
        .names = {{alias, 1}, STR_LIT("a")},
        .column = {.node = {AST_COLUMN_REF, at}, .names = {q->names, 2}},
        .element = {.node = {AST_JSON_INPUT, at}, .expr = &q->column.node, .format = x->format},
        .clauses = {.node = {AST_JSON_AGGREGATE, at}, .output = x->output},
        .call = {{AST_JSON_ARRAY_AGG, at}, &q->element, &q->clauses, .absent_on_null = true, .stored = true},
        .target = {.node = {AST_RES_TARGET, at}, .value = &q->call.node},
        .alias = {.node = {AST_ALIAS, at}, .name = {alias, 1}, .columns = {&q->names[1], 1}},
        .from = {.node = {AST_RANGE_SUBSELECT, at}, .query = x->query, .alias = &q->alias},
        .targets = {&q->target.node},
        .items = {&q->from.node},
        .select = {.node = {AST_SELECT_STMT, at}, .targets = {q->targets, 1}, .from = {q->items, 1}},
        .link = {.node = {AST_SUB_LINK, at}, .kind = AST_SUBLINK_EXPR, .query = &q->select.node}};
    TRY(bind_sublink(b, s, &q->link, out));
    for (uint32_t id = first; id < b->owners.n; id++) {
        const RangeItem *item = b->owners.v[id].item;
        if (item != NULL && item->name == alias && item->n_columns > 1) {
            return bind_error(b, at, ST_SYNTAX_ERROR, "subquery must return only one column");
        }
    }
    return ST_OK;
}

/* ---- single values ---- */

static Status parse(Binder *b, Scope *s, const AstJsonParse *x, const Expr **out)
{
    const ValueType json = value_type_of(OID_JSON);
    TRY(json_input(b, s, x->arg, OID_JSON, out));
    return x->unique ? json_call(b, PROC_JSON_UNIQUE, out, 1, &json, x->node.location, out) : ST_OK;
}

static Status scalar(Binder *b, Scope *s, const AstJsonScalar *x, const Expr **out)
{
    const ValueType json = value_type_of(OID_JSON);
    const Expr *args[2];
    TRY(bind_row_or_expr(b, s, x->arg, &args[0]));
    TRY(coerce_known(&b->c, args[0], &args[0]));
    TRY(json_clauses(b, (JsonClauses){0}, json_type_is_stable(args[0]->type.oid), &args[1]));
    TRY(json_cast_parts(b, &args[0]));
    return json_call(b, PROC_JSON_SCALAR, args, 2, &json, x->node.location, out);
}

static Status serialize(Binder *b, Scope *s, const AstJsonSerialize *x, const Expr **out)
{
    ValueType to;
    TRY(json_input(b, s, x->arg, OID_JSON, out));
    TRY(json_output(b, x->output, OID_TEXT, &to));
    if (!takes_text(&to)) {
        const Status st = bind_error(b, -1, ST_DATATYPE_MISMATCH, "cannot use type %s in RETURNING clause of %s",
                                     type_text(type_declared(&to)).s, "JSON_SERIALIZE()");
        err_hint(b->cx->err, "Try returning a string type or bytea.");
        return st;
    }
    return convert(b, &to, x->node.location, out);
}

static Status predicate(Binder *b, Scope *s, const AstJsonPredicate *x, const Expr **out)
{
    const ValueType boolean = value_type_of(OID_BOOL);
    const Expr *args[2];
    TRY(bind_expr(b, s, x->arg, &args[0]));
    TRY(coerce_known(&b->c, args[0], &args[0]));
    if (!is_json(args[0]->type.oid) && !takes_text(&args[0]->type)) {
        return bind_error(b, -1, ST_DATATYPE_MISMATCH, "cannot use type %s in IS JSON predicate",
                          type_text(type_declared(&args[0]->type)).s);
    }
    TRY(json_clauses(b, (JsonClauses){.item_type = x->item_type, .unique = x->unique}, false, &args[1]));
    return json_call(b, PROC_IS_JSON, args, 2, &boolean, x->node.location, out);
}

Status bind_json_expr(Binder *b, Scope *s, const AstNode *node, const Expr **out)
{
    const bool is_cast = node->tag == AST_JSON_PARSE && !((const AstJsonParse *)node)->unique;
    TRY(is_cast ? ST_OK : bind_require_format(b, "SQL/JSON"));
    switch (node->tag) {
    case AST_JSON_OBJECT: return object(b, s, (const AstJsonObject *)node, out);
    case AST_JSON_ARRAY: return array(b, s, (const AstJsonArray *)node, out);
    case AST_JSON_ARRAY_QUERY: return array_of_query(b, s, (const AstJsonArrayQuery *)node, out);
    case AST_JSON_OBJECT_AGG: return object_aggregate(b, s, (const AstJsonObjectAgg *)node, out);
    case AST_JSON_ARRAY_AGG: return array_aggregate(b, s, (const AstJsonArrayAgg *)node, out);
    case AST_JSON_PARSE: return parse(b, s, (const AstJsonParse *)node, out);
    case AST_JSON_SCALAR: return scalar(b, s, (const AstJsonScalar *)node, out);
    case AST_JSON_SERIALIZE: return serialize(b, s, (const AstJsonSerialize *)node, out);
    case AST_JSON_PREDICATE: return predicate(b, s, (const AstJsonPredicate *)node, out);
    case AST_JSON_FUNC: return bind_json_query(b, s, (const AstJsonFunc *)node, out);
    default: return bind_unsupported(b, node->location, ast_tag_name((AstTag)node->tag));
    }
}
