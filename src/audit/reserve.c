/*
 * audit/reserve.c: allocated room that lets records be written on a full disk, so that somebody can log in and free space.
 *
 * The room is a file without content. It is given back in small steps, because any other writer may take what is free.
 * It grows with the data file, so that a small directory stays small.
 */
#include "audit/audit_int.h"

enum { RESERVE_BYTES_MIN = 512 << 10, RESERVE_BYTES_MAX = 4 << 20, DATA_PER_RESERVE = 16, STEP_BYTES = 16 << 10 };

static const char path[] = AUDIT_DIRECTORY "/reserve";

/* A power of two; the largest if the size of the data file is unknown. */
static uint64_t wanted_bytes(Vfs *vfs)
{
    uint64_t bytes = RESERVE_BYTES_MAX, data_bytes = 0;
    File *data = NULL;
    if (vfs_open(vfs, "data", 0, NULL, &data) == ST_OK && file_size(data, NULL, &data_bytes) == ST_OK) {
        while (bytes > RESERVE_BYTES_MIN && bytes * DATA_PER_RESERVE > data_bytes) {
            bytes /= 2;
        }
    }
    file_close(data);
    return bytes;
}

static Status fill(Vfs *vfs, uint64_t bytes)
{
    uint64_t free_bytes;
    File *file;
    TRY(vfs_free_bytes(vfs, NULL, &free_bytes));
    if (free_bytes < 2 * (uint64_t)RESERVE_BYTES_MAX) {
        return ST_DISK_FULL; /* the database needs the first room that is made */
    }
    TRY(vfs_mkdir(vfs, AUDIT_DIRECTORY, NULL));
    TRY(vfs_open(vfs, path, FILE_CREATE, NULL, &file));
    const Status st = file_allocate(file, 0, bytes, NULL);
    file_close(file);
    return st;
}

void audit_reserve_fill_locked(AuditLog *log)
{
    Vfs *vfs = log->options.vfs;
    const uint64_t bytes = log->reserve_bytes < RESERVE_BYTES_MAX ? wanted_bytes(vfs) : RESERVE_BYTES_MAX;
    if ((!log->reserve_is_whole || bytes > log->reserve_bytes) && fill(vfs, bytes) == ST_OK) {
        log->reserve_is_whole = true;
        log->reserve_bytes = bytes;
    }
}

/*
 * What only superusers may use of a file of `bytes`. It is a step more than half of the whole, so that a start on a full disk
 * can tell the whole from the size. The data file does not tell: it may have filled the disk before the reserve could grow.
 */
static uint64_t kept_bytes(const AuditLog *log, uint64_t bytes)
{
    uint64_t whole_bytes = log->reserve_bytes > 0 ? log->reserve_bytes : RESERVE_BYTES_MIN;
    while (whole_bytes < bytes && whole_bytes < RESERVE_BYTES_MAX) {
        whole_bytes *= 2;
    }
    return whole_bytes / 2 + STEP_BYTES;
}

bool audit_reserve_release_locked(AuditLog *log, AuditShare share)
{
    uint64_t bytes = 0;
    File *file;
    if (share == AUDIT_SHARE_NONE || vfs_open(log->options.vfs, path, 0, NULL, &file) != ST_OK) {
        return false;
    }
    const bool released = file_size(file, NULL, &bytes) == ST_OK &&
                          bytes >= (share == AUDIT_SHARE_ALL ? 0 : kept_bytes(log, bytes)) + STEP_BYTES &&
                          file_truncate(file, bytes - STEP_BYTES, NULL) == ST_OK;
    file_close(file);
    if (released && log->reserve_is_whole) {
        log_line(log->options.log, LOG_WARNING, "the disk is full: the audit log is using its reserve");
    }
    log->reserve_is_whole &= !released;
    return released;
}
