/*
 * peer/small_file.h: the files of this module, which are read and written whole and end with their SHA-256.
 */
#ifndef RDB_PEER_SMALL_FILE_H
#define RDB_PEER_SMALL_FILE_H

#include "base/str.h"
#include "os/file.h"

/* Writes "name.new" and renames it, durably. */
STATUS peer_file_write(Vfs *vfs, const char *name, Str content, Error *err);
/* Reads the content into `room` bytes. ST_FILE_NOT_FOUND; XX001 if it is damaged or longer. */
STATUS peer_file_read(Vfs *vfs, const char *name, size_t room, Error *err, void *out_content, size_t *out_len);

#endif
