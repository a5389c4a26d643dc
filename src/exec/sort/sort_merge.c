/*
 * exec/sort/sort_merge.c: sorted runs in files, and merging them (see sorter.h).
 *
 * A run is read page by page. What a merge gives points into the pages, so it ends where one of them does: the next page is read
 * when the rows given before are not needed any more.
 *
 * Runs that are too many to be read at a time are merged into fewer first; when very many wait, while rows still come. That bounds
 * the pages in memory, and the open files. Only adjacent runs are merged, so rows with equal keys keep their order.
 */
#include "base/binary_heap.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "exec/sort/sorter.h"

enum { RUN_PAGE_BYTES = 32 * 1024, MERGE_MIN = 4, MERGE_MAX = 64, HOSTILE_MERGE = 3, MERGES_WAITING = 4 };

static uint32_t key_column(const Sorter *s)
{
    return s->n_columns + s->has_rest;
}

/* ---- runs ---- */

static void close_run(SorterRun *run)
{
    rows_read_end(&run->reader);
    rows_free(run->rows);
    *run = (SorterRun){0};
}

void sort_runs_clear(Sorter *s)
{
    for (uint32_t i = 0; i < s->n_runs; i++) {
        close_run(&s->runs[i]);
    }
    mem_free(&s->budget, s->runs, s->runs_max * sizeof *s->runs);
    mem_free(&s->budget, s->heap, s->heap_max * sizeof *s->heap);
    s->runs = NULL;
    s->heap = NULL;
    s->n_runs = s->runs_max = s->n_heap = s->heap_max = 0;
}

static STATUS add_run(Sorter *s, SorterRun **out)
{
    Op *op = s->op;
    if (s->n_runs == s->runs_max) {
        uint32_t max = s->runs_max == 0 ? 8 : s->runs_max * 2;
        SorterRun *runs = mem_realloc(&s->budget, s->runs, s->runs_max * sizeof *runs, max * sizeof *runs);
        if (runs == NULL) {
            return ctx_nomem(op->exec->cx, max * sizeof *runs);
        }
        s->runs = runs;
        s->runs_max = max;
    }
    SorterRun *run = &s->runs[s->n_runs];
    *run = (SorterRun){0};
    Status st =
        rows_new_in(op, &op->exec->budget, s->run_types, key_column(s) + 1, 0, RUN_PAGE_BYTES, NULL, &run->rows);
    s->n_runs += st == ST_OK;
    *out = run;
    return st;
}

/* The first n rows of s->chunk, with the entries in s->batch, go to the run; no more than are wanted at all. */
static STATUS add_rows(Sorter *s, SorterRun *run, uint32_t n)
{
    uint64_t left = s->top - rows_count(run->rows);
    Vector key = {.phys = P_I128, .kind = VEC_FLAT, .capacity = s->chunk->capacity, .data = s->batch};
    for (uint32_t c = 0; c < key_column(s); c++) {
        s->columns[c] = &s->chunk->columns[c];
    }
    s->columns[key_column(s)] = &key;
    return rows_add_columns(run->rows, s->columns, NULL, n < left ? n : (uint32_t)left);
}

/* ---- merging ---- */

static SortEntry next_entry(const Sorter *s, const SorterRun *run)
{
    return ((const SortEntry *)run->page->columns[key_column(s)].data)[run->row];
}

static const StrView *next_rest(const Sorter *s, const SorterRun *run)
{
    return s->has_rest ? (const StrView *)run->page->columns[s->n_columns].data + run->row : NULL;
}

static inline bool run_before(const uint32_t *run_a, const uint32_t *run_b, const void *sorter)
{
    const Sorter *s = sorter;
    const uint32_t a = *run_a, b = *run_b;
    SortEntry x = next_entry(s, &s->runs[a]);
    SortEntry y = next_entry(s, &s->runs[b]);
    if (x != y) {
        return x < y;
    }
    int c = s->has_rest ? strview_cmp(next_rest(s, &s->runs[a]), next_rest(s, &s->runs[b])) : 0;
    return c != 0 ? c < 0 : a < b;
}

