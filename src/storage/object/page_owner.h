/*
 * storage/object/page_owner.h: finds whether a page belongs to an object, and its ordinal there.
 */
#ifndef RDB_STORAGE_OBJECT_PAGE_OWNER_H
#define RDB_STORAGE_OBJECT_PAGE_OWNER_H

#include "storage/storage.h"

/*
 * Returns whether the page is one that the object uses, so that object_page_at gives it for some ordinal. Reads no
 * page.
 */
bool object_has_page(StoreObject *o, PageId id);
/*
 * Returns the page's ordinal in the object, also while it is free, or ORDINAL_NONE if it is not the object's. Reads no
 * page.
 */
uint32_t object_page_ordinal(StoreObject *o, PageId id);

#endif
