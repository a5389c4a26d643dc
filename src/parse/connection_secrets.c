/*
 * parse/connection_secrets.c: see connection_secrets.h.
 */
#include "parse/connection_secrets.h"

#include <string.h>

typedef struct Span {
    size_t begin, end; /* equal: there is no password */
} Span;

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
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
    while (equals > 0 && t.p[equals - 1] == ' ') {
        equals--;
    }
    return equals > 1 && (t.p[equals - 1] | 0x20) == 'd' &&
           ((t.p[equals - 2] | 0x20) == 'r' || (t.p[equals - 2] | 0x20) == 'w') && ends_with_password_key(t, equals);
}

/* Where a quoted value ends depends on how often it is nested in SQL, so it takes the rest of the text. */
static Span keyword_password(Str t, size_t at)
{
    while (at < t.len && t.p[at] == ' ') {
        at++;
    }
    if (at + 1 < t.len && t.p[at] == '$' && ascii_digit(t.p[at + 1]) &&
        skip_until(t, at + 1, " ,;)'\"") <= at + sizeof "99") {
        return (Span){0}; /* a parameter of SQL */
    }
    const bool is_quoted = at < t.len && is_one_of(t.p[at], "'\"{\\");
    return (Span){at, is_quoted ? t.len : skip_until(t, at, " \t\r\n;&'\"")};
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

size_t hide_connection_secrets(char *text, size_t len, TextKind kind)
{
    size_t in = 0, out = 0, uri_looked = 0;
    char quote = '\0';
    while (in < len) {
        const Str t = {text, len}; /* from `in` on it is unchanged, and up to `out` it is the result */
        Span secret = {0};
        if (in >= uri_looked && is_scheme_end(t, in)) {
            secret = uri_password(t, in + 3, &uri_looked);
        } else if (text[in] == '=' && is_password_key(t, out) &&
                   (kind == TEXT_IS_PLAIN || quote != '\0' || ends_with(t, out, STR_LIT(";pwd")))) { /* in $$ too */
            secret = keyword_password(t, in + 1);
        } else if (is_one_of(text[in], "'\"") && (quote == '\0' || quote == text[in])) {
            quote = quote == '\0' ? text[in] : '\0';
        }
        if (secret.begin == secret.end) {
            text[out++] = text[in++];
            continue;
        }
        memmove(text + out, text + in, secret.begin - in);
        out += secret.begin - in;
        for (size_t i = 0; i < 3 && i < secret.end - secret.begin; i++) {
            text[out++] = '*';
        }
        in = secret.end;
    }
    return out;
}
