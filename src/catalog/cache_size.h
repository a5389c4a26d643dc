/*
 * catalog/cache_size.h: takes memory back from the cache of catalog entries.
 *
 * Freeing an entry closes its table and indexes, so the caller must hold no lock or latch. An entry that a statement or
 * a plan holds is freed when that releases it.
 */
#ifndef RDB_CATALOG_CACHE_SIZE_H
#define RDB_CATALOG_CACHE_SIZE_H

#include "catalog/catalog.h"

/* Evicts entries of at least `bytes` together, or all. Returns false if there was none. */
bool catalog_cache_evict(Catalog *c, size_t bytes);
/* Evicts entries while the cache is larger than the memory that is left to spare. */
void catalog_cache_trim(Catalog *c);

#endif
