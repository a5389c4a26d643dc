/*
 * access/usage.h: statistics on how the pages of a table or B+tree are filled, like those of pgstattuple.
 *
 * Pages are latched one at a time and no snapshot is used, so the figures are exact only while nobody writes.
 */
#ifndef RDB_ACCESS_USAGE_H
#define RDB_ACCESS_USAGE_H

#include "storage/storage.h"

typedef struct PageUsage {
    uint64_t pages; /* of the object, free ones included */
    /* Rows, or entries of leaves. A page is stored by columns, so its rows share its bytes evenly. */
    uint64_t live, live_bytes;
    uint64_t dead, dead_bytes; /* deleted, and not yet purged */
    uint64_t free_bytes;
    uint64_t free_pages;
    /* Of a tree: */
    uint32_t root_level; /* 0 = the root is a leaf */
    uint32_t root_ordinal;
    uint64_t inner_pages, leaf_pages;
    uint64_t empty_leaves;
    uint64_t scattered_leaves; /* whose right sibling lies before them */
    uint64_t leaf_bytes, leaf_free_bytes;
} PageUsage;

/*
 * Reads every page of a table or B+tree and returns its usage statistics. The caller holds a lock that keeps the object
 * from being dropped.
 */
STATUS page_usage(Ctx *cx, StoreObject *o, PageUsage *out_usage);

#endif
