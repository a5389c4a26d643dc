/*
 * plan/scan/scan.c: how a table is read: page by page, by an index, or by a set of TIDs; and which conditions are tested where.
 */
#include "plan/foreign/foreign_int.h"
#include "plan/scan/members.h"
#include "plan/scan/scan.h"

#include <math.h>

#include "catalog/method/method.h"
#include "catalog/upgrade/earlier_keys.h"
#include "plan/box_condition.h"
#include "plan/build.h"
#include "plan/join/join.h"
#include "plan/joint.h"
#include "plan/order.h"
#include "plan/sample.h"
#include "plan/scan/scan_nearest.h"
#include "plan/subplan/subplan.h"

/* ---- costs ---- */

static void cost_pages(const Scan *s, Match *m)
{
    const PlanSettings *c = s->p->settings;
    double operations = 0;
    for (uint32_t i = 0; i < s->conds->n; i++) {
        operations += s->conds->v[i]->kind == EXPR_OR ? s->conds->v[i]->nargs : 1;
    }
    m->cost = (PhysicalCost){.total = scan_unbounded_cost(s) + s->ctids.share * s->pages * c->seq_page_cost +
                                      s->ctids.share * s->rows * (c->cpu_tuple_cost + operations * c->cpu_operator_cost)};
}

static bool decides(const Match *m, uint32_t cond)
{
    bool is_done = m->covered != NULL && m->covered[cond];
    for (uint32_t i = 0; i < m->n_done; i++) {
        is_done |= m->done[i] == cond;
    }
    return is_done;
}

/*
 * Returns the cost of the costly routines that the path's filter calls. Such conditions are tested last, so all paths
 * make the same calls unless an index stores their results. Without an index on expressions they count as nothing.
 */
static double routines_cost(const Scan *s, const Match *m)
{
    bool may_be_stored = false;
    uint32_t n_costly = 0;
    for (uint32_t i = 0; i < s->relation->n_indexes; i++) {
        may_be_stored |= s->relation->indexes[i].computed != NULL;
    }
    for (uint32_t i = 0; may_be_stored && i < s->conds->n; i++) {
        n_costly += !decides(m, i) && build_is_costly(s->conds->v[i]);
    }
    const double rows = m->source != NULL  ? m->source->cost.rows
                        : m->index != NULL ? m->tree_cost.rows
                                           : s->ctids.share * s->rows;
    return rows * n_costly * COST_ROUTINE * s->p->settings->cpu_operator_cost;
}

/* What the rows cost that are wanted, sorted where that is asked for. */
static double price(const Scan *s, const Match *m)
{
    enum { CAUTION = 2 }; /* the rows that pass a filter are rarely spread evenly over an order */
    PhysicalCost cost = m->cost;
    cost.total += s->subplans_cost + routines_cost(s, m);
    cost.rows = s->rows_out;
    cost.width = s->width;
    if (s->common != NULL && s->first_rows >= 0) {
        return cost_in_order(s->p, &(PlanOrder){.limit = CAUTION * s->first_rows}, 0, &cost);
    }
    if (s->order == NULL) {
        return cost.total;
    }
    if (order_must_stop_early(s->order) && m->n_sorted == 0) {
        return cost.total + COST_UNWANTED;
    }
    PlanOrder order = *s->order;
    order.limit *= order.limit > 0 && m->part * s->rows > 2 * s->rows_out ? CAUTION : 1;
    return cost_in_order(s->p, &order, m->n_sorted, &cost);
}

/* Of two indexes that have the order, the one with far narrower bounds reads no more rows up to a LIMIT, wherever those lie. */
static bool is_safer(const Scan *s, const Match *a, const Match *b)
{
    return a->ordered && b->ordered && s->order->limit >= 0 && 2 * a->part < b->part;
}

/* ---- choice ---- */

bool scan_may_use(const Planner *p, const CatRelation *table, const CatIndex *x)
{
    return x->valid && x->stale_icu == 0 && x->n_keys <= KEYS_MAX && x->valid_from.v <= p->snapshot.v &&
           table->oid != p->settings->unindexed && !index_has_earlier_keys(x);
}

/* So that a later snapshot may have a better plan. */
static void note_passed(Planner *p, const CatIndex *x)
{
    Ts *passed = &p->plan->passed_index;
    if (x->valid_from.v > p->snapshot.v && (passed->v == TS_NONE.v || x->valid_from.v < passed->v)) {
        *passed = x->valid_from;
    }
}

