/*
 * plan/shard/ctid_flow.c: finds operators that could take rows of different groups for one, because their plain ctids
 * are equal.
 *
 * Key idea: a ctid and the distribution key of the same row together identify the row. So this pass follows both
 * through the finished statement. An operator may compare a value that is computed from a ctid only if it compares the
 * key too, or if all of its rows come from one group. A truth value, a count or a page number says
 * nothing of a row's identity.
 *
 * A *source* is a scan of a table or of a WITH query, and has a bit. A comparison of a ctid with a constant or a stored
 * tid has only one source, and is allowed.
 */
#include "bind/derive/walk.h"
#include "parse/ast.h"
#include "plan/build.h"
#include "plan/ctid/forms.h"
#include "plan/shard/cutter.h"
#include "types/agg/agg.h"
#include "types/geometry/geometry.h"

enum { SOURCES_MAX = 63 };
#define ANY_SOURCE (UINT64_C(1) << SOURCES_MAX) /* some row, whose key no column has */

/* The sources whose ctids a value is computed from, and those whose distribution key it holds. */
typedef struct Trace {
    uint64_t ctids, keys;
} Trace;

typedef struct Flow {
    Cutter *c;
    Trace *traces;                 /* by ColumnId */
    ColumnId sources[SOURCES_MAX]; /* the column that has the ctid */
    uint32_t n_sources;
    uint64_t tables;             /* the sources that scan tables: within one row, their ctids are of one group */
    const LogicalRemote *remote; /* whose fragment is being walked; NULL: the coordinator's tree is */
    bool is_single;              /* that fragment runs in the same one group whenever it is called */
    uint64_t local;              /* the sources that scan tables in it */
    uint64_t pinned;             /* the sources that a filter below has restricted to one key */
    uint64_t pinned_per_row;     /* likewise for each outer row, which holds only straight above the filter */
    const Logical *last;         /* the operator that was visited before */
    bool may_merge;
} Flow;

static uint64_t source_bit(Flow *f, ColumnId id)
{
    uint32_t at = 0;
    while (at < f->n_sources && f->sources[at] != id) {
        at++;
    }
    if (at == f->n_sources && at < SOURCES_MAX) {
        f->sources[f->n_sources++] = id;
    }
    return UINT64_C(1) << at;
}

static bool is_one_source(uint64_t sources)
{
    return (sources & (sources - 1)) == 0 && sources != ANY_SOURCE;
}

static Trace both(Trace a, Trace b)
{
    return (Trace){a.ctids | b.ctids, a.keys | b.keys};
}

static uint64_t without_key(Trace t)
{
    return t.ctids & (~t.keys | ANY_SOURCE);
}

/* Do equal values, in all rows of an operator's input, mean the same row? */
static bool identifies(const Flow *f, Trace t)
{
    const uint64_t open = without_key(t) & ~f->local;
    return open == 0 || (is_one_source(t.ctids) && (open & (f->pinned | f->pinned_per_row)) != 0);
}

/* ---- expressions ---- */

typedef struct Context {
    uint64_t compared_keys; /* by the conditions that stand beside this one */
    Trace case_value;
    bool skips_conditions; /* Tracing them again would double the work with each level of nesting. */
} Context;

static Status trace_expr(Flow *f, const Expr *e, Context cx, Trace *out);

static Status trace_list(Flow *f, const Expr *const *v, uint32_t n, Trace *io)
{
    for (uint32_t i = 0; i < n; i++) {
        Trace t = {0};
        TRY(trace_expr(f, v[i], (Context){0}, &t));
        *io = both(*io, t);
    }
    return ST_OK;
}

/* An AND may compare keys with =, and an OR with <>. */
static Status add_compared_keys(Flow *f, const Expr *e, const Expr *cond, uint64_t *io)
{
    const OperRow *op = cond->kind == EXPR_CALL || cond->kind == EXPR_DISTINCT ? oper_by_oid(cond->u.call->oper) : NULL;
    const bool wants_equal = (e->kind == EXPR_AND) != (cond->kind == EXPR_DISTINCT && cond->op == 0);
    Trace x = {0}, y = {0};
    if (op != NULL && strcmp(op->name, wants_equal ? "=" : "<>") == 0 && cond->nargs == 2 &&
        !(cond->facts & EXPR_HAS_SUBLINK)) {
        TRY(trace_expr(f, cond->args[0], (Context){.skips_conditions = true}, &x));
        TRY(trace_expr(f, cond->args[1], (Context){.skips_conditions = true}, &y));
    }
    *io |= x.keys != 0 && y.keys != 0 ? x.keys | y.keys : 0;
    return ST_OK;
}

