/*
 * cluster/groups/node_status.h: what nodes tell each other about their replicas, and what home's leader tells them to
 * do.
 *
 * Both travel as messages that may be lost, late or repeated. The status is sent again and again. An order names the
 * state that it was meant for, and is given again as long as that state lasts. The fields travel in their order here,
 * as in peer/wire.h.
 */
#ifndef RDB_CLUSTER_GROUPS_NODE_STATUS_H
#define RDB_CLUSTER_GROUPS_NODE_STATUS_H

#include "catalog/shard/groups.h"
#include "cluster/node.h"
#include "raft/group.h"

/* Names a node by its address, which it keeps when it returns under a new id. Neither 0 nor UINT64_MAX. */
typedef uint64_t NodeKey;

/* Returns the key of the node with this address, which is a hash of the address. */
NodeKey node_key(const char *address);

typedef struct StatusMember {
    uint64_t id;
    NodeKey node;
    bool is_voter, is_caught_up;
} StatusMember;

typedef struct ReplicaStatus {
    GroupId group;
    uint64_t id; /* among the members of its group; 0 = not known yet, or with NODE_ENDED lost to damage */
    NodePhase phase;
    uint32_t flags; /* as in NodeReport */
    bool leads;     /* it is the leader, and accepts channels */
    bool is_new;    /* Raft has never run under this id */
    bool hangs;     /* its disk hangs; this field is not sent */
    uint64_t term;
    Lsn flushed, replayed;
    uint32_t key_id, cipher; /* of its current data key; 0 = it is not encrypted */
    bool is_converting;
    uint64_t members_index; /* of the last committed list of members that it knows; 0 = none, or the founder's */
    uint32_t member_count;
    StatusMember members[RAFT_MEMBERS_MAX];
    /* Of the leader of a further group, from FEATURE_VACATING. */
    bool is_vacating;      /* it takes no new clients (ORDER_VACATE) */
    uint32_t client_count; /* connections of its group server; not sent if it is 0 */
} ReplicaStatus;

typedef struct NodeStatus {
    char address[RAFT_ADDRESS_BYTES];
    uint32_t count;
    ReplicaStatus at[GROUPS_MAX];            /* all that it has, home too */
    char client_address[RAFT_ADDRESS_BYTES]; /* HOST:PORT, from FEATURE_LOCALITY; not sent if it is empty */
} NodeStatus;

/* Returns the status of the node's replica of `group`, or NULL if it has none. `status` may be NULL. */
const ReplicaStatus *node_status_replica(const NodeStatus *status, GroupId group);

/* Returns the member with this id in the replica's list of members, or NULL. */
const StatusMember *node_status_member(const ReplicaStatus *replica, uint64_t id);

/* Appends the status in its wire format. */
void node_status_write(const NodeStatus *status, StrBuf *out);

/* Decodes a status. Returns false if the bytes are malformed; *out_status is then arbitrary. */
MUST_CHECK bool node_status_read(Str bytes, NodeStatus *out_status);

/* The kinds of orders. Their numbers are part of the wire format. */
typedef enum GroupOrderKind {
    /* To any node. */
    ORDER_FOUND = 1,
    ORDER_JOIN = 2,   /* make a replica that waits to be added */
    ORDER_DROP = 3,   /* delete `replica`, which the list of members at `as_of` lacks */
    ORDER_RETIRE = 4, /* delete any replica of the group */
    /* To the group's leader, if its list of members is still that of `as_of`. */
    ORDER_ADD = 5,
    ORDER_PROMOTE = 6,
    ORDER_REMOVE = 7,
    /* To the group's leader in the term `as_of`. */
    ORDER_HAND_OVER = 8,
    /*
     * Take no new clients while this order is repeated, and hand over to `replica` when the last one has left. If
     * `replica` is the leader itself, the lead stays. From FEATURE_VACATING.
     */
    ORDER_VACATE = 9,
} GroupOrderKind;

typedef struct GroupOrder {
    GroupOrderKind kind;
    GroupId group;
    NodeKey to;
    uint64_t replica, as_of;
    char address[RAFT_ADDRESS_BYTES]; /* with ORDER_ADD */
} GroupOrder;

/* Appends the order in its wire format. */
void group_order_write(const GroupOrder *order, StrBuf *out);

/* Decodes an order. Returns false if the bytes are malformed, or if only a later version knows its kind. */
MUST_CHECK bool group_order_read(Str bytes, GroupOrder *out_order);

#endif
