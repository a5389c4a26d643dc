/*
 * types/text/regex_translate.c: PostgreSQL's regular expressions as PCRE2 reads them.
 *
 * One walk over the pattern (lex() of regc_lex.c): everything that PCRE2 understands otherwise is written in other words, and what it would take
 * beyond PostgreSQL (possessive quantifiers, verbs, its other groups) is refused. On the way it finds out whether the expression prefers the longest
 * match or the shortest (manual, 9.7.3.5).
 *
 * In the locale C only the letters of ASCII have two cases. PCRE2 knows those of Unicode, so there it is not asked to ignore case: letters are written in both.
 */
#include <ctype.h>

#include "types/text/collator.h"
#include "types/text/regex.h"

/* What an expression prefers. */
typedef enum Greed { NONE, LONGEST, SHORTEST } Greed;

/* An expression in parentheses, or the whole: greedy if it has branches, else as its first quantified atom that prefers anything. */
typedef struct Level {
    bool branches;   /* a | was seen */
    bool constraint; /* (?=...) and its like: nothing inside is captured */
    uint8_t greed;
} Level;

/* The bracket expression that is being read. */
typedef struct Bracket {
    bool open;
    bool in_range;    /* `last` and a hyphen came before */
    int64_t last;     /* the character before, if a range may begin with it; else -1 */
    uint32_t letters; /* a bit for each that it has in either case */
} Bracket;

typedef struct Translator {
    const char *p;
    const char *end;
    const RegexFlags *flags;
    StrBuf *out;
    StrBuf levels;   /* Level each */
    bool atom;       /* something that a quantifier may follow has just ended */
    uint8_t greed;   /* of it */
    bool only_lists; /* a BRE's ^ and * are special by where they stand: nothing but a ( or ^ came before */
    Bracket bracket;
    int error; /* PCRE2_ERROR_*, or 0 */
} Translator;

static int peek(const Translator *t, size_t ahead)
{
    return (size_t)(t->end - t->p) > ahead ? (uint8_t)t->p[ahead] : -1;
}

static void fail(Translator *t, int error)
{
    t->error = t->error != 0 ? t->error : error;
    t->p = t->end;
}

static Level *level(Translator *t)
{
    return (Level *)(void *)(t->levels.p + t->levels.len - sizeof(Level));
}

/* The atom before is complete: no quantifier follows. */
static void settle(Translator *t)
{
    if (!t->levels.failed && level(t)->greed == NONE) {
        level(t)->greed = t->greed;
    }
    t->greed = NONE;
    t->atom = false;
}

static void begin_atom(Translator *t)
{
    settle(t);
    t->atom = true;
    t->only_lists = false;
}

/* ---- characters ---- */

enum { LETTERS = 26 };

/* A bit for each letter of which one case lies between the two codes. */
static uint32_t letters_in(int64_t from, int64_t to)
{
    uint32_t bits = 0;
    for (int i = 0; i < LETTERS; i++) {
        bits |= (uint32_t)((from <= 'a' + i && 'a' + i <= to) || (from <= 'A' + i && 'A' + i <= to)) << i;
    }
    return bits;
}

static void put_both_cases(Translator *t, uint32_t letters)
{
    for (int i = 0; i < LETTERS; i++) {
        if (letters >> i & 1) {
            strbuf_printf(t->out, "%c%c", 'a' + i, 'A' + i);
        }
    }
}

/* Takes note of a character that means itself. True: it has been written, too. */
static bool fold_case(Translator *t, uint32_t code)
{
    Bracket *b = &t->bracket;
    if (!t->flags->nocase || t->flags->casing != CASING_ASCII) {
        return false;
    }
    const uint32_t letters = letters_in(b->in_range ? b->last : code, code);
    if (b->open) {
        *b = (Bracket){.open = true, .last = b->in_range ? -1 : (int64_t)code, .letters = b->letters | letters};
        return false;
    }
    if (letters != 0) {
        strbuf_putc(t->out, '[');
        put_both_cases(t, letters);
        strbuf_putc(t->out, ']');
    }
    return letters != 0;
}

