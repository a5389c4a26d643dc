/*
 * exec/scan/seq_scan.c: all rows of a table, with predicates tested on its pages.
 *
 * Key idea: pages are copied straight into column buffers that hold more than one page's rows; what is given out are slices of them,
 * so small pages and selective predicates still make full chunks, and a tiny vector size needs no second path.
 *
 *      pages     | 120 rows | 7 | 0 | 98 |           each behind the one before it
 *      buffer    |#################################|         |
 *      slices    |---- vector_size ----|-----------|
 *
 * Null and recheck bits of a page begin at bit 0, so they are put behind those that are there. Strings of the pages stay in one area that
 * a fill uses once; what a page cannot hold (references to long values, versions rebuilt from undo) is in an arena beside it.
 *
 * Invariants
 *  Q1  Between two steps nothing is latched: the buffers are all there is.
 *  Q2  A page's overflow values become references (expr/long_ref.h) as it is read, so their bits need no place but the page's own.
 *  Q3  Pages added after the scan began are not read: they hold nothing that the snapshot sees.
 *  Q4  A fill with strings takes rows from one row group at most: the strings lie in the scan's copy of it.
 *  Q5  With `wants_count` the rows of row groups reach no buffer. They are given out as one chunk that has only a count.
 */
#include "access/ctid.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/outlet.h"
#include "exec/runtime/filter.h"
#include "exec/scan/frozen_scan.h"
#include "exec/scan/random_order.h"
#include "exec/scan/scan.h"
#include "os/thread.h"
#include "storage/object/rowless.h"
#include "storage/prefetch.h"
#include "txn/snapshot.h"

enum {
    PAGE_ROWS = HEAP_SLOTS_MAX,
    STRING_PAGES = 8,         /* string areas of a fill */
    HEAP_BYTES_MAX = 4 << 20, /* of one fill, beyond its last page */
    ARENA_CHUNK_BYTES = 64 * 1024,
    COUNTED_MAX = 1 << 30,
    STRETCH_PAGES_MAX = 32 * GROUP_PAGES,
};

typedef struct SeqScan {
    ScanMap map;
    ScanFilter filter;
    ScanTests tests;
    OpExprs bounds;         /* of ctid (plan/scan/scan_ctids.c) */
    HeapColumnOut *columns; /* [map.n]; data, null and overflow words as of the last page */
    char **data;            /* [map.n] buffers of buffer_rows; NULL until the first page is read */
    uint64_t **nulls;       /* [map.n] */
    bool *any_null;         /* [map.n] in this fill */
    Tid *tids;              /* [buffer_rows]; NULL: no column is made of them */
    uint32_t *stamps;       /* [buffer_rows] or NULL */
    uint64_t *marks;        /* [buffer_rows / 64] rows to be rechecked */
    bool any_mark;
    uint64_t page_marks[HEAP_WORDS_MAX];
    char *strings;
    uint32_t strings_room;
    Arena heap;           /* of this fill */
    uint32_t n_rows;      /* in the buffers */
    uint32_t at;          /* of them given out */
    uint32_t page, n_pages;
    /* Once it has turned round, the pages first_left..end_left-1 are read after page..n_pages-1, in stretches from their end. */
    uint32_t first_left, end_left, stretch_pages;
    /* A sample reads parts in random order: each page before GROUP_FIRST_ORDINAL, and each extent from there on. */
    RandomOrder parts;
    uint32_t n_parts_begun, sampled_pages;
    bool wants_extremes, wants_count;
    uint32_t counted; /* Q5: in this fill, and not given out yet */
    ReadAhead ahead;
    FrozenScan frozen;
    uint32_t fill_pages; /* most pages of the next fill: few at first, somebody may want one row only */
    bool started;
    bool is_counted; /* in seq_scan, or known not to count */
    Chunk *view; /* looks at the buffers */
    Chunk *one;  /* pinned, or WHERE CURRENT OF: the only row */
} SeqScan;

