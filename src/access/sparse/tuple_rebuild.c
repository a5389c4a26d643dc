/*
 * access/sparse/tuple_rebuild.c: see tuple_rebuild.h. Until the end, the offset of a TupleRef is its row's next column.
 */
#include "access/sparse/tuple_rebuild.h"

#include "access/sparse/tuple.h"

void tuple_rebuild_begin(TupleRebuild *r, uint8_t *page)
{
    ASSERT(heap_has_tuples(page));
    r->page = page;
    r->n_entries = 0;
    r->n_bytes = 0;
}

static inline __attribute__((always_inline)) bool add_entries(TupleRebuild *r, unsigned column, unsigned width,
                                                              const HeapColumnOut *values)
{
    const size_t bytes = heap_width_bytes(width);
    const PageU64 *used = heap_used(r->page);
    TupleRef *refs = tuple_refs(r->page);
    TupleWriter w = {.bytes = r->bytes, .room = PAGE_BYTES, .len = r->n_bytes};
    for (unsigned slot = 0, row = 0, n_slots = heap_head(r->page)->n_slots; slot < n_slots; slot++) {
        if (!heap_bit(used, slot) || heap_bit(values->nulls, row++)) {
            continue;
        }
        const uint32_t start = w.len;
        HeapValue v = {.state = HEAP_PRESENT};
        memcpy(v.bytes, (const uint8_t *)values->data + (row - 1) * bytes, bytes);
        w.next = refs[slot].offset;
        uint8_t *payload = tuple_add(&w, column, width, heap_payload_bytes(width, &v));
        if (payload == NULL || heap_out_of_line(width, &v) > HEAP_INLINE_MAX) {
            return false;
        }
        (void)heap_payload_write(payload, width, &v);
        refs[slot] = (TupleRef){(uint16_t)w.next, (uint16_t)(refs[slot].len + w.len - start)};
        r->entries[r->n_entries].slot = (uint16_t)slot;
        r->entries[r->n_entries++].len = (uint16_t)(w.len - start);
    }
    r->n_bytes = w.len;
    return true;
}

bool tuple_rebuild_add(TupleRebuild *r, unsigned column, const HeapColumnOut *values)
{
    const unsigned width = heap_dir(r->page)[column].width;
    return width == HEAP_STRING ? add_entries(r, column, HEAP_STRING, values) : add_entries(r, column, width, values);
}

bool tuple_rebuild_finish(const TupleRebuild *r)
{
    const HeapHead *h = heap_head(r->page);
    TupleRef *refs = tuple_refs(r->page);
    if (h->arrays_end + r->n_bytes > h->strings_start) {
        return false;
    }
    for (unsigned slot = 0; slot < h->n_slots; slot++) {
        (void)tuple_allocate(r->page, slot, refs[slot].len);
        refs[slot].len = 0;
    }
    const uint8_t *from = r->bytes;
    for (uint32_t i = 0; i < r->n_entries; i++) {
        TupleRef *ref = &refs[r->entries[i].slot];
        memcpy(r->page + ref->offset + ref->len, from, r->entries[i].len);
        ref->len = (uint16_t)(ref->len + r->entries[i].len);
        from += r->entries[i].len;
    }
    return true;
}
