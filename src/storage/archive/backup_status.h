/*
 * storage/archive/backup_status.h: what is known of a store's archive and backups, in a form that outlasts a restart
 * and a failover.
 *
 * A single server keeps it in the file "backup.status". In a cluster the leader logs it with the archive's state, so
 * every replica has it. It belongs to one history, so a restored copy begins without one. No restore depends on it: a
 * damaged file is ignored, and a failure to save it is only logged.
 *
 * Times are microseconds since 1970, and 0 is none. Any thread may call these functions.
 */
#ifndef RDB_STORAGE_ARCHIVE_BACKUP_STATUS_H
#define RDB_STORAGE_ARCHIVE_BACKUP_STATUS_H

#include "storage/archive/backup_label.h"

typedef struct ArchiveStatus {
    int64_t complete_us; /* when the archive was last complete; a single server saves it only while archiving fails */
    uint64_t is_failing;
} ArchiveStatus;

typedef struct ScheduleStatus {
    uint64_t places;         /* a hash of the settings that say where the backups and the archive are */
    uint64_t used_directory; /* a hash of the last backup_directory that was seen to have backups */
    uint32_t is_failing, is_check_failing;
    uint64_t n_stored, stored_bytes;
    int64_t oldest_us, newest_us;
    int64_t checked_us, restorable_from_us, restorable_until_us;
} ScheduleStatus;

typedef struct BackupStatus {
    HistoryId history;
    int64_t last_backup_us; /* the end of the last complete backup, scheduled or not */
    ArchiveStatus archive;
    ScheduleStatus schedule;
} BackupStatus;
STATIC_ASSERT(sizeof(BackupStatus) == 112, "on-disk format");

/* Returns a copy of the status. All but its history is zero if nothing is known. */
BackupStatus backup_status(Store *s);

/* Each of these replaces one part of the status, and saves a change. The store must not be a follower's. */
void backup_status_set_last_backup(Store *s, int64_t time_us);
void backup_status_set_archive(Store *s, ArchiveStatus archive);
void backup_status_set_schedule(Store *s, const ScheduleStatus *schedule);

#endif
