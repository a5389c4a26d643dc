/*
 * lock/lock_host.h: what the lock manager asks of the layer that knows sessions. It asks only on behalf of owners that
 * have to wait or that exclude readers, with no mutex held, so any other lock pays nothing for it.
 */
#ifndef RDB_TXN_LOCK_HOST_H
#define RDB_TXN_LOCK_HOST_H

#include "lock/lock.h"

typedef struct LockWaitSettings {
    int64_t deadlock_timeout_us;
    bool log_waits;
    Log *log; /* the waiting session's view of the server log; NULL = the manager's */
} LockWaitSettings;

typedef struct LockHost {
    /* Replaces the manager's defaults in *settings with those of the session that is about to wait in `cx`, if any. */
    void (*wait_settings)(const Ctx *cx, LockWaitSettings *settings);
    /* Logs the statement of the session `pid`, which is in the deadlock that is reported in `cx`. */
    void (*log_statement)(const Ctx *cx, int32_t pid);
    /* The owner has just got ACCESS EXCLUSIVE on a table or an object. A failure gives the lock up again. May be NULL. */
    Status (*excluded_readers)(Ctx *cx, LockOwner *owner, const LockTag *tag);
    /* lock_wait_holders has waited for all readers of the table, and returns this status. May be NULL. */
    Status (*outwaited_readers)(Ctx *cx, const LockTag *table);
} LockHost;

/* To be called before the first wait. */
void lockmgr_set_host(LockManager *mgr, const LockHost *host);

#endif
