/*
 * exec/key_set.c: which keys are among those seen before, however many these are (see collect.h).
 *
 * Keys are collected in a hash table. Past the memory given the table is written to a file, in the order of the keys' hashes, and begins
 * anew: such a file is a run. The first hash of each of a run's pages is in memory, so looking a key up reads one page, and rows of a batch
 * go through a run in the order of their hashes: each page is read once for a batch.
 *
 * Invariant K1: each run has at least twice as many keys as the next one. Whoever writes the table takes in the runs that would
 * break this. So there are never more than log2 of them, and a key is written no more often than that.
 */
#include "base/testing/code_paths.h"
#include "exec/sort/sorter.h"

#include <stdlib.h>

enum { RUN_PAGE_BYTES = 16 * 1024, HOSTILE_KEYS = 5 };

typedef struct KeyProbe {
    int64_t hash;
    uint16_t row;
} KeyProbe;

/* ---- life ---- */

Status key_set_open(KeySet *s, Op *op, const ValueType *types, uint32_t n_keys, size_t memory_bytes)
{
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    *s = (KeySet){.op = op, .memory_bytes = memory_bytes, .n_keys = n_keys};
    budget_init(&s->budget, "keys", &op->exec->budget, 0, BUDGET_QUANTUM);
    ValueType *run_types = ARENA_ARRAY(a, ValueType, n_keys + 1);
    s->columns = ARENA_ARRAY(a, const Vector *, n_keys + 1);
    s->hashes = SCRATCH(a, uint64_t, n);
    s->groups = SCRATCH(a, uint32_t, n);
    s->sel = SCRATCH(a, uint16_t, n);
    if (run_types == NULL || s->columns == NULL || s->hashes == NULL || s->groups == NULL || s->sel == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->hashes);
    }
    run_types[0] = value_type_of(OID_INT8);
    memcpy(run_types + 1, types, n_keys * sizeof *types);
    s->run_types = run_types;
    return groups_open(&s->table, op, &s->budget, types, n_keys, 0);
}

static void free_runs(KeySet *s, uint32_t from)
{
    for (uint32_t i = from; i < s->n_runs; i++) {
        rows_read_end(&s->runs[i].reader);
        rows_free(s->runs[i].rows);
        s->runs[i] = (KeyRun){0};
    }
    s->n_runs = s->n_runs < from ? s->n_runs : from;
}

void key_set_clear(KeySet *s)
{
    if (s->op != NULL) {
        groups_clear(&s->table);
        free_runs(s, 0);
        if (s->sorter != NULL) {
            sorter_clear(s->sorter);
        }
    }
}

void key_set_end(KeySet *s)
{
    key_set_clear(s);
    if (s->op == NULL) {
        return;
    }
    if (s->sorter != NULL) {
        sorter_end(s->sorter);
    }
    if (s->chunk != NULL) {
        chunk_done(s->chunk);
    }
    budget_done(&s->budget);
    s->op = NULL;
}

/* ---- writing runs ---- */

/* What most sets never need. */
static STATUS open_files(KeySet *s)
{
    Op *op = s->op;
    Arena *a = &op->exec->arena;
    uint32_t n = op->exec->env->vector_size;
    Sorter *sorter = ARENA_NEW(a, Sorter);
    SorterKey *by_hash = ARENA_NEW(a, SorterKey);
    s->runs = ARENA_ARRAY(a, KeyRun, KEY_RUNS_MAX);
    s->found = ARENA_ARRAY(a, uint64_t, vec_null_words(n));
    s->probes = SCRATCH(a, KeyProbe, n);
    if (sorter == NULL || by_hash == NULL || s->runs == NULL || s->found == NULL || s->probes == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *s->probes);
    }
    *by_hash = (SorterKey){.type = s->run_types[0], .never_null = true};
    s->sorter = sorter;
    return sorter_open(sorter, op, s->run_types, s->n_keys + 1, by_hash, 1, s->memory_bytes);
}

