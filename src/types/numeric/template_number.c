/*
 * types/numeric/template_number.c: templates of numbers ("999,990.00"): to_char and to_number.
 *
 * A number is first written as plain digits, with as many behind the point as the template has places. Then the template is walked: each of
 * its places takes the next character of that text, or a blank or zero while the number has not begun. Signs float to the first digit.
 * The locale is C: D is a point, G a comma, L a blank. Under an lc_monetary of en_US, L is a dollar sign.
 */
#include <math.h>
#include <stdio.h>

#include "types/kernels.h"
#include "types/numeric/num_kernels.h"

typedef enum NumField {
    NF_COMMA,
    NF_POINT,
    NF_ZERO,
    NF_NINE,
    NF_BLANK,  /* B */
    NF_IGNORE, /* C, SP */
    NF_POINT_LOCALE,
    NF_EXPONENT,
    NF_FILL,
    NF_GROUP,
    NF_CURRENCY,
    NF_MINUS,
    NF_PLUS,
    NF_BRACKET,
    NF_ROMAN,
    NF_SIGN,
    NF_LOCALE_SIGN,
    NF_ORDINAL,
    NF_SHIFT, /* V */
    NF_TEXT,
} NumField;

static const struct {
    const char *name;
    uint8_t field;
} words[] = {
    {",", NF_COMMA},    {".", NF_POINT},        {"0", NF_ZERO},        {"9", NF_NINE},     {"B", NF_BLANK},
    {"C", NF_IGNORE},   {"D", NF_POINT_LOCALE}, {"EEEE", NF_EXPONENT}, {"FM", NF_FILL},    {"G", NF_GROUP},
    {"L", NF_CURRENCY}, {"MI", NF_MINUS},       {"PL", NF_PLUS},       {"PR", NF_BRACKET}, {"RN", NF_ROMAN},
    {"SG", NF_SIGN},    {"SP", NF_IGNORE},      {"S", NF_LOCALE_SIGN}, {"TH", NF_ORDINAL}, {"V", NF_SHIFT},
};

typedef struct NumItem {
    uint8_t field;
    bool lower;
    Str text; /* of NF_TEXT */
} NumItem;

typedef enum SignPlace { SIGN_NONE, SIGN_BEFORE, SIGN_AFTER } SignPlace;

typedef struct NumTemplate {
    NumItem *items;
    uint32_t n;
    int before, after; /* places before and behind the point */
    int shift;         /* places behind V */
    int zero_start;    /* place of the first 0, from 1; 0 = none */
    int zero_end;      /* of the last */
    int sign_at;       /* S stands behind so many places */
    SignPlace sign;    /* of S */
    bool point, zero, fill, blank, bracket, minus, plus, roman, shifts, exponent;
} NumTemplate;

/* ---- reading a template ---- */

static Status wrong(FnCtx *fx, const char *message)
{
    return err_set(fx->cx->err, ST_SYNTAX_ERROR, "%s", message);
}

static Status add_place(FnCtx *fx, NumTemplate *t, bool zero)
{
    if (t->bracket) {
        return wrong(fx, zero ? "\"0\" must be ahead of \"PR\"" : "\"9\" must be ahead of \"PR\"");
    }
    if (!zero && t->shifts) {
        t->shift++;
        return ST_OK;
    }
    if (zero && !t->zero && !t->point) {
        t->zero = true;
        t->zero_start = t->before + 1;
    }
    *(t->point ? &t->after : &t->before) += 1;
    t->zero_end = zero ? t->before + t->after : t->zero_end;
    return ST_OK;
}

static Status add_sign(FnCtx *fx, NumTemplate *t)
{
    if (t->sign != SIGN_NONE) {
        return wrong(fx, "cannot use \"S\" twice");
    }
    if (t->plus || t->minus || t->bracket) {
        return wrong(fx, "cannot use \"S\" and \"PL\"/\"MI\"/\"SG\"/\"PR\" together");
    }
    t->sign = t->point ? SIGN_AFTER : SIGN_BEFORE;
    t->sign_at = t->before;
    return ST_OK;
}

