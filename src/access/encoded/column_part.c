/*
 * access/encoded/column_part.c: fetching only those bytes of an encoded column that some consecutive rows need.
 *
 * The bytes go to their own places in a buffer of the column's size, so the rows are then decoded as usual. Codes have fixed widths,
 * so their places are known; those of strings and of a dictionary's entries follow from the codes. What a damaged column says of
 * places is only kept within the buffer here, and is refused when it is decoded.
 */
#include "access/encoded/column_int.h"

#include "base/minmax.h"
#include "base/try.h"

enum { ENTRIES_FOR_ROW = 8 }; /* a dictionary with more is fetched entry by entry */

/* Kernels load, and ignore, some bytes on either side of what they need. */
Status column_fetch(const ColumnSource *source, const uint8_t *part, size_t from, size_t to)
{
    const size_t offset = (size_t)(part - source->room), end = offset + to + COLUMN_SLACK;
    const size_t first = offset + from > COLUMN_SLACK ? offset + from - COLUMN_SLACK : 0;
    const size_t last = MIN(end, source->bytes);
    return first < last ? source->read(source->arg, (uint32_t)first, (uint32_t)(last - first), source->room + first)
                        : ST_OK;
}

static Status fetch_packed(const ColumnSource *source, Packed packed, size_t first, size_t n)
{
    return column_fetch(source, packed.bytes, first * packed.bits / 8, ((first + n) * packed.bits + 7) / 8);
}

static uint32_t string_start(const ColumnReader *r, uint32_t i)
{
    return i * r->strings.length_min + (uint32_t)packed_get(r->packed, i);
}

static Status fetch_values(const ColumnSource *source, const ColumnReader *r, uint32_t first, uint32_t n)
{
    switch (r->head.list_form) {
    case LIST_PLAIN:
        return column_fetch(source, r->bytes, (size_t)first * r->value_bytes, (size_t)(first + n) * r->value_bytes);
    case LIST_FRAME: return fetch_packed(source, r->packed, first, n);
    default:
        TRY(fetch_packed(source, r->packed, first, n + 1));
        return column_fetch(source, r->bytes, string_start(r, first), string_start(r, first + n));
    }
}

static Status fetch_stored(const ColumnSource *source, const ColumnReader *r, uint32_t first, uint32_t n)
{
    const uint32_t n_values = r->head.n_values;
    if (!r->head.has_dictionary) {
        return fetch_values(source, r, first, n);
    }
    TRY(fetch_packed(source, r->codes, first, n));
    if (n_values <= n * ENTRIES_FOR_ROW) {
        return fetch_values(source, r, 0, n_values);
    }
    for (uint32_t i = first; i < first + n; i++) {
        const uint64_t code = packed_get(r->codes, i);
        TRY(fetch_values(source, r, code < n_values ? (uint32_t)code : n_values - 1, 1));
    }
    return ST_OK;
}

Status column_fetch_rows(Ctx *cx, const ColumnSource *source, ColumnReader *reader, uint32_t first, uint32_t n)
{
    ASSERT(n <= HEAP_SLOTS_MAX && first <= reader->n_rows && n <= reader->n_rows - first);
    const NullForm nulls = (NullForm)reader->head.null_form;
    if (nulls == NULLS_ALL) {
        return ST_OK;
    }
    if (nulls != NULLS_NONE) { /* omitted NULLs are counted from the first row on */
        TRY(column_fetch(source, reader->nulls, nulls == NULLS_OMITTED ? 0 : first / 8, (first + n + 7) / 8));
    }
    if (nulls == NULLS_OMITTED) {
        uint64_t present[HEAP_WORDS_MAX];
        bitmap_slice(reader->nulls, first, n, present);
        bitmap_invert(present, n);
        TRY(column_stored_range(cx, reader, first, n, present, &first, &n));
    }
    return n > 0 ? fetch_stored(source, reader, first, n) : ST_OK;
}
