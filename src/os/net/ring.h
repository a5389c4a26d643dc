/*
 * os/net/ring.h: reads or writes of many sockets in one system call, through io_uring.
 *
 * No transfer waits for its socket, and none is underway after the call. So a ring belongs to no thread and to no
 * socket; it is used by one thread at a time.
 */
#ifndef RDB_OS_NET_RING_H
#define RDB_OS_NET_RING_H

#include "base/mem.h"

enum { NET_RING_TRANSFERS_MAX = 32 };

typedef struct NetRing NetRing;

typedef struct NetTransfer {
    int fd;
    void *p;
    size_t bytes;
    size_t done_bytes; /* the result; after 0, net_read or net_write tells whether the socket is still good */
} NetTransfer;

typedef enum NetDirection { NET_RECEIVE, NET_SEND } NetDirection;

/* NULL: the build or the kernel has no io_uring, or there is no memory or descriptor for it. */
NetRing *net_ring_new(Budget *budget);
void net_ring_free(NetRing *r);
/* done_bytes must be 0. False: the kernel has refused some transfers, and the ring must be freed. The results hold. */
MUST_CHECK bool net_ring_transfer(NetRing *r, NetDirection direction, NetTransfer *transfers, unsigned n);

#endif
