/*
 * import/import_int.h: the state of an import, and its steps in the order in which they run.
 */
#ifndef RDB_IMPORT_IMPORT_INT_H
#define RDB_IMPORT_IMPORT_INT_H

#include <inttypes.h>

#include "base/try.h"
#include "import/value_int.h"

/* Where the table of a delimited file is, and how it is written. */
typedef struct Shape {
    Dialect dialect;
    uint32_t width;
    uint32_t aligned_width; /* if one column was detected: how many --separator spaces would give, or 0 */
    uint64_t skip;          /* lines above the table */
    Shown title;            /* the first of them that is not blank; "" if there is none */
    bool has_header;
    bool is_clear_header;    /* it was detected by more than one sign */
    bool is_doubtful_header; /* its only sign is one word above numbers or dates */
    uint64_t header_line;
    uint64_t numbered_line;          /* a line that is loaded, although its numbers could be headings; or 0 */
    uint64_t table_end;              /* the last line of the table, if a workbook declares it; otherwise 0 */
    Str units[IMPORT_UNIT_ROWS_MAX]; /* the rows below the header that are not data, as they stand in the file */
    uint32_t n_units;
} Shape;

/* Lines of one sort that a pass has met. */
typedef struct Seen {
    uint64_t count, first_line;
} Seen;

/* Counts one more line, and remembers its number if it is the first. */
static inline void seen_note(Seen *seen, uint64_t line)
{
    seen->first_line = seen->count++ == 0 ? line : seen->first_line;
}

/* What the records of a pass show of whether the file uses quoting at all. */
typedef struct Quoting {
    uint64_t fields;     /* in quotes */
    bool is_needed;      /* one of them has a separator, a quote or a line break, and is not in doubt */
    Seen strays;         /* records with a field that only begins with a quote */
    Seen joins;          /* records whose lines could each be a row */
    Seen typed_joins;    /* those of them with numbers or dates in the same places on each line */
    uint64_t broken;     /* the other records of several lines */
    uint64_t first_line; /* of a field in quotes */
} Quoting;

typedef struct ParquetPass ParquetPass;

/* One pass over the data rows. */
typedef struct Rows {
    TextReader text;
    JsonReader *json;
    ParquetPass *parquet; /* in the place of those two */
    JsonLayout layout;
    FeatureReader features;
    StrBuf scratch;
    Record record;
    uint64_t count;       /* rows delivered */
    uint64_t limit;       /* rows after that many belong to the footer */
    uint64_t held_blanks; /* in a file of one column: blank lines before `record`, which are rows with NULL */
    bool held;            /* `record` is still to be delivered */
    Field null_field;
    Record null_row;
    uint32_t below_header; /* rows of units since the last header; n_units after a row of data */
    Seen blank, headers, units, padded, multiline, footer;
    Seen totals, loaded_totals; /* stated ones, which are left out, and doubtful ones */
    Quoting quoting;
} Rows;

/* How a column's type takes a value, as far as the conversion has to know. */
typedef enum TargetKind {
    TARGET_TEXT,
    TARGET_INTEGER,
    TARGET_NUMERIC,
    TARGET_REAL,
    TARGET_DOUBLE,
    TARGET_DATE,
    TARGET_TIMESTAMP,
    TARGET_TIMESTAMPTZ,
    TARGET_TIME,
    TARGET_JSON,
    TARGET_OTHER, /* the server reads the text */
} TargetKind;

typedef struct Target {
    TargetKind kind;
    int32_t scale; /* the decimals, or those of seconds, that the type keeps */
} Target;

typedef struct Example {
    const char *file; /* NULL: there is only one */
    uint64_t line;
    uint8_t len;
    char text[SHOWN_BYTES];
} Example;

