/*
 * bind/json/user_casts.c: users' casts to json, at any depth of the values that a built-in function writes as JSON.
 *
 * Each cast that may apply becomes one call around the value (types/json/json_cast.h). As in PostgreSQL, a definition
 * neither shows these casts nor depends on them, but uses those that exist when it runs.
 */
#include "bind/json/json.h"
#include "bind/routine/authors.h"
#include "bind/routine/routine_int.h"
#include "catalog/upgrade/features.h"
#include "types/json/json_cast.h"

/* Sets *io_may if a value of type `t` can be of type `source`, or hold one. A record without a type can hold any. */
static Status type_may_hold(Binder *b, const ValueType *t, Oid source, bool *io_may)
{
    const BindCatalog *catalog = b->env->catalog;
    CatComposite row = {0};
    TRY(bind_deeper(b));
    if (type_element(t->oid) != 0) {
        ValueType element = value_type_of(type_element(t->oid));
        TRY(type_is_composite_or_array(t) ? bind_counterpart(b, t, &element.domain) : ST_OK);
        return type_may_hold(b, &element, source, io_may);
    }
    *io_may |= t->oid == source || (t->oid == OID_RECORD && !type_is_composite(t));
    TRY(type_is_composite(t) ? catalog->composite(catalog->arg, b->cx, t->domain, &row) : ST_OK);
    for (uint32_t i = 0; i < row.n && !*io_may; i++) {
        TRY(type_may_hold(b, &row.types[i], source, io_may));
    }
    return ST_OK;
}

/* The expression of an anonymous row often tells the fields that its type does not. A column may mix several kinds. */
static Status may_hold(Binder *b, const Expr *e, Oid source, bool *io_may)
{
    TRY(bind_deeper(b));
    TRY(e->type.oid == OID_RECORD && !type_is_composite(&e->type) && e->kind != EXPR_COLUMN ? bind_open_record(b, &e)
                                                                                            : ST_OK);
    if (e->kind != EXPR_ROW && e->kind != EXPR_ARRAY) {
        return type_may_hold(b, &e->type, source, io_may);
    }
    for (uint32_t i = 0; i < e->nargs && !*io_may; i++) {
        TRY(may_hold(b, e->args[i], source, io_may));
    }
    return ST_OK;
}

/* *out is NULL for a built-in function, which makes the same JSON as no cast does. */
static Status function_of(Binder *b, const CastRow *cast, const ValueType *source, UserFn **out)
{
    const FnRow *fn = NULL;
    const Expr *value = NULL;
    TRY(catalog_routine(b->cx, b->c.view, cast->fn, &fn));
    if (user_fn(fn) == NULL) {
        return ST_OK;
    }
    const Author author = b->author;
    TRY(expr_const_null(&b->c.b, source, &value));
    TRY(author_enter_cast(b, cast, fn));
    TRY(routine_instance(b, user_fn(fn), (const Expr *[]){value, value, value}, out));
    b->author = author;
    return ST_OK;
}

static Status apply_cast(Binder *b, const CastRow *cast, const Expr **io)
{
    const RoutineParam source = {.mode = 'i', .type = value_type_of(cast->source)};
    const Expr *value = *io;
    UserFn *function = NULL;
    TRY(function_of(b, cast, &source.type, &function));
    if (function == NULL) {
        return ST_OK;
    }
    UserFn *u = arena_copy(b->c.b.arena, function, sizeof *u);
    const RoutineParam *arg = arena_copy(b->c.b.arena, &source, sizeof source);
    if (u == NULL || arg == NULL) {
        return ctx_nomem(b->cx, sizeof *u);
    }
    u->quantified = &function->row;
    u->args = arg;
    u->row.nargs = 1;
    u->row.flags |= FN_STRICT;
    u->row.volatility = 's'; /* as to_json is, so that a cast that is never called costs no query its index */
    return expr_function(&b->c.b, &u->row, EXPR_FORM_FUNCTION, &value, 1,
                         json_cast_result(value->type.oid, cast->source), 0, value->location, io);
}

