/*
 * audit/upkeep.c: what the log does by itself: syncing records that nobody waits for, retention, and the head in the
 * server's log.
 *
 * The thread runs once a second while records come, and otherwise once a minute or when a file expires.
 */
#include <inttypes.h>
#include <stdio.h>

#include "audit/audit_int.h"
#include "base/minmax.h"

enum { LIST_ARENA_BYTES = 1024 };
#define MINUTE_US (60 * AUDIT_SECOND_US)

/* ---- retention ---- */

/* The files that have only records from before `cutoff_us`, which are the first *out_n, and the head of the last. */
static Status find_expired(AuditLog *log, AuditFiles files, int64_t cutoff_us, Error *err, size_t *out_n,
                           AuditHead *out_head)
{
    size_t n = 0;
    log->oldest_us = os_wall_us();
    for (size_t i = 0; i < files.n; i++) {
        AuditFileFacts facts;
        TRY(audit_file_scan(&log->options, files.first_seqs[i], err, &facts));
        if (facts.last_us >= cutoff_us) {
            log->oldest_us = facts.last_us;
            break;
        }
        if (facts.last_us != 0) { /* a file that does not end with a record goes with the next one */
            n = i + 1;
            *out_head = facts.head;
        }
    }
    *out_n = n;
    return ST_OK;
}

/* ST_END: the last of the files has got another record meanwhile. */
static Status announce(AuditLog *log, uint64_t last_file_seq, const AuditHead *removed, Error *err)
{
    char object[AUDIT_HEAD_TEXT_BYTES];
    uint64_t seq = 0;
    audit_head_text(removed, object);
    const AuditRecord record = {.cls = AUDIT_ADMIN,
                                .object = str_from(object),
                                .statement = STR_LIT(AUDIT_PRUNED),
                                .sqlstate = STR_LIT("00000")};
    mutex_lock(&log->mutex);
    Status st = log->file_seq == last_file_seq ? audit_end_file_locked(log, err) : ST_OK;
    const uint64_t next_file_seq = log->file != NULL ? log->file_seq : log->head.seq + 1;
    mutex_unlock(&log->mutex);
    TRY(st);
    AuditFileFacts facts; /* the file is closed now, so this answer is final */
    ASSERT(next_file_seq != last_file_seq);
    TRY(audit_file_scan(&log->options, last_file_seq, err, &facts));
    TRY(facts.head.seq == removed->seq ? audit_append(log, &record, AUDIT_SHARE_ALL, err, &seq) : ST_END);
    return audit_sync(log, seq, err);
}

/* One file at a time, so that a crash leaves no gap. */
static Status remove_file(AuditLog *log, uint64_t first_seq, Error *err)
{
    char path[AUDIT_PATH_BYTES], torn[AUDIT_PATH_BYTES + sizeof ".torn"];
    bool exists;
    audit_file_path(first_seq, path);
    (void)snprintf(torn, sizeof torn, "%s.torn", path);
    TRY(vfs_exists(log->options.vfs, torn, err, &exists));
    TRY(exists ? vfs_unlink(log->options.vfs, torn, err) : ST_OK);
    TRY(vfs_unlink(log->options.vfs, path, err));
    return vfs_sync_dir(log->options.vfs, AUDIT_DIRECTORY, err);
}

static Status prune_files(AuditLog *log, int64_t cutoff_us, Arena *arena, Error *err)
{
    AuditFiles files;
    AuditHead removed = {0};
    size_t n;
    TRY(audit_files_list(log->options.vfs, arena, err, &files));
    TRY(find_expired(log, files, cutoff_us, err, &n, &removed));
    if (n == 0) {
        return ST_OK;
    }
    TRY(announce(log, files.first_seqs[n - 1], &removed, err)); /* A4 */
    for (size_t i = 0; i < n; i++) {
        TRY(remove_file(log, files.first_seqs[i], err));
    }
    log_line(log->options.log, LOG_INFO, "removed the audit records up to %" PRIu64 ", which are past audit_retention",
             removed.seq);
    return ST_OK;
}

static void prune(AuditLog *log, int64_t retention_us)
{
    const AuditOptions *o = &log->options;
    const int64_t cutoff_us = o->cutoff_us != NULL ? o->cutoff_us(o->arg, retention_us) : os_wall_us() - retention_us;
    if (retention_us == 0 || log->oldest_us >= cutoff_us) {
        return;
    }
    Arena arena;
    Error err;
    err_clear(&err);
    arena_init(&arena, log->options.budget, LIST_ARENA_BYTES);
    const Status st = prune_files(log, cutoff_us, &arena, &err);
    arena_done(&arena);
    if (st != ST_OK) {
        log->oldest_us = cutoff_us + (st == ST_END ? 0 : MINUTE_US); /* when to try again */
    }
    if (st != ST_OK && st != ST_END) {
        log_error(log->options.log, LOG_WARNING, &err, "removing old files of the audit log");
    }
}

