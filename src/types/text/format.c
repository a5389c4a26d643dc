/*
 * types/text/format.c: format(text, ...): %s, %I, %L and %%, with positions, left alignment and widths (text_format).
 */
#include "parse/keywords.h"
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/kernels.h"

typedef struct Format {
    FnCtx *fx;
    const Vector *const *args;
    unsigned n_args;
    ArrayView array; /* VARIADIC: its elements are the arguments from 1 on */
    uint32_t row;
    unsigned next; /* argument that comes next */
    const char *p, *end;
    StrBuf *out;
    StrBuf *value;
} Format;

typedef struct Argument {
    ValueType type;
    const void *value;             /* NULL: it is NULL */
    _Alignas(16) char element[16]; /* where that of an array is put */
} Argument;

typedef struct Spec {
    unsigned argument; /* 0 = the next */
    int32_t width;
    bool left;
} Spec;

static Status bad(Format *f, const char *text)
{
    return err_set(f->fx->cx->err, ST_INVALID_PARAMETER_VALUE, "%s", text);
}

static Status ended(Format *f)
{
    Status st = bad(f, "unterminated format() type specifier");
    err_hint(f->fx->cx->err, "For a single \"%%\" use \"%%%%\".");
    return st;
}

/* Digits, if there are any. */
static Status digits(Format *f, int32_t *out, bool *out_any)
{
    int64_t v = 0;
    const char *start = f->p;
    for (; f->p < f->end && *f->p >= '0' && *f->p <= '9'; f->p++) {
        v = v * 10 + (*f->p - '0');
        if (v > INT32_MAX) {
            return err_set(f->fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "number is out of range");
        }
    }
    *out = (int32_t)v;
    *out_any = f->p > start;
    return ST_OK;
}

static Status take_argument(Format *f, unsigned wanted, Argument *out)
{
    unsigned at = wanted != 0 ? wanted : f->next;
    f->next = at + 1;
    if (at >= f->n_args) {
        return bad(f, "too few arguments for format()");
    }
    out->value = NULL;
    if (!f->fx->call->variadic) {
        out->type = *fn_arg_type(f->fx->call, at);
        out->value = vec_is_null(f->args[at], f->row) ? NULL : vec_at(f->args[at], f->row);
    } else if (!array_is_null(&f->array, at - 1)) {
        out->type = value_type_of(f->array.elem);
        array_element(&f->array, at - 1, out->element);
        out->value = out->element;
    }
    return ST_OK;
}

/* A NULL array is as an empty one. */
static void spread_array(Format *f)
{
    if (!vec_is_null(f->args[1], f->row)) {
        array_view(vec_at(f->args[1], f->row), &f->array);
    }
    f->n_args = 1 + f->array.n;
}

/* A value of any type, by its text. */
static Status as_width(FnCtx *fx, const Argument *arg, int32_t *out)
{
    const ValueType int4 = value_type_of(OID_INT4);
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = type_out(fx, &arg->type, arg->value, &text);
    if (st == ST_OK) {
        st = text.failed ? ctx_nomem(fx->cx, text.len) : type_in(fx, &int4, strbuf_str(&text), fx->arena, out);
    }
    strbuf_done(&text);
    return st;
}

/* The width as an argument: "*" or "*n$". */
static Status star_width(Format *f, Spec *s)
{
    int32_t n;
    bool any;
    Argument arg = {0};
    f->p++;
    Status st = digits(f, &n, &any);
    if (st == ST_OK && any && (f->p == f->end || *f->p++ != '$')) {
        return bad(f, "width argument position must be ended by \"$\"");
    }
    if (st == ST_OK && any && n == 0) {
        return bad(f, "format specifies argument 0, but arguments are numbered from 1");
    }
    st = st != ST_OK ? st : take_argument(f, any ? (unsigned)n : 0, &arg);
    if (st != ST_OK || arg.value == NULL) {
        return st;
    }
    return as_width(f->fx, &arg, &s->width);
}

static Status read_spec(Format *f, Spec *s)
{
    int32_t n;
    bool any;
    *s = (Spec){0};
    Status st = digits(f, &n, &any);
    if (st != ST_OK) {
        return st;
    }
    if (any && f->p < f->end && *f->p == '$') {
        if (n == 0) {
            return bad(f, "format specifies argument 0, but arguments are numbered from 1");
        }
        s->argument = (unsigned)n;
        f->p++;
    } else if (any) {
        s->width = n;
        return ST_OK;
    }
    for (; f->p < f->end && *f->p == '-'; f->p++) {
        s->left = true;
    }
    if (f->p < f->end && *f->p == '*') {
        st = star_width(f, s);
    } else {
        st = digits(f, &s->width, &any);
    }
    if (s->width < 0) {
        s->left = true;
        s->width = s->width == INT32_MIN ? INT32_MAX : -s->width;
    }
    return st;
}

