/*
 * backup/series.h: a *series* is a folder whose folders are backups. Scheduled ones are named TIME-HISTORY.
 *
 * R1  Only scheduled backups of one history expire, and only the log of that history. So a restored copy removes nothing of its original.
 * R2  The newest backup that has ended before the period of retention stays, with its chain and all later backups.
 * R3  Nothing expires unless that backup has just been verified.
 * R4  A backup is removed before its base, and its descriptor first. So whatever is listed as complete can be restored.
 * R5  Within a history, "older" and "newer" go by the position in the log, because a clock can be set back.
 */
#ifndef RDB_BACKUP_SERIES_H
#define RDB_BACKUP_SERIES_H

#include "backup/packed/packed.h"

typedef enum SeriesState { SERIES_COMPLETE, SERIES_UNFINISHED, SERIES_UNREADABLE, SERIES_COLD } SeriesState;

enum { SERIES_NAME_BYTES = 256 };

typedef struct SeriesEntry {
    char name[SERIES_NAME_BYTES];
    SeriesState state;
    BackupInfo info; /* if it is complete */
    bool is_stale;   /* it may have been removed since it was read */
} SeriesEntry;
typedef VEC(SeriesEntry) Series;

/* Writes the name of a scheduled backup: its time in UTC, followed by its history. */
void series_name(int64_t time_us, HistoryId history, char out_name[SERIES_NAME_BYTES]);

/* Compares two SeriesEntry of one history, as for qsort (R5). */
int series_order(const void *a, const void *b);

/*
 * Replaces the entries by those that the folder has now, the oldest first. Complete ones that were listed before are
 * not read again. With a history, it lists only the scheduled backups of that; 0 = all backups, in the order of their
 * times.
 */
STATUS series_list(Ctx *cx, Vfs *folder, HistoryId scheduled_by, Series *io_series);
/* Returns the newest complete backup that ended at or before `until_us`, or NULL. */
const SeriesEntry *series_newest(const Series *series, int64_t until_us);
/* Returns the oldest backup that is left of the chain of `entry`, which must be complete. */
const SeriesEntry *series_chain_start(const Series *series, const SeriesEntry *entry);
/*
 * Returns the oldest backup that restores to `since_us` or later need, bases included (R2). NULL means that all stay.
 */
const SeriesEntry *series_oldest_kept(const Series *series, int64_t since_us);
/* Opens the files of one backup of the series, as backup_open_files does. */
STATUS series_open_files(Ctx *cx, Vfs *folder, const SeriesEntry *entry, Vfs **out_files);
/* Hashes the file rustdb.version of a backup's files or of a data directory. */
STATUS series_hash_version(Ctx *cx, Vfs *files, uint64_t *out_hash);

/*
 * Removes the unfinished backups whose names sort before `before_name`, skipping those that a bucket refuses to remove.
 * `series` must list the scheduled backups of one history.
 */
STATUS series_remove_unfinished(Ctx *cx, Vfs *folder, const Series *series, const char *before_name);
/*
 * Removes the backups, and the log of `archive` unless that is NULL, which no restore to `since_us` or later needs. If
 * a bucket refuses to remove some, it goes on with the others, and then fails with that refusal.
 */
STATUS series_expire(Ctx *cx, Vfs *folder, Series *series, int64_t since_us, Vfs *archive, Log *log);

#endif