static Status add_exponent(FnCtx *fx, NumTemplate *t)
{
    if (t->exponent) {
        return wrong(fx, "cannot use \"EEEE\" twice");
    }
    if (t->fill || t->blank || t->sign != SIGN_NONE || t->bracket || t->minus || t->plus || t->roman || t->shifts) {
        Status st = wrong(fx, "\"EEEE\" is incompatible with other formats");
        err_detail(fx->cx->err, "\"EEEE\" may only be used together with digit and decimal point patterns.");
        return st;
    }
    t->exponent = true;
    return ST_OK;
}

static Status add_field(FnCtx *fx, NumTemplate *t, uint8_t field)
{
    if (t->exponent && field != NF_EXPONENT) {
        return wrong(fx, "\"EEEE\" must be the last pattern used");
    }
    switch (field) {
    case NF_NINE: return add_place(fx, t, false);
    case NF_ZERO: return add_place(fx, t, true);
    case NF_POINT:
    case NF_POINT_LOCALE:
        if (t->point) {
            return wrong(fx, "multiple decimal points");
        }
        t->point = true;
        return t->shifts ? wrong(fx, "cannot use \"V\" and decimal point together") : ST_OK;
    case NF_FILL: t->fill = true; return ST_OK;
    case NF_BLANK: t->blank = t->blank || (t->before == 0 && t->after == 0); return ST_OK;
    case NF_LOCALE_SIGN: return add_sign(fx, t);
    case NF_MINUS: t->minus = true; return t->sign ? wrong(fx, "cannot use \"S\" and \"MI\" together") : ST_OK;
    case NF_PLUS: t->plus = true; return t->sign ? wrong(fx, "cannot use \"S\" and \"PL\" together") : ST_OK;
    case NF_SIGN: t->minus = t->plus = true; return t->sign ? wrong(fx, "cannot use \"S\" and \"SG\" together") : ST_OK;
    case NF_BRACKET:
        if (t->sign || t->plus || t->minus) {
            return wrong(fx, "cannot use \"PR\" and \"S\"/\"PL\"/\"MI\"/\"SG\" together");
        }
        t->bracket = true;
        return ST_OK;
    case NF_ROMAN: t->roman = true; return ST_OK;
    case NF_SHIFT: t->shifts = true; return t->point ? wrong(fx, "cannot use \"V\" and decimal point together") : ST_OK;
    case NF_EXPONENT: return add_exponent(fx, t);
    default: return ST_OK;
    }
}

/* A word in capitals or in small letters. */
static bool find_word(Str s, NumItem *out, size_t *out_len)
{
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        size_t len = strlen(words[i].name);
        if (len > s.len || !str_eq_ascii_nocase((Str){s.p, len}, (Str){words[i].name, len})) {
            continue;
        }
        size_t upper = 0, lower = 0;
        for (size_t k = 0; k < len; k++) {
            upper += s.p[k] >= 'A' && s.p[k] <= 'Z';
            lower += s.p[k] >= 'a' && s.p[k] <= 'z';
        }
        if (upper == 0 || lower == 0) {
            *out = (NumItem){.field = words[i].field, .lower = lower > 0};
            *out_len = len;
            return true;
        }
    }
    return false;
}

static Status parse_template(FnCtx *fx, Str s, NumTemplate *t)
{
    *t = (NumTemplate){.items = ARENA_ARRAY(fx->arena, NumItem, s.len + 1)};
    if (t->items == NULL) {
        return ctx_nomem(fx->cx, s.len * sizeof *t->items);
    }
    bool quoted = false;
    for (size_t at = 0; at < s.len;) {
        size_t len = 0;
        NumItem *item = &t->items[t->n];
        if (s.p[at] == '"') {
            quoted = !quoted;
            at++;
            continue;
        }
        if (!quoted && find_word((Str){s.p + at, s.len - at}, item, &len)) {
            Status st = add_field(fx, t, item->field);
            if (st != ST_OK) {
                return st;
            }
        } else {
            at += s.p[at] == '\\' && at + 1 < s.len && (quoted || s.p[at + 1] == '"');
            len = utf8_prefix_bytes(s.p + at, s.len - at, 1);
            *item = (NumItem){.field = NF_TEXT, .text = {s.p + at, len}};
        }
        t->n++;
        at += len;
    }
    return ST_OK;
}

