/*
 * storage/archive/backup_status.c: see backup_status.h. logged_state.c logs and replays the status of a cluster.
 */
#include "storage/archive/backup_status.h"

#include "storage/archive/archive_int.h"
#include "storage/archive/side_file.h"
#include "storage/store_feature.h"

#define STATUS_FILE "backup.status"

typedef struct StatusFile {
    BackupStatus status;
    uint64_t checksum;
} StatusFile;

void backup_status_load(Store *s)
{
    StatusFile file = {0};
    StrBuf bytes;
    Error err;
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    strbuf_init(&bytes, s->budget);
    if (side_file_read(&cx, s->vfs, STATUS_FILE, &bytes) == ST_OK && bytes.len == sizeof file) {
        memcpy(&file, bytes.p, sizeof file);
    }
    strbuf_done(&bytes);
    if (file.checksum == wal_hash(&file.status, sizeof file.status)) {
        s->retention->status = file.status;
    }
}

static BackupStatus status_locked(Store *s)
{
    const BackupStatus *known = &s->retention->status;
    const HistoryId history = store_history(s);
    return known->history.v == history.v ? *known : (BackupStatus){.history = history};
}

BackupStatus backup_status(Store *s)
{
    mutex_lock(&s->retention->mutex);
    const BackupStatus status = status_locked(s);
    mutex_unlock(&s->retention->mutex);
    return status;
}

/* The file is written under the mutex, so the last writer has the newest status. */
static Status write_file(Ctx *cx, Store *s)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    const StatusFile file = {r->status, wal_hash(&r->status, sizeof r->status)};
    const Status st = side_file_write(cx, s->vfs, STATUS_FILE, (Str){(const char *)&file, sizeof file});
    mutex_unlock(&r->mutex);
    return st;
}

static void save(Store *s)
{
    const bool is_cluster = s->wal->entries != NULL;
    Error err;
    Ctx cx;
    if (store_failed(s) || (is_cluster && !store_allows(s, STORE_BACKUP_STATUS))) {
        return;
    }
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    const Status st = is_cluster ? archive_state_log(&cx, s, NULL) : write_file(&cx, s);
    if (st != ST_OK) {
        log_error(s->log, LOG_WARNING, &err, "saving the status of the backups");
    }
}

static void set_part(Store *s, size_t offset, const void *part, size_t bytes)
{
    struct Retention *r = s->retention;
    ASSERT(offset >= sizeof(HistoryId) && offset + bytes <= sizeof(BackupStatus));
    mutex_lock(&r->mutex);
    r->status = status_locked(s);
    char *known = (char *)&r->status + offset;
    const bool differs = memcmp(known, part, bytes) != 0;
    memcpy(known, part, bytes);
    mutex_unlock(&r->mutex);
    if (differs) {
        save(s);
    }
}

void backup_status_set_last_backup(Store *s, int64_t time_us)
{
    set_part(s, offsetof(BackupStatus, last_backup_us), &time_us, sizeof time_us);
}

void backup_status_set_archive(Store *s, ArchiveStatus archive)
{
    set_part(s, offsetof(BackupStatus, archive), &archive, sizeof archive);
}

void backup_status_set_schedule(Store *s, const ScheduleStatus *schedule)
{
    set_part(s, offsetof(BackupStatus, schedule), schedule, sizeof *schedule);
}
