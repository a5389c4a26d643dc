/*
 * import/data_set_int.h: the survey of several files.
 *
 * Terms
 *   part    One file. It has an Import of its own while it is read.
 *   whole   The Import that has the columns of all parts, with the traits of all their values. It reads no file itself.
 *   form    The parts with one separator. They share the decimal mark and the date order of each column. Parts of another form
 *           come from another program, so they cast doubt on a reading but prove none.
 */
#ifndef RDB_IMPORT_DATA_SET_INT_H
#define RDB_IMPORT_DATA_SET_INT_H

#include "import/data_set.h"
#include "import/import_int.h"

enum { FORMS_MAX = UINT8_MAX + 1 }; /* by separator, which is 0 for JSON */

/* What convert.c needs of a Column. */
typedef struct KeptColumn {
    const char *name, *type;
    uint16_t number; /* in the report, or NOT_LOADED */
    bool type_given;
    Target target;
    char decimal;
    ImportDateOrder order;
} KeptColumn;

typedef struct PartColumn {
    Str heading;
    uint32_t in_whole;
    char decimal; /* these two count where the form has none */
    ImportDateOrder order;
} PartColumn;

typedef struct ImportSurvey {
    const ImportOptions *options;
    const char *name;
    Charset charset;
    bool is_json;
    JsonLayout layout;
    Shape shape;
    uint64_t hash;
    const KeptColumn *settled; /* by column of the whole */
    size_t n_columns;
    PartColumn columns[];
} ImportSurvey;

typedef struct DataSet {
    Import *whole;
    Arena *arena;
    Import *forms[FORMS_MAX]; /* their columns are numbered as those of the whole */
    NameSet keys;             /* by column of the whole: the name by which parts find it */
    struct {
        const char *first_file, *file; /* the second is NULL if all parts have the column's heading */
        Str heading;
        bool is_named_by_place, is_without_text; /* in some part */
    } others[IMPORT_COLUMNS_MAX];
    NameSet findings; /* their texts, numbered as in the report */
    VEC(uint32_t) finding_counts;
    /* For part_shape.c: */
    const ImportSurvey *previous; /* the last delimited part that is not empty */
    NameSet headings;             /* all so far, simplified */
    StrBuf header;                /* the last line that was one */
    uint32_t n_headers;
    bool has_values_in_header; /* the last has headings such as years */
    bool has_other_headers;    /* they have differed in their names or their order */
    StrBuf legacy_lines;       /* of all parts, once one has too few to show its encoding */
} DataSet;

/* ---- import.c ---- */

/* Copies `given` and adds empty containers. *out_import is to be freed after a failure too. */
STATUS import_new(const Import *given, Import **out_import);
/* Stores `im` in *out_import if `st` is ST_OK, and otherwise frees it. Returns `st`. */
STATUS import_hand_over(Import *im, Status st, Import **out_import);

/* ---- data_set.c ---- */

/* Makes the file with that index the current source of the import. */
STATUS data_set_choose(Import *whole, uint32_t file);
/* Chooses a file, and has `work` read it in an Import of its own. */
STATUS data_set_visit(DataSet *set, uint32_t file, Status (*work)(Import *part, void *arg), void *arg);

/* ---- part_shape.c: what a part is too short to show, the others do ---- */

/*
 * Detects the dialect and header of one file among several, with the help of the files before it. It replaces
 * dialect_detect and header_detect.
 */
STATUS part_detect_shape(Import *im, const Sample *sample, char declared_separator);
/*
 * Detects the encoding of one file among several, as charset_detect does. If its own lines do not decide, those of the
 * other files are added.
 */
STATUS part_detect_charset(Import *im);

/* ---- kept.c ---- */

/* Saves the survey of one file in `arena` as *out_part. The types of its columns are left to kept_settle. */
STATUS kept_survey(const Import *im, Arena *arena, ImportPart *out_part);
/* Gives each part the final types and conventions of its columns, and the numbers of those that are loaded. */
STATUS kept_settle(const DataSet *set);
/* Makes whole->part an import of that file, whose rows have all columns of the report. */
STATUS kept_enter(Import *whole, uint32_t file);

#endif
