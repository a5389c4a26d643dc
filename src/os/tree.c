/*
 * os/tree.c: removing a directory tree.
 */
#include "os/tree.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

enum { OPEN_DIRECTORIES_MAX = 8 };

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

Status vfs_remove_tree(Vfs *v, const char *name, Error *err)
{
    char path[PATH_MAX];
    ASSERT(name[0] != '\0' && strstr(name, "..") == NULL);
    if (snprintf(path, sizeof path, "%s/%s", vfs_root(v), name) >= (int)sizeof path) {
        return err_set(err, ST_IO_ERROR, "the path of \"%s\" is too long", name);
    }
    if (nftw(path, remove_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT) != 0 && errno != ENOENT) {
        return err_set(err, ST_IO_ERROR, "could not remove \"%s\": %s", path, strerror(errno));
    }
    return ST_OK;
}
