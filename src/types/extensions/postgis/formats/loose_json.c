/*
 * types/extensions/postgis/formats/loose_json.c: see loose_json.h.
 */
#include "types/extensions/postgis/formats/loose_json.h"

#include "os/thread.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/text/text_format.h"

enum { MEMBERS_MAX = 4, ESCAPE_DIGITS = 4 };

static Status malformed(Ctx *cx)
{
    return err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid GeoJSON: it is not well-formed JSON");
}

/* ---- tokens ---- */

static Str cut_off(Str *io, size_t n)
{
    const Str head = {io->p, n};
    *io = (Str){io->p + n, io->len - n};
    return head;
}

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

/* Consumes blanks and comments, and returns the next character, or 0 at the end. */
static char peek(Str *io)
{
    while (io->len > 0) {
        const bool is_comment = io->p[0] == '/' && io->len > 1 && is_one_of(io->p[1], "/*");
        if (is_comment) {
            const char *mark = io->p[1] == '*' ? "*/" : "\n", *end = memmem(io->p + 2, io->len - 2, mark, strlen(mark));
            cut_off(io, end != NULL ? (size_t)(end - io->p) + strlen(mark) : io->len);
        } else if (io->p[0] == ' ' || (io->p[0] >= '\t' && io->p[0] <= '\r')) {
            cut_off(io, 1);
        } else {
            return io->p[0];
        }
    }
    return '\0';
}

bool loose_open(Str *io, char bracket)
{
    if (peek(io) != bracket) {
        return false;
    }
    cut_off(io, 1);
    return true;
}

bool loose_next(Str *io)
{
    (void)loose_open(io, ',');
    return !loose_open(io, ']') && !loose_open(io, '}') && io->len > 0;
}

bool loose_equals(Str text, const char *word)
{
    return text.len == strlen(word) && take_text(&text, word);
}

static bool is_string(Str value)
{
    return value.len > 0 && (value.p[0] == '"' || value.p[0] == '\'');
}

/* Returns the code that the digits of a \u escape at the start of `text` have, or -1. */
static int escaped_code(Str text)
{
    static const char digits[] = "0123456789abcdefABCDEF";
    int code = 0;
    for (size_t i = 0; i < ESCAPE_DIGITS; i++) {
        if (i == text.len || !is_one_of(text.p[i], digits)) {
            return -1;
        }
        const int place = (int)(strchr(digits, text.p[i]) - digits);
        code = 16 * code + (place < 16 ? place : place - 6);
    }
    return code;
}

static bool take_string(Str *io)
{
    const char quote = *cut_off(io, 1).p;
    while (io->len > 1 && io->p[0] != quote) {
        if (*cut_off(io, 1).p == '\\') {
            const char escape = *cut_off(io, 1).p;
            if (escape == 'u' ? escaped_code(*io) < 0 : !is_one_of(escape, "\"\\/bfnrt")) {
                return false;
            }
        }
    }
    return io->len > 0 && *cut_off(io, 1).p == quote;
}

/* Returns false if the word is neither a number nor a literal. An exponent may lack its digits. */
static bool number_of_word(Str word, double *out)
{
    *out = loose_equals(word, "true");
    if (*out != 0 || loose_equals(word, "false") || loose_equals(word, "null")) {
        return true;
    }
    if (word.len == 0 || word.p[0] == '+' || word.p[0] == '.') {
        return false;
    }
    while (word.len > 1 && is_one_of(word.p[word.len - 1], "eE+-")) {
        word.len--;
    }
    const Status st = float8_parse(NULL, word, out);
    if (st == ST_NUMERIC_VALUE_OUT_OF_RANGE) {
        *out = memchr(word.p + 1, '-', word.len - 1) != NULL ? 0 : word.p[0] == '-' ? -HUGE_VAL : HUGE_VAL;
    }
    return st == ST_OK || st == ST_NUMERIC_VALUE_OUT_OF_RANGE;
}

