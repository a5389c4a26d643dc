/*
 * replication/sealed_files.c: see sealed_files.h.
 */
#include "replication/sealed_files.h"

#include <stdio.h>

#include "backup/manifest.h"
#include "base/try.h"
#include "session/engine/engine_int.h"
#include "storage/archive/side_file.h"
#include "storage/seal/encryption.h"

#define UNSEALED_NAME "unsealed_file"

void sealed_files_add(StrBuf *io_files, const char *path, Str content)
{
    const uint32_t bytes = (uint32_t)content.len;
    strbuf_append(io_files, path, strlen(path) + 1);
    strbuf_append(io_files, &bytes, sizeof bytes);
    strbuf_append(io_files, content.p, content.len);
}

static Status write_file(Ctx *cx, Vfs *vfs, const char *path, Str content)
{
    char folder[BACKUP_PATH_BYTES] = "", parent[BACKUP_PATH_BYTES];
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        memcpy(parent, folder, sizeof parent);
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        TRY(vfs_mkdir(vfs, folder, cx->err));
        TRY(vfs_sync_dir(vfs, parent, cx->err));
    }
    TRY(side_file_write(cx, vfs, UNSEALED_NAME, content));
    TRY(vfs_rename(vfs, UNSEALED_NAME, path, cx->err));
    return vfs_sync_dir(vfs, folder, cx->err);
}

/* A key that the operator has put there stays. */
static Status place_file(Ctx *cx, Engine *e, const char *path, Str content)
{
    bool exists = false;
    if (strcmp(path, SECRET_FILE) == 0 && content.len == sizeof e->secret) {
        memcpy(e->secret, content.p, content.len);
    } else {
        TRY(vfs_exists(e->vfs, path, cx->err, &exists));
    }
    return exists ? ST_OK : write_file(cx, e->vfs, path, content);
}

static Status refuse(Ctx *cx)
{
    const Status st = err_set(cx->err, ST_CORRUPTED, "file \"" SEALED_FILES_NAME "\" is damaged");
    err_hint(cx->err, "It has the TLS key. Remove it to start without that key.");
    return st;
}

static Status unpack(Ctx *cx, Engine *e, StrBuf *files)
{
    TRY(side_file_read(cx, e->vfs, SEALED_FILES_NAME, files));
    if (side_seal_key(strbuf_str(files)) == 0 || side_unseal(store_keyring(engine_store(e)), files) != UNSEALED_OK) {
        return refuse(cx);
    }
    for (Str rest = strbuf_str(files); rest.len > 0;) {
        const Str path = {rest.p, strnlen(rest.p, rest.len)};
        const size_t head = path.len + 1 + sizeof(uint32_t);
        if (head > rest.len || !backup_path_is_safe(path) || load_u32(path.p + path.len + 1) > rest.len - head) {
            return refuse(cx);
        }
        const Str content = {rest.p + head, load_u32(path.p + path.len + 1)};
        TRY(place_file(cx, e, path.p, content));
        rest = (Str){content.p + content.len, rest.len - head - content.len};
    }
    return side_file_remove(cx, e->vfs, SEALED_FILES_NAME);
}

static Status unpack_if_there(Ctx *cx, Engine *e)
{
    StrBuf files;
    bool exists = false;
    TRY(vfs_exists(e->vfs, SEALED_FILES_NAME, cx->err, &exists));
    strbuf_init(&files, cx->budget);
    const Status st = exists ? unpack(cx, e, &files) : ST_OK;
    strbuf_done(&files);
    return st;
}

const EnginePart SEALED_FILES_PART = {.steps[STEP_OPEN] = unpack_if_there};
