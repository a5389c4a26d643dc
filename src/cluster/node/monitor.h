/*
 * cluster/node/monitor.h: the thread that watches a replica's progress, and acts on its health (../health/README.md).
 *
 * The node's thread and the Raft thread both wait for the disk at times. The monitor never does, and it uses no engine.
 */
#ifndef RDB_CLUSTER_NODE_MONITOR_H
#define RDB_CLUSTER_NODE_MONITOR_H

#include "cluster/health/health.h"
#include "os/thread.h"

/* A part of its node. The thread runs as long as the node's RaftGroup. */
typedef struct NodeMonitor {
    IoMeter meter; /* that of home serves all replicas of the node */
    OsThread *thread;
    _Atomic uint32_t events, intr;
    _Atomic bool is_left_out; /* health_is_left_out */
    _Atomic bool
        is_stranded; /* that, health_is_isolated, or it has heard no leader for as long as a client would wait */
    _Atomic bool is_stalled; /* RAFT_STALLED */

    Mutex basis_mutex; /* RANK_LEAF */
    HealthBasis basis; /* changes under both mutexes */

    Mutex mutex;       /* guards the rest; held around raft_publish, so it has no rank */
    NodeReport report; /* the last one of the node's thread */
    int64_t reported_us;
    bool awaits_writes;
} NodeMonitor;

/* ---- monitor.c ---- */

/* Returns the I/O meter, which all replicas of the node share. */
IoMeter *monitor_meter(ClusterNode *node);

/* Starts the monitor thread, and the service that tells other nodes this one's term. */
STATUS monitor_start(ClusterNode *node, Error *err);

/* Stops the monitor thread and waits for it. It is allowed if the monitor has not started. */
void monitor_stop(ClusterNode *node);

/* Wakes the monitor thread. Any thread may call it. */
void monitor_wake(ClusterNode *node);
/*
 * Publishes the report with the monitor's findings, now and whenever those change. `awaits_writes`: as in DiskSample.
 */
void monitor_publish(ClusterNode *node, const NodeReport *report, bool awaits_writes, bool is_urgent);

/* Returns the flags of the report as it is published, including the monitor's findings. */
uint32_t monitor_published_flags(ClusterNode *node);

/* Returns what the monitor has found about the node's own disk and contact (HealthBasis.flags). */
uint32_t monitor_findings(ClusterNode *node);

/* ---- probes.c ---- */

typedef enum TermAnswer {
    TERM_LASTS,
    TERM_HAS_ENDED,
    TERM_UNKNOWN, /* the voters that have not answered could have elected another leader */
} TermAnswer;

/* Starts to answer other nodes' requests for this node's Raft term. */
void probe_serve_terms(ClusterNode *node);

/* Stops answering those requests. */
void probe_withdraw_terms(ClusterNode *node);

/*
 * Asks the other voters for their terms, without the Raft thread, and returns whether this node's term has ended. It
 * waits up to a second for each.
 */
TermAnswer probe_term(Ctx *cx, ClusterNode *node, const GroupHealth *g);

/*
 * Reads from the disk once a second while this node's reads or the leader's are slow, so that the delay stays measured.
 * A follower calls it on the node's thread.
 */
void probe_reads(ClusterNode *node);

#endif
