/*
 * cli/repair/workspace.c: copying a data directory, and exchanging the repaired copy for it.
 */
#include "cli/repair/workspace.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/minmax.h"
#include "base/try.h"
#include "os/tree.h"
#include "session/engine/conf_check.h"
#include "session/engine/format.h"
#include "settings/conf_file.h"
#include "storage/archive/backup_label.h"
#include "storage/archive/restore.h"
#include "storage/entries/node_directory.h"
#include "storage/seal/keyring.h"

#define WORK "repair.work"
#define READY ENGINE_REPAIR_READY

enum { CHUNK_BYTES = 1 << 20, SECTOR_BYTES = 4096, NAME_BYTES = 320 };

/* What a repair copies and replaces. */
static const char *const names[] = {
    "catalog.root",  "control",        "data", "doublewrite", KEYRING_FILE,         AUTO_CONF_NAME, CONF_NAME,
    "rustdb.secret", "rustdb.version", "wal",  "history",     ENTRY_DISSOLVED_FILE, TOLERATED_FILE,
};

/* Only recovery to its label makes the files of a backup fit each other. */
static Status refuse_backup(Workspace *w, Error *err)
{
    bool unfinished = false, labeled = false;
    TRY(vfs_exists(w->directory, RESTORE_UNFINISHED_FILE, err, &unfinished));
    TRY(vfs_exists(w->directory, BACKUP_LABEL_FILE, err, &labeled));
    if (!unfinished && !labeled) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "directory \"%s\" is %s",
                              vfs_root(w->directory), unfinished ? "a restore that is not finished" : "a backup");
    err_hint(err, "Run \"rustdb restore\", and repair its result.");
    return st;
}

static Status require_data_file(Workspace *w, Error *err)
{
    bool exists;
    TRY(refuse_backup(w, err));
    TRY(refuse_node_directory(w->directory, err));
    TRY(vfs_exists(w->directory, READY, err, &w->ready));
    TRY(vfs_exists(w->directory, "data", err, &exists));
    if (exists || w->ready) {
        return ST_OK;
    }
    Status st = err_set(err, ST_FILE_NOT_FOUND, "directory \"%s\" has no file \"data\"", vfs_root(w->directory));
    err_hint(err, "It is not a data directory, or all its tables are lost and must be restored from a backup.");
    return st;
}

Status workspace_open(Workspace *w, Budget *budget, const char *path, Error *err)
{
    *w = (Workspace){.budget = budget};
    TRY(vfs_open_data_dir(budget, path, false, err, &w->directory));
    TRY(require_data_file(w, err)); /* before the lock, which leaves a file */
    Status st = vfs_lock(w->directory, "rustdb.lock", err, &w->lock);
    if (st == ST_OBJECT_IN_USE) {
        err_clear(err);
        st = err_set(err, st, "data directory \"%s\" is in use", path);
        err_hint(err, "Stop the server first.");
    }
    TRY(st);
    TRY(require_data_file(w, err));
    return vfs_remove_tree(w->directory, WORK, err);
}

static void close_copy(Workspace *w)
{
    if (w->copy != NULL) {
        vfs_free(w->copy);
        w->copy = NULL;
    }
}

void workspace_close(Workspace *w)
{
    close_copy(w);
    if (w->lock != NULL) {
        Status st = vfs_remove_tree(w->directory, WORK, NULL);
        (void)st; /* the next repair removes it */
        vfs_unlock(w->lock);
    }
    if (w->directory != NULL) {
        vfs_free(w->directory);
    }
}

/* ---- copying ---- */

typedef struct Copying {
    Workspace *workspace;
    const Salvage *salvage;
    Error *err;
    uint8_t *chunk;
} Copying;

/* Returns how many sectors could not be read. */
static uint64_t read_chunk(Copying *c, File *from, uint64_t offset, size_t len)
{
    uint64_t unreadable = 0;
    if (file_read(from, c->chunk, len, offset, NULL) == ST_OK) {
        return 0;
    }
    for (size_t at = 0; at < len; at += SECTOR_BYTES) {
        const size_t n = MIN(len - at, SECTOR_BYTES);
        if (file_read(from, c->chunk + at, n, offset + at, NULL) != ST_OK) {
            memset(c->chunk + at, 0, n);
            unreadable++;
        }
    }
    return unreadable;
}

/* Free extents of the data file take no room. All other files must have their blocks. */
static Status copy_content(Copying *c, const char *name, File *from, File *to)
{
    uint64_t size, unreadable = 0;
    TRY(file_size(from, c->err, &size));
    TRY(size == 0 || strcmp(name, "data") == 0 ? file_truncate(to, size, c->err) : file_allocate(to, 0, size, c->err));
    for (uint64_t offset = 0; offset < size; offset += CHUNK_BYTES) {
        const size_t len = size - offset < CHUNK_BYTES ? (size_t)(size - offset) : CHUNK_BYTES;
        unreadable += read_chunk(c, from, offset, len);
        const bool zeros = c->chunk[0] == 0 && memcmp(c->chunk, c->chunk + 1, len - 1) == 0;
        TRY(zeros ? ST_OK : file_write(to, c->chunk, len, offset, c->err));
    }
    if (unreadable > 0) {
        salvage_report(c->salvage, FINDING_OTHER_LOSS,
                       "The disk cannot read %llu blocks of file \"%s\". They count as damaged.",
                       (unsigned long long)unreadable, name);
    }
    return file_sync(to, c->err);
}

