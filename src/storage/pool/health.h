/*
 * storage/pool/health.h: signs that this replica's storage is failing, so that another replica should take over.
 */
#ifndef RDB_STORAGE_POOL_HEALTH_H
#define RDB_STORAGE_POOL_HEALTH_H

#include "storage/storage.h"

/* The counts are since the store was opened. */
typedef struct StoreHealth {
    bool is_read_only;          /* a write of the data file has failed */
    bool has_io_error;          /* and not for lack of space, so opening the store again may help */
    uint64_t refused_for_space; /* operations that failed with ST_DISK_FULL */
    uint64_t damaged_reads;     /* of pages that fail their checksum or authentication; zeroed ones only in a copy */
} StoreHealth;

/* Returns the store's health indicators. Any thread may call it, and it takes no lock. */
StoreHealth store_health(Store *s);
/*
 * Returns whether operations are waiting for the disk: for clean frames, for a checkpoint, or for a file to grow. Any
 * thread may call it, and it does not wait.
 */
bool store_awaits_writes(Store *s);

#endif
