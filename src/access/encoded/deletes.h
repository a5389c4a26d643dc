/*
 * access/encoded/deletes.h: logging the steps of a delete (mark, unmark, free) in plain and frozen pages alike.
 *
 * A frozen page's rows are stored only in its row group. Its deletes are in its *patch* (storage/frozen/patch.h), a
 * delete vector with two bits for each slot, from the lowest bit of a byte on: 0 unchanged, 1 marked as deleted, 2
 * freed.
 */
#ifndef RDB_ACCESS_ENCODED_DELETES_H
#define RDB_ACCESS_ENCODED_DELETES_H

#include "access/heap/heap.h"
#include "storage/frozen/patch.h"

/*
 * The state of one change that heap_mark_build makes, or that heap_free_build makes of marked rows. Its operation must
 * reserve patch_wal_bytes more WAL.
 */
typedef struct HeapDelete {
    BufFrame *frame;
    PatchEdit edit; /* used only if the page is frozen */
} HeapDelete;

/*
 * Begins a delete in the exclusively latched page `frame`, and opens the page's patch if it is frozen. Returns
 * ST_NOT_FOUND if the page is frozen, has no delete marks, and needs heap_delete_prepare first.
 */
STATUS heap_delete_begin(Ctx *cx, BufFrame *frame, HeapDelete *out_delete);

/*
 * Begins a later step of a delete (unmarking or freeing) in an exclusively latched page in which `slot` is already
 * marked. Fails with ST_CORRUPTED if a frozen page has lost the mark or its patch.
 */
STATUS heap_delete_resume(Ctx *cx, BufFrame *frame, unsigned slot, HeapDelete *out_delete);

/*
 * Applies and logs the change `data`, and returns the LSN of the record. It calls heap_log for a plain page; for a
 * frozen page it also records the change in the patch.
 */
Lsn heap_delete_log(StoreOp *op, HeapDelete *d, const HeapData *data, uint8_t flags, TxnId txn, const void *body,
                    uint32_t body_len);

/* Ends what heap_delete_begin or heap_delete_resume began: releases the patch if the page is frozen. */
void heap_delete_end(const HeapDelete *d);

/*
 * Provides the frozen page `id` with a patch, so that heap_delete_begin can be tried again. The rules for calling it
 * are those of page_thaw.
 */
STATUS heap_delete_prepare(Ctx *cx, StoreObject *table, PageId id);

/*
 * Returns whether the patch frees every row of a page that is being rebuilt. The page needs only its skeleton
 * (row_group_format.h).
 */
bool deletes_free_all(const Patch *patch, const uint8_t *page);

/*
 * Marks and frees the rows of a page that is being rebuilt, as its patch says. The page must have its skeleton and,
 * unless deletes_free_all returned true, its values. Fails with ST_CORRUPTED if the patch names a slot without a row.
 */
STATUS deletes_apply(Ctx *cx, const Patch *patch, uint8_t *page);

#endif
