/*
 * storage/pool/warm.h: filling the pool after a start with the pages that it held before.
 *
 * The file `pool_pages` lists them. It is only a hint: it may be missing, old or damaged, and backups leave it out.
 */
#ifndef RDB_STORAGE_POOL_WARM_H
#define RDB_STORAGE_POOL_WARM_H

#include "storage/storage.h"

#define POOL_PAGES_FILE "pool_pages"

/*
 * Starts a thread that reads the listed pages into free frames, and then writes the list anew from time to time and when the
 * store stops. Called at most once. A failure is logged, and leaves the pool cold.
 */
void store_keep_warm(Store *s);
/* Stops the thread of store_keep_warm, if there is one, and waits for it. store_stop_threads calls it. */
void warmer_stop(Store *s);

#endif
