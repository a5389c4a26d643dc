/*
 * backup/verify.c: compares a directory with its manifest: first names and sizes, which is quick, then the contents.
 */
#include "backup/verify.h"

#include <stdio.h>

#include "backup/groups.h"
#include "base/try.h"
#include "os/vmem.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/side_file.h"

enum { PIECE_BYTES = 1 << 20 };

typedef struct Verifier {
    Ctx *cx;
    Vfs *directory;
    const Manifest *manifest;
    BackupProgress *progress;
    void *arg;
    uint64_t done_bytes, total_bytes;
    char *piece;
    Checksum checksum;
    const char *prefix; /* of the folder that is being listed */
} Verifier;

Status backup_read_manifest(Ctx *cx, Vfs *directory, Manifest *io_manifest)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    Status st = side_file_read(cx, directory, MANIFEST_FILE, &text);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_CORRUPTED, "\"%s\" is not a complete backup: file \"" MANIFEST_FILE "\" is missing",
                     vfs_root(directory));
        err_hint(cx->err,
                 "A directory that a server has opened is no longer a backup. Of a folder of backups, name one.");
    }
    st = st == ST_OK ? manifest_parse(strbuf_str(&text), cx->err, io_manifest) : st;
    strbuf_done(&text);
    return st;
}

static Status refuse_missing(const Verifier *v, const char *path)
{
    err_clear(v->cx->err);
    return err_set(v->cx->err, ST_CORRUPTED, "file \"%s\" of the backup is missing", path);
}

static Status read_contents(Verifier *v, File *file, ManifestFile *io_found)
{
    TRY(checksum_begin(&v->checksum, io_found->kind, v->cx->err));
    for (uint64_t at = 0; at < io_found->bytes; at += PIECE_BYTES) {
        const size_t len = io_found->bytes - at < PIECE_BYTES ? (size_t)(io_found->bytes - at) : PIECE_BYTES;
        TRY(ctx_poll(v->cx));
        TRY(file_read(file, v->piece, len, at, v->cx->err));
        checksum_add(&v->checksum, (Str){v->piece, len});
        v->done_bytes += len;
        if (v->progress != NULL) {
            v->progress(v->arg, v->done_bytes, v->total_bytes);
        }
    }
    return checksum_end(&v->checksum, v->cx->err, io_found->checksum);
}

static Status check_file(Verifier *v, const ManifestFile *listed, bool reads)
{
    File *file = NULL;
    ManifestFile found = {.kind = reads ? listed->kind : CHECKSUM_NONE};
    Status st = vfs_open(v->directory, listed->path, FILE_READONLY, v->cx->err, &file);
    if (st != ST_OK) {
        return st == ST_FILE_NOT_FOUND ? refuse_missing(v, listed->path) : st;
    }
    st = file_size(file, v->cx->err, &found.bytes);
    st = st == ST_OK && reads ? read_contents(v, file, &found) : st;
    file_close(file);
    return st == ST_OK ? manifest_compare(listed, &found, v->cx->err) : st;
}

/* What pg_basebackup or a file system adds; no server reads these. */
static bool is_tolerated(const char *name)
{
    static const char *const names[] = {MANIFEST_FILE,          "pg_wal",         "pg_tblspc",
                                        "postgresql.auto.conf", "standby.signal", "lost+found"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_listed_folder(const Manifest *m, const char *path)
{
    const size_t len = strlen(path);
    for (size_t i = 0; i < m->files.n; i++) {
        if (strncmp(m->files.v[i].path, path, len) == 0 && m->files.v[i].path[len] == '/') {
            return true;
        }
    }
    return false;
}

static Status check_is_listed(void *arg, const char *name)
{
    const Verifier *v = arg;
    char path[3 * BACKUP_PATH_BYTES];
    (void)snprintf(path, sizeof path, "%s%s", v->prefix, name);
    if (manifest_find(v->manifest, path) != NULL || is_tolerated(path) || is_listed_folder(v->manifest, path)) {
        return ST_OK;
    }
    return err_set(v->cx->err, ST_CORRUPTED, "file \"%s\" is in the backup, but not in its manifest", path);
}

/* Each further group has a folder, with the same layout. */
static Status check_folders_of_groups(Verifier *v)
{
    char folder[BACKUP_PATH_BYTES], last[BACKUP_PATH_BYTES] = "";
    for (size_t i = 0; i < v->manifest->files.n; i++) {
        const char *path = v->manifest->files.v[i].path, *slash = strrchr(path, '/');
        if (strncmp(path, BACKUP_GROUPS_FOLDER "/", sizeof BACKUP_GROUPS_FOLDER) != 0 || slash == NULL) {
            continue;
        }
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path + 1), path);
        if (strcmp(folder, last) != 0) {
            memcpy(last, folder, sizeof last);
            folder[slash - path] = '\0';
            v->prefix = last;
            const Status st = vfs_list(v->directory, folder, check_is_listed, v, v->cx->err);
            v->prefix = "";
            TRY(st);
        }
    }
    v->prefix = BACKUP_GROUPS_FOLDER "/";
    return last[0] != '\0' ? vfs_list(v->directory, BACKUP_GROUPS_FOLDER, check_is_listed, v, v->cx->err) : ST_OK;
}

static Status check_names(Verifier *v)
{
    static const char *const needed[] = {BACKUP_LABEL_FILE, "control", "data"};
    for (size_t i = 0; i < ARRAY_LEN(needed); i++) {
        const ManifestFile *listed = manifest_find(v->manifest, needed[i]);
        TRY(listed != NULL ? check_file(v, listed, false) : refuse_missing(v, needed[i]));
    }
    for (size_t i = 0; i < v->manifest->files.n; i++) {
        TRY(check_file(v, &v->manifest->files.v[i], false));
    }
    v->prefix = "";
    TRY(vfs_list(v->directory, "", check_is_listed, v, v->cx->err));
    TRY(check_folders_of_groups(v));
    v->prefix = "wal/";
    return vfs_list(v->directory, "wal", check_is_listed, v, v->cx->err);
}

Status backup_verify_names(Ctx *cx, Vfs *directory, Manifest *io_manifest)
{
    TRY(backup_read_manifest(cx, directory, io_manifest));
    return check_names(&(Verifier){.cx = cx, .directory = directory, .manifest = io_manifest});
}

Status backup_verify(Ctx *cx, Vfs *directory, BackupProgress *progress, void *arg, Manifest *io_manifest)
{
    Verifier v = {.cx = cx, .directory = directory, .manifest = io_manifest, .progress = progress, .arg = arg};
    TRY(backup_verify_names(cx, directory, io_manifest));
    v.total_bytes = manifest_bytes(io_manifest);
    v.piece = vmem_alloc(cx->budget, PIECE_BYTES);
    if (v.piece == NULL) {
        return ctx_nomem(cx, PIECE_BYTES);
    }
    Status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < io_manifest->files.n; i++) {
        st = check_file(&v, &io_manifest->files.v[i], true);
    }
    checksum_done(&v.checksum);
    vmem_free(cx->budget, v.piece, PIECE_BYTES);
    return st;
}