/* A character that means itself. */
static void put_plain(Translator *t, uint32_t code)
{
    if (!fold_case(t, code)) {
        strbuf_printf(t->out, "\\x{%x}", code);
    }
}

static void put_char(Translator *t)
{
    size_t n = utf8_prefix_bytes(t->p, (size_t)(t->end - t->p), 1);
    if (ispunct((uint8_t)*t->p)) {
        strbuf_putc(t->out, '\\');
    }
    if (!fold_case(t, (uint8_t)*t->p)) { /* the first byte tells enough of a character beyond ASCII */
        strbuf_append(t->out, t->p, n);
    }
    t->p += n;
}

/* ---- escapes ---- */

/* Up to `max` digits of a base that are there, at least `min`. */
static uint32_t digits(Translator *t, unsigned base, size_t min, size_t max)
{
    uint64_t v = 0;
    size_t n = 0;
    for (; n < max && t->p < t->end; n++, t->p++) {
        int c = tolower((uint8_t)*t->p);
        unsigned digit = isdigit(c) ? (unsigned)(c - '0') : c >= 'a' && c <= 'f' ? (unsigned)(c - 'a') + 10 : 99;
        if (digit >= base) {
            break;
        }
        v = v > UINT32_MAX ? v : v * base + digit;
    }
    if (n < min || v > 0x10ffff) {
        fail(t, PCRE2_ERROR_UNKNOWN_ESCAPE);
    }
    return (uint32_t)v;
}

/* An escape that is one character; false: it is another one. t->p is behind the backslash. */
static bool escaped_char(Translator *t)
{
    static const char letters[] = "abBefnrtv", codes[] = "\a\b\\\033\f\n\r\t\v";
    int c = peek(t, 0);
    const char *at = c > 0 ? strchr(letters, c) : NULL;
    if (c >= 0 && !isalnum(c)) {
        put_char(t);
        return true;
    }
    t->p++;
    if (at != NULL) {
        put_plain(t, (uint8_t)codes[at - letters]);
    } else if (c == 'c' && t->p < t->end) {
        put_plain(t, (uint8_t)*t->p++ & 31);
    } else if (c == 'x') {
        put_plain(t, digits(t, 16, 1, SIZE_MAX));
    } else if (c == 'u') {
        put_plain(t, digits(t, 16, 4, 4));
    } else if (c == 'U') {
        put_plain(t, digits(t, 16, 8, 8));
    } else if (c == '0') {
        t->p--;
        put_plain(t, digits(t, 8, 1, 3));
    } else {
        t->p--;
        return false;
    }
    return true;
}

static void put_reference(Translator *t, const char *number, int len)
{
    begin_atom(t);
    strbuf_puts(t->out, t->flags->nocase ? "(?i:" : "(?:");
    if (t->flags->nocase && t->flags->casing == CASING_ASCII) {
        strbuf_printf(t->out, "(?C{%.*s})", len, number); /* on_reference in regex.c */
    }
    strbuf_printf(t->out, len == 1 ? "\\g{%.*s})" : "\\%.*s)", len, number);
}

/* \1 is what the first group matched; \12 too if there are 12 groups, which PCRE2 judges likewise, and else an octal code. */
static void back_reference(Translator *t)
{
    const char *from = t->p;
    while (t->p < t->end && isdigit((uint8_t)*t->p)) {
        t->p++;
    }
    put_reference(t, from, (int)(t->p - from));
}

/* \d, \s, \w and their opposites. To libc only those of ASCII are digits, in any locale. */
static void put_class(Translator *t, int letter)
{
    if (t->flags->casing == CASING_SIMPLE && letter == 'd') {
        strbuf_puts(t->out, t->bracket.open ? "0-9" : "[0-9]");
    } else if (t->flags->casing == CASING_SIMPLE && letter == 'D') {
        strbuf_puts(t->out, t->bracket.open ? "\\x00-\\x2f\\x3a-\\x{10ffff}" : "[^0-9]");
    } else {
        strbuf_printf(t->out, "\\%c", letter);
    }
}

