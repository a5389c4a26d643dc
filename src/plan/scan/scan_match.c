/*
 * plan/scan/scan_match.c: what a B+tree index can do for a scan: which conditions bound its keys, in what order rows come, and what that costs.
 *
 * An index entry's key always equals that of its row (txn.h), so a condition that is exactly a bound is done with.
 */
#include <math.h>

#include "catalog/method/covering.h"
#include "plan/facts.h"
#include "plan/join/join.h"
#include "plan/scan/key_test.h"
#include "plan/scan/scan.h"
#include "storage/frozen/frozen.h"
#include "types/key_extent.h"
#include "types/text/collator.h"

/* ---- bounds ---- */

/* The best bound of one sort that the conditions give a key. */
typedef struct Found {
    ExprBound bound; /* kind 0: none */
    uint32_t cond;
    Exprs more;
} Found;

typedef struct KeyBounds {
    Found equal, list, low, high, prefix, not_null;
} KeyBounds;

static void take(Match *m, const Found *f, ExprBound *to)
{
    *to = f->bound;
    if (f->bound.kind == 0) {
        return;
    }
    if (m->n_used == 0 || m->used[m->n_used - 1] != f->cond) { /* one may bound both sides */
        m->used[m->n_used++] = f->cond;
    }
    if (f->bound.exact && (m->n_done == 0 || m->done[m->n_done - 1] != f->cond)) { /* counted as in `used` */
        m->done[m->n_done++] = f->cond;
    }
}

/* Of two bounds the one that leaves fewer rows; of two alike the one that goes on to more keys, or else the first. */
static void keep_better(const Scan *s, const Found *f, Found *io)
{
    if (io->bound.kind != 0) {
        const double had = cost_selectivity(s->p, s->conds->v[io->cond], s->rows);
        const double has = cost_selectivity(s->p, s->conds->v[f->cond], s->rows);
        if (f->more.n > io->more.n ? has > 2 * had : f->more.n < io->more.n ? 2 * has > had : has >= had) {
            return;
        }
    }
    *io = *f;
}

static void note_bound(const Scan *s, Found f, KeyBounds *io)
{
    if (f.bound.kind == EXPR_BOUND_EQ && !f.bound.exact) { /* of a loose pair */
        io->low = io->high = f;
        io->low.bound.kind = EXPR_BOUND_GE;
        io->high.bound.kind = EXPR_BOUND_LE;
        return;
    }
    switch (f.bound.kind) {
    case EXPR_BOUND_EQ:
    case EXPR_BOUND_NULL: io->equal = f; break;
    case EXPR_BOUND_IN: keep_better(s, &f, &io->list); break;
    case EXPR_BOUND_LT:
    case EXPR_BOUND_LE: keep_better(s, &f, &io->high); break;
    case EXPR_BOUND_GE:
    case EXPR_BOUND_GT: keep_better(s, &f, &io->low); break;
    case EXPR_BOUND_PREFIX: keep_better(s, &f, &io->prefix); break;
    case EXPR_BOUND_NOT_NULL: io->not_null = f; break;
    }
}

static Status find_bounds(const Scan *s, const Match *m, uint32_t k, KeyBounds *io)
{
    for (uint32_t i = 0; i < s->conds->n && io->equal.bound.kind == 0; i++) {
        Found f = {.cond = i};
        bool found;
        TRY(scan_bound(s, m, k, s->conds->v[i], &found, &f.bound));
        TRY(found ? ST_OK : scan_row_bound(s, m, k, s->conds->v[i], &found, &f.bound, &f.more));
        if (found) {
            note_bound(s, f, io);
        }
    }
    return ST_OK;
}

/* Each combination of the lists' values is a range. Infinite if `sure` and a length is not known yet. */
static double count_ranges(const Match *m, const Expr *more, bool sure)
{
    double n = 1;
    for (uint32_t k = 0; k <= m->n_equal; k++) {
        const Expr *list = k == m->n_equal ? more : m->lists >> k & 1 ? m->equal[k].value : NULL;
        ArrayView a;
        if (list != NULL && sure && !expr_is_const(list) && list->kind != EXPR_ARRAY) {
            return INFINITY;
        }
        n *= list != NULL ? fmax(1, facts_elements(list, &a)) : 1;
    }
    return n;
}

