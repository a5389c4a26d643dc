/*
 * distributed/write/relocate.h: storing the rows that an UPDATE has taken out of their shards (exec/shard/copies.h).
 *
 * Key idea: the group that deletes such a row names only its new shard. The coordinator locks the shards before it
 * reads the map, so the row goes to the group that owns the shard until the transaction ends.
 */
#ifndef RDB_DISTRIBUTED_WRITE_RELOCATE_H
#define RDB_DISTRIBUTED_WRITE_RELOCATE_H

#include "session/session.h"

/*
 * Sends each relocated row to the group that owns its new shard. The coordinator calls it. The checks that the rows
 * leave in their groups are run with those of the running statement.
 */
STATUS relocated_route(Session *s, Str rows);

/* Locks the shards of the relocated rows and inserts the rows, in the group that owns all of them. */
STATUS relocated_store(Session *s, Str rows);

#endif
