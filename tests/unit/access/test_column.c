/*
 * Encoded columns: random and awkward values go through every encoding; ranges, selections, predicates and summaries are compared
 * with the values themselves and heap_value_may_pass, under both sets of kernels.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "access/encoded/column_int.h"
#include "access/key_filter.h"
#include "base/rng.h"
#include "base/try.h"

enum { IN_MAX = 5, CANARY = 0xa5 };

typedef struct Fixture {
    Budget budget; /* of the code under test */
    Budget own_budget;
    MemFault fault;
    Arena arena;
    Arena own;
    Error err;
    Ctx cx;
    Rng rng;
    ColumnValues values;
    uint8_t *bytes; /* exactly the encoding and its slack */
    size_t len;
    ColumnSummary summary;
    unsigned verdicts[COLUMN_ALL_PASS + 1];
} Fixture;

static int set_up(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    budget_init(&f->budget, "column", NULL, 0, 0);
    budget_init(&f->own_budget, "test", NULL, 0, 0);
    f->fault.countdown = -1;
    f->budget.fault = &f->fault;
    arena_init(&f->arena, &f->budget, 256);
    arena_init(&f->own, &f->own_budget, 4096);
    err_clear(&f->err);
    ctx_init(&f->cx, &f->err, &f->budget, NULL);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;
    free(f->bytes);
    arena_done(&f->arena);
    arena_done(&f->own);
    budget_done(&f->budget);
    budget_done(&f->own_budget);
    free(f);
    return 0;
}

static void forget_arena(Fixture *f)
{
    arena_done(&f->arena);
    arena_init(&f->arena, &f->budget, 256);
}

static uint32_t below(Fixture *f, uint32_t bound)
{
    return (uint32_t)rng_below(&f->rng, bound);
}

/* ---- values ---- */

static uint64_t awkward_bits(Fixture *f, unsigned width)
{
    const unsigned bits = width >= HEAP_W8 ? 64 : 8 * heap_width_bytes(width);
    const uint64_t sign = UINT64_C(1) << (bits - 1);
    const uint64_t infinity = bits == 64 ? UINT64_C(0x7ff) << 52 : UINT64_C(0xff) << 23;
    const uint64_t edges[] = {0, sign, infinity, sign | infinity, rng_next(&f->rng)};
    return edges[below(f, ARRAY_LEN(edges))] + below(f, 3) - 1;
}

static HeapValue fixed_value(unsigned width, uint64_t low, uint64_t high)
{
    const uint64_t words[2] = {low, high};
    HeapValue value = {.bytes = {0}, .state = HEAP_PRESENT};
    memcpy(value.bytes, words, heap_width_bytes(width));
    return value;
}

typedef enum Style { STEPS, AWKWARD, NOISE, N_STYLES } Style;

/* How the values of one column are drawn. */
typedef struct Source {
    unsigned width;
    Style style;
    CodeScale scale;
    unsigned bits;
    uint32_t length_min;
    uint32_t length_span;
    const char *prefix;
} Source;

static HeapValue draw_string(Fixture *f, const Source *s)
{
    static const char *const words[] = {"special ", "requests ", "a", "ab", "\xc3\xa9t\xc3\xa9 ", "packages ", "the "};
    static const char awkward[] = {0, 0, 'a', '\xff'};
    const uint32_t len = below(f, 3000) == 0 ? COLUMN_STRING_MAX : s->length_min + below(f, s->length_span);
    char *text = arena_alloc(&f->own, len + 32);
    size_t at = strlen(s->prefix);
    memcpy(text, s->prefix, at);
    while (at < len && s->style == STEPS) {
        const Str word = str_from(words[below(f, ARRAY_LEN(words))]);
        memcpy(text + at, word.p, word.len);
        at += word.len;
    }
    for (; at < len; at++) {
        text[at] = (char)(s->style == AWKWARD ? awkward[below(f, sizeof awkward)] : (char)below(f, 256));
    }
    return heap_string(text, len);
}

