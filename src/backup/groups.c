/*
 * backup/groups.c: see groups.h.
 */
#include "backup/groups.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"

enum { FOLDER_NAME_BYTES = 32 };

/* ---- listing ---- */

typedef struct Listing {
    Ctx *cx;
    const char *prefix;
    GroupNumbers *groups;
} Listing;

static Status note_name(void *arg, const char *name)
{
    const Listing *l = arg;
    const size_t len = strlen(l->prefix);
    char *rest = NULL;
    if (strncmp(name, l->prefix, len) != 0 || name[len] < '1' || name[len] > '9') {
        return ST_OK;
    }
    const unsigned long long number = strtoull(name + len, &rest, 10);
    const bool is_group = *rest == '\0' && number <= INT32_MAX;
    return !is_group || VEC_PUSH(l->groups, (uint32_t)number) ? ST_OK : ctx_nomem(l->cx, sizeof(uint32_t));
}

static int ascending(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static Status list_groups(Ctx *cx, Vfs *vfs, const char *folder, const char *prefix, GroupNumbers *io_groups)
{
    ASSERT(io_groups->n == 0);
    TRY(vfs_list(vfs, folder, note_name, &(Listing){cx, prefix, io_groups}, cx->err));
    if (io_groups->n > 1) {
        qsort(io_groups->v, io_groups->n, sizeof *io_groups->v, ascending);
    }
    return ST_OK;
}

Status backup_list_groups(Ctx *cx, Vfs *backup, GroupNumbers *io_groups)
{
    bool has_groups = false;
    TRY(vfs_exists(backup, BACKUP_GROUPS_FOLDER, cx->err, &has_groups));
    return has_groups ? list_groups(cx, backup, BACKUP_GROUPS_FOLDER, "", io_groups) : ST_OK;
}

Status archive_list_groups(Ctx *cx, Vfs *archive, GroupNumbers *io_groups)
{
    return list_groups(cx, archive, "", ARCHIVE_GROUP_PREFIX, io_groups);
}

/* ---- one group ---- */

/* `folder` is empty, or begins with a slash. */
static Status open_folder(Ctx *cx, Vfs *parent, const char *folder, Vfs **out_vfs)
{
    StrBuf path;
    strbuf_init(&path, cx->budget);
    strbuf_printf(&path, "%s%s", vfs_root(parent), folder);
    const Status st = path.failed ? ctx_nomem(cx, path.len) : vfs_open_dir(cx->budget, path.p, false, cx->err, out_vfs);
    strbuf_done(&path);
    return st;
}

Status backup_read_group_label(Ctx *cx, Vfs *backup, uint32_t group, BackupLabel *out_label)
{
    char folder[FOLDER_NAME_BYTES];
    Vfs *own = NULL;
    (void)snprintf(folder, sizeof folder, "/" BACKUP_GROUPS_FOLDER "/%u", group);
    TRY(open_folder(cx, backup, folder, &own));
    const Status st = backup_label_read(cx, own, out_label);
    vfs_free(own);
    return st;
}

Status archive_open_group(Ctx *cx, Vfs *archive, uint32_t group, Vfs **out_archive)
{
    char folder[FOLDER_NAME_BYTES];
    bool has_folder = false;
    (void)snprintf(folder, sizeof folder, "/" ARCHIVE_GROUP_PREFIX "%u", group);
    TRY(vfs_exists(archive, folder + 1, cx->err, &has_folder));
    return open_folder(cx, archive, has_folder ? folder : "", out_archive);
}

Status backup_name_group(Status st, uint32_t group, Error *err)
{
    Error cause;
    if (st == ST_OK) {
        return st;
    }
    err_copy(&cause, err);
    err_clear(err);
    (void)err_set(err, st, "group %u: %s", group, cause.message != NULL ? cause.message : status_text(st));
    if (cause.detail != NULL) {
        err_detail(err, "%s", cause.detail);
    }
    if (cause.hint != NULL) {
        err_hint(err, "%s", cause.hint);
    }
    return st;
}
