/*
 * storage/store_feature.h: the forms of pages and log records that an earlier release can neither read nor replay.
 *
 * A store writes such a form only once it is allowed. Reading and redo never ask. Any thread; no waiting.
 */
#ifndef RDB_STORAGE_STORE_FEATURE_H
#define RDB_STORAGE_STORE_FEATURE_H

#include "storage/storage.h"

typedef enum StoreFeature {
    STORE_OBJECT_SLOTS,  /* object_create makes slots (object/object_slot.h) */
    STORE_PATCHES,       /* deletes of frozen rows thaw no page (frozen/patch.h) */
    STORE_CHAIN_TAGS,    /* new chains of overflow pages get a tag (access/long/overflow_int.h) */
    STORE_COMPACT_PAGES, /* NULLs take no room in table pages */
    STORE_SHARED_KEYS,   /* a B+tree leaf stores a repeated key once */
    STORE_SHARED_VALUES, /* a row that moves keeps its long values */
    STORE_FREED_PAGES,   /* a table gives back pages that have no row */
    STORE_BACKUP_STATUS, /* a cluster logs its BackupStatus (archive/backup_status.h) */
    STORE_CLOCK_RECORDS, /* the faults of the wall clock are logged (archive/clock_log.h) */
    STORE_FEATURE_COUNT
} StoreFeature;

/* Lets the store write this form until it is closed. Call it once no earlier release can read the store or its WAL. */
void store_allow(Store *s, StoreFeature feature);
/* Returns whether store_allow has been called for the feature. */
bool store_allows(const Store *s, StoreFeature feature);

#endif
