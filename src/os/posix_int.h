/*
 * os/posix_int.h: what the Vfs of real files (posix.c) lends to the temporary one (vfs_temporary.c) and to overlay.c.
 */
#ifndef RDB_OS_POSIX_INT_H
#define RDB_OS_POSIX_INT_H

#include "os/process.h"
#include "os/vfs_int.h"

int posix_root_fd(const Vfs *v);
/* Like openat, with mode 0600. Waits a bounded time for a descriptor that this use may keep. */
int posix_open_for(int dir, const char *path, int flags, DescriptorUse use);
/* Like io_failed, but ENOENT is ST_FILE_NOT_FOUND. */
Status posix_missing_or_failed(Error *err, const Vfs *v, const char *path, const char *doing, int os_errno);
/* Locks an open file until it is closed, with the statuses of vfs_lock. Those who only read the file share the lock. */
STATUS posix_take_lock(File *f, Error *err);
/* Until the result is closed, vfs_lock fails in this directory for all processes. Nothing is written. */
STATUS posix_share_root(Vfs *v, Error *err, File **out_lock);

#endif
