/*
 * base/mem_int.h: what shared_block.c needs of budgets. Private.
 */
#ifndef RDB_BASE_MEM_INT_H
#define RDB_BASE_MEM_INT_H

#include "base/mem.h"

/*
 * Counts `bytes`, for which the ancestor `top` is charged already, as used in `b` and in each budget between the two.
 * Returns false, and changes nothing, if one of them would pass its limit.
 */
MUST_CHECK bool budget_count_below(Budget *b, const Budget *top, size_t bytes);
/* Stops counting `bytes` in `b` and in each budget between it and its ancestor `top`, which stays charged for them. */
void budget_uncount_below(Budget *b, const Budget *top, size_t bytes);

#endif