/* ---- to_char ---- */

typedef struct Writer {
    const NumTemplate *t;
    StrBuf *out;
    const char *digits; /* all of them, without sign; ends with a zero byte */
    const char *at;     /* the next one */
    const char
        *last; /* with FM: the last that is not a zero to be left out; the point itself when all are. NULL = all stay */
    char sign; /* + or -; zero for numerals */
    char currency;
    bool sign_done;
    bool bracket;
    SignPlace sign_place; /* of S */
    int blanks;           /* places before the number begins */
    int place, places;    /* the current one, and the last that counts for the sign behind */
    int zero_start;
    bool begun; /* the last place held a digit: a comma may follow */
    bool ended; /* there was a place but no digit for it: PostgreSQL's text ends there */
} Writer;

static bool is_hidden_zero(const Writer *w)
{
    return !w->t->zero && w->at == w->digits && *w->at == '0' && w->t->after != 0;
}

static void put_sign_before(Writer *w)
{
    bool starts = w->place >= w->blanks || (w->t->zero && w->zero_start == w->place);
    if (w->sign_done || !starts || (is_hidden_zero(w) && !(w->last != NULL && *w->last == '.'))) {
        return;
    }
    if (w->sign_place != SIGN_NONE) {
        if (w->sign_place == SIGN_BEFORE) {
            strbuf_putc(w->out, w->sign);
            w->sign_done = true;
        }
        return;
    }
    if (w->bracket) {
        strbuf_putc(w->out, w->sign == '+' ? ' ' : '<');
    } else if (w->sign == '-' || !w->t->fill) {
        strbuf_putc(w->out, w->sign == '+' ? ' ' : '-');
    }
    w->sign_done = true;
}

static void put_sign_after(Writer *w)
{
    int end = w->places + (w->blanks != 0) + w->t->point;
    end = w->last != NULL && w->last == w->at ? w->place : end;
    if (w->place + 1 != end) {
        return;
    }
    if (w->sign_done && w->bracket) {
        strbuf_putc(w->out, w->sign == '+' ? ' ' : '>');
    } else if (w->sign_place == SIGN_AFTER) {
        strbuf_putc(w->out, w->sign);
    }
}

static void put_digit(Writer *w, uint8_t field)
{
    bool all_zero = w->last != NULL && *w->last == '.';
    if (*w->at == '.') {
        if (!all_zero || w->t->fill) {
            strbuf_putc(w->out, '.');
        }
    } else if (w->last != NULL && w->at > w->last && field != NF_ZERO) {
        ; /* a zero at the end, left out */
    } else if (is_hidden_zero(w)) {
        if (!w->t->fill) {
            strbuf_putc(w->out, ' ');
        } else if (all_zero) {
            strbuf_putc(w->out, '0');
        }
    } else if (*w->at == '\0') {
        w->ended = true;
    } else {
        strbuf_putc(w->out, *w->at);
        w->begun = true;
    }
    w->at += *w->at != '\0';
}

static void put_place(Writer *w, uint8_t field)
{
    if (w->t->roman) {
        return;
    }
    w->begun = false;
    put_sign_before(w);
    bool zeros = w->t->zero && w->zero_start <= w->place;
    if (w->place >= w->blanks) {
        put_digit(w, field);
        if (!w->ended) {
            put_sign_after(w);
        }
    } else if (zeros) {
        strbuf_putc(w->out, '0');
        w->begun = true;
    } else if (!w->t->fill) {
        strbuf_putc(w->out, ' ');
    }
    w->place++;
}

