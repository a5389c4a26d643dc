/*
 * distributed/commit/commit.h: what the rest of the session layer calls of distributed commits. shard_commit is in shard/remote.h.
 */
#ifndef RDB_DISTRIBUTED_COMMIT_COMMIT_H
#define RDB_DISTRIBUTED_COMMIT_COMMIT_H

#include "distributed/remote.h"
#include "txn/prepared/prepared.h"

/* Before the first session that may write, in an engine that leads its group. Does nothing without links. */
STATUS decisions_start(Engine *e, Error *err);
/* The two steps of closing: the threads end while other groups can still be called, and the rest goes after the last session. */
void decisions_stop(Engine *e);
void decisions_free(Engine *e);

/*
 * May the Raft group `group` be retired, as far as this engine is concerned? The answer of the group's own engine
 * decides: true means that it keeps no commit decision that a participant may ask for and no transaction that a user
 * has prepared, and makes no more of either unless it becomes ACTIVE again. The group must be DRAINING or FORMING.
 */
STATUS shard_is_settled(Ctx *cx, Engine *e, GroupId group, bool *out_settled);

/*
 * For a client's session in a further group, after definitions have changed: fails with 57P01 once the group is
 * DRAINING. The session must end that early, because a retired group is told of no change, not even of its own
 * retirement.
 */
STATUS shard_admit_client(Session *s);
/* catalog_prepare for a user's transaction. 57P03 if the group may have been found settled. */
STATUS shard_prepare_here(Session *s, Str gid, StrBuf *sections);

/*
 * COMMIT PREPARED and ROLLBACK PREPARED for a name of rustdb_distributed_transactions: ends the prepared parts in all
 * Raft groups that answer. Fails with 55000 as long as the coordinator's group answers. *out_is_found false: no part
 * has that name.
 */
STATUS shard_end_by_hand(Session *s, Str name, bool commits, bool *out_is_found);

/*
 * two_phase_end_claimed, together with what the session's transaction has written in other groups. If *io_txn is not NULL
 * afterwards, it is still prepared, and none of those groups commits.
 */
STATUS shard_end_prepared(Session *s, Txn **io_txn, bool commits);

/*
 * The transactions that users have prepared in draining groups are *adopted* by the sessions of home's leader. In any
 * other session these two find none. Both fail with class 08 if a draining group does not answer.
 */
STATUS shard_each_adopted(void *session, Ctx *cx, PreparedVisit *fn, void *arg);
/* COMMIT PREPARED or ROLLBACK PREPARED. *out_is_found false: no draining group has that gid, or home itself has it. */
STATUS shard_end_adopted(Session *s, Str gid, bool commits, bool *out_is_found);

void commit_view_register(Registry *registry); /* rustdb_distributed_transactions */

CallHandler commit_serve_prepare, commit_serve_raise, commit_serve_commit, commit_serve_resolve, commit_serve_waits;

#endif
