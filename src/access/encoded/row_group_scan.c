/*
 * access/encoded/row_group_scan.c: filtering and decoding the rows of a row group (row_group.h).
 *
 * Key idea: work is put off as long as it may prove needless. The summaries decide a predicate for all rows, or the predicate's column is
 * copied and tested on its codes; the other columns are copied when the first row passes, and decoded for the rows that pass.
 */
#include "access/encoded/row_group_format.h"

#include "access/heap/heap_width.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"

enum { SCAN_ARENA_BYTES = 256 * 1024, SMALL_ARENA_BYTES = 16 * 1024, EXTREME_ROWS = 2 };

/* A column that the scan needs. */
typedef struct ScanColumn {
    uint16_t number;
    uint8_t width;
    const HeapValue *constant; /* the value of all rows, if the row group does not have the column */
    GroupColumn stored;
    ColumnReader *reader; /* NULL until it is copied */
    void *unresized;      /* room for decoded values, if the stored width is another */
} ScanColumn;

/* A predicate that the summary leaves open. */
typedef struct ScanTest {
    HeapPredicate pred;
    ScanColumn *column;
    ColumnTest *test; /* NULL until it is needed */
} ScanTest;

struct GroupScan {
    Arena arena; /* all that belongs to the row group at hand */
    GroupQuery query;
    uint32_t start;
    PageId first_page;
    GroupIdentity identity;
    RowGroupHead head;
    bool none_pass;
    bool gives_extremes; /* the summaries tell all that the query wants */
    ScanColumn *columns; /* the query's, then those that only predicates need */
    unsigned n_columns;
    ScanColumn skeletons;
    ScanTest *tests;
    unsigned n_tests;
    ReadWindow window;   /* over the table's extents */
    uint64_t pages_read; /* ahead, since the scan began */
};

Status group_scan_new(Ctx *cx, Budget *budget, GroupScan **out_scan)
{
    GroupScan *g = mem_alloc0(budget, sizeof *g);
    if (g == NULL) {
        return ctx_nomem(cx, sizeof *g);
    }
    arena_init(&g->arena, budget,
               budget_surplus(budget) > 16 * SCAN_ARENA_BYTES ? SCAN_ARENA_BYTES : SMALL_ARENA_BYTES);
    *out_scan = g;
    return ST_OK;
}

void group_scan_free(GroupScan *g)
{
    if (g != NULL) {
        Budget *budget = g->arena.budget;
        arena_done(&g->arena);
        mem_free(budget, g, sizeof *g);
    }
}

void group_scan_reset(GroupScan *g)
{
    arena_reset(&g->arena);
    g->identity = (GroupIdentity){0};
    g->n_columns = g->n_tests = 0;
    g->none_pass = g->gives_extremes = false;
}

/* ---- reading ahead ---- */

/* Adds those columns of a later row group that the last one needed, unless a summary rules it out. */
static Status add_columns(Ctx *cx, const GroupScan *g, const GroupQuery *q, const GroupReader *group,
                          PageStream *stream)
{
    RowGroupHead head;
    GroupColumn c;
    const HeapValue *constant = NULL;
    TRY(row_group_head(cx, group, &head));
    for (unsigned i = 0; i < q->n_preds; i++) {
        const HeapPredicate *pred = &q->preds[i];
        TRY(row_group_describe(cx, group, &head, q->layout, pred->column, &c, &constant));
        if (constant == NULL && heap_predicate_fits(pred, q->layout->columns[pred->column].width, c.width) &&
            column_summary_test(&c.summary, c.width, pred) == COLUMN_NONE_PASS) {
            return ST_OK;
        }
    }
    for (unsigned i = 0; i < g->n_columns; i++) {
        if (g->columns[i].reader != NULL) {
            TRY(row_group_describe(cx, group, &head, q->layout, g->columns[i].number, &c, &constant));
            (void)(constant == NULL && group_read_ahead(stream, group, c.offset, c.offset + c.bytes));
        }
    }
    return ST_OK;
}

