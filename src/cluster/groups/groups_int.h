/*
 * cluster/groups/groups_int.h: the internals of Groups. Private to this folder; README.md has the invariants.
 */
#ifndef RDB_CLUSTER_GROUPS_GROUPS_INT_H
#define RDB_CLUSTER_GROUPS_GROUPS_INT_H

#include "auth/bans.h"
#include <limits.h>

#include "base/map.h"
#include "base/observe/log_record.h"
#include "cluster/groups/groups.h"
#include "os/thread.h"
#include "session/cluster/group_ops.h"
#include "settings/settings.h"

#define GROUPS_DIRECTORY "groups"
#define MUX_SERVICE "conduits"

enum {
    NEIGHBOURS_MAX = 3 * SURVEY_MEMBERS_MAX,
    ORDERS_MAX = 2 * LAYOUT_ORDERS_MAX,
    SERVED_MAX = 7000, /* threads that serve channels, which leaves some for Raft's connections and for clients */
};

/* A node, which may be this one. Channels read the atomic fields without the mutex. */
typedef struct Neighbour {
    _Atomic NodeKey key;        /* 0 = the slot is free */
    _Atomic int64_t mutual_us;  /* when it last said that it hears this node; monotonic */
    int64_t known_us, heard_us; /* when this node began to send it a status; when its status came last, 0 = never */
    uint32_t id;                /* 0 = it is no member of home, as far as this node knows */
    NodeStatus *status;         /* at first only the address */
} Neighbour;

/* Tells whether the node at the other end of a connection has fallen silent. */
typedef struct NodeSilence {
    Groups *groups;
    NodeKey node;
    const Neighbour *_Atomic neighbour; /* where it was last found */
    int64_t opened_us, limit_us;
} NodeSilence;

typedef struct SharedConnection SharedConnection;

typedef struct OrderQueue {
    uint32_t count;
    GroupOrder at[ORDERS_MAX];
} OrderQueue;

struct ReplicaEntry {
    Groups *groups;
    GroupId group;
    ShardLinks links;
    _Atomic uint64_t term;
    Engine *engine;    /* the promoted engine, which serves channels */
    ClusterNode *node; /* NULL while the replica does not run */

    /* Of a further group. The supervisor's own, or unchanged while the replica runs. */
    NodeOptions options;
    Log log;
    LogRecordSink log_sink;
    char directory[PATH_MAX];
    struct Server *server; /* the replica's thread sets it, while the replica entry is not among the group servers */
    ReplicaEntry *next_server;
    _Atomic bool has_ended;
    _Atomic bool is_vacating; /* ORDER_VACATE; only the supervisor changes it */
    int64_t vacates_until_us; /* unless the order is repeated */
    int64_t vacates_since_us;
    bool awaits_clients;    /* it had some at the last such order, and has logged that */
    uint64_t restored_with; /* the history of home that it was restored with, until it may found its group; else 0 */
    int64_t start_us, pause_us; /* after a failure: when it is started again, and how long that was put off */
    int64_t quiet_until_us;     /* after a failed order, no other is tried before this time */
};

struct Groups {
    /* These do not change. */
    ClusterNode *home;
    const NodeOptions *options;
    Budget *budget;
    Bans bans;
    Log *log;
    Vfs *vfs;
    PeerHub *hub;
    Peers *peers; /* for status and orders; its ids are NodeKeys */
    const char **settings;
    uint32_t n_settings; /* pairs */
    ReplicaEntry home_entry;
    OsThread *status_sender, *supervisor;

    _Atomic uint32_t node_id, engine_count, busy_engine_count;
    _Atomic int active_format;
    _Atomic uint64_t home_history; /* 0 until this node has home's data */
    _Atomic uint32_t served_count; /* threads that serve channels */
    _Atomic bool is_stopping, is_orderly, is_drained, wants_reload, ends_status_sender, ends_supervisor;
    _Atomic uint32_t supervisor_events, supervisor_intr;
    _Atomic uint32_t status_count; /* rises when a leader may have changed; dialers park on it */
    _Atomic uint64_t leaders_hash; /* in the lower half; the upper one says when it was computed (show.c) */

