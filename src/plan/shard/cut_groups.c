/*
 * plan/shard/cut_groups.c: aggregation.
 *
 * Rows that are grouped by a key column meet in one group. Otherwise the aggregate is done in two halves, both of them ordinary aggregates:
 * avg(x) becomes sum(sum(x)) / sum(count(x)). The arguments of a DISTINCT aggregate become further keys of the lower half.
 */
#include "plan/shard/cutter.h"
#include "types/agg/agg.h"
#include "types/extensions/extension.h"

typedef struct Half {
    Exprs keys, calls;
    Columns key_columns, call_columns;
} Half;

typedef struct Halves {
    Cutter *c;
    Half lower, upper;
} Halves;

/* ---- which aggregates ---- */

typedef enum Combination { COMBINE_NONE, COMBINE_COUNT, COMBINE_SUM, COMBINE_AVERAGE, COMBINE_SAME } Combination;

static Combination combination_of(const Expr *call)
{
    const ExprAggregate *a = call->u.aggregate;
    const bool adds = !oid_is_of_extension(a->fn->oid); /* The parts of a sum are combined by built-in functions. */
    switch (a->norder == 0 ? agg_kind(a->fn) : AGG_KIND_OTHER) {
    case AGG_KIND_COUNT: return COMBINE_COUNT;
    case AGG_KIND_SUM: return adds ? COMBINE_SUM : COMBINE_NONE;
    case AGG_KIND_AVG: return adds ? COMBINE_AVERAGE : COMBINE_NONE;
    case AGG_KIND_MIN:
    case AGG_KIND_MAX:
    case AGG_KIND_BITWISE: return COMBINE_SAME;
    default: return COMBINE_NONE;
    }
}

static bool is_combined(const Expr *call, bool combines_distinct)
{
    return combination_of(call) != COMBINE_NONE && (!call->u.aggregate->distinct || combines_distinct);
}

/*
 * Equal keys are in one group, so DISTINCT of a key can be done there. But a group must then give one row for each row of the result: grouping sets
 * and the further keys of other aggregates would let one value count in several.
 */
static bool can_combine_distinct(const Spread *s, const LogicalAggregate *a)
{
    bool can = a->grouping_sets == NULL;
    for (uint32_t i = 0; i < a->aggregates.n && can; i++) {
        const Expr *call = a->aggregates.v[i];
        can = is_combined(call, call->u.aggregate->distinct && spread_key(s, call->args[0]) != NULL);
    }
    return can;
}

static bool can_halve(const Spread *s, const LogicalAggregate *a)
{
    const bool combines_distinct = can_combine_distinct(s, a);
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        const Expr *call = a->aggregates.v[i];
        bool by_keys = call->u.aggregate->distinct && call->u.aggregate->ndirect == 0;
        for (uint32_t k = 0; k < call->nargs; k++) {
            by_keys &= expr_is_const(call->args[k]) || type_is_hashable(call->args[k]->type.oid);
        }
        if (!by_keys && !is_combined(call, combines_distinct)) {
            return false;
        }
    }
    return true;
}

/* ---- the halves ---- */

static Status add_column(Cutter *c, const Expr *e, Exprs *exprs, Columns *columns, const Expr **out)
{
    uint32_t at = 0;
    for (bool same = false; at < exprs->n; at++) {
        TRY(exprs->v[at]->hash == e->hash ? expr_equal(exprs->v[at], e, c->p.cx->err, &same) : ST_OK);
        if (same && exprs->v[at]->type.collator == e->type.collator) {
            break;
        }
    }
    if (at == exprs->n) {
        LogicalColumn column;
        TRY(split_new_column(c, &e->type, "?column?", &column));
        TRY(ADD(c, exprs, e));
        TRY(ADD(c, columns, column));
    }
    return tree_column(c, &columns->v[at], out);
}

static Status add_call(Cutter *c, Half *h, const Expr *call, const Expr **out)
{
    return add_column(c, call, &h->calls, &h->call_columns, out);
}

/* `argument` 0: the one of that name that takes any value. */
static const FnRow *aggregate_named(const char *name, Oid argument)
{
    uint32_t first;
    const uint32_t n = fn_by_name(str_from(name), &first);
    for (uint32_t i = 0; i < n; i++) {
        const FnRow *fn = &fn_rows[fn_name_index[first + i]];
        if (fn->nargs == 1 && (argument == 0 || fn->args[0] == argument)) {
            return fn;
        }
    }
    UNREACHABLE();
}

/* `fn` of `arg`, with the DISTINCT and FILTER of `like`, which may be NULL. */
static Status make_call(Cutter *c, const FnRow *fn, const Expr *like, const Expr *arg, const ValueType *type,
                        const Expr **out)
{
    ExprAggregate a = {.fn = fn, .agg = agg_row(fn->oid), .nargs = 1};
    const Expr *args[2] = {arg, NULL};
    const ValueType result = type != NULL ? *type : value_type_of(fn->rettype);
    if (like != NULL) {
        a.distinct = like->u.aggregate->distinct;
        a.has_filter = like->u.aggregate->has_filter;
        args[1] = like->args[like->nargs - 1];
    }
    return expr_aggregate(&c->p.b, EXPR_AGGREGATE, &a, args, &result, -1, out);
}

