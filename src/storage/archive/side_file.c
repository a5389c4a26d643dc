/*
 * storage/archive/side_file.c: small files that are read and written whole.
 */
#include "storage/archive/side_file.h"

#include <stdio.h>

#include "base/try.h"
#include "s3/location.h"

static Status read_whole(Ctx *cx, File *file, StrBuf *out)
{
    uint64_t size = 0;
    out->len = 0;
    TRY(file_size(file, cx->err, &size));
    if (size > SIDE_FILE_BYTES_MAX) {
        return err_set(cx->err, ST_CORRUPTED, "file \"%s\" is too large", file_path(file));
    }
    if (size == 0) {
        return ST_OK;
    }
    if (!strbuf_reserve(out, size)) {
        return ctx_nomem(cx, size);
    }
    TRY(file_read(file, out->p, size, 0, cx->err));
    out->len = size;
    out->p[size] = '\0';
    return ST_OK;
}

Status side_file_read(Ctx *cx, Vfs *directory, const char *name, StrBuf *out)
{
    File *file;
    TRY(vfs_open(directory, name, FILE_READONLY, cx->err, &file));
    const Status st = read_whole(cx, file, out);
    file_close(file);
    return st;
}

static Status write_whole(Ctx *cx, File *file, bool is_empty, Str content)
{
    TRY(is_empty ? ST_OK : file_truncate(file, 0, cx->err));
    TRY(content.len > 0 ? file_write(file, content.p, content.len, 0, cx->err) : ST_OK);
    return file_sync(file, cx->err);
}

Status side_file_write(Ctx *cx, Vfs *directory, const char *name, Str content)
{
    char unfinished[SIDE_FILE_NAME_BYTES + sizeof ".new"];
    const bool is_object = location_is_bucket(directory); /* it appears whole by itself */
    File *file;
    ASSERT(strlen(name) < SIDE_FILE_NAME_BYTES);
    (void)snprintf(unfinished, sizeof unfinished, "%s.new", name);
    TRY(vfs_open(directory, is_object ? name : unfinished, FILE_CREATE, cx->err, &file));
    const Status st = write_whole(cx, file, is_object, content);
    file_close(file);
    TRY(st);
    TRY(is_object ? ST_OK : vfs_rename(directory, unfinished, name, cx->err));
    return vfs_sync_dir(directory, "", cx->err);
}

Status side_file_remove(Ctx *cx, Vfs *directory, const char *name)
{
    bool exists = false;
    TRY(vfs_exists(directory, name, cx->err, &exists));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_unlink(directory, name, cx->err));
    return vfs_sync_dir(directory, "", cx->err);
}
