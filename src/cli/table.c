/*
 * cli/table.c: a result as psql prints it: aligned columns, names centred above, the number of rows below; or a line for each value. Values
 * of several lines keep their lines, marked with a plus. Where no width has to be known first, rows are not kept (layout.c).
 */
#include <stdio.h>
#include <string.h>
#include <wchar.h>

#include "base/text/distinct_names.h"
#include "base/text/scrub.h"
#include "cli/shell.h"

const Format format_default = {.border = 1, .field_separator = "|", .record_separator = "\n", .csv_separator = ','};

void table_init(Table *t, Budget *budget)
{
    memset(t, 0, sizeof *t);
    t->budget = budget;
    t->title = (Str){"", 0};
    arena_init(&t->arena, budget, 64 * 1024);
    strbuf_init(&t->notes, budget);
    t->values.budget = budget;
}

void table_done(Table *t)
{
    VEC_DONE(&t->values);
    strbuf_done(&t->notes);
    arena_done(&t->arena);
}

/* Bytes that are not UTF-8 are kept as \xNN, which has a width. */
static Str keep(Table *t, Str s)
{
    StrBuf escaped;
    strbuf_init(&escaped, t->budget);
    if (s.p != NULL && !t->encoded && !utf8_valid(s.p, s.len, NULL)) {
        utf8_append_escaped(&escaped, s);
        s = strbuf_str(&escaped);
    }
    char *p = s.p != NULL ? arena_copy(&t->arena, s.p, s.len) : NULL;
    t->failed |= escaped.failed || (s.p != NULL && p == NULL);
    strbuf_done(&escaped);
    return (Str){p, p != NULL ? s.len : 0};
}

void table_begin(Table *t, const ShellColumn *columns, uint32_t n)
{
    t->values.n = t->n_rows = t->n_lines = 0;
    t->stream = NULL;
    t->title = (Str){"", 0};
    strbuf_reset(&t->notes);
    arena_reset(&t->arena);
    t->columns = ARENA_ARRAY(&t->arena, ShellColumn, n + 1);
    t->failed = t->columns == NULL;
    t->n_columns = t->failed ? 0 : n;
    for (uint32_t i = 0; i < t->n_columns; i++) {
        t->columns[i] = (ShellColumn){keep(t, columns[i].name), columns[i].type};
    }
}

static size_t lines_of(Str value)
{
    size_t n = 0;
    const char *end = value.p + value.len;
    for (const char *p = value.p; p != NULL && p < end && (p = memchr(p, '\n', (size_t)(end - p))) != NULL; p++) {
        n++;
    }
    return n;
}

void table_row(Table *t, const Str *values)
{
    t->n_rows++;
    if (t->stream != NULL) {
        layout_row(t, t->format, t->stream, values, t->n_rows - 1);
        return;
    }
    t->n_lines++;
    for (uint32_t i = 0; i < t->n_columns && !t->failed; i++) {
        Str s = keep(t, values[i]);
        t->n_lines += lines_of(s);
        t->failed |= !VEC_PUSH(&t->values, s);
    }
}

Str table_value(const Table *t, size_t row, uint32_t column)
{
    return t->values.v[row * t->n_columns + column];
}

bool table_can_stream(const Format *f)
{
    return f->layout != LAYOUT_ALIGNED;
}

static bool rename_equal_columns(Table *t)
{
    Str *names = ARENA_ARRAY(&t->arena, Str, t->n_columns + 1);
    for (uint32_t i = 0; names != NULL && i < t->n_columns; i++) {
        names[i] = t->columns[i].name;
    }
    if (names == NULL || !names_make_distinct(names, t->n_columns, &t->arena, t->budget)) {
        return false;
    }
    for (uint32_t i = 0; i < t->n_columns; i++) {
        t->columns[i].name = names[i];
    }
    return true;
}

static void begin_layout(Table *t, const Format *f, FILE *out)
{
    t->failed |= f->layout == LAYOUT_JSON && !rename_equal_columns(t);
    layout_head(t, f, out);
}

void table_stream(Table *t, const Format *f, FILE *out)
{
    t->format = f;
    t->stream = out;
    begin_layout(t, f, out);
}

/* ---- widths ---- */

/* Columns on a terminal; East Asian characters take two, combining ones none. */
uint32_t screen_width(Str s)
{
    uint32_t width = 0;
    for (size_t at = 0; at < s.len;) {
        unsigned bytes = 1;
        if ((unsigned char)s.p[at] < 0x80 || utf8_char_bytes(s.p + at, s.len - at) == 0) {
            width++;
        } else {
            int w = wcwidth((wchar_t)utf8_decode(s.p + at, s.len - at, &bytes));
            width += w > 0 ? (uint32_t)w : 0;
        }
        at += bytes;
    }
    return width;
}

