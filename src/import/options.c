/*
 * import/options.c: from the words of a command line or a URL to ImportOptions.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/try.h"
#include "import/input_int.h"

static const struct {
    const char *name;
    ImportWordKind kind;
    size_t offset;
} OPTIONS[] = {
    {"format", IMPORT_WORD_TEXT, offsetof(ImportWords, format)},
    {"sheet", IMPORT_WORD_TEXT, offsetof(ImportWords, sheet)},
    {"member", IMPORT_WORD_TEXT, offsetof(ImportWords, member)},
    {"unpack-limit", IMPORT_WORD_TEXT, offsetof(ImportWords, unpack_limit)},
    {"encoding", IMPORT_WORD_TEXT, offsetof(ImportWords, encoding)},
    {"separator", IMPORT_WORD_TEXT, offsetof(ImportWords, separator)},
    {"quote", IMPORT_WORD_TEXT, offsetof(ImportWords, quote)},
    {"escape", IMPORT_WORD_TEXT, offsetof(ImportWords, escape)},
    {"skip", IMPORT_WORD_TEXT, offsetof(ImportWords, skip)},
    {"units", IMPORT_WORD_TEXT, offsetof(ImportWords, units)},
    {"footer", IMPORT_WORD_TEXT, offsetof(ImportWords, footer)},
    {"header", IMPORT_WORD_SWITCH, offsetof(ImportWords, header)},
    {"no-header", IMPORT_WORD_SWITCH, offsetof(ImportWords, no_header)},
    {"pad", IMPORT_WORD_SWITCH, offsetof(ImportWords, pad)},
    {"decimal", IMPORT_WORD_TEXT, offsetof(ImportWords, decimal)},
    {"date-order", IMPORT_WORD_TEXT, offsetof(ImportWords, date_order)},
    {"null", IMPORT_WORD_LIST, offsetof(ImportWords, nulls)},
    {"keep-empty", IMPORT_WORD_SWITCH, offsetof(ImportWords, keep_empty)},
    {"columns", IMPORT_WORD_TEXT, offsetof(ImportWords, columns)},
    {"ignore", IMPORT_WORD_LIST, offsetof(ImportWords, ignored)},
    {"keep-names", IMPORT_WORD_SWITCH, offsetof(ImportWords, keep_names)},
    {"type", IMPORT_WORD_LIST, offsetof(ImportWords, types)},
    {"all-text", IMPORT_WORD_SWITCH, offsetof(ImportWords, all_text)},
    {"coerce", IMPORT_WORD_SWITCH, offsetof(ImportWords, coerce)},
};

void *import_find_word(ImportWords *w, Str name, ImportWordKind *out_kind)
{
    for (size_t i = 0; i < ARRAY_LEN(OPTIONS); i++) {
        if (str_eq(name, str_from(OPTIONS[i].name))) {
            *out_kind = OPTIONS[i].kind;
            return (char *)w + OPTIONS[i].offset;
        }
    }
    return NULL;
}

typedef struct Word {
    const char *text; /* NULL ends a list */
    int value;
} Word;

static Status refuse(const char *rule, const char *text, Error *err)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "%s, not %s", rule, import_show(str_from(text)).text);
}

static bool find_word(const char *text, const Word *words, int *out_value)
{
    for (; words->text != NULL; words++) {
        if (str_eq_ascii_nocase(str_from(text), str_from(words->text))) {
            *out_value = words->value;
            return true;
        }
    }
    return false;
}

/* These three leave the value as it is if `text` is NULL. */
static Status take_word(const char *text, const Word *words, const char *rule, Error *err, int *out_value)
{
    return text == NULL || find_word(text, words, out_value) ? ST_OK : refuse(rule, text, err);
}

static Status take_character(const char *text, const char *rule, Error *err, char *out_character)
{
    static const Word names[] = {{"tab", '\t'},      {"\\t", '\t'}, {"space", ' '},        {"comma", ','},
                                 {"semicolon", ';'}, {"pipe", '|'}, {"none", IMPORT_NONE}, {NULL, 0}};
    if (text == NULL) {
        return ST_OK;
    }
    int value = (uint8_t)text[0];
    if (!find_word(text, names, &value) && (strlen(text) != 1 || value >= 0x80 || value == '\n' || value == '\r')) {
        return refuse(rule, text, err);
    }
    *out_character = (char)value;
    return ST_OK;
}

static Status take_count(const char *text, const char *option, uint64_t max, Error *err, uint64_t *out_count)
{
    char *end;
    if (text == NULL) {
        return ST_OK;
    }
    errno = 0;
    const uint64_t count = strtoull(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || text[0] == '-' || count > max) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "%s must be a number from 0 to %" PRIu64 ", not %s", option,
                       max, import_show(str_from(text)).text);
    }
    *out_count = count;
    return ST_OK;
}

