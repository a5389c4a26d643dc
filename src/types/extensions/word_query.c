/*
 * types/extensions/word_query.c: see word_query.h.
 *
 * Neither parentheses nor operators nest deeper than WORD_QUERY_DEPTH_MAX, which bounds every recursion here.
 */
#include "base/minmax.h"
#include "os/thread.h"
#include "types/extensions/word_query.h"
#include "types/text/text_format.h"

static Status check_depth(Ctx *cx, unsigned depth)
{
    return depth <= WORD_QUERY_DEPTH_MAX && os_stack_ok(OS_STACK_RESERVE)
               ? ST_OK
               : err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

/* ---- text ---- */

Status word_syntax_error(const WordScanner *s)
{
    Error *err = s->cx->err;
    if (s->rest.len == 0) {
        const Status st = err_set(err, ST_SYNTAX_ERROR, "%s syntax error", s->type);
        err_detail(err, "Unexpected end of input.");
        return st;
    }
    return err_set(err, ST_SYNTAX_ERROR, "%s syntax error at character %zu", s->type,
                   utf8_length(s->text.p, s->text.len - s->rest.len) + 1);
}

bool word_accept(WordScanner *s, char c)
{
    const bool is_next = s->rest.len > 0 && s->rest.p[0] == c;
    s->rest = (Str){s->rest.p + is_next, s->rest.len - is_next};
    return is_next;
}

typedef struct Parser {
    WordScanner s;
    WordScan *scan;
    StrBuf out;
    unsigned nesting;
} Parser;

static bool accept(Parser *p, char c)
{
    while (p->s.rest.len > 0 && ascii_space(p->s.rest.p[0])) {
        p->s.rest = (Str){p->s.rest.p + 1, p->s.rest.len - 1};
    }
    return word_accept(&p->s, c);
}

static Status parse_chain(Parser *p, char op, unsigned *out_height);

/* "!(" is one level, because output puts parentheses between two NOTs. */
static Status parse_operand(Parser *p, unsigned *out_height)
{
    TRY(check_depth(p->s.cx, ++p->nesting));
    const bool negates = accept(p, '!');
    strbuf_puts(&p->out, negates ? "! " : "");
    if (accept(p, '(')) {
        TRY(parse_chain(p, '|', out_height));
        if (!accept(p, ')')) {
            return word_syntax_error(&p->s);
        }
    } else if (negates) {
        TRY(parse_operand(p, out_height));
    } else {
        TRY(p->scan(&p->s, &p->out));
        strbuf_putc(&p->out, ' ');
        *out_height = 0;
    }
    *out_height += negates;
    p->nesting--;
    return check_depth(p->s.cx, *out_height);
}

/* Operands joined by `op`, which groups to the left: so all of its occurrences go before the first operand. */
static Status parse_chain(Parser *p, char op, unsigned *out_height)
{
    const size_t start = p->out.len;
    size_t n = 0;
    *out_height = 0;
    do {
        unsigned height = 0;
        TRY(op == '|' ? parse_chain(p, '&', &height) : parse_operand(p, &height));
        *out_height = MAX(height, *out_height) + (n++ > 0);
        TRY(check_depth(p->s.cx, *out_height));
    } while (accept(p, op));
    const size_t len = p->out.len - start, room = 2 * (n - 1);
    for (size_t i = 0; i < room; i++) {
        strbuf_putc(&p->out, ' ');
    }
    if (room == 0 || p->out.failed) {
        return ST_OK;
    }
    memmove(p->out.p + start + room, p->out.p + start, len);
    for (size_t i = 0; i < room; i++) {
        p->out.p[start + i] = i % 2 == 0 ? op : (char)' ';
    }
    return ctx_work(p->s.cx, len);
}

Status word_query_in(FnCtx *fx, const ValueType *t, WordScan *scan, Str text, Arena *heap, void *out)
{
    Parser p = {.s = {fx->cx, type_by_oid(t->oid)->name, text, text}, .scan = scan};
    unsigned height = 0;
    TRY(check_utf8(fx->cx->err, text));
    strbuf_init(&p.out, fx->cx->budget);
    Status st = parse_chain(&p, '|', &height);
    st = st == ST_OK && p.s.rest.len > 0 ? word_syntax_error(&p.s) : st;
    if (st == ST_OK && (p.out.failed || !heap_str(heap, p.out.p, p.out.len, out))) {
        st = ctx_nomem(fx->cx, p.out.len);
    }
    strbuf_done(&p.out);
    return st;
}

static bool is_operator(char c)
{
    return c == '&' || c == '|' || c == '!';
}

/* Takes one operand off the stored text. Operators in `enclosed` get parentheses, as do those `on_right` of another. */
static Status put_operand(Ctx *cx, Str *io, const char *enclosed, const char *on_right, StrBuf *out)
{
    const Str token = take_until(io, ' ');
    const char op = token.p[0];
    if (!is_operator(op)) {
        strbuf_append(out, token.p, token.len);
        return ctx_work(cx, token.len);
    }
    const bool is_enclosed = op == '!' ? is_operator(io->p[0]) : strchr(enclosed, op) != NULL;
    TRY(check_depth(cx, 0));
    strbuf_puts(out, op == '!' ? "!" : "");
    strbuf_puts(out, is_enclosed ? "( " : "");
    TRY(put_operand(cx, io, op == '!' ? "" : "|", on_right, out));
    if (op != '!') {
        strbuf_printf(out, " %c ", op);
        TRY(put_operand(cx, io, on_right, on_right, out));
    }
    strbuf_puts(out, is_enclosed ? " )" : "");
    return ST_OK;
}

Status word_query_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    Str rest = strview_str(value);
    size_t operators = 0;
    for (size_t i = 0; i < rest.len && operators <= WORD_QUERY_DEPTH_MAX; i++) {
        operators += is_operator(rest.p[i]);
    }
    /* Without its parentheses, a & (b & c) could be too deep to be read again. */
    return put_operand(fx->cx, &rest, "", operators > WORD_QUERY_DEPTH_MAX ? "|&" : "|", sb);
}

/* ---- matching ---- */

static Status evaluate(Ctx *cx, Str *io, WordTest *test, const void *arg, bool *out)
{
    const Str token = take_until(io, ' ');
    bool left = false, right = false;
    if (!is_operator(token.p[0])) {
        return test(cx, token, arg, out);
    }
    TRY(check_depth(cx, 0));
    TRY(evaluate(cx, io, test, arg, &left));
    TRY(token.p[0] != '!' ? evaluate(cx, io, test, arg, &right) : ST_OK);
    *out = token.p[0] == '!' ? !left : token.p[0] == '&' ? left && right : left || right;
    return ST_OK;
}

Status word_query_holds(Ctx *cx, Str query, WordTest *test, const void *arg, bool *out)
{
    return evaluate(cx, &query, test, arg, out);
}
