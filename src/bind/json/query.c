/*
 * bind/json/query.c: JSON_EXISTS, JSON_QUERY and JSON_VALUE (types/json/sql_json.h has their calls).
 *
 * The value of a DEFAULT is an argument like the others, so it is computed whether it is needed or not. Therefore it
 * must not call a volatile routine of a user.
 */
#include "bind/json/json.h"
#include "types/jsonb/path.h"
#include "types/user_fn.h"

static const char *const NAMES[] = {"JSON_EXISTS", "JSON_QUERY", "JSON_VALUE"};

/* ---- PASSING and the path ---- */

Status json_passing(Binder *b, Scope *s, const AstList *list, const Expr **out, bool *io_stable)
{
    const ValueType record = value_type_of(OID_RECORD);
    ExprVec fields = {0};
    for (uint32_t i = 0; i < list->count; i++) {
        const AstJsonArgument *argument = AST_CAST(list->items[i], JsonArgument, JSON_ARGUMENT);
        const Expr *name = NULL, *value = NULL;
        TRY(json_text_constant(b, argument->name, &name));
        TRY(json_input(b, s, argument->value, 0, &value));
        TRY(PUSH(b, &fields, name));
        TRY(PUSH(b, &fields, value));
        *io_stable |= json_type_is_stable(value->type.oid);
    }
    TRY(bind_check_width(b, fields.n));
    return fields.n > 0 ? expr_row(&b->c.b, fields.v, NULL, fields.n, -1, out) : expr_const_null(&b->c.b, &record, out);
}

Status json_path(Binder *b, Scope *s, AstNode *node, const Expr **out, bool *io_stable)
{
    const ValueType type = value_type_of(OID_JSONPATH);
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    const Expr *given = NULL;
    bool has_times = true;
    TRY(bind_expr(b, s, node, &given));
    const Status st = coerce_expr(&b->c, given, &type, COERCE_EXPLICIT, EXPR_FORM_CAST_IMPLICIT, -1, out);
    if (st == ST_NOT_FOUND) {
        return bind_error(b, expr_leftmost(given), ST_DATATYPE_MISMATCH,
                          "JSON path expression must be of type jsonpath, not of type %s",
                          type_text(type_declared(&given->type)).s);
    }
    TRY(st);
    if (expr_is_const(*out) && !expr_is_null_const(*out)) {
        TRY(json_path_has_times(&fx, strview_str(&(*out)->u.value->str), &has_times));
    }
    *io_stable |= has_times;
    return ST_OK;
}

/* ---- ON EMPTY and ON ERROR ---- */

static bool is_allowed(AstJsonQueryOp op, AstJsonBehaviorKind kind)
{
    switch (kind) {
    case AST_BEHAVIOR_ERROR: return true;
    case AST_BEHAVIOR_NULL:
    case AST_BEHAVIOR_DEFAULT: return op != AST_JSON_EXISTS;
    case AST_BEHAVIOR_TRUE:
    case AST_BEHAVIOR_FALSE:
    case AST_BEHAVIOR_UNKNOWN: return op == AST_JSON_EXISTS;
    default: return op == AST_JSON_QUERY;
    }
}

static Status refuse_behavior(Binder *b, const JsonQuery *q, const AstJsonBehavior *behavior, const char *on)
{
    static const char *const allowed[] = {"ERROR, TRUE, FALSE, or UNKNOWN",
                                          "ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression",
                                          "ERROR, NULL, or DEFAULT expression"};
    const Status st = q->column.p != NULL
                          ? bind_error(b, behavior->node.location, ST_SYNTAX_ERROR,
                                       "invalid %s behavior for column \"%s\"", on, q->column.p)
                          : bind_error(b, behavior->node.location, ST_SYNTAX_ERROR, "invalid %s behavior", on);
    err_detail(b->cx->err, "Only %s is allowed in %s for %s().", allowed[q->op], on, NAMES[q->op]);
    return st;
}

static ExprVisit find_volatile_routine(void *arg, const Expr *e)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    *(bool *)arg |= fn != NULL && fn->volatility == 'v' && user_fn(fn) != NULL && user_fn_has_body(user_fn(fn));
    return EXPR_DESCEND;
}

