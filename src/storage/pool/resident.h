/*
 * storage/pool/resident.h: asking whether a page is in the buffer pool, without reading it.
 */
#ifndef RDB_STORAGE_POOL_RESIDENT_H
#define RDB_STORAGE_POOL_RESIDENT_H

#include "storage/storage.h"

bool buf_resident(Store *s, PageId id); /* as far as can be seen without a lock */
/* It is resident, and has been used again well after it came in. Only the clock knows that; otherwise any page has. */
bool buf_is_reused(Store *s, PageId id);

#endif
