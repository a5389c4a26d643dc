/*
 * lock/lock_waits.h: the wait-for graph, for a search for deadlocks that spans several lock managers.
 *
 * Waits are numbered as they begin; LockStats.waits is the newest number.
 */
#ifndef RDB_LOCK_WAITS_H
#define RDB_LOCK_WAITS_H

#include "base/str.h"
#include "lock/lock.h"

typedef struct LockWaitEdge {
    int32_t pid, blocker_pid;
    uint64_t wait; /* its number */
} LockWaitEdge;

/* Does a wait with a number up to `newest` still last? */
bool lock_has_waits(LockManager *mgr, uint64_t newest);
/* Calls fn for each blocker of each such wait, with no lock held, until it fails. */
STATUS lock_each_wait(Ctx *cx, LockManager *mgr, uint64_t newest, Status (*fn)(void *arg, const LockWaitEdge *edge),
                      void *arg);

enum { LOCK_DETAIL_BYTES = 512 };
/* Makes the wait fail with 40P01 and this detail, cut to fit, if it still lasts. */
void lock_cancel_wait(LockManager *mgr, int32_t pid, uint64_t wait, Str detail);

#endif
