/*
 * access/encoded/column_filter.c: predicates on an encoded column.
 *
 * Key idea: a predicate becomes a range or a set of codes wherever it can. A comparison of integers is a range of a frame's codes;
 * any predicate is a set of a dictionary's codes, found by testing each entry once. What is left is tested on decoded values.
 */
#include "access/encoded/column_int.h"

#include "access/heap/heap_range.h"
#include "access/key_filter.h"
#include "base/minmax.h"
#include "base/try.h"

enum {
    FRAME_SET_BITS_MAX = 16, /* of a frame whose codes get a set for IN */
    SPARSE_SHARE = 4,        /* with fewer than one in so many wanted, strings are read one by one */
    SPARSE_FRAME_SHARE = 12, /* the same for the values of a frame */
};

typedef enum Method {
    KEEP_NONE,
    KEEP_ALL,
    BY_RANGE,   /* of codes */
    BY_SET,     /* of codes */
    BY_VALUES,  /* of a list without a dictionary */
    BY_ENTRIES, /* of the rows at hand, until testing the whole dictionary pays */
} Method;

struct ColumnTest {
    ColumnReader *reader;
    const HeapPredicate *pred;
    bool nulls_pass;
    Method method;
    Packed codes;
    CodeRange range;
    uint64_t *set;
    uint32_t rows_tested; /* BY_ENTRIES */
};

static bool is_comparison(const HeapPredicate *pred)
{
    return pred->test <= HEAP_GE;
}

static void intersect(uint64_t *io_words, const uint64_t *other, uint32_t n_bits)
{
    for (uint32_t w = 0; w < bitmap_words(n_bits); w++) {
        io_words[w] &= other[w];
    }
}

/* ---- values of a list ---- */

static void keep_compared(const HeapPredicate *pred, HeapTest test, const HeapValue *constant, unsigned width,
                          const uint8_t *data, uint32_t n, uint64_t *io_words)
{
    HeapRange range;
    heap_range(width, (HeapOrder)pred->order, test, constant, &range);
    heap_range_apply(width, pred->order == HEAP_FLOAT, data, n, &range, io_words);
}

static void keep_listed(const HeapPredicate *pred, unsigned width, const uint8_t *data, uint32_t n, uint64_t *io_words)
{
    uint64_t others[HEAP_WORDS_MAX];
    memcpy(others, io_words, sizeof *others * bitmap_words(n));
    for (uint32_t i = 0; i < pred->n_in; i++) {
        keep_compared(pred, HEAP_NE, &pred->in[i], width, data, n, others);
    }
    bitmap_invert(others, n);
    intersect(io_words, others, n);
}

static void keep_each(const HeapPredicate *pred, unsigned width, const uint8_t *data, uint32_t n, uint64_t *io_words)
{
    const size_t value_bytes = heap_width_bytes(width);
    HeapValue value = {.bytes = {0}, .state = HEAP_PRESENT};
    for (uint32_t at = 0; at < n; at += 64) {
        for (uint64_t bits = io_words[at / 64]; bits != 0; bits &= bits - 1) {
            const unsigned i = (unsigned)__builtin_ctzll(bits);
            memcpy(value.bytes, data + (at + i) * value_bytes, value_bytes);
            io_words[at / 64] ^= (uint64_t)!heap_value_may_pass(pred, width, &value) << i;
        }
    }
}

static void filter_array(const HeapPredicate *pred, unsigned width, const uint8_t *data, uint32_t n, uint64_t *io_words)
{
    if (width <= HEAP_W8 && is_comparison(pred)) {
        keep_compared(pred, (HeapTest)pred->test, &pred->value, width, data, n, io_words);
    } else if (width <= HEAP_W8 && pred->test == HEAP_IN) {
        keep_listed(pred, width, data, n, io_words);
    } else if (pred->test == HEAP_IN_KEYS) {
        key_filter_apply(pred->keys, heap_width_bytes(width), data, n, io_words);
    } else {
        keep_each(pred, width, data, n, io_words);
    }
}

/* The kernel for a join's keys is fastest on 4 bytes, which hold most frames of 8. */
static unsigned width_to_test(const ColumnTest *test)
{
    const ColumnReader *r = test->reader;
    const uint64_t from_least = r->scale.base - (uint64_t)INT32_MIN;
    const bool fits = r->packed.bits <= 32 && r->scale.step <= UINT32_MAX && from_least <= UINT32_MAX &&
                      packed_code_max(r->packed.bits) * r->scale.step <= UINT32_MAX - from_least;
    return test->pred->test == HEAP_IN_KEYS && r->head.width == HEAP_W8 && fits ? HEAP_W4 : r->head.width;
}

