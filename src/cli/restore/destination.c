/*
 * cli/restore/destination.c: taking, filling and giving up the directory of a restore.
 */
#include "cli/restore/destination.h"

#include <unistd.h>

#include "base/try.h"
#include "os/tree.h"
#include "storage/archive/restore.h"
#include "storage/archive/side_file.h"

enum { PIECE_BYTES = 1 << 20 };

static bool is_content(const char *name)
{
    return strcmp(name, "lost+found") != 0 && strcmp(name, RESTORE_UNFINISHED_FILE) != 0;
}

static Status find_content(void *arg, const char *name)
{
    *(bool *)arg |= is_content(name);
    return ST_OK;
}

typedef struct Emptying {
    Vfs *vfs;
    Error *err;
} Emptying;

static Status remove_content(void *arg, const char *name)
{
    const Emptying *e = arg;
    return is_content(name) ? vfs_remove_tree(e->vfs, name, e->err) : ST_OK;
}

static Status empty(Destination *d, Error *err)
{
    TRY(vfs_list(d->vfs, "", remove_content, &(Emptying){d->vfs, err}, err));
    return vfs_sync_dir(d->vfs, "", err);
}

Status destination_open(Ctx *cx, const char *path, Destination *d)
{
    bool unfinished = false, occupied = false;
    const bool is_new = access(path, F_OK) != 0;
    TRY(vfs_open_data_dir(cx->budget, path, true, cx->err, &d->vfs));
    d->is_new = is_new;
    TRY(vfs_exists(d->vfs, RESTORE_UNFINISHED_FILE, cx->err, &unfinished));
    TRY(vfs_list(d->vfs, "", find_content, &occupied, cx->err));
    if (occupied && !unfinished) { /* D2 */
        const Status st = err_set(cx->err, ST_FILE_EXISTS, "directory \"%s\" exists but is not empty", path);
        err_hint(cx->err, "Restore into a new directory.");
        return st;
    }
    const Status st = vfs_lock(d->vfs, RESTORE_UNFINISHED_FILE, cx->err, &d->lock);
    if (st == ST_OBJECT_IN_USE) {
        err_clear(cx->err);
        return err_set(cx->err, st, "another restore into directory \"%s\" is running", path);
    }
    TRY(st);
    vfs_make_private(d->vfs, NULL);
    return empty(d, cx->err);
}

Status destination_empty(Ctx *cx, Destination *d)
{
    ASSERT(d->lock != NULL);
    return empty(d, cx->err);
}

/* ---- copying ---- */

typedef struct Copying {
    Vfs *from, *to;
    uint8_t *piece;
    uint64_t done_bytes, total_bytes;
    BackupProgress *progress;
    void *arg;
    CopiedFiles files;
    Checksum checksum;
} Copying;

/* Free extents of the data file take no room. */
static Status copy_content(Ctx *cx, Copying *c, const ManifestFile *listed, File *from, File *to)
{
    const char *slash = strrchr(listed->path, '/');
    const bool is_sparse = strcmp(slash != NULL ? slash + 1 : listed->path, "data") == 0;
    ManifestFile found = *listed;
    TRY(file_truncate(to, listed->bytes, cx->err));
    if (is_sparse && c->files == COPY_NO_PAGES) {
        return ST_OK;
    }
    TRY(checksum_begin(&c->checksum, listed->kind, cx->err));
    for (uint64_t at = 0; at < listed->bytes; at += PIECE_BYTES) {
        const size_t len = listed->bytes - at < PIECE_BYTES ? (size_t)(listed->bytes - at) : PIECE_BYTES;
        TRY(file_read(from, c->piece, len, at, cx->err));
        checksum_add(&c->checksum, (Str){(const char *)c->piece, len});
        const bool is_hole = is_sparse && c->piece[0] == 0 && memcmp(c->piece, c->piece + 1, len - 1) == 0;
        TRY(is_hole ? ST_OK : file_write(to, c->piece, len, at, cx->err));
        c->done_bytes += len;
        if (c->progress != NULL) {
            c->progress(c->arg, c->done_bytes, c->total_bytes);
        }
    }
    TRY(checksum_end(&c->checksum, cx->err, found.checksum));
    TRY(manifest_compare(listed, &found, cx->err)); /* recovery would pass over a torn page without a word */
    return file_sync(to, cx->err);
}

/* Calls `fn` for each folder on the way to a file. */
static Status each_folder(Ctx *cx, Vfs *vfs, const char *path, Status (*fn)(Vfs *, const char *, Error *))
{
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        char folder[BACKUP_PATH_BYTES] = "";
        memcpy(folder, path, (size_t)(slash - path));
        TRY(fn(vfs, folder, cx->err));
    }
    return ST_OK;
}

static Status copy_file(Ctx *cx, Copying *c, const ManifestFile *listed)
{
    File *from = NULL, *to = NULL;
    TRY(each_folder(cx, c->to, listed->path, vfs_mkdir));
    TRY(vfs_open(c->from, listed->path, FILE_READONLY, cx->err, &from));
    Status st = vfs_open(c->to, listed->path, FILE_CREATE | FILE_EXCL, cx->err, &to);
    st = st == ST_OK ? copy_content(cx, c, listed, from, to) : st;
    file_close(to);
    file_close(from);
    return st == ST_OK ? each_folder(cx, c->to, listed->path, vfs_sync_dir) : st;
}

Status destination_copy(Ctx *cx, Destination *d, Vfs *backup, const Manifest *manifest, CopiedFiles files,
                        BackupProgress *progress, void *arg)
{
    Copying c = {backup, d->vfs, mem_alloc(cx->budget, PIECE_BYTES), 0, manifest_bytes(manifest), progress, arg,
                 files,  {0}};
    if (c.piece == NULL) {
        return ctx_nomem(cx, PIECE_BYTES);
    }
    Status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < manifest->files.n; i++) {
        st = copy_file(cx, &c, &manifest->files.v[i]);
    }
    checksum_done(&c.checksum);
    mem_free(cx->budget, c.piece, PIECE_BYTES);
    return st == ST_OK ? vfs_sync_dir(d->vfs, "", cx->err) : st;
}

/* ---- the end ---- */

Status destination_finish(Ctx *cx, Destination *d)
{
    TRY(vfs_unlink(d->vfs, RESTORE_UNFINISHED_FILE, cx->err));
    vfs_unlock(d->lock);
    d->lock = NULL;
    d->is_new = false;
    return vfs_sync_dir(d->vfs, "", cx->err);
}

void destination_close(Destination *d)
{
    if (d->vfs == NULL) {
        return;
    }
    /* D1: what cannot be removed stays marked. */
    if (d->lock != NULL && empty(d, NULL) == ST_OK && vfs_unlink(d->vfs, RESTORE_UNFINISHED_FILE, NULL) == ST_OK &&
        d->is_new) {
        (void)rmdir(vfs_root(d->vfs));
    }
    if (d->lock != NULL) {
        vfs_unlock(d->lock);
    }
    vfs_free(d->vfs);
}
