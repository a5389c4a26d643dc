/*
 * grpc/flight/parameters.h: rows of values for the parameters of a statement, packed into bytes.
 *
 * Each value is its length in four bytes, all ones for NULL, and its text.
 */
#ifndef RDB_GRPC_FLIGHT_PARAMETERS_H
#define RDB_GRPC_FLIGHT_PARAMETERS_H

#include "arrow/reader.h"
#include "session/session.h"

/* Appends the values of `row` in the reader's current batch to `rows`, as texts. */
STATUS parameters_add_row(const ArrowReader *reader, Ctx *cx, uint32_t row, StrBuf *rows);
/* Appends one value to `rows`. A `text` of NULL is SQL's NULL. */
void parameters_add_text(const char *text, StrBuf *rows);
/* Takes the first row off `io_rows`. The values point into it. */
void parameters_take_row(Str *io_rows, uint32_t n_params, SessionValue *out_values);

#endif
