/*
 * types/text/regex_classes.c: the classes and cases of characters in regular expressions.
 *
 * As in PostgreSQL, they are glibc's under a libc locale, and ICU's under an ICU locale. A database from before format 7
 * has Unicode's general categories under both. The engine itself leaves out all but ASCII under the locale C.
 *
 * PCRE2 knows only the general categories, and Unicode's case folding. That gives the same answers for most characters,
 * so a subject is checked for the others before PCRE2 may search it.
 */
#include <stdlib.h>
#include <unicode/uchar.h>

#include "base/try.h"
#include "types/text/collator.h"
#include "types/text/glibc_classes.h"
#include "types/text/regex_int.h"
#include "types/text/text_part.h"

enum { ALL_PROPERTIES = 2 * REGEX_CASE - 1 };
enum { NEXT_LINE = 0x85, CAPITAL_DOTTED_I = 0x130, SMALL_DOTLESS_I = 0x131 };

/* ---- classes ---- */

static bool is_in_category(const RegexFlags *flags, SpencerClass kind, uint32_t c)
{
    const uint32_t visible = U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK | U_GC_P_MASK | U_GC_S_MASK | U_GC_CF_MASK;
    const uint32_t category = U_GET_GC_MASK((UChar32)c);
    switch (kind) {
    case SPENCER_DIGIT: return category == U_GC_ND_MASK && (c <= '9' || flags->casing == CASING_FULL);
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

static bool is_in_icu_class(SpencerClass kind, UChar32 c)
{
    switch (kind) {
    case SPENCER_DIGIT: return u_isdigit(c);
    case SPENCER_ALPHA: return u_isalpha(c);
    case SPENCER_ALNUM: return u_isalnum(c);
    case SPENCER_UPPER: return u_isupper(c);
    case SPENCER_LOWER: return u_islower(c);
    case SPENCER_GRAPH: return u_isgraph(c);
    case SPENCER_PRINT: return u_isprint(c);
    case SPENCER_PUNCT: return u_ispunct(c);
    case SPENCER_SPACE: return u_isspace(c);
    }
    return false;
}

bool regex_is_in_class(const RegexFlags *flags, SpencerClass kind, uint32_t character)
{
    static const uint8_t glibc_bits[] = {
        [SPENCER_DIGIT] = GLIBC_DIGIT, [SPENCER_ALPHA] = GLIBC_ALPHA, [SPENCER_ALNUM] = GLIBC_ALPHA | GLIBC_DIGIT,
        [SPENCER_UPPER] = GLIBC_UPPER, [SPENCER_LOWER] = GLIBC_LOWER, [SPENCER_GRAPH] = GLIBC_GRAPH,
        [SPENCER_PRINT] = GLIBC_PRINT, [SPENCER_PUNCT] = GLIBC_PUNCT, [SPENCER_SPACE] = GLIBC_SPACE};
    if (!flags->has_postgres_regex) {
        return is_in_category(flags, kind, character);
    }
    if (flags->casing == CASING_FULL) {
        return is_in_icu_class(kind, (UChar32)character);
    }
    return (glibc_character(character)->classes & glibc_bits[kind]) != 0;
}

uint32_t regex_in_case(const RegexFlags *flags, uint32_t character, bool upper)
{
    if (!flags->has_postgres_regex || flags->casing == CASING_FULL) {
        return (uint32_t)(upper ? u_toupper((UChar32)character) : u_tolower((UChar32)character));
    }
    if (flags->is_turkic && character == (upper ? 'i' : 'I')) {
        return upper ? CAPITAL_DOTTED_I : SMALL_DOTLESS_I;
    }
    const GlibcCharacter *properties = glibc_character(character);
    return character + (uint32_t)(upper ? properties->to_upper : properties->to_lower);
}

/* ---- where PCRE2 disagrees ---- */

/* The general categories that stand for a class in a translation (put_class in regex_translate.c). */
static uint32_t categories_of(const RegexFlags *flags, SpencerClass kind)
{
    const uint32_t graphic = U_GC_L_MASK | U_GC_M_MASK | U_GC_N_MASK | U_GC_P_MASK | U_GC_S_MASK;
    switch (kind) {
    case SPENCER_DIGIT: return U_GC_ND_MASK;
    case SPENCER_ALPHA: return U_GC_L_MASK;
    case SPENCER_ALNUM: return U_GC_L_MASK | U_GC_N_MASK;
    case SPENCER_UPPER: return U_GC_LU_MASK;
    case SPENCER_LOWER: return U_GC_LL_MASK;
    case SPENCER_GRAPH: return graphic;
    case SPENCER_PRINT: return graphic | U_GC_ZS_MASK;
    case SPENCER_PUNCT: return U_GC_P_MASK | (flags->casing == CASING_FULL ? 0 : U_GC_S_MASK);
    case SPENCER_SPACE: return U_GC_Z_MASK;
    }
    return 0;
}

/* Is the character without case, or one of two that are each other's case? Only then does PCRE2 fold it alike. */
static bool has_regular_case(const RegexFlags *flags, uint32_t c)
{
    const uint32_t upper = regex_in_case(flags, c, true), lower = regex_in_case(flags, c, false);
    if (upper == lower) { /* Since Unicode 15.1, some small letters without a capital fold to one another. */
        return c <= UINT8_MAX || !u_islower((UChar32)c);
    }
    return (c == upper || c == lower) && regex_in_case(flags, upper, false) == lower &&
           regex_in_case(flags, lower, true) == upper;
}

/* Is the character in Unicode 14, as those of glibc's tables are, and does PCRE2 know that version? */
static bool is_known_to_all(uint32_t c, uint32_t category)
{
    enum { UNICODE_OF_GLIBC = 14, VERSION_BYTES = 32 };
    char version[VERSION_BYTES] = "";
    (void)pcre2_config(PCRE2_CONFIG_UNICODE_VERSION, version);
    return strtol(version, NULL, 10) >= UNICODE_OF_GLIBC && category != U_GC_CN_MASK &&
           (glibc_character(c)->classes != 0 || category == U_GC_CC_MASK);
}

static RegexProperties find_disagreement(CollatorCasing casing, uint32_t c)
{
    const RegexFlags flags = {.casing = (uint8_t)casing, .has_postgres_regex = true};
    const uint32_t category = U_GET_GC_MASK((UChar32)c);
    if (!is_known_to_all(c, category)) {
        return ALL_PROPERTIES;
    }
    RegexProperties found = has_regular_case(&flags, c) ? 0 : REGEX_CASE;
    for (SpencerClass kind = SPENCER_DIGIT; kind <= SPENCER_SPACE; kind++) {
        if (regex_is_in_class(&flags, kind, c) != ((category & categories_of(&flags, kind)) != 0)) {
            found |= (RegexProperties)(1U << kind);
        }
    }
    if ((category & (U_GC_MN_MASK | U_GC_PC_MASK)) != 0) { /* \w has these since PCRE2 10.43, and lacks them before. */
        found |= 1 << SPENCER_ALNUM;
    }
    return found;
}

/* The answers for the first two planes are kept, by provider. An entry is 0 until its answer is known. */
enum { KEPT_CHARACTERS = 0x20000, IS_KNOWN = ALL_PROPERTIES + 1 };
static _Atomic RegexProperties kept_disagreements[2][KEPT_CHARACTERS];

static inline RegexProperties disagreement_beyond_ascii(CollatorCasing casing, uint32_t c)
{
    if (c >= KEPT_CHARACTERS) {
        return find_disagreement(casing, c);
    }
    _Atomic RegexProperties *kept = &kept_disagreements[casing == CASING_FULL][c];
    RegexProperties answer = atomic_load_explicit(kept, memory_order_relaxed); /* Every thread would store the same. */
    if (answer == 0) {
        answer = find_disagreement(casing, c) | IS_KNOWN;
        atomic_store_explicit(kept, answer, memory_order_relaxed);
    }
    return answer & ALL_PROPERTIES;
}

RegexProperties regex_disagreement(const RegexFlags *flags, uint32_t character)
{
    if (character <= INT8_MAX) {
        return 0;
    }
    return flags->has_postgres_regex ? disagreement_beyond_ascii(flags->casing, character) : ALL_PROPERTIES;
}

static inline bool is_ascii(Str text)
{
    uint64_t bits = 0;
    size_t at = 0;
    for (; text.len - at >= 4 * sizeof bits; at += 4 * sizeof bits) {
        const char *p = text.p + at;
        bits |= (load_u64(p) | load_u64(p + 8)) | (load_u64(p + 16) | load_u64(p + 24));
    }
    for (; text.len - at >= sizeof bits; at += sizeof bits) {
        bits |= load_u64(text.p + at);
    }
    bits |= load_few(text.p + at, text.len - at);
    return (bits & UINT64_C(0x8080808080808080)) == 0;
}

static bool agree_about(const RegexFlags *flags, RegexProperties used, Str text)
{
    enum { FIRST_OF_THREE_BYTES = 0xe0, LEADING_BITS = 0x1f, TRAILING_BITS = 0x3f };
    const uint8_t *p = (const uint8_t *)text.p;
    for (size_t at = 0; at < text.len;) {
        unsigned bytes = 1;
        uint32_t c = p[at];
        if (c >= FIRST_OF_THREE_BYTES) {
            c = utf8_decode(text.p + at, text.len - at, &bytes);
        } else if (c > INT8_MAX && at + 1 < text.len) {
            c = (c & LEADING_BITS) << 6 | (p[at + 1] & TRAILING_BITS);
            bytes = 2;
        }
        if ((regex_disagreement(flags, c) & used) != 0) {
            return false;
        }
        at += bytes;
    }
    return true;
}

Status regex_engines_agree(Ctx *cx, const RegexFlags *flags, RegexProperties used, Str text, bool *out_agree)
{
    while (text.len > WORK_PIECE) {
        const Str piece = next_piece(&text);
        if (!is_ascii(piece) && !agree_about(flags, used, piece)) {
            *out_agree = false;
            return ST_OK;
        }
        TRY(ctx_work(cx, piece.len));
    }
    *out_agree = is_ascii(text) || agree_about(flags, used, text);
    return ST_OK;
}