static void filter_frame(const ColumnTest *test, ColumnRows rows, uint64_t *io_words)
{
    enum { PART = HEAP_SLOTS_MAX / 2 };
    const ColumnReader *r = test->reader;
    const unsigned width = width_to_test(test);
    alignas(32) uint8_t values[PART * 16];
    for (uint32_t at = 0; at < rows.n; at += PART) {
        uint64_t *words = io_words + at / 64;
        const ColumnRows part = column_rows(rows.first + at, MIN(rows.n - at, PART), words);
        if (part.n_selected * SPARSE_FRAME_SHARE >= part.n) {
            column_frame_decode(r, column_rows(part.first, part.n, NULL), heap_width_bytes(width), values);
            filter_array(test->pred, width, values, part.n, words);
            continue;
        }
        uint64_t passed[HEAP_WORDS_MAX];
        bitmap_fill(passed, part.n_selected);
        column_frame_decode(r, part, heap_width_bytes(width), values);
        filter_array(test->pred, width, values, part.n_selected, passed);
        bitmap_deposit(passed, words, part.n, words);
    }
}

/* `indexes` names a string of the list for each selected row. */
static Status filter_chosen(Ctx *cx, const ColumnTest *test, ColumnRows rows, const uint32_t *indexes,
                            uint64_t *io_words)
{
    uint64_t passed[HEAP_WORDS_MAX];
    TRY(column_strings_test(cx, test->reader, (StringChoice){0, rows.n_selected, indexes}, test->pred, passed));
    bitmap_deposit(passed, io_words, rows.n, io_words);
    return ST_OK;
}

static Status filter_strings(Ctx *cx, const ColumnTest *test, ColumnRows rows, uint64_t *io_words)
{
    if (rows.n_selected * SPARSE_SHARE < rows.n) {
        uint32_t indexes[HEAP_SLOTS_MAX / SPARSE_SHARE + PACKED_SPARE];
        bitmap_places(io_words, rows.n, rows.first, indexes);
        return filter_chosen(cx, test, rows, indexes, io_words);
    }
    uint64_t passed[HEAP_WORDS_MAX];
    TRY(column_strings_test(cx, test->reader, (StringChoice){rows.first, rows.n, NULL}, test->pred, passed));
    intersect(io_words, passed, rows.n);
    return ST_OK;
}

static Status filter_list(Ctx *cx, const ColumnTest *test, uint32_t first, uint32_t n, uint64_t *io_words)
{
    const ColumnReader *r = test->reader;
    switch (r->head.list_form) {
    case LIST_PLAIN:
        filter_array(test->pred, r->head.width, r->bytes + (size_t)first * r->value_bytes, n, io_words);
        return ST_OK;
    case LIST_FRAME: filter_frame(test, column_rows(first, n, io_words), io_words); return ST_OK;
    default: return filter_strings(cx, test, column_rows(first, n, io_words), io_words);
    }
}

/* ---- predicates as codes ---- */

static Status new_set(Ctx *cx, ColumnTest *test)
{
    const size_t n_codes = (size_t)1 << test->codes.bits;
    const size_t bytes = MAX(PACKED_SET_BITS_MIN, n_codes) / 8;
    test->set = arena_alloc0(test->reader->arena, bytes);
    return test->set != NULL ? ST_OK : ctx_nomem(cx, bytes);
}

/* Whether those `n_members` of the first `n_codes` whose bits differ from `flip` follow one another. There is at least one. */
static bool find_run(const uint64_t *set, uint32_t n_codes, uint32_t n_members, uint64_t flip, CodeRange *out)
{
    uint32_t w = 0;
    while (set[w] == flip) {
        w++;
    }
    const uint32_t low = w * 64 + (uint32_t)__builtin_ctzll(set[w] ^ flip);
    const uint32_t end = low + n_members;
    ASSERT(end <= n_codes);
    uint32_t n_before_end = bitmap_count(set, end / 64 * 64);
    n_before_end += end % 64 == 0 ? 0 : (uint32_t)__builtin_popcountll(set[end / 64] & packed_code_max(end % 64));
    *out = (CodeRange){low, n_members - 1, flip};
    return n_before_end == (flip == 0 ? n_members : low);
}

