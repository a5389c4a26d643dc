/*
 * exec/nearest/nearest_scan.c: rows by rising distance from a value.
 *
 * The scan searches for the k nearest rows, and gives them. When it is asked for more it searches again, for a
 * greater k. Once the index has too few, it measures the rest of the table.
 *
 * An approximate scan takes the same values of k whatever the LIMIT and OFFSET are. So all pages of a query are parts of
 * one sequence of rows (N3).
 */
#include <math.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "exec/nearest/nearest.h"
#include "txn/snapshot.h"

enum { GROWTH = 4 };
enum { APPROXIMATE_ROWS_MIN = 10 }; /* fewer tell too little of how far to search */

typedef struct NearestScan {
    Measured rows;
    OpExprs bounds;
    ScanMap output_map;
    bool started;
    bool has_all;                 /* every row that counts has been measured */
    VEC(MinItem) chosen;          /* the next rows, in their order */
    size_t n_fetched;             /* of those */
    uint64_t n_skipped, n_wanted; /* rows that are yet to be chosen together: those before a page, and its own */
} NearestScan;

static Status nearest_open(Op *op)
{
    NearestScan *s = op->state;
    op->capacity = MIN(op->capacity, NEAREST_BATCH);
    s->chosen.budget = &op->exec->budget;
    TRY(measured_open(op, &s->rows));
    TRY(measured_map(op, s->rows.plan->unused, &s->output_map));
    TRY(op_exprs_open(op, &op->node->u.scan.bounds, 1, &s->bounds));
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

/* ---- searching ---- */

static double bound_or(const NearestScan *s, uint32_t which, double otherwise)
{
    const Vector *v = s->bounds.values[which];
    return vec_is_null(v, 0)  ? otherwise
           : v->phys == P_F64 ? *(const double *)vec_at(v, 0)
                              : (double)*(const int64_t *)vec_at(v, 0);
}

static bool is_query(const NearestScan *s, uint32_t bound)
{
    const Vector *a = s->bounds.values[NEAREST_QUERY], *b = s->bounds.values[bound];
    if (vec_is_null(a, 0) || vec_is_null(b, 0)) {
        return false;
    }
    return a->phys == P_STR ? str_eq(strview_str(vec_at(a, 0)), strview_str(vec_at(b, 0)))
                            : memcmp(vec_at(a, 0), vec_at(b, 0), phys_bytes((PhysType)a->phys)) == 0;
}

/* Drivers send one vector as several parameters, so only now is it known which thresholds are about the query. */
static double ceiling_of(const NearestScan *s)
{
    const PhysicalNearest *plan = s->rows.plan;
    FormRange range = {-INFINITY, INFINITY};
    double ceiling = INFINITY;
    for (uint32_t i = NEAREST_THRESHOLDS; i < plan->n_bounds; i++) {
        const bool ends = plan->ops[i] == FORM_NONE;
        if (ends && is_query(s, i)) {
            ceiling = fmin(ceiling, range.high);
        }
        range = form_step_back(plan->ops[i], ends ? 0 : bound_or(s, i, NAN), range);
    }
    return ceiling;
}

static Status search(Op *op, NearestScan *s, uint64_t k)
{
    Measured *m = &s->rows;
    TRY(measured_want(m, k));
    const Status st = m->query != NULL ? m->index->ops->search_ordered(m) : ST_END;
    TRY(st != ST_END ? st : ST_OK);
    TRY(txn_snapshot_check(op->exec->cx, op->exec->env->txn));
    s->has_all = st == ST_END || m->bound >= m->ceiling;
    return st == ST_END || m->bound == INFINITY ? measured_add_rest(m) : ST_OK;
}

static Status start(Op *op, NearestScan *s)
{
    const double rows_max = 1e15;
    Measured *m = &s->rows;
    ASSERT(m->index->valid_from.v <= txn_snapshot_ts(op->exec->env->txn).v); /* P4 of physical.h */
    s->started = true;
    relation_use(m->map.counts);
    relation_count_scan(m->counts);
    TRY(exec_records_reads(op->exec->env, op->node->u.scan.relation) ? scan_record_table(op, &m->map, &m->strings)
                                                                     : ST_OK);
    TRY(op_exprs_eval(&s->bounds, NULL, NULL, 1));
    const Vector *query = s->bounds.values[NEAREST_QUERY];
    const double count = fmax(0, bound_or(s, NEAREST_COUNT, m->plan->rows_wanted));
    const double offset = fmax(0, bound_or(s, NEAREST_OFFSET, 0)), rows = fmin(rows_max, count + offset);
    m->ceiling = ceiling_of(s);
    m->is_exact = m->plan->mode == NEAREST_EXACT || rows == rows_max;
    const bool reads_table = vec_is_null(query, 0) || (rows == rows_max && m->ceiling == INFINITY);
    m->query = reads_table ? NULL : vec_at(query, 0);
    const bool is_paged = !m->is_exact && m->plan->mode == NEAREST_PAGED;
    s->n_skipped = is_paged ? (uint64_t)offset : 0;
    s->n_wanted = is_paged ? (uint64_t)count : 0;
    return search(op, s, m->is_exact ? (uint64_t)fmax(1, rows) : APPROXIMATE_ROWS_MIN);
}

/* An approximate search goes on where it was, so small steps cost little: 10, 20, 30, 45, 67, 100, ... */
static uint64_t next_k(const Measured *m)
{
    const uint64_t more = m->is_exact ? (GROWTH - 1) * m->n_given : m->n_given / 2;
    return m->n_given + MAX(more, APPROXIMATE_ROWS_MIN);
}

/* ---- choosing rows ---- */

/* Returns the heap whose first row comes next, or NULL if no row is left or more must be searched first. */
static MinHeap *next_rows(NearestScan *s)
{
    Measured *m = &s->rows;
    MinHeap *numbers = &m->waiting[DISTANCE_NUMBER], *nans = &m->waiting[DISTANCE_NAN],
            *nulls = &m->waiting[DISTANCE_NULL];
    if (m->plan->nulls_first && nulls->n > 0) {
        return nulls;
    }
    if (m->plan->descends && nans->n > 0) {
        return nans;
    }
    if (numbers->n > 0 && (s->has_all || numbers->v[0].priority <= m->bound)) {
        return numbers;
    }
    if (!s->has_all) {
        return NULL;
    }
    return nans->n > 0 ? nans : nulls->n > 0 ? nulls : NULL;
}

static int by_distance(const void *left, const void *right)
{
    const MinItem *a = left, *b = right;
    return a->priority != b->priority ? (a->priority < b->priority ? -1 : 1)
                                      : (a->value > b->value) - (a->value < b->value);
}

/*
 * Moves the nearest waiting rows to s->chosen until that has `most`, and searches the index only while it has fewer
 * than `least`. Rows that an approximate search has found late are sorted into place.
 */
static Status choose(Op *op, NearestScan *s, uint64_t least, uint64_t most)
{
    Measured *m = &s->rows;
    size_t n_numbers = 0, numbers_end = 0;
    bool is_sorted = true;
    while (s->chosen.n < most) {
        MinHeap *h = next_rows(s);
        if (h == NULL && (s->has_all || s->chosen.n >= least)) {
            break;
        }
        if (h == NULL) {
            TRY(search(op, s, next_k(m)));
            continue;
        }
        const MinItem row = min_heap_pop(h);
        TRY(VEC_PUSH(&s->chosen, row) ? ST_OK : ctx_nomem(op->exec->cx, s->chosen.n * sizeof row));
        if (h == &m->waiting[DISTANCE_NUMBER]) {
            is_sorted &= n_numbers++ == 0 || s->chosen.v[numbers_end - 1].priority <= row.priority;
            numbers_end = s->chosen.n;
            m->n_given++;
        }
    }
    if (!is_sorted) {
        qsort(s->chosen.v + numbers_end - n_numbers, n_numbers, sizeof(MinItem), by_distance);
    }
    return ST_OK;
}

static Status choose_next(Op *op, NearestScan *s)
{
    uint64_t *together = s->n_skipped > 0 ? &s->n_skipped : &s->n_wanted;
    s->chosen.n = s->n_fetched = 0;
    TRY(*together > 0 ? choose(op, s, *together, *together) : choose(op, s, 1, op->capacity));
    *together = 0;
    return ST_OK;
}

/* ---- giving rows ---- */

static Status give_rows(Op *op, NearestScan *s)
{
    Measured *m = &s->rows;
    Chunk *out = op->out;
    arena_reset(&m->strings);
    chunk_reset(out);
    while (s->n_fetched < s->chosen.n && out->count < op->capacity) {
        const MinItem row = s->chosen.v[s->n_fetched++];
        bool found = false;
        for (uint32_t i = 0; i < m->map.n; i++) {
            if (m->plan->unused[m->map.column[i]]) {
                vec_set_null(&out->columns[m->map.column[i]], out->count);
            }
        }
        TRY(scan_fetch(op, &op->node->u.scan, &s->output_map, (Tid){row.value}, &m->strings, out, out->count, &found));
        out->count += found;
    }
    relation_count(m->counts, RELATION_ROWS_FETCHED, out->count);
    return ST_OK;
}

/* For a second look at a row (write/again.c). */
static Status give_pinned(Op *op, NearestScan *s, Tid tid)
{
    bool found = false;
    chunk_reset(op->out);
    TRY(!s->started && tid.v != 0
            ? scan_fetch(op, &op->node->u.scan, &s->rows.map, tid, &s->rows.strings, op->out, 0, &found)
            : ST_OK);
    s->started = true;
    op->out->count = found;
    return scan_filter(op, &s->rows.filter, NULL, 0, op->out);
}

static Status nearest_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    NearestScan *s = op->state;
    const ExecPinned *pinned = scan_pinned(op, &op->node->u.scan);
    (void)in;
    if (pinned != NULL) {
        TRY(give_pinned(op, s, pinned->tid));
    } else {
        TRY(s->started ? ST_OK : start(op, s));
        TRY(s->n_fetched == s->chosen.n ? choose_next(op, s) : ST_OK);
        TRY(give_rows(op, s));
    }
    *out_answer = op->out->count == 0 && s->chosen.n == 0 ? EXEC_DONE : EXEC_OUTPUT;
    return ST_OK;
}

static Status nearest_restart(Op *op)
{
    NearestScan *s = op->state;
    s->started = s->has_all = false;
    s->chosen.n = s->n_fetched = 0;
    measured_reset(&s->rows);
    op_exprs_restart(&s->bounds);
    return ST_OK;
}

static void nearest_end(Op *op)
{
    NearestScan *s = op->state;
    VEC_DONE(&s->chosen);
    measured_end(&s->rows);
    op_exprs_end(&s->bounds);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
}

const OpClass op_nearest_scan = {
    .state_bytes = sizeof(NearestScan),
    .open = nearest_open,
    .step = nearest_step,
    .restart = nearest_restart,
    .renew = op_renew_by_restart,
    .end = nearest_end,
};
