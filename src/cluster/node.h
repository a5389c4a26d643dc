/*
 * cluster/node.h: one node of a cluster, from its start to its stop.
 *
 * Key idea: the log, the connections to the peers and Raft last as long as the node, but an engine writes in at most
 * one term. A node therefore goes through a series of engines. Each opens as a follower and may be promoted once. When
 * the node loses the lead, it stops that engine, closes it without a checkpoint and opens the next.
 *
 *     JOINING --> COPYING --> WAITING --> RECOVERING --> FOLLOWING --> PROMOTING --> LEADING
 *        ^           ^         |   ^                         |                          |
 *        |           +---------+   +-------------------------+--------------------------+
 *        |      log left behind        the engine closes: lead lost, engine failed, or log left behind
 *        +-- from any phase: the log, the vote or a data file is damaged; the node returns under a new id
 *
 * One thread of the node makes all these steps, and calls the hooks of its user (`rustdb serve`, the simulator). The
 * node starts and stops the manager and the router. It knows no net Server, and runs under the deterministic scheduler.
 */
#ifndef RDB_CLUSTER_NODE_H
#define RDB_CLUSTER_NODE_H

#include "catalog/upgrade/upgrade.h"
#include "cluster/health/disk.h"
#include "session/engine/engine.h"

typedef struct ClusterNode ClusterNode;

typedef enum NodePhase {
    NODE_JOINING,    /* asks a member for a certificate and an id */
    NODE_COPYING,    /* receives a base copy */
    NODE_WAITING,    /* Raft runs, and the node waits for a leader to say how far it must recover */
    NODE_RECOVERING, /* an engine opens */
    NODE_FOLLOWING,
    NODE_PROMOTING,
    NODE_LEADING, /* the engine takes writes */
    NODE_ENDED,   /* stopped, removed or failed */
} NodePhase;

/* ---- what nodes tell each other ---- */

enum {
    NODE_REPORT_EVERY_US = 100 * 1000,
    NODE_VERSION_BYTES = 16,
    NODE_ZONE_BYTES = 64,
};

/* Bits of NodeReport.flags. A receiver ignores those that it does not know. */
enum {
    NODE_CANNOT_WRITE = 1u << 0, /* its disk is full or fails, so it should not lead */
    NODE_IS_STOPPING = 1u << 1,  /* it should get neither clients nor the lead */
    NODE_IS_ENCRYPTED = 1u << 2,
    NODE_IS_DAMAGED = 1u << 3, /* it has met a damaged page, and will return under a new id */
    /*
     * Its program has a later format than its group. The program of each format uses another bit,
     * or an earlier one would wait in rustdb_cluster_wait() for an upgrade that it holds up itself.
     */
    NODE_IS_UPGRADING = 1u << (4 + (CATALOG_FORMAT - 4) % 7), /* of bits 4 to 10 */
    /* From FEATURE_HEALTH; see health/health.h. */
    NODE_DISK_IS_SLOW = 1u << 11,
    NODE_REPLAY_LAGS = 1u << 12,
    NODE_IS_CUT_OFF = 1u << 13,
    NODE_DISK_HANGS = 1u << 14,
    NODE_WAL_HANGS = 1u << 15, /* the last bit that a report has room for */
    NODE_HANGS = NODE_DISK_HANGS | NODE_WAL_HANGS,
    NODE_HEALTH_FLAGS = NODE_DISK_IS_SLOW | NODE_REPLAY_LAGS | NODE_IS_CUT_OFF | NODE_HANGS,
};

/*
 * Each node publishes its report every NODE_REPORT_EVERY_US, and when its phase changes. Reports can be lost or late,
 * so correctness rests on none of the fields but `format`, which only rises. The load is measured once a second.
 */
typedef struct NodeReport {
    NodePhase phase;
    uint32_t flags;
    DiskDelays delays;     /* from FEATURE_HEALTH */
    Lsn replayed;          /* a leader's durable LSN; LSN_NONE without an engine */
    Ts oldest_snapshot;    /* of a follower's readers, present and future; TS_NONE on a leader and without an engine */
    uint64_t wanted_watch; /* ctid_watch_wanted of a follower, from FEATURE_WATCHED_CTIDS */
    uint32_t sessions;
    uint32_t processors;
    uint32_t cpu_permille; /* of all its processors, used by the process in the last second */
    uint64_t memory_bytes; /* resident */
    uint64_t disk_free_bytes;
    char version[NODE_VERSION_BYTES]; /* of the program; ends with a zero */
    uint16_t format, newest_format;   /* of its directory; that its program can write */
    char zone[NODE_ZONE_BYTES];       /* cluster_zone, from FEATURE_ZONES; ends with a zero */
} NodeReport;

/* ---- start and stop ---- */

