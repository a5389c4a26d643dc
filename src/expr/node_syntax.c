/*
 * expr/node_syntax.c: nodes for what SQL has a syntax of its own for: AND, CASE, ARRAY[], sublinks, aggregates.
 */
#include "base/try.h"
#include "expr/expr_int.h"
#include "types/array/array.h"
#include "types/ops.h"
#include "types/text/collator.h"

/* ---- booleans ---- */

static Status nary(const ExprBuilder *b, ExprKind kind, const Expr *const *args, uint32_t nargs, const Expr **out)
{
    ValueType t = expr_bool_type();
    if (nargs == 0) {
        return expr_const_bool(b, kind == EXPR_AND, out);
    }
    if (nargs == 1) {
        *out = args[0];
        return ST_OK;
    }
    return expr_plain(b, kind, 0, &t, args, nargs, args[0]->location, out);
}

Status expr_and(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, const Expr **out)
{
    return nary(b, EXPR_AND, args, nargs, out);
}

Status expr_conditions(const ExprBuilder *b, const Expr *const *args, const uint32_t *written, uint32_t nargs,
                       const Expr **out)
{
    if (nargs < 2) {
        return expr_and(b, args, nargs, out);
    }
    const ValueType t = expr_bool_type();
    TRY(expr_plain(b, EXPR_AND, 1, &t, args, nargs, args[0]->location, out));
    ((Expr *)(uintptr_t)*out)->u.written = written; /* no part of the hash */
    return ST_OK;
}

Status expr_or(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, const Expr **out)
{
    return nary(b, EXPR_OR, args, nargs, out);
}

static Status test(const ExprBuilder *b, ExprKind kind, unsigned op, const Expr *arg, const Expr **out)
{
    ValueType t = expr_bool_type();
    return expr_plain(b, kind, op, &t, &arg, 1, arg->location, out);
}

Status expr_not(const ExprBuilder *b, const Expr *arg, const Expr **out)
{
    return test(b, EXPR_NOT, 0, arg, out);
}

Status expr_null_test(const ExprBuilder *b, const Expr *arg, bool is_not, const Expr **out)
{
    return test(b, EXPR_NULL_TEST, is_not, arg, out);
}

Status expr_fields_test(const ExprBuilder *b, const Expr *record, bool is_not, const Expr **out)
{
    ASSERT(record->type.oid == OID_RECORD);
    return test(b, EXPR_FIELDS_TEST, is_not, record, out);
}

Status expr_bool_test(const ExprBuilder *b, const Expr *arg, ExprBoolTest kind, const Expr **out)
{
    return test(b, EXPR_BOOL_TEST, kind, arg, out);
}

/* Resolves "=" for args[0] and args[1], and brings them to what it wants. */
static Status equality(const ExprBuilder *b, const OperRow *eq, const Expr **args, ExprCall *out)
{
    const Expr **wanted = NULL;
    *out = (ExprCall){.oper = eq->oid};
    TRY(expr_resolve(b, fn_by_oid(eq->fn), args, 2, OID_BOOL, &out->call));
    TRY(expr_wanted_args(b, &out->call, args, 2, &wanted));
    args[0] = wanted[0];
    args[1] = wanted[1];
    return ST_OK;
}

Status expr_distinct(const ExprBuilder *b, const OperRow *eq, const Expr *left, const Expr *right, bool is_not,
                     int32_t location, const Expr **out)
{
    ValueType t = expr_bool_type();
    const Expr *args[2] = {left, right};
    ExprCall call;
    TRY(equality(b, eq, args, &call));
    return expr_call_node(b, EXPR_DISTINCT, is_not, &call, &t, args, 2, location, out);
}

