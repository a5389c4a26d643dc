/*
 * access/encoded/deletes.h: the steps of a delete, in plain and frozen pages alike.
 *
 * The patch of a frozen page (storage/frozen/patch.h) has two bits for each slot, from the lowest of a byte on: 0 as in the
 * row group, 1 marked as deleted, 2 freed.
 */
#ifndef RDB_ACCESS_ENCODED_DELETES_H
#define RDB_ACCESS_ENCODED_DELETES_H

#include "access/heap/heap.h"
#include "storage/frozen/patch.h"

/* A change by heap_mark_build, or by heap_free_build of marked rows. Its operation needs patch_wal_bytes more. */
typedef struct HeapDelete {
    BufFrame *frame;
    PatchEdit edit; /* if it is frozen */
} HeapDelete;

/* The page is latched exclusively. ST_NOT_FOUND: it is frozen, has no marks, and needs heap_delete_prepare. */
STATUS heap_delete_begin(Ctx *cx, BufFrame *frame, HeapDelete *out_delete);
/* The same for a page in which `slot` is marked. */
STATUS heap_delete_resume(Ctx *cx, BufFrame *frame, unsigned slot, HeapDelete *out_delete);
Lsn heap_delete_log(StoreOp *op, HeapDelete *d, const HeapData *data, uint8_t flags, TxnId txn, const void *body,
                    uint32_t body_len);
void heap_delete_end(const HeapDelete *d);
STATUS heap_delete_prepare(Ctx *cx, StoreObject *table, PageId id); /* as page_thaw */

/* For rebuilding. The page has its skeleton; for the second, the values too unless the first has returned true. */
bool deletes_free_all(const Patch *patch, const uint8_t *page);
STATUS deletes_apply(Ctx *cx, const Patch *patch, uint8_t *page);

#endif
