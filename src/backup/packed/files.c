/*
 * backup/packed/files.c: a chain as a read-only Vfs with the files of a plain backup. Verifying and restoring see no difference.
 */
#include <stdio.h>

#include "backup/packed/chain.h"
#include "base/minmax.h"
#include "base/try.h"
#include "os/vfs_ops.h"
#include "s3/location.h"

typedef struct Files {
    Vfs head;
    Chain chain;
    char chunk[CHUNK_BYTES];
} Files;

static const Layer *newest_of(const Vfs *v)
{
    return &((const Files *)v)->chain.layers.v[0];
}

/* ---- contents ---- */

static Status files_open(Vfs *v, const char *path, uint32_t flags, Error *err, File **out_file)
{
    ASSERT(flags == FILE_READONLY);
    if (layer_find(newest_of(v), path) == NULL) {
        return err_set(err, ST_FILE_NOT_FOUND, "backup \"%s\" has no file \"%s\"", v->root, path);
    }
    File *f = mem_alloc0(v->budget, sizeof *f);
    if (f == NULL || !file_init_head(f, v, path)) {
        mem_free(v->budget, f, f != NULL ? sizeof *f : 0);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    f->is_readonly = true;
    *out_file = f;
    return ST_OK;
}

static void files_close(File *f)
{
    Budget *budget = f->vfs->budget;
    file_done_head(f);
    mem_free(budget, f, sizeof *f);
}

static Status files_size(File *f, Error *err, uint64_t *out_bytes)
{
    (void)err;
    *out_bytes = layer_find(newest_of(f->vfs), f->path)->listed.bytes;
    return ST_OK;
}

static Status files_read(File *f, void *buf, size_t len, uint64_t offset, Error *err, int *out_errno)
{
    Files *files = (Files *)f->vfs;
    uint64_t bytes = 0;
    Ctx cx;
    *out_errno = 0;
    ctx_init(&cx, err, f->vfs->budget, NULL);
    TRY(files_size(f, err, &bytes));
    TRY(offset + len <= bytes ? ST_OK : ST_END);
    for (size_t done = 0, n = 0; done < len; done += n) {
        const size_t skipped = (offset + done) % CHUNK_BYTES;
        n = MIN(len - done, CHUNK_BYTES - skipped);
        TRY(chain_read(&cx, &files->chain, f->path, (uint32_t)((offset + done) / CHUNK_BYTES), files->chunk));
        memcpy((char *)buf + done, files->chunk + skipped, n);
    }
    return ST_OK;
}

/* ---- names: the files of a folder are neighbours in the order of paths ---- */

static Status files_list(Vfs *v, const char *path, Status (*fn)(void *arg, const char *name), void *arg, Error *err)
{
    const Layer *layer = newest_of(v);
    char prefix[BACKUP_PATH_BYTES + 1], name[BACKUP_PATH_BYTES] = "";
    (void)err;
    (void)snprintf(prefix, sizeof prefix, "%s%s", path, path[0] != '\0' ? "/" : "");
    const size_t len = strlen(prefix);
    for (size_t i = layer_seek(layer, prefix);
         i < layer->files.n && strncmp(layer->files.v[i].listed.path, prefix, len) == 0; i++) {
        const char *rest = layer->files.v[i].listed.path + len;
        const Str next = {rest, strcspn(rest, "/")};
        if (!str_eq(next, str_from(name))) {
            (void)snprintf(name, sizeof name, "%.*s", (int)next.len, next.p);
            TRY(fn(arg, name));
        }
    }
    return ST_OK;
}

static Status stop_at_first(void *arg, const char *name)
{
    (void)arg, (void)name;
    return ST_END;
}

static Status files_exists(Vfs *v, const char *path, Error *err, bool *out_exists)
{
    *out_exists = layer_find(newest_of(v), path) != NULL || files_list(v, path, stop_at_first, NULL, err) == ST_END;
    return ST_OK;
}

/* ---- beginning and end ---- */

static void files_free(Vfs *v)
{
    Budget *budget = v->budget;
    chain_done(&((Files *)v)->chain);
    vfs_done_head(v);
    mem_free(budget, v, sizeof(Files));
}

static const VfsOps FILES_OPS = {.free = files_free,
                                 .open = files_open,
                                 .exists = files_exists,
                                 .list = files_list,
                                 .close = files_close,
                                 .size = files_size,
                                 .read = files_read};

Status backup_open_files(Ctx *cx, Vfs *folder, Vfs **out_files)
{
    bool is_packed = false;
    TRY(vfs_exists(folder, PACKED_DESCRIPTOR_FILE, cx->err, &is_packed));
    if (!is_packed) {
        return location_open_folder(cx, folder, "", false, out_files);
    }
    Files *files = mem_alloc0(cx->budget, sizeof *files);
    if (files == NULL || !vfs_init_head(&files->head, &FILES_OPS, cx->budget, vfs_root(folder))) {
        mem_free(cx->budget, files, files != NULL ? sizeof *files : 0);
        return ctx_nomem(cx, sizeof *files);
    }
    const Status st = chain_open(cx, folder, &files->chain);
    if (st != ST_OK) {
        files_free(&files->head);
        return st;
    }
    *out_files = &files->head;
    return ST_OK;
}
