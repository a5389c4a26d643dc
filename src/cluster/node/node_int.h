/*
 * cluster/node/node_int.h: the internals of a node. Private to this folder; README.md has the invariants.
 *
 * Three nested loops run on the node's thread. Each returns a NodeStep, which names the loop that goes on.
 *
 *     member.c    one round for each id         identity, Peers, base copies
 *     replica.c   one round for each log        EntryLog, CopySource, RaftGroup
 *     engine_run.c one round for each engine     Engine, Manager, Router
 */
#ifndef RDB_CLUSTER_NODE_NODE_INT_H
#define RDB_CLUSTER_NODE_NODE_INT_H

#include "cluster/groups/groups.h"
#include "cluster/join.h"
#include "cluster/join/identity_file.h"
#include "cluster/manager/manager.h"
#include "cluster/node.h"
#include "cluster/node/monitor.h"
#include "cluster/route/route.h"
#include "net/cluster/departure.h"
#include "raft/group.h"
#include "session/replica/replica.h"
#include "settings/settings.h"
#include "storage/entries/entry_log.h"

typedef enum NodeStep {
    STEP_GO_ON,       /* nothing has happened that ends the present step */
    STEP_NEXT_ENGINE, /* close the engine, and open another */
    STEP_REOPEN_LOG,  /* close the log too, and open it again after a pause */
    STEP_BASE_COPY,   /* replace data and log, and keep id, term and vote */
    STEP_REJOIN,      /* give up the id */
    STEP_END,
} NodeStep;

typedef enum NodeStop { STOP_NOT_ASKED, STOP_ORDERLY, STOP_AT_ONCE } NodeStop;

enum { NODE_RETRY_US = 1000 * 1000, NODE_RETRY_US_MAX = 30 * 1000 * 1000 };

/* The content of the file rustdb.member. */
typedef struct MemberMark {
    uint64_t id; /* under which Raft has run on the directory's log; 0 = it never has */
    bool is_removed;
    char address[RAFT_ADDRESS_BYTES]; /* "" = there is no such file */
} MemberMark;

/* What report.c remembers from one report to the next. */
typedef struct NodeWatch {
    NodeReport report;
    int64_t published_us, measured_us, probed_us, cpu_us;
    uint64_t refused_for_space; /* StoreHealth, of the present engine */
    int64_t cannot_write_until_us;
    uint64_t audit_failures;  /* of the engine, at the last look */
    int64_t damaged_since_us; /* 0 = no damage is known */
} NodeWatch;

/* The state of format.c. */
typedef struct NodeFormat {
    int stored;         /* in rustdb.version; CATALOG_FORMAT_OLDEST_ACTIVE unless `is_known` */
    bool is_known;      /* the file is there, and whole */
    uint64_t waits_for; /* the member that the server log has last named as the obstacle */
    int64_t retry_us;   /* no attempt to raise the format before */
    OsThread *upgrader; /* of the present engine, or NULL */
    _Atomic uint32_t upgrader_intr;
} NodeFormat;

/* The state of departure.c. */
typedef struct NodeDeparture {
    Departure clients;
    _Atomic int64_t stop_begin_us, stop_timeout_us; /* of cluster_node_depart; the first is 0 before it */
    _Atomic bool has_other_host;                    /* another member serves clients, and does not stop */
    _Atomic bool is_complete;                       /* the node stops, and has no client left to dismiss */
} NodeDeparture;

/* What a leader has sent to this node before a switchover (statistics.c). */
typedef struct ReceivedStatistics {
    StrBuf bytes;
    uint64_t term; /* of that leader; 0 = there are none */
    int64_t at_us;
} ReceivedStatistics;

/* All that is neither atomic nor under `mutex` belongs to the node's thread, or does not change. */
struct ClusterNode {
    NodeOptions options;
    Budget budget;
    Log *log;
    Vfs *vfs;
    File *lock;
    ServerSettings *settings;
    OsThread *thread;
    Groups *groups;      /* NULL for a further group */
    ReplicaEntry *entry; /* in its own Groups, or in those of the node that it is a part of */
    ReplicaStatus status;

    _Atomic uint32_t events; /* rises when the thread should look around */
    _Atomic uint32_t intr;   /* of the thread's long calls: set by a stop and by the node's removal */
    _Atomic NodeStop stop;
    _Atomic bool wants_reload, is_removed;
    _Atomic uint64_t id;
    Error failure; /* why the node has ended by itself */

    MemberMark mark;
    PeerIdentity identity;
    IdentityFile identity_file;
    uint64_t sealed_generation; /* of the keyring, when the identity's seal was last compared with it; see identity.c */
    int64_t seal_retry_us;
    NodeFormat format;
    NodeDeparture departure;
    bool is_lone_founder; /* see founder.c */
    Peers *peers;
    NodeId copy_from;

    EntryLog *entry_log;
    CopySource *copy_source;
    RaftGroup *group;
    uint64_t members_index; /* of the members that `identity` has as its contacts */

