/*
 * copy/copy_int.h: what the files of COPY share. Private.
 *
 *   copy.c          opening: who may, plan, execution; files of the server
 *   copy_options.c  FORMAT, DELIMITER, ... with PostgreSQL's defaults and refusals
 *   copy_from.c     bytes in portions of any size -> lines -> chunks -> the plan of an INSERT
 *   copy_ahead.c    lines become rows on other threads, while earlier ones are inserted
 *   copy_value.c    fields become values
 *   copy_line.c     where lines end, and their fields: text and CSV
 *   copy_skip.c     ON_ERROR ignore: rows that are left out
 *   copy_context.c  the line of the input in the CONTEXT of an error
 *   copy_hint.c     hints and warnings that name why a file does not load as meant
 *   copy_reroute.c  partitions of a dump that had another order of text
 *   copy_file.c     the rows of a file without an INSERT, for file_fdw
 *   copy_parquet.c  Parquet files -> chunks
 *   copy_to.c       chunks of a query -> rows of text, CSV, binary; Parquet
 */
#ifndef RDB_SESSION_COPY_INT_H
#define RDB_SESSION_COPY_INT_H

#include "base/map.h"
#include "base/shared_block.h"
#include "base/try.h"
#include "copy/copy.h"
#include "os/temp.h"
#include "parquet/writer.h"
#include "types/text/encoding.h"

typedef enum CopyFormat { COPY_TEXT, COPY_CSV, COPY_BINARY, COPY_PARQUET } CopyFormat;
typedef enum CopyVerbosity { COPY_LOG_DEFAULT, COPY_LOG_VERBOSE, COPY_LOG_SILENT } CopyVerbosity;

typedef struct CopyOptions {
    CopyFormat format;
    uint64_t header_lines; /* skipped by COPY FROM; COPY TO writes at most one */
    bool header_match;
    Encoding encoding;
    const ByteEncoding *database_encoding; /* of the bytes that escapes stand for; NULL = UTF8 */
    bool ignore_errors;    /* ON_ERROR ignore */
    uint64_t reject_limit; /* 0: none */
    CopyVerbosity verbosity;
    char delimiter, quote, escape;
    Str null;
    Str marker;  /* DEFAULT; p NULL: there is none */
    bool freeze; /* accepted: rows need no later freezing here */
    /* Column lists, and whether `*` stands in their place. */
    const AstNames *force_quote, *force_not_null, *force_null;
    bool force_quote_all, force_not_null_all, force_null_all;
    /* Of Parquet: */
    ParquetOptions parquet;
    bool matches_by_position;
    bool lists_columns; /* the statement does, so the file may have others */
} CopyOptions;
STATUS copy_read_options(Session *s, const AstCopyStmt *stmt, Str text, CopyOptions *out);

/* Flags of a column. */
enum { COPY_FORCE_QUOTE = 1, COPY_FORCE_NOT_NULL = 2, COPY_FORCE_NULL = 4, COPY_UNWANTED = 8 };

/* How a column's text is read: integers here, everything else by type_in. */
typedef enum CopyReader { COPY_READ_TYPE, COPY_READ_I16, COPY_READ_I32, COPY_READ_I64, COPY_READ_TEXT } CopyReader;

typedef struct CopyColumn {
    const char *name;
    ValueType type;
    uint8_t flags;
    uint8_t reader; /* CopyReader */
    bool has_default; /* known only with the option DEFAULT */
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
    uint64_t first;  /* where it began; `number` grows with the line ends within its quotes */
    bool ended;      /* the marker \. was met: the rest is ignored */
} CopyLines;

/*
 * Looks for the end of the line that begins at p. ST_WOULD_BLOCK (no error set): more bytes are needed. Otherwise *out_len is its length
 * without its end, *out_next where the next one begins. `last`: there are no more bytes. 22P04.
 */
STATUS copy_line_end(CopyLines *l, const char *p, size_t len, bool last, size_t *out_len, size_t *out_next);

typedef struct CopyField {
    Str text; /* p NULL: NULL; p the same as that of CopyOptions.marker: DEFAULT */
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
    /* Of lines that are read ahead, as in CopyLines: */
    uint64_t first;
    bool has_backslash;
} CopyRowAt;