/* The set has none but the first `n_codes`. A range, or all but a range, is tested faster as such. */
static void use_set(ColumnTest *test, uint32_t n_codes)
{
    const uint32_t n_members = bitmap_count(test->set, n_codes);
    test->method = n_members == 0 ? KEEP_NONE : n_members == n_codes ? KEEP_ALL : BY_SET;
    if (test->method == BY_SET && (find_run(test->set, n_codes, n_members, 0, &test->range) ||
                                   find_run(test->set, n_codes, n_codes - n_members, UINT64_MAX, &test->range))) {
        test->method = BY_RANGE;
    }
}

static Status translate_dictionary(Ctx *cx, ColumnTest *test)
{
    const uint32_t n = test->reader->head.n_values;
    TRY(new_set(cx, test));
    bitmap_fill(test->set, n);
    for (uint32_t first = 0; first < n; first += HEAP_SLOTS_MAX) {
        const uint32_t part = MIN(n - first, HEAP_SLOTS_MAX);
        TRY(filter_list(cx, test, first, part, test->set + first / 64));
    }
    use_set(test, n);
    return ST_OK;
}

static uint64_t width_mask(const ColumnReader *r)
{
    return r->value_bytes >= 8 ? UINT64_MAX : packed_code_max(8 * r->value_bytes);
}

/*
 * The values in a HeapRange are an arc of the circle of all values of the width, and so are their distances from the base. If that
 * arc passes through zero, its complement does not.
 */
static void translate_range(ColumnTest *test, const HeapRange *range)
{
    const CodeScale scale = test->reader->scale;
    const uint64_t mask = width_mask(test->reader);
    const uint64_t code_max = packed_code_max(test->codes.bits);
    uint64_t low = range->span == mask ? 0 : (range->lo - scale.base) & mask;
    uint64_t high = (low + range->span) & mask;
    uint64_t flip = range->flip;
    if (high < low) {
        const uint64_t after = high + 1;
        high = low - 1;
        low = after;
        flip = ~flip;
    }
    low = low / scale.step + (low % scale.step != 0);
    high = MIN(high / scale.step, code_max);
    if (low > high || high - low == code_max) {
        test->method = (low > high) == (flip == 0) ? KEEP_NONE : KEEP_ALL;
        return;
    }
    test->method = BY_RANGE;
    test->range = (CodeRange){low, high - low, flip};
}

static Status translate_in(Ctx *cx, ColumnTest *test)
{
    const CodeScale scale = test->reader->scale;
    const uint64_t code_max = packed_code_max(test->codes.bits);
    TRY(new_set(cx, test));
    for (uint32_t i = 0; i < test->pred->n_in; i++) {
        const uint64_t distance = (test->pred->in[i].u64 - scale.base) & width_mask(test->reader);
        if (distance % scale.step == 0 && distance / scale.step <= code_max) {
            bitmap_add(test->set, distance / scale.step);
        }
    }
    use_set(test, (uint32_t)code_max + 1);
    return ST_OK;
}

static Status translate_frame(Ctx *cx, ColumnTest *test)
{
    const HeapPredicate *pred = test->pred;
    const unsigned width = test->reader->head.width;
    test->codes = test->reader->packed;
    if (width == HEAP_W16) {
        /* The values fit 8 bytes; a constant that does so too compares alike in either width. */
        const bool fits = load_u64(pred->value.bytes + 8) + (pred->value.u64 >> 63) == 0;
        if (!is_comparison(pred) || pred->order == HEAP_BYTES || !fits) {
            return ST_OK;
        }
    }
    if (pred->order != HEAP_FLOAT && is_comparison(pred)) {
        HeapRange range;
        heap_range(MIN(width, HEAP_W8), (HeapOrder)pred->order, (HeapTest)pred->test, &pred->value, &range);
        translate_range(test, &range);
    } else if (pred->order != HEAP_FLOAT && pred->test == HEAP_IN && test->codes.bits <= FRAME_SET_BITS_MAX) {
        return translate_in(cx, test);
    }
    return ST_OK;
}

