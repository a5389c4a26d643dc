/*
 * tests/fuzz/column_fuzz_read.c: encoded columns, sound and damaged.
 *
 * Input: [width 1][copies 1][NULLs 1][selection 1][patches 1], patches times [offset 2][byte 1], then data. The data, repeated, are
 * the values; a line is a string. Their encoding must give them back. Then it is patched and read again, and so are the data
 * themselves as an encoding: refused or answered, never read outside.
 *
 * Canary: built with -DFUZZ_CANARY it aborts as soon as a patched frame is accepted.
 */
#include <stdlib.h>

#include "access/encoded/column_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PREAMBLE_BYTES = 5, ROWS_MAX = 2 * HEAP_SLOTS_MAX };

static void check(bool condition)
{
    if (!condition) {
        abort();
    }
}

static ColumnValues make_values(Arena *arena, const uint8_t *preamble, Str data)
{
    const unsigned width = HEAP_W1 + preamble[0] % 6u;
    const size_t value_bytes = heap_width_bytes(width);
    uint8_t *values = arena_alloc0(arena, ROWS_MAX * value_bytes);
    uint64_t *nulls = arena_alloc0(arena, ROWS_MAX / 8);
    uint32_t n = 0;
    check(values != NULL && nulls != NULL);
    for (size_t copy = 0; copy <= preamble[1]; copy++) {
        for (size_t at = copy; at < data.len && n < ROWS_MAX; n++) {
            const size_t left = data.len - at < COLUMN_STRING_MAX ? data.len - at : COLUMN_STRING_MAX;
            const char *end = memchr(data.p + at, '\n', left);
            const HeapView line = heap_view(data.p + at, (uint32_t)(end != NULL ? (size_t)(end - data.p) - at : left));
            if (n * 37 % 255 < preamble[2]) {
                bitmap_add(nulls, n);
            } else if (width == HEAP_STRING) {
                memcpy(values + n * value_bytes, &line, sizeof line);
            } else {
                memcpy(values + n * value_bytes, data.p + at, left < value_bytes ? left : value_bytes);
            }
            at += width == HEAP_STRING ? line.len + 1 : value_bytes;
        }
    }
    return (ColumnValues){(uint8_t)width, n, values, nulls};
}

/* Also reads all bytes of strings, so that the sanitizer sees where they lie. */
static bool are_equal(const ColumnValues *values, uint32_t first, uint32_t n, const void *decoded)
{
    const size_t value_bytes = heap_width_bytes(values->width);
    bool equal = true;
    for (uint32_t i = 0; i < n; i++) {
        HeapValue expected = {.bytes = {0}};
        HeapValue found = {.bytes = {0}};
        memcpy(expected.bytes, (const uint8_t *)values->data + (first + i) * value_bytes, value_bytes);
        memcpy(found.bytes, (const uint8_t *)decoded + i * value_bytes, value_bytes);
        if (values->width == HEAP_STRING) {
            (void)utf8_valid(heap_view_ptr(&found.view), found.view.len, NULL);
        }
        equal &= heap_value_eq(values->width, &expected, &found);
    }
    return equal;
}

static bool filter_and_decode(Ctx *cx, ColumnReader *reader, uint32_t first, uint32_t n, uint8_t pattern,
                              HeapColumnOut *out)
{
    const bool is_string = reader->head.width == HEAP_STRING;
    const HeapLike like = {.kind = HEAP_LIKE_CONTAINS, .text = STR_LIT("ab")};
    const HeapValue value = is_string ? heap_string("ab", 2) : heap_i64(pattern);
    bool is_sound = true;
    for (unsigned test = HEAP_EQ; test <= (is_string ? HEAP_NOT_LIKE : HEAP_IN); test++) {
        const HeapPredicate pred = {.test = (uint8_t)test, .value = value, .in = &value, .n_in = 1, .like = &like};
        HeapSelection selection = {.n_words = bitmap_words(n)};
        ColumnTest *column_test = NULL;
        bitmap_fill(selection.bits, n);
        for (uint32_t w = 0; w < selection.n_words; w++) {
            selection.bits[w] &= pattern * UINT64_C(0x0101010101010101);
        }
        is_sound &= column_test_new(cx, reader, &pred, &column_test) == ST_OK &&
                    column_filter(cx, column_test, first, n, &selection) == ST_OK &&
                    column_decode(cx, reader, first, n, &selection, cx->arena, out) == ST_OK;
        err_clear(cx->err);
    }
    return is_sound;
}

