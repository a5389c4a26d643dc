/*
 * exec/nearest/measured.c: from the TIDs that a search proposes to the rows that count, with their distances.
 *
 * A row is fetched in two steps: the columns of the filter, and if it passes those of the distance. So a row that fails
 * costs no read of a long vector. Only TIDs and distances are kept.
 */
#include <math.h>

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/method.h"
#include "exec/nearest/nearest.h"
#include "exec/scan/scan_reads.h"
#include "storage/prefetch.h"

enum { STRINGS_CHUNK_BYTES = 256 * 1024, CONDITION_BYTES = 4096, SEEN_AT_FIRST = 180 };

/* ---- life ---- */

Status measured_map(Op *op, const bool *left_out, ScanMap *out)
{
    TRY(scan_map(op, &op->node->u.scan, out));
    const uint32_t n = out->n;
    out->n = 0;
    for (uint32_t i = 0; i < n; i++) {
        out->physical[out->n] = out->physical[i];
        out->column[out->n] = out->column[i];
        out->n += !left_out[out->column[i]];
    }
    return ST_OK;
}

Status measured_open(Op *op, Measured *m)
{
    const PhysicalScan *scan = &op->node->u.scan;
    Budget *budget = &op->exec->budget;
    *m = (Measured){
        .op = op, .index = &scan->relation->indexes[scan->index], .plan = scan->nearest, .best = {.budget = budget}};
    for (size_t kind = 0; kind < DISTANCE_KINDS; kind++) {
        m->waiting[kind].budget = budget;
    }
    m->counts = relation_tally_find(op->exec->tally, m->index->oid);
    u64map_init(&m->seen, budget);
    arena_init(&m->strings, budget, STRINGS_CHUNK_BYTES);
    TRY(scan_map(op, scan, &m->map));
    TRY(measured_map(op, m->plan->not_in_filter, &m->filter_map));
    TRY(measured_map(op, m->plan->not_in_distance, &m->distance_map));
    TRY(scan_filter_open(op, scan, &m->filter));
    return op_exprs_open(op, &m->plan->distance, op->capacity, &m->distance);
}

static void free_rows(Measured *m)
{
    for (size_t kind = 0; kind < DISTANCE_KINDS; kind++) {
        VEC_DONE(&m->waiting[kind]);
    }
    VEC_DONE(&m->best);
    if (m->searcher != NULL) {
        m->index->ops->search_free(m->searcher);
    }
    m->searcher = NULL;
    u64map_done(&m->seen);
    arena_done(&m->strings);
}

void measured_reset(Measured *m)
{
    free_rows(m);
    u64map_init(&m->seen, &m->op->exec->budget);
    arena_init(&m->strings, &m->op->exec->budget, STRINGS_CHUNK_BYTES);
    m->n_given = m->n_rejected = 0;
    scan_filter_restart(&m->filter);
    op_exprs_restart(&m->distance);
}

void measured_end(Measured *m)
{
    free_rows(m);
    scan_filter_end(&m->filter);
    op_exprs_end(&m->distance);
}

/* ---- the bound ---- */

static Status lower_bound(Measured *m, double distance)
{
    const MinItem item = {.priority = -distance};
    if (m->n_given + m->best.n < m->k) {
        TRY(min_heap_push(&m->best, item) ? ST_OK : ctx_nomem(m->op->exec->cx, m->best.n * sizeof item));
    } else if (distance < m->bound) {
        min_heap_replace_first(&m->best, item);
    }
    m->bound = m->n_given + m->best.n < m->k ? m->ceiling : -m->best.v[0].priority;
    return ST_OK;
}

Status measured_want(Measured *m, uint64_t k)
{
    ASSERT(k > m->n_given);
    m->k = k;
    m->best.n = 0;
    m->bound = m->ceiling;
    for (size_t i = 0; i < m->waiting[DISTANCE_NUMBER].n; i++) {
        TRY(lower_bound(m, m->waiting[DISTANCE_NUMBER].v[i].priority));
    }
    return u64map_reserve(&m->seen, SEEN_AT_FIRST) ? ST_OK : ctx_nomem(m->op->exec->cx, SEEN_AT_FIRST * sizeof(Tid));
}

