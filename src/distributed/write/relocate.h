/*
 * distributed/write/relocate.h: storing the rows that an UPDATE has taken out of their shards (exec/shard/copies.h).
 *
 * Key idea: the group that deletes such a row names only its new shard. The coordinator locks the shards before it
 * reads the map, so the row goes to the group that owns the shard until the transaction ends.
 */
#ifndef RDB_DISTRIBUTED_WRITE_RELOCATE_H
#define RDB_DISTRIBUTED_WRITE_RELOCATE_H

#include "session/session.h"

/* In the coordinator. The checks that the rows leave in their groups are settled with the running statement's. */
STATUS relocated_route(Session *s, Str rows);
/* In the group that owns all of them. */
STATUS relocated_store(Session *s, Str rows);

#endif
