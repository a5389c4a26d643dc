/*
 * import/container/workbook.h: an .xlsx workbook (ECMA-376, SpreadsheetML), which is a ZIP archive of XML parts.
 * Private.
 *
 * Key idea: a sheet is turned into delimited text with one line for each of its rows, so titles, headers and types are
 * found as in any other file. Strings and dates stand in quotes and numbers do not, so a cell keeps its type
 * (Dialect.is_typed). Columns without any value are left out.
 */
#ifndef RDB_IMPORT_CONTAINER_WORKBOOK_H
#define RDB_IMPORT_CONTAINER_WORKBOOK_H

#include "base/map.h"
#include "import/container/marks.h"
#include "import/container/zip.h"
#include "import/value_int.h"
#include "types/xml/meter.h"

#define WORKBOOK_PART "xl/workbook.xml"

enum { SHEET_COLUMNS_MAX = 16384, SHEET_ROWS_MAX = 16 * 1024 * 1024, WORKBOOK_SHEETS_MAX = 4096 };

/* ---- part.c: a stream of XML elements. Names have no prefixes, and a document type is refused. ---- */

typedef struct Part Part;
typedef Status PartEvent(Part *p, const char *element);

struct Part {
    Ctx *cx;
    PartEvent *begin, *end; /* `end` may be NULL; ST_END from either ends the reading */
    void *arg;
    StrBuf text;  /* the characters of the elements <v> and <t>, without phonetic guides; the events empty it */
    bool in_text; /* `begin` may change whether the element's characters go there */
    bool has_ended;

    ZipMember member;
    void *parser;
    XmlMeter meter;
    const char **attributes;
    int n_attributes, depth;
    bool in_guide;
    Status status;
};

/*
 * Opens the XML part at `path` in the archive for parsing. The first four members of `p` must be set. The caller must
 * call xlsx_done even if this fails.
 */
STATUS xlsx_open(Part *p, ZipArchive *a, const char *path);
/*
 * Parses the next few kilobytes, calling `begin` and `end` for the elements. Sets p->has_ended at the end of the part.
 */
STATUS xlsx_step(Part *p);
/* Frees the parser and closes the part. */
void xlsx_done(Part *p);
/* Opens the part at `path`, parses it to its end, and closes it. */
STATUS xlsx_read(Part *p, ZipArchive *a, const char *path);
/*
 * Returns an attribute of the current element, or an empty string if it has none. It may be called only during `begin`.
 */
Str xlsx_attribute(const Part *p, const char *name);
/* Returns an attribute of the current element as a non-negative integer, or SIZE_MAX if it is missing or invalid. */
size_t xlsx_index(const Part *p, const char *attribute);
/* Fails with an error saying that the workbook is damaged, because this part has `what`. */
STATUS xlsx_fail(const Part *p, const char *what);
/* Parses an integer from 0 to `max`, where an empty text is 0. Any other text fails as a damaged workbook. */
STATUS xlsx_number(const Part *p, Str text, uint32_t max, uint32_t *out);

/* ---- cell.c ---- */

enum { SHOWS_DATE = 1, SHOWS_CLOCK = 2, SHOWS_DURATION = 4 };

/* What a cell's format makes of its number. */
typedef struct CellStyle {
    uint8_t shows;
    uint8_t digits; /* of a format such as 00000, which fills a code up with zeros; otherwise 0 */
} CellStyle;

enum { FORMAT_CONDITIONS = 2, IF_LESS = 1, IF_EQUAL = 2, IF_GREATER = 4 };

/* A number has the style of the first condition that it meets, as in [<=99999]00000;00000-0000. */
typedef struct CellFormat {
    struct FormatCondition {
        double bound;
        uint8_t holds; /* IF_...; 0 = never */
        CellStyle style;
    } conditions[FORMAT_CONDITIONS];
    CellStyle otherwise;
    bool is_bold;
} CellFormat;

/* Parses a number format code, such as yyyy-mm-dd or 00000, into its conditions and styles. */
CellFormat format_of_code(Str code);
/* Returns the style of the built-in number format `id`, which is zero unless it shows a date, a time or a duration. */
CellStyle style_of_built_in(uint32_t id);
/* Appends a cell's string in double quotes, with backslash escapes for quotes, backslashes and line breaks. */
void cell_put_string(Str text, StrBuf *out);
/*
 * Appends a numeric cell as its format shows it: as a date or time, a code with leading zeros, or a plain number.
 * Returns false if `text` is not a number.
 */
bool cell_put_number(Str text, const CellFormat *format, bool counts_from_1904, StrBuf *out);

/* ---- formula.c ---- */

/* Counted from 1, with both ends. Whole rows have the columns 0, and whole columns the rows 0. */
typedef struct CellRange {
    uint32_t left, top, right, bottom;
} CellRange;

/* Parses and consumes a range such as B2:C7, $B$2, 1:3 or 3 at the start of *io. Returns all zeros if there is none. */
CellRange range_take(Str *io);
/* Returns the last row of a print-titles formula, such as 2 for Plan!$A:$A,Plan!$1:$2, or 0 if it names no rows. */
uint32_t formula_title_row(Str formula);
/*
 * Returns the MARK_ flags that the formula of the cell at `column` and `row` gives its row. The result is 0 unless the
 * formula only aggregates other cells of its own column.
 */
