/*
 * exec/scan/frozen_scan.h: the part of a table scan that reads frozen pages from their row groups. Private.
 */
#ifndef RDB_EXEC_FROZEN_SCAN_H
#define RDB_EXEC_FROZEN_SCAN_H

#include "exec/exec_int.h"
#include "txn/freeze/freeze.h"

/* Starts as zeros. */
typedef struct FrozenScan {
    uint32_t start;   /* the first ordinal of the extent at hand; 0 = none */
    uint64_t frozen;  /* its pages that come from the row group */
    uint64_t rowless; /* its pages that have no rows for the snapshot */
    bool is_entered;
    GroupScan *group; /* NULL until it is needed */
} FrozenScan;

/* Where a scan finds the rows of a page. */
typedef enum PageSource {
    SOURCE_PAGE,
    SOURCE_NONE,      /* it has no rows */
    SOURCE_GROUP,     /* the row group at hand */
    SOURCE_NEW_GROUP, /* another row group; reading it invalidates the strings of the last one */
} PageSource;

/* Returns where the rows of the table's page `ordinal` are to be read, and makes its extent the current one. */
PageSource frozen_scan_source(FrozenScan *f, StoreObject *table, uint32_t ordinal);
/*
 * Returns how many consecutive pages from `ordinal` on, and before `end`, have no rows. frozen_scan_source must have
 * returned SOURCE_NONE for `ordinal`, so the result is at least 1.
 */
uint32_t frozen_scan_rowless_run(const FrozenScan *f, uint32_t ordinal, uint32_t end);
/*
 * Reads consecutive frozen pages from `ordinal` on, and before `end`, from their row group into *io_batch. If
 * io_batch->n_pages is then 0, ask frozen_scan_source for that page again.
 */
STATUS frozen_scan_read(Op *op, FrozenScan *f, const GroupQuery *query, uint32_t ordinal, uint32_t end,
                        GroupBatch *io_batch);

/* Forgets the current extent, for a rescan. */
static inline void frozen_scan_restart(FrozenScan *f)
{
    f->start = 0;
}
/* Frees the reader of row groups, if there is one. */
static inline void frozen_scan_end(FrozenScan *f)
{
    group_scan_free(f->group);
}

#endif
