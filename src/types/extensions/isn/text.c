/*
 * types/extensions/isn/text.c: reads and writes product numbers (see isn.h).
 *
 * The check digit of an EAN-13, a UPC and an ISMN is modulo 10, with the weights 1 and 3 in turn. That of a short ISBN
 * or ISSN is modulo 11, with weights that fall to 2, and X stands for ten.
 */
#include <stdio.h>

#include "types/extensions/isn/isn.h"

enum { LONG_LENGTH = ISN_DIGITS + 1, PREFIX_DIGITS = 3 };

/* A kind of number, and how its short form lies within the EAN-13. */
typedef struct Kind {
    const char *name;
    const char *prefix; /* the digits before those of the short form */
    size_t digits;      /* of the short form, without a letter and the check digit */
    bool is_modulo_11;
} Kind;

static const Kind EAN13 = {"EAN13", "", ISN_DIGITS, false}, ISBN = {"ISBN", "978", 9, true},
                  ISMN = {"ISMN", "9790", 8, false}, ISSN = {"ISSN", "977", 7, true}, UPC = {"UPC", "0", 11, false};

static const char *const RANGES[] = {
#include "types/extensions/isn/ranges.def"
};

static IsnType type_of(Oid oid)
{
    ASSERT(oid >= ISN_OID(ISN_EAN13) && oid <= ISN_OID(ISN_UPC));
    return (IsnType)((oid - ISN_OID(ISN_EAN13)) / 2);
}

static const Kind *kind_of_type(Oid oid)
{
    static const Kind *const kinds[] = {&EAN13, &ISBN, &ISMN, &ISSN, &ISBN, &ISMN, &ISSN, &UPC};
    return kinds[type_of(oid)];
}

static bool has_prefix(const char *digits, const char *prefix)
{
    return memcmp(digits, prefix, strlen(prefix)) == 0;
}

static const Kind *kind_of_number(const char *digits)
{
    static const Kind *const kinds[] = {&ISMN, &ISBN, &ISSN, &UPC};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (has_prefix(digits, kinds[i]->prefix)) {
            return kinds[i];
        }
    }
    return has_prefix(digits, "979") ? &ISBN : &EAN13; /* Such an ISBN has no short form. */
}

/* Returns the check digit of the number when it is written in the short form of `form`. */
static char check_digit(const char *digits, const Kind *form)
{
    size_t sum = 0;
    if (!form->is_modulo_11) {
        for (size_t i = 0; i < ISN_DIGITS; i++) {
            sum += (size_t)(digits[i] - '0') * (i % 2 == 0 ? 1 : 3);
        }
        return "0987654321"[sum % 10];
    }
    for (size_t i = 0; i < form->digits; i++) {
        sum += (size_t)(digits[PREFIX_DIGITS + i] - '0') * (form->digits + 1 - i);
    }
    return "0X987654321"[sum % 11];
}

static Status cannot_cast(Ctx *cx, const char *from, const Kind *to, Str number)
{
    return err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION, "cannot cast %s to %s for number: \"%.*s\"", from, to->name,
                   (int)number.len, number.p);
}

Status isn_check_cast(Ctx *cx, Str value, Oid type)
{
    const Kind *own = kind_of_number(value.p);
    if (own == kind_of_type(type)) {
        return ST_OK;
    }
    char number[LONG_LENGTH] = {[ISN_DIGITS] = check_digit(value.p, &EAN13)};
    memcpy(number, value.p, ISN_DIGITS);
    char from[sizeof "EAN13(EAN13)"];
    (void)snprintf(from, sizeof from, "EAN13(%s)", own->name);
    return cannot_cast(cx, own == &EAN13 ? own->name : from, kind_of_type(type), (Str){number, sizeof number});
}

/* ---- input ---- */

/* A number as it was written, without its separators. */
typedef struct Written {
    char symbols[LONG_LENGTH]; /* The last stands for the check digit. */
    size_t length;
    bool is_marked, is_too_long;
} Written;

static Status take_symbols(Ctx *cx, Str text, Written *out)
{
    out->is_marked = text.len > 0 && text.p[text.len - 1] == ISN_INVALID_MARK;
    for (size_t i = 0; i + out->is_marked < text.len && !out->is_too_long; i++) {
        const char c = text.p[i];
        out->is_too_long = c != ' ' && c != '-' && out->length == LONG_LENGTH;
        if (c != ' ' && c != '-' && !out->is_too_long) {
            out->symbols[out->length++] = (char)(c == 'm' ? 'M' : c == 'x' ? 'X' : c);
        }
        TRY(ctx_work(cx, 1));
    }
    return ST_OK;
}

