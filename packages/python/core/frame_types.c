/*
 * frame_types.c: types with which a frame can compute, for the columns whose SQL type does not settle one.
 *
 * A numeric without a precision comes as text, and an interval as months, days and nanoseconds. One pass over all
 * batches finds the type that holds every value, and a second one converts them.
 */
#include "core.h"

#include <float.h>
#include <math.h>
#include <stdio.h>

enum { INT64_DIGITS = 18, DECIMAL128_DIGITS = 38, LIMBS = 4, WIDE_TEXT_BYTES = 96, FORMAT_BYTES = 32 };

#define DAY_US INT64_C(86400000000)

typedef struct Column {
    Batches *batches;
    int64_t number;
    ArrowSchema *field; /* of the values, which may be the elements of lists */
    int wide_scale;     /* of values that come as decimals; -1: they come as text */
    int n_limbs;        /* of those decimals */
    /* What the first pass has found: */
    int64_t n_values;
    int whole_digits, scale;
    int needed_scale;  /* without trailing zeros */
    bool has_special;  /* NaN, an infinity, or months */
    bool is_too_long;  /* for a duration */
    bool loses_digits; /* as a double */
    bool rounds_quotients;
    size_t width; /* of a converted value, in the second pass */
} Column;

/* `out` is the place of the converted value. In the first pass it has eight bytes, which are dropped. */
typedef void Visit(Column *c, const ArrowArray *a, int64_t row, void *out);

static Column column_of(Batches *b, int64_t number)
{
    ArrowSchema *field = b->schema.children[number];
    return (Column){.batches = b, .number = number, .field = field->n_children > 0 ? field->children[0] : field};
}

static ArrowArray *values_of(const Column *c, size_t batch)
{
    ArrowArray *a = c->batches->v[batch].children[c->number];
    return a->n_children > 0 ? a->children[0] : a;
}

static void visit_values(Column *c, const ArrowArray *a, Visit *visit, char *out, size_t width)
{
    const uint8_t *validity = a->buffers[0];
    for (int64_t row = 0; row < a->length; row++) {
        if (validity == NULL || (validity[row / 8] >> (row % 8) & 1) != 0) {
            visit(c, a, row, out + (size_t)row * width);
        }
    }
}

static void survey(Column *c, Visit *visit)
{
    for (size_t i = 0; i < c->batches->n; i++) {
        visit_values(c, values_of(c, i), visit, (char *)&(int64_t){0}, 0);
    }
}

static Change convert(Column *c, Visit *visit, const char *format, size_t width)
{
    c->width = width;
    for (size_t i = 0; i < c->batches->n; i++) {
        ArrowArray *from = values_of(c, i), to;
        const size_t n = (size_t)from->length, bytes[] = {from->null_count > 0 ? (n + 7) / 8 : 0, n * width};
        if (!arrow_array_new(from->length, bytes, 2, 0, &to)) {
            return CHANGE_NO_MEMORY;
        }
        to.null_count = from->null_count;
        if (to.null_count > 0) {
            memcpy((void *)to.buffers[0], from->buffers[0], bytes[0]);
            memset((void *)to.buffers[1], 0, bytes[1]);
        }
        visit_values(c, from, visit, (char *)to.buffers[1], width);
        ARROW_RELEASE(from);
        *from = to;
    }
    ArrowSchema field;
    if (!arrow_schema_new(format, c->field->name, 0, &field)) {
        return CHANGE_NO_MEMORY;
    }
    ARROW_RELEASE(c->field);
    *c->field = field;
    return CHANGE_DONE;
}

/* ---- numbers ---- */

typedef struct Number {
    bool is_negative;
    const char *whole, *fraction; /* digits; `whole` may also be NaN or Infinity */
    int n_whole, n_fraction;
} Number;

static void negate(uint64_t limbs[LIMBS])
{
    bool carries = true;
    for (int i = 0; i < LIMBS; i++) {
        limbs[i] = ~limbs[i] + carries;
        carries &= limbs[i] == 0;
    }
}

static Number wide_number(const uint64_t *value, int n_limbs, int scale, char digits[WIDE_TEXT_BYTES])
{
    uint64_t limbs[LIMBS];
    const bool is_negative = value[n_limbs - 1] > INT64_MAX;
    for (int i = 0; i < LIMBS; i++) {
        limbs[i] = i < n_limbs ? value[i] : is_negative ? UINT64_MAX : 0;
    }
    if (is_negative) {
        negate(limbs);
    }
    int n = 0;
    while ((limbs[1] | limbs[2] | limbs[3]) != 0) {
        unsigned __int128 rest = 0;
        for (int i = LIMBS; i-- > 0; rest %= 10) {
            rest = rest << 64 | limbs[i];
            limbs[i] = (uint64_t)(rest / 10);
        }
        digits[WIDE_TEXT_BYTES - ++n] = (char)('0' + rest);
    }
    for (uint64_t low = limbs[0]; n <= scale || low != 0; low /= 10) {
        digits[WIDE_TEXT_BYTES - ++n] = (char)('0' + low % 10);
    }
    return (Number){is_negative, digits + WIDE_TEXT_BYTES - n, digits + WIDE_TEXT_BYTES - scale, n - scale, scale};
}

