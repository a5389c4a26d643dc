/*
 * os/posix_int.h: what the Vfs of real files (posix.c) lends to the temporary one (vfs_temporary.c) and to overlay.c.
 */
#ifndef RDB_OS_POSIX_INT_H
#define RDB_OS_POSIX_INT_H

#include "os/process.h"
#include "os/vfs_int.h"

/* Returns the descriptor of the root directory of a Vfs of real files. */
int posix_root_fd(const Vfs *v);
/*
 * Opens a file as openat does, with mode 0600 and O_CLOEXEC. It waits a bounded time for a descriptor that this use may
 * keep. Returns -1 and sets errno on failure.
 */
int posix_open_for(int dir, const char *path, int flags, DescriptorUse use);
/* Records an I/O error as io_failed does, but gives ST_FILE_NOT_FOUND for ENOENT. */
Status posix_missing_or_failed(Error *err, const Vfs *v, const char *path, const char *doing, int os_errno);
/* Locks an open file until it is closed, with the statuses of vfs_lock. Those who only read the file share the lock. */
STATUS posix_take_lock(File *f, Error *err);
/*
 * Takes a shared lock on the root directory, where directories can be locked. Until *out_lock is closed, vfs_lock fails
 * in this directory for all processes. Nothing is written.
 */
STATUS posix_share_root(Vfs *v, Error *err, File **out_lock);

#endif
