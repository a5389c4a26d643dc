/*
 * expr/deparse_json.c: the calls that types/json/sql_json.h describes, as the SQL/JSON that they stand for.
 */
#include "expr/deparse_json.h"

#include "base/try.h"
#include "parse/keywords.h"
#include "types/json/sql_json.h"

static Oid function_of(const Expr *e)
{
    return e->kind == EXPR_CALL && e->u.call->call.fn != NULL ? e->u.call->call.fn->oid : 0;
}

static const Expr *bare(const Expr *e)
{
    while (function_of(e) == PROC_JSON_STABLE || function_of(e) == PROC_JSON_CHECKED ||
           (e->kind == EXPR_CALL && e->op == EXPR_FORM_REP) || e->kind == EXPR_ONCE ||
           (e->kind == EXPR_COLLATE && e->op != 0)) {
        e = e->args[0];
    }
    return e;
}

static JsonClauses clauses_of(const Expr *e)
{
    return json_clauses_unpack(bare(e)->u.value->i32);
}

static Status put(const JsonPrinter *p, const char *before, const Expr *e)
{
    strbuf_puts(p->out, before);
    return p->expr(p->arg, e);
}

static Status put_returning(const JsonPrinter *p, bool is_first, const ValueType *type)
{
    strbuf_puts(p->out, is_first ? "RETURNING " : " RETURNING ");
    return p->type(p->arg, type);
}

static Status put_constructor(const JsonPrinter *p, const Expr *e, const ValueType *returning)
{
    const bool is_object = function_of(e) == PROC_JSON_OBJECT;
    const JsonClauses c = clauses_of(e->args[1]);
    const Expr *list = e->args[0];
    strbuf_puts(p->out, is_object ? "JSON_OBJECT(" : "JSON_ARRAY(");
    for (uint32_t i = 0; i < list->nargs; i++) {
        TRY(put(p, i == 0 ? "" : is_object && i % 2 == 1 ? " : " : ", ", list->args[i]));
    }
    if (list->nargs > 0 && c.absent_on_null == is_object) {
        strbuf_puts(p->out, is_object ? " ABSENT ON NULL" : " NULL ON NULL");
    }
    strbuf_puts(p->out, c.unique ? " WITH UNIQUE KEYS" : "");
    return put_returning(p, list->nargs == 0, returning);
}

static Status put_predicate(const JsonPrinter *p, const Expr *e)
{
    static const char *const types[] = {"", " OBJECT", " ARRAY", " SCALAR"};
    const JsonClauses c = clauses_of(e->args[1]);
    const bool is_simple = e->args[0]->kind == EXPR_COLUMN || e->args[0]->kind == EXPR_CONST ||
                           e->args[0]->kind == EXPR_DOMAIN_VALUE || !p->pretty;
    TRY(put(p, is_simple ? "(" : "((", e->args[0]));
    strbuf_printf(p->out, "%s IS JSON%s%s", is_simple ? "" : ")", types[c.item_type],
                  c.unique ? " WITH UNIQUE KEYS" : "");
    return ST_OK;
}

void deparse_json_path(Str path, StrBuf *out)
{
    strbuf_putc(out, '\'');
    for (size_t i = 0; i < path.len; i++) {
        strbuf_puts(out, path.p[i] == '\'' ? "'" : "");
        strbuf_putc(out, path.p[i]);
    }
    strbuf_putc(out, '\'');
}

Status deparse_json_passing(const JsonPrinter *p, const Expr *passing)
{
    for (uint32_t i = 0; i < passing->nargs; i += 2) {
        TRY(put(p, i == 0 ? " PASSING " : ", ", passing->args[i + 1]));
        strbuf_puts(p->out, " AS ");
        strbuf_put_ident(p->out, strview_str(&bare(passing->args[i])->u.value->str));
    }
    return ST_OK;
}

static Status put_behavior(const JsonPrinter *p, AstJsonBehaviorKind kind, const Expr *value, const char *on)
{
    static const char *const words[] = {" NULL",    " ERROR",       " EMPTY",        " TRUE",    " FALSE",
                                        " UNKNOWN", " EMPTY ARRAY", " EMPTY OBJECT", " DEFAULT "};
    ASSERT((size_t)kind < ARRAY_LEN(words));
    strbuf_puts(p->out, words[kind]);
    TRY(kind == AST_BEHAVIOR_DEFAULT ? put(p, "", value) : ST_OK);
    strbuf_puts(p->out, on);
    return ST_OK;
}