void scan_index_taken(Planner *p, const CatIndex *x)
{
    if (x->valid_from.v > p->plan->newest_index.v) {
        p->plan->newest_index = x->valid_from;
    }
}

static Status choose_index(Scan *s, Match *io, double *io_best)
{
    const PlanSettings *c = s->p->settings;
    for (uint32_t i = 0; i < s->relation->n_indexes && !io->one_row; i++) {
        Match m;
        bool useful;
        if (!scan_may_use(s->p, s->relation, &s->relation->indexes[i])) {
            note_passed(s->p, &s->relation->indexes[i]);
            continue;
        }
        TRY(scan_match(s, i, &m, &useful));
        if (!useful) {
            continue;
        }
        s->n_bounded += m.n_used > 0 || m.tested.n > 0;
        s->may_be_ordered |= m.n_sorted > 0 && m.nearest == NULL && c->enable_indexscan;
        /* A plan may be kept while the table grows: one row by a unique index is never the wrong choice. */
        double its = m.one_row && c->enable_indexscan ? 0 : price(s, &m) + (c->enable_indexscan ? 0 : COST_DISABLED);
        const bool cheaper = its < *io_best || (its == *io_best && m.n_equal > io->n_equal);
        if (m.one_row ? cheaper : is_safer(s, &m, io) || (cheaper && !is_safer(s, io, &m))) {
            *io = m;
            *io_best = fmin(its, *io_best);
        }
    }
    return ST_OK;
}

/* An OR with IN (SELECT ...) is offered once more, in a form that indexes serve. It follows from the other, which the filter still tests. */
static Status choose_bitmap(Scan *s, const Exprs *written, double best, Match *io)
{
    Exprs conds = *s->conds;
    Scan wider = *s;
    Match m;
    for (uint32_t i = 0; i < written->n && best > plan_threshold(s->p, WORTH_LISTS) && s->relation->n_indexes > 0;
         i++) {
        const Expr *listed;
        TRY(subplan_as_lists(s->p, written->v[i], &listed));
        TRY(listed != NULL ? PUSH(s->p, &conds, listed) : ST_OK);
    }
    wider.conds = &conds;
    TRY(scan_bitmap(&wider, &m));
    s->wants_params = wider.wants_params;
    if (m.source != NULL && price(s, &m) < best) {
        *io = m;
    }
    return ST_OK;
}

static void estimate_rows(Scan *s)
{
    const Exprs *conds = s->ctids.bounds.n > 0 ? &s->ctids.others : s->conds;
    const double part = conds->n > 0 ? cost_scaled(s->p, cost_conditions(s->p, conds, s->rows)) : 1;
    s->rows_out = fmax(1, s->rows * s->ctids.share * part);
}

static Status choose_access(Scan *s, const Exprs *written, Match *out)
{
    *out = (Match){0};
    s->n_bounded = 0;
    cost_pages(s, out);
    double best = price(s, out) + (s->p->settings->enable_seqscan ? 0 : COST_DISABLED);
    TRY(choose_index(s, out, &best));
    return best > 0 ? choose_bitmap(s, written, best, out) : ST_OK;
}

static Status choose_by_guesses(Scan *s, const Exprs *written, Match *out)
{
    estimate_rows(s);
    TRY(scan_count_keys(s));
    return choose_access(s, written, out);
}

/*
 * A sample takes about as long as reading a few thousand rows. It is of no use to a scan on its own that an index bounds
 * anyway. But a search of an inverted index may find most rows, which matters if a limit or a B+tree offers another way.
 */
static bool is_worth_sampling(const Scan *s, const Match *m)
{
    const bool has_other_way = scan_is_limited(s) || s->n_bounded > 0;
    const bool may_be_wide = m->source != NULL && (has_other_way || box_condition_meets(m->source->condition));
    const bool is_bounded = (m->source != NULL && !may_be_wide) || m->n_used > 0 || m->skips;
    return m->cost.total > plan_threshold(s->p, WORTH_SAMPLE) && s->rare == NULL && s->common == NULL &&
           (s->p->in_join || !is_bounded);
}

