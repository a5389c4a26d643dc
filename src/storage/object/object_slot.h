/*
 * storage/object/object_slot.h: objects that take no page while they are empty.
 *
 * Such an object begins as a *slot* in a page that it shares with others. Its ObjectRef.header is then the slot's
 * *address*: a number that no page has, and that names the object for its whole life. The object gets its header page
 * with its first page. Callers use both kinds of objects alike.
 */
#ifndef RDB_STORAGE_OBJECT_OBJECT_SLOT_H
#define RDB_STORAGE_OBJECT_OBJECT_SLOT_H

#include "storage/storage.h"

/* An address is a page id, and above it the slot's number plus one. */
enum { ADDRESS_PAGE_BITS = 40, ADDRESS_BITS = 48 };

/* Returns whether the object was created as a slot, so that ref.header is a slot's address. */
static inline bool object_has_slot(ObjectRef ref)
{
    return ref.header.v >> ADDRESS_PAGE_BITS != 0;
}

/* Returns the page that holds the object's slot, or its header page if it has no slot. */
static inline PageId object_home(ObjectRef ref)
{
    return (PageId){ref.header.v & ((UINT64_C(1) << ADDRESS_PAGE_BITS) - 1)};
}

/*
 * Calls `make` unless the page with ordinal 0 is in use. Only one caller of an object is in `make` at a time, and it gets
 * that ordinal from op_take_page if nobody else takes pages meanwhile. No latch may be held.
 */
STATUS object_make_first_page(Ctx *cx, StoreObject *o, Status (*make)(Ctx *cx, StoreObject *o, void *arg), void *arg);

#endif