/* Looks for what binds the next key column; false in *out_equal when the prefix ends with it. Equality goes before a list, a range, a prefix. */
static Status match_key(const Scan *s, uint32_t k, Match *m, bool *out_equal)
{
    enum { RANGES_MAX = 1000 }; /* that several lists may make */
    KeyBounds b = {0};
    TRY(find_bounds(s, m, k, &b));
    const bool listed = b.equal.bound.kind == 0 && b.list.bound.kind != 0 &&
                        (m->lists == 0 || count_ranges(m, b.list.bound.value, true) <= RANGES_MAX);
    *out_equal = listed || b.equal.bound.kind != 0;
    if (*out_equal) {
        m->lists |= (uint32_t)listed << k;
        take(m, listed ? &b.list : &b.equal, &m->equal[m->n_equal++]);
    } else if (b.low.bound.kind != 0 || b.high.bound.kind != 0) {
        take(m, &b.low, &m->low);
        take(m, &b.high, &m->high);
        m->more_low = b.low.more;
        m->more_high = b.high.more;
    } else if (b.prefix.bound.kind != 0) {
        take(m, &b.prefix, &m->prefix);
    } else {
        ExprBound not_null;
        take(m, &b.not_null, &not_null);
        m->not_null = not_null.kind != 0;
    }
    return ST_OK;
}

/* ---- later keys ---- */

/* The bounds that key k would have if all keys before it had equalities. */
static Status match_later_key(const Scan *s, const Match *m, uint32_t k, Match *out)
{
    *out = (Match){.index = m->index, .n_equal = k};
    memcpy(out->keys, m->keys, sizeof out->keys);
    return match_key(s, k, out, &(bool){false});
}

/* Bounds are computed first. A value from an outer row that may fail stays where other conditions can guard it. */
static bool needs_guard(const ExprBound *b)
{
    const unsigned facts = b->kind != 0 && b->value != NULL ? b->value->facts : 0;
    return (facts & EXPR_HAS_EXEC_PARAM) && (facts & (EXPR_HAS_LEAK | EXPR_HAS_SUBLINK));
}

static Status add_test(const Scan *s, uint32_t k, Match *m)
{
    Match later;
    TRY(match_later_key(s, m, k, &later));
    if (later.n_used == 0 || (k == m->n_equal && later.lists == 0)) { /* Of that key only a list may be left. */
        return ST_OK;
    }
    if (needs_guard(&later.equal[k]) || needs_guard(&later.low) || needs_guard(&later.high) ||
        needs_guard(&later.prefix)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < later.n_used; i++) {
        TRY(PUSH(s->p, &m->tested_conds, s->conds->v[later.used[i]]));
    }
    m->fixed |= (uint64_t)(later.n_equal > k && later.lists == 0) << k;
    const double n_ranges = count_ranges(m, NULL, false) * count_ranges(&later, NULL, false);
    return PUSH(s->p, &m->tested, ((TestedKey){k, n_ranges, m->tested_conds.n}));
}

static Status match_later_keys(const Scan *s, Match *m)
{
    const CatKeyColumn *keys = m->index->columns;
    for (uint32_t k = 1; k < m->index->n_keys && type_key_extent(&keys[k - 1].type).end != KEY_END_UNKNOWN; k++) {
        const bool is_read = keys[k].attnum == 0 || s->ids[keys[k].attnum] != 0;
        if (is_read && k >= m->n_equal + (m->lists == 0)) {
            TRY(add_test(s, k, m));
        }
    }
    return ST_OK;
}

/* ---- order ---- */

/* Is e the index's key k? */
static bool is_key(const Scan *s, const Match *m, uint32_t k, const Expr *e)
{
    const CatKeyColumn *key = &m->index->columns[k];
    Error ignored;
    bool same = false;
    if (collator_order(e->type.collator) != collator_order(key->type.collator)) {
        return false;
    }
    e = expr_without_collate(e);
    if (key->attnum > 0) {
        return e->kind == EXPR_COLUMN && s->ids[key->attnum] == e->u.column + 1;
    }
    err_clear(&ignored); /* too deep a tree is not the same */
    return m->keys[k]->hash == e->hash && expr_equal(m->keys[k], e, &ignored, &same) == ST_OK && same;
}

static bool has_one_value(const Match *m, uint32_t k)
{
    return k < m->n_equal ? (m->lists >> k & 1) == 0 : (m->fixed >> k & 1) != 0;
}