static Status cast_to(Cutter *c, Oid oid, const Expr **io)
{
    const ValueType type = value_type_of(oid);
    return (*io)->type.oid == oid ? ST_OK : expr_cast(&c->p.b, *io, &type, EXPR_FORM_CAST_IMPLICIT, false, -1, io);
}

/* The sum over all groups of a call of the lower half. */
static Status total_of(Halves *h, const Expr *call, const Expr **out)
{
    const Expr *part;
    TRY(add_call(h->c, &h->lower, call, &part));
    TRY(make_call(h->c, aggregate_named("sum", part->type.oid), NULL, part, NULL, out));
    return add_call(h->c, &h->upper, *out, out);
}

static const OperRow *division(Oid left, Oid right)
{
    uint32_t first;
    const uint32_t n = oper_by_name(STR_LIT("/"), &first);
    for (uint32_t i = 0; i < n; i++) {
        const OperRow *op = &oper_rows[oper_name_index[first + i]];
        if (op->left == left && op->right == right) {
            return op;
        }
    }
    UNREACHABLE();
}

/* Without rows the sum is NULL, so nothing is divided by zero. */
static Status combine_average(Halves *h, const Expr *call, const Expr **out)
{
    Cutter *c = h->c;
    const Oid result = call->type.oid, divisor = result == OID_NUMERIC ? OID_NUMERIC : OID_FLOAT8;
    const Expr *arg = call->args[0], *sum, *count;
    TRY(make_call(c, aggregate_named("count", 0), call, arg, NULL, &count));
    TRY(result == OID_FLOAT8 ? cast_to(c, OID_FLOAT8, &arg) : ST_OK);
    TRY(make_call(c, aggregate_named("sum", arg->type.oid), call, arg, NULL, &sum));
    TRY(total_of(h, sum, &sum));
    TRY(total_of(h, count, &count));
    TRY(cast_to(c, divisor, &count));
    return expr_operator(&c->p.b, division(result, divisor), sum, count, result, 0, -1, out);
}

static Status combine(Halves *h, const Expr *call, const Expr **out)
{
    Cutter *c = h->c;
    const Combination how = combination_of(call);
    if (how == COMBINE_AVERAGE) {
        return combine_average(h, call, out);
    }
    if (how == COMBINE_SAME) {
        TRY(add_call(c, &h->lower, call, out));
        TRY(call->type.collation != 0 || call->type.collator != NULL
                ? expr_order_as(&c->p.b, *out, &call->args[0]->type, out)
                : ST_OK);
        TRY(make_call(c, call->u.aggregate->fn, NULL, *out, &call->type, out));
        return add_call(c, &h->upper, *out, out);
    }
    const Expr *either[2];
    const int64_t zero = 0;
    TRY(total_of(h, call, &either[0]));
    TRY(cast_to(c, call->type.oid, &either[0]));
    *out = either[0];
    TRY(how == COMBINE_COUNT ? expr_const(&c->p.b, &call->type, &zero, -1, &either[1]) : ST_OK);
    return how == COMBINE_COUNT ? expr_coalesce(&c->p.b, either, 2, -1, out) : ST_OK;
}

/*
 * Makes the arguments of `call` keys of the partial aggregate, and leaves the call to the final one. An argument is
 * computed only for the rows that FILTER passes.
 */
static Status regroup(Halves *h, const Expr *call, const Expr **out)
{
    Cutter *c = h->c;
    const Expr *filter = call->u.aggregate->has_filter ? call->args[call->nargs - 1] : NULL;
    Exprs args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        const Expr *arg = call->args[i];
        if (filter != NULL && i + 1 < call->nargs && arg->kind != EXPR_COLUMN && !expr_is_const(arg)) {
            const Expr *choice[3] = {filter, arg, NULL};
            TRY(expr_const_null(&c->p.b, &arg->type, &choice[2]));
            TRY(expr_case(&c->p.b, false, choice, ARRAY_LEN(choice), -1, &arg));
            TRY(expr_order_as(&c->p.b, arg, &call->args[i]->type, &arg));
        }
        TRY(expr_is_const(arg) ? ST_OK : add_column(c, arg, &h->lower.keys, &h->lower.key_columns, &arg));
        TRY(ADD(c, &args, arg));
    }
    if (h->lower.keys.n == 0) { /* without a key, a group that has no rows would give one */
        const Expr *any;
        TRY(expr_const_bool(&c->p.b, true, &any));
        TRY(add_column(c, any, &h->lower.keys, &h->lower.key_columns, &any));
    }
    TRY(expr_with_args(&c->p.b, call, args.v, out));
    return add_call(c, &h->upper, *out, out);
}

