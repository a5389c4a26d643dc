/*
 * plan/scan.c: how a table is read: which conditions an index decides, which a page, and in what order rows come.
 *
 * An index entry's key always equals that of its row (txn.h), so a condition that is exactly a bound is done with.
 */
#include <math.h>

#include "expr/fold.h"
#include "plan/plan_int.h"
#include "types/place.h"

enum { KEYS_MAX = 32 }; /* of an index */

/* What an index can do for the scan. */
typedef struct Match {
    const CatIndex *index; /* NULL: read the pages */
    uint32_t number;
    uint32_t n_equal;
    ExprBound equal[KEYS_MAX];
    ExprBound low, high, any, prefix; /* kind 0: none */
    uint32_t used[KEYS_MAX + 2];      /* conditions that the bounds come from, */
    uint32_t n_used;
    uint32_t done[KEYS_MAX + 2]; /* and those of them that the bounds decide completely */
    uint32_t n_done;
    const Expr *keys[KEYS_MAX]; /* those that are computed, over the scan's columns; NULL = a column */
    const Expr *predicate;      /* of a partial index, likewise */
    bool one_row;               /* all keys of a unique index are given */
    bool backward, ordered;
    PhysicalCost cost;
} Match;

typedef struct Scan {
    Planner *p;
    const Rel *r;
    const CatRelation *relation;
    const Exprs *conds; /* placed */
    PlanOrder *order;   /* wanted by a sort above; NULL = any */
    double pages, rows; /* of the table */
    double rows_out;    /* after all conditions */
    double width;
    ColumnId *ids; /* [relation->n_columns] + 1; 0 = not read */
    bool wants_params;
} Scan;

/* ---- bounds ---- */

static bool is_text(Oid oid)
{
    return oid == OID_TEXT || oid == OID_VARCHAR || oid == OID_NAME;
}

/* Do values of both types make equal keys when they are equal? A char(n) is compared with text without its blanks. */
static bool same_keys(Oid from, Oid column)
{
    return from == column || from == opclass_type(column) ||
           (is_text(from) && (is_text(column) || column == OID_BPCHAR));
}

/*
 * Can the executor find the place of the bound's value among the column's keys? Loose pairs (place.h) bound ranges, and leave the condition
 * to be tested.
 */
static bool as_key(const ValueType *column, ExprBound *io)
{
    const Expr *v = io->value;
    bool is_list = io->kind == EXPR_BOUND_IN;
    if (v == NULL) {
        return true;
    }
    Oid from = is_list ? type_element(v->type.oid) : v->type.oid;
    if (same_keys(from, column->oid)) {
        return true;
    }
    bool loose = type_place_is_loose(from, column->oid);
    io->exact &= !loose;
    return type_has_place(from, column->oid) && !(loose && is_list);
}

static void take(Match *m, uint32_t cond, const ExprBound *b)
{
    if (m->n_used == 0 || m->used[m->n_used - 1] != cond) { /* one may bound both sides */
        m->used[m->n_used++] = cond;
    }
    if (b->exact) {
        m->done[m->n_done++] = cond;
    }
}

static bool is_equality(const ExprBound *b)
{
    return b->kind == EXPR_BOUND_EQ || b->kind == EXPR_BOUND_NULL;
}

/* What a condition says about key k: the bound is of the column, or of the expression as if it were one. */
static Status bound_of(const Scan *s, const Match *m, uint32_t k, const Expr *cond, bool *out_found, ExprBound *out)
{
    const CatKeyColumn *key = &m->index->columns[k];
    ColumnId id = key->attnum > 0 ? s->ids[key->attnum] : INDEX_KEY_COLUMN + 1;
    *out_found = false;
    if (id == 0) {
        return ST_OK;
    }
    TRY(key->attnum == 0 ? index_condition(s->p, cond, m->keys[k], &cond) : ST_OK);
    TRY(expr_index_bound(&s->p->b, cond, id - 1, NULL, NULL, out_found, out));
    *out_found = *out_found && out->kind != EXPR_BOUND_NOT_NULL && as_key(&key->type, out);
    return ST_OK;
}

