/*
 * types/text/regex_plain.c: the patterns for which PCRE2's first match is PostgreSQL's, with all its groups.
 *
 * Key idea: let a pattern be a sequence of items, and take two ways in which it matches from one place. If the later end
 * of each item always gives a match too, one match has all its ends latest. Backtracking over greedy items finds that
 * one first, and PostgreSQL's rule of the longest chooses it too. The same holds for non-greedy items and earliest ends.
 *
 * That can fail only where an item's text in one match lies strictly within its text in the other. It holds for:
 *  - one character or class with any quantifier, and a constraint;
 *  - a choice between words of which none contains another;
 *  - such a choice that is optional, behind a character that none of its words has, or behind ^.
 * Parentheses without a quantifier or a choice only mark ends. Every other pattern is not plain.
 */
#include <ctype.h>

#include "types/text/regex_int.h"

enum { WORDS_MAX = 32, WORD_BYTES = 32, NO_LITERAL = -1 };

typedef struct Reader {
    const char *p, *end;
    int before; /* the character that must precede this place, or NO_LITERAL */
    bool has_greedy, has_non_greedy;
} Reader;

static bool take(Reader *r, const char *text)
{
    const size_t len = strlen(text);
    const bool is_there = (size_t)(r->end - r->p) >= len && memcmp(r->p, text, len) == 0;
    r->p += is_there ? len : 0;
    return is_there;
}

static bool is_at(const Reader *r, const char *any_of)
{
    return r->p < r->end && strchr(any_of, *r->p) != NULL;
}

static void skip_past(Reader *r, const char *text)
{
    while (r->p < r->end && !take(r, text)) {
        r->p++;
    }
}

/* A printable character of ASCII that means itself, in lower case. */
static int take_literal(Reader *r)
{
    const bool is_escaped = r->end - r->p >= 2 && *r->p == '\\';
    const int c = r->p < r->end ? (uint8_t)r->p[is_escaped] : 0;
    if (c < ' ' || c > '~' || (ispunct(c) != 0) != is_escaped) {
        return NO_LITERAL;
    }
    r->p += 1 + is_escaped;
    return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

static void take_quantifier(Reader *r)
{
    const char *from = r->p++;
    if (*from == '{') {
        skip_past(r, "}");
    }
    const bool is_fixed = *from == '{' && memchr(from, ',', (size_t)(r->p - from)) == NULL;
    const bool is_non_greedy = take(r, "?");
    r->has_greedy |= !is_fixed && !is_non_greedy;
    r->has_non_greedy |= !is_fixed && is_non_greedy;
    r->before = NO_LITERAL;
}

/* Behind the opening parenthesis. The reader moves only if the group is a choice as described above. */
static bool take_choice(Reader *io)
{
    char words[WORDS_MAX][WORD_BYTES];
    Reader r = *io;
    unsigned n = 0;
    do {
        unsigned len = 0;
        for (int c = 0; len + 1 < WORD_BYTES && (c = take_literal(&r)) != NO_LITERAL;) {
            words[n][len++] = (char)c;
        }
        words[n++][len] = '\0';
    } while (n < WORDS_MAX && take(&r, "|"));
    bool fits = take(&r, ")");
    const bool is_optional = take(&r, "?");
    fits &= !is_at(&r, "*+?{");
    for (unsigned i = 0; fits && i < n; i++) {
        fits = words[i][0] != '\0' && (!is_optional || (r.before != NO_LITERAL && strchr(words[i], r.before) == NULL));
        for (unsigned k = 0; fits && k < n; k++) {
            fits = k == i || strstr(words[i], words[k]) == NULL;
        }
    }
    if (fits) {
        io->p = r.p;
        io->before = NO_LITERAL;
        io->has_greedy |= n > 1 || is_optional;
    }
    return fits;
}

static void skip_bracket(Reader *r)
{
    while (r->p < r->end && !take(r, "]")) {
        if (take(r, "[:")) {
            skip_past(r, ":]");
        } else {
            r->p += *r->p == '\\' && r->end - r->p >= 2 ? 2 : 1;
        }
    }
}

/* false: it is a back reference. */
static bool take_atom(Reader *r)
{
    r->before = take(r, "^") ? '\n' : take_literal(r);
    if (r->before != NO_LITERAL || take(r, "\\b(?=\\w)") || take(r, "\\b(?<=\\w)")) {
        return true;
    }
    if (take(r, "[")) {
        skip_bracket(r);
    } else if (take(r, "\\x{")) {
        skip_past(r, "}");
    } else if (take(r, "\\") && !is_at(r, "dDsSwWbBAz")) {
        return false;
    } else {
        r->p++;
    }
    return true;
}

bool regex_is_plain(Str translated)
{
    Reader r = {.p = translated.p, .end = translated.p + translated.len, .before = NO_LITERAL};
    bool is_plain = true;
    while (is_plain && r.p < r.end) {
        if (take(&r, "(?:") || take(&r, "(")) {
            is_plain = take_choice(&r) || !is_at(&r, "?");
        } else if (take(&r, ")")) {
            is_plain = !is_at(&r, "*+?{");
        } else if (is_at(&r, "*+?{")) {
            take_quantifier(&r);
        } else {
            is_plain = !is_at(&r, "|") && take_atom(&r);
        }
    }
    return is_plain && !(r.has_greedy && r.has_non_greedy);
}

bool regex_misleads_shortcuts(Str pattern)
{
    bool has_choice = false, is_behind_choice = false;
    for (size_t i = 0; i < pattern.len; i++) {
        const char c = pattern.p[i];
        if (is_behind_choice && (c == '*' || c == '+' || c == '{')) {
            return true;
        }
        is_behind_choice |= has_choice && c == ')';
        has_choice |= c == '|';
    }
    return memmem(pattern.p, pattern.len, "(?=", strlen("(?=")) != NULL;
}