/* Reads the columns of up to n row groups from `start` on, and the first pages of twice as many. Returns for how many. */
static __attribute__((noinline)) uint32_t read_groups(Ctx *cx, GroupScan *g, const GroupQuery *q, uint32_t start,
                                                      uint32_t n)
{
    Store *s = object_store(q->object);
    const uint32_t end = object_page_count(q->object), limit = page_stream_limit(s);
    const uint64_t expected = g->pages_read * end / start; /* for the whole table */
    PageStream stream;
    uint32_t done = 0;
    page_stream_init(&stream, cx, s, page_stream_scan_use(s, expected, g->pages_read));
    for (uint32_t i = 0; i < 2 * n && start + i * GROUP_PAGES < end && stream.room > limit - limit / 4; i++) {
        group_read_head_ahead(&stream, q->object, start + i * GROUP_PAGES);
    }
    page_stream_start(&stream);
    for (bool is_sound = true; is_sound && done < n && stream.room > limit / 2; done++) {
        GroupReader group;
        QuietCtx quiet;
        uint64_t pages = 0;
        if (group_open(quiet_ctx(&quiet, cx), q->object, start + done * GROUP_PAGES, &(GroupIdentity){0}, &group,
                       &pages) == ST_OK) {
            is_sound = add_columns(&quiet.cx, g, q, &group, &stream) == ST_OK;
            group_close(&group);
        }
    }
    page_stream_start(&stream);
    g->pages_read += limit - stream.room;
    return done;
}

static void read_ahead(Ctx *cx, GroupScan *g, const GroupQuery *q, uint32_t start)
{
    enum { GROUPS_MAX = 32 };
    const uint32_t at = start / GROUP_PAGES;
    if (q->object != g->query.object || q->layout != g->query.layout || start <= g->start) { /* another scan */
        g->window = (ReadWindow){0};
        g->pages_read = 0;
    }
    const uint32_t wanted = read_window_next(cx, object_store(q->object), &g->window, at, at + GROUPS_MAX);
    if (wanted > 0) {
        const uint32_t end = object_page_count(q->object), left = end > start ? (end - start) / GROUP_PAGES : 0;
        g->window.end = at + read_groups(cx, g, q, start, MIN(wanted, left));
    }
}

/* ---- entering a row group ---- */

static Status describe_column(Ctx *cx, const GroupScan *g, const GroupReader *group, uint16_t number,
                              ScanColumn *out_column)
{
    ScanColumn c = {.number = number};
    TRY(row_group_describe(cx, group, &g->head, g->query.layout, number, &c.stored, &c.constant));
    c.width = g->query.layout->columns[number].width;
    *out_column = c;
    return ST_OK;
}

/* Linear in the columns that a statement names, once for each predicate and row group. */
static Status find_column(Ctx *cx, GroupScan *g, const GroupReader *group, uint16_t number, ScanColumn **out_column)
{
    ScanColumn *c = g->columns;
    while (c < g->columns + g->n_columns && c->number != number) {
        c++;
    }
    *out_column = c;
    return c < g->columns + g->n_columns ? ST_OK : describe_column(cx, g, group, number, &g->columns[g->n_columns++]);
}

static Status judge_predicate(Ctx *cx, GroupScan *g, const GroupReader *group, const HeapPredicate *pred)
{
    ScanColumn *c = NULL;
    TRY(find_column(cx, g, group, pred->column, &c));
    ColumnVerdict verdict = COLUMN_NONE_PASS;
    if (c->constant == NULL) {
        verdict = heap_predicate_fits(pred, c->width, c->stored.width)
                      ? column_summary_test(&c->stored.summary, c->stored.width, pred)
                      : COLUMN_SOME_PASS;
    } else if (heap_value_may_pass(pred, c->width, c->constant)) {
        verdict = COLUMN_ALL_PASS;
    }
    g->none_pass = verdict == COLUMN_NONE_PASS;
    if (verdict == COLUMN_SOME_PASS) {
        g->tests[g->n_tests++] = (ScanTest){.pred = *pred, .column = c};
    }
    return ST_OK;
}

