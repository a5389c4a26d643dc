/*
 * types/datetime/infinity.h: infinite intervals.
 *
 * As in PostgreSQL 17 they are the values whose three parts are all the largest, or all the smallest. So order, hash, key and binary form
 * need no special case.
 */
#ifndef RDB_TYPES_DATETIME_INFINITY_H
#define RDB_TYPES_DATETIME_INFINITY_H

#include "types/value.h"

/* Returns the interval infinity if `sign` is positive, and otherwise -infinity. */
static inline Interval interval_infinity(int sign)
{
    return sign > 0 ? (Interval){INT64_MAX, INT32_MAX, INT32_MAX} : (Interval){INT64_MIN, INT32_MIN, INT32_MIN};
}

/* Returns 1 if the interval is infinity, -1 if it is -infinity, and 0 if it is finite. */
static inline int interval_infinite(const Interval *v)
{
    return (v->months == INT32_MAX && v->days == INT32_MAX && v->time_us == INT64_MAX) -
           (v->months == INT32_MIN && v->days == INT32_MIN && v->time_us == INT64_MIN);
}

/* Returns 1 if the timestamp is infinity, -1 if it is -infinity, and 0 if it is finite. */
static inline int timestamp_infinite(int64_t us)
{
    return (us == TIMESTAMP_INFINITY) - (us == TIMESTAMP_NEG_INFINITY);
}

#endif
