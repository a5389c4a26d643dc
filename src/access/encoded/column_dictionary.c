/*
 * access/encoded/column_dictionary.c: the distinct values of a column, found with a hash table. Values that collide too often get
 * no dictionary, so the time is linear whatever they are.
 */
#include "access/encoded/column_int.h"

#include <stdlib.h>

#include "base/rng.h"

enum { PROBES_PER_ROW_MAX = 8 };

typedef struct Slot {
    uint32_t hash;
    uint32_t code_after; /* the code plus one; 0 if free */
} Slot;

typedef struct Builder {
    Slot *slots;
    uint32_t slot_mask;
    uint8_t *entries;
    uint32_t entries_max;
    uint64_t *codes;
} Builder;

static inline uint64_t fold(uint64_t a, uint64_t b)
{
    const unsigned __int128 product = (unsigned __int128)(a ^ SPLITMIX_STEP) * (b ^ UINT64_C(0xbf58476d1ce4e5b9));
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

static uint64_t hash_long_string(const HeapView *view)
{
    const char *p = view->ptr;
    uint64_t hash = fold(load_u64(p), view->len);
    for (uint32_t at = 8; at + 8 < view->len; at += 16) {
        hash = fold(load_u64(p + at) ^ hash, at + 16 <= view->len ? load_u64(p + at + 8) : 0);
    }
    return fold(hash, load_u64(p + view->len - 8));
}

static inline bool is_long_string(const uint8_t *value, unsigned width)
{
    return width == HEAP_STRING && load_u32(value) > HEAP_VIEW_INLINE;
}

static inline __attribute__((always_inline)) uint32_t hash_value(const uint8_t *value, unsigned width)
{
    if (is_long_string(value, width)) {
        return (uint32_t)hash_long_string((const HeapView *)(const void *)value);
    }
    if (width >= HEAP_W16) {
        return (uint32_t)mix64(fold(load_u64(value), load_u64(value + 8)));
    }
    return (uint32_t)mix64((uint64_t)column_signed(value, heap_width_bytes(width)));
}

static inline __attribute__((always_inline)) bool same_value(const uint8_t *a, const uint8_t *b, unsigned width)
{
    if (is_long_string(a, width)) {
        const HeapView *x = (const HeapView *)(const void *)a;
        const HeapView *y = (const HeapView *)(const void *)b;
        return x->len == y->len && memcmp(x->ptr, y->ptr, x->len) == 0;
    }
    return memcmp(a, b, heap_width_bytes(width)) == 0;
}

/*
 * Gives each row the code of its value, and collects the distinct values in a hash table. Returns their number, or 0 if
 * there are too many or the probes take too long.
 */
static inline __attribute__((always_inline)) uint32_t assign_codes(Builder b, const ColumnValues *values,
                                                                   unsigned width)
{
    const size_t value_bytes = heap_width_bytes(width);
    size_t probes_left = (size_t)PROBES_PER_ROW_MAX * values->n;
    uint32_t n = 0;
    for (uint32_t row = 0; row < values->n; row++) {
        if (column_is_null(values, row)) {
            b.codes[row] = 0;
            continue;
        }
        const uint8_t *value = (const uint8_t *)values->data + row * value_bytes;
        const uint32_t hash = hash_value(value, width);
        Slot *slot = &b.slots[hash & b.slot_mask];
        while (slot->code_after != 0 &&
               (slot->hash != hash || !same_value(value, b.entries + (slot->code_after - 1) * value_bytes, width))) {
            if (--probes_left == 0) {
                return 0;
            }
            slot = &b.slots[(size_t)(slot - b.slots + 1) & b.slot_mask];
        }
        if (slot->code_after == 0) {
            if (n == b.entries_max) {
                return 0;
            }
            memcpy(b.entries + n * value_bytes, value, value_bytes);
            *slot = (Slot){hash, ++n};
        }
        b.codes[row] = slot->code_after - 1;
    }
    return n;
}

typedef struct Ranked {
    int64_t value;
    uint32_t code;
} Ranked;

static int compare_ranked(const void *a, const void *b)
{
    const int64_t x = ((const Ranked *)a)->value;
    const int64_t y = ((const Ranked *)b)->value;
    return (x > y) - (x < y);
}

/* As signed numbers, so that a comparison mostly passes a range of codes. Readers do not rely on it. */
static Status sort_entries(Ctx *cx, Arena *arena, Builder b, const ColumnValues *values, uint32_t n_entries)
{
    const unsigned value_bytes = heap_width_bytes(values->width);
    Ranked *ranked = arena_alloc(arena, n_entries * sizeof *ranked);
    uint32_t *new_codes = arena_alloc(arena, n_entries * sizeof *new_codes);
    if (ranked == NULL || new_codes == NULL) {
        return ctx_nomem(cx, n_entries * sizeof *ranked);
    }
    for (uint32_t code = 0; code < n_entries; code++) {
        ranked[code] = (Ranked){column_signed(b.entries + (size_t)code * value_bytes, value_bytes), code};
    }
    qsort(ranked, n_entries, sizeof *ranked, compare_ranked);
    for (uint32_t code = 0; code < n_entries; code++) {
        memcpy(b.entries + (size_t)code * value_bytes, &ranked[code].value, value_bytes);
        new_codes[ranked[code].code] = code;
    }
    for (uint32_t row = 0; row < values->n; row++) {
        b.codes[row] = new_codes[b.codes[row]];
    }
    return ST_OK;
}

Status column_dictionary_build(Ctx *cx, Arena *arena, const ColumnValues *values, uint32_t entries_max,
                               ColumnDictionary *out)
{
    ASSERT(entries_max > 0 && entries_max <= COLUMN_ROWS_MAX);
    const uint32_t n_slots = 2u << packed_bits_for(entries_max);
    const Builder b = {
        .slots = ARENA_ARRAY(arena, Slot, n_slots),
        .slot_mask = n_slots - 1,
        .entries = arena_alloc(arena, (size_t)entries_max * heap_width_bytes(values->width)),
        .entries_max = entries_max,
        .codes = arena_alloc(arena, values->n * sizeof(uint64_t)),
    };
    if (b.slots == NULL || b.entries == NULL || b.codes == NULL) {
        return ctx_nomem(cx, values->n * sizeof(uint64_t));
    }
    *out = (ColumnDictionary){.entries = {.width = values->width, .data = b.entries}, .codes = b.codes};
    switch (values->width) {
    case HEAP_W1: out->entries.n = assign_codes(b, values, HEAP_W1); break;
    case HEAP_W2: out->entries.n = assign_codes(b, values, HEAP_W2); break;
    case HEAP_W4: out->entries.n = assign_codes(b, values, HEAP_W4); break;
    case HEAP_W8: out->entries.n = assign_codes(b, values, HEAP_W8); break;
    case HEAP_W16: out->entries.n = assign_codes(b, values, HEAP_W16); break;
    default: out->entries.n = assign_codes(b, values, HEAP_STRING); break;
    }
    return values->width <= HEAP_W8 && out->entries.n > 1 ? sort_entries(cx, arena, b, values, out->entries.n) : ST_OK;
}
