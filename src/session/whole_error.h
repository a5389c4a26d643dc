/*
 * session/whole_error.h: the message, detail and hint of an error that routines raise, at any length.
 *
 * An Error has a fixed size, so that it can be made without memory and be copied. The session keeps the texts that did
 * not fit, under Error.whole_id, until a later statement raises such an error or they take too much memory.
 */
#ifndef RDB_SESSION_WHOLE_ERROR_H
#define RDB_SESSION_WHOLE_ERROR_H

#include "session/session.h"

/* Each may be NULL. */
typedef struct ErrorTexts {
    const char *message, *detail, *hint;
} ErrorTexts;

/* `io_error` has just been made of these texts. Without memory it stays as it is. */
void whole_error_keep(Session *s, const ErrorTexts *texts, Error *io_error);
/* The whole texts if they are still kept, and otherwise the error's own. Valid until the session runs a statement. */
ErrorTexts whole_error_texts(const Session *s, const Error *error);
void whole_errors_done(Session *s);

#endif
