/*
 * bind/hypothetical.c: rank(x) WITHIN GROUP (ORDER BY k) and its like: which place would x have among the rows?
 *
 * No row needs to be kept or sorted for that: it is enough to count those before x. So while a query's aggregates become columns, such a call
 * becomes count(*) FILTER (WHERE k comes before x), and what its name makes of the number.
 */
#include "bind/bind_int.h"
#include "bind/derive/collation.h"

typedef struct Counts {
    Binder *b;
    const Expr *call;
    BindCountColumn *column;
    void *arg;
} Counts;

enum { COUNT_ANY = 2147, COUNT_STAR = 2803 }; /* count("any"), count(*) */

/* Does the row's key come before x? `rest` decides when they are equal. */
static Status comes_before(Binder *b, const Expr *key, const Expr *x, unsigned flags, const Expr *rest,
                           const Expr **out)
{
    const ExprBuilder *e = &b->c.b;
    const bool descending = flags & 1, nulls_first = flags & 2;
    const Expr *nulls[2], *equal[2], *parts[7];
    TRY(expr_null_test(e, key, false, &nulls[0]));
    TRY(expr_null_test(e, x, false, &nulls[1]));
    TRY(expr_and(e, nulls, 2, &equal[0]));
    TRY(bind_operator(&b->c, "=", key, x, -1, &equal[1]));
    TRY(expr_or(e, equal, 2, &parts[0]));
    parts[1] = rest;
    parts[2] = nulls[0];
    TRY(expr_const_bool(e, nulls_first, &parts[3]));
    parts[4] = nulls[1];
    TRY(expr_const_bool(e, !nulls_first, &parts[5]));
    TRY(bind_operator(&b->c, descending ? ">" : "<", key, x, -1, &parts[6]));
    TRY(expr_case(e, false, parts, ARRAY_LEN(parts), -1, out));
    return bind_collations(b, *out);
}

/* The condition for rows before x, and its peers if `peers`. */
static Status condition(const Counts *c, bool peers, const Expr **out)
{
    const ExprAggregate *a = c->call->u.aggregate;
    const Expr *const *x = c->call->args, *const *keys = x + a->ndirect;
    TRY(expr_const_bool(&c->b->c.b, peers, out));
    for (uint32_t i = a->norder; i > 0; i--) {
        TRY(comes_before(c->b, keys[i - 1], x[i - 1], a->order_flags[i - 1], *out, out));
    }
    return ST_OK;
}

/* How many rows the call's FILTER lets through for which `which` holds (NULL: all), or how many different ones. */
static Status count(const Counts *c, const Expr *which, bool distinct, const Expr **out)
{
    const ExprAggregate *a = c->call->u.aggregate;
    const ExprBuilder *e = &c->b->c.b;
    const Expr *args[2], *filters[2];
    const ValueType int8 = value_type_of(OID_INT8);
    uint32_t n = 0, n_filters = 0;
    ExprAggregate agg = {.fn = fn_by_oid(distinct ? COUNT_ANY : COUNT_STAR), .distinct = distinct, .star = !distinct};
    agg.agg = agg_row(agg.fn->oid);
    if (distinct) {
        agg.nargs = 1;
        TRY(expr_row(e, c->call->args + a->ndirect, NULL, a->norder, -1, &args[n++]));
    }
    if (a->has_filter) {
        filters[n_filters++] = c->call->args[a->ndirect + a->nargs + a->norder];
    }
    if (which != NULL) {
        filters[n_filters++] = which;
    }
    if (n_filters > 0) {
        agg.has_filter = true;
        TRY(expr_and(e, filters, n_filters, &args[n]));
    }
    TRY(expr_aggregate(e, EXPR_AGGREGATE, &agg, args, &int8, c->call->location, out));
    return c->column(c->arg, *out, out);
}

static Status plus_one(Binder *b, const Expr *e, const Expr **out)
{
    const ValueType int8 = value_type_of(OID_INT8);
    const int64_t one = 1;
    const Expr *constant;
    TRY(expr_const(&b->c.b, &int8, &one, -1, &constant));
    return bind_operator(&b->c, "+", e, constant, -1, out);
}

/* part / all as double precision; 0 where there are no rows. */
static Status share(Binder *b, const Expr *part, const Expr *all, const Expr **out)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    const double zero = 0;
    const Expr *parts[3];
    TRY(coerce_cast(&b->c, part, &float8, -1, &part));
    TRY(coerce_cast(&b->c, all, &float8, -1, &all));
    TRY(expr_const(&b->c.b, &float8, &zero, -1, &parts[1]));
    TRY(bind_operator(&b->c, "=", all, parts[1], -1, &parts[0]));
    TRY(bind_operator(&b->c, "/", part, all, -1, &parts[2]));
    return expr_case(&b->c.b, false, parts, ARRAY_LEN(parts), -1, out);
}

Status bind_hypothetical(Binder *b, const Expr *call, BindCountColumn *column, void *arg, const Expr **out)
{
    const Counts c = {b, call, column, arg};
    const char *name = call->u.aggregate->fn->name;
    const bool cume_dist = strcmp(name, "cume_dist") == 0;
    const Expr *before, *all;
    TRY(condition(&c, cume_dist, &before));
    TRY(count(&c, before, strcmp(name, "dense_rank") == 0, &before));
    if (!cume_dist && strcmp(name, "percent_rank") != 0) {
        return plus_one(b, before, out);
    }
    TRY(count(&c, NULL, false, &all));
    if (cume_dist) {
        TRY(plus_one(b, before, &before));
        TRY(plus_one(b, all, &all));
    }
    return share(b, before, all, out);
}

Status bind_hypothetical_args(Binder *b, const FnRow *fn, const Expr **args, uint32_t n, uint32_t n_keys,
                              int32_t location)
{
    static const char what[] = "WITHIN GROUP";
    uint32_t direct = n - n_keys;
    if (direct != n_keys) {
        Status st = bind_error(b, location, ST_UNDEFINED_FUNCTION, "function %s does not exist", fn->name);
        err_hint(b->cx->err,
                 "To use the hypothetical-set aggregate %s, the number of hypothetical direct arguments (here %u) must "
                 "match the number of ordering columns (here %u).",
                 fn->name, direct, n_keys);
        return st;
    }
    for (uint32_t i = 0; i < n_keys; i++) {
        const Expr *pair[2] = {args[i], args[direct + i]};
        Oid type;
        TRY(coerce_common_type(&b->c, pair, 2, what, &type));
        TRY(coerce_all(&b->c, pair, 2, type, what));
        args[i] = pair[0];
        args[direct + i] = pair[1];
    }
    return ST_OK;
}
