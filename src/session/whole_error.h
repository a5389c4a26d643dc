/*
 * session/whole_error.h: the message, detail and hint of an error that routines raise, at any length.
 *
 * An Error has a fixed size, so that it can be made without memory and be copied. The session keeps the texts that did
 * not fit, under Error.whole_id, until a later statement raises such an error or they take too much memory.
 */
#ifndef RDB_SESSION_WHOLE_ERROR_H
#define RDB_SESSION_WHOLE_ERROR_H

#include "session/session.h"

/* The texts of an error. Each may be NULL. */
typedef struct ErrorTexts {
    const char *message, *detail, *hint;
} ErrorTexts;

/*
 * Saves the full texts in the session if `io_error`, which has just been made of them, has truncated any, and sets its
 * whole_id. Without memory the error stays as it is.
 */
void whole_error_keep(Session *s, const ErrorTexts *texts, Error *io_error);

/*
 * Returns the error's full texts if they are still saved, and otherwise its own. They are valid until the session runs
 * a statement.
 */
ErrorTexts whole_error_texts(const Session *s, const Error *error);

/* Frees all error texts that the session has saved. */
void whole_errors_done(Session *s);

#endif
