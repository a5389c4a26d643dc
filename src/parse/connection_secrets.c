/*
 * parse/connection_secrets.c: see connection_secrets.h.
 */
#include "parse/connection_secrets.h"

#include <string.h>

#include "parse/scan.h"

enum {
    BODY_DEPTH_MAX = 4,      /* dollar quotes that are nested more deeply count as plain text */
    DECODED_BYTES_MAX = 4096 /* of a literal whose escapes are resolved */
};

typedef struct Span {
    size_t begin, end; /* equal: there is no password */
} Span;

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool is_in_word(char c)
{
    return ascii_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || (c & 0x80) != 0;
}

static size_t skip_until(Str t, size_t at, const char *stops)
{
    while (at < t.len && !is_one_of(t.p[at], stops)) {
        at++;
    }
    return at;
}

static bool ends_with(Str t, size_t end, Str word)
{
    return end >= word.len && str_eq_ascii_nocase((Str){t.p + end - word.len, word.len}, word);
}

/* ---- URIs ---- */

static bool is_scheme_end(Str t, size_t at)
{
    return t.p[at] == ':' && at + 2 < t.len && t.p[at + 1] == '/' && t.p[at + 2] == '/';
}

/*
 * People do not escape the '@', '/' or quote in a password, so it ends at the last '@' of the URI. Only digits before
 * the end of the authority are a port. *out_looked: how far the text was read.
 */
static Span uri_password(Str t, size_t authority, size_t *out_looked)
{
    const size_t colon = skip_until(t, authority, ":/?[ \t\r\n'\"");
    *out_looked = colon;
    if (colon == t.len || t.p[colon] != ':') {
        return (Span){0};
    }
    Span found = {colon + 1, colon + 1};
    size_t at = found.begin;
    while (at < t.len && ascii_digit(t.p[at])) {
        at++;
    }
    if (at > found.begin && (at == t.len || is_one_of(t.p[at], "/?'\""))) {
        return (Span){0};
    }
    bool is_closed = false; /* by a quote */
    for (; at < t.len && !is_one_of(t.p[at], " \t\r\n") && !is_scheme_end(t, at); at++) {
        const bool is_quote = is_one_of(t.p[at], "'\"");
        if (is_quote && found.end > found.begin) {
            break;
        }
        is_closed |= is_quote;
        found.end = t.p[at] == '@' ? at : found.end;
    }
    found.end = found.end == found.begin && at == t.len && !is_closed ? t.len : found.end;
    *out_looked = at;
    return found;
}

/* ---- keyword=value ---- */

static bool ends_with_password_key(Str t, size_t end)
{
    return ends_with(t, end, STR_LIT("password")) || ends_with(t, end, STR_LIT("passwd")) ||
           ends_with(t, end, STR_LIT("pwd"));
}

/* Every statement comes here for each '=', and many columns end in "id". So two letters are looked at first. */
static inline bool is_password_key(Str t, size_t equals)
{
    while (equals > 0 && ascii_space(t.p[equals - 1])) {
        equals--;
    }
    return equals > 1 && (t.p[equals - 1] | 0x20) == 'd' &&
           ((t.p[equals - 2] | 0x20) == 'r' || (t.p[equals - 2] | 0x20) == 'w') && ends_with_password_key(t, equals);
}

/* Where a value without quotes ends. A backslash escapes a character, and quotes within a word belong to it. */
static size_t skip_bare_value(Str t, size_t at)
{
    for (;;) {
        at = skip_until(t, at, " \t\r\n;&'\"\\");
        size_t next = at;
        while (next < t.len && is_one_of(t.p[next], "'\"\\")) {
            next++;
        }
        const bool is_escaped = next > at && t.p[next - 1] == '\\';
        if (next == at || next == t.len || !(is_escaped || is_in_word(t.p[next]))) {
            return at;
        }
        at = next + 1;
    }
}

/* The quotes and backslashes that begin at `at`. */
static Str quotes_at(Str t, size_t at)
{
    size_t end = at;
    while (end < t.len && is_one_of(t.p[end], "'\"\\")) {
        end++;
    }
    return (Str){t.p + at, end - at};
}

