/*
 * access/sparse/tuple.c: see tuple.h.
 */
#include "access/sparse/tuple.h"

/* ---- reading ---- */

/* The bytes of the entry at `at`, unchecked. The page's trailer follows any tuple, so a string's length can be loaded. */
static inline size_t entry_bytes(const uint8_t *at)
{
    static const uint8_t payload_bytes[] = {0, 1, 2, 4, 8, 16, 0, HEAP_OVERFLOW_BYTES};
    if ((at[0] & TUPLE_TAG_MASK) != HEAP_STRING) {
        return 1U + payload_bytes[at[0] & TUPLE_TAG_MASK];
    }
    return LIKELY(at[1] < 128) ? 2U + at[1] : 3U + (at[1] & 127U) + ((unsigned)at[2] << 7);
}

/* Moves past the column, which the cursor has not passed. */
static inline __attribute__((always_inline)) bool seek(const uint8_t *page, TupleCursor *cursor, unsigned column,
                                                       unsigned width, HeapField *out_field)
{
    const uint8_t *at = page + cursor->at, *const end = page + cursor->end;
    unsigned next = cursor->next;
    bool ok = true;
    *out_field = (HeapField){.tag = HEAP_TAG_NULL};
    while (at < end && next + (*at >> TUPLE_TAG_BITS) <= column) {
        next += (*at >> TUPLE_TAG_BITS) + 1U;
        if (next > column) {
            const unsigned tag = *at++ & TUPLE_TAG_MASK;
            ok = LIKELY(tag == width) ? heap_field_read(&at, end, width, out_field)
                                      : heap_tag_fits(tag, width) && heap_field_read(&at, end, tag, out_field);
            break;
        }
        if (entry_bytes(at) > (size_t)(end - at)) {
            return false;
        }
        at += entry_bytes(at);
    }
    cursor->at = (uint16_t)(at - page);
    cursor->next = (uint16_t)next;
    return ok;
}

bool tuple_read(const uint8_t *page, unsigned slot, unsigned column, TupleCursor *cursor, HeapValue *out_value)
{
    HeapField f;
    if ((column < cursor->next && !tuple_open(page, slot, cursor)) ||
        !seek(page, cursor, column, heap_dir_const(page)[column].width, &f)) {
        return false;
    }
    heap_field_value(&f, out_value);
    return true;
}

bool tuple_next_long_value(const uint8_t *page, TupleCursor *cursor, HeapValue *out_value)
{
    *out_value = heap_null();
    while (cursor->at < cursor->end) {
        HeapField f;
        if (!tuple_step(page, cursor, &f)) {
            return false;
        }
        if (f.tag == HEAP_TAG_OVERFLOW) {
            heap_field_value(&f, out_value);
            break;
        }
    }
    return true;
}

static bool open_all(const uint8_t *page, TupleScan *scan)
{
    if (!heap_has_tuples(page)) {
        return false;
    }
    const TupleRef *refs = tuple_refs_const(page);
    const uint16_t *slots = scan->slots;
    for (unsigned i = 0, n = scan->n; i < n; i++) {
        const TupleRef ref = refs[slots[i]];
        if (UNLIKELY(!tuple_ref_ok(page, ref))) {
            return false;
        }
        scan->cursors[i] = (TupleCursor){.at = ref.offset, .end = (uint16_t)(ref.offset + ref.len)};
    }
    return true;
}

static inline void put_view(const uint8_t *page, const HeapField *f, PageView *view)
{
    if (f->tag == HEAP_TAG_OVERFLOW) {
        memcpy(view, f->p, HEAP_OVERFLOW_BYTES);
        view->ref |= HEAP_REF_OVERFLOW;
        return;
    }
    /* Ones for the bytes that the view holds. Bytes beyond a short string are loaded, as in entry_bytes. */
    static const uint8_t ones[2 * HEAP_VIEW_INLINE] = {255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255};
    const bool is_inline = f->len <= HEAP_VIEW_INLINE;
    const uint8_t *mask = is_inline ? ones + HEAP_VIEW_INLINE - f->len : ones;
    view->len = f->len;
    store_u32(view->prefix, load_u32(f->p) & load_u32(mask));
    view->ref = is_inline ? load_u64(f->p + 4) & load_u64(mask + 4) : (uint64_t)(f->p - page);
}

static inline __attribute__((always_inline)) bool scan_values(const uint8_t *page, TupleScan *scan, unsigned column,
                                                              unsigned width, uint8_t *out_values, uint64_t *out_nulls)
{
    const size_t bytes = heap_width_bytes(width);
    for (unsigned i = 0, n = scan->n; i < n; i++) {
        HeapField f;
        if (!seek(page, &scan->cursors[i], column, width, &f)) {
            return false;
        }
        if (f.tag == HEAP_TAG_NULL) {
            heap_bit_set(out_nulls, i);
            memset(out_values + i * bytes, 0, bytes);
        } else if (width == HEAP_STRING) {
            put_view(page, &f, (PageView *)(void *)out_values + i);
        } else {
            memcpy(out_values + i * bytes, f.p, bytes);
        }
    }
    return true;
}