static HeapValue draw(Fixture *f, const Source *s)
{
    if (s->width == HEAP_STRING) {
        return draw_string(f, s);
    }
    if (s->style == STEPS) {
        const uint64_t value = s->scale.base + (rng_next(&f->rng) & packed_code_max(s->bits)) * s->scale.step;
        return fixed_value(s->width, value, 0 - (value >> 63));
    }
    if (s->style == AWKWARD) {
        return fixed_value(s->width, awkward_bits(f, s->width), awkward_bits(f, s->width));
    }
    const uint64_t low = rng_next(&f->rng);
    return fixed_value(s->width, low, rng_next(&f->rng));
}

static Source random_source(Fixture *f)
{
    static const uint64_t steps[] = {1, 1, 1, 2, 7, 100, 1000000, UINT64_C(86400000000), UINT64_C(1) << 40};
    static const char *const prefixes[] = {"", "", "ab", "http://example.", "http://example.org/"};
    Source s = {.width = below(f, 3) == 0 ? HEAP_STRING : HEAP_W1 + below(f, 5)};
    s.style = below(f, 2) == 0 ? STEPS : (Style)below(f, N_STYLES);
    s.scale.base = below(f, 2) == 0 ? awkward_bits(f, s.width) : (uint64_t)below(f, 200) - 100;
    s.scale.step = steps[below(f, ARRAY_LEN(steps))];
    s.bits = below(f, s.width >= HEAP_W8 ? 60 : 8 * heap_width_bytes(s.width));
    s.length_min = below(f, 2) == 0 ? 0 : below(f, 20);
    s.length_span = below(f, 4) == 0 ? 1 : 1 + below(f, 70);
    s.prefix = prefixes[below(f, ARRAY_LEN(prefixes))];
    return s;
}

static void make_values(Fixture *f, uint32_t n)
{
    static const uint32_t null_percents[] = {0, 0, 0, 0, 1, 40, 74, 80, 99, 100};
    const Source source = random_source(f);
    const size_t value_bytes = heap_width_bytes(source.width);
    const uint32_t null_percent = null_percents[below(f, ARRAY_LEN(null_percents))];
    const uint32_t n_distinct = below(f, 2) == 0 ? n : 1 + (below(f, n) >> below(f, 12));
    HeapValue *pool = ARENA_ARRAY(&f->own, HeapValue, n_distinct);
    uint8_t *data = arena_alloc0(&f->own, n * value_bytes);
    uint64_t *nulls = ARENA_ARRAY(&f->own, uint64_t, bitmap_words(n));
    for (uint32_t i = 0; i < n_distinct; i++) {
        pool[i] = draw(f, &source);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (below(f, 100) < null_percent) {
            bitmap_add(nulls, i);
        } else {
            memcpy(data + i * value_bytes, pool[n_distinct == n ? i : below(f, n_distinct)].bytes, value_bytes);
        }
    }
    f->values = (ColumnValues){(uint8_t)source.width, n, data, null_percent == 0 && below(f, 2) == 0 ? NULL : nulls};
}

static HeapValue value_at(const Fixture *f, uint32_t row)
{
    const size_t value_bytes = heap_width_bytes(f->values.width);
    HeapValue value = {.bytes = {0}, .state = column_is_null(&f->values, row) ? HEAP_NULL : HEAP_PRESENT};
    memcpy(value.bytes, (const uint8_t *)f->values.data + row * value_bytes, value_bytes);
    return value;
}

static Status encode(Fixture *f)
{
    Str bytes = {0};
    TRY(column_encode(&f->cx, &f->arena, &f->values, &bytes, &f->summary));
    free(f->bytes);
    f->len = bytes.len;
    f->bytes = malloc(bytes.len + COLUMN_SLACK);
    memcpy(f->bytes, bytes.p, bytes.len);
    memset(f->bytes + bytes.len, CANARY, COLUMN_SLACK);
    forget_arena(f);
    return ST_OK;
}

