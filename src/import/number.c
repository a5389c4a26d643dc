/*
 * import/number.c: numbers with a decimal point or comma and with separators between thousands. Digits are copied and
 * never pass through a binary type.
 */
#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "import/value_int.h"

enum { EXPONENT_DIGITS_MAX = 3, BIGINT_DIGITS = 19 };

static const char *skip_digits(const char *p, const char *end)
{
    while (p < end && ascii_digit(*p)) {
        p++;
    }
    return p;
}

static bool begins_with(const char *p, const char *end, Str prefix)
{
    return (size_t)(end - p) >= prefix.len && memcmp(p, prefix.p, prefix.len) == 0;
}

/* The separator of thousands at p, or an empty text. */
static Str group_separator(const char *p, const char *end, char mark)
{
    static const char *const wide[] = {"\u00a0", "\u202f", "\u2009", "\u2019"};
    if (p < end && (*p == (mark == '.' ? ',' : '.') || *p == ' ' || *p == '\'')) {
        return (Str){p, 1};
    }
    for (size_t i = 0; p < end && (*p & 0x80) != 0 && i < ARRAY_LEN(wide); i++) {
        if (begins_with(p, end, str_from(wide[i]))) {
            return (Str){p, strlen(wide[i])};
        }
    }
    return (Str){p, 0};
}

/* Four numbers up to 255 between points. */
static bool is_address(Str whole)
{
    unsigned parts = 1, value = 0;
    for (size_t i = 0; i < whole.len && value <= UINT8_MAX; i++) {
        parts += whole.p[i] == '.';
        value = ascii_digit(whole.p[i]) ? 10 * value + (unsigned)(whole.p[i] - '0') : 0;
    }
    return parts == 4 && value <= UINT8_MAX;
}

/* Groups have three digits. Between commas those before the last may all have two, as in India. NULL: malformed. */
static const char *read_groups(const char *p, const char *end, Str separator, Number *n)
{
    const uint32_t first = n->whole_digits;
    const char *previous = NULL;
    bool has_padded_group = false, ascends = true;
    size_t last = 0, inner = 0;
    if (n->whole_digits == 0 || n->whole_digits > 3 || n->whole.p[0] == '0') {
        return NULL;
    }
    while (begins_with(p, end, separator)) {
        if (last != 0 && ((last != 3 && (last != 2 || separator.p[0] != ',')) || (inner != 0 && inner != last))) {
            return NULL;
        }
        const char *digits = p + separator.len;
        p = skip_digits(digits, end);
        inner = last;
        last = (size_t)(p - digits);
        if (last == 0) {
            return NULL;
        }
        n->whole_digits += (uint32_t)last;
        has_padded_group |= *digits == '0';
        ascends &= previous == NULL || memcmp(previous, digits, MIN(last, inner)) < 0;
        previous = digits;
    }
    n->traits |= separator.p[0] == ','   ? HAS(COMMA_GROUPS)
                 : separator.p[0] == '.' ? HAS(POINT_GROUPS)
                                         : HAS(SPACE_GROUPS);
    /* The items of a list or a code tend to be of like length, a list's to ascend, and only a code's begin with 0. */
    const bool may_be_items = first == 3 || inner == 2 || (first == 2 && ascends && (n->traits & HAS(COMMA_GROUPS))) ||
                              is_address((Str){n->whole.p, (size_t)(p - n->whole.p)});
    if (!may_be_items || (has_padded_group && !(n->traits & HAS(SPACE_GROUPS)))) {
        n->traits |= HAS(SURE_GROUPS);
    }
    return last == 3 ? p : NULL;
}

static const char *read_exponent(const char *p, const char *end, Number *n)
{
    bool has_sign = p < end && (*p == '-' || *p == '+');
    const char *digits = p + has_sign, *after = skip_digits(digits, end);
    if (after == digits || after - digits > EXPONENT_DIGITS_MAX) {
        return NULL;
    }
    for (const char *d = digits; d < after; d++) {
        n->exponent = n->exponent * 10 + (*d - '0');
    }
    n->exponent = *p == '-' ? -n->exponent : n->exponent;
    n->traits |= has_sign || n->fraction.len > 0 ? HAS(EXPONENT) : HAS(BARE_EXPONENT);
    return after;
}

static const char *read_sign(const char *p, const char *end, Number *n)
{
    const Str minus = STR_LIT("\u2212");
    if (*p == '+') {
        n->traits |= HAS(PLUS);
        return p + 1;
    }
    n->negative = *p == '-' || begins_with(p, end, minus);
    return !n->negative ? p : *p == '-' ? p + 1 : p + minus.len;
}

static bool beyond_bigint(const Number *n)
{
    if (n->whole_digits != BIGINT_DIGITS || n->whole.len != BIGINT_DIGITS) {
        return n->whole_digits >= BIGINT_DIGITS;
    }
    return memcmp(n->whole.p, n->negative ? "9223372036854775808" : "9223372036854775807", BIGINT_DIGITS) > 0;
}

