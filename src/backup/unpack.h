/*
 * backup/unpack.h: turns the archive of a BASE_BACKUP into a directory.
 *
 * U1  The directory gets its manifest and its version file only when all other files are durable and match the manifest.
 *     Without the first it does not verify, and without the second no server opens it.
 */
#ifndef RDB_BACKUP_UNPACK_H
#define RDB_BACKUP_UNPACK_H

#include "backup/manifest.h"
#include "base/ctx.h"
#include "os/file.h"

typedef struct Unpacker Unpacker;

/* The directory is empty. All calls take their errors and memory from `cx`, and come from one thread. */
STATUS unpack_open(Ctx *cx, Vfs *directory, Unpacker **out_unpacker);
/* The next bytes of the tar archive, in pieces of any size. After a failure only unpack_close may follow. */
STATUS unpack_add(Unpacker *u, Str bytes);
/* The next `n` bytes of the archive are zeros, and lie within the contents of one file. They are left as a hole. */
STATUS unpack_add_zeros(Unpacker *u, uint64_t n);
/* Compares the files with the manifest and completes the directory, durably. */
STATUS unpack_finish(Unpacker *u, Str manifest_text);
/* Removes the files that it has made, unless unpack_finish has succeeded. Empty folders stay. NULL is allowed. */
void unpack_close(Unpacker *u);

#endif
