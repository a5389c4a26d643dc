/*
 * cluster/route/balance.c: the load balancer: which node serves a client or a statement.
 *
 * It goes by the nodes' health and load. Both can be out of date, which costs time and nothing else: the chosen node checks
 * its own role, and every read passes a fence there.
 */
#include "cluster/groups/groups.h"
#include "cluster/health/health.h"
#include "cluster/route/route_int.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"

enum {
    SESSION_PERMILLE = 100, /* a session weighs as much as a tenth of a busy processor */
    PICKS_US = 2 * NODE_REPORT_EVERY_US,
};

STATIC_ASSERT((int)RAFT_MEMBERS_MAX <= (int)CLUSTER_VIEW_NODES_MAX, "a view has room for all members");

bool balance_leads(Router *r)
{
    return raft_state(r->group).role == RAFT_LEADER && !engine_is_follower(r->engine);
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

/* Nodes by their ids in the router's group. */
typedef struct Candidates {
    uint32_t count;
    uint64_t nodes[RAFT_MEMBERS_MAX];
} Candidates;

static bool is_candidate(const Candidates *candidates, uint64_t node)
{
    for (uint32_t i = 0; i < candidates->count; i++) {
        if (candidates->nodes[i] == node) {
            return true;
        }
    }
    return false;
}

static uint64_t least_loaded(Router *r, const GroupHealth *g, const Candidates *candidates)
{
    const int64_t now_us = os_monotonic_us();
    Pick *best = NULL;
    uint64_t best_load = UINT64_MAX;
    mutex_lock(&r->picks_mutex);
    if (now_us - r->picks_since_us > PICKS_US) {
        memset(r->picks, 0, sizeof r->picks);
        r->picks_since_us = now_us;
    }
    for (uint32_t i = 0; i < g->count; i++) {
        Pick *pick = pick_of_locked(r, i, g->at[i].id);
        const bool is_fit = is_candidate(candidates, g->at[i].id);
        const uint64_t load = is_fit ? load_of(&g->at[i].report, pick->count) : UINT64_MAX;
        if (load < best_load || (is_fit && load == best_load && pick->node == r->self)) {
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

static uint64_t own_or_lowest(const Router *r, const Candidates *candidates)
{
    uint64_t lowest = 0;
    for (uint32_t i = 0; i < candidates->count; i++) {
        if (lowest == 0 || candidates->nodes[i] < lowest) {
            lowest = candidates->nodes[i];
        }
    }
    return is_candidate(candidates, r->self) ? r->self : lowest;
}

uint64_t balance_follower(Router *r, bool is_sticky)
{
    GroupHealth g;
    Candidates fit = {0};
    cluster_node_health(r->node, &g);
    for (const MemberHealth *m = g.at; m < g.at + g.count; m++) {
        if (health_takes_readers(&g, m)) {
            fit.nodes[fit.count++] = m->id;
        }
    }
    return is_sticky ? own_or_lowest(r, &fit) : least_loaded(r, &g, &fit);
}

/* The load is that of the whole node, as its replica of home reports it. */
static uint64_t follower_in_group(Router *r, Groups *groups, GroupId group, bool is_sticky)
{
    GroupHealth home;
    Candidates fit;
    fit.count = groups_reading_nodes(groups, group, fit.nodes);
    cluster_node_health(r->node, &home);
    return is_sticky ? own_or_lowest(r, &fit) : least_loaded(r, &home, &fit);
}

/*
 * A node without a replica takes a local client to a follower. If it went to the leader, libpq would take this node for
 * the primary, and keep the relay.
 */
static uint64_t node_in_group(Router *r, Groups *groups, GroupId group, ClusterRoute route, bool is_sticky)
{
    if (cluster_route_is_local(route) && groups_has_server(groups, group)) {
        return r->self;
    }
    const uint64_t follower = !cluster_route_needs_leader(route) ? follower_in_group(r, groups, group, is_sticky) : 0;
    return follower != 0 ? follower : groups_leading_node(groups, group);
}

bool balance_choose(void *router, ClusterRoute route, uint32_t group, bool is_sticky, ClusterTarget *out_target)
{
    Router *r = router;
    Groups *groups = cluster_node_groups(r->node);
    const uint64_t in_group = group != 0 && groups != NULL ? node_in_group(r, groups, group, route, is_sticky) : 0;
    if (in_group != 0) {
        *out_target = (ClusterTarget){in_group == r->self ? 0 : in_group, group};
        return true;
    }
    const GroupId own = route == CLUSTER_ROUTE_ANY && groups != NULL ? groups_choose_server(groups, r->engine) : 0;
    if (own != 0) {
        *out_target = (ClusterTarget){.group = own};
        return true;
    }
    uint64_t node = cluster_route_is_local(route)    ? r->self
                    : route == CLUSTER_ROUTE_REPLICA ? balance_follower(r, is_sticky)
                                                     : 0;
    if (node == 0) { /* the leader also stands in for a replica */
        node = raft_state(r->group).leader;
        if (node == 0 || cluster_node_is_stranded(r->node) || (node == r->self && !balance_leads(r))) {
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
    GroupHealth g;
    raft_status(r->group, &status);
    cluster_node_judge(r->node, &status, &g);
    *out_view = (ClusterView){.self = r->self,
                              .leader = status.state.leader,
                              .hears_leader = g.has_contact,
                              .is_leader = health_leads(&g) && !engine_is_follower(r->engine),
                              .is_fit_replica = health_takes_readers(&g, &g.own),
                              .hangs = (g.basis.flags & NODE_HANGS) != 0,
                              .is_drained = (g.own.report.flags & NODE_IS_STOPPING) != 0,
                              .offloaded = atomic_load(&r->offloaded),
                              .offloads_failed = atomic_load(&r->offloads_failed)};
    for (uint32_t i = 0; i < status.count; i++) {
        const RaftPeerStatus *peer = &status.at[i];
        if (peer->silent_us < CLUSTER_PATIENCE_US) {
            out_view->alive[out_view->n_alive++] = peer->member.id;
        }
    }
}