/* ---- buffers ---- */

/* Another page always fits behind a full chunk. */
static size_t buffer_rows(const Op *op)
{
    return vec_null_words(op->exec->env->vector_size + PAGE_ROWS) * 64;
}

static size_t buffer_bytes(const Op *op, const SeqScan *s, uint32_t i)
{
    return buffer_rows(op) * phys_bytes((PhysType)op->node->types[s->map.column[i]].phys);
}

/* In one block: one for each column would make the arena's chunks grow to their largest size. */
static Status column_buffers(Op *op, SeqScan *s)
{
    Arena *arena = op_arena(op);
    /* A slice may look at null words up to its capacity. */
    const size_t n_words = 2 * HEAP_WORDS_MAX + vec_null_words((uint32_t)buffer_rows(op) + op->capacity);
    size_t bytes = s->strings_room;
    for (uint32_t i = 0; i < s->map.n; i++) {
        bytes += buffer_bytes(op, s, i);
    }
    uint64_t *words = arena_alloc(arena, s->map.n * n_words * sizeof *words);
    char *block = arena_alloc(arena, bytes);
    if (words == NULL || block == NULL || (s->data = ARENA_ARRAY(arena, char *, s->map.n)) == NULL) {
        return ctx_nomem(op->exec->cx, bytes);
    }
    for (uint32_t i = 0; i < s->map.n; i++, words += n_words) {
        s->columns[i] = (HeapColumnOut){.column = s->map.physical[i], .nulls = words, .overflow = words + HEAP_WORDS_MAX};
        s->nulls[i] = words + 2 * HEAP_WORDS_MAX;
        s->data[i] = block;
        block += buffer_bytes(op, s, i);
    }
    s->strings = s->strings_room > 0 ? block : NULL;
    return ST_OK;
}

static Status buffers(Op *op, SeqScan *s)
{
    Exec *e = op->exec;
    uint32_t n = s->map.n;
    s->columns = ARENA_ARRAY(op_arena(op), HeapColumnOut, n);
    s->nulls = ARENA_ARRAY(op_arena(op), uint64_t *, n);
    s->any_null = ARENA_ARRAY(op_arena(op), bool, n);
    bool named = false;
    for (uint32_t i = 0; i < op->node->n_columns; i++) {
        named |= op->node->u.scan.attributes[i] < 0;
    }
    s->tids = named ? arena_alloc(op_arena(op), buffer_rows(op) * sizeof *s->tids) : NULL;
    s->marks = arena_alloc(op_arena(op), buffer_rows(op) / 8);
    if (s->map.stamps) {
        s->stamps = arena_alloc(op_arena(op), buffer_rows(op) * sizeof *s->stamps);
    }
    if (s->columns == NULL || s->nulls == NULL || s->any_null == NULL ||
        (named && s->tids == NULL) || s->marks == NULL || (s->map.stamps && s->stamps == NULL)) {
        return ctx_nomem(e->cx, buffer_rows(op) * sizeof *s->tids);
    }
    bool strings = false;
    for (uint32_t i = 0; i < n; i++) {
        strings |= op->node->types[s->map.column[i]].phys == P_STR;
    }
    if (strings) {
        uint32_t pages = object_page_count(txn_table_object(op->node->u.scan.relation->table));
        s->strings_room = (pages < 1 ? 1 : pages < STRING_PAGES ? pages : STRING_PAGES) * PAGE_BYTES;
    }
    return ST_OK;
}

