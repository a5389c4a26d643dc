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

typedef enum PageSource {
    SOURCE_PAGE,
    SOURCE_NONE,      /* it has no rows */
    SOURCE_GROUP,     /* the row group at hand */
    SOURCE_NEW_GROUP, /* another one: reading it ends the life of the strings that the last one gave */
} PageSource;

PageSource frozen_scan_source(FrozenScan *f, StoreObject *table, uint32_t ordinal);
/* After SOURCE_NONE for `ordinal`: how many pages from it on, and before `end`, have that source. At least one. */
uint32_t frozen_scan_rowless_run(const FrozenScan *f, uint32_t ordinal, uint32_t end);
/* Reads pages from `ordinal` on, and before `end`. With io_batch->n_pages 0 the source of that page is to be asked again. */
STATUS frozen_scan_read(Op *op, FrozenScan *f, const GroupQuery *query, uint32_t ordinal, uint32_t end,
                        GroupBatch *io_batch);

static inline void frozen_scan_restart(FrozenScan *f)
{
    f->start = 0;
}
static inline void frozen_scan_end(FrozenScan *f)
{
    group_scan_free(f->group);
}

#endif
