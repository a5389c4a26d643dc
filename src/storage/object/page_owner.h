/*
 * storage/object/page_owner.h: where a page stands in an object.
 */
#ifndef RDB_STORAGE_OBJECT_PAGE_OWNER_H
#define RDB_STORAGE_OBJECT_PAGE_OWNER_H

#include "storage/storage.h"

/* Is the page one that object_page_at gives for some ordinal? Reads no page. */
bool object_has_page(StoreObject *o, PageId id);
/* The page's ordinal, also while it is free; ORDINAL_NONE if it is not the object's. Reads no page. */
uint32_t object_page_ordinal(StoreObject *o, PageId id);

#endif
