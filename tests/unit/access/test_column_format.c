/*
 * The stored form of columns: bytes laid out as src/access/encoded/COLUMNS.md says must give their values in every release, so they
 * are never changed here. Also how large typical columns are, and what summaries decide.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <math.h>
#include <stdlib.h>

#include "access/encoded/column.h"
#include "access/encoded/row_group_format.h"
#include "access/key_filter.h"
#include "base/rng.h"

enum { ROWS = 2000 };

typedef struct Fixture {
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    uint64_t nulls[HEAP_WORDS_MAX];
    HeapView data[HEAP_SLOTS_MAX];
} Fixture;

static int set_up(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    budget_init(&f->budget, "column", NULL, 0, 0);
    arena_init(&f->arena, &f->budget, 4096);
    err_clear(&f->err);
    ctx_init(&f->cx, &f->err, &f->budget, NULL);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;
    arena_done(&f->arena);
    budget_done(&f->budget);
    free(f);
    return 0;
}

/* Into f->data and f->nulls. */
static void decode(Fixture *f, const void *bytes, size_t len, unsigned width, uint32_t n)
{
    char *copy = arena_alloc0(&f->arena, len + COLUMN_SLACK);
    ColumnReader *reader = NULL;
    HeapColumnOut out = {.data = f->data, .nulls = f->nulls};
    memcpy(copy, bytes, len);
    assert_int_equal(column_open(&f->cx, &f->arena, (Str){copy, len}, width, n, &reader), ST_OK);
    assert_int_equal(column_decode(&f->cx, reader, 0, n, NULL, &f->arena, &out), ST_OK);
}

static void expect_strings(const Fixture *f, const char *const *expected, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        assert_true(str_eq((Str){heap_view_ptr(&f->data[i]), f->data[i].len}, str_from(expected[i])));
    }
}

/* The head as two little-endian words. */
#define HEAD(width, null_form, list_form, list_bits, has_dictionary, n_stored, n_values)                               \
    (width) | (null_form) << 8 | (list_form) << 16 | (uint64_t)(list_bits) << 24 | (uint64_t)(has_dictionary) << 32,   \
        (n_stored) | (uint64_t)(n_values) << 32

static void fixed_widths_stay_readable(void **state)
{
    Fixture *f = *state;
    const uint64_t plain[] = {HEAD(2, 0, 0, 0, 0, 3, 3), 0xffff12340001};
    decode(f, plain, sizeof plain, HEAP_W2, 3);
    assert_memory_equal(f->data, ((int16_t[]){1, 0x1234, -1}), 6);

    const uint64_t frame[] = {HEAD(3, 0, 1, 4, 0, 4, 4), (uint64_t)-100, 50, 0xf210};
    decode(f, frame, sizeof frame, HEAP_W4, 4);
    assert_memory_equal(f->data, ((int32_t[]){-100, -50, 0, 650}), 16);

    const uint64_t wide_frame[] = {HEAD(5, 0, 1, 40, 0, 2, 2), (uint64_t)-3, 1, 0x0000030000000001, 0x8000};
    decode(f, wide_frame, sizeof wide_frame, HEAP_W16, 2);
    assert_memory_equal(f->data, ((int64_t[]){-2, -1, 0x8000000000, 0}), 32);

    const uint64_t dictionary[] = {HEAD(4, 0, 0, 0, 1, 4, 3), 0x92, 11, 22, 33};
    decode(f, dictionary, sizeof dictionary, HEAP_W8, 4);
    assert_memory_equal(f->data, ((int64_t[]){33, 11, 22, 33}), 32);

    const uint64_t constant[] = {HEAD(1, 0, 0, 0, 1, 3, 1), 7};
    decode(f, constant, sizeof constant, HEAP_W1, 3);
    assert_memory_equal(f->data, ((int8_t[]){7, 7, 7}), 3);
}

