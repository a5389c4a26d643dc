/*
 * parse/connection_secrets.h: the passwords of URIs and connection strings within any text.
 *
 *     postgres://anna:secret@db/shop      postgres://anna:***@db/shop
 *     host=db password=secret             host=db password=***          also `passwd` and `pwd`, in any case
 *
 * In SQL every form of literal counts, and so do comments. A literal is hidden whole if it shows its password only
 * once its escapes are resolved and its parts joined.
 *
 * The text may have been cut anywhere, so what runs up to its end and may be a password counts as one.
 */
#ifndef RDB_PARSE_CONNECTION_SECRETS_H
#define RDB_PARSE_CONNECTION_SECRETS_H

#include "base/str.h"

typedef enum TextKind {
    TEXT_IS_SQL,   /* password=x counts only in literals and comments, because elsewhere it is a comparison */
    TEXT_IS_PLAIN, /* a value or a message */
    /* SQL that will be run. A quoted password that clearly ends within its token keeps its quotes and what follows. */
    TEXT_IS_SQL_TO_RUN,
} TextKind;

/* Returns whether the SQL text, as spelled, contains a URI or a password keyword before "=". This is much cheaper than
 * hiding. */
bool sql_may_have_connection_secret(Str sql);
/* Replaces each password by up to three stars, in place, and returns the new length. */
size_t hide_connection_secrets(char *text, size_t len, TextKind kind);

#endif
