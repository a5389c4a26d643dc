/*
 * session/replica/founding.h: a cluster that was founded on an empty directory takes no writes until it is confirmed.
 *
 * The first node's command is the same for a new cluster and after the loss of its disk, and the other nodes may be down.
 * Only the operator knows which it is. The first rustdb_add_node confirms the cluster, and so does
 * rustdb_confirm_cluster. Until then the directory has the file rustdb.unconfirmed.
 */
#ifndef RDB_SESSION_REPLICA_FOUNDING_H
#define RDB_SESSION_REPLICA_FOUNDING_H

#include "session/engine/engine.h"

#define UNCONFIRMED_FILE "rustdb.unconfirmed"
#define UNCONFIRMED_TEXT "this node has founded a cluster on an empty directory, which is not confirmed yet"
#define UNCONFIRMED_HINT                                                                                               \
    "If the cluster is new, call rustdb_add_node or rustdb_confirm_cluster. If the node has lost its directory, add "  \
    "it to its cluster again."

/* Returns whether the engine is that of a first node whose cluster is not confirmed. Any thread may call it. */
bool engine_is_unconfirmed(const Engine *e);

/* Confirms the cluster durably. It does nothing if the cluster is confirmed already. */
STATUS engine_confirm_cluster(Engine *e, Error *err);

/* Records the error with which an unconfirmed node refuses a write, and returns 25006. */
STATUS refuse_unconfirmed_write(Error *err);

#endif