static Status load_column(Ctx *cx, GroupScan *g, const GroupReader *group, ScanColumn *c)
{
    if (c->constant != NULL || c->reader != NULL) {
        return ST_OK;
    }
    if (c->stored.width != c->width) {
        const size_t bytes = (size_t)HEAP_SLOTS_MAX * heap_width_bytes(c->stored.width);
        c->unresized = arena_alloc(&g->arena, bytes);
        TRY(c->unresized != NULL ? ST_OK : ctx_nomem(cx, bytes));
    }
    uint8_t *room = arena_alloc(&g->arena, c->stored.bytes + (size_t)COLUMN_SLACK);
    return room != NULL ? row_group_open_column(cx, group, &c->stored, column_rows(&g->head, c->number), room,
                                                &g->arena, &c->reader)
                        : ctx_nomem(cx, c->stored.bytes);
}

static Status read_directory(Ctx *cx, GroupScan *g, const GroupReader *group)
{
    const GroupQuery *q = &g->query;
    TRY(row_group_head(cx, group, &g->head));
    g->columns = arena_alloc(&g->arena, (q->n_columns + q->n_preds) * sizeof *g->columns);
    g->tests = arena_alloc(&g->arena, q->n_preds * sizeof *g->tests);
    if (g->columns == NULL || g->tests == NULL) {
        return ctx_nomem(cx, (q->n_columns + q->n_preds) * sizeof *g->columns);
    }
    for (; g->n_columns < q->n_columns; g->n_columns++) {
        TRY(describe_column(cx, g, group, q->columns[g->n_columns].column, &g->columns[g->n_columns]));
    }
    for (unsigned i = 0; i < q->n_preds && !g->none_pass; i++) {
        TRY(judge_predicate(cx, g, group, &q->preds[i]));
    }
    g->skeletons = (ScanColumn){.number = (uint16_t)skeletons_column(&g->head), .width = HEAP_STRING};
    return g->n_tests > 0 && !g->none_pass ? load_column(cx, g, group, g->tests[0].column) : ST_OK;
}

Status group_scan_enter(Ctx *cx, GroupScan *g, const GroupQuery *query, uint32_t start, uint64_t *out_pages)
{
    GroupReader group;
    uint64_t pages = 0;
    read_ahead(cx, g, query, start);
    group_scan_reset(g);
    g->query = *query;
    g->start = start;
    Status st = group_open(cx, query->object, start, &g->identity, &group, &pages);
    if (st == ST_OK) {
        g->first_page = group.first_page;
        st = read_directory(cx, g, &group);
        if (st == ST_OK && (pages & ~g->head.pages) != 0) {
            st = group_damaged(cx, &group, "its row group lacks a frozen page");
        }
        /* The summaries also cover pages that have thawed since. */
        g->gives_extremes = query->wants_extremes && g->n_tests == 0 && !g->none_pass && pages == g->head.pages;
        group_close(&group);
    }
    g->n_columns = st == ST_OK ? g->n_columns : 0; /* read_ahead looks at them next time */
    *out_pages = st == ST_OK ? pages : 0;
    return st == ST_NOT_FOUND ? ST_OK : st;
}

/* ---- copying columns ---- */

static Status load_columns(Ctx *cx, GroupScan *g, ScanColumn *columns, unsigned n)
{
    GroupReader group;
    uint64_t pages = 0;
    unsigned i = 0;
    while (i < n && (columns[i].constant != NULL || columns[i].reader != NULL)) {
        i++;
    }
    if (i == n) {
        return ST_OK;
    }
    SYNC_POINT("row_group.load");
    Status st = group_open(cx, g->query.object, g->start, &g->identity, &group, &pages);
    if (st != ST_OK) {
        return st == ST_NOT_FOUND ? ST_RETRY : st;
    }
    if (columns == &g->skeletons) {
        st = row_group_column(cx, &group, columns->number, &columns->stored);
        st = st != ST_OK || columns->stored.width == HEAP_STRING ? st : row_group_contradiction(cx);
    }
    for (; st == ST_OK && i < n; i++) {
        st = load_column(cx, g, &group, &columns[i]);
    }
    group_close(&group);
    return st;
}