static Status is_fixed(const Scan *s, const Match *m, const Expr *e, bool *out)
{
    for (uint32_t k = 0; k < m->index->n_keys; k++) {
        if (has_one_value(m, k) && is_key(s, m, k, e)) {
            *out = true;
            return ST_OK;
        }
    }
    return scan_is_fixed(s, e, out);
}

/* Can the scan meet a NULL in key k? */
static bool meets_nulls(const Scan *s, const Match *m, uint32_t k)
{
    const int16_t attribute = m->index->columns[k].attnum;
    if (k < m->n_equal) {
        return m->equal[k].kind == EXPR_BOUND_NULL;
    }
    const bool bounded =
        k == m->n_equal && (m->not_null || m->low.kind != 0 || m->high.kind != 0 || m->prefix.kind != 0);
    return !bounded && (attribute == 0 || !s->relation->columns[attribute - 1].not_null);
}

/* Do the keys tell all rows of the scan apart? */
static bool is_unique(const Scan *s, const Match *m)
{
    bool unique = m->index->unique && m->index->immediate;
    for (uint32_t k = 0; k < m->index->n_keys && unique; k++) {
        unique = !meets_nulls(s, m, k);
    }
    return unique;
}

static uint32_t next_varying(const Match *m, uint32_t k)
{
    while (has_one_value(m, k)) {
        k++;
    }
    return k;
}

/*
 * Finds by how many of the requested keys the index sorts the rows, and in which direction to read it. Columns that are
 * fixed to one value are skipped on either side. After all keys of a unique index, any further key is satisfied.
 */
static Status match_order(const Scan *s, Match *m)
{
    const PlanOrder *o = s->order;
    uint32_t k = next_varying(m, 0);
    int backward = -1;
    uint32_t i = 0;
    for (; i < o->n; i++) {
        bool fixed = k == m->index->n_keys && is_unique(s, m);
        if (fixed || k == m->index->n_keys || !is_key(s, m, k, o->keys[i])) {
            TRY(fixed ? ST_OK : is_fixed(s, m, o->keys[i], &fixed));
            if (fixed) {
                continue;
            }
            break;
        }
        const CatKeyColumn *key = &m->index->columns[k];
        const bool turned = key->desc != o->order[i].descending;
        const bool nulls_agree = o->no_nulls || (key->nulls_first != o->order[i].nulls_first) == turned;
        if ((!nulls_agree && meets_nulls(s, m, k)) || (backward >= 0 && backward != turned)) {
            break;
        }
        backward = turned;
        k = next_varying(m, k + 1);
    }
    m->ordered = i == o->n;
    m->n_sorted = m->ordered || (o->partial && backward >= 0) ? i : 0;
    m->backward = m->n_sorted > 0 && backward == 1;
    return ST_OK;
}

/* ---- costs (costsize.c of PostgreSQL) ---- */

/* Later scans find what earlier ones have read (Mackert and Lohman, the cache holding the table). */
double scan_page_fetches(double pages, double n, double loops)
{
    double all = n * loops;
    return fmin(pages, 2 * pages * all / (2 * pages + all)) / loops;
}

/* A small table in which a join looks up rows again and again is taken to be in memory, where the order of pages does not matter. */
double scan_page_cost(const Scan *s)
{
    enum { CACHED_PAGES = 4096 };
    const PlanSettings *c = s->p->settings;
    return s->p->loops > 1 && s->pages <= CACHED_PAGES ? fmin(c->seq_page_cost, c->random_page_cost)
                                                       : c->random_page_cost;
}

/* A look-up opens each wanted column of a row group for one row, or rebuilds the page. A scan does that once for 64 pages. */
double scan_rebuild_cost(const Scan *s)
{
    return s->rebuilt * fmin(COST_REBUILD_PAGE, COST_REBUILD_COLUMN * s->r->l->columns.n) *
           s->p->settings->seq_page_cost;
}

/*
 * Returns the cost of reading the table pages of an index scan's rows. It lies between random and sequential reads, by
 * the correlation of the first key with the order of the rows.
 */