/* The table's keys go to the sorter, and are gone. */
static STATUS sort_table(KeySet *s)
{
    const Tuples *t = &s->table.tuples;
    uint32_t size = s->op->exec->env->vector_size;
    Status st = chunk_room(s->op, s->run_types, s->n_keys + 1, t->count < size ? t->count : size, &s->chunk);
    for (uint32_t at = 0; at < t->count && st == ST_OK;) {
        uint32_t n = t->count - at < s->chunk->capacity ? t->count - at : s->chunk->capacity;
        chunk_reset(s->chunk);
        for (uint32_t i = 0; i < n; i++) {
            s->groups[i] = at + i;
        }
        for (uint32_t c = 0; c <= s->n_keys; c++) {
            s->columns[c] = &s->chunk->columns[c];
            if (c > 0) {
                tuples_get(t, c - 1, s->groups, n, NULL, &s->chunk->columns[c]);
            }
        }
        hash_keys(t, s->n_keys, s->columns + 1, NULL, n, s->chunk->columns[0].data);
        st = sorter_add(s->sorter, s->columns, s->columns, NULL, n);
        at += n;
    }
    groups_clear(&s->table);
    return st;
}

static STATUS sort_run(KeySet *s, KeyRun *run)
{
    Chunk *in;
    Status st;
    run->page = NULL;
    rows_read_again(&run->reader);
    while ((st = rows_read(&run->reader, &in)) == ST_OK && in != NULL) {
        for (uint32_t c = 0; c <= s->n_keys; c++) {
            s->columns[c] = &in->columns[c];
        }
        st = sorter_add(s->sorter, s->columns, s->columns, NULL, in->count);
        if (st != ST_OK) {
            break;
        }
    }
    return st;
}

static bool same_keys(const KeySet *s, const Vector *const *keys, uint32_t row, const Chunk *page, uint32_t at)
{
    for (uint32_t k = 0; k < s->n_keys; k++) {
        if (!tuple_values_equal(&s->table.tuples.columns[k], keys[k], row, &page->columns[1 + k], at)) {
            return false;
        }
    }
    return true;
}

/* Keys that were put several times lie side by side, or do no harm. */
static void drop_repeated(KeySet *s, Chunk *sorted)
{
    const int64_t *hash = sorted->columns[0].data;
    uint32_t n = 0;
    for (uint32_t c = 0; c < s->n_keys; c++) {
        s->columns[c] = &sorted->columns[1 + c];
    }
    for (uint32_t i = 0; i < sorted->count; i++) {
        if (i == 0 || hash[i] != hash[i - 1] || !same_keys(s, s->columns, i, sorted, i - 1)) {
            s->sel[n++] = (uint16_t)i;
        }
    }
    sorted->sel = s->sel;
    sorted->sel_count = n;
}

/* The table's keys and those of the runs from `first` on become one run, the last. */
static STATUS write_run(KeySet *s, uint32_t first)
{
    COUNT_PATH(key_set_spills);
    Op *op = s->op;
    KeyRun run = {0};
    Chunk *sorted;
    Status st = sort_table(s);
    for (uint32_t i = first; i < s->n_runs && st == ST_OK; i++) {
        st = sort_run(s, &s->runs[i]);
    }
    st = st != ST_OK ? st : sorter_finish(s->sorter);
    st = st != ST_OK
             ? st
             : rows_new_in(op, &op->exec->budget, s->run_types, s->n_keys + 1, 0, RUN_PAGE_BYTES, NULL, &run.rows);
    while (st == ST_OK && (st = sorter_read(s->sorter, &sorted)) == ST_OK && sorted != NULL) {
        drop_repeated(s, sorted);
        st = rows_add(run.rows, sorted);
    }
    st = st != ST_OK ? st : rows_finish(run.rows);
    st = st != ST_OK ? st : rows_read_begin(run.rows, &run.reader);
    if (st != ST_OK) {
        rows_free(run.rows);
        return st;
    }
    sorter_clear(s->sorter);
    free_runs(s, first);
    ASSERT(s->n_runs < KEY_RUNS_MAX);
    s->runs[s->n_runs++] = run;
    return ST_OK;
}

static STATUS make_room(KeySet *s)
{
    uint64_t n = s->table.tuples.count;
    bool full = s->op->exec->env->spill_always ? n >= HOSTILE_KEYS
                                               : collect_is_full(s->op, budget_used(&s->budget), s->memory_bytes);
    if (n == 0 || !full) {
        return ST_OK;
    }
    if (s->sorter == NULL) {
        Status st = open_files(s);
        if (st != ST_OK) {
            return st;
        }
    }
    uint32_t first = s->n_runs;
    while (first > 0 && rows_count(s->runs[first - 1].rows) < 2 * n) { /* K1 */
        n += rows_count(s->runs[--first].rows);
    }
    return write_run(s, first);
}

Status key_set_settle(KeySet *s)
{
    return s->n_runs > 1 || (s->n_runs == 1 && s->table.tuples.count > 0) ? write_run(s, 0) : ST_OK;
}

