/*
 * os/tree.c: opening and removing a directory tree.
 */
#include "os/tree.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/try.h"
#include "os/vfs_ops.h"

enum { OPEN_DIRECTORIES_MAX = 8 };

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static Status real_path(const Vfs *v, const char *name, Error *err, char out_path[PATH_MAX])
{
    ASSERT(name[0] != '\0' && strstr(name, "..") == NULL);
    if (snprintf(out_path, PATH_MAX, "%s/%s", vfs_root(v), name) >= PATH_MAX) {
        return err_set(err, ST_IO_ERROR, "the path of \"%s\" is too long", name);
    }
    return ST_OK;
}

Status vfs_open_tree(Vfs *v, const char *name, Budget *budget, Error *err, Vfs **out_vfs)
{
    char path[PATH_MAX];
    if (v->ops->open_tree != NULL) {
        return v->ops->open_tree(v, name, err, out_vfs);
    }
    TRY(real_path(v, name, err, path));
    return vfs_open_data_dir(budget, path, true, err, out_vfs);
}

Status vfs_remove_tree(Vfs *v, const char *name, Error *err)
{
    char path[PATH_MAX];
    if (v->ops->remove_tree != NULL) {
        return v->ops->remove_tree(v, name, err);
    }
    TRY(real_path(v, name, err, path));
    if (nftw(path, remove_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0 && errno != ENOENT) {
        return err_set(err, ST_IO_ERROR, "could not remove \"%s\": %s", path, strerror(errno));
    }
    return ST_OK;
}