/* Slices look at the buffers; only system columns have memory of their own. */
static Status output(Op *op, SeqScan *s)
{
    Exec *e = op->exec;
    const Physical *p = op->node;
    Status st = op_new_view(op, p->types, p->n_columns, &s->view);
    if (st != ST_OK) {
        return st;
    }
    s->view->sel_words = ARENA_ARRAY(op_arena(op), uint16_t, op->capacity);
    bool ok = s->view->sel_words != NULL;
    for (uint32_t i = 0; ok && i < p->n_columns; i++) {
        Vector *v = &s->view->columns[i];
        if (p->u.scan.attributes[i] < 0) {
            ok = vec_init(v, (PhysType)p->types[i].phys, op->capacity, op_arena(op));
        } else {
            v->null_words = ARENA_ARRAY(op_arena(op), uint64_t, vec_null_words(op->capacity));
            ok = v->null_words != NULL;
        }
    }
    return ok ? ST_OK : ctx_nomem(e->cx, op->capacity * sizeof(uint64_t));
}

static Status seq_open(Op *op)
{
    SeqScan *s = op->state;
    const PhysicalScan *scan = &op->node->u.scan;
    arena_init(&s->heap, &op->exec->budget, ARENA_CHUNK_BYTES);
    Status st = scan_map(op, scan, &s->map);
    if (st == ST_OK) {
        st = scan_filter_open(op, scan, &s->filter);
    }
    if (st != ST_OK || scan->cursor != NULL) {
        return st; /* a single row needs no buffers */
    }
    TRY(op_exprs_open(op, &scan->bounds, 1, &s->bounds));
    st = buffers(op, s);
    return st == ST_OK ? output(op, s) : st;
}

/* ---- filling ---- */

/* Puts n bits behind the `at` ones that `to` has. Bits of `to` beyond are undefined before, those of `from` beyond n are zero. */
static void append_bits(uint64_t *to, uint32_t at, const uint64_t *from, uint32_t n)
{
    uint32_t shift = at % 64;
    uint64_t *w = to + at / 64;
    uint64_t carry = shift == 0 ? 0 : *w & ((UINT64_C(1) << shift) - 1);
    for (uint32_t i = 0; i < (n + 63) / 64; i++) {
        *w++ = carry | from[i] << shift;
        carry = shift == 0 ? 0 : from[i] >> (64 - shift);
    }
    if (shift != 0 && shift + (n - 1) % 64 + 1 > 64) {
        *w = carry;
    }
}

static void append_page(SeqScan *s, uint32_t n)
{
    for (uint32_t i = 0; i < s->map.n; i++) {
        if (s->columns[i].any_null && !s->any_null[i]) {
            memset(s->nulls[i], 0, vec_null_words(s->n_rows + 1) * sizeof(uint64_t));
            s->any_null[i] = true;
        }
        if (s->any_null[i]) {
            append_bits(s->nulls[i], s->n_rows, s->columns[i].nulls, n);
        }
    }
    bool any = false;
    for (uint32_t w = 0; w < vec_null_words(n); w++) {
        any |= s->page_marks[w] != 0;
    }
    if (any && !s->any_mark) {
        memset(s->marks, 0, vec_null_words(s->n_rows + 1) * sizeof(uint64_t));
        s->any_mark = true;
    }
    if (s->any_mark) {
        append_bits(s->marks, s->n_rows, s->page_marks, n);
    }
    s->n_rows += n;
}

static void aim_columns(const Op *op, SeqScan *s)
{
    for (uint32_t i = 0; i < s->map.n; i++) {
        size_t bytes = phys_bytes((PhysType)op->node->types[s->map.column[i]].phys);
        s->columns[i].data = s->data[i] + s->n_rows * bytes;
        s->columns[i].any_overflow = false;
        s->columns[i].any_null = false;
    }
}

static void count_rows(Op *op, const SeqScan *s, uint32_t covered, uint32_t rejected)
{
    relation_count(s->map.counts, RELATION_ROWS_READ, covered);
    op->stats.rows_rejected += rejected;
}

static Status make_references(Op *op, SeqScan *s, const HeapColumnOut *c, uint32_t n_rows)
{
    COUNT_PATH(scan_overflow_values);
    HeapView *views = c->data;
    for (uint32_t row = 0; row < n_rows; row++) {
        if (bit_at(c->overflow, row)) {
            HeapValue v = {.view = views[row], .state = HEAP_OVERFLOW};
            TRY(exec_refer(op->exec, op->node->u.scan.relation, &s->heap, &v));
            views[row] = v.view;
        }
    }
    return ST_OK;
}

