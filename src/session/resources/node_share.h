/*
 * session/resources/node_share.h: an engine's share of its node's memory. A node has one engine for each of its replicas.
 *
 * The shares are equal, unless databases are spread over the groups. Then an engine whose clients have worked lately counts
 * three times. It keeps that weight for ten minutes, so that a pause of its clients does not empty its buffer pool.
 */
#ifndef RDB_SESSION_RESOURCES_NODE_SHARE_H
#define RDB_SESSION_RESOURCES_NODE_SHARE_H

#include "session/session.h"

/* All zero is the state of an engine that has just opened. */
typedef struct NodeShare {
    _Atomic bool is_busy; /* The rest belongs to the thread that updates it. */
    uint64_t busy_us;     /* of all sessions, at `read_us` */
    int64_t read_us, busy_until_us;
} NodeShare;

/* Returns the engine's part of so many bytes. Any thread may call it. */
uint64_t node_share_of(const NodeShare *share, const Engine *e, uint64_t bytes);

/* Looks at the work of the engine's clients, if the last look is a second old. The caller holds no mutex. */
void node_share_update(NodeShare *share, Engine *e);

/* Gives up the engine's extra weight, when it closes. */
void node_share_done(NodeShare *share, const Engine *e);

#endif
