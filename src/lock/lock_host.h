/*
 * lock/lock_host.h: what the lock manager asks of the layer that knows sessions. It asks only on behalf of owners that
 * have to wait, with no lock held, so a lock that is granted at once pays nothing for it.
 */
#ifndef RDB_TXN_LOCK_HOST_H
#define RDB_TXN_LOCK_HOST_H

#include "lock/lock.h"

typedef struct LockWaitSettings {
    int64_t deadlock_timeout_us;
    bool log_waits;
} LockWaitSettings;

typedef struct LockHost {
    /* Replaces the manager's defaults in *settings with those of the session that is about to wait in `cx`, if any. */
    void (*wait_settings)(const Ctx *cx, LockWaitSettings *settings);
    /* Logs the statement of the session `pid`, which is in the deadlock that is reported in `cx`. */
    void (*log_statement)(const Ctx *cx, int32_t pid);
} LockHost;

/* To be called before the first wait. */
void lockmgr_set_host(LockManager *mgr, const LockHost *host);

#endif
