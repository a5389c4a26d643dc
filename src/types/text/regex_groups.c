/*
 * types/text/regex_groups.c: a match and its groups by PostgreSQL's own engine (subprojects/spencer).
 *
 * That engine reads code points, so a subject is decoded once for all its matches. Its classes of characters are those
 * of PCRE2, so that they mean the same in all functions and operators.
 */
#include <spencer.h>
#include <unicode/uchar.h>

#include "base/map.h"
#include "base/try.h"
#include "os/thread.h"
#include "types/text/collator.h"
#include "types/text/regex.h"

struct RegexGroups {
    SpencerHost host;
    SpencerPattern *pattern; /* NULL = not compiled yet */
    const Regex *re;
    Ctx *cx;            /* of the call that runs */
    Status interrupted; /* likewise */
    VEC(uint32_t) text; /* the subject */
    size_t at, at_byte; /* a character of it, and where that begins */
    SpencerSpan spans[];
};

/* ---- the host ---- */

static void *resize(void *arg, void *block, size_t bytes)
{
    return regex_block_resize(block, bytes, ((RegexGroups *)arg)->re->budget);
}

static void release(void *arg, void *block)
{
    regex_block_free(block, ((RegexGroups *)arg)->re->budget);
}

/* The engine may have read the whole text since it last asked. */
static bool must_stop(void *arg)
{
    RegexGroups *g = arg;
    if (g->interrupted == ST_OK) {
        g->interrupted = ctx_work(g->cx, WORK_NODE + g->text.n);
    }
    return g->interrupted != ST_OK;
}

static bool is_too_deep(void)
{
    return !os_stack_ok(OS_STACK_RESERVE);
}

static bool is_in_class(void *arg, SpencerClass kind, uint32_t c)
{
    enum { NEXT_LINE = 0x85 };
    const RegexGroups *g = arg;
    const uint32_t visible = U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK | U_GC_P_MASK | U_GC_S_MASK | U_GC_CF_MASK;
    const uint32_t category = U_GET_GC_MASK((UChar32)c);
    switch (kind) {
    case SPENCER_DIGIT: return category == U_GC_ND_MASK && (c <= '9' || g->re->flags.casing == CASING_FULL);
    case SPENCER_ALPHA: return (category & U_GC_L_MASK) != 0;
    case SPENCER_ALNUM: return (category & (U_GC_L_MASK | U_GC_N_MASK)) != 0;
    case SPENCER_UPPER: return category == U_GC_LU_MASK;
    case SPENCER_LOWER: return category == U_GC_LL_MASK;
    case SPENCER_GRAPH: return (category & visible) != 0;
    case SPENCER_PRINT: return (category & (visible | U_GC_ZS_MASK)) != 0;
    case SPENCER_PUNCT: return (category & (U_GC_P_MASK | (c <= '~' ? U_GC_S_MASK : 0))) != 0;
    case SPENCER_SPACE: return (category & U_GC_Z_MASK) != 0 || (c >= '\t' && c <= '\r') || c == NEXT_LINE;
    }
    return false;
}

static uint32_t in_case(uint32_t c, bool upper)
{
    return (uint32_t)(upper ? u_toupper((UChar32)c) : u_tolower((UChar32)c));
}

static Status check_outcome(const RegexGroups *g, int outcome, const char *what)
{
    char message[100];
    if (g->interrupted != ST_OK || outcome == SPENCER_OK || outcome == SPENCER_NO_MATCH) {
        return g->interrupted;
    }
    if (outcome == SPENCER_NO_MEMORY) {
        return ctx_nomem(g->cx, 0);
    }
    spencer_message(outcome, message, sizeof message);
    return err_set(g->cx->err, ST_INVALID_REGULAR_EXPRESSION, "%s: %s", what, message);
}

/* ---- characters and bytes ---- */

static Status decode(RegexGroups *g, Str s)
{
    g->text.n = g->at = g->at_byte = 0;
    if (!VEC_RESERVE(&g->text, s.len + 1)) {
        return ctx_nomem(g->cx, s.len * sizeof *g->text.v);
    }
    ASSERT(g->text.v != NULL);
    for (size_t at = 0; at < s.len;) {
        const uint8_t first = (uint8_t)s.p[at];
        unsigned bytes = 1;
        g->text.v[g->text.n++] = first <= INT8_MAX ? first : utf8_decode(s.p + at, s.len - at, &bytes);
        at += bytes;
        TRY(ctx_round(g->cx, g->text.n));
    }
    g->text.v[g->text.n] = 0;
    return ST_OK;
}

/* Searches go forwards through a subject, so each byte is counted once. */
static void move_to_byte(RegexGroups *g, Str s, size_t byte)
{
    ASSERT(byte >= g->at_byte);
    g->at += utf8_length(s.p + g->at_byte, byte - g->at_byte);
    g->at_byte = byte;
}

static PCRE2_SIZE byte_of(const RegexGroups *g, Str s, long character)
{
    if (character < 0) {
        return PCRE2_UNSET;
    }
    ASSERT((size_t)character >= g->at);
    return g->text.n == s.len
               ? (size_t)character
               : g->at_byte + utf8_prefix_bytes(s.p + g->at_byte, s.len - g->at_byte, (size_t)character - g->at);
}

/* ---- matching ---- */

static RegexGroups *groups_new(const Regex *re)
{
    RegexGroups *g = regex_block_resize(NULL, sizeof *g + (regex_groups(re) + 1) * sizeof *g->spans, re->budget);
    if (g != NULL) {
        *g = (RegexGroups){.host = {g, re->flags.casing == CASING_ASCII, resize, release, must_stop, is_too_deep,
                                    is_in_class, in_case},
                           .re = re,
                           .text = {.budget = re->budget}};
    }
    return g;
}

void regex_groups_free(RegexGroups *g)
{
    if (g != NULL) {
        spencer_free(g->pattern);
        VEC_DONE(&g->text);
        regex_block_free(g, g->re->budget);
    }
}

static Status compile(RegexGroups *g)
{
    const RegexFlags *f = &g->re->flags;
    const SpencerOptions options = {f->syntax == REGEX_BRE, f->nocase, f->extended, f->stops, f->anchors};
    ASSERT(!f->literal);
    TRY(decode(g, (Str){g->re->pattern, g->re->pattern_len}));
    return check_outcome(g, spencer_compile(&g->host, g->text.v, g->text.n, options, &g->pattern),
                         "invalid regular expression");
}

Status regex_find_groups(Ctx *cx, Regex *re, Str s, size_t start, bool *out_found)
{
    RegexGroups *g = re->groups = re->groups != NULL ? re->groups : groups_new(re);
    if (g == NULL) {
        return ctx_nomem(cx, sizeof *g);
    }
    g->cx = cx;
    g->interrupted = ST_OK;
    if (g->pattern == NULL) {
        TRY(compile(g));
    }
    if (!re->knows_subject) {
        TRY(decode(g, s));
        re->knows_subject = true;
    }
    move_to_byte(g, s, start);
    const size_t n_spans = regex_groups(re) + 1;
    const int outcome = spencer_match(g->pattern, g->text.v, g->text.n, g->at, n_spans, g->spans);
    TRY(check_outcome(g, outcome, "regular expression failed"));
    *out_found = outcome == SPENCER_OK;
    PCRE2_SIZE *bytes = pcre2_get_ovector_pointer(re->data);
    for (size_t i = 0; *out_found && i < n_spans; i++) {
        bytes[2 * i] = byte_of(g, s, g->spans[i].from);
        bytes[2 * i + 1] = byte_of(g, s, g->spans[i].to);
    }
    return ST_OK;
}
