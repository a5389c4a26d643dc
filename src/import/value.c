/*
 * import/value.c: the traits of one field.
 */
#include "import/value_int.h"

bool is_one_of(Str word, const char *words)
{
    for (const char *end; (end = strchr(words, ' ')) != NULL; words = end + 1) {
        if (str_eq_ascii_nocase(word, (Str){words, (size_t)(end - words)})) {
            return true;
        }
    }
    return false;
}

bool looks_missing(Str text)
{
    return is_one_of(str_trim(text), "null \\N na n/a n.a. #n/a none nil - -- ? . ");
}

bool may_mean_null(Str text)
{
    text = str_trim(text);
    return text.len <= strlen("undefined") &&
           (looks_missing(text) || is_one_of(text, "nat <na> #na (null) <null> undefined missing unknown n.d. nd .. "
                                                   "... : * x \u2013 \u2014 #value! #div/0! #num! #ref! #null! k.a. "));
}

bool field_is_null(const Field *field, const ImportOptions *options)
{
    if (field->kind == FIELD_NULL) {
        return true;
    }
    for (uint32_t i = 0; i < options->nulls.n; i++) {
        if (str_eq(str_trim(field->text), str_from(options->nulls.v[i]))) {
            return true;
        }
    }
    return false;
}

/* Only the form that the type uuid prints. */
static bool is_uuid(Str text)
{
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    if (text.len != sizeof form - 1) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        char c = text.p[i];
        if (form[i] == '-' ? c != '-' : !ascii_digit(c) && (c < 'a' || c > 'f')) {
            return false;
        }
    }
    return true;
}

/* The types that JSON too can only write as strings. */
static Traits string_traits(Str text, const ImportOptions *options)
{
    Traits traits = date_traits(text, options->date_order);
    return traits != 0 ? traits : is_uuid(text) ? HAS(UUID) : HAS(TEXT);
}

static Traits untyped_traits(Str text, const ImportOptions *options)
{
    Traits traits = number_traits(text, 0);
    if (traits != 0) {
        return traits;
    }
    if (str_eq_ascii_nocase(text, STR_LIT("true")) || str_eq_ascii_nocase(text, STR_LIT("false"))) {
        return HAS(BOOLEAN);
    }
    return number_is_not_finite(text) ? HAS(NOT_FINITE) : string_traits(text, options);
}

static Traits json_number_traits(Str text)
{
    Traits traits = number_is_not_finite(text) ? HAS(NOT_FINITE) : number_traits(text, '.');
    if (traits & (HAS(BARE_EXPONENT) | HAS(BEYOND_BIGINT))) { /* JSON says that it is a number, not a code */
        return HAS(NUMBER) | HAS(EXPONENT);
    }
    return traits != 0 ? traits : HAS(TEXT);
}

Traits field_traits(const Field *field, const ImportOptions *options)
{
    if (field_is_null(field, options)) {
        return 0;
    }
    Str text = str_trim(field->text);
    if (text.len == 0) {
        return 0;
    }
    switch (field->kind) {
    case FIELD_JSON_NUMBER: return json_number_traits(text);
    case FIELD_JSON_BOOLEAN: return HAS(BOOLEAN);
    case FIELD_JSON_NESTED: return HAS(NESTED);
    case FIELD_JSON_NESTED_NAN: return HAS(NESTED) | HAS(NOT_FINITE);
    case FIELD_JSON_STRING: /* it stays text, but may be loaded into a column of numbers */
        return string_traits(text, options) | (number_traits(text, 0) & ~CLASS_TRAITS);
    default: return untyped_traits(text, options);
    }
}
