/*
 * import/convert.c: a record as a line of COPY's text format.
 *
 * Numbers and dates are rewritten so that no setting of the server can change their meaning. A value that its column's
 * type would round or shorten is refused here, because the server would do so without a word.
 */
#include <stdlib.h>

#include "import/import_int.h"

enum { SECOND_DECIMALS = 6 };

Target target_of(const char *type)
{
    static const struct {
        const char *first_words;
        TargetKind kind;
    } kinds[] = {
        {"text varchar character char bpchar name ", TARGET_TEXT},
        {"bigint integer smallint int int2 int4 int8 serial bigserial smallserial ", TARGET_INTEGER},
        {"numeric decimal dec ", TARGET_NUMERIC},
        {"real float4 ", TARGET_REAL},
        {"double float float8 ", TARGET_DOUBLE},
        {"date ", TARGET_DATE},
        {"timestamp ", TARGET_TIMESTAMP},
        {"timestamptz ", TARGET_TIMESTAMPTZ},
        {"time ", TARGET_TIME},
        {"json jsonb ", TARGET_JSON},
    };
    Target t = {TARGET_OTHER, INT32_MAX};
    for (size_t i = 0; i < ARRAY_LEN(kinds) && strchr(type, '[') == NULL; i++) {
        t.kind = is_one_of((Str){type, strcspn(type, " (")}, kinds[i].first_words) ? kinds[i].kind : t.kind;
    }
    if (strcasestr(type, " with time zone") != NULL && t.kind != TARGET_OTHER) {
        t.kind = t.kind == TARGET_TIMESTAMP ? TARGET_TIMESTAMPTZ : TARGET_OTHER;
    }
    const char *open = strchr(type, '('), *comma = strchr(type, ',');
    if (t.kind == TARGET_NUMERIC && open != NULL) {
        t.scale = comma != NULL ? (int32_t)strtol(comma + 1, NULL, 10) : 0;
    } else if (t.kind >= TARGET_TIMESTAMP && t.kind <= TARGET_TIME) {
        t.scale = open != NULL ? (int32_t)strtol(open + 1, NULL, 10) : SECOND_DECIMALS;
    }
    return t;
}

static void put_text(Str text, StrBuf *out)
{
    size_t begin = 0;
    for (size_t i = 0; i < text.len; i++) {
        char c = text.p[i];
        if (c == '\\' || c == '\t' || c == '\n' || c == '\r') {
            strbuf_append(out, text.p + begin, i - begin);
            strbuf_puts(out, c == '\\' ? "\\\\" : c == '\t' ? "\\t" : c == '\n' ? "\\n" : "\\r");
            begin = i + 1;
        }
    }
    strbuf_append(out, text.p + begin, text.len - begin);
}

/* A value on its way into a column. */
typedef struct Cell {
    Import *im;
    const Column *column;
    uint64_t line;
    Str text;
} Cell;

static Status fail_unreadable(const Cell *cell, const char *expected)
{
    Error *err = cell->im->cx->err;
    (void)err_set(err, ST_INVALID_TEXT_REPRESENTATION, "line %" PRIu64 ", column %s: %s is not %s", cell->line,
                  cell->column->name, import_show(cell->text).text, expected);
    if (looks_missing(cell->text)) {
        err_hint(err, "--null '%.*s' reads that as NULL.", (int)cell->text.len, cell->text.p);
    }
    return ST_INVALID_TEXT_REPRESENTATION;
}

static Status allow_change(const Cell *cell, const char *change)
{
    Error *err = cell->im->cx->err;
    if (cell->im->options->coerce) {
        return ST_OK;
    }
    (void)err_set(err, ST_DATA_EXCEPTION, "line %" PRIu64 ", column %s: as %s, %s would %s", cell->line,
                  cell->column->name, cell->column->type, import_show(cell->text).text, change);
    err_hint(err, "--coerce accepts that.");
    return ST_DATA_EXCEPTION;
}

/* 12.0 and 1.2e3 are integers, but the server reads only digits as one. */
static void put_integer(Number n, StrBuf *out)
{
    Str fraction = n.fraction;
    int32_t exponent = n.exponent;
    n.fraction.len = 0;
    n.exponent = 0;
    number_put(&n, out);
    for (int32_t i = 0; i < exponent; i++) {
        strbuf_putc(out, (char)((size_t)i < fraction.len ? fraction.p[i] : '0'));
    }
}