static Status read_page(Op *op, SeqScan *s, uint32_t *io_strings, uint32_t *out_rows)
{
    Exec *e = op->exec;
    Ctx *cx = e->cx;
    const PhysicalScan *scan = &op->node->u.scan;
    const CatRelation *r = scan->relation;
    HeapBatch batch = {
        .strings = s->strings == NULL ? NULL : s->strings + *io_strings,
        .stamps = s->stamps == NULL ? NULL : s->stamps + s->n_rows,
    };
    aim_columns(op, s);
    bool more;
    Arena *outer = cx->arena;
    cx->arena = &s->heap; /* versions rebuilt from undo */
    Status st = txn_scan_page(cx, e->env->txn, r->table, &r->shape, s->page, s->tests.v, s->tests.n, s->columns,
                              s->map.n, &batch, s->tids != NULL ? s->tids + s->n_rows : NULL, s->page_marks, &more);
    cx->arena = outer;
    if (st != ST_OK) {
        *out_rows = 0;
        return scan_pass_damage(op, st);
    }
    if (batch.n_rows + batch.n_rejected == 0) {
        object_learn_rowless(cx, txn_table_object(r->table), s->page);
    }
    count_rows(op, s, batch.n_rows + batch.n_rejected, batch.n_rejected);
    *out_rows = batch.n_rows;
    *io_strings += batch.strings_used;
    for (uint32_t i = 0; i < s->map.n; i++) {
        if (UNLIKELY(s->columns[i].any_overflow)) {
            TRY(make_references(op, s, &s->columns[i], batch.n_rows));
        }
    }
    return ST_OK;
}

static Status read_frozen(Op *op, SeqScan *s, uint32_t *out_pages, uint32_t *out_rows)
{
    COUNT_PATH(scan_frozen);
    const CatRelation *r = op->node->u.scan.relation;
    const GroupQuery query = {.object = txn_table_object(r->table),
                              .layout = heap_newest(&r->shape),
                              .preds = s->tests.v,
                              .n_preds = s->tests.n,
                              .columns = s->columns,
                              .n_columns = s->wants_count ? 0 : s->map.n,
                              .wants_extremes = s->wants_extremes,
                              .wants_count = s->wants_count};
    GroupBatch batch = {.tids = s->tids != NULL ? s->tids + s->n_rows : NULL, .strings = &s->heap};
    aim_columns(op, s);
    memset(s->page_marks, 0, sizeof s->page_marks);
    TRY(frozen_scan_read(op, &s->frozen, &query, s->page, s->n_pages, &batch));
    count_rows(op, s, batch.n_covered, batch.n_rejected);
    *out_pages = batch.n_pages;
    *out_rows = s->wants_count ? 0 : batch.n_rows;
    s->counted += s->wants_count ? batch.n_rows : 0;
    return ST_OK;
}

/* Pages in memory are found by way of three cache misses each: those of the next pages overlap. */
static void prefetch_pages(StoreObject *o, uint32_t page)
{
    enum { PAGES = 8 };
    PageId ids[PAGES];
    uint32_t n = 0;
    for (uint32_t i = 0; i < PAGES && page % PAGES == 0; i++) {
        n += object_page_at(o, page + i, &ids[n]);
    }
    buf_prefetch(object_store(o), ids, n);
}