    ReplicaEntry *entries[GROUPS_MAX - 1]; /* the supervisor's own; NULL = free */
    NodeStatus *arriving;                  /* the status sender's own */

    Mutex servers_mutex; /* guards these two; held around calls of servers, so it has no rank */
    ReplicaEntry *servers;
    struct Server *home_server;

    Mutex connections_mutex; /* RANK_TASK; guards the list */
    SharedConnection *connections;

    /* The manager's own. */
    VEC(CatGroup) rows;
    uint64_t loaded_changes;
    LayoutPlan plan;
    bool has_placed_databases;

    Mutex mutex;                             /* RANK_ENGINE; guards the rest */
    bool is_active;                          /* The cluster has or had further groups. Until then no status is sent. */
    bool has_status;                         /* this node's status is to be sent now, ahead of its schedule */
    bool has_progressed;                     /* a log of this node has grown since the last status was sent */
    Neighbour neighbours[NEIGHBOURS_MAX];    /* the first is this node */
    char client_address[RAFT_ADDRESS_BYTES]; /* of this node; empty until its first server has started */
    OrderQueue inbox, outbox;
    void (*wake_manager)(void *arg);
    void *manager;
    /*
     * `changes` counts the changes of the roster and rdb_group. The three fields after these reflect `judged_changes`
     * of them.
     */
    uint64_t changes, judged_changes;
    ShardNodes nodes;
    GroupList replicated;
    bool is_settled;
};

/* ---- groups.c ---- */

/* Returns the value of one of the node's settings, in bytes or microseconds. */
int64_t groups_setting(const Groups *g, SettingId id);

/*
 * Allocates the entry for a replica of a further group, without adding it to a list. Returns NULL if memory runs out.
 */
ReplicaEntry *replica_entry_new(Groups *g, GroupId group);

/* Frees an entry, which may be NULL. Its replica must not be running. */
void replica_entry_free(ReplicaEntry *entry);

/* Returns this node's own status for a group, or NULL if it has no replica of it. */
ReplicaStatus *groups_own_status_locked(Groups *g, GroupId group);

/* ---- status_sender.c ---- */

/* Starts the thread that exchanges status and orders with the other nodes. */
STATUS status_sender_start(Groups *g, Error *err);

/* Stops the status sender's thread, waits for it and closes its connections. */
void status_sender_stop(Groups *g);

/* Sends this node's status at once, because it has changed. */
void status_sender_hurry_locked(Groups *g);

/* Turns on the sending of status, which is off until the cluster has a further group. */
void status_sender_activate_locked(Groups *g);

/* Adds an order, or replaces the queued one with the same group, kind and recipient. A full queue drops a new order. */
void order_queue_put(OrderQueue *queue, const GroupOrder *order);

/* Returns the node with this key, or NULL. It needs no mutex. */
Neighbour *neighbour_find(Groups *g, NodeKey key);
/*
 * Finds the neighbour with this address, or adds it, perhaps in the slot of a node that is gone. NULL = no room or no
 * memory.
 */
Neighbour *neighbour_add_locked(Groups *g, const char *address);

/* Returns whether `n` is this node, or one whose status has arrived recently. */
bool neighbour_is_up_locked(const Groups *g, const Neighbour *n, int64_t now_us);

/* Returns the node that is up and claims to lead the group in the highest term, or NULL. *out_replica is its status. */
const Neighbour *groups_leader_locked(Groups *g, GroupId group, const ReplicaStatus **out_replica);

/*
 * Returns the status of the replica of home that has reported the newest data key, or NULL if no node has reported one.
 */
const ReplicaStatus *groups_home_key_locked(Groups *g);

/* ---- directories.c ---- */

/* Lists the groups that have a directory. With `tidies` it also removes what an interrupted step has left. */
STATUS directories_list(Groups *g, bool tidies, Error *err, GroupList *out_groups);

/* Durably creates the directory for a replica of the group, with its configuration file. */
STATUS directory_make(Groups *g, GroupId group, Error *err);

/*
 * Sets *out_founds to whether the replica is to bootstrap its group. It is if its directory is a single server's, or
 * the beginning of one: it has a version file but no identity file.
 */
STATUS directory_founds(Groups *g, GroupId group, Error *err, bool *out_founds);