/* A set of TIDs is complete before its first row. If many rows match, reading the pages finds the first ones sooner. */
static Status reconsider_bitmap(Scan *s, const Exprs *written, Match *io)
{
    if (io->source == NULL || s->first_rows < 0 || s->common != NULL || s->rows_out * COMMON_ROWS_FOR_A_MATCH < s->rows) {
        return ST_OK;
    }
    s->common = io->source->condition;
    s->common_factor = 1;
    return choose_access(s, written, io);
}

static Status choose(Scan *s, const Exprs *written, Match *out)
{
    const PlanSettings *c = s->p->settings;
    Samples *samples = s->p->samples;
    *out = (Match){.one_row = s->r->l->u.scan.cursor != NULL};
    if (out->one_row) { /* its place is known */
        out->cost = (PhysicalCost){.total = c->random_page_cost + c->cpu_tuple_cost, .rows = 1, .width = s->width};
        return ST_OK;
    }
    TRY(scan_find_ctid_range(s));
    struct PlanGuard *guards = s->p->plan->guards;
    samples->are_put_off = true;
    samples->were_missed = false;
    const Status st = choose_by_guesses(s, written, out);
    samples->are_put_off = false;
    TRY(st);
    if (samples->were_missed && is_worth_sampling(s, out)) {
        estimate_rows(s);
        TRY(choose_access(s, written, out));
    }
    TRY(reconsider_bitmap(s, written, out));
    if (out->one_row) { /* whatever the values are */
        s->p->plan->guards = guards;
    }
    s->p->plan->wants_params |= s->wants_params && !out->one_row && s->p->statistics != NULL;
    return ST_OK;
}

/* ---- making the node ---- */

typedef struct HeapColumns {
    const Planner *p;
    const Logical *l;
} HeapColumns;

static bool heap_column(void *arg, ColumnId id, uint16_t *out)
{
    const HeapColumns *h = arg;
    const Column *c = plan_column(h->p, id);
    int16_t attribute = c->producer == h->l ? h->l->u.scan.attributes[c->index] : 0;
    if (attribute > 0) {
        *out = h->l->u.scan.relation->columns[attribute - 1].physical;
    }
    return attribute > 0;
}

/* Will rows be locked or changed, so that newer versions may have to be looked at? */
static bool is_changed(const Logical *l)
{
    for (uint32_t i = 0; i < l->columns.n; i++) {
        if (l->u.scan.attributes[i] == ATTRIBUTE_ROW) {
            return true;
        }
    }
    return false;
}

/* Conditions on constants only are tested on the page as far as that goes. The rest keep their order. */
static Status make_page(Planner *p, const Rel *r, Exprs *io_rest, PhysicalScan *out)
{
    const unsigned never = EXPR_HAS_PARAM | EXPR_HAS_EXEC_PARAM | EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK;
    HeapColumns h = {p, r->l};
    ExprHeapColumns columns = {heap_column, &h};
    Exprs page = {0};
    Exprs rest = {0};
    PLAN_VEC(HeapPredicate) all = {0};
    for (uint32_t i = 0; i < io_rest->n; i++) {
        const Expr *e = io_rest->v[i], *residual = e;
        HeapPredicate *preds = NULL;
        uint32_t n = 0;
        TRY(e->facts & never ? ST_OK : expr_heap_predicates(&p->b, e, &columns, &preds, &n, &residual));
        for (uint32_t k = 0; k < n; k++) {
            TRY(PUSH(p, &all, preds[k]));
        }
        TRY(n > 0 ? PUSH(p, &page, e) : ST_OK);
        TRY(residual != NULL ? PUSH(p, &rest, residual) : ST_OK);
    }
    out->page = all.v;
    out->n_page = all.n;
    *io_rest = rest;
    /* For overflow values, and versions that are not on the page any more. */
    return build_condition(p, &page, &out->recheck);
}

static Status left_over(Planner *p, const Match *m, const Exprs *conds, Exprs *out, Exprs *out_done)
{
    uint32_t d = 0;
    bool *done = ARENA_ARRAY(p->b.arena, bool, conds->n);
    if (done == NULL) {
        return plan_nomem(p);
    }
    for (; d < m->n_done; d++) {
        done[m->done[d]] = true;
    }
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(PUSH(p, done[i] || (m->covered != NULL && m->covered[i]) ? out_done : out, conds->v[i]));
    }
    return ST_OK;
}

