/*
 * types/text/similar.c: patterns of SIMILAR TO and SUBSTRING(... SIMILAR ...) as regular expressions (similar_escape_internal).
 *
 * The whole becomes ^(?: ... )$. Two separators, escape and double quote, mark the part that SUBSTRING returns: what is before them
 * matches as little as it can, and only the middle captures.
 */
#include "types/kernels.h"

typedef struct Escape {
    const char *p; /* NULL: none */
    size_t len;
} Escape;

static Status put_separator(Ctx *cx, unsigned *io_quotes, StrBuf *out)
{
    if (*io_quotes == 2) {
        return err_set(cx->err, ST_INVALID_USE_OF_ESCAPE_CHARACTER,
                       "SQL regular expression may not contain more than two escape-double-quote separators");
    }
    strbuf_puts(out, *io_quotes == 0 ? "){1,1}?(" : "){1,1}(?:");
    (*io_quotes)++;
    return ST_OK;
}

/* Brackets nest for classes such as [:alpha:]. One that closes before any member is a member. */
typedef struct Brackets {
    size_t depth;
    bool is_negated, has_member;
} Brackets;

static void put_in_brackets(char c, Brackets *io, StrBuf *out)
{
    strbuf_puts(out, c == '\\' ? "\\" : "");
    strbuf_putc(out, c);
    io->depth += c == '[';
    io->depth -= c == ']' && io->has_member;
    io->has_member |= c != '^' || io->is_negated;
    io->is_negated |= c == '^';
}

static void put_plain(char c, Brackets *io_brackets, StrBuf *out)
{
    if (io_brackets->depth > 0) {
        put_in_brackets(c, io_brackets, out);
        return;
    }
    switch (c) {
    case '[':
        *io_brackets = (Brackets){.depth = 1};
        strbuf_putc(out, c);
        break;
    case '%': strbuf_puts(out, ".*"); break;
    case '_': strbuf_putc(out, '.'); break;
    case '(': strbuf_puts(out, "(?:"); break;
    case '\\':
    case '.':
    case '^':
    case '$': strbuf_putc(out, '\\'); __attribute__((fallthrough));
    default: strbuf_putc(out, c); break;
    }
}

static Status translate(Ctx *cx, Str pattern, Escape e, StrBuf *out)
{
    Brackets brackets = {0};
    bool escaped = false;
    unsigned quotes = 0;
    strbuf_puts(out, "^(?:");
    for (size_t i = 0; i < pattern.len;) {
        char c = pattern.p[i];
        if (escaped) {
            escaped = false;
            brackets.has_member = true;
            if (c == '"' && brackets.depth == 0) {
                Status st = put_separator(cx, &quotes, out);
                if (st != ST_OK) {
                    return st;
                }
            } else {
                strbuf_putc(out, '\\');
                strbuf_putc(out, c);
            }
            i++;
        } else if (e.p != NULL && pattern.len - i >= e.len && memcmp(pattern.p + i, e.p, e.len) == 0) {
            escaped = true;
            i += e.len;
        } else {
            put_plain(c, &brackets, out);
            i++;
        }
    }
    strbuf_puts(out, ")$");
    return ST_OK;
}

static Status escape_of(Ctx *cx, const StrView *v, Escape *out)
{
    *out = (Escape){strview_ptr(v), v->len};
    if (v->len == 0) {
        out->p = NULL;
        return ST_OK;
    }
    if (utf8_length(out->p, out->len) == 1) {
        return ST_OK;
    }
    Status st = err_set(cx->err, ST_INVALID_ESCAPE_SEQUENCE, "invalid escape string");
    err_hint(cx->err, "Escape string must be empty or one character.");
    return st;
}

static Status convert(FnCtx *fx, const StrView *pattern, const StrView *escape, Vector *out, StrView *r)
{
    Escape e = {"\\", 1};
    StrBuf sb;
    Status st = escape != NULL ? escape_of(fx->cx, escape, &e) : ST_OK;
    strbuf_init(&sb, fx->cx->budget);
    st = st != ST_OK ? st : translate(fx->cx, strview_str(pattern), e, &sb);
    if (st == ST_OK && (sb.failed || !heap_str(&out->heap, sb.p, sb.len, r))) {
        st = ctx_nomem(fx->cx, sb.len);
    }
    strbuf_done(&sb);
    return st;
}

KERNEL1(k_one, StrView, StrView, FAIL_IF(convert(fx, &a, NULL, out, &r));)
KERNEL2(k_two, StrView, StrView, StrView, FAIL_IF(convert(fx, &a, &b, out, &r));)

/* The old function is not strict: without an escape string it is a backslash. */
KERNEL_FN(k_old)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        fx->error_row = row;
        if (vec_is_null(args[0], row)) {
            vec_set_null(out, row);
            continue;
        }
        st = convert(fx, vec_at(args[0], row), vec_is_null(args[1], row) ? NULL : vec_at(args[1], row), out,
                     vec_at(out, row));
    }
    return st;
}

KERNEL_LIST(similar_kernel_list, {.src = "similar_to_escape_1", .kernel = k_one},
            {.src = "similar_to_escape_2", .kernel = k_two}, {.src = "similar_escape", .kernel = k_old}, )
