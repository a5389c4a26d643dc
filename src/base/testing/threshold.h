/*
 * base/testing/threshold.h: the sizes from which the planner and the executor do something in another way.
 *
 * Every such size goes through threshold_scaled, so that debug_threshold_divisor lets small tables take the paths of
 * large ones. Results must not depend on a threshold. The capacity of an array and the sizes of a stored format are no
 * thresholds.
 */
#ifndef RDB_BASE_THRESHOLD_H
#define RDB_BASE_THRESHOLD_H

#include <stdint.h>

#include "base/check.h"

/* Returns `size` (rows, bytes, pages or cost) divided by `divisor`, rounded up. A divisor of 0 counts as 1. */
static inline uint32_t threshold_scaled(uint32_t divisor, uint32_t size)
{
    return LIKELY(divisor <= 1) ? size : size / divisor + (size % divisor != 0);
}

/*
 * Scales a computed or configured cost as threshold_scaled does. A cost outside the range of uint32_t is returned
 * unchanged.
 */
static inline double threshold_scaled_cost(uint32_t divisor, double cost)
{
    return divisor > 1 && cost >= 0 && cost < UINT32_MAX ? threshold_scaled(divisor, (uint32_t)cost) : cost;
}

#endif