enum { COPY_CHUNK_BYTES = 1024 * 1024 }; /* a chunk ends with the first line that begins so far behind its start */

typedef struct CopySkip {
    uint64_t rows;
    struct ExprState **domains; /* by column: checks the column's domain; NULL where there is none */
} CopySkip;

enum { COPY_HEAD_BYTES = 8 };

typedef struct CopyHints {
    char head[COPY_HEAD_BYTES]; /* the first bytes of the input, not converted */
    size_t head_len;
    bool encoding_judged;  /* the input has shown whether it looks like UTF-8 */
    uint64_t stray_quotes; /* rows that a stray quote has made of several lines */
} CopyHints;

/* The chunk before the current one, which other groups may still be writing (exec_routes). */
typedef struct CopySent {
    StrBuf lines;
    CopyRowAt *row_at; /* `at` counts in `lines` */
    uint32_t n_rows;
} CopySent;

typedef struct CopyFrom {
    StrBuf buffer; /* bytes not yet taken, and before them those of the rows that were not fed yet: for errors */
    size_t at;     /* the first byte not taken */
    CopyLines lines;
    PartialChar partial;
    uint64_t headers_seen; /* text and CSV */
    bool header_seen;      /* binary */
    bool trailer_seen;     /* binary */
    CopySkip skip;
    CopyHints hints;
    CopyField *fields;
    char *scratch;
    size_t scratch_bytes;
    Chunk rows;
    CopyRowAt *row_at; /* by row of the chunk */
    CopySent sent;
    bool asked;        /* the plan has asked for rows */
    bool plan_ended;
    bool is_paused;    /* there is no plan, and `rows` waits for the caller (copy_file.c) */
    Arena batch;       /* scratch of type_in */
    struct CopyAhead *ahead;  /* NULL: no line has been read ahead */
    uint64_t ahead_from_line; /* UINT64_MAX: none is to be */
    TempFile *upload;         /* Parquet: what the client has sent so far */
    uint64_t upload_bytes;
} CopyFrom;

typedef struct CopyTo {
    StrBuf out;
    BlockHold long_row; /* the last row, if it has moved out of `out` to be sent without a copy */
    StrBuf value;
    StrBuf converted; /* one field in the encoding of the output */
    const Chunk *chunk;
    uint32_t row;
    bool begun, ended;
    ParquetWriter *parquet;
    bool is_whole; /* Parquet: the footer is written */
    size_t given; /* Parquet: bytes of `out` */
} CopyTo;

struct Copy {
    Session *s;
    const char *table; /* for contexts; NULL: of a query */
    const char *file;  /* NULL: the client */
    bool from;
    CopyOptions o;
    bool converts; /* text and CSV: the data are not UTF-8, and `converter` is in use */
    Converter converter;
    CopyColumn *columns;
    uint32_t n_columns;
    Plan *plan;
    ExecEnv env;
    Exec *exec;
    uint64_t rows;
    uint64_t rows_filtered; /* those that a WHERE has been given */
    bool has_where;
    SysCopyProgress progress;
    CopyFrom in;
    CopyTo to;
};

void copy_show_progress(Copy *c);
STATUS copy_from_open(Copy *c);
void copy_from_done(Copy *c);
/* Makes a row of the line at in.at, which in.lines describes, or fails with all that is known about it. */
STATUS copy_take_line(Copy *c, Str line);
STATUS copy_feed(Copy *c); /* inserts in.rows, and empties it */
STATUS copy_to_open(Copy *c);
void copy_to_done(Copy *c);

/* ---- what a COPY shares with copy_file.c ---- */

/* Prepares the buffers of a Copy whose session is set. After that, copy_from_done and copy_to_done may be called. */
void copy_init_buffers(Copy *c);
/* Prepares the conversion from or to the encoding that the options name. */
void copy_init_converter(Copy *c);
/* Opens c->file for reading. The caller ends it with user_file_close. */
STATUS copy_open_source(Copy *c, int *out_fd);
/* Reads the next bytes of that file, or none at its end. A file in /proc or /sys does not have the size that it reports. */
STATUS copy_read_source(Copy *c, int fd, char *portion, size_t room, size_t *out_bytes);
/* Converts a portion of the input and appends it to the buffer. */
STATUS copy_buffer_portion(Copy *c, Str portion, bool last);
/* Makes rows of the whole lines or tuples in the buffer, until there is none or the reader pauses. */
STATUS copy_take_buffered(Copy *c, bool last);
/* Forgets the rows of a reader that has paused. */
void copy_resume(Copy *c);