static void escape(Translator *t)
{
    static const char constraints[] = "mMyYAZ";
    static const char *const words[] = {"\\b(?=\\w)", "\\b(?<=\\w)", "\\b", "\\B", "\\A", "\\z"};
    t->p++;
    int c = peek(t, 0);
    const char *at = c > 0 ? strchr(constraints, c) : NULL;
    if (c < 0) {
        fail(t, PCRE2_ERROR_END_BACKSLASH);
    } else if (t->flags->syntax != REGEX_ARE) {
        begin_atom(t);
        put_char(t);
    } else if (at != NULL) {
        settle(t);
        strbuf_puts(t->out, words[at - constraints]);
        t->p++;
    } else if (c >= '1' && c <= '9') {
        back_reference(t);
    } else if (strchr("dDsSwW", c) != NULL) {
        begin_atom(t);
        put_class(t, c);
        t->p++;
    } else {
        begin_atom(t);
        if (!escaped_char(t)) {
            fail(t, PCRE2_ERROR_UNKNOWN_ESCAPE);
        }
    }
}

/* ---- brackets ---- */

/* [:alpha:], [=a=], [.a.]: t->p is at the bracket. */
static void named_item(Translator *t)
{
    const char kind = t->p[1], close[] = {kind, ']'};
    const char *name = t->p + 2;
    const char *end = memmem(name, (size_t)(t->end - name), close, 2);
    size_t n = end != NULL ? (size_t)(end - name) : 0;
    if (end == NULL) {
        fail(t, PCRE2_ERROR_MISSING_SQUARE_BRACKET);
    } else if (kind == ':') {
        if (n == 0 || *name == '^') {
            fail(t, PCRE2_ERROR_UNKNOWN_POSIX_CLASS);
            return;
        }
        const bool one_case = str_eq((Str){name, n}, STR_LIT("lower")) || str_eq((Str){name, n}, STR_LIT("upper"));
        t->bracket.letters |= one_case && t->flags->nocase ? letters_in('a', 'z') : 0;
        t->bracket.last = -1;
        if (str_eq((Str){name, n}, STR_LIT("digit"))) {
            put_class(t, 'd');
        } else if (one_case && t->flags->nocase && t->flags->casing != CASING_ASCII) {
            strbuf_puts(t->out, "[:alpha:]");
        } else {
            strbuf_append(t->out, t->p, n + 4);
        }
        t->p = end + 2;
    } else if (n > 0 && utf8_length(name, n) == 1) {
        t->p = name;
        put_char(t);
        t->p = end + 2;
    } else {
        fail(t, REGEX_BAD_COLLATION);
    }
}

/* Of a range, or by itself: PCRE2 tells them apart as PostgreSQL does. */
static void hyphen(Translator *t, bool at_edge)
{
    Bracket *b = &t->bracket;
    if (at_edge) {
        put_char(t);
        return;
    }
    if (b->in_range || b->last < 0) {
        (void)fold_case(t, '-');
    } else {
        b->in_range = true;
    }
    strbuf_putc(t->out, *t->p++);
}

