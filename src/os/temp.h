/*
 * os/temp.h: temporary files, in the directory "temp" of a Vfs.
 *
 * Any number of them can exist, whatever the limit of open files. The first ones keep a descriptor and lose their name
 * at once, so that a crash leaves nothing behind. Once the Vfs's share of descriptors is in use, a new file keeps its
 * name instead and is opened for each read and write. One session can therefore slow the temporary files of another a
 * little, but cannot make them fail. The next start of the engine removes the names that a crash has left.
 *
 * A TempFile and its TempQuota are used by one thread at a time.
 */
#ifndef RDB_OS_TEMP_H
#define RDB_OS_TEMP_H

#include "os/file.h"

/* The disk space of one session's temporary files. */
typedef struct TempQuota {
    uint64_t used_bytes;
    int64_t limit_bytes; /* temp_file_limit; negative = none */
} TempQuota;

typedef struct TempFile TempFile;

/* How many temporary files may stay open: `files_max`, or fewer under a low limit of open files. Call before use. */
void temp_set_open_max(Vfs *v, uint32_t files_max);
uint32_t temp_open_max(const Vfs *v);

/* Creates an empty file. `quota` may be NULL; otherwise it must outlive the file. */
STATUS temp_create(Vfs *v, TempQuota *quota, Error *err, TempFile **out_file);
/* Like file_write. Fails with 53400, writing nothing, if the file would grow beyond the quota. */
STATUS temp_write(TempFile *t, const void *buf, size_t len, uint64_t offset, Error *err);
STATUS temp_read(TempFile *t, void *buf, size_t len, uint64_t offset, Error *err);
/* Removes the file and returns its size to the quota. NULL is allowed. */
void temp_free(TempFile *t);

#endif
