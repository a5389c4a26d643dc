/*
 * storage/archive/backup_label.h: the file that makes a directory a backup.
 *
 * store_open of a directory with this file replays the log exactly up to `stop`, fails if the log ends earlier, begins
 * a new history and removes the file. The backup must hold the control file of the checkpoint with redo position
 * `start`, the pages as read after that checkpoint, whole segments from `start` to `stop`, and HISTORY_FILE if there is
 * one. What follows `stop` in the last segment is ignored. It must not hold ARCHIVE_STATE_FILE or "doublewrite".
 */
#ifndef RDB_STORAGE_ARCHIVE_BACKUP_LABEL_H
#define RDB_STORAGE_ARCHIVE_BACKUP_LABEL_H

#include "storage/archive/history.h"

#define BACKUP_LABEL_FILE "backup_label"
#define ARCHIVE_STATE_FILE "archive.state"

typedef struct BackupLabel {
    HistoryId history;
    Lsn start;        /* the redo position */
    Lsn stop;         /* wal_end after the last page was read; the log is made durable up to it */
    int64_t start_us; /* since 1970 */
    int64_t stop_us;  /* taken just before `stop` */
} BackupLabel;

/*
 * Appends the content of a backup_label file. `name` is the client's label for the backup, which is kept to one line.
 */
void backup_label_write(const BackupLabel *label, Str name, StrBuf *out);
/* Parses the content of a backup_label file. Fails with XX001 (data_corrupted), naming the missing or wrong line. */
STATUS backup_label_parse(Str text, Error *err, BackupLabel *out_label);
/* Reads and parses the backup_label file of a directory. Fails with ST_FILE_NOT_FOUND if it has none. */
STATUS backup_label_read(Ctx *cx, Vfs *directory, BackupLabel *out_label);

#endif
