/*
 * distributed/link/aligned.h: reading all groups at a snapshot that is a position of the home group's log, as
 * projections and live queries must. It uses the aligned timestamps of txn/shared/align.h.
 */
#ifndef RDB_DISTRIBUTED_LINK_ALIGNED_H
#define RDB_DISTRIBUTED_LINK_ALIGNED_H

#include "catalog/shard/groups.h"
#include "session/services.h"

/*
 * Begins a view of all groups at an aligned snapshot, if the statement reads distributed tables in a cluster; otherwise
 * it does nothing. It locks the tables' shards, and replaces the snapshot that the caller has just taken with the
 * aligned one. Fails with 40001 if shards have moved since the statement was bound. The view lasts until
 * aligned_view_end or the end of the transaction.
 */
STATUS aligned_view_begin(Session *s, const LogicalStatement *l);

/* Releases the view that aligned_view_begin made. It does nothing if there is none. */
void aligned_view_end(Session *s);

/*
 * Returns the aligned view, to be used as ExecEnv.remote of any plan over that statement's tables, or NULL if there is
 * no such view.
 */
const struct ExecRemote *aligned_view(const Session *s);

/*
 * Creates a view for `owner` at a new snapshot that all reachable member groups share. Fails if one of the `needed`
 * groups is down. It is defined in views.c.
 */
STATUS remote_view_of_newest(Session *s, const void *owner, const GroupList *needed);

#endif