static void start_round(Fixture *f, unsigned seed)
{
    static const uint32_t rows_max[] = {1, 3, 70, 130, 700, 700, 2100, 5000};
    rng_seed(&f->rng, seed);
    arena_reset(&f->own);
    make_values(f, seed % 200 == 199 ? COLUMN_ROWS_MAX : 1 + below(f, rows_max[below(f, ARRAY_LEN(rows_max))]));
}

static Status open_reader(Fixture *f, bool portable, ColumnReader **out)
{
    TRY(column_open(&f->cx, &f->arena, (Str){(const char *)f->bytes, f->len}, f->values.width, f->values.n, out));
    if (portable) {
        (*out)->kernels = &packed_portable;
    }
    return ST_OK;
}

/* ---- ranges and predicates ---- */

typedef struct Range {
    uint32_t first;
    uint32_t n;
    HeapSelection selection;
} Range;

static Range random_range(Fixture *f)
{
    static const uint32_t percents[] = {0, 1, 10, 30, 60, 98, 100, 100};
    const uint32_t n_max = f->values.n < HEAP_SLOTS_MAX ? f->values.n : HEAP_SLOTS_MAX;
    const uint32_t percent = percents[below(f, ARRAY_LEN(percents))];
    Range r = {.n = below(f, 3) == 0 ? n_max : below(f, n_max + 1) >> below(f, 4)};
    r.first = below(f, 3) == 0 ? f->values.n - r.n : below(f, f->values.n - r.n + 1);
    r.selection.n_words = bitmap_words(r.n);
    memset(r.selection.bits + r.selection.n_words, CANARY, sizeof(uint64_t) * (HEAP_WORDS_MAX - r.selection.n_words));
    for (uint32_t i = 0; i < r.n; i++) {
        r.selection.bits[i / 64] |= (uint64_t)(below(f, 100) < percent) << (i % 64);
    }
    return r;
}

/* A value of the column, one near it, or a stranger. */
static HeapValue random_constant(Fixture *f)
{
    const unsigned width = f->values.width;
    const HeapValue value = value_at(f, below(f, f->values.n));
    if (width != HEAP_STRING) {
        const uint64_t low = below(f, 4) == 0 ? awkward_bits(f, width) : value.u64 + below(f, 3) - 1;
        return fixed_value(width, low, below(f, 8) == 0 ? awkward_bits(f, width) : load_u64(value.bytes + 8));
    }
    char *text = arena_strndup(&f->own, heap_view_ptr(&value.view), value.view.len);
    const uint32_t len = below(f, 2) == 0 ? value.view.len : below(f, value.view.len + 2);
    if (len > 0 && below(f, 4) == 0) {
        text[len - 1] = (char)(text[len - 1] + (int)below(f, 3) - 1);
    }
    return heap_string(text, len);
}

/* Parts of a value with wildcards around and between them. */
static const HeapLike *random_like(Fixture *f)
{
    const HeapValue value = random_constant(f);
    const char *text = heap_view_ptr(&value.view);
    char pattern[64];
    size_t n = 0;
    uint32_t at = below(f, 2) == 0 ? 0 : below(f, value.view.len + 1);
    if (at > 0 || below(f, 4) == 0) {
        pattern[n++] = '%';
    }
    for (const uint32_t n_max = below(f, 24); n < n_max && at < value.view.len; at++) {
        pattern[n++] = (char)(below(f, 20) == 0 ? "%_"[below(f, 2)] : text[at]);
    }
    if (below(f, 4) != 0) {
        pattern[n++] = '%';
    }
    HeapLike *like = ARENA_NEW(&f->own, HeapLike);
    assert_int_equal(heap_like_compile(&f->cx, &f->own, (Str){pattern, n}, -1, like), ST_OK);
    return like;
}