/* Looks for what binds the next key column; false in *out_equal when the prefix ends with it. */
static Status match_key(const Scan *s, uint32_t k, Match *m, bool *out_equal)
{
    uint32_t low = 0;
    uint32_t high = 0;
    uint32_t any = 0;
    uint32_t prefix = 0;
    *out_equal = false;
    for (uint32_t i = 0; i < s->conds->n; i++) {
        ExprBound b;
        bool found;
        TRY(bound_of(s, m, k, s->conds->v[i], &found, &b));
        if (!found) {
            continue;
        }
        if (b.kind == EXPR_BOUND_EQ && !b.exact) { /* of a loose pair */
            m->low = m->high = b;
            m->low.kind = EXPR_BOUND_GE;
            m->high.kind = EXPR_BOUND_LE;
            low = high = i;
            continue;
        }
        if (is_equality(&b)) { /* whatever else bounds the column */
            m->low.kind = m->high.kind = m->any.kind = m->prefix.kind = 0;
            m->equal[m->n_equal++] = b;
            take(m, i, &b);
            *out_equal = true;
            return ST_OK;
        }
        ExprBound *to = b.kind == EXPR_BOUND_IN                              ? &m->any
                        : b.kind == EXPR_BOUND_PREFIX                        ? &m->prefix
                        : b.kind == EXPR_BOUND_LT || b.kind == EXPR_BOUND_LE ? &m->high
                                                                             : &m->low;
        if (to->kind == 0) {
            *to = b;
            *(to == &m->any ? &any : to == &m->prefix ? &prefix : to == &m->high ? &high : &low) = i;
        }
    }
    /* Only one kind of bound is used: a list before a range before a prefix. */
    if (m->any.kind != 0) {
        m->low.kind = m->high.kind = m->prefix.kind = 0;
        take(m, any, &m->any);
    } else if (m->low.kind != 0 || m->high.kind != 0) {
        m->prefix.kind = 0;
        if (m->low.kind != 0) {
            take(m, low, &m->low);
        }
        if (m->high.kind != 0) {
            take(m, high, &m->high);
        }
    } else if (m->prefix.kind != 0) {
        take(m, prefix, &m->prefix);
    }
    return ST_OK;
}

static bool is_bound(const Match *m)
{
    return m->n_equal > 0 || m->any.kind != 0 || m->low.kind != 0 || m->high.kind != 0 || m->prefix.kind != 0;
}

/* Does reading all of the index have a point of its own? */
static bool is_worth_it(const Match *m)
{
    return is_bound(m) || m->ordered || m->predicate != NULL;
}

/* ---- order ---- */

/* Is e the index's key k? */
static bool is_key(const Scan *s, const Match *m, uint32_t k, const Expr *e)
{
    const CatKeyColumn *key = &m->index->columns[k];
    Error ignored;
    bool same = false;
    if (key->attnum > 0) {
        return e->kind == EXPR_COLUMN && s->ids[key->attnum] == e->u.column + 1;
    }
    err_clear(&ignored); /* too deep a tree is not the same */
    return m->keys[k]->hash == e->hash && expr_equal(m->keys[k], e, &ignored, &same) == ST_OK && same;
}

static bool is_fixed(const Scan *s, const Match *m, const Expr *e)
{
    for (uint32_t k = 0; k < m->n_equal; k++) {
        if (is_key(s, m, k, e)) {
            return true;
        }
    }
    return false;
}

