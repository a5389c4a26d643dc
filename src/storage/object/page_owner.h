/*
 * storage/object/page_owner.h: whether a page that a client names belongs to an object.
 */
#ifndef RDB_STORAGE_OBJECT_PAGE_OWNER_H
#define RDB_STORAGE_OBJECT_PAGE_OWNER_H

#include "storage/storage.h"

/* Is the page one that object_page_at gives for some ordinal? Reads no page. */
bool object_has_page(StoreObject *o, PageId id);

#endif