/* Deletes the group's directory if it exists. It is renamed first, so a crash leaves no partial replica. */
STATUS directory_delete(Groups *g, GroupId group, Error *err);

/* ---- restored.c ---- */

/*
 * Sets entry->restored_with if `rustdb restore --group` has made the directory. It is called for an entry that would
 * bootstrap its group.
 */
STATUS restored_recognize(ReplicaEntry *entry, Error *err);

/*
 * Decides whether a restored replica may bootstrap its group (G6). Returns ST_OK if so, and ST_WOULD_BLOCK if that is
 * not known yet. Fails if it was restored for another cluster, or if the group exists elsewhere.
 */
STATUS restored_admit(ReplicaEntry *entry, Error *err);

/* ---- supervisor.c ---- */

/* Creates an entry for each group directory, and starts the supervisor thread, which runs the replicas. */
STATUS supervisor_start(Groups *g, Error *err);

/* Stops the supervisor thread, waits for it and frees the entries. */
void supervisor_stop(Groups *g);

/* Wakes the supervisor thread. */
void supervisor_wake(Groups *g);

/* ---- group_servers.c: the NodeHooks `ready`, `reloaded` and `closing` ---- */

/*
 * Starts a server without listeners for the engine, so that the replica can take clients. A failure is only logged,
 * because the group needs the replica even without a server.
 */
Status group_server_open(void *entry, Engine *engine, Error *unused);

/* Makes the replica's server, if it has one, reload its configuration. */
void group_server_reload(void *entry, Engine *engine);

/* Unregisters, deposes and frees the replica's server, if it has one. */
void group_server_close(void *entry, Engine *engine, NodeClosing how);

/*
 * Returns the number of clients of the replica's server, or 0 if it has none. Any thread may call it. The count does
 * not rise if the entry was vacating before the call and still is (G7).
 */
uint32_t group_server_client_count(ReplicaEntry *entry);

/* Calls server_wake_sessions on the replica's server, if it is open. */
void group_server_wake_sessions(ReplicaEntry *entry, bool ends_pinned);

/* ---- mux_channels.c ---- */

/* Serves an incoming connection that multiplexes channels. Its argument is the ReplicaEntry. */
PeerHandler mux_channels_serve;

/*
 * Opens a channel to the group's replica at `address`, as a stream of a shared connection. It retries if that is stale.
 */
STATUS mux_channels_dial(Ctx *cx, Groups *g, const char *address, GroupId group, Channel **out_channel);

/*
 * Services the shared connections that no thread waits on, and frees the broken, unused ones. `closes_all` closes them
 * all.
 */
void mux_channels_tend(Groups *g, bool closes_all);

/* ---- channel.c, steer.c, show.c ---- */

/* Begins to watch `node` for silence, with a limit derived from cluster_election_timeout. */
void node_silence_init(NodeSilence *s, Groups *g, NodeKey node);

/*
 * Returns whether the node that a NodeSilence watches has been silent beyond the limit. It takes no lock; any thread
 * may call it.
 */
bool node_is_silent(void *silence);

/*
 * Opens a stream to a service of the group's replica at `address`, and sends this node's key. Waits on the stream end
 * when the other node falls silent, so `silence` must outlive them.
 */
STATUS channel_open_stream(Ctx *cx, NodeSilence *silence, const char *address, GroupId group, const char *service,
                           PeerStream **out_stream);

/*
 * Accepts a stream from channel_open_stream: reads the other node's key, and makes waits on the stream end when that
 * node falls silent. *out_silence must outlive them.
 */
STATUS channel_accept_stream(Ctx *cx, Groups *g, PeerStream *stream, NodeSilence *out_silence);

/*
 * Opens a channel to the leader of `group`. It retries transient failures until `timeout_us` has passed (negative means
 * no limit) or the engine closes.
 */
Status channel_dial(void *entry, Ctx *cx, GroupId group, int64_t timeout_us, Channel **out_channel);

/* Fills in the callbacks of ShardLinks that report the manager's last plan and tell it of changes. */
void steer_fill_links(ShardLinks *io_links);

extern const ClusterGroupOps GROUP_OPS;

#endif