static Status copy_file(Copying *c, const char *name)
{
    File *from, *to = NULL;
    TRY(vfs_open(c->workspace->directory, name, FILE_READONLY, c->err, &from));
    Status st = vfs_open(c->workspace->copy, name, FILE_CREATE | FILE_EXCL, c->err, &to);
    if (st == ST_OK) {
        st = copy_content(c, name, from, to);
    }
    file_close(to);
    file_close(from);
    return st;
}

static Status copy_segment(void *arg, const char *name)
{
    char path[NAME_BYTES];
    const char *suffix = strrchr(name, '.');
    (void)snprintf(path, sizeof path, "wal/%s", name);
    return suffix != NULL && strcmp(suffix, ".wal") == 0 ? copy_file(arg, path) : ST_OK;
}

static Status copy_all(Copying *c)
{
    Workspace *w = c->workspace;
    char path[PATH_MAX];
    TRY(vfs_mkdir(w->directory, WORK, c->err));
    (void)snprintf(path, sizeof path, "%s/" WORK "/new", vfs_root(w->directory));
    TRY(vfs_open_data_dir(w->budget, path, true, c->err, &w->copy));
    TRY(vfs_mkdir(w->copy, "wal", c->err));
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        bool exists;
        TRY(vfs_exists(w->directory, names[i], c->err, &exists));
        if (exists) {
            TRY(strcmp(names[i], "wal") == 0 ? vfs_list(w->directory, "wal", copy_segment, c, c->err)
                                             : copy_file(c, names[i]));
        }
    }
    return vfs_sync_dir(w->copy, "wal", c->err);
}

Status workspace_copy(Workspace *w, const Salvage *salvage, Error *err)
{
    Copying c = {w, salvage, err, mem_alloc(w->budget, CHUNK_BYTES)};
    if (c.chunk == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    Status st = copy_all(&c);
    mem_free(w->budget, c.chunk, CHUNK_BYTES);
    return st;
}

/* ---- the exchange ---- */

static Status write_report(Workspace *w, Str report, Error *err)
{
    File *f;
    TRY(vfs_open(w->directory, WORK "/report.txt", FILE_CREATE, err, &f));
    Status st = file_write(f, report.p, report.len, 0, err);
    if (st == ST_OK) {
        st = file_sync(f, err);
    }
    file_close(f);
    return st;
}

/* Without a replacement the operator's file stays, which may be a link. */
static Status keep_original(Workspace *w, const char *name, Error *err)
{
    bool exists;
    TRY(vfs_exists(w->copy, name, err, &exists));
    return exists ? vfs_unlink(w->copy, name, err) : ST_OK;
}

Status workspace_make_ready(Workspace *w, ConfChanges changes, Str report, Error *err)
{
    TRY(changes.conf ? ST_OK : keep_original(w, CONF_NAME, err));
    TRY(changes.auto_conf ? ST_OK : keep_original(w, AUTO_CONF_NAME, err));
    TRY(vfs_sync_dir(w->copy, "", err));
    close_copy(w);
    TRY(write_report(w, report, err));
    TRY(vfs_sync_dir(w->directory, WORK, err));
    TRY(vfs_rename(w->directory, WORK, READY, err));
    w->ready = true;
    return vfs_sync_dir(w->directory, "", err);
}

/* The new name is durable before the old one is gone. */
static Status move(Vfs *v, const char *from_dir, const char *to_dir, const char *name, Error *err)
{
    char from[NAME_BYTES], to[NAME_BYTES];
    bool exists;
    (void)snprintf(from, sizeof from, "%s%s%s", from_dir, from_dir[0] != '\0' ? "/" : "", name);
    (void)snprintf(to, sizeof to, "%s%s%s", to_dir, to_dir[0] != '\0' ? "/" : "", name);
    TRY(vfs_exists(v, from, err, &exists));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_rename(v, from, to, err));
    TRY(vfs_sync_dir(v, to_dir, err));
    return vfs_sync_dir(v, from_dir, err);
}

static Status exchange_one(Vfs *v, const char *name, Error *err)
{
    char replacement[NAME_BYTES];
    bool waits;
    (void)snprintf(replacement, sizeof replacement, READY "/new/%s", name);
    TRY(vfs_exists(v, replacement, err, &waits));
    if (!waits) {
        return ST_OK;
    }
    TRY(move(v, "", READY, name, err)); /* W2 */
    return move(v, READY "/new", "", name, err);
}

Status workspace_exchange(Workspace *w, Error *err, char out_originals[WORKSPACE_NAME_BYTES])
{
    bool taken = true;
    ASSERT(w->ready);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        TRY(exchange_one(w->directory, names[i], err));
    }
    TRY(vfs_remove_tree(w->directory, READY "/new", err));
    for (unsigned number = 1; taken; number++) {
        (void)snprintf(out_originals, WORKSPACE_NAME_BYTES, "before-repair-%u", number);
        TRY(vfs_exists(w->directory, out_originals, err, &taken));
    }
    TRY(vfs_rename(w->directory, READY, out_originals, err));
    w->ready = false;
    return vfs_sync_dir(w->directory, "", err);
}