static Status fill(Op *op, SeqScan *s)
{
    uint32_t strings = 0;
    uint32_t most = 0; /* rows of a page so far */
    s->at = s->n_rows = 0;
    s->any_mark = false;
    memset(s->any_null, 0, s->map.n * sizeof *s->any_null);
    arena_reset(&s->heap);
    scan_tests_refresh(op, &s->tests);
    StoreObject *o = txn_table_object(op->node->u.scan.relation->table);
    bool holds_group = false; /* Q4 */
    /* Rows that will be changed must be given out before the scan reuses their frames. */
    const bool is_bounded = s->map.needs_page && s->ahead.n_read > 0;
    const uint32_t end = is_bounded ? s->page + page_stream_limit(object_store(o)) / 2 : UINT32_MAX;
    const uint32_t step_end = meter_is_running(op->exec) ? MIN(s->page + op_threshold(op, TURN_STEP_PAGES), s->n_pages) : s->n_pages;
    for (uint32_t pages = 0, step = 1; s->page < step_end && s->counted < COUNTED_MAX; s->page += step) {
        const PageSource source = s->stamps == NULL ? frozen_scan_source(&s->frozen, o, s->page) : SOURCE_PAGE;
        uint32_t n = 0;
        step = 1;
        if (source == SOURCE_NONE) {
            step = frozen_scan_rowless_run(&s->frozen, s->page, s->n_pages);
            continue;
        }
        if (s->n_rows > 0 && (pages >= s->fill_pages || s->page >= end || s->n_rows + most > op->exec->env->vector_size ||
                              s->heap.total_bytes > op_threshold(op, HEAP_BYTES_MAX) ||
                              (s->strings != NULL && strings + PAGE_BYTES > s->strings_room) ||
                              (holds_group && source == SOURCE_NEW_GROUP))) {
            break;
        }
        if (s->data == NULL) {
            TRY(column_buffers(op, s));
        }
        SYNC_POINT("scan.page");
        Status st = ctx_poll(op->exec->cx);
        if (st == ST_OK && source != SOURCE_PAGE) {
            st = read_frozen(op, s, &step, &n);
            holds_group |= n > 0 && s->strings != NULL;
        } else if (st == ST_OK) {
            object_read_rows_ahead(op->exec->cx, o, &s->ahead, s->page);
            prefetch_pages(o, s->page);
            st = read_page(op, s, &strings, &n);
        }
        if (st != ST_OK) {
            return st;
        }
        pages += n > 0;
        most = n > most ? n : most;
        if (n > 0) {
            append_page(s, n);
        }
    }
    s->fill_pages = s->fill_pages < PAGE_ROWS ? s->fill_pages * 4 : PAGE_ROWS;
    return ST_OK;
}

/* Stretches are whole extents, and grow, so that the bound tightens early and reads from disk become long. */
static void next_stretch(SeqScan *s)
{
    COUNT_PATH(scan_from_the_end);
    const uint32_t from = s->end_left > s->stretch_pages ? s->end_left - s->stretch_pages : 0;
    const uint32_t start = from >= GROUP_FIRST_ORDINAL ? group_start(from) : 0;
    s->n_pages = s->end_left;
    s->page = s->end_left = start > s->first_left ? start : s->first_left;
    s->stretch_pages *= s->stretch_pages < STRETCH_PAGES_MAX ? 2 : 1;
    s->ahead = (ReadAhead){0};
    frozen_scan_restart(&s->frozen);
}

static void begin_sample(SeqScan *s)
{
    const uint32_t singles = MIN(s->n_pages, GROUP_FIRST_ORDINAL);
    s->parts = random_order(singles + (s->n_pages - singles + GROUP_PAGES - 1) / GROUP_PAGES);
    s->n_parts_begun = 0;
    s->sampled_pages = s->n_pages;
    s->n_pages = 0;
}

static void next_part(SeqScan *s)
{
    const uint32_t part = random_order_at(&s->parts, s->n_parts_begun++);
    const bool is_extent = part >= GROUP_FIRST_ORDINAL;
    s->page = is_extent ? GROUP_FIRST_ORDINAL + (part - GROUP_FIRST_ORDINAL) * GROUP_PAGES : part;
    s->n_pages = MIN(s->page + (is_extent ? GROUP_PAGES : 1), s->sampled_pages);
    s->ahead = (ReadAhead){0};
    frozen_scan_restart(&s->frozen);
}

