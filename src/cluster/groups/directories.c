/*
 * cluster/groups/directories.c: the folder "groups" of a data directory.
 *
 *   groups/ID          a replica: a data directory like the node's own, but for its settings
 *   groups/ID.deleted  one that is being deleted; the rename is the moment at which it is gone
 *   group-audit/ID-TIME/audit   the audit log of a replica that was deleted
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "audit/audit.h"
#include "base/try.h"
#include "cluster/groups/groups_int.h"
#include "os/tree.h"
#include "settings/conf_file.h"

#define DELETED_SUFFIX ".deleted"
#define KEPT_AUDIT_DIRECTORY "group-audit"
#define VERSION_FILE "rustdb.version"

typedef struct Path {
    char text[64];
} Path;

static Path path_of(GroupId group, const char *rest)
{
    Path path;
    (void)snprintf(path.text, sizeof path.text, GROUPS_DIRECTORY "/%" PRIu32 "%s", group, rest);
    return path;
}

static Status has_file(Groups *g, GroupId group, const char *rest, Error *err, bool *out_has)
{
    const Path path = path_of(group, rest);
    return vfs_exists(g->vfs, path.text, err, out_has);
}

/* It has the records of the clients that the replica has served, and no other node has those. */
static Status keep_audit_log(Groups *g, GroupId group, Error *err)
{
    const Path audit = path_of(group, DELETED_SUFFIX "/" AUDIT_DIRECTORY);
    Path folder, kept;
    bool exists = false;
    TRY(vfs_exists(g->vfs, audit.text, err, &exists));
    if (!exists) {
        return ST_OK;
    }
    (void)snprintf(folder.text, sizeof folder.text, KEPT_AUDIT_DIRECTORY "/%" PRIu32 "-%" PRId64, group, os_wall_us());
    (void)snprintf(kept.text, sizeof kept.text, "%.50s/" AUDIT_DIRECTORY, folder.text);
    TRY(vfs_mkdir(g->vfs, KEPT_AUDIT_DIRECTORY, err));
    TRY(vfs_mkdir(g->vfs, folder.text, err));
    TRY(vfs_sync_dir(g->vfs, "", err));
    TRY(vfs_sync_dir(g->vfs, KEPT_AUDIT_DIRECTORY, err));
    TRY(vfs_rename(g->vfs, audit.text, kept.text, err));
    return vfs_sync_dir(g->vfs, folder.text, err);
}

static Status remove_deleted(Groups *g, GroupId group, Error *err)
{
    const Path deleted = path_of(group, DELETED_SUFFIX);
    TRY(keep_audit_log(g, group, err));
    return vfs_remove_tree(g->vfs, deleted.text, err);
}

Status directory_delete(Groups *g, GroupId group, Error *err)
{
    const Path path = path_of(group, ""), deleted = path_of(group, DELETED_SUFFIX);
    bool exists = false;
    TRY(vfs_exists(g->vfs, path.text, err, &exists));
    TRY(remove_deleted(g, group, err));
    if (!exists) {
        return ST_OK;
    }
    TRY(vfs_rename(g->vfs, path.text, deleted.text, err));
    TRY(vfs_sync_dir(g->vfs, GROUPS_DIRECTORY, err));
    return remove_deleted(g, group, err);
}

/* An engine would otherwise write a rustdb.conf that invites edits. */
static Status write_conf(Groups *g, GroupId group, Error *err)
{
    static const char text[] =
        "# This file is not read. All groups of a node have the settings of ../../" CONF_NAME ".\n";
    const Path path = path_of(group, "/" CONF_NAME);
    File *file = NULL;
    TRY(vfs_open(g->vfs, path.text, FILE_CREATE, err, &file));
    const Status st = file_write(file, text, sizeof text - 1, 0, err);
    file_close(file);
    return st;
}

Status directory_make(Groups *g, GroupId group, Error *err)
{
    const Path path = path_of(group, "");
    TRY(vfs_mkdir(g->vfs, GROUPS_DIRECTORY, err));
    TRY(vfs_sync_dir(g->vfs, "", err));
    TRY(vfs_mkdir(g->vfs, path.text, err));
    TRY(vfs_sync_dir(g->vfs, GROUPS_DIRECTORY, err));
    return write_conf(g, group, err);
}

Status replica_entry_open_directory(const ReplicaEntry *entry, Budget *budget, Error *err, Vfs **out_vfs)
{
    const Path path = path_of(entry->group, "");
    return vfs_open_tree(entry->groups->vfs, path.text, budget, err, out_vfs);
}

/* A replica that joins stores its identity before any data, and a founder after all of them. */
Status directory_founds(Groups *g, GroupId group, Error *err, bool *out_founds)
{
    bool has_identity = false, has_version = false;
    TRY(has_file(g, group, "/" PEER_IDENTITY_FILE, err, &has_identity));
    TRY(has_file(g, group, "/" VERSION_FILE, err, &has_version));
    *out_founds = has_version && !has_identity;
    return ST_OK;
}

/* ---- listing ---- */

typedef struct Listing {
    GroupList present, deleted;
    Error *err;
} Listing;

static Status note_name(void *arg, const char *name)
{
    Listing *l = arg;
    char *rest = NULL;
    const unsigned long long id = name[0] > '0' && name[0] <= '9' ? strtoull(name, &rest, 10) : 0;
    if (id <= GROUP_HOME || id > INT32_MAX) {
        return ST_OK;
    }
    if (strcmp(rest, DELETED_SUFFIX) == 0 && l->deleted.n < GROUPS_MAX) {
        group_list_add(&l->deleted, (GroupId)id);
    } else if (rest[0] == '\0') {
        if (l->present.n == GROUPS_MAX - 1) {
            return err_set(l->err, ST_PROGRAM_LIMIT_EXCEEDED, "directory \"" GROUPS_DIRECTORY "\" has too many groups");
        }
        group_list_add(&l->present, (GroupId)id);
    }
    return ST_OK;
}

/* Neither founding nor joining has begun in it. */
static Status is_blank(Groups *g, GroupId group, Error *err, bool *out_is_blank)
{
    static const char *const signs[] = {"/" PEER_IDENTITY_FILE, "/" VERSION_FILE, "/data", "/wal"};
    bool has_sign = false;
    for (size_t i = 0; !has_sign && i < ARRAY_LEN(signs); i++) {
        TRY(has_file(g, group, signs[i], err, &has_sign));
    }
    *out_is_blank = !has_sign;
    return ST_OK;
}

Status directories_list(Groups *g, bool tidies, Error *err, GroupList *out_groups)
{
    Listing l = {.err = err};
    GroupList groups = {0};
    bool exists = false;
    TRY(vfs_exists(g->vfs, GROUPS_DIRECTORY, err, &exists));
    TRY(exists ? vfs_list(g->vfs, GROUPS_DIRECTORY, note_name, &l, err) : ST_OK);
    for (uint32_t i = 0; tidies && i < l.deleted.n; i++) {
        TRY(remove_deleted(g, l.deleted.v[i], err));
    }
    for (uint32_t i = 0; i < l.present.n; i++) {
        bool blank = false;
        TRY(is_blank(g, l.present.v[i], err, &blank));
        TRY(blank && tidies ? directory_delete(g, l.present.v[i], err) : ST_OK);
        if (!blank) {
            group_list_add(&groups, l.present.v[i]);
        }
    }
    *out_groups = groups;
    return ST_OK;
}
