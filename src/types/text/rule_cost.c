/*
 * types/text/rule_cost.c: see rule_cost.h. The syntax is that of Unicode's UTS #35, part 5, section 3.
 */
#include "types/text/rule_cost.h"

#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/uset.h>
#include <unicode/ustring.h>

#include "base/map.h"

enum { SPELLINGS_MAX = 1 << 13, DECOMPOSITION_UNITS_MAX = 16, GROUPS = 256 };

typedef struct Estimate {
    const UNormalizer2 *nfd;
    U64Map aliases;           /* a character -> how many others decompose to it alone, as the Kelvin sign does to K */
    U64Map composites;        /* a character -> how many others decompose to it and marks */
    double spellings[GROUPS]; /* of the strings before this one, grouped by their first character */
    UChar32 first;            /* of this string, after its prefix; 0 = none yet */
    double product;           /* of this string, without its last segment */
    double orders;            /* of that segment, which is a character and those that can combine with it */
    UChar32 starter;          /* of that segment */
    unsigned segment_len;
} Estimate;

/* Returns the number of code points. */
static unsigned decompose(const Estimate *e, UChar32 c, UChar32 out[DECOMPOSITION_UNITS_MAX])
{
    UErrorCode code = U_ZERO_ERROR;
    UChar units[DECOMPOSITION_UNITS_MAX];
    const int32_t n_units = unorm2_getDecomposition(e->nfd, c, units, DECOMPOSITION_UNITS_MAX, &code);
    int32_t n = 0;
    if (n_units > 0) {
        (void)u_strToUTF32(out, DECOMPOSITION_UNITS_MAX, &n, units, n_units, &code);
    }
    if (n > 0 && U_SUCCESS(code)) {
        return (unsigned)n;
    }
    out[0] = c;
    return 1;
}

static double count_of(const U64Map *counts, UChar32 c)
{
    uint64_t count = 0;
    (void)u64map_get(counts, (uint64_t)c, &count);
    return (double)count;
}

/* Fills `aliases` and `composites`. Returns false without memory. */
static bool count_decompositions(Estimate *e)
{
    UErrorCode code = U_ZERO_ERROR;
    e->nfd = unorm2_getNFDInstance(&code);
    USet *decomposable = uset_openPattern(u"[[:NFD_QC=No:]-[:Hangul:]]", -1, &code);
    bool is_ok = U_SUCCESS(code);
    for (int32_t i = 0, n = is_ok ? uset_size(decomposable) : 0; i < n && is_ok; i++) {
        UChar32 parts[DECOMPOSITION_UNITS_MAX];
        U64Map *counts = decompose(e, uset_charAt(decomposable, i), parts) == 1 ? &e->aliases : &e->composites;
        is_ok = u64map_put(counts, (uint64_t)parts[0], (uint64_t)count_of(counts, parts[0]) + 1);
    }
    uset_close(decomposable);
    return is_ok;
}

static void end_segment(Estimate *e)
{
    e->product *= e->orders + (e->segment_len > 1); /* one more for its composed form */
    e->orders = 1;
    e->segment_len = 0;
}

static void add_character(Estimate *e, UChar32 c)
{
    UChar32 parts[DECOMPOSITION_UNITS_MAX];
    for (unsigned i = 0, n = decompose(e, c, parts); i < n; i++) {
        if (e->segment_len == 0 || u_hasBinaryProperty(parts[i], UCHAR_SEGMENT_STARTER)) {
            end_segment(e);
            e->starter = parts[i];
        } else {
            e->orders *= e->segment_len;
        }
        e->segment_len++;
        e->first = e->first != 0 ? e->first : parts[i];
        e->product *= 1 + count_of(&e->aliases, parts[i]);
    }
}

/* ICU also adds the string with each accented form of its last letter. */
static void end_string(Estimate *e)
{
    const double endings = 1 + (e->segment_len == 1 ? count_of(&e->composites, e->starter) : 0);
    end_segment(e);
    e->spellings[e->first % GROUPS] += e->product * endings - 1;
    e->product = 1;
    e->first = 0;
}

static bool ends_comment(UChar32 c)
{
    return c == '\n' || c == '\f' || c == '\r' || c == 0x85 || c == 0x2028 || c == 0x2029;
}

/*
 * A string runs from one operator to the next, with its prefix. ICU only looks up a reset ("&") and an extension ("/"),
 * and after "*" each character is a string of its own, so these cost little.
 */
static void add_rules(Estimate *e, Str rules)
{
    bool is_quoted = false, is_escaped = false, is_comment = false, is_cheap = false;
    for (size_t at = 0; at < rules.len;) {
        unsigned bytes = 0;
        const UChar32 c = (UChar32)utf8_decode(rules.p + at, rules.len - at, &bytes);
        const bool is_literal = is_escaped || (is_quoted && c != '\'');
        at += bytes;
        is_escaped = !is_literal && !is_comment && c == '\\';
        if (is_comment || (!is_literal && c == '#')) {
            is_comment = !ends_comment(c);
        } else if (!is_literal && c == '\'') {
            is_quoted = !is_quoted;
        } else if (!is_literal && c > 0 && c <= INT8_MAX && strchr("&<=;,*/[]", c) != NULL) {
            end_string(e);
            is_cheap = strchr("<=;,", c) == NULL;
        } else if (!is_literal && c == '|') {
            e->first = 0;
        } else if (!is_cheap && !is_escaped && (is_literal || !u_hasBinaryProperty(c, UCHAR_PATTERN_WHITE_SPACE))) {
            add_character(e, c);
        }
    }
    end_string(e);
}

/* ICU rebuilds the table of a first character for each spelling that it adds to it. */
static double cost_of(const Estimate *e)
{
    double cost = 0;
    for (size_t i = 0; i < GROUPS; i++) {
        cost += e->spellings[i] * e->spellings[i];
    }
    return cost;
}

Status collation_rules_check_cost(Ctx *cx, Str rules)
{
    Estimate e = {.product = 1, .orders = 1};
    u64map_init(&e.aliases, cx->budget);
    u64map_init(&e.composites, cx->budget);
    const bool is_counted = count_decompositions(&e);
    if (is_counted) {
        add_rules(&e, rules);
    }
    u64map_done(&e.aliases);
    u64map_done(&e.composites);
    if (!is_counted) {
        return ctx_nomem(cx, rules.len);
    }
    if (cost_of(&e) <= (double)SPELLINGS_MAX * SPELLINGS_MAX) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "ICU rules are too complex");
    err_detail(cx->err, "Their strings have too many canonically equivalent spellings.");
    return st;
}