Status deparse_json_clauses(const JsonPrinter *p, const Expr *call)
{
    const Expr *e = bare(call->kind == EXPR_DOMAIN ? call->args[0] : call);
    const JsonClauses c = clauses_of(e->args[JSON_ARG_CLAUSES]);
    const AstJsonBehaviorKind usual = function_of(e) == PROC_JSON_EXISTS ? AST_BEHAVIOR_FALSE : AST_BEHAVIOR_NULL;
    if (function_of(e) == PROC_JSON_QUERY) {
        const char *with = c.wrapper == AST_WRAPPER_CONDITIONAL     ? "WITH CONDITIONAL"
                           : c.wrapper == AST_WRAPPER_UNCONDITIONAL ? "WITH UNCONDITIONAL"
                                                                    : "WITHOUT";
        strbuf_printf(p->out, " %s WRAPPER %s QUOTES", with, c.omit_quotes ? "OMIT" : "KEEP");
    }
    TRY(c.on_empty != AST_BEHAVIOR_NULL ? put_behavior(p, c.on_empty, e->args[JSON_ARG_ON_EMPTY], " ON EMPTY") : ST_OK);
    return c.on_error != usual ? put_behavior(p, c.on_error, e->args[JSON_ARG_ON_ERROR], " ON ERROR") : ST_OK;
}

static Status put_query(const JsonPrinter *p, const Expr *e)
{
    const Oid fn = function_of(e);
    const char *head = fn == PROC_JSON_EXISTS ? "JSON_EXISTS(" : fn == PROC_JSON_QUERY ? "JSON_QUERY(" : "JSON_VALUE(";
    const Expr *path = e->args[JSON_ARG_PATH];
    TRY(put(p, head, e->args[JSON_ARG_DOCUMENT]));
    strbuf_puts(p->out, ", ");
    if (expr_is_const(path) && !expr_is_null_const(path) && !p->hides_constants) {
        deparse_json_path(strview_str(&path->u.value->str), p->out);
    } else {
        TRY(put(p, "", path));
    }
    TRY(deparse_json_passing(p, e->args[JSON_ARG_PASSING]));
    TRY(fn != PROC_JSON_EXISTS ? put_returning(p, false, &e->args[JSON_ARG_MODEL]->type) : ST_OK);
    return deparse_json_clauses(p, e);
}

static bool is_constructor(const Expr *e)
{
    return (function_of(e) == PROC_JSON_OBJECT || function_of(e) == PROC_JSON_ARRAY) && e->args[0]->kind == EXPR_ROW;
}

/* In a plan, a list may have become a column. */
bool deparse_is_json(const Expr *e)
{
    const Oid fn = function_of(e);
    if (fn == PROC_JSON_OBJECT || fn == PROC_JSON_ARRAY) {
        return is_constructor(e);
    }
    if (fn == PROC_JSON_CHECKED) {
        return deparse_is_json(bare(e));
    }
    if (fn >= PROC_JSON_EXISTS && fn <= PROC_JSON_VALUE) {
        const Expr *passing = e->args[JSON_ARG_PASSING];
        return passing->kind == EXPR_ROW || expr_is_null_const(passing);
    }
    return fn >= PROC_JSON_SCALAR && fn <= PROC_IS_JSON;
}

bool deparse_json_has_domain(const Expr *e, Oid domain)
{
    e = bare(e);
    return (function_of(e) == PROC_JSON_QUERY || function_of(e) == PROC_JSON_VALUE) &&
           e->args[JSON_ARG_MODEL]->type.domain == domain;
}

/* All but the closing parenthesis. */
static Status put_open(const JsonPrinter *p, const Expr *e)
{
    switch (function_of(e)) {
    case PROC_JSON_OBJECT:
    case PROC_JSON_ARRAY: return put_constructor(p, e, &e->type);
    case PROC_JSON_SCALAR: return put(p, "JSON_SCALAR(", e->args[0]);
    case PROC_IS_JSON: return put_predicate(p, e);
    case PROC_JSON_UNIQUE:
        TRY(put(p, "JSON(", e->args[0]));
        strbuf_puts(p->out, " WITH UNIQUE KEYS");
        return ST_OK;
    case PROC_JSON_SERIALIZE:
        if (is_constructor(e->args[0])) {
            return put_constructor(p, e->args[0], &e->args[1]->type);
        }
        TRY(put(p, "JSON_SERIALIZE(", e->args[0]));
        return put_returning(p, false, &e->args[1]->type);
    default: return put_query(p, e);
    }
}

Status deparse_json(const JsonPrinter *p, const Expr *e)
{
    ASSERT(deparse_is_json(e));
    TRY(put_open(p, bare(e)));
    strbuf_putc(p->out, ')');
    return ST_OK;
}