/* ---- copy_value.c ---- */

uint8_t copy_reader_of(const ValueType *t);
/* What FORCE_NULL and FORCE_NOT_NULL make of a field. */
Str copy_forced(const Copy *c, const CopyColumn *col, Str text);
/* `text` is UTF-8; p NULL is NULL. */
STATUS copy_read_value(FnCtx *fx, const CopyColumn *col, Str text, Vector *v, uint32_t row);

static inline bool copy_is_utf8(Str text)
{
    return utf8_valid(text.p, text.len, NULL) && memchr(text.p, 0, text.len) == NULL;
}

/* ---- copy_ahead.c ---- */

/* The value for in.ahead_from_line. */
uint64_t copy_ahead_first_line(const Copy *c);
void copy_ahead_done(Copy *c);
/* In place of copy_take_line. An error may be that of an earlier line. */
STATUS copy_ahead_take_line(Copy *c, Str line);
/* Leaves everything as if copy_take_line had been given all those lines. */
STATUS copy_ahead_catch_up(Copy *c);
/* The first byte of the buffer that lines ahead need; in->at if there are none. */
size_t copy_ahead_first_byte(const CopyFrom *in);
void copy_ahead_moved(CopyFrom *in, size_t bytes); /* the buffer's contents, towards its start */

/* Lines go ahead only from the start of a chunk. */
static inline bool copy_ahead_may_take(const Copy *c)
{
    const CopyFrom *in = &c->in;
    return in->rows.count == 0 && in->lines.first >= in->ahead_from_line && in->headers_seen == c->o.header_lines;
}

/* ---- copy_skip.c: only with ON_ERROR ignore ---- */

STATUS copy_skip_open(Copy *c);
void copy_skip_done(Copy *c);
/* Checks the value just read into the chunk against its column's domain, so that the row can still be left out. */
STATUS copy_skip_check_domain(Copy *c, uint32_t column, uint32_t row);
/*
 * Reading `text` for a column of the current line failed with `st`. If the value is to blame, counts the row as skipped,
 * clears the error and returns ST_OK, or fails with 22P02 past REJECT_LIMIT. Any other failure is returned as it is.
 */
STATUS copy_skip_row(Copy *c, Status st, uint32_t column, Str text);
void copy_skip_report(Copy *c); /* at the end of the data */

/* ---- copy_reroute.c ---- */

/*
 * If a restore is to load the partition `rel` through an ancestor, replaces *io_tree, which is `q`, by a COPY into
 * that.
 */
STATUS copy_reroute(Session *s, const AstCopyStmt *q, const CatRelation *rel, AstNode **io_tree);

/* ---- copy_context.c ---- */

/* Appends the place in the input to the CONTEXT of the session's error. `column` and `data` may be NULL. */
void copy_add_context(Copy *c, uint64_t line, const char *column, const Str *data);

/* ---- copy_hint.c: none of these changes a result ---- */

/* These add a hint to the session's error. `line` is the current line and `text` the refused value. */
void copy_hint_bytes(Copy *c, Status st); /* the line could not be decoded, or its end not found */
void copy_hint_fields(Copy *c, Str line); /* it has the wrong fields */
void copy_hint_value(Copy *c, Str line, uint32_t column, Str text);

/* These warn of input that loads, but probably not as meant. */
void copy_inspect_portion(Copy *c, Str portion); /* every portion of the input, before its conversion */
void copy_inspect_line(Copy *c, Str line);       /* the first line, header lines, and lines that span several */
void copy_inspect_end(Copy *c);

/* copy_parquet.c */
STATUS copy_parquet_receive(Copy *c, const char *data, size_t len);
STATUS copy_parquet_load(Copy *c); /* feeds all rows of what was received, or of the server's files */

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
STATUS copy_catch_up(Copy *c);
STATUS copy_finish(Copy *c);
STATUS copy_read(Copy *c, Str *out_data);
uint64_t copy_rows(const Copy *c);
void copy_free(Copy *c); /* NULL is allowed */

#endif
