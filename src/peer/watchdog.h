/*
 * peer/watchdog.h: a thread that ends the connections of an Endpoint on which the other machine acknowledges nothing (P6).
 *
 * Key idea: the proof of life is TCP's acknowledgement, of data or of a keepalive. It needs no frame, and no thread at the
 * other end. So it holds for every use of a connection, for a reader that is slow, and for nodes of any release.
 */
#ifndef RDB_PEER_WATCHDOG_H
#define RDB_PEER_WATCHDOG_H

#include "peer/link.h"

enum { WATCHDOG_CHECKS_PER_LIMIT = 5 };

/* Both are called on the watchdog's thread, must not wait, and may take only locks of RANK_LEAF. */
typedef struct WatchdogOps {
    /* For how long the other machine has been silent, if it owes an acknowledgement; otherwise 0. */
    int64_t (*silent_us)(uintptr_t connection);
    void (*end)(uintptr_t connection); /* Its users see the end of the connection. */
} WatchdogOps;

typedef struct Watchdog Watchdog;
typedef struct Watched Watched;

STATUS watchdog_new(const EndpointOptions *options, const WatchdogOps *ops, Error *err, Watchdog **out_watchdog);
void watchdog_release(Watchdog *w); /* It runs on until its last connection is removed. NULL is allowed. */
/* The time between two checks, in whole seconds. An idle connection must send a keepalive as often. */
int watchdog_period_s(const Watchdog *w);

/* `link` only gives its name for the log. NULL: no memory. Any thread. */
Watched *watchdog_add(Watchdog *w, const Link *link, uintptr_t connection);
void watchdog_remove(Watched *watched); /* before the connection is closed; NULL is allowed */

#endif