/* ---- rows ---- */

/* Rows first..first+n-1 of the row group, and those of them that pass. */
typedef struct Range {
    uint32_t first, n;
    uint32_t n_passed;
    HeapSelection passed;
} Range;

static Status filter_resized(Ctx *cx, GroupScan *g, const ScanTest *t, Range *r)
{
    const ScanColumn *c = t->column;
    uint64_t nulls[HEAP_WORDS_MAX];
    TRY(load_columns(cx, g, t->column, 1));
    TRY(column_decode(cx, c->reader, r->first, r->n, NULL, &g->arena,
                      &(HeapColumnOut){.data = c->unresized, .nulls = nulls}));
    heap_filter_resized(&t->pred, &g->query.layout->columns[c->number], c->stored.width, c->unresized, nulls, r->n,
                        r->passed.bits);
    return ST_OK;
}

static Status filter(Ctx *cx, GroupScan *g, Range *r)
{
    r->n_passed = r->n;
    r->passed.n_words = heap_words(r->n);
    memset(r->passed.bits, 0xff, r->passed.n_words * sizeof r->passed.bits[0]);
    r->passed.bits[r->passed.n_words - 1] = UINT64_MAX >> (64 - r->n % 64) % 64;
    for (ScanTest *t = g->tests; t < g->tests + g->n_tests && r->n_passed > 0; t++) {
        if (t->test == NULL && heap_predicate_fits(&t->pred, t->column->width, t->column->stored.width)) {
            TRY(load_columns(cx, g, t->column, 1));
            TRY(column_test_new(cx, t->column->reader, &t->pred, &t->test));
        }
        TRY(t->test != NULL ? column_filter(cx, t->test, r->first, r->n, &r->passed) : filter_resized(cx, g, t, r));
        r->n_passed = heap_selection_count(&r->passed);
    }
    return ST_OK;
}

static bool any_passed(const Range *r, uint32_t from, uint32_t to)
{
    uint64_t any = 0;
    for (uint32_t w = from / 64; w < heap_words(to); w++) {
        any |= r->passed.bits[w];
    }
    return any != 0;
}

static Status name_rows(Ctx *cx, GroupScan *g, const Range *r, unsigned first, GroupBatch *batch)
{
    Tid *tid = batch->tids;
    for (unsigned index = first; index < first + batch->n_pages; index++) {
        const PageId page = {g->first_page.v + index};
        uint32_t row = g->head.first_row[index] - r->first;
        Skeleton s = {0};
        if (!any_passed(r, row, g->head.first_row[index + 1] - r->first)) {
            continue;
        }
        TRY(row_group_skeleton(cx, &g->head, g->skeletons.reader, index, batch->strings, &s));
        for (unsigned w = 0; w < heap_words(s.head.n_slots); w++) {
            for (uint64_t bits = load_u64(s.used + (size_t)8 * w); bits != 0; bits &= bits - 1, row++) {
                const unsigned slot = w * 64 + (unsigned)__builtin_ctzll(bits);
                if (heap_selected(&r->passed, row)) {
                    *tid++ = tid_make(page, slot, s.generations[slot]);
                }
            }
        }
    }
    ASSERT(tid == batch->tids + r->n_passed);
    return ST_OK;
}

static Status decode_resized(Ctx *cx, const GroupScan *g, const ScanColumn *c, const Range *r, Arena *strings,
                             HeapColumnOut *out)
{
    HeapColumnOut stored = {.data = c->unresized, .nulls = out->nulls};
    TRY(column_decode(cx, c->reader, r->first, r->n, r->n_passed < r->n ? &r->passed : NULL, strings, &stored));
    heap_resize(c->stored.width, stored.data, r->n_passed, &g->query.layout->columns[c->number], out->data);
    out->any_null = stored.any_null;
    out->constant = stored.constant;
    return ST_OK;
}

