/*
 * types/range/text.c: the text forms of ranges and multiranges.
 */
#include "base/try.h"
#include "base/work.h"
#include "types/range/range_int.h"

/* ---- input ---- */

typedef struct Scanner {
    FnCtx *fx;
    const char *what; /* "range" or "multirange" */
    Str text;
    size_t at;
} Scanner;

static Status malformed(const Scanner *s, const char *detail)
{
    Error *err = s->fx->cx->err;
    const Status st = err_set(err, ST_INVALID_TEXT_REPRESENTATION, "malformed %s literal: \"%.*s\"", s->what,
                              (int)s->text.len, s->text.p);
    err_detail(err, "%s", detail);
    return st;
}

static bool at_end(const Scanner *s)
{
    return s->at == s->text.len;
}

static bool sees(const Scanner *s, char c)
{
    return !at_end(s) && s->text.p[s->at] == c;
}

static bool accept(Scanner *s, char c)
{
    const bool found = sees(s, c);
    s->at += found ? 1 : 0;
    return found;
}

static bool accept_empty(Scanner *s)
{
    const Str word = STR_LIT("empty");
    const bool found = s->text.len - s->at >= word.len && str_eq_ascii_nocase((Str){s->text.p + s->at, word.len}, word);
    s->at += found ? word.len : 0;
    return found;
}

static Status expect_more(const Scanner *s)
{
    return at_end(s) ? malformed(s, "Unexpected end of input.") : ctx_work(s->fx->cx, 1);
}

static Status skip_spaces(Scanner *s)
{
    for (; !at_end(s) && ascii_space(s->text.p[s->at]); s->at++) {
        TRY(ctx_work(s->fx->cx, 1));
    }
    return ST_OK;
}

static Status expect_end(Scanner *s, const char *detail)
{
    TRY(skip_spaces(s));
    return at_end(s) ? ST_OK : malformed(s, detail);
}

static bool ends_bound(const Scanner *s)
{
    return sees(s, ',') || sees(s, ')') || sees(s, ']');
}

/* Appends the text of a bound without its quotes and backslashes. */
static Status scan_bound(Scanner *s, StrBuf *text)
{
    bool quoted = false;
    while (quoted || !ends_bound(s)) {
        TRY(expect_more(s));
        if (accept(s, '\\')) {
            TRY(expect_more(s));
        } else if (accept(s, '"') && !(quoted && sees(s, '"'))) {
            quoted = !quoted;
            continue;
        }
        strbuf_putc(text, s->text.p[s->at++]);
    }
    return text->failed ? ctx_nomem(s->fx->cx, text->len) : ST_OK;
}

/* A range whose syntax is checked and whose bounds are still text: the lower one, then the upper one. */
typedef struct Literal {
    Range range;
    StrBuf bounds;
    size_t lower_len;
} Literal;

static Status scan_range(Scanner *s, Literal *literal)
{
    Range *range = &literal->range;
    TRY(skip_spaces(s));
    range->empty = accept_empty(s);
    if (range->empty) {
        return expect_end(s, "Junk after \"empty\" key word.");
    }
    range->lower.inclusive = accept(s, '[');
    if (!range->lower.inclusive && !accept(s, '(')) {
        return malformed(s, "Missing left parenthesis or bracket.");
    }
    range->lower.infinite = ends_bound(s);
    TRY(scan_bound(s, &literal->bounds));
    literal->lower_len = literal->bounds.len;
    if (!accept(s, ',')) {
        return malformed(s, "Missing comma after lower bound.");
    }
    range->upper.infinite = ends_bound(s);
    TRY(scan_bound(s, &literal->bounds));
    range->upper.inclusive = accept(s, ']');
    if (!range->upper.inclusive && !accept(s, ')')) {
        return malformed(s, "Too many commas.");
    }
    return expect_end(s, "Junk after right parenthesis or bracket.");
}

static Status convert_literal(FnCtx *fx, const RangeKind *kind, Literal *literal, Arena *scratch)
{
    Range *range = &literal->range;
    const Str both = strbuf_str(&literal->bounds);
    if (range->empty) {
        return ST_OK;
    }
    TRY(range_bound_read(fx, kind, type_in, (Str){both.p, literal->lower_len}, scratch, &range->lower));
    TRY(range_bound_read(fx, kind, type_in, (Str){both.p + literal->lower_len, both.len - literal->lower_len}, scratch,
                         &range->upper));
    return range_make(fx->cx->err, kind, range->lower, range->upper, range);
}

