/*
 * exec/nearest/nearest_scan.c: rows by rising distance from a value.
 *
 * The scan searches for the k nearest rows, and gives them. When it is asked for more it searches again, for several
 * times as many. Once the index has too few, it measures the rest of the table.
 */
#include <math.h>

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
    bool has_all; /* every row that counts has been measured */
} NearestScan;

static Status nearest_open(Op *op)
{
    NearestScan *s = op->state;
    op->capacity = op->capacity < NEAREST_BATCH ? op->capacity : NEAREST_BATCH;
    TRY(measured_open(op, &s->rows));
    TRY(measured_map(op, s->rows.plan->unused, &s->output_map));
    TRY(op_exprs_open(op, &op->node->u.scan.bounds, 1, &s->bounds));
    return op_new_chunk(op, op->node->types, op->node->n_columns, &op->out);
}

/* ---- searching ---- */

static double bound_or(const NearestScan *s, NearestBound which, double otherwise)
{
    const Vector *v = s->bounds.values[which];
    return vec_is_null(v, 0)  ? otherwise
           : v->phys == P_F64 ? *(const double *)vec_at(v, 0)
                              : (double)*(const int64_t *)vec_at(v, 0);
}

static Status search(Op *op, NearestScan *s, uint64_t k)
{
    Measured *m = &s->rows;
    TRY(measured_want(m, k));
    const Status st = m->query != NULL ? nearest_search(m) : ST_END;
    TRY(st != ST_END ? st : ST_OK);
    TRY(txn_snapshot_check(op->exec->cx, op->exec->env->txn));
    s->has_all = st == ST_END || m->bound >= m->ceiling;
    return st == ST_END || m->bound == INFINITY ? measured_add_rest(m) : ST_OK;
}

static Status start(Op *op, NearestScan *s)
{
    const double rounding = 1e-12, rows_max = 1e15;
    Measured *m = &s->rows;
    ASSERT(m->index->valid_from.v <= txn_snapshot_ts(op->exec->env->txn).v); /* P4 of physical.h */
    s->started = true;
    relation_use(m->map.counts);
    relation_count_scan(m->counts);
    TRY(exec_records_reads(op->exec->env, op->node->u.scan.relation) ? scan_record_table(op, &m->map, &m->strings)
                                                                     : ST_OK);
    TRY(op_exprs_eval(&s->bounds, NULL, NULL, 1));
    const Vector *query = s->bounds.values[NEAREST_QUERY];
    const double ceiling = bound_or(s, NEAREST_CEILING, INFINITY), less = bound_or(s, NEAREST_SUBTRAHEND, 0);
    const double rows = bound_or(s, NEAREST_COUNT, m->plan->rows_wanted) + bound_or(s, NEAREST_OFFSET, 0);
    m->query = vec_is_null(query, 0) || rows >= rows_max ? NULL : vec_at(query, 0);        /* NULL: read the table */
    m->ceiling = fmin(INFINITY, ceiling - less + (fabs(ceiling) + fabs(less)) * rounding); /* fmin drops a NaN */
    m->least = -INFINITY;
    return search(op, s, (uint64_t)fmin(rows_max, fmax(rows, index_is_vector(m->index) ? APPROXIMATE_ROWS_MIN : 1)));
}

/* ---- giving rows ---- */

/* The heap whose first row is next; NULL: that is not known, or there is none. */
static MinHeap *next_rows(NearestScan *s)
{
    for (MinHeap *h = s->rows.waiting; h < s->rows.waiting + (s->has_all ? DISTANCE_KINDS : 1); h++) {
        if (h->n > 0 && (s->has_all || h->v[0].priority <= s->rows.bound)) {
            return h;
        }
    }
    return NULL;
}

static Status give_rows(Op *op, NearestScan *s)
{
    Measured *m = &s->rows;
    Chunk *out = op->out;
    arena_reset(&m->strings);
    chunk_reset(out);
    for (MinHeap *h = next_rows(s); h != NULL && out->count < op->capacity; h = next_rows(s)) {
        const MinItem row = min_heap_pop(h);
        bool found = false;
        for (uint32_t i = 0; i < m->map.n; i++) {
            if (m->plan->unused[m->map.column[i]]) {
                vec_set_null(&out->columns[m->map.column[i]], out->count);
            }
        }
        TRY(scan_fetch(op, &op->node->u.scan, &s->output_map, (Tid){row.value}, &m->strings, out, out->count, &found));
        m->least = m->plan->is_sorted_again ? m->least : row.priority; /* N2 */
        m->n_given++;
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
    s->started = s->has_all = true;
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
        TRY(!s->has_all && next_rows(s) == NULL ? search(op, s, GROWTH * s->rows.n_given) : ST_OK);
        TRY(give_rows(op, s));
    }
    *out_answer = op->out->count == 0 && s->has_all ? EXEC_DONE : EXEC_OUTPUT;
    return ST_OK;
}

static Status nearest_restart(Op *op)
{
    NearestScan *s = op->state;
    s->started = s->has_all = false;
    measured_reset(&s->rows);
    op_exprs_restart(&s->bounds);
    return ST_OK;
}

static void nearest_end(Op *op)
{
    NearestScan *s = op->state;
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
