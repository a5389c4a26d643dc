/*
 * matcher.h: what adapt_matcher.py makes the engine's matcher call.
 */
#ifndef RDB_SPENCER_MATCHER_H
#define RDB_SPENCER_MATCHER_H

#include <limits.h>

#include "postgres.h"

/* For the matcher's loops over a text: true once in 2^18 characters. */
#define IS_TIME_TO_POLL(cp) (((uintptr_t)(cp) & ((1 << 20) - sizeof(uint32_t))) == 0)

/*
 * How many sets of states an automaton caches. PostgreSQL reserves two for each state, which is
 * quadratic in the pattern, and touches few of them. Here all that is reserved counts as used, so there is a bound.
 */
static inline size_t cached_state_sets(size_t n_states, size_t n_colors)
{
    enum { SETS_MIN = 256, BYTES_PER_SET = 64, BYTES_PER_COLOR = 24 };
    const size_t wanted = n_states * 2;
    if (wanted <= SETS_MIN) {
        return wanted;
    }
    const size_t set_bytes = BYTES_PER_SET + n_states / CHAR_BIT + n_colors * BYTES_PER_COLOR;
    const size_t allowed = SETS_MIN + spencer_host->state_cache_bytes(spencer_host->arg) / set_bytes;
    return wanted < allowed ? wanted : allowed;
}

#endif
