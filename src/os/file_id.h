/*
 * os/file_id.h: the numbers by which the kernel knows a file or directory.
 */
#ifndef RDB_OS_FILE_ID_H
#define RDB_OS_FILE_ID_H

#include "base/status.h"

typedef struct OsFileId {
    uint64_t device; /* can change at each mount */
    uint64_t inode;
} OsFileId;

/* Gets the device and inode numbers of `path`, following symbolic links. */
STATUS os_file_id(const char *path, Error *err, OsFileId *out_id);

#endif
