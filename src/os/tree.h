/*
 * os/tree.h: whole directory trees of real files, or on a simulated disk.
 */
#ifndef RDB_OS_TREE_H
#define RDB_OS_TREE_H

#include "os/file.h"

/* Opens the directory `name` under the root as a data directory of its own. */
STATUS vfs_open_tree(Vfs *v, const char *name, Budget *budget, Error *err, Vfs **out_vfs);
/* Removes `name` under the root, with all in it. Follows no link. What is missing is no error. */
STATUS vfs_remove_tree(Vfs *v, const char *name, Error *err);

#endif
