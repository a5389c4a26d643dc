/*
 * types/money.c: text, arithmetic and casts of money. Its comparisons are those of int8, in compare.c.
 */
#include "types/money.h"

#include <math.h>

#include "base/try.h"
#include "types/kernels.h"
#include "types/numeric/num_kernels.h"
#include "types/text/text_format.h"

enum { SCALE = 2, CENTS = 100 };

Status money_out_of_range(Error *err)
{
    return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "money out of range");
}

static uint64_t magnitude(int64_t cents)
{
    return cents < 0 ? 0 - (uint64_t)cents : (uint64_t)cents;
}

/* ---- text and binary forms ---- */

/* Skips blanks, and a currency symbol among them. */
static const char *skip_symbol(const char *p, const char *end)
{
    bool seen = false;
    for (; p < end && (ascii_space(*p) || (*p == '$' && !seen)); p++) {
        seen |= *p == '$';
    }
    return p;
}

/* Reads digits, commas and a point as cents, rounded half up. A result beyond 2^63 only says that it is too large. */
static UInt128 read_cents(const char **io, const char *end)
{
    const char *p = *io;
    UInt128 cents = 0;
    int decimals = 0;
    bool has_point = false;
    for (; p < end && cents <= UINT64_MAX; p++) {
        if (ascii_digit(*p) && decimals < SCALE) {
            cents = cents * 10 + (unsigned)(*p - '0');
            decimals += has_point;
        } else if (*p == '.' && !has_point) {
            has_point = true;
        } else if (*p != ',') {
            break;
        }
    }
    cents += p < end && *p >= '5' && *p <= '9';
    for (; decimals < SCALE; decimals++) {
        cents *= 10;
    }
    while (p < end && ascii_digit(*p)) {
        p++;
    }
    *io = p;
    return cents;
}

static Status too_large(FnCtx *fx, Str text)
{
    return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value \"%.*s\" is out of range for type money",
                   (int)text.len, text.p);
}

/* A minus sign on either side, or an opening parenthesis, makes an amount negative. */
static Status money_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t, (void)heap;
    TRY(ctx_work(fx->cx, text.len));
    const char *end = text.p + text.len;
    const char *p = skip_symbol(text.p, end);
    bool negative = p < end && (*p == '-' || *p == '(');
    p = skip_symbol(p + (negative || (p < end && *p == '+')), end);
    const UInt128 cents = read_cents(&p, end);
    if (cents > magnitude(INT64_MIN)) {
        return too_large(fx, text);
    }
    for (; p < end; p++) {
        if (!ascii_space(*p) && *p != ')' && *p != '-' && *p != '+' && *p != '$') {
            return bad_input(fx->cx->err, "money", text);
        }
        negative |= *p == '-';
    }
    if (!negative && cents > INT64_MAX) {
        return too_large(fx, text);
    }
    *(int64_t *)out = (int64_t)(negative ? -(Int128)cents : (Int128)cents);
    return ST_OK;
}

static Status money_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx, (void)t;
    const int64_t cents = *(const int64_t *)value;
    char digits[INT_TEXT_BYTES];
    const size_t n = int8_text((int64_t)(magnitude(cents) / CENTS), digits);
    strbuf_puts(sb, cents < 0 ? "-$" : "$");
    for (size_t i = 0; i < n; i++) {
        if (i > 0 && (n - i) % 3 == 0) {
            strbuf_putc(sb, ',');
        }
        strbuf_putc(sb, digits[i]);
    }
    strbuf_printf(sb, ".%02u", (unsigned)(magnitude(cents) % CENTS));
    return ST_OK;
}

static Status money_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t, (void)heap;
    TRY(recv_size(fx->cx->err, bytes, sizeof(int64_t)));
    *(uint64_t *)out = load_be64(bytes.p);
    return ST_OK;
}

static Status money_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)fx, (void)t;
    put_be64(sb, *(const uint64_t *)value);
    return ST_OK;
}

/* compare.c knows its order, hash and key. */
const TypeOps MONEY_OPS = {.in = money_in, .recv = money_recv, .out = money_out, .send = money_send};

/* ---- arithmetic ---- */

static Status exact(FnCtx *fx, Int128 cents, int64_t *out)
{
    if (cents < INT64_MIN || cents > INT64_MAX) {
        return money_out_of_range(fx->cx->err);
    }
    *out = (int64_t)cents;
    return ST_OK;
}

static Status rounded(FnCtx *fx, double cents, int64_t *out)
{
    const double whole = rint(cents);
    if (!(whole >= -0x1p63 && whole < 0x1p63)) {
        return money_out_of_range(fx->cx->err);
    }
    *out = (int64_t)whole;
    return ST_OK;
}

static Status division_by_zero(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_DIVISION_BY_ZERO, "division by zero");
}

KERNEL2(k_plus, int64_t, int64_t, int64_t, FAIL_IF(exact(fx, (Int128)a + b, &r));)
KERNEL2(k_minus, int64_t, int64_t, int64_t, FAIL_IF(exact(fx, (Int128)a - b, &r));)
KERNEL2(k_ratio, int64_t, int64_t, double, FAIL_IF(b == 0 ? division_by_zero(fx) : ST_OK); r = (double)a / (double)b;)