DEFINE_BINARY_HEAP(run_heap, uint32_t, run_before)

static STATUS next_page(SorterRun *run)
{
    Chunk *page;
    Status st = rows_read(&run->reader, &page);
    run->page = st == ST_OK ? page : NULL;
    run->row = 0;
    return st;
}

/* Begins to read n runs, from `first` on. */
static STATUS open_runs(Sorter *s, uint32_t first, uint32_t n)
{
    if (n > s->heap_max) {
        uint32_t *heap = mem_realloc(&s->budget, s->heap, s->heap_max * sizeof *heap, n * sizeof *heap);
        if (heap == NULL) {
            return ctx_nomem(s->op->exec->cx, n * sizeof *heap);
        }
        s->heap = heap;
        s->heap_max = n;
    }
    s->n_heap = 0;
    for (uint32_t i = first; i < first + n; i++) {
        SorterRun *run = &s->runs[i];
        Status st = rows_read_begin(run->rows, &run->reader);
        st = st != ST_OK ? st : next_page(run);
        if (st != ST_OK) {
            return st;
        }
        if (run->page != NULL) {
            s->heap[s->n_heap++] = i;
        }
    }
    run_heap_build(s->heap, s->n_heap, s);
    return ST_OK;
}

#define COPY_VALUES(T)                                                                                                 \
    for (uint32_t i = 0; i < n; i++) {                                                                                 \
        ((T *)to->data)[i] = ((const T *)s->sources[i]->data)[s->numbers[i]];                                          \
    }                                                                                                                  \
    break

/* Column c of the rows that were chosen: s->numbers[i] of the page of run s->from_run[i]. */
static void copy_column(Sorter *s, uint32_t c, uint32_t n)
{
    Vector *to = &s->chunk->columns[c];
    bool nulls = false;
    vec_reset(to);
    for (uint32_t i = 0; i < n; i++) {
        s->sources[i] = &s->runs[s->from_run[i]].page->columns[c];
        nulls |= s->sources[i]->nulls != NULL;
    }
    switch (to->phys) {
    case P_BOOL: COPY_VALUES(uint8_t);
    case P_I16: COPY_VALUES(uint16_t);
    case P_I32:
    case P_F32: COPY_VALUES(uint32_t);
    case P_I64:
    case P_F64: COPY_VALUES(uint64_t);
    case P_STR: COPY_VALUES(StrView);
    default: COPY_VALUES(Int128);
    }
    for (uint32_t i = 0; i < n && nulls; i++) {
        if (vec_is_null(s->sources[i], s->numbers[i])) {
            vec_set_null(to, i);
        }
    }
}

/* Chooses the next rows; s->batch has their entries. */
static STATUS choose(Sorter *s, uint32_t *out_n)
{
    uint32_t n = 0;
    while (n < s->chunk->capacity && s->n_heap > 0) {
        uint32_t r = s->heap[0];
        SorterRun *run = &s->runs[r];
        if (run->row == run->page->count) {
            if (n > 0) {
                break;
            }
            Status st = next_page(run);
            if (st != ST_OK) {
                return st;
            }
            if (run->page == NULL) {
                s->heap[0] = s->heap[--s->n_heap];
            }
        } else {
            SortEntry e = next_entry(s, run);
            if (!s->unique || sort_is_new(s, e, next_rest(s, run))) {
                s->batch[n] = e;
                s->from_run[n] = r;
                s->numbers[n++] = run->row;
            }
            run->row++;
        }
        if (s->n_heap > 0 && s->runs[s->heap[0]].row < s->runs[s->heap[0]].page->count) {
            run_heap_sift_down(s->heap, s->n_heap, 0, s->heap[0], s);
        }
    }
    *out_n = n;
    return ST_OK;
}

