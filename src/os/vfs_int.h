/*
 * os/vfs_int.h: what the real files (posix.c), the temporary ones (vfs_temporary.c) and the simulated disk (simdisk.c) share.
 */
#ifndef RDB_OS_VFS_INT_H
#define RDB_OS_VFS_INT_H

#include "os/vfs_ops.h"

/* What a failed call means: see the contracts in file.h. */
Status io_status(int os_errno);
/* Records `could not <doing> file "<root>/<path>": <errno's text>`; returns io_status(os_errno). */
Status io_failed(Error *err, const Vfs *v, const char *path, const char *doing, int os_errno);
/* The same for a failed transfer, with offset and length in the detail. */
Status io_transfer_failed(Error *err, const File *f, const char *doing, int os_errno, uint64_t offset, size_t len);

/*
 * What file_allocate does where there is no fallocate: writes zeros into the holes of [offset, end) below the size of fd
 * (buffered), then into what lies beyond it; data is left alone. 0 or an errno.
 */
int io_fill_by_writing(int fd, uint64_t offset, uint64_t end);

/* Does io_uring work here with the operations a queue needs? */
bool uring_works(void);
void io_pool_free(IoPool *p);

#endif
