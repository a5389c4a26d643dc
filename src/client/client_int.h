/*
 * client/client_int.h: what the files of the client share. Private.
 */
#ifndef RDB_CLIENT_CLIENT_INT_H
#define RDB_CLIENT_CLIENT_INT_H

#include "base/try.h"
#include "client/client.h"

/* ---- password_file.c ---- */

typedef struct SecretFile {
    Budget budget;
    StrBuf text;
} SecretFile;

/*
 * Reads a file of secrets, or only its first line, as text. Returns ST_NOT_FOUND if it is empty or cannot be opened.
 * The caller calls secret_file_done, also after a failure.
 */
STATUS secret_file_read(const char *path, bool only_first_line, Error *err, SecretFile *out_file);
/* Wipes and frees the text. */
void secret_file_done(SecretFile *file);

/* ---- service_file.c ---- */

/* Takes the values that are still missing from a section of the user's service file, or else of the system's. */
STATUS service_file_read(ConnInfo *c, const char *service, Error *err);

/* ---- login.c ---- */

/* Connects to the host of c->target, and logs in. */
STATUS client_log_in(Client *c, Error *err);

#endif
