/*
 * types/extensions/pg_trgm/trigram.c: finds the trigrams of texts and patterns.
 */
#include "types/extensions/pg_trgm/trigram.h"

#include <zlib.h>

#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "types/extensions/letters.h"

enum { SIGN_BITS = 0x808080 }; /* flipped, because PostgreSQL compares the bytes as signed */
enum { UNKNOWN = 0 };          /* instead of a character: a pattern allows several there */

/* Takes characters one at a time, and notes each trigram whose three characters it knows. */
typedef struct Collector {
    Trigrams found;
    uint32_t last[2]; /* both blanks outside of a word */
} Collector;

/* The hash is PostgreSQL's, which show_trgm makes visible: the table of CRC-32 in the loop for the other bit order. */
static uint32_t pack(uint32_t a, uint32_t b, uint32_t c)
{
    if ((a | b | c) < 0x80) {
        return (a << 16 | b << 8 | c) ^ SIGN_BITS;
    }
    const z_crc_t *table = get_crc_table();
    char bytes[3 * 4];
    unsigned len = utf8_encode(a, bytes);
    len += utf8_encode(b, bytes + len);
    len += utf8_encode(c, bytes + len);
    uint32_t crc = UINT32_MAX;
    for (unsigned i = 0; i < len; i++) {
        crc = (uint32_t)table[(crc >> 24) ^ (uint8_t)bytes[i]] ^ crc << 8;
    }
    return __builtin_bswap32(~crc) >> 8 ^ SIGN_BITS;
}

/* Each character and the end of the text give at most one trigram. */
static Status collector_open(FnCtx *fx, Str text, Collector *out)
{
    *out = (Collector){{arena_alloc(fx->arena, (text.len + 1) * sizeof(uint32_t)), 0}, {' ', ' '}};
    return out->found.v != NULL ? ST_OK : ctx_nomem(fx->cx, text.len * sizeof(uint32_t));
}

static void collect(Collector *k, uint32_t given)
{
    const uint32_t c = given == UNKNOWN ? UNKNOWN : char_is_alnum(given) ? char_lower(given) : ' ';
    const uint32_t a = k->last[0], b = k->last[1];
    if (a != UNKNOWN && b != UNKNOWN && c != UNKNOWN && (b != ' ' || c != ' ')) {
        k->found.v[k->found.n++] = pack(a, b, c) | (b == ' ' ? (uint32_t)TRIGRAM_STARTS_WORD : 0) |
                                   (c == ' ' ? (uint32_t)TRIGRAM_ENDS_WORD : 0);
    }
    k->last[0] = c == ' ' ? c : b;
    k->last[1] = c;
}

Status trigram_sequence(FnCtx *fx, Str text, Trigrams *out)
{
    Collector k;
    TRY(collector_open(fx, text, &k));
    while (text.len > 0) {
        collect(&k, take_char(&text));
        TRY(ctx_work(fx->cx, 2));
    }
    collect(&k, ' ');
    *out = k.found;
    return ST_OK;
}

static int by_value(const void *a, const void *b, void *unused)
{
    (void)unused;
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Most texts are names and titles, which an insertion sort does fastest. */
static Status sort(Ctx *cx, Trigrams *t)
{
    enum { FEW = 64 };
    if (t->n > FEW) {
        return sort_array(cx, t->v, t->n, sizeof *t->v, by_value, NULL);
    }
    for (uint32_t i = 1; i < t->n; i++) {
        const uint32_t item = t->v[i];
        uint32_t at = i;
        for (; at > 0 && t->v[at - 1] > item; at--) {
            t->v[at] = t->v[at - 1];
        }
        t->v[at] = item;
    }
    return ST_OK;
}

static Status make_set(Ctx *cx, Trigrams t, Trigrams *out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < t.n; i++) {
        t.v[i] &= TRIGRAM_MASK;
    }
    TRY(sort(cx, &t));
    for (uint32_t i = 0; i < t.n; i++) {
        if (n == 0 || t.v[n - 1] != t.v[i]) {
            t.v[n++] = t.v[i];
        }
    }
    *out = (Trigrams){t.v, n};
    return ST_OK;
}

Status trigram_set(FnCtx *fx, Str text, Trigrams *out)
{
    Trigrams all = {NULL, 0};
    TRY(trigram_sequence(fx, text, &all));
    return make_set(fx->cx, all, out);
}

/*
 * A character of a pattern. Under ILIKE a locale may match it with characters that char_lower does not map to the same,
 * or with several: the Greek final sigma, and the dotted and dotless i with its combining dot. Those count as unknown.
 */
static void collect_literal(Collector *k, uint32_t c)
{
    const uint32_t lower = char_lower(c);
    const bool varies = lower == 0x3c2 || lower == 0x3c3 || c == 0x130 || c == 0x131 || c == 0x307;
    const bool shares_capital = c >= 0x80 && char_lower((uint32_t)u_toupper((UChar32)c)) != lower; /* as µ and μ do */
    collect(k, varies || shares_capital ? UNKNOWN : c);
}

Status trigram_set_of_like(FnCtx *fx, Str pattern, Trigrams *out)
{
    Collector k;
    TRY(collector_open(fx, pattern, &k));
    while (pattern.len > 0) {
        const uint32_t c = take_char(&pattern);
        collect_literal(&k, c == '%' || c == '_' ? UNKNOWN : c == '\\' && pattern.len > 0 ? take_char(&pattern) : c);
        TRY(ctx_work(fx->cx, 2));
    }
    collect(&k, ' ');
    return make_set(fx->cx, k.found, out);
}

/* ---- regular expressions ---- */