Status expr_nullif(const ExprBuilder *b, const OperRow *eq, const Expr *left, const Expr *right, int32_t location,
                   const Expr **out)
{
    if (left->type.oid == OID_NUMERIC && (left->facts & EXPR_HAS_VOLATILE)) {
        /* It must not stand there twice, and "=" takes this form as it is. */
        const ValueType variable = value_type_of(OID_NUMERIC);
        TRY(expr_rep(b, left, &variable, &left));
    }
    const Expr *args[3] = {left, right, left};
    ExprCall call;
    ValueType type = left->type;
    type.domain = type_has_domain(&type) ? 0 : type.domain; /* a domain might not take a NULL */
    TRY(equality(b, eq, args, &call));
    return expr_call_node(b, EXPR_NULLIF, 0, &call, &type, args, args[0] == left ? 2 : 3, location, out);
}

/* ---- choices ---- */

static bool is_result(bool has_value, uint32_t nargs, uint32_t i)
{
    return i + 1 == nargs || (i >= has_value && (i - has_value) % 2 == 1);
}

Status expr_case(const ExprBuilder *b, bool has_value, const Expr *const *args, uint32_t nargs, int32_t location,
                 const Expr **out)
{
    ASSERT(nargs >= 3u + has_value && (nargs - has_value) % 2 == 1);
    const Expr **all = arena_copy(b->arena, args, nargs * sizeof *args);
    const Expr **results = ARENA_ARRAY(b->arena, const Expr *, nargs);
    uint32_t n = 0;
    if (all == NULL || results == NULL) {
        return expr_nomem(b);
    }
    for (uint32_t i = 0; i < nargs; i++) {
        if (is_result(has_value, nargs, i)) {
            results[n++] = args[i];
        }
    }
    Status st = expr_unify(b, results, n);
    if (st != ST_OK) {
        return st;
    }
    ValueType type = results[0]->type;
    n = 0;
    for (uint32_t i = 0; i < nargs; i++) {
        if (is_result(has_value, nargs, i)) {
            type = expr_common_rep(&type, &results[n]->type);
            all[i] = results[n++];
        }
    }
    return expr_plain(b, EXPR_CASE, has_value, &type, all, nargs, location, out);
}

static Status unified(const ExprBuilder *b, ExprKind kind, unsigned op, const Expr *const *args, uint32_t nargs,
                      int32_t location, const Expr **out)
{
    ASSERT(nargs > 0);
    const Expr **all = arena_copy(b->arena, args, nargs * sizeof *args);
    if (all == NULL) {
        return expr_nomem(b);
    }
    Status st = expr_unify(b, all, nargs);
    if (st != ST_OK) {
        return st;
    }
    ValueType type = all[0]->type;
    for (uint32_t i = 1; i < nargs; i++) {
        type = expr_common_rep(&type, &all[i]->type);
    }
    return expr_plain(b, kind, op, &type, all, nargs, location, out);
}

Status expr_coalesce(const ExprBuilder *b, const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out)
{
    return unified(b, EXPR_COALESCE, 0, args, nargs, location, out);
}

Status expr_min_max(const ExprBuilder *b, bool least, const Expr *const *args, uint32_t nargs, int32_t location,
                    const Expr **out)
{
    if (type_compare(&args[0]->type) == NULL) {
        return err_set(b->cx->err, ST_UNDEFINED_FUNCTION, "could not identify a comparison function for type %s",
                       type_by_oid(args[0]->type.oid)->name);
    }
    return unified(b, EXPR_MIN_MAX, least, args, nargs, location, out);
}

/* ---- arrays and rows ---- */

Status expr_any_all(const ExprBuilder *b, const OperRow *op, bool all, const Expr *scalar, const Expr *array,
                    int32_t location, const Expr **out)
{
    ExprCall call = {.oper = op->oid};
    ValueType t = expr_bool_type();
    const Expr *args[2] = {scalar, array};
    const Expr **wanted = NULL;
    Status st =
        array_any_resolve(b->registry, fn_by_oid(op->fn), &scalar->type, &array->type, all, b->cx->err, &call.call);
    if (st == ST_OK) {
        st = expr_wanted_args(b, &call.call, args, 2, &wanted);
    }
    return st != ST_OK ? st : expr_call_node(b, EXPR_ANY_ALL, all, &call, &t, wanted, 2, location, out);
}

