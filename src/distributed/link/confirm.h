/*
 * distributed/link/confirm.h: answering a client without confirming the leadership of the coordinator's own group.
 *
 * A leader normally confirms with a majority that it still leads before it answers a read (Raft's ReadIndex). If all
 * rows of a statement come from one other group, which confirms its own leadership, then a deposed coordinator can be
 * wrong only about definitions and privileges. Those commit in all groups, so the participant reports how many it has
 * seen. The coordinator confirms its own leadership whenever that count is new to it; otherwise it has missed none.
 */
#ifndef RDB_DISTRIBUTED_LINK_CONFIRM_H
#define RDB_DISTRIBUTED_LINK_CONFIRM_H

#include "distributed/link/link_int.h"

/*
 * Returns whether the coordinator may leave the leadership confirmation for this plan to a participant. The plan must
 * be the only statement of a READ COMMITTED transaction on a leader, and read nothing locally except through its scans,
 * and cluster_max_staleness must be 0.
 */
bool confirm_may_delegate(const Session *s, const Plan *p);

/*
 * Appends ITEM_DEFINITIONS, this engine's count of committed definitions (DDL), to a participant's answer. It appends
 * nothing while a definition is committing. Call it after txn_await_definitions.
 */
void confirm_put_definitions(const Session *s, StrBuf *out);

/*
 * Reads the count of an ITEM_DEFINITIONS, and notes the statement as confirmed. If the count is new for this link, it
 * first confirms this engine's own leadership, and fails with 57P03 if the engine no longer leads.
 */
STATUS confirm_take_definitions(Link *link, WireReader *r);

/*
 * Confirms this engine's leadership before an explicit transaction block commits in a single other group, because such
 * a commit proves nothing about this group. It does nothing outside a block.
 */
STATUS confirm_before_commit(Session *s);

/*
 * Resets the confirmation state at the end of a transaction. If the transaction committed and was confirmed as a whole,
 * it counts it in n_confirmed, so that the server can skip its own confirmation.
 */
void confirm_transaction_ended(Session *s, bool committed);

#endif
