/*
 * auth/saslprep.c: passwords to their canonical form (RFC 4013), exactly as libpq computes it.
 *
 * libpq differs from the RFC, and so from ICU's stringprep, in one way: it looks for prohibited characters and checks the
 * direction of the text before it normalizes, not after. The tables are those of RFC 3454, which describe Unicode 3.2.
 *
 * Like PostgreSQL's pg_saslprep, failure is not an error but "take it as it is": a password of unassigned characters, of
 * Latin-1 bytes, or one that would become empty is a password too. Both sides do the same, so it works.
 */
#include <string.h>
#include <unicode/uchar.h>
#include <unicode/unorm2.h>
#include <unicode/ustring.h>

#include "auth/auth_int.h"

typedef struct Range {
    UChar32 first, last;
} Range;

/* Table C.1.2. */
static const Range SPACES[] = {{0xA0, 0xA0},     {0x1680, 0x1680}, {0x2000, 0x200B},
                               {0x202F, 0x202F}, {0x205F, 0x205F}, {0x3000, 0x3000}};
/* Table B.1. */
static const Range DROPPED[] = {{0xAD, 0xAD},     {0x34F, 0x34F},   {0x1806, 0x1806}, {0x180B, 0x180D},
                                {0x200B, 0x200D}, {0x2060, 0x2060}, {0xFE00, 0xFE0F}, {0xFEFF, 0xFEFF}};
/* Tables C.2 to C.9, without what is mapped or has the general category Cc, Co or Cn. */
static const Range PROHIBITED[] = {{0x340, 0x341},   {0x6DD, 0x6DD},   {0x70F, 0x70F},     {0x180E, 0x180E},
                                   {0x200E, 0x200F}, {0x2028, 0x202E}, {0x2061, 0x2063},   {0x206A, 0x206F},
                                   {0x2FF0, 0x2FFB}, {0xFFF9, 0xFFFD}, {0x1D173, 0x1D17A}, {0xE0001, 0xE007F}};
/* Table D.2 has the characters that ICU calls left-to-right, except for these, whose class changed after Unicode 3.2. */
static const Range CHANGED_DIRECTION[] = {
    {0xCBF, 0xCBF},     {0xCC6, 0xCC6},     {0x1734, 0x1734},  {0x17B4, 0x17B5},   {0x1885, 0x1886},
    {0x2132, 0x2132},   {0x2800, 0x28FF},   {0x302E, 0x302F},  {0x1D6DB, 0x1D6DB}, {0x1D715, 0x1D715},
    {0x1D74F, 0x1D74F}, {0x1D789, 0x1D789}, {0x1D7C3, 0x1D7C3}};

static bool is_in(UChar32 c, const Range *ranges, size_t n)
{
    for (size_t i = 0; i < n && ranges[i].first <= c; i++) {
        if (c <= ranges[i].last) {
            return true;
        }
    }
    return false;
}

static bool is_allowed(UChar32 c)
{
    UVersionInfo age;
    u_charAge(c, age);
    bool is_in_unicode_3_2 = age[0] < 3 || (age[0] == 3 && age[1] <= 2);
    return is_in_unicode_3_2 && (U_GET_GC_MASK(c) & (U_GC_CC_MASK | U_GC_CO_MASK | U_GC_CN_MASK)) == 0 &&
           !is_in(c, PROHIBITED, ARRAY_LEN(PROHIBITED));
}

static bool is_right_to_left(UChar32 c)
{
    return u_charDirection(c) == U_RIGHT_TO_LEFT || u_charDirection(c) == U_RIGHT_TO_LEFT_ARABIC;
}

static bool is_left_to_right(UChar32 c)
{
    return (u_charDirection(c) == U_LEFT_TO_RIGHT) != is_in(c, CHANGED_DIRECTION, ARRAY_LEN(CHANGED_DIRECTION));
}

static bool is_ascii(Str s)
{
    for (size_t i = 0; i < s.len; i++) {
        if ((unsigned char)s.p[i] >= 0x80) {
            return false;
        }
    }
    return true;
}

/* A character may become up to 18 in NFKC; those of an allowed result fit PASSWORD_BYTES_MAX units, or it is too long. */
enum { UNITS_MAX = PASSWORD_BYTES_MAX };

/* Maps and checks a valid text, into no more units than it has bytes. Returns their number; 0 = it is not to be prepared. */
static int32_t map_and_check(Str clear, UChar *units)
{
    int32_t n = 0;
    bool any_left = false, any_right = false, first_right = false, last_right = false;
    unsigned bytes = 0;
    for (size_t at = 0; at < clear.len; at += bytes) {
        UChar32 c = (UChar32)utf8_decode(clear.p + at, clear.len - at, &bytes);
        c = is_in(c, SPACES, ARRAY_LEN(SPACES)) ? ' ' : c;
        if (is_in(c, DROPPED, ARRAY_LEN(DROPPED))) {
            continue;
        }
        if (!is_allowed(c)) {
            return 0;
        }
        last_right = is_right_to_left(c);
        first_right = n == 0 ? last_right : first_right;
        any_right |= last_right;
        any_left |= is_left_to_right(c);
        U16_APPEND_UNSAFE(units, n, c);
    }
    return !any_right || (first_right && last_right && !any_left) ? n : 0;
}

/* False: not to be prepared. `units` is scratch for two texts of UNITS_MAX. */
static bool prepare(Str clear, UChar *units, char *out, size_t *out_bytes)
{
    UErrorCode code = U_ZERO_ERROR;
    UChar *to = units + UNITS_MAX;
    int32_t bytes = 0;
    const UNormalizer2 *nfkc = unorm2_getNFKCInstance(&code);
    int32_t n = unorm2_normalize(nfkc, units, map_and_check(clear, units), to, UNITS_MAX, &code);
    u_strToUTF8(out, PASSWORD_BYTES_MAX, &bytes, to, n, &code);
    *out_bytes = (size_t)bytes;
    return U_SUCCESS(code) && bytes > 0;
}

Status saslprep(Str clear, Budget *budget, char *out, size_t *out_bytes, Error *err)
{
    if (clear.len > PASSWORD_BYTES_MAX) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "password is longer than %d bytes", PASSWORD_BYTES_MAX);
    }
    bool done = false;
    if (!is_ascii(clear)) {
        size_t scratch = 2 * UNITS_MAX * sizeof(UChar);
        UChar *units = mem_alloc(budget, scratch);
        if (units == NULL) {
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
        done = utf8_valid(clear.p, clear.len, NULL) && prepare(clear, units, out, out_bytes);
        auth_wipe(units, scratch);
        mem_free(budget, units, scratch);
    }
    if (!done) {
        memcpy(out, clear.p, clear.len);
        *out_bytes = clear.len;
    }
    return ST_OK;
}