static Status put_ordinal(FnCtx *fx, Writer *w, bool lower)
{
    size_t len = strlen(w->digits);
    if (w->t->roman || *w->digits == '#' || w->sign == '-' || w->t->point) {
        return ST_OK;
    }
    if (len == 0 || w->digits[len - 1] < '0' || w->digits[len - 1] > '9') {
        return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "\"%s\" is not a number", w->digits);
    }
    char last = len > 1 && w->digits[len - 2] == '1' ? '0' : w->digits[len - 1];
    const char *ending = last == '1' ? "stST" : last == '2' ? "ndND" : last == '3' ? "rdRD" : "thTH";
    strbuf_append(w->out, ending + (lower ? 0 : 2), 2);
    return ST_OK;
}

static void put_roman(Writer *w, bool lower)
{
    for (size_t len = strlen(w->digits); !w->t->fill && len < 15; len++) {
        strbuf_putc(w->out, ' ');
    }
    for (const char *p = w->digits; *p != '\0'; p++) {
        strbuf_putc(w->out, lower && *p != '#' ? (char)(*p | 0x20) : *p);
    }
}

static Status put_item(FnCtx *fx, Writer *w, const NumItem *item)
{
    bool blank = !w->t->fill;
    switch (item->field) {
    case NF_NINE:
    case NF_ZERO:
    case NF_POINT:
    case NF_POINT_LOCALE: put_place(w, item->field); break;
    case NF_COMMA:
    case NF_GROUP:
        if (w->begun || blank) {
            strbuf_putc(w->out, w->begun ? ',' : ' ');
        }
        break;
    case NF_CURRENCY: strbuf_putc(w->out, w->currency); break;
    case NF_ROMAN: put_roman(w, item->lower); break;
    case NF_ORDINAL: return put_ordinal(fx, w, item->lower);
    case NF_MINUS:
        if (w->sign == '-' || blank) {
            strbuf_putc(w->out, w->sign == '-' ? '-' : ' ');
        }
        break;
    case NF_PLUS:
        if (w->sign == '+' || blank) {
            strbuf_putc(w->out, w->sign == '+' ? '+' : ' ');
        }
        break;
    case NF_SIGN:
        w->ended = w->t->roman; /* numerals have none */
        strbuf_append(w->out, &w->sign, !w->ended);
        break;
    case NF_TEXT: strbuf_append(w->out, item->text.p, item->text.len); break;
    default: break;
    }
    return ST_OK;
}

/* The last digit that FM keeps: none but those of a 0 place are there for nothing. */
static const char *last_to_show(const NumTemplate *t, const char *digits, int blanks)
{
    const char *point = strchr(digits, '.');
    if (!t->fill || !t->point || point == NULL) {
        return NULL;
    }
    const char *last = point;
    for (const char *p = point + 1; *p != '\0'; p++) {
        last = *p != '0' ? p : last;
    }
    if (t->zero_end > blanks) {
        int at = (int)strlen(digits) - 1;
        at = at < t->zero_end - blanks ? at : t->zero_end - blanks;
        last = last < digits + at ? digits + at : last;
    }
    return last;
}

