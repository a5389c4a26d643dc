/*
 * backup/groups.c: see groups.h.
 */
#include "backup/groups.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/side_file.h"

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

Status backup_read_group_label(Ctx *cx, Vfs *backup, uint32_t group, BackupLabel *out_label)
{
    char path[FOLDER_NAME_BYTES + sizeof BACKUP_LABEL_FILE];
    StrBuf text;
    (void)snprintf(path, sizeof path, BACKUP_GROUPS_FOLDER "/%u/" BACKUP_LABEL_FILE, group);
    strbuf_init(&text, cx->budget);
    Status st = side_file_read(cx, backup, path, &text);
    st = st == ST_OK ? backup_label_parse(strbuf_str(&text), cx->err, out_label) : st;
    strbuf_done(&text);
    return st;
}

Status archive_open_group(Ctx *cx, Vfs *archive, uint32_t group, Vfs **out_archive)
{
    char folder[FOLDER_NAME_BYTES];
    bool has_folder = false;
    (void)snprintf(folder, sizeof folder, ARCHIVE_GROUP_PREFIX "%u", group);
    TRY(vfs_exists(archive, folder, cx->err, &has_folder));
    return location_open_folder(cx, archive, has_folder ? folder : "", false, out_archive);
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
