/*
 * access/sparse/tuple.h: the values of a page's sparse columns, which are stored row by row.
 *
 * A row's *tuple* lies in the string area, and has one entry for each sparse column that is not NULL, in column order.
 * An entry is a byte and the payload of heap_value.c. The byte has the tag in its low 3 bits, and above them the number
 * of columns since the entry before. Where 32 or more lie between two entries, each 32nd gets an entry that is NULL.
 *
 * So the same values always give the same bytes (H10). The page's first array has a TupleRef for each slot.
 */
#ifndef RDB_ACCESS_SPARSE_TUPLE_H
#define RDB_ACCESS_SPARSE_TUPLE_H

#include "access/heap/heap_int.h"

enum { TUPLE_TAG_BITS = 3, TUPLE_TAG_MASK = 7, TUPLE_GAP_MAX = 31 };

typedef struct TupleRef {
    uint16_t offset; /* both are 0 if the tuple is empty or the slot is free */
    uint16_t len;
} __attribute__((may_alias)) TupleRef;
STATIC_ASSERT(sizeof(TupleRef) == HEAP_TUPLE_REF_BYTES, "on-disk format");

/* Of a page with the flag HEAP_TUPLES. */
static inline TupleRef *tuple_refs(uint8_t *page)
{
    const HeapHead *h = heap_head(page);
    return (TupleRef *)(void *)(page + heap_arrays_at(h->n_columns, h->capacity));
}
static inline const TupleRef *tuple_refs_const(const uint8_t *page)
{
    return tuple_refs(heap_unconst(page));
}
static inline bool tuple_ref_ok(const uint8_t *page, TupleRef ref)
{
    return (ref.len == 0 || ref.offset >= heap_head_const(page)->strings_start) &&
           ref.offset + ref.len <= PAGE_BODY_END;
}

/* ---- reading. A result of false means that the page contradicts itself. ---- */

/* A place in a tuple, in offsets of the page. The entries before `at` are those of the columns below `next`. */
typedef struct TupleCursor {
    uint16_t at;
    uint16_t end;
    uint16_t next;
} TupleCursor;
#define TUPLE_NOT_OPENED ((TupleCursor){.next = UINT16_MAX})

/* In a page without tuples, each row has an empty one. */
MUST_CHECK static inline bool tuple_open(const uint8_t *page, unsigned slot, TupleCursor *out_cursor)
{
    const TupleRef ref = heap_has_tuples(page) ? tuple_refs_const(page)[slot] : (TupleRef){0};
    *out_cursor = (TupleCursor){.at = ref.offset, .end = (uint16_t)(ref.offset + ref.len)};
    return tuple_ref_ok(page, ref);
}

/* Reads the entry at the cursor, which is not at its end. The entry's column is then cursor->next - 1. */
MUST_CHECK static inline bool tuple_step(const uint8_t *page, TupleCursor *cursor, HeapField *out_field)
{
    const uint8_t *at = page + cursor->at;
    const unsigned byte = *at++;
    const bool ok = heap_field_read(&at, page + cursor->end, byte & TUPLE_TAG_MASK, out_field);
    cursor->next = (uint16_t)(cursor->next + (byte >> TUPLE_TAG_BITS) + 1);
    cursor->at = (uint16_t)(at - page);
    return ok && cursor->next <= HEAP_COLUMNS_MAX;
}

/*
 * The value of a sparse column at the page's width, as heap_stored gives that of an array. The cursor belongs to this
 * slot, or is TUPLE_NOT_OPENED. Reading columns in ascending order walks the tuple once.
 */
MUST_CHECK bool tuple_read(const uint8_t *page, unsigned slot, unsigned column, TupleCursor *cursor,
                           HeapValue *out_value);

/* Moves on to the next long value. *out_value is NULL if there is none. */
MUST_CHECK bool tuple_next_long_value(const uint8_t *page, TupleCursor *cursor, HeapValue *out_value);

/* The same cursors for many rows. */
typedef struct TupleScan {
    const uint16_t *slots;
    unsigned n;
    unsigned next; /* no cursor has passed this column; UINT16_MAX before the first */
    TupleCursor cursors[HEAP_SLOTS_MAX];
} TupleScan;
static inline void tuple_scan_begin(TupleScan *scan, const uint16_t *slots, unsigned n)
{
    scan->slots = slots;
    scan->n = n;
    scan->next = UINT16_MAX;
}
/* Writes a sparse column of those rows as an array has it: strings are views with offsets of the page. */
MUST_CHECK bool tuple_scan_column(const uint8_t *page, TupleScan *scan, unsigned column, void *out_values,
                                  uint64_t *out_nulls);

/* H10 for one row. Returns what is wrong, or NULL. */
const char *tuple_check(const uint8_t *page, unsigned slot);

/* ---- writing ---- */

/* Counts the bytes of a tuple, and writes them while they fit. All zero: it only counts. */
typedef struct TupleWriter {
    uint8_t *bytes;
    uint32_t room;
    uint32_t len;
    unsigned next;
} TupleWriter;

/* Adds an entry, in column order. Returns the place for its payload, or NULL if that is beyond the room. */
static inline uint8_t *tuple_add(TupleWriter *w, unsigned column, unsigned tag, uint32_t payload_bytes)
{
    unsigned gap = column - w->next;
    const uint32_t start = w->len;
    w->len += 1 + gap / (TUPLE_GAP_MAX + 1) + payload_bytes;
    w->next = column + 1;
    if (w->len > w->room) {
        return NULL;
    }
    uint8_t *at = w->bytes + start;
    for (; gap > TUPLE_GAP_MAX; gap -= TUPLE_GAP_MAX + 1) {
        *at++ = TUPLE_GAP_MAX << TUPLE_TAG_BITS | HEAP_TAG_NULL;
    }
    *at++ = (uint8_t)(gap << TUPLE_TAG_BITS | tag);
    return at;
}

/* The field comes from heap_field_read, so a string's length stands before it. A NULL adds nothing. */
static inline void tuple_add_field(TupleWriter *w, unsigned column, const HeapField *f)
{
    if (f->tag == HEAP_TAG_NULL) {
        return;
    }
    const uint32_t length_bytes = f->tag != HEAP_STRING ? 0 : f->len < 128 ? 1 : 2;
    uint8_t *to = tuple_add(w, column, f->tag, length_bytes + f->len);
    if (to != NULL) {
        memcpy(to, f->p - length_bytes, length_bytes + f->len);
    }
}

/* Writes the row's tuple with the values that a list has for sparse columns. The list has been checked against the page. */
MUST_CHECK bool tuple_merge(const uint8_t *page, unsigned slot, const uint8_t *list, const uint8_t *list_end,
                            TupleWriter *w);

/* Gives a slot without a tuple `len` bytes of the gap, which has them. */
uint8_t *tuple_allocate(uint8_t *page, unsigned slot, uint32_t len);
/* Cuts the slot's tuple to `len` bytes; the rest becomes garbage. */
void tuple_shorten(uint8_t *page, unsigned slot, uint32_t len);

/* The parts of heap_live_strings and heap_gather_strings for a page with tuples. */
MUST_CHECK bool tuples_count_bytes(const uint8_t *page, uint32_t *io_bytes);
void tuples_gather(uint8_t *page, const uint8_t *from);

#endif
