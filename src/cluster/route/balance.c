/*
 * cluster/route/balance.c: the load balancer: which node serves a client or a statement.
 *
 * It goes by Raft's status and the nodes' reports. Both can be out of date, which costs time and nothing else: the chosen node checks
 * its own role, and every read passes a fence there.
 */
#include "cluster/groups/groups.h"
#include "cluster/route/route_int.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"
#include "settings/settings.h"

enum {
    LAG_BYTES_MAX = 64 << 20, /* of a follower that gets readers */
    SESSION_PERMILLE = 100,   /* a session weighs as much as a tenth of a busy processor */
    PICKS_US = 2 * NODE_REPORT_EVERY_US,
};

STATIC_ASSERT((int)RAFT_MEMBERS_MAX <= (int)CLUSTER_VIEW_NODES_MAX, "a view has room for all members");

bool balance_leads(Router *r)
{
    return raft_state(r->group).role == RAFT_LEADER && !engine_is_follower(r->engine);
}

static int64_t election_timeout_us(Router *r)
{
    const SettingId id = SETTING_cluster_election_timeout;
    return setting_scaled(id, server_setting(cluster_node_settings(r->node), id).i);
}

static bool is_fit(Router *r, const RaftStatus *status, const RaftPeerStatus *peer, NodeReport *out_report)
{
    int64_t age_us = 0;
    return peer->member.id != status->state.leader && peer->silent_us < election_timeout_us(r) &&
           peer->condition == RAFT_RUNNING && cluster_node_report(r->node, peer->member.id, out_report, &age_us) &&
           out_report->phase == NODE_FOLLOWING && (out_report->flags & NODE_IS_STOPPING) == 0 &&
           out_report->replayed.v + LAG_BYTES_MAX >= status->state.committed.v;
}

static Pick *pick_of_locked(Router *r, uint32_t member_index, uint64_t node)
{
    Pick *pick = &r->picks[member_index];
    if (pick->node != node) {
        *pick = (Pick){.node = node};
    }
    return pick;
}

static uint64_t load_of(const NodeReport *report, uint32_t picks)
{
    const uint32_t processors = report->processors > 0 ? report->processors : 1;
    return report->cpu_permille + (uint64_t)SESSION_PERMILLE * (report->sessions + picks) / processors;
}

static uint64_t least_loaded(Router *r, const RaftStatus *status, const bool *fit, const NodeReport *reports)
{
    const int64_t now_us = os_monotonic_us();
    Pick *best = NULL;
    uint64_t best_load = UINT64_MAX;
    mutex_lock(&r->picks_mutex);
    if (now_us - r->picks_since_us > PICKS_US) {
        memset(r->picks, 0, sizeof r->picks);
        r->picks_since_us = now_us;
    }
    for (uint32_t i = 0; i < status->count; i++) {
        Pick *pick = pick_of_locked(r, i, status->at[i].member.id);
        const uint64_t load = fit[i] ? load_of(&reports[i], pick->count) : UINT64_MAX;
        if (load < best_load || (fit[i] && load == best_load && pick->node == r->self)) {
            best = pick;
            best_load = load;
        }
    }
    const uint64_t node = best != NULL ? best->node : 0;
    if (best != NULL) {
        best->count++;
    }
    mutex_unlock(&r->picks_mutex);
    return node;
}

uint64_t balance_follower(Router *r, bool is_sticky)
{
    RaftStatus status;
    NodeReport reports[RAFT_MEMBERS_MAX];
    bool fit[RAFT_MEMBERS_MAX] = {false};
    uint64_t sticky = 0; /* this node, or else the one with the lowest id */
    raft_status(r->group, &status);
    for (uint32_t i = 0; i < status.count; i++) {
        const uint64_t id = status.at[i].member.id;
        fit[i] = is_fit(r, &status, &status.at[i], &reports[i]);
        sticky = fit[i] && (sticky == 0 || id == r->self) ? id : sticky;
    }
    return is_sticky ? sticky : least_loaded(r, &status, fit, reports);
}

bool balance_choose(void *router, ClusterRoute route, uint32_t group, bool is_sticky, ClusterTarget *out_target)
{
    Router *r = router;
    Groups *groups = cluster_node_groups(r->node);
    const uint64_t leading = group != 0 && groups != NULL ? groups_leading_node(groups, group) : 0;
    if (leading != 0) {
        *out_target = (ClusterTarget){leading == r->self ? 0 : leading, group};
        return true;
    }
    const GroupId own = route == CLUSTER_ROUTE_ANY && groups != NULL ? groups_choose_server(groups, r->engine) : 0;
    if (own != 0) {
        *out_target = (ClusterTarget){.group = own};
        return true;
    }
    uint64_t node = route == CLUSTER_ROUTE_LOCAL     ? r->self
                    : route == CLUSTER_ROUTE_REPLICA ? balance_follower(r, is_sticky)
                                                     : 0;
    if (node == 0) { /* the leader also stands in for a replica */
        node = raft_state(r->group).leader;
        if (node == 0 || (node == r->self && !balance_leads(r))) {
            return false;
        }
    }
    *out_target = (ClusterTarget){.node = node == r->self ? 0 : node};
    return true;
}

uint64_t balance_node_of_pid(void *router, int32_t pid)
{
    const Router *r = router;
    const int32_t base = pid & ~((1 << PID_SERIAL_BITS) - 1);
    RaftMembers members;
    raft_members(r->group, &members);
    for (uint32_t i = 0; i < members.count; i++) {
        if (members.at[i].id != r->self && pid_base_of_node(members.at[i].id) == base) {
            return members.at[i].id;
        }
    }
    return 0;
}

void balance_view(void *router, ClusterView *out_view)
{
    Router *r = router;
    RaftStatus status;
    NodeReport report;
    int64_t age_us = 0;
    raft_status(r->group, &status);
    *out_view = (ClusterView){.self = r->self,
                              .leader = status.state.leader,
                              .is_leader = balance_leads(r),
                              .offloaded = atomic_load(&r->offloaded),
                              .offloads_failed = atomic_load(&r->offloads_failed)};
    for (uint32_t i = 0; i < status.count; i++) {
        const RaftPeerStatus *peer = &status.at[i];
        if (peer->silent_us < CLUSTER_PATIENCE_US) {
            out_view->alive[out_view->n_alive++] = peer->member.id;
        }
        if (peer->member.id == status.state.leader) {
            out_view->hears_leader = peer->silent_us < election_timeout_us(r);
        }
        if (peer->member.id == r->self) {
            out_view->is_fit_replica = is_fit(r, &status, peer, &report);
        }
    }
    out_view->is_drained =
        cluster_node_report(r->node, r->self, &report, &age_us) && (report.flags & NODE_IS_STOPPING) != 0;
}
