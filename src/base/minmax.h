/*
 * base/minmax.h: MIN(a, b) and MAX(a, b), the lesser and the greater of two numbers.
 *
 * - Each argument is evaluated once, `a` first. The result is therefore no constant expression.
 * - The result has the type that `a + b` has. The compiler warns if that conversion can change the sign of an argument.
 * - If neither argument is less than the other, the result is `b`. So MAX(x, 0.0) is 0.0 when x is NaN, and MAX(0.0, x)
 *   is NaN. SQL sorts NaN above all numbers, so these macros do not compare SQL values.
 *
 * <sys/param.h> has macros of the same names that evaluate an argument twice. Do not include it.
 */
#ifndef RDB_BASE_MINMAX_H
#define RDB_BASE_MINMAX_H

#define MIN(a, b) MINMAX_NUMBERED(a, <, b, __COUNTER__)
#define MAX(a, b) MINMAX_NUMBERED(a, >, b, __COUNTER__)

/* Each use has variables of its own, so that a nested use shadows none. The first step expands __COUNTER__. */
#define MINMAX_NUMBERED(a, op, b, number) MINMAX_CHOOSE(a, op, b, number)
#define MINMAX_CHOOSE(a, op, b, number)                                                                                \
    __extension__({                                                                                                    \
        const typeof((a) + (b)) first_##number = (a), second_##number = (b);                                           \
        first_##number op second_##number ? first_##number : second_##number;                                          \
    })

#endif