static double cost_rows_pages(const Scan *s, const Match *m, double rows, double loops)
{
    const PlanSettings *c = s->p->settings;
    ColumnId first = m->keys[0] == NULL ? s->ids[m->index->columns[0].attnum] : 0;
    const double rebuild = scan_rebuild_cost(s), page = scan_page_cost(s) + rebuild;
    double at_random = scan_page_fetches(s->pages, rows, loops) * page;
    double pages = ceil(m->part * s->pages);
    double in_order = loops > 1 ? scan_page_fetches(s->pages, pages, loops) * page
                                : c->random_page_cost + fmax(0, pages - 1) * c->seq_page_cost + pages * rebuild;
    if (m->tested.n > 0) { /* Most of those pages may be left out. */
        in_order = fmin(in_order, at_random);
    }
    double correlation = m->one_row || first == 0 ? 0 : cost_correlation(s->p, first - 1);
    correlation *= m->index->n_keys > 1 ? 0.75 : 1;
    return at_random + correlation * correlation * (in_order - at_random);
}

/* The catalogs have writers of their own, so their values always come from the rows. */
bool scan_is_index_only(const Planner *p, const CatIndex *x, const int16_t *attributes, uint32_t n)
{
    IndexReader reader;
    bool is = p->settings->enable_indexonlyscan;
    index_reader_init(&reader, x);
    for (uint32_t i = 0; i < n && is; i++) {
        is = attributes[i] > 0 ? x->oid >= OID_FIRST_NORMAL && index_reader_want(&reader, attributes[i]) >= 0
                               : attributes[i] != ATTRIBUTE_XMIN && attributes[i] != ATTRIBUTE_ROW;
    }
    return is;
}

/*
 * What remains of `pages_cost` if the entries hold the rows. A small table is in memory, where that saves little. The
 * sequential scan that competes is priced as if its pages were plain and in the pool, so an entry's price is scaled to match.
 */
static double cost_if_index_only(const Scan *s, const Match *m, double rows, double pages_cost)
{
    enum { WORTH_PAGES = 1024, PAGES_FOR_ONE_CHANGED = 10 };
    const Logical *l = s->r->l;
    if ((!m->index->has_payloads && s->pages < plan_threshold(s->p, WORTH_PAGES)) ||
        !scan_is_index_only(s->p, m->index, l->u.scan.attributes, l->columns.n)) {
        return pages_cost;
    }
    const double cold = s->relation->table != NULL ? object_cold_share(txn_table_object(s->relation->table)) : 0;
    const double scanned = cost_scan(s->relation, 1) + cold * (1 - cost_frozen_share(s->relation)) * COST_COLD_SCAN;
    return fmin(pages_cost, pages_cost / PAGES_FOR_ONE_CHANGED + rows * COST_ENTRY_ROW / scanned);
}

/* One condition may bound a key and imply the predicate too. */
static bool is_used(const Match *m, const Exprs *conds, const Expr *e)
{
    for (uint32_t i = 0; i < m->n_used; i++) {
        if (conds->v[m->used[i]]->hash == e->hash) {
            return true;
        }
    }
    return false;
}

/*
 * A scan that no key bounds may conflict with every writer of the table. A fixed price for that risk has small tables searched by key,
 * and leaves the plans for large ones as they are.
 */
double scan_unbounded_cost(const Scan *s)
{
    const PlanSettings *c = s->p->settings;
    const bool recorded = c->narrow_reads && s->relation->oid >= OID_FIRST_NORMAL && s->relation->persistence != 't';
    return recorded ? COST_UNBOUNDED * c->random_page_cost : 0;
}

PhysicalCost scan_tree_cost(const Scan *s, double entries)
{
    enum { LEAF_ENTRIES = 300 };
    const PlanSettings *c = s->p->settings;
    const double pages =
        scan_page_fetches(ceil(s->rows / LEAF_ENTRIES), ceil(entries / LEAF_ENTRIES), fmax(1, s->p->loops));
    const double startup = (ceil(log2(s->rows + 1)) + COST_DESCENT) * c->cpu_operator_cost;
    return (PhysicalCost){startup, startup + pages * scan_page_cost(s) + entries * c->cpu_index_tuple_cost, entries, 0};
}

/*
 * Returns an upper bound for the selectivity of `cond`, if it compares a key with a unique column of an outer table,
 * and otherwise 1. Different outer rows then find different rows, so the size of that table bounds what one run reads
 * on average, whatever the statistics say. SKEW allows for outer rows that have more than their share.
 */
