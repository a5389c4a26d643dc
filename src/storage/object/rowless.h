/*
 * storage/object/rowless.h: a hint by which scans pass over the pages of long values, which lie among those of rows.
 *
 * The hint is a bit for each page of an extent, in the object's handle (ExtentView.rowless). It is set only under the
 * page's latch while the page is in use, and cleared when the page is given back. So it never hides a row. A restart
 * loses it, and the next scan learns it again.
 */
#ifndef RDB_STORAGE_OBJECT_ROWLESS_H
#define RDB_STORAGE_OBJECT_ROWLESS_H

#include "storage/storage.h"

/* Sets the hint for a latched page of the object, if it is an overflow page. */
void object_note_overflow_page(StoreObject *o, const BufFrame *f);
/*
 * Sets the hint for the page at `ordinal`, in which a scan has just found no row, if it is an overflow page in the
 * buffer pool. No latch may be held. It reads nothing from disk, and never fails.
 */
void object_learn_rowless(Ctx *cx, StoreObject *o, uint32_t ordinal);
/* Looks up the page at `ordinal` as object_page_at does, but also returns false for a page known to hold no rows. */
bool object_row_page_at(StoreObject *o, uint32_t ordinal, PageId *out_id);
/* Reads ahead as object_read_ahead does, but skips the pages that are known to hold no rows. */
void object_read_rows_ahead(Ctx *cx, StoreObject *o, ReadAhead *ra, uint32_t ordinal);

#endif