/*
 * Finds the inside of a quoted value, and returns false if its end is in doubt. However often the value is nested in
 * SQL or JSON, its closing quote is spelled like its opening one, and an escaped quote is spelled otherwise. The last
 * byte of `token` may be the quote that ends a literal.
 */
static bool find_quoted_password(Str token, size_t at, Span *out_inside)
{
    while (at < token.len && ascii_space(token.p[at])) {
        at++;
    }
    const Str opening = quotes_at(token, at);
    if (opening.len == 0 || opening.p[opening.len - 1] == '\\') {
        return false;
    }
    const size_t begin = at + opening.len;
    if ((str_eq(opening, STR_LIT("\"\"")) || str_eq(opening, STR_LIT("\\\"\\\""))) && begin < token.len &&
        is_one_of(token.p[begin], " ;/>")) {
        *out_inside = (Span){0}; /* the value is empty */
        return true;
    }
    if (begin < token.len && token.p[begin] == '%') {
        return false; /* It may be a placeholder of format(), whose arguments follow. */
    }
    for (at = begin; (at = skip_until(token, at, "'\"\\\n")) < token.len && token.p[at] != '\n';) {
        Str closing = quotes_at(token, at);
        const size_t next = at + closing.len;
        if (next == token.len && closing.len == opening.len + 1 && token.p[next - 1] == '\'') {
            closing.len--;
        }
        if (str_eq(closing, opening) && (next == token.len || is_one_of(token.p[next], " \t\r\n;,/>)]}"))) {
            *out_inside = (Span){begin, at};
            return true;
        }
        at = next;
    }
    return false;
}

/* Where a quoted value ends depends on how often it is nested in SQL, so it takes the rest of the text. */
static Span keyword_password(Str t, size_t at)
{
    while (at < t.len && ascii_space(t.p[at])) {
        at++;
    }
    if (at + 1 < t.len && t.p[at] == '$' && ascii_digit(t.p[at + 1]) &&
        skip_until(t, at + 1, " \t\r\n,;)'\"") <= at + sizeof "99") {
        return (Span){0}; /* a parameter of SQL */
    }
    const bool is_quoted = at < t.len && is_one_of(t.p[at], "'\"{\\");
    return (Span){at, is_quoted ? t.len : skip_bare_value(t, at)};
}

/* ---- any text ---- */

bool sql_may_have_connection_secret(Str sql)
{
    const char *end = sql.p + sql.len;
    for (const char *p = sql.p; (p = memchr(p, ':', (size_t)(end - p))) != NULL; p++) {
        if (is_scheme_end(sql, (size_t)(p - sql.p))) {
            return true;
        }
    }
    for (const char *p = sql.p; (p = memchr(p, '=', (size_t)(end - p))) != NULL; p++) {
        if (is_password_key(sql, (size_t)(p - sql.p))) {
            return true;
        }
    }
    return false;
}

/* From `in` on the text is unchanged, and up to `out` it is the result. */
typedef struct Hider {
    char *text;
    size_t in, out;
    size_t uri_looked; /* no URI begins before this */
    bool keeps_quotes; /* see TEXT_IS_SQL_TO_RUN */
} Hider;

static void keep_until(Hider *h, size_t end)
{
    ASSERT(h->out <= h->in && h->in <= end);
    memmove(h->text + h->out, h->text + h->in, end - h->in);
    h->out += end - h->in;
    h->in = end;
}

static void replace_by_stars(Hider *h, Span secret)
{
    keep_until(h, secret.begin);
    for (size_t i = 0; i < 3 && i < secret.end - secret.begin; i++) {
        h->text[h->out++] = '*';
    }
    h->in = secret.end;
}

