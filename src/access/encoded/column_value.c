/*
 * access/encoded/column_value.c: one value of an encoded column: where its bytes lie, and reading only those.
 *
 * Unlike column_part.c it needs no buffer of the column's size.
 */
#include "access/encoded/column_int.h"

#include "base/minmax.h"
#include "base/try.h"

/* The bytes of n packed numbers from `first` on, in the part that begins at `at`. */
static ColumnSpan packed_span(uint32_t at, unsigned bits, uint32_t first, uint32_t n)
{
    return (ColumnSpan){at + first * bits / 8, at + ((first + n) * bits + 7) / 8};
}

/* ---- reading ---- */

typedef struct ValueRead {
    Ctx *cx;
    const ColumnSource *source;
    ColumnHead head;
    ColumnLayout layout;
} ValueRead;

static Status read_bytes(const ValueRead *r, uint32_t at, uint32_t len, void *out_bytes)
{
    if (at > r->source->bytes || len > r->source->bytes - at) {
        return column_corrupted(r->cx);
    }
    return r->source->read(r->source->arg, at, len, out_bytes);
}

/* One or two numbers. */
static Status read_packed(const ValueRead *r, uint32_t at, unsigned bits, uint32_t first, uint32_t n,
                          uint64_t *out_numbers)
{
    uint8_t bytes[3 * sizeof(uint64_t)] = {0};
    const ColumnSpan span = packed_span(at, bits, first, n);
    TRY(read_bytes(r, span.from, span.to - span.from, bytes));
    for (uint32_t i = 0, bit = first * bits % 8; i < n; i++, bit += bits) {
        out_numbers[i] = load_u64(bytes + bit / 8) >> bit % 8 & packed_code_max(bits);
    }
    return ST_OK;
}

/* Makes a row's number that among the rows which are not NULL. */
static Status skip_nulls(const ValueRead *r, uint32_t *io_row)
{
    enum { STEP_WORDS = 256 };
    const uint32_t row = *io_row;
    for (uint32_t first = 0; first < row; first += 64 * STEP_WORDS) {
        uint64_t words[STEP_WORDS];
        const uint32_t n = MIN(row - first, 64 * STEP_WORDS);
        words[(n - 1) / 64] = 0;
        TRY(read_bytes(r, r->layout.nulls + first / 8, 8 * bitmap_words(n), words));
        words[(n - 1) / 64] &= UINT64_MAX >> (64 - n % 64) % 64;
        *io_row -= bitmap_count(words, n);
    }
    return ST_OK;
}

static Status read_framed(const ValueRead *r, uint32_t index, HeapValue *out_value)
{
    CodeScale scale = {0};
    uint64_t code = 0;
    TRY(read_bytes(r, r->layout.list, sizeof scale, &scale));
    TRY(read_packed(r, r->layout.packed, r->head.list_bits, index, 1, &code));
    const uint64_t number = scale.base + code * scale.step, extended[2] = {number, 0 - (number >> 63)};
    memcpy(out_value->bytes, extended, heap_width_bytes(r->head.width));
    return ST_OK;
}

static Status expand_symbols(const ValueRead *r, Arena *arena, Str *io_string)
{
    SymbolTable table;
    TRY(read_bytes(r, r->layout.symbols, sizeof table, &table));
    if (!symbol_table_is_valid(&table)) {
        return column_corrupted(r->cx);
    }
    char *text = arena_alloc(arena, io_string->len * SYMBOL_BYTES_MAX);
    if (text == NULL) {
        return ctx_nomem(r->cx, io_string->len * SYMBOL_BYTES_MAX);
    }
    *io_string = (Str){text, symbol_expand(&table, (const uint8_t *)io_string->p, io_string->len, text)};
    return ST_OK;
}

static Status read_string(const ValueRead *r, uint32_t index, Arena *arena, HeapValue *out_value)
{
    StringsHead strings = {0};
    uint64_t offsets[2] = {0};
    TRY(read_bytes(r, r->layout.list, sizeof strings, &strings));
    TRY(read_packed(r, r->layout.packed, r->head.list_bits, index, 2, offsets));
    const uint64_t begin = (uint64_t)index * strings.length_min + offsets[0];
    const uint64_t len = strings.length_min + offsets[1] - offsets[0];
    if (len > COLUMN_STRING_MAX || begin + len > r->source->bytes - r->layout.values) {
        return column_corrupted(r->cx);
    }
    char *stored = arena_alloc(arena, len + 1);
    if (stored == NULL) {
        return ctx_nomem(r->cx, len);
    }
    Str string = {stored, len};
    TRY(read_bytes(r, r->layout.values + (uint32_t)begin, (uint32_t)len, stored));
    if (r->head.list_form == LIST_SYMBOLS && len > 0) {
        TRY(expand_symbols(r, arena, &string));
    }
    out_value->view = heap_view(string.p, (uint32_t)string.len);
    return ST_OK;
}

