/*
 * distributed/commit/commit.h: what the rest of the session layer calls of distributed commits. shard_commit is in
 * shard/remote.h.
 */
#ifndef RDB_DISTRIBUTED_COMMIT_COMMIT_H
#define RDB_DISTRIBUTED_COMMIT_COMMIT_H

#include "distributed/remote.h"
#include "txn/prepared/prepared.h"

/*
 * Creates the engine's state for distributed commits, and starts the resolver and the deadlock detector. Call it in an
 * engine that leads its group, before the first session that may write. Does nothing without links.
 */
STATUS decisions_start(Engine *e, Error *err);

/* Stops the resolver and the deadlock detector. Call it while other groups can still be called. */
void decisions_stop(Engine *e);

/* Frees the engine's state for distributed commits. Call it after decisions_stop and after the last session. */
void decisions_free(Engine *e);

/*
 * Sets *out_settled to whether the Raft group `group` may be retired, as far as this engine is concerned. The answer of
 * the group's own engine decides: true means that it keeps no commit decision that a participant may ask for and no
 * transaction that a user has prepared, and makes no more of either unless it becomes ACTIVE again. The group must be
 * DRAINING or FORMING.
 */
STATUS shard_is_settled(Ctx *cx, Engine *e, GroupId group, bool *out_settled);

/*
 * Fails with 57P01 if the session's group is DRAINING. A client's session in a further group calls it after definitions
 * have changed. It must end that early, because a retired group is told of no change, not even of its own retirement.
 */
STATUS shard_admit_client(Session *s);

/*
 * Prepares a user's transaction in this group, by catalog_prepare. Fails with 57P03 if the group may have been found
 * settled.
 */
STATUS shard_prepare_here(Session *s, Str gid, StrBuf *sections);

/*
 * Commits or rolls back the prepared parts of an in-doubt transaction in all Raft groups that answer. It is COMMIT
 * PREPARED or ROLLBACK PREPARED for a name from rustdb_distributed_transactions. Fails with 55000 as long as the
 * coordinator's group answers. *out_is_found is false if no part has that name.
 */
STATUS shard_end_by_hand(Session *s, Str name, bool commits, bool *out_is_found);

/*
 * Ends a claimed prepared transaction as two_phase_end_claimed does, atomically with what the session's transaction has
 * written in other groups. If *io_txn is not NULL afterwards, it is still prepared, and none of those groups commits.
 */
STATUS shard_end_prepared(Session *s, Txn **io_txn, bool commits);

/*
 * Calls `fn` for each transaction that users have prepared in a draining group. The sessions of home's leader *adopt*
 * these; any other session finds none. Fails with class 08 if a draining group does not answer.
 */
STATUS shard_each_adopted(void *session, Ctx *cx, PreparedVisit *fn, void *arg);

/*
 * Executes COMMIT PREPARED or ROLLBACK PREPARED for an adopted transaction, and fails as shard_each_adopted does.
 * *out_is_found is false if no draining group has that gid, or home itself has it.
 */
STATUS shard_end_adopted(Session *s, Str gid, bool commits, bool *out_is_found);

/* Registers the function behind the view rustdb_distributed_transactions. */
void commit_view_register(Registry *registry);

/*
 * These handle, in order: CALL_PREPARE, which prepares this group's part; CALL_RAISE, which raises its clock to the
 * commit timestamp; CALL_COMMIT, which commits; CALL_RESOLVE, which answers questions about in-doubt transactions; and
 * CALL_WAITS, which serves the deadlock detection across groups.
 */
CallHandler commit_serve_prepare, commit_serve_raise, commit_serve_commit, commit_serve_resolve, commit_serve_waits;

#endif
