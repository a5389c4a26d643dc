/*
 * cli/layout.c: results whose rows are written as they come: unaligned, CSV, JSON, Markdown. A million rows need no memory.
 */
#include <ctype.h>
#include <string.h>

#include "cli/shell.h"
#include "types/registry.h"

typedef struct Style {
    void (*head)(const Table *t, const Format *f, FILE *out);
    void (*row)(const Table *t, const Format *f, FILE *out, const Str *values, size_t row);
    void (*foot)(const Table *t, const Format *f, FILE *out);
} Style;

static void put(FILE *out, Str s)
{
    fwrite(s.p, 1, s.len, out);
}

static Str shown(const Format *f, Str value)
{
    return value.p != NULL ? value : str_from(f->null);
}

/* ---- unaligned: names and values with a separator between ---- */

static Str field_separator(const Format *f)
{
    return f->field_separator_zero ? STR_LIT("\0") : str_from(f->field_separator);
}

static Str record_separator(const Format *f)
{
    return f->record_separator_zero ? STR_LIT("\0") : str_from(f->record_separator);
}

static bool has_unaligned_head(const Table *t, const Format *f)
{
    return !f->tuples_only && (f->expanded != SWITCH_ON || t->title.len > 0);
}

/* Expanded records have an empty one between them. */
static void separate_records(const Format *f, FILE *out)
{
    put(out, record_separator(f));
    put(out, f->expanded == SWITCH_ON ? record_separator(f) : STR_LIT(""));
}

static void unaligned_head(const Table *t, const Format *f, FILE *out)
{
    if (f->tuples_only) {
        return;
    }
    if (t->title.len > 0) {
        put(out, t->title);
        put(out, f->expanded != SWITCH_ON ? record_separator(f) : STR_LIT(""));
    }
    for (uint32_t i = 0; i < t->n_columns && f->expanded != SWITCH_ON; i++) {
        put(out, i > 0 ? field_separator(f) : STR_LIT(""));
        put(out, t->columns[i].name);
    }
}

static void unaligned_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row)
{
    bool expanded = f->expanded == SWITCH_ON;
    if (row > 0 || has_unaligned_head(t, f)) {
        separate_records(f, out);
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        put(out, i == 0 ? STR_LIT("") : expanded ? record_separator(f) : field_separator(f));
        if (expanded) {
            put(out, t->columns[i].name);
            put(out, field_separator(f));
        }
        put(out, shown(f, values[i]));
    }
}

static void unaligned_foot(const Table *t, const Format *f, FILE *out)
{
    if (!f->tuples_only && t->notes.len > 0) {
        separate_records(f, out);
        for (size_t i = 0; i + 1 < t->notes.len; i++) {
            put(out, t->notes.p[i] == '\n' ? record_separator(f) : (Str){t->notes.p + i, 1});
        }
    } else if (!f->tuples_only && !f->no_footer && f->expanded != SWITCH_ON) {
        separate_records(f, out);
        fprintf(out, "(%zu row%s)", t->n_rows, t->n_rows == 1 ? "" : "s");
    }
    if (t->n_rows > 0 || has_unaligned_head(t, f)) {
        putc(f->record_separator_zero ? '\0' : '\n', out);
    }
}

/* ---- CSV ---- */

static void csv_field(const Format *f, FILE *out, Str s)
{
    const char special[] = {f->csv_separator, '"', '\r', '\n'};
    bool quoted = str_eq(s, STR_LIT("\\."));
    for (unsigned i = 0; i < sizeof special && !quoted; i++) {
        quoted = memchr(s.p, special[i], s.len) != NULL;
    }
    fputs(quoted ? "\"" : "", out);
    for (size_t i = 0; i < s.len; i++) {
        fputs(s.p[i] == '"' ? "\"" : "", out);
        putc(s.p[i], out);
    }
    fputs(quoted ? "\"" : "", out);
}

