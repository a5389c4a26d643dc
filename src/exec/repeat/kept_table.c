/*
 * exec/repeat/kept_table.c: see kept_table.h. The plan has no node for the scan of the table, so it is made here, and the driver does not know of it.
 */
#include "exec/repeat/kept_table.h"

#include <math.h>

#include "base/testing/code_paths.h"
#include "base/rng.h"
#include "base/try.h"
#include "exec/long_values/outlet.h"
#include "exec/repeat/row_hash.h"
#include "exec/scan/scan_reads.h"
#include "plan/cost/cost_model.h"

enum { PREDICATES_MAX = 16 };

typedef struct KeptRows {
    RowHash table; /* TupleHead.hash is address_hash */
    Physical node; /* a SEQ_SCAN with the columns of the index scan, and the address behind them */
    HeapPredicate predicates[PREDICATES_MAX];
    Op source; /* of that node */
    Op *index_scan;
} KeptRows;

/* Different addresses have different hashes. Those of one page are neighbours, which spares the scan most cache misses. */
static uint64_t address_hash(Tid tid)
{
    enum { PLACE_BITS = 24, SLOT_BITS = 16 };
    const uint64_t page = tid_page(tid).v, place = (uint64_t)tid_generation(tid) << SLOT_BITS | tid_slot(tid);
    return page << PLACE_BITS | ((place + mix64(page)) & ((UINT64_C(1) << PLACE_BITS) - 1));
}

/* ---- the scan ---- */

/* Adds page predicates for a conjunct that is the same in every run. Rows that they leave undecided are kept. */
static Status add_predicates(void *arg, const Expr *conjunct)
{
    KeptRows *r = arg;
    Exec *e = r->index_scan->exec;
    PhysicalScan *scan = &r->node.u.scan;
    HeapPredicate *made = NULL;
    uint32_t n = 0;
    const Expr *rest = NULL;
    if (conjunct->facts & (EXPR_HAS_EXEC_PARAM | EXPR_HAS_SUBLINK)) {
        return ST_OK;
    }
    const Status st = scan_predicates_now(r->index_scan, conjunct, &e->arena, &made, &n, &rest);
    if (st != ST_OK && memcmp(status_sqlstate(st), "22", 2) == 0) { /* the filter may never come to that value */
        err_clear(e->cx->err);
        return ST_OK;
    }
    for (uint32_t i = 0; st == ST_OK && i < n && scan->n_page < PREDICATES_MAX; i++) {
        r->predicates[scan->n_page++] = made[i];
    }
    return st;
}

static Status make_node(KeptRows *r)
{
    Exec *e = r->index_scan->exec;
    const Physical *from = r->index_scan->node;
    const uint32_t n = from->n_columns;
    ValueType *types = ARENA_ARRAY(&e->arena, ValueType, n + 1);
    int16_t *attributes = ARENA_ARRAY(&e->arena, int16_t, n + 1);
    if (types == NULL || attributes == NULL) {
        return ctx_nomem(e->cx, n * sizeof *types);
    }
    memcpy(types, from->types, n * sizeof *types);
    memcpy(attributes, from->u.scan.attributes, n * sizeof *attributes);
    types[n] = value_type_of(OID_INT8);
    attributes[n] = ATTRIBUTE_ROW;
    r->node = (Physical){.kind = PHYSICAL_SEQ_SCAN, .types = types, .n_columns = n + 1};
    r->node.u.scan = (PhysicalScan){.relation = from->u.scan.relation, .attributes = attributes, .page = r->predicates};
    const PhysicalExprs *filter = &from->u.scan.filter;
    return filter->n > 0 && !(filter->exprs[0]->facts & EXPR_HAS_VOLATILE)
               ? expr_conjuncts(filter->exprs[0], add_predicates, r, e->cx->err)
               : ST_OK;
}

/* Scans the table into the hash table by TID, and sets *out_is_complete. Discards the rows if they exceed work_mem. */
static Status keep_rows(KeptRows *r, bool *out_is_complete)
{
    Op *source = &r->source;
    Exec *e = source->exec;
    const uint32_t n_columns = r->index_scan->node->n_columns;
    uint64_t *hashes = SCRATCH(&e->arena, uint64_t, source->capacity);
    const Vector **columns = ARENA_ARRAY(&e->arena, const Vector *, n_columns);
    if (hashes == NULL || columns == NULL) {
        return ctx_nomem(e->cx, source->capacity * sizeof *hashes);
    }
    TRY(source->class->open(source));
    while (!row_hash_is_full(&r->table)) {
        Chunk *in = NULL;
        ExecAnswer answer;
        TRY(op_next(source, &in, &answer));
        if (answer == EXEC_DONE) {
            TRY(row_hash_link(&r->table));
            *out_is_complete = true;
            return ST_OK;
        }
        for (uint32_t i = 0; i < n_columns; i++) {
            columns[i] = &in->columns[i];
        }
        const Tid *tids = in->columns[n_columns].data;
        for (uint32_t i = 0; i < in->count; i++) {
            hashes[i] = address_hash(tids[i]);
        }
        TRY(row_hash_add(&r->table, columns, hashes, in->sel, chunk_rows(in)));
    }
    tuples_clear(&r->table.rows);
    return ST_OK;
}

