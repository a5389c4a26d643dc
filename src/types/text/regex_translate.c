/*
 * types/text/regex_translate.c: PostgreSQL's regular expressions as PCRE2 reads them.
 *
 * One walk over the pattern (lex() of regc_lex.c): everything that PCRE2 understands otherwise is written in other words, and what it would take
 * beyond PostgreSQL (possessive quantifiers, verbs, its other groups) is refused. On the way it finds out whether the expression prefers the longest
 * match or the shortest (manual, 9.7.3.5).
 *
 * A refusal is no error: PostgreSQL's engine then gets the pattern. So it does where a translation is marked as doubtful, except in a database from
 * before format 7. For such a database, the translation of a pattern must never change its meaning.
 *
 * In the locale C only the letters of ASCII have two cases. PCRE2 knows those of Unicode, so there it is not asked to ignore case: letters are written in both.
 */
#include <ctype.h>

#include "types/text/collator.h"
#include "types/text/regex_int.h"

/* What an expression prefers. */
typedef enum Greed { NONE, LONGEST, SHORTEST } Greed;

/* An expression in parentheses, or the whole: greedy if it has branches, else as its first quantified atom that prefers anything. */
typedef struct Level {
    bool branches;   /* a | was seen */
    bool constraint; /* (?=...) and its like: nothing inside is captured */
    bool is_lookaround; /* it is that constraint itself */
    uint8_t greed;
    uint32_t group; /* its number; 0 if it captures nothing */
    uint32_t n_constraints_before;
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
    bool has_failed;
    RegexTranslation *result;
    uint32_t n_groups, n_constraints;
    uint32_t simple_groups; /* a bit for each of the first nine to which a back reference means the same in both engines */
    uint32_t closed_group;  /* the number of the group that has just ended, or 0 */
    bool is_after_constraint; /* one in parentheses */
    bool has_reference;
} Translator;

static int peek(const Translator *t, size_t ahead)
{
    return (size_t)(t->end - t->p) > ahead ? (uint8_t)t->p[ahead] : -1;
}

static void fail(Translator *t)
{
    t->has_failed = true;
    t->p = t->end;
}

static void doubt_if(Translator *t, bool condition)
{
    t->result->is_doubtful |= condition;
}

/* Refuses a pattern that depends on the number of a character, if that is not its code point (regex.h). */
static void use_number(Translator *t, uint32_t code)
{
    t->has_failed |= t->flags->encoding != 0 && code > INT8_MAX;
}

static size_t depth(const Translator *t)
{
    return t->levels.len / sizeof(Level) - 1;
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
    t->closed_group = 0;
    t->is_after_constraint = false;
}

