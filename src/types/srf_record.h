/*
 * types/srf_record.h: a function that returns one row of several columns, as a scalar function of type record.
 *
 * Such a function is written as a set of at most one row (srf.h), which is how FROM calls it. In an expression, the
 * kernel of this file runs that set for each row of arguments. The record has the names of the OUT arguments, and is
 * NULL if the set is empty.
 */
#ifndef RDB_TYPES_SRF_RECORD_H
#define RDB_TYPES_SRF_RECORD_H

#include "types/srf.h"

static inline bool fn_gives_one_record(const FnRow *fn)
{
    return fn != NULL && fn_gives_rows(fn) && (fn->flags & FN_RETSET) == 0;
}

/* Returns whether a started function has added no row, or is strict and has a NULL argument. FROM gets NULLs then. */
bool srf_is_null_record(const SrfState *state);

/* The call is typed by srf_call, and has its registry. */
FnKernel srf_record_kernel;

#endif