static Status whole(Planner *p, const Exprs *conds, const Expr **out)
{
    return conds->n > 0 ? expr_and(&p->b, conds->v, conds->n, out) : ST_OK;
}

/* Gives the node its way to the rows. `done` are the conditions which that decides, and `io_rest` those that remain to be tested. */
static Status make_access(Scan *s, const Match *m, const Exprs *done, Exprs *io_rest, PhysicalScan *io)
{
    Planner *p = s->p;
    if (m->source != NULL) {
        scan_bitmap_taken(p, m->source);
        io->source = m->source;
        io->index_condition = m->source->condition;
        io->recheck = (PhysicalExprs){.exprs = &m->source->condition, .n = 1};
        return ST_OK;
    }
    if (m->index == NULL) {
        io->bounds = (PhysicalExprs){.exprs = s->ctids.bounds.v, .n = s->ctids.bounds.n};
        io->high = (int32_t)s->ctids.n_lower;
        return make_page(p, s->r, io_rest, io);
    }
    scan_index_taken(p, m->index);
    if (m->nearest != NULL) {
        io->index = m->number;
        io->nearest = m->nearest;
        io->bounds = (PhysicalExprs){.exprs = m->nearest->bounds, .n = m->nearest->n_bounds};
        return ST_OK;
    }
    io->table_rows = s->rows;
    io->table_cost = cost_scan(s->relation, s->pages * COST_COLD_SCAN);
    TRY(whole(p, done, &io->index_condition));
    TRY(scan_make_bounds(s, m, io));
    return is_changed(s->r->l) ? build_condition(p, done, &io->recheck) : ST_OK;
}

static Status make_node(Scan *s, const Match *m, Physical **out)
{
    Planner *p = s->p;
    const Logical *l = s->r->l;
    Exprs rest = {0};
    Exprs done = {0};
    Physical *n;
    const PhysicalKind kind = m->source != NULL  ? PHYSICAL_BITMAP_SCAN
                              : m->index != NULL ? PHYSICAL_INDEX_SCAN
                                                 : PHYSICAL_SEQ_SCAN;
    TRY(build_node(p, kind, NULL, NULL, &n));
    PhysicalScan *x = &n->u.scan;
    *x = (PhysicalScan){.relation = s->relation,
                        .alias = l->u.scan.alias,
                        .cursor = l->u.scan.cursor,
                        .range = l->u.scan.range,
                        .attributes = l->u.scan.attributes,
                        .low = -1,
                        .high = -1,
                        .prefix = -1};
    TRY(left_over(p, m, s->conds, &rest, &done));
    TRY(whole(p, &rest, &x->condition));
    TRY(make_access(s, m, &done, &rest, x));
    if (m->index != NULL && (m->n_used > m->n_done || m->tested.n > 0)) {
        TRY(scan_index_condition(s, m, &x->index_condition)); /* EXPLAIN also shows those that the filter tests again. */
    }
    TRY(build_condition(p, &rest, &x->filter));
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, l->columns.n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, l->columns.n);
    if (ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        ids[i] = l->columns.v[i].id;
        types[i] = l->columns.v[i].type;
    }
    n->ids = ids;
    n->types = types;
    n->n_columns = l->columns.n;
    n->cost = m->cost;
    n->cost.rows = m->one_row ? 1 : s->rows_out;
    n->cost.width = s->width;
    *out = n;
    return ST_OK;
}

