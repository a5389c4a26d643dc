/*
 * import/quoting.c: tells a file that quotes its values from one whose values only happen to begin and end with a quote.
 *
 * Two stray quotes, such as ditto marks, are well-formed CSV, and make one value of all lines between them. The sign of
 * that is a record whose lines could each be a row. The user is asked then, unless --quote has been given.
 */
#include "import/import_int.h"

enum { TYPED_BYTES_MAX = 64 };

/* Takes the text up to the next `end`, or to a line end. */
static Str take_until(Str *io_text, char end)
{
    size_t len = 0;
    while (len < io_text->len && io_text->p[len] != end && io_text->p[len] != '\n' && io_text->p[len] != '\r') {
        len++;
    }
    const Str part = {io_text->p, len};
    len += len < io_text->len;
    *io_text = (Str){io_text->p + len, io_text->len - len};
    return part;
}

static bool is_typed(const Import *im, const Field *field)
{
    return field->text.len <= TYPED_BYTES_MAX && text_count_lines(field->text) == 0 &&
           (field_traits(field, im->options) & CLASS_TRAITS & ~HAS(TEXT)) != 0;
}

/* Whether a line has the table's width and, for the most part, numbers and dates where the record has them. */
static bool could_be_row(const Import *im, const Record *record, Str line, bool *io_has_typed)
{
    const char separator = im->shape.dialect.separator;
    size_t fields = 1, typed = 0, unlike = 0;
    for (size_t i = 0; i < line.len; i++) {
        fields += line.p[i] == separator;
    }
    if (fields != im->shape.width) {
        return false;
    }
    for (uint32_t i = 0; i < record->n; i++) {
        const Field own = {.kind = FIELD_BARE, .text = take_until(&line, separator)};
        if (is_typed(im, &record->fields[i])) {
            typed++;
            unlike += (field_traits(&own, im->options) & HAS(TEXT)) != 0 && !looks_missing(own.text);
        }
    }
    *io_has_typed |= typed > 0;
    return typed == 0 || 2 * unlike < typed;
}

static bool joins_rows(const Import *im, const Record *record, bool *out_has_typed)
{
    uint64_t lines = 0, rows = 0;
    *out_has_typed = false;
    for (Str rest = record->raw; rest.len > 0;) {
        const Str line = take_until(&rest, '\n');
        lines += line.len > 0;
        rows += line.len > 0 && could_be_row(im, record, line, out_has_typed);
    }
    return rows > 1 && 2 * rows > lines;
}

static bool needs_quotes(const Import *im, const Record *record)
{
    const Dialect *d = &im->shape.dialect;
    const char specials[] = {d->separator, d->quote, '\n', '\r'};
    for (uint32_t i = 0; i < record->n && i < IMPORT_COLUMNS_MAX; i++) {
        const Field *field = &record->fields[i];
        for (size_t s = 0; field->kind == FIELD_QUOTED && s < sizeof specials; s++) {
            if (memchr(field->text.p, specials[s], field->text.len) != NULL) {
                return true;
            }
        }
    }
    return false;
}

static Status fail_doubt(Import *im, uint64_t line, const char *doubt)
{
    const char *quote = im->shape.dialect.quote == '"' ? "'\"'" : "\"'\"";
    (void)err_set(im->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 ": %s", line, doubt);
    err_hint(im->cx->err, "If quotes are ordinary characters in this file, use --quote none, otherwise --quote %s.",
             quote);
    return ST_BAD_COPY_FILE_FORMAT;
}

static Status fail_join(Import *im, uint64_t line)
{
    return fail_doubt(im, line, "a value in quotes takes in lines that could be rows of their own");
}

void quoting_note(Import *im, const Record *record, const CsvSplit *split)
{
    Quoting *q = &im->rows.quoting;
    bool has_typed = false;
    if (split->strays > 0) {
        seen_note(&q->strays, record->line);
    }
    if (split->quoted == 0) {
        return;
    }
    q->first_line = q->fields == 0 ? record->line : q->first_line;
    q->fields += split->quoted;
    if (split->breaks > 0 && record->n == im->shape.width && joins_rows(im, record, &has_typed)) {
        seen_note(&q->joins, record->line);
        if (has_typed) {
            seen_note(&q->typed_joins, record->line);
        }
        return;
    }
    q->broken += split->breaks > 0;
    q->is_needed = q->is_needed || needs_quotes(im, record);
}

/* Where many values have line breaks, some look like rows by chance. Lines without numbers do so easily. */
Status quoting_check(Import *im)
{
    const Quoting *q = &im->rows.quoting;
    if (im->options->quote != 0 || q->fields == 0) {
        return ST_OK;
    }
    if (q->typed_joins.count > q->broken) {
        return fail_join(im, q->typed_joins.first_line);
    }
    if (q->is_needed || q->fields > 2 * q->joins.count + q->strays.count) {
        return ST_OK;
    }
    return q->joins.count > 0
               ? fail_join(im, q->joins.first_line)
               : fail_doubt(im, q->first_line, "a value stands in quotes, but in other values quotes are characters");
}