/* Returns the form in which the number is written, and its EAN-13 in `out_digits`; NULL if it has no valid form. */
static const Kind *read_form(const Written *w, char out_digits[ISN_DIGITS])
{
    static const Kind *const forms[] = {&EAN13, &UPC, &ISBN, &ISMN, &ISSN};
    const size_t letters = w->symbols[0] == 'M';
    const Kind *form = NULL;
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        if ((forms[i] == &ISMN) == (letters == 1) && w->length == letters + forms[i]->digits + 1) {
            form = forms[i];
        }
    }
    for (size_t i = letters; form != NULL && i < w->length; i++) {
        const char c = w->symbols[i];
        const bool is_check = i + 1 == w->length && (c == '?' || (c == 'X' && (form->is_modulo_11 || form == &ISMN)));
        if (!ascii_digit(c) && !is_check) {
            return NULL;
        }
    }
    if (form != NULL) {
        const size_t before = strlen(form->prefix);
        memset(out_digits, '0', ISN_DIGITS);
        memcpy(out_digits, form->prefix, before);
        memcpy(out_digits + before, w->symbols + letters, form->digits);
    }
    return form;
}

Status isn_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    Error *err = fx->cx->err;
    const Kind *wanted = kind_of_type(t->oid);
    char value[ISN_DIGITS + 1] = {[ISN_DIGITS] = ISN_INVALID_MARK};
    Written w = {0};
    TRY(take_symbols(fx->cx, text, &w));
    const Kind *form = read_form(&w, value);
    if (form == NULL) {
        return err_set(err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for %s number: \"%.*s\"",
                       wanted->name, (int)text.len, text.p);
    }
    if (w.is_too_long) {
        return err_set(err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value \"%.*s\" is out of range for %s type", (int)text.len,
                       text.p, wanted->name);
    }
    const Kind *own = form == &EAN13 && wanted != &EAN13 ? kind_of_number(value) : form;
    if (own != wanted) {
        return cannot_cast(fx->cx, own->name, wanted, text);
    }
    const char given = w.symbols[w.length - 1], right = check_digit(value, form);
    const bool is_valid = given == '?' || (given == right && !w.is_marked);
    if (!is_valid && !w.is_marked && !fx->facts->isn_weak) {
        return err_set(err, ST_INVALID_TEXT_REPRESENTATION, "invalid check digit for %s number: \"%.*s\", should be %c",
                       wanted->name, (int)text.len, text.p, right);
    }
    return heap_str(heap, value, sizeof value - is_valid, out_value) ? ST_OK : ctx_nomem(fx->cx, sizeof value);
}

/* ---- output ---- */

static bool begins_after(const char *range, const char *digits)
{
    for (; *range != '\0'; range++) {
        if (*range != '-' && *range != *digits++) {
            return *range > digits[-1];
        }
    }
    return false;
}

/* Returns the last entry of RANGES that does not begin after the number. */
static const char *range_of(const char *digits)
{
    size_t low = 0, high = ARRAY_LEN(RANGES);
    while (high - low > 1) {
        const size_t middle = low + (high - low) / 2;
        if (begins_after(RANGES[middle], digits)) {
            high = middle;
        } else {
            low = middle;
        }
    }
    return RANGES[low];
}

/* Appends the digits from number `first` on, with the hyphens between them and the one before the check digit. */
static void put_hyphenated(const char *digits, size_t first, StrBuf *out)
{
    const char *range = range_of(digits);
    for (size_t i = 0; i < ISN_DIGITS; i++) {
        const bool has_hyphen = *range == '-';
        range += has_hyphen;
        range += *range != '\0';
        if (has_hyphen && i > first) {
            strbuf_putc(out, '-');
        }
        if (i >= first) {
            strbuf_putc(out, digits[i]);
        }
    }
    strbuf_putc(out, '-');
}

Status isn_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    (void)fx;
    const Str stored = strview_str(value);
    const Kind *own = kind_of_type(t->oid);
    const Kind *form = type_of(t->oid) >= ISN_ISBN && has_prefix(stored.p, own->prefix) ? own : &EAN13;
    const size_t first = strlen(form->prefix);
    if (form == &ISSN) {
        strbuf_printf(out, "%.4s-%.3s", stored.p + first, stored.p + first + 4);
    } else if (form == &UPC) {
        strbuf_append(out, stored.p + first, form->digits);
    } else {
        strbuf_puts(out, form == &ISMN ? "M-" : "");
        put_hyphenated(stored.p, first, out);
    }
    strbuf_putc(out, check_digit(stored.p, form));
    if (form != &ISSN && form != &UPC) { /* PostgreSQL writes these two without the mark. */
        strbuf_append(out, stored.p + ISN_DIGITS, stored.len - ISN_DIGITS);
    }
    return ST_OK;
}
