/*
 * backup/record.h: the backups that a server is sending, and the last ones that it has sent.
 *
 * Those that have ended are kept in the file "rustdb.backups". It serves monitoring alone: a damaged one is ignored,
 * and a failure to write it is only logged. All functions may be called from any thread.
 */
#ifndef RDB_BACKUP_RECORD_H
#define RDB_BACKUP_RECORD_H

#include "base/ctx.h"
#include "base/ids.h"
#include "base/map.h"
#include "base/str.h"
#include "os/file.h"

enum { BACKUPS_KEPT = 100 };

/* The numbers are stored, and up to BACKUP_LOG they are the phases of pg_stat_progress_basebackup. */
typedef enum BackupPhase {
    BACKUP_CHECKPOINT = 1,
    BACKUP_PAGES = 3,
    BACKUP_LOG = 5,
    BACKUP_DONE = 6,
    BACKUP_FAILED = 7,
} BackupPhase;

/* Texts end with a zero byte. Times are microseconds since 1970. */
typedef struct BackupEntry {
    uint64_t id;
    uint32_t phase; /* BackupPhase */
    int32_t pid;
    uint32_t role;
    uint32_t is_discarded; /* TARGET 'blackhole' */
    int64_t start_us, stop_us;
    Lsn start, stop;
    uint64_t sent_bytes, total_bytes;
    char role_name[64], client[64], label[128], error[256];
} BackupEntry;
STATIC_ASSERT(sizeof(BackupEntry) == 584, "on-disk format");

typedef enum BackupCheckState {
    BACKUP_CHECK_OFF,
    BACKUP_CHECK_PENDING,
    BACKUP_CHECK_OK,
    BACKUP_CHECK_DAMAGED,
    BACKUP_CHECK_FAILED
} BackupCheckState;

/* What the last check of the scheduled backups has found. It is not stored. A time of 0 is not known. */
typedef struct BackupCheck {
    BackupCheckState state;
    int32_t n_intact;
    int64_t checked_us, from_us, until_us;
    char error[512];
} BackupCheck;

typedef struct BackupRecord BackupRecord;
typedef VEC(BackupEntry) BackupEntries;

/* Creates the record of a data directory, and loads the ended backups from its file. */
STATUS backup_record_open(Ctx *cx, Vfs *directory, Log *log, BackupRecord **out_record);
/* Frees a record, which may be NULL. */
void backup_record_free(BackupRecord *record);

/* Adds a running backup, and sets its id. */
STATUS backup_record_begin(Ctx *cx, BackupRecord *record, BackupEntry *io_entry);
/* Replaces the entry with this id. In the phases BACKUP_DONE and BACKUP_FAILED it also writes the file. */
void backup_record_update(BackupRecord *record, const BackupEntry *entry);
/* Appends all entries, the oldest first. */
STATUS backup_record_list(Ctx *cx, BackupRecord *record, BackupEntries *io_entries);
/* Stores the result of the last check of the scheduled backups, in memory only. */
void backup_record_set_check(BackupRecord *record, const BackupCheck *check);
/* Returns a copy of the result that backup_record_set_check has stored. */
BackupCheck backup_record_check(BackupRecord *record);
/* Appends the metrics of backups in Prometheus's text format. `last_backup_us` may be that of another node's backup. */
void backup_record_write_metrics(BackupRecord *record, int64_t last_backup_us, StrBuf *out);

#endif