static void bracket(Translator *t)
{
    begin_atom(t);
    t->p++;
    if (t->end - t->p >= 6 && (memcmp(t->p, "[:<:]]", 6) == 0 || memcmp(t->p, "[:>:]]", 6) == 0)) {
        strbuf_puts(t->out, t->p[2] == '<' ? "\\b(?=\\w)" : "\\b(?<=\\w)");
        t->p += 6;
        t->atom = false;
        return;
    }
    strbuf_putc(t->out, '[');
    t->bracket = (Bracket){.open = true, .last = -1};
    if (peek(t, 0) == '^') {
        strbuf_puts(t->out, t->flags->stops ? "^\\n" : "^");
        t->p++;
    }
    for (bool first = true; peek(t, 0) != ']' || first; first = false) {
        int c = peek(t, 0), next = peek(t, 1);
        if (c < 0) {
            fail(t, PCRE2_ERROR_MISSING_SQUARE_BRACKET);
            return;
        }
        if (c == '[' && (next == ':' || next == '.' || next == '=')) {
            named_item(t);
        } else if (c == '\\' && t->flags->syntax == REGEX_ARE && next >= 0 && strchr("dDsSwW", next) != NULL) {
            put_class(t, next);
            t->p += 2;
        } else if (c == '\\' && t->flags->syntax == REGEX_ARE) {
            t->p++;
            if (!escaped_char(t)) {
                fail(t, PCRE2_ERROR_UNKNOWN_ESCAPE);
            }
        } else if (c == '-') {
            hyphen(t, first || next == ']');
        } else {
            put_char(t);
        }
    }
    t->p++;
    put_both_cases(t, t->bracket.letters);
    t->bracket = (Bracket){0};
    strbuf_putc(t->out, ']');
}

/* ---- quantifiers ---- */

/* {m}, {m,} or {m,n} with its closing brace, behind the opening one; *out_fixed: {m}. */
static void bounds(Translator *t, bool *out_fixed)
{
    enum { MOST = 255 };
    uint32_t from = digits(t, 10, 1, 6), to = from;
    *out_fixed = peek(t, 0) != ',';
    strbuf_printf(t->out, "{%u", from);
    if (!*out_fixed) {
        t->p++;
        strbuf_putc(t->out, ',');
        to = MOST;
        if (isdigit(peek(t, 0))) {
            to = digits(t, 10, 1, 6);
            strbuf_printf(t->out, "%u", to);
        }
    }
    if (t->flags->syntax == REGEX_BRE && peek(t, 0) == '\\') {
        t->p++;
    }
    if (peek(t, 0) != '}') {
        fail(t, t->p == t->end ? REGEX_BAD_BRACES : PCRE2_ERROR_QUANTIFIER_OUT_OF_ORDER);
        return;
    }
    if (from > MOST || to > MOST || from > to) {
        fail(t, PCRE2_ERROR_QUANTIFIER_TOO_BIG);
        return;
    }
    t->p++;
    strbuf_putc(t->out, '}');
}

static void quantifier(Translator *t, char kind)
{
    bool fixed = false;
    if (!t->atom) {
        fail(t, PCRE2_ERROR_QUANTIFIER_INVALID);
        return;
    }
    t->p++;
    if (kind == '{') {
        bounds(t, &fixed);
    } else {
        strbuf_putc(t->out, kind);
    }
    bool lazy = t->flags->syntax == REGEX_ARE && peek(t, 0) == '?';
    if (lazy) {
        strbuf_putc(t->out, '?');
        t->p++;
    }
    t->greed = fixed ? t->greed : lazy ? SHORTEST : LONGEST;
    settle(t); /* so no second quantifier may follow */
}

/* ---- groups ---- */

/* What the group at t->p begins with, behind its parenthesis: ?: or a constraint; 0 = nothing, so it captures. */
static size_t group_kind(Translator *t)
{
    static const char *const kinds[] = {"?:", "?=", "?!", "?<=", "?<!"};
    if (peek(t, 0) != '?' || t->flags->syntax != REGEX_ARE) {
        return 0;
    }
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        size_t len = strlen(kinds[i]);
        if ((size_t)(t->end - t->p) >= len && memcmp(t->p, kinds[i], len) == 0) {
            return len;
        }
    }
    fail(t, PCRE2_ERROR_QUANTIFIER_INVALID);
    return 0;
}