Status range_parse(FnCtx *fx, const RangeKind *kind, Str text, Arena *scratch, Range *out)
{
    Scanner s = {.fx = fx, .what = "range", .text = text};
    Literal literal = {.range.upper.is_upper = true};
    strbuf_init(&literal.bounds, fx->cx->budget);
    Status st = scan_range(&s, &literal);
    st = st == ST_OK ? convert_literal(fx, kind, &literal, scratch) : st;
    strbuf_done(&literal.bounds);
    if (st == ST_OK) {
        *out = literal.range;
    }
    return st;
}

static Status skip_to_token(Scanner *s)
{
    TRY(skip_spaces(s));
    return expect_more(s);
}

/* Moves behind the bracket that closes a range. As in PostgreSQL, a backslash reaches over white space here. */
static Status skip_range(Scanner *s)
{
    bool quoted = false;
    while (quoted || !(accept(s, ')') || accept(s, ']'))) {
        TRY(expect_more(s));
        quoted = quoted != sees(s, '"');
        if (accept(s, '\\')) {
            TRY(skip_to_token(s));
        }
        s->at++;
    }
    return ST_OK;
}

static Status parse_member(Scanner *s, Arena *scratch, RangeList *list)
{
    Range range;
    TRY(skip_to_token(s));
    const size_t start = s->at;
    if (accept_empty(s)) {
        return ST_OK;
    }
    if (!sees(s, '[') && !sees(s, '(')) {
        return malformed(s, "Expected range start.");
    }
    TRY(skip_range(s));
    TRY(range_parse(s->fx, list->kind, (Str){s->text.p + start, s->at - start}, scratch, &range));
    return range_list_add(list, &range);
}

Status multirange_parse(FnCtx *fx, Str text, Arena *scratch, RangeList *list)
{
    Scanner s = {.fx = fx, .what = "multirange", .text = text};
    TRY(skip_spaces(&s));
    if (!accept(&s, '{')) {
        return malformed(&s, "Missing left brace.");
    }
    TRY(skip_to_token(&s));
    for (bool more = !sees(&s, '}'); more; more = accept(&s, ',')) {
        TRY(parse_member(&s, scratch, list));
        TRY(skip_to_token(&s));
    }
    if (!accept(&s, '}')) {
        return malformed(&s, "Expected comma or end of multirange.");
    }
    return expect_end(&s, "Junk after closing right brace.");
}

/* ---- output ---- */

static bool is_doubled(char c)
{
    return c == '"' || c == '\\';
}

/* Quotes the text from `start` to the end of the buffer, if it needs quotes. */
static void quote_in_place(StrBuf *sb, size_t start)
{
    size_t from = sb->len, added = 2;
    bool needed = from == start; /* a bound without any text is infinite */
    for (size_t i = start; i < from; i++) {
        needed = needed || ascii_space(sb->p[i]) || strchr("\"\\()[],", sb->p[i]) != NULL;
        added += is_doubled(sb->p[i]) ? 1 : 0;
    }
    if (!needed) {
        return;
    }
    for (size_t i = 0; i < added; i++) {
        strbuf_putc(sb, '"');
    }
    if (sb->failed) {
        return;
    }
    for (size_t to = sb->len - 1; from > start;) {
        const char c = sb->p[--from];
        sb->p[--to] = c;
        if (is_doubled(c)) {
            sb->p[--to] = c;
        }
    }
    sb->p[start] = '"';
}

static Status print_bound(FnCtx *fx, const RangeKind *kind, const RangeBound *bound, StrBuf *sb)
{
    const size_t start = sb->len;
    if (!bound->infinite) {
        TRY(range_bound_write(fx, kind, type_out, bound, sb));
        quote_in_place(sb, start);
    }
    return ST_OK;
}

static Status print_range(FnCtx *fx, const RangeKind *kind, Range range, StrBuf *sb)
{
    if (range.empty) {
        strbuf_puts(sb, "empty");
        return ST_OK;
    }
    strbuf_putc(sb, range.lower.inclusive ? '[' : '(');
    TRY(print_bound(fx, kind, &range.lower, sb));
    strbuf_putc(sb, ',');
    TRY(print_bound(fx, kind, &range.upper, sb));
    strbuf_putc(sb, range.upper.inclusive ? ']' : ')');
    return ST_OK;
}

Status range_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const RangeKind *kind = range_kind(t->oid);
    return print_range(fx, kind, range_load(kind, strview_str(value)), sb);
}

Status multirange_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const RangeSet set = range_set(t->oid, strview_str(value));
    strbuf_putc(sb, '{');
    for (uint32_t i = 0; i < set.count; i++) {
        strbuf_puts(sb, i > 0 ? "," : "");
        TRY(print_range(fx, set.kind, range_set_at(&set, i), sb));
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS));
    }
    strbuf_putc(sb, '}');
    return ST_OK;
}
