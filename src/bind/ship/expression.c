/*
 * bind/ship/expression.c: expressions.
 *
 * A node travels with the very types that it and its call have, so no constructor runs again and the receiver gets the same
 * tree. Only kernels are looked up (expr/resolve.h), and facts and hashes computed.
 */
#include "bind/ship/ship_int.h"
#include "expr/resolve.h"

#define ANY_NUMBER UINT32_MAX

/* What the nodes of a kind may look like. The planner makes EXPR_SUBPLAN, so none travels. */
static const struct Shape {
    uint32_t args_min, args_max;
    uint8_t op_max;
} SHAPES[EXPR_SUBPLAN] = {
    [EXPR_CONST] = {0, 0, 0},
    [EXPR_COLUMN] = {0, 0, 0},
    [EXPR_PARAM] = {0, 0, EXPR_PARAM_EXTERN},
    [EXPR_CASE_VALUE] = {0, 0, 0},
    [EXPR_CALL] = {0, FN_ARGS_MAX, EXPR_FORM_REP},
    [EXPR_AND] = {2, ANY_NUMBER, 0},
    [EXPR_OR] = {2, ANY_NUMBER, 0},
    [EXPR_NOT] = {1, 1, 0},
    [EXPR_NULL_TEST] = {1, 1, 1},
    [EXPR_FIELDS_TEST] = {1, 1, 1},
    [EXPR_BOOL_TEST] = {1, 1, EXPR_IS_NOT_UNKNOWN},
    [EXPR_DISTINCT] = {2, 2, 1},
    [EXPR_CASE] = {3, ANY_NUMBER, 1},
    [EXPR_COALESCE] = {1, ANY_NUMBER, 0},
    [EXPR_NULLIF] = {2, 3, 0},
    [EXPR_MIN_MAX] = {1, ANY_NUMBER, 1},
    [EXPR_ANY_ALL] = {2, 2, 1},
    [EXPR_ARRAY] = {0, EXPR_ARRAY_MAX, 0},
    [EXPR_ROW] = {0, ANY_NUMBER, 0},
    [EXPR_ROW_COMPARE] = {2, ANY_NUMBER, EXPR_ROW_GT},
    [EXPR_SUBSCRIPT] = {2, FN_ARGS_MAX, 1},
    [EXPR_STORE] = {3, FN_ARGS_MAX, 1},
    [EXPR_FIELD] = {1, 1, 0},
    [EXPR_SESSION] = {1, 1, EXPR_CURRENT_SCHEMA},
    [EXPR_ONCE] = {1, 1, 0},
    [EXPR_COLLATE] = {1, 1, 1},
    [EXPR_SUBLINK] = {0, ANY_NUMBER, EXPR_SUBLINK_ROW},
    [EXPR_AGGREGATE] = {0, ANY_NUMBER, 0},
    [EXPR_WINDOW] = {0, ANY_NUMBER, 0},
    [EXPR_SET] = {0, FN_ARGS_MAX, EXPR_FORM_REP},
    [EXPR_DOMAIN] = {1, ANY_NUMBER, EXPR_FORM_REP},
    [EXPR_DOMAIN_VALUE] = {0, 0, 0},
};
STATIC_ASSERT(EXPR_SUBPLAN + 1 == EXPR_KIND_COUNT, "a new kind of expression needs a shape and a payload here");

/* ---- payloads ---- */

/* E2 of expr.h. */
static bool call_fits_node(const FnCall *call, const Expr *e)
{
    bool fits = call->nargs == (e->kind == EXPR_NULLIF ? 2 : e->nargs);
    for (unsigned i = 0; fits && i < call->nargs && i < FN_CALL_ARGS; i++) {
        fits = rep_same(&e->args[i]->type, &call->args[i]);
    }
    return fits && (e->kind == EXPR_NULLIF || e->kind == EXPR_SET || rep_same(&e->type, &call->result));
}