static void open_group(Translator *t)
{
    settle(t);
    t->p++;
    size_t n = group_kind(t);
    bool outside = !t->levels.failed && !level(t)->constraint;
    const Level inner = {.constraint = !outside || (n > 0 && t->p[1] != ':')};
    strbuf_puts(t->out, n == 0 && !outside ? "(?:" : "(");
    strbuf_append(t->out, t->p, n);
    strbuf_append(&t->levels, &inner, sizeof inner);
    t->p += n;
    t->only_lists = true;
}

static void close_group(Translator *t)
{
    settle(t);
    t->p++;
    if (t->levels.failed || t->levels.len <= sizeof(Level)) {
        fail(t, PCRE2_ERROR_UNMATCHED_CLOSING_PARENTHESIS);
        return;
    }
    const Level inner = *level(t);
    t->levels.len -= sizeof inner;
    strbuf_putc(t->out, ')');
    t->atom = !inner.constraint || level(t)->constraint; /* a constraint cannot be repeated, and prefers nothing */
    t->greed = !t->atom ? NONE : inner.branches ? LONGEST : inner.greed;
    t->only_lists = false;
}

/* ---- the walk ---- */

/* Blanks and comments of the expanded syntax, and (?#...). */
static bool skip(Translator *t)
{
    int c = peek(t, 0);
    if (t->flags->extended && c >= 0 && isspace(c)) {
        t->p++;
        return true;
    }
    if (t->flags->extended && c == '#') {
        const char *end = memchr(t->p, '\n', (size_t)(t->end - t->p));
        t->p = end != NULL ? end : t->end;
        return true;
    }
    if (t->flags->syntax == REGEX_ARE && t->end - t->p >= 3 && memcmp(t->p, "(?#", 3) == 0) {
        const char *end = memchr(t->p, ')', (size_t)(t->end - t->p));
        t->p = end != NULL ? end + 1 : t->end;
        return true;
    }
    return false;
}

static void step(Translator *t)
{
    char c = *t->p;
    bool grouped = t->levels.len > sizeof(Level);
    switch (c) {
    case '\\': escape(t); return;
    case '[': bracket(t); return;
    case '(': open_group(t); return;
    case ')':
        if (grouped || t->flags->syntax == REGEX_ARE) {
            close_group(t);
            return;
        }
        break; /* as POSIX has it */
    case '|':
        settle(t);
        if (!t->levels.failed) {
            level(t)->branches = true;
        }
        strbuf_putc(t->out, c);
        t->p++;
        return;
    case '{':
        if (!isdigit(peek(t, 1))) {
            break;
        }
        quantifier(t, c);
        return;
    case '*':
    case '+':
    case '?': quantifier(t, c); return;
    case '^':
    case '$':
        settle(t);
        strbuf_putc(t->out, c);
        t->p++;
        return;
    case '.':
        begin_atom(t);
        strbuf_putc(t->out, c);
        t->p++;
        return;
    default: break;
    }
    begin_atom(t);
    put_char(t);
}

/* Basic expressions: \( \) \{ \} group and repeat, ( ) { } + ? | are plain; ^ $ * are special only where that makes sense. */
static void basic_step(Translator *t)
{
    int c = *t->p, next = peek(t, 1);
    bool at_end = t->end - t->p == 1 || (next == '\\' && peek(t, 2) == ')');
    if (c == '\\' && next >= 0 && strchr("(){<>", next) != NULL) {
        t->p++;
        if (next == '(') {
            open_group(t);
        } else if (next == ')') {
            close_group(t);
        } else if (next == '{') {
            quantifier(t, '{');
        } else {
            settle(t);
            strbuf_puts(t->out, next == '<' ? "\\b(?=\\w)" : "\\b(?<=\\w)");
            t->p++;
        }
    } else if (c == '\\' && next >= '1' && next <= '9') {
        put_reference(t, t->p + 1, 1);
        t->p += 2;
    } else if (c == '\\') {
        escape(t);
    } else if (c == '[') {
        bracket(t);
    } else if (c == '*' && !t->only_lists) {
        quantifier(t, '*');
    } else if ((c == '^' && t->only_lists) || (c == '$' && at_end)) {
        settle(t);
        strbuf_putc(t->out, (char)c);
        t->p++;
    } else if (c == '.') {
        begin_atom(t);
        strbuf_putc(t->out, '.');
        t->p++;
    } else {
        begin_atom(t);
        put_char(t);
    }
}