static bool starts_with_any(Str text, const char *characters)
{
    return text.len > 0 && strchr(characters, text.p[0]) != NULL;
}

/* Takes the rest of a bracket expression off the pattern. A "]" at its start, or in "[:name:]", does not end it. */
static void skip_brackets(Str *io)
{
    for (const char *c = "^]"; *c != '\0'; c++) {
        const bool is_next = io->len > 0 && io->p[0] == *c;
        *io = (Str){io->p + is_next, io->len - is_next};
    }
    for (unsigned open = 1; open > 0 && io->len > 0;) {
        const uint32_t c = take_char(io);
        if (c == '\\' && io->len > 0) {
            (void)take_char(io);
        }
        open += c == '[' && starts_with_any(*io, ":.=");
        open -= c == ']';
    }
}

/* Takes one element off the pattern, and returns the character that it stands for, or UNKNOWN. */
static uint32_t take_atom(Str *io, unsigned *io_depth)
{
    const uint32_t c = take_char(io);
    switch (c) {
    case '(': ++*io_depth; return UNKNOWN;
    case ')': *io_depth -= *io_depth > 0; return UNKNOWN;
    case '[': skip_brackets(io); return UNKNOWN;
    case '{':
        while (starts_with_any(*io, "0123456789,}")) {
            if (take_char(io) == '}') {
                break;
            }
        }
        return UNKNOWN;
    case '\\': {
        const uint32_t escaped = io->len > 0 ? take_char(io) : UNKNOWN;
        /* The digits of a code or a back reference, and the character after \c, are no literal text. */
        const bool has_digits = escaped < 0x80 && escaped != UNKNOWN && strchr("xuU0123456789", (int)escaped) != NULL;
        while (has_digits && starts_with_any(*io, "0123456789abcdefABCDEF")) {
            (void)take_char(io);
        }
        if (escaped == 'c' && io->len > 0) {
            (void)take_char(io);
        }
        return char_is_alnum(escaped) ? UNKNOWN : escaped;
    }
    case '^':
    case '$': return ' ';
    default: return c < 0x80 && strchr(".*+?", (int)c) != NULL ? UNKNOWN : c;
    }
}

/* Options and comments change what the rest means, and a collating element can hide a bracket. */
bool trigram_regex_is_plain(Str pattern)
{
    for (const char *p = pattern.p; p + 2 < pattern.p + pattern.len; p++) {
        const bool is_group = p[0] == '(' && p[1] == '?' && strchr(":=!<", p[2]) == NULL;
        const bool hides_bracket = p[0] == '[' && (p[1] == '.' || p[1] == '=') && p[2] == ']' &&
                                   p + 4 < pattern.p + pattern.len && p[3] == p[1] && p[4] == ']';
        if ((is_group && !(p[2] == 'i' && p + 3 < pattern.p + pattern.len && p[3] == ')')) ||
            memcmp(p, "***", 3) == 0 || hides_bracket) {
            return false;
        }
    }
    return true;
}

Str trigram_regex_alternative(Str *io_pattern, bool *out_is_last)
{
    Str rest = *io_pattern;
    for (unsigned depth = 0; rest.len > 0 && (rest.p[0] != '|' || depth > 0);) {
        (void)take_atom(&rest, &depth);
    }
    const Str first = {io_pattern->p, io_pattern->len - rest.len};
    *out_is_last = rest.len == 0;
    *io_pattern = *out_is_last ? rest : (Str){rest.p + 1, rest.len - 1};
    return first;
}

bool trigram_regex_group(Str *io_alternative, Str *out_content)
{
    Str *rest = io_alternative;
    while (rest->len > 0) {
        unsigned depth = 0;
        (void)take_atom(rest, &depth);
        const bool is_group = depth > 0;
        const char *begin = rest->p;
        while (depth > 0 && rest->len > 0) {
            (void)take_atom(rest, &depth);
        }
        if (!is_group || depth > 0 || starts_with_any(*rest, "*?{")) {
            continue;
        }
        const Str content = {begin, (size_t)(rest->p - begin) - 1};
        const size_t marks = content.len >= 2 && memcmp(content.p, "?:", 2) == 0 ? 2 : 0;
        if (marks > 0 || !starts_with_any(content, "?")) { /* The others look ahead or behind. */
            *out_content = (Str){content.p + marks, content.len - marks};
            return true;
        }
    }
    return false;
}

Status trigram_set_of_regex(FnCtx *fx, Str alternative, Trigrams *out)
{
    Collector k;
    unsigned depth = 0;
    TRY(collector_open(fx, alternative, &k));
    collect(&k, UNKNOWN);
    while (alternative.len > 0) {
        ASSERT(alternative.p[0] != '|' || depth > 0);
        const uint32_t c = take_atom(&alternative, &depth);
        collect_literal(&k, depth > 0 || starts_with_any(alternative, "*?{") ? UNKNOWN : c);
        TRY(ctx_work(fx->cx, 4));
    }
    return make_set(fx->cx, k.found, out);
}

void trigram_show(uint32_t trigram, StrBuf *out)
{
    const uint32_t bits = trigram ^ SIGN_BITS;
    const char bytes[3] = {(char)(bits >> 16), (char)(bits >> 8), (char)bits};
    for (size_t i = 0; i < sizeof bytes; i++) {
        if (bytes[i] != ' ' && ((uint8_t)bytes[i] >= 0x80 || !char_is_alnum((uint8_t)bytes[i]))) {
            strbuf_printf(out, "0x%06x", bits);
            return;
        }
    }
    strbuf_append(out, bytes, sizeof bytes);
}
