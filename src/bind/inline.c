/*
 * bind/inline.c: functions written in SQL: their body takes the place of the call (inline_function).
 *
 * The body is an expression, or a query that becomes a scalar subquery. Arguments are columns of a FROM item of its own, by their
 * names, and $1, $2. Functions that have a kernel never come here.
 */
#include "bind/bind_int.h"

/* RETURN expression, or BEGIN ATOMIC query; END. */
static Status parse_body(Binder *b, Str body, AstNode **out)
{
    static const char begin[] = "BEGIN ATOMIC", end[] = "END", ret[] = "RETURN ";
    StrBuf sb;
    strbuf_init(&sb, b->cx->budget);
    if (body.len > sizeof ret && memcmp(body.p, ret, sizeof ret - 1) == 0) {
        strbuf_append(&sb, body.p + sizeof ret - 1, body.len - (sizeof ret - 1));
    } else if (body.len > sizeof begin + sizeof end && memcmp(body.p, begin, sizeof begin - 1) == 0) {
        size_t len = body.len - (sizeof end - 1);
        while (len > 0 && (body.p[len - 1] == '\n' || body.p[len - 1] == ' ' || body.p[len - 1] == ';')) {
            len--;
        }
        strbuf_putc(&sb, '(');
        strbuf_append(&sb, body.p + sizeof begin - 1, len - (sizeof begin - 1));
        strbuf_putc(&sb, ')');
    }
    Status st = sb.failed ? ctx_nomem(b->cx, sb.len) : parse_expr(NULL, b->cx, sb.p, sb.len, out);
    strbuf_done(&sb);
    return st;
}

static Status argument_scope(Binder *b, const BindSqlFunction *f, const Expr *const *args, uint32_t n, Scope **out)
{
    Scope *s = scope_new(b, NULL);
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + 1u);
    if (s == NULL || item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    for (uint32_t i = 0; i < n; i++) {
        columns[i] = (RangeColumn){.name = f->names != NULL ? f->names[i] : "", .expr = args[i]};
    }
    *item = (RangeItem){.name = f->name, .columns = columns, .n_columns = n};
    s->place = PLACE_SELECT;
    *out = s;
    ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    return PUSH(b, &s->names, e);
}

Status bind_inline(Binder *b, const BindSqlFunction *f, const Expr *const *args, uint32_t n, int32_t location,
                   const Expr **out)
{
    const InlinedArgs *outer = b->inlined;
    InlinedArgs inlined = {.v = args, .n = n, .outer = outer};
    AstNode *node = NULL;
    Scope *s = NULL;
    ValueType to;
    TRY(bind_deeper(b));
    TRY(argument_scope(b, f, args, n, &s));
    Oid reader = bind_stored_begin(b, READER_ANY);
    b->inlined = &inlined;
    Status st = parse_body(b, f->body, &node);
    st = st != ST_OK ? st : bind_expr(b, s, node, out);
    b->inlined = outer;
    TRY(bind_stored_end(b, reader, st, location));
    TRY(value_type(f->result, -1, b->cx->err, &to));
    return coerce_expr(&b->c, *out, &to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, location, out);
}

Status bind_schema_function(Binder *b, Str schema, Str name, CallArgs *call, const Expr **out, bool *out_found)
{
    const BindCatalog *c = b->env->catalog;
    BindSqlFunction f = {.body = {0}};
    *out_found = false;
    if (c->sql_function == NULL || !str_eq(schema, STR_LIT("information_schema"))) {
        return ST_OK;
    }
    TRY(c->sql_function(c->arg, b->cx, 0, schema, name, call->n, &f));
    if (f.body.p == NULL) {
        return ST_OK;
    }
    *out_found = true;
    for (uint32_t i = 0; i < call->n; i++) {
        const TypeRow *row = type_by_oid(f.args[i]);
        ValueType to;
        if (row == NULL) {
            continue; /* a row of a table, taken apart by the body */
        }
        TRY(value_type(f.args[i], -1, b->cx->err, &to));
        TRY(coerce_expr(&b->c, call->args[i], &to, COERCE_IMPLICIT, EXPR_FORM_CAST_IMPLICIT, call->args[i]->location,
                        &call->args[i]));
    }
    return bind_inline(b, &f, call->args, call->n, call->location, out);
}