/* Built-in types, rows and arrays have their own JSON. A domain has that of its base type. */
static Status is_used(Binder *b, const CastRow *cast, bool *out_is)
{
    CatObject type = {0};
    const bool may_be = cast->method == 'f' && cast->source >= OID_FIRST_NORMAL;
    TRY(may_be ? catalog_object(b->cx, b->c.view, CAT_TYPE, cast->source, &type) : ST_OK);
    *out_is = type.oid != 0 && type.kind != 'd' && type.kind != 'c' && type.element == 0;
    return ST_OK;
}

/* An index keeps the meaning that it was built with, and the text of a query has no place for the casts. */
Status json_cast_parts(Binder *b, const Expr **io)
{
    const Expr *value = *io;
    const Oid base = type_element(value->type.oid) != 0 ? type_element(value->type.oid) : value->type.oid;
    if ((base != OID_RECORD && base < OID_FIRST_NORMAL) || b->notes != NULL || b->in_index || b->c.view == NULL ||
        !feature_is_active(b->c.view->catalog, FEATURE_NESTED_JSON_CASTS)) {
        return ST_OK;
    }
    const CastRow *casts = NULL;
    uint32_t n_casts = 0;
    TRY(catalog_casts_to(b->cx, b->c.view, OID_JSON, &casts, &n_casts));
    for (uint32_t i = 0; i < n_casts; i++) {
        bool is_candidate = false, applies = false;
        TRY(is_used(b, &casts[i], &is_candidate));
        if (is_candidate) {
            TRY(may_hold(b, value, casts[i].source, &applies));
        }
        if (applies) {
            TRY(apply_cast(b, &casts[i], io));
        }
    }
    return ST_OK;
}

/* The arguments become the last sort keys, since json has no equality. The written keys are arguments too. */
static Status sort_by_arguments(Binder *b, const Expr **io_call)
{
    const Expr *call = *io_call;
    ExprAggregate a = *call->u.aggregate;
    const uint32_t n_written = a.norder;
    const Expr **args = ARENA_ARRAY(b->c.b.arena, const Expr *, call->nargs + a.nargs);
    uint8_t *flags = ARENA_ARRAY(b->c.b.arena, uint8_t, n_written + a.nargs);
    if (args == NULL || flags == NULL) {
        return ctx_nomem(b->cx, call->nargs);
    }
    const Expr **keys = args + a.nargs;
    for (uint32_t i = 0; i < a.nargs; i++) {
        args[i] = call->args[i];
        TRY(bind_evaluate_once(b, &args[i]));
        keys[n_written + i] = args[i];
    }
    for (uint32_t k = 0; k < n_written; k++) {
        keys[k] = args[call->args[a.nargs + k] == call->args[0] ? 0 : a.nargs - 1];
        flags[k] = a.order_flags[k];
    }
    flags[0] |= EXPR_ORDER_UNIQUE;
    a.order_flags = flags;
    a.norder += a.nargs;
    a.distinct = false;
    if (a.has_filter) {
        keys[a.norder] = call->args[call->nargs - 1];
    }
    TRY(json_cast_parts(b, &args[a.nargs - 1]));
    return expr_aggregate(&b->c.b, EXPR_AGGREGATE, &a, args, &call->type, call->location, io_call);
}

Status json_cast_distinct(Binder *b, const Expr **io_call)
{
    const ExprAggregate *a = (*io_call)->u.aggregate;
    ASSERT(a->distinct && a->ndirect == 0 && (a->nargs == 1 || a->nargs == 2)); /* a value, perhaps after its key */
    const Expr *value = (*io_call)->args[a->nargs - 1], *cast = value;
    TRY(json_cast_parts(b, &cast));
    return cast != value ? sort_by_arguments(b, io_call) : ST_OK;
}