/* Returns whether pages are left to read, before the scan would turn round. */
static bool has_more_pages(const SeqScan *s)
{
    return s->page < s->n_pages || s->n_parts_begun < s->parts.count;
}

static Status refill(Op *op, SeqScan *s)
{
    if (UNLIKELY(op->is_sampled)) {
        if (s->page >= s->n_pages && has_more_pages(s)) {
            next_part(s);
        }
        return fill(op, s);
    }
    if (s->n_rows > 0 && (s->page < s->n_pages || s->first_left < s->end_left)) {
        TRY(scan_tests_add_computed(op, &s->filter.filter, &s->tests));
    }
    if (UNLIKELY(op->runtime_links != NULL) && s->stretch_pages == 0 && s->page + GROUP_PAGES < s->n_pages &&
        op->exec->env->shared_pipeline == NULL && runtime_filters_are_outrun(op)) {
        s->first_left = s->page;
        s->end_left = s->n_pages;
        s->stretch_pages = 1;
        next_stretch(s);
    }
    TRY(fill(op, s));
    while (s->n_rows == 0 && s->page >= s->n_pages && s->first_left < s->end_left) {
        next_stretch(s);
        TRY(fill(op, s));
    }
    return ST_OK;
}

/* ---- giving out ---- */

static void slice_nulls(const SeqScan *s, uint32_t i, Vector *v, uint32_t n)
{
    v->nulls = NULL;
    if (!s->any_null[i]) {
        return;
    }
    if (s->at % 64 == 0) {
        v->nulls = s->nulls[i] + s->at / 64;
        return;
    }
    memset(v->null_words, 0, vec_null_words(v->capacity) * sizeof(uint64_t));
    for (uint32_t r = 0; r < n; r++) {
        v->null_words[r / 64] |= (uint64_t)bit_at(s->nulls[i], s->at + r) << (r % 64);
    }
    v->nulls = v->null_words;
}

static Status slice(Op *op, SeqScan *s)
{
    const PhysicalScan *scan = &op->node->u.scan;
    Chunk *out = op->out = s->view;
    uint32_t n = s->n_rows - s->at < op->capacity ? s->n_rows - s->at : op->capacity;
    n = scan_filter_rows(op, &s->filter, n);
    Status st = ST_OK;
    for (uint32_t i = 0; i < s->map.n; i++) {
        Vector *v = &out->columns[s->map.column[i]];
        v->data = s->data[i] + s->at * phys_bytes((PhysType)v->phys);
        slice_nulls(s, i, v, n);
    }
    if (s->map.system) {
        const Tid *tids = s->tids != NULL ? s->tids + s->at : NULL;
        scan_system(op, scan, out, 0, tids, s->stamps == NULL ? NULL : s->stamps + s->at, n);
        TRY(scan_name_versions(op, scan, out, 0, tids, n));
    }
    out->count = n;
    out->sel = NULL;
    if (s->any_mark || !s->tests.decide_filter) {
        st = scan_filter(op, &s->filter, s->any_mark ? s->marks : NULL, s->at, out);
    }
    s->at += out->count;
    if (st == ST_OK) {
        scan_tests_observe(&s->tests, out);
    }
    return st;
}

/* The row that the cursor of WHERE CURRENT OF stands on. It may have left its place since the cursor has read it. */
static Status fetch_current(Op *op, SeqScan *s, bool *out_found)
{
    COUNT_PATH(scan_current_of);
    const ExecEnv *env = op->exec->env;
    const PhysicalScan *scan = &op->node->u.scan;
    Tid tid;
    *out_found = false;
    ASSERT(env->cursor_row != NULL);
    Status st = env->cursor_row(env->cursor_arg, scan->cursor, scan->relation, &tid);
    while (st == ST_OK && tid.v != 0) {
        st = scan_fetch(op, scan, &s->map, tid, &s->heap, s->one, 0, out_found);
        if (st != ST_OK || *out_found) {
            return st;
        }
        st = txn_went_to(env->cx, env->txn, scan->relation->table, tid, &tid);
    }
    return st;
}

