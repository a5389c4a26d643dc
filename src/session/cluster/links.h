/*
 * session/cluster/links.h: how an engine reaches the other Raft groups. The node provides it, in EngineOptions.links,
 * and debug_groups does so for engines in one process.
 */
#ifndef RDB_SESSION_CLUSTER_LINKS_H
#define RDB_SESSION_CLUSTER_LINKS_H

#include "catalog/shard/groups.h"
#include "session/engine/engine.h"

enum { CHANNEL_PIECE_BYTES_MAX = 4 << 20 };

/*
 * A connection to the engine that leads a group. It carries messages, called *pieces*, in order. One thread uses an end
 * at a time, and its waits heed `cx`. They have no time limit, but fail with 08006 within a few election timeouts if
 * the other engine has closed or its node has fallen silent. After an interrupted receive the channel is still good;
 * after any other failure it can only be closed.
 */
typedef struct Channel Channel;
typedef struct ChannelOps {
    /* Sends the concatenation of `parts` as one piece. */
    Status (*send)(Ctx *cx, Channel *c, const Str *parts, unsigned n_parts);
    /* Waits for the next piece, which is valid until the next receive. */
    Status (*receive)(Ctx *cx, Channel *c, Str *out_piece);
    /* Returns whether the channel is known to be broken. It does not wait, and any thread may call it. */
    bool (*is_broken)(Channel *c);
    /* Closes this end of the channel. */
    void (*close)(Channel *c);
} ChannelOps;
struct Channel {
    const ChannelOps *ops;
};

/* What the partition manager must know of the nodes. */
typedef struct ShardNodes {
    uint32_t n;          /* the number of groups that the nodes call for; 0 = not known yet, ask again */
    uint32_t idle_node;  /* one that serves and leads no group, to found the next; 0 = none */
    GroupId to_retire;   /* if there are more groups than `n`: the one that should go; never home */
    bool awaits_clients; /* `to_retire` is 0 until the clients of that group have left */
} ShardNodes;

typedef struct ShardLinks {
    void *arg;
    GroupId here;
    /*
     * Opens a channel to the group's leader, where participant_serve runs. Fails with 08001 if the group has no leader
     * within timeout_us.
     */
    Status (*dial)(void *arg, Ctx *cx, GroupId group, int64_t timeout_us, Channel **out_channel);
    /*
     * Returns when a majority has confirmed that this engine still leads its group, in a round that began at most
     * `staleness_us` before the call; otherwise it fails with 57P03. An answer that waits for no commit of its own
     * needs it. NULL: the group has no other replicas.
     */
    Status (*confirm_lead)(void *arg, Ctx *cx, int64_t staleness_us);
    /* Returns the Raft term in which this engine writes, or 0 on a follower. It may be NULL, like confirm_lead. */
    uint64_t (*term)(void *arg);
    /*
     * Describes the nodes that have joined and neither drain nor leave, whether up or down. This and the following
     * callbacks are for the leader of the home group.
     */
    void (*nodes)(void *arg, ShardNodes *out_nodes);
    /* Returns whether the group has a leader and as many voters as it should. Only then may it get data. */
    bool (*is_replicated)(void *arg, GroupId group);
    /* Reports a change of rdb_group, so that FORMING groups are founded and RETIRED ones deleted. It does not wait. */
    void (*groups_changed)(void *arg);
    /* Returns whether no replica and no leadership is being moved to another node. If it is NULL, none ever is. */
    bool (*is_settled)(void *arg);
} ShardLinks;

/*
 * Serves one channel on the caller's thread, until it ends or `cx` is interrupted. The engine leads its group, and
 * stays open until this returns. The caller closes the channel.
 */
STATUS participant_serve(Ctx *cx, Engine *e, Channel *c);

#endif
