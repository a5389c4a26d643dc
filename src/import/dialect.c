/*
 * import/dialect.c: the separator and the quoting of a delimited file.
 *
 * The sample is split in each possible way. The right way gives many records with the same number of fields.
 */
#include "import/import_int.h"

static const char SEPARATORS[] = "\t,;|";

typedef struct Trial {
    Dialect dialect;
    uint32_t width;   /* the most common number of fields above 1; 1 if no record has more */
    uint32_t regular; /* records of that width */
    uint32_t others;  /* records of another width below the first regular one */
    bool begins_wide; /* the first record has several fields */
    uint32_t quoted;  /* fields in quotes */
    uint32_t misquoted;
    uint32_t residue;          /* fields that another separator would split */
    uint32_t spaced, unspaced; /* records with and without a space behind every separator */
} Trial;

/* A comma within a number, or a separator before a space, is no sign of a wrong split. */
static bool has_residue(const Field *field)
{
    Str text = field->text;
    if (field->kind != FIELD_BARE || number_traits(str_trim(text), 0) != 0) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (strchr(SEPARATORS, text.p[i]) != NULL && (text.p[i] != ',' || i + 1 == text.len || text.p[i + 1] != ' ')) {
            return true;
        }
    }
    return false;
}

static void look_at_fields(const Record *record, Trial *t)
{
    bool spaced = true;
    for (uint32_t i = 0; i < record->n && i < IMPORT_COLUMNS_MAX; i++) {
        const Field *field = &record->fields[i];
        t->residue += has_residue(field);
        spaced &= i == 0 || field->kind != FIELD_BARE || field->text.len == 0 || field->text.p[0] == ' ';
    }
    t->spaced += record->n > 1 && spaced;
    t->unspaced += !spaced;
}

/* Of equally common widths the first wins, since the header has it. */
static void find_width(const uint32_t *widths, uint32_t n, Trial *t)
{
    uint16_t counts[IMPORT_COLUMNS_MAX + 2] = {0};
    for (uint32_t i = 0; i < n; i++) {
        counts[widths[i]]++;
    }
    t->width = 1;
    t->begins_wide = n > 0 && widths[0] > 1;
    for (uint32_t i = 0; i < n; i++) {
        if (widths[i] > 1 && counts[widths[i]] > t->regular) {
            t->width = widths[i];
            t->regular = counts[widths[i]];
            t->others = n - i - t->regular;
        }
    }
}

static Trial try_dialect(Import *im, const Sample *sample, Dialect dialect)
{
    Trial t = {.dialect = dialect};
    Record record = {.fields = im->fields};
    uint32_t widths[SAMPLE_RECORDS_MAX], n = 0;
    CsvSplit split;
    for (Str rest = sample->text; rest.len > 0 && n < SAMPLE_RECORDS_MAX;) {
        CsvResult result = csv_split(&dialect, rest, sample->last, sample->scratch, &record, &split);
        if (result != CSV_RECORD) {
            t.misquoted += result != CSV_INCOMPLETE;
            break;
        }
        rest = (Str){rest.p + split.bytes, rest.len - split.bytes};
        if (!record_is_blank(&record)) {
            widths[n++] = record.n <= IMPORT_COLUMNS_MAX ? record.n : IMPORT_COLUMNS_MAX + 1;
            t.quoted += split.quoted;
            t.misquoted += split.strays;
            look_at_fields(&record, &t);
        }
    }
    find_width(widths, n, &t);
    return t;
}

