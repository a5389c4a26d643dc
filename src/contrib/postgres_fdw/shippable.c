/*
 * contrib/postgres_fdw/shippable.c: which expressions the remote server evaluates.
 *
 * As in PostgreSQL, an expression must be immutable, and use only built-in types, functions and operators, or those of
 * the extensions that the server's option lists. A collation must come from a column, whose remote one is taken to match.
 *
 * The server resolves the text again, with its own column types, search path, settings and order of conditions. So only
 * the forms that PostgreSQL's wrapper sends are sent. The others, such as COALESCE, a comparison of rows or a cast through
 * text, could mean something else there.
 */
#include "catalog/extension/members.h"
#include "contrib/postgres_fdw/link.h"
#include "contrib/postgres_fdw/options.h"
#include "os/thread.h"

enum { OID_FIRST_GENERATED = 10000 }; /* PostgreSQL's objects below this keep their OIDs in all versions */

/* The immutable functions that PostgreSQL 13 lacks, by the version that is sure to have them. */
static const struct {
    Oid first, last;
    int version;
} NEWER_FUNCTIONS[] = {{1293, 1293, 14},
                       {4226, 4301, 14},
                       {4388, 4389, 14},
                       {4401, 4401, 14},
                       {4450, 4450, 14},
                       {4541, 4542, 14},
                       {5022, 5024, 14},
                       {5097, 5100, 15},
                       {6122, 6205, 14},
                       {6206, 6269, 15},
                       {6270, OID_FIRST_GENERATED, 18}};

typedef struct Check {
    Ctx *cx;
    const ForeignRelation *relation;
    int version; /* that the server must have */
    bool is_shippable;
} Check;

bool pgfdw_is_built_in(Oid oid)
{
    return oid < OID_FIRST_GENERATED;
}

/* ---- objects ---- */

static Status check_object(Check *c, CatTableNo catalog, Oid oid)
{
    const char *list = foreign_option(c->relation->server.options, "extensions"), *name = NULL;
    CatView *view = &c->cx->session->view;
    Oid extension = 0;
    if (pgfdw_is_built_in(oid) || !c->is_shippable) {
        return ST_OK;
    }
    c->is_shippable = false;
    if (list != NULL && oid >= OID_FIRST_NORMAL) {
        TRY(catalog_extension_of(c->cx, view, (CatAddress){cat_table_defs[catalog].oid, oid, 0}, &extension));
    }
    if (extension != 0) {
        TRY(catalog_extension_name(c->cx, view, extension, &name));
        c->is_shippable = postgres_fdw_lists_extension(list, name);
    }
    return ST_OK;
}

static Status check_function(Check *c, const FnRow *fn)
{
    for (size_t i = 0; i < ARRAY_LEN(NEWER_FUNCTIONS); i++) {
        if (fn->oid >= NEWER_FUNCTIONS[i].first && fn->oid <= NEWER_FUNCTIONS[i].last &&
            NEWER_FUNCTIONS[i].version > c->version) {
            c->version = NEWER_FUNCTIONS[i].version;
        }
    }
    for (unsigned i = 0; i < fn->nargs; i++) { /* The binder may call such a function, but no SQL text can. */
        c->is_shippable &= fn->args[i] != OID_INTERNAL;
    }
    c->is_shippable &= fn->volatility == 'i';
    return check_object(c, CAT_pg_proc, fn->oid);
}

/* An OID alias means another object there. The built-in configurations of text search are the same everywhere. */
static bool names_local_object(const Expr *e)
{
    const Oid element = type_element(e->type.oid);
    switch (element != 0 ? element : e->type.oid) {
    case OID_REGCONFIG:
    case OID_REGDICTIONARY:
        return element != 0 || !expr_is_const(e) || (e->u.value != NULL && (Oid)e->u.value->i32 >= OID_FIRST_OWN);
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGNAMESPACE:
    case OID_REGROLE:
    case OID_REGCOLLATION: return true;
    default: return false;
    }
}

/* A column or a parameter of a domain is sent as one of its base type. */
static Status check_type(Check *c, const Expr *e)
{
    const TypeRow *row = type_by_oid(e->type.oid);
    const bool shows_domain = e->kind == EXPR_CONST || e->kind == EXPR_CALL || e->kind == EXPR_ARRAY;
    c->is_shippable &=
        row != NULL && row->kind != 'p' && !type_is_composite_or_array(&e->type) && !names_local_object(e);
    return check_object(c, CAT_pg_type, shows_domain ? type_declared(&e->type) : e->type.oid);
}

/* ---- collations ---- */

static bool is_default(Oid collation)
{
    return collation == 0 || collation == COLLATION_DEFAULT;
}

static bool is_of_table(const Expr *e)
{
    return (e->facts & (EXPR_HAS_COLUMN | EXPR_HAS_CASE_VALUE)) != 0;
}

/* The text of a constant or a parameter shows no collation, so a column beside it must bring the same one. */
static bool collations_come_from_columns(const Expr *e)
{
    Oid of_columns = 0, of_values = 0;
    for (uint32_t i = 0; i < e->nargs; i++) {
        const Oid collation = e->args[i]->type.collation;
        Oid *found = is_of_table(e->args[i]) ? &of_columns : &of_values;
        if (!is_default(collation) && *found != 0 && *found != collation) {
            return false;
        }
        *found = is_default(collation) ? *found : collation;
    }
    return of_values == 0 || of_values == of_columns;
}

