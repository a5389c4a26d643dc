/*
 * distributed/call/call.h: a *shipped* call runs a whole routine in the group that has its rows. README.md has the
 * invariants.
 */
#ifndef RDB_DISTRIBUTED_CALL_CALL_H
#define RDB_DISTRIBUTED_CALL_CALL_H

#include "distributed/link/hooks.h"
#include "exec/shard/remote.h"

/* Distribution.invoke. */
STATUS call_invoke(Session *s, const struct Invocation *call);
/* In any session, before each planned statement. Fails as call_need_client. */
STATUS call_note_statement(Session *s, const Plan *p, const RemoteReach *reach);

/* ---- in a participant; outside a shipped call these do nothing ---- */

CallHandler call_serve;
/* Gives the call back to the coordinator, with 0A000. */
STATUS call_need_client(Session *s);
STATUS call_note_callback(Session *s, const Portal *portal); /* `portal` may be NULL */
void call_note_undo(Session *s);                             /* an exception block meets s->error */

#endif