static Status half_node(Cutter *c, const Half *h, const Columns *groupings, Logical **io)
{
    const Columns *lists[] = {&h->key_columns, &h->call_columns, groupings};
    Columns all = {0};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        for (uint32_t k = 0; k < lists[i]->n; k++) {
            TRY(ADD(c, &all, lists[i]->v[k]));
        }
    }
    TRY(tree_node(c, LOGICAL_AGGREGATE, *io, NULL, io));
    (*io)->columns = (LogicalColumns){all.v, all.n};
    (*io)->u.aggregate = (LogicalAggregate){.keys = {h->keys.v, h->keys.n}, .aggregates = {h->calls.v, h->calls.n}};
    return ST_OK;
}

/* A new column of the upper half that stands for one of the aggregate's. */
static Status stand_in(Cutter *c, const LogicalColumn *of, Columns *to, const Expr **out)
{
    LogicalColumn column;
    TRY(split_new_column(c, &of->type, of->name, &column));
    TRY(tree_column(c, &column, out));
    return ADD(c, to, column);
}

/*
 * Splits the aggregate `l` into a partial one in the groups and a final one in the coordinator. A projection gives the
 * results their old ids. `l` must have been fitted to the part.
 */
static Status halve(Cutter *c, const Logical *l, Part *io)
{
    const LogicalAggregate *a = &l->u.aggregate;
    const bool combines_distinct = can_combine_distinct(&io->spread, a);
    Halves h = {.c = c};
    Exprs results = {0};
    Columns groupings = {0};
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const Expr *e;
        if (i < a->keys.n) {
            TRY(add_column(c, a->keys.v[i], &h.lower.keys, &h.lower.key_columns, &e));
            TRY(ADD(c, &h.upper.keys, e));
            TRY(stand_in(c, &l->columns.v[i], &h.upper.key_columns, &e));
        } else if (i < a->keys.n + a->aggregates.n) {
            const Expr *call = a->aggregates.v[i - a->keys.n];
            TRY(is_combined(call, combines_distinct) ? combine(&h, call, &e) : regroup(&h, call, &e));
        } else {
            TRY(stand_in(c, &l->columns.v[i], &groupings, &e));
        }
        TRY(ADD(c, &results, e));
    }
    TRY(half_node(c, &h.lower, &(Columns){0}, &io->tree));
    TRY(part_gather(c, io));
    TRY(half_node(c, &h.upper, &groupings, &io->tree));
    LogicalAggregate *upper = &io->tree->u.aggregate;
    upper->groupings = a->groupings;
    upper->grouping_values = a->grouping_values;
    upper->grouping_sets = a->grouping_sets;
    upper->n_grouping_sets = a->n_grouping_sets;
    TRY(tree_node(c, LOGICAL_PROJECT, io->tree, NULL, &io->tree));
    io->tree->columns = l->columns;
    io->tree->u.project = (LogicalExprs){results.v, results.n};
    return ST_OK;
}

/* ---- the operator ---- */

static bool depends_on_order(const LogicalAggregate *a)
{
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        const Expr *call = a->aggregates.v[i];
        if (combination_of(call) == COMBINE_NONE || call->type.oid == OID_FLOAT4 || call->type.oid == OID_FLOAT8) {
            return true;
        }
    }
    return false;
}

static Status put_aggregate(Cutter *c, const Logical *l, Part *io)
{
    const LogicalAggregate *a = &l->u.aggregate;
    const bool is_keyed = a->keys.n > 0 && a->grouping_sets == NULL;
    Spread *s = &io->spread;
    if (part_is_remote(io) && !spread_is_single(s) && !(is_keyed && spread_has_exact_key(s, &a->keys))) {
        Logical *fitted = NULL;
        TRY(can_halve(s, a) && l->columns.n > 0 ? fit_node(c, io, l, 0, &fitted) : ST_OK);
        if (fitted != NULL) {
            return halve(c, fitted, io);
        }
        TRY(part_gather(c, io));
    }
    TRY(part_put(c, l, io));
    io->is_unsettled |= s->site == SITE_ANY && depends_on_order(a);
    TRY(part_is_remote(io) && !is_keyed ? spread_undivide(c, s) : ST_OK);
    return spread_rename(c, s, is_keyed ? &a->keys : &(LogicalExprs){0}, &l->columns);
}

Status cut_aggregate(Cutter *c, const Logical *l, const Exprs *conds, Part *out)
{
    ASSERT(l->kind == LOGICAL_AGGREGATE);
    TRY(ctids_add_keys(c, &l));
    const LogicalAggregate *a = &l->u.aggregate;
    Exprs below = {0}, above = {0};
    TRY(a->keys.n > 0 && a->grouping_sets == NULL ? cut_push(c, l, &a->keys, conds, &below, &above)
                                                  : plan_append(&c->p, &above, conds));
    TRY(cut_settled(c, l->left, &below, out));
    TRY(put_aggregate(c, l, out));
    return part_apply(c, out, &above);
}