/* Which ColumnId an attribute has here; only asked for columns of indexes. */
static Status find_ids(Scan *s)
{
    const Logical *l = s->r->l;
    s->ids = ARENA_ARRAY(s->p->b.arena, ColumnId, s->relation->n_columns + 1u);
    if (s->ids == NULL) {
        return plan_nomem(s->p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        if (l->u.scan.attributes[i] > 0) {
            s->ids[l->u.scan.attributes[i]] = l->columns.v[i].id + 1;
        }
    }
    return ST_OK;
}

/* IS NOT NULL of a column that is declared so. */
static bool is_never_null(const Planner *p, const Rel *r, const Expr *e)
{
    int16_t attribute = 0;
    const bool test = e->kind == EXPR_NULL_TEST && e->op == 1 && e->args[0]->kind == EXPR_COLUMN &&
                      plan_column(p, e->args[0]->u.column)->producer == r->l;
    const CatRelation *t = test ? cost_table(p, e->args[0], &attribute) : NULL;
    return t != NULL && attribute > 0 && t->columns[attribute - 1].not_null;
}

/* Rewrites `x = x`, `x <= x` and `x >= x` of a column, which an optional filter leaves, as `x IS NOT NULL`. */
static Status simplify_reflexive(Planner *p, const Expr **io)
{
    const Expr *e = *io, *plain = NULL;
    bool is_same = e->kind == EXPR_CALL && e->nargs == 2 && e->args[0]->hash == e->args[1]->hash;
    if (is_same) {
        TRY(expr_equal(e->args[0], e->args[1], p->cx->err, &is_same));
    }
    const Expr *column = is_same ? cost_compared_column(p, e) : NULL;
    if (column == NULL || (e->facts & EXPR_HAS_VOLATILE) != 0) {
        return ST_OK;
    }
    const Expr *args[] = {e->args[0], NULL};
    ExprBound bound;
    bool is_bound = false;
    TRY(expr_const_null(&p->b, &e->args[1]->type, &args[1]));
    TRY(expr_with_args(&p->b, e, args, &plain));
    TRY(expr_index_bound(&p->b, plain, column->u.column, NULL, NULL, &is_bound, &bound));
    const bool holds = is_bound && (bound.kind == EXPR_BOUND_EQ || bound.kind == EXPR_BOUND_LE || bound.kind == EXPR_BOUND_GE);
    return holds ? expr_null_test(&p->b, column, true, io) : ST_OK;
}

/* Placing may turn one condition into several. */
static Status place_condition(Planner *p, const Rel *r, const Expr *cond, Exprs *placed, bool *io_never)
{
    const Expr *all;
    TRY(place_expr(p, cond, &all));
    for (uint32_t i = 0; i < (all->kind == EXPR_AND ? all->nargs : 1); i++) {
        const Expr *e = all->kind == EXPR_AND ? all->args[i] : all;
        TRY(simplify_reflexive(p, &e));
        *io_never |= expr_is_false(e) || expr_is_null_const(e);
        TRY(is_never_null(p, r, e) ? ST_OK : PUSH(p, placed, e));
    }
    return ST_OK;
}

/* How many rows come to the conditions with subqueries, which are tested last. */
static Status count_calls(const Scan *s, const Exprs *conds, const PlanOrder *order)
{
    enum { ROWS_FOR_ONE_WANTED = 10 };
    Planner *p = s->p;
    Exprs plain = {0};
    unsigned facts = 0;
    for (uint32_t i = 0; i < conds->n; i++) {
        facts |= conds->v[i]->facts;
    }
    for (uint32_t i = 0; i < conds->n && (facts & EXPR_HAS_SUBLINK); i++) {
        const Expr *e;
        TRY(place_aliases(p, conds->v[i], &e));
        TRY(e->facts & EXPR_HAS_SUBLINK ? ST_OK : PUSH(p, &plain, e));
    }
    p->calls = s->rows * cost_conditions(p, &plain, s->rows);
    p->calls = order != NULL && order->limit >= 0 ? fmin(p->calls, ROWS_FOR_ONE_WANTED * order->limit) : p->calls;
    return ST_OK;
}

/* Places the conditions and chooses. *out_never: one of them is never true. */
static Status plan_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Exprs *placed, Scan *out,
                        Match *out_match, bool *out_never)
{
    *out = (Scan){.p = p, .r = r, .relation = r->l->u.scan.relation, .conds = placed};
    out->order = order != NULL && order->n > 0 ? order : NULL;
    out->first_rows = order != NULL && order->n == 0 ? order->limit : -1;
    plan_table_size(p, out->relation, &out->pages, &out->rows);
    /* The pages of rows that are changed are rebuilt, however they were found. */
    out->rebuilt = is_changed(r->l) ? 0 : cost_rebuilt_share(out->relation);
    TRY(count_calls(out, conds, order));
    for (uint32_t i = 0; i < conds->n; i++) {
        TRY(place_condition(p, r, conds->v[i], placed, out_never));
    }
    TRY(subplan_cost_in_scan(p, placed, out->rows, &out->subplans_cost));
    for (uint32_t i = 0; i < r->l->columns.n; i++) {
        out->width += cost_type_width(&r->l->columns.v[i].type);
    }
    if (out->relation->n_indexes > 0 && r->l->u.scan.cursor == NULL) {
        TRY(find_ids(out));
    }
    return choose(out, conds, out_match);
}