static void put_quoted(StrBuf *out, Str s, char quote)
{
    bool escape = quote == '\'' && memchr(s.p, '\\', s.len) != NULL;
    strbuf_puts(out, escape ? "E" : "");
    strbuf_putc(out, quote);
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == quote || (escape && s.p[i] == '\\')) {
            strbuf_putc(out, s.p[i]);
        }
        strbuf_putc(out, s.p[i]);
    }
    strbuf_putc(out, quote);
}

static void pad(Format *f, const Spec *s, Str text)
{
    size_t chars = utf8_length(text.p, text.len);
    size_t fill = (size_t)s->width > chars ? (size_t)s->width - chars : 0;
    for (size_t i = 0; i < fill && !s->left && !f->out->failed; i++) {
        strbuf_putc(f->out, ' ');
    }
    strbuf_append(f->out, text.p, text.len);
    for (size_t i = 0; i < fill && s->left && !f->out->failed; i++) {
        strbuf_putc(f->out, ' ');
    }
}

static Status convert(Format *f, const Spec *s, char kind)
{
    Argument arg = {0};
    StrBuf quoted;
    Status st = take_argument(f, s->argument, &arg);
    if (st != ST_OK) {
        return st;
    }
    if (arg.value == NULL) {
        if (kind == 'I') {
            return err_set(f->fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED,
                           "null values cannot be formatted as an SQL identifier");
        }
        pad(f, s, kind == 'L' ? STR_LIT("NULL") : (Str){"", 0});
        return ST_OK;
    }
    strbuf_reset(f->value);
    st = type_out(f->fx, &arg.type, arg.value, f->value);
    Str text = strbuf_str(f->value);
    if (st != ST_OK || kind == 's' || (kind == 'I' && !ident_needs_quotes(text))) {
        pad(f, s, text);
        return st;
    }
    strbuf_init(&quoted, f->fx->cx->budget);
    put_quoted(&quoted, text, kind == 'I' ? '"' : '\'');
    pad(f, s, strbuf_str(&quoted));
    st = quoted.failed ? ctx_nomem(f->fx->cx, quoted.len) : ST_OK;
    strbuf_done(&quoted);
    return st;
}

static Status format_row(Format *f)
{
    while (f->p < f->end) {
        Spec spec;
        char c = *f->p++;
        if (c != '%') {
            strbuf_putc(f->out, c);
            continue;
        }
        if (f->p == f->end) {
            return ended(f);
        }
        if (*f->p == '%') {
            strbuf_putc(f->out, *f->p++);
            continue;
        }
        Status st = read_spec(f, &spec);
        if (st != ST_OK || f->p == f->end) {
            return st != ST_OK ? st : ended(f);
        }
        c = *f->p++;
        if (c != 's' && c != 'I' && c != 'L') {
            st = err_set(f->fx->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized format() type specifier \"%c\"", c);
            err_hint(f->fx->cx->err, "For a single \"%%\" use \"%%%%\".");
            return st;
        }
        st = convert(f, &spec, c);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

KERNEL_FN(k_format)
{
    StrBuf text, value;
    Status st = ST_OK;
    strbuf_init(&text, fx->cx->budget);
    strbuf_init(&value, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row)) {
            vec_set_null(out, row);
            continue;
        }
        Str pattern = strview_str(vec_at(args[0], row));
        Format f = {.fx = fx,
                    .args = args,
                    .n_args = fx->call->nargs,
                    .row = row,
                    .next = 1,
                    .p = pattern.p,
                    .end = pattern.p + pattern.len,
                    .out = &text,
                    .value = &value};
        if (fx->call->variadic) {
            spread_array(&f);
        }
        strbuf_reset(&text);
        st = format_row(&f);
        if (st == ST_OK && !heap_take_text(&out->heap, &text, vec_at(out, row))) {
            st = ctx_nomem(fx->cx, text.len);
        }
        fx->error_row = row;
    }
    strbuf_done(&text);
    strbuf_done(&value);
    return st;
}

KERNEL_LIST(format_kernel_list,
            {.src = "text_format", .kernel = k_format, .flags = FN_READS_SETTINGS | FN_SPREADS_ARRAY},
            {.src = "text_format_nv", .kernel = k_format, .flags = FN_READS_SETTINGS}, )
