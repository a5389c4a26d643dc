/*
 * copy/copy_hint.c: why a file does not load as its author meant it.
 *
 * COPY reads a file exactly as PostgreSQL does. When that fails, the functions here look for a likely cause and name it
 * in a hint; when it succeeds in a doubtful way, they send a warning. Each guess is a function that returns whether it
 * applied, and the first that applies wins. Clean input pays for a look at its first lines only.
 */
#include <stdio.h>

#include "base/text/text_file.h"
#include "copy/copy_int.h"

enum { TITLE_LINES_MAX = 30, ADVICE_BYTES = 320 };

static const char byte_order_mark[] = "\xef\xbb\xbf";

static bool starts_with(Str text, Str prefix)
{
    return text.len >= prefix.len && memcmp(text.p, prefix.p, prefix.len) == 0;
}

static Str head_of(const Copy *c)
{
    return (Str){c->in.hints.head, c->in.hints.head_len};
}

/* ---- the fields of a line, roughly ---- */

/* Takes the next field off a line, with its quotes. After the last field io_line->p is NULL. */
static Str next_field(Str *io_line, char delimiter, char quote)
{
    bool quoted = false;
    size_t n = 0;
    for (; n < io_line->len && (quoted || io_line->p[n] != delimiter); n++) {
        quoted ^= io_line->p[n] == quote;
    }
    Str field = {io_line->p, n};
    *io_line = n < io_line->len ? (Str){field.p + n + 1, io_line->len - n - 1} : (Str){0};
    return field;
}

/* The text format has no quotes, but a file that has a different delimiter is probably CSV. */
static char quote_with(const Copy *c, char delimiter)
{
    return c->o.format == COPY_TEXT && delimiter == c->o.delimiter ? '\0' : c->o.quote;
}

static uint32_t count_fields(const Copy *c, Str line, char delimiter)
{
    uint32_t n = 0;
    for (; line.p != NULL; n++) {
        (void)next_field(&line, delimiter, quote_with(c, delimiter));
    }
    return n;
}

static bool is_quoted(Str field, char quote)
{
    return field.len >= 2 && field.p[0] == quote && field.p[field.len - 1] == quote;
}

/* Is some field of the line the name of its column? */
static bool names_a_column(const Copy *c, Str line)
{
    for (uint32_t i = 0; i < c->n_columns && line.p != NULL; i++) {
        Str field = str_trim(next_field(&line, c->o.delimiter, quote_with(c, c->o.delimiter)));
        field = is_quoted(field, c->o.quote) ? (Str){field.p + 1, field.len - 2} : field;
        if (str_eq_ascii_nocase(field, str_from(c->columns[i].name))) {
            return true;
        }
    }
    return false;
}

/* ---- causes that both hints and warnings name ---- */

static const char mark_advice[] = "The input begins with an invisible byte order mark (bytes EF BB BF), which counts "
                                  "as data. Save the file as UTF-8 without BOM.";

static bool has_mark(const Copy *c, Str line)
{
    return c->in.lines.first == 1 && starts_with(line, STR_LIT(byte_order_mark));
}

/* Would another common delimiter give the line one field for each column? */
static bool advise_delimiter(const Copy *c, Str line, char out_advice[ADVICE_BYTES])
{
    static const struct {
        char delimiter;
        const char *name, *literal;
    } common[] = {{',', "commas", "','"}, {';', "semicolons", "';'"}, {'\t', "tabs", "E'\\t'"}, {'|', "bars", "'|'"}};
    if (c->n_columns < 2 || count_fields(c, line, c->o.delimiter) == c->n_columns) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(common); i++) {
        if (count_fields(c, line, common[i].delimiter) == c->n_columns) {
            (void)snprintf(out_advice, ADVICE_BYTES, "The fields seem to be separated by %s. Use %sDELIMITER %s.",
                           common[i].name, c->o.format == COPY_TEXT ? "FORMAT csv, " : "", common[i].literal);
            return true;
        }
    }
    return false;
}

/*
 * Does a quote in the middle of a field, such as an inch mark, begin a quoted section that swallows a line end or is
 * never closed?
 */
static bool advise_stray_quote(const Copy *c, Str line, char out_advice[ADVICE_BYTES])
{
    const CopyOptions *o = &c->o;
    bool quoted = false, stray = false, has_data = false, swallows = false;
    for (size_t i = 0; o->format == COPY_CSV && i < line.len && !swallows; i++) {
        char b = line.p[i];
        if (quoted && b == o->escape && i + 1 < line.len && (line.p[i + 1] == o->quote || line.p[i + 1] == o->escape)) {
            i++;
        } else if (b == o->quote) {
            quoted = !quoted;
            stray = quoted && has_data;
        } else if (quoted) {
            swallows = stray && (b == '\n' || b == '\r');
        } else {
            has_data = b != o->delimiter && (has_data || b != ' ');
        }
    }
    if (stray) {
        (void)snprintf(out_advice, ADVICE_BYTES,
                       "A quote (%c) in the middle of a field on line %llu opens a quoted section that runs past the "
                       "end of the line. If quotes are plain data in this file, name a character that does not occur, "
                       "as in QUOTE E'\\b'.",
                       o->quote, (unsigned long long)c->in.lines.first);
    }
    return stray;
}