typedef enum NodeClosing {
    NODE_CLOSING_STOP,  /* cluster_node_stop, with an engine that still works: running statements may finish */
    NODE_CLOSING_ABORT, /* the engine is stopped or about to be replaced: end all sessions at once */
} NodeClosing;

/* Called on the node's thread, with no lock held. Each may be NULL. */
typedef struct NodeHooks {
    void *arg;
    /* An engine is open, as a follower, and sessions may begin. A failure closes it, without a call of `closing`. */
    Status (*ready)(void *arg, Engine *engine, Error *err);
    /* The engine takes writes from now on. The node has ended the transactions that ran on it as a follower. */
    void (*promoted)(void *arg, Engine *engine, uint64_t term);
    /* The engine has read its settings again (cluster_node_reload). `engine` is NULL if the node has none. */
    void (*reloaded)(void *arg, Engine *engine);
    /* The engine closes when this returns. The hook closes all sessions that the user has opened. */
    void (*closing)(void *arg, Engine *engine, NodeClosing how);
    /* The node has ended by itself, and cluster_node_stop tells why. Called once. */
    void (*ended)(void *arg);
    /* The last hook, however the node ends. Whatever is charged to cluster_node_budget must be freed now. */
    void (*releasing)(void *arg);
} NodeHooks;

typedef struct NodeOptions {
    /* For each engine of the node: `dir` or `vfs`, the log, the settings. What it points to outlives the node. */
    EngineOptions engine;
    const char *address;    /* HOST:PORT at which the other nodes reach this one */
    const char *join_token; /* from rustdb_add_node; NULL = found a cluster. A member's directory ignores it. */
    struct SimHost *host;   /* on a simulated network (peer/simnet.h); NULL = sockets */
    NodeHooks hooks;
    /* The protocols and the service for the servers of further groups; NULL = those take no clients. */
    const struct ServerOptions *group_server;
    /*
     * Makes it the replica of a further group within another node (groups/groups.h). It then has no port, no manager
     * and no token. On an empty directory it founds the group, or else waits until the group's leader has added it.
     */
    struct ReplicaEntry *entry;
    bool founds;
} NodeOptions;

/*
 * Starts a node and returns without waiting for other nodes. What happens depends on the directory:
 *
 *   a member's                     the node resumes; `address` must be the one that the cluster knows
 *   empty or missing, with token   the node joins, on its own thread
 *   empty or missing, no token     it is initialised, and founds a cluster of one node
 *   a single server's, no token    it is recovered and upgraded, and founds a cluster of one node
 *   a single server's, with token  55000 (object_not_in_prerequisite_state): joining would discard its data
 *
 * Founding and joining can be cut off anywhere, and the same call goes on with them. Founding also fails as engine_open
 * and peers_open do, and with 55000 if the nodes of a cluster call its address (node/founder.c). What fails later, on
 * the node's thread, ends the node: a refused token, a port in use, a wrong master key. *out_node is set before any
 * hook is called.
 */
STATUS cluster_node_start(const NodeOptions *options, Error *err, ClusterNode **out_node);

/*
 * Stops the node and frees it. With `orderly`, a leader first hands over to the follower that is furthest, and an
 * engine that still works closes cleanly. Without it, the node writes nothing more, as in a crash. Returns ST_OK, or
 * why the node had ended by itself: ST_ADMIN_SHUTDOWN if it was removed from the cluster. Not to be called from a hook.
 */
STATUS cluster_node_stop(ClusterNode *node, bool orderly, Error *err);

/*
 * Begins an orderly stop that must be over in `timeout_us`: sends the node's clients to other nodes, and waits for them
 * for at most two thirds of that time. Returns at once if no other node serves. cluster_node_stop must follow.
 */
void cluster_node_depart(ClusterNode *node, int64_t timeout_us);

/*
 * Tells the node to stop without waiting for it, so that several nodes can stop in parallel. cluster_node_stop must
 * follow.
 */
void cluster_node_begin_stop(ClusterNode *node, bool orderly);

/* Makes the node and its engine read the configuration files again. Returns at once. */
void cluster_node_reload(ClusterNode *node);
/* Tells the node that engine_state has failed, which it would otherwise notice within a report's time. Any thread. */
void cluster_node_engine_failed(ClusterNode *node);

/*
 * Makes the stopped node in `options->dir` or `vfs` the only member of a new cluster, after the loss of a majority. It
 * keeps all entries of its log, committed or not. Commits that never reached it are lost, and the former members cannot
 * connect to it. Its replicas of further groups are treated likewise. If it has no replica of a group that owns shards,
 * the call does all the rest and fails with 55000; it may be repeated.
 */
STATUS cluster_force(const EngineOptions *options, Error *err);

/*
 * Verifies the log of a stopped node, and then its pages and space maps as store_check does. Indexes are not compared
 * with their tables: that needs a purge, which only a leader may log. It covers the replicas of further groups too.
 */
STATUS cluster_check(const EngineOptions *options, StoreCheck *check, Error *err);

