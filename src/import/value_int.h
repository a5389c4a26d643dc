/*
 * import/value_int.h: what a value looks like (its traits), and numbers and dates as people write them.
 *
 * The survey keeps the union of the traits of a column's values. The column's type follows from that union alone, so it
 * does not matter where in the file a value stands.
 */
#ifndef RDB_IMPORT_VALUE_INT_H
#define RDB_IMPORT_VALUE_INT_H

#include "import/record_int.h"

typedef enum Trait {
    /* Each value has exactly one of these classes. */
    TRAIT_TEXT,
    TRAIT_NUMBER,
    TRAIT_NOT_FINITE, /* NaN, Infinity */
    TRAIT_DATE,
    TRAIT_TIME,
    TRAIT_BOOLEAN,
    TRAIT_UUID,
    TRAIT_NESTED, /* a JSON array or object */

    TRAIT_DECIMAL_POINT, /* 1.5 */
    TRAIT_DECIMAL_COMMA, /* 1,5 */
    TRAIT_COMMA_GROUPS,  /* 1,234,567 */
    TRAIT_POINT_GROUPS,  /* 1.234.567 */
    TRAIT_SPACE_GROUPS,  /* 1 234 and 1'234 */
    TRAIT_EITHER_POINT,  /* 1.234: a decimal or a thousand */
    TRAIT_EITHER_COMMA,  /* 1,234 */
    TRAIT_UNGROUPED,     /* 12345: thousands without a separator */
    TRAIT_SURE_GROUPS,   /* 1,200,150, unlike the list 101,102,103 or the address 10.100.200.201 */
    TRAIT_SURE_DECIMALS, /* 1,05 and 1.234,5, unlike the list 1,5 */
    TRAIT_EXPONENT,      /* 1e+5, 1.5e5 */
    TRAIT_BARE_EXPONENT, /* 12E3, which may be a code */
    TRAIT_LEADING_ZERO,
    TRAIT_PLUS,
    TRAIT_BEYOND_BIGINT,

    TRAIT_DAY_FIRST,     /* 31/01/2024 */
    TRAIT_MONTH_FIRST,   /* 01/31/2024 */
    TRAIT_EITHER_ORDER,  /* 01/02/2024 */
    TRAIT_EITHER_DOTTED, /* 01.02.2024 */
    TRAIT_SHOWS_ORDER,   /* day or month first, and written without dots */
    TRAIT_SHOWS_DOTTED,  /* the same with dots */
    TRAIT_SHORT_YEAR,    /* 01/02/24 */
    TRAIT_CLOCK,         /* a date with a time of day */
    TRAIT_ZONE,
    TRAIT_NO_ZONE,
    TRAIT_NANOSECONDS,

    TRAIT_NULL_WORD, /* text such as NA; only the survey sets it */

    TRAIT_COUNT
} Trait;

typedef uint64_t Traits;
#define HAS(trait) ((Traits)1 << TRAIT_##trait)
#define CLASS_TRAITS (HAS(DECIMAL_POINT) - 1)
STATIC_ASSERT(TRAIT_COUNT <= 64, "a set of traits is one word");

/* Returns the lowest-numbered trait of a set, which must not be empty. */
static inline Trait lowest_trait(Traits traits)
{
    return (Trait)__builtin_ctzll(traits);
}

/* ---- value.c ---- */

/* Returns the traits of a field's value, or 0 for NULL and for white space. */
Traits field_traits(const Field *field, const ImportOptions *options);
/* Returns whether the field is NULL, by its kind or because --null names its text. */
bool field_is_null(const Field *field, const ImportOptions *options);
/* Returns whether `text` is a common word for a missing value, such as n/a, NULL or "-". */
bool looks_missing(Str text);
/* Returns whether `text` is a common or a rarer word for a missing value. The answer is used only for advice. */
bool may_mean_null(Str text);
/* Returns whether `word` is among the `words`, each of which is followed by a space. ASCII case does not matter. */
bool is_one_of(Str word, const char *words);

/* ---- units.c ---- */

/* Returns whether `text` is a unit of measure, such as kg, m/s or [%]. A single letter does not count. */
bool looks_like_unit(Str text);

/* ---- number.c ---- */

enum { NUMBER_BYTES_MAX = 1000 };

typedef struct Number {
    bool negative;
    Str whole;    /* digits and group separators */
    Str fraction; /* digits */
    uint32_t whole_digits;
    int32_t exponent;
    Traits traits;
} Number;

/* Reads a number with `mark` ('.' or ',') before its decimals; the other of the two may separate thousands. */
bool number_read(Str text, char mark, Number *out_number);
/*
 * Returns the traits of `text` as a number with the decimal mark `mark`, or 0 if it is none. A `mark` of 0 allows both.
 */
Traits number_traits(Str text, char mark);
/* Returns whether `text` spells NaN or an infinity. */
bool number_is_not_finite(Str text);
/* Appends the number in SQL syntax, with a decimal point and without group separators. */
void number_put(const Number *n, StrBuf *out);
/* Returns the number of decimals up to the last digit that is not 0. That is -2 for 1200, and INT32_MIN for zero. */
int32_t number_scale(const Number *n);
/* Returns whether the number's digits survive a round trip through double precision, or with `single` through real. */
bool number_fits_float(const Number *n, bool single);

/* ---- date.c ---- */

typedef struct DateTime {
    int year, month, day; /* year 0: a time of day alone */
    int hour, minute, second;
    Str fraction; /* digits, without zeros at the end */
    Str zone;
    Traits traits;
} DateTime;

/* Reads a date, a date with a time, or a time. `order` applies where the text does not show its own. */
bool date_read(Str text, ImportDateOrder order, DateTime *out_date);
/* Returns the traits of `text` as a date or time, or 0 if it is none. `order` tells where a two-digit year stands. */
Traits date_traits(Str text, ImportDateOrder order);
/* Appends the date or time in ISO 8601 format. */
void date_put(const DateTime *d, StrBuf *out);

#endif