static Status take_dialect(const ImportWords *w, Error *err, ImportOptions *o)
{
    enum { TSV = -1, GEOJSON = -2 };
    static const Word formats[] = {{"csv", IMPORT_FORMAT_CSV},
                                   {"tsv", TSV},
                                   {"jsonl", IMPORT_FORMAT_JSONL},
                                   {"ndjson", IMPORT_FORMAT_JSONL},
                                   {"json", IMPORT_FORMAT_JSONL},
                                   {"xlsx", IMPORT_FORMAT_XLSX},
                                   {"parquet", IMPORT_FORMAT_PARQUET},
                                   {"geojson", GEOJSON},
                                   {NULL, 0}};
    static const Word escapes[] = {{"\\", '\\'}, {"backslash", '\\'}, {"none", IMPORT_NONE}, {NULL, 0}};
    int format = IMPORT_FORMAT_DETECT, escape = 0;
    TRY(take_word(w->format, formats, "--format must be csv, tsv, json, geojson, xlsx or parquet", err, &format));
    TRY(take_word(w->escape, escapes, "--escape must be \\, backslash or none", err, &escape));
    o->is_aligned = w->separator != NULL && strcasecmp(w->separator, "spaces") == 0;
    TRY(take_character(o->is_aligned ? "space" : w->separator,
                       "--separator must be one ASCII character, tab, space, spaces or none", err, &o->separator));
    TRY(take_character(w->quote, "--quote must be one ASCII character or none", err, &o->quote));
    o->has_features = format == GEOJSON;
    o->format = format == TSV ? IMPORT_FORMAT_CSV : format == GEOJSON ? IMPORT_FORMAT_JSONL : (ImportFormat)format;
    o->separator = (char)(format == TSV && o->separator == 0 ? '\t' : o->separator);
    o->escape = (char)escape;
    if (o->separator != IMPORT_NONE && o->separator == (o->quote != 0 ? o->quote : '"')) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "the separator and the quote must differ");
    }
    return ST_OK;
}

static Status take_rows(const ImportWords *w, Error *err, ImportOptions *o)
{
    if (w->header != NULL && w->no_header != NULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "--header and --no-header exclude each other");
    }
    o->header = w->header != NULL ? IMPORT_HEADER_YES : w->no_header != NULL ? IMPORT_HEADER_NO : IMPORT_HEADER_DETECT;
    o->has_skip = w->skip != NULL;
    o->has_units = w->units != NULL;
    o->has_footer = w->footer != NULL;
    TRY(take_count(w->skip, "--skip", INT64_MAX, err, &o->skip));
    TRY(take_count(w->units, "--units", IMPORT_UNIT_ROWS_MAX, err, &o->units));
    return take_count(w->footer, "--footer", INT64_MAX, err, &o->footer);
}

Status import_options_read(const ImportWords *w, Error *err, ImportOptions *out_options)
{
    static const Word marks[] = {{"point", '.'}, {".", '.'}, {"comma", ','}, {",", ','}, {NULL, 0}};
    static const Word orders[] = {
        {"dmy", IMPORT_ORDER_DMY}, {"mdy", IMPORT_ORDER_MDY}, {"ymd", IMPORT_ORDER_YMD}, {NULL, 0}};
    int mark = 0, order = IMPORT_ORDER_DETECT;
    TRY(take_word(w->decimal, marks, "--decimal must be point or comma", err, &mark));
    TRY(take_word(w->date_order, orders, "--date-order must be dmy, mdy or ymd", err, &order));
    ImportOptions o = {
        .member = w->member,
        .sheet = w->sheet,
        .has_unpack_limit = w->unpack_limit != NULL,
        .encoding = w->encoding,
        .decimal = (char)mark,
        .date_order = (ImportDateOrder)order,
        .columns = w->columns,
        .nulls = w->nulls,
        .types = w->types,
        .ignored = w->ignored,
        .all_text = w->all_text != NULL,
        .keep_names = w->keep_names != NULL,
        .keep_empty = w->keep_empty != NULL,
        .pad = w->pad != NULL,
        .coerce = w->coerce != NULL,
    };
    TRY(take_dialect(w, err, &o));
    TRY(take_rows(w, err, &o));
    TRY(take_count(w->unpack_limit, "--unpack-limit", INT32_MAX, err, &o.unpack_limit_mb));
    *out_options = o;
    return ST_OK;
}