/* Is it (ctid::text::point)[0], or another point's first part? */
static bool is_page_number(const Expr *e)
{
    return e->kind == EXPR_SUBSCRIPT && e->nargs == 2 && e->args[0]->type.oid == OID_POINT &&
           expr_is_const(e->args[1]) && !expr_is_null_const(e->args[1]) && e->args[1]->u.value->i32 == 0;
}

/*
 * Computes which ctids and distribution keys the result of `e` carries, and sets f->may_merge if `e` compares ctids
 * without their keys. The operands of a sublink include the columns of its query.
 */
static Status trace_node(Flow *f, const Expr *e, Context cx, Trace *out)
{
    const LogicalQuery *q = e->kind == EXPR_SUBLINK ? e->u.sublink->query : NULL;
    Trace all = {0};
    uint64_t open = 0;
    uint32_t n_with_ctids = 0;
    for (uint32_t i = 0; (e->kind == EXPR_AND || e->kind == EXPR_OR) && i < e->nargs; i++) {
        TRY(add_compared_keys(f, e, e->args[i], &cx.compared_keys));
    }
    for (uint32_t i = 0; i < e->nargs + (q != NULL ? q->output.n : 0); i++) {
        Trace t = i < e->nargs ? (Trace){0} : f->traces[q->output.v[i - e->nargs].id];
        TRY(i < e->nargs ? trace_expr(f, e->args[i], cx, &t) : ST_OK);
        if (e->kind == EXPR_CASE && e->op == 1 && i == 0) {
            cx.case_value = t;
            continue;
        }
        n_with_ctids += t.ctids != 0;
        open |= without_key(t);
        all = both(all, t);
    }
    if (n_with_ctids > 1 && ctid_is_compared_by(e) && !is_one_source(all.ctids) && (all.ctids & ~f->tables) != 0) {
        f->may_merge |= without_key((Trace){all.ctids, all.keys | cx.compared_keys}) != 0;
    }
    /* A function may lose a key that it gets alone, and a choice such as CASE returns only one of its operands. */
    all.keys &= ctids_keeps_apart(e) || q != NULL               ? UINT64_MAX
                : e->kind == EXPR_CALL || e->kind == EXPR_ARRAY ? all.ctids
                : e->kind == EXPR_FIELD                         ? 0
                                                                : all.ctids & ~open;
    *out = e->type.oid == OID_BOOL || is_page_number(e) ? (Trace){0} : all;
    return ST_OK;
}

static Status trace_expr(Flow *f, const Expr *e, Context cx, Trace *out)
{
    TRY(plan_deeper(&f->c->p));
    if (cx.skips_conditions && e->type.oid == OID_BOOL) {
        *out = (Trace){0};
        return ST_OK;
    }
    if (e->kind == EXPR_PARAM && f->remote != NULL) {
        const LogicalRemote *remote = f->remote;
        f->remote = NULL;
        const Status st = trace_expr(f, remote->call.values.v[e->u.number - 1], (Context){0}, out);
        f->remote = remote;
        return st;
    }
    if (e->kind == EXPR_COLUMN || e->kind == EXPR_CASE_VALUE) {
        *out = e->kind == EXPR_COLUMN ? f->traces[e->u.column] : cx.case_value;
        return ST_OK;
    }
    TRY(trace_node(f, e, cx, out));
    if (e->kind == EXPR_SUBLINK && e->op == EXPR_SUBLINK_ARRAY) {
        *out = (Trace){identifies(f, *out) ? 0 : ANY_SOURCE, 0};
    }
    return ST_OK;
}

static Status check_expr(void *arg, const Expr **e)
{
    return trace_list(arg, e, 1, &(Trace){0});
}

/* ---- operators that compare rows ---- */

/* The operator tells rows apart by these expressions and by `with`. */
static Status check_list(Flow *f, const Expr *const *v, uint32_t n, Trace with)
{
    TRY(trace_list(f, v, n, &with));
    f->may_merge |= !identifies(f, with);
    return ST_OK;
}

static Status check_order(Flow *f, const LogicalSort *order, uint32_t n, Trace with)
{
    for (uint32_t i = 0; i < n; i++) {
        TRY(trace_list(f, &order[i].key, 1, &with));
    }
    return check_list(f, NULL, 0, with);
}

