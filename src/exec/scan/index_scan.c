/*
 * exec/scan/index_scan.c: rows by way of an index.
 *
 * Key idea: the index gives addresses, the row's page says whether the snapshot sees it. Nothing more needs to be compared: the indexed
 * columns of an address never change, and an address whose slot has been used again is not found (access/README.md).
 *
 * Where the entries hold all wanted columns, a page without versions is not even read (txn/table_versions.h).
 *
 * A point look-up copies addresses out of one leaf and opens no cursor. A scan remembers its place as a key (btree.h), so between two
 * steps nothing is latched.
 *
 * A pinned scan does not go by the tree: the address is given, and the planner's `recheck` repeats the conditions.
 */
#include "access/btree/btree_place.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "catalog/method/long_key.h"
#include "exec/repeat/kept_table.h"
#include "exec/scan/index_range.h"
#include "exec/scan/index_ties.h"
#include "exec/scan/index_values.h"
#include "exec/scan/key_tests.h"
#include "exec/scan/lookup_ahead.h"
#include "exec/scan/scan.h"
#include "storage/frozen/frozen.h"
#include "storage/pool/read_together.h"
#include "storage/prefetch.h"
#include "txn/purge/dead_ranges.h"
#include "txn/snapshot.h"
#include "txn/table_versions.h"

enum { TIDS = KEPT_TIDS_MAX, STRINGS_CHUNK_BYTES = 64 * 1024 };

STATIC_ASSERT((int)TIDS >= (int)KEY_TESTS_BATCH, "key_tests_next fills the scan's own arrays");

enum { SHORT_RANGE_ROWS = 256 }; /* of a chunk: full vectors, here and above, would cost more to make than to fill */

typedef struct IndexScan {
    ScanMap map;
    RelationCounts *counts; /* of the index */
    ReadTogether reads;
    KeptTable kept;
    ScanFilter filter;
    IndexRanges ranges;
    KeyTests *tests;     /* NULL: no later key has a condition */
    IndexValues *values; /* NULL: no column is taken from the entries */
    BTreeCursor *cursor;
    IndexTies *ties; /* NULL until the cursor meets a long key */
    Tid tids[TIDS]; /* at..n_tids are to be fetched */
    uint32_t at, n_tids;
    uint64_t visible;    /* bit i: tids[i] is known to be, and its page is not needed */
    uint32_t misses;     /* addresses in a row that led to no row */
    uint32_t next_range; /* ranges done or begun */
    uint32_t rows;       /* of this chunk, at most */
    uint64_t fetched, addresses; /* rows and TIDs since the start */
    uint32_t given, n;   /* rows of op->out: those that were given, all */
    bool started;
    bool pinned;   /* one address, given from outside */
    Arena strings; /* of this chunk */
} IndexScan;

static Status index_open(Op *op)
{
    IndexScan *s = op->state;
    Exec *e = op->exec;
    const PhysicalScan *scan = &op->node->u.scan;
    const CatIndex *index = &scan->relation->indexes[scan->index];
    arena_init(&s->strings, &e->budget, STRINGS_CHUNK_BYTES);
    s->counts = relation_tally_find(e->tally, index->oid);
    if (index->unique && scan->n_equal == index->n_keys && scan->lists == 0) {
        op->capacity = 1; /* or several chunks, when NULLs are looked for */
    } else if (op->node->cost.rows < VECTOR_SIZE && op->capacity > SHORT_RANGE_ROWS) {
        op->capacity = SHORT_RANGE_ROWS;
    }
    Status st = scan_map(op, scan, &s->map);
    if (st == ST_OK && scan->is_index_only && s->map.n > 0) {
        st = index_values_open(op, &s->map, TIDS, &s->values);
    }
    if (st == ST_OK) {
        st = ranges_open(op, scan, &s->ranges);
    }
    if (st == ST_OK && scan->key_tests != NULL) {
        st = key_tests_open(op, &s->ranges, &s->tests);
    }
    if (st == ST_OK) {
        st = scan_filter_open(op, scan, &s->filter);
    }
    return st == ST_OK ? op_new_chunk(op, op->node->types, op->node->n_columns, &op->out) : st;
}

/* ---- addresses ---- */

static uint32_t range_number(const IndexScan *s)
{
    return s->ranges.scan->backward ? s->ranges.n - s->next_range : s->next_range - 1;
}

static void current_range(const IndexScan *s, BTreeRange *out)
{
    ranges_get(&s->ranges, range_number(s), out);
}

