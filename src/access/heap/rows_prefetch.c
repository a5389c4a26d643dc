/*
 * access/heap/rows_prefetch.c: see rows_prefetch.h.
 */
#include "access/heap/rows_prefetch.h"

#include "access/heap/heap_int.h"
#include "storage/prefetch.h"

enum { COLUMNS_PREFETCHED = 8 };
STATIC_ASSERT(HEAP_DIR_AT + HEAP_COLUMNS_MAX * sizeof(HeapDir) <= PAGE_BYTES, "any column's entry lies in the page");

typedef struct StringRef {
    const uint8_t *page;
    const PageView *view;
} StringRef;

/* Returns how many of the values are strings. */
static unsigned prefetch_values(const uint8_t *page, size_t slot, const uint16_t *columns, unsigned n,
                                StringRef *out_strings)
{
    const HeapHead *h = heap_head_const(page);
    unsigned n_strings = 0;
    __builtin_prefetch(page + (heap_generations_at(h->n_columns, h->capacity) + slot) % PAGE_BYTES);
    for (unsigned i = 0; i < n && i < COLUMNS_PREFETCHED; i++) {
        const HeapDir d = heap_dir_const(page)[columns[i]];
        if (d.offset == 0 || d.width < HEAP_W1 || d.width > HEAP_STRING) {
            continue;
        }
        const uint8_t *value = page + ((d.offset + slot * heap_width_bytes(d.width)) & (PAGE_BYTES - sizeof(PageView)));
        __builtin_prefetch(value);
        if (d.width == HEAP_STRING) {
            out_strings[n_strings++] = (StringRef){page, (const PageView *)(const void *)value};
        }
    }
    return n_strings;
}

void rows_prefetch(Store *s, const Tid *tids, size_t n, const uint16_t *columns, unsigned n_columns)
{
    const unsigned n_rows = n < ROWS_PREFETCHED ? (unsigned)n : ROWS_PREFETCHED;
    PageId ids[ROWS_PREFETCHED];
    StringRef strings[ROWS_PREFETCHED * COLUMNS_PREFETCHED];
    unsigned n_strings = 0;
    if (n_rows == 0 || page_eq(tid_page(tids[0]), tid_page(tids[n_rows - 1]))) {
        return; /* neighbours share their cache lines */
    }
    for (unsigned i = 0; i < n_rows; i++) {
        ids[i] = tid_page(tids[i]);
    }
    buf_prefetch(s, ids, n_rows);
    for (unsigned i = 0; i < n_rows; i++) {
        const uint8_t *page = buf_peek(s, ids[i]);
        n_strings +=
            page != NULL ? prefetch_values(page, tid_slot(tids[i]), columns, n_columns, strings + n_strings) : 0;
    }
    for (unsigned i = 0; i < n_strings; i++) {
        const PageView view = *strings[i].view;
        if (view.len > HEAP_VIEW_INLINE && view.ref < PAGE_BYTES) {
            __builtin_prefetch(strings[i].page + view.ref);
            __builtin_prefetch(strings[i].page + (view.ref + view.len - 1) % PAGE_BYTES);
        }
    }
}
