/*
 * distributed/call/call.h: a *shipped* call runs a whole routine in the group that has its rows. README.md has the
 * invariants.
 */
#ifndef RDB_DISTRIBUTED_CALL_CALL_H
#define RDB_DISTRIBUTED_CALL_CALL_H

#include "distributed/link/hooks.h"
#include "exec/shard/remote.h"

/*
 * Runs a routine call (Distribution.invoke). It ships the call if earlier ones have shown which argument chooses the
 * group; otherwise it runs the call here, and may observe it.
 */
STATUS call_invoke(Session *s, const struct Invocation *call);

/*
 * Records a planned statement for the routine call that is being observed or was shipped here. Any session calls it
 * before each such statement. Fails as call_need_client does if the statement needs the client's session.
 */
STATUS call_note_statement(Session *s, const Plan *p, const RemoteReach *reach);

/* ---- in a participant; outside a shipped call these do nothing ---- */

/* Runs a routine call that a coordinator has shipped. It handles CALL_ROUTINE. */
CallHandler call_serve;

/* Aborts the shipped call with 0A000 and hands it back to the coordinator, which then runs it itself. */
STATUS call_need_client(Session *s);

/*
 * Counts a callback to the coordinator. Hands the call back, as call_need_client does, if the callback cannot be made
 * from within it. `portal` may be NULL.
 */
STATUS call_note_callback(Session *s, const Portal *portal);

/*
 * Hands the call back if s->error, which an exception block has caught, may be due only to its running in this group.
 */
void call_note_undo(Session *s);

#endif
