/*
 * backup/start.c: see start.h.
 */
#include "backup/start.h"

#include "base/try.h"

/* A checkpoint's burst of writes delays commits, so by default one runs only to keep the log below a third of the backup. */
Status backup_open_copy(Ctx *cx, Store *store, BackupStart start, bool verifies, StoreCopy **out_copy)
{
    if (start != BACKUP_FROM_NEW_CHECKPOINT) {
        StoreCopy *copy = NULL;
        TRY(store_copy_open(cx, store, verifies, &copy));
        const uint64_t log_bytes = wal_end(store).v - store_copy_start(copy).v;
        if (start == BACKUP_FROM_LAST_CHECKPOINT || log_bytes <= store_copy_data_bytes(copy) / 2) {
            *out_copy = copy;
            return ST_OK;
        }
        store_copy_close(copy);
    }
    TRY(store_checkpoint(cx, store));
    return store_copy_open(cx, store, verifies, out_copy);
}