/* Writes a constraint that has no parentheses, such as ^. */
static void put_constraint(Translator *t, const char *text)
{
    settle(t);
    strbuf_puts(t->out, text);
    t->n_constraints++;
    if (text[0] == '\\' && (text[1] == 'b' || text[1] == 'B') && t->flags->casing != CASING_ASCII) {
        t->result->used |= 1 << SPENCER_ALNUM;
    }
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

/* The loop ends at the first character that is unassigned, if not before. */
static void check_cases(Translator *t, uint32_t from, uint32_t to)
{
    for (uint32_t c = from; c <= to && !t->result->is_doubtful; c++) {
        doubt_if(t, (regex_disagreement(t->flags, c) & REGEX_CASE) != 0);
    }
}

/* Takes note of a character that means itself. True: it has been written, too. */
static bool fold_case(Translator *t, uint32_t code)
{
    Bracket *b = &t->bracket;
    const uint32_t first = b->in_range ? (uint32_t)b->last : code;
    if (b->in_range) {
        use_number(t, first > code ? first : code);
    }
    if (b->open) {
        b->last = b->in_range ? -1 : (int64_t)code;
        b->in_range = false;
    }
    if (!t->flags->nocase) {
        return false;
    }
    if (t->flags->casing != CASING_ASCII) {
        check_cases(t, first, code);
        return false;
    }
    const uint32_t letters = letters_in(first, code);
    if (b->open) {
        b->letters |= letters;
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
    use_number(t, code);
    if (!fold_case(t, code)) {
        strbuf_printf(t->out, "\\x{%x}", code);
    }
}

static void put_char(Translator *t)
{
    unsigned n = 1;
    uint32_t code = (uint8_t)*t->p;
    if (code > INT8_MAX) {
        code = utf8_decode(t->p, (size_t)(t->end - t->p), &n);
        doubt_if(t, t->flags->extended && regex_is_in_class(t->flags, SPENCER_SPACE, code));
    }
    if (ispunct((uint8_t)*t->p)) {
        strbuf_putc(t->out, '\\');
    }
    if (!fold_case(t, code)) {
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
        fail(t);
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
    } else if (c == 'c' && t->p < t->end && peek(t, 0) <= INT8_MAX) {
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

/*
 * PostgreSQL's engine tries only one way in which a group matches a given text, and has its own rules for a group that is
 * repeated or has constraints. So the engines agree only if the group and the reference stand outside all parentheses.
 */
static void put_reference(Translator *t, const char *number, int len)
{
    begin_atom(t);
    doubt_if(t, len > 1 || depth(t) > 0 || (t->simple_groups >> (*number - '0') & 1) == 0);
    t->has_reference = true;
    t->result->n_repeats++;
    strbuf_puts(t->out, t->flags->nocase ? "(?i:" : "(?:");
    if (t->flags->nocase && t->flags->casing == CASING_ASCII) {
        strbuf_printf(t->out, "(?C{%.*s})", len, number); /* on_reference in regex_pcre.c */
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
    use_number(t, t->p - from > 2 ? UINT8_MAX : 0);
    put_reference(t, from, (int)(t->p - from));
}

/* ---- classes ---- */

static void note_class(Translator *t, SpencerClass kind)
{
    if (t->flags->casing != CASING_ASCII) {
        t->result->used |= (RegexProperties)(1U << kind);
    }
}

/* Writes the members of [[:space:]], or all other characters, for a bracket expression. */
static void put_spaces(Translator *t, bool is_negated)
{
    if (t->flags->casing == CASING_FULL && !is_negated) {
        strbuf_puts(t->out, "\\t-\\r\\x1c-\\x20\\x85\\xa0\\x{1680}\\x{2000}-\\x{200a}\\x{2028}-\\x{2029}\\x{202f}\\x{205f}\\x{3000}");
    } else if (t->flags->casing == CASING_FULL) {
        strbuf_puts(t->out, "\\x00-\\x08\\x0e-\\x1b\\x21-\\x84\\x86-\\x9f\\xa1-\\x{167f}\\x{1681}-\\x{1fff}\\x{200b}-\\x{2027}"
                            "\\x{202a}-\\x{202e}\\x{2030}-\\x{205e}\\x{2060}-\\x{2fff}\\x{3001}-\\x{10ffff}");
    } else if (!is_negated) {
        strbuf_puts(t->out, "\\t-\\r\\x20\\x{1680}\\x{2000}-\\x{2006}\\x{2008}-\\x{200a}\\x{2028}-\\x{2029}\\x{205f}\\x{3000}");
    } else {
        strbuf_puts(t->out, "\\x00-\\x08\\x0e-\\x1f\\x21-\\x{167f}\\x{1681}-\\x{1fff}\\x{2007}\\x{200b}-\\x{2027}"
                            "\\x{202a}-\\x{205e}\\x{2060}-\\x{2fff}\\x{3001}-\\x{10ffff}");
    }
}

/* In a bracket expression, a class cannot be an end of a range. */
static void begin_class(Translator *t)
{
    doubt_if(t, t->bracket.in_range);
    t->bracket.last = -1;
    t->bracket.in_range = false;
}

/* \d, \s, \w and their opposites. To libc only those of ASCII are digits, in any locale. */
static void put_class(Translator *t, int letter)
{
    const bool is_space = tolower(letter) == 's';
    begin_class(t);
    if (is_space && t->flags->has_postgres_regex && t->flags->casing != CASING_ASCII) {
        strbuf_puts(t->out, t->bracket.open ? "" : "[");
        put_spaces(t, letter == 'S');
        strbuf_puts(t->out, t->bracket.open ? "" : "]");
    } else if (t->flags->casing == CASING_SIMPLE && letter == 'd') {
        strbuf_puts(t->out, t->bracket.open ? "0-9" : "[0-9]");
    } else if (t->flags->casing == CASING_SIMPLE && letter == 'D') {
        strbuf_puts(t->out, t->bracket.open ? "\\x00-\\x2f\\x3a-\\x{10ffff}" : "[^0-9]");
    } else {
        const SpencerClass other = tolower(letter) == 'd' ? SPENCER_DIGIT : SPENCER_ALNUM;
        note_class(t, is_space ? SPENCER_SPACE : other);
        strbuf_printf(t->out, "\\%c", letter);
    }
}

/* A class whose members depend on the locale, and the general categories for it (categories_of in regex_classes.c). */
typedef struct NamedClass {
    const char *name;
    SpencerClass kind;
    const char *categories;
    const char *of_ascii; /* PCRE2 10.42 misreads its own names for these behind \D, \S or \W. */
} NamedClass;

static const NamedClass *named_class(Str name)
{
    static const NamedClass classes[] = {
        {"alpha", SPENCER_ALPHA, "\\p{L}", "a-zA-Z"},
        {"alnum", SPENCER_ALNUM, "\\p{Xan}", "0-9a-zA-Z"},
        {"word", SPENCER_ALNUM, "\\w", "\\w"},
        {"upper", SPENCER_UPPER, "\\p{Lu}", "A-Z"},
        {"lower", SPENCER_LOWER, "\\p{Ll}", "a-z"},
        {"graph", SPENCER_GRAPH, "\\p{Xan}\\p{P}\\p{S}\\p{M}", "\\x21-\\x7e"},
        {"print", SPENCER_PRINT, "\\p{Xan}\\p{Zs}\\p{P}\\p{S}\\p{M}", "\\x20-\\x7e"},
        {"punct", SPENCER_PUNCT, "\\p{P}", "\\x21-\\x2f\\x3a-\\x40\\x5b-\\x60\\x7b-\\x7e"},
    };
    for (size_t i = 0; i < ARRAY_LEN(classes); i++) {
        if (str_eq(name, str_from(classes[i].name))) {
            return &classes[i];
        }
    }
    return NULL;
}

/* Writes a class that PostgreSQL defines alike in all locales. false: it has none of that name. */
static bool put_fixed_class(Translator *t, Str name)
{
    static const char *const members[][2] = {{"ascii", "\\x00-\\x7f"},
                                             {"blank", "\\t\\x20"},
                                             {"cntrl", "\\x00-\\x1f\\x7f-\\x9f"},
                                             {"xdigit", "0-9a-fA-F"}};
    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        if (str_eq(name, str_from(members[i][0]))) {
            strbuf_puts(t->out, members[i][1]);
            return true;
        }
    }
    return false;
}

/* Writes [:name:] in a bracket expression. */
static void put_named_class(Translator *t, Str name)
{
    const bool is_of_one_case = str_eq(name, STR_LIT("lower")) || str_eq(name, STR_LIT("upper"));
    if (is_of_one_case && t->flags->nocase) {
        name = STR_LIT("alpha");
    }
    const NamedClass *known = named_class(name);
    begin_class(t);
    use_number(t, str_eq(name, STR_LIT("cntrl")) ? UINT8_MAX : 0);
    if (str_eq(name, STR_LIT("digit"))) {
        put_class(t, 'd');
    } else if (!t->flags->has_postgres_regex) {
        t->result->used |= 1 << SPENCER_ALPHA; /* Any class makes such a database look for more than ASCII. */
        /* Beside other members, PCRE2 10.42 reads these in two ways: as machine code and in its interpreter. */
        doubt_if(t, known != NULL && t->flags->casing != CASING_ASCII &&
                        (known->kind == SPENCER_GRAPH || known->kind == SPENCER_PRINT || known->kind == SPENCER_PUNCT));
        strbuf_printf(t->out, "[:%.*s:]", (int)name.len, name.p);
    } else if (str_eq(name, STR_LIT("space"))) {
        put_class(t, 's');
    } else if (known != NULL && t->flags->casing == CASING_ASCII) {
        strbuf_puts(t->out, known->of_ascii);
    } else if (known != NULL) {
        note_class(t, known->kind);
        strbuf_puts(t->out, known->categories);
        strbuf_puts(t->out, known->kind == SPENCER_PUNCT && t->flags->casing == CASING_SIMPLE ? "\\p{S}" : "");
    } else if (!put_fixed_class(t, name)) {
        fail(t);
    }
}

/* ---- escapes outside brackets ---- */

static void escape(Translator *t)
{
    static const char constraints[] = "mMyYAZ";
    static const char *const words[] = {"\\b(?=\\w)", "\\b(?<=\\w)", "\\b", "\\B", "\\A", "\\z"};
    t->p++;
    int c = peek(t, 0);
    const char *at = c > 0 ? strchr(constraints, c) : NULL;
    if (c < 0) {
        fail(t);
    } else if (t->flags->syntax != REGEX_ARE) {
        begin_atom(t);
        put_char(t);
    } else if (at != NULL) {
        put_constraint(t, words[at - constraints]);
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
            fail(t);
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
        fail(t);
    } else if (kind == ':') {
        if (n == 0 || *name == '^') {
            fail(t);
            return;
        }
        t->p = end + 2;
        put_named_class(t, (Str){name, n});
    } else if (n > 0 && utf8_length(name, n) == 1) {
        doubt_if(t, true);
        t->p = name;
        put_char(t);
        t->p = end + 2;
    } else {
        fail(t);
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
        doubt_if(t, true);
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
        put_constraint(t, t->p[2] == '<' ? "\\b(?=\\w)" : "\\b(?<=\\w)");
        t->p += 6;
        return;
    }
    strbuf_putc(t->out, '[');
    t->bracket = (Bracket){.open = true, .last = -1};
    if (peek(t, 0) == '^') {
        strbuf_puts(t->out, t->flags->stops ? "^\\n" : "^");
        t->result->has_negation = true;
        t->p++;
    }
    for (bool first = true; peek(t, 0) != ']' || first; first = false) {
        int c = peek(t, 0), next = peek(t, 1);
        if (c < 0) {
            fail(t);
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
                fail(t);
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
        fail(t);
        return;
    }
    if (from > MOST || to > MOST || from > to) {
        fail(t);
        return;
    }
    doubt_if(t, to == 0); /* PostgreSQL drops the atom, and with it what it prefers. */
    t->p++;
    strbuf_putc(t->out, '}');
}

static void quantifier(Translator *t, char kind)
{
    bool fixed = false;
    if (!t->atom) {
        fail(t);
        return;
    }
    t->p++;
    t->result->n_repeats += kind != '?';
    if (t->closed_group != 0) {
        t->simple_groups &= ~(1U << t->closed_group);
    }
    doubt_if(t, t->is_after_constraint);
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
    fail(t);
    return 0;
}

static void open_group(Translator *t)
{
    settle(t);
    t->p++;
    size_t n = group_kind(t);
    bool outside = !t->levels.failed && !level(t)->constraint;
    const bool is_lookaround = n > 0 && t->p[1] != ':';
    Level inner = {.constraint = !outside || is_lookaround,
                   .is_lookaround = is_lookaround,
                   .n_constraints_before = t->n_constraints};
    if (n == 0 && outside) {
        inner.group = ++t->n_groups;
    }
    t->n_constraints += is_lookaround;
    t->result->has_negation |= is_lookaround && t->p[n - 1] == '!';
    strbuf_puts(t->out, n == 0 && !outside ? "(?:" : "(");
    strbuf_append(t->out, t->p, n);
    strbuf_append(&t->levels, &inner, sizeof inner);
    t->p += n;
    t->only_lists = true;
    if (depth(t) > t->result->depth_max) {
        t->result->depth_max = (uint32_t)depth(t);
    }
}

static void close_group(Translator *t)
{
    settle(t);
    t->p++;
    if (t->levels.failed || t->levels.len <= sizeof(Level)) {
        fail(t);
        return;
    }
    const Level inner = *level(t);
    t->levels.len -= sizeof inner;
    strbuf_putc(t->out, ')');
    t->atom = !inner.constraint || level(t)->constraint; /* a constraint cannot be repeated, and prefers nothing */
    t->greed = !t->atom ? NONE : inner.branches ? LONGEST : inner.greed;
    t->only_lists = false;
    t->is_after_constraint = inner.is_lookaround;
    if (inner.group != 0 && inner.group <= 9 && depth(t) == 0 && t->n_constraints == inner.n_constraints_before) {
        t->simple_groups |= 1U << inner.group;
        t->closed_group = inner.group;
    }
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
        t->result->n_branches++;
        strbuf_putc(t->out, c);
        t->p++;
        return;
    case '{':
        if (!isdigit(peek(t, 1))) {
            doubt_if(t, t->flags->extended); /* Blanks may stand before the number. */
            break;
        }
        quantifier(t, c);
        return;
    case '*':
    case '+':
    case '?': quantifier(t, c); return;
    case '^':
    case '$':
        put_constraint(t, c == '^' ? "^" : "$");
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
            put_constraint(t, next == '<' ? "\\b(?=\\w)" : "\\b(?<=\\w)");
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
        put_constraint(t, c == '^' ? "^" : "$");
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
static bool embedded(Str *io, RegexFlags *flags)
{
    size_t at = 2;
    if (io->len < 3 || memcmp(io->p, "(?", 2) != 0 || !isalpha((uint8_t)io->p[2])) {
        return true;
    }
    for (; at < io->len && isalpha((uint8_t)io->p[at]); at++) {
        if (!regex_option(io->p[at], flags)) {
            return false;
        }
        flags->syntax = io->p[at] == 'e' ? REGEX_ERE : flags->syntax;
    }
    if (at == io->len || io->p[at] != ')') {
        return false;
    }
    *io = (Str){io->p + at + 1, io->len - at - 1};
    return true;
}

static bool directors(Str *io, RegexFlags *flags)
{
    if (io->len >= 3 && memcmp(io->p, "***", 3) == 0) {
        char kind = io->len > 3 ? io->p[3] : '\0';
        if (kind != '=' && kind != ':') {
            return false;
        }
        flags->literal = kind == '=';
        flags->syntax = REGEX_ARE;
        *io = (Str){io->p + 4, io->len - 4};
    }
    return flags->literal || flags->syntax != REGEX_ARE || embedded(io, flags);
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

/* Walks over a pattern that is not literal. */
static void walk(Translator *t)
{
    const Level whole = {0};
    strbuf_append(&t->levels, &whole, sizeof whole);
    while (t->p < t->end && !t->levels.failed) {
        if (skip(t)) {
            continue;
        }
        if (t->flags->syntax == REGEX_BRE) {
            basic_step(t);
        } else {
            step(t);
        }
    }
    if (t->has_failed || t->levels.failed) {
        return;
    }
    settle(t);
    t->has_failed = depth(t) > 0;
    t->result->prefers_shortest = !level(t)->branches && level(t)->greed == SHORTEST;
    doubt_if(t, t->flags->syntax != REGEX_ARE || (t->has_reference && level(t)->branches));
}

bool regex_translate(Str pattern, RegexFlags *io_flags, StrBuf *out_text, RegexTranslation *out)
{
    const RegexFlags given = *io_flags;
    if (!given.literal && !directors(&pattern, io_flags)) {
        return false;
    }
    Translator t = {.p = pattern.p,
                    .end = pattern.p + pattern.len,
                    .flags = io_flags,
                    .out = out_text,
                    .only_lists = true,
                    .result = out};
    *out = (RegexTranslation){.used = io_flags->nocase && io_flags->casing != CASING_ASCII ? REGEX_CASE : 0};
    doubt_if(&t, given.literal && (given.extended || given.stops || given.anchors));
    doubt_if(&t, io_flags->nocase && io_flags->is_turkic);
    if (io_flags->literal) {
        while (t.p < t.end) {
            put_char(&t);
        }
        return true;
    }
    strbuf_init(&t.levels, out_text->budget);
    walk(&t);
    out_text->failed |= t.levels.failed;
    strbuf_done(&t.levels);
    return !t.has_failed;
}
