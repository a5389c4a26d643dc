/*
 * exec/runtime/join_keys.c: the keys of a hash join's table as a filter (see filter.h).
 */
#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "exec/runtime/filter.h"
#include "plan/cost/cost_model.h"

enum {
    BLOOM_KEYS_PER_WORD = 6,         /* at most */
    EXACT_WORDS_SPARE_MAX = 1 << 18, /* of a bitmap, beyond one for each key: they stay in the processor's cache */
};

/* Values of these forms are equal if their bits are. */
bool runtime_keys_suit(const ValueType *type)
{
    return type->phys == P_I16 || type->phys == P_I32 || type->phys == P_I64;
}

void key_ranges_clear(KeyRange *ranges, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        ranges[i] = (KeyRange){.min = INT64_MAX, .max = INT64_MIN};
    }
}

void key_range_join(KeyRange *r, KeyRange other)
{
    r->min = MIN(other.min, r->min);
    r->max = MAX(other.max, r->max);
}

void key_range_add(KeyRange *r, const Tuples *t, uint32_t column, uint32_t first)
{
    const size_t bytes = phys_bytes((PhysType)t->columns[column].type.phys);
    KeyRange range = *r;
    for (uint32_t i = first; i < t->count; i++) {
        int64_t key;
        if (tuple_integer(t, column, bytes, i, &key)) {
            key_range_join(&range, (KeyRange){key, key});
        }
    }
    *r = range;
}

static void choose_form(KeyFilter *keys, uint32_t count, double scan_cost)
{
    const double spare = scan_cost * UNIT_FILTER_WORDS;
    const uint64_t words = ((uint64_t)keys->max - (uint64_t)keys->min) / 64 + 1;
    keys->is_exact = words <= count + (spare < EXACT_WORDS_SPARE_MAX ? (uint64_t)spare : EXACT_WORDS_SPARE_MAX);
    keys->n_words = keys->is_exact ? words : 1;
    while (!keys->is_exact && keys->n_words * BLOOM_KEYS_PER_WORD < count) {
        keys->n_words *= 2;
    }
}

static bool has_whole_range(const KeyFilter *keys)
{
    const uint64_t last = ((uint64_t)keys->max - (uint64_t)keys->min) % 64;
    bool whole = keys->is_exact && keys->words[keys->n_words - 1] == UINT64_MAX >> (63 - last);
    for (size_t i = 0; whole && i + 1 < keys->n_words; i++) {
        whole = keys->words[i] == UINT64_MAX;
    }
    return whole;
}

static void free_words(KeyFilter *keys, Budget *budget)
{
    mem_free(budget, keys->words, keys->words != NULL ? keys->n_words * sizeof *keys->words : 0);
    keys->words = NULL;
}

bool runtime_keys_pay(const RuntimeFilter *f, uint32_t count)
{
    return count < f->scan_cost * UNIT_FILTER_KEYS;
}

Status runtime_keys_collect(Ctx *cx, RuntimeFilter *f, const Tuples *t, uint32_t column, KeyRange range)
{
    KeyFilter *keys = &f->keys;
    ASSERT(f->kind == RUNTIME_NOTHING_YET && keys->words == NULL);
    if (!runtime_keys_pay(f, t->count) || range.min > range.max) {
        return ST_OK;
    }
    keys->min = range.min;
    keys->max = range.max;
    choose_form(keys, t->count, f->scan_cost);
    keys->words = table_alloc0(t->budget, keys->n_words * sizeof *keys->words);
    if (keys->words == NULL) {
        return ST_OK;
    }
    const size_t bytes = phys_bytes((PhysType)t->columns[column].type.phys);
    for (uint32_t i = 0; i < t->count; i++) {
        int64_t key;
        TRY(ctx_round(cx, i));
        if (tuple_integer(t, column, bytes, i, &key)) {
            key_filter_add(keys, key);
        }
    }
    if (has_whole_range(keys)) {
        free_words(keys, t->budget);
    }
    COUNT_PATH_IF(runtime_keys_range, keys->words == NULL);
    COUNT_PATH_IF(runtime_keys_bitmap, keys->words != NULL && keys->is_exact);
    COUNT_PATH_IF(runtime_keys_bloom, !keys->is_exact);
    f->kind = RUNTIME_KEYS;
    return ST_OK;
}

void runtime_keys_begin(RuntimeFilter *f, Budget *budget, double expected, size_t bytes)
{
    KeyFilter *keys = &f->keys;
    ASSERT(f->kind == RUNTIME_NOTHING_YET && keys->words == NULL);
    if (f->scan_cost == 0) {
        return;
    }
    *keys = (KeyFilter){.min = INT64_MAX, .max = INT64_MIN, .n_words = 1};
    while ((double)keys->n_words * BLOOM_KEYS_PER_WORD < fmin(expected, UINT32_MAX) &&
           2 * keys->n_words * sizeof *keys->words <= bytes) {
        keys->n_words *= 2;
    }
    keys->words = table_alloc0(budget, keys->n_words * sizeof *keys->words);
}

void runtime_keys_add(RuntimeFilter *f, const Vector *v, const uint16_t *sel, uint32_t n)
{
    KeyFilter *keys = &f->keys;
    for (uint32_t i = 0; keys->words != NULL && i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (!vec_is_null(v, row)) {
            const int64_t key = key_filter_load(vec_at(v, row), phys_bytes((PhysType)v->phys));
            keys->min = MIN(key, keys->min);
            keys->max = MAX(key, keys->max);
            key_filter_add(keys, key);
        }
    }
}

void runtime_keys_finish(RuntimeFilter *f)
{
    COUNT_PATH_IF(runtime_keys_of_spilled, f->keys.words != NULL);
    f->kind = f->keys.words != NULL && f->keys.min <= f->keys.max ? RUNTIME_KEYS : RUNTIME_NOTHING_YET;
}

void runtime_keys_clear(RuntimeFilter *f, Budget *budget)
{
    free_words(&f->keys, budget);
    f->kind = RUNTIME_NOTHING_YET;
    f->table = NULL;
}
