/*
 * session/locks.c: what the lock manager needs to know of sessions.
 */
#include "session/locks.h"

#include "txn/lock_host.h"

/* Only the context of a session has a tally; the engine's own transactions keep the defaults. */
static void wait_settings(const Ctx *cx, LockWaitSettings *settings)
{
    if (cx->tally != NULL) {
        const Session *s = cx->owner;
        ASSERT(cx->tally == &s->own->tally);
        settings->deadlock_timeout_us = setting_i64(s->settings, SETTING_deadlock_timeout) * 1000;
        settings->log_waits = setting_on(s->settings, SETTING_log_lock_waits);
    }
}

void locks_attach(Engine *e)
{
    lockmgr_set_host(txn_locks(e->txns), &(LockHost){.wait_settings = wait_settings});
}
