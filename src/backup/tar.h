/*
 * backup/tar.h: the headers of a tar archive in POSIX's ustar format. A size of 8 GiB or more is written in base 256.
 */
#ifndef RDB_BACKUP_TAR_H
#define RDB_BACKUP_TAR_H

#include "backup/manifest.h"

enum { TAR_BLOCK_BYTES = 512 };

typedef struct TarEntry {
    char path[BACKUP_PATH_BYTES]; /* without a slash at its end */
    uint64_t bytes;
    bool is_folder;
} TarEntry;

/* The zeros that follow a file of this size. */
static inline size_t tar_padding(uint64_t bytes)
{
    return (size_t)(-bytes % TAR_BLOCK_BYTES);
}

/* Only the owner may read the entry. `time_us` is since 1970. */
void tar_write_header(const TarEntry *entry, int64_t time_us, char out_block[TAR_BLOCK_BYTES]);
/* ST_END for a block of zeros. XX001 unless it is a file or a folder whose path satisfies backup_path_is_safe. */
STATUS tar_read_header(const char block[TAR_BLOCK_BYTES], Error *err, TarEntry *out_entry);

#endif