/* Hides the passwords that are introduced before `until`. They may reach up to `end`. */
static void hide_until(Hider *h, size_t until, size_t end, TextKind kind)
{
    const Str t = {h->text, end};
    while (h->in < until) {
        Span secret = {0};
        if (h->in >= h->uri_looked && is_scheme_end(t, h->in)) {
            secret = uri_password(t, h->in + 3, &h->uri_looked);
        } else if (t.p[h->in] == '=' && is_password_key(t, h->out) &&
                   (kind == TEXT_IS_PLAIN || ends_with(t, h->out, STR_LIT(";pwd")))) {
            if (!h->keeps_quotes || !find_quoted_password((Str){t.p, until}, h->in + 1, &secret)) {
                secret = keyword_password(t, h->in + 1);
            }
        }
        if (secret.begin == secret.end) {
            h->text[h->out++] = h->text[h->in++];
        } else {
            replace_by_stars(h, secret);
        }
    }
}

/* ---- SQL ---- */

static bool is_keyword_of(Str word, const char *const *keywords)
{
    while (*keywords != NULL && !str_eq_ascii_nocase(word, str_from(*keywords))) {
        keywords++;
    }
    return *keywords != NULL;
}

static bool introduces_code(Str word)
{
    return is_keyword_of(word, (const char *const[]){"as", "do", "execute", "plpgsql", NULL});
}

static bool begins_with_statement(Str text)
{
    static const char *const verbs[] = {"select", "insert", "update", "delete",  "merge",
                                        "with",   "create", "begin",  "declare", NULL};
    Scanner s = scan_begin(text.p, text.len);
    const ScanToken first = scan_next(&s);
    return is_keyword_of((Str){text.p + first.begin, first.len}, verbs);
}

static int hex_value(char c)
{
    if (ascii_digit(c)) {
        return c - '0';
    }
    return is_one_of(c, "abcdefABCDEF") ? (c | 0x20) - 'a' + 10 : -1;
}

/* Reads up to `n` digits of an escape. Only ASCII matters here, so any other character becomes a letter. */
static char read_code(Str t, size_t *io_at, unsigned base, size_t n)
{
    uint32_t code = 0;
    for (; n > 0 && *io_at < t.len && (unsigned)hex_value(t.p[*io_at]) < base; n--) {
        code = code * base + (unsigned)hex_value(t.p[(*io_at)++]);
    }
    return code < 0x80 ? (char)code : 'u';
}

/* Reads the escape behind a backslash of E'' or U&''. */
static char read_escape(Str t, size_t *io_at, bool is_unicode)
{
    const char c = t.p[*io_at];
    if (is_unicode && hex_value(c) >= 0) {
        return read_code(t, io_at, 16, 4);
    }
    if (c >= '0' && c <= '7') {
        return read_code(t, io_at, 8, 3);
    }
    ++*io_at;
    switch (c) {
    case 'x': return read_code(t, io_at, 16, 2);
    case 'u': return read_code(t, io_at, 16, 4);
    case 'U': return read_code(t, io_at, 16, 8);
    case '+': return is_unicode ? read_code(t, io_at, 16, 6) : c;
    default: return is_one_of(c, "fnrt") ? ' ' : c;
    }
}

/* Writes the beginning of a literal's value. Returns 0 if the value is spelled in one piece and without escapes. */
static size_t decode_literal(Str literal, char out[DECODED_BYTES_MAX])
{
    const char prefix = (char)(literal.p[0] | 0x20);
    const Str t = {literal.p, literal.len - 1};
    bool is_encoded = false;
    size_t n = 0;
    for (size_t at = skip_until(t, 0, "'") + 1; at < t.len && n < DECODED_BYTES_MAX;) {
        const char c = t.p[at++];
        if (c == '\\' && (prefix == 'e' || prefix == 'u') && at < t.len) {
            out[n++] = read_escape(t, &at, prefix == 'u');
            is_encoded = true;
        } else if (c == '\'' && t.p[at] != '\'') { /* it is continued on another line */
            at = skip_until(t, at, "'") + 1;
            is_encoded = true;
        } else {
            out[n++] = c;
            at += c == '\'';
        }
    }
    return is_encoded ? n : 0;
}

/* Does a password appear once the literal's escapes are resolved and its parts joined? */
static bool encodes_secret(Str literal, bool keeps_quotes)
{
    char value[DECODED_BYTES_MAX + 1], hidden[DECODED_BYTES_MAX + 1];
    size_t len = decode_literal(literal, value);
    value[len++] = '\''; /* A text that is not closed would count as cut. */
    memcpy(hidden, value, len);
    Hider h = {.text = hidden, .keeps_quotes = keeps_quotes};
    hide_until(&h, len, len, TEXT_IS_PLAIN);
    return h.out != len || memcmp(hidden, value, len) != 0;
}

