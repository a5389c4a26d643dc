/*
 * exec/runtime/scan_tests.c: which filters a scan tests on its pages (see filter.h).
 *
 * A filter is first tried on a sample of the rows that the scan gives without it, and goes to the pages only if it would have removed
 * enough. The verdict holds for a number of chunks, because other parts of the table may be different. Filters that remove most
 * come first. A bound is tried too, but stays on once it is: it only gets tighter, and a comparison costs next to nothing.
 */
#include "exec/runtime/filter.h"

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "plan/scan/source_scan.h"

enum {
    FILTERS_MAX = 8,
    TESTS_PER_FILTER = 3, /* both ends of the range, and the set */
    SAMPLE_ROWS = 64,
    PASSED_PERCENT_MAX = 75,
    CHUNKS_OFF = 8,
    CHUNKS_ON = 256,
};

typedef struct Trial {
    const RuntimeLink *link;
    uint32_t run; /* of the filter, which the rest is about */
    bool is_useful;
    bool is_on;           /* the pages that are being given out were tested */
    uint32_t chunks_left; /* until it is tried again */
    uint32_t sampled, passed;
    uint32_t passed_percent;
} Trial;

typedef struct ScanTrials {
    Trial v[FILTERS_MAX];
    uint32_t n;
    const RuntimeLink *newest; /* of the scan's links that have been considered */
    HeapPredicate tests[];     /* the fixed ones and the filters' */
} ScanTrials;

static size_t trials_bytes(const Op *scan)
{
    const uint32_t n_page = scan->class == &op_source_scan ? 0 : scan->node->u.scan.n_page;
    return sizeof(ScanTrials) + (n_page + PARAMETER_TESTS_MAX + FILTERS_MAX * TESTS_PER_FILTER) * sizeof(HeapPredicate);
}

/* A join that changes its method links its filters while the scan runs. */
static void add_trials(const Op *scan, ScanTrials *trials)
{
    for (const RuntimeLink *link = scan->runtime_links; link != trials->newest && trials->n < FILTERS_MAX;
         link = link->next) {
        ASSERT(link != NULL); /* links are only added in front */
        trials->v[trials->n++].link = link;
    }
    trials->newest = scan->runtime_links;
}

void scan_tests_end(Op *scan, ScanTests *t)
{
    if (t->trials != NULL) {
        mem_free(&scan->exec->budget, t->trials, trials_bytes(scan));
    }
    arena_done(&t->arena);
    *t = (ScanTests){0};
}

static bool is_ready(const RuntimeLink *link)
{
    return link->filter->kind != RUNTIME_NOTHING_YET && (!link->first_run_only || link->filter->run == 0);
}

/* The keys may be wider than the column. */
static HeapPredicate range_end(HeapTest test, int64_t key, size_t bytes)
{
    const int64_t max = INT64_MAX >> (64 - 8 * bytes), min = -max - 1;
    const int64_t value = key < min ? min : MIN(max, key);
    return (HeapPredicate){.test = (uint8_t)test, .order = HEAP_SIGNED, .value = {.i64 = value, .state = HEAP_PRESENT}};
}

/* Converts a runtime filter into page predicates on the scan's column, and returns their number. */
static uint32_t make_tests(const Op *scan, const RuntimeLink *link, HeapPredicate out[TESTS_PER_FILTER])
{
    COUNT_PATH(runtime_filter_tested);
    const PhysicalScan *plan = &scan->node->u.scan;
    const RuntimeFilter *f = link->filter;
    uint32_t n = 0;
    if (f->kind == RUNTIME_BOUND) {
        out[n++] = f->bound;
    } else {
        const size_t bytes = phys_bytes((PhysType)scan->node->types[link->column].phys);
        if (f->keys.words == NULL || !f->keys.is_exact) { /* a bitmap tests its range itself */
            out[n++] = range_end(HEAP_GE, f->keys.min, bytes);
            out[n++] = range_end(HEAP_LE, f->keys.max, bytes);
        }
        if (f->keys.words != NULL) {
            out[n++] = (HeapPredicate){.test = HEAP_IN_KEYS, .order = HEAP_SIGNED, .keys = &f->keys};
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        out[i].column = scan->class == &op_source_scan
                            ? (uint16_t)scan->node->u.source->columns[link->column]
                            : plan->relation->columns[plan->attributes[link->column] - 1].physical;
    }
    return n;
}

static void put_best_first(ScanTrials *trials)
{
    for (uint32_t i = 1; i < trials->n; i++) {
        for (Trial *t = &trials->v[i]; t > trials->v && t[-1].passed_percent > t->passed_percent; t--) {
            const Trial better = *t;
            *t = t[-1];
            t[-1] = better;
        }
    }
}

/* Tests of strings go row by row, so they come behind the filters. */
static uint32_t copy_fixed(const ScanTests *t, bool of_strings, HeapPredicate *out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < t->n_fixed; i++) {
        const HeapPredicate *p = &t->fixed[i];
        if ((p->order == HEAP_BYTES || p->test == HEAP_LIKE || p->test == HEAP_NOT_LIKE) == of_strings) {
            out[n++] = *p;
        }
    }
    return n;
}