/* ---- for the manager, the router and tests: any thread, no waiting unless stated ---- */

/* Returns the node's current phase. */
NodePhase cluster_node_phase(ClusterNode *node);

/* Returns the node's Raft id, which is 0 before it has joined. It changes only while the node has no engine. */
uint64_t cluster_node_id(ClusterNode *node);

/* Returns whether the node has learned that it was removed from the cluster. */
bool cluster_node_is_removed(ClusterNode *node);

/* Returns the node's Groups. It is NULL on a simulated disk, and for a replica of a further group. */
struct Groups *cluster_node_groups(ClusterNode *node);

/* Returns whether the replica refuses new clients (replica_entry_is_vacating). It is false without a replica entry. */
bool cluster_node_is_vacating(const ClusterNode *node);

/*
 * Returns the state of sending clients away before a stop or drain. A further group shares that of its node's home
 * replica.
 */
struct Departure *cluster_node_departure(ClusterNode *node);

/* Returns the node's server log. */
Log *cluster_node_log(const ClusterNode *node);

/* Returns the node's memory budget, which outlives its engines. */
Budget *cluster_node_budget(ClusterNode *node);

/*
 * Returns the node's own settings, for the `cluster_*` ones. They are read from the same files and options as an
 * engine's, and are valid as long as the node.
 */
struct ServerSettings *cluster_node_settings(ClusterNode *node);

/*
 * Returns the node's Raft group. It is valid from before an engine opens until that has closed. Between engines the
 * node may replace it.
 */
struct RaftGroup *cluster_node_group(ClusterNode *node);

/* Returns the node's connections to its peers, which are valid as long as cluster_node_group. */
struct Peers *cluster_node_peers(ClusterNode *node);

/* Returns the node's Raft log, which is valid as long as cluster_node_group. */
struct EntryLog *cluster_node_entry_log(ClusterNode *node);

/* Returns the router of the current engine. It is valid from the hook `ready` to the hook `closing`. */
struct Router *cluster_node_router(ClusterNode *node);

/*
 * Gets the last report of the member `id`, which may be this node, and its age. Returns false if none has come since
 * this node started. It may be called as long as cluster_node_group is valid.
 */
bool cluster_node_report(ClusterNode *node, uint64_t id, NodeReport *out_report, int64_t *out_age_us);

/* These are defined in health/health.h and in the Raft module. */
struct GroupHealth;
struct RaftStatus;

/* Computes the health of all members now (health/health.h). It may be called as long as cluster_node_group is valid. */
void cluster_node_health(ClusterNode *node, struct GroupHealth *out_group);

/* Computes the health of all members from a Raft status that the caller has taken, as cluster_node_health does. */
void cluster_node_judge(ClusterNode *node, const struct RaftStatus *status, struct GroupHealth *out_group);

/*
 * Returns whether the node has been without a leader for so long that a client should try another node instead of
 * waiting. It takes no lock.
 */
bool cluster_node_is_stranded(ClusterNode *node);

/* Returns whether the node's disk hangs or is slow. Closing an engine and opening the next may then take any time. */
bool cluster_node_awaits_disk(ClusterNode *node);

/*
 * Returns whether a node that is between two engines will probably open the next one soon, so that a client should
 * wait. Any thread may call it.
 */
bool cluster_node_reopens_soon(ClusterNode *node);

/* What becomes of the transactions that are running. */
typedef enum SwitchoverKind {
    SWITCHOVER_URGENT,   /* They get a moment, because this node cannot go on. */
    SWITCHOVER_PLANNED,  /* They get cluster_drain_timeout, and are rolled back afterwards. */
    SWITCHOVER_OPTIONAL, /* They get the same time. If one needs more, the lead stays (55P03). */
} SwitchoverKind;

/*
 * Hands the lead to the voter `target`; 0 = the voter that is furthest. Waits for long transactions, a checkpoint and
 * the target's replay, then holds back new transactions, lets running ones end, and transfers. Returns ST_OK once this
 * node has lost the lead, and its engine then closes with all its sessions; also at once if `target` is this node.
 * Fails with 55000 if this node does not lead or the target cannot, 55006 (object_in_use) during another switchover,
 * and 57014 if the target did not take over in time; the node then leads on. It heeds the interrupts of `cx`. For the
 * manager's thread: a session that called it would be closed before its reply.
 */
STATUS cluster_node_switchover(Ctx *cx, ClusterNode *node, uint64_t target, SwitchoverKind kind);

/* The callback of cluster_node_as_leader. */
typedef Status LeaderWork(void *arg, Ctx *cx, Engine *engine);

/*
 * Calls `work` while the leading engine and the Raft group are kept open. Fails with 55000 if this node does not lead,
 * and with 55006 during a switchover or another such call.
 */
STATUS cluster_node_as_leader(Ctx *cx, ClusterNode *node, LeaderWork *work, void *arg);

#endif