#ifdef RDB_SLOW_CHECKS
/* Only the sender can tell that the receiver will find the same kernel. A call without a registry needs none. */
static bool resolves_to_itself(const Expr *e)
{
    const FnCall *was = &e->u.call->call;
    ExprCall again = *e->u.call;
    return expr_resolve_call(was->registry, (ExprKind)e->kind, e->op, &again) && again.call.kernel == was->kernel &&
           again.call.flags == was->flags && again.call.strict == was->strict && again.call.aux[0] == was->aux[0] &&
           again.call.aux[1] == was->aux[1];
}
#endif

static void call(Ship *s, Expr *e)
{
    ExprCall *c = SHIP_OBJECT(s, e->u.call);
    if (c == NULL) {
        return;
    }
    ship_call_types(s, &c->call);
    ship_u32(s, &c->oper);
    ship_bool(s, &c->relabel);
    ship_bool(s, &c->is_typmod);
    ship_bool(s, &c->is_explicit);
    if (ship_ok(s) && ship_expect(s, call_fits_node(&c->call, e), "call") && s->is_taking) {
        ship_expect(s, expr_resolve_call(s->env->registry, (ExprKind)e->kind, e->op, c), "call");
    }
#ifdef RDB_SLOW_CHECKS
    ASSERT(s->is_taking || !ship_ok(s) || resolves_to_itself(e));
#endif
}

static void aggregate(Ship *s, Expr *e)
{
    ExprAggregate *a = SHIP_OBJECT(s, e->u.aggregate);
    if (a == NULL) {
        return;
    }
    ship_function(s, &a->fn);
    if (!ship_expect(s, a->fn != NULL, "aggregate")) {
        return;
    }
    ASSERT(a->fn != NULL);
    static const AggRow of_user = {.kind = 'n'};
    const bool has_row = ship_flag(s, a->agg != NULL);
    if (has_row && s->is_taking) {
        a->agg = user_fn(a->fn) != NULL ? &of_user : agg_row(a->fn->oid);
    }
    ship_expect(s, !has_row || (a->agg != NULL && (user_fn(a->fn) != NULL || a->agg->fn == a->fn->oid)), "aggregate");
    ship_u32(s, &a->ndirect);
    ship_u32(s, &a->nargs);
    ship_u32(s, &a->norder);
    uint8_t *flags = SHIP_ARRAY(s, a->order_flags, a->norder);
    for (uint32_t i = 0; i < a->norder && ship_ok(s); i++) {
        SHIP_UP_TO(s, flags[i], UINT8_MAX);
    }
    ship_bool(s, &a->distinct);
    ship_bool(s, &a->star);
    ship_bool(s, &a->has_filter);
    ship_u32(s, &a->window);
    ship_expect(s, (uint64_t)a->ndirect + a->nargs + a->norder + a->has_filter == e->nargs, "aggregate");
}

/* Sublinks that mean the same have one number. At the receiver the first of them stands for all. */
static void sublink_identity(Ship *s, ExprSublink *link)
{
    if (s->is_taking) {
        const uint64_t number = ship_number(s, 0, s->identified.n);
        if (number == s->identified.n) {
            ship_has_memory(s, VEC_PUSH(&s->identified, link->query));
        } else if (s->identified.v[number] != link->query) {
            link->same_as = s->identified.v[number];
        }
        return;
    }
    const uint64_t identity = (uintptr_t)expr_sublink_identity(link);
    uint64_t number = s->identities.count;
    ship_has_memory(s, u64map_get(&s->identities, identity, &number) || u64map_put(&s->identities, identity, number));
    ship_number(s, number, UINT32_MAX);
}

static void sublink(Ship *s, Expr *e)
{
    ExprSublink *link = SHIP_OBJECT(s, e->u.sublink);
    if (link == NULL) {
        return;
    }
    LogicalQuery *query = (LogicalQuery *)(uintptr_t)link->query;
    ship_query(s, &query);
    if (s->is_taking) {
        link->query = query;
    }
    sublink_identity(s, link);
    ship_bool(s, &link->is_volatile);
    const OperRow **opers = e->nargs > 0 ? SHIP_ARRAY(s, link->opers, e->nargs) : NULL;
    for (uint32_t i = 0; i < e->nargs && ship_ok(s); i++) {
        ship_operator(s, &opers[i]);
    }
    ship_expect(s, ship_ok(s) && e->nargs <= query->output.n, "sublink");
}

