/*
 * storage/pool/page_latch.h: waiting for the latch of a page, whose frame may get another page meanwhile (L4 of latch.c).
 */
#ifndef RDB_STORAGE_POOL_PAGE_LATCH_H
#define RDB_STORAGE_POOL_PAGE_LATCH_H

#include "storage/storage.h"

/* False, without the latch: the page has left the frame. After true the caller still has to look which page is there. */
MUST_CHECK bool frame_latch_page(BufFrame *f, PageId id, LatchMode mode);
/* The frame, which is latched exclusively, has lost its page. Wakes the threads that wait for that. */
void frame_dismiss_waiters(BufFrame *f);

#endif
