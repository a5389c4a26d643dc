/*
 * backup/record.c: see record.h. The file holds the entries as they lie in memory, followed by their CRC-32C as text.
 */
#include "backup/record.h"

#include "backup/checksum.h"
#include "base/minmax.h"
#include "base/observe/metrics_text.h"
#include "os/thread.h"
#include "storage/archive/side_file.h"

#define RECORD_FILE "rustdb.backups"
enum { CRC_DIGITS = 8 };

struct BackupRecord {
    Vfs *directory;
    Budget *budget;
    Log *log;
    Mutex file_mutex; /* RANK_ENGINE: one writer of the file at a time */
    Mutex mutex;      /* RANK_TASK: all below */
    BackupEntries entries;
    BackupCheck check;
    uint64_t last_id;
    uint64_t n_done, n_failed, sent_bytes; /* since the start */
};

static bool has_ended(const BackupEntry *entry)
{
    return entry->phase >= BACKUP_DONE;
}

static bool is_usable(const BackupEntry *entry)
{
    return entry->phase == BACKUP_DONE && !entry->is_discarded;
}

/* ---- the file ---- */

static bool is_text(const char *text, size_t bytes)
{
    return text[bytes - 1] == '\0' && utf8_valid(text, strlen(text), NULL);
}

static bool is_plausible(const BackupEntry *e, uint64_t last_id)
{
    const int64_t latest_us = INT64_C(1) << 57;
    return e->id > last_id && e->id < INT64_MAX && (e->phase == BACKUP_DONE || e->phase == BACKUP_FAILED) &&
           e->start_us >= 0 && e->start_us < latest_us && e->stop_us >= 0 && e->stop_us < latest_us &&
           is_text(e->role_name, sizeof e->role_name) && is_text(e->client, sizeof e->client) &&
           is_text(e->label, sizeof e->label) && is_text(e->error, sizeof e->error);
}

static bool take_entries(BackupRecord *record, Str bytes)
{
    char crc[CHECKSUM_TEXT_BYTES];
    const size_t n = bytes.len / sizeof(BackupEntry);
    if (bytes.len % sizeof(BackupEntry) != CRC_DIGITS || n > BACKUPS_KEPT ||
        checksum_of(CHECKSUM_CRC32C, (Str){bytes.p, bytes.len - CRC_DIGITS}, NULL, crc) != ST_OK ||
        memcmp(crc, bytes.p + bytes.len - CRC_DIGITS, CRC_DIGITS) != 0) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        BackupEntry entry;
        memcpy(&entry, bytes.p + i * sizeof entry, sizeof entry);
        if (!is_plausible(&entry, record->last_id) || !VEC_PUSH(&record->entries, entry)) {
            return false;
        }
        record->last_id = entry.id;
    }
    return true;
}

static void load(BackupRecord *record)
{
    Error err;
    Ctx cx;
    StrBuf bytes;
    err_clear(&err);
    ctx_init(&cx, &err, record->budget, NULL);
    strbuf_init(&bytes, record->budget);
    const Status st = side_file_read(&cx, record->directory, RECORD_FILE, &bytes);
    if (st != ST_FILE_NOT_FOUND && (st != ST_OK || !take_entries(record, strbuf_str(&bytes)))) {
        log_line(record->log, LOG_WARNING, "file \"" RECORD_FILE "\" cannot be read: past backups are not listed");
    }
    strbuf_done(&bytes);
}

static void save(BackupRecord *record)
{
    char crc[CHECKSUM_TEXT_BYTES] = "";
    Error err;
    Ctx cx;
    StrBuf bytes;
    err_clear(&err);
    ctx_init(&cx, &err, record->budget, NULL);
    strbuf_init(&bytes, record->budget);
    mutex_lock(&record->file_mutex);
    mutex_lock(&record->mutex);
    for (size_t i = 0; i < record->entries.n; i++) {
        if (has_ended(&record->entries.v[i])) {
            strbuf_append(&bytes, &record->entries.v[i], sizeof(BackupEntry));
        }
    }
    mutex_unlock(&record->mutex);
    Status st = checksum_of(CHECKSUM_CRC32C, strbuf_str(&bytes), &err, crc);
    strbuf_puts(&bytes, crc);
    st = st == ST_OK && bytes.failed ? ctx_nomem(&cx, bytes.len) : st;
    st = st == ST_OK ? side_file_write(&cx, record->directory, RECORD_FILE, strbuf_str(&bytes)) : st;
    mutex_unlock(&record->file_mutex);
    if (st != ST_OK) {
        log_error(record->log, LOG_WARNING, &err, "writing the list of past backups");
    }
    strbuf_done(&bytes);
}

