/*
 * storage/object/unlogged.h: objects whose content lasts only as long as the store that made them is open.
 *
 * Their space is logged as that of all objects, so nothing leaks. Changes of their rows and entries are not, and their pages
 * are written only to make room in the pool. After a restart, on a follower and in a backup such an object is *abandoned*:
 * object_page_at finds none of its pages, so it reads as empty. It may only be dropped.
 */
#ifndef RDB_STORAGE_OBJECT_UNLOGGED_H
#define RDB_STORAGE_OBJECT_UNLOGGED_H

#include "storage/storage.h"

/* Its creator adds this to what object_new_id gives. So each page and each undo record tells the kind of its object. */
#define OBJECT_UNLOGGED (UINT64_C(1) << 62)

/* Returns whether the id is that of an unlogged object. */
static inline bool object_is_unlogged(ObjId id)
{
    return (id.v & OBJECT_UNLOGGED) != 0;
}

/* Returns the id without its OBJECT_UNLOGGED bit. */
static inline uint64_t object_number(ObjId id)
{
    return id.v & ~OBJECT_UNLOGGED;
}

/* Returns whether the object is unlogged and was not created by this open store, so that its content is gone. */
bool object_is_abandoned(Store *s, ObjId id);

#endif
