/*
 * base/small_client.h: which charges are served first when a budget runs short.
 */
#ifndef RDB_BASE_SMALL_CLIENT_H
#define RDB_BASE_SMALL_CLIENT_H

#include "base/mem.h"

/* A draw up to this weight may use the credit of a BudgetRelief, and may have a larger statement canceled. */
enum { BUDGET_SMALL_CLIENT_BYTES = 8 * BUDGET_MODEST_BYTES };

/*
 * Returns the *weight* of a draw of `bytes` that is under way in `b`: all that one client has drawn, these bytes
 * included, and for other budgets the bytes alone.
 */
static inline size_t budget_weight(const Budget *b, size_t bytes)
{
    /* Relaxed, as all counters of a budget. */
    return b->share == BUDGET_OF_CLIENT ? atomic_load_explicit(&b->drawn, memory_order_relaxed) : bytes;
}

#endif
