/*
 * import/record_int.h: text as records of fields: delimited (csv.c) or JSON objects (json_rows.c, jsonl.c).
 */
#ifndef RDB_IMPORT_RECORD_INT_H
#define RDB_IMPORT_RECORD_INT_H

#include "import/input_int.h"
#include "import/names_int.h"

typedef enum FieldKind {
    FIELD_NULL, /* JSON's null, or a field that the record lacks */
    FIELD_BARE,
    FIELD_QUOTED,
    FIELD_JSON_STRING, /* the cells of a sheet have these kinds too */
    FIELD_JSON_NUMBER, /* also NaN, Infinity and -Infinity, as Python writes them */
    FIELD_JSON_BOOLEAN,
    FIELD_JSON_NESTED,
    FIELD_JSON_NESTED_NAN, /* an array or object with one of those words, which the type json refuses */
} FieldKind;

typedef struct Field {
    FieldKind kind;
    Str text; /* without quotes and escapes */
    Str json; /* a JSON value as it stands in the file */
} Field;

/* Its texts are valid until the next record is read. */
typedef struct Record {
    Field *fields; /* room for IMPORT_COLUMNS_MAX + 1; further fields are counted and overwrite the last */
    uint32_t n;
    uint64_t line;
    Str raw;
} Record;

/* ---- csv.c ---- */

typedef struct Dialect {
    char separator, quote, escape; /* each may be IMPORT_NONE */
    bool spaced;                   /* a space follows each separator and is not part of the next field */
    bool is_typed;   /* a sheet: strings, and only they, stand in quotes, with \n and \r for line breaks */
    bool is_aligned; /* a run of spaces separates two fields, and spaces at the ends of a line mean nothing */
} Dialect;

typedef enum CsvResult {
    CSV_RECORD,
    CSV_INCOMPLETE,      /* the text ends within the record, and is not the end of the file */
    CSV_UNCLOSED,        /* the file ends within quotes */
    CSV_TEXT_AFTER_QUOTE /* behind a quoted field of several lines */
} CsvResult;

typedef struct CsvSplit {
    size_t bytes;       /* of the record with its line end */
    uint64_t lines;     /* line ends in those bytes; after a failure, those before the field */
    uint64_t breaks;    /* those of them within quotes */
    uint32_t quoted;    /* fields in quotes */
    uint32_t strays;    /* fields that begin with a quote but do not end with it; they are taken as they stand */
    bool in_quotes;     /* CSV_INCOMPLETE: where the text ended */
    bool escaped_quote; /* a backslash stood before the quote that ended a stray */
} CsvSplit;

/* Splits the first record of a text that is not empty. `scratch` has room for text.len bytes. */
CsvResult csv_split(const Dialect *d, Str text, bool last, char *scratch, Record *out_record, CsvSplit *out_split);
/*
 * Reads and consumes the next delimited record, or returns ST_END after the last. Fails if a quote is not closed
 * properly.
 */
STATUS csv_next(TextReader *text, const Dialect *d, StrBuf *scratch, Record *out_record, CsvSplit *out_split);
/* Returns the number of fields that hold more than white space. */
uint32_t record_filled(const Record *r);
/* Returns whether all fields are empty or white space. */
bool record_is_blank(const Record *r);

/* ---- json_rows.c ---- */

/* How the objects follow each other. The last two are states of a pass over an array. */
typedef enum JsonLayout { JSON_LINES, JSON_INDENTED, JSON_ARRAY, JSON_ARRAY_BEGUN, JSON_ARRAY_ENDED } JsonLayout;

/* Detects from the start of a file whether it is a JSON array, one object per line, or objects of several lines. */
JsonLayout json_layout_of(Str start);
/* Sets the line and the raw text of the next record; ST_END after the last. */
STATUS json_next_text(JsonLayout *layout, TextReader *text, Record *out_record);
/* Skips white space and returns the next character without consuming it, or 0 at the end of the file. */
STATUS json_peek(TextReader *text, char *out);
/* Skips white space and consumes the character `wanted`. Fails if another one follows. */
STATUS json_expect(TextReader *text, char wanted);
/* Skips white space and consumes one JSON value. Its text is valid until the next call on the reader. */
STATUS json_next_value(TextReader *text, Str *out);

/* ---- features.c ---- */

#define FEATURE_GEOMETRY "geom" /* the key of the geometry */

typedef struct FeatureReader {
    char closer; /* of what is open: the outermost object or its list of features; 0 = nothing */
    bool is_first, is_collection;
    StrBuf outer; /* the members of the outermost object */
    StrBuf crs;   /* that member with a comma; empty for WGS 84 */
    StrBuf row;
} FeatureReader;

/* Initializes a reader of GeoJSON features. */
void features_init(FeatureReader *r, Budget *budget);
/* Frees the reader's buffers. */
void features_done(FeatureReader *r);
/*
 * Sets the line and the raw text of the record to the next GeoJSON feature, flattened to one JSON object. Returns
 * ST_END after the last.
 */
STATUS features_next(FeatureReader *r, TextReader *text, Record *out_record);

/* ---- jsonl.c ---- */

typedef struct JsonReader JsonReader;

/*
 * Creates a parser of JSON objects. Field i of each record is the value of key i in `keys`, to which the parser adds
 * the keys that it meets.
 */
STATUS jsonl_open(Ctx *cx, NameSet *keys, JsonReader **out_reader);
/* Frees a parser, which may be NULL. */
void jsonl_free(JsonReader *j);
/* Parses record->raw, which must be one JSON object, and sets the record's fields. */
STATUS jsonl_parse(JsonReader *j, Record *record);

#endif
