/*
 * distributed/write/write.h: what a session's changes leave to do in other groups. Private to distributed; README.md has the rules.
 *
 * All but the first four need SessionPrivate.cluster.shard_writes, which is NULL until the session changes a reference table or another group.
 */
#ifndef RDB_DISTRIBUTED_WRITE_WRITE_H
#define RDB_DISTRIBUTED_WRITE_WRITE_H

#include "exec/shard/write_hooks.h"
#include "session/cluster/distribution.h"

extern const ExecShardWrites shard_write_hooks;

/* The handler of CALL_APPLY. */
Status shard_apply(Session *s, Str request, StrBuf *answer);

/* Sends relocated rows to the other group that owns them. They follow the first byte of `request`, which this sets. */
STATUS shard_writes_relocate(Session *s, GroupId group, StrBuf *request);

/* Outside home: repeats the changes of reference tables that home's participant has made, in all other members. */
STATUS shard_writes_pass_on(Session *s, Str changes);

/* session/cluster/distribution.h has the contracts of these. */
STATUS shard_writes_send(Session *s);
STATUS shard_writes_settle(Session *s, bool *out_has_more);
STATUS shard_writes_modes_set(Session *s, bool checks);
void shard_writes_back(Session *s, bool ends);
void shard_writes_done(Session *s);

#endif