/* ---- a batch of new rows ---- */

typedef struct Batch {
    Tid tids[NEAREST_BATCH];
    uint32_t n;
} Batch;

/* Fetches the batch's rows into op->out, and removes from the batch those that the snapshot does not see. */
static Status fetch(Measured *m, ScanMap *map, Batch *b)
{
    Op *op = m->op;
    uint32_t n = 0;
    arena_reset(&m->strings);
    chunk_reset(op->out);
    for (uint32_t i = 0; i < b->n; i++) {
        bool found = false;
        TRY(scan_fetch(op, &op->node->u.scan, map, b->tids[i], &m->strings, op->out, n, &found));
        b->tids[n] = b->tids[i];
        n += found;
    }
    op->out->count = b->n = n;
    return ST_OK;
}

static Status filter(Measured *m, Batch *b)
{
    Chunk *rows = m->op->out;
    uint32_t passed = 0;
    TRY(fetch(m, &m->filter_map, b));
    for (uint32_t done = 0; done < b->n; done = rows->count) {
        scan_select_rest(rows, done, b->n);
        TRY(scan_filter(m->op, &m->filter, NULL, 0, rows));
        for (uint32_t i = 0; i < chunk_rows(rows); i++) {
            b->tids[passed++] = b->tids[sel_row(rows->sel, i)];
        }
    }
    b->n = passed;
    return ST_OK;
}

static Status keep(Measured *m, Tid tid, const Vector *distances, uint32_t row, bool remembers)
{
    const bool is_null = vec_is_null(distances, row);
    const void *value = vec_at(distances, row);
    const double distance = is_null ? NAN : distances->phys == P_F32 ? *(const float *)value : *(const double *)value;
    const DistanceKind kind = is_null ? DISTANCE_NULL : isnan(distance) ? DISTANCE_NAN : DISTANCE_NUMBER;
    if (distance > m->ceiling) {
        m->n_rejected++;
        return ST_OK;
    }
    if (!min_heap_push(&m->waiting[kind], (MinItem){kind == DISTANCE_NUMBER ? distance : (double)tid.v, tid.v}) ||
        (remembers && !u64map_put(&m->seen, tid.v, load_u64(&distance)))) {
        return ctx_nomem(m->op->exec->cx, m->waiting[kind].n * sizeof(MinItem));
    }
    return kind == DISTANCE_NUMBER ? lower_bound(m, distance) : ST_OK;
}

static void prefetch_pages(Measured *m, const Batch *b)
{
    StoreObject *table = txn_table_object(m->op->node->u.scan.relation->table);
    PageId pages[NEAREST_BATCH];
    for (uint32_t i = 0; i < b->n; i++) {
        pages[i] = tid_page(b->tids[i]);
    }
    buf_prefetch(object_store(table), pages, b->n);
    object_read_together(m->op->exec->cx, table, &m->reads, pages, b->n);
}

static Status measure_batch(Measured *m, Batch *b, bool from_index)
{
    const uint32_t n = b->n;
    TRY(ctx_poll(m->op->exec->cx));
    if (from_index) {
        relation_count(m->counts, RELATION_ROWS_READ, n);
        prefetch_pages(m, b);
    }
    TRY(m->filter.filter.state != NULL ? filter(m, b) : ST_OK);
    TRY(fetch(m, &m->distance_map, b));
    TRY(b->n > 0 ? op_exprs_eval(&m->distance, m->op->out, NULL, b->n) : ST_OK);
    for (uint32_t i = 0; i < b->n; i++) {
        TRY(keep(m, b->tids[i], m->distance.values[0], i, from_index));
    }
    m->n_rejected += n - b->n;
    b->n = 0;
    return ST_OK;
}

/*
 * Measures, in batches, the rows that were not measured before (N1). Only rows from the index are remembered: the scan
 * of the table comes last and meets each row once.
 */
