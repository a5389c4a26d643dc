/*
 * storage/archive/side_file.h: small files that are read and written whole.
 */
#ifndef RDB_STORAGE_ARCHIVE_SIDE_FILE_H
#define RDB_STORAGE_ARCHIVE_SIDE_FILE_H

#include "base/ctx.h"
#include "base/str.h"
#include "os/file.h"

enum { SIDE_FILE_BYTES_MAX = 32 << 20, SIDE_FILE_NAME_BYTES = 80 };

/*
 * Reads a whole file, replacing the content of `out`. Fails with ST_FILE_NOT_FOUND, or with ST_CORRUPTED if it is
 * larger than SIDE_FILE_BYTES_MAX.
 */
STATUS side_file_read(Ctx *cx, Vfs *directory, const char *name, StrBuf *out);
/* Writes "name.new" and renames it, durably: after a crash the file has the old content or the new. */
STATUS side_file_write(Ctx *cx, Vfs *directory, const char *name, Str content);
/* Removes a file durably. A missing file is no error. */
STATUS side_file_remove(Ctx *cx, Vfs *directory, const char *name);

#endif
