/*
 * client/password_file.h: a password that is kept in a file.
 */
#ifndef RDB_CLIENT_PASSWORD_FILE_H
#define RDB_CLIENT_PASSWORD_FILE_H

#include <stddef.h>

#include "base/status.h"

/* Reads the first line of a file into a buffer of `bytes`, zero-terminated. Fails if the line is empty or too long. */
STATUS password_file_read(const char *path, char *out_password, size_t bytes, Error *err);

#endif
