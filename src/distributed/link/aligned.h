/*
 * distributed/link/aligned.h: reading all groups at a position of home's log, as projections and live queries must.
 * It rests on the aligned timestamps of txn/shared/align.h.
 */
#ifndef RDB_DISTRIBUTED_LINK_ALIGNED_H
#define RDB_DISTRIBUTED_LINK_ALIGNED_H

#include "catalog/shard/groups.h"
#include "session/services.h"

/*
 * If the statement reads distributed tables in a cluster: locks their shards, and replaces the snapshot that the caller
 * has just taken by an aligned one of all groups. 40001 if shards have moved since the statement was bound. The view
 * lasts until aligned_view_end, which may be called in any case, or until the transaction ends.
 */
STATUS aligned_view_begin(Session *s, const LogicalStatement *l);
void aligned_view_end(Session *s);
/* ExecEnv.remote for any plan over the tables of that statement; NULL if there is no such view. */
const struct ExecRemote *aligned_view(const Session *s);

/* views.c: gives `owner` a view at a new snapshot of all members, of which the `needed` ones must be up. */
STATUS remote_view_of_newest(Session *s, const void *owner, const GroupList *needed);

#endif