/* Only as far as the scan has come: who takes the first row of a queue has not read its end. */
static void record_range(const Op *op, const IndexScan *s)
{
    BTreeRange range;
    if (!exec_records_reads(op->exec->env, s->ranges.scan->relation)) {
        return;
    }
    current_range(s, &range);
    if (s->cursor != NULL) {
        btree_cursor_covered(s->cursor, &range);
    }
    txn_read_keys(op->exec->env->txn, s->ranges.index->tree, &range);
}

/* The addresses of the next range: all at once, or through a cursor. */
static Status begin_range(Op *op, IndexScan *s, BTreeBatch *io_batch)
{
    BTreeRange range;
    bool more = true;
    if (s->next_range++ > 0) { /* as in PostgreSQL, each value of a list is a scan */
        relation_count_scan(s->counts);
    }
    current_range(s, &range);
    if (s->ranges.whole_keys && !key_may_be_cut(range.lower.key.len)) {
        Status st = btree_lookup(op->exec->cx, s->ranges.index->tree, range.lower.key, io_batch, &more);
        if (st != ST_OK || !more) {
            record_range(op, s);
            return st;
        }
        io_batch->n = io_batch->bytes_used = 0;
    }
    return btree_cursor_open(op->exec->cx, s->ranges.index->tree, &range, &s->cursor);
}

/* All their pages are wanted soon. */
static void prefetch_pages(const Op *op, IndexScan *s)
{
    PageId pages[TIDS];
    Tid tids[TIDS];
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->n_tids; i++) {
        tids[n] = s->tids[i];
        pages[n] = tid_page(s->tids[i]);
        n += !bit_at(&s->visible, i);
    }
    if (n < 2) {
        return;
    }
    StoreObject *table = txn_table_object(op->node->u.scan.relation->table);
    const PageMark mark = page_mark(op->exec->cx);
    buf_prefetch(object_store(table), pages, n);
    object_read_together(op->exec->cx, table, &s->reads, pages, n);
    relation_count_pages(s->map.counts, op->exec->cx, mark);
    if (s->reads.met_frozen && s->map.n > 0) {
        const RowsWanted rows = scan_rows_wanted(&op->node->u.scan, &s->map);
        rows_read_ahead(op->exec->cx, &rows, tids, n);
    }
    kept_table_count(&s->kept, op->exec->cx, mark, 0);
}

static Status skip_dead(Op *op, IndexScan *s)
{
    COUNT_PATH(index_skips_dead);
    s->misses = 0;
    return txn_skip_dead(op->exec->cx, op->exec->env->txn, s->ranges.scan->relation->table, s->ranges.index->tree,
                         s->cursor);
}

/* The next addresses of the cursor's range; none at its end. *out_are_ties: they come without their entries. */
static Status read_cursor(Op *op, IndexScan *s, BTreeBatch *io_batch, bool *out_are_ties)
{
    const uint32_t stop_len = index_may_have_long_keys(s->ranges.index) ? KEY_HEAD_BYTES : 0;
    for (;;) { /* each round moves the cursor on */
        BTreePlace place;
        TRY(s->ties != NULL ? index_ties_next(s->ties, io_batch) : ST_OK);
        *out_are_ties = io_batch->n > 0;
        if (*out_are_ties) {
            return ST_OK;
        }
        TRY(s->misses >= op_threshold(op, DEAD_SKIP_AFTER) ? skip_dead(op, s) : ST_OK);
        if (s->tests != NULL) {
            TRY(key_tests_next(op->exec->cx, s->tests, s->cursor, stop_len, io_batch));
        } else {
            TRY(btree_cursor_next_shorter(op->exec->cx, s->cursor, stop_len, io_batch));
        }
        if (io_batch->n > 0 || !btree_cursor_place(s->cursor, &place)) {
            return ST_OK;
        }
        TRY(s->ties == NULL ? index_ties_open(op, &s->ranges, &s->ties) : ST_OK);
        TRY(index_ties_collect(s->ties, range_number(s), s->cursor, place.key));
    }
}

static bool wants_only_addresses(const IndexScan *s)
{
    return s->map.n == 0 && s->ranges.scan->is_index_only;
}

static VersionsMark versions_mark(const IndexScan *s)
{
    return s->ranges.scan->is_index_only ? txn_versions_mark(s->ranges.scan->relation->table) : (VersionsMark){0};
}

/* NULL: the scan is not expected to read the table. */
static const RowsWanted *rows_wanted(const Op *op, const IndexScan *s, RowsWanted *room)
{
    *room = scan_rows_wanted(&op->node->u.scan, &s->map);
    return wants_only_addresses(s) || versions_mark(s).v != 0 || s->kept.is_complete ? NULL : room;
}