static void nulls_stay_readable(void **state)
{
    Fixture *f = *state;
    const uint64_t marked[] = {HEAD(1, 1, 0, 0, 0, 4, 4), 0x5, 0x04030201};
    decode(f, marked, sizeof marked, HEAP_W1, 4);
    assert_memory_equal(f->data, ((int8_t[]){0, 2, 0, 4}), 4);
    assert_int_equal(f->nulls[0], 0x5);

    const uint64_t omitted[] = {HEAD(1, 2, 0, 0, 0, 2, 2), 0x5, 0x0201};
    decode(f, omitted, sizeof omitted, HEAP_W1, 4);
    assert_memory_equal(f->data, ((int8_t[]){0, 1, 0, 2}), 4);
    assert_int_equal(f->nulls[0], 0x5);

    const uint64_t all[] = {HEAD(6, 3, 0, 0, 0, 0, 0)};
    decode(f, all, sizeof all, HEAP_STRING, 3);
    assert_int_equal(f->nulls[0], 0x7);
}

static void strings_stay_readable(void **state)
{
    Fixture *f = *state;
    const uint64_t strings[] = {HEAD(6, 0, 2, 4, 0, 3, 3), 1 | UINT64_C(6) << 32, 0x3200, load_u64("abcdef\0")};
    decode(f, strings, sizeof strings, HEAP_STRING, 3);
    expect_strings(f, (const char *[]){"a", "bcd", "ef"}, 3);

    const uint64_t dictionary[] = {HEAD(6, 0, 2, 0, 1, 3, 2), 0x5, 2 | UINT64_C(4) << 32, load_u32("ende")};
    decode(f, dictionary, sizeof dictionary, HEAP_STRING, 3);
    expect_strings(f, (const char *[]){"de", "en", "de"}, 3);

    enum { TABLE = 4, LENGTHS = TABLE + 256, CODES = LENGTHS + 32 };
    uint64_t symbols[CODES + 1] = {HEAD(6, 0, 3, 4, 0, 3, 3), UINT64_C(5) << 32, 0x5330};
    symbols[TABLE] = '/';
    symbols[TABLE + 1] = load_u64("https://");
    symbols[TABLE + 255] = load_u64("example");
    symbols[LENGTHS] = 7 << 8;
    symbols[LENGTHS + 31] = UINT64_C(6) << 56;
    symbols[CODES] = 0xff0000ff01;
    decode(f, symbols, sizeof symbols, HEAP_STRING, 3);
    expect_strings(f, (const char *[]){"https://example/", "", "/example"}, 3);
}

static size_t encode(Fixture *f, ColumnValues values, ColumnSummary *out_summary)
{
    Str bytes = {0};
    Str again = {0};
    values.data = arena_copy(&f->arena, values.data, (size_t)values.n * heap_width_bytes(values.width));
    assert_int_equal(column_encode(&f->cx, &f->arena, &values, &bytes, out_summary), ST_OK);
    assert_int_equal(column_encode(&f->cx, &f->arena, &values, &again, out_summary), ST_OK);
    assert_true(str_eq(bytes, again));
    return bytes.len;
}

static void expect_summary(Fixture *f, ColumnValues values, const uint64_t *expected)
{
    ColumnSummary summary;
    (void)encode(f, values, &summary);
    assert_memory_equal(&summary, expected, sizeof summary);
}

static void summaries_keep_their_form(void **state)
{
    Fixture *f = *state;
    const uint64_t second_is_null = 2;
    expect_summary(f, (ColumnValues){HEAP_W2, 3, (int16_t[]){-2, 0, 5}, &second_is_null},
                   (uint64_t[]){3 | UINT64_C(1) << 32, (uint64_t)-2, 5, 5, 0xfffe});
    expect_summary(f, (ColumnValues){HEAP_W4, 2, (float[]){-1, 2}, NULL},
                   (uint64_t[]){2, 0xffffffffbf800000, 0x40000000, 0x40800000, 0xc0000000});
    expect_summary(f, (ColumnValues){HEAP_W8, 2, (uint64_t[]){UINT64_C(1) << 63, 0x7ff8000000000000}, NULL},
                   (uint64_t[]){2, UINT64_C(1) << 63, 0x7ff8000000000000, UINT64_C(1) << 63, UINT64_MAX});
    expect_summary(f, (ColumnValues){HEAP_W16, 2, (uint64_t[]){3, 0, 1, 1}, NULL},
                   (uint64_t[]){2, 3, INT64_MAX, UINT64_C(1) << 56, UINT64_C(3) << 56});
    const HeapView views[] = {heap_view("the greater string", 18), heap_view("less", 4)};
    expect_summary(f, (ColumnValues){HEAP_STRING, 2, views, NULL},
                   (uint64_t[]){2, load_u32("less"), UINT64_C(4) << 56, load_u64("the grea"), load_u64("ter str\x10")});
}