static Status decode(Ctx *cx, GroupScan *g, const Range *r, Arena *strings)
{
    for (unsigned i = 0; i < g->query.n_columns; i++) {
        const ScanColumn *c = &g->columns[i];
        HeapColumnOut *out = &g->query.columns[i];
        out->any_overflow = false;
        if (c->constant != NULL) {
            heap_constant_column(out, c->width, c->constant, r->n_passed);
        } else if (UNLIKELY(c->unresized != NULL)) {
            TRY(decode_resized(cx, g, c, r, strings, out));
        } else {
            TRY(column_decode(cx, c->reader, r->first, r->n, r->n_passed < r->n ? &r->passed : NULL, strings, out));
        }
    }
    return ST_OK;
}

static void put_extremes(const ScanColumn *c, HeapColumnOut *out)
{
    COUNT_PATH(scan_extremes_only);
    static const HeapValue null = {.state = HEAP_NULL};
    const size_t bytes = heap_width_bytes(c->width);
    HeapValue least = heap_i64(0);
    int64_t greatest = 0;
    out->any_overflow = false;
    if (c->constant != NULL || c->width > HEAP_W8 || !column_summary_range(&c->stored.summary, &least.i64, &greatest)) {
        heap_constant_column(out, c->width, c->constant != NULL ? c->constant : &null, EXTREME_ROWS);
        return;
    }
    heap_constant_column(out, c->width, &least, EXTREME_ROWS);
    memcpy((char *)out->data + bytes, &greatest, bytes);
    out->constant = false;
}

static void report_rows(const uint32_t *first_row, unsigned n_pages, uint32_t n_passed, GroupBatch *io_batch)
{
    io_batch->n_pages = n_pages;
    io_batch->n_rows = n_passed;
    io_batch->n_covered = first_row[n_pages] - first_row[0];
    io_batch->n_rejected = io_batch->n_covered - n_passed;
}

Status group_scan_next(Ctx *cx, GroupScan *g, unsigned first, unsigned n, uint32_t rows_max, GroupBatch *io_batch)
{
    const uint32_t *first_row = &g->head.first_row[first];
    Range r;
    unsigned n_pages = g->none_pass ? n : 1;
    ASSERT(n > 0 && first + n <= GROUP_PAGES && rows_max <= HEAP_SLOTS_MAX);
    if (g->gives_extremes) {
        for (unsigned i = 0; i < g->query.n_columns; i++) {
            put_extremes(&g->columns[i], &g->query.columns[i]);
        }
        report_rows(first_row, n, first_row[n] - first_row[0], io_batch);
        io_batch->n_rows = EXTREME_ROWS;
        return ST_OK;
    }
    if (g->query.wants_count && g->n_tests == 0) {
        ASSERT(g->query.n_columns == 0 && io_batch->tids == NULL);
        report_rows(first_row, n, g->none_pass ? 0 : first_row[n] - first_row[0], io_batch);
        return ST_OK;
    }
    while (n_pages < n && first_row[n_pages + 1] - first_row[0] <= rows_max) {
        n_pages++;
    }
    r.first = first_row[0];
    r.n = first_row[n_pages] - first_row[0];
    r.n_passed = 0;
    io_batch->n_pages = n_pages;
    TRY(g->none_pass ? ST_OK : filter(cx, g, &r));
    if (r.n_passed > 0) {
        TRY(load_columns(cx, g, g->columns, g->query.n_columns));
        TRY(io_batch->tids != NULL ? load_columns(cx, g, &g->skeletons, 1) : ST_OK);
        TRY(io_batch->tids != NULL ? name_rows(cx, g, &r, first, io_batch) : ST_OK);
        TRY(decode(cx, g, &r, io_batch->strings));
    }
    report_rows(first_row, n_pages, r.n_passed, io_batch);
    return ST_OK;
}