static Status check_default(Binder *b, const Expr *e)
{
    const int32_t at = expr_leftmost(e);
    bool has_effects = false;
    if (e->facts & (EXPR_HAS_AGGREGATE | EXPR_HAS_WINDOW | EXPR_HAS_SUBLINK)) {
        return bind_error(b, at, ST_DATATYPE_MISMATCH,
                          "can only specify a constant, non-aggregate function, or operator expression for DEFAULT");
    }
    if (e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_SET)) {
        return bind_error(b, at, ST_DATATYPE_MISMATCH, "DEFAULT expression must not %s",
                          e->facts & EXPR_HAS_COLUMN ? "contain column references" : "return a set");
    }
    TRY(expr_walk(e, find_volatile_routine, &has_effects, b->cx->err));
    return has_effects ? bind_unsupported(b, at, "a volatile routine in DEFAULT ON EMPTY or ON ERROR") : ST_OK;
}

/* `type` has no domain. */
static Status behavior_value(Binder *b, Scope *s, const AstJsonBehavior *behavior, const ValueType *type,
                             const Expr **out)
{
    const Expr *given = NULL;
    if (behavior == NULL || behavior->kind != AST_BEHAVIOR_DEFAULT) {
        return expr_const_null(&b->c.b, type, out);
    }
    TRY(bind_expr(b, s, behavior->expr, &given));
    TRY(b->inlined == NULL ? check_default(b, given) : ST_OK); /* there, a parameter may have become a column */
    const CoerceContext context = type_category(type->oid) == 'S' ? COERCE_ASSIGNMENT : COERCE_EXPLICIT;
    const Status st = coerce_expr(&b->c, given, type, context, EXPR_FORM_CAST_IMPLICIT, -1, out);
    return st != ST_NOT_FOUND ? st
                              : bind_error(b, expr_leftmost(given), ST_CANNOT_COERCE,
                                           "cannot cast behavior expression of type %s to %s",
                                           type_text(type_declared(&given->type)).s, type_text(type_declared(type)).s);
}

static Status read_clauses(Binder *b, const JsonQuery *q, JsonClauses *out)
{
    const bool wraps = q->wrapper == AST_WRAPPER_CONDITIONAL || q->wrapper == AST_WRAPPER_UNCONDITIONAL;
    if (wraps && q->quotes == AST_QUOTES_OMIT) {
        return bind_error(b, q->location, ST_SYNTAX_ERROR,
                          "SQL/JSON QUOTES behavior must not be specified when WITH WRAPPER is used");
    }
    *out = (JsonClauses){.wrapper = wraps ? q->wrapper : AST_WRAPPER_NONE,
                         .omit_quotes = q->quotes == AST_QUOTES_OMIT,
                         .on_empty = q->on_empty != NULL ? q->on_empty->kind : AST_BEHAVIOR_NULL,
                         .on_error = q->on_error != NULL        ? q->on_error->kind
                                     : q->op == AST_JSON_EXISTS ? AST_BEHAVIOR_FALSE
                                                                : AST_BEHAVIOR_NULL};
    if (q->on_empty != NULL && !is_allowed(q->op, out->on_empty)) {
        return refuse_behavior(b, q, q->on_empty, "ON EMPTY");
    }
    return q->on_error == NULL || is_allowed(q->op, out->on_error) ? ST_OK
                                                                   : refuse_behavior(b, q, q->on_error, "ON ERROR");
}

/* ---- domains ---- */

static Status put_value(void *arg, const Expr *e, uint32_t depth, const Expr **out)
{
    (void)depth;
    *out = e->kind == EXPR_DOMAIN_VALUE ? arg : (e->facts & EXPR_HAS_DOMAIN_VALUE) == 0 ? e : NULL;
    return ST_OK;
}

/* A value that the checks of the domain refuse is an error for ON ERROR. What that gives is checked in earnest. */
static Status into_domain(Binder *b, const JsonQuery *q, const ValueType *base, const Expr *otherwise, const Expr **io)
{
    const Expr *checked = NULL, *args[3] = {*io, NULL, otherwise};
    ExprVec conditions = {0};
    ColumnId id = 0;
    TRY(bind_domain(b, *io, &q->type, EXPR_FORM_CAST_IMPLICIT, q->location, &checked));
    const bool is_soft =
        q->on_error == NULL || q->on_error->kind == AST_BEHAVIOR_NULL || q->on_error->kind == AST_BEHAVIOR_DEFAULT;
    if (!is_soft || checked->kind != EXPR_DOMAIN || checked->nargs == 1 || checked->u.domain->of_elements ||
        checked->u.domain->of_fields) {
        *io = checked;
        return ST_OK;
    }
    if ((*io)->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK)) {
        TRY(bind_new_column(b, NULL, NULL, "?column?", &id));
        TRY(expr_once(&b->c.b, *io, id, &args[0]));
    }
    for (uint32_t i = 1; i < checked->nargs; i++) {
        const Expr *condition = checked->args[i];
        TRY(bind_replace(b, put_value, (void *)(uintptr_t)args[0], &condition));
        TRY(PUSH(b, &conditions, condition));
    }
    TRY(expr_and(&b->c.b, conditions.v, conditions.n, &args[1]));
    TRY(json_call(b, PROC_JSON_CHECKED, args, ARRAY_LEN(args), base, q->location, io));
    return bind_domain(b, *io, &q->type, EXPR_FORM_CAST_IMPLICIT, q->location, io);
}

