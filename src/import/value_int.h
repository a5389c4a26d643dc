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

static inline Trait lowest_trait(Traits traits)
{
    return (Trait)__builtin_ctzll(traits);
}

/* ---- value.c ---- */

/* 0 for NULL and for white space. */
Traits field_traits(const Field *field, const ImportOptions *options);
bool field_is_null(const Field *field, const ImportOptions *options); /* by its kind or by --null */
bool looks_missing(Str text);                                         /* n/a, NULL, - and the like */
bool may_mean_null(Str text); /* these and rarer words, which decide nothing but advice */
/* Whether `word` is among the `words`, each of which is followed by a space. ASCII case does not matter. */
bool is_one_of(Str word, const char *words);

/* ---- units.c ---- */

bool looks_like_unit(Str text); /* kg, m/s, [%] and the like, but no single letter */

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
Traits number_traits(Str text, char mark); /* `mark` 0: either. 0 if it is no number */
bool number_is_not_finite(Str text);
void number_put(const Number *n, StrBuf *out);        /* as SQL reads it */
int32_t number_scale(const Number *n);                /* decimals up to the last that is not 0; -2 for 1200 */
bool number_fits_float(const Number *n, bool single); /* it is the same again when rounded to its own digits */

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
Traits date_traits(Str text, ImportDateOrder order); /* 0 if it is none; `order` places a short year */
void date_put(const DateTime *d, StrBuf *out);       /* in ISO 8601 */

#endif
