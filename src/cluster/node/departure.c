/*
 * cluster/node/departure.c: when a node that stops or is drained dismisses its clients (net/cluster/departure.h).
 *
 * It first fails its readiness probes, and serves on until a load balancer has had the time to notice. Otherwise a
 * dismissed client would be sent back here, and be refused. A leader that stops dismisses its clients before it hands
 * over, so that none waits for it to reopen as a follower. Only a balancer that looks for the leader needs the other order.
 */
#include "cluster/node/node_int.h"
#include "session/engine/defaults.h"

enum { LOOK_EVERY_US = 10 * 1000, CLIENTS_PERCENT = 67 };

Departure *cluster_node_departure(ClusterNode *node)
{
    return &(node_is_further(node) ? replica_entry_home(node->entry) : node)->departure.clients;
}

int64_t node_stop_deadline_us(const ClusterNode *node, int percent)
{
    const NodeDeparture *d = &(node_is_further(node) ? replica_entry_home(node->entry) : node)->departure;
    const int64_t begin_us = atomic_load(&d->stop_begin_us);
    return begin_us != 0 ? begin_us + atomic_load(&d->stop_timeout_us) * percent / 100 : INT64_MAX;
}

/* ---- the node's thread ---- */

static bool serves_clients(NodePhase phase)
{
    return phase >= NODE_FOLLOWING && phase <= NODE_LEADING;
}

static bool has_other_host(ClusterNode *node, const RaftStatus *status)
{
    GroupHealth g;
    cluster_node_judge(node, status, &g);
    return health_has_other_host(&g);
}

/* The directory of an earlier release stores the default `off`. While that cannot be read, nothing changes. */
static bool drains_clients(ClusterNode *node)
{
    const SettingId id = SETTING_cluster_drain_clients;
    int64_t value = server_setting(node->settings, id).i;
    Error err;
    Ctx cx;
    err_clear(&err);
    node_context(node, &err, &cx);
    if (server_setting_source(node->settings, id) == SETTING_FROM_DEFAULT &&
        engine_read_default(&cx, node->engine, id, &value) != ST_OK) {
        return atomic_load(&node->departure.clients.since_us) != 0;
    }
    return value != 0;
}

static void set_dismissal(ClusterNode *node, bool is_wanted, bool is_final)
{
    Departure *clients = &node->departure.clients;
    const int64_t now_us = os_monotonic_us();
    const bool has_begun = atomic_load(&clients->since_us) != 0 && atomic_load(&clients->is_final) == is_final;
    atomic_store(&clients->wait_us, node_setting(node, SETTING_cluster_client_wait));
    if (!is_wanted || probes_attract_clients(&clients->as_leader, now_us) ||
        probes_attract_clients(&clients->as_member, now_us)) {
        atomic_store(&clients->since_us, 0);
    } else if (!has_begun) {
        atomic_store(&clients->since_us, now_us);
        atomic_store(&clients->is_final, is_final);
        log_line(node->log, LOG_INFO, "sending clients to other nodes");
    }
}

void node_tend_departure(ClusterNode *node, const RaftStatus *status, NodeReport *io_report)
{
    NodeDeparture *d = &node->departure;
    if (node_is_further(node)) {
        return;
    }
    const bool stops = atomic_load(&d->stop_begin_us) != 0;
    io_report->flags |= stops ? NODE_IS_STOPPING : 0;
    atomic_store(&d->has_other_host, has_other_host(node, status));
    if (!serves_clients(io_report->phase)) {
        return;
    }
    const bool is_drained = manager_is_draining(node->manager);
    set_dismissal(node, atomic_load(&d->has_other_host) && (stops || (is_drained && drains_clients(node))), stops);
    if (stops || is_drained) { /* On other nodes the number is a measure of load, to which a relay adds little. */
        io_report->sessions += router_clients_with(node->router, CLIENT_PASSED_ON);
    }
    atomic_store(&d->is_complete, stops && atomic_load(&d->clients.since_us) != 0 &&
                                      engine_state(node->engine, NULL) == ST_OK &&
                                      router_clients_with(node->router, CLIENT_DISMISSIBLE) == 0);
}

/* ---- the thread that stops the node ---- */

static bool hand_over(ClusterNode *node)
{
    Error err;
    Ctx cx;
    err_clear(&err);
    node_context(node, &err, &cx);
    const Status st = cluster_node_switchover(&cx, node, 0, SWITCHOVER_PLANNED);
    return st == ST_OK || st == ST_OBJECT_IN_USE;
}

static bool awaits_clients(ClusterNode *node)
{
    const NodeDeparture *d = &node->departure;
    const NodePhase phase = cluster_node_phase(node);
    const int64_t now_us = os_monotonic_us(), since_us = atomic_load(&d->clients.since_us);
    const int64_t patience_us =
        node_setting(node, SETTING_cluster_client_wait) + node_setting(node, SETTING_cluster_drain_timeout);
    const bool is_overdue = since_us >= atomic_load(&d->stop_begin_us) && now_us - since_us >= patience_us;
    return phase >= NODE_WAITING && phase != NODE_ENDED && atomic_load(&d->has_other_host) &&
           !atomic_load(&d->is_complete) && !is_overdue && now_us < node_stop_deadline_us(node, CLIENTS_PERCENT);
}

void cluster_node_depart(ClusterNode *node, int64_t timeout_us)
{
    NodeDeparture *d = &node->departure;
    ASSERT(!node_is_further(node) && atomic_load(&d->stop_begin_us) == 0);
    atomic_store(&d->stop_timeout_us, timeout_us);
    atomic_store(&d->stop_begin_us, os_monotonic_us());
    if (!serves_clients(cluster_node_phase(node))) {
        return;
    }
    bool has_handed_over = false;
    while (awaits_clients(node)) {
        if (!has_handed_over && cluster_node_phase(node) == NODE_LEADING &&
            probes_attract_clients(&d->clients.as_leader, os_monotonic_us())) {
            has_handed_over = hand_over(node);
            if (!has_handed_over) {
                return; /* The stop tries again, and logs the reason. */
            }
        }
        node_wake(node);
        os_sleep_us(LOOK_EVERY_US);
    }
}
