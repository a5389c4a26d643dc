/*
 * parse/later_syntax.c: recognizes the syntax of PostgreSQL 18 by the tokens around a syntax error, so that the error can name
 * the feature.
 */
#include "parse/parse_int.h"
#include "parse/scan.h"

/* The tokens around the one that the grammar refused, which is at AT. */
enum { BEFORE = 3, AT = BEFORE, WINDOW = BEFORE + 3 };

/* Words in lower case; NULL matches anything, and "?" any name. */
typedef struct Pattern {
    const char *feature;
    const char *words[WINDOW];
} Pattern;

static const Pattern patterns[] = {
    {"NOT ENFORCED in this place", {[AT] = "not", "enforced"}},
    {"NOT ENFORCED in this place", {[AT - 1] = "not", "enforced"}},
    {"ENFORCED in this place", {[AT] = "enforced"}},
    {"WITHOUT OVERLAPS in this place", {[AT] = "without", "overlaps"}},
    {"PERIOD in this place", {[AT - 2] = ",", "period", "?", ")"}},
};

static bool is_word(const char *text, const ScanToken *t, const char *word)
{
    if (word[0] == '?') {
        return t->kind == SCAN_IDENT || t->kind == SCAN_QUOTED_IDENT;
    }
    return str_eq_ascii_nocase((Str){text + t->begin, t->len}, str_from(word));
}

static bool matches(const char *text, const ScanToken window[WINDOW], const Pattern *pattern)
{
    for (int i = 0; i < WINDOW; i++) {
        if (pattern->words[i] != NULL && !is_word(text, &window[i], pattern->words[i])) {
            return false;
        }
    }
    return true;
}

const char *later_syntax_at(const char *text, size_t len, size_t offset)
{
    ScanToken window[WINDOW] = {0};
    Scanner s = scan_begin(text, len);
    do {
        memmove(window, window + 1, sizeof window - sizeof *window);
        window[WINDOW - 1] = scan_next(&s);
    } while (window[AT].begin < offset);
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        if (matches(text, window, &patterns[i])) {
            return patterns[i].feature;
        }
    }
    return NULL;
}