static Status put_number(const Cell *cell, char mark, StrBuf *out)
{
    const Column *c = cell->column;
    const TargetKind kind = c->target.kind;
    Number n;
    if (!number_read(cell->text, mark, &n)) {
        put_text(cell->text, out);
        return kind != TARGET_INTEGER && number_is_not_finite(cell->text) ? ST_OK : fail_unreadable(cell, "a number");
    }
    if ((n.traits & HAS(LEADING_ZERO)) && !c->type_given) {
        TRY(allow_change(cell, "lose its leading zero"));
    }
    if (kind == TARGET_INTEGER) {
        if ((n.fraction.len > 0 && number_scale(&n) > 0) || n.exponent < 0) {
            return fail_unreadable(cell, "an integer");
        }
        put_integer(n, out);
        return ST_OK;
    }
    if (kind == TARGET_NUMERIC
            ? (int32_t)n.fraction.len - n.exponent > c->target.scale && number_scale(&n) > c->target.scale
            : !number_fits_float(&n, kind == TARGET_REAL)) {
        TRY(allow_change(cell, "be rounded"));
    }
    number_put(&n, out);
    return ST_OK;
}

/* Forms that only the server reads (2024-01-31 10:00 Europe/Paris) may go to it if they leave it nothing to guess. */
static bool is_safe_for_server(Str text, TargetKind kind)
{
    size_t digits = 0;
    while (digits < text.len && ascii_digit(text.p[digits])) {
        digits++;
    }
    bool has_clock = memchr(text.p, ':', text.len) != NULL;
    if (kind == TARGET_TIME) {
        return has_clock && text.len <= sizeof "24:00:00" - 1;
    }
    if (is_one_of(text, "infinity -infinity ")) {
        return true;
    }
    return digits >= 4 && (kind == TARGET_TIMESTAMPTZ || !has_clock);
}

static Status put_date(const Cell *cell, StrBuf *out)
{
    const Target target = cell->column->target;
    DateTime d;
    if (!date_read(cell->text, cell->column->order, &d) || (target.kind == TARGET_TIME) != (d.year == 0)) {
        put_text(cell->text, out);
        return is_safe_for_server(cell->text, target.kind)
                   ? ST_OK
                   : fail_unreadable(cell, target.kind == TARGET_TIME ? "a time" : "a date");
    }
    if (target.kind == TARGET_DATE && d.hour + d.minute + d.second + (int)d.fraction.len > 0) {
        TRY(allow_change(cell, "lose its time of day"));
    } else if ((int32_t)d.fraction.len > target.scale) {
        TRY(allow_change(cell, "be rounded"));
    }
    if (d.zone.len > 0 && target.kind != TARGET_TIMESTAMPTZ) {
        TRY(allow_change(cell, "lose its time zone"));
    }
    date_put(&d, out);
    return ST_OK;
}

static bool is_null(const Import *im, const Column *c, const Field *field)
{
    if (field_is_null(field, im->options)) {
        return true;
    }
    if (c->target.kind == TARGET_TEXT) {
        return field->text.len == 0 && field->kind == FIELD_BARE && !im->options->keep_empty;
    }
    return str_trim(field->text).len == 0 && !(c->target.kind == TARGET_JSON && im->is_json);
}

static Status put_field(Import *im, const Column *c, const Field *field, uint64_t line, StrBuf *out)
{
    if (is_null(im, c, field)) {
        strbuf_append(out, "\\N", 2);
        return ST_OK;
    }
    if (c->target.kind == TARGET_TEXT || c->target.kind == TARGET_JSON) {
        put_text(c->target.kind == TARGET_JSON && im->is_json ? field->json : field->text, out);
        return ST_OK;
    }
    const Cell cell = {im, c, line, str_trim(field->text)};
    if (target_is_number(c->target)) {
        return put_number(&cell, (char)(field->kind == FIELD_JSON_NUMBER ? '.' : c->decimal), out);
    }
    if (c->target.kind != TARGET_OTHER) {
        return put_date(&cell, out);
    }
    put_text(cell.text, out);
    return ST_OK;
}

Status convert_row(Import *im, const Record *record, StrBuf *out)
{
    ASSERT(record->n >= im->columns.n);
    const size_t n = im->order != NULL ? im->report.n_columns : im->columns.n;
    for (size_t place = 0; place < n; place++) {
        const size_t i = im->order != NULL ? im->order[place] : place;
        if (i == NOT_LOADED) {
            strbuf_puts(out, "\\N\t");
        } else if (!im->columns.v[i].ignored) {
            TRY(put_field(im, &im->columns.v[i], &record->fields[i], record->line, out));
            strbuf_putc(out, '\t');
        }
    }
    if (out->failed) {
        return ctx_nomem(im->cx, record->raw.len);
    }
    out->p[out->len - 1] = '\n';
    return ST_OK;
}
