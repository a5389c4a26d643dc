/*
 * access/encoded/column_encode.c: choosing a column's encoding, and writing it. The choice is no part of the format. A form that
 * is slower to scan is taken only where it is clearly smaller.
 */
#include "access/encoded/column_int.h"

#include "base/minmax.h"
#include "base/try.h"

enum {
    OMITTED_PERCENT_MIN = 75,    /* of the rows are NULL */
    FRAME_PERCENT_MAX = 80,      /* of the plain size */
    DICTIONARY_PERCENT_MAX = 66, /* of the size without it, for fixed widths */
    STRING_DICTIONARY_PERCENT_MAX = 90,
    SYMBOLS_PERCENT_MAX = 60, /* of the strings' bytes, with the table */
};

/* The parts of an encoding, before they are written. */
typedef struct Plan {
    ColumnHead head;
    const uint64_t *nulls;
    const uint64_t *codes;  /* of a dictionary */
    const uint64_t *packed; /* a frame's codes, or the offsets of strings */
    CodeScale scale;
    StringsHead strings;
    const SymbolTable *symbols;
    Str bytes; /* plain values, or strings */
} Plan;

static size_t dictionary_codes_bytes(uint32_t n_rows, uint32_t n_entries)
{
    return packed_bytes(n_rows, packed_bits_for(n_entries - 1));
}

static void use_dictionary(const ColumnDictionary *dictionary, Plan *plan)
{
    plan->head.has_dictionary = 1;
    plan->head.n_values = dictionary->entries.n;
    plan->codes = dictionary->codes;
}

/* ---- fixed widths ---- */

static inline __attribute__((always_inline)) void widen_from(const uint8_t *data, uint32_t n, unsigned value_bytes,
                                                             uint64_t *out)
{
    for (size_t i = 0; i < n; i++) {
        out[i] = (uint64_t)column_signed(data + i * value_bytes, value_bytes);
    }
}

/* The values extended by their signs, and in place of a NULL another row's. False if one does not fit 8 bytes. */
static bool widen(const ColumnValues *values, uint64_t *out)
{
    const uint8_t *data = values->data;
    uint64_t excess = 0;
    switch (values->width) {
    case HEAP_W1: widen_from(data, values->n, 1, out); break;
    case HEAP_W2: widen_from(data, values->n, 2, out); break;
    case HEAP_W4: widen_from(data, values->n, 4, out); break;
    case HEAP_W8: widen_from(data, values->n, 8, out); break;
    default:
        for (size_t i = 0; i < values->n; i++) {
            out[i] = load_u64(data + 16 * i);
            excess |= load_u64(data + 16 * i + 8) + (out[i] >> 63);
        }
    }
    uint32_t present = 0;
    while (column_is_null(values, present)) {
        present++;
    }
    for (uint32_t i = 0; values->nulls != NULL && i < values->n; i++) {
        out[i] = out[bitmap_has(values->nulls, i) ? present : i];
    }
    return excess == 0;
}

