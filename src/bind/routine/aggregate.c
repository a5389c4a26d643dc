/*
 * bind/routine/aggregate.c: the functions of a user's aggregate, for the types of one call and for CREATE AGGREGATE.
 */
#include "bind/routine/routine_int.h"
#include "bind/routine/function_format.h"
#include "bind/routine/authors.h"
#include "types/range/range.h"

/* Values of these types that nothing can fold. */
static Status stand_ins(Binder *b, const ValueType *types, uint32_t n, const Expr **out)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(expr_case_value(&b->c.b, &types[i], &out[i]));
    }
    return ST_OK;
}

/* The aggregate hands values from one kernel to the next as they are. */
static Status resolve(Binder *b, Oid function, const ValueType *types, uint32_t n, const ValueType *result, FnCall *out)
{
    const Expr *args[FN_CALL_ARGS];
    const FnRow *fn = NULL;
    UserFn *u = NULL;
    TRY(catalog_routine(b->cx, b->c.view, function, &fn));
    if (fn == NULL) {
        return bind_error(b, -1, ST_UNDEFINED_FUNCTION, "function with OID %u does not exist", function);
    }
    TRY(stand_ins(b, types, n, args));
    TRY(user_fn(fn) != NULL ? routine_instance(b, user_fn(fn), args, &u) : author_mark_built_in(b, NULL, &fn));
    TRY(fn_resolve(b->c.b.registry, u != NULL ? &u->row : fn, types, n, result->oid, b->cx->err, out));
    bool fits = rep_same(&out->result, result);
    for (uint32_t i = 0; i < n; i++) {
        fits &= rep_same(&out->args[i], &types[i]);
    }
    return fits ? ST_OK : bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "%s in an aggregate is not supported", fn->name);
}

static Status initial_state(Binder *b, const HeapValue *text, UserAggregate *io)
{
    FnCtx fx = {.cx = b->cx, .arena = b->c.b.arena, .facts = b->c.facts};
    if (text->state != HEAP_PRESENT) {
        return ST_OK;
    }
    ExprValue *value = ARENA_NEW(b->c.b.arena, ExprValue);
    io->initial = value;
    return value != NULL ? type_in(&fx, &io->state, cat_get_str(text), b->c.b.arena, value)
                         : ctx_nomem(b->cx, sizeof *value);
}

/* A polymorphic state type is resolved as a result would be. */
static Status state_type(Binder *b, const UserFn *u, const ValueType *arg_types, Oid declared, ValueType *out)
{
    const Expr *args[FN_CALL_ARGS];
    const FnRow *fn = NULL;
    UserFn *actual = NULL;
    TRY(catalog_routine(b->cx, b->c.view, u->row.oid, &fn));
    if (fn == NULL) {
        return bind_error(b, -1, ST_UNDEFINED_FUNCTION, "aggregate %s does not exist", u->row.name);
    }
    UserFn giving_state = *user_fn(fn);
    TRY(catalog_parameter_type(b->cx, b->c.view, declared, &giving_state.result));
    TRY(stand_ins(b, arg_types, u->row.nargs, args));
    TRY(routine_instance(b, &giving_state, args, &actual));
    *out = actual->result;
    return ST_OK;
}

Status routine_aggregate(Binder *b, UserFn *io)
{
    const HeapValue key = cat_oid(io->row.oid);
    UserAggregate *a = ARENA_NEW(b->c.b.arena, UserAggregate);
    ValueType types[FN_CALL_ARGS];
    const uint32_t n = io->row.nargs + 1U;
    CatRow row = {0};
    ASSERT(n <= FN_CALL_ARGS);
    TRY(a != NULL ? cat_find_one(b->cx, b->c.view, pg_aggregate_fnoid_index, &key, 1, &row)
                  : ctx_nomem(b->cx, sizeof *a));
    if (row.values == NULL) {
        return bind_error(b, -1, ST_UNDEFINED_FUNCTION, "aggregate %s does not exist", io->row.name);
    }
    for (uint32_t i = 1; i < n; i++) {
        types[i] = io->args[i - 1].type;
    }
    TRY(state_type(b, io, types + 1, cat_get_oid(&row.values[pg_aggregate_aggtranstype]), &a->state));
    types[0] = a->state;
    TRY(initial_state(b, &row.values[pg_aggregate_agginitval], a));
    TRY(resolve(b, cat_get_oid(&row.values[pg_aggregate_aggtransfn]), types, n, &a->state, &a->transition));
    const Oid final = cat_get_oid(&row.values[pg_aggregate_aggfinalfn]);
    const uint32_t n_final = row.values[pg_aggregate_aggfinalextra].u8 != 0 ? n : 1;
    io->aggregate = a;
    return final != 0 ? resolve(b, final, types, n_final, &io->result, &a->final) : ST_OK;
}

/* ---- CREATE AGGREGATE ---- */

enum { OID_DATE_ARRAY = 1182 };

