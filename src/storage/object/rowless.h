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

/* Notes a latched page of the object, if it is an overflow page. */
void object_note_overflow_page(StoreObject *o, const BufFrame *f);
/* The same for a page in which a scan has just met no row. No latch may be held. It reads nothing, and never fails. */
void object_learn_rowless(Ctx *cx, StoreObject *o, uint32_t ordinal);
/* object_page_at, but false also for a page that is known to hold no rows. */
bool object_row_page_at(StoreObject *o, uint32_t ordinal, PageId *out_id);
/* object_read_ahead without those pages. */
void object_read_rows_ahead(Ctx *cx, StoreObject *o, ReadAhead *ra, uint32_t ordinal);

#endif