/* ---- hints ---- */

static bool hint(Copy *c, const char *text)
{
    err_hint(&c->s->error, "%s", text);
    return true;
}

static bool hint_kind_of_file(Copy *c)
{
    size_t unused;
    TextForm form = text_form_of(head_of(c), &unused);
    if (form != TEXT_UNMARKED && form != TEXT_UTF8_MARKED) {
        err_hint(&c->s->error,
                 "The input is in %s, which COPY does not read. Save the file as UTF-8, or load it with rustdb import.",
                 form == TEXT_UTF32 ? "UTF-32" : "UTF-16");
        return true;
    }
    if (starts_with(head_of(c), STR_LIT("\x1f\x8b"))) {
        return hint(c, "The input is compressed with gzip. Unpack it first.");
    }
    if (starts_with(head_of(c), STR_LIT("PK\3\4"))) {
        return hint(c, "The input is a ZIP archive or a spreadsheet such as .xlsx. Save the data as CSV.");
    }
    return starts_with(head_of(c), STR_LIT("PGCOPY\n")) &&
           hint(c, "The input is in the binary format. Use FORMAT binary.");
}

void copy_hint_bytes(Copy *c, Status st)
{
    if (hint_kind_of_file(c) || (st != ST_CHARACTER_NOT_IN_REPERTOIRE && st != ST_UNTRANSLATABLE_CHARACTER)) {
        return;
    }
    if (c->s->error.message != NULL && strstr(c->s->error.message, ": 0x00") != NULL) {
        (void)hint(c, "The input contains a zero byte, which text cannot hold.");
    } else if (c->converts && c->converter.database != NULL && st == ST_UNTRANSLATABLE_CHARACTER) {
        err_hint(&c->s->error, "The database's encoding is %s.",
                 encoding_name(byte_encoding_id(c->converter.database)));
    } else if (c->converts) {
        err_hint(&c->s->error, "The input does not seem to be in %s. Name its encoding with the option ENCODING.",
                 encoding_name(c->o.encoding));
    } else {
        (void)hint(c, "The input is not in UTF-8. Name its encoding, for example ENCODING 'WIN1252' for a file from a "
                      "Western European spreadsheet.");
    }
}

static bool no_row_yet(const Copy *c)
{
    return c->rows == 0 && c->in.rows.count == 0 && c->in.skip.rows == 0;
}

/* Takes the next line off a text, whichever way it ends. */
static Str next_line(Str *io_text)
{
    size_t len = 0;
    while (len < io_text->len && io_text->p[len] != '\n' && io_text->p[len] != '\r') {
        len++;
    }
    Str line = {io_text->p, len}, rest = {io_text->p + len, io_text->len - len};
    size_t end = starts_with(rest, STR_LIT("\r\n")) ? 2 : rest.len > 0;
    *io_text = (Str){rest.p + end, rest.len - end};
    return line;
}

/*
 * Near the top of the file, looks for the header in the current line and those that have arrived after it: a line that
 * names a column. With `or_full_line`, the first later line with a field for each column will do.
 */
static bool hint_header(Copy *c, bool or_full_line)
{
    const CopyFrom *in = &c->in;
    Str rest = {in->buffer.p + in->at, in->buffer.len - in->at};
    unsigned long long full = 0;
    for (unsigned long long number = in->lines.first; number <= TITLE_LINES_MAX && rest.len > 0; number++) {
        Str line = next_line(&rest);
        if (count_fields(c, line, c->o.delimiter) != c->n_columns) {
            continue;
        }
        if (names_a_column(c, line) && !(c->o.header_match && number == 1)) {
            err_hint(&c->s->error, "Line %llu looks like the header. Use HEADER %llu to skip the lines up to it.",
                     number, number);
            return true;
        }
        full = full == 0 ? number : full;
    }
    if (or_full_line && full > in->lines.first) {
        err_hint(
            &c->s->error,
            "Line %llu is the first with %u fields. If the lines above it are a title, skip them with HEADER %llu, "
            "or with HEADER %llu if that line is the header.",
            full, c->n_columns, full - 1, full);
        return true;
    }
    return false;
}

static bool is_fractional(const ValueType *t)
{
    return t->oid == OID_NUMERIC || t->oid == OID_FLOAT4 || t->oid == OID_FLOAT8;
}

static bool has_comma_between_digits(Str text)
{
    for (size_t i = 1; i + 1 < text.len; i++) {
        if (text.p[i] == ',' && ascii_digit(text.p[i - 1]) && ascii_digit(text.p[i + 1])) {
            return true;
        }
    }
    return false;
}