/* Partitions are merged by all keys that they are asked for. So they are asked for the longest beginning of the order that their indexes have. */
static Status build_members(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    enum { PREFIXES_MAX = 3 };
    unsigned facts = 0;
    for (uint32_t i = 0; i < conds->n; i++) {
        facts |= conds->v[i]->facts;
    }
    const bool tries = order_is_limited(order) && order->partial && order->n > 1 && !(facts & EXPR_HAS_SUBLINK);
    for (uint32_t n = tries ? order->n : 0; n > 0; n = n > PREFIXES_MAX ? PREFIXES_MAX : n - 1) {
        PlanOrder prefix = order_prefix(order, n);
        PhysicalCost cost;
        bool served;
        prefix.limit += n < order->n ? cost_group_rows(p, order->keys, n) : 0;
        TRY(members_scan_price(p, r, conds, &prefix, &cost, &served));
        if (served) {
            return members_build_scan(p, r, conds, &prefix, out);
        }
    }
    return members_build_scan(p, r, conds, order, out);
}

/* Tells a LIMIT above whether the scan was chosen for stopping early, or could have been. */
static void note_early_stop(const Scan *s, const Match *m, const PlanOrder *order)
{
    if (m->one_row || order == NULL || order->stop == NULL) {
        return;
    }
    order->stop->is_by_distance |= m->nearest != NULL;
    if (m->n_sorted > 0 || (s->common != NULL && m->source == NULL)) {
        order_note_early_stop(s->p, order, true);
    } else if (s->may_be_ordered) {
        order_note_early_stop(s->p, order, false);
    }
}

/* Tests before the first row what the conditions of a costly or repeated scan come to without one. Sets *io_never if that is false. */
static Status gate_by_consequences(const Scan *s, bool *io_never, Physical **io)
{
    Planner *p = s->p;
    Exprs gates = {0};
    const bool is_cheap = (*io)->cost.total <= plan_threshold(p, WORTH_SCAN_FILTER) && (p->outer == NULL || join_is_single_row(*io));
    if (*io_never || is_cheap || s->r->l->u.scan.cursor != NULL) {
        return ST_OK;
    }
    TRY(scan_find_consequences(p, s->conds, &gates));
    for (uint32_t i = 0; i < gates.n; i++) {
        *io_never |= expr_is_const(gates.v[i]);
    }
    return *io_never ? ST_OK : build_gate(p, &gates, io);
}

Status build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    if (r->l->u.scan.hierarchy != NULL) {
        return build_members(p, r, conds, order, out);
    }
    if (cat_is_foreign(r->l->u.scan.relation)) {
        return foreign_build_scan(p, r, conds, order, out);
    }
    Exprs placed = {0};
    bool never = false;
    Match m = {0};
    Scan s;
    TRY(plan_scan(p, r, conds, order, &placed, &s, &m, &never));
    TRY(make_node(&s, &m, out));
    (*out)->cost.total += s.subplans_cost;
    note_early_stop(&s, &m, order);
    order_promise(*out, order, m.ordered ? order->n : m.n_sorted);
    (*out)->order.is_approximate = m.nearest != NULL && m.nearest->may_be_approximate;
    TRY(gate_by_consequences(&s, &never, out));
    return never ? build_first(p, 0, out) : ST_OK;
}

Status scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out, bool *out_by_index)
{
    if (r->l->u.scan.hierarchy != NULL) {
        return members_scan_price(p, r, conds, order, out, out_by_index);
    }
    if (cat_is_foreign(r->l->u.scan.relation)) {
        *out_by_index = false;
        return foreign_scan_price(p, r, conds, out);
    }
    Exprs placed = {0};
    bool never = false;
    Match m = {0};
    Scan s;
    TRY(plan_scan(p, r, conds, order, &placed, &s, &m, &never));
    *out = m.cost;
    out->rows = m.one_row ? 1 : s.rows_out;
    out->width = s.width;
    *out_by_index = (m.index != NULL || m.source != NULL || s.ctids.bounds.n > 0) && !never && (order == NULL || m.ordered);
    return ST_OK;
}