/* The k-th line of a value; false: it has fewer. */
static bool line_of(Str value, uint32_t k, Str *out, bool *out_more)
{
    const char *p = value.p;
    const char *end = value.p + value.len;
    for (;; k--) {
        const char *stop = p < end ? memchr(p, '\n', (size_t)(end - p)) : NULL;
        if (k == 0) {
            *out = (Str){p, (size_t)((stop != NULL ? stop : end) - p)};
            *out_more = stop != NULL;
            return true;
        }
        if (stop == NULL) {
            return false;
        }
        p = stop + 1;
    }
}

static uint32_t widest_line(Str value)
{
    uint32_t widest = 0;
    Str line;
    bool more = value.p != NULL;
    while (more) {
        line_of(value, 0, &line, &more);
        uint32_t w = screen_width(line);
        widest = w > widest ? w : widest;
        size_t used = line.len + more;
        value = (Str){value.p + used, value.len - used};
    }
    return widest;
}

bool column_is_number(Oid type)
{
    switch (type) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_FLOAT4:
    case OID_FLOAT8:
    case OID_NUMERIC:
    case OID_OID:
    case OID_XID:
    case OID_XID8:
    case OID_CID:
    case OID_MONEY: return true;
    default: return false;
    }
}

/* ---- printing ---- */

typedef enum Rule { RULE_TOP, RULE_MIDDLE, RULE_BOTTOM } Rule;

/* What lines are made of; the ends and crossings by Rule. */
typedef struct Lines {
    const char *dash, *bar, *more; /* more: of a value, on the next line */
    const char *left[3], *cross[3], *right[3];
} Lines;
static const Lines ASCII = {"-", "|", "+", {"+", "+", "+"}, {"+", "+", "+"}, {"+", "+", "+"}};
static const Lines UNICODE = {"─", "│", "↵", {"┌", "├", "└"}, {"┬", "┼", "┴"}, {"┐", "┤", "┘"}};

typedef struct Paper {
    const Lines *lines;
    const Table *t;
    const Format *f;
    FILE *out;
    uint32_t *widths;       /* of the columns */
    uint32_t names, values; /* expanded: the widest of each */
} Paper;

static void repeat(const Paper *p, const char *what, uint32_t n)
{
    for (; n > 0; n--) {
        fputs(what, p->out);
    }
}

/* The end of a line of a table. */
static void put_end(const Paper *p)
{
    fputs(p->f->border == 2 ? p->lines->bar : "", p->out);
    putc('\n', p->out);
}

static Str shown(const Paper *p, Str value)
{
    return value.p != NULL ? value : str_from(p->f->null);
}

static void put(const Paper *p, Str s)
{
    fwrite(s.p, 1, s.len, p->out);
}

/* ---- a line for each row ---- */

static uint32_t whole_width(const Paper *p)
{
    uint32_t n = p->t->n_columns;
    uint32_t width = p->f->border == 0 ? n : p->f->border == 1 ? 3 * n - (n > 0) : 3 * n + 1;
    for (uint32_t i = 0; i < n; i++) {
        width += p->widths[i];
    }
    return width;
}

static void print_rule(const Paper *p, Rule rule)
{
    const Lines *l = p->lines;
    fputs(p->f->border == 2 ? l->left[rule] : "", p->out);
    repeat(p, l->dash, p->t->n_columns == 0 && p->f->border > 0 ? 2 : 0);
    for (uint32_t i = 0; i < p->t->n_columns; i++) {
        fputs(i == 0 ? "" : p->f->border > 0 ? l->cross[rule] : " ", p->out);
        repeat(p, l->dash, p->widths[i] + (p->f->border > 0 ? 2 : 0));
    }
    fprintf(p->out, "%s\n", p->f->border == 2 ? l->right[rule] : "");
}

static void print_head(const Paper *p)
{
    if (p->f->border == 2) {
        print_rule(p, RULE_TOP);
        fputs(p->lines->bar, p->out);
    }
    for (uint32_t i = 0; i < p->t->n_columns; i++) {
        uint32_t room = p->widths[i] - screen_width(p->t->columns[i].name);
        repeat(p, " ", room / 2 + (p->f->border > 0));
        put(p, p->t->columns[i].name);
        repeat(p, " ", room - room / 2 + 1);
        fputs(p->f->border > 0 && i + 1 < p->t->n_columns ? p->lines->bar : "", p->out);
    }
    if (p->t->n_columns > 0) {
        put_end(p);
    }
    print_rule(p, RULE_MIDDLE);
}