/*
 * One row, if it passes: the newest version of the one that is pinned, or else the one of WHERE CURRENT OF. Predicates of pages are tested by
 * `recheck`.
 */
static Status one_row(Op *op, SeqScan *s, const ExecPinned *pinned, ExecAnswer *out_answer)
{
    static const uint64_t mark = 1;
    const Physical *p = op->node;
    bool found;
    *out_answer = EXEC_DONE;
    if (s->started || (pinned != NULL && pinned->tid.v == 0)) {
        return ST_OK;
    }
    s->started = true;
    Status st = s->one == NULL ? op_new_chunk(op, p->types, p->n_columns, &s->one) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    arena_reset(&s->heap);
    chunk_reset(s->one);
    st = pinned != NULL ? scan_fetch(op, &p->u.scan, &s->map, pinned->tid, &s->heap, s->one, 0, &found)
                        : fetch_current(op, s, &found);
    if (st != ST_OK || !found) {
        return st;
    }
    s->one->count = 1;
    st = scan_filter(op, &s->filter, &mark, 0, s->one);
    op->out = s->one;
    *out_answer = EXEC_OUTPUT;
    return st;
}

/* Ranges that count from 0 up to the page of a marked ctid would find each row twice: by its plain page, and by that one. */
static Status check_lower_bound(const Op *op, uint64_t plain)
{
    const PhysicalScan *scan = &op->node->u.scan;
    const bool is_range_of_member = scan->relation->n_parents > 0 && (uint32_t)scan->high < scan->bounds.n;
    if (!is_range_of_member || ctid_ordinal(plain) < CTID_PAGE_MARK / 2 || ctid_ordinal(plain) >= CTID_PAGE_MARK) {
        return ST_OK;
    }
    Error *err = op->exec->cx->err;
    (void)err_set(err, ST_FEATURE_NOT_SUPPORTED, "the pages of a ctid that is read through a parent do not begin at 0");
    err_hint(err, "Begin the ranges at the page of min(ctid), or make them for each partition.");
    return ST_FEATURE_NOT_SUPPORTED;
}

/* Leaves the pages that may have ctids within the bounds. */
static Status narrow_pages(const Op *op, SeqScan *s)
{
    const PhysicalScan *scan = &op->node->u.scan;
    op_exprs_restart(&s->bounds);
    TRY(op_exprs_eval(&s->bounds, NULL, NULL, 1));
    for (uint32_t i = 0; i < scan->bounds.n; i++) {
        if (vec_is_null(s->bounds.values[i], 0)) {
            s->n_pages = 0;
            break;
        }
        const uint64_t ctid = load_u64(vec_at(s->bounds.values[i], 0));
        if (ctid_is_marked(ctid)) { /* those do not ascend with the pages */
            continue;
        }
        const uint32_t page = ctid_ordinal(ctid) < s->n_pages ? ctid_ordinal(ctid) : s->n_pages;
        if ((int32_t)i < scan->high) {
            TRY(check_lower_bound(op, ctid));
            s->page = page > s->page ? page : s->page;
        } else if (page < s->n_pages) {
            s->n_pages = page + (ctid_offset(ctid) > 0);
        }
    }
    return ST_OK;
}

