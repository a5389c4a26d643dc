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

/*
 * Creates a ring. Returns NULL if the build or the kernel has no io_uring, or there is no memory or descriptor for it.
 */
NetRing *net_ring_new(Budget *budget);
/* Frees a ring, which may be NULL. */
void net_ring_free(NetRing *r);
/*
 * Performs `n` reads or writes without waiting, and sets the `done_bytes` of each, which must be 0 before. Returns
 * false if the kernel has refused some transfers. The ring must then be freed, but the results hold.
 */
MUST_CHECK bool net_ring_transfer(NetRing *r, NetDirection direction, NetTransfer *transfers, unsigned n);

#endif