static Number number_at(const Column *c, const ArrowArray *a, int64_t row, char room[WIDE_TEXT_BYTES])
{
    if (c->wide_scale >= 0) {
        return wide_number((const uint64_t *)a->buffers[1] + row * c->n_limbs, c->n_limbs, c->wide_scale, room);
    }
    const int32_t *offsets = a->buffers[1];
    const char *text = (const char *)a->buffers[2] + offsets[row],
               *end = (const char *)a->buffers[2] + offsets[row + 1];
    const char *whole = text + (text[0] == '-'), *point = memchr(whole, '.', (size_t)(end - whole));
    return point != NULL ? (Number){whole > text, whole, point + 1, (int)(point - whole), (int)(end - point - 1)}
                         : (Number){whole > text, whole, end, (int)(end - whole), 0};
}

static char digit_at(const Number *n, int i)
{
    return (char)(i < n->n_whole ? n->whole[i] : i < n->n_whole + n->n_fraction ? n->fraction[i - n->n_whole] : '0');
}

static int larger(int a, int b)
{
    return a > b ? a : b;
}

static void measure_number(Column *c, const ArrowArray *a, int64_t row, void *Py_UNUSED(out))
{
    char room[WIDE_TEXT_BYTES];
    Number n = number_at(c, a, row, room);
    c->n_values++;
    c->has_special |= n.whole[0] > '9';
    c->whole_digits = larger(c->whole_digits, n.whole[0] == '0' ? 0 : n.n_whole);
    c->scale = larger(c->scale, n.n_fraction);
    while (n.n_fraction > c->needed_scale && n.fraction[n.n_fraction - 1] == '0') {
        n.n_fraction--;
    }
    c->needed_scale = larger(c->needed_scale, n.n_fraction);
}

static void write_decimal(Column *c, const ArrowArray *a, int64_t row, void *out)
{
    char room[WIDE_TEXT_BYTES];
    const Number n = number_at(c, a, row, room);
    uint64_t limbs[LIMBS] = {0};
    for (int i = 0; i < n.n_whole + c->scale; i++) {
        unsigned __int128 carry = (unsigned)(digit_at(&n, i) - '0');
        for (int k = 0; k < (i < INT64_DIGITS ? 1 : LIMBS); k++, carry >>= 64) {
            carry += (unsigned __int128)limbs[k] * 10;
            limbs[k] = (uint64_t)carry;
        }
    }
    if (n.is_negative) {
        negate(limbs);
    }
    memcpy(out, limbs, c->width);
}

/* strtod gets digits and an exponent, since a point would depend on the locale. */
static double long_magnitude(const Number *n)
{
    enum { DIGITS = 60 };
    char text[DIGITS + FORMAT_BYTES];
    int first = 0;
    while (first < n->n_whole + n->n_fraction && digit_at(n, first) == '0') {
        first++;
    }
    for (int i = 0; i < DIGITS; i++) {
        text[i] = digit_at(n, first + i);
    }
    (void)snprintf(text + DIGITS, FORMAT_BYTES, "e%d", n->n_whole - first - DIGITS);
    return strtod(text, NULL);
}

/* Both operands are exact, so the quotient is the nearest double. */
static double short_magnitude(const Number *n)
{
    int64_t digits = 0, divisor = 1;
    for (int i = 0; i < n->n_whole + n->n_fraction; i++) {
        digits = digits * 10 + (digit_at(n, i) - '0');
        divisor *= i < n->n_whole ? 1 : 10;
    }
    return (double)digits / (double)divisor;
}

static void write_double(Column *c, const ArrowArray *a, int64_t row, void *out)
{
    char room[WIDE_TEXT_BYTES];
    const Number n = number_at(c, a, row, room);
    const bool is_short = n.n_whole + n.n_fraction <= DBL_DIG && n.whole[0] <= '9';
    const double magnitude = is_short ? short_magnitude(&n) : long_magnitude(&n);
    *(double *)out = n.is_negative ? -magnitude : magnitude;
}

