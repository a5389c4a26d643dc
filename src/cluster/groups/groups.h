/*
 * cluster/groups/groups.h: one node's replicas of all Raft groups, as the node and its manager see them.
 *
 * Key idea: *home* is the first Raft group, and all others are *further groups*. A replica of a further group is a
 * ClusterNode of its own, in groups/ID, without a manager and without a port. The node that the operator has started
 * has home's replica and owns the Groups. Each replica has an entry there, its ReplicaEntry, through which it reports
 * its state and gets its ShardLinks.
 *
 *     groups_new --> the node's directory is ready --> groups_start ... groups_begin_stop --> home has stopped --> groups_free
 */
#ifndef RDB_CLUSTER_GROUPS_GROUPS_H
#define RDB_CLUSTER_GROUPS_GROUPS_H

#include "cluster/groups/layout.h"
#include "peer/peer.h"
#include "session/replica/engine_cluster.h"

typedef struct Groups Groups;
typedef struct ReplicaEntry ReplicaEntry;

/* ---- for home's replica ---- */

/* Creates the Groups of a node, without starting a replica. `options` and `vfs` are those of `home`, and outlive it. */
STATUS groups_new(ClusterNode *home, const NodeOptions *options, Vfs *vfs, Error *err, Groups **out_groups);
/* Starts the replicas that the directory has, without waiting for them. */
STATUS groups_start(Groups *g, Error *err);

/*
 * Begins the shutdown: from now on the node avoids leading any group. Without `orderly` its replicas stop at once. `g`
 * may be NULL.
 */
void groups_begin_stop(Groups *g, bool orderly);

/* Stops the replicas of further groups and frees `g`, which may be NULL. Home's replica must have stopped. */
void groups_free(Groups *g);

/* Asks the supervisor thread to have the replicas reload their configuration. `g` may be NULL. */
void groups_reload(Groups *g);

/* Returns the entry of home's replica. */
ReplicaEntry *groups_home_entry(Groups *g);
/* Records the node's id and the other members of home, both from `identity`. */
void groups_know_nodes(Groups *g, const PeerIdentity *identity);

/* Records the format that is active in home. The recorded format never decreases. */
void groups_note_format(Groups *g, int format);

/* Records home's HistoryId. */
void groups_note_history(Groups *g, uint64_t history);

/*
 * Chooses an ACTIVE further group that this node leads and that accepts clients, or returns 0. It reads rdb_group in
 * `home`, the node's engine of home.
 */
GroupId groups_choose_server(Groups *g, Engine *home);

/*
 * Returns the id in home of the node that is up, leads the further group and accepts its clients, or 0 if none is
 * known.
 */
uint64_t groups_leading_node(Groups *g, GroupId group);

/* Returns the id in home of the node that is up and leads the further group, even if it is vacating, or 0. */
uint64_t groups_leader_node(Groups *g, GroupId group);

/* Lists the ids in home of the nodes that have a healthy follower of the further group, and returns their number. */
uint32_t groups_reading_nodes(Groups *g, GroupId group, uint64_t out_nodes[RAFT_MEMBERS_MAX]);

/* Returns whether this node's replica of the further group has an open server. */
bool groups_has_server(Groups *g, GroupId group);

/* Returns whether the cluster has or had further groups. */
bool groups_are_active(Groups *g);

/* Returns whether groups_choose_server would find a group on `node`, as far as this node knows. */
bool groups_node_takes_clients(Groups *g, Engine *home, uint64_t node);
struct Server;
struct HandedClient;

/* Registers the server of home's replica, or unregisters it if `s` is NULL. */
void groups_attach_home_server(Groups *g, struct Server *s);

/*
 * Passes a client back to home's server by server_take_back. Returns false if that refuses, or there is no such server.
 */
bool groups_hand_back(Groups *g, const struct HandedClient *client);

/* Calls `fn` for the open server of each further group. No server closes while `fn` runs. */
void groups_each_server(Groups *g, void (*fn)(void *arg, GroupId group, struct Server *s), void *arg);

/* ---- for any replica, on its thread ---- */

/* Returns the replica's group. */
GroupId replica_entry_group(const ReplicaEntry *entry);

/* Returns the node's PeerHub, which all its replicas share. */
PeerHub *replica_entry_hub(const ReplicaEntry *entry);

