/*
 * types/text/rule_cost.c: see rule_cost.h. The syntax is that of Unicode's UTS #35, part 5, section 3.
 */
#include "types/text/rule_cost.h"

#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/uset.h>
#include <unicode/ustring.h>

#include "base/map.h"

enum { SPELLINGS_MAX = 1 << 13, DECOMPOSITION_UNITS_MAX = 16 };

typedef struct Estimate {
    const UNormalizer2 *nfd;
    U64Map aliases; /* a character -> how many others decompose to it alone, as the Kelvin sign does to K */
    double total;   /* spellings of the strings before this one */
    double product; /* of this string, without its last segment */
    double orders;  /* of that segment, which is a character and those that can combine with it */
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

static bool find_aliases(Estimate *e)
{
    UErrorCode code = U_ZERO_ERROR;
    e->nfd = unorm2_getNFDInstance(&code);
    const USet *excluded = u_getBinaryPropertySet(UCHAR_FULL_COMPOSITION_EXCLUSION, &code);
    for (int32_t i = 0, n = U_SUCCESS(code) ? uset_size(excluded) : 0; i < n; i++) {
        UChar32 parts[DECOMPOSITION_UNITS_MAX];
        uint64_t count = 0;
        if (decompose(e, uset_charAt(excluded, i), parts) == 1) {
            (void)u64map_get(&e->aliases, (uint64_t)parts[0], &count);
            if (!u64map_put(&e->aliases, (uint64_t)parts[0], count + 1)) {
                return false;
            }
        }
    }
    return U_SUCCESS(code);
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
        uint64_t aliases = 0;
        if (u_hasBinaryProperty(parts[i], UCHAR_SEGMENT_STARTER)) {
            end_segment(e);
        }
        e->orders *= ++e->segment_len;
        (void)u64map_get(&e->aliases, (uint64_t)parts[i], &aliases);
        e->product *= (double)(1 + aliases);
    }
}

static void end_string(Estimate *e)
{
    end_segment(e);
    e->total += e->product - 1;
    e->product = 1;
}

static bool ends_comment(UChar32 c)
{
    return c == '\n' || c == '\f' || c == '\r' || c == 0x85 || c == 0x2028 || c == 0x2029;
}

/* A string runs from one operator to the next, with its prefix. After "*" each character is a string of its own. */
static void add_rules(Estimate *e, Str rules)
{
    bool is_quoted = false, is_escaped = false, is_comment = false, is_list = false;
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
        } else if (!is_literal && c > 0 && c <= INT8_MAX && strchr("&<=;,*[]", c) != NULL) {
            end_string(e);
            is_list = c == '*' || c == '[';
        } else if (!is_list && !is_escaped) {
            add_character(e, c);
        }
    }
    end_string(e);
}

Status collation_rules_check_cost(Ctx *cx, Str rules)
{
    Estimate e = {.product = 1, .orders = 1};
    u64map_init(&e.aliases, cx->budget);
    const bool has_aliases = find_aliases(&e);
    if (has_aliases) {
        add_rules(&e, rules);
    }
    u64map_done(&e.aliases);
    if (!has_aliases) {
        return ctx_nomem(cx, rules.len);
    }
    if (e.total <= SPELLINGS_MAX) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "ICU rules are too complex");
    err_detail(cx->err, "Their strings have more than %d canonically equivalent spellings.", SPELLINGS_MAX);
    return st;
}
