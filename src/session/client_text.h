/*
 * session/client_text.h: texts between a client's encoding and the session's, which is UTF-8.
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
 * The converter for client_encoding as it is set now; NULL if the client needs none. Ask for it before converting a
 * request and before reporting settings.
 *
 * Answers use session_facts()->client_converter instead, which a rollback does not change until the next of these
 * calls. So the error that undoes a SET still arrives in the encoding that the client was last told.
 */
Converter *session_converter(Session *s);

/* These replace *io_text by a zero-terminated conversion in cx->arena. They fail with 22021 or 22P05. */
STATUS client_text_in(Converter *c, Ctx *cx, Str *io_text);
STATUS client_text_out(Converter *c, Ctx *cx, Str *io_text);
/* The same as client_text_in for SQL text. Also fails with 22P06 if backslash_quote forbids a \' in it. */
STATUS client_statement_in(Session *s, Converter *c, Ctx *cx, Str *io_text);

/* Copies an error or notice into the client's encoding. Characters that the encoding lacks become '?'. */
void client_error_out(Converter *c, const Error *e, Error *out_error);

#endif