bool tuple_scan_column(const uint8_t *page, TupleScan *scan, unsigned column, void *out_values, uint64_t *out_nulls)
{
    const unsigned width = heap_dir_const(page)[column].width;
    if (column < scan->next && !open_all(page, scan)) {
        return false;
    }
    scan->next = column + 1;
    memset(out_nulls, 0, heap_words(scan->n) * sizeof *out_nulls);
    switch (width) { /* the common widths get loops of their own */
    case HEAP_STRING: return scan_values(page, scan, column, HEAP_STRING, out_values, out_nulls);
    case HEAP_W8: return scan_values(page, scan, column, HEAP_W8, out_values, out_nulls);
    default: return scan_values(page, scan, column, width, out_values, out_nulls);
    }
}

const char *tuple_check(const uint8_t *page, unsigned slot)
{
    TupleCursor cursor;
    TupleWriter shortest = {0};
    if (!tuple_open(page, slot, &cursor)) {
        return "a tuple lies outside its place";
    }
    const uint32_t len = (uint32_t)cursor.end - cursor.at;
    while (cursor.at < cursor.end) {
        HeapField f;
        if (!tuple_step(page, &cursor, &f) || cursor.next > heap_head_const(page)->n_columns) {
            return "a tuple is malformed";
        }
        const HeapDir *d = &heap_dir_const(page)[cursor.next - 1];
        if (f.tag != HEAP_TAG_NULL && ((d->flags & HEAP_DIR_VALUES) == 0 || !heap_tag_fits(f.tag, d->width))) {
            return "a tuple has a value that its column does not announce";
        }
        tuple_add_field(&shortest, cursor.next - 1U, &f);
    }
    return shortest.len == len ? NULL : "a tuple has needless entries";
}

/* ---- writing ---- */

/* Copies the entries below the column, and passes over the column's own. */
static bool copy_until(const uint8_t *page, TupleCursor *old, unsigned column, TupleWriter *w)
{
    while (old->at < old->end && old->next + ((unsigned)page[old->at] >> TUPLE_TAG_BITS) <= column) {
        HeapField f;
        if (!tuple_step(page, old, &f)) {
            return false;
        }
        if (old->next <= column) {
            tuple_add_field(w, old->next - 1U, &f);
        }
    }
    return true;
}

bool tuple_merge(const uint8_t *page, unsigned slot, const uint8_t *list, const uint8_t *list_end, TupleWriter *w)
{
    TupleCursor old;
    if (!heap_has_tuples(page) || !tuple_open(page, slot, &old)) {
        return false;
    }
    for (const uint8_t *at = list + 2; at != list_end;) {
        uint16_t column = 0;
        HeapField f;
        const bool is_entry = heap_entry_read(&at, list_end, &column, &f);
        ASSERT(is_entry);
        if (!heap_is_sparse(&heap_dir_const(page)[column])) {
            continue;
        }
        if (!copy_until(page, &old, column, w)) {
            return false;
        }
        tuple_add_field(w, column, &f);
    }
    return copy_until(page, &old, UINT16_MAX, w);
}

uint8_t *tuple_allocate(uint8_t *page, unsigned slot, uint32_t len)
{
    HeapHead *h = heap_head(page);
    ASSERT(h->arrays_end + len <= h->strings_start);
    h->strings_start = (uint16_t)(h->strings_start - len);
    tuple_refs(page)[slot] = (TupleRef){len > 0 ? h->strings_start : 0, (uint16_t)len};
    return page + h->strings_start;
}

void tuple_shorten(uint8_t *page, unsigned slot, uint32_t len)
{
    HeapHead *h = heap_head(page);
    TupleRef *ref = &tuple_refs(page)[slot];
    ASSERT(len <= ref->len);
    h->garbage = (uint16_t)(h->garbage + ref->len - len);
    *ref = (TupleRef){len > 0 ? ref->offset : 0, (uint16_t)len};
}

bool tuples_count_bytes(const uint8_t *page, uint32_t *io_bytes)
{
    const TupleRef *refs = tuple_refs_const(page);
    uint32_t bytes = *io_bytes;
    bool ok = true;
    for (unsigned slot = 0; slot < heap_head_const(page)->n_slots; slot++) {
        ok &= tuple_ref_ok(page, refs[slot]);
        bytes += refs[slot].len;
    }
    *io_bytes = bytes;
    return ok && bytes <= PAGE_BODY_BYTES;
}

void tuples_gather(uint8_t *page, const uint8_t *from)
{
    HeapHead *h = heap_head(page);
    TupleRef *refs = tuple_refs(page);
    for (TupleRef *ref = refs; ref < refs + h->n_slots; ref++) {
        if (ref->len > 0) {
            ASSERT(h->arrays_end + ref->len <= h->strings_start);
            h->strings_start = (uint16_t)(h->strings_start - ref->len);
            memcpy(page + h->strings_start, from + ref->offset, ref->len);
            ref->offset = h->strings_start;
        }
    }
}