static void csv_head(const Table *t, const Format *f, FILE *out)
{
    if (f->tuples_only || f->expanded == SWITCH_ON) {
        return;
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        csv_field(f, out, t->columns[i].name);
        putc(i + 1 < t->n_columns ? f->csv_separator : '\n', out);
    }
}

static void csv_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row)
{
    (void)row;
    for (uint32_t i = 0; i < t->n_columns; i++) {
        if (f->expanded == SWITCH_ON) {
            csv_field(f, out, t->columns[i].name);
            putc(f->csv_separator, out);
        }
        csv_field(f, out, shown(f, values[i]));
        putc(i + 1 < t->n_columns && f->expanded != SWITCH_ON ? f->csv_separator : '\n', out);
    }
}

/* ---- JSON: an array of objects, or with \t an object a line ---- */

static void json_char(FILE *out, char c)
{
    if (c == '"' || c == '\\') {
        fprintf(out, "\\%c", c);
    } else if (c == '\n' || c == '\t' || c == '\r') {
        fputs(c == '\n' ? "\\n" : c == '\t' ? "\\t" : "\\r", out);
    } else if ((unsigned char)c < 0x20) {
        fprintf(out, "\\u%04x", (unsigned)c);
    } else {
        putc(c, out);
    }
}

static void json_string(FILE *out, Str s)
{
    putc('"', out);
    for (size_t i = 0; i < s.len; i++) {
        json_char(out, s.p[i]);
    }
    putc('"', out);
}

static bool is_json(Oid type)
{
    return type == OID_JSON || type == OID_JSONB;
}

static void json_scalar(FILE *out, Oid type, Str s)
{
    if (s.p == NULL) {
        fputs("null", out);
    } else if (type == OID_BOOL) {
        fputs(str_eq(s, STR_LIT("t")) ? "true" : "false", out);
    } else if (is_json(type)) {
        put(out, s);
    } else if (column_is_number(type) && type != OID_MONEY && s.len > 0 &&
               (ascii_digit(s.p[0]) || (s.p[0] == '-' && ascii_digit(s.p[s.len > 1])))) { /* not NaN and Infinity */
        put(out, s);
    } else {
        json_string(out, s);
    }
}

/* The element of an array whose opening quote is at `p`; answers what follows it. Numbers and booleans never have quotes. */
static const char *json_quoted_element(FILE *out, Oid type, const char *p, const char *end)
{
    fputs(is_json(type) ? "" : "\"", out);
    for (p++; p < end && *p != '"'; p++) {
        p += *p == '\\' && p + 1 < end;
        if (is_json(type)) {
            putc(*p, out);
        } else {
            json_char(out, *p);
        }
    }
    fputs(is_json(type) ? "" : "\"", out);
    return p + (p < end);
}

/* From the first brace of an array's text on: JSON has no place for bounds. */
static void json_array(FILE *out, const TypeRow *element, const char *p, const char *end)
{
    while (p < end) {
        const char *from = p;
        if (*p == '"') {
            p = json_quoted_element(out, element->oid, p, end);
        } else if (*p == '{' || *p == '}' || *p == element->delim) {
            fputs(*p == '{' ? "[" : *p == '}' ? "]" : ", ", out);
            p++;
        } else {
            while (p < end && *p != '}' && *p != element->delim) {
                p++;
            }
            const Str word = {from, (size_t)(p - from)};
            json_scalar(out, element->oid, str_eq(word, STR_LIT("NULL")) ? (Str){0} : word);
        }
    }
}

/* The shell does not ask the catalog, so arrays of domains are not known as arrays. */
static void json_value(FILE *out, Oid type, Str s)
{
    const Oid element = type_element(type);
    const char *brace = element != 0 && s.p != NULL ? memchr(s.p, '{', s.len) : NULL;
    if (brace != NULL) {
        json_array(out, type_by_oid(element), brace, s.p + s.len);
    } else {
        json_scalar(out, type, s);
    }
}

