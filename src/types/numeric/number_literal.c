/*
 * types/numeric/number_literal.c: numbers as SQL writes them since PostgreSQL 16: with underscores between digits, and
 * integers after 0x, 0o or 0b.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "base/work.h"
#include "types/io.h"
#include "types/numeric/numeric.h"
#include "types/text/text_format.h"

typedef struct Literal {
    bool is_negative;
    unsigned radix;
    Str digits; /* with their underscores */
} Literal;

static Literal split(Str text)
{
    const Str s = str_trim(text);
    size_t at = s.len > 0 && (s.p[0] == '-' || s.p[0] == '+');
    const int letter = s.len > at + 2 && s.p[at] == '0' ? s.p[at + 1] | 32 : 0;
    const unsigned radix = letter == 'x' ? 16 : letter == 'o' ? 8 : letter == 'b' ? 2 : 10;
    at += radix != 10 ? 2 : 0;
    return (Literal){s.len > 0 && s.p[0] == '-', radix, {s.p + at, s.len - at}};
}

static bool is_digit(const Literal *l, size_t at)
{
    return at < l->digits.len && (unsigned)hex_digit(l->digits.p[at]) < l->radix;
}

/* An underscore stands before a digit, and behind a digit or the prefix. */
static bool is_separator(const Literal *l, size_t at)
{
    return l->digits.p[at] == '_' && is_digit(l, at + 1) && (at > 0 ? is_digit(l, at - 1) : l->radix != 10);
}

/* Inlined, it would make each plain integer save registers. */
static __attribute__((noinline)) Status parse_any_form(Error *err, Str text, int64_t min, int64_t max, const char *type,
                                                       int64_t *out)
{
    const Literal l = split(text);
    Int128 value = 0;
    for (size_t at = 0; at < l.digits.len; at++) {
        if (is_digit(&l, at)) {
            value = value * l.radix + (l.is_negative ? -1 : 1) * hex_digit(l.digits.p[at]);
        } else if (!is_separator(&l, at)) {
            return bad_input(err, type, text);
        }
        if (value < min || value > max) {
            return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value \"%.*s\" is out of range for type %s",
                           (int)text.len, text.p, type);
        }
    }
    if (l.digits.len == 0) {
        return bad_input(err, type, text);
    }
    *out = (int64_t)value;
    return ST_OK;
}

Status int_parse_literal(Error *err, Str text, int64_t min, int64_t max, const char *type, int64_t *out)
{
    const bool is_plain = int_parse(NULL, text, min, max, type, out) == ST_OK;
    return LIKELY(is_plain) ? ST_OK : parse_any_form(err, text, min, max, type, out);
}

/* Limbs are the least significant first here. */
static uint32_t multiply_add(uint32_t *limbs, uint32_t n, uint32_t factor, uint64_t carry)
{
    for (uint32_t i = 0; i < n || carry > 0; i++) {
        carry += i < n ? (uint64_t)limbs[i] * factor : 0;
        limbs[i] = (uint32_t)(carry % NUM_BASE);
        carry /= NUM_BASE;
        n += i == n;
    }
    return n;
}

static Num number_of_limbs(uint32_t *limbs, uint32_t n, bool is_negative)
{
    for (uint32_t i = 0; i < n / 2; i++) {
        const uint32_t low = limbs[i];
        limbs[i] = limbs[n - 1 - i];
        limbs[n - 1 - i] = low;
    }
    Num number = {n > 0 && is_negative ? NUM_NEG : NUM_POS, 0, n > 0 ? (int32_t)n - 1 : 0, n, limbs};
    while (number.n > 0 && limbs[number.n - 1] == 0) {
        number.n--;
    }
    return number;
}

static Status read_in_radix(Ctx *cx, Arena *a, const Literal *l, Str text, Num *out)
{
    enum { LIMBS_MAX = NUM_WEIGHT_MAX / NUM_BASE_DIGITS + 1, FACTOR_MAX = 1 << 24 };
    const size_t room = MIN(l->digits.len / 7, LIMBS_MAX) + 2;
    uint32_t *limbs = ARENA_ARRAY(a, uint32_t, room), n = 0, factor = 1, part = 0;
    if (limbs == NULL) {
        return ctx_nomem(cx, room * sizeof *limbs);
    }
    for (size_t at = 0; at < l->digits.len && n <= LIMBS_MAX; at++) {
        if (is_digit(l, at)) {
            part = part * l->radix + (uint32_t)hex_digit(l->digits.p[at]);
            factor *= l->radix;
        } else if (!is_separator(l, at)) {
            return bad_input(cx->err, "numeric", text);
        }
        if (factor >= FACTOR_MAX || at + 1 == l->digits.len) {
            n = multiply_add(limbs, n, factor, part);
            factor = 1;
            part = 0;
            TRY(ctx_work(cx, 4 * (size_t)n + 8));
        }
    }
    *out = number_of_limbs(limbs, n, l->is_negative);
    return num_dweight(out) <= NUM_WEIGHT_MAX
               ? ST_OK
               : err_set(cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value overflows numeric format");
}

Status num_parse_literal(Ctx *cx, Arena *a, Str text, Num *out)
{
    const Literal l = split(text);
    if (UNLIKELY(l.radix != 10)) {
        return read_in_radix(cx, a, &l, text, out);
    }
    if (LIKELY(text.len == 0 || memchr(text.p, '_', text.len) == NULL)) {
        return num_parse(cx, a, text, out);
    }
    char *plain = arena_alloc(a, l.digits.len + 1);
    size_t len = 0;
    if (plain == NULL) {
        return ctx_nomem(cx, l.digits.len);
    }
    plain[len++] = l.is_negative ? '-' : '+';
    for (size_t at = 0; at < l.digits.len; at++) {
        plain[len] = l.digits.p[at];
        len += !is_separator(&l, at);
    }
    const Status st = num_parse(cx, a, (Str){plain, len}, out);
    if (st == ST_INVALID_TEXT_REPRESENTATION) {
        err_clear(cx->err);
        return bad_input(cx->err, "numeric", text);
    }
    return st;
}
