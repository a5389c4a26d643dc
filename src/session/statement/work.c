/*
 * session/statement/work.c: see work.h.
 */
#include "session/statement/work.h"

#include "session/audit/audit.h"
#include "session/core.h"

static Status run(Session *s, const SessionWork *work)
{
    block_begin(s); /* for transaction_timeout */
    TRY(s->own->role_share.statements_max > 0 ? role_turn_await(s) : ST_OK);
    const Status st = work->run(work->arg, &s->cx);
    return work->object.len > 0 ? audit_client_file(s, work->object, work->text, st) : st;
}

Status session_run_work(Session *s, const SessionWork *work)
{
    ASSERT(session_status(s) == 'I' && s->txn == NULL);
    session_enter(s);
    session_running(s, work->text);
    TRY(session_leave(s, SESSION_GUARDED(s, run(s, work))));
    return session_end_of_batch(s);
}