static Status read_bytes(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes)
{
    const Str *bytes = arg;
    check(offset + (size_t)len <= bytes->len);
    memcpy(out_bytes, bytes->p + offset, len);
    return ST_OK;
}

static bool read_one_back(Ctx *cx, Str bytes, const ColumnValues *values, uint32_t row)
{
    const ColumnSource source = {read_bytes, &bytes, (uint32_t)bytes.len, NULL};
    HeapValue value;
    return column_read_value(cx, cx->arena, &source, values->width, values->n, row, &value) == ST_OK &&
           are_equal(values, row, 1, value.bytes);
}

/* Whether the bytes give the values. */
static bool read_back(Ctx *cx, Str bytes, const ColumnValues *values, uint8_t pattern, bool *out_is_open)
{
    char *copy = calloc(1, bytes.len + COLUMN_SLACK);
    HeapView decoded[HEAP_SLOTS_MAX];
    uint64_t nulls[HEAP_WORDS_MAX];
    HeapColumnOut out = {.data = decoded, .nulls = nulls};
    ColumnReader *reader = NULL;
    check(copy != NULL);
    memcpy(copy, bytes.p, bytes.len);
    *out_is_open = column_open(cx, cx->arena, (Str){copy, bytes.len}, values->width, values->n, &reader) == ST_OK;
    bool is_same = *out_is_open;
    for (uint32_t first = 0, n = 3; *out_is_open && first < values->n; first += n, n = HEAP_SLOTS_MAX) {
        n = n < values->n - first ? n : values->n - first;
        is_same &= filter_and_decode(cx, reader, first, n, pattern, &out);
        is_same &=
            column_decode(cx, reader, first, n, NULL, cx->arena, &out) == ST_OK && are_equal(values, first, n, decoded);
    }
    err_clear(cx->err);
    is_same &= read_one_back(cx, bytes, values, (values->n - 1) * pattern / UINT8_MAX);
    err_clear(cx->err);
    free(copy);
    return is_same;
}

static void try_values(Ctx *cx, const uint8_t *preamble, const ColumnValues *values, Str data)
{
    Str bytes = {0};
    ColumnSummary summary;
    bool is_open = false;
    check(column_encode(cx, cx->arena, values, &bytes, &summary) == ST_OK);
    check(read_back(cx, bytes, values, preamble[3], &is_open));
    char *damaged = arena_copy(cx->arena, bytes.p, bytes.len);
    check(damaged != NULL);
    for (size_t i = 0; i < preamble[4]; i++) {
        const uint8_t *patch = preamble + PREAMBLE_BYTES + 3 * i;
        damaged[load_u16(patch) % bytes.len] = (char)patch[2];
    }
    (void)read_back(cx, (Str){damaged, bytes.len}, values, preamble[3], &is_open);
#ifdef FUZZ_CANARY
    check(!is_open || preamble[4] == 0 || damaged[offsetof(ColumnHead, list_form)] != LIST_FRAME);
#endif
    (void)read_back(cx, data, values, preamble[3], &is_open);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < PREAMBLE_BYTES || size <= PREAMBLE_BYTES + (size_t)3 * data[4]) {
        return 0;
    }
    const size_t skipped = PREAMBLE_BYTES + (size_t)3 * data[4];
    const Str rest = {(const char *)data + skipped, size - skipped};
    Budget budget;
    Arena arena;
    Error err;
    Ctx cx;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    arena_init(&arena, &budget, 4096);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, &arena);
    const ColumnValues values = make_values(&arena, data, rest);
    try_values(&cx, data, &values, rest);
    arena_done(&arena);
    budget_done(&budget);
    return 0;
}