static void check_columns(Flow *f, const LogicalColumns *columns)
{
    Trace all = {0};
    for (uint32_t i = 0; i < columns->n; i++) {
        all = both(all, f->traces[columns->v[i].id]);
    }
    f->may_merge |= !identifies(f, all);
}

/* Traces ctids through an aggregate or window call over rows that agree in `by`, and checks what it compares. */
static Status trace_call(Flow *f, const Expr *call, Trace by, Trace *out)
{
    const ExprAggregate *a = call->u.aggregate;
    const uint32_t n = a->ndirect + a->nargs;
    const bool is_mode = a->agg != NULL && a->agg->kind == 'o' && a->ndirect == 0;
    const bool makes_object = call->type.oid == OID_JSONB && n == 2; /* which keeps one value for each name */
    const bool is_unique = a->norder > 0 && (a->order_flags[0] & EXPR_ORDER_UNIQUE) != 0;
    Trace t = {0};
    TRY(a->distinct || is_mode || is_unique ? check_list(f, call->args, n + a->norder, by) : ST_OK);
    TRY(makes_object ? check_list(f, call->args, 1, by) : ST_OK);
    TRY(agg_kind(a->fn) != AGG_KIND_COUNT ? trace_list(f, call->args, a->ndirect > 0 ? n + a->norder : n, &t) : ST_OK);
    const bool is_of_one_group = (t.ctids & ~(by.keys | f->local)) == 0;
    *out = is_of_one_group ? (Trace){t.ctids, t.keys & t.ctids} : (Trace){identifies(f, t) ? 0 : ANY_SOURCE, 0};
    return ST_OK;
}

static Status trace_aggregate(Flow *f, const Logical *l)
{
    const LogicalAggregate *a = &l->u.aggregate;
    Trace always = {UINT64_MAX, UINT64_MAX};
    for (uint32_t s = 0; s < (a->grouping_sets != NULL ? a->n_grouping_sets : 1); s++) {
        Trace set = {0};
        for (uint32_t k = 0; k < a->keys.n; k++) {
            Trace *key = &f->traces[l->columns.v[k].id];
            TRY(trace_expr(f, a->keys.v[k], (Context){0}, key));
            if (a->grouping_sets == NULL || (a->grouping_sets[s] >> k & 1) != 0) {
                set = both(set, *key);
            }
        }
        f->may_merge |= !identifies(f, set);
        always = (Trace){0, always.keys & set.keys};
    }
    for (uint32_t i = 0; i < a->aggregates.n; i++) {
        TRY(trace_call(f, a->aggregates.v[i], always, &f->traces[l->columns.v[a->keys.n + i].id]));
    }
    return ST_OK;
}

static bool looks_at_peers(const LogicalWindow *w, const Expr *call)
{
    const int32_t whole = AST_FRAME_START_UNBOUNDED_PRECEDING | AST_FRAME_END_UNBOUNDED_FOLLOWING;
    switch (build_window_function(call->u.aggregate->fn)) {
    case WINDOW_ROW_NUMBER:
    case WINDOW_NTILE:
    case WINDOW_LAG:
    case WINDOW_LEAD: return false;
    case WINDOW_RANK:
    case WINDOW_DENSE_RANK:
    case WINDOW_PERCENT_RANK:
    case WINDOW_CUME_DIST: return true;
    default:
        return (w->frame & (AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES)) != 0 ||
               !((w->frame & AST_FRAME_ROWS) != 0 || (w->frame & whole) == whole);
    }
}

static Status trace_window(Flow *f, const Logical *l)
{
    const LogicalWindow *w = &l->u.window;
    Trace by = {0};
    TRY(trace_list(f, w->partition.v, w->partition.n, &by));
    f->may_merge |= !identifies(f, by);
    for (uint32_t i = 0; i < w->calls.n; i++) {
        TRY(looks_at_peers(w, w->calls.v[i]) ? check_order(f, w->order, w->n_order, by) : ST_OK);
        TRY(trace_call(f, w->calls.v[i], by, &f->traces[l->columns.v[l->columns.n - w->calls.n + i].id]));
    }
    return ST_OK;
}

/*
 * Traces ctids through a set operation. EXCEPT returns no value of its right side, and only looks up those of its left.
 */
