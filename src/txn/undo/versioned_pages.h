/*
 * txn/undo/versioned_pages.h: a bit for each page that has a version table, to be read without a latch. Private to
 * txn/.
 *
 * It is a radix tree over page ids that only grows, by 16 bytes for 64 pages. Those pages share the time at which one
 * of their bits was last cleared. A page's bit changes under its exclusive latch.
 */
#ifndef RDB_TXN_UNDO_VERSIONED_PAGES_H
#define RDB_TXN_UNDO_VERSIONED_PAGES_H

#include <stdatomic.h>

#include "base/ctx.h"
#include "base/ids.h"

/* Starts as zeros. */
typedef struct VersionedPages {
    _Atomic uint64_t clock; /* rises whenever a bit is cleared */
    void *_Atomic root;
} VersionedPages;

/* Sets the page's bit, allocating tree nodes from `budget` if necessary. Returns false if there is no memory. */
MUST_CHECK bool versioned_pages_set(VersionedPages *v, Budget *budget, PageId page);

/* Clears the page's bit, which must be set, and advances the clock. */
void versioned_pages_clear(VersionedPages *v, PageId page);

/*
 * Returns true only if the page's bit has been clear ever since the clock showed `since`. It may return false although
 * that is so, if the bit of a neighbouring page was cleared meanwhile.
 */
bool versioned_pages_stayed_clear(VersionedPages *v, PageId page, uint64_t since);

/* Frees the tree. */
void versioned_pages_done(VersionedPages *v, Budget *budget);

#endif