void scan_tests_refresh(Op *scan, ScanTests *t)
{
    t->v = t->fixed;
    t->n = t->n_fixed;
    if (scan->runtime_links != NULL && t->trials == NULL) {
        t->trials = mem_alloc0(&scan->exec->budget, trials_bytes(scan));
    }
    if (t->trials == NULL) { /* also if memory is short: the scan does without */
        return;
    }
    ScanTrials *trials = t->trials;
    uint32_t n_on = 0;
    add_trials(scan, trials);
    put_best_first(trials);
    t->n = copy_fixed(t, false, trials->tests);
    for (Trial *trial = trials->v; trial < trials->v + trials->n; trial++) {
        const RuntimeFilter *f = trial->link->filter;
        if (trial->run != f->run) {
            *trial = (Trial){.link = trial->link, .run = f->run};
        }
        trial->is_on =
            is_ready(trial->link) && trial->is_useful && (trial->chunks_left > 0 || f->kind == RUNTIME_BOUND);
        if (trial->is_on) {
            t->n += make_tests(scan, trial->link, trials->tests + t->n);
            n_on++;
        }
    }
    t->n += copy_fixed(t, true, trials->tests + t->n);
    t->v = trials->tests;
    scan->stats.runtime_filters = MAX(n_on, scan->stats.runtime_filters);
}

static bool passes(const RuntimeFilter *f, const Vector *v, uint32_t row)
{
    const size_t bytes = phys_bytes((PhysType)v->phys);
    if (f->kind == RUNTIME_KEYS) {
        const int64_t key = key_filter_load(vec_at(v, row), bytes);
        return !vec_is_null(v, row) && key >= f->keys.min && key <= f->keys.max &&
               (f->keys.words == NULL || key_filter_may_have(&f->keys, key));
    }
    HeapValue value = {.state = vec_is_null(v, row) ? HEAP_NULL : HEAP_PRESENT};
    memcpy(value.bytes, vec_at(v, row), bytes);
    const unsigned width = v->phys == P_STR ? HEAP_STRING : HEAP_W1 + (unsigned)__builtin_ctzll(bytes);
    return heap_value_may_pass(&f->bound, width, &value);
}

static void take_sample(Trial *trial, const Chunk *rows)
{
    const uint32_t n = chunk_rows(rows), step = n / SAMPLE_ROWS + 1;
    for (uint32_t i = 0; i < n; i += step) {
        trial->sampled++;
        trial->passed += passes(trial->link->filter, &rows->columns[trial->link->column], sel_row(rows->sel, i));
    }
    if (trial->sampled >= SAMPLE_ROWS / 2) {
        trial->passed_percent = trial->passed * 100 / trial->sampled;
        trial->is_useful = trial->passed_percent <= PASSED_PERCENT_MAX;
        COUNT_PATH_IF(runtime_filter_given_up, !trial->is_useful);
        trial->chunks_left = trial->is_useful ? CHUNKS_ON : CHUNKS_OFF;
        trial->sampled = trial->passed = 0;
    }
}

void scan_tests_observe(ScanTests *t, const Chunk *rows)
{
    for (uint32_t i = 0; t->trials != NULL && i < t->trials->n; i++) {
        Trial *trial = &t->trials->v[i];
        if (trial->chunks_left > 0) {
            trial->chunks_left--;
        } else if (!trial->is_on && is_ready(trial->link)) {
            take_sample(trial, rows);
        }
    }
}