FnKernel *expr_syntax_kernel(ExprKind kind, bool slice, Oid container)
{
    const bool reads = kind == EXPR_SUBSCRIPT;
    if (kind == EXPR_ARRAY) {
        return k_array_ctor;
    }
    const TypeSubscript *own = type_traits(container)->subscript;
    if (own != NULL) {
        return reads ? own->get : own->put;
    }
    return reads ? (slice ? k_array_slice : k_array_get) : (slice ? k_array_put_slice : k_array_put);
}

/* A call of one of the kernels that stand for syntax. */
static Status syntax_call(const ExprBuilder *b, ExprKind kind, unsigned op, const ValueType *type,
                          const Expr *const *args, uint32_t nargs, int32_t location, const Expr **out)
{
    FnKernel *kernel = expr_syntax_kernel(kind, op != 0, nargs > 0 ? args[0]->type.oid : 0);
    ExprCall call = {.call = {.kernel = kernel, .registry = b->registry, .nargs = (uint16_t)nargs, .result = *type}};
    const Expr **wanted = NULL;
    for (uint32_t i = 0; i < nargs && i < FN_CALL_ARGS; i++) {
        call.call.args[i] = args[i]->type;
        if (args[i]->type.oid == OID_NUMERIC) {
            call.call.args[i] = value_type_of(OID_NUMERIC);
        }
    }
    Status st = expr_wanted_args(b, &call.call, args, nargs, &wanted);
    return st != ST_OK ? st : expr_call_node(b, kind, op, &call, type, wanted, nargs, location, out);
}

/* The modifier that all have, or -1. That of a domain is its base type's, which does not go for arrays of it. */
static int32_t common_typmod(const Expr *const *v, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        if (v[i]->type.domain != 0 || v[i]->type.typmod != v[0]->type.typmod) {
            return -1;
        }
    }
    return n > 0 ? v[0]->type.typmod : -1;
}

Status expr_array(const ExprBuilder *b, Oid array_type, const Expr *const *elements, uint32_t n, int32_t location,
                  const Expr **out)
{
    ValueType t = value_type_of(array_type);
    if (n > EXPR_ARRAY_MAX) {
        return err_set(b->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "array constructor has more than %d elements",
                       EXPR_ARRAY_MAX);
    }
    t.typmod = common_typmod(elements, n);
    return syntax_call(b, EXPR_ARRAY, 0, &t, elements, n, location, out);
}