/* Digits come with a sign, and have t->after places behind the point. */
static Status lay_out(FnCtx *fx, NumTemplate *t, char *number, StrBuf *out)
{
    char sign = *number == '-' ? '-' : '+';
    char *digits = number + (*number == '-');
    size_t whole = strcspn(digits, ".");
    int blanks = 0;
    if (t->roman) {
        *t = (NumTemplate){.items = t->items, .n = t->n, .fill = t->fill, .roman = true};
    } else if (whole < (size_t)t->before) {
        blanks = t->before - (int)whole;
    } else if (whole > (size_t)t->before) { /* does not fit */
        memset(digits, '#', (size_t)t->before + (size_t)t->after + 1);
        digits[t->before] = '.';
        digits[t->before + t->after + 1] = '\0';
    }
    Writer w = {.t = t, .out = out, .digits = digits, .at = digits, .blanks = blanks, .sign_place = t->sign};
    w.currency = fx->facts->dollar_currency ? '$' : ' ';
    w.sign = t->roman ? '\0' : sign;
    w.last = last_to_show(t, digits, blanks);
    w.zero_start = t->zero_start > 0 ? t->zero_start - 1 : 0;
    w.bracket = t->bracket && !(t->fill && sign == '+');
    if (t->plus || t->minus) { /* written by their own fields */
        w.sign_done = !t->plus || t->minus;
    } else {
        w.sign_done = sign == '+' && t->fill && t->sign == SIGN_NONE;
        w.sign_place = t->sign == SIGN_BEFORE && t->before == t->sign_at ? SIGN_AFTER : t->sign;
    }
    w.places = t->after + t->before - 1 + (!w.sign_done && blanks == 0);
    Status st = ST_OK;
    for (uint32_t i = 0; i < t->n && !w.ended && st == ST_OK; i++) {
        st = put_item(fx, &w, &t->items[i]);
    }
    return st;
}

static void roman(int64_t v, char *out)
{
    static const struct {
        int value;
        const char *text;
    } steps[] = {{1000, "M"}, {900, "CM"}, {500, "D"}, {400, "CD"}, {100, "C"}, {90, "XC"}, {50, "L"},
                 {40, "XL"},  {10, "X"},   {9, "IX"},  {5, "V"},    {4, "IV"},  {1, "I"}};
    *out = '\0';
    if (v < 1 || v > 3999) {
        memcpy(out, "###############", 16);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        for (; v >= steps[i].value; v -= steps[i].value) {
            out = stpcpy(out, steps[i].text);
        }
    }
}

/* Room for a number's text of `len` characters, and for what lay_out may make of it. */
static char *room(FnCtx *fx, const NumTemplate *t, size_t len)
{
    return arena_alloc(fx->arena, len + (size_t)t->before + (size_t)t->after + (size_t)t->shift + 24);
}

/* d.ddde+xx; special values are laid out as #.#### */
static Status scientific(FnCtx *fx, const NumTemplate *t, const Num *v, StrBuf *out)
{
    if (num_is_special(v)) {
        strbuf_putc(out, ' ');
        for (int i = 0; i < t->before + t->after + 5; i++) {
            strbuf_putc(out, i == t->before ? '.' : '#');
        }
        return ST_OK;
    }
    char power[24];
    Num ten;
    Num mantissa;
    int exponent = num_is_zero(v) ? 0 : num_dweight(v);
    (void)snprintf(power, sizeof power, "1e%d", exponent);
    Status st = num_parse(fx->cx, fx->arena, (Str){power, strlen(power)}, &ten);
    st = st != ST_OK ? st : num_div_scale(fx->cx, fx->arena, v, &ten, t->after, true, &mantissa);
    if (st == ST_OK) {
        strbuf_puts(out, num_sign(v) < 0 ? "" : " ");
        num_append(&mantissa, out);
        strbuf_printf(out, "e%+03d", exponent);
    }
    return st;
}

/* value * 10^shift, rounded to the template's places. */
static Status numeric_text(FnCtx *fx, NumTemplate *t, Num v, StrBuf *text)
{
    if (t->shifts) {
        char power[24];
        Num ten;
        (void)snprintf(power, sizeof power, "1e%d", t->shift);
        Status st = num_parse(fx->cx, fx->arena, (Str){power, strlen(power)}, &ten);
        st = st != ST_OK ? st : num_mul(fx->cx, fx->arena, &v, &ten, &v);
        if (st != ST_OK) {
            return st;
        }
        t->before += t->shift;
    }
    Status st = num_round(fx->cx, fx->arena, &v, t->after, &v);
    if (st == ST_OK) {
        num_append(&v, text);
    }
    return st;
}

