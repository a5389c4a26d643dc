/*
 * os/mapped.h: a few bytes of a file that are rewritten so often that a system call for each write would show.
 *
 * A store to the mapping has the effect of file_write: it survives the process, and file_sync makes it durable.
 */
#ifndef RDB_OS_MAPPED_H
#define RDB_OS_MAPPED_H

#include "os/file.h"

/*
 * Maps the first `bytes` of a buffered file, which the caller has allocated and keeps allocated. Returns NULL, and the
 * caller uses file_write, unless the file system overwrites in place: elsewhere a store to a full disk raises SIGBUS.
 */
uint8_t *file_map(File *f, size_t bytes);
/* Removes a mapping of file_map, which may be NULL. */
void file_unmap(uint8_t *mapping, size_t bytes);

#endif
