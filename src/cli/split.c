/*
 * cli/split.c: finds the end of a statement: a semicolon outside of quotes, comments, parentheses and BEGIN ATOMIC ... END;
 * and the shell's own commands, which a backslash outside of quotes and comments begins, also amid a statement. Goes over
 * each byte once, however many lines a statement has or statements a line.
 */
#include <ctype.h>
#include <string.h>

#include "cli/shell.h"

typedef enum SplitState { PLAIN, QUOTED, ESCAPED, IDENTIFIER, DOLLAR, LINE_COMMENT, BLOCK_COMMENT } SplitState;

void splitter_init(Splitter *s, Budget *budget)
{
    memset(s, 0, sizeof *s);
    strbuf_init(&s->text, budget);
    strbuf_init(&s->command, budget);
}

void splitter_done(Splitter *s)
{
    strbuf_done(&s->text);
    strbuf_done(&s->command);
}

static size_t step_at(const Splitter *s, const char *p)
{
    Str rest = {p, (size_t)(s->text.p + s->text.len - p)};
    return (*p & 0x80) != 0 && s->variables != NULL ? step_bytes(s->variables->encoding, rest) : 1;
}

/* "$tag$" at `at`? */
static size_t dollar_tag(const Splitter *s, size_t at)
{
    const char *p = s->text.p;
    size_t end = at + 1;
    if (at > s->begin && (is_word_byte(p[at - 1]) || p[at - 1] == '$')) {
        return 0;
    }
    while (end < s->text.len && is_word_byte(p[end]) && !(end == at + 1 && isdigit((unsigned char)p[end]))) {
        end++;
    }
    return end < s->text.len && p[end] == '$' ? end + 1 - at : 0;
}

/* A byte outside of quotes and comments; returns how many were taken, 0 = the statement's semicolon or a backslash. */
static size_t take_plain(Splitter *s)
{
    const char *p = s->text.p + s->at;
    char next = s->at + 1 < s->text.len ? p[1] : '\0';
    size_t tag;
    if (p[0] == '-' && next == '-') {
        s->state = LINE_COMMENT;
        return 2;
    }
    if (p[0] == '/' && next == '*') {
        s->state = BLOCK_COMMENT;
        s->depth = 1;
        return 2;
    }
    if (p[0] == '\\') {
        return 0;
    }
    s->something |= !isspace((unsigned char)p[0]);
    if (p[0] == '\'') {
        size_t before = s->at - s->begin;
        bool escaped = before > 0 && (p[-1] == 'e' || p[-1] == 'E') && !(before > 1 && is_word_byte(p[-2]));
        s->state = escaped ? ESCAPED : QUOTED;
    } else if (p[0] == '"') {
        s->state = IDENTIFIER;
    } else if (p[0] == '$' && (tag = dollar_tag(s, s->at)) > 0) {
        s->state = DOLLAR;
        s->tag = s->at;
        s->tag_bytes = tag;
        return tag;
    } else if (p[0] == '(') {
        s->parens++;
    } else if (p[0] == ')' && s->parens > 0) {
        s->parens--;
    } else if (p[0] == ';' && s->parens == 0 && s->blocks.open == 0) {
        return 0;
    }
    return 1;
}

static size_t take_comment(Splitter *s)
{
    const char *p = s->text.p + s->at;
    char next = s->at + 1 < s->text.len ? p[1] : '\0';
    if (p[0] == '/' && next == '*') {
        s->depth++;
        return 2;
    }
    if (p[0] == '*' && next == '/') {
        s->state = --s->depth == 0 ? PLAIN : BLOCK_COMMENT;
        return 2;
    }
    return 1;
}

static size_t take_word(Splitter *s)
{
    Str word = {s->text.p + s->at, 0};
    while (s->at + word.len < s->text.len && (is_word_byte(word.p[word.len]) || word.p[word.len] == '$')) {
        word.len += step_at(s, word.p + word.len);
    }
    if (s->parens == 0) {
        split_take_word(&s->blocks, word);
    }
    s->something = true;
    return word.len;
}

static size_t take(Splitter *s)
{
    const char *p = s->text.p + s->at;
    if (s->state == PLAIN && is_word_byte(*p)) {
        return take_word(s);
    }
    size_t step = step_at(s, p);
    if (step > 1) {
        return step;
    }
    switch ((SplitState)s->state) {
    case PLAIN: return take_plain(s);
    case BLOCK_COMMENT: return take_comment(s);
    case LINE_COMMENT: s->state = *p == '\n' ? PLAIN : LINE_COMMENT; return 1;
    case IDENTIFIER: s->state = *p == '"' ? PLAIN : IDENTIFIER; return 1;
    case QUOTED: s->state = *p == '\'' ? PLAIN : QUOTED; return 1; /* a doubled quote opens again at once */
    case ESCAPED:
        s->state = *p == '\'' ? PLAIN : ESCAPED;
        return *p == '\\' && s->at + 1 < s->text.len ? 1 + step_at(s, p + 1) : 1;
    case DOLLAR:
        if (*p == '$' && s->text.len - s->at >= s->tag_bytes && memcmp(p, s->text.p + s->tag, s->tag_bytes) == 0) {
            s->state = PLAIN;
            return s->tag_bytes;
        }
        return 1;
    }
    return 1;
}