static Status read_stored(const ValueRead *r, uint32_t row, Arena *arena, HeapValue *out_value)
{
    const uint32_t bytes = heap_width_bytes(r->head.width);
    uint64_t index = row;
    if (r->head.has_dictionary) {
        TRY(read_packed(r, r->layout.codes, packed_bits_for(r->head.n_values - 1), row, 1, &index));
    }
    if (index >= r->head.n_values) {
        return column_corrupted(r->cx);
    }
    switch (r->head.list_form) {
    case LIST_PLAIN: return read_bytes(r, r->layout.values + (uint32_t)index * bytes, bytes, out_value->bytes);
    case LIST_FRAME: return read_framed(r, (uint32_t)index, out_value);
    default: return read_string(r, (uint32_t)index, arena, out_value);
    }
}

Status column_read_value(Ctx *cx, Arena *arena, const ColumnSource *source, unsigned width, uint32_t n_rows,
                         uint32_t row, HeapValue *out_value)
{
    ASSERT(row < n_rows);
    ValueRead r = {.cx = cx, .source = source};
    TRY(read_bytes(&r, 0, sizeof r.head, &r.head));
    if (!column_layout(&r.head, width, n_rows, source->bytes, &r.layout)) {
        return column_corrupted(cx);
    }
    uint64_t is_null = r.head.null_form == NULLS_ALL;
    if (r.head.null_form == NULLS_MARKED || r.head.null_form == NULLS_OMITTED) {
        TRY(read_packed(&r, r.layout.nulls, 1, row, 1, &is_null));
    }
    *out_value = (HeapValue){.bytes = {0}, .state = is_null ? HEAP_NULL : HEAP_PRESENT};
    if (is_null) {
        return ST_OK;
    }
    if (r.head.null_form == NULLS_OMITTED) {
        TRY(skip_nulls(&r, &row));
    }
    return row < r.head.n_stored ? read_stored(&r, row, arena, out_value) : column_corrupted(cx);
}

/* ---- where it lies ---- */

enum { SMALL_DICTIONARY_BYTES = 2 * PAGE_BYTES };

static Status read_in_place(void *arg, uint32_t offset, uint32_t len, uint8_t *out_bytes)
{
    const Str *encoding = arg;
    memcpy(out_bytes, encoding->p + offset, len);
    return ST_OK;
}

static ColumnSpan value_span(const ValueRead *r, const uint8_t *bytes, uint32_t index)
{
    const ColumnLayout *l = &r->layout;
    if (r->head.width != HEAP_STRING) {
        return packed_span(l->values, 8 * heap_width_bytes(r->head.width), index, 1);
    }
    const Packed offsets = {bytes + l->packed, r->head.list_bits};
    const uint32_t length_min = load_u32(bytes + l->list + offsetof(StringsHead, length_min));
    return (ColumnSpan){l->values + index * length_min + (uint32_t)packed_get(offsets, index),
                        l->values + (index + 1) * length_min + (uint32_t)packed_get(offsets, index + 1)};
}

unsigned column_value_spans(Str encoding, uint32_t n_rows, uint32_t row, ColumnSpan out_spans[COLUMN_SPANS_MAX])
{
    const ColumnSource source = {.read = read_in_place, .arg = &encoding, .bytes = (uint32_t)encoding.len};
    ValueRead r = {.source = &source};
    const ColumnLayout *l = &r.layout;
    unsigned n = 0;
    memcpy(&r.head, encoding.p, sizeof r.head);
    const bool is_sound = column_layout(&r.head, r.head.width, n_rows, encoding.len, &r.layout);
    ASSERT(is_sound && r.head.null_form != NULLS_ALL);
    out_spans[n++] = (ColumnSpan){0, r.head.null_form == NULLS_NONE ? l->nulls : l->nulls + 8 * (row / 64 + 1)};
    if (r.head.null_form == NULLS_OMITTED) {
        const Status st = skip_nulls(&r, &row);
        ASSERT(st == ST_OK);
        row -= row == r.head.n_stored; /* a NULL counts as the next value, or as the last */
    }
    if (l->list < l->packed) {
        out_spans[n++] = (ColumnSpan){l->list, l->packed};
    }
    if (l->symbols < l->values) {
        out_spans[n++] = (ColumnSpan){l->symbols, l->values};
    }
    if (r.head.has_dictionary) {
        out_spans[n++] = packed_span(l->codes, packed_bits_for(r.head.n_values - 1), row, 1);
        out_spans[n++] =
            (ColumnSpan){l->list, source.bytes - l->list <= SMALL_DICTIONARY_BYTES ? source.bytes : l->values};
        return n;
    }
    if (r.head.list_form != LIST_PLAIN) {
        out_spans[n++] = packed_span(l->packed, r.head.list_bits, row, r.head.width == HEAP_STRING ? 2 : 1);
    }
    if (r.head.list_form != LIST_FRAME) {
        out_spans[n++] = value_span(&r, (const uint8_t *)encoding.p, row);
    }
    return n;
}
