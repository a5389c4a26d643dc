/*
 * bind/routine/result.c: from the last statement of a function in SQL to its result (check_sql_fn_retval).
 */
#include "bind/routine/routine_int.h"
#include "catalog/objects/record_domain.h"

static Status mismatch(Binder *b, const BindReturn *r)
{
    return bind_error(b, -1, ST_INVALID_FUNCTION_DEFINITION, "return type mismatch in function declared to return %s",
                      type_text(type_declared(&r->type)).s);
}

static Status mismatch_because(Binder *b, const BindReturn *r, const char *detail)
{
    const Status st = mismatch(b, r);
    err_detail(b->cx->err, "%s", detail);
    return st;
}

/* ST_NOT_FOUND, without an error, if no assignment converts it. */
static Status assign(Binder *b, const ValueType *to, const Expr **io)
{
    const Expr *e = NULL;
    TRY(coerce_expr(&b->c, *io, to, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, -1, &e));
    return expr_rep(&b->c.b, e, to, io);
}

static Status scalar(Binder *b, const BindReturn *r, const Expr **io_values, uint32_t n)
{
    if (n != 1) {
        return mismatch_because(b, r, "Final statement must return exactly one column.");
    }
    Status st = assign(b, &r->type, &io_values[0]);
    if (st == ST_NOT_FOUND) {
        st = mismatch(b, r);
        err_detail(b->cx->err, "Actual return type is %s.", type_text(type_declared(&io_values[0]->type)).s);
    }
    return st;
}

static Status columns(Binder *b, const BindReturn *r, const Expr **io_values, uint32_t n)
{
    for (uint32_t i = 0; i < n && i < r->columns.n; i++) {
        Status st = assign(b, &r->columns.types[i], &io_values[i]);
        if (st == ST_NOT_FOUND) {
            st = mismatch(b, r);
            err_detail(b->cx->err, "Final statement returns %s instead of %s at column %u.",
                       type_text(type_declared(&io_values[i]->type)).s,
                       type_text(type_declared(&r->columns.types[i])).s, i + 1);
        }
        TRY(st);
    }
    return n == r->columns.n ? ST_OK
                             : mismatch_because(b, r,
                                                n > r->columns.n ? "Final statement returns too many columns."
                                                                 : "Final statement returns too few columns.");
}

/* A single column that is a record is the whole result, unless the result's only column wants it. */
static Status whole_record(Binder *b, const BindReturn *r, const Expr **io_value, bool *out_whole)
{
    const Expr *e = *io_value;
    *out_whole = e->type.oid == OID_RECORD && !r->is_procedure &&
                 (r->type.domain == 0 || e->type.domain == 0 || e->type.domain == r->type.domain);
    if (!*out_whole || e->type.domain == r->type.domain || r->columns.n == 0) {
        return ST_OK;
    }
    if (e->kind == EXPR_ROW && r->type.domain != 0) {
        return assign(b, &r->type, io_value);
    }
    /* Only its value knows its fields, and reading them checks their types. */
    const Expr *args[3] = {NULL, e};
    TRY(routine_open_columns(b, &r->columns, &args[1]));
    TRY(r->type.domain != 0 ? expr_composite(&b->c.b, &r->type, args[1]->args, r->columns.n, -1, &args[1]) : ST_OK);
    TRY(expr_null_test(&b->c.b, e, true, &args[0]));
    TRY(expr_const_null(&b->c.b, &r->type, &args[2]));
    return expr_case(&b->c.b, false, args, ARRAY_LEN(args), -1, io_value);
}

/* A domain over the composite type `base` is one value. A record without a type becomes one of `base` first. */
static Status record_of_domain(Binder *b, const BindReturn *r, Oid base, const Expr **io_values, uint32_t n)
{
    BindReturn plain = *r;
    bool whole = false;
    plain.type.domain = base;
    if (n == 1 && io_values[0]->type.domain == 0) {
        TRY(whole_record(b, &plain, &io_values[0], &whole));
    }
    return scalar(b, r, io_values, n);
}

Status routine_result_values(Binder *b, const BindReturn *r, const Expr **io_values, uint32_t n, bool *out_whole)
{
    Oid base = 0;
    *out_whole = r->type.oid != OID_RECORD;
    if (*out_whole) {
        return scalar(b, r, io_values, n);
    }
    TRY(catalog_below_domains(b->cx, b->c.view, r->type.domain, &base));
    if (base != r->type.domain) {
        *out_whole = true;
        return record_of_domain(b, r, base, io_values, n);
    }
    TRY(n == 1 ? whole_record(b, r, &io_values[0], out_whole) : ST_OK);
    return *out_whole || (r->columns.n == 0 && r->type.domain == 0) ? ST_OK : columns(b, r, io_values, n);
}

static Status result_with_names(Binder *b, const BindReturn *r, const Expr **values, const char *const *names,
                                uint32_t n, const Expr **out)
{
    bool whole = false;
    TRY(routine_result_values(b, r, values, n, &whole));
    if (whole) {
        *out = values[0];
        return ST_OK;
    }
    return r->type.domain != 0 ? bind_composite_of(b, &r->type, values, r->columns.names, n, -1, out)
                               : bind_record(b, values, r->columns.n > 0 ? r->columns.names : names, n, -1, out);
}

Status routine_result(Binder *b, const BindReturn *result, const Expr **values, uint32_t n, const Expr **out)
{
    return result_with_names(b, result, values, NULL, n, out);
}

Status routine_result_of(Binder *b, const UserFn *u, BindReturn *out)
{
    CatComposite type;
    *out = (BindReturn){.type = u->result, .columns = u->columns};
    if (type_is_composite(&u->result)) {
        TRY(catalog_composite(b->cx, b->c.view, b->c.b.arena, u->result.domain, &type));
        out->columns = (RecordFields){type.n, type.types, type.names};
    }
    return ST_OK;
}

Status bind_routine_result(Ctx *cx, const BindEnv *env, const BindReturn *result, const LogicalColumns *given,
                           const Expr **out_value)
{
    Frame frame = {0};
    Binder b = {.cx = cx, .env = env, .next_range = 1, .frame = &frame};
    b.c = bind_coercer(&b);
    if (given == NULL) {
        return mismatch_because(&b, result,
                                "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.");
    }
    const Expr **values = ARENA_ARRAY(cx->arena, const Expr *, given->n + 1U);
    const char **names = ARENA_ARRAY(cx->arena, const char *, given->n + 1U);
    if (values == NULL || names == NULL) {
        return ctx_nomem(cx, given->n * sizeof *values);
    }
    for (uint32_t i = 0; i < given->n; i++) {
        ColumnId id = 0;
        names[i] = arena_strdup(cx->arena, given->v[i].name);
        TRY(names[i] != NULL ? bind_new_column(&b, NULL, NULL, names[i], &id) : ctx_nomem(cx, CAT_NAME_MAX));
        ASSERT(id == i);
        TRY(expr_column(&b.c.b, id, &given->v[i].type, -1, &values[i]));
    }
    return result_with_names(&b, result, values, names, given->n, out_value);
}