/* Products and quotients are computed in the type Wide, and `narrow` makes money of them. */
#define SCALING(name, T, Wide, narrow)                                                                                 \
    KERNEL2(k_times_##name, int64_t, T, int64_t, FAIL_IF(narrow(fx, (Wide)a *(Wide)b, &r));)                           \
    KERNEL2(k_##name##_times, T, int64_t, int64_t, FAIL_IF(narrow(fx, (Wide)a *(Wide)b, &r));)                         \
    KERNEL2(k_by_##name, int64_t, T, int64_t,                                                                          \
            FAIL_IF(b == 0 ? division_by_zero(fx) : narrow(fx, (Wide)a / (Wide)b, &r));)
SCALING(int2, int16_t, Int128, exact)
SCALING(int4, int32_t, Int128, exact)
SCALING(int8, int64_t, Int128, exact)
SCALING(flt4, float, double, rounded)
SCALING(flt8, double, double, rounded)

/* ---- casts: their errors name bigint, as PostgreSQL's do ---- */

static Status bigint_out_of_range(FnCtx *fx)
{
    return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "bigint out of range");
}

static Status from_numeric(FnCtx *fx, const Num *amount, int64_t *out)
{
    Num factor;
    Num cents;
    if (num_is_special(amount)) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot convert %s to bigint",
                       amount->kind == NUM_NAN ? "NaN" : "infinity");
    }
    TRY(num_from_i128(fx->cx, fx->arena, CENTS, 0, &factor));
    TRY(num_mul(fx->cx, fx->arena, amount, &factor, &cents));
    return num_to_i64(&cents, out) ? ST_OK : bigint_out_of_range(fx);
}

KERNEL_FN(k_from_numeric)
{
    NUM_ROWS(int64_t, r = 0; FAIL_IF(from_numeric(fx, &x, &r));)
}
KERNEL1(k_from_int4, int32_t, int64_t, r = (int64_t)a * CENTS;)
KERNEL1(k_from_int8, int64_t, int64_t,
        FAIL_IF(__builtin_mul_overflow(a, (int64_t)CENTS, &r) ? bigint_out_of_range(fx) : ST_OK);)
KERNEL1(k_to_numeric, int64_t, StrView, Num amount; FAIL_IF(num_from_i128(fx->cx, fx->arena, a, SCALE, &amount));
        FAIL_IF(num_to_view(fx->cx, &out->heap, &amount, &r));)

/* ---- cash_words ---- */

static void put_below_thousand(StrBuf *sb, unsigned n)
{
    static const char *const small[] = {
        "zero", "one",    "two",    "three",    "four",     "five",    "six",     "seven",     "eight",    "nine",
        "ten",  "eleven", "twelve", "thirteen", "fourteen", "fifteen", "sixteen", "seventeen", "eighteen", "nineteen"};
    static const char *const tens[] = {"twenty", "thirty", "forty", "fifty", "sixty", "seventy", "eighty", "ninety"};
    const unsigned rest = n % 100;
    if (n >= 100) {
        strbuf_printf(sb, "%s hundred", small[n / 100]);
        if (rest == 0) {
            return;
        }
        strbuf_puts(sb, rest < 20 ? " and " : " ");
    }
    strbuf_puts(sb, rest < 20 ? small[rest] : tens[rest / 10 - 2]);
    if (rest > 20 && rest % 10 != 0) {
        strbuf_printf(sb, " %s", small[rest % 10]);
    }
}

static Status words(FnCtx *fx, int64_t cents, Arena *heap, StrView *out)
{
    static const char *const groups[] = {" quadrillion ", " trillion ", " billion ", " million ", " thousand ", ""};
    const uint64_t dollars = magnitude(cents) / CENTS;
    const unsigned change = (unsigned)(magnitude(cents) % CENTS);
    uint64_t unit = UINT64_C(1000000000000000);
    StrBuf sb;
    strbuf_init(&sb, fx->cx->budget);
    strbuf_puts(&sb, cents < 0 ? "minus " : "");
    for (size_t i = 0; i < ARRAY_LEN(groups); i++, unit /= 1000) {
        const unsigned group = (unsigned)(dollars / unit % 1000);
        if (group != 0) {
            put_below_thousand(&sb, group);
            strbuf_puts(&sb, groups[i]);
        }
    }
    strbuf_puts(&sb, dollars == 0 ? "zero" : "");
    strbuf_puts(&sb, dollars == 1 ? " dollar and " : " dollars and ");
    put_below_thousand(&sb, change);
    strbuf_puts(&sb, change == 1 ? " cent" : " cents");
    if (!sb.failed) {
        sb.p[0] = (char)(sb.p[0] - 'a' + 'A');
    }
    const bool ok = !sb.failed && heap_str(heap, sb.p, sb.len, out);
    strbuf_done(&sb);
    return ok ? ST_OK : ctx_nomem(fx->cx, 0);
}
KERNEL1(k_words, int64_t, StrView, FAIL_IF(words(fx, a, &out->heap, &r));)

#define SCALING_ROWS(name)                                                                                             \
    K("cash_mul_" #name, k_times_##name), K(#name "_mul_cash", k_##name##_times), K("cash_div_" #name, k_by_##name)

KERNEL_LIST(money_kernel_list, K("cash_pl", k_plus), K("cash_mi", k_minus), K("cash_div_cash", k_ratio),
            SCALING_ROWS(int2), SCALING_ROWS(int4), SCALING_ROWS(int8), SCALING_ROWS(flt4), SCALING_ROWS(flt8),
            K("int4_cash", k_from_int4, FN_READS_SETTINGS), K("int8_cash", k_from_int8, FN_READS_SETTINGS),
            K("cash_numeric", k_to_numeric, FN_READS_SETTINGS), K("cash_words", k_words),
            K("numeric_cash", k_from_numeric, FN_READS_SETTINGS, num_resolve_any))