/* Do rows come in the wanted order? Key columns with one value do not count, on either side. */
static void match_order(const Scan *s, Match *m)
{
    const PlanOrder *o = s->order;
    uint32_t k = m->n_equal;
    int backward = -1;
    m->ordered = o != NULL;
    for (uint32_t i = 0; o != NULL && i < o->n && !m->one_row; i++) {
        const Expr *e = o->keys[i];
        if (is_fixed(s, m, e)) {
            continue;
        }
        if (k == m->index->n_keys || !is_key(s, m, k, e)) {
            m->ordered = false;
            return;
        }
        const CatKeyColumn *key = &m->index->columns[k++];
        bool turned = key->desc != o->order[i].descending;
        bool nulls_agree = o->no_nulls || (key->nulls_first != o->order[i].nulls_first) == turned;
        if ((!nulls_agree && (key->attnum == 0 || !s->relation->columns[key->attnum - 1].not_null)) ||
            (backward >= 0 && backward != turned)) {
            m->ordered = false;
            return;
        }
        backward = turned;
    }
    m->backward = m->ordered && backward == 1;
}

/* ---- costs (costsize.c of PostgreSQL) ---- */

/* Pages read for each of `loops` scans that fetch `n` of them at random: later ones find what earlier ones have read. */
static double page_fetches(double pages, double n, double loops)
{
    double all = n * loops;
    return fmin(pages, 2 * pages * all / (2 * pages + all)) /
           loops; /* Mackert and Lohman, the cache holding the table */
}

/* Reading the pages of an index's rows: at random, one after the other, or in between, as the order of keys is that of the rows. */
static double cost_rows_pages(const Scan *s, const Match *m, double rows, double part, double loops)
{
    const PlanSettings *c = s->p->settings;
    ColumnId first = m->keys[0] == NULL ? s->ids[m->index->columns[0].attnum] : 0;
    double at_random = page_fetches(s->pages, rows, loops) * c->random_page_cost;
    double pages = ceil(part * s->pages);
    double in_order = loops > 1 ? page_fetches(s->pages, pages, loops) * c->random_page_cost
                                : c->random_page_cost + (pages - 1) * c->seq_page_cost;
    double correlation = m->one_row || first == 0 ? 0 : cost_correlation(s->p, first - 1);
    correlation *= m->index->n_keys > 1 ? 0.75 : 1;
    return at_random + correlation * correlation * (in_order - at_random);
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
static double cost_unbounded(const Scan *s)
{
    enum { RETRY_PAGES = 100 };
    const PlanSettings *c = s->p->settings;
    const bool recorded = c->narrow_reads && s->relation->oid >= OID_FIRST_NORMAL && s->relation->persistence != 't';
    return recorded ? RETRY_PAGES * c->random_page_cost : 0;
}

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
    double part = m->one_row ? 1 / s->rows : cost_conditions(s->p, &bound, s->rows);
    double rows = fmax(1, s->rows * part);
    double loops = fmax(1, s->p->loops);
    double index_pages = page_fetches(ceil(s->rows / 300), ceil(rows / 300), loops);
    m->cost.startup = (ceil(log2(s->rows + 1)) + 100) * c->cpu_operator_cost;
    m->cost.total = m->cost.startup + index_pages * c->random_page_cost + cost_rows_pages(s, m, rows, part, loops) +
                    rows * (c->cpu_index_tuple_cost + c->cpu_tuple_cost + s->conds->n * c->cpu_operator_cost);
    m->cost.total += m->n_used == 0 ? cost_unbounded(s) : 0;
}

static void cost_pages(const Scan *s, Match *m)
{
    const PlanSettings *c = s->p->settings;
    m->cost = (PhysicalCost){.total = cost_unbounded(s) + s->pages * c->seq_page_cost +
                                      s->rows * (c->cpu_tuple_cost + s->conds->n * c->cpu_operator_cost)};
}

/* What the rows cost that are wanted, sorted where that is asked for. */
static double price(const Scan *s, const Match *m)
{
    const PlanOrder *o = s->order;
    if (o == NULL) {
        return m->cost.total;
    }
    if (!m->ordered) {
        return m->cost.total + cost_sort(s->p, s->rows_out, s->width);
    }
    double part = o->limit >= 0 && s->rows_out > o->limit ? o->limit / s->rows_out : 1;
    return m->cost.startup + (m->cost.total - m->cost.startup) * part;
}

/* ---- choice ---- */

bool scan_may_use(const Planner *p, const CatIndex *x)
{
    return x->valid && x->n_keys <= KEYS_MAX && x->valid_from.v <= p->snapshot.v;
}