static ColumnVerdict verdict(const ColumnSummary *summary, unsigned width, HeapOrder order, HeapTest test,
                             HeapValue value)
{
    const HeapPredicate pred = {
        .test = (uint8_t)test, .order = (uint8_t)order, .value = value, .in = &value, .n_in = 1};
    return column_summary_test(summary, width, &pred);
}

static ColumnVerdict like_verdict(Fixture *f, const ColumnSummary *summary, const char *pattern)
{
    HeapLike like;
    assert_int_equal(heap_like_compile(&f->cx, &f->arena, str_from(pattern), -1, &like), ST_OK);
    return column_summary_test(summary, HEAP_STRING, &(HeapPredicate){.test = HEAP_LIKE, .like = &like});
}

static void summaries_decide_what_they_can(void **state)
{
    Fixture *f = *state;
    ColumnSummary s;
    (void)encode(f, (ColumnValues){HEAP_W8, 2, (int64_t[]){-5, 70}, NULL}, &s);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_SIGNED, HEAP_LT, heap_i64(-5)), COLUMN_NONE_PASS);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_SIGNED, HEAP_LE, heap_i64(70)), COLUMN_ALL_PASS);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_SIGNED, HEAP_IN, heap_i64(71)), COLUMN_NONE_PASS);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_SIGNED, HEAP_IS_NULL, heap_null()), COLUMN_NONE_PASS);

    uint64_t words[2] = {0};
    KeyFilter keys = {.min = -6, .max = 71, .words = words, .n_words = 2, .is_exact = true};
    const HeapPredicate in_keys = {.test = HEAP_IN_KEYS, .keys = &keys};
    key_filter_add(&keys, -6);
    key_filter_add(&keys, 71);
    assert_int_equal(column_summary_test(&s, HEAP_W8, &in_keys), COLUMN_NONE_PASS);
    key_filter_add(&keys, 70);
    assert_int_equal(column_summary_test(&s, HEAP_W8, &in_keys), COLUMN_SOME_PASS);

    (void)encode(f, (ColumnValues){HEAP_W8, 2, (double[]){-0.0, NAN}, NULL}, &s);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_FLOAT, HEAP_GE, (HeapValue){.f64 = 0}), COLUMN_ALL_PASS);
    assert_int_equal(verdict(&s, HEAP_W8, HEAP_FLOAT, HEAP_GT, (HeapValue){.f64 = INFINITY}), COLUMN_SOME_PASS);

    const HeapView views[] = {heap_view("http://a.example/one", 20), heap_view("http://c", 8)};
    (void)encode(f, (ColumnValues){HEAP_STRING, 2, views, NULL}, &s);
    assert_int_equal(verdict(&s, HEAP_STRING, HEAP_BYTES, HEAP_NE, heap_string("", 0)), COLUMN_ALL_PASS);
    assert_int_equal(like_verdict(f, &s, "http:%"), COLUMN_ALL_PASS);
    assert_int_equal(like_verdict(f, &s, "https:%"), COLUMN_NONE_PASS);
    assert_int_equal(like_verdict(f, &s, "ftp_%x"), COLUMN_NONE_PASS);
}

static size_t bits_per_row(Fixture *f, unsigned width, const void *data, const uint64_t *nulls)
{
    ColumnSummary summary;
    return encode(f, (ColumnValues){(uint8_t)width, ROWS, data, nulls}, &summary) * 8 / ROWS;
}