static void trace_set_operation(Flow *f, const Logical *l)
{
    const LogicalSetKind kind = l->kind == LOGICAL_SET_OPERATION ? l->u.set_operation.kind
                                : l->u.recursive.distinct        ? LOGICAL_UNION
                                                                 : LOGICAL_UNION_ALL;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const Trace left = f->traces[l->left->columns.v[i].id];
        const bool only_looks_up =
            (kind == LOGICAL_EXCEPT || kind == LOGICAL_EXCEPT_ALL) && left.ctids + left.keys == 0;
        f->traces[l->columns.v[i].id] = only_looks_up ? left : both(left, f->traces[l->right->columns.v[i].id]);
    }
    if (kind != LOGICAL_UNION_ALL) {
        check_columns(f, &l->columns);
    }
}

static Status check_ties(Flow *f, const Logical *l)
{
    while (l != NULL && l->kind != LOGICAL_SORT && l->kind != LOGICAL_REMOTE) {
        l = l->left;
    }
    if (l == NULL || l->kind == LOGICAL_SORT) {
        return l != NULL ? check_order(f, l->u.sort.keys, l->u.sort.n, (Trace){0}) : ST_OK;
    }
    Trace all = {0};
    for (uint32_t i = 0; i < l->u.remote->n_order; i++) {
        all = both(all, f->traces[l->columns.v[l->u.remote->order[i].column].id]);
    }
    return check_list(f, NULL, 0, all);
}

/* ---- where values come from ---- */

static void trace_scan(Flow *f, const Logical *l)
{
    const CatRelation *rel = l->u.scan.relation;
    uint64_t bit = 0;
    for (uint32_t i = 0; !f->is_single && i < l->columns.n; i++) {
        if (l->u.scan.attributes[i] == ATTRIBUTE_CTID && spread_of_table(f->c, rel).site == SITE_SHARDS) {
            bit = f->traces[l->columns.v[i].id].ctids = source_bit(f, l->columns.v[i].id);
        }
    }
    for (uint32_t i = 0; bit != 0 && i < l->columns.n; i++) {
        f->traces[l->columns.v[i].id].keys = l->u.scan.attributes[i] == rel->placement->key ? bit : 0;
    }
    f->tables |= bit & ~ANY_SOURCE;
    f->local |= bit & ~ANY_SOURCE;
}

/* Traces ctids through a scan of a WITH query. Two such scans stand on different rows, so each gets its own sources. */
static void trace_cte_scan(Flow *f, const Logical *l)
{
    const ColumnId *from = l->u.cte_scan.attributes;
    if (l->columns.n == 0 || from[0] == l->columns.v[0].id) { /* rows that are only kept for repetition */
        return;
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        f->traces[l->columns.v[i].id] = (Trace){0};
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const uint64_t ctids = f->traces[from[i]].ctids;
        const bool is_new = ctids != 0 && f->traces[l->columns.v[i].id].ctids == 0;
        const uint64_t bit = !is_new ? 0 : (ctids & ANY_SOURCE) != 0 ? ANY_SOURCE : source_bit(f, l->columns.v[i].id);
        for (uint32_t k = 0; is_new && k < l->columns.n; k++) {
            const Trace was = f->traces[from[k]];
            Trace *t = &f->traces[l->columns.v[k].id];
            *t = both(*t, (Trace){was.ctids == ctids ? bit : 0, (ctids & ~was.keys) == 0 ? bit : 0});
        }
    }
}

static void trace_input(Flow *f, const Sent *sent)
{
    for (uint32_t i = 0; sent != NULL && sent->source != NULL && i < sent->scan->columns.n; i++) {
        f->traces[sent->scan->columns.v[i].id] = f->traces[sent->source->output.v[i].id];
    }
}

/* Each column may get any of the values. */
static Status trace_mixed(Flow *f, const Expr *const *v, uint32_t n, const Logical *l)
{
    Trace all = {0};
    TRY(trace_list(f, v, n, &all));
    for (uint32_t i = 0; i < l->columns.n; i++) {
        f->traces[l->columns.v[i].id] = (Trace){without_key(all), 0};
    }
    return ST_OK;
}

static Status trace_columns(Flow *f, const Expr *const *v, const Logical *l)
{
    for (uint32_t i = 0; i < l->columns.n; i++) {
        TRY(trace_expr(f, v[i], (Context){0}, &f->traces[l->columns.v[i].id]));
    }
    return ST_OK;
}

