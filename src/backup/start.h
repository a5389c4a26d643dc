/*
 * backup/start.h: the checkpoint that a backup starts from.
 */
#ifndef RDB_BACKUP_START_H
#define RDB_BACKUP_START_H

#include "storage/copy/store_copy.h"

/* The numbers are sent to other groups. */
typedef enum BackupStart {
    BACKUP_FROM_RECENT_CHECKPOINT, /* "spread": the last one, unless much log has followed it */
    BACKUP_FROM_NEW_CHECKPOINT,
    BACKUP_FROM_LAST_CHECKPOINT,
} BackupStart;

/* Opens a copy of the store with store_copy_open, after a new checkpoint if `start` calls for one. */
STATUS backup_open_copy(Ctx *cx, Store *store, BackupStart start, bool verifies, StoreCopy **out_copy);

#endif