static void float_text(NumTemplate *t, double v, bool narrow, StrBuf *text)
{
    int digits = narrow ? 6 : 15;
    if (t->shifts) {
        v = narrow ? (double)((float)v * (float)pow(10, t->shift)) : v * pow(10, t->shift);
        t->before += t->shift;
    }
    char whole[400];
    int n = isnan(v) ? 3 : isinf(v) ? 8 : snprintf(whole, sizeof whole, "%.0f", fabs(v));
    t->after = n >= digits ? 0 : n + t->after > digits ? digits - n : t->after;
    if (isfinite(v)) {
        strbuf_printf(text, "%.*f", t->after, v);
    } else {
        strbuf_puts(text, isnan(v) ? "NaN" : v < 0 ? "-Infinity" : "Infinity");
    }
}

static Status integer_text(FnCtx *fx, NumTemplate *t, int64_t v, bool narrow, StrBuf *text)
{
    if (t->shifts) {
        int64_t factor = t->shift > 18 ? INT64_MAX : (int64_t)pow10_i128[t->shift];
        if ((narrow && factor > INT32_MAX) || __builtin_mul_overflow(v, factor, &v) || (narrow && v != (int32_t)v)) {
            return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "%s out of range",
                           narrow ? "integer" : "bigint");
        }
        t->before += t->shift;
    }
    strbuf_printf(text, "%lld", (long long)v);
    for (int i = 0; i < t->after; i++) {
        strbuf_puts(text, i == 0 ? ".0" : "0");
    }
    return ST_OK;
}

/* The argument as a Num, for what is computed exactly: numerals and powers of ten. */
static Status load(FnCtx *fx, const ValueType *type, const void *v, Num *out)
{
    switch (type->oid) {
    case OID_INT4: return num_from_i128(fx->cx, fx->arena, *(const int32_t *)v, 0, out);
    case OID_INT8: return num_from_i128(fx->cx, fx->arena, *(const int64_t *)v, 0, out);
    case OID_FLOAT4: return num_from_f64(fx->cx, fx->arena, *(const float *)v, 6, out);
    case OID_FLOAT8: return num_from_f64(fx->cx, fx->arena, *(const double *)v, 15, out);
    default: return num_load(fx->cx, fx->arena, type, v, out);
    }
}

static Status roman_text(FnCtx *fx, const Num *v, StrBuf *text)
{
    Num whole = *v;
    int64_t n = 0;
    char numeral[24];
    Status st = num_round(fx->cx, fx->arena, v, 0, &whole);
    if (st == ST_OK && (!num_to_i64(&whole, &n) || n != (int32_t)n)) {
        return err_set(fx->cx->err, num_is_special(v) ? ST_FEATURE_NOT_SUPPORTED : ST_NUMERIC_VALUE_OUT_OF_RANGE,
                       num_is_special(v) ? "cannot convert %s to integer" : "integer out of range",
                       v->kind == NUM_NAN ? "NaN" : "infinity");
    }
    roman(n, numeral);
    strbuf_puts(text, numeral);
    return st;
}