bool number_read(Str text, char mark, Number *out_number)
{
    Number n = {.traits = HAS(NUMBER), .fraction.p = text.p};
    const char *end = text.p + text.len;
    if (text.len == 0 || text.len > NUMBER_BYTES_MAX) {
        return false;
    }
    n.whole.p = read_sign(text.p, end, &n);
    const char *p = skip_digits(n.whole.p, end);
    n.whole_digits = (uint32_t)(p - n.whole.p);
    Str separator = group_separator(p, end, mark);
    p = separator.len > 0 ? read_groups(p, end, separator, &n) : p;
    if (p == NULL) {
        return false;
    }
    n.whole.len = (size_t)(p - n.whole.p);
    if (end - p >= 2 && *p == mark && ascii_digit(p[1])) {
        n.fraction.p = p + 1;
        p = skip_digits(p + 1, end);
        n.fraction.len = (size_t)(p - n.fraction.p);
        n.traits |= mark == '.' ? HAS(DECIMAL_POINT) : HAS(DECIMAL_COMMA);
    }
    if (n.whole_digits + n.fraction.len == 0) {
        return false;
    }
    p = p < end && (*p == 'e' || *p == 'E') ? read_exponent(p + 1, end, &n) : p;
    if (p != end) {
        return false;
    }
    n.traits |= n.whole_digits > 1 && n.whole.p[0] == '0' ? HAS(LEADING_ZERO) : 0;
    n.traits |= n.whole_digits > 3 && separator.len == 0 ? HAS(UNGROUPED) : 0;
    if (n.fraction.len > 0 &&
        (separator.len > 0 || n.exponent != 0 || (n.fraction.len > 1 && n.fraction.p[0] == '0'))) {
        n.traits |= HAS(SURE_DECIMALS);
    }
    n.traits |= beyond_bigint(&n) ? HAS(BEYOND_BIGINT) : 0;
    *out_number = n;
    return true;
}

Traits number_traits(Str text, char mark)
{
    Number point, comma;
    if (mark != 0) {
        return number_read(text, mark, &point) ? point.traits : 0;
    }
    if (!number_read(text, '.', &point)) {
        return memchr(text.p, ',', text.len) != NULL || memchr(text.p, '.', text.len) != NULL ? number_traits(text, ',')
                                                                                              : 0;
    }
    bool one_mark = (point.fraction.len == 3) != ((point.traits & HAS(COMMA_GROUPS)) != 0);
    if (!one_mark || !number_read(text, ',', &comma)) {
        return point.traits;
    }
    return (point.traits & comma.traits) | ((point.traits | comma.traits) & HAS(SURE_GROUPS)) |
           (point.fraction.len > 0 ? HAS(EITHER_POINT) : HAS(EITHER_COMMA));
}

bool number_is_not_finite(Str text)
{
    return str_eq(text, STR_LIT("NaN")) || str_eq(text, STR_LIT("nan")) ||
           (text.len >= 3 && strchr("iI+-", text.p[0]) != NULL &&
            is_one_of(text, "inf -inf +inf infinity -infinity +infinity "));
}

void number_put(const Number *n, StrBuf *out)
{
    if (n->negative) {
        strbuf_putc(out, '-');
    }
    if (n->whole_digits == n->whole.len) {
        strbuf_append(out, n->whole_digits > 0 ? n->whole.p : "0", n->whole_digits > 0 ? n->whole.len : 1);
    } else {
        for (size_t i = 0; i < n->whole.len; i++) {
            strbuf_append(out, n->whole.p + i, ascii_digit(n->whole.p[i]));
        }
    }
    if (n->fraction.len > 0) {
        strbuf_putc(out, '.');
        strbuf_append(out, n->fraction.p, n->fraction.len);
    }
    if (n->exponent != 0) {
        strbuf_printf(out, "e%d", n->exponent);
    }
}

/* The number without its sign is digits[0..n) times 10 to the power of -scale. Neither end of the digits is a 0. */
typedef struct Significand {
    char digits[NUMBER_BYTES_MAX];
    int n;
    int32_t scale;
} Significand;

static void significand_of(const Number *n, Significand *out)
{
    const Str parts[] = {n->whole, n->fraction};
    out->n = 0;
    out->scale = (int32_t)n->fraction.len - n->exponent;
    for (size_t part = 0; part < ARRAY_LEN(parts); part++) {
        for (size_t i = 0; i < parts[part].len; i++) {
            char c = parts[part].p[i];
            if (ascii_digit(c) && (c != '0' || out->n > 0)) {
                out->digits[out->n++] = c;
            }
        }
    }
    for (; out->n > 0 && out->digits[out->n - 1] == '0'; out->n--) {
        out->scale--;
    }
}

int32_t number_scale(const Number *n)
{
    Significand s;
    significand_of(n, &s);
    return s.n > 0 ? s.scale : INT32_MIN;
}

bool number_fits_float(const Number *n, bool single)
{
    Significand s;
    char text[48], again[48];
    significand_of(n, &s);
    if (s.n <= (single ? FLT_DIG : DBL_DIG) || s.n > DBL_DECIMAL_DIG) {
        return s.n <= DBL_DECIMAL_DIG;
    }
    (void)snprintf(text, sizeof text, "%.*se%d", s.n, s.digits, -s.scale);
    (void)snprintf(again, sizeof again, "%.*e", s.n - 1, single ? (double)strtof(text, NULL) : strtod(text, NULL));
    return again[0] == s.digits[0] && strncmp(again + 2, s.digits + 1, (size_t)s.n - 1) == 0;
}
