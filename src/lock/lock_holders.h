/*
 * lock/lock_holders.h: waiting for the present holders of a table lock without standing in anybody's way.
 */
#ifndef RDB_TXN_LOCK_HOLDERS_H
#define RDB_TXN_LOCK_HOLDERS_H

#include "lock/lock.h"

/* Called before each sleep with no mutex held: `done` of `total` holds are gone, and `pid` has one of the others. */
typedef void LockHoldersReport(void *arg, uint32_t total, uint32_t done, int32_t pid);

/*
 * Sleeps until every hold that others have on the table at this moment, in a mode that conflicts with `mode`, has been released, also if it
 * passes to a prepared transaction first. Nothing is acquired, and later requests are neither held up nor waited for. pg_locks,
 * pg_blocking_pids and the search for deadlocks see a wait for `mode`.
 *
 * The owner holds SHARE UPDATE EXCLUSIVE on the table. Statuses: ST_DEADLOCK_DETECTED, those of ctx_interrupted.
 */
STATUS lock_wait_holders(Ctx *cx, LockOwner *owner, const LockTag *table, LockMode mode, LockHoldersReport *report,
                         void *arg);

#endif