/* So that a later snapshot may have a better plan. */
static void note_passed(Planner *p, const CatIndex *x)
{
    Ts *passed = &p->plan->passed_index;
    if (x->valid_from.v > p->snapshot.v && (passed->v == TS_NONE.v || x->valid_from.v < passed->v)) {
        *passed = x->valid_from;
    }
}

/* What an index computes, in terms of the scan. *out_usable false: it may lack rows that are wanted. */
static Status match_computed(Scan *s, Match *m, bool *out_usable)
{
    const CatIndex *x = m->index;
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

static Status match_index(Scan *s, uint32_t number, Match *m)
{
    const CatIndex *x = &s->relation->indexes[number];
    bool equal = true;
    *m = (Match){.index = x, .number = number};
    TRY(match_computed(s, m, &equal));
    if (!equal) {
        m->predicate = NULL;
        return ST_OK;
    }
    for (uint32_t k = 0; k < x->n_keys && equal; k++) {
        TRY(match_key(s, k, m, &equal));
    }
    m->one_row = x->unique && x->immediate && m->n_equal == x->n_keys;
    for (uint32_t k = 0; k < m->n_equal; k++) {
        m->one_row &= m->equal[k].kind == EXPR_BOUND_EQ; /* NULLs are distinct */
    }
    match_order(s, m);
    if (is_worth_it(m)) {
        cost_index(s, m);
    }
    return ST_OK;
}

static Status choose(Scan *s, Match *out)
{
    const PlanSettings *c = s->p->settings;
    Match m;
    *out = (Match){.one_row = s->r->l->u.scan.cursor != NULL};
    if (out->one_row) { /* its place is known */
        out->cost = (PhysicalCost){.total = c->random_page_cost + c->cpu_tuple_cost, .rows = 1, .width = s->width};
        return ST_OK;
    }
    cost_pages(s, out);
    double best = price(s, out) + (c->enable_seqscan ? 0 : COST_DISABLED);
    for (uint32_t i = 0; i < s->relation->n_indexes; i++) {
        if (!scan_may_use(s->p, &s->relation->indexes[i])) {
            note_passed(s->p, &s->relation->indexes[i]);
            continue;
        }
        TRY(match_index(s, i, &m));
        /* A plan may be kept while the table grows: one row by a unique index is never the wrong choice. */
        double its = m.one_row && c->enable_indexscan ? 0 : price(s, &m) + (c->enable_indexscan ? 0 : COST_DISABLED);
        if (is_worth_it(&m) && (its < best || (its == best && m.n_equal > out->n_equal))) {
            *out = m;
            best = its;
        }
    }
    s->p->plan->wants_params |= s->wants_params && !out->one_row && s->p->statistics != NULL;
    return ST_OK;
}

/* ---- making the node ---- */

static Status add_bound(Planner *p, const ExprBound *b, Exprs *bounds, int32_t *out_number)
{
    *out_number = -1;
    if (b->kind == 0) {
        return ST_OK;
    }
    *out_number = (int32_t)bounds->n;
    return PUSH(p, bounds, b->value);
}

static Status make_bounds(Planner *p, const Match *m, PhysicalScan *out)
{
    int32_t *equal = ARENA_ARRAY(p->b.arena, int32_t, m->n_equal);
    Exprs bounds = {0};
    if (equal == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < m->n_equal; i++) {
        if (m->equal[i].kind == EXPR_BOUND_NULL) {
            equal[i] = -2 - (int32_t)i;
        } else {
            TRY(add_bound(p, &m->equal[i], &bounds, &equal[i]));
        }
    }
    if (m->index->valid_from.v > p->plan->newest_index.v) {
        p->plan->newest_index = m->index->valid_from;
    }
    out->index = m->number;
    out->backward = m->backward;
    out->equal = equal;
    out->n_equal = m->n_equal;
    TRY(add_bound(p, &m->low, &bounds, &out->low));
    TRY(add_bound(p, &m->high, &bounds, &out->high));
    TRY(add_bound(p, &m->any, &bounds, &out->any));
    TRY(add_bound(p, &m->prefix, &bounds, &out->prefix));
    out->low_inclusive = m->low.kind == EXPR_BOUND_GE;
    out->high_inclusive = m->high.kind == EXPR_BOUND_LE;
    out->bounds = (PhysicalExprs){.exprs = bounds.v, .n = bounds.n};
    return ST_OK;
}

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
        TRY(PUSH(p, done[i] ? out_done : out, conds->v[i]));
    }
    return ST_OK;
}

