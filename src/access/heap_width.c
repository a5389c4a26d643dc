/*
 * access/heap_width.c: see heap_width.h.
 */
#include "access/heap_width.h"

#include "access/value_filter.h"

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

void heap_resize(unsigned from, const void *values, unsigned n, unsigned to, void *out_values)
{
    ASSERT(from != to && heap_widths_convert(from, to));
    if (from == HEAP_W4 && to == HEAP_W8) { /* the common pair gets a loop without branches */
        resize(HEAP_W4, values, n, HEAP_W8, out_values);
    } else {
        resize(from, values, n, to, out_values);
    }
}

bool heap_resize_value(unsigned from, unsigned to, HeapValue *io_value)
{
    uint8_t resized[sizeof io_value->bytes] = {0}, back[sizeof io_value->bytes] = {0};
    if (from == to || io_value->state == HEAP_NULL) {
        return true;
    }
    if (!heap_widths_convert(from, to)) {
        return false;
    }
    store_number(to, resized, load_number(from, io_value->bytes));
    store_number(from, back, load_number(to, resized));
    const bool fits = memcmp(back, io_value->bytes, heap_width_bytes(from)) == 0;
    memcpy(io_value->bytes, resized, sizeof resized);
    return fits;
}

bool heap_fits_narrower(unsigned width, const HeapValue *v, unsigned stored)
{
    HeapValue cut = *v;
    return stored < width && heap_widths_convert(stored, width) && heap_resize_value(stored, width, &cut) &&
           heap_value_eq(width, &cut, v);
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

void heap_filter_resized(const HeapPredicate *pred, unsigned width, unsigned stored, const void *values,
                         const uint64_t *nulls, unsigned n, uint64_t *io_words)
{
    enum { STEP_ROWS = 256 };
    _Alignas(16) uint8_t resized[STEP_ROWS * sizeof pred->value.bytes];
    for (unsigned first = 0; first < n; first += STEP_ROWS) {
        const unsigned rows = n - first < STEP_ROWS ? n - first : STEP_ROWS;
        heap_resize(stored, (const uint8_t *)values + (size_t)first * heap_width_bytes(stored), rows, width, resized);
        heap_filter_values(pred, width, resized, nulls != NULL ? nulls + first / 64 : NULL, rows,
                           io_words + first / 64);
    }
}
