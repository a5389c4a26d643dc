/*
 * bind/range/sample.c: see sample.h. The whole table is read, whatever the method.
 */
#include "bind/range/sample.h"

#include "bind/stored/query_text.h"
#include "catalog/objects/routine.h"
#include "catalog/upgrade/features.h"
#include "types/extensions/extension.h"

typedef enum Method { NO_METHOD, BERNOULLI, SYSTEM, BY_COUNT, BY_TIME } Method;

/* The source of a handler names the function that makes the count of the method's LIMIT. */
static Method method_of_handler(Oid handler)
{
    return strcmp(fn_by_oid(handler)->src, "rustdb_sample_time") == 0 ? BY_TIME : BY_COUNT;
}

Status sample_method_handler(Binder *b, Str method, Oid *out_function, CatObject *out_schema)
{
    const FnRow *named = fn_by_oid(extension_function_named(method.p));
    const FnRow *handler = NULL;
    *out_function = named != NULL && named->rettype == OID_TSM_HANDLER ? named->oid : 0;
    *out_schema = (CatObject){0};
    if (b->c.view != NULL && *out_function != 0) {
        TRY(catalog_routine(b->cx, b->c.view, *out_function, &handler));
    }
    return handler != NULL ? catalog_object(b->cx, b->c.view, CAT_SCHEMA, user_fn(handler)->schema, out_schema) : ST_OK;
}

/* A stored query may name a schema that the extension has left. */
static Status read_method(Binder *b, const AstTableSample *sample, Method *out)
{
    const AstNames *method = &sample->method;
    const Str name = method->items[method->count - 1],
              schema = method->count > 1 ? method->items[method->count - 2] : (Str){0};
    Oid handler = 0;
    CatObject of_extension;
    TRY(sample_method_handler(b, name, &handler, &of_extension));
    const char *home = of_extension.oid != 0 ? of_extension.name : "pg_catalog";
    *out = str_eq(name, STR_LIT("system"))                            ? SYSTEM
           : str_eq(name, STR_LIT("bernoulli"))                       ? BERNOULLI
           : handler != 0 && (of_extension.oid != 0 || b->stored > 0) ? method_of_handler(handler)
                                                                      : NO_METHOD;
    if (*out == NO_METHOD || (b->stored == 0 && schema.p != NULL && !str_eq(schema, str_from(home)))) {
        return bind_error(b, sample->node.location, ST_UNDEFINED_OBJECT, "tablesample method %s does not exist",
                          name.p);
    }
    return sample->args.count == 1
               ? ST_OK
               : bind_error(b, sample->node.location, ST_INVALID_TABLESAMPLE_ARGUMENT,
                            "tablesample method %s requires 1 argument, not %u", name.p, sample->args.count);
}

