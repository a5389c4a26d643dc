/*
 * session/transaction/two_phase.h: the statements of two-phase commit, and what commits announce. Private.
 */
#ifndef RDB_SESSION_TRANSACTION_TWO_PHASE_H
#define RDB_SESSION_TRANSACTION_TWO_PHASE_H

#include "session/core.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared.h"

/* What a commit announces to other sessions. These bits are in the log: in the first byte of PREPARED_SESSION, and in NOTE_ANNOUNCE. */
enum { DID_DEFINE = 1, DID_CHANGE_TYPES = 2, DID_REVOKE = 4 };
enum { DID_TRACK = 8 }; /* the commit's cache keys tell all that its definitions invalidate (catalog/read_set.h) */

/*
 * Checks what was deferred and prepares the session's transaction; all portals but `keep` go. On success s->txn is NULL, on failure it
 * has to be rolled back. The caller ends the block.
 */
STATUS two_phase_prepare(Session *s, Str gid, const Portal *keep);
/* The same for a participant of a distributed transaction, which is marked on the way. */
STATUS two_phase_prepare_marked(Session *s, Str gid, const TxnMarking *marking, Ts *out_mark);
/*
 * Commits what prepared_claim gave, and tells the sessions. `s` takes over its counts of changed rows, and may be NULL. After a failure
 * the transaction is still prepared and claimed.
 */
STATUS two_phase_commit_claimed(Ctx *cx, Engine *e, Session *s, Txn *t);
/* Audits, and commits or rolls back a user's claimed transaction in this group. Sets *io_txn to NULL once that has ended. */
STATUS two_phase_end_claimed(Session *s, Txn **io_txn, bool commits);
PreparedPermit two_phase_may_finish; /* `arg` is the session that asks */
/* Claims and ends a transaction of this group. The session is outside a transaction; `running` may be NULL. */
STATUS two_phase_end(Session *s, Str gid, bool commits, PreparedPermit *permit, void *arg, const Portal *running);
/* COMMIT PREPARED or ROLLBACK PREPARED, as the statement of `running`. */
STATUS two_phase_finish(Session *s, Str gid, bool commits, const Portal *running);

#endif