Status column_test_new(Ctx *cx, ColumnReader *reader, const HeapPredicate *pred, ColumnTest **out_test)
{
    ColumnTest *test = arena_alloc(reader->arena, sizeof *test);
    if (test == NULL) {
        return ctx_nomem(cx, sizeof *test);
    }
    const ColumnHead *head = &reader->head;
    const HeapValue null = heap_null();
    *test = (ColumnTest){.reader = reader, .pred = pred, .method = BY_VALUES, .codes = reader->codes};
    test->nulls_pass = heap_value_may_pass(pred, head->width, &null);
    if (pred->test == HEAP_IS_NULL || head->null_form == NULLS_ALL) {
        test->method = KEEP_NONE;
    } else if (pred->test == HEAP_IS_NOT_NULL) {
        test->method = KEEP_ALL;
    } else if (head->has_dictionary) {
        test->method = BY_ENTRIES;
    } else if (head->list_form == LIST_FRAME) {
        TRY(translate_frame(cx, test));
    }
    *out_test = test;
    return ST_OK;
}

/* ---- rows ---- */

static Status filter_by_entries(Ctx *cx, ColumnTest *test, ColumnRows rows, uint64_t *io_words)
{
    uint32_t codes[COLUMN_CODES_ROOM];
    test->reader->kernels->unpack_selected(test->codes, rows.first, rows.n, io_words, codes);
    return filter_chosen(cx, test, rows, codes, io_words);
}

static Status filter_stored(Ctx *cx, ColumnTest *test, uint32_t first, uint32_t n, uint64_t *io_words)
{
    const ColumnReader *r = test->reader;
    if (test->method == BY_ENTRIES) {
        const ColumnRows rows = column_rows(first, n, io_words);
        test->rows_tested += rows.n_selected;
        if (r->head.width == HEAP_STRING && test->rows_tested * SPARSE_SHARE < r->head.n_values) {
            return filter_by_entries(cx, test, rows, io_words);
        }
        TRY(translate_dictionary(cx, test));
    }
    switch (test->method) {
    case KEEP_NONE: memset(io_words, 0, sizeof *io_words * bitmap_words(n)); break;
    case BY_RANGE: r->kernels->keep_range(test->codes, first, n, &test->range, io_words); break;
    case BY_SET: r->kernels->keep_set(test->codes, first, n, test->set, io_words); break;
    case BY_VALUES: return filter_list(cx, test, first, n, io_words);
    default: break;
    }
    return ST_OK;
}

/* *io_words has no NULL rows. */
static Status filter_omitted(Ctx *cx, ColumnTest *test, uint32_t first, uint32_t n, const uint64_t *present,
                             uint64_t *io_words)
{
    uint64_t stored[HEAP_WORDS_MAX];
    uint32_t stored_first = 0;
    uint32_t n_stored = 0;
    TRY(column_stored_range(cx, test->reader, first, n, present, &stored_first, &n_stored));
    bitmap_extract(io_words, present, n, stored);
    TRY(filter_stored(cx, test, stored_first, n_stored, stored));
    bitmap_deposit(stored, present, n, io_words);
    return ST_OK;
}

Status column_filter(Ctx *cx, ColumnTest *test, uint32_t first, uint32_t n, HeapSelection *io_selection)
{
    const ColumnReader *r = test->reader;
    uint64_t *words = io_selection->bits;
    ASSERT(n <= HEAP_SLOTS_MAX && first <= r->n_rows && n <= r->n_rows - first);
    if (r->head.null_form == NULLS_NONE) {
        return filter_stored(cx, test, first, n, words);
    }
    if (r->head.null_form == NULLS_ALL) {
        return test->nulls_pass ? ST_OK : filter_stored(cx, test, first, n, words);
    }
    uint64_t present[HEAP_WORDS_MAX];
    uint64_t passing_nulls[HEAP_WORDS_MAX];
    bitmap_slice(r->nulls, first, n, present);
    bitmap_invert(present, n);
    for (uint32_t w = 0; w < bitmap_words(n); w++) {
        passing_nulls[w] = test->nulls_pass ? words[w] & ~present[w] : 0;
        words[w] &= present[w];
    }
    const bool reads_values = test->method != KEEP_NONE && test->method != KEEP_ALL;
    TRY(r->head.null_form == NULLS_OMITTED && reads_values ? filter_omitted(cx, test, first, n, present, words)
                                                           : filter_stored(cx, test, first, n, words));
    for (uint32_t w = 0; w < bitmap_words(n); w++) {
        words[w] |= passing_nulls[w];
    }
    return ST_OK;
}