/* Returns whether the shortest text of the nearest double has the number's digits. */
static bool survives_as_double(const Number *n)
{
    int first = 0, end = n->n_whole + n->n_fraction;
    if (end <= DBL_DIG || n->whole[0] > '9') {
        return true;
    }
    while (first < end && digit_at(n, first) == '0') {
        first++;
    }
    while (end > first && digit_at(n, end - 1) == '0') {
        end--;
    }
    const double magnitude = long_magnitude(n);
    if (first == end || !isnormal(magnitude) || end - first <= DBL_DIG) {
        return first == end || isnormal(magnitude);
    }
    char text[FORMAT_BYTES];
    int digits = DBL_DIG - 1;
    do {
        (void)snprintf(text, sizeof text, "%.*e", digits++, magnitude);
    } while (digits < DBL_DECIMAL_DIG && strtod(text, NULL) != magnitude);
    for (const char *p = text; *p != 'e'; p++) {
        if (*p >= '0' && *p <= '9' && *p != digit_at(n, first++)) {
            return false;
        }
    }
    return first >= end;
}

/* A numeric without a declared scale, and with so many decimals, is taken for a quotient, which is rounded already. */
enum { QUOTIENT_DECIMALS_MIN = 8 };

static void try_double(Column *c, const ArrowArray *a, int64_t row, void *Py_UNUSED(out))
{
    char room[WIDE_TEXT_BYTES];
    const Number n = number_at(c, a, row, room);
    if (!c->loses_digits && !(c->rounds_quotients && n.n_fraction >= QUOTIENT_DECIMALS_MIN)) {
        c->loses_digits = !survives_as_double(&n);
    }
}

/* A sum of integers would wrap around without an error. */
static bool sum_fits_int64(const Column *c)
{
    int digits = c->whole_digits;
    for (int64_t n = 1; n < c->n_values; n *= 10) {
        digits++;
    }
    return c->scale == 0 && digits <= INT64_DIGITS;
}

/* Returns the precision, which is unbounded for text. */
static long read_number_format(Column *c)
{
    char *rest = NULL;
    const long precision = c->field->format[0] == 'd' ? PyOS_strtol(c->field->format + 2, &rest, 10) : LONG_MAX;
    c->wide_scale = rest != NULL ? (int)PyOS_strtol(rest + 1, &rest, 10) : -1;
    c->n_limbs = precision > DECIMAL128_DIGITS ? LIMBS : LIMBS / 2;
    return precision;
}

Change column_to_floats(Batches *b, int64_t column, int digits_max)
{
    Column c = column_of(b, column);
    if (read_number_format(&c) > DBL_DIG) {
        c.rounds_quotients = c.wide_scale < 0;
        survey(&c, try_double);
    }
    return c.loses_digits ? column_to_numbers(b, column, digits_max) : convert(&c, write_double, "g", sizeof(double));
}

Change column_to_numbers(Batches *b, int64_t column, int digits_max)
{
    Column c = column_of(b, column);
    char format[FORMAT_BYTES];
    if (read_number_format(&c) <= digits_max) {
        return CHANGE_DONE;
    }
    survey(&c, measure_number);
    if (c.whole_digits + c.scale > DECIMAL128_DIGITS) {
        c.scale = larger(c.needed_scale, DECIMAL128_DIGITS - c.whole_digits);
    }
    /* Not 38 for all, since Arrow refuses a product whose type would need more. */
    const int digits = larger(c.whole_digits + c.scale, INT64_DIGITS);
    if (c.has_special || digits > digits_max) {
        survey(&c, try_double);
        return c.loses_digits ? CHANGE_LOSES_DIGITS : convert(&c, write_double, "g", sizeof(double));
    }
    if (sum_fits_int64(&c)) {
        return convert(&c, write_decimal, "l", sizeof(int64_t));
    }
    (void)snprintf(format, sizeof format, "d:%d,%d%s", digits, c.scale, digits > DECIMAL128_DIGITS ? ",256" : "");
    return convert(&c, write_decimal, format, digits > DECIMAL128_DIGITS ? 32 : 16);
}

/* ---- durations ---- */

static void visit_interval(Column *c, const ArrowArray *a, int64_t row, void *out)
{
    const struct Interval {
        int32_t months, days;
        int64_t ns;
    } *v = (const struct Interval *)a->buffers[1] + row;
    const __int128 us = (__int128)v->days * DAY_US + v->ns / 1000;
    c->has_special |= v->months != 0;
    c->is_too_long |= us != (int64_t)us;
    *(int64_t *)out = (int64_t)us;
}

Change column_to_durations(Batches *b, int64_t column, int is_needed)
{
    Column c = column_of(b, column);
    survey(&c, visit_interval);
    if (!c.is_too_long && !c.has_special) {
        return convert(&c, visit_interval, "tDu", sizeof(int64_t));
    }
    return !is_needed ? CHANGE_DONE : c.has_special ? CHANGE_HAS_MONTHS : CHANGE_OUT_OF_RANGE;
}