static Status to_char_row(FnCtx *fx, const ValueType *type, const void *v, Str picture, StrBuf *out)
{
    NumTemplate t;
    Num exact = {0};
    StrBuf text;
    bool is_float = type->oid == OID_FLOAT4 || type->oid == OID_FLOAT8;
    double f = type->oid == OID_FLOAT4 ? *(const float *)v : type->oid == OID_FLOAT8 ? *(const double *)v : 0;
    Status st = parse_template(fx, picture, &t);
    if (st == ST_OK && (t.exponent || t.roman || type->oid == OID_NUMERIC)) {
        st = load(fx, type, v, &exact);
    }
    if (st != ST_OK) {
        return st;
    }
    if (t.exponent) {
        if (type->oid == OID_INT4 || (is_float && isfinite(f))) { /* PostgreSQL writes an integer as a double here */
            strbuf_printf(out, "% .*e", t.after, type->oid == OID_INT4 ? *(const int32_t *)v : f);
            return ST_OK;
        }
        return scientific(fx, &t, &exact, out);
    }
    strbuf_init(&text, fx->cx->budget);
    if (t.roman && is_float) {
        char numeral[24];
        roman(fabs(f) < 10000 ? (int64_t)rint(f) : 0, numeral);
        strbuf_puts(&text, numeral);
    } else if (t.roman) {
        st = roman_text(fx, &exact, &text);
    } else if (is_float) {
        float_text(&t, f, type->oid == OID_FLOAT4, &text);
    } else if (type->oid == OID_NUMERIC) {
        st = numeric_text(fx, &t, exact, &text);
    } else {
        bool narrow = type->oid == OID_INT4;
        st = integer_text(fx, &t, narrow ? *(const int32_t *)v : *(const int64_t *)v, narrow, &text);
    }
    char *number = st == ST_OK ? room(fx, &t, text.len) : NULL;
    if (st == ST_OK && (text.failed || number == NULL)) {
        st = ctx_nomem(fx->cx, text.len);
    }
    if (st == ST_OK) {
        memcpy(number, text.p, text.len + 1);
        st = lay_out(fx, &t, number, out);
    }
    strbuf_done(&text);
    return st;
}

KERNEL_FN(k_to_char)
{
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->arena);
        fx->error_row = row;
        strbuf_reset(&text);
        Str picture = strview_str(vec_at(args[1], row));
        if (picture.len > 0) {
            st = to_char_row(fx, fn_arg_type(fx->call, 0), vec_at(args[0], row), picture, &text);
        }
        if (st == ST_OK && (text.failed || !heap_str(&out->heap, text.p, text.len, vec_at(out, row)))) {
            st = ctx_nomem(fx->cx, text.len);
        }
        arena_rewind(fx->arena, mark);
    }
    strbuf_done(&text);
    return st;
}

/* ---- to_number ---- */

typedef struct NumReader {
    const NumTemplate *t;
    const char *p, *end;
    char sign;    /* ' ' = none yet */
    char *digits; /* what was read, with a point */
    size_t n;
    int before, after;
    bool point;
} NumReader;

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* A sign at p? Then it is taken. */
static bool take_sign(NumReader *r, bool bracket)
{
    if (r->p < r->end && (*r->p == '-' || *r->p == '+' || (bracket && *r->p == '<'))) {
        r->sign = *r->p++ == '+' ? '+' : '-';
        return true;
    }
    return false;
}

/* One place of the template; leaves p on the character that it stands for, which the caller passes. */
static void read_place(NumReader *r, uint8_t field)
{
    bool taken = false;
    r->p += *r->p == ' ';
    if (r->p >= r->end) {
        return;
    }
    if (r->sign == ' ' && (field == NF_ZERO || field == NF_NINE) && r->before + r->after == 0) {
        (void)take_sign(r, r->t->bracket);
    }
    if (r->p >= r->end) {
        return;
    }
    if (is_digit(*r->p)) {
        if (r->point && r->after == r->t->after) {
            return;
        }
        r->digits[r->n++] = *r->p;
        *(r->point ? &r->after : &r->before) += 1;
        taken = true;
    } else if (r->t->point && !r->point && *r->p == '.') {
        r->digits[r->n++] = '.';
        r->point = taken = true;
    }
    if (r->sign != ' ' || r->before + r->after == 0) {
        return;
    }
    if (r->t->sign != SIGN_NONE && taken && r->p + 1 < r->end && !is_digit(r->p[1])) {
        r->p++; /* a sign right behind the last digit; the caller passes one character */
        (void)take_sign(r, false);
        r->p--;
    } else if (!taken && r->t->sign == SIGN_NONE && (r->t->plus || r->t->minus) && (*r->p == '-' || *r->p == '+')) {
        r->sign = *r->p;
    }
}

