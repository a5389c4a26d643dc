/*
 * import/csv.c: splits delimited text into records, as RFC 4180 describes it and as people deviate from it.
 *
 * A quote opens a quoted field only at the start of the field, so an inch mark (nail 2") is an ordinary character.
 * Lines end with LF, CRLF or CR, in any mixture.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "import/record_int.h"

typedef struct Cursor {
    const Dialect *dialect;
    const char *p, *end;
    bool last;
    char *scratch; /* where the next field with escapes is written */
    CsvSplit *split;
} Cursor;

static inline bool ends_field(char c, char separator)
{
    return c == separator || c == '\n' || c == '\r';
}

static const char *skip_spaces(const Cursor *c, const char *p)
{
    while (p < c->end && *p == ' ' && c->dialect->separator != ' ') {
        p++;
    }
    return p;
}

/* Returns whether another field follows in the line. */
static bool skip_alignment(Cursor *c)
{
    while (c->p < c->end && *c->p == ' ') {
        c->p++;
    }
    return c->p < c->end && *c->p != '\n' && *c->p != '\r';
}

/* Moves from the end of a field to the next one. Returns false at the end of the record. */
static inline bool take_separator(Cursor *c)
{
    const Dialect *d = c->dialect;
    if (c->p == c->end || *c->p != d->separator) {
        return false;
    }
    if (d->is_aligned) {
        return skip_alignment(c);
    }
    c->p++;
    c->p += d->spaced && c->p < c->end && *c->p == ' ';
    return true;
}

static void take_bare(Cursor *c, Field *out_field)
{
    const char separator = c->dialect->separator;
    const char *p = c->p;
    while (p < c->end && !ends_field(*p, separator)) {
        p++;
    }
    out_field->kind = FIELD_BARE;
    out_field->text = (Str){c->p, (size_t)(p - c->p)};
    c->p = p;
}

/* Whether p[0] only says that p[1] is an ordinary character. */
static inline bool is_escape(const Dialect *d, const char *p, const char *end)
{
    return p + 1 < end && ((p[0] == d->quote && p[1] == d->quote) ||
                           (p[0] == d->escape && (p[1] == d->quote || p[1] == d->escape || d->is_typed)));
}

static Str unescape(Cursor *c, Str text)
{
    const char *end = text.p + text.len;
    char *begin = c->scratch;
    for (const char *p = text.p; p < end; p++) {
        const bool is_escaped = is_escape(c->dialect, p, end), may_break = is_escaped && c->dialect->is_typed;
        p += is_escaped;
        *c->scratch++ = (char)(may_break && *p == 'n' ? '\n' : may_break && *p == 'r' ? '\r' : *p);
    }
    return (Str){begin, (size_t)(c->scratch - begin)};
}

static CsvResult take_quoted(Cursor *c, const char *open, Field *out_field)
{
    const Dialect *d = c->dialect;
    const char *close = open + 1;
    bool escapes = false, breaks = false;
    for (; close < c->end; close++) {
        if (is_escape(d, close, c->end)) {
            escapes = true;
            close++;
        } else if (*close == d->quote) {
            break;
        }
        breaks |= *close == '\n' || *close == '\r';
    }
    if (close == c->end) {
        c->split->in_quotes = true;
        return c->last ? CSV_UNCLOSED : CSV_INCOMPLETE;
    }
    const char *after = skip_spaces(c, close + 1);
    if (after < c->end && !ends_field(*after, d->separator)) {
        c->split->escaped_quote |= close[-1] == '\\';
        if (breaks) {
            return CSV_TEXT_AFTER_QUOTE;
        }
        c->split->strays++;
        take_bare(c, out_field);
        return CSV_RECORD;
    }
    Str text = {open + 1, (size_t)(close - open - 1)};
    out_field->kind = FIELD_QUOTED;
    out_field->text = escapes ? unescape(c, text) : text;
    c->split->breaks += breaks ? text_count_lines(text) : 0;
    c->split->lines = c->split->breaks;
    c->split->quoted++;
    c->p = after;
    return CSV_RECORD;
}