/* Returns the replica's PeersConfig.tenant: 0 for home, and otherwise its group. */
uint32_t replica_entry_tenant(const ReplicaEntry *entry);

/* Returns the ShardLinks through which the replica's engine reaches other groups. */
const ShardLinks *replica_entry_links(const ReplicaEntry *entry);

/* Fills in the fields of an engine's EngineCluster that concern groups. */
void replica_entry_fill_table(ReplicaEntry *entry, EngineCluster *io_table);

/* Publishes the replica's status, which becomes part of the status that this node sends to the others. */
void replica_entry_tell(ReplicaEntry *entry, const ReplicaStatus *status);

/*
 * Records the term in which the engine writes. It is set just before the promotion, and to 0 once the engine has
 * closed.
 */
void replica_entry_set_term(ReplicaEntry *entry, uint64_t term);

/* Starts to accept channels from other groups for a promoted engine. */
void replica_entry_open_channels(ReplicaEntry *entry, Peers *peers, Engine *engine);

/*
 * Stops accepting channels, breaks the open ones and waits for their threads. It is allowed even if none were accepted.
 */
void replica_entry_close_channels(Peers *peers);

/* ---- for a replica of a further group ---- */

/* Opens the replica's directory, groups/ID, as a Vfs of its own. */
STATUS replica_entry_open_directory(const ReplicaEntry *entry, Budget *budget, Error *err, Vfs **out_vfs);

/* Returns this node's replica of home, which outlives the entry. */
ClusterNode *replica_entry_home(const ReplicaEntry *entry);

/* Returns whether the replica should avoid leadership, because its node is drained, being removed, or stopping. */
bool replica_entry_shuns_lead(const ReplicaEntry *entry);

/*
 * Returns whether the replica refuses new clients, because its leadership is to move or its group is to retire. Any
 * thread may call it, also for home's entry.
 */
bool replica_entry_is_vacating(const ReplicaEntry *entry);

/* Returns the format that is active in home, or an earlier one while this node does not know it. */
int replica_entry_active_format(const ReplicaEntry *entry);

/* Generates a random Raft id, so that it is one that no member of the group has ever had. */
uint64_t replica_entry_draw_id(const ReplicaEntry *entry);

/*
 * Returns whether the group's leader has added `id` as a member. If so, sets the contacts of *io_identity to the other
 * members, and *out_members_index to the Raft index of the list of members.
 */
bool replica_entry_is_admitted(ReplicaEntry *entry, uint64_t id, PeerIdentity *io_identity,
                               uint64_t *out_members_index);

/* Returns how many of EngineOptions.settings are used to initialize a directory without encryption keys. */
uint32_t replica_entry_settings_without_keys(const ReplicaEntry *entry);

/* ---- for the manager at home's leader ---- */

/* Registers `wake`, which is called when a pass of the manager is due and must not block. NULL unregisters it. */
void groups_wake_manager(Groups *g, void (*wake)(void *arg), void *arg);

/* Notes that the roster has changed, so that the last pass is out of date, and wakes the manager. `g` may be NULL. */
void groups_note_change(Groups *g);
/* Begins a pass of the manager: reads rdb_group. The rows may be relied on once the log is durable up to *out_gate. */
STATUS groups_load(Ctx *cx, Groups *g, Engine *e, Lsn *out_gate);
/*
 * Makes a plan from the rows that groups_load has read and from the roster. With `gives_orders` it also sends the
 * plan's orders; the roster must then be committed. The plan is valid until the next call.
 */
const LayoutPlan *groups_steer(Groups *g, const Roster *roster, const ClusterSurvey *survey, bool gives_orders);

/*
 * Tells groups_steer whether groups may own databases. No group is vacated then, because the sessions of such a database
 * have no other group to go to. They move with the lead instead.
 */
void groups_note_placed_databases(Groups *g, bool are_any);

/* ---- for tools, on a node that does not run ---- */

/* The callback of groups_each_replica. */
typedef Status ReplicaTool(void *arg, const NodeOptions *options, Error *err);

/*
 * Calls `fn` with the options of each replica of a further group in the directory, in group order, until one call
 * fails.
 */
STATUS groups_each_replica(Groups *g, ReplicaTool *fn, void *arg, Error *err);

#endif