/* Otherwise a text has the default collation of the remote database there, such as that of `facts ->> 'name'`. */
static bool has_collation_of_column(const Expr *e)
{
    bool has = e->kind == EXPR_COLUMN || e->kind == EXPR_CASE_VALUE;
    for (uint32_t i = 0; i < e->nargs && !has && e->type.collation != 0; i++) {
        has = has_collation_of_column(e->args[i]);
    }
    return has && e->type.collation != 0;
}

static bool is_local_text(const Expr *e)
{
    return e->type.collation != 0 && is_of_table(e) && !has_collation_of_column(e);
}

/* Equality, LIKE and searches for a substring are the same under all deterministic collations. */
static bool call_depends_on_collation(const Expr *e)
{
    const OperRow *op = oper_by_oid(e->u.call->oper);
    if (op != NULL && op->name[strspn(op->name, "<=>")] == '\0') {
        return strcmp(op->name, "=") != 0 && strcmp(op->name, "<>") != 0;
    }
    const uint32_t use = expr_properties(e) & FN_COLLATES_MASK;
    return use != 0 && use != FN_COLLATES_SEARCH && use != FN_COLLATES_LIKE;
}

static bool needs_local_collation(const Expr *e)
{
    bool has_local = false, has_column = false;
    for (uint32_t i = 0; i < e->nargs; i++) {
        has_local |= is_local_text(e->args[i]);
        has_column |= has_collation_of_column(e->args[i]);
    }
    if (e->kind == EXPR_AGGREGATE) { /* It may sort by any of its arguments. */
        return has_local;
    }
    return (e->kind == EXPR_CALL || e->kind == EXPR_ANY_ALL) && has_local && !has_column &&
           call_depends_on_collation(e);
}

/* ---- nodes ---- */

static Status check_call(Check *c, const ExprCall *call)
{
    if (call->call.fn != NULL) {
        TRY(check_function(c, call->call.fn));
    }
    return call->oper != 0 ? check_object(c, CAT_pg_operator, call->oper) : ST_OK;
}

static bool is_cast(const Expr *call)
{
    return call->op == EXPR_FORM_CAST_EXPLICIT || call->op == EXPR_FORM_CAST_IMPLICIT;
}

/* Returns whether a cast is one function or none, and works neither through text nor on the elements of an array. */
static bool is_direct_cast(const Expr *cast)
{
    const Oid from = cast->args[0]->type.oid, to = cast->type.oid;
    const CastRow *row = cast_find(from, to);
    return cast->u.call->relabel || (from == to ? type_element(to) == 0 : row != NULL && row->method != 'i');
}

static Status check_kind(Check *c, const Expr *e)
{
    switch ((ExprKind)e->kind) {
    case EXPR_CONST:
    case EXPR_COLUMN:
    case EXPR_CASE_VALUE:
    case EXPR_AND:
    case EXPR_OR:
    case EXPR_NOT:
    case EXPR_NULL_TEST:
    case EXPR_ARRAY: return ST_OK;
    /* The text of these two cannot name the schema of their "=". */
    case EXPR_CASE: c->is_shippable &= e->op == 0 || pgfdw_is_built_in(e->args[0]->type.oid); return ST_OK;
    case EXPR_DISTINCT: c->is_shippable &= pgfdw_is_built_in(e->u.call->oper); return check_call(c, e->u.call);
    case EXPR_PARAM: c->is_shippable &= e->op == EXPR_PARAM_EXTERN; return ST_OK;
    case EXPR_SUBSCRIPT:
        c->is_shippable &= e->op == 0 && type_by_oid(e->args[0]->type.oid) != NULL &&
                           type_by_oid(e->args[0]->type.oid)->category == 'A';
        return ST_OK;
    case EXPR_CALL:
        if (e->op == EXPR_FORM_REP) {
            return ST_OK;
        }
        c->is_shippable &= !is_cast(e) || is_direct_cast(e);
        return check_call(c, e->u.call);
    case EXPR_ANY_ALL: return check_call(c, e->u.call);
    case EXPR_AGGREGATE:
        c->is_shippable &= e->u.aggregate->norder == 0 || (e->u.aggregate->order_flags[0] & EXPR_ORDER_UNIQUE) == 0;
        return check_function(c, e->u.aggregate->fn);
    default: c->is_shippable = false; return ST_OK;
    }
}

static Status check_node(Check *c, const Expr *e)
{
    c->is_shippable &= os_stack_ok(OS_STACK_RESERVE) && collations_come_from_columns(e);
    TRY(check_type(c, e));
    TRY(check_kind(c, e));
    for (uint32_t i = 0; i < e->nargs && c->is_shippable; i++) {
        TRY(check_node(c, e->args[i]));
    }
    c->is_shippable = c->is_shippable && !needs_local_collation(e); /* The stack has room for this depth. */
    return ST_OK;
}

Status pgfdw_can_evaluate(Ctx *cx, const ForeignRelation *relation, const Expr *e, bool *out_can)
{
    Check c = {cx, relation, 0, (e->facts & (EXPR_HAS_STABLE | EXPR_HAS_VOLATILE)) == 0};
    Link *link = NULL;
    TRY(check_node(&c, e));
    c.is_shippable = c.is_shippable && !is_local_text(e); /* It may be a sort key. */
    if (c.is_shippable && c.version > 0) {
        TRY(link_acquire(cx->session, relation, &link));
        c.is_shippable = !remote_is_broken(link->remote) && link->remote->client->version >= c.version;
        link_release(link);
    }
    *out_can = c.is_shippable;
    return ST_OK;
}