static Status measure(Measured *m, const Tid *tids, size_t n, bool from_index)
{
    const double rejected = NAN;
    const uint32_t most = m->filter.filter.in_turn ? 1 : m->op->capacity;
    Batch b;
    b.n = 0;
    for (size_t i = 0; i < n; i++) {
        if (u64map_get(&m->seen, tids[i].v, &(uint64_t){0})) {
            continue;
        }
        if (from_index && !u64map_put(&m->seen, tids[i].v, load_u64(&rejected))) {
            return ctx_nomem(m->op->exec->cx, m->seen.count * sizeof(Tid));
        }
        b.tids[b.n++] = tids[i];
        TRY(b.n == most ? measure_batch(m, &b, from_index) : ST_OK);
    }
    return b.n > 0 ? measure_batch(m, &b, from_index) : ST_OK;
}

/* A row from the index costs several of the pass. While few have passed, the rate so far tells what is to come. */
static bool is_table_cheaper(const Measured *m)
{
    enum { REJECTED_MIN = 4096, TABLE_ROWS_FOR_ONE = 6, REJECTED_FOR_A_KEPT = 16, FORECAST_MAX = 8 };
    const double rejected = (double)m->n_rejected, kept = (double)m->seen.count - rejected;
    if (m->is_exact && m->index->ops->is_approximate) { /* its bounds may rule out no row at all */
        return rejected + kept > op_threshold(m->op, REJECTED_MIN) + m->plan->table_rows / TABLE_ROWS_FOR_ONE;
    }
    const double expected = rejected * fmin(FORECAST_MAX, fmax(1, 2 * (double)m->k / (kept + 1)));
    return rejected > op_threshold(m->op, REJECTED_MIN) + REJECTED_FOR_A_KEPT * kept &&
           expected * TABLE_ROWS_FOR_ONE > m->plan->table_rows;
}

Status measured_add(Measured *m, const Tid *tids, size_t n, double *out_distances)
{
    TRY(measure(m, tids, n, true));
    for (size_t i = 0; out_distances != NULL && i < n; i++) {
        uint64_t bits = 0;
        (void)u64map_get(&m->seen, tids[i].v, &bits);
        store_u64(&out_distances[i], bits);
    }
    return is_table_cheaper(m) ? ST_END : ST_OK;
}

Status measured_sink(void *measured, const Tid *tids, size_t n)
{
    return measured_add(measured, tids, n, NULL);
}

/* ---- the pass over the table ---- */

/* Scans all pages of the table and measures their rows. What it can of the filter is tested as page predicates. */
static Status measure_pages(Measured *m, Arena *arena)
{
    COUNT_PATH(nearest_reads_table);
    const PhysicalScan *scan = &m->op->node->u.scan;
    const CatRelation *rel = scan->relation;
    const ExecEnv *env = m->op->exec->env;
    HeapPredicate *preds = NULL;
    uint32_t n_preds = 0;
    const Expr *rest = NULL;
    ReadAhead ahead = {0};
    bool more = true;
    TRY(scan->condition != NULL ? scan_predicates_now(m->op, scan->condition, arena, &preds, &n_preds, &rest) : ST_OK);
    relation_count_scan(m->map.counts);
    for (uint32_t ordinal = 0; more; ordinal++) {
        Tid tids[HEAP_SLOTS_MAX];
        HeapBatch batch = {.strings = NULL};
        uint64_t undecided[HEAP_WORDS_MAX] = {0};
        const ArenaMark mark = arena_mark(arena);
        Ctx cx = *env->cx;
        cx.arena = arena;
        TRY(ctx_poll(env->cx));
        object_read_ahead(&cx, txn_table_object(rel->table), &ahead, ordinal);
        const Status st = txn_scan_page(&cx, env->txn, rel->table, &rel->shape, ordinal, preds, n_preds, NULL, 0,
                                        &batch, tids, undecided, &more);
        arena_rewind(arena, mark);
        TRY(st == ST_OK ? measure(m, tids, batch.n_rows, false) : scan_pass_damage(m->op, st));
    }
    return ST_OK;
}

Status measured_add_rest(Measured *m)
{
    Arena arena;
    arena_init(&arena, &m->op->exec->budget, CONDITION_BYTES);
    const Status st = measure_pages(m, &arena);
    arena_done(&arena);
    return st;
}