/* Some keys near one value of the column. */
static const KeyFilter *random_keys(Fixture *f)
{
    const HeapValue value = random_constant(f);
    const int64_t middle = column_signed(value.bytes, heap_width_bytes(f->values.width));
    const uint32_t reach = 1 + (below(f, 40000) >> below(f, 14));
    KeyFilter *keys = ARENA_NEW(&f->own, KeyFilter);
    keys->min = middle < INT64_MIN + reach ? INT64_MIN : middle - reach;
    keys->max = middle > INT64_MAX - reach ? INT64_MAX : middle + reach;
    keys->is_exact = below(f, 3) != 0;
    keys->n_words = keys->is_exact ? (size_t)(keys->max - keys->min) / 64 + 1 : 16;
    keys->words = ARENA_ARRAY(&f->own, uint64_t, keys->n_words);
    for (unsigned i = below(f, 200) >> below(f, 8); i > 0; i--) {
        key_filter_add(keys, i % 5 == 0 ? middle : keys->min + below(f, (uint32_t)(keys->max - keys->min) + 1));
    }
    return keys;
}

static HeapPredicate random_predicate(Fixture *f)
{
    const unsigned width = f->values.width;
    HeapValue *in = ARENA_ARRAY(&f->own, HeapValue, IN_MAX);
    HeapPredicate pred = {.test = (uint8_t)below(f, HEAP_IS_NOT_NULL + 1), .in = in};
    pred.value = random_constant(f);
    pred.n_in = below(f, IN_MAX + 1);
    for (uint32_t i = 0; i < pred.n_in; i++) {
        in[i] = random_constant(f);
    }
    pred.order = below(f, 3) == 0 ? HEAP_UNSIGNED : HEAP_SIGNED;
    if (width == HEAP_STRING || (width >= HEAP_W4 && below(f, 3) == 0)) {
        pred.order = width >= HEAP_W16 ? HEAP_BYTES : HEAP_FLOAT;
    }
    if (width == HEAP_STRING) {
        pred.test = below(f, 4) == 0 ? HEAP_LIKE : pred.test;
        pred.like = random_like(f);
    } else if (pred.test == HEAP_LIKE || pred.test == HEAP_NOT_LIKE) {
        pred.test = HEAP_IN;
    }
    if (width >= HEAP_W2 && width <= HEAP_W8 && below(f, 8) == 0) {
        pred.test = HEAP_IN_KEYS;
        pred.order = HEAP_SIGNED;
        pred.keys = random_keys(f);
    }
    pred.nulls_pass = pred.test <= HEAP_GE && below(f, 4) == 0;
    return pred;
}

/* ---- comparing ---- */

static bool is_same(unsigned width, const HeapValue *expected, const uint8_t *found)
{
    if (width != HEAP_STRING || expected->view.len <= HEAP_VIEW_INLINE) {
        return memcmp(expected->bytes, found, heap_width_bytes(width)) == 0;
    }
    HeapView view;
    memcpy(&view, found, sizeof view);
    return memcmp(expected->bytes, found, 8) == 0 && memcmp(view.ptr, expected->view.ptr, view.len) == 0;
}

static void compare_decoded(const Fixture *f, const Range *range, bool all, const HeapColumnOut *out)
{
    const size_t value_bytes = heap_width_bytes(f->values.width);
    uint64_t nulls[HEAP_WORDS_MAX] = {0};
    uint32_t n = 0;
    for (uint32_t i = 0; i < range->n; i++) {
        if (all || bitmap_has(range->selection.bits, i)) {
            const HeapValue expected = value_at(f, range->first + i);
            if (!is_same(f->values.width, &expected, (const uint8_t *)out->data + n * value_bytes) ||
                (out->constant && !is_same(f->values.width, &expected, out->data))) {
                fail_msg("row %u of %u, width %u", range->first + i, f->values.n, f->values.width);
            }
            nulls[n / 64] |= (uint64_t)(expected.state == HEAP_NULL) << (n % 64);
            n++;
        }
    }
    assert_memory_equal(out->nulls, nulls, sizeof *nulls * bitmap_words(n));
    assert_int_equal(out->any_null, bitmap_count(nulls, n) > 0);
    assert_true(!out->constant || !out->any_null || bitmap_count(nulls, n) == n);
    assert_int_equal(((const uint8_t *)out->data)[(all ? n : HEAP_SLOTS_MAX) * value_bytes], CANARY);
}