/* Plain decimal numbers, of which coordinates consist, are checked without computing their values. */
static bool take_word(Str *io)
{
    size_t n = 0, n_digits = 0, n_points = 0;
    for (; n < io->len; n++) {
        const char c = io->p[n];
        n_digits += ascii_digit(c);
        n_points += c == '.';
        if (!ascii_digit(c) && c != '.' && c != '-' && c != '+' && ((c | ' ') < 'a' || (c | ' ') > 'z')) {
            break;
        }
    }
    const Str word = cut_off(io, n);
    const bool is_plain =
        n_digits > 0 && n_points <= 1 && word.p[0] != '.' && n_digits + n_points + (word.p[0] == '-') == n;
    return is_plain || number_of_word(word, &(double){0});
}

/* ---- values ---- */

static Status take_items(Ctx *cx, Str *io, char end)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    for (bool may_go_on = true; !loose_open(io, end); may_go_on = loose_open(io, ',')) {
        Str item;
        (void)peek(io);
        if (!may_go_on || (end == '}' && !(is_string(*io) && take_string(io) && loose_open(io, ':')))) {
            return malformed(cx);
        }
        TRY(loose_take(cx, io, &item));
    }
    return ST_OK;
}

Status loose_take(Ctx *cx, Str *io, Str *out_value)
{
    const char first = peek(io), *start = io->p;
    if (first == '[' || first == '{') {
        cut_off(io, 1);
        TRY(take_items(cx, io, first == '[' ? ']' : '}'));
    } else if (!(is_string(*io) ? take_string(io) : take_word(io))) {
        return malformed(cx);
    }
    *out_value = (Str){start, (size_t)(io->p - start)};
    return ctx_work(cx, WORK_NODE);
}

Status loose_text(RowCall *r, Str value, Str *out)
{
    *out = is_string(value) ? (Str){value.p + 1, value.len - 2} : value;
    if (!is_string(value) || memchr(out->p, '\\', out->len) == NULL) {
        return ST_OK;
    }
    static const char escapes[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    char *text = row_alloc(r, out->len, 1);
    size_t n = 0;
    if (text == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (Str rest = *out; rest.len > 0; n++) {
        text[n] = *cut_off(&rest, 1).p;
        if (text[n] == '\\' && rest.p[0] == 'u') {
            cut_off(&rest, 1);
            const int code = escaped_code(cut_off(&rest, ESCAPE_DIGITS));
            text[n] = (char)(code > 0 && code <= INT8_MAX ? code : '?');
        } else if (text[n] == '\\') {
            text[n] = meanings[strchr(escapes, *cut_off(&rest, 1).p) - escapes];
        }
    }
    *out = (Str){text, n};
    return ctx_work(r->cx, n);
}

Status loose_number(RowCall *r, Str value, double *out)
{
    Str text;
    TRY(loose_text(r, value, &text));
    const bool is_nested = value.p[0] == '[' || value.p[0] == '{';
    if (is_string(value) ? float8_parse(NULL, text, out) != ST_OK : is_nested || !number_of_word(value, out)) {
        *out = 0;
    }
    return ST_OK;
}

Status loose_members(RowCall *r, Str value, const char *const *names, size_t n, Str *out_members)
{
    Str spellings[MEMBERS_MAX] = {{0}};
    ASSERT(n <= MEMBERS_MAX);
    memset(out_members, 0, n * sizeof *out_members);
    for (const bool is_object = loose_open(&value, '{'); is_object && loose_next(&value);) {
        Str name = {0}, member = {0};
        TRY(loose_take(r->cx, &value, &name));
        TRY(loose_text(r, name, &name));
        (void)loose_open(&value, ':');
        TRY(loose_take(r->cx, &value, &member));
        for (size_t i = 0; i < n; i++) {
            if (spellings[i].len > 0 ? str_eq(name, spellings[i]) : loose_equals(name, names[i])) {
                spellings[i] = name;
                out_members[i] = loose_equals(member, "null") ? (Str){0} : member;
            }
        }
    }
    return ST_OK;
}
