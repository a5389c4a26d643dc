/*
 * storage/prefetch.h: pages that are about to be fixed, brought near the processor.
 *
 * Key idea: a page that an index leads to costs three cache misses one after the other: the page table, the frame, the page. Of many pages that are
 * known together they overlap. Nothing is read from the disk, latched or counted: it is only a hint.
 */
#ifndef RDB_STORAGE_PREFETCH_H
#define RDB_STORAGE_PREFETCH_H

#include "storage/storage.h"

void buf_prefetch(const Store *s, const PageId *ids, unsigned n);
/* Where the page probably lies, or NULL. As with buf_opt_begin, its bytes may be anything, and sanitizer builds give none. */
const uint8_t *buf_peek(Store *s, PageId id);

#endif
