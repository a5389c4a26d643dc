/*
 * access/sparse/tuple.h: the values of a page's sparse columns, which are stored row by row.
 *
 * A row's *tuple* lies in the string area, and has one entry for each sparse column that is not NULL, in column order.
 * An entry is a byte and the payload of heap_value.c. The byte has the tag in its low 3 bits, and above them the number
 * of columns since the entry before. Where 32 or more lie between two entries, each 32nd gets an entry that is NULL.
 *
 * So the same values always give the same bytes, and undo gives a tuple its old length. The page's first array has a
 * TupleRef for each slot.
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

/* Returns the array with a TupleRef for each slot. The page must have the flag HEAP_TUPLES. */
static inline TupleRef *tuple_refs(uint8_t *page)
{
    const HeapHead *h = heap_head(page);
    return (TupleRef *)(void *)(page + heap_arrays_at(h->n_columns, h->capacity));
}

/* Returns the array with a TupleRef for each slot of a read-only page, which must have the flag HEAP_TUPLES. */
static inline const TupleRef *tuple_refs_const(const uint8_t *page)
{
    return tuple_refs(heap_unconst(page));
}

/* Returns whether the tuple that `ref` describes lies within the page's string area. */
static inline bool tuple_ref_ok(const uint8_t *page, TupleRef ref)
{
    return (ref.len == 0 || ref.offset >= heap_head_const(page)->strings_start) &&
           ref.offset + ref.len <= PAGE_BODY_END;
}

/* ---- reading. A result of false means that the page is corrupted. ---- */

/* A position in a tuple, in offsets of the page. The entries before `at` are those of the columns below `next`. */
typedef struct TupleCursor {
    uint16_t at;
    uint16_t end;
    uint16_t next;
} TupleCursor;
#define TUPLE_NOT_OPENED ((TupleCursor){.next = UINT16_MAX})

/* Positions a cursor at the start of the tuple of `slot`. In a page without tuples, each row has an empty one. */
MUST_CHECK static inline bool tuple_open(const uint8_t *page, unsigned slot, TupleCursor *out_cursor)
{
    const TupleRef ref = heap_has_tuples(page) ? tuple_refs_const(page)[slot] : (TupleRef){0};
    *out_cursor = (TupleCursor){.at = ref.offset, .end = (uint16_t)(ref.offset + ref.len)};
    return tuple_ref_ok(page, ref);
}

/*
 * Reads the entry at the cursor, which must not be at its end, and advances the cursor. The entry's column is then
 * cursor->next - 1.
 */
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
 * Reads the value of a sparse column of the row in `slot`, at the page's width, as heap_stored does for an array. The
 * value is NULL if the tuple has no entry for the column. The cursor must belong to this slot, or be TUPLE_NOT_OPENED.
 * Reading columns in ascending order walks the tuple only once.
 */
MUST_CHECK bool tuple_read(const uint8_t *page, unsigned slot, unsigned column, TupleCursor *cursor,
                           HeapValue *out_value);

/*
 * Advances the cursor to the tuple's next long value and stores that in *out_value, which is a SQL NULL if there is
 * none.
 */
MUST_CHECK bool tuple_next_long_value(const uint8_t *page, TupleCursor *cursor, HeapValue *out_value);

/* One cursor for each of many rows, to read their sparse columns one column at a time. */
typedef struct TupleScan {
    const uint16_t *slots;
    unsigned n;
    unsigned next; /* no cursor has passed this column; UINT16_MAX before the first */
    TupleCursor cursors[HEAP_SLOTS_MAX];
} TupleScan;

/* Begins a scan of the tuples of `n` slots. It keeps the pointer `slots`, and reads nothing yet. */
static inline void tuple_scan_begin(TupleScan *scan, const uint16_t *slots, unsigned n)
{
    scan->slots = slots;
    scan->n = n;
    scan->next = UINT16_MAX;
}

/*
 * Reads one sparse column of all the scan's rows into an array of values and a bitmap of NULLs. Strings become views
 * with offsets of the page, as in a stored array.
 */
MUST_CHECK bool tuple_scan_column(const uint8_t *page, TupleScan *scan, unsigned column, void *out_values,
                                  uint64_t *out_nulls);

/*
 * Checks that the tuple of `slot` is well-formed, matches the column directory and has no needless entries. Returns a
 * description of the problem, or NULL if there is none.
 */
const char *tuple_check(const uint8_t *page, unsigned slot);

/* ---- writing ---- */

/* Counts the bytes of a tuple, and writes them as long as they fit in `room`. A zeroed writer only counts. */
typedef struct TupleWriter {
    uint8_t *bytes;
    uint32_t room;
    uint32_t len;
    unsigned next;
} TupleWriter;

/*
 * Appends an entry for `column`; entries are added in column order. Returns where the caller is to write the payload,
 * or NULL if the entry exceeds the room and was only counted.
 */
static inline uint8_t *tuple_add(TupleWriter *w, unsigned column, unsigned tag, uint32_t payload_bytes)
{
    unsigned gap = column - w->next;
    const uint32_t start = w->len;
    w->len += 1 + gap / (TUPLE_GAP_MAX + 1) + payload_bytes;
    w->next = column + 1;
    if (w->len > w->room) {
        return NULL;
    }
    ASSERT(w->bytes != NULL);
    uint8_t *at = w->bytes + start;
    for (; gap > TUPLE_GAP_MAX; gap -= TUPLE_GAP_MAX + 1) {
        *at++ = TUPLE_GAP_MAX << TUPLE_TAG_BITS | HEAP_TAG_NULL;
    }
    *at++ = (uint8_t)(gap << TUPLE_TAG_BITS | tag);
    return at;
}

/*
 * Appends an entry with a copy of the field's value, or nothing for a NULL. The field must come from heap_field_read,
 * so that a string's length precedes its bytes.
 */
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

/*
 * Writes to `w` the tuple that the row in `slot` has after an update: its old entries, with the sparse columns in the
 * value list `list` replaced. The page is not changed. The list must have been checked against the page. Returns false
 * if the page is corrupted.
 */
MUST_CHECK bool tuple_merge(const uint8_t *page, unsigned slot, const uint8_t *list, const uint8_t *list_end,
                            TupleWriter *w);

/*
 * Allocates `len` bytes from the page's free gap as the tuple of `slot`, and returns their address. The slot must have
 * no tuple, and the gap must be large enough.
 */
uint8_t *tuple_allocate(uint8_t *page, unsigned slot, uint32_t len);

/* Truncates the tuple of `slot` to `len` bytes, and counts the rest as garbage. */
void tuple_shorten(uint8_t *page, unsigned slot, uint32_t len);

/*
 * Adds the lengths of all tuples of the page to *io_bytes, for heap_live_strings. Returns false if a tuple is out of
 * bounds or the sum exceeds a page.
 */
MUST_CHECK bool tuples_count_bytes(const uint8_t *page, uint32_t *io_bytes);

/*
 * Copies all tuples from `from`, the old image of the page, without gaps into the string area of `page`, and updates
 * their references. It is part of compaction (heap_gather_strings).
 */
void tuples_gather(uint8_t *page, const uint8_t *from);

#endif
