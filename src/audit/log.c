/*
 * audit/log.c: appending records and making them durable.
 *
 * A record is formatted, hashed and written under one mutex, so the order of the lines is that of the chain. A sync runs
 * without the mutex and covers all that was written before it began; who comes meanwhile waits and shares the next one.
 */
#include "audit/audit_int.h"
#include "audit/health.h"

enum { DEFAULT_FILE_BYTES = 8 << 20, LIST_ARENA_BYTES = 1024 };
/* Steps of the reserve for one record: enough for the longest, and not all where freed room comes late or is taken. */
enum { RELEASES_MAX = 8 };

Status audit_log_new(const AuditOptions *options, Error *err, AuditLog **out_log)
{
    AuditLog *log = mem_alloc0(options->budget, sizeof *log);
    if (log == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    log->options = *options;
    log->options.file_bytes = options->file_bytes != 0 ? options->file_bytes : DEFAULT_FILE_BYTES;
    audit_logins_init(log);
    mutex_init(&log->mutex, RANK_TASK);
    cond_init(&log->synced);
    cond_init(&log->work);
    *out_log = log;
    return ST_OK;
}

void audit_log_free(AuditLog *log)
{
    if (log == NULL) {
        return;
    }
    Budget *budget = log->options.budget;
    audit_upkeep_stop(log);
    if (log->file != NULL) {
        file_close(log->file);
    }
    audit_hasher_free(log->hasher);
    mem_free(budget, log->line, log->line != NULL ? AUDIT_LINE_BYTES : 0);
    cond_done(&log->work);
    cond_done(&log->synced);
    mutex_done(&log->mutex);
    mem_free(budget, log, sizeof *log);
}

Vfs *audit_log_vfs(const AuditLog *log)
{
    return log->options.vfs;
}

/* Every failure becomes 58030. The server's log is told once that failures begin, and once that they are over. */
static Status outcome(AuditLog *log, Status st, const Error *cause, Error *err)
{
    const bool was_failing = log->failing;
    log->failing = st != ST_OK || log->needs_rewrite;
    if (st == ST_OK) {
        if (was_failing && !log->failing) {
            log_line(log->options.log, LOG_NOTICE, "the audit log can be written again");
        }
        return ST_OK;
    }
    atomic_fetch_add_explicit(&log->failures, 1, memory_order_relaxed);
    const char *why = cause->status != ST_OK ? cause->message : status_text(st);
    if (!was_failing) {
        log_line(log->options.log, LOG_ERROR, "could not write the audit log: %s", why);
    }
    st = err_set(err, ST_IO_ERROR, "could not write the audit log");
    err_detail(err, "%s", why);
    return st;
}

uint64_t audit_failures(const AuditLog *log)
{
    return atomic_load_explicit(&log->failures, memory_order_relaxed);
}

/* ---- opening ---- */

/* What a killed process has written is in the kernel's cache only, so the file is synced before it counts as durable. */
static Status settle_file(AuditLog *log, File *file, uint64_t whole_bytes, Error *err)
{
    uint64_t size;
    TRY(file_size(file, err, &size));
    TRY(size > whole_bytes ? audit_file_cut(&log->options, file, whole_bytes, size, err) : file_sync(file, err));
    return vfs_sync_dir(log->options.vfs, AUDIT_DIRECTORY, err);
}

/* Continues the chain in this file. A file without a whole line is removed, and log->file stays NULL. */
static Status resume_file(AuditLog *log, uint64_t first_seq, Error *err)
{
    char path[AUDIT_PATH_BYTES];
    AuditFileFacts facts;
    File *file;
    audit_file_path(first_seq, path);
    TRY(audit_file_scan(&log->options, first_seq, err, &facts));
    TRY(vfs_open(log->options.vfs, path, 0, err, &file));
    Status st = settle_file(log, file, facts.bytes, err);
    if (st != ST_OK || facts.bytes == 0) {
        file_close(file);
        return st == ST_OK ? vfs_unlink(log->options.vfs, path, err) : st;
    }
    log->file = file;
    log->file_seq = first_seq;
    log->file_bytes = log->durable_bytes = facts.bytes;
    log->file_begun_us = facts.first_us;
    log->head = facts.head;
    log->durable_seq = facts.head.seq;
    return ST_OK;
}

static Status open_log(AuditLog *log, Error *err)
{
    if (log->is_open) {
        return ST_OK;
    }
    if (log->line == NULL && (log->line = mem_alloc(log->options.budget, AUDIT_LINE_BYTES)) == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    TRY(log->hasher == NULL ? audit_hasher_new(err, &log->hasher) : ST_OK);
    Arena arena;
    AuditFiles files = {0};
    arena_init(&arena, log->options.budget, LIST_ARENA_BYTES);
    Status st = audit_files_list(log->options.vfs, &arena, err, &files);
    for (size_t i = files.n; st == ST_OK && i > 0 && log->file == NULL; i--) {
        st = resume_file(log, files.first_seqs[i - 1], err);
    }
    arena_done(&arena);
    log->is_open = st == ST_OK;
    return st;
}

Status audit_open_locked(AuditLog *log, Error *err)
{
    Error cause;
    err_clear(&cause);
    return log->is_open ? ST_OK : outcome(log, open_log(log, &cause), &cause, err);
}

/* ---- syncing ---- */

static Status drop_fragment(AuditLog *log, Error *err)
{
    TRY(log->has_fragment ? file_truncate(log->file, log->file_bytes, err) : ST_OK);
    log->has_fragment = false;
    return ST_OK;
}

/* With `alone` the mutex stays held, so that nothing is appended meanwhile. */
static Status sync_file(AuditLog *log, bool alone, Error *err)
{
    ASSERT(!log->syncing && log->file != NULL);
    File *file = log->file;
    const uint64_t seq = log->head.seq, bytes = log->file_bytes;
    TRY(drop_fragment(log, err));
    /* After a failed sync the kernel takes the pages for clean, and another sync would succeed without writing them. */
    if (log->needs_rewrite) {
        log->has_fragment = true; /* if the rewrite fails half-way */
        TRY(audit_file_rewrite(file, log->durable_bytes, bytes, err));
        log->has_fragment = false;
    }
    log->syncing = true;
    if (!alone) {
        mutex_unlock(&log->mutex);
    }
    const Status st = file_sync(file, err);
    if (!alone) {
        mutex_lock(&log->mutex);
    }
    log->syncing = false;
    log->needs_rewrite = st != ST_OK;
    if (st == ST_OK) {
        log->durable_seq = seq;
        log->durable_bytes = bytes;
    }
    cond_broadcast(&log->synced);
    return st;
}

static Status sync_locked(AuditLog *log, uint64_t seq, Error *err)
{
    ASSERT(seq <= log->head.seq);
    while (log->syncing && log->durable_seq < seq) {
        cond_wait(&log->synced, &log->mutex);
    }
    if (log->durable_seq >= seq) {
        return ST_OK;
    }
    Error cause;
    err_clear(&cause);
    return outcome(log, sync_file(log, false, &cause), &cause, err);
}

Status audit_sync(AuditLog *log, uint64_t seq, Error *err)
{
    mutex_lock(&log->mutex);
    const Status st = sync_locked(log, seq, err);
    mutex_unlock(&log->mutex);
    return st;
}

Status audit_head(AuditLog *log, Error *err, AuditHead *out_head)
{
    mutex_lock(&log->mutex);
    Status st = audit_open_locked(log, err);
    const AuditHead head = log->head;
    st = st == ST_OK ? sync_locked(log, head.seq, err) : st;
    mutex_unlock(&log->mutex);
    if (st == ST_OK) {
        *out_head = head;
    }
    return st;
}

/* ---- changing files ---- */

Status audit_end_file_locked(AuditLog *log, Error *err)
{
    const uint64_t file_seq = log->file_seq;
    while (log->syncing) {
        cond_wait(&log->synced, &log->mutex);
    }
    if (log->file == NULL || log->file_seq != file_seq) {
        return ST_OK; /* another thread has ended it */
    }
    TRY(sync_file(log, true, err));
    file_close(log->file);
    log->file = NULL;
    return ST_OK;
}

static Status begin_file(AuditLog *log, Error *err)
{
    Vfs *vfs = log->options.vfs;
    char path[AUDIT_PATH_BYTES];
    File *file;
    uint64_t size = 0;
    ASSERT(log->durable_seq == log->head.seq); /* A2 */
    audit_file_path(log->head.seq + 1, path);
    TRY(vfs_mkdir(vfs, AUDIT_DIRECTORY, err));
    TRY(vfs_sync_dir(vfs, "", err));
    TRY(vfs_open(vfs, path, FILE_CREATE, err, &file));
    Status st = file_size(file, err, &size);
    if (st == ST_OK) {
        st = size == 0 ? vfs_sync_dir(vfs, AUDIT_DIRECTORY, err)
                       : err_set(err, ST_FILE_EXISTS, "file \"%s\" exists already", path);
    }
    if (st != ST_OK) {
        file_close(file);
        return st;
    }
    log->file = file;
    log->file_seq = log->head.seq + 1;
    log->file_bytes = log->durable_bytes = 0;
    log->file_begun_us = os_wall_us();
    return ST_OK;
}

/* Retention removes whole files, so a file spans at most a day, or the retention if that is shorter. */
static bool file_is_over(const AuditLog *log)
{
    const int64_t span_us =
        log->retention_us > 0 && log->retention_us < AUDIT_DAY_US ? log->retention_us : AUDIT_DAY_US;
    return log->file != NULL && log->file_bytes > 0 &&
           (log->file_bytes >= log->options.file_bytes || os_wall_us() - log->file_begun_us >= span_us);
}

/* ---- appending ---- */

static Status append(AuditLog *log, AuditRecord record, Error *err)
{
    TRY(open_log(log, err));
    TRY(file_is_over(log) ? audit_end_file_locked(log, err) : ST_OK);
    TRY(log->file == NULL ? begin_file(log, err) : drop_fragment(log, err));
    record.seq = log->head.seq + 1;
    record.time_us = os_wall_us();
    record.prev = log->head.hash;
    AuditHead head = {.seq = record.seq};
    const size_t len = audit_record_format(&record, log->line);
    TRY(audit_hash(log->hasher, (Str){log->line, len}, err, &head.hash));
    log->line[len] = '\n';
    const Status st = file_write(log->file, log->line, len + 1, log->file_bytes, err);
    if (st != ST_OK) {
        log->has_fragment = file_truncate(log->file, log->file_bytes, NULL) != ST_OK;
        return st;
    }
    log->file_bytes += len + 1;
    log->head = head;
    audit_wake_upkeep_locked(log);
    return ST_OK;
}

Status audit_append_locked(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq)
{
    Error cause;
    err_clear(&cause);
    Status st = append(log, *record, &cause);
    for (unsigned i = 0; st == ST_DISK_FULL && i < RELEASES_MAX && audit_reserve_release_locked(log, share); i++) {
        err_clear(&cause);
        st = append(log, *record, &cause);
    }
    TRY(outcome(log, st, &cause, err));
    *out_seq = log->head.seq;
    return ST_OK;
}

Status audit_append(AuditLog *log, const AuditRecord *record, AuditShare share, Error *err, uint64_t *out_seq)
{
    mutex_lock(&log->mutex);
    const Status st = audit_append_locked(log, record, share, err, out_seq);
    mutex_unlock(&log->mutex);
    return st;
}
