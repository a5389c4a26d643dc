/*
 * access/heap/heap_width.c: see heap_width.h.
 */
#include "access/heap/heap_width.h"

#include "access/numeric_view.h"
#include "access/value_filter.h"
#include "base/minmax.h"

static inline int64_t load_number(unsigned width, const uint8_t *p)
{
    switch (width) {
    case HEAP_W2: return (int16_t)load_u16(p);
    case HEAP_W4: return (int32_t)load_u32(p);
    case HEAP_W8: return (int64_t)load_u64(p);
    default: return (int64_t)load_u64(p + 8) == INT64_MIN ? INT64_MIN : (int64_t)load_u64(p);
    }
}

static inline void store_number(unsigned width, uint8_t *p, int64_t number)
{
    switch (width) {
    case HEAP_W2: store_u16(p, (uint16_t)number); break;
    case HEAP_W4: store_u32(p, (uint32_t)number); break;
    case HEAP_W8: store_u64(p, (uint64_t)number); break;
    default:
        store_u64(p, number == INT64_MIN ? 0 : (uint64_t)number);
        store_u64(p + 8, number == INT64_MIN ? (uint64_t)number : number < 0 ? UINT64_MAX : 0);
    }
}

static inline __attribute__((always_inline)) void resize(unsigned from, const uint8_t *values, unsigned n, unsigned to,
                                                         uint8_t *out)
{
    for (size_t i = 0; i < n; i++) {
        store_number(to, out + i * heap_width_bytes(to), load_number(from, values + i * heap_width_bytes(from)));
    }
}

/* The least number of the width. */
static __int128 nan_of(unsigned width)
{
    return width == HEAP_W8 ? INT64_MIN : (__int128)((unsigned __int128)1 << 127);
}

static bool fixed_to_string(unsigned from, const uint8_t *value, const HeapColumn *to, uint8_t *out)
{
    FixedNumber number = {.coefficient = (int64_t)load_u64(value), .scale = (uint8_t)(to->fixed_scale - 1)};
    HeapView view = {0};
    if (from == HEAP_W16) {
        memcpy(&number.coefficient, value, sizeof number.coefficient);
    }
    number.is_nan = number.coefficient == nan_of(from);
    const bool fits = numeric_view_make(&number, &view);
    memcpy(out, &view, sizeof view);
    return fits;
}

static bool string_to_fixed(const uint8_t *value, unsigned to, uint8_t *out)
{
    FixedNumber number = {0};
    HeapView view;
    memcpy(&view, value, sizeof view);
    const bool is_number = numeric_view_read(&view, &number);
    const __int128 stored = number.is_nan ? nan_of(to) : number.coefficient;
    memcpy(out, &stored, heap_width_bytes(to));
    return is_number && (to == HEAP_W16 || stored == (int64_t)stored);
}

static bool convert_numeric(unsigned from, const uint8_t *value, const HeapColumn *to, uint8_t *out)
{
    return from == HEAP_STRING ? string_to_fixed(value, to->width, out) : fixed_to_string(from, value, to, out);
}

void heap_resize(unsigned from, const void *values, unsigned n, const HeapColumn *to, void *out_values)
{
    ASSERT(from != to->width && heap_column_reads(to, from));
    if (from == HEAP_W4 && to->width == HEAP_W8) { /* the common pair gets a loop without branches */
        resize(HEAP_W4, values, n, HEAP_W8, out_values);
    } else if (from != HEAP_STRING && to->width != HEAP_STRING) {
        resize(from, values, n, to->width, out_values);
    } else {
        for (size_t i = 0; i < n; i++) {
            (void)convert_numeric(from, (const uint8_t *)values + i * heap_width_bytes(from), to,
                                  (uint8_t *)out_values + i * heap_width_bytes(to->width));
        }
    }
}

static bool resize_integer(unsigned from, unsigned to, HeapValue *io_value)
{
    uint8_t resized[sizeof io_value->bytes] = {0}, back[sizeof io_value->bytes] = {0};
    store_number(to, resized, load_number(from, io_value->bytes));
    store_number(from, back, load_number(to, resized));
    const bool fits = memcmp(back, io_value->bytes, heap_width_bytes(from)) == 0;
    memcpy(io_value->bytes, resized, sizeof resized);
    return fits;
}

bool heap_resize_value(unsigned from, const HeapColumn *to, HeapValue *io_value)
{
    if (from == to->width || io_value->state == HEAP_NULL) {
        return true;
    }
    if (!heap_column_reads(to, from) || io_value->state != HEAP_PRESENT) {
        return false;
    }
    if (from != HEAP_STRING && to->width != HEAP_STRING) {
        return resize_integer(from, to->width, io_value);
    }
    const HeapValue given = *io_value;
    memset(io_value->bytes, 0, sizeof io_value->bytes);
    return convert_numeric(from, given.bytes, to, io_value->bytes);
}

bool heap_fits_narrower(unsigned width, const HeapValue *v, unsigned stored)
{
    HeapValue cut = *v;
    return stored < width && width != HEAP_STRING && heap_widths_convert(stored, width) &&
           heap_resize_value(stored, &(HeapColumn){.width = (uint8_t)width}, &cut) && heap_value_eq(width, &cut, v);
}

bool heap_predicate_fits(const HeapPredicate *pred, unsigned width, unsigned stored)
{
    if (LIKELY(width == stored) || pred->test == HEAP_IS_NULL || pred->test == HEAP_IS_NOT_NULL) {
        return true;
    }
    bool fits = pred->test <= HEAP_IN && (pred->order == HEAP_SIGNED || pred->order == HEAP_UNSIGNED);
    for (uint32_t i = 0; fits && i < (pred->test == HEAP_IN ? pred->n_in : 1); i++) {
        fits = heap_fits_narrower(width, pred->test == HEAP_IN ? &pred->in[i] : &pred->value, stored);
    }
    return fits;
}

void heap_filter_resized(const HeapPredicate *pred, const HeapColumn *column, unsigned stored, const void *values,
                         const uint64_t *nulls, unsigned n, uint64_t *io_words)
{
    enum { STEP_ROWS = 256 };
    alignas(16) uint8_t resized[STEP_ROWS * sizeof pred->value.bytes];
    for (unsigned first = 0; first < n; first += STEP_ROWS) {
        const unsigned rows = MIN(n - first, STEP_ROWS);
        heap_resize(stored, (const uint8_t *)values + (size_t)first * heap_width_bytes(stored), rows, column, resized);
        heap_filter_values(pred, column->width, resized, nulls != NULL ? nulls + first / 64 : NULL, rows,
                           io_words + first / 64);
    }
}