Status index_scan_list_keys(Op *op, EntryList *io_keys)
{
    IndexScan *s = op->state;
    const PhysicalExprs *bounds = &op->node->u.scan.bounds;
    for (uint32_t i = 0; i < bounds->n; i++) {
        if ((bounds->exprs[i]->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SUBLINK | EXPR_HAS_LEAK)) != 0) {
            return ST_OK;
        }
    }
    op_exprs_restart(&s->ranges.bounds);
    TRY(ranges_compute(op, &s->ranges));
    ranges_list_keys(&s->ranges, 0, s->ranges.n > 0, io_keys);
    op_exprs_restart(&s->ranges.bounds); /* op_restart passes over a scan that has not started */
    return ST_OK;
}

void index_scan_read_ahead(Op *op, EntryList *keys)
{
    IndexScan *s = op->state;
    RowsWanted room;
    rows_read_ahead_by_keys(op->exec->cx, s->ranges.index->tree, s->counts, keys, rows_wanted(op, s, &room));
}

uint64_t index_scan_take_failed(Op *op)
{
    IndexScan *s = op->state;
    return s->tests != NULL ? key_tests_take_failed(s->tests) : 0;
}

/* Fills s->tids; none at the end. */
static Status more_tids(Op *op, IndexScan *s)
{
    const TxnTable *table = s->ranges.scan->relation->table;
    Status st = ST_OK;
    s->at = s->n_tids = 0;
    if (s->pinned) { /* has been given */
        return ST_OK;
    }
    while (s->n_tids == 0 && st == ST_OK) {
        const uint64_t batch = s->rows > s->addresses ? s->rows : s->addresses; /* many may lead to no row */
        BTreeBatch b = {.tids = s->tids, .max = batch < TIDS ? (uint32_t)batch : TIDS};
        if (s->cursor == NULL && s->next_range == s->ranges.n) {
            return ST_OK;
        }
        if (s->cursor == NULL && s->ranges.n > 1) {
            ranges_read_ahead(op, &s->ranges, s->next_range, s->counts, rows_wanted(op, s, &(RowsWanted){0}));
        }
        const PageMark pages = page_mark(op->exec->cx);
        const VersionsMark versions = versions_mark(s);
        if (versions.v != 0 && s->values != NULL) {
            index_values_receive(s->values, &b);
        }
        bool are_ties = false;
        if (s->cursor != NULL) {
            st = read_cursor(op, s, &b, &are_ties);
            if (st == ST_OK) {
                record_range(op, s);
            }
            if (st == ST_OK && b.n == 0) {
                btree_cursor_close(s->cursor);
                s->cursor = NULL;
            }
        } else {
            b.max = TIDS;
            st = begin_range(op, s, &b);
        }
        s->visible = st == ST_OK && versions.v != 0 && !are_ties ? txn_seen_by_all(table, versions, s->tids, b.n) : 0;
        st = st == ST_OK ? txn_snapshot_check(op->exec->cx, op->exec->env->txn) : st;
        s->n_tids = st == ST_OK ? b.n : 0;
        COUNT_PATH_IF(index_only, s->visible != 0);
        s->addresses += s->n_tids;
        relation_count(s->counts, RELATION_ROWS_READ, s->n_tids);
        relation_count_pages(s->counts, op->exec->cx, pages);
    }
    if (s->n_tids > 1 && !s->kept.is_complete) {
        prefetch_pages(op, s);
    }
    return st;
}

/* ---- rows ---- */

static Status start(Op *op, IndexScan *s)
{
    ExecPinned *pinned = scan_pinned(op, s->ranges.scan);
    TRY(kept_table_consider(&s->kept, op, &s->map));
    op->stats.lookups += s->kept.is_complete;
    Status st = ranges_compute(op, &s->ranges);
    if (st == ST_OK && s->tests != NULL) {
        st = key_tests_compute(op, s->tests, &s->ranges);
    }
    s->started = true;
    s->at = s->n_tids = s->next_range = s->misses = 0;
    s->fetched = s->addresses = s->visible = 0;
    s->pinned = pinned != NULL;
    relation_use(s->map.counts);
    if (wants_only_addresses(s) && s->map.indexed_since == 0) {
        s->map.indexed_since = store_freeze_clock(object_store(txn_table_object(s->ranges.scan->relation->table)));
    }
    if (!s->pinned) {
        relation_count_scan(s->counts);
    }
    ASSERT(s->ranges.index->valid_from.v <= txn_snapshot_ts(op->exec->env->txn).v); /* P4 of physical.h */
    if (st == ST_OK && s->pinned && s->ranges.n > 0 && pinned->tid.v != 0) {
        s->tids[s->n_tids++] = pinned->tid;
    }
    return st;
}

