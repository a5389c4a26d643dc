/*
 * base/host_poll.h: lets a program that embeds the library run code of its own during a long call (rdb_on_poll).
 *
 * The request is an interrupt that ends nothing, so it reaches every loop and wait that a cancel reaches. It stays
 * pending until the host's thread sees it while it holds no latch or mutex: the host may then use other connections.
 */
#ifndef RDB_BASE_HOST_POLL_H
#define RDB_BASE_HOST_POLL_H

#include "base/guard.h"

enum { INTR_HOST_POLL = 1u << 23 };

typedef struct HostPoll {
    void (*call)(int waits_for_lock); /* NULL: the thread is not the host's */
    uint32_t crew_holds;              /* those of guard_thread.holds for which no other statement waits */
} HostPoll;
extern thread_local HostPoll host_poll;

/* Returns whether the calling thread is the host's and holds nothing that another statement could wait for. */
static inline bool host_may_poll(void)
{
    return host_poll.call != NULL && guard_thread.holds == host_poll.crew_holds;
}

#endif