/* ---- looking up ---- */

static int by_hash(const void *a, const void *b)
{
    const KeyProbe *x = a;
    const KeyProbe *y = b;
    return (x->hash > y->hash) - (x->hash < y->hash);
}

/* Where the rows of this hash begin in the page, or would. */
static uint32_t find_hash(const Chunk *page, int64_t hash)
{
    const int64_t *hashes = page->columns[0].data;
    uint32_t low = 0;
    for (uint32_t high = page->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (hashes[middle] < hash) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static STATUS next_page(KeyRun *run)
{
    Chunk *page;
    Status st = rows_read(&run->reader, &page);
    run->page = st == ST_OK ? page : NULL;
    return st;
}

static STATUS find_in_run(const KeySet *s, KeyRun *run, const Vector *const *keys, const KeyProbe *p, bool *out_found)
{
    const int64_t *hashes = run->page != NULL ? run->page->columns[0].data : NULL;
    *out_found = false;
    if (hashes == NULL || hashes[0] >= p->hash || hashes[run->page->count - 1] < p->hash) {
        rows_read_from(&run->reader, p->hash);
        Status st = next_page(run);
        if (st != ST_OK) {
            return st;
        }
    }
    while (run->page != NULL) {
        hashes = run->page->columns[0].data;
        for (uint32_t i = find_hash(run->page, p->hash); i < run->page->count; i++) {
            if (hashes[i] != p->hash) {
                return ST_OK;
            }
            if (same_keys(s, keys, p->row, run->page, i)) {
                *out_found = true;
                return ST_OK;
            }
        }
        Status st = next_page(run); /* equal hashes may go on there */
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* Leaves the rows whose keys are in no run. */
static STATUS not_in_runs(KeySet *s, const Vector *const *keys, uint16_t *io_sel, uint32_t *io_n)
{
    uint32_t n = *io_n;
    memset(s->found, 0, vec_null_words(s->op->exec->env->vector_size) * sizeof *s->found);
    for (uint32_t i = 0; i < n; i++) {
        s->probes[i] = (KeyProbe){(int64_t)s->hashes[io_sel[i]], io_sel[i]};
    }
    qsort(s->probes, n, sizeof *s->probes, by_hash);
    for (uint32_t r = 0; r < s->n_runs; r++) {
        uint32_t left = 0;
        for (uint32_t i = 0; i < n; i++) {
            KeyProbe p = s->probes[i];
            bool found;
            Status st = find_in_run(s, &s->runs[r], keys, &p, &found);
            if (st != ST_OK) {
                return st;
            }
            s->found[p.row / 64] |= (uint64_t)found << (p.row % 64);
            s->probes[left] = p;
            left += !found;
        }
        n = left;
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *io_n; i++) {
        uint16_t row = io_sel[i];
        io_sel[kept] = row;
        kept += !(s->found[row / 64] >> (row % 64) & 1);
    }
    *io_n = kept;
    return ST_OK;
}

/* For rows whose hashes are in s->hashes. */
static STATUS find_missing(KeySet *s, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                           uint32_t *out_n)
{
    bool any = s->table.tuples.count > 0;
    s->table.max = s->table.tuples.count;
    Status st = any ? groups_find(&s->table, keys, s->hashes, sel, n, s->groups) : ST_OK;
    s->table.max = GROUP_NONE - 1;
    uint32_t missing = 0;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        out_sel[missing] = (uint16_t)row;
        missing += !any || s->groups[row] == GROUP_NONE;
    }
    *out_n = missing;
    return st == ST_OK && s->n_runs > 0 && missing > 0 ? not_in_runs(s, keys, out_sel, out_n) : st;
}

Status key_set_missing(KeySet *s, const Vector *const *keys, const uint16_t *sel, uint32_t n, uint16_t *out_sel,
                       uint32_t *out_n)
{
    hash_keys(&s->table.tuples, s->n_keys, keys, sel, n, s->hashes);
    return find_missing(s, keys, sel, n, out_sel, out_n);
}

/* ---- adding ---- */

Status key_set_put(KeySet *s, const Vector *const *keys, const uint16_t *sel, uint32_t n)
{
    Status st = make_room(s);
    if (st != ST_OK) {
        return st;
    }
    hash_keys(&s->table.tuples, s->n_keys, keys, sel, n, s->hashes);
    return groups_find(&s->table, keys, s->hashes, sel, n, s->groups);
}
