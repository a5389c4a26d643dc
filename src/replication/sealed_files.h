/*
 * replication/sealed_files.h: the secrets among the small files, as a backup of an encrypted server has them.
 *
 * They lie in one file, which is sealed with the data key: for each its path, a zero byte, its size in four bytes, and its content.
 * The first engine that opens the directory puts them in their places, and removes that file.
 */
#ifndef RDB_REPLICATION_SEALED_FILES_H
#define RDB_REPLICATION_SEALED_FILES_H

#include "session/engine/part.h"

#define SEALED_FILES_NAME "sealed_files"
/* It marks a directory as initialised, so a backup that seals it has other random bytes in its place. */
#define SECRET_FILE "rustdb.secret"

/* Appends a file to the content, which side_seal then seals. */
void sealed_files_add(StrBuf *io_files, const char *path, Str content);

extern const EnginePart SEALED_FILES_PART;

#endif
