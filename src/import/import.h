/*
 * import/import.h: turns a CSV, TSV, JSON, xlsx or Parquet file, as people save it, into a table definition and COPY
 * data.
 *
 * Key idea: the file is read twice. import_open surveys all of it and settles encoding, dialect, header and column
 * types, or fails with the option that would settle them. import_next then yields the rows as UTF-8 in COPY's text
 * format. The caller runs the statements; this module knows no connection and no terminal.
 *
 * Messages name lines by their number in the file, and options by their names on the command line.
 */
#ifndef RDB_IMPORT_IMPORT_H
#define RDB_IMPORT_IMPORT_H

#include "base/ctx.h"
#include "base/str.h"

enum {
    IMPORT_COLUMNS_MAX = 1600,
    IMPORT_NAME_BYTES_MAX = 63,
    IMPORT_UNIT_ROWS_MAX = 10,
    IMPORT_RECORD_BYTES_MAX = 64 * 1024 * 1024,
};

/* The bytes of a file. They are read several times, and those of an archive in any order. */
typedef struct ImportSource {
    const char *name; /* its extension may tell the format; "" if it has no name */
    uint64_t bytes;
    void *arg;
    /* Reads exactly `bytes` bytes. A failure ends the import, so this is also the place for progress and cancel. */
    Status (*read)(void *arg, uint64_t offset, char *out, size_t bytes, Error *err);
} ImportSource;

typedef enum ImportFormat {
    IMPORT_FORMAT_DETECT,
    IMPORT_FORMAT_CSV,
    IMPORT_FORMAT_JSONL,
    IMPORT_FORMAT_XLSX,
    IMPORT_FORMAT_PARQUET
} ImportFormat;
typedef enum ImportHeader { IMPORT_HEADER_DETECT, IMPORT_HEADER_YES, IMPORT_HEADER_NO } ImportHeader;
typedef enum ImportDateOrder {
    IMPORT_ORDER_DETECT,
    IMPORT_ORDER_DMY,
    IMPORT_ORDER_MDY,
    IMPORT_ORDER_YMD
} ImportDateOrder;

/* As a separator, quote or escape: the file has none. No text contains this byte, since it is not UTF-8. */
#define IMPORT_NONE '\xff'

typedef struct ImportList {
    const char *const *v;
    uint32_t n;
} ImportList;

/* What the user has settled. Zero-initialized, everything is detected. */
typedef struct ImportOptions {
    ImportFormat format;
    bool has_features;          /* the JSON is GeoJSON, and each feature is a row */
    const char *member, *sheet; /* of a ZIP archive, and of a workbook */
    bool has_unpack_limit;
    uint64_t unpack_limit_mb; /* 0 = none */
    const char *encoding;
    char separator, quote; /* ASCII characters other than line ends, or IMPORT_NONE */
    bool is_aligned;       /* the separator is a space, and a run of spaces counts as one */
    char escape;           /* a backslash, or IMPORT_NONE: a quote within quotes is doubled */
    char decimal;          /* '.' or ',' */
    ImportDateOrder date_order;
    ImportHeader header;
    bool has_skip, has_units, has_footer;
    uint64_t skip;       /* lines above the header or the first row */
    uint64_t units;      /* rows below the header that are not data; at most IMPORT_UNIT_ROWS_MAX */
    uint64_t footer;     /* rows at the end that are not data */
    const char *columns; /* names for the file's columns, separated by commas */
    ImportList nulls;    /* texts that stand for NULL */
    ImportList types;    /* COLUMN=TYPE, for a new table */
    ImportList ignored;  /* columns that are not loaded */
    bool only_typed;     /* only the columns that `types` names are loaded, as far as the file has them */
    bool all_text;       /* a new table's columns are text unless `types` names them */
    bool keep_names;     /* headings become column names as they are */
    bool keep_empty;     /* an empty field of a text column is '', not NULL */
    bool pad;            /* fields missing at the end of a row are NULL */
    bool coerce;         /* a column's type may round or shorten a value */
    /* By compatibility_level (settings/compatibility.def): */
    bool ignores_pandas_index, ignores_layout, loads_numbered_line;
} ImportOptions;

