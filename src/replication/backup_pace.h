/*
 * replication/backup_pace.h: a backup rests while others write, because its reads delay the syncs of their commits.
 */
#ifndef RDB_REPLICATION_BACKUP_PACE_H
#define RDB_REPLICATION_BACKUP_PACE_H

#include "storage/storage.h"

typedef struct BackupPace {
    int64_t resumed_us; /* the end of the last rest, which may lie ahead */
    int64_t looked_us;  /* when the log ended at `looked_at` */
    Lsn looked_at;
    bool others_write;
    int64_t rested_us; /* in all */
} BackupPace;

/* Returns the pacing state of a backup that starts at `now_us`, when the log ends at `log_end`. */
BackupPace backup_pace_begin(int64_t now_us, Lsn log_end);
/*
 * Returns the time before which the next piece should not be sent, which is `now_us` unless others are writing much
 * log. It is called after a piece was sent, and not during a pause.
 */
int64_t backup_pace_next(BackupPace *p, int64_t now_us, Lsn log_end);

#endif
