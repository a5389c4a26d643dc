/*
 * sysinfo/advisory.c: advisory locks. Their key is one bigint or two integers, which are separate key spaces, and each
 * database has its own. One kernel serves both forms of a function.
 */
#include <stdio.h>

#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"

static LockTag tag_of(const SysRow *r)
{
    if (r->n_args == 1) {
        return lock_tag_advisory(r->view->database, (uint64_t)sys_i64(r, 0));
    }
    return lock_tag_advisory_pair(r->view->database, (uint32_t)sys_i32(r, 0), (uint32_t)sys_i32(r, 1));
}

Status sysinfo_advisory_here(Ctx *cx, LockOwner *owner, const AdvisoryRequest *q, bool *out_is_done)
{
    const LockWait wait = q->action == ADVISORY_TRY ? LOCK_TRY : LOCK_WAIT;
    Status st = ST_OK;
    if (q->action == ADVISORY_UNLOCK_ALL) {
        lock_release_session_all(owner);
    } else if (q->action == ADVISORY_UNLOCK) {
        st = lock_release_session(owner, &q->tag, q->mode) ? ST_OK : ST_WOULD_BLOCK;
    } else {
        st = q->scope == LOCK_SCOPE_SESSION ? lock_acquire_session(cx, owner, &q->tag, q->mode, wait, -1)
                                            : lock_acquire(cx, owner, &q->tag, q->mode, wait, -1);
    }
    *out_is_done = st == ST_OK;
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

Status sysinfo_advisory(Ctx *cx, SysSession *session, const AdvisoryRequest *q, bool *out_is_done)
{
    return session->groups != NULL ? session->groups->advisory(session->arg, cx, q, out_is_done)
                                   : sysinfo_advisory_here(cx, txn_lock_owner(session->view->txn), q, out_is_done);
}

static Status acquire(SysRow *r, LockScope scope, LockMode mode, LockWait wait)
{
    const AdvisoryRequest request = {wait == LOCK_TRY ? ADVISORY_TRY : ADVISORY_LOCK, scope, mode, tag_of(r)};
    bool is_granted = false;
    if (sys_follows(r)) { /* it would exclude nobody on the other nodes */
        return err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot acquire advisory locks during recovery");
    }
    TRY(scope == LOCK_SCOPE_SESSION ? sysinfo_refuse_in_live_query(r->session, r->cx->err, "pg_advisory_lock()") : ST_OK);
    TRY(sysinfo_advisory(r->cx, r->session, &request, &is_granted));
    return is_granted ? ST_OK : ST_WOULD_BLOCK;
}

static Status try_acquire(SysRow *r, LockScope scope, LockMode mode)
{
    Status st = acquire(r, scope, mode, LOCK_TRY);
    r->value.b = st == ST_OK;
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

static Status release(SysRow *r, LockMode mode)
{
    const AdvisoryRequest request = {ADVISORY_UNLOCK, LOCK_SCOPE_SESSION, mode, tag_of(r)};
    bool was_held = false;
    TRY(sysinfo_advisory(r->cx, r->session, &request, &was_held));
    r->value.b = was_held;
    if (!r->value.b) {
        char message[64];
        (void)snprintf(message, sizeof message, "you don't own a lock of type %s", lock_mode_name(mode));
        r->session->warn(r->session->arg, message);
    }
    return ST_OK;
}

SYS_FN(session_lock)
{
    return acquire(r, LOCK_SCOPE_SESSION, LOCK_EXCLUSIVE, LOCK_WAIT);
}

SYS_FN(session_lock_shared)
{
    return acquire(r, LOCK_SCOPE_SESSION, LOCK_SHARE, LOCK_WAIT);
}

SYS_FN(try_session_lock)
{
    return try_acquire(r, LOCK_SCOPE_SESSION, LOCK_EXCLUSIVE);
}

SYS_FN(try_session_lock_shared)
{
    return try_acquire(r, LOCK_SCOPE_SESSION, LOCK_SHARE);
}

SYS_FN(xact_lock)
{
    return acquire(r, LOCK_SCOPE_TXN, LOCK_EXCLUSIVE, LOCK_WAIT);
}

SYS_FN(xact_lock_shared)
{
    return acquire(r, LOCK_SCOPE_TXN, LOCK_SHARE, LOCK_WAIT);
}

SYS_FN(try_xact_lock)
{
    return try_acquire(r, LOCK_SCOPE_TXN, LOCK_EXCLUSIVE);
}

SYS_FN(try_xact_lock_shared)
{
    return try_acquire(r, LOCK_SCOPE_TXN, LOCK_SHARE);
}

SYS_FN(unlock)
{
    return release(r, LOCK_EXCLUSIVE);
}

SYS_FN(unlock_shared)
{
    return release(r, LOCK_SHARE);
}

SYS_FN(unlock_all)
{
    return sysinfo_advisory(r->cx, r->session, &(AdvisoryRequest){.action = ADVISORY_UNLOCK_ALL}, &(bool){false});
}

static const KernelDef kernels[] = {
    SYS("pg_advisory_lock_int8", session_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_lock_int4", session_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_lock_shared_int8", session_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_lock_shared_int4", session_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_lock_int8", try_session_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_lock_int4", try_session_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_lock_shared_int8", try_session_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_lock_shared_int4", try_session_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_xact_lock_int8", xact_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_xact_lock_int4", xact_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_xact_lock_shared_int8", xact_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_xact_lock_shared_int4", xact_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_xact_lock_int8", try_xact_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_xact_lock_int4", try_xact_lock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_xact_lock_shared_int8", try_xact_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_try_advisory_xact_lock_shared_int4", try_xact_lock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_unlock_int8", unlock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_unlock_int4", unlock, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_unlock_shared_int8", unlock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_unlock_shared_int4", unlock_shared, FN_HAS_EFFECTS | FN_ANY_ROLE),
    SYS("pg_advisory_unlock_all", unlock_all, FN_HAS_EFFECTS | FN_ANY_ROLE),
};
const SysList sys_advisory_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
