/*
 * session/shard/write/write.h: what a session's changes leave to do in other groups. Private to session; README.md has the rules.
 *
 * All but the first two need SessionPrivate.shard_writes, which is NULL until the session changes a reference table or another group.
 */
#ifndef RDB_SESSION_SHARD_WRITE_H
#define RDB_SESSION_SHARD_WRITE_H

#include "exec/shard/write_hooks.h"
#include "session/session.h"

extern const ExecShardWrites shard_write_hooks;

/* The handler of CALL_APPLY. */
Status shard_apply(Session *s, Str request, StrBuf *answer);

/* Before a nested statement or a savepoint: sends the changed rows of reference tables that wait. */
STATUS shard_writes_send(Session *s);
/* At the end of a statement: sends them too, and has the groups settle the checks and triggers that it has left there. */
STATUS shard_writes_settle(Session *s);
/* After SET CONSTRAINTS. `checks`: it has made constraints immediate. */
STATUS shard_writes_modes_set(Session *s, bool checks);
/* After a rollback to a savepoint, or at the end of the transaction. */
void shard_writes_back(Session *s, bool ends);
void shard_writes_done(Session *s);

/* ---- what it needs of constraint/ ---- */

/* For a changed row in a copy of a reference table: the checks and actions of the distributed tables that reference it. */
Status references_copy_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
/* Appends what SET CONSTRAINTS has said in this transaction; and says the same in a participant. 08P01. */
void deferred_put_modes(const Session *s, StrBuf *out);
STATUS deferred_take_modes(Session *s, Str modes);

#endif
