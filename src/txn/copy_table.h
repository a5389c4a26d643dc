/*
 * txn/copy_table.h: copying a table page by page while others change it.
 *
 * A private image of each page is rolled back to the snapshot, gets references to copies of its long values, and is
 * logged whole. The buffer pool rebuilds frozen pages for this, and the copy is frozen later like any table.
 */
#ifndef RDB_TXN_COPY_TABLE_H
#define RDB_TXN_COPY_TABLE_H

#include "access/copy/tid_map.h"
#include "txn/txn.h"

/*
 * Copies the rows of `from` that t's snapshot sees into the empty table `to`, which t has created, and records their
 * old and new TIDs in the empty `map`. The copied rows are visible to every snapshot. The caller keeps the table's
 * columns from changing.
 */
STATUS txn_copy_table(Ctx *cx, Txn *t, TxnTable *from, const HeapShape *shape, TxnTable *to, TidMap *map);

/* ---- for this folder ---- */

typedef struct PageImage {
    alignas(16) uint8_t page[PAGE_BYTES];
    uint8_t scratch[HEAP_DATA_MAX];
    Tid left_out[HEAP_SLOTS_MAX]; /* visible rows that are packed, or whose version does not fit the page */
    uint32_t n_left_out;
} PageImage;

/*
 * Fills *out with a private copy of page `id` as the transaction's snapshot sees it. Returns ST_NOT_FOUND, without an
 * error message, if the page holds no rows. It is defined in read.c.
 */
STATUS page_image_read(Ctx *cx, Txn *t, TxnTable *tb, PageId id, PageImage *out);

/*
 * Copies the long value at *io_ref, which the snapshot sees, from table `from` to table `to`, and sets *io_ref to the
 * copy. It uses cx->arena, and is defined in insert.c.
 */
STATUS overflow_copy(Ctx *cx, Txn *t, TxnTable *from, TxnTable *to, uint32_t value_len, PageId *io_ref);

#endif
