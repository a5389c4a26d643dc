/*
 * exec/sort/sorter.c: collecting rows to be sorted, and giving them in order (see sorter.h).
 *
 * With `top`, twice as many rows as wanted are let in, sorted and cut back; what comes later and is not less than the last of them is
 * not even stored.
 */
#include "exec/sort/sorter.h"

#include "base/allocator.h"
#include "base/cache.h"
#include "base/testing/code_paths.h"
#include "exec/parallel/shared_sort.h"
#include "os/thread.h"

enum { ENTRIES_FIRST = 64, SPARE_ROWS = 64, HOSTILE_ROWS = 50, STRINGS_CHUNK_BYTES = 4096 };

static STATUS no_memory(Sorter *s, size_t bytes)
{
    return ctx_nomem(s->op->exec->cx, bytes);
}

/* ---- life ---- */

static STATUS open_scratch(Sorter *s)
{
    Op *op = s->op;
    Arena *a = op_arena(op);
    uint32_t n = op->exec->env->vector_size;
    s->batch = SCRATCH(a, SortEntry, n);
    s->one_key = SCRATCH(a, SortEntry, n);
    s->sel = SCRATCH(a, uint16_t, n);
    s->numbers = SCRATCH(a, uint32_t, n);
    s->columns = ARENA_ARRAY(a, const Vector *, s->n_columns + 2);
    s->sources = SCRATCH(a, const Vector *, n);
    s->from_run = SCRATCH(a, uint32_t, n);
    s->rest =
        (Vector){.phys = P_STR, .kind = VEC_FLAT, .capacity = n, .data = SCRATCH(a, StrView, s->has_rest ? n : 0)};
    bool ok = s->batch != NULL && s->sel != NULL && s->numbers != NULL && s->columns != NULL && s->sources != NULL &&
              s->from_run != NULL && s->rest.data != NULL && s->one_key != NULL;
    return ok ? ST_OK : no_memory(s, n * sizeof(SortEntry));
}

Status sorter_open(Sorter *s, Op *op, const ValueType *types, uint32_t n, const SorterKey *keys, uint32_t n_keys,
                   size_t memory_bytes)
{
    *s = (Sorter){
        .op = op, .memory_bytes = memory_bytes, .keys = keys, .n_keys = n_keys, .n_columns = n, .top = UINT64_MAX};
    budget_init(&s->budget, "sort", &op->exec->budget, 0, BUDGET_QUANTUM);
    strbuf_init(&s->text, &s->budget);
    strbuf_init(&s->last_rest, &s->budget);
    strbuf_init(&s->bound_text, &s->budget);
    for (uint32_t i = 0; i < n_keys; i++) {
        Status st = key_type_check(op, &keys[i].type);
        if (st != ST_OK) {
            return st;
        }
    }
    sort_keys_plan(s);
    ValueType *run_types = ARENA_ARRAY(op_arena(op), ValueType, n + 2);
    if (run_types == NULL) {
        return no_memory(s, (n + 2) * sizeof *run_types);
    }
    memcpy(run_types, types, n * sizeof *types);
    if (s->has_rest) {
        run_types[n] = value_type_of(OID_BYTEA);
    }
    run_types[n + s->has_rest] = value_type_of(OID_UUID); /* 16 bytes */
    s->run_types = run_types;
    Status st = open_scratch(s);
    return st != ST_OK ? st : tuples_open(&s->rows, op, &s->budget, run_types, n + s->has_rest, false, 0);
}

void sort_forget_rows(Sorter *s)
{
    tuples_clear(&s->rows);
    mem_free(&s->budget, s->entries, s->entries_max * sizeof *s->entries);
    s->entries = NULL;
    s->n_entries = s->entries_max = 0;
}

void sorter_clear(Sorter *s)
{
    if (s->op == NULL) {
        return;
    }
    sort_forget_rows(s);
    sort_runs_clear(s);
    strbuf_done(&s->text);
    strbuf_done(&s->last_rest);
    strbuf_done(&s->bound_text);
    strbuf_init(&s->bound_text, &s->budget);
    strbuf_init(&s->text, &s->budget);
    strbuf_init(&s->last_rest, &s->budget);
    s->has_bound = s->has_last = false;
    s->at = 0;
    s->given = 0;
    budget_trim(&s->budget);
}

void sorter_end(Sorter *s)
{
    if (s->op != NULL) {
        sorter_clear(s);
        budget_done(&s->budget);
        s->op = NULL;
    }
}

/* ---- collecting ---- */