/* Takes at least one address. Its row, if there is one, goes behind the *io_rows that the chunk has. */
static Status fetch_some(Op *op, IndexScan *s, uint32_t *io_rows)
{
    const uint32_t before = *io_rows, left = s->n_tids - s->at, room = s->rows - before;
    const uint32_t most = left < room ? left : room;
    const Tid *tids = &s->tids[s->at];
    if (s->kept.is_complete) { /* an address without a row there says nothing of dead rows */
        kept_table_fetch(&s->kept, tids, most, op->out, io_rows);
        s->at += most;
        return ST_OK;
    }
    bool is_known = bit_at(&s->visible, s->at);
    if (is_known && s->values != NULL) {
        TRY(index_values_read(op->exec->cx, s->values, s->at, &s->strings, &s->map, &is_known));
    }
    if (is_known) {
        s->at++;
        s->misses = 0;
        return scan_take_unread(op, s->ranges.scan, &s->map, *tids, op->out, io_rows);
    }
    uint32_t taken = 1;
    const PageMark pages = page_mark(op->exec->cx);
    TRY(scan_fetch_some(op, s->ranges.scan, &s->map, tids, most, &s->strings, op->out, io_rows, &taken));
    kept_table_count(&s->kept, op->exec->cx, pages, taken);
    s->at += taken;
    s->misses = *io_rows > before ? 0 : s->misses + taken;
    return ST_OK;
}

static Status fetch_rows(Op *op, IndexScan *s)
{
    Chunk *out = op->out;
    uint32_t n = 0;
    Status st = s->started ? ST_OK : start(op, s);
    s->rows = scan_fetch_rows(op, &s->filter, s->fetched);
    arena_reset(&s->strings);
    chunk_reset(out);
    while (n < s->rows && st == ST_OK) {
        if (s->at == s->n_tids) {
            st = ctx_poll(op->exec->cx);
            if (st == ST_OK) {
                st = more_tids(op, s);
            }
            if (st != ST_OK || s->n_tids == 0) {
                break;
            }
        }
        st = fetch_some(op, s, &n);
    }
    s->n = n;
    s->fetched += n;
    if (n > 0 && !s->pinned) {
        relation_count(s->counts, RELATION_ROWS_FETCHED, n);
    }
    out->count = n;
    return st;
}

static Status index_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    static const uint64_t mark = 1;
    (void)in;
    IndexScan *s = op->state;
    Status st = ST_OK;
    if (s->given < s->n) {
        scan_select_rest(op->out, s->given, s->n);
    } else {
        st = fetch_rows(op, s);
    }
    *out_answer = s->n == 0 ? EXEC_DONE : EXEC_OUTPUT;
    if (st != ST_OK || s->n == 0) {
        return st;
    }
    bool pinned = scan_pinned(op, s->ranges.scan) != NULL; /* its address did not come out of the ranges */
    st = scan_filter(op, &s->filter, pinned ? &mark : NULL, 0, op->out);
    s->given = op->out->count;
    return st;
}

static Status index_restart(Op *op)
{
    IndexScan *s = op->state;
    btree_cursor_close(s->cursor);
    s->cursor = NULL;
    index_ties_clear(s->ties);
    s->started = false;
    s->given = s->n = 0;
    op_exprs_restart(&s->ranges.bounds);
    scan_filter_restart(&s->filter);
    return ST_OK;
}

static bool index_renew(Op *op)
{
    IndexScan *s = op->state;
    Budget *budget = &op->exec->budget;
    s->reads = (ReadTogether){0};
    kept_table_end(&s->kept);
    s->map.indexed_since = 0;
    if (s->strings.total_bytes > 0) {
        arena_done(&s->strings);
        arena_init(&s->strings, budget, STRINGS_CHUNK_BYTES);
    }
    return index_restart(op) == ST_OK;
}

static void index_end(Op *op)
{
    IndexScan *s = op->state;
    btree_cursor_close(s->cursor);
    kept_table_end(&s->kept);
    index_ties_end(s->ties);
    key_tests_end(s->tests);
    ranges_end(&s->ranges);
    scan_filter_end(&s->filter);
    arena_done(&s->strings);
    if (op->out != NULL) {
        chunk_done(op->out);
    }
}

const OpClass op_index_scan = {
    .state_bytes = sizeof(IndexScan),
    .open = index_open,
    .step = index_step,
    .restart = index_restart,
    .renew = index_renew,
    .end = index_end,
};
