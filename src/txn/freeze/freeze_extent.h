/*
 * txn/freeze/freeze_extent.h: deciding whether to freeze one extent of a table, and freezing it. It is private to txn/.
 */
#ifndef RDB_TXN_FREEZE_EXTENT_H
#define RDB_TXN_FREEZE_EXTENT_H

#include "storage/storage.h"

typedef struct FreezeRule {
    Lsn cold;         /* no page may have changed after this LSN; LSN_NONE: nothing is cold yet */
    Lsn long_cold;    /* replaces `cold` if many pages have rows of several transactions */
    bool everything;  /* freeze however little is gained */
    bool looks_again; /* examine a settled extent too: a dirty page may have changed unnoticed */
    bool replaces;    /* an extent with frozen pages may get a new row group */
} FreezeRule;

/*
 * Freezes the extent that begins at ordinal `start` into a row group, if `rule` allows it. It does nothing if the
 * extent changed too recently, or is *settled*: examined already and unchanged since. *out_worked is false in those
 * cases. Damage is logged as a warning, and leaves the extent unfrozen.
 */
STATUS freeze_extent(Ctx *cx, StoreObject *o, uint32_t start, const FreezeRule *rule, bool *out_worked);

#endif