static Status decode_range(Fixture *f, ColumnReader *reader, const Range *range, bool all, bool compares)
{
    alignas(16) uint8_t data[(HEAP_SLOTS_MAX + 2) * 16];
    uint64_t nulls[HEAP_WORDS_MAX];
    HeapColumnOut out = {.data = data + reader->value_bytes, .nulls = nulls};
    memset(data, CANARY, sizeof data);
    memset(nulls, CANARY, sizeof nulls);
    TRY(column_decode(&f->cx, reader, range->first, range->n, all ? NULL : &range->selection, &f->arena, &out));
    if (compares) {
        compare_decoded(f, range, all, &out);
    }
    return ST_OK;
}

static Status try_decode(Fixture *f, ColumnReader *reader, bool compares)
{
    const Range range = random_range(f);
    return decode_range(f, reader, &range, below(f, 3) == 0, compares);
}

static Status read_bytes(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes)
{
    const Fixture *f = arg;
    assert_true(offset + (size_t)len <= f->len);
    memcpy(out_bytes, f->bytes + offset, len);
    return ST_OK;
}

static Status try_one_value(Fixture *f, uint32_t row, bool compares)
{
    const ColumnSource source = {read_bytes, f, (uint32_t)f->len, NULL};
    const HeapValue expected = value_at(f, row);
    HeapValue found;
    TRY(column_read_value(&f->cx, &f->arena, &source, f->values.width, f->values.n, row, &found));
    assert_true(!compares || (found.state == expected.state && is_same(f->values.width, &expected, found.bytes)));
    return ST_OK;
}

/* The bytes that are not fetched are garbage. */
static Status try_some_rows(Fixture *f, bool compares)
{
    TRY(try_one_value(f, below(f, f->values.n), compares));
    TRY(try_one_value(f, f->values.n - 1, compares));
    const Range range = random_range(f);
    const ColumnSource source = {read_bytes, f, (uint32_t)f->len, malloc(f->len + COLUMN_SLACK)};
    ColumnReader *reader = NULL;
    memset(source.room, (int)below(f, 256), f->len + COLUMN_SLACK);
    Status st =
        column_open_rows(&f->cx, &f->arena, &source, f->values.width, f->values.n, range.first, range.n, &reader);
    st = st == ST_OK ? decode_range(f, reader, &range, true, compares) : st;
    free(source.room);
    return st;
}

/* A Bloom filter lets it pass by chance, and a summary need not. */
static bool is_beyond_keys(const HeapPredicate *pred, unsigned width, const HeapValue *value)
{
    const int64_t key = column_signed(value->bytes, heap_width_bytes(width));
    return pred->test == HEAP_IN_KEYS && (key < pred->keys->min || key > pred->keys->max);
}

static Status try_filter(Fixture *f, ColumnReader *reader, bool compares)
{
    const HeapPredicate pred = random_predicate(f);
    const ColumnVerdict verdict = column_summary_test(&f->summary, f->values.width, &pred);
    ColumnTest *test = NULL;
    f->verdicts[verdict]++;
    TRY(column_test_new(&f->cx, reader, &pred, &test));
    for (unsigned round = 0; round < 2; round++) {
        const Range range = random_range(f);
        HeapSelection found = range.selection;
        HeapSelection expected = range.selection;
        TRY(column_filter(&f->cx, test, range.first, range.n, &found));
        for (uint32_t i = 0; compares && i < range.n; i++) {
            const HeapValue value = value_at(f, range.first + i);
            const bool passes = heap_value_may_pass(&pred, f->values.width, &value);
            const bool must_pass = passes && !is_beyond_keys(&pred, f->values.width, &value);
            if (verdict == (must_pass ? COLUMN_NONE_PASS : COLUMN_ALL_PASS)) {
                fail_msg("summary: width %u, test %u, order %u", f->values.width, pred.test, pred.order);
            }
            expected.bits[i / 64] &= ~((uint64_t)!passes << (i % 64));
        }
        if (compares && memcmp(found.bits, expected.bits, sizeof found.bits) != 0) {
            fail_msg("width %u, list %u, test %u, order %u", f->values.width, reader->head.list_form, pred.test,
                     pred.order);
        }
    }
    return ST_OK;
}