/* The options as a user writes them. NULL: not given. A switch is on if it has any text. */
typedef struct ImportWords {
    const char *format, *encoding, *separator, *quote, *escape, *skip, *units, *footer, *header, *no_header, *pad;
    const char *decimal, *date_order, *keep_empty, *coerce;
    const char *columns, *keep_names, *all_text;
    const char *member, *sheet, *unpack_limit;
    ImportList nulls, types, ignored;
} ImportWords;

typedef enum ImportWordKind { IMPORT_WORD_TEXT, IMPORT_WORD_SWITCH, IMPORT_WORD_LIST } ImportWordKind;
/*
 * Returns the field of `w` for an option and sets its kind, or returns NULL if there is no such option. `name` is as on
 * the command line, without the leading dashes.
 */
void *import_find_word(ImportWords *w, Str name, ImportWordKind *out_kind);

/*
 * Parses and checks the options that the user has written. The result points to the texts of `w`. Fails with 22023
 * (invalid_parameter_value).
 */
STATUS import_options_read(const ImportWords *w, Error *err, ImportOptions *out_options);

typedef struct ImportColumn {
    const char *name;
    const char *type;   /* in SQL; for a domain, its base type */
    const char *remark; /* in a report: how the values are read; may be "" */
} ImportColumn;

typedef struct ImportTable {
    const char *schema; /* NULL: by the search path */
    const char *name;
    bool exists;
    const ImportColumn *columns; /* if it exists: those that can be written, in order */
    uint32_t n_columns;
} ImportTable;

/* One thing that the survey found: {"encoding", "UTF-8"}. */
typedef struct ImportFinding {
    const char *topic;
    const char *text;
} ImportFinding;

typedef struct ImportReport {
    uint64_t rows;
    const ImportFinding *findings;
    uint32_t n_findings;
    const ImportColumn *columns; /* those that are loaded */
    const Str *null_words;       /* for each of them, a word such as NA that has made it text, or nothing */
    uint32_t n_columns;
} ImportReport;

typedef struct Import Import;

/*
 * Sets schema and name of a table, allocated in cx->arena. `given` is NAME or SCHEMA.NAME, folded to lower case outside
 * double quotes; if it is NULL, the name is derived from `path`. Fails with 42602 (invalid_name).
 */
STATUS import_table_name(Ctx *cx, const char *given, const char *path, ImportTable *out_table);
/* Appends the table's name, with its schema if it has one, quoted for SQL. */
void import_put_table(const ImportTable *table, StrBuf *out);
/*
 * Appends a query for the table's writable columns, as rows of name and type. The caller passes each of its rows to
 * import_table_add.
 */
void import_put_lookup(const ImportTable *table, StrBuf *out);
/* Marks the table as existing, and adds the column, in cx->arena, unless name.p is NULL. */
STATUS import_table_add(Ctx *cx, ImportTable *table, Str name, Str type);

/*
 * Surveys the whole file. All arguments must outlive the import, and its later errors also go to cx->err. Memory is
 * charged to cx->budget and depends on the longest record, not on the size of the file.
 */
STATUS import_open(Ctx *cx, const ImportSource *source, const ImportOptions *options, const ImportTable *table,
                   Import **out_import);
/* Frees an import, which may be NULL. */
void import_free(Import *im);
/* Returns the result of the survey: the row count, the findings and the columns. It lives as long as the import. */
const ImportReport *import_report(const Import *im);

/* Appends the CREATE TABLE statement. The table must not exist yet. */
void import_put_create(const Import *im, StrBuf *out);
/* Appends the COPY ... FROM STDIN statement that loads the rows of import_next. */
void import_put_copy(const Import *im, StrBuf *out);

/*
 * Returns the next rows in COPY's text format, valid until the next call, or ST_END after the last. Fails if a value
 * does not fit its column or the file has changed since the survey. The caller must then roll back.
 */
STATUS import_next(Import *im, Str *out_data);

/*
 * Copies an error of that COPY to *out_error. If it names a row, the message begins with the row's line in the file
 * instead. The file is read again for this, so import_next must not be called afterwards.
 */
void import_locate_error(Import *im, const Error *copy_error, Error *out_error);

/* Appends text with control characters and invalid bytes written as escapes, so that a terminal only displays it. */
void import_put_visible(Str text, StrBuf *out);

#endif