/* Afterwards s->chunk has room for them, or for as many as a vector. */
static STATUS sort_collected(Sorter *s)
{
    size_t bytes = s->n_entries * sizeof(SortEntry);
    uint32_t size = s->op->exec->env->vector_size;
    Status room = chunk_room(s->op, s->run_types, s->n_columns + s->has_rest, s->n_entries < size ? s->n_entries : size,
                             &s->chunk);
    if (room != ST_OK) {
        return room;
    }
    SortEntry *spare = mem_alloc(&s->budget, bytes);
    if (spare == NULL) {
        return no_memory(s, bytes);
    }
    allocator_prefer_huge_pages(spare, bytes);
    SYNC_POINT("sort.begin");
    Status st = shared_sort(s, spare);
    mem_free(&s->budget, spare, bytes);
    return st;
}

static STATUS reserve(Sorter *s, uint32_t more)
{
    uint64_t need = (uint64_t)s->n_entries + more;
    if (need <= s->entries_max) {
        return ST_OK;
    }
    uint64_t max = s->entries_max * UINT64_C(2) > need ? s->entries_max * UINT64_C(2) : need;
    max = max > ENTRIES_FIRST ? max : ENTRIES_FIRST;
    size_t bytes = max * sizeof(SortEntry);
    SortEntry *entries =
        max < UINT32_MAX ? mem_realloc(&s->budget, s->entries, s->entries_max * sizeof *entries, bytes) : NULL;
    if (entries == NULL) {
        return no_memory(s, bytes);
    }
    allocator_prefer_huge_pages(entries, bytes);
    s->entries = entries;
    s->entries_max = (uint32_t)max;
    return ST_OK;
}

static STATUS set_bound(Sorter *s, SortEntry last)
{
    s->bound = last;
    if (s->has_rest) {
        const char *row = tuple_at(&s->rows, (uint32_t)last);
        const StrView *rest = (const StrView *)(const void *)(row + s->rows.columns[s->n_columns].at);
        strbuf_reset(&s->bound_text);
        strbuf_append(&s->bound_text, strview_ptr(rest), rest->len);
        if (s->bound_text.failed) {
            return no_memory(s, rest->len);
        }
        s->bound_rest = rest->len <= STRVIEW_INLINE ? *rest : strview_make(s->bound_text.p, rest->len);
    }
    s->has_bound = true;
    return ST_OK;
}

/* Sorts what there is and keeps the first `top` rows. */
static STATUS cut_back(Sorter *s)
{
    COUNT_PATH(sort_keeps_top);
    uint32_t keep = (uint32_t)s->top;
    Status st = sort_collected(s);
    st = st != ST_OK ? st : set_bound(s, s->entries[keep - 1]);
    if (st != ST_OK) {
        return st;
    }
    Tuples old = s->rows;
    Tuples *t = &s->rows;
    t->rows = NULL;
    t->count = t->capacity = 0;
    arena_init(&t->strings, t->budget, STRINGS_CHUNK_BYTES);
    uint32_t size = s->chunk->capacity;
    for (uint32_t at = 0; at < keep && st == ST_OK; at += size) {
        uint32_t n = keep - at < size ? keep - at : size;
        for (uint32_t i = 0; i < n; i++) {
            s->numbers[i] = (uint32_t)s->entries[at + i];
            s->entries[at + i] = s->entries[at + i] >> 32 << 32 | (at + i);
        }
        for (uint32_t c = 0; c < t->n_columns; c++) {
            vec_reset(&s->chunk->columns[c]);
            tuples_get(&old, c, s->numbers, n, NULL, &s->chunk->columns[c]);
            s->columns[c] = &s->chunk->columns[c];
        }
        st = tuples_add(t, s->columns, NULL, n);
        st = st != ST_OK ? st : ctx_poll(s->op->exec->cx);
    }
    s->n_entries = keep;
    mem_free(old.budget, old.rows, (size_t)old.capacity * old.stride);
    arena_done(&old.strings);
    return st;
}

/* Of the batch, only rows that may be among the first ones: to s->sel, their entries move up. */
static uint32_t within_bound(Sorter *s, const uint16_t *sel, uint32_t n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        const bool comes_before = sort_same_key(s->batch[i], s->bound)
                                      ? s->has_rest && strview_cmp((const StrView *)s->rest.data + row, &s->bound_rest) < 0
                                      : s->batch[i] < s->bound;
        s->sel[kept] = (uint16_t)row;
        s->batch[kept] = s->batch[i];
        kept += comes_before;
    }
    return kept;
}

Status sorter_within_bound(Sorter *s, const Sorter *other, const Vector *const *keys, const uint16_t *sel, uint32_t *io_n)
{
    ASSERT(other->has_bound);
    s->has_bound = true;
    s->bound = other->bound;
    s->bound_rest = other->bound_rest;
    if (!sort_keys_make(s, keys, &sel, io_n)) {
        return no_memory(s, s->text.len);
    }
    *io_n = within_bound(s, sel, *io_n);
    return ST_OK;
}