static Status note_pins(Flow *f, const Logical *l, const Expr *cond)
{
    TRY(plan_deeper(&f->c->p));
    for (uint32_t i = 0; cond != NULL && i < cond->nargs; i++) {
        const Expr *arg = cond->args[i];
        TRY(cond->kind == EXPR_AND ? note_pins(f, l, arg) : ST_OK);
        if (is_key_equality(cond) && key_operand(arg)->kind == EXPR_COLUMN &&
            columns_find(&l->columns, key_operand(arg)->u.column) != NO_COLUMN) {
            const Expr *value = cond->args[1 - i];
            const uint64_t keys = f->traces[key_operand(arg)->u.column].keys;
            Named named;
            TRY(tree_names(f->c, value, &l->columns, &named));
            f->pinned |= f->remote == NULL && expr_is_row_free(value) ? keys : 0;
            f->pinned_per_row |= named.own || (value->facts & EXPR_HAS_VOLATILE) ? 0 : keys;
        }
    }
    return ST_OK;
}

static Status trace_fragment(TreeWalk *w, const LogicalRemote *remote)
{
    Flow *f = w->arg;
    Named named = {.other = remote->groups != REMOTE_OF_KEYS};
    ASSERT(f->remote == NULL);
    TRY(named.other ? ST_OK
                    : tree_names(f->c, remote->call.values.v[remote->keys[0].value], &(LogicalColumns){0}, &named));
    f->remote = remote;
    f->is_single = !named.other;
    TRY(tree_walk(w, remote->call.fragment->statement->query));
    f->remote = NULL;
    f->local = 0;
    return ST_OK;
}

/* Traces ctids and keys through the operator `l` to its columns, and checks where it compares or groups them. */
static Status trace_operator(TreeWalk *w, const Logical *l)
{
    Flow *f = w->arg;
    Logical own = *l;
    if (l->left != f->last || l->right != NULL) {
        f->pinned_per_row = 0;
    }
    f->last = l;
    TRY(logical_own_exprs(&own, check_expr, f));
    switch (l->kind) {
    case LOGICAL_SCAN: trace_scan(f, l); return ST_OK;
    case LOGICAL_CTE_SCAN: trace_cte_scan(f, l); return ST_OK;
    case LOGICAL_INPUT: trace_input(f, sent_of(f->c, l)); return ST_OK;
    case LOGICAL_REMOTE: return trace_fragment(w, l->u.remote);
    case LOGICAL_VALUES: return trace_mixed(f, l->u.values.rows, l->u.values.n_rows * l->columns.n, l);
    case LOGICAL_FUNCTIONS: return trace_mixed(f, l->u.functions.calls.v, l->u.functions.calls.n, l);
    case LOGICAL_PROJECT:
    case LOGICAL_SET_PROJECT: return trace_columns(f, l->u.project.v, l);
    case LOGICAL_MODIFY: return trace_columns(f, l->u.modify.returning.v, l);
    case LOGICAL_FILTER: return note_pins(f, l, l->u.filter.condition);
    case LOGICAL_AGGREGATE: return trace_aggregate(f, l);
    case LOGICAL_WINDOW: return trace_window(f, l);
    case LOGICAL_LIMIT: return l->u.limit.with_ties ? check_ties(f, l) : ST_OK;
    case LOGICAL_SET_OPERATION:
    case LOGICAL_RECURSIVE: trace_set_operation(f, l); return ST_OK;
    case LOGICAL_DISTINCT:
        check_columns(f, l->u.distinct.on.n == 0 ? &l->columns : &(LogicalColumns){0});
        return check_list(f, l->u.distinct.on.v, l->u.distinct.on.n, (Trace){0});
    default: return ST_OK;
    }
}

/* Subqueries and recursive queries are read before the walk has reached them, so it repeats until nothing changes. */
Status ctid_flow_may_merge(Cutter *c, const LogicalQuery *q, bool *out)
{
    const uint32_t n = c->p.n_columns;
    Flow f = {.c = c, .traces = ARENA_ARRAY(c->p.b.arena, Trace, 2 * (size_t)n)};
    if (f.traces == NULL) {
        return plan_nomem(&c->p);
    }
    Trace *before = f.traces + n;
    bool is_settled = false;
    for (uint32_t pass = 0; pass <= n && !is_settled; pass++) {
        memcpy(before, f.traces, n * sizeof *before);
        f.may_merge = false;
        f.pinned = 0;
        TRY(tree_walk(&(TreeWalk){.c = c, .node = trace_operator, .arg = &f}, q));
        is_settled = memcmp(before, f.traces, n * sizeof *before) == 0;
    }
    *out = f.may_merge || !is_settled;
    return ST_OK;
}
