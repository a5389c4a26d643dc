/*
 * net/throttle.h: load control under contention for rows.
 *
 * Hundreds of open transactions on a few rows get less done than dozens: most of them wait, each on a thread and with locks that others wait
 * for in turn. Key idea (Carey, Krishnamurthi, Livny: Load Control for Locking, PODS 1990): while many wait, admit no more. A connection that
 * has waited in such a crowd is *marked* for its next transactions, and the answer to its BEGIN is held until another marked transaction ends.
 * It holds no lock and no snapshot then, and no statement of it is underway that a cancel request or a timeout could miss.
 *
 * H1  Connections that are not marked are never held, and never take the mutex unless they wait for a row.
 * H2  While no marked transaction ends, each tick releases twice as many as the last. Nobody is held for more than two periods.
 */
#ifndef RDB_NET_THROTTLE_H
#define RDB_NET_THROTTLE_H

#include "os/thread.h"

enum {
    THROTTLE_CROWD_PER_CPU = 16,
    THROTTLE_MARK_TRANSACTIONS = 256,
    THROTTLE_PERIOD_TICKS = 40,
};

/* Of one connection; its owner's, and while it is held the throttle's. */
typedef struct ThrottleEntry {
    struct ThrottleEntry *next;
    uint64_t period; /* in which its wait or its hold began */
    uint32_t marked; /* for so many more transactions */
    bool waits;
    bool admitted; /* its transaction is open, and is not to be held (again) */
} ThrottleEntry;

typedef struct Throttle {
    Mutex mutex;    /* RANK_LEAF: all below */
    uint32_t crowd; /* more waits than this are too many */
    uint64_t ticks;
    /* Waits that began in this period and in the last. Older ones are for a transaction that is stuck, which no admission helps. */
    uint32_t waits[2];
    uint32_t unblock; /* so many are released by the next tick, unless a marked transaction ends before */
    ThrottleEntry *first, *last;
} Throttle;

void throttle_init(Throttle *t, uint32_t crowd);
void throttle_done(Throttle *t);

/* Around a wait for a row. */
void throttle_wait_begin(Throttle *t, ThrottleEntry *e);
void throttle_wait_end(Throttle *t, ThrottleEntry *e);
/* A marked connection has begun a transaction. true: it is held, and another thread may have released it already. */
MUST_CHECK bool throttle_hold(Throttle *t, ThrottleEntry *e);
/* Both return the list of those that they release. An admitted transaction has ended; a few milliseconds have passed. */
MUST_CHECK ThrottleEntry *throttle_ended(Throttle *t, ThrottleEntry *e);
MUST_CHECK ThrottleEntry *throttle_tick(Throttle *t);

#endif