static bool is_full(const Sorter *s)
{
    size_t spare = s->n_entries * sizeof(SortEntry);
    return s->n_entries > 0 &&
           (s->op->exec->env->spill_always ? s->n_entries >= HOSTILE_ROWS
                                           : collect_is_full(s->op, budget_used(&s->budget) + spare, s->memory_bytes));
}

/* A batch may leave only `top` rows. Others wait for the first bound, so that cut does not wait for more. */
static bool is_cut_due(const Sorter *s)
{
    if (s->top == 0 || s->top >= UINT32_MAX / 4) {
        return false;
    }
    const bool is_first = !s->has_bound && !s->unique && s->top < VECTOR_SIZE / 2;
    return is_first ? s->n_entries >= s->top : s->n_entries >= 2 * s->top + op_threshold(s->op, SPARE_ROWS);
}

Status sorter_add(Sorter *s, const Vector *const *columns, const Vector *const *keys, const uint16_t *sel, uint32_t n)
{
    Status st = ST_OK;
    if (is_full(s)) {
        st = sort_collected(s);
        st = st != ST_OK ? st : sort_run_write(s);
    } else if (is_cut_due(s)) {
        st = cut_back(s);
    }
    if (st != ST_OK) {
        return st;
    }
    if (!sort_keys_make(s, keys, &sel, &n)) {
        return no_memory(s, s->text.len);
    }
    if (s->has_bound) {
        n = within_bound(s, sel, n);
        sel = s->sel;
    }
    for (uint32_t c = 0; c < s->n_columns; c++) {
        s->columns[c] = columns[c];
    }
    s->columns[s->n_columns] = &s->rest;
    st = reserve(s, n);
    st = st != ST_OK ? st : tuples_add(&s->rows, s->columns, sel, n);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        s->entries[s->n_entries + i] = s->batch[i] | (s->n_entries + i);
    }
    s->n_entries += st == ST_OK ? n : 0;
    return st;
}

Status sorter_finish(Sorter *s)
{
    Status st = s->n_entries > 0 ? sort_collected(s) : ST_OK;
    if (st == ST_OK && s->n_runs > 0) {
        st = s->n_entries > 0 ? sort_run_write(s) : ST_OK;
        st = st != ST_OK ? st : sort_merge_begin(s);
    }
    return st;
}

/* ---- giving ---- */

static bool repeats_last(const Sorter *s, SortEntry e, const StrView *rest)
{
    return s->has_last && sort_same_key(e, s->last) &&
           (rest == NULL ||
            (rest->len == s->last_rest.len && memcmp(strview_ptr(rest), s->last_rest.p, rest->len) == 0));
}

bool sort_is_new(Sorter *s, SortEntry e, const StrView *rest)
{
    if (repeats_last(s, e, rest)) {
        return false;
    }
    s->has_last = true;
    s->last = e;
    if (rest != NULL) {
        strbuf_reset(&s->last_rest);
        strbuf_append(&s->last_rest, strview_ptr(rest), rest->len);
    }
    return true;
}

uint32_t sort_next_collected(Sorter *s)
{
    uint32_t size = s->chunk != NULL ? s->chunk->capacity : 0; /* no chunk: no rows */
    const TupleColumn *rest = s->has_rest ? &s->rows.columns[s->n_columns] : NULL;
    uint32_t n = 0;
    for (; s->at < s->n_entries && n < size && !s->last_rest.failed; s->at++) {
        SortEntry e = s->entries[s->at];
        const char *row = tuple_at(&s->rows, (uint32_t)e);
        if (!s->unique || sort_is_new(s, e, rest != NULL ? (const StrView *)(const void *)(row + rest->at) : NULL)) {
            s->batch[n] = e >> 32 << 32;
            s->numbers[n++] = (uint32_t)e;
            cache_prefetch(row);
        }
    }
    for (uint32_t c = 0; c < s->rows.n_columns && n > 0; c++) {
        vec_reset(&s->chunk->columns[c]);
        tuples_get(&s->rows, c, s->numbers, n, NULL, &s->chunk->columns[c]);
    }
    return n;
}

Status sorter_read(Sorter *s, Chunk **out)
{
    uint32_t n = 0;
    *out = NULL;
    Status st = ctx_poll(s->op->exec->cx);
    if (st != ST_OK || s->given >= s->top) {
        return st;
    }
    if (s->n_runs > 0) {
        st = sort_merge_read(s, &n);
    } else {
        n = sort_next_collected(s);
    }
    if (st == ST_OK && s->last_rest.failed) {
        st = no_memory(s, s->last_rest.len);
    }
    if (st == ST_OK && n > 0) {
        n = n < s->top - s->given ? n : (uint32_t)(s->top - s->given);
        s->given += n;
        s->out = *s->chunk;
        s->out.ncolumns = s->n_columns;
        s->out.count = n;
        *out = &s->out;
    }
    return st;
}
