/*
 * os/net/no_ring.c: takes the place of ring.c in a build without liburing.
 */
#include "os/net/ring.h"

NetRing *net_ring_new(Budget *budget)
{
    (void)budget;
    return NULL;
}

void net_ring_free(NetRing *r)
{
    ASSERT(r == NULL);
}

bool net_ring_transfer(NetRing *r, NetDirection direction, NetTransfer *transfers, unsigned n)
{
    (void)r;
    (void)direction;
    (void)transfers;
    (void)n;
    UNREACHABLE();
}
