/*
 * os/tree.h: whole directory trees on the real file system, which a Vfs cannot remove.
 */
#ifndef RDB_OS_TREE_H
#define RDB_OS_TREE_H

#include "os/file.h"

/* Removes `name` under the root of a Vfs of real files, with all in it. Follows no link. What is missing is no error. */
STATUS vfs_remove_tree(Vfs *v, const char *name, Error *err);

#endif
