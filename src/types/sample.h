/*
 * types/sample.h: TABLESAMPLE system_time is a LIMIT whose count is a call of rustdb_sample_time.
 *
 * The call returns INT64_MAX less the time in microseconds. Taken as a number of rows, that limits nothing, so the
 * planner needs no rule for it. Only the executor's LIMIT reads the time out of it.
 */
#ifndef RDB_TYPES_SAMPLE_H
#define RDB_TYPES_SAMPLE_H

#include <stdint.h>

enum { FUNCTION_SAMPLE_TIME = 15930 };

/* Turns microseconds into such a count, and the count back into microseconds. */
static inline int64_t sample_time_flip(int64_t value)
{
    return INT64_MAX - value;
}

#endif
