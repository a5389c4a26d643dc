/*
 * exec/scan/random_order.c: see random_order.h.
 */
#include "exec/scan/random_order.h"

#include "os/thread.h"

static uint32_t greatest_common_divisor(uint32_t a, uint32_t b)
{
    while (b != 0) {
        const uint32_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

RandomOrder random_order(uint32_t count)
{
    if (count <= 1) {
        return (RandomOrder){.count = count};
    }
    uint32_t random[2];
    os_random_bytes(random, sizeof random);
    RandomOrder order = {.count = count, .first = random[0] % count, .step = random[1] % count};
    while (greatest_common_divisor(order.step, count) != 1) { /* It ends at count - 1 at the latest. */
        order.step++;
    }
    return order;
}