typedef struct Column {
    Str heading; /* as in the file; empty if there is none */
    const char *name;
    const char *type;
    const char *stated_type; /* by a Parquet file; otherwise NULL */
    const char *remark;
    bool ignored;
    bool is_named_by_place; /* its heading gives no name, or the same as another, so their order decides */
    bool type_given;        /* by --type */
    Target target;
    char decimal;
    ImportDateOrder order;

    /* What the survey has seen. */
    Traits traits;
    uint64_t n_text, n_typed;
    uint64_t n_null_words;         /* among the text */
    bool needs_other_files;        /* in some file the values do not show their decimal mark or date order */
    bool is_text_alone;            /* some file alone would give it the type text */
    Example examples[TRAIT_COUNT]; /* the first value with each trait */
} Column;

enum { NOT_LOADED = UINT16_MAX };

struct Import {
    Ctx *cx;
    const ImportSource *source;
    const ImportOptions *options;
    const ImportTable *table;
    Arena arena;
    Content content;
    Charset charset;
    bool is_json;
    struct ParquetFile *parquet; /* NULL: the file is text */
    JsonLayout layout;
    Shape shape;
    NameSet keys; /* of a JSON file */
    VEC(Column) columns;
    Field *fields; /* of the record being read */
    Rows rows;
    uint64_t hash; /* of the file as the survey has read it */
    VEC(ImportFinding) findings;
    ImportReport report;
    StrBuf data; /* for COPY */

    /* Of several files (data_set_int.h). In the whole: */
    struct ImportFiles *files;
    struct ImportPart *parts;
    Import *part; /* the one that is being loaded */
    /* In a part: */
    struct DataSet *set; /* during the survey */
    uint16_t *order;     /* for each column of the whole's report its own, or NOT_LOADED; NULL: as in the file */
};

/* Returns the column's first value with that trait, formatted for a message. */
static inline Shown example_shown(const Column *c, Trait trait)
{
    return import_show((Str){c->examples[trait].text, c->examples[trait].len});
}

/* Returns `text` without a leading UTF-8 byte order mark. Each of several concatenated files may have one. */
static inline Str without_mark(Str text)
{
    return text.len >= 3 && memcmp(text.p, "\xef\xbb\xbf", 3) == 0 ? (Str){text.p + 3, text.len - 3} : text;
}

/* ---- dialect.c, header.c: the start of a delimited file ---- */

enum { SAMPLE_RECORDS_MAX = 500 };

typedef struct Sample {
    Str text;
    bool last; /* it reaches the end of the file */
    uint64_t line;
    char *scratch; /* room for text.len bytes */
} Sample;

/* Sets im->shape.dialect and im->shape.width. */
STATUS dialect_detect(Import *im, const Sample *sample, char declared_separator);
/* Returns whether `dialect` splits the sample into well-formed records of im->shape.width fields. */
bool dialect_fits(Import *im, const Sample *sample, Dialect dialect);
/*
 * Finds the table's first line, whether that is a header, and its units. Sets the rest of im->shape, and the columns.
 */
STATUS header_detect(Import *im, const Sample *sample);

/* ---- quoting.c ---- */

/* Adds what a record shows about the use of quotes to im->rows.quoting. */
void quoting_note(Import *im, const Record *record, const CsvSplit *split);
/*
 * Fails if the file's quotes could as well be ordinary characters and --quote is not given. It runs after the last
 * record.
 */
STATUS quoting_check(Import *im);

/* ---- rows.c ---- */

/* Starts a pass that delivers at most `limit` rows and reads over the rest. */
STATUS rows_open(Import *im, uint64_t limit);
/* Returns the next data row, which has at least one field for each column, or ST_END after the last. */
STATUS rows_next(Import *im, const Record **out_record);
/* Ends the current pass, if any, and resets im->rows. */
void rows_done(Import *im);

/* ---- parquet.c ---- */

/* Sets im->parquet, the columns and the number of rows if the file is Parquet. Leaves other files alone. */
STATUS parquet_rows_detect(Import *im);
/* Returns the column that holds a pandas index, or NULL. An existing table and --columns may leave it out. */
Column *parquet_rows_index(const Import *im);
/*
 * Gives every column of a Parquet file a type, and surveys the values if one differs from the file's own. It runs after
 * columns_bind.
 */
