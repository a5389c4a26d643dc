/*
 * session/client_text.h: converts texts between the client's encoding and the session's, which is UTF-8.
 *
 * The session's calls take and return UTF-8. A caller that sets SessionOptions.converts_text converts with these
 * functions what it passes in and what it tells its client. The session itself converts only what the caller cannot
 * take apart: the data of COPY and values in binary format.
 */
#ifndef RDB_SESSION_CLIENT_TEXT_H
#define RDB_SESSION_CLIENT_TEXT_H

#include "session/session.h"
#include "types/text/encoding.h"

/*
 * Returns the converter for the current client_encoding, or NULL if none is needed. Call it before converting a
 * request and before reporting settings.
 *
 * Answers use session_facts()->client_converter instead, which a rollback does not change until the next of these
 * calls. So the error that undoes a SET still arrives in the encoding that the client was last told.
 */
Converter *session_converter(Session *s);

/*
 * Makes the caller of a worker's session a client that converts, and whose encoding is the database's. It changes
 * nothing in a UTF8 database.
 */
STATUS session_use_database_encoding(Session *s);

/*
 * Converts *io_text from the client's encoding to a zero-terminated UTF-8 text in cx->arena. Fails with 22021 or 22P05.
 */
STATUS client_text_in(Converter *c, Ctx *cx, Str *io_text);

/*
 * Converts *io_text from UTF-8 to a zero-terminated text in the client's encoding, in cx->arena. Fails with 22021 or
 * 22P05.
 */
STATUS client_text_out(Converter *c, Ctx *cx, Str *io_text);

/*
 * Converts SQL text to UTF-8, as client_text_in does. It also fails with 22P06 if backslash_quote forbids a \' in it.
 */
STATUS client_statement_in(Session *s, Converter *c, Ctx *cx, Str *io_text);

/* Copies an error or notice into the client's encoding. Characters that the encoding lacks become '?'. */
void client_error_out(Converter *c, const Error *e, Error *out_error);

#endif
