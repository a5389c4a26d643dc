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

/* Returns the object's cache, or NULL if none was set. */
ObjectCache *object_cache(StoreObject *o);
/*
 * Installs `cache` as the object's cache, and returns it. If one was set before, it frees `cache` and returns that one.
 */
ObjectCache *object_set_cache(StoreObject *o, ObjectCache *cache);

#endif
