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

/* Returns the number of zero bytes that follow a file of this size in the archive. */
static inline size_t tar_padding(uint64_t bytes)
{
    return (size_t)(-bytes % TAR_BLOCK_BYTES);
}

/* Writes the header block of an entry, with a mode that lets only the owner read it. `time_us` counts from 1970. */
void tar_write_header(const TarEntry *entry, int64_t time_us, char out_block[TAR_BLOCK_BYTES]);
/*
 * Parses a header block. Returns ST_END for a block of zeros. Fails with XX001 unless it describes a file or a folder
 * whose path satisfies backup_path_is_safe.
 */
STATUS tar_read_header(const char block[TAR_BLOCK_BYTES], Error *err, TarEntry *out_entry);

#endif