/* One line of one cell; true when the value has more lines. */
static bool print_cell(const Paper *p, uint32_t column, Str value, uint32_t k)
{
    Str line = {"", 0};
    bool more = false;
    bool last = column + 1 == p->t->n_columns && p->f->border < 2;
    if (!line_of(shown(p, value), k, &line, &more)) { /* other cells of the row have more lines */
        repeat(p, " ", last ? p->f->border > 0 : p->widths[column] + 1 + (p->f->border > 0));
        return false;
    }
    uint32_t room = p->widths[column] - screen_width(line);
    repeat(p, " ", p->f->border > 0);
    if (column_is_number(p->t->columns[column].type)) {
        repeat(p, " ", room);
        room = 0;
    }
    put(p, line);
    if (!last || more) {
        repeat(p, " ", room);
        fputs(more ? p->lines->more : " ", p->out);
    }
    return more;
}

static void print_row(const Paper *p, const Str *values)
{
    bool more = true;
    for (uint32_t k = 0; more; k++) {
        more = false;
        for (uint32_t i = 0; i < p->t->n_columns; i++) {
            fputs(p->f->border == 2 || (p->f->border == 1 && i > 0) ? p->lines->bar : "", p->out);
            more |= print_cell(p, i, values[i], k);
        }
        put_end(p);
    }
}

static void print_notes(const Paper *p)
{
    if (p->t->notes.len > 0) {
        put(p, strbuf_str(&p->t->notes));
    } else if (!p->f->no_footer) {
        fprintf(p->out, "(%zu row%s)\n", p->t->n_rows, p->t->n_rows == 1 ? "" : "s");
    }
}

static void print_table(const Paper *p)
{
    const Table *t = p->t;
    if (!p->f->tuples_only) {
        uint32_t title = widest_line(t->title), whole = whole_width(p);
        if (title > 0) {
            repeat(p, " ", title < whole ? (whole - title) / 2 : 0);
            put(p, t->title);
            putc('\n', p->out);
        }
        print_head(p);
    }
    for (size_t r = 0; r < t->n_rows && t->n_columns > 0; r++) {
        print_row(p, &t->values.v[r * t->n_columns]);
    }
    if (p->f->border == 2) {
        print_rule(p, RULE_BOTTOM);
    }
    if (!p->f->tuples_only) {
        print_notes(p);
    }
    putc('\n', p->out);
}

/* ---- a line for each value ---- */

/* "-[ RECORD 1 ]-+------"; number 0: without it. */
static void print_record_line(const Paper *p, size_t number, Rule rule)
{
    char head[64] = "";
    const Lines *l = p->lines;
    const char *line = p->f->border > 0 ? l->dash : " ";
    fputs(p->f->border == 2 ? l->left[rule] : "", p->out);
    fputs(p->f->border > 0 ? l->dash : "", p->out);
    int n = number == 0 ? 0 : snprintf(head, sizeof head, p->f->border > 0 ? "[ RECORD %zu ]" : "* Record %zu", number);
    fputs(head, p->out);
    uint32_t used = (uint32_t)n + (p->f->border != 2);
    uint32_t cross = p->names + (p->f->border > 0); /* where the line between names and values is */
    uint32_t end = p->names + p->values + (p->f->border > 0 ? 3 : 1);
    for (uint32_t at = used; at < end; at++) {
        fputs(p->f->border > 0 && at == cross ? l->cross[rule] : line, p->out);
    }
    if (p->f->border == 2) {
        fprintf(p->out, "%s%s", l->dash, l->right[rule]);
    }
    putc('\n', p->out);
}

static void print_value(const Paper *p, Str name, Str value)
{
    bool more = true;
    Str line;
    for (uint32_t k = 0; more; k++) {
        line_of(value, k, &line, &more);
        Str left = k == 0 ? name : (Str){"", 0};
        if (p->f->border == 2) {
            fprintf(p->out, "%s ", p->lines->bar);
        }
        put(p, left);
        repeat(p, " ", p->names - screen_width(left));
        fprintf(p->out, p->f->border > 0 ? " %s " : " ", p->lines->bar);
        put(p, line);
        if (more || p->f->border == 2) {
            repeat(p, " ", p->values - screen_width(line));
        }
        fputs(more ? p->lines->more : p->f->border == 2 ? " " : "", p->out);
        put_end(p);
    }
}

