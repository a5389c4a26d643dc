/*
 * base/error_context.h: the context of an error, for a reader that has no field for its internal query.
 *
 * An error whose internal query is a statement of a routine does not repeat that statement in its context. The log, HTTP,
 * gRPC and the links between groups carry only the context, and so would lose the statement.
 */
#ifndef RDB_BASE_ERROR_CONTEXT_H
#define RDB_BASE_ERROR_CONTEXT_H

#include "base/status.h"

/* Room for the result of err_context_with_query. */
typedef struct ErrorContext {
    char text[ERROR_TEXT_BYTES];
} ErrorContext;

/*
 * Returns the error's context, after a line `SQL statement "..."` with the start of its internal query if it has one. The
 * result is NULL if the error has neither, and otherwise points into `err` or `room`.
 */
const char *err_context_with_query(const Error *err, ErrorContext *room);

#endif
