/*
 * access/heap/rows_prefetch.h: bringing rows that are about to be fetched into the processor's cache.
 *
 * A row costs dependent cache misses for its page's header, its values and their strings. Each of these steps is taken
 * for all rows before the next, so that the misses overlap (group prefetching). Pages are read without a latch; their
 * contents only choose addresses within the same page.
 */
#ifndef RDB_ACCESS_ROWS_PREFETCH_H
#define RDB_ACCESS_ROWS_PREFETCH_H

#include "storage/storage.h"

enum {
    ROWS_PREFETCHED = 16
}; /* the headers of all pages fall into a few cache sets, and more would evict each other */

/*
 * Prefetches the given columns of the first ROWS_PREFETCHED of the `n` rows into the processor's cache. It skips pages
 * that are not in the buffer pool, and does nothing if the first and the last of those rows share a page.
 */
void rows_prefetch(Store *s, const Tid *tids, size_t n, const uint16_t *columns, unsigned n_columns);

#endif
