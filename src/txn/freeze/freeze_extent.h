/*
 * txn/freeze/freeze_extent.h: deciding about one extent of a table, and freezing it. Private.
 */
#ifndef RDB_TXN_FREEZE_EXTENT_H
#define RDB_TXN_FREEZE_EXTENT_H

#include "storage/storage.h"

typedef struct FreezeRule {
    Lsn cold;         /* no page may have a change beyond it (LSN_NONE: nothing is cold yet), */
    Lsn long_cold;    /* or beyond this one, if many pages have rows of several transactions */
    bool everything;  /* however little is gained */
    bool looks_again; /* at a settled extent: a page that was dirty before may have changed unnoticed */
    bool replaces;    /* an extent with frozen pages may get a new row group */
} FreezeRule;

/* Does nothing if the extent that begins at ordinal `start` is settled or too warm. *out_worked: it has read the extent. */
STATUS freeze_extent(Ctx *cx, StoreObject *o, uint32_t start, const FreezeRule *rule, bool *out_worked);

#endif