static void print_records(Paper *p)
{
    const Table *t = p->t;
    for (uint32_t i = 0; i < t->n_columns; i++) {
        uint32_t name = screen_width(t->columns[i].name);
        p->names = name > p->names ? name : p->names;
    }
    for (size_t k = 0; k < t->values.n; k++) {
        uint32_t w = widest_line(shown(p, t->values.v[k]));
        p->values = w > p->values ? w : p->values;
    }
    if (t->title.len > 0 && t->n_rows > 0 && !p->f->tuples_only) {
        put(p, t->title);
        putc('\n', p->out);
    }
    for (size_t r = 0; r < t->n_rows; r++) {
        if (!p->f->tuples_only || r > 0 || p->f->border == 2) {
            print_record_line(p, p->f->tuples_only ? 0 : r + 1, r == 0 ? RULE_TOP : RULE_MIDDLE);
        }
        for (uint32_t i = 0; i < t->n_columns; i++) {
            print_value(p, t->columns[i].name, shown(p, table_value(t, r, i)));
        }
    }
    if (p->f->border == 2 && t->n_rows > 0) {
        print_record_line(p, 0, RULE_BOTTOM);
    }
    if (!p->f->tuples_only && (t->n_rows == 0 || t->notes.len > 0)) {
        fputs(t->n_rows > 0 ? "\n" : "", p->out);
        print_notes(p);
    }
    putc('\n', p->out);
}

/* ---- characters that move the cursor ---- */

static bool is_control(char c)
{
    return ((unsigned char)c < ' ' && c != '\n') || c == 0x7f;
}

/* A tab goes to the next of its stops, other control characters are shown by their codes; as psql has them. */
static Str without_controls(Table *t, Str value)
{
    enum { TAB_COLUMNS = 8 };
    StrBuf out;
    size_t line = 0, i = 0; /* where it begins in `out` */
    while (i < value.len && !is_control(value.p[i])) {
        i++;
    }
    if (i == value.len) {
        return value;
    }
    strbuf_init(&out, t->budget);
    for (i = 0; i < value.len; i++) {
        char c = value.p[i];
        if (c == '\t') {
            uint32_t width = screen_width((Str){out.p + line, out.len - line});
            strbuf_printf(&out, "%*s", (int)(TAB_COLUMNS - width % TAB_COLUMNS), "");
        } else if (c == '\r') {
            strbuf_puts(&out, "\\r");
        } else if (is_control(c)) {
            strbuf_printf(&out, "\\x%02X", (unsigned char)c);
        } else {
            strbuf_putc(&out, c);
            line = c == '\n' ? out.len : line;
        }
    }
    Str shown = keep(t, strbuf_str(&out));
    t->failed |= out.failed;
    strbuf_done(&out);
    return shown;
}

/* ---- the whole ---- */

static bool find_widths(Paper *p, Table *t)
{
    p->widths = ARENA_ARRAY(&t->arena, uint32_t, t->n_columns + 1);
    for (uint32_t i = 0; p->widths != NULL && i < t->n_columns; i++) {
        p->widths[i] = screen_width(t->columns[i].name);
    }
    for (size_t k = 0; p->widths != NULL && k < t->values.n; k++) {
        uint32_t w = widest_line(shown(p, t->values.v[k]));
        uint32_t *width = &p->widths[k % t->n_columns];
        *width = w > *width ? w : *width;
    }
    return p->widths != NULL;
}

static void print_kept(Table *t, const Format *f, FILE *out)
{
    Paper p = {.lines = f->unicode ? &UNICODE : &ASCII, .t = t, .f = f, .out = out};
    for (size_t i = 0; i < t->values.n && f->layout == LAYOUT_ALIGNED; i++) {
        t->values.v[i] = without_controls(t, t->values.v[i]);
    }
    if (f->layout != LAYOUT_ALIGNED) {
        begin_layout(t, f, out);
        for (size_t r = 0; r < t->n_rows; r++) {
            layout_row(t, f, out, t->n_columns > 0 ? &t->values.v[r * t->n_columns] : NULL, r);
        }
        layout_foot(t, f, out);
    } else if (t->failed || !find_widths(&p, t)) {
        t->failed = true;
    } else if (f->expanded == SWITCH_ON ||
               (f->expanded == SWITCH_AUTO && f->screen_columns > 0 && whole_width(&p) > f->screen_columns)) {
        print_records(&p);
    } else {
        print_table(&p);
    }
}

void table_print(Table *t, const Format *f, FILE *out)
{
    if (t->stream != NULL) {
        layout_foot(t, f, out);
    } else if (!t->failed) {
        print_kept(t, f, out);
    }
    if (t->failed) {
        fflush(out);
        fprintf(stderr, "out of memory for query result\n");
    }
    VEC_DONE(&t->values);
    strbuf_reset(&t->notes);
    arena_reset(&t->arena);
    t->columns = NULL;
    t->n_columns = 0;
    t->stream = NULL;
    t->title = (Str){"", 0};
}
