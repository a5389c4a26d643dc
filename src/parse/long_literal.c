/*
 * parse/long_literal.c: taking long literals out of a text, and decoding them (see long_literal.h).
 */
#include "parse/long_literal.h"

#include <stdlib.h>
#include <string.h>

#define MARK "\xff"

static bool has_escapes(const char *text, const ScanToken *t)
{
    return t->kind == SCAN_PREFIXED_STRING && (text[t->begin] | 0x20) == 'e';
}

/* What stands between the quotes. */
static Str contents(const char *text, const ScanToken *t)
{
    const char *p = text + t->begin;
    if (t->kind == SCAN_DOLLAR_STRING) {
        const size_t delimiter = (size_t)((const char *)memchr(p + 1, '$', t->len - 1) - p) + 1;
        return (Str){p + delimiter, t->len - 2 * delimiter};
    }
    const size_t open = has_escapes(text, t) ? 2 : 1;
    return (Str){p + open, t->len - open - 1};
}

/* Escapes that name a byte or a code point can be wrong in many ways, which the parser reports. */
static bool has_numeric_escape(Str s)
{
    for (size_t i = 0; i + 1 < s.len; i++) {
        if (s.p[i] == '\\' && strchr("01234567xuU", s.p[++i]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool is_long_literal(const char *text, const ScanToken *t)
{
    if (t->len < LONG_LITERAL_BYTES || t->continued) {
        return false;
    }
    return t->kind == SCAN_STRING || t->kind == SCAN_DOLLAR_STRING ||
           (has_escapes(text, t) && !has_numeric_escape(contents(text, t)));
}

Status short_text_make(Ctx *cx, Str original, ShortText *out_text)
{
    ShortText *s = out_text;
    *s = (ShortText){.original = original, .literals = {.budget = cx->budget}};
    strbuf_init(&s->text, cx->budget);
    Scanner scanner = scan_begin(original.p, original.len);
    size_t copied = 0;
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END; t = scan_next(&scanner)) {
        if (!is_long_literal(original.p, &t)) {
            continue;
        }
        /* The quotes stay, so that the tokens around the literal are cut as they are in the original. */
        const Str inside = contents(original.p, &t);
        const size_t begin = (size_t)(inside.p - original.p);
        strbuf_append(&s->text, original.p + copied, begin - copied);
        strbuf_printf(&s->text, MARK "%02zu", s->literals.n);
        copied = begin + inside.len;
        if (!VEC_PUSH(&s->literals, ((LongLiteral){t, s->text.len + (t.begin + t.len - copied)}))) {
            return ctx_nomem(cx, sizeof(LongLiteral));
        }
    }
    strbuf_append(&s->text, original.p + copied, original.len - copied);
    return s->text.failed ? ctx_nomem(cx, original.len - copied) : ST_OK;
}

void short_text_done(ShortText *s)
{
    strbuf_done(&s->text);
    VEC_DONE(&s->literals);
}

size_t short_text_offset(const ShortText *s, size_t offset)
{
    size_t low = 0; /* becomes the number of literals that end at or before the offset */
    size_t high = s->literals.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s->literals.v[middle].short_end <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == 0) {
        return offset;
    }
    const LongLiteral *before = &s->literals.v[low - 1];
    return before->token.begin + before->token.len + (offset - before->short_end);
}

const LongLiteral *short_text_literal(const ShortText *s, const char *string)
{
    if (string[0] != MARK[0]) {
        return NULL;
    }
    const size_t number = strtoul(string + 1, NULL, 10);
    ASSERT(number < s->literals.n);
    return &s->literals.v[number];
}

static char unescaped(char c)
{
    switch (c) {
    case 'b': return '\b';
    case 'f': return '\f';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    default: return c;
    }
}

/* Returns the length of the value. The scanner has seen to it that no quote or backslash stands alone at the end. */
static size_t decode(Str from, bool escapes, char *to)
{
    size_t len = 0;
    for (size_t i = 0; i < from.len; i++) {
        char c = from.p[i];
        if (c == '\'') {
            i++;
        } else if (c == '\\' && escapes) {
            c = unescaped(from.p[++i]);
        }
        to[len++] = c;
    }
    return len;
}

Status short_text_value(Ctx *cx, const ShortText *s, const LongLiteral *literal, Str *out_value)
{
    const Str from = contents(s->original.p, &literal->token);
    char *value = arena_alloc(cx->arena, from.len + 1);
    if (value == NULL) {
        return ctx_nomem(cx, from.len + 1);
    }
    size_t len = from.len;
    if (literal->token.kind == SCAN_DOLLAR_STRING) {
        memcpy(value, from.p, len);
    } else {
        len = decode(from, has_escapes(s->original.p, &literal->token), value);
    }
    value[len] = '\0';
    *out_value = (Str){value, len};
    return ST_OK;
}

void short_text_clean_message(char *message)
{
    for (char *mark = strchr(message, MARK[0]); mark != NULL; mark = strchr(mark, MARK[0])) {
        memset(mark, '.', 1 + strspn(mark + 1, "0123456789"));
    }
}