Status expr_row(const ExprBuilder *b, const Expr *const *fields, const char *const *names, uint32_t n, int32_t location,
                const Expr **out)
{
    ValueType t = value_type_of(OID_RECORD);
    Expr *e = expr_new(b, EXPR_ROW, 0, &t, fields, n, location);
    if (e == NULL) {
        return expr_nomem(b);
    }
    e->u.names = names;
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_of_composite(const ExprBuilder *b, const Expr *records, Oid type, const Expr **out)
{
    if (records->type.domain == type) {
        *out = records;
        return ST_OK;
    }
    ASSERT(type_holds_records(records->type.oid));
    Expr *copy = arena_copy(b->arena, records, sizeof *records);
    if (copy == NULL) {
        return expr_nomem(b);
    }
    copy->type.domain = type;
    copy->derivation = EXPR_NOT_DERIVED; /* The type brings the collations of its attributes. */
    *out = expr_seal(copy);
    return ST_OK;
}

Status expr_composite(const ExprBuilder *b, const ValueType *type, const Expr *const *fields, uint32_t n,
                      int32_t location, const Expr **out)
{
    ASSERT(type_is_composite(type));
    return expr_plain(b, EXPR_ROW, 0, type, fields, n, location, out);
}

bool expr_row_op(const char *name, ExprRowOp *out)
{
    static const char *const order[] = {
        [EXPR_ROW_LT] = "<", [EXPR_ROW_LE] = "<=", [EXPR_ROW_GE] = ">=", [EXPR_ROW_GT] = ">"};
    for (unsigned i = 0; i < ARRAY_LEN(order); i++) {
        if (strcmp(name, order[i]) == 0) {
            *out = (ExprRowOp)i;
            return true;
        }
    }
    return false;
}

Status expr_row_compare(const ExprBuilder *b, ExprRowOp op, const Expr *const *left, const Expr *const *right,
                        uint32_t n, int32_t location, const Expr **out)
{
    ValueType t = expr_bool_type();
    const Expr **all = ARENA_ARRAY(b->arena, const Expr *, 2 * (size_t)n);
    if (all == NULL) {
        return expr_nomem(b);
    }
    for (uint32_t i = 0; i < n; i++) {
        const Expr *pair[2] = {left[i], right[i]};
        ASSERT(left[i]->type.oid == right[i]->type.oid);
        Status st = expr_unify(b, pair, 2);
        if (st != ST_OK) {
            return st;
        }
        all[i] = pair[0];
        all[n + i] = pair[1];
    }
    return expr_plain(b, EXPR_ROW_COMPARE, op, &t, all, 2 * n, location, out);
}

Status expr_subscript(const ExprBuilder *b, const Expr *array, bool slice, const Expr *const *subscripts, uint32_t n,
                      int32_t location, const Expr **out)
{
    const Expr *args[1 + 2 * ARRAY_DIMS_MAX];
    uint32_t max = slice ? 2 * ARRAY_DIMS_MAX : ARRAY_DIMS_MAX;
    if (n > max) {
        return err_set(b->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%u) exceeds the maximum allowed (%d)", slice ? n / 2 : n,
                       ARRAY_DIMS_MAX);
    }
    args[0] = array;
    memcpy(args + 1, subscripts, n * sizeof *args);
    const TypeSubscript *own = type_traits(array->type.oid)->subscript;
    if (own != NULL) {
        const ValueType part = value_type_of(own->result);
        return syntax_call(b, EXPR_SUBSCRIPT, false, &part, args, n + 1, location, out);
    }
    ValueType t = slice ? array->type : value_type_of(type_element(array->type.oid));
    if (slice && (t.oid == OID_INT2VECTOR || t.oid == OID_OIDVECTOR)) { /* A slice begins at 1, and a vector at 0. */
        t.oid = type_array(type_element(t.oid));
    }
    t.typmod = array->type.typmod;
    type_copy_collation(&t, &array->type);
    t.domain = 0; /* what holds for the whole need not hold for a slice */
    return syntax_call(b, EXPR_SUBSCRIPT, slice, &t, args, n + 1, location, out);
}

Status expr_store(const ExprBuilder *b, const Expr *array, const Expr *value, bool slice, const Expr *const *subscripts,
                  uint32_t n, int32_t location, const Expr **out)
{
    const Expr *args[2 + 2 * ARRAY_DIMS_MAX] = {array, value};
    ASSERT(n <= 2 * ARRAY_DIMS_MAX); /* the place was read as one before, by expr_subscript's rules */
    memcpy(args + 2, subscripts, n * sizeof *args);
    return syntax_call(b, EXPR_STORE, slice, &array->type, args, n + 2, location, out);
}

Status expr_field(const ExprBuilder *b, const Expr *row, uint32_t field, const ValueType *type, int32_t location,
                  const Expr **out)
{
    return expr_numbered(b, EXPR_FIELD, 0, field, type, &row, 1, location, out);
}

/* ---- the rest ---- */

Status expr_session(const ExprBuilder *b, ExprSessionOp op, int32_t precision, const Expr *body, int32_t location,
                    const Expr **out)
{
    return expr_numbered(b, EXPR_SESSION, op, (uint32_t)(precision + 1), &body->type, &body, 1, location, out);
}

Status expr_once(const ExprBuilder *b, const Expr *arg, ColumnId id, const Expr **out)
{
    return expr_numbered(b, EXPR_ONCE, 0, id, &arg->type, &arg, 1, arg->location, out);
}

Status expr_collate(const ExprBuilder *b, const Expr *arg, Oid collation, int32_t location, const Expr **out)
{
    ValueType t = arg->type;
    t.collation = collation;
    return expr_plain(b, EXPR_COLLATE, 0, &t, &arg, 1, location, out);
}

