/*
 * audit/reserve.c: allocated room that lets records be written on a full disk, so that somebody can log in and free space.
 *
 * The room is a file without content. It is given back in small steps, because any other writer may take what is free.
 */
#include "audit/audit_int.h"

enum { RESERVE_BYTES = 4 << 20, STEP_BYTES = 16 << 10 };

static const char path[] = AUDIT_DIRECTORY "/reserve";

static Status fill(Vfs *vfs)
{
    uint64_t free_bytes;
    File *file;
    TRY(vfs_free_bytes(vfs, NULL, &free_bytes));
    if (free_bytes < 2 * (uint64_t)RESERVE_BYTES) {
        return ST_DISK_FULL; /* the database needs the first room that is made */
    }
    TRY(vfs_mkdir(vfs, AUDIT_DIRECTORY, NULL));
    TRY(vfs_open(vfs, path, FILE_CREATE, NULL, &file));
    const Status st = file_allocate(file, 0, RESERVE_BYTES, NULL);
    file_close(file);
    return st;
}

void audit_reserve_fill_locked(AuditLog *log)
{
    log->reserve_is_whole = log->reserve_is_whole || fill(log->options.vfs) == ST_OK;
}

bool audit_reserve_release_locked(AuditLog *log, AuditShare share)
{
    const uint64_t kept_bytes = share == AUDIT_SHARE_ALL ? 0 : RESERVE_BYTES / 2;
    uint64_t bytes = 0;
    File *file;
    if (share == AUDIT_SHARE_NONE || vfs_open(log->options.vfs, path, 0, NULL, &file) != ST_OK) {
        return false;
    }
    const bool released = file_size(file, NULL, &bytes) == ST_OK && bytes >= kept_bytes + STEP_BYTES &&
                          file_truncate(file, bytes - STEP_BYTES, NULL) == ST_OK;
    file_close(file);
    if (released && log->reserve_is_whole) {
        log_line(log->options.log, LOG_WARNING, "the disk is full: the audit log is using its reserve");
    }
    log->reserve_is_whole &= !released;
    return released;
}