/* Passes up to n characters that are no part of a number. */
static void skip_other(NumReader *r, int n)
{
    for (; n > 0 && r->p < r->end && strchr("0123456789.,+-", *r->p) == NULL; n--) {
        r->p += utf8_prefix_bytes(r->p, (size_t)(r->end - r->p), 1);
    }
}

static void read_item(NumReader *r, const NumItem *item)
{
    switch (item->field) {
    case NF_NINE:
    case NF_ZERO:
    case NF_POINT:
    case NF_POINT_LOCALE:
        read_place(r, item->field);
        r->p++;
        break;
    case NF_COMMA:
    case NF_GROUP: r->p += !r->t->fill && *r->p == ','; break;
    case NF_CURRENCY: skip_other(r, 1); break;
    case NF_ORDINAL: skip_other(r, 2); break;
    case NF_MINUS:
    case NF_PLUS:
    case NF_SIGN:
        if ((*r->p == '-' && item->field != NF_PLUS) || (*r->p == '+' && item->field != NF_MINUS)) {
            r->sign = *r->p++;
        } else {
            skip_other(r, 1);
        }
        break;
    case NF_TEXT: r->p += utf8_prefix_bytes(r->p, (size_t)(r->end - r->p), 1); break;
    default: break;
    }
}

static Status to_number(FnCtx *fx, Str text, Str picture, Arena *heap, StrView *out)
{
    NumTemplate t;
    Num v = {0};
    Status st = parse_template(fx, picture, &t);
    if (st == ST_OK && (t.roman || t.exponent)) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       t.exponent ? "\"EEEE\" not supported for input" : "\"RN\" not supported for input");
    }
    char *digits = st == ST_OK ? arena_alloc(fx->arena, text.len + 4) : NULL;
    if (st != ST_OK || digits == NULL) {
        return st != ST_OK ? st : ctx_nomem(fx->cx, text.len);
    }
    NumReader r = {.t = &t, .p = text.p, .end = text.p + text.len, .sign = ' ', .digits = digits + 1};
    for (uint32_t i = 0; i < t.n && r.p < r.end; i++) {
        read_item(&r, &t.items[i]);
    }
    digits[0] = r.sign;
    r.n -= r.n > 0 && r.digits[r.n - 1] == '.';
    st = num_parse(fx->cx, fx->arena, (Str){digits, r.n + 1}, &v);
    int precision = t.before + t.shift + r.after;
    st = st != ST_OK ? st : num_apply_typmod(fx->cx, fx->arena, &v, (precision << 16 | r.after) + 4, &v);
    if (st == ST_OK && t.shifts) {
        Num ten;
        Num power;
        st = num_from_i128(fx->cx, fx->arena, 10, 0, &ten);
        st = st != ST_OK ? st : num_from_i128(fx->cx, fx->arena, -t.shift, 0, &power);
        st = st != ST_OK ? st : num_power(fx->cx, fx->arena, &ten, &power, &ten);
        st = st != ST_OK ? st : num_mul(fx->cx, fx->arena, &v, &ten, &v);
    }
    return st != ST_OK ? st : num_to_view(fx->cx, heap, &v, out);
}

KERNEL2(k_to_number, StrView, StrView, StrView, if (b.len == 0) NULL_RESULT ArenaMark mark = arena_mark(fx->arena);
        FAIL_IF(to_number(fx, strview_str(&a), strview_str(&b), &out->heap, &r)); arena_rewind(fx->arena, mark);)

KERNEL_LIST(template_number_kernel_list, K("int4_to_char", k_to_char, FN_READS_SETTINGS),
            K("int8_to_char", k_to_char, FN_READS_SETTINGS), K("float4_to_char", k_to_char, FN_READS_SETTINGS),
            K("float8_to_char", k_to_char, FN_READS_SETTINGS), K("numeric_to_char", k_to_char, FN_READS_SETTINGS),
            K("numeric_to_number", k_to_number, FN_READS_SETTINGS))
