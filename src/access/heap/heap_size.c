/*
 * access/heap/heap_size.c: how big things are: bounds of encoded changes for admission, and whether a row fits a page at
 * all.
 */
#include "access/heap/heap_int.h"

uint32_t heap_insert_bytes_max(const HeapLayout *l, const HeapValue *row)
{
    uint32_t bytes = HEAP_INIT_BYTES + HEAP_INSERT_BYTES + 4u + l->n_columns + (l->n_columns + 1u) / 2;
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        bytes += heap_payload_bytes(col->width, heap_effective(col, &row[c])) + 2 +
                 heap_payload_bytes(col->width, &col->fill);
    }
    return bytes < HEAP_DATA_MAX ? bytes : HEAP_DATA_MAX;
}

uint32_t heap_update_bytes_max(const HeapLayout *l, const uint16_t *columns, const HeapValue *values, unsigned n)
{
    uint32_t bytes = HEAP_UPDATE_BYTES + heap_list_bytes_max(l, columns, values, n);
    for (unsigned i = 0; i < n; i++) {
        const HeapColumn *col = &l->columns[columns[i]];
        bytes += 2 + heap_payload_bytes(col->width, &col->fill);
    }
    return bytes < HEAP_DATA_MAX ? bytes : HEAP_DATA_MAX; /* what is longer has no room */
}

uint32_t heap_restore_bytes(uint32_t list_len)
{
    return HEAP_UPDATE_BYTES + list_len;
}

uint32_t heap_relayout_bytes_max(const HeapLayout *l)
{
    return HEAP_RELAYOUT_BYTES + 3u * l->n_columns;
}

/* ---- how big a row is ---- */

/* Bytes of a page with this capacity that arrays and strings of the row take, if it is the page's first. */
static uint32_t first_row_room(const HeapLayout *l, const HeapValue *row, const bool *push, unsigned capacity)
{
    uint32_t room = heap_arrays_at(l->n_columns, capacity);
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        bool pushed = push != NULL && push[c];
        if (col->dropped || (!pushed && heap_value_eq(col->width, &row[c], &col->fill))) {
            continue;
        }
        room += heap_array_room(col, capacity) + (pushed ? 0 : heap_out_of_line(col->width, &row[c]));
    }
    return room;
}

bool heap_fill_fits(const HeapLayout *l, const HeapValue *fill)
{
    const uint32_t own = heap_out_of_line(HEAP_STRING, fill);
    uint32_t bytes = own;
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        bytes += heap_out_of_line(col->width, heap_effective(col, &col->fill));
    }
    return own == 0 || bytes <= HEAP_FILLS_MAX;
}

/* An upper bound of first_row_room that compares nothing: as if each column had an array of the greatest width. */
bool heap_row_is_small(const HeapLayout *l, const HeapValue *row)
{
    uint32_t room = heap_arrays_at(l->n_columns, 1) + l->n_columns * heap_array_bytes(HEAP_STRING, 1);
    for (unsigned c = 0; c < l->n_columns; c++) {
        const HeapColumn *col = &l->columns[c];
        if (col->width != HEAP_STRING) {
            continue;
        }
        const uint32_t len = heap_out_of_line(HEAP_STRING, &row[c]);
        if (len > HEAP_INLINE_MAX) {
            return false;
        }
        room += len + heap_out_of_line(HEAP_STRING, &col->fill);
    }
    return room <= PAGE_BODY_END;
}

static void push_long_strings(const HeapLayout *l, const HeapValue *row, bool *out_push)
{
    for (unsigned c = 0; c < l->n_columns; c++) {
        out_push[c] = !l->columns[c].dropped && heap_out_of_line(l->columns[c].width, &row[c]) > HEAP_INLINE_MAX;
    }
}

/* The column whose string takes the most room in the page; n_columns when none takes any. */
static unsigned longest_string(const HeapLayout *l, const HeapValue *row, const bool *push)
{
    unsigned longest = l->n_columns;
    uint32_t bytes = HEAP_VIEW_INLINE;
    for (unsigned c = 0; c < l->n_columns; c++) {
        uint32_t len = push[c] || l->columns[c].dropped ? 0 : heap_out_of_line(l->columns[c].width, &row[c]);
        if (len > bytes) {
            longest = c;
            bytes = len;
        }
    }
    return longest;
}

bool heap_row_plan(const HeapLayout *l, const HeapValue *row, bool *out_push)
{
    enum { SHORT_CHAINS_MAX = 32 }; /* each takes a log record, however short its string is */
    push_long_strings(l, row, out_push);
    for (unsigned chains = 0; first_row_room(l, row, out_push, 1) > PAGE_BODY_END; chains++) {
        unsigned longest = longest_string(l, row, out_push);
        if (longest == l->n_columns || chains == SHORT_CHAINS_MAX) {
            push_long_strings(l, row, out_push);
            return false;
        }
        out_push[longest] = true;
    }
    return true;
}

bool heap_first_row_fits(const HeapLayout *l, const HeapValue *row, unsigned capacity)
{
    return first_row_room(l, row, NULL, capacity) <= PAGE_BODY_END;
}