static void typical_columns_are_small(void **state)
{
    Fixture *f = *state;
    int64_t seconds[ROWS];
    double rates[ROWS];
    uint64_t rare[ROWS] = {0};
    HeapView urls[ROWS];
    memset(f->nulls, 0xff, sizeof f->nulls);
    for (uint32_t i = 0; i < ROWS; i++) {
        const char *url = arena_printf(&f->arena, "https://www.example.org/articles/%u/comments.html", i);
        seconds[i] = INT64_C(700000000000000) + INT64_C(1000000) * i;
        rates[i] = 0.1 * (double)(mix64(i) % 8);
        urls[i] = heap_view(url, (uint32_t)strlen(url));
        f->data[i] = i % 2 == 0 ? heap_view("DELIVER IN PERSON", 17) : heap_view("NONE", 4);
        if (i % 100 == 0) {
            rare[i] = mix64(i);
            f->nulls[i / 64] ^= UINT64_C(1) << (i % 64);
        }
    }
    assert_int_equal(bits_per_row(f, HEAP_W8, seconds, NULL), 11);
    assert_int_equal(bits_per_row(f, HEAP_W8, rates, NULL), 3);
    assert_int_equal(bits_per_row(f, HEAP_W8, rare, f->nulls), 1);
    assert_int_equal(bits_per_row(f, HEAP_STRING, f->data, NULL), 1);
    assert_in_range(bits_per_row(f, HEAP_STRING, urls, NULL), 8, 8 * 16);
}

/* The skeleton of the only page of a row group with one row. `used` is the page's bitmap of slots. */
static Status read_skeleton(Fixture *f, HeapHead head, uint64_t used, uint32_t missing_bytes)
{
    const RowGroupHead group = {.pages = 1, .n_columns = 1, .first_row = {0, 1}};
    const uint32_t len = heap_deleted_at(head.n_columns, head.capacity) - PAGE_HEADER_BYTES + head.capacity;
    char *stored = arena_alloc0(&f->arena, len);
    ColumnReader *reader = NULL;
    Str bytes = {0};
    memcpy(stored, &head, sizeof head);
    store_u64(stored + heap_used_at(head.n_columns) - PAGE_HEADER_BYTES, used);
    const HeapView view = heap_view(stored, missing_bytes < len ? len - missing_bytes : 0);
    assert_int_equal(
        column_encode(&f->cx, &f->arena, &(ColumnValues){HEAP_STRING, 1, &view, NULL}, &bytes, &(ColumnSummary){0}),
        ST_OK);
    char *copy = memcpy(arena_alloc0(&f->arena, bytes.len + COLUMN_SLACK), bytes.p, bytes.len);
    assert_int_equal(column_open(&f->cx, &f->arena, (Str){copy, bytes.len}, HEAP_STRING, 1, &reader), ST_OK);
    return row_group_skeleton(&f->cx, &group, reader, 0, &f->arena, &(Skeleton){0});
}

static void a_skeleton_must_agree_with_its_row_group(void **state)
{
    static const struct {
        uint16_t n_columns, n_slots, n_used;
        uint64_t used;
        uint32_t missing_bytes;
    } cases[] = {{1, 2, 1, 2, UINT32_MAX}, {1, 2, 1, 2, 1}, {2, 2, 1, 2, 0}, {1, 9, 1, 2, 0},
                 {1, 2, 2, 3, 0},          {1, 2, 1, 3, 0}, {1, 2, 1, 4, 0}};
    Fixture *f = *state;
    assert_int_equal(read_skeleton(f, (HeapHead){.n_columns = 1, .capacity = 8, .n_slots = 2, .n_used = 1}, 2, 0),
                     ST_OK);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const HeapHead head = {
            .n_columns = cases[i].n_columns, .capacity = 8, .n_slots = cases[i].n_slots, .n_used = cases[i].n_used};
        assert_int_equal(read_skeleton(f, head, cases[i].used, cases[i].missing_bytes), ST_CORRUPTED);
        assert_string_equal(f->err.message, "a row group contradicts itself or its table");
        err_clear(&f->err);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(fixed_widths_stay_readable, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nulls_stay_readable, set_up, tear_down),
        cmocka_unit_test_setup_teardown(strings_stay_readable, set_up, tear_down),
        cmocka_unit_test_setup_teardown(summaries_keep_their_form, set_up, tear_down),
        cmocka_unit_test_setup_teardown(summaries_decide_what_they_can, set_up, tear_down),
        cmocka_unit_test_setup_teardown(typical_columns_are_small, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_skeleton_must_agree_with_its_row_group, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
