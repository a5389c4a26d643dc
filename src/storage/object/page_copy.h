/*
 * storage/object/page_copy.h: giving an object a copy of a page.
 */
#ifndef RDB_STORAGE_OBJECT_PAGE_COPY_H
#define RDB_STORAGE_OBJECT_PAGE_COPY_H

#include "storage/storage.h"

/*
 * Adds a page with the type and body of `io_page`, whose header then has the new page's id, object and ordinal. Its space
 * class is 0. Nothing undoes this, so the object must be one that a rollback drops.
 */
STATUS object_add_copy(Ctx *cx, StoreObject *o, uint8_t io_page[PAGE_BYTES]);

#endif