static double part_for_outer_key(const Planner *p, const Expr *cond)
{
    enum { SKEW = 8 };
    for (uint32_t i = 0; i < 2 && join_is_equality(cond); i++) {
        const Expr *e = join_without_relabel(cond->args[i]);
        const bool is_outer = e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXEC && e->u.number < p->param_columns.n;
        const Expr column = {.kind = EXPR_COLUMN, .u.column = is_outer ? p->param_columns.v[e->u.number] : NO_COLUMN};
        int16_t attribute = 0;
        const CatRelation *outer = column.u.column < p->n_columns ? cost_table(p, &column, &attribute) : NULL;
        if (outer != NULL && facts_is_unique(outer, attribute)) {
            return SKEW / cost_base_rows(p, &column);
        }
    }
    return 1;
}

/*
 * Returns the selectivity of the bound that an OR such as a < x OR (a = x AND b < y) gives an index without b. The scan
 * then reads all rows with a = x, which may be many more than satisfy the OR.
 */
static double part_of_keyset(const Scan *s, const Match *m, const Expr *either)
{
    const uint32_t k = m->n_equal;
    Exprs more = {0};
    ExprBound b;
    bool found = false;
    if (either->kind != EXPR_OR || k == m->index->n_keys || m->keys[k] != NULL) {
        return 0;
    }
    const Status st = scan_row_bound(s, m, k, either, &found, &b, &more);
    if (st != ST_OK) {
        *s->p->failed = st;
    }
    if (st != ST_OK || !found || more.n > 0) {
        return 0;
    }
    const Facts f = facts_of(s->p, b.column, s->rows, true);
    return facts_inequality(s->p, &f, b.column, b.value, b.kind == EXPR_BOUND_GE, true);
}

static double part_of_bounds(const Scan *s, const Match *m, const Exprs *used)
{
    Exprs others = {(const Expr * [KEYS_MAX + 3]){0}, 0, KEYS_MAX + 3};
    double part = 1;
    for (uint32_t i = 0; i < used->n; i++) {
        const double loose = i < m->n_used ? part_of_keyset(s, m, used->v[i]) : 0;
        if (loose > 0) {
            part *= loose;
        } else {
            others.v[others.n++] = used->v[i];
        }
    }
    return cost_scaled(s->p, part * cost_conditions(s->p, &others, s->rows));
}

/* Estimates the selectivity of the bounds and the cost of the index scan: sets m->part, m->tree_cost and m->cost. */
static void cost_index(const Scan *s, Match *m)
{
    const PlanSettings *c = s->p->settings;
    const Expr *used[KEYS_MAX + 3];
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->n_used; i++) {
        used[n++] = s->conds->v[m->used[i]];
    }
    if (m->predicate != NULL && !is_used(m, s->conds, m->predicate)) {
        used[n++] = m->predicate;
    }
    Exprs bound = {used, n, n};
    m->part = m->one_row ? 1 / s->rows : n > 0 ? part_of_bounds(s, m, &bound) : 1;
    for (uint32_t i = 0; i < m->n_used && !m->one_row && s->p->outer != NULL && s->p->outer->subplan; i++) {
        m->part = fmin(m->part, part_for_outer_key(s->p, used[i]));
    }
    m->tree_cost = scan_tree_cost(s, fmax(1, s->rows * m->part));
    if (m->tested.n > 0) {
        scan_cost_tests(s, m);
    }
    const double rows = m->tree_cost.rows;
    m->cost = m->tree_cost;
    m->cost.total += cost_if_index_only(s, m, rows, cost_rows_pages(s, m, rows, fmax(1, s->p->loops))) +
                     rows * (c->cpu_tuple_cost + s->conds->n * c->cpu_operator_cost);
    m->cost.total += m->lists != 0 ? (count_ranges(m, NULL, false) - 1) * log2(s->rows + 1) * c->cpu_operator_cost : 0;
    m->cost.total += m->n_used == m->not_null ? scan_unbounded_cost(s) : 0;
}

/* ---- an index as a whole ---- */

Status scan_match_computed(Scan *s, uint32_t number, Match *m, bool *out_usable)
{
    const CatIndex *x = &s->relation->indexes[number];
    *m = (Match){.index = x, .number = number};
    *out_usable = true;
    if (x->computed == NULL) {
        return ST_OK;
    }
    for (uint32_t k = 0; k < x->n_keys; k++) {
        TRY(x->columns[k].attnum == 0 ? index_expr(s->p, s->ids, x->computed->keys[k], &m->keys[k]) : ST_OK);
    }
    if (x->computed->predicate != NULL) {
        bool wants_params;
        TRY(index_implied(s->p, s->relation, s->ids, s->conds, x->computed, out_usable, &wants_params));
        s->wants_params |= wants_params;
        TRY(index_expr(s->p, s->ids, x->computed->predicate, &m->predicate));
    }
    return ST_OK;
}

