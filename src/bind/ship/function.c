/*
 * bind/ship/function.c: functions, operators and the types of calls.
 *
 * A built-in function travels as its OID. A user's travels whole, because the binder has made it for one call: it has the actual
 * types, and the volatility that its body was found to have. Its body stays behind; the receiver's catalog has that.
 */
#include "bind/ship/ship_int.h"
#include "expr/require.h"
#include "expr/resolve.h"

typedef enum FunctionKind {
    FUNCTION_NONE,
    FUNCTION_BUILT_IN,
    FUNCTION_OF_USER,
    FUNCTION_GROUPING,
    FUNCTION_REQUIRE
} FunctionKind;

void ship_call_types(Ship *s, FnCall *io)
{
    ship_function(s, &io->fn);
    SHIP_UP_TO(s, io->nargs, UINT16_MAX);
    for (unsigned i = 0; i < io->nargs && i < FN_CALL_ARGS; i++) {
        ship_type(s, &io->args[i]);
    }
    ship_type(s, &io->result);
    ship_bool(s, &io->variadic);
    ship_collator(s, COLLATION_DEFAULT, &io->locale);
    if (s->is_taking) {
        io->has_postgres_regex = bind_has_postgres_regex(s->env);
    }
    ship_expect(s, io->fn != &expr_grouping, "function");
}

/* ---- functions of users ---- */

static void output_parameters(Ship *s, FnRow *row)
{
    size_t n = 0;
    while (row->all_args != NULL && row->all_args[n] != 0) {
        n++;
    }
    n = ship_number(s, n, UINT16_MAX);
    if (n > 0) {
        ship_u32s(s, &row->all_args, n + 1);
        ship_name(s, &row->modes);
        ship_text(s, &row->arg_names);
        ship_expect(s, ship_ok(s) && row->all_args[n] == 0 && strlen(row->modes) == n, "function");
    }
}

static void function_row(Ship *s, FnRow *row)
{
    ship_u32(s, &row->oid);
    ship_name(s, &row->name);
    ship_name(s, &row->src);
    ship_letter(s, &row->kind);
    ship_letter(s, &row->volatility);
    ship_letter(s, &row->parallel);
    ship_letter(s, &row->language);
    SHIP_UP_TO(s, row->flags, UINT8_MAX);
    SHIP_UP_TO(s, row->nargs, FN_ARGS_MAX);
    ship_u32(s, &row->rettype);
    ship_u32(s, &row->variadic);
    ship_u32s(s, &row->args, row->nargs);
    ship_i32(s, &row->rows);
    output_parameters(s, row);
    ship_expect(s, (row->flags & FN_USER) != 0 && (row->oid >= OID_FIRST_NORMAL || fn_by_oid(row->oid) != NULL),
                "function");
}

static void parameters(Ship *s, const RoutineParam **io, uint32_t n)
{
    RoutineParam *v = SHIP_ARRAY(s, *io, n);
    for (uint32_t i = 0; i < n && ship_ok(s); i++) {
        ship_text(s, &v[i].name);
        ship_letter(s, &v[i].mode);
        ship_declared_type(s, &v[i].type);
    }
}

static void how_written(Ship *s, UserFn *u)
{
    ship_u32(s, &u->oper);
    ship_text(s, &u->oper_name);
    if (ship_flag(s, u->written != NULL)) {
        SHIP_UP_TO(s, u->n_written, u->row.nargs);
        SHIP_UP_TO(s, u->n_positional, u->n_written);
        uint8_t *places = SHIP_ARRAY(s, u->written, u->n_written);
        for (uint32_t i = 0; i < u->n_written && ship_ok(s); i++) {
            SHIP_UP_TO(s, places[i], u->row.nargs - 1U);
        }
    }
}

static void aggregate_step(Ship *s, FnCall *call)
{
    ship_call_types(s, call);
    if (ship_expect(s, call->fn != NULL, "aggregate") && s->is_taking) {
        ship_expect(s, expr_resolve_fn_call(s->env->registry, call), "aggregate");
    }
}

static void user_aggregate(Ship *s, UserAggregate *a)
{
    ship_type(s, &a->state);
    ship_value(s, &a->state, (void *)&a->initial);
    aggregate_step(s, &a->transition);
    if (ship_flag(s, a->final.kernel != NULL)) {
        aggregate_step(s, &a->final);
    }
}

/*
 * A node of format 3 takes this field for the owner of an index, and runs the call as that role and read-only. So the owner of
 * a routine is not named: every later node runs a routine as its owner's code anyway.
 */
