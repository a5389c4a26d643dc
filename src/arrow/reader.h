/*
 * arrow/reader.h: reads the record batches that a client sends, and gives each value as the text of an SQL literal.
 *
 * Text lets the type of a parameter decide what it accepts, by the same rules as on every other protocol. The messages
 * may be any bytes: malformed ones fail with 22P03. Dictionaries, compression, big-endian data, 16-bit floats, structs,
 * maps, unions and run-end encoding fail with 0A000.
 */
#ifndef RDB_ARROW_READER_H
#define RDB_ARROW_READER_H

#include "arrow/field.h"

enum { ARROW_COLUMNS_MAX = 65535 };

/* The arrays of one field in the current batch. */
typedef struct ArrowSource ArrowSource;

typedef struct ArrowReader {
    Arena *arena;
    bool has_schema;
    ArrowSource *columns;
    uint32_t n_columns;
    uint32_t rows; /* of the current batch */
    uint64_t
        *adjusted; /* if the caller sets it, arrow_import_schema allows nanoseconds, and their rounding counts here */
} ArrowReader;

/* Initializes a reader without a schema. All its memory is in `arena`, so it needs no cleanup. */
void arrow_reader_init(ArrowReader *r, Arena *arena);
/*
 * Takes the next message: first the schema, then batches. A batch is current until the next call, and its header and
 * body must live as long. After a failure there are no rows.
 */
STATUS arrow_reader_take(ArrowReader *r, Ctx *cx, Str header, Str body);
/* Appends the text of a value of the current batch, unless it is NULL. It need not be valid UTF-8. */
STATUS arrow_reader_text(const ArrowReader *r, Ctx *cx, uint32_t row, uint32_t column, StrBuf *out, bool *out_is_null);

#endif