static bool hint_extra_fields(Copy *c, Str line)
{
    uint32_t n = count_fields(c, line, c->o.delimiter);
    if (n == c->n_columns + 1 && line.len > 0 && line.p[line.len - 1] == c->o.delimiter) {
        return hint(c, "The line ends with the delimiter, which begins one more field.");
    }
    bool has_fraction = false;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        has_fraction |= is_fractional(&c->columns[i].type);
    }
    return n > c->n_columns && c->o.delimiter == ',' && has_fraction && has_comma_between_digits(line) &&
           hint(c, "A decimal comma or thousands separator may have split a number into two fields.");
}

void copy_hint_fields(Copy *c, Str line)
{
    char advice[ADVICE_BYTES];
    bool too_few = count_fields(c, line, c->o.delimiter) < c->n_columns;
    (void)((has_mark(c, line) && c->o.header_match && hint(c, mark_advice)) ||
           (advise_stray_quote(c, line, advice) && hint(c, advice)) ||
           (advise_delimiter(c, line, advice) && hint(c, advice)) || (no_row_yet(c) && hint_header(c, too_few)) ||
           (str_trim(line).len == 0 && hint(c, "The line is empty. COPY reads an empty line as a row; remove it.")) ||
           hint_extra_fields(c, line));
}

static bool hint_number(Copy *c, const ValueType *t, Str text)
{
    bool is_integer = t->oid == OID_INT2 || t->oid == OID_INT4 || t->oid == OID_INT8;
    return (is_integer || is_fractional(t)) && has_comma_between_digits(text) &&
           hint(c, "The number has a decimal comma or a thousands separator, but COPY reads only a decimal point. Load "
                   "the file with rustdb import, or load the column as text and convert it.");
}

void copy_hint_value(Copy *c, Str line, uint32_t column, Str text)
{
    char advice[ADVICE_BYTES];
    if (text.p == NULL || strncmp(c->s->error.sqlstate, "22", 2) != 0) {
        return;
    }
    (void)((column == 0 && has_mark(c, line) && !names_a_column(c, line) && hint(c, mark_advice)) ||
           (advise_stray_quote(c, line, advice) && hint(c, advice)) ||
           (advise_delimiter(c, line, advice) && hint(c, advice)) || hint_header(c, false) ||
           (line.len == 0 && hint(c, "The line is empty. COPY reads an empty line as a row; remove it.")) ||
           hint_number(c, &c->columns[column].type, text) ||
           (c->o.format == COPY_TEXT && is_quoted(text, '"') && hint(c, "The value is in quotes. Use FORMAT csv.")) ||
           (text.len == 0 &&
            hint(c, c->o.format == COPY_TEXT || c->o.null.len > 0
                        ? "The field is empty. Use NULL '' to read empty fields as NULL."
                        : "The field is an empty string in quotes. Use FORCE_NULL to read it as NULL.")));
}

/* ---- warnings ---- */

/* Almost any bytes are valid in a single-byte encoding, but they are hardly ever valid UTF-8 by chance. */
static void inspect_encoding(Copy *c, Str portion)
{
    size_t len = utf8_complete(portion.p, portion.len);
    if (ascii_prefix((Str){portion.p, len}) == len) {
        return;
    }
    c->in.hints.encoding_judged = true;
    if (c->converter.database == NULL && encoding_char_bytes_max(c->o.encoding) == 1 &&
        utf8_valid(portion.p, len, NULL)) {
        session_notice(c->s, "WARNING", ST_WARNING,
                       "Each character beyond ASCII becomes several wrong ones. Use ENCODING 'UTF8'.",
                       "the input looks like UTF-8 but is read as %s", encoding_name(c->o.encoding));
    }
}

void copy_inspect_portion(Copy *c, Str portion)
{
    CopyHints *h = &c->in.hints;
    for (size_t i = 0; h->head_len < COPY_HEAD_BYTES && i < portion.len; i++) {
        h->head[h->head_len++] = portion.p[i];
    }
    if (c->converts && !h->encoding_judged) {
        inspect_encoding(c, portion);
    }
}

void copy_inspect_line(Copy *c, Str line)
{
    CopyFrom *in = &c->in;
    char advice[ADVICE_BYTES];
    if (c->o.header_lines == 0 && has_mark(c, line)) {
        session_notice(c->s, "WARNING", ST_WARNING, mark_advice, "the first value begins with a byte order mark");
    }
    /* A semicolon file with one decimal comma a line has as many commas as a file of two columns. */
    if (in->headers_seen + 1 == c->o.header_lines && !c->o.header_match && advise_delimiter(c, line, advice)) {
        session_notice(c->s, "WARNING", ST_WARNING, advice, "the header line does not have %u fields", c->n_columns);
    }
    if (advise_stray_quote(c, line, advice) && in->hints.stray_quotes++ == 0) {
        session_notice(c->s, "WARNING", ST_WARNING, advice, "a stray quote joins line %llu with the next",
                       (unsigned long long)in->lines.first);
    }
}

void copy_inspect_end(Copy *c)
{
    if (c->in.hints.stray_quotes > 1) {
        session_notice(c->s, "WARNING", ST_WARNING, NULL, "stray quotes have joined lines in %llu rows",
                       (unsigned long long)c->in.hints.stray_quotes);
    }
}