/* ---- a round ---- */

/* Records must not go on into a file that somebody has removed. The chain continues, so the verifier sees the gap. */
static void leave_removed_file_locked(AuditLog *log)
{
    bool exists = true;
    if (log->file != NULL && vfs_exists(log->options.vfs, file_path(log->file), NULL, &exists) == ST_OK && !exists &&
        audit_end_file_locked(log, NULL) == ST_OK) {
        log_line(log->options.log, LOG_WARNING, "the newest file of the audit log has been removed");
    }
}

static void sync_and_log_head(AuditLog *log, bool is_last)
{
    AuditHead head;
    char text[AUDIT_HEAD_TEXT_BYTES];
    const int64_t now_us = os_monotonic_us();
    if (audit_head(log, NULL, &head) == ST_OK && head.seq != log->logged_seq &&
        (is_last || now_us >= log->log_head_at_us)) {
        audit_head_text(&head, text);
        log_line(log->options.log, LOG_ASKED, "audit head %s", text);
        log->logged_seq = head.seq;
        log->log_head_at_us = now_us + MINUTE_US;
    }
}

void audit_upkeep(AuditLog *log)
{
    mutex_lock(&log->mutex);
    const bool is_open = audit_open_locked(log, NULL) == ST_OK;
    const int64_t retention_us = log->retention_us;
    leave_removed_file_locked(log);
    audit_reserve_fill_locked(log);
    (void)audit_flush_refusals_locked(log, false);
    audit_flush_logins_locked(log, false);
    mutex_unlock(&log->mutex);
    if (is_open) {
        prune(log, retention_us);
        sync_and_log_head(log, false);
    }
}

/* ---- the thread ---- */

void audit_wake_upkeep_locked(AuditLog *log)
{
    if (log->upkeep_sleeps) {
        log->upkeep_sleeps = false;
        cond_signal(&log->work);
    }
}

/* How long nothing is due, unless a record comes. */
static int64_t idle_us_locked(AuditLog *log)
{
    if (audit_flush_refusals_locked(log, false) || log->durable_seq < log->head.seq) {
        return 0;
    }
    int64_t us = log->logged_seq != log->head.seq ? log->log_head_at_us - os_monotonic_us() : MINUTE_US;
    if (log->retention_us > 0 && log->is_open) {
        const int64_t expires_us = log->oldest_us + log->retention_us - os_wall_us();
        us = MIN(expires_us, us);
    }
    return us;
}

static void upkeep_main(void *arg)
{
    AuditLog *log = arg;
    mutex_lock(&log->mutex);
    while (!log->stopping) {
        (void)cond_wait_for(&log->work, &log->mutex, AUDIT_SECOND_US);
        if (log->stopping) {
            break;
        }
        mutex_unlock(&log->mutex);
        audit_upkeep(log);
        mutex_lock(&log->mutex);
        const int64_t sleep_us = idle_us_locked(log) - AUDIT_SECOND_US;
        if (sleep_us > 0 && !log->stopping) {
            log->upkeep_sleeps = true;
            (void)cond_wait_for(&log->work, &log->mutex, sleep_us);
            log->upkeep_sleeps = false;
        }
    }
    mutex_unlock(&log->mutex);
}

Status audit_log_start(AuditLog *log, int64_t retention_us, Error *err)
{
    mutex_lock(&log->mutex);
    log->retention_us = retention_us;
    const Status opened = audit_open_locked(log, NULL);
    (void)opened; /* the server's log has the reason, and each record tries again */
    audit_reserve_fill_locked(log);
    audit_wake_upkeep_locked(log);
    mutex_unlock(&log->mutex);
    return log->options.background && log->thread == NULL
               ? os_thread_start("audit", upkeep_main, log, err, &log->thread)
               : ST_OK;
}

void audit_log_keep_all(AuditLog *log)
{
    mutex_lock(&log->mutex);
    log->retention_us = 0;
    mutex_unlock(&log->mutex);
}

void audit_upkeep_stop(AuditLog *log)
{
    mutex_lock(&log->mutex);
    log->stopping = true;
    cond_signal(&log->work);
    (void)audit_flush_refusals_locked(log, true);
    audit_flush_logins_locked(log, true);
    const bool is_open = log->is_open;
    mutex_unlock(&log->mutex);
    if (log->thread != NULL) {
        os_thread_join(log->thread);
    }
    if (is_open) {
        sync_and_log_head(log, true);
    }
}