/* The double quote, doubled within a field, stands unless the sample speaks for something else. */
static Trial try_separator(Import *im, const Sample *sample, char separator)
{
    const ImportOptions *o = im->options;
    const Dialect d = {separator, (char)(o->quote != 0 ? o->quote : '"'),
                       (char)(o->escape != 0 ? o->escape : IMPORT_NONE), .is_aligned = o->is_aligned};
    Trial best = try_dialect(im, sample, d);
    if (o->escape == 0 && best.misquoted > 0) {
        Trial escaped = try_dialect(im, sample, (Dialect){separator, d.quote, '\\', .is_aligned = d.is_aligned});
        best = escaped.misquoted == 0 ? escaped : best;
    }
    if (o->quote == 0 && best.quoted + best.misquoted == 0) {
        Trial single = try_dialect(im, sample, (Dialect){separator, '\'', d.escape, .is_aligned = d.is_aligned});
        bool throughout = single.quoted >= single.regular && single.regular >= best.regular && single.regular > 0;
        best = single.misquoted == 0 && (throughout || single.regular > best.regular) ? single : best;
    }
    return best;
}

static bool is_table(const Trial *t)
{
    return t->width > 1 && (t->begins_wide || t->regular > t->others);
}

/* Positive if `a` splits the sample better than `b`, 0 if nothing tells. */
static int compare_trials(const Trial *a, const Trial *b)
{
    const int64_t differences[] = {
        (int64_t)a->regular - b->regular,
        (int64_t)b->misquoted - a->misquoted,
        (int64_t)(a->dialect.separator == '\t') - (b->dialect.separator == '\t'), /* values rarely hold tabs */
        (int64_t)b->residue - a->residue,
    };
    for (size_t i = 0; i < ARRAY_LEN(differences); i++) {
        if (differences[i] != 0) {
            return differences[i] > 0 ? 1 : -1;
        }
    }
    return 0;
}

static Status choose_separator(Import *im, const Sample *sample, Trial *out_trial)
{
    Trial best = {0};
    char equal = 0;
    for (const char *separator = SEPARATORS; *separator != '\0'; separator++) {
        if (*separator == im->options->quote) {
            continue;
        }
        Trial t = try_separator(im, sample, *separator);
        int order = is_table(&t) ? compare_trials(&t, &best) : -1;
        if (order > 0) {
            best = t;
            equal = 0;
        } else if (order == 0) {
            equal = *separator;
        }
    }
    if (equal != 0) {
        (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT, "both \"%c\" and \"%c\" could be the separator",
                      best.dialect.separator, equal);
        err_hint(im->cx->err, "Use --separator '%c' or --separator '%c'.", best.dialect.separator, equal);
        return ST_BAD_COPY_FILE_FORMAT;
    }
    *out_trial = best.width > 1 ? best : try_separator(im, sample, IMPORT_NONE);
    return ST_OK;
}

/* Spaces are never taken as the separator unasked, because a column of names or addresses looks much the same. */
static uint32_t find_aligned_width(Import *im, const Sample *sample)
{
    const Trial t = try_dialect(im, sample, (Dialect){' ', '"', IMPORT_NONE, .is_aligned = true});
    const bool has_run = memmem(sample->text.p, sample->text.len, "  ", 2) != NULL;
    return t.regular > 1 && t.regular > 4 * t.others && (has_run || t.width > 2) ? t.width : 0;
}

Status dialect_detect(Import *im, const Sample *sample, char declared_separator)
{
    char separator = (char)(im->options->separator != 0 ? im->options->separator : declared_separator);
    Trial t;
    if (im->content.packing == PACKED_SHEET) {
        t = try_dialect(im, sample, (Dialect){',', '"', '\\', .is_typed = true});
    } else if (separator != 0) {
        t = try_separator(im, sample, separator);
    } else {
        TRY(choose_separator(im, sample, &t));
    }
    im->shape.dialect = t.dialect;
    im->shape.dialect.spaced = t.unspaced == 0 && t.spaced > 0 && t.dialect.separator != '\t';
    im->shape.width = t.width;
    im->shape.aligned_width = separator == 0 && t.dialect.separator == IMPORT_NONE ? find_aligned_width(im, sample) : 0;
    return ST_OK;
}

bool dialect_fits(Import *im, const Sample *sample, Dialect dialect)
{
    const Trial t = try_dialect(im, sample, dialect);
    return t.width == im->shape.width && t.misquoted + t.others == 0 &&
           (dialect.quote == '"' || memchr(sample->text.p, '"', sample->text.len) == NULL);
}
