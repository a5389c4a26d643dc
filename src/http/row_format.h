/*
 * http/row_format.h: the forms in which a result is written. A new form is a RowFormat and a row in its route's table.
 */
#ifndef RDB_HTTP_ROW_FORMAT_H
#define RDB_HTTP_ROW_FORMAT_H

#include "http/exchange.h"

typedef struct RowWriter {
    HttpExchange *x;
    Session *session;
    FnCtx fx; /* for type_out: errors go to fx.cx, and fx.arena is emptied after each call of the format */
    const LogicalColumns *columns; /* no columns for a statement without rows; NULL in `end` and `fail` */
    StrBuf *out;                   /* http_out */
    StrBuf *text;                  /* scratch */
    uint64_t rows;                 /* written so far */
    void *state;                   /* RowFormat.state_bytes, zeroed */
    const void *options;           /* SqlRequest.format_options */
} RowWriter;

typedef struct RowFormat {
    const char *content_type; /* NULL: the route sets it */
    size_t state_bytes;
    Status (*begin)(RowWriter *w); /* may be NULL, as may `end` */
    /* Either one row at a time, which is taken back if it fails, */
    Status (*row)(RowWriter *w, const Chunk *chunk, uint32_t row);
    /* or the first rows of a chunk's selection: at least one, and no more than make a piece of reasonable size. */
    Status (*rows)(RowWriter *w, const Chunk *chunk, uint32_t *out_taken);
    /* The statement has succeeded, and has committed unless its block stays open. So this cannot fail. */
    void (*end)(RowWriter *w, const char *tag);
    /* Ends an answer that has begun with http_error. NULL: the answer is aborted. */
    void (*fail)(RowWriter *w);
    void (*done)(RowWriter *w); /* frees what the state holds, if `begin` was called; may be NULL */
} RowFormat;

extern const RowFormat FORMAT_JSON, FORMAT_NDJSON, FORMAT_CSV, FORMAT_ARROW;

/* Returns the name of a result column, or "?column?" if it has none. */
const char *row_column_name(const RowWriter *w, uint32_t column);
/* Converts a value to PostgreSQL's text format. The text is valid until the next call, and its `p` is NULL for NULL. */
STATUS row_text(RowWriter *w, const Chunk *chunk, uint32_t row, uint32_t column, Str *out_text);

#endif