unsigned formula_marks(Str formula, uint32_t column, uint32_t row);
/* Returns a hash of a formula in `row` that is the same for a copy of the formula in another row. */
uint64_t formula_hash(Str formula, uint32_t row);

/* ---- workbook.c ---- */

enum { SHEET_TABLES_MAX = 256 }; /* further ones are read as plain cells */

typedef struct SheetTable {
    const char *relation, *path;
    CellRange range;
    uint32_t fields_begin, fields_end; /* its columns within a record */
    bool has_header, has_totals;
} SheetTable;

typedef struct Sheet {
    const char *name, *relation;
    const char *path; /* NULL for a chart */
    bool is_hidden;
    uint32_t title_row; /* the lowest that each printed page repeats, or 0 */
} Sheet;

struct Workbook {
    Ctx *cx;
    ZipArchive *archive;
    Arena arena;
    const char *path, *strings_path, *styles_path;
    bool counts_from_1904;
    VEC(Sheet) sheets;
    VEC(CellFormat) styles;
    StrBuf strings; /* the shared ones, as cell_put_string writes them */
    VEC(size_t) string_ends;
    size_t titled; /* the sheet whose print titles are being read */
    const Sheet *chosen;
    VEC(SheetTable) tables;
    U64Map marks; /* by row */
    bool hides_marks;
    uint32_t width;                     /* its columns with values */
    uint16_t places[SHEET_COLUMNS_MAX]; /* of each column among those, from 1; 0 = it has no value */
};

/*
 * Reads the structure, styles and shared strings of a workbook, chooses a sheet, and finds its columns and marks.
 * `sheet` is a name, a number from 1, or NULL for the only visible sheet with values. The caller must free the workbook
 * even if this fails.
 */
STATUS workbook_open(Ctx *cx, ZipArchive *a, const char *sheet, Workbook **out_workbook);
/* Frees a workbook, which may be NULL. */
void workbook_free(Workbook *w);
/* Records a declared table of the chosen sheet by its relationship id. Tables beyond SHEET_TABLES_MAX are ignored. */
STATUS workbook_add_table(Workbook *w, Str relation);
/* Reads a part that no value depends on, as far as it is there and sound. `path` may be NULL. */
STATUS workbook_read_optional(Workbook *w, const char *path, PartEvent *begin, void *arg);

/* ---- sheet.c ---- */

typedef enum SheetPass { PASS_FIRST_VALUE, PASS_COLUMNS, PASS_TEXT } SheetPass;

typedef struct SheetReader {
    Workbook *workbook;
    SheetPass pass;
    Part part;
    StrBuf lines;
    uint32_t row, column; /* of the current cell, from 1 */
    uint32_t lines_ended, place;
    uint32_t style;
    char type; /* the first letter of the attribute t; 'f' for the text that a formula gave */
    bool in_data, has_formula, has_value;
    bool in_copy; /* of a cell that has both <v> and <is>: the one that its type does not name */

    /* For the marks, in PASS_COLUMNS. */
    struct RowFacts {
        unsigned marks;
        uint64_t formulas; /* the sum of formula_hash over those that gave marks */
        bool has_bold, has_plain, has_constant, is_series;
    } facts;
    uint32_t formula_row; /* the last row with such formulas */
    uint64_t formulas;    /* of that row */
    uint32_t bold_row;    /* the last row with values, if all are bold; otherwise 0 */
    uint32_t rows_above_view;
    size_t formula_at;   /* in part.text */
    bool is_shared_down; /* the cells below have the formula too, without its text */
    bool in_views;
} SheetReader;

/* Finds out whether any cell of the sheet has a value. */
STATUS sheet_has_value(Workbook *w, const Sheet *sheet, bool *out_has);
/*
 * Reads the chosen sheet, numbers the columns that have values, and collects the marks that the sheet's own part
 * states. Fails if there are more than IMPORT_COLUMNS_MAX such columns.
 */
STATUS sheet_find_columns(Workbook *w);
/* Starts on the chosen sheet. Call sheet_done even if this fails. */
STATUS sheet_open(SheetReader *r, Workbook *w);
/* Returns the next piece of the sheet as delimited text, valid until the next call. It is empty at the end. */
STATUS sheet_next(SheetReader *r, Str *out_text);
/* Frees the reader's resources. Does nothing for a zeroed reader. */
void sheet_done(SheetReader *r);

/* ---- marks.c ---- */

/* Adds marks to a row of the chosen sheet. Does nothing for row 0. */
STATUS marks_add(Workbook *w, uint32_t row, uint64_t marks);
/*
 * Records the filter, frozen pane or table that an element declares. It is called for each element outside the cells.
 */
STATUS marks_read_setting(SheetReader *r, const char *element);
/*
 * Reads the definition of the table at `index`, and marks its first row and its totals row. sheet_find_columns must
 * have run.
 */
STATUS marks_read_table(Workbook *w, size_t index);

#endif