static void domain(Ship *s, Expr *e)
{
    ExprDomain *d = SHIP_OBJECT(s, e->u.domain);
    if (d == NULL) {
        return;
    }
    ship_u32(s, &d->oid);
    ship_text(s, &d->schema);
    ship_text(s, &d->name);
    ship_bool(s, &d->not_null);
    ship_bool(s, &d->of_elements);
    ship_bool(s, &d->of_fields);
    if (!d->of_fields && e->nargs > 1) {
        ship_names(s, &d->names, e->nargs - 1);
        ship_expect(s, d->names != NULL, "domain");
    }
}

static void payload(Ship *s, Expr *e)
{
    switch ((ExprKind)e->kind) {
    case EXPR_CONST: ship_value(s, &e->type, (void *)&e->u.value); break;
    case EXPR_COLUMN: ship_column_id(s, &e->u.column); break;
    case EXPR_PARAM:
    case EXPR_FIELD:
    case EXPR_SESSION:
    case EXPR_ONCE: ship_u32(s, &e->u.number); break;
    case EXPR_CALL:
    case EXPR_DISTINCT:
    case EXPR_NULLIF:
    case EXPR_ANY_ALL:
    case EXPR_ARRAY:
    case EXPR_SUBSCRIPT:
    case EXPR_STORE:
    case EXPR_SET: call(s, e); break;
    case EXPR_ROW: ship_names(s, &e->u.names, e->nargs); break;
    case EXPR_SUBLINK: sublink(s, e); break;
    case EXPR_AGGREGATE:
    case EXPR_WINDOW: aggregate(s, e); break;
    case EXPR_DOMAIN: domain(s, e); break;
    case EXPR_CASE: ship_expect(s, (e->nargs - e->op) % 2 == 1, "CASE"); break;
    case EXPR_ROW_COMPARE: ship_expect(s, e->nargs % 2 == 0, "comparison of rows"); break;
    default: break;
    }
}

/* ---- nodes ---- */

static void node(Ship *s, Expr *e)
{
    SHIP_UP_TO(s, e->kind, ARRAY_LEN(SHAPES) - 1);
    if (!ship_ok(s)) {
        return;
    }
    const struct Shape *shape = &SHAPES[e->kind];
    SHIP_UP_TO(s, e->op, shape->op_max);
    SHIP_UP_TO(s, e->derivation, EXPR_DERIVED_EXPLICIT);
    ship_type(s, &e->type);
    SHIP_UP_TO(s, e->nargs, shape->args_max);
    if (ship_expect(s, e->nargs >= shape->args_min, "expression") && e->nargs > 0) {
        ship_exprs(s, &e->args, e->nargs);
    }
    if (ship_ok(s)) {
        payload(s, e);
    }
    if (ship_ok(s) && s->is_taking) {
        e->location = -1;
        (void)expr_seal(e);
    }
}

void ship_optional_expr(Ship *s, const Expr **io)
{
    const bool is_param =
        s->replacements != NULL && *io != NULL && (*io)->kind == EXPR_PARAM && (*io)->op == EXPR_PARAM_EXTERN;
    const Expr *other = is_param ? s->replacements->params[(*io)->u.number - 1] : NULL;
    Expr *e = ship_shared(s, SHARED_EXPR, (void *)(other != NULL ? &other : io), sizeof *e);
    if (e != NULL) {
        node(s, e);
        ship_shared_end(s, SHARED_EXPR, e);
    }
}

void ship_expr(Ship *s, const Expr **io)
{
    ship_optional_expr(s, io);
    ship_expect(s, *io != NULL, "expression");
}

void ship_condition(Ship *s, const Expr **io)
{
    ship_optional_expr(s, io);
    ship_expect(s, *io == NULL || (*io)->type.oid == OID_BOOL, "condition");
}

void ship_exprs(Ship *s, const Expr *const **io, size_t n)
{
    const Expr **v = SHIP_ARRAY(s, *io, n);
    for (size_t i = 0; i < n && ship_ok(s); i++) {
        ship_expr(s, &v[i]);
    }
}

void ship_expr_list(Ship *s, LogicalExprs *io)
{
    ship_u32(s, &io->n);
    ship_exprs(s, &io->v, io->n);
}
