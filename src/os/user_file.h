/*
 * os/user_file.h: reading files that a statement names. Unlike the engine's own, they can be of any kind, and change at
 * any time.
 *
 * Statuses: ST_FILE_NOT_FOUND, ST_INSUFFICIENT_PRIVILEGE, ST_INSUFFICIENT_RESOURCES, ST_IO_ERROR.
 */
#ifndef RDB_OS_USER_FILE_H
#define RDB_OS_USER_FILE_H

#include "base/status.h"

typedef struct UserFile {
    uint64_t bytes;
    uint64_t version; /* changes when the file is written or replaced */
    bool is_folder;
} UserFile;

/*
 * Gets the size and version of a regular file or folder. Fails with 42809 (wrong_object_type) for a pipe, socket or
 * device.
 */
STATUS user_file_stat(const char *path, Error *err, UserFile *out_file);

/* ST_END for a folder leaves its contents out. Any other status but ST_OK ends the walk. */
typedef Status UserFileVisitor(void *arg, const char *path, const UserFile *file);
/* Visits the folders and regular files below `folder`, in no order. Follows links, but not in a circle. */
STATUS user_file_walk(const char *folder, UserFileVisitor *visit, void *arg, Error *err);

/* Opens a file for reading. Its errors, like those of user_file_read, do not name the file. */
STATUS user_file_open(const char *path, Error *err, int *out_fd);
/* Reads all of the range, or fails; also if the file is no longer as `expected`. */
STATUS user_file_read(int fd, const UserFile *expected, uint64_t offset, char *out, size_t bytes, Error *err);
/* Reads on from the last such call, up to `room` bytes. *out_bytes is 0 at the end, whatever size the file reports. */
STATUS user_file_read_next(int fd, char *out, size_t room, Error *err, size_t *out_bytes);
/* Closes a descriptor of user_file_open. */
void user_file_close(int fd);

#endif
