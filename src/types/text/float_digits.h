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

/* Returns the shortest decimal that is nearer to v than to any other double; of several, the nearest to v. As in
 * PostgreSQL, a decimal half way to a neighbour does not count. v must be finite and positive. */
FloatDigits float8_digits(double v);
/* Returns the shortest decimal that identifies v among floats, by the rules of float8_digits. */
FloatDigits float4_digits(float v);

#endif
