/*
 * distributed/write/write.h: the work that a session's changes cause in other groups: copies of reference tables,
 * relocated rows and deferred checks. Private to distributed; README.md has the rules.
 *
 * All but the first four need SessionPrivate.cluster.shard_writes, which is NULL until the session changes a reference
 * table or another group.
 */
#ifndef RDB_DISTRIBUTED_WRITE_WRITE_H
#define RDB_DISTRIBUTED_WRITE_WRITE_H

#include "exec/shard/write_hooks.h"
#include "session/cluster/distribution.h"

extern const ExecShardWrites shard_write_hooks;

/*
 * Applies what another group sends: changes of reference tables, relocated rows, or a request about deferred checks. It
 * handles CALL_APPLY.
 */
Status shard_apply(Session *s, Str request, StrBuf *answer);

/* Sends relocated rows to the other group that owns them. They follow the first byte of `request`, which this sets. */
STATUS shard_writes_relocate(Session *s, GroupId group, StrBuf *request);

/*
 * Repeats the changes of reference tables that home's participant has made, in this group and all other members. A
 * coordinator outside home calls it.
 */
STATUS shard_writes_pass_on(Session *s, Str changes);

/*
 * Sends the buffered changes of reference tables, and the relocated rows, to the other groups. The contracts of this
 * function and the next four are in session/cluster/distribution.h.
 */
STATUS shard_writes_send(Session *s);

/*
 * Sends the buffered changes, and has the other groups run one generation of the checks and triggers that the
 * statement has left there. *out_has_more asks for another call.
 */
STATUS shard_writes_settle(Session *s, bool *out_has_more);

/* Notes that SET CONSTRAINTS has changed the modes. With `checks`, the groups that have written are told at once. */
STATUS shard_writes_modes_set(Session *s, bool checks);

/*
 * Discards the buffered changes and the pending checks, after a rollback to a savepoint or, with `ends`, at the end of
 * the transaction.
 */
void shard_writes_back(Session *s, bool ends);

/* Frees the session's ShardWrites. */
void shard_writes_done(Session *s);

#endif