static Status read_table(KeptTable *k, Op *scan)
{
    Exec *e = scan->exec;
    KeptRows *r = ARENA_NEW(&e->arena, KeptRows);
    void *state = arena_alloc0(&e->arena, op_seq_scan.state_bytes);
    if (r == NULL || state == NULL) {
        return ctx_nomem(e->cx, sizeof *r);
    }
    k->rows = r;
    r->index_scan = scan;
    TRY(row_hash_open(&r->table, scan));
    TRY(make_node(r));
    r->source = (Op){.exec = e,
                     .node = &r->node,
                     .class = &op_seq_scan,
                     .state = state,
                     .capacity = e->env->vector_size,
                     .wanted = UINT32_MAX,
                     .n_unread = r->node.n_columns};
    return keep_rows(r, &k->is_complete);
}

/* ---- when ---- */

/* Such a loop replaces its look-ups altogether. The parent of a member's scan may have no node (op_arena.c). */
static bool is_below_fallback(const Op *op)
{
    for (; op->parent != NULL && op->parent->node != NULL; op = op->parent) {
        if (op == op->parent->child[1] && physical_fallback_scan(op->parent->node) != NULL) {
            return true;
        }
    }
    return false;
}

/* A serializable transaction records each row that it fetches. */
static bool may_keep(const Op *scan, const ScanMap *map)
{
    const Exec *e = scan->exec;
    return map->n > 0 && !map->needs_page && e->pinned == NULL && !e->env->records_reads && !is_below_fallback(scan);
}

/* While the pool has room, a page that is read or rebuilt stays there, for later statements too. */
static bool pages_stay(const Op *scan, Store *store)
{
    enum { FREE_PARTS = 32 };
    BufStats pool;
    buf_stats(store, &pool);
    return pool.free_frames > pool.frames / op_threshold(scan, FREE_PARTS);
}

/* The rows that have passed the filter so far tell how many would be kept. */
static double keeping_limit(const Op *scan)
{
    const ExecNodeStats *seen = &scan->stats;
    const double passed = ((double)seen->rows + 1) / (double)(seen->rows + seen->rows_removed + 1);
    const double rows = scan->node->u.scan.table_rows * passed;
    const double bytes = rows * (scan->node->cost.width + sizeof(TupleHead));
    return bytes > (double)collect_allowance(scan, 0, scan->exec->env->work_mem_bytes)
               ? HUGE_VAL
               : scan->node->u.scan.table_cost + rows * COST_HASH_ROW;
}

/* A fetch from a page in the pool costs little more than one from the kept rows, so it does not count. */
static double work_so_far(const KeptTable *k)
{
    return (double)k->pages.read * COST_COLD_FETCH + fmax(0, (double)k->pages.hit - (double)k->fetches) * COST_DECODE;
}

Status kept_table_consider(KeptTable *k, Op *scan, const ScanMap *map)
{
    const double work = work_so_far(k);
    if (LIKELY(work < op_threshold(scan, WORTH_KEPT_TABLE)) || work < k->work_max) {
        return ST_OK;
    }
    StoreObject *table = txn_table_object(scan->node->u.scan.relation->table);
    const double due = may_keep(scan, map) && !pages_stay(scan, object_store(table))
                           ? threshold_scaled_cost(scan->exec->env->threshold_divisor, keeping_limit(scan))
                           : HUGE_VAL;
    k->work_max = work < due ? fmin(due, 2 * work) : HUGE_VAL;
    return work < due ? ST_OK : read_table(k, scan);
}

/* ---- the rows ---- */

void kept_table_fetch(const KeptTable *k, const Tid *tids, uint32_t n_tids, Chunk *out, uint32_t *io_rows)
{
    COUNT_PATH(kept_table_lookup);
    ASSERT(k->is_complete && n_tids <= KEPT_TIDS_MAX);
    const RowHash *table = &k->rows->table;
    uint32_t numbers[KEPT_TIDS_MAX], n = 0;
    uint16_t rows[KEPT_TIDS_MAX];
    for (uint32_t i = 0; i < n_tids; i++) {
        const uint64_t hash = address_hash(tids[i]);
        uint32_t next = row_hash_first(table, hash);
        while (next != 0 && tuple_head(&table->rows, next - 1)->hash != hash) {
            next = tuple_head(&table->rows, next - 1)->next;
        }
        numbers[n] = next - 1;
        rows[n] = (uint16_t)(*io_rows + n);
        n += next != 0;
    }
    for (uint32_t i = 0; i < out->ncolumns && n > 0; i++) {
        tuples_get(&table->rows, i, numbers, n, rows, &out->columns[i]);
    }
    *io_rows += n;
}

void kept_table_end(KeptTable *k)
{
    if (k->rows != NULL) {
        if (k->rows->source.class != NULL) {
            k->rows->source.class->end(&k->rows->source);
        }
        outlet_free(&k->rows->source);
        row_hash_end(&k->rows->table);
    }
    *k = (KeptTable){0};
}