static Status whole(Planner *p, const Exprs *conds, const Expr **out)
{
    return conds->n > 0 ? expr_and(&p->b, conds->v, conds->n, out) : ST_OK;
}

static Status make_node(Scan *s, const Match *m, Physical **out)
{
    Planner *p = s->p;
    const Logical *l = s->r->l;
    Exprs rest = {0};
    Exprs done = {0};
    Physical *n;
    TRY(build_node(p, m->index != NULL ? PHYSICAL_INDEX_SCAN : PHYSICAL_SEQ_SCAN, NULL, NULL, &n));
    PhysicalScan *x = &n->u.scan;
    *x = (PhysicalScan){.relation = s->relation,
                        .alias = l->u.scan.alias,
                        .cursor = l->u.scan.cursor,
                        .range = l->u.scan.range,
                        .attributes = l->u.scan.attributes,
                        .low = -1,
                        .high = -1,
                        .any = -1,
                        .prefix = -1};
    TRY(left_over(p, m, s->conds, &rest, &done));
    TRY(whole(p, &rest, &x->condition));
    TRY(whole(p, &done, &x->index_condition));
    TRY(m->index != NULL ? make_bounds(p, m, x) : make_page(p, s->r, &rest, x));
    if (m->index != NULL && is_changed(l)) {
        TRY(build_condition(p, &done, &x->recheck));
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

/* Places the conditions and chooses. *out_never: one of them is never true. */
static Status plan_scan(Planner *p, const Rel *r, const Exprs *conds, PlanOrder *order, Exprs *placed, Scan *out,
                        Match *out_match, bool *out_never)
{
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_expr(p, conds->v[i], &e));
        *out_never |= expr_is_false(e) || expr_is_null_const(e);
        if (!is_never_null(p, r, e)) {
            TRY(PUSH(p, placed, e));
        }
    }
    *out = (Scan){.p = p, .r = r, .relation = r->l->u.scan.relation, .conds = placed, .order = order};
    plan_table_size(p, out->relation, &out->pages, &out->rows);
    out->rows_out = fmax(1, out->rows * cost_conditions(p, placed, out->rows));
    for (uint32_t i = 0; i < r->l->columns.n; i++) {
        out->width += cost_type_width(&r->l->columns.v[i].type);
    }
    if (out->relation->n_indexes > 0 && r->l->u.scan.cursor == NULL) {
        TRY(find_ids(out));
    }
    return choose(out, out_match);
}

Status build_scan(Planner *p, const Rel *r, const Exprs *conds, PlanOrder *order, Physical **out)
{
    Exprs placed = {0};
    bool never = false;
    Match m = {0};
    Scan s;
    TRY(plan_scan(p, r, conds, order, &placed, &s, &m, &never));
    TRY(make_node(&s, &m, out));
    if (order != NULL) {
        order->served = m.ordered;
    }
    return never ? build_first(p, 0, out) : ST_OK;
}

Status scan_price(Planner *p, const Rel *r, const Exprs *conds, PlanOrder *order, PhysicalCost *out, bool *out_by_index)
{
    Exprs placed = {0};
    bool never = false;
    Match m = {0};
    Scan s;
    TRY(plan_scan(p, r, conds, order, &placed, &s, &m, &never));
    *out = m.cost;
    out->rows = m.one_row ? 1 : s.rows_out;
    out->width = s.width;
    *out_by_index = m.index != NULL && !never && (order == NULL || m.ordered);
    return ST_OK;
}
