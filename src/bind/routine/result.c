/*
 * bind/routine/result.c: from the last statement of a function in SQL to its result (check_sql_fn_retval).
 */
#include "bind/routine/result_variable.h"
#include "bind/routine/routine_int.h"
#include "bind/routine/variable.h"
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

/* ---- row constructors ---- */

typedef struct ColumnSearch {
    Binder *b;
    ColumnId id;
    bool is_read;
} ColumnSearch;

static bool is_anonymous(const ValueType *type)
{
    return type->oid == OID_RECORD && type->domain == 0;
}

static bool is_searched(void *arg, ColumnId id)
{
    return ((const ColumnSearch *)arg)->id == id;
}

static Status search_expr(void *arg, const Expr **io)
{
    ColumnSearch *search = arg;
    return search->is_read ? ST_OK : expr_uses_columns(*io, is_searched, search, search->b->cx->err, &search->is_read);
}

/* The operator that computes the outputs of a statement, and its expressions. NULL if there are none, as in a UNION. */
static Logical *maker_of_outputs(Logical *l, LogicalExprs **out_exprs)
{
    while (l->kind == LOGICAL_SORT || l->kind == LOGICAL_LIMIT || l->kind == LOGICAL_LOCK ||
           l->kind == LOGICAL_FILTER || l->kind == LOGICAL_JOIN ||
           (l->kind == LOGICAL_DISTINCT && l->u.distinct.on.n > 0)) {
        l = l->kind == LOGICAL_JOIN ? l->right : l->left;
    }
    if (l->kind != LOGICAL_PROJECT && l->kind != LOGICAL_SET_PROJECT && l->kind != LOGICAL_MODIFY) {
        return nullptr;
    }
    *out_exprs = l->kind == LOGICAL_MODIFY ? &l->u.modify.returning : &l->u.project;
    return l;
}

/* Converts output `i` where it is computed. As in PostgreSQL, a key of ORDER BY or DISTINCT stays a record. */
static Status type_row(Binder *b, const ValueType *to, Rows *rows, uint32_t i)
{
    LogicalExprs *exprs = nullptr;
    Logical *maker = maker_of_outputs(rows->root, &exprs);
    ColumnSearch search = {.b = b, .id = rows->columns[i].id};
    if (maker == nullptr || i >= exprs->n || maker->columns.v[i].id != search.id || exprs->v[i]->kind != EXPR_ROW) {
        return ST_OK;
    }
    TRY(logical_each_expr(b, rows->root, search_expr, &search));
    if (search.is_read) {
        return ST_OK;
    }
    const Expr **values = arena_copy(b->c.b.arena, exprs->v, exprs->n * sizeof *values);
    LogicalColumn *columns = arena_copy(b->c.b.arena, maker->columns.v, maker->columns.n * sizeof *columns);
    if (values == nullptr || columns == nullptr) {
        return ctx_nomem(b->cx, maker->columns.n * sizeof *columns);
    }
    TRY(assign(b, to, &values[i]));
    columns[i].type = rows->columns[i].type = values[i]->type;
    exprs->v = values;
    maker->columns.v = columns;
    return ST_OK;
}

Status routine_type_rows(Binder *b, const BindReturn *result, Rows *io_rows)
{
    const bool is_whole = io_rows->n == 1 && !result->is_procedure;
    for (uint32_t i = 0; i < io_rows->n && (is_whole || i < result->columns.n); i++) {
        const ValueType *from = &io_rows->columns[i].type, *to = is_whole ? &result->type : &result->columns.types[i];
        if (is_anonymous(from) && type_is_composite(to)) {
            TRY(type_row(b, to, io_rows, i));
        }
    }
    return ST_OK;
}

Status routine_type_statement(Binder *b, Rows *io_rows)
{
    const BindVariables *variables = b->env->variables;
    const Str name = BIND_RESULT_NAME;
    BindVariable v = {};
    uint32_t used = 0;
    bool has_record = false;
    for (uint32_t i = 0; variables != nullptr && i < io_rows->n; i++) {
        has_record |= is_anonymous(&io_rows->columns[i].type);
    }
    TRY(has_record ? variables->find(variables->arg, &name, 1, &used, &v) : ST_OK);
    const BindReturn result = {v.type, {v.n_fields, v.field_types, v.field_names}, v.in_parts};
    return used > 0 ? routine_type_rows(b, &result, io_rows) : ST_OK;
}

/* ---- the result ---- */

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
