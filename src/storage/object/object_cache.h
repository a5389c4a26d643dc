/*
 * storage/object/object_cache.h: what a higher layer keeps in memory for an open object, shared by all of its handles.
 */
#ifndef RDB_STORAGE_OBJECT_OBJECT_CACHE_H
#define RDB_STORAGE_OBJECT_OBJECT_CACHE_H

#include "storage/storage.h"

/* The first member of the owner's structure. `free` is called when the object's last handle closes. */
typedef struct ObjectCache {
    void (*free)(struct ObjectCache *cache);
} ObjectCache;

ObjectCache *object_cache(StoreObject *o); /* NULL: none was set */
/* Returns the object's cache. If another thread has set one first, `cache` is freed. */
ObjectCache *object_set_cache(StoreObject *o, ObjectCache *cache);

#endif
