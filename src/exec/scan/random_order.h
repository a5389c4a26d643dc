/*
 * exec/scan/random_order.h: the order in which a scan below TABLESAMPLE system_time reads its pages or members. Private.
 *
 * It begins at a random number and goes on in steps of a random length, modulo the count. The length has no factor in
 * common with the count, so each number comes once, and the order takes no memory.
 */
#ifndef RDB_EXEC_RANDOM_ORDER_H
#define RDB_EXEC_RANDOM_ORDER_H

#include <stdint.h>

typedef struct RandomOrder {
    uint32_t count, first, step;
} RandomOrder;

/* Returns a new order of the numbers below `count`, which may be 0. */
RandomOrder random_order(uint32_t count);

/* Returns the number at `position`, which is below the count. */
static inline uint32_t random_order_at(const RandomOrder *order, uint32_t position)
{
    return (uint32_t)((order->first + (uint64_t)position * order->step) % order->count);
}

#endif
