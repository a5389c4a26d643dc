/*
 * os/overlay.h: a directory that can be changed without any effect on its real files.
 */
#ifndef RDB_OS_OVERLAY_H
#define RDB_OS_OVERLAY_H

#include "os/file.h"

/*
 * Opens a Vfs that begins with the files under `root`, and only reads them. What is written goes to unnamed files in
 * $TMPDIR or /tmp, or to memory if that is not writable, and is gone when the Vfs is freed. So it counts as
 * vfs_is_temporary. vfs_lock excludes a process that locks a real file of the directory, but no other overlay.
 * Directories cannot be renamed or removed, and vfs_open_tree gives an independent overlay.
 */
STATUS vfs_open_overlay(Budget *budget, const char *root, Error *err, Vfs **out_vfs);
/* Returns whether `v` is an overlay. */
bool vfs_is_overlay(const Vfs *v);

#endif
