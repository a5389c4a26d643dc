/*
 * peer/small_file.c: see small_file.h.
 */
#include "peer/small_file.h"

#include <stdio.h>

#include "base/try.h"
#include "peer/identity.h"

static Status write_synced(File *file, Str content, Error *err)
{
    const PeerDigest digest = peer_digest(content);
    TRY(file_truncate(file, 0, err));
    TRY(file_write(file, content.p, content.len, 0, err));
    TRY(file_write(file, &digest, sizeof digest, content.len, err));
    return file_sync(file, err);
}

Status peer_file_write(Vfs *vfs, const char *name, Str content, Error *err)
{
    char unfinished[64];
    File *file = NULL;
    ASSERT(content.len > 0);
    (void)snprintf(unfinished, sizeof unfinished, "%s.new", name);
    TRY(vfs_open(vfs, unfinished, FILE_CREATE, err, &file));
    const Status st = write_synced(file, content, err);
    file_close(file);
    TRY(st);
    TRY(vfs_rename(vfs, unfinished, name, err));
    return vfs_sync_dir(vfs, "", err);
}

static Status read_checked(File *file, size_t room, Error *err, void *out_content, size_t *out_len)
{
    PeerDigest digest;
    uint64_t size = 0;
    TRY(file_size(file, err, &size));
    if (size > sizeof digest && size - sizeof digest <= room) {
        const size_t len = (size_t)size - sizeof digest;
        TRY(file_read(file, out_content, len, 0, err));
        TRY(file_read(file, &digest, sizeof digest, len, err));
        if (peer_digest_equals(digest, peer_digest((Str){out_content, len}))) {
            *out_len = len;
            return ST_OK;
        }
    }
    return err_set(err, ST_CORRUPTED, "file \"%s\" is damaged", file_path(file));
}

Status peer_file_read(Vfs *vfs, const char *name, size_t room, Error *err, void *out_content, size_t *out_len)
{
    File *file = NULL;
    TRY(vfs_open(vfs, name, FILE_READONLY, err, &file));
    const Status st = read_checked(file, room, err, out_content, out_len);
    file_close(file);
    return st;
}