static void author(Ship *s, UserFn *u)
{
    const bool is_implied = user_fn_has_body(u) && u->author == u->owner && !u->in_index && !u->is_under_label;
    const Oid role = (Oid)ship_number(s, is_implied ? 0 : u->author, UINT32_MAX);
    if (s->is_taking) {
        u->author = role;
    }
}

/* The binder sets filters_rows only once all nodes read the number 2. */
static void place_in_policy(Ship *s, UserFn *u)
{
    const uint64_t place = ship_number(s, u->filters_rows ? 2 : u->in_policy, 2);
    if (s->is_taking) {
        u->in_policy = place > 0;
        u->filters_rows = place == 2;
    }
}

static void user_function(Ship *s, UserFn *u)
{
    function_row(s, &u->row);
    ship_u32(s, &u->schema);
    ship_u32(s, &u->owner);
    ship_u32(s, &u->language);
    ship_bool(s, &u->switches_context);
    ship_u32(s, &u->n_params);
    parameters(s, &u->params, u->n_params);
    parameters(s, &u->args, u->row.nargs);
    ship_declared_type(s, &u->result);
    ship_u32(s, &u->columns.n);
    ship_types(s, &u->columns.types, u->columns.n);
    ship_names(s, &u->columns.names, u->columns.n);
    how_written(s, u);
    ship_function(s, &u->quantified);
    ship_expect(s,
                u->quantified == NULL || (user_fn(u->quantified) != NULL && user_fn(u->quantified)->quantified == NULL),
                "operator");
    ship_bool(s, &u->is_for_all);
    author(s, u);
    place_in_policy(s, u);
    UserAggregate *aggregate = SHIP_OPTIONAL(s, u->aggregate);
    if (aggregate != NULL) {
        user_aggregate(s, aggregate);
    }
    if (s->judge != NULL && s->judge->temp != 0 && u->schema == s->judge->temp) {
        ship_own_only(s, "a temporary function");
    }
}

/* ---- all functions and operators ---- */

static FunctionKind kind_of(const FnRow *fn)
{
    return fn == NULL                      ? FUNCTION_NONE
           : fn == &expr_grouping          ? FUNCTION_GROUPING
           : fn == expr_require_call()->fn ? FUNCTION_REQUIRE
           : user_fn(fn) != NULL           ? FUNCTION_OF_USER
                                           : FUNCTION_BUILT_IN;
}

void ship_function(Ship *s, const FnRow **io)
{
    const FunctionKind kind = (FunctionKind)ship_number(s, kind_of(*io), FUNCTION_REQUIRE);
    const FnRow *fn = kind == FUNCTION_GROUPING  ? &expr_grouping
                      : kind == FUNCTION_REQUIRE ? expr_require_call()->fn
                                                 : NULL;
    if (kind == FUNCTION_BUILT_IN) {
        fn = fn_by_oid((Oid)ship_number(s, *io != NULL ? (*io)->oid : 0, UINT32_MAX));
        ship_expect(s, fn != NULL && (s->is_taking || fn == *io), "function");
    } else if (kind == FUNCTION_OF_USER) {
        fn = *io;
        UserFn *u = ship_shared(s, SHARED_ROUTINE, (void *)&fn, sizeof *u);
        if (u != NULL) {
            user_function(s, u);
            ship_shared_end(s, SHARED_ROUTINE, u);
        }
        ship_expect(s, fn != NULL, "function");
    }
    if (s->is_taking) {
        *io = ship_ok(s) ? fn : NULL;
    }
}

static void user_operator_fields(Ship *s, UserOperator *o)
{
    ship_u32(s, &o->row.oid);
    ship_name(s, &o->row.name);
    ship_u32(s, &o->row.left);
    ship_u32(s, &o->row.right);
    ship_u32(s, &o->row.result);
    ship_declared_type(s, &o->left);
    ship_declared_type(s, &o->right);
    ship_function(s, &o->function);
    ship_expect(s, user_fn(o->function) != NULL, "operator");
    if (s->is_taking) {
        o->row.restrict_fn = o->row.join_fn = "-";
    }
}

void ship_operator(Ship *s, const OperRow **io)
{
    const bool is_built_in = *io != NULL && user_operator(*io) == NULL;
    const Oid oid = (Oid)ship_number(s, is_built_in ? (*io)->oid : 0, UINT32_MAX);
    if (oid == 0) {
        UserOperator *o = ship_elements(s, (void *)io, 1, sizeof *o);
        if (o != NULL) {
            user_operator_fields(s, o);
        }
    } else if (ship_expect(s, oper_by_oid(oid) != NULL, "operator") && s->is_taking) {
        *io = oper_by_oid(oid);
    }
}