static Status bind_number(Binder *b, Scope *s, AstNode *node, Oid type, const char *clause, const Expr **out)
{
    const ValueType to = value_type_of(type);
    const bool was_lateral = s->lateral_active;
    const Expr *given = NULL;
    s->lateral_active = true;
    TRY(bind_expr_at(b, s, node, PLACE_FROM_FUNCTION, &given));
    s->lateral_active = was_lateral;
    const Status st =
        (given->facts & EXPR_HAS_SET) != 0
            ? bind_error(b, node->location, ST_FEATURE_NOT_SUPPORTED, "argument of %s must not return a set", clause)
            : coerce_expr(&b->c, given, &to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    return st != ST_NOT_FOUND
               ? st
               : bind_error(b, node->location, ST_DATATYPE_MISMATCH, "argument of %s must be type %s, not type %s",
                            clause, type_text(type).s, type_text(given->type.oid).s);
}

/* A volatile argument becomes a subquery, which is computed once and not for each row. */
static Status bind_once(Binder *b, Scope *s, AstNode *node, Oid type, const char *clause, const Expr **out)
{
    AstStmtList *list = NULL;
    static const char text[] = "SELECT (SELECT pg_catalog.random())";
    TRY(node != NULL ? bind_number(b, s, node, type, clause, out) : ST_OK);
    if (b->notes != NULL || (*out != NULL && ((*out)->facts & EXPR_HAS_VOLATILE) == 0)) {
        return ST_OK;
    }
    TRY(parse_sql(&parse_stored, b->cx, text, sizeof text - 1, &list));
    const AstSelectStmt *outer = AST_CAST(list->items[0].stmt, SelectStmt, SELECT_STMT);
    AstSubLink *once = AST_CAST(AST_CAST(outer->targets.items[0], ResTarget, RES_TARGET)->value, SubLink, SUB_LINK);
    if (node != NULL) {
        AST_CAST(AST_CAST(once->query, SelectStmt, SELECT_STMT)->targets.items[0], ResTarget, RES_TARGET)->value = node;
    }
    return bind_number(b, s, &once->node, type, clause, out);
}

enum { TABLE, ADDRESS, BY_PAGE, SIZE, SEED, N_ARGS };

static Status take_lowest(Binder *b, const Expr *const args[N_ARGS], Logical **io_rows)
{
    const Expr *const row[] = {args[TABLE], args[ADDRESS], args[SEED]};
    LogicalSort *order = ARENA_NEW(b->c.b.arena, LogicalSort);
    if (order == NULL) {
        return ctx_nomem(b->cx, sizeof *order);
    }
    TRY(bind_call(b, "rustdb_sample_rank", row, ARRAY_LEN(row), -1, &order->key));
    TRY(bind_logical(b, LOGICAL_SORT, *io_rows, NULL, io_rows));
    (*io_rows)->u.sort.keys = order;
    (*io_rows)->u.sort.n = 1;
    TRY(bind_logical(b, LOGICAL_LIMIT, *io_rows, NULL, io_rows));
    return bind_call(b, "rustdb_sample_size", &args[SIZE], 1, -1, &(*io_rows)->u.limit.count);
}

Status bind_sample(Binder *b, Scope *s, const AstTableSample *sample, RangeItem *item, Logical **io_rows)
{
    const Expr *args[N_ARGS] = {0};
    const Expr *is_taken = NULL;
    Method method = NO_METHOD;
    bool found = false;
    if (item->rel == NULL || !cat_is_table(item->rel) || item->scan == NULL) {
        return bind_error(b, sample->relation->location, ST_FEATURE_NOT_SUPPORTED,
                          "TABLESAMPLE clause can only be applied to tables and materialized views");
    }
    TRY(read_method(b, sample, &method));
    if ((method == BY_COUNT || method == BY_TIME) && sample->repeatable != NULL) {
        return bind_error(b, sample->node.location, ST_FEATURE_NOT_SUPPORTED,
                          "tablesample method %s does not support REPEATABLE",
                          sample->method.items[sample->method.count - 1].p);
    }
    TRY(b->stored == 0 && b->c.view != NULL
            ? feature_require(b->c.view->catalog, FEATURE_TABLESAMPLE, "TABLESAMPLE", b->cx->err)
            : ST_OK);
    const Oid size_type = method == BY_COUNT ? OID_INT8 : method == BY_TIME ? OID_FLOAT8 : OID_FLOAT4;
    TRY(bind_once(b, s, sample->args.items[0], size_type, "TABLESAMPLE", &args[SIZE]));
    TRY(bind_once(b, s, sample->repeatable, OID_FLOAT8, "REPEATABLE", &args[SEED]));
    if (b->notes != NULL) {
        return note_sample(b, sample, args[SIZE], args[SEED]);
    }
    if (method == BY_TIME) {
        TRY(bind_logical(b, LOGICAL_LIMIT, *io_rows, NULL, io_rows));
        return bind_call(b, "rustdb_sample_time", &args[SIZE], 1, -1, &(*io_rows)->u.limit.count);
    }
    const uint32_t n_uses = b->uses.n;
    TRY(scope_system_column(b, s, item, "tableoid", -1, &args[TABLE], &found));
    TRY(scope_system_column(b, s, item, "ctid", -1, &args[ADDRESS], &found));
    b->uses.n = n_uses; /* The statement does not see these columns, so it needs no privilege on them. */
    if (method == BY_COUNT) {
        return take_lowest(b, args, io_rows);
    }
    TRY(expr_const_bool(&b->c.b, method == SYSTEM, &args[BY_PAGE]));
    TRY(bind_call(b, "rustdb_is_sampled", args, N_ARGS, sample->node.location, &is_taken));
    TRY(bind_logical(b, LOGICAL_FILTER, *io_rows, NULL, io_rows));
    (*io_rows)->u.filter.condition = is_taken;
    return ST_OK;
}