/* A literal whose spelling does not show where its password stands is hidden whole. */
static void hide_in_literal(Hider *h, size_t end, size_t sql_end)
{
    const size_t begin = h->out;
    hide_until(h, end, sql_end, TEXT_IS_PLAIN);
    const Str shown = {h->text + begin, h->out - begin};
    if (h->in == end && shown.p[shown.len - 1] == '\'' && encodes_secret(shown, h->keeps_quotes)) {
        const size_t body = begin + skip_until(shown, 0, "'") + 1;
        ASSERT(body + 4 <= h->out); /* a keyword or a scheme has been found */
        memcpy(h->text + body, "***'", 4);
        h->out = body + 4;
    }
}

static void hide_in_sql(Hider *h, size_t end, unsigned depth);

/* `password=x` is a comparison in code, and a part of a connection string in any other text. */
static void hide_in_dollar_quotes(Hider *h, ScanToken t, bool is_code, unsigned depth)
{
    const size_t end = t.begin + t.len;
    const size_t tag_len = skip_until((Str){h->text, end}, t.begin + 1, "$") + 1 - t.begin;
    const size_t body_end = t.kind == SCAN_DOLLAR_STRING ? end - tag_len : end;
    keep_until(h, t.begin + tag_len);
    if (depth < BODY_DEPTH_MAX && (is_code || begins_with_statement((Str){h->text + h->in, body_end - h->in}))) {
        hide_in_sql(h, body_end, depth + 1);
    } else {
        hide_until(h, body_end, body_end, TEXT_IS_PLAIN);
    }
    keep_until(h, end);
}

/* Hides the passwords in a token that is no dollar quote. The SQL text goes on to `sql_end`. */
static void hide_in_token(Hider *h, ScanToken t, size_t sql_end)
{
    const size_t end = t.begin + t.len;
    if (t.kind == SCAN_COMMENT) {
        const size_t body_end = h->text[t.begin] == '/' ? end - 2 : end;
        hide_until(h, body_end, body_end, TEXT_IS_PLAIN);
        keep_until(h, end);
    } else if (t.kind == SCAN_STRING || t.kind == SCAN_PREFIXED_STRING) {
        hide_in_literal(h, end, sql_end);
    } else if (t.kind == SCAN_QUOTED_IDENT || t.kind == SCAN_ERROR) {
        hide_until(h, end, sql_end, TEXT_IS_PLAIN);
    } else {
        hide_until(h, end, sql_end, TEXT_IS_SQL);
    }
}

static void hide_in_sql(Hider *h, size_t end, unsigned depth)
{
    Scanner s = scan_begin(h->text, end);
    bool follows_keyword_of_code = false;
    s.pos = h->in;
    for (ScanToken t = scan_next_raw(&s); t.kind != SCAN_END; t = scan_next_raw(&s)) {
        const bool is_code = follows_keyword_of_code;
        if (t.kind != SCAN_COMMENT) {
            follows_keyword_of_code = introduces_code((Str){h->text + t.begin, t.len});
        }
        keep_until(h, t.begin);
        if (t.kind == SCAN_DOLLAR_STRING || (t.kind == SCAN_ERROR && t.open == SCAN_OPEN_DOLLAR_QUOTE)) {
            hide_in_dollar_quotes(h, t, is_code, depth);
        } else {
            hide_in_token(h, t, end);
        }
        s.pos = h->in; /* a password can reach beyond its token */
    }
    keep_until(h, end);
}

size_t hide_connection_secrets(char *text, size_t len, TextKind kind)
{
    Hider h = {.text = text, .keeps_quotes = kind == TEXT_IS_SQL_TO_RUN};
    if (kind != TEXT_IS_PLAIN) {
        hide_in_sql(&h, len, 0);
    } else {
        hide_until(&h, len, len, TEXT_IS_PLAIN);
    }
    ASSERT(h.in == len && h.out <= len);
    return h.out;
}