STATUS parquet_rows_settle(Import *im);
/* Starts a pass over the Parquet file that reads the columns that are not ignored. */
STATUS parquet_rows_open(Import *im);
/* Reads the next row of the Parquet file into `record`, or returns ST_END after the last. */
STATUS parquet_rows_next(Import *im, Record *record);
/* Frees the pass over the Parquet file, if there is one. */
void parquet_rows_close(Import *im);
/* Hashes the last 4 kB of the file, which are the end of its footer, so that a change can be detected. */
STATUS parquet_rows_hash(const Import *im, uint64_t *out_hash);

/* ---- survey.c ---- */

/* Reads the whole file. Sets the shape, the columns with their traits, the number of rows and the hash. */
STATUS survey_run(Import *im);
/* Fails with "the file has no data" if no column was found. */
STATUS survey_check_columns(const Import *im);
/*
 * Widens the reader's window until it holds enough text to detect the format, the whole file, or the most it may hold.
 */
STATUS survey_fill_sample(TextReader *text);
/* Appends a column with a copy of `heading`. */
STATUS survey_add_column(Import *im, Str heading);
/* Reads all rows to collect only the traits of the columns, which are already known. */
STATUS survey_values(Import *im);
/* Returns the name of the first option given that applies only to delimited files, or NULL. */
const char *survey_delimited_option(const ImportOptions *o);

/* ---- columns.c ---- */

/*
 * Names the columns, applies --columns, --ignore and --type, and matches the columns with those of an existing table.
 */
STATUS columns_bind(Import *im);
/* Gives the columns of one file the names by which they match those of other files. */
STATUS columns_name_part(Import *im);

/* ---- infer.c ---- */

/*
 * Chooses a type for each column that has none, and the decimal mark and date order for each that needs them. `whole`
 * is `im` itself, or an import that has its values among others.
 */
STATUS infer_types(Import *im, const Import *whole);
/*
 * Returns the first text value of a column whose other values are mostly typed, if it may stand for NULL. Otherwise
 * returns NULL.
 */
const Example *infer_null_word(const Column *c);
/* Sets the decimal mark and date order that each column of one file among several proves, or else needs_other_files. */
STATUS infer_own_conventions(Import *im);

/* ---- convert.c ---- */

/* Classifies an SQL type name for the conversion of values, and extracts its scale. */
Target target_of(const char *type);
/* Returns whether the target is an integer, numeric or floating-point type. */
static inline bool target_is_number(Target t)
{
    return t.kind >= TARGET_INTEGER && t.kind <= TARGET_DOUBLE;
}
/* Returns whether the target is date, timestamp or timestamptz. */
static inline bool target_is_date(Target t)
{
    return t.kind >= TARGET_DATE && t.kind <= TARGET_TIMESTAMPTZ;
}
/* Converts a record to the columns' types, and appends it as a line of COPY's text format. */
STATUS convert_row(Import *im, const Record *record, StrBuf *out);

/* ---- report.c ---- */

/* Adds a finding with a formatted text to the report. `topic` is not copied. */
STATUS report_add(Import *im, const char *topic, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Adds the survey's findings about the file to the report: its format, its encoding, and the lines left out. */
STATUS report_file(Import *im);
/* Completes im->report with the loaded columns and the findings. */
STATUS report_columns(Import *im);

/* ---- numbering.c ---- */

typedef struct Numbering {
    uint32_t count; /* of the line's consecutive integers; 0 if it has any other number or date */
    int32_t last;
    uint32_t rows, numbered_rows, near_values, far_values; /* below it */
} Numbering;

typedef enum NumberingOdds { NUMBERING_NONE, NUMBERING_POSSIBLE, NUMBERING_LIKELY } NumberingOdds;

/*
 * Describes a line whose numbers are consecutive integers, rising or falling, such as years. Returns all zeros for any
 * other line.
 */
Numbering numbering_of(const Record *record, const ImportOptions *options);
/* Adds a row below the numbered line to the counts in `n`. */
void numbering_add_row(Numbering *n, const Record *record, const ImportOptions *options);
/* Returns how likely it is that the numbers of the line are headings and not data. */
NumberingOdds numbering_odds(const Numbering *n);

#endif
