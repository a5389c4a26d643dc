/*
 * cluster/groups/groups.h: one node's replicas of all Raft groups, as the node and its manager see them.
 *
 * Key idea: *home* is the first Raft group, and all others are *further groups*. A replica of a further group is a
 * ClusterNode of its own, in groups/ID, without a manager and without a port. The node that the operator has started
 * has home's replica and owns the Groups. Each replica has an entry there, its ReplicaEntry, through which it reports its state
 * and gets its ShardLinks.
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

/* `options` and `vfs` are those of `home`, and outlive the Groups. */
STATUS groups_new(ClusterNode *home, const NodeOptions *options, Vfs *vfs, Error *err, Groups **out_groups);
/* Starts the replicas that the directory has, without waiting for them. */
STATUS groups_start(Groups *g, Error *err);
/*
 * From now on the node avoids leading any group. Without `orderly` its replicas stop at once. This function and the
 * next two take NULL.
 */
void groups_begin_stop(Groups *g, bool orderly);
void groups_free(Groups *g); /* stops the replicas; home's has stopped */
void groups_reload(Groups *g);
ReplicaEntry *groups_home_entry(Groups *g);
/* Records the node's id and the other members of home, both from `identity`. */
void groups_know_nodes(Groups *g, const PeerIdentity *identity);

void groups_note_format(Groups *g, int format);        /* the format that is active in home */
void groups_note_history(Groups *g, uint64_t history); /* home's HistoryId */

/* The ACTIVE further group that this node leads, and that takes clients; 0 = none. It reads rdb_group in the node's engine of home. */
GroupId groups_choose_server(Groups *g, Engine *home);
/* The id in home of the node that is up, leads the further group and takes clients for it; 0 = none is known. */
uint64_t groups_leading_node(Groups *g, GroupId group);
/* Would groups_choose_server find a group on that node, as far as this one knows? */
bool groups_node_takes_clients(Groups *g, Engine *home, uint64_t node);
struct Server;
struct HandedClient;
void groups_attach_home_server(Groups *g, struct Server *s); /* NULL: it closes */
/* server_take_back by that server. False also if there is none. */
bool groups_hand_back(Groups *g, const struct HandedClient *client);
/* No server closes while `fn` runs. */
void groups_each_server(Groups *g, void (*fn)(void *arg, GroupId group, struct Server *s), void *arg);

/* ---- for any replica, on its thread ---- */

GroupId replica_entry_group(const ReplicaEntry *entry);
PeerHub *replica_entry_hub(const ReplicaEntry *entry);
uint32_t replica_entry_tenant(const ReplicaEntry *entry); /* PeersConfig.tenant */
const ShardLinks *replica_entry_links(const ReplicaEntry *entry);
void replica_entry_fill_table(ReplicaEntry *entry, EngineCluster *io_table);
void replica_entry_tell(ReplicaEntry *entry, const ReplicaStatus *status);
/* The term in which the engine writes, from just before its promotion; 0 once it has closed. */
void replica_entry_set_term(ReplicaEntry *entry, uint64_t term);
/*
 * replica_entry_open_channels starts to accept channels for a promoted engine. replica_entry_close_channels breaks the channels and waits
 * for their threads; it is allowed without replica_entry_open_channels.
 */
void replica_entry_open_channels(ReplicaEntry *entry, Peers *peers, Engine *engine);
void replica_entry_close_channels(Peers *peers);

/* ---- for a replica of a further group ---- */

STATUS replica_entry_open_directory(const ReplicaEntry *entry, Budget *budget, Error *err, Vfs **out_vfs);
ClusterNode *replica_entry_home(const ReplicaEntry *entry); /* its node's replica of home, which outlives it */
/* Is the node drained, being removed, or stopping? */
bool replica_entry_shuns_lead(const ReplicaEntry *entry);
/* Does it refuse new clients, because its lead is to move or its group to retire? Any thread may ask, also about home's replica entry. */
bool replica_entry_is_vacating(const ReplicaEntry *entry);
/* The format that is active in home, or an earlier one while this node does not know. */
int replica_entry_active_format(const ReplicaEntry *entry);
/* An id that no member of the group has ever had. */
uint64_t replica_entry_draw_id(const ReplicaEntry *entry);
/*
 * Has the group's leader added `id` as a member? If so, this sets the contacts of *io_identity to the other members,
 * and returns the Raft index of the list of members.
 */
bool replica_entry_is_admitted(ReplicaEntry *entry, uint64_t id, PeerIdentity *io_identity,
                               uint64_t *out_members_index);
/* Of EngineOptions.settings, those with which a directory is initialised without keys. */
uint32_t replica_entry_settings_without_keys(const ReplicaEntry *entry);

/* ---- for the manager at home's leader ---- */

/* Calls `wake`, which must not wait, when a pass is due. NULL takes it back. */
void groups_wake_manager(Groups *g, void (*wake)(void *arg), void *arg);
/* The roster has changed: what the last pass has found is out of date. Takes NULL. */
void groups_note_change(Groups *g);
/* Begins a pass of the manager: reads rdb_group. The rows may be relied on once the log is durable up to *out_gate. */
STATUS groups_load(Ctx *cx, Groups *g, Engine *e, Lsn *out_gate);
/*
 * Makes a plan from the rows that groups_load has read and from the roster. With `gives_orders` it also sends the
 * plan's orders; the roster must then be committed. The plan is valid until the next call.
 */
const LayoutPlan *groups_steer(Groups *g, const Roster *roster, const ClusterSurvey *survey, bool gives_orders);

/* ---- for tools, on a node that does not run ---- */

/* Calls `fn` with the options for each replica of a further group in the directory, in the order of their groups. */
typedef Status ReplicaTool(void *arg, const NodeOptions *options, Error *err);
STATUS groups_each_replica(Groups *g, ReplicaTool *fn, void *arg, Error *err);

#endif
