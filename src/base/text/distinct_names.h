/*
 * base/text/distinct_names.h: names for the members of a JSON object, of which most parsers keep only one of each name.
 */
#ifndef RDB_BASE_DISTINCT_NAMES_H
#define RDB_BASE_DISTINCT_NAMES_H

#include "base/mem.h"
#include "base/str.h"

/*
 * Appends "_2", "_3", ... to each name that an earlier one has, passing over the names of later columns too. New names live
 * in `arena`. False: no memory.
 */
MUST_CHECK bool names_make_distinct(Str *names, uint32_t n, Arena *arena, Budget *budget);

#endif