static void json_head(const Table *t, const Format *f, FILE *out)
{
    (void)t;
    fputs(f->tuples_only ? "" : "[", out);
}

static void json_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row)
{
    fputs(f->tuples_only ? "" : row > 0 ? ",\n" : "\n", out);
    for (uint32_t i = 0; i < t->n_columns; i++) {
        fputs(i > 0 ? ", " : "{", out);
        json_string(out, t->columns[i].name);
        fputs(": ", out);
        json_value(out, t->columns[i].type, values[i]);
    }
    fputs(t->n_columns > 0 ? "}" : "{}", out);
    fputs(f->tuples_only ? "\n" : "", out);
}

static void json_foot(const Table *t, const Format *f, FILE *out)
{
    fputs(f->tuples_only ? "" : t->n_rows > 0 ? "\n]\n" : "]\n", out);
}

/* ---- Markdown ---- */

/* Would it be taken for markup? An underscore within a word is not (CommonMark, 6.2). */
static bool is_markup(Str s, size_t at)
{
    if (s.p[at] == '_') {
        return at == 0 || at + 1 == s.len || !isalnum((unsigned char)s.p[at - 1]) ||
               !isalnum((unsigned char)s.p[at + 1]);
    }
    return s.p[at] != '\0' && strchr("\\|*`~<[&", s.p[at]) != NULL;
}

static void markdown_cell(FILE *out, Str s)
{
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '\n' || s.p[i] == '\r') { /* either would end the row, as both together do (CommonMark, 2.1) */
            fputs("<br>", out);
            i += s.p[i] == '\r' && i + 1 < s.len && s.p[i + 1] == '\n';
        } else {
            fputs(is_markup(s, i) ? "\\" : "", out);
            putc(s.p[i], out);
        }
    }
}

static void markdown_head(const Table *t, const Format *f, FILE *out)
{
    if (t->title.len > 0 && !f->tuples_only) {
        fputs("**", out);
        markdown_cell(out, (Str){t->title.p, t->title.len});
        fputs("**\n\n", out);
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        fputs("| ", out);
        markdown_cell(out, t->columns[i].name);
        fputs(i + 1 < t->n_columns ? " " : " |\n", out);
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        fputs(column_is_number(t->columns[i].type) ? "| ---: " : "| --- ", out);
    }
    fputs(t->n_columns > 0 ? "|\n" : "", out);
}

static void markdown_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row)
{
    (void)row;
    for (uint32_t i = 0; i < t->n_columns; i++) {
        fputs("| ", out);
        markdown_cell(out, shown(f, values[i]));
        fputs(i + 1 < t->n_columns ? " " : " |\n", out);
    }
}

static void markdown_foot(const Table *t, const Format *f, FILE *out)
{
    (void)f;
    putc('\n', out); /* ends the table */
    if (t->notes.len > 0 && !f->tuples_only) {
        fprintf(out, "%.*s\n", (int)t->notes.len, t->notes.p);
    }
}

/* ---- which ---- */

static const Style STYLES[] = {
    [LAYOUT_UNALIGNED] = {unaligned_head, unaligned_row, unaligned_foot},
    [LAYOUT_CSV] = {csv_head, csv_row, NULL},
    [LAYOUT_JSON] = {json_head, json_row, json_foot},
    [LAYOUT_MARKDOWN] = {markdown_head, markdown_row, markdown_foot},
};

void layout_head(const Table *t, const Format *f, FILE *out)
{
    STYLES[f->layout].head(t, f, out);
}

void layout_row(const Table *t, const Format *f, FILE *out, const Str *values, size_t row)
{
    STYLES[f->layout].row(t, f, out, values, row);
}

void layout_foot(const Table *t, const Format *f, FILE *out)
{
    if (STYLES[f->layout].foot != NULL) {
        STYLES[f->layout].foot(t, f, out);
    }
}
