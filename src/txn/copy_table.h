/*
 * txn/copy_table.h: copying a table page by page while others change it.
 *
 * Key idea: a private image of each page is rolled back to the snapshot, gets references to copies of its long values,
 * and is logged whole. Frozen pages are rebuilt by the pool, and the copy freezes in its own time.
 */
#ifndef RDB_TXN_COPY_TABLE_H
#define RDB_TXN_COPY_TABLE_H

#include "access/copy/tid_map.h"
#include "txn/txn.h"

/*
 * Copies the rows that t's snapshot sees into `to`, which t has created, and adds their addresses to `map`. They are
 * visible to every snapshot there. The caller keeps the table's columns from changing.
 */
STATUS txn_copy_table(Ctx *cx, Txn *t, TxnTable *from, const HeapShape *shape, TxnTable *to, TidMap *map);

/* ---- for this folder ---- */

typedef struct PageImage {
    _Alignas(16) uint8_t page[PAGE_BYTES];
    uint8_t scratch[HEAP_DATA_MAX];
    Tid left_out[HEAP_SLOTS_MAX]; /* visible rows that are packed, or whose version does not fit the page */
    uint32_t n_left_out;
} PageImage;

/* read.c: the page as the snapshot sees it. ST_NOT_FOUND, without an error: it is no page of rows. */
STATUS page_image_read(Ctx *cx, Txn *t, TxnTable *tb, PageId id, PageImage *out);
/* insert.c: copies a long value that the snapshot sees. Uses cx->arena. */
STATUS overflow_copy(Ctx *cx, Txn *t, TxnTable *from, TxnTable *to, uint32_t value_len, PageId *io_ref);

#endif
