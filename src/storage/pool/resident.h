/*
 * storage/pool/resident.h: asking whether a page is in the buffer pool, without reading it.
 */
#ifndef RDB_STORAGE_POOL_RESIDENT_H
#define RDB_STORAGE_POOL_RESIDENT_H

#include "storage/storage.h"

/* Returns whether the page is in the buffer pool, as far as can be seen without a lock. */
bool buf_resident(Store *s, PageId id);
/*
 * Returns whether the page is in the pool and has been used again well after it was read. Only clock eviction tracks
 * that. Under another policy every resident page counts as reused.
 */
bool buf_is_reused(Store *s, PageId id);

#endif
