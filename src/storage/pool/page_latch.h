/*
 * storage/pool/page_latch.h: waiting for the latch of a page, whose frame may get another page meanwhile (L4 of latch.c).
 */
#ifndef RDB_STORAGE_POOL_PAGE_LATCH_H
#define RDB_STORAGE_POOL_PAGE_LATCH_H

#include "storage/storage.h"

/*
 * Waits for the latch of a frame that is expected to hold page `id`. Returns false, without the latch, if the page has
 * left the frame. After true the caller must still check which page the frame holds.
 */
MUST_CHECK bool frame_latch_page(BufFrame *f, PageId id, LatchMode mode);
/* Wakes the threads that wait for a page which has left the frame. The frame is latched exclusively. */
void frame_dismiss_waiters(BufFrame *f);

#endif
