/*
 * copy/copy_int.h: what the files of COPY share. Private.
 *
 *   copy.c          opening: who may, plan, execution; files of the server
 *   copy_options.c  FORMAT, DELIMITER, ... with PostgreSQL's defaults and refusals
 *   copy_from.c     bytes in portions of any size -> lines -> chunks -> the plan of an INSERT
 *   copy_line.c     where lines end, and their fields: text and CSV
 *   copy_to.c       chunks of a query -> rows of text, CSV, binary
 */
#ifndef RDB_SESSION_COPY_INT_H
#define RDB_SESSION_COPY_INT_H

#include "base/map.h"
#include "base/try.h"
#include "copy/copy.h"

typedef enum CopyFormat { COPY_TEXT, COPY_CSV, COPY_BINARY } CopyFormat;
typedef enum CopyHeader { COPY_HEADER_NONE, COPY_HEADER_SKIP, COPY_HEADER_MATCH } CopyHeader;

typedef struct CopyOptions {
    CopyFormat format;
    CopyHeader header;
    char delimiter, quote, escape;
    Str null;
    bool freeze; /* accepted: rows need no later freezing here */
    /* Column lists; `*` of FORCE_QUOTE: force_quote_all. */
    const AstNames *force_quote, *force_not_null, *force_null;
    bool force_quote_all;
} CopyOptions;
STATUS copy_read_options(Session *s, const AstCopyStmt *stmt, Str text, CopyOptions *out);

/* Flags of a column. */
enum { COPY_FORCE_QUOTE = 1, COPY_FORCE_NOT_NULL = 2, COPY_FORCE_NULL = 4 };

/* How a column's text is read: integers here, everything else by type_in. */
typedef enum CopyReader { COPY_READ_TYPE, COPY_READ_I16, COPY_READ_I32, COPY_READ_I64, COPY_READ_TEXT } CopyReader;

typedef struct CopyColumn {
    const char *name;
    ValueType type;
    uint8_t flags;
    uint8_t reader; /* CopyReader */
} CopyColumn;

/* ---- lines: copy_line.c ---- */

typedef enum CopyEol { COPY_EOL_UNKNOWN, COPY_EOL_LF, COPY_EOL_CR, COPY_EOL_CRLF } CopyEol;

/* How far the end of the current line has been looked for, so that no byte is looked at twice however it arrives. */
typedef struct CopyScan {
    size_t at; /* from the start of the line */
    bool in_quote;
    bool after_escape;
    bool has_backslash; /* text: fields must be unescaped */
} CopyScan;

typedef struct CopyLines {
    const CopyOptions *o;
    Error *err;
    CopyEol eol;
    CopyScan scan;
    uint64_t number; /* of the current line, from 1 */
    bool ended;      /* the marker \. was met: the rest is ignored */
} CopyLines;

/*
 * Looks for the end of the line that begins at p. ST_WOULD_BLOCK (no error set): more bytes are needed. Otherwise *out_len is its length
 * without its end, *out_next where the next one begins. `last`: there are no more bytes. 22P04.
 */
STATUS copy_line_end(CopyLines *l, const char *p, size_t len, bool last, size_t *out_len, size_t *out_next);

typedef struct CopyField {
    Str text; /* p NULL: NULL */
} CopyField;

/*
 * Takes a line apart. `scratch` has room for the line. Returns the number of fields, of which the first `max` are written. *out_unterminated:
 * CSV, the line ends within quotes.
 */
uint32_t copy_line_fields(const CopyLines *l, Str line, bool has_backslash, char *scratch, CopyField *fields,
                          uint32_t max, bool *out_unterminated);

/* ---- a COPY ---- */

/* Where a row of the chunk stands in the data. */
typedef struct CopyRowAt {
    uint64_t line;
    size_t at; /* in the buffer */
    size_t len;
} CopyRowAt;

typedef struct CopyFrom {
    StrBuf buffer; /* bytes not yet taken, and before them those of the rows that were not fed yet: for errors */
    size_t at;     /* the first byte not taken */
    CopyLines lines;
    bool header_seen;
    bool trailer_seen; /* binary */
    CopyField *fields;
    char *scratch;
    size_t scratch_bytes;
    Chunk rows;
    CopyRowAt *row_at; /* by row of the chunk */
    bool asked;        /* the plan has asked for rows */
    Arena batch;       /* scratch of type_in */
} CopyFrom;

typedef struct CopyTo {
    StrBuf out;
    StrBuf value;
    const Chunk *chunk;
    uint32_t row;
    bool begun, ended;
} CopyTo;

struct Copy {
    Session *s;
    const char *table; /* for contexts; NULL: of a query */
    const char *file;  /* NULL: the client */
    bool from;
    CopyOptions o;
    CopyColumn *columns;
    uint32_t n_columns;
    Plan *plan;
    ExecEnv env;
    Exec *exec;
    uint64_t rows;
    CopyFrom in;
    CopyTo to;
};

STATUS copy_from_open(Copy *c);
void copy_from_done(Copy *c);
void copy_to_done(Copy *c);

/* copy_binary.c */
extern const char copy_signature[11];
/* Takes a tuple from the buffer into the chunk: ST_WOULD_BLOCK (no error set) when it is not there as a whole. */
STATUS copy_binary_row(Copy *c, const char *p, size_t len, bool last, size_t *out_next, bool *out_row);
STATUS copy_binary_out(Copy *c, const Chunk *chunk, uint32_t row);

/* ---- the members of COPY_OPS; CopyOps has their contracts ---- */

STATUS copy_open(Session *s, const AstCopyStmt *stmt, Str text, Copy **out_copy);
bool copy_is_from(const Copy *c);
bool copy_uses_client(const Copy *c);
bool copy_is_binary(const Copy *c);
uint32_t copy_columns(const Copy *c);
STATUS copy_run(Copy *c);
STATUS copy_write(Copy *c, const char *data, size_t len);
STATUS copy_finish(Copy *c);
STATUS copy_read(Copy *c, Str *out_data);
uint64_t copy_rows(const Copy *c);
void copy_free(Copy *c); /* NULL is allowed */

#endif