static FieldKind typed_kind(const Field *field)
{
    if (field->kind == FIELD_QUOTED || field->text.len == 0) {
        return field->kind == FIELD_QUOTED ? FIELD_JSON_STRING : FIELD_BARE;
    }
    return field->text.p[0] == 't' || field->text.p[0] == 'f' ? FIELD_JSON_BOOLEAN : FIELD_JSON_NUMBER;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): `scratch` is written through the cursor. */
CsvResult csv_split(const Dialect *d, Str text, bool last, char *scratch, Record *out_record, CsvSplit *out_split)
{
    Cursor c = {d, text.p, text.p + text.len, last, scratch, out_split};
    *out_split = (CsvSplit){0};
    out_record->n = 0;
    if (d->is_aligned) {
        (void)skip_alignment(&c);
    }
    do {
        Field *field = &out_record->fields[MIN(out_record->n, IMPORT_COLUMNS_MAX)];
        const char *first = skip_spaces(&c, c.p);
        out_record->n++;
        if (first < c.end && *first == d->quote) {
            CsvResult result = take_quoted(&c, first, field);
            if (result != CSV_RECORD) {
                return result;
            }
        } else {
            take_bare(&c, field);
        }
        field->kind = d->is_typed ? typed_kind(field) : field->kind;
    } while (take_separator(&c));
    if (!last && (c.p == c.end || (*c.p == '\r' && c.p + 1 == c.end))) {
        return CSV_INCOMPLETE;
    }
    out_record->raw = (Str){text.p, (size_t)(c.p - text.p)};
    if (c.p < c.end) {
        c.p += *c.p == '\r' && c.p + 1 < c.end && c.p[1] == '\n' ? 2 : 1;
        out_split->lines++;
    }
    out_split->bytes = (size_t)(c.p - text.p);
    return CSV_RECORD;
}

static Status fail_quote(const TextReader *text, const CsvSplit *split, const char *what)
{
    Error *err = text->cx->err;
    (void)err_set(err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 ": a field begins with a quote %s",
                  text->line + split->lines, what);
    if (split->escaped_quote) {
        err_hint(err, "If a backslash escapes quotes in this file, use --escape '\\'.");
    } else {
        err_hint(err, "Correct the line or, if quotes are ordinary characters in this file, use --quote none.");
    }
    return ST_BAD_COPY_FILE_FORMAT;
}

Status csv_next(TextReader *text, const Dialect *d, StrBuf *scratch, Record *out_record, CsvSplit *out_split)
{
    for (;;) {
        Str window = text_window(text);
        if (window.len == 0 && text->last) {
            return ST_END;
        }
        if (window.len >= scratch->cap && !strbuf_reserve(scratch, window.len)) {
            return ctx_nomem(text->cx, window.len);
        }
        switch (csv_split(d, window, text->last, scratch->p, out_record, out_split)) {
        case CSV_RECORD:
            out_record->line = text->line;
            text_take(text, out_split->bytes, out_split->lines);
            return ST_OK;
        case CSV_UNCLOSED: return fail_quote(text, out_split, "that is never closed");
        case CSV_TEXT_AFTER_QUOTE: return fail_quote(text, out_split, "but does not end with one");
        case CSV_INCOMPLETE: break;
        }
        if (out_split->in_quotes && window.len >= IMPORT_RECORD_BYTES_MAX) {
            return fail_quote(text, out_split, "that is not closed within 64 MB");
        }
        TRY(text_more(text));
    }
}

uint32_t record_filled(const Record *r)
{
    uint32_t filled = 0;
    for (uint32_t i = 0; i < r->n && i <= IMPORT_COLUMNS_MAX; i++) {
        filled += str_trim(r->fields[i].text).len > 0;
    }
    return filled;
}

bool record_is_blank(const Record *r)
{
    return str_trim(r->fields[0].text).len == 0 && record_filled(r) == 0;
}
