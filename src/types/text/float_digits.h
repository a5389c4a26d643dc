/*
 * types/text/float_digits.h: the shortest decimal that stands for a binary floating-point number.
 */
#ifndef RDB_TYPES_FLOAT_DIGITS_H
#define RDB_TYPES_FLOAT_DIGITS_H

#include <stdint.h>

/* digits * 10^exponent */
typedef struct FloatDigits {
    uint64_t digits;
    int exponent;
} FloatDigits;

/*
 * Of the decimals that are nearer to v than to any other value of its type, one with the fewest digits, and of those the nearest.
 * As in PostgreSQL, a decimal half way to a neighbour does not count. v is finite and positive.
 */
FloatDigits float8_digits(double v);
FloatDigits float4_digits(float v);

#endif