Status sort_merge_read(Sorter *s, uint32_t *out_n)
{
    Status st = choose(s, out_n);
    for (uint32_t c = 0; c < key_column(s) && st == ST_OK && *out_n > 0; c++) {
        copy_column(s, c, *out_n);
    }
    return st;
}

/* The first of the n adjacent runs that have the fewest rows. */
static uint32_t shortest_runs(const Sorter *s, uint32_t n)
{
    ASSERT(n > 1 && n <= s->n_runs);
    uint32_t first = 0;
    uint64_t rows = 0, fewest = UINT64_MAX;
    for (uint32_t end = 1; end <= s->n_runs; end++) {
        rows += rows_count(s->runs[end - 1].rows);
        if (end < n) {
            continue;
        }
        if (rows < fewest) {
            fewest = rows;
            first = end - n;
        }
        rows -= rows_count(s->runs[end - n].rows);
    }
    return first;
}

/* Replaces n adjacent runs by one. */
static STATUS merge_some(Sorter *s, uint32_t n)
{
    COUNT_PATH(sort_merges_in_passes);
    const uint32_t first = shortest_runs(s, n);
    SorterRun *into;
    Status st = add_run(s, &into); /* first: it may move the runs */
    st = st != ST_OK ? st : open_runs(s, first, n);
    s->has_last = false;
    for (uint32_t rows = 1; st == ST_OK && rows > 0;) {
        st = sort_merge_read(s, &rows);
        st = st == ST_OK && s->last_rest.failed ? ctx_nomem(s->op->exec->cx, s->last_rest.len) : st;
        st = st == ST_OK && rows > 0 ? add_rows(s, into, rows) : st;
    }
    st = st == ST_OK ? rows_finish(into->rows) : st;
    if (st == ST_OK) {
        for (uint32_t i = 0; i < n; i++) {
            close_run(&s->runs[first + i]);
        }
        s->runs[first] = *into;
        s->n_runs -= n;
        memmove(s->runs + first + 1, s->runs + first + n, (s->n_runs - first - 1) * sizeof *s->runs);
    }
    s->has_last = false;
    return st;
}

/* How many runs are read at a time. A page has at least one row, however long that is. */
static uint32_t merge_width(const Sorter *s)
{
    uint64_t page_bytes = RUN_PAGE_BYTES;
    for (const SorterRun *run = s->runs; run < s->runs + s->n_runs; run++) {
        page_bytes = MAX(page_bytes, rows_most_page_strings(run->rows) / 2); /* A usual page has twice its size in strings. */
    }
    size_t pages = collect_allowance(s->op, 0, s->memory_bytes) / (2 * page_bytes);
    uint32_t max = pages < MERGE_MIN ? MERGE_MIN : pages > MERGE_MAX ? MERGE_MAX : (uint32_t)pages;
    return s->op->exec->env->spill_always ? HOSTILE_MERGE : max;
}

Status sort_run_write(Sorter *s)
{
    COUNT_PATH(sort_spills);
    SorterRun *run;
    Status st = add_run(s, &run);
    s->at = 0;
    s->has_last = false;
    for (uint32_t n; st == ST_OK && (n = sort_next_collected(s)) > 0;) {
        st = s->last_rest.failed ? ctx_nomem(s->op->exec->cx, s->last_rest.len) : add_rows(s, run, n);
    }
    st = st == ST_OK ? rows_finish(run->rows) : st;
    s->at = 0;
    s->has_last = false;
    sort_forget_rows(s);
    return st == ST_OK && s->n_runs >= MERGES_WAITING * merge_width(s) ? merge_some(s, merge_width(s)) : st;
}

Status sort_merge_begin(Sorter *s)
{
    ASSERT(s->chunk != NULL);
    uint32_t max = merge_width(s);
    while (s->n_runs > max) {
        uint32_t surplus = s->n_runs - max + 1; /* no more than needed: what is merged here is read twice */
        Status st = merge_some(s, surplus < max ? surplus : max);
        if (st != ST_OK) {
            return st;
        }
    }
    return open_runs(s, 0, s->n_runs);
}