    Engine *engine;
    Manager *manager;
    Router *router;
    EngineCluster table;
    bool has_served;  /* An engine has been ready. From then on the node outlasts failures, since its vote counts. */
    int64_t retry_us; /* the next pause after a failure */
    bool has_untried_copy;      /* It has discarded damaged data, and no engine has been ready since. */
    _Atomic bool keeps_failing; /* It has paused after a repeated failure, and no engine has been ready since. */
    NodeWatch watch;
    NodeMonitor monitor;

    Mutex mutex; /* RANK_LEAF. Guards changes of all below. */
    Cond switched;
    _Atomic NodePhase phase;
    bool is_switching; /* a switchover uses `engine`, which stays open until it has ended */
    ReceivedStatistics statistics;
};

/* Returns whether the node is a replica of a further group, inside another node. */
static inline bool node_is_further(const ClusterNode *node)
{
    return node->options.entry != NULL;
}

/* ---- node.c ---- */

/* Initializes a Ctx that charges the node's budget and is interrupted by node->intr. */
void node_context(ClusterNode *node, Error *err, Ctx *out_cx);

/* Wakes the node's thread. */
void node_wake(ClusterNode *node);

/* Records that the node has been removed from the cluster, and interrupts its thread. Any thread may call it. */
void node_note_removal(ClusterNode *node);

/* Changes the node's phase, and publishes the change. */
void node_set_phase(ClusterNode *node, NodePhase phase);

/* Returns the value of one of the node's settings, in bytes or microseconds. */
int64_t node_setting(ClusterNode *node, SettingId id);
/* Records why the node ends, unless it was told to stop. Returns STEP_END. */
NodeStep node_fail(ClusterNode *node, const Error *err);

/*
 * Does a reload and publishes the report, if these are due. Then waits until `events` differs from `seen`, at most
 * until the next report is due.
 */
void node_attend(ClusterNode *node, uint32_t seen);

/* Returns how long to pause after a failure. The pause doubles with each call, up to NODE_RETRY_US_MAX. */
int64_t node_next_pause_us(ClusterNode *node);

/* The callback of node_run_tool. */
typedef Status NodeTool(Ctx *cx, ClusterNode *node, void *arg);

/* Opens the directory of a stopped node without starting its thread, and calls `tool` on it. */
STATUS node_run_tool(const NodeOptions *options, NodeTool *tool, void *arg, Error *err);

/* ---- directory.c ---- */

/* Locks the directory, and makes it a member's or one that may join (cluster_node_start). Reads `mark`. */
STATUS node_prepare_directory(Ctx *cx, ClusterNode *node);

/* Does the work of cluster_force for one replica, on a node that has no thread. */
STATUS node_force(Ctx *cx, ClusterNode *node);

/* Writes the file rustdb.member with this id and state, unless it holds them already. */
STATUS node_write_mark(ClusterNode *node, uint64_t id, bool is_removed, Error *err);

/* Reports status `st` with the message that the node was removed from the cluster, and returns it. */
STATUS node_refuse_removed(const ClusterNode *node, Status st, Error *err);

/* Opens the node's Raft log as node->entry_log. */
STATUS node_open_log(Ctx *cx, ClusterNode *node);

/* Reads the configuration files into the node's own settings again. */
STATUS node_reload_settings(ClusterNode *node, Error *err);

/*
 * Waits, for a bounded time, until home has written the cluster's settings into the node's files, and loads them. It
 * acts only before the first engine of a further group.
 */
void node_await_configuration(ClusterNode *node);

/*
 * Applies the cluster's shared configuration to an engine that has just opened. Returns ST_RETRY if the node is
 * starting and must open another engine for settings that need a restart.
 */
STATUS node_take_configuration(ClusterNode *node, Error *err);

/* Reads a small file of the directory into `out`. A missing file gives nothing, and is no error. */
STATUS node_read_file(Vfs *vfs, const char *name, StrBuf *out, Error *err);

/* Replaces a small file of the directory atomically and durably. */
STATUS node_write_file(Vfs *vfs, const char *name, Str text, Error *err);

/* Durably removes a file of the directory, if it exists. */
STATUS node_remove_file(Vfs *vfs, const char *name, Error *err);

/* ---- identity.c ---- */

/* Reads the identity file into node->identity. If the file is sealed, it first finds the master key that opens it. */
STATUS node_load_identity(ClusterNode *node, Error *err);

/* Chooses the master key that will seal the identity file. Call it before the first identity is saved. */
STATUS node_choose_seal(ClusterNode *node, Error *err);

/*
 * Writes the identity file again if the keyring or the format requires another master key to seal it. The log must be
 * open. A failure is logged, and retried later.
 */
void node_tend_seal(ClusterNode *node);

/* ---- own_name.c ---- */

/* Waits up to two minutes until the node can listen under its host name. Returns at once for a numeric address. */
STATUS node_await_own_name(ClusterNode *node, Error *err);

/* ---- founder.c ---- */

/*
 * Listens for calls from other nodes for a while, before a cluster is founded. The peers must be open. Fails with 55000
 * if the calls suggest that this node's address belongs to a member of another cluster.
 */
STATUS founder_listen(Ctx *cx, ClusterNode *node);

