/*
 * parse/constraint_words.c: see constraint_words.h.
 */
#include "parse/constraint_words.h"

#include "parse/scan.h"

typedef struct Reader {
    Scanner scanner;
    ScanToken token, next;
    ConstraintWords found;
} Reader;

static void advance(Reader *r)
{
    r->token = r->next;
    r->next = scan_next(&r->scanner);
}

static Reader begin(const char *text, size_t len, size_t at)
{
    Reader r = {.scanner = scan_begin(text, len)};
    r.scanner.pos = at;
    advance(&r);
    advance(&r);
    return r;
}

static bool is(const Reader *r, ScanToken t, const char *word)
{
    return str_eq_ascii_nocase((Str){r->scanner.text + t.begin, t.len}, str_from(word));
}

static bool is_at_end(const Reader *r)
{
    return r->token.kind == SCAN_END || r->token.kind == SCAN_ERROR;
}

static bool skip(Reader *r, const char *word)
{
    const bool matches = is(r, r->token, word);
    if (matches) {
        advance(r);
    }
    return matches;
}

static bool skip_pair(Reader *r, const char *first, const char *second)
{
    return is(r, r->next, second) && skip(r, first) && skip(r, second);
}

static bool skip_any(Reader *r, const char *const *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (skip(r, words[i])) {
            return true;
        }
    }
    return false;
}

static void hide(Reader *r)
{
    ASSERT(r->found.n < CONSTRAINT_WORDS_MAX);
    r->found.at[r->found.n++] = r->token.begin;
    advance(r);
}

/* Hides `word`, with `negation` if that stands before it. */
static bool hide_option(Reader *r, const char *negation, const char *word, bool *out_is_negated)
{
    const bool is_negated = is(r, r->token, negation) && is(r, r->next, word);
    if (!is_negated && !is(r, r->token, word)) {
        return false;
    }
    if (is_negated) {
        hide(r);
    }
    hide(r);
    *out_is_negated = is_negated;
    return true;
}

static bool skip_parentheses(Reader *r)
{
    if (!skip(r, "(")) {
        return false;
    }
    for (size_t depth = 1; depth > 0 && !is_at_end(r); advance(r)) {
        depth += is(r, r->token, "(");
        depth -= is(r, r->token, ")");
    }
    return true;
}

static bool is_last_name(const Reader *r)
{
    Scanner ahead = r->scanner;
    return (r->next.kind == SCAN_IDENT || r->next.kind == SCAN_QUOTED_IDENT) && is(r, scan_next(&ahead), ")");
}

/* Reads a list of columns, if there is one. Returns whether its last column is a period. */
static bool read_columns(Reader *r, bool of_foreign_key)
{
    bool has_period = false;
    if (!skip(r, "(")) {
        return false;
    }
    for (bool is_first = true; !is_at_end(r); is_first = false) {
        if (of_foreign_key && !is_first && is(r, r->token, "period") && is_last_name(r)) {
            hide(r);
            has_period = true;
        }
        advance(r);
        if (!of_foreign_key && is(r, r->token, "without") && is(r, r->next, "overlaps") && is_last_name(r)) {
            hide(r);
            hide(r);
            has_period = true;
        }
        if (!skip(r, ",")) {
            break;
        }
    }
    (void)skip(r, ")");
    return has_period;
}

/* Skips a clause that the grammar knows, or a part of one. DEFAULT and NOT NULL alone begin another constraint. */
static bool skip_clause(Reader *r)
{
    static const char *const words[] = {"match",  "full",     "partial", "simple",   "on",       "update",
                                        "delete", "restrict", "cascade", "deferred", "immediate"};
    if (skip(r, "deferrable") || skip_pair(r, "not", "deferrable") || skip(r, "initially")) {
        r->found.sets_timing = true;
        return true;
    }
    if (skip_pair(r, "set", "null") || skip_pair(r, "set", "default")) {
        (void)skip_parentheses(r);
        return true;
    }
    return skip_any(r, words, ARRAY_LEN(words)) || skip_pair(r, "not", "valid") || skip_pair(r, "no", "action") ||
           skip_pair(r, "no", "inherit");
}

static void read_clauses(Reader *r)
{
    do {
        if (!r->found.sets_enforced) {
            r->found.sets_enforced = hide_option(r, "not", "enforced", &r->found.not_enforced);
        }
    } while (skip_clause(r));
}

static void read_references(Reader *r)
{
    do {
        advance(r);
    } while (skip(r, "."));
    r->found.has_referenced_period = read_columns(r, true);
    read_clauses(r);
}

ConstraintWords constraint_words(const char *text, size_t len, size_t at)
{
    Reader r = begin(text, len, at);
    if (skip(&r, "constraint")) {
        advance(&r);
    }
    if (skip_pair(&r, "foreign", "key")) {
        r.found.has_period = read_columns(&r, true);
    }
    if (skip(&r, "references")) {
        read_references(&r);
    } else if (skip(&r, "check") && skip_parentheses(&r)) {
        read_clauses(&r);
    } else if (skip(&r, "unique") || skip_pair(&r, "primary", "key")) {
        (void)((skip_pair(&r, "nulls", "not") || skip(&r, "nulls")) && skip(&r, "distinct"));
        r.found.has_period = read_columns(&r, false);
    }
    r.found.end = is_at_end(&r) ? len : r.token.begin;
    return r.found;
}

ConstraintWords constraint_words_of_alter(const char *text, size_t len, size_t at)
{
    Reader r = begin(text, len, at);
    if (skip(&r, "constraint")) {
        advance(&r);
        r.found.sets_inherit = hide_option(&r, "no", "inherit", &r.found.no_inherit);
        read_clauses(&r);
    }
    return r.found;
}