/* ---- the call ---- */

Status json_query(Binder *b, Scope *s, const JsonQuery *q, const Expr **out)
{
    const Expr *args[JSON_ARGS] = {q->document, q->path, q->passing};
    ValueType base = q->type;
    JsonClauses clauses = {0};
    base.domain = type_is_composite_or_array(&base) ? base.domain : 0;
    TRY(read_clauses(b, q, &clauses));
    TRY(json_clauses(b, clauses, q->is_stable || json_type_is_stable(base.oid), &args[JSON_ARG_CLAUSES]));
    TRY(expr_const_null(&b->c.b, &q->type, &args[JSON_ARG_MODEL]));
    TRY(behavior_value(b, s, q->on_empty, &base, &args[JSON_ARG_ON_EMPTY]));
    TRY(behavior_value(b, s, q->on_error, &base, &args[JSON_ARG_ON_ERROR]));
    TRY(json_text_constant(b, q->column, &args[JSON_ARG_COLUMN]));
    TRY(json_call(b, PROC_JSON_EXISTS + (Oid)q->op, args, JSON_ARGS, &base, q->location, out));
    return q->type.domain != 0 ? into_domain(b, q, &base, args[JSON_ARG_ON_ERROR], out) : ST_OK;
}

bool json_has_interval_fields(const ValueType *type)
{
    return type->typmod != -1 && (type->oid == OID_INTERVAL || type_element(type->oid) == OID_INTERVAL);
}

Status json_read_interval(Binder *b, const Expr *value, const ValueType *type, const Expr **out)
{
    static const AstJsonBehavior fail = {.kind = AST_BEHAVIOR_ERROR};
    /* A string is read as a literal, and anything else part by part. */
    static const char *const paths[] = {"strict $ ? (@.type() == \"string\")", "$"};
    const ValueType path = value_type_of(OID_JSONPATH);
    const Expr *ways[ARRAY_LEN(paths)];
    JsonQuery q = {
        .op = AST_JSON_QUERY, .document = value, .type = *type, .on_error = &fail, .is_stable = true, .location = -1};
    q.type.domain = 0;
    TRY(json_passing(b, NULL, &(AstList){0}, &q.passing, &q.is_stable));
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        q.quotes = i == 0 ? AST_QUOTES_OMIT : AST_QUOTES_KEEP;
        TRY(json_text_constant(b, str_from(paths[i]), &q.path));
        TRY(expr_cast(&b->c.b, q.path, &path, EXPR_FORM_CAST_IMPLICIT, true, -1, &q.path));
        TRY(json_query(b, NULL, &q, &ways[i]));
    }
    TRY(expr_coalesce(&b->c.b, ways, ARRAY_LEN(ways), -1, out));
    return type->domain != 0 ? bind_domain(b, *out, type, EXPR_FORM_CAST_IMPLICIT, -1, out) : ST_OK;
}

Status bind_json_query(Binder *b, Scope *s, const AstJsonFunc *x, const Expr **out)
{
    static const Oid results[] = {OID_BOOL, OID_JSONB, OID_TEXT};
    JsonQuery q = {.op = x->op,
                   .wrapper = x->wrapper,
                   .quotes = x->quotes,
                   .on_empty = x->on_empty,
                   .on_error = x->on_error,
                   .location = x->node.location};
    if (x->op == AST_JSON_VALUE && x->output != NULL && x->output->returning->format->kind != AST_JSON_NO_FORMAT) {
        return bind_error(b, x->output->returning->format->node.location, ST_SYNTAX_ERROR,
                          "cannot specify FORMAT JSON in RETURNING clause of JSON_VALUE()");
    }
    TRY(json_input(b, s, x->document, OID_JSONB, &q.document));
    TRY(json_path(b, s, x->path, &q.path, &q.is_stable));
    TRY(json_passing(b, s, &x->passing, &q.passing, &q.is_stable));
    TRY(json_output(b, x->output, results[x->op], &q.type));
    return json_query(b, s, &q, out);
}