static uint64_t greatest_common_divisor(uint64_t a, uint64_t b)
{
    while (b != 0) {
        const uint64_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* The frame from the least signed value on. Returns the bits of its codes. */
static unsigned measure_frame(const uint64_t *wide, uint32_t n, CodeScale *out)
{
    int64_t min = INT64_MAX;
    int64_t max = INT64_MIN;
    for (uint32_t i = 0; i < n; i++) {
        min = MIN((int64_t)wide[i], min);
        max = MAX((int64_t)wide[i], max);
    }
    const uint64_t span = (uint64_t)max - (uint64_t)min;
    uint64_t step = span == 0 ? 1 : span;
    for (uint32_t i = 0; i < n && step > 1; i++) {
        step = greatest_common_divisor(step, (wide[i] - (uint64_t)min) % step);
    }
    *out = (CodeScale){(uint64_t)min, step};
    return packed_bits_for(span / step);
}

static void use_frame(uint64_t *wide, unsigned bits, Plan *plan)
{
    const CodeScale scale = plan->scale;
    for (uint32_t i = 0; i < plan->head.n_values; i++) {
        wide[i] = scale.step == 1 ? wide[i] - scale.base : (wide[i] - scale.base) / scale.step;
    }
    plan->head.list_form = LIST_FRAME;
    plan->head.list_bits = (uint8_t)bits;
    plan->packed = wide;
}

/* The most entries with which a dictionary takes at most `bytes_max`; one entry is always allowed. */
static uint32_t entries_within(uint32_t n_rows, unsigned value_bytes, size_t bytes_max)
{
    size_t best = 1;
    for (unsigned bits = 1; bits <= packed_bits_for(n_rows) && packed_bytes(n_rows, bits) < bytes_max; bits++) {
        const size_t room = (bytes_max - packed_bytes(n_rows, bits)) / value_bytes;
        const size_t entries = MIN(room, (size_t)1 << bits);
        best = MAX(entries, best);
    }
    return best < n_rows ? (uint32_t)best : n_rows;
}

/* *io_values become the dictionary's entries, if there is one. */
static Status plan_fixed(Ctx *cx, Arena *arena, ColumnValues *io_values, Plan *plan)
{
    const uint32_t n = io_values->n;
    const unsigned value_bytes = heap_width_bytes(io_values->width);
    uint64_t *wide = arena_alloc(arena, n * sizeof *wide);
    if (wide == NULL) {
        return ctx_nomem(cx, n * sizeof *wide);
    }
    const unsigned bits = widen(io_values, wide) ? measure_frame(wide, n, &plan->scale) : 64;
    const bool frame_pays = bits <= PACKED_BITS_MAX && bits * 100 <= value_bytes * 8 * FRAME_PERCENT_MAX;
    const size_t bytes = frame_pays ? packed_bytes(n, bits) : (size_t)n * value_bytes;
    const uint32_t entries_max = entries_within(n, value_bytes, bytes * DICTIONARY_PERCENT_MAX / 100);
    ColumnDictionary dictionary;
    TRY(column_dictionary_build(cx, arena, io_values, entries_max, &dictionary));
    if (dictionary.entries.n > 0) {
        use_dictionary(&dictionary, plan);
        *io_values = dictionary.entries;
    } else if (frame_pays) {
        use_frame(wide, bits, plan);
        return ST_OK;
    }
    plan->head.list_form = LIST_PLAIN;
    plan->bytes = (Str){io_values->data, (size_t)io_values->n * value_bytes};
    return ST_OK;
}

/* ---- strings ---- */

static size_t total_length(const ColumnValues *values)
{
    const HeapView *views = values->data;
    size_t total = 0;
    for (uint32_t i = 0; i < values->n; i++) {
        ASSERT(views[i].len <= COLUMN_STRING_MAX);
        total += views[i].len;
    }
    return total;
}

static size_t string_list_bytes(const ColumnValues *values)
{
    const size_t total = total_length(values);
    return total + packed_bytes(values->n + 1, packed_bits_for(total));
}

static Status concatenate(Ctx *cx, Arena *arena, const ColumnValues *values, SymbolStrings *out)
{
    const HeapView *views = values->data;
    const size_t room = total_length(values) + HEAP_VIEW_INLINE;
    uint8_t *bytes = arena_alloc(arena, room);
    uint32_t *starts = arena_alloc(arena, (values->n + (size_t)1) * sizeof *starts);
    if (bytes == NULL || starts == NULL) {
        return ctx_nomem(cx, room);
    }
    uint32_t at = 0;
    for (uint32_t i = 0; i < values->n; i++) {
        if (views[i].len <= HEAP_VIEW_INLINE) {
            memcpy(bytes + at, views[i].inl, HEAP_VIEW_INLINE);
        } else {
            memcpy(bytes + at, views[i].ptr, views[i].len);
        }
        starts[i] = at;
        at += views[i].len;
    }
    starts[values->n] = at;
    memset(bytes + at, 0, HEAP_VIEW_INLINE);
    *out = (SymbolStrings){bytes, starts, values->n};
    return ST_OK;
}

static Status plan_offsets(Ctx *cx, Arena *arena, const SymbolStrings *strings, Plan *plan)
{
    uint64_t *offsets = arena_alloc(arena, (strings->n + (size_t)1) * sizeof *offsets);
    if (offsets == NULL) {
        return ctx_nomem(cx, strings->n * sizeof *offsets);
    }
    uint32_t length_min = COLUMN_STRING_MAX;
    for (uint32_t i = 0; i < strings->n; i++) {
        const uint32_t len = strings->starts[i + 1] - strings->starts[i];
        length_min = MIN(len, length_min);
    }
    for (uint32_t i = 0; i <= strings->n; i++) {
        offsets[i] = strings->starts[i] - i * length_min;
    }
    plan->head.list_bits = (uint8_t)packed_bits_for(offsets[strings->n]);
    plan->packed = offsets;
    plan->strings = (StringsHead){length_min, strings->starts[strings->n]};
    plan->bytes = (Str){(const char *)strings->bytes, plan->strings.n_bytes};
    return ST_OK;
}

/* *io_values become the dictionary's entries, if there is one. */
static Status plan_strings(Ctx *cx, Arena *arena, ColumnValues *io_values, Plan *plan)
{
    const uint32_t n = io_values->n;
    ColumnDictionary dictionary;
    TRY(column_dictionary_build(cx, arena, io_values, n - n / 8, &dictionary));
    const uint32_t n_entries = dictionary.entries.n;
    if (n_entries == 1 ||
        (n_entries > 1 && (dictionary_codes_bytes(n, n_entries) + string_list_bytes(&dictionary.entries)) * 100 <=
                              string_list_bytes(io_values) * STRING_DICTIONARY_PERCENT_MAX)) {
        use_dictionary(&dictionary, plan);
        *io_values = dictionary.entries;
    }
    SymbolStrings strings = {0};
    TRY(concatenate(cx, arena, io_values, &strings));
    ASSERT(strings.starts != NULL);
    const size_t bytes_max = (size_t)strings.starts[strings.n] * SYMBOLS_PERCENT_MAX / 100;
    SymbolStrings codes = {0};
    if (bytes_max > 2 * sizeof(SymbolTable)) {
        TRY(symbol_compress(cx, arena, &strings, bytes_max - sizeof(SymbolTable), &plan->symbols, &codes));
    }
    plan->head.list_form = plan->symbols != NULL ? LIST_SYMBOLS : LIST_STRINGS;
    return plan_offsets(cx, arena, plan->symbols != NULL ? &codes : &strings, plan);
}

/* ---- NULLs ---- */

/*
 * Chooses how the NULLs are stored, and replaces *io_values with the values of the stored rows. Bits of values->nulls
 * beyond the rows are ignored.
 */
static Status plan_nulls(Ctx *cx, Arena *arena, ColumnValues *io_values, Plan *plan, uint32_t *out_n_nulls)
{
    const uint32_t n = io_values->n;
    uint64_t *nulls = ARENA_ARRAY(arena, uint64_t, bitmap_words(n));
    if (nulls == NULL) {
        return ctx_nomem(cx, n / 8);
    }
    if (io_values->nulls != NULL) {
        bitmap_fill(nulls, n);
        for (uint32_t w = 0; w < bitmap_words(n); w++) {
            nulls[w] &= io_values->nulls[w];
        }
    }
    const uint32_t n_nulls = bitmap_count(nulls, n);
    *out_n_nulls = n_nulls;
    plan->nulls = n_nulls > 0 && n_nulls < n ? nulls : NULL;
    if (n_nulls * 100 < n * OMITTED_PERCENT_MIN) {
        plan->head.null_form = n_nulls == 0 ? NULLS_NONE : NULLS_MARKED;
        io_values->nulls = plan->nulls;
        return ST_OK;
    }
    const size_t value_bytes = heap_width_bytes(io_values->width);
    uint8_t *stored = arena_alloc(arena, (n - n_nulls) * value_bytes);
    if (stored == NULL) {
        return ctx_nomem(cx, (n - n_nulls) * value_bytes);
    }
    uint32_t n_stored = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (!bitmap_has(nulls, i)) {
            memcpy(stored + n_stored++ * value_bytes, (const uint8_t *)io_values->data + i * value_bytes, value_bytes);
        }
    }
    plan->head.null_form = n_stored == 0 ? NULLS_ALL : NULLS_OMITTED;
    *io_values = (ColumnValues){io_values->width, n_stored, stored, NULL};
    return ST_OK;
}

/* ---- writing ---- */

/* With `bytes` NULL it only measures. Every part is padded to a multiple of 8 bytes. */
typedef struct Writer {
    uint8_t *bytes;
    size_t len;
} Writer;

static void put_bytes(Writer *w, const void *bytes, size_t len)
{
    const size_t padded = (len + 7) / 8 * 8;
    if (w->bytes != NULL && len > 0) {
        store_u64(w->bytes + w->len + padded - 8, 0);
        memcpy(w->bytes + w->len, bytes, len);
    }
    w->len += padded;
}

static void put_packed(Writer *w, const uint64_t *codes, uint32_t n, unsigned bits)
{
    if (w->bytes != NULL) {
        packed_write(codes, n, bits, w->bytes + w->len);
    }
    w->len += packed_bytes(n, bits);
}

static void put_plan(Writer *w, const Plan *plan, uint32_t n_rows)
{
    const ColumnHead *head = &plan->head;
    put_bytes(w, head, sizeof *head);
    if (plan->nulls != NULL) {
        put_bytes(w, plan->nulls, packed_bytes(n_rows, 1));
    }
    if (head->has_dictionary) {
        put_packed(w, plan->codes, head->n_stored, packed_bits_for(head->n_values - 1));
    }
    if (head->list_form == LIST_FRAME) {
        put_bytes(w, &plan->scale, sizeof plan->scale);
        put_packed(w, plan->packed, head->n_values, head->list_bits);
    } else if (head->list_form != LIST_PLAIN) {
        put_bytes(w, &plan->strings, sizeof plan->strings);
        put_packed(w, plan->packed, head->n_values + 1, head->list_bits);
    }
    if (plan->symbols != NULL) {
        put_bytes(w, plan->symbols, sizeof *plan->symbols);
    }
    put_bytes(w, plan->bytes.p, plan->bytes.len);
}

Status column_encode(Ctx *cx, Arena *arena, const ColumnValues *values, Str *out_bytes, ColumnSummary *out_summary)
{
    ASSERT(values->width >= HEAP_W1 && values->width <= HEAP_STRING);
    ASSERT(values->n >= 1 && values->n <= COLUMN_ROWS_MAX);
    Plan plan = {.head = {.width = values->width}};
    ColumnValues list = *values;
    uint32_t n_nulls = 0;
    TRY(plan_nulls(cx, arena, &list, &plan, &n_nulls));
    plan.head.n_stored = list.n;
    plan.head.n_values = list.n;
    if (list.n > 0) {
        TRY(list.width == HEAP_STRING ? plan_strings(cx, arena, &list, &plan) : plan_fixed(cx, arena, &list, &plan));
    }
    Writer measured = {0};
    put_plan(&measured, &plan, values->n);
    Writer writer = {.bytes = arena_alloc(arena, measured.len + COLUMN_SLACK)};
    if (writer.bytes == NULL) {
        return ctx_nomem(cx, measured.len);
    }
    put_plan(&writer, &plan, values->n);
    memset(writer.bytes + writer.len, 0, COLUMN_SLACK);
    column_summarize(&list, values->n, n_nulls, out_summary);
    *out_bytes = (Str){(const char *)writer.bytes, writer.len};
    return ST_OK;
}