/* A polymorphic type is tried with a member of its family that few functions are overloaded for; beside a range, with one that has ranges. */
static const struct {
    Oid declared, compatible; /* the same place in both families */
    Oid tried[2];             /* without and with ranges */
} TRIALS[] = {{OID_ANYELEMENT, OID_ANYCOMPATIBLE, {OID_PG_LSN, OID_DATE}},
              {OID_ANYNONARRAY, OID_ANYCOMPATIBLENONARRAY, {OID_PG_LSN, OID_DATE}},
              {OID_ANYARRAY, OID_ANYCOMPATIBLEARRAY, {OID_PG_LSN + 1, OID_DATE_ARRAY}},
              {OID_ANYRANGE, OID_ANYCOMPATIBLERANGE, {0, OID_DATERANGE}},
              {OID_ANYMULTIRANGE, OID_ANYCOMPATIBLEMULTIRANGE, {0, OID_DATEMULTIRANGE}}};

typedef struct Family {
    bool has_ranges, is_compatible;
} Family;

static Family family_of(const ValueType *args, uint32_t n)
{
    Family f = {0};
    for (uint32_t i = 0; i < n; i++) {
        for (size_t k = 0; k < ARRAY_LEN(TRIALS); k++) {
            const bool is_compatible = args[i].oid == TRIALS[k].compatible;
            f.has_ranges |= (is_compatible || args[i].oid == TRIALS[k].declared) && TRIALS[k].tried[0] == 0;
            f.is_compatible |= is_compatible;
        }
    }
    return f;
}

static ValueType tried_type(Family f, const ValueType *declared)
{
    for (size_t i = 0; i < ARRAY_LEN(TRIALS); i++) {
        if (TRIALS[i].declared == declared->oid || TRIALS[i].compatible == declared->oid) {
            return value_type_of(TRIALS[i].tried[f.has_ranges]);
        }
    }
    return *declared;
}

/* The declared type that the tried result stands for. */
static Oid declared_result(Family f, Oid tried)
{
    for (size_t i = 0; i < ARRAY_LEN(TRIALS); i++) {
        if (TRIALS[i].tried[f.has_ranges] == tried) {
            return f.is_compatible ? TRIALS[i].compatible : TRIALS[i].declared;
        }
    }
    return tried;
}

static Status no_coercion(Binder *b, const FnRow *fn, const ValueType *given, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const CastRow *cast = cast_find(given[i].oid, fn->args[i]);
        const bool as_it_is = given[i].oid == fn->args[i] || type_by_oid(fn->args[i])->kind == 'p';
        if (!as_it_is && (cast == NULL || cast->method != 'b')) {
            return bind_error(b, -1, ST_DATATYPE_MISMATCH, "function %s requires run-time type coercion", fn->name);
        }
    }
    return ST_OK;
}

Status bind_function_for(Ctx *cx, const BindEnv *env, const AstNames *name, const ValueType *args, uint32_t n,
                         const FnRow **out_fn, ValueType *out_result)
{
    Frame frame = {0};
    Binder b = {.cx = cx, .env = env, .next_range = 1, .frame = &frame};
    ValueType tried[FN_CALL_ARGS];
    CallArgs call = {.n = n, .variadic = true, .location = -1}; /* a variadic parameter takes the array as it is */
    Overload o;
    UserFn *u = NULL;
    bool is_polymorphic = false;
    b.c = bind_coercer(&b);
    ASSERT(n <= FN_CALL_ARGS);
    const Family family = family_of(args, n);
    for (uint32_t i = 0; i < n; i++) {
        tried[i] = tried_type(family, &args[i]);
        is_polymorphic |= tried[i].oid != args[i].oid;
    }
    TRY(stand_ins(&b, tried, n, call.args));
    TRY(routine_visible_functions(&b, name, false, &call.visible));
    TRY(overload_function(&b.c, name->items[name->count - 1].p, &call, &o));
    /* The kernel of a VARIADIC "any" function relies on what the binder does to the arguments of a call. */
    if (o.fn == NULL || o.fn->kind != 'f' || o.fn->nargs != n || o.fn->variadic == OID_ANY ||
        (o.fn->flags & FN_RETSET) != 0) {
        return bind_error(&b, -1, ST_DATATYPE_MISMATCH, "function %s cannot be a part of an aggregate",
                          name->items[name->count - 1].p);
    }
    TRY(no_coercion(&b, o.fn, tried, n));
    TRY(bind_require_function_format(&b, o.fn));
    TRY(user_fn(o.fn) != NULL ? routine_instance(&b, user_fn(o.fn), call.args, &u) : ST_OK);
    *out_fn = o.fn;
    *out_result = u != NULL ? u->result : value_type_of(o.result);
    if (is_polymorphic && bind_is_polymorphic(o.fn->rettype)) {
        TRY(catalog_parameter_type(cx, b.c.view, declared_result(family, out_result->oid), out_result));
    } else if (u == NULL) {
        TRY(coerce_shared_composite(&b.c, call.args, n, out_result->oid, &out_result->domain));
    }
    return ST_OK;
}