/*
 * Reads at a start whether this node founded its cluster and is still alone. Fails as founder_listen does if it has
 * recorded a call from another cluster.
 */
STATUS founder_resume(ClusterNode *node, Error *err);

/*
 * Fails as founder_listen does if a founder that is still alone has been called by another cluster's member, and
 * records that. It is called while Raft runs.
 */
STATUS founder_check(ClusterNode *node, Error *err);

/* Records that the node is no longer a lone founder, which ends these checks. */
STATUS founder_forget(ClusterNode *node, Error *err);

/* ---- format.c ---- */

/*
 * Reads the directory's format, and sets the terms of the peers if they are open. Fails with 0A000 for a later format.
 */
STATUS node_read_format(ClusterNode *node, Error *err);

/* Takes the next step of the upgrade to a new format, if one is due. It is called with each report. */
void node_tend_format(ClusterNode *node, const RaftStatus *status);

/* Returns whether the node's group still uses an older format than this program's. */
bool node_is_upgrading(const ClusterNode *node);

/* Interrupts the upgrade thread, if there is one, and waits for it. Call it before the engine closes. */
void node_stop_upgrading(ClusterNode *node);

/* ---- the loops ---- */

/*
 * Runs the node until it ends, with one round for each id that it has. If it was removed, that is recorded in the
 * directory.
 */
void node_run(ClusterNode *node);

/* Opens the connections to the other nodes as node->peers, with the node's identity and the terms of its format. */
STATUS node_open_peers(ClusterNode *node, Error *err);
/*
 * Stores Raft's members in the identity, for the day on which the log is lost. Does nothing if they have not changed.
 */
void node_remember_members(ClusterNode *node);

/*
 * Opens the log and the Raft group, runs engines on them until a step needs them closed, closes them and returns that
 * step.
 */
NodeStep node_run_replica(ClusterNode *node);

/* Returns the step that a stop, the node's removal or Raft's condition calls for, or STEP_GO_ON. */
NodeStep node_check_group(ClusterNode *node);

/*
 * Runs one engine: waits to learn how far to recover, opens the engine, serves with it and closes it. Returns the next
 * step.
 */
NodeStep node_run_engine(ClusterNode *node);

/* ---- departure.c ---- */

/*
 * Begins or ends sending clients away for a stop or a drain, and adds that to the report. It is called with each
 * report, before that is published.
 */
void node_tend_departure(ClusterNode *node, const RaftStatus *status, NodeReport *io_report);

/*
 * Returns the monotonic time at which `percent` of the time for the node's stop is over, or INT64_MAX if there is no
 * such limit. Any thread may call it.
 */
int64_t node_stop_deadline_us(const ClusterNode *node, int percent);

/* ---- statistics.c ---- */

/* Starts to accept the statistics that a leader sends before a switchover. It is called for each engine. */
void node_statistics_open(ClusterNode *node);

/* Stops accepting statistics, and discards those received. */
void node_statistics_close(ClusterNode *node);

/*
 * Sends the engine's statistics to `target`, the next leader, while new transactions are held back. Returns whether the
 * target has them; a failure is logged.
 */
bool node_statistics_send(Ctx *cx, ClusterNode *node, uint64_t target);

/*
 * Imports the received statistics if they are recent and come from the leader of the previous term, and then discards
 * them. Call it before the promotion in `term`.
 */
void node_statistics_inherit(ClusterNode *node, uint64_t term);

/* ---- further.c ---- */

/* Publishes the replica's current status through its ReplicaEntry. `status` is NULL while Raft does not run. */
void node_tell_entry(ClusterNode *node, const RaftStatus *status);

/* Fills node->table, the EngineCluster for the next engine, except for the manager's and the router's parts. */
void node_fill_table(ClusterNode *node);

/* Returns the directory that holds the configuration files. For a further group it is that of the enclosing node. */
Vfs *node_settings_vfs(const ClusterNode *node);

/*
 * Generates an id for a replica of a further group, waits until the group has added it, and saves it in the identity.
 */
STATUS node_await_admission(Ctx *cx, ClusterNode *node);

/* ---- report.c ---- */

/* Publishes the report, and tells the engine what the others have reported. */
void node_report(ClusterNode *node);

/* Checks the engine's StoreHealth and audit failures, and notes if the node cannot write or has met damage. */
void node_watch_store(ClusterNode *node);

/* Records that the node's data are damaged, and logs it the first time. */
void node_note_damage(ClusterNode *node);

/*
 * Returns whether this node has been damaged for an election timeout, and a majority of sound voters would remain
 * without it.
 */
bool node_should_leave(ClusterNode *node);

/*
 * Gets the report of another member. Returns false unless its Raft runs and it was heard within `timeouts` election
 * timeouts.
 */
bool node_recent_report(ClusterNode *node, const RaftPeerStatus *peer, int64_t timeouts, NodeReport *out_report);

/* Returns the id of the member that health_best_successor chooses, or 0 if there is none. */
uint64_t node_best_successor(ClusterNode *node);
/* Gives up the lead at once, and logs this node's health as the reason. Any thread. */
void node_resign(ClusterNode *node, const GroupHealth *g);

#endif