Status expr_collate_as(const ExprBuilder *b, const Expr *arg, const ValueType *as, const Expr **out)
{
    Expr *e = expr_is_const(arg) ? arena_copy(b->arena, arg, sizeof *arg)
                                 : expr_new(b, EXPR_COLLATE, 1, &arg->type, &arg, 1, arg->location);
    if (e == NULL) {
        return expr_nomem(b);
    }
    type_copy_collation(&e->type, as);
    e->derivation = EXPR_DERIVED_IMPLICIT;
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_order_as(const ExprBuilder *b, const Expr *arg, const ValueType *as, const Expr **out)
{
    *out = arg;
    return collator_order(arg->type.collator) == collator_order(as->collator) ? ST_OK
                                                                              : expr_collate_as(b, arg, as, out);
}

Status expr_sublink(const ExprBuilder *b, ExprSublinkKind kind, const ExprSublink *sublink, const Expr *const *left,
                    uint32_t n, const ValueType *type, int32_t location, const Expr **out)
{
    Expr *e = expr_new(b, EXPR_SUBLINK, kind, type, left, n, location);
    ExprSublink *copy = arena_copy(b->arena, sublink, sizeof *sublink);
    if (e == NULL || copy == NULL) {
        return expr_nomem(b);
    }
    e->u.sublink = copy;
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_subplan(const ExprBuilder *b, bool is_volatile, uint32_t number, const Expr *const *inputs, uint32_t n,
                    const ValueType *type, int32_t location, const Expr **out)
{
    return expr_numbered(b, EXPR_SUBPLAN, is_volatile, number, type, inputs, n, location, out);
}

const FnRow expr_grouping = {.name = "GROUPING", .kind = 'a'};

Status expr_aggregate(const ExprBuilder *b, ExprKind kind, const ExprAggregate *agg, const Expr *const *args,
                      const ValueType *type, int32_t location, const Expr **out)
{
    ASSERT(kind == EXPR_AGGREGATE || kind == EXPR_WINDOW);
    uint32_t n = agg->ndirect + agg->nargs + agg->norder + agg->has_filter;
    Expr *e = expr_new(b, kind, 0, type, args, n, location);
    ExprAggregate *copy = arena_copy(b->arena, agg, sizeof *agg);
    if (e == NULL || copy == NULL) {
        return expr_nomem(b);
    }
    e->u.aggregate = copy;
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_domain(const ExprBuilder *b, const ExprDomain *d, ExprForm form, const Expr *value,
                   const Expr *const *conditions, uint32_t n, const ValueType *type, int32_t location, const Expr **out)
{
    const Expr **args = ARENA_ARRAY(b->arena, const Expr *, n + 1u);
    if (args == NULL) {
        return expr_nomem(b);
    }
    ASSERT(type->domain != 0 && rep_same(&value->type, type));
    args[0] = value;
    memcpy(args + 1, conditions, n * sizeof *args);
    Expr *e = expr_new(b, EXPR_DOMAIN, form, type, args, n + 1, location);
    if (e == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    e->u.domain = d;
    *out = expr_seal(e);
    return ST_OK;
}

Status expr_domain_value(const ExprBuilder *b, const ValueType *type, const Expr **out)
{
    return expr_plain(b, EXPR_DOMAIN_VALUE, 0, type, NULL, 0, -1, out);
}

Status expr_relabel(const ExprBuilder *b, const Expr *arg, int32_t typmod, int32_t location, const Expr **out)
{
    ExprCall call = {.relabel = true, .is_explicit = true};
    ValueType type = arg->type;
    type.domain = 0;
    type.typmod = typmod;
    Status st = cast_resolve(b->registry, &type, &type, b->cx->err, &call.call);
    return st != ST_OK ? st
                       : expr_call_node(b, EXPR_CALL, EXPR_FORM_CAST_EXPLICIT, &call, &type, &arg, 1, location, out);
}