Status backup_record_open(Ctx *cx, Vfs *directory, Log *log, BackupRecord **out_record)
{
    BackupRecord *record = mem_alloc0(cx->budget, sizeof *record);
    if (record == NULL) {
        return ctx_nomem(cx, sizeof *record);
    }
    *record = (BackupRecord){.directory = directory, .budget = cx->budget, .log = log, .entries.budget = cx->budget};
    mutex_init(&record->file_mutex, RANK_ENGINE);
    mutex_init(&record->mutex, RANK_TASK);
    load(record);
    *out_record = record;
    return ST_OK;
}

void backup_record_free(BackupRecord *record)
{
    if (record != NULL) {
        VEC_DONE(&record->entries);
        mutex_done(&record->mutex);
        mutex_done(&record->file_mutex);
        mem_free(record->budget, record, sizeof *record);
    }
}

/* ---- entries: at most BACKUPS_KEPT, and one for each connection ---- */

Status backup_record_begin(Ctx *cx, BackupRecord *record, BackupEntry *io_entry)
{
    BackupEntry entry = *io_entry;
    mutex_lock(&record->mutex);
    entry.id = ++record->last_id;
    const bool is_added = VEC_PUSH(&record->entries, entry);
    mutex_unlock(&record->mutex);
    if (!is_added) {
        return ctx_nomem(cx, sizeof entry);
    }
    *io_entry = entry;
    return ST_OK;
}

static const BackupEntry *newest_usable_locked(const BackupRecord *record)
{
    for (size_t i = record->entries.n; i-- > 0;) {
        if (is_usable(&record->entries.v[i])) {
            return &record->entries.v[i];
        }
    }
    return NULL;
}

/* The last usable backup stays, however many have failed since. */
static void forget_oldest_locked(BackupRecord *record)
{
    BackupEntries *all = &record->entries;
    const BackupEntry *kept = newest_usable_locked(record);
    size_t n_ended = 0, oldest = 0;
    for (size_t i = all->n; i-- > 0;) {
        n_ended += has_ended(&all->v[i]);
        oldest = has_ended(&all->v[i]) && &all->v[i] != kept ? i : oldest;
    }
    if (n_ended > BACKUPS_KEPT) {
        all->n--;
        memmove(&all->v[oldest], &all->v[oldest + 1], (all->n - oldest) * sizeof *all->v);
    }
}

void backup_record_update(BackupRecord *record, const BackupEntry *entry)
{
    mutex_lock(&record->mutex);
    size_t i = record->entries.n;
    do {
        ASSERT(i > 0);
    } while (record->entries.v[--i].id != entry->id);
    record->sent_bytes += entry->sent_bytes - record->entries.v[i].sent_bytes;
    record->n_done += entry->phase == BACKUP_DONE;
    record->n_failed += entry->phase == BACKUP_FAILED;
    record->entries.v[i] = *entry;
    if (has_ended(entry)) {
        forget_oldest_locked(record);
    }
    mutex_unlock(&record->mutex);
    if (has_ended(entry)) {
        save(record);
    }
}

Status backup_record_list(Ctx *cx, BackupRecord *record, BackupEntries *io_entries)
{
    bool has_room = true;
    mutex_lock(&record->mutex);
    for (size_t i = 0; has_room && i < record->entries.n; i++) {
        has_room = VEC_PUSH(io_entries, record->entries.v[i]);
    }
    mutex_unlock(&record->mutex);
    return has_room ? ST_OK : ctx_nomem(cx, sizeof(BackupEntry));
}

/* ---- the check, and the metrics ---- */

void backup_record_set_check(BackupRecord *record, const BackupCheck *check)
{
    mutex_lock(&record->mutex);
    record->check = *check;
    mutex_unlock(&record->mutex);
}

BackupCheck backup_record_check(BackupRecord *record)
{
    mutex_lock(&record->mutex);
    const BackupCheck check = record->check;
    mutex_unlock(&record->mutex);
    return check;
}

void backup_record_write_metrics(BackupRecord *record, int64_t last_backup_us, StrBuf *out)
{
    unsigned running = 0;
    mutex_lock(&record->mutex);
    const BackupEntry *newest = newest_usable_locked(record);
    for (size_t i = 0; i < record->entries.n; i++) {
        running += !has_ended(&record->entries.v[i]);
    }
    metrics_write_family(out, METRIC_COUNTER, "rustdb_backups_total", "Base backups that have ended.");
    metrics_write_sample(out, "rustdb_backups_total", "outcome", "done", (double)record->n_done);
    metrics_write_sample(out, "rustdb_backups_total", "outcome", "failed", (double)record->n_failed);
    metrics_write_gauge(out, "rustdb_backups_running", "Base backups that are being sent.", running);
    metrics_write_counter(out, "rustdb_backup_sent_bytes_total", "Bytes of base backups.", (double)record->sent_bytes);
    metrics_write_gauge(out, "rustdb_backup_last_success_timestamp_seconds",
                        "When the last complete backup was sent, in seconds since 1970; 0 if none is known.",
                        (double)MAX(last_backup_us, newest != NULL ? newest->stop_us : 0) / 1e6);
    mutex_unlock(&record->mutex);
}
