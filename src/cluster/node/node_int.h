/*
 * cluster/node/node_int.h: a node from inside. Private to this folder; README.md has the invariants.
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

static inline bool node_is_further(const ClusterNode *node)
{
    return node->options.entry != NULL;
}

/* ---- node.c ---- */

void node_context(ClusterNode *node, Error *err, Ctx *out_cx); /* is interrupted by `intr` */
void node_wake(ClusterNode *node);
void node_note_removal(ClusterNode *node); /* any thread */
void node_set_phase(ClusterNode *node, NodePhase phase);
int64_t node_setting(ClusterNode *node, SettingId id); /* in bytes or microseconds */
/* Records why the node ends, unless it was told to stop. Returns STEP_END. */
NodeStep node_fail(ClusterNode *node, const Error *err);
/* Does what is due: a reload, the report. Then waits until `events` is no longer `seen`, for a report's time at most. */
void node_attend(ClusterNode *node, uint32_t seen);
/* The length of the pause after a failure, which doubles each time. */
int64_t node_next_pause_us(ClusterNode *node);
/* Runs a tool on a stopped node's directory. */
typedef Status NodeTool(Ctx *cx, ClusterNode *node, void *arg);
STATUS node_run_tool(const NodeOptions *options, NodeTool *tool, void *arg, Error *err);

/* ---- directory.c ---- */

/* Locks the directory, and makes it a member's or one that may join (cluster_node_start). Reads `mark`. */
STATUS node_prepare_directory(Ctx *cx, ClusterNode *node);
STATUS node_force(Ctx *cx, ClusterNode *node); /* cluster_force, on a node that has no thread */
STATUS node_write_mark(ClusterNode *node, uint64_t id, bool is_removed, Error *err);
STATUS node_refuse_removed(const ClusterNode *node, Status st, Error *err); /* sets the message; returns st */
STATUS node_open_log(Ctx *cx, ClusterNode *node);
STATUS node_reload_settings(ClusterNode *node, Error *err);
/* Before the first engine of a further group: gives home time to write the cluster's settings into the node's files. */
void node_await_configuration(ClusterNode *node);
/* With an engine that has just opened. ST_RETRY: the node is starting, and needs another engine for its cluster's settings. */
STATUS node_take_configuration(ClusterNode *node, Error *err);
/* Small files of the directory. Reading a missing file appends nothing, and removing one does nothing. */
STATUS node_read_file(Vfs *vfs, const char *name, StrBuf *out, Error *err);
STATUS node_write_file(Vfs *vfs, const char *name, Str text, Error *err);
STATUS node_remove_file(Vfs *vfs, const char *name, Error *err);

/* ---- identity.c ---- */

STATUS node_load_identity(ClusterNode *node, Error *err);
/* Before the first identity is saved in the directory. */
STATUS node_choose_seal(ClusterNode *node, Error *err);
/*
 * With an open log: writes the identity file again if the keyring or the format requires another master key to seal it.
 */
void node_tend_seal(ClusterNode *node);

/* ---- own_name.c ---- */

/* Waits up to two minutes until the node can listen under its host name. Returns at once for a numeric address. */
STATUS node_await_own_name(ClusterNode *node, Error *err);

/* ---- founder.c ---- */

/*
 * Before a cluster is founded, with open peers: listens for calls from other nodes. Fails with 55000 if they suggest
 * that this node's address belongs to a member of another cluster.
 */
STATUS founder_listen(Ctx *cx, ClusterNode *node);
STATUS founder_resume(ClusterNode *node, Error *err); /* at a start; fails likewise */
STATUS founder_check(ClusterNode *node, Error *err);  /* while Raft runs; fails likewise */
STATUS founder_forget(ClusterNode *node, Error *err);

/* ---- format.c ---- */

/* Reads the directory's format, and sets the terms of the peers if they are open. Fails with 0A000 for a later format. */
STATUS node_read_format(ClusterNode *node, Error *err);
/* With each report: takes the next step to a new format, if one is due. */
void node_tend_format(ClusterNode *node, const RaftStatus *status);
bool node_is_upgrading(const ClusterNode *node);
void node_stop_upgrading(ClusterNode *node); /* before the engine closes */

/* ---- the loops ---- */

void node_run(ClusterNode *node);
STATUS node_open_peers(ClusterNode *node, Error *err);
/* Stores Raft's members in the identity, for the day on which the log is lost. Does nothing if they have not changed. */
void node_remember_members(ClusterNode *node);
NodeStep node_run_replica(ClusterNode *node);
/* What a stop, the removal, or Raft's condition asks for. */
NodeStep node_check_group(ClusterNode *node);
NodeStep node_run_engine(ClusterNode *node);

/* ---- departure.c ---- */

/* With each report, before it is published: begins or ends the dismissal of clients, and completes the report. */
void node_tend_departure(ClusterNode *node, const RaftStatus *status, NodeReport *io_report);
/* When so many percent of the time for the node's stop are over; INT64_MAX if there is no such limit. Any thread. */
int64_t node_stop_deadline_us(const ClusterNode *node, int percent);

/* ---- statistics.c ---- */

void node_statistics_open(ClusterNode *node); /* for each engine */
void node_statistics_close(ClusterNode *node);
/* For a leader that holds transactions. Returns whether the target has them; a failure is logged. */
bool node_statistics_send(Ctx *cx, ClusterNode *node, uint64_t target);
void node_statistics_inherit(ClusterNode *node, uint64_t term); /* before the promotion in that term */

/* ---- further.c ---- */

void node_tell_entry(ClusterNode *node, const RaftStatus *status); /* NULL while Raft does not run */
void node_fill_table(ClusterNode *node);                           /* all but the manager's and the router's part */
Vfs *node_settings_vfs(const ClusterNode *node);
/* For a further group: draws an id, waits until the group has added it, and stores it in the identity. */
STATUS node_await_admission(Ctx *cx, ClusterNode *node);

/* ---- report.c ---- */

/* Publishes the report, and tells the engine what the others have reported. */
void node_report(ClusterNode *node);
void node_watch_store(ClusterNode *node); /* takes note of the engine's StoreHealth */
void node_note_damage(ClusterNode *node);
/* Is this node damaged, and would a majority of undamaged voters remain without it? */
bool node_should_leave(ClusterNode *node);
/* The report of another member that was heard within so many election timeouts, and that takes part in Raft. */
bool node_recent_report(ClusterNode *node, const RaftPeerStatus *peer, int64_t timeouts, NodeReport *out_report);
uint64_t node_best_successor(ClusterNode *node); /* 0 = there is none */
/* Gives up the lead at once, and logs this node's health as the reason. Any thread. */
void node_resign(ClusterNode *node, const GroupHealth *g);

#endif