static Status seq_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    (void)in;
    SeqScan *s = op->state;
    ExecPinned *pinned = scan_pinned(op, &op->node->u.scan);
    if (pinned != NULL || op->node->u.scan.cursor != NULL) {
        return one_row(op, s, pinned, out_answer);
    }
    if (!s->started) {
        s->started = true;
        s->is_counted = false;
        s->page = 0;
        s->ahead = (ReadAhead){0};
        frozen_scan_restart(&s->frozen);
        s->n_pages = object_page_count(txn_table_object(op->node->u.scan.relation->table));
        s->fill_pages = 1;
        s->first_left = s->end_left = s->stretch_pages = 0;
        s->wants_extremes = s->n_pages > GROUP_FIRST_ORDINAL && s->tids == NULL && scan_wants_extremes(op);
        s->n_rows = s->at = s->counted = 0;
        TRY(scan_tests_start(op, s->n_pages, &s->tests));
        s->wants_count = s->n_pages > GROUP_FIRST_ORDINAL && s->tids == NULL &&
                         (op->node->u.scan.filter.n == 0 || s->tests.decide_filter) && scan_wants_count(op);
        if (exec_records_reads(op->exec->env, op->node->u.scan.relation)) {
            TRY(scan_record_table(op, &s->map, &s->heap));
        }
        if (UNLIKELY(op->is_sampled)) {
            begin_sample(s);
        }
    }
    if (UNLIKELY(op->pauses)) {
        *out_answer = EXEC_BLOCKED;
        return ST_OK;
    }
    if (UNLIKELY(op->has_range)) {
        op->has_range = false;
        s->page = op->range.first_member == 0 ? op->range.first_page : s->n_pages;
        s->n_pages = op->range.end_page < s->n_pages ? op->range.end_page : s->n_pages;
        s->fill_pages = PAGE_ROWS;
        s->ahead.pages = op->range.end_page - op->range.first_page; /* all are wanted, so start with long reads */
        s->ahead.pages = s->ahead.pages < PAGE_ROWS ? s->ahead.pages / 2 : 0;
    }
    if (!s->is_counted) { /* of the parts of a parallel scan, only the one with the first page counts as a scan */
        s->is_counted = true;
        relation_use(s->map.counts);
        relation_count(s->map.counts, RELATION_SCANS, s->page == 0);
        TRY(op->node->u.scan.bounds.n > 0 ? narrow_pages(op, s) : ST_OK);
    }
    if (s->at == s->n_rows) {
        const PageMark pages = page_mark(op->exec->cx);
        Status st = refill(op, s);
        relation_count_pages(s->map.counts, op->exec->cx, pages);
        if (st != ST_OK) {
            return st;
        }
    }
    if (s->counted > 0) {
        op->out = s->view;
        COUNT_PATH(scan_count_only);
        op->out->count = s->counted;
        op->out->sel = NULL;
        s->counted = 0;
        *out_answer = EXEC_OUTPUT;
        return ST_OK;
    }
    if (s->n_rows == 0 && has_more_pages(s)) { /* a short step has found no row */
        op->out = s->view;
        op->out->count = 0;
        op->out->sel = NULL;
        *out_answer = EXEC_OUTPUT;
        return ST_OK;
    }
    *out_answer = s->n_rows == 0 ? EXEC_DONE : EXEC_OUTPUT;
    /* A snapshot that has been cancelled may have needed pages that are free by now. */
    return s->n_rows == 0 ? txn_snapshot_check(op->exec->cx, op->exec->env->txn) : slice(op, s);
}

static Status seq_restart(Op *op)
{
    SeqScan *s = op->state;
    s->started = false;
    scan_filter_restart(&s->filter);
    return ST_OK;
}

static void seq_end(Op *op)
{
    SeqScan *s = op->state;
    scan_filter_end(&s->filter);
    op_exprs_end(&s->bounds);
    scan_tests_end(op, &s->tests);
    if (s->one != NULL) {
        chunk_done(s->one);
    }
    frozen_scan_end(&s->frozen);
    arena_done(&s->heap);
}

const OpClass op_seq_scan = {
    .state_bytes = sizeof(SeqScan),
    .open = seq_open,
    .step = seq_step,
    .restart = seq_restart,
    .renew = op_renew_by_restart,
    .end = seq_end,
};