static Status try_reading(Fixture *f, bool portable, unsigned rounds, bool compares)
{
    ColumnReader *reader = NULL;
    TRY(open_reader(f, portable, &reader));
    for (unsigned i = 0; i < rounds; i++) {
        TRY(try_decode(f, reader, compares));
        TRY(try_filter(f, reader, compares));
        TRY(try_some_rows(f, compares));
    }
    return ST_OK;
}

/* ---- tests ---- */

static unsigned rounds_or(unsigned usual)
{
    const char *text = getenv("COLUMN_ROUNDS");
    return text != NULL ? (unsigned)strtoul(text, NULL, 10) : usual;
}

static void readers_agree_with_the_values(void **state)
{
    Fixture *f = *state;
    unsigned forms[NULLS_ALL + 1][LIST_SYMBOLS + 1][2] = {0};
    for (unsigned seed = 0; seed < rounds_or(900); seed++) {
        start_round(f, seed);
        assert_int_equal(encode(f), ST_OK);
        ColumnHead head;
        memcpy(&head, f->bytes, sizeof head);
        forms[head.null_form][head.list_form][head.has_dictionary]++;
        assert_int_equal(try_reading(f, false, 5, true), ST_OK);
        assert_int_equal(try_reading(f, true, 3, true), ST_OK);
    }
    for (unsigned list = LIST_PLAIN; list <= LIST_SYMBOLS; list++) {
        assert_true(forms[NULLS_NONE][list][0] > 0 && forms[NULLS_MARKED][list][0] > 0);
        assert_true(list == LIST_SYMBOLS || forms[NULLS_OMITTED][list][0] > 0);
        assert_true(list == LIST_FRAME || forms[NULLS_NONE][list][1] > 0);
    }
    assert_true(f->verdicts[COLUMN_NONE_PASS] > 500 && f->verdicts[COLUMN_ALL_PASS] > 500);
}

static void every_allocation_may_fail(void **state)
{
    Fixture *f = *state;
    for (unsigned seed = 0; seed < 40; seed++) {
        start_round(f, seed);
        const Rng rng = f->rng;
        Status st = ST_OUT_OF_MEMORY;
        for (int64_t countdown = 1; st != ST_OK; countdown++) {
            forget_arena(f);
            err_clear(&f->err);
            f->rng = rng;
            f->fault.fired = 0;
            f->fault.countdown = countdown;
            st = encode(f);
            st = st == ST_OK ? try_reading(f, false, 2, true) : st;
            assert_int_equal(st, f->fault.fired > 0 ? ST_OUT_OF_MEMORY : ST_OK);
        }
    }
}

static void damage_gives_an_error_or_some_values(void **state)
{
    Fixture *f = *state;
    unsigned n_refused = 0;
    for (unsigned seed = 0; seed < rounds_or(900) / 6; seed++) {
        start_round(f, seed);
        assert_int_equal(encode(f), ST_OK);
        for (unsigned round = 0; round < 12; round++) {
            const uint32_t at = below(f, (uint32_t)f->len) >> below(f, 8);
            const uint8_t flipped = (uint8_t)(1u << below(f, 8));
            f->bytes[at] ^= flipped;
            err_clear(&f->err);
            const Status st = try_reading(f, round % 2 == 0, 2, false);
            assert_true(st == ST_OK || st == ST_CORRUPTED);
            n_refused += st == ST_CORRUPTED;
            f->bytes[at] ^= flipped;
        }
        ColumnReader *reader = NULL;
        f->len -= 8;
        err_clear(&f->err);
        assert_int_equal(open_reader(f, false, &reader), ST_CORRUPTED);
    }
    assert_true(n_refused > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(readers_agree_with_the_values, set_up, tear_down),
        cmocka_unit_test_setup_teardown(every_allocation_may_fail, set_up, tear_down),
        cmocka_unit_test_setup_teardown(damage_gives_an_error_or_some_values, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
