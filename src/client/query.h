/*
 * client/query.h: statements over a Client, for programs: a result as texts, COPY, and writing SQL.
 *
 * An error of the server becomes *err, with the server's SQLSTATE, and the connection can be used again. After any
 * other failure it can only be closed.
 */
#ifndef RDB_CLIENT_QUERY_H
#define RDB_CLIENT_QUERY_H

#include "client/client.h"

typedef struct ClientRows {
    const char **values; /* row by row; NULL is NULL */
    size_t n;
    uint32_t n_columns;
} ClientRows;

/* Returns the value at `row` and `column`, or NULL if it is NULL or lies outside the result. */
static inline const char *rows_value(const ClientRows *rows, size_t row, uint32_t column)
{
    return row < rows->n && column < rows->n_columns ? rows->values[row * rows->n_columns + column] : NULL;
}

/* Returns the value at `row` and `column` as rows_value does, but "" in place of NULL. */
static inline const char *rows_text(const ClientRows *rows, size_t row, uint32_t column)
{
    const char *value = rows_value(rows, row, column);
    return value != NULL ? value : "";
}

/*
 * Runs statements, and gives the rows of the last one that has a result, in `arena`. out_rows may be NULL, and then
 * `arena` too. `sql` NULL stands for a text that could not be allocated.
 */
STATUS client_query(Client *c, const char *sql, Arena *arena, Error *err, ClientRows *out_rows);

/* Lets the server analyse one statement, which does not run. */
STATUS client_parse(Client *c, const char *sql, Error *err);

/* Sends a COPY or START_REPLICATION, and waits until its data begin. */
STATUS client_copy_begin(Client *c, const char *sql, Error *err);
/*
 * Receives the next CopyData, valid until the next call. Returns ST_END after the last, and ST_WOULD_BLOCK if no byte
 * comes for `wait_ms`.
 */
STATUS client_copy_next(Client *c, int wait_ms, Error *err, Str *out_data);
/* Ends the data of a COPY FROM, which client_send has sent as messages 'd', and waits for the outcome. */
STATUS client_copy_end(Client *c, Error *err);

/*
 * Keeps a tool from running users' code as a superuser. It does nothing for other roles, or where the setting is
 * unknown.
 */
#define SQL_RUN_CODE_AS_AUTHORS                                                                                        \
    "SELECT pg_catalog.set_config('code_privileges', 'author', false)"                                                 \
    " WHERE pg_catalog.current_setting('code_privileges', true) IS NOT NULL"                                           \
    " AND pg_catalog.current_setting('is_superuser')::boolean"

/*
 * Makes the session write values as text that any server reads back exactly, and frees it of search path and timeouts.
 */
STATUS client_set_up_transfer(Client *c, Error *err);

/* ---- writing SQL; the results are in `arena`, and NULL without memory ---- */

/*
 * Formats a text as SQL's format() does: %s puts a string as it is, %I as an identifier, and %L as a literal that reads
 * the same under either standard_conforming_strings. %R is a literal of a replication command. A NULL argument gives
 * NULL.
 */
char *sql_format(Arena *arena, const char *format, ...);

/* A log position as text, "16/B374D848", with its zero byte. */
enum { LSN_TEXT_BYTES = 18 };
/* Parses a log position. Returns 0 if the text is none. */
uint64_t lsn_from_text(const char *text);
/* Writes a log position as text, and returns `out`. */
const char *lsn_to_text(uint64_t lsn, char out[LSN_TEXT_BYTES]);

#endif