Status scan_match(Scan *s, uint32_t number, Match *m, bool *out_useful)
{
    if (s->relation->indexes[number].sections != NULL) {
        return scan_match_nearest(s, number, m, out_useful);
    }
    TRY(scan_match_computed(s, number, m, out_useful));
    if (!*out_useful) {
        return ST_OK;
    }
    const CatIndex *x = m->index;
    bool equal = true;
    for (uint32_t k = 0; k < x->n_keys && equal; k++) {
        TRY(match_key(s, k, m, &equal));
    }
    if (m->n_used < s->conds->n) {
        TRY(match_later_keys(s, m));
    }
    m->one_row = m->n_equal == x->n_keys && m->lists == 0 && is_unique(s, m);
    TRY(s->order != NULL ? match_order(s, m) : ST_OK);
    *out_useful = m->n_used > 0 || m->n_sorted > 0 || m->predicate != NULL;
    if (*out_useful || m->tested.n > 0) {
        cost_index(s, m);
        *out_useful |= m->skips || !s->p->settings->enable_seqscan; /* Pages are tested faster than all entries. */
    }
    return ST_OK;
}

/* ---- for the executor ---- */

static Status add_bound(Planner *p, const ExprBound *b, Exprs *bounds, int32_t *out_number)
{
    *out_number = -1;
    if (b->kind == 0) {
        return ST_OK;
    }
    *out_number = (int32_t)bounds->n;
    return PUSH(p, bounds, b->value);
}

/* Appends the bounds of the keys from `first` on to `bounds`, and stores their positions in `io`. */
static Status make_ranges(Planner *p, const Match *m, uint32_t first, Exprs *bounds, PhysicalScan *io)
{
    int32_t *equal = ARENA_ARRAY(p->b.arena, int32_t, m->n_equal);
    if (equal == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = first; i < m->n_equal; i++) {
        if (m->equal[i].kind == EXPR_BOUND_NULL) {
            equal[i] = -2 - (int32_t)i;
        } else {
            TRY(add_bound(p, &m->equal[i], bounds, &equal[i]));
        }
    }
    io->equal = equal;
    io->n_equal = m->n_equal;
    io->lists = m->lists;
    io->not_null = m->not_null;
    TRY(add_bound(p, &m->low, bounds, &io->low));
    TRY(plan_append(p, bounds, &m->more_low));
    TRY(add_bound(p, &m->high, bounds, &io->high));
    TRY(plan_append(p, bounds, &m->more_high));
    TRY(add_bound(p, &m->prefix, bounds, &io->prefix));
    io->n_more_low = m->more_low.n;
    io->n_more_high = m->more_high.n;
    io->low_inclusive = m->low.kind == EXPR_BOUND_GE;
    io->high_inclusive = m->high.kind == EXPR_BOUND_LE;
    return ST_OK;
}

Status scan_make_bounds(const Scan *s, const Match *m, PhysicalScan *io)
{
    Exprs bounds = {0};
    const PhysicalKeyTest **link = &io->key_tests;
    TRY(make_ranges(s->p, m, 0, &bounds, io));
    for (uint32_t i = 0; i < m->tested.n; i++) {
        PhysicalKeyTest *test = ARENA_NEW(s->p->b.arena, PhysicalKeyTest);
        Match later;
        if (test == NULL) {
            return plan_nomem(s->p);
        }
        test->key = m->tested.v[i].key;
        TRY(match_later_key(s, m, test->key, &later));
        TRY(make_ranges(s->p, &later, test->key, &bounds, &test->ranges));
        *link = test;
        link = &test->next;
    }
    io->index = m->number;
    io->backward = m->backward;
    io->bounds = (PhysicalExprs){.exprs = bounds.v, .n = bounds.n};
    return ST_OK;
}

Status scan_index_condition(const Scan *s, const Match *m, const Expr **out)
{
    Exprs all = {0};
    for (uint32_t i = 0; i < m->n_used; i++) {
        TRY(PUSH(s->p, &all, s->conds->v[m->used[i]]));
    }
    TRY(plan_append(s->p, &all, &m->tested_conds));
    return expr_and(&s->p->b, all.v, all.n, out);
}
