/*
 * cluster/groups/layout.h: where replicas and leaders should be, as a function of the roster, rdb_group and the status.
 * It reads no clock, waits for nothing and remembers nothing. README.md has the invariants.
 */
#ifndef RDB_CLUSTER_GROUPS_LAYOUT_H
#define RDB_CLUSTER_GROUPS_LAYOUT_H

#include "cluster/groups/node_status.h"
#include "distributed/roster/roster.h"
#include "session/cluster/links.h"

/* Whether a node stays in the cluster, is being drained, or is being removed. */
typedef enum NodeStance { STANCE_STAYS, STANCE_DRAINS, STANCE_LEAVES } NodeStance;

/* A node that has joined. Each address appears once. */
typedef struct LayoutNode {
    uint32_t id;
    NodeKey key;
    const char *address;
    NodeStance stance;
    bool serves;              /* its replica of home is up, and can write */
    bool is_up;               /* its status is fresh */
    bool is_given_up;         /* it has been silent for cluster_replace_after */
    const NodeStatus *status; /* the last; NULL = none */
    const char *zone;         /* "" = none, which it shares with no other node */
    bool is_down_in_home;     /* known also before the first further group, when no node sends a status */
    bool votes_in_home;
} LayoutNode;

/* The input of layout_plan. */
typedef struct Layout {
    uint32_t voters_wanted;
    uint32_t vacancies; /* of the roster */
    NodeKey home_leader;
    uint32_t key_id;     /* of home's data key */
    bool keeps_sessions; /* G7: a group loses its lead, or is named to retire, only when it has no clients */
    uint32_t node_count, group_count;
    LayoutNode nodes[ROSTER_NODES_MAX];
    const CatGroup *groups; /* rdb_group, by id */
} Layout;

/* The reason why the job that drains or removes a node cannot finish yet. */
typedef struct NodeHold {
    uint32_t node;
    const char *why;
    bool needs_node; /* the node must also stay a member of home: removal would stop it and lock it out */
} NodeHold;

typedef struct NodeHolds {
    uint32_t count;
    NodeHold at[ROSTER_NODES_MAX];
} NodeHolds;

/* Returns the hold on `node`, or NULL if there is none. `holds` may be NULL. */
static inline const NodeHold *node_hold(const NodeHolds *holds, uint32_t node)
{
    for (uint32_t i = 0; holds != NULL && i < holds->count; i++) {
        if (holds->at[i].node == node) {
            return &holds->at[i];
        }
    }
    return NULL;
}

enum { LAYOUT_ORDERS_MAX = 2 * GROUPS_MAX };

/* The result of layout_plan. */
typedef struct LayoutPlan {
    ShardNodes nodes;
    uint32_t vacancies;   /* those that no node has filled */
    GroupList replicated; /* ShardLinks.is_replicated */
    bool is_settled;      /* also while a lead waits for clients, who may stay for hours */
    NodeHolds holds;
    uint32_t order_count;
    GroupOrder orders[LAYOUT_ORDERS_MAX];
} LayoutPlan;

/*
 * Computes the orders that bring replicas and leaders closer to the wanted layout: it deletes retired groups,
 * bootstraps new ones and repairs memberships, and balances once all is settled. It also finds the holds on departing
 * nodes.
 */
void layout_plan(const Layout *layout, LayoutPlan *out_plan);

#endif