/* ---- what stands before it ---- */

/* (?in) at the beginning. The letters are those of the functions' options, but for e. */
static int embedded(Str *io, RegexFlags *flags)
{
    size_t at = 2;
    if (io->len < 3 || memcmp(io->p, "(?", 2) != 0 || !isalpha((uint8_t)io->p[2])) {
        return 0;
    }
    for (; at < io->len && isalpha((uint8_t)io->p[at]); at++) {
        if (!regex_option(io->p[at], flags)) {
            return REGEX_BAD_OPTION;
        }
        flags->syntax = io->p[at] == 'e' ? REGEX_ERE : flags->syntax;
    }
    if (at == io->len || io->p[at] != ')') {
        return REGEX_BAD_OPTION;
    }
    *io = (Str){io->p + at + 1, io->len - at - 1};
    return 0;
}

static int directors(Str *io, RegexFlags *flags)
{
    if (io->len >= 3 && memcmp(io->p, "***", 3) == 0) {
        char kind = io->len > 3 ? io->p[3] : '\0';
        if (kind != '=' && kind != ':') {
            return kind == '?' ? REGEX_BAD_PATTERN : PCRE2_ERROR_QUANTIFIER_INVALID;
        }
        flags->literal = kind == '=';
        flags->syntax = REGEX_ARE;
        *io = (Str){io->p + 4, io->len - 4};
    }
    return flags->literal || flags->syntax != REGEX_ARE ? 0 : embedded(io, flags);
}

bool regex_option(char letter, RegexFlags *io)
{
    switch (letter) {
    case 'i': io->nocase = true; return true;
    case 'c': io->nocase = false; return true;
    case 'n':
    case 'm': io->stops = io->anchors = true; return true;
    case 's': io->stops = io->anchors = false; return true;
    case 'p':
        io->stops = true;
        io->anchors = false;
        return true;
    case 'w':
        io->stops = false;
        io->anchors = true;
        return true;
    case 'x': io->extended = true; return true;
    case 't': io->extended = false; return true;
    case 'q':
        io->literal = true;
        io->syntax = REGEX_ARE;
        return true;
    case 'e': /* parse_re_flags makes basic expressions of these, too */
    case 'b':
        io->literal = false;
        io->syntax = REGEX_BRE;
        return true;
    default: return false;
    }
}

int regex_translate(Str pattern, RegexFlags *io_flags, StrBuf *out, bool *out_shortest)
{
    const Level whole = {0};
    int error = io_flags->literal ? 0 : directors(&pattern, io_flags);
    *out_shortest = false;
    if (error != 0) {
        return error;
    }
    Translator t = {.p = pattern.p, .end = pattern.p + pattern.len, .flags = io_flags, .out = out, .only_lists = true};
    if (io_flags->literal) {
        while (t.p < t.end) {
            put_char(&t);
        }
        return 0;
    }
    strbuf_init(&t.levels, out->budget);
    strbuf_append(&t.levels, &whole, sizeof whole);
    while (t.p < t.end && !t.levels.failed) {
        if (skip(&t)) {
            continue;
        }
        if (io_flags->syntax == REGEX_BRE) {
            basic_step(&t);
        } else {
            step(&t);
        }
    }
    out->failed |= t.levels.failed;
    if (t.error == 0 && !t.levels.failed) {
        settle(&t);
        t.error = t.levels.len > sizeof whole ? PCRE2_ERROR_MISSING_CLOSING_PARENTHESIS : 0;
        *out_shortest = !level(&t)->branches && level(&t)->greed == SHORTEST;
    }
    strbuf_done(&t.levels);
    return t.error;
}