/* A new statement begins where the last one ended. */
static void begin_here(Splitter *s)
{
    s->begin = s->at;
    s->tag = s->tag_bytes = 0;
    s->state = PLAIN;
    s->depth = s->parens = 0;
    s->blocks = (SplitBlocks){0};
    s->something = false;
}

void splitter_add(Splitter *s, Str text)
{
    if (s->begin > 0) { /* once for all statements taken since the last time */
        s->text.len -= s->begin;
        memmove(s->text.p, s->text.p + s->begin, s->text.len);
        s->at -= s->begin;
        s->tag -= s->tag_bytes > 0 ? s->begin : 0;
        s->begin = 0;
    }
    s->inserted = 0;
    strbuf_append(&s->text, text.p, text.len);
}

/* Bytes of the command at `p`: to the line's end, or to the next backslash outside of quotes but for those that take the whole line. */
static size_t command_bytes(const Splitter *s, const char *p, size_t len)
{
    const char *end = memchr(p, '\n', len);
    size_t line = end != NULL ? (size_t)(end - p) : len;
    bool whole = (line > 5 && memcmp(p, "\\copy", 5) == 0 && isspace((unsigned char)p[5])) || (line > 1 && p[1] == '!');
    char quote = '\0';
    for (size_t i = 2; i < line && !whole;
         i += step_at(s, p + i)) { /* "\\\\" separates commands and is one itself, without effect */
        if (quote != '\0') {
            i += quote == '\'' && p[i] == '\\';
            quote = p[i] == quote ? '\0' : quote;
        } else if (p[i] == '\\') {
            return i;
        } else if (p[i] == '\'' || p[i] == '"' || p[i] == '`') {
            quote = p[i];
        }
    }
    return line;
}

/* "\;": a semicolon that does not end the text to be sent, which then has several statements. */
static void take_semicolon(Splitter *s)
{
    char *p = s->text.p + s->at;
    memmove(p, p + 1, s->text.len - s->at);
    s->blocks = s->blocks.open > 0 ? s->blocks : (SplitBlocks){0};
    s->text.len--;
    s->at++;
}

static void take_command(Splitter *s, Str *out)
{
    char *p = s->text.p + s->at;
    size_t left = s->text.len - s->at;
    size_t n = left > 1 && p[1] == '\\' ? 2 : command_bytes(s, p, left);
    strbuf_reset(&s->command);
    strbuf_append(&s->command, p, n);
    memmove(p, p + n, left - n + 1);
    s->text.len -= n;
    s->inserted = s->at;
    *out = strbuf_str(&s->command);
}

/* Puts a variable's text in its place: a plain one is SQL to be looked at, a quoted one is whole. True: something was replaced. */
static bool take_variable(Splitter *s)
{
    const char *p = s->text.p + s->at;
    size_t left = s->text.len - s->at;
    StrBuf value;
    if (s->variables == NULL || s->at < s->inserted || left < 2 || (s->at > s->begin && p[-1] == ':')) {
        return false;
    }
    strbuf_init(&value, s->text.budget);
    size_t n = variable_read(s->variables, (Str){p, left}, &value);
    if (n > 0 && strbuf_reserve(&s->text, value.len)) {
        char *to = s->text.p + s->at;
        bool quoted = to[1] == '\'' || to[1] == '"';
        memmove(to + value.len, to + n, left - n + 1);
        memcpy(to, value.p, value.len);
        s->text.len += value.len - n;
        s->inserted = s->at + value.len;
        s->at += quoted ? value.len : 0;
        s->something |= quoted;
    }
    strbuf_done(&value);
    return n > 0 && !s->text.failed;
}

SplitResult splitter_next(Splitter *s, Str *out)
{
    while (s->at < s->text.len) {
        if (s->state == PLAIN && s->text.p[s->at] == ':' && take_variable(s)) {
            continue;
        }
        size_t n = take(s);
        if (n == 0 && s->text.p[s->at] == '\\' && s->text.p[s->at + 1] == ';') {
            take_semicolon(s);
            continue;
        }
        if (n == 0 && s->text.p[s->at] == '\\') {
            take_command(s, out);
            return SPLIT_COMMAND;
        }
        if (n == 0) {
            s->at++;
            *out = (Str){s->text.p + s->begin, s->at - s->begin};
            begin_here(s);
            return SPLIT_STATEMENT;
        }
        s->at += n;
    }
    return SPLIT_MORE;
}

Str splitter_before(const Splitter *s)
{
    return (Str){s->text.p + s->begin, s->at - s->begin};
}

Str splitter_take(Splitter *s)
{
    Str text = splitter_before(s);
    begin_here(s);
    return text;
}

char splitter_prompt(const Splitter *s)
{
    switch ((SplitState)s->state) {
    case QUOTED:
    case ESCAPED: return '\'';
    case IDENTIFIER: return '"';
    case DOLLAR: return '$';
    case BLOCK_COMMENT: return '*';
    case LINE_COMMENT:
    case PLAIN: break;
    }
    return s->parens > 0 ? '(' : s->something ? '-' : '=';
}

Str splitter_rest(const Splitter *s)
{
    return (Str){s->text.p + s->begin, s->text.len - s->begin};
}

void splitter_clear(Splitter *s)
{
    strbuf_reset(&s->text);
    s->at = 0;
    begin_here(s);
}
