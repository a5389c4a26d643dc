/*
 * cluster/groups/layout.c: the next steps from the replicas as they are to the replicas as they should be.
 *
 * Each group is mended by itself, one change at a time. Only when all are in order does one lead or one replica move for the sake of
 * zones or evenness. A replica moves in two independent steps: an additional replica is made, and a surplus one is removed. Where there is a
 * choice of groups, the one whose clients leave soonest moves.
 */
#include "cluster/groups/layout.h"

#include <stdio.h>

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "cluster/health/health.h"

typedef struct Host {
    const LayoutNode *node;
    uint32_t replicas, leads; /* of all groups but home; of all groups */
} Host;

typedef struct Group {
    const CatGroup *row;
    Host *leader;               /* NULL = none is known */
    const ReplicaStatus *state; /* the leader's, or else the newest list of members; NULL = it has no replica */
    bool is_going;              /* it will be retired, so only what is lost is replaced */
} Group;

typedef struct Planner {
    const Layout *layout;
    LayoutPlan *plan;
    uint32_t host_count, group_count;
    Host hosts[ROSTER_NODES_MAX];
    Group groups[GROUPS_MAX];
    bool has_ordered_join; /* Until the new replica shows in the status, the same choice is made again. */
} Planner;

/* NOLINTBEGIN(bugprone-macro-parentheses): the first argument is declared. */
#define EACH_HOST(h, p) for (Host *h = (p)->hosts; h < (p)->hosts + (p)->host_count; h++)
#define EACH_GROUP(g, p) for (Group *g = (p)->groups; g < (p)->groups + (p)->group_count; g++)
#define EACH_MEMBER(m, g)                                                                                              \
    for (const StatusMember *m = (g)->state->members; m < (g)->state->members + (g)->state->member_count; m++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- nodes and members ---- */

static Host *host_at(Planner *p, NodeKey key)
{
    EACH_HOST (h, p) {
        if (h->node->key == key) {
            return h;
        }
    }
    return NULL;
}

static bool stays(const Host *h)
{
    return h != NULL && h->node->stance == STANCE_STAYS && !h->node->is_given_up;
}

static bool takes_work(const Host *h)
{
    return stays(h) && h->node->is_up && h->node->serves;
}

/* What a node that is up says of its replica; NULL = it has none, or is down. */
static const ReplicaStatus *replica_on(const Host *h, const Group *g)
{
    return h != NULL && h->node->is_up ? node_status_replica(h->node->status, g->row->id) : NULL;
}

static const StatusMember *member_on(const Host *h, const Group *g)
{
    if (g->state != NULL) {
        EACH_MEMBER (m, g) {
            if (m->node == h->node->key) {
                return m;
            }
        }
    }
    return NULL;
}

static bool is_waiting(const ReplicaStatus *r, const Group *g)
{
    return r != NULL && r->phase == NODE_JOINING && r->id != 0 && node_status_member(g->state, r->id) == NULL;
}

/* Its node is up, and no longer has that replica. */
static bool is_lost(Planner *p, const Group *g, const StatusMember *m)
{
    const Host *h = host_at(p, m->node);
    const ReplicaStatus *r = replica_on(h, g);
    return h != NULL && h->node->is_up && (r == NULL || (r->id != m->id && (r->id != 0 || r->phase == NODE_ENDED)));
}

/* G2: the founder of a forming group keeps its replica, or it would found the group again. */
static bool is_pinned(const Group *g, const Host *h)
{
    return h != NULL && g->row->state == GROUP_FORMING && h->node->id == g->row->founder &&
           h->node->stance != STANCE_LEAVES;
}

static bool may_keep(const Group *g, const Host *h)
{
    return stays(h) || is_pinned(g, h) || (g->is_going && h != NULL && h->node->is_up);
}

static bool is_ready(Planner *p, const Group *g, const StatusMember *m)
{
    const ReplicaStatus *r = replica_on(host_at(p, m->node), g);
    return r != NULL && r->id == m->id && m->is_caught_up && (r->phase == NODE_FOLLOWING || r->leads) &&
           !health_traits(health_of_report(r->phase, r->flags))->has_fault;
}

static bool may_lead(Planner *p, const Group *g, const StatusMember *m)
{
    const Host *h = host_at(p, m->node);
    const ReplicaStatus *r = replica_on(h, g);
    return m->is_voter && h != g->leader && takes_work(h) && is_ready(p, g, m) && (r->flags & NODE_IS_STOPPING) == 0 &&
           health_of_report(r->phase, r->flags) == HEALTH_OK;
}

/* ---- zones ---- */

static bool share_zone(const Host *h, const Host *other)
{
    return other != NULL && other != h && h->node->zone[0] != '\0' && strcmp(h->node->zone, other->node->zone) == 0 &&
           !PLANTED("groups_ignore_zones");
}

/* How many other nodes of the host's zone have a replica of the group that may stay, or are getting one. */
static uint32_t zone_mates(Planner *p, const Group *g, const Host *h)
{
    uint32_t count = 0;
    EACH_HOST (other, p) {
        count += share_zone(h, other) && may_keep(g, other) &&
                 (member_on(other, g) != NULL || is_waiting(replica_on(other, g), g));
    }
    return count;
}

/*
 * A replica goes to the host for which this is lowest, and leaves that for which it is highest (G8). Every node has a
 * replica of home, but a learner gets its entries in batches and so has less work.
 */
static uint32_t burden(uint32_t mates, const Host *h)
{
    return 2 * (mates * GROUPS_MAX + h->replicas) + h->node->votes_in_home;
}

/* ---- orders ---- */

static GroupOrder *give(Planner *p, GroupOrderKind kind, GroupId group, const Host *to, uint64_t replica,
                        uint64_t as_of)
{
    LayoutPlan *plan = p->plan;
    /* The last place is overwritten. What is not ordered now is ordered in a later pass. */
    GroupOrder *order =
        &plan->orders[plan->order_count < LAYOUT_ORDERS_MAX ? plan->order_count++ : plan->order_count - 1];
    *order = (GroupOrder){.kind = kind, .group = group, .to = to->node->key, .replica = replica, .as_of = as_of};
    plan->is_settled = false;
    return order;
}

static GroupOrder *change(Planner *p, const Group *g, GroupOrderKind kind, uint64_t replica)
{
    return give(p, kind, g->row->id, g->leader, replica,
                kind >= ORDER_HAND_OVER ? g->state->term : g->state->members_index);
}

static bool awaits_clients(const Group *g)
{
    return g->state->is_vacating && g->state->client_count > 0;
}

/* A group that is being vacated comes before the others that have clients, so that the choice does not change with their numbers. */
static uint64_t cost_of_vacating(const Group *g)
{
    const uint64_t clients = g->leader != NULL ? g->state->client_count : 0;
    return clients == 0 || g->state->is_vacating ? clients : clients + UINT32_MAX;
}

/* Moves a lead that could also stay where it is (G7). */
static void move_lead(Planner *p, const Group *g, const StatusMember *to)
{
    const bool keeps_sessions = p->layout->keeps_sessions, was_settled = p->plan->is_settled;
    (void)change(p, g, keeps_sessions ? ORDER_VACATE : ORDER_HAND_OVER, to->id);
    p->plan->is_settled = was_settled && keeps_sessions && awaits_clients(g);
}

static void join(Planner *p, const Group *g, const Host *h)
{
    if (!p->has_ordered_join) {
        (void)give(p, ORDER_JOIN, g->row->id, h, 0, 0);
    }
    p->has_ordered_join = true;
}

static bool may_join(const Group *g, const Host *h)
{
    return takes_work(h) && replica_on(h, g) == NULL && member_on(h, g) == NULL;
}

/* ---- taking stock ---- */

static void find_state(Planner *p, Group *g)
{
    EACH_HOST (h, p) {
        const ReplicaStatus *r = node_status_replica(h->node->status, g->row->id);
        if (r != NULL && r->leads && h->node->is_up && (g->leader == NULL || r->term > g->state->term)) {
            g->leader = h;
            g->state = r;
        } else if (r != NULL && g->leader == NULL && (g->state == NULL || r->members_index > g->state->members_index)) {
            g->state = r;
        }
    }
}

static void take_stock(Planner *p)
{
    const Layout *l = p->layout;
    for (; p->host_count < l->node_count; p->host_count++) {
        const LayoutNode *node = &l->nodes[p->host_count];
        p->hosts[p->host_count] = (Host){.node = node, .leads = node->key == l->home_leader};
    }
    for (uint32_t i = 0; i < l->group_count && p->group_count < GROUPS_MAX - 1; i++) {
        if (l->groups[i].state != GROUP_RETIRED && l->groups[i].id != GROUP_HOME) {
            p->groups[p->group_count++] =
                (Group){.row = &l->groups[i], .is_going = l->groups[i].state == GROUP_DRAINING};
        }
    }
    EACH_GROUP (g, p) {
        find_state(p, g);
        EACH_HOST (h, p) {
            const bool is_to_found = g->leader == NULL && is_pinned(g, h);
            h->leads += h == g->leader || is_to_found;
            h->replicas +=
                is_to_found || member_on(h, g) != NULL || (g->state != NULL && is_waiting(replica_on(h, g), g));
        }
    }
}

static void count_groups_wanted(Planner *p)
{
    uint32_t present = 1, up = 0, staying = 0;
    EACH_GROUP (g, p) {
        present += g->row->state != GROUP_DRAINING;
    }
    EACH_HOST (h, p) {
        staying += h->node->stance == STANCE_STAYS;
        up += h->node->stance == STANCE_STAYS && !h->node->is_down_in_home;
    }
    const uint32_t wanted = roster_groups_wanted(present, up, staying + p->layout->vacancies);
    p->plan->nodes.n = wanted;
    p->plan->vacancies = wanted > staying ? wanted - staying : 0;
}

static bool has_surplus_group(const Planner *p)
{
    return p->group_count > 0 && p->group_count + 1 > p->plan->nodes.n;
}

static uint32_t fitness_to_retire(const Group *g)
{
    enum { LED_FROM_OUTSIDE = GROUPS_MAX + 1, IS_FORMING, IS_DRAINING };
    if (g->row->state != GROUP_ACTIVE) {
        return g->row->state == GROUP_DRAINING ? IS_DRAINING : IS_FORMING;
    }
    return g->leader == NULL ? 0 : !stays(g->leader) ? LED_FROM_OUTSIDE : g->leader->leads;
}

static Group *fitter_to_retire(Group *chosen, Group *g)
{
    if (chosen != NULL && fitness_to_retire(g) == fitness_to_retire(chosen)) {
        return cost_of_vacating(g) <= cost_of_vacating(chosen) ? g : chosen;
    }
    return chosen == NULL || fitness_to_retire(g) > fitness_to_retire(chosen) ? g : chosen;
}

/* G7. The clients of a group lose their sessions when it begins to give up its shards. So they leave before it is named. */
static void vacate_to_retire(Planner *p, const Group *g)
{
    const bool is_vacated = g->leader != NULL && g->state->is_vacating && g->state->client_count == 0;
    p->plan->nodes.to_retire = is_vacated ? g->row->id : 0;
    if (g->leader != NULL) {
        p->plan->nodes.awaits_clients = awaits_clients(g);
        (void)change(p, g, ORDER_VACATE, g->state->id);
    }
}

static void choose_to_retire(Planner *p)
{
    Group *chosen = NULL, *chosen_active = NULL;
    uint32_t active_count = 1; /* home */
    EACH_GROUP (g, p) {
        chosen = fitter_to_retire(chosen, g);
        if (g->row->state == GROUP_ACTIVE) {
            chosen_active = fitter_to_retire(chosen_active, g);
            active_count++;
        }
    }
    if (chosen != NULL && has_surplus_group(p)) {
        p->plan->nodes.to_retire = chosen->row->id;
        chosen->is_going = true;
    }
    if (chosen_active != NULL && active_count > p->plan->nodes.n && p->layout->keeps_sessions) {
        vacate_to_retire(p, chosen_active);
    }
}

static void describe_nodes(Planner *p)
{
    ShardNodes *nodes = &p->plan->nodes;
    bool knows_leaders = true;
    EACH_GROUP (g, p) {
        knows_leaders &= g->leader != NULL || g->row->state == GROUP_FORMING;
    }
    count_groups_wanted(p);
    choose_to_retire(p);
    EACH_HOST (h, p) {
        if (nodes->idle_node == 0 && knows_leaders && stays(h) && h->node->serves && h->leads == 0) {
            nodes->idle_node = h->node->id;
        }
    }
}

/* ---- replicas that belong to no group ---- */

static bool is_retired(const Layout *l, GroupId group)
{
    uint32_t low = 0, high = l->group_count;
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (l->groups[middle].id < group) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < l->group_count && l->groups[low].id == group && l->groups[low].state == GROUP_RETIRED;
}

static void delete_retired(Planner *p)
{
    EACH_HOST (h, p) {
        for (uint32_t i = 0; h->node->is_up && i < h->node->status->count; i++) {
            const GroupId group = h->node->status->at[i].group;
            if (group != GROUP_HOME && is_retired(p->layout, group)) {
                (void)give(p, ORDER_RETIRE, group, h, 0, 0);
            }
        }
    }
}

/*
 * G3: a replica that may have voted is deleted only if it is missing from a list of members that is newer than the
 * replica's own list.
 */
static bool is_stray(const Group *g, const Host *h, const ReplicaStatus *r)
{
    if (node_status_member(g->state, r->id) != NULL) {
        return false;
    }
    if (r->phase == NODE_JOINING) {
        return !may_keep(g, h);
    }
    if (r->id == 0) {
        return r->phase == NODE_ENDED && member_on(h, g) == NULL;
    }
    return r->members_index < g->state->members_index && (r->members_index != 0 || r->is_new);
}

static void delete_strays(Planner *p, const Group *g)
{
    EACH_HOST (h, p) {
        const ReplicaStatus *r = replica_on(h, g);
        if (r != NULL && is_stray(g, h, r)) {
            (void)give(p, ORDER_DROP, g->row->id, h, r->id, g->state->members_index);
        }
    }
}

/* ---- one group ---- */

typedef struct Census {
    uint32_t voters, coming; /* that may stay; learners and waiting replicas that may */
    uint32_t drained;        /* voters on drained nodes that are up, which stay as long as they are needed */
    Host *free_host;         /* the best one for a further replica; NULL = none */
} Census;

static bool is_drained_voter(Planner *p, const StatusMember *m)
{
    const Host *h = host_at(p, m->node);
    return m->is_voter && h != NULL && h->node->stance == STANCE_DRAINS && h->node->is_up;
}

static Census count_replicas(Planner *p, const Group *g)
{
    Census c = {0};
    uint32_t least = UINT32_MAX;
    EACH_MEMBER (m, g) {
        const bool may_stay = may_keep(g, host_at(p, m->node)) && !is_lost(p, g, m);
        c.voters += may_stay && m->is_voter;
        c.coming += may_stay && !m->is_voter;
        c.drained += !may_stay && is_drained_voter(p, m);
    }
    EACH_HOST (h, p) {
        c.coming += may_keep(g, h) && is_waiting(replica_on(h, g), g);
        const uint32_t own = may_join(g, h) ? burden(zone_mates(p, g, h), h) : UINT32_MAX;
        if (own < least) {
            least = own;
            c.free_host = h;
        }
    }
    return c;
}

static bool add_or_promote(Planner *p, const Group *g)
{
    EACH_MEMBER (m, g) {
        if (m->id != g->state->id && is_lost(p, g, m)) {
            return change(p, g, ORDER_REMOVE, m->id) != NULL;
        }
    }
    EACH_HOST (h, p) {
        const ReplicaStatus *r = replica_on(h, g);
        if (is_waiting(r, g) && may_keep(g, h) && g->state->member_count < RAFT_MEMBERS_MAX) {
            GroupOrder *order = change(p, g, ORDER_ADD, r->id);
            (void)snprintf(order->address, sizeof order->address, "%s", h->node->address);
            return true;
        }
    }
    EACH_MEMBER (m, g) {
        if (!m->is_voter && may_keep(g, host_at(p, m->node)) && is_ready(p, g, m)) {
            return change(p, g, ORDER_PROMOTE, m->id) != NULL;
        }
    }
    return false;
}

/* The voter whose node leads the fewest groups; NULL = none can lead. */
static const StatusMember *best_successor(Planner *p, const Group *g)
{
    const StatusMember *best = NULL;
    EACH_MEMBER (m, g) {
        if (may_lead(p, g, m) && (best == NULL || host_at(p, m->node)->leads < host_at(p, best->node)->leads)) {
            best = m;
        }
    }
    return best;
}

/*
 * G4. A voter that is up, or may return, is removed only once it has a replacement. Only a voter whose node leaves the
 * cluster for good may be removed without one.
 */
static bool may_remove(Planner *p, const StatusMember *m, const Census *c)
{
    const Host *h = host_at(p, m->node);
    const bool leaves = h == NULL || h->node->stance == STANCE_LEAVES, is_up = h != NULL && h->node->is_up;
    return !m->is_voter || c->voters + c->drained - is_drained_voter(p, m) >= p->layout->voters_wanted ||
           (leaves && (!is_up || (c->coming == 0 && c->free_host == NULL)));
}

/* The voter to remove, also once the host `added` has got one; it may be NULL. Those that are down go first. */
static const StatusMember *surplus_voter(Planner *p, const Group *g, const Host *added)
{
    const StatusMember *chosen = NULL;
    uint32_t chosen_rank = 0;
    EACH_MEMBER (m, g) {
        const Host *h = host_at(p, m->node);
        if (m->is_voter && h != NULL && h != g->leader && !is_pinned(g, h)) {
            const uint32_t rank =
                burden(zone_mates(p, g, h) + share_zone(h, added) + (h->node->is_up ? 0 : ROSTER_NODES_MAX), h);
            chosen = rank >= chosen_rank ? m : chosen;
            chosen_rank = rank >= chosen_rank ? rank : chosen_rank;
        }
    }
    return chosen;
}

static void remove_replica(Planner *p, const Group *g, const StatusMember *m, const Census *c)
{
    ASSERT(!is_pinned(g, host_at(p, m->node))); /* G2 */
    ASSERT(may_remove(p, m, c));                /* G4 */
    (void)change(p, g, ORDER_REMOVE, m->id);
}

static void hand_over_or_remove(Planner *p, const Group *g, const Census *c)
{
    const StatusMember *successor = best_successor(p, g);
    const bool has_surplus = c->voters > p->layout->voters_wanted && c->coming == 0;
    if (successor != NULL && !may_keep(g, g->leader)) {
        (void)change(p, g, ORDER_HAND_OVER, successor->id);
        return;
    }
    EACH_MEMBER (m, g) {
        if (m->id != g->state->id && !may_keep(g, host_at(p, m->node)) && may_remove(p, m, c)) {
            remove_replica(p, g, m, c);
            return;
        }
    }
    const StatusMember *surplus = has_surplus ? surplus_voter(p, g, NULL) : NULL;
    /* A voter may have been added in order to lead, and must not count as the surplus. */
    if (has_surplus && successor != NULL && g->leader->leads > host_at(p, successor->node)->leads + 1) {
        move_lead(p, g, successor);
    } else if (surplus != NULL) {
        remove_replica(p, g, surplus, c);
    }
}

static uint32_t voters_possible(Planner *p)
{
    uint32_t count = 0;
    EACH_HOST (h, p) {
        count += stays(h);
    }
    return MIN(count, p->layout->voters_wanted);
}

/* A replica on a node that is up has yet to catch up, or to open. */
static bool is_in_motion(Planner *p, const Group *g)
{
    bool moves = !may_keep(g, g->leader);
    EACH_MEMBER (m, g) {
        const Host *h = host_at(p, m->node);
        const ReplicaStatus *r = replica_on(h, g);
        moves |= r != NULL && r->phase != NODE_ENDED && (r->flags & (NODE_CANNOT_WRITE | NODE_HANGS)) == 0 &&
                 (!is_ready(p, g, m) || (r->flags & NODE_IS_CUT_OFF) != 0);
    }
    return moves;
}

static void mend(Planner *p, const Group *g)
{
    const Census c = count_replicas(p, g);
    delete_strays(p, g);
    if (c.voters + c.coming < p->layout->voters_wanted && c.free_host != NULL) {
        join(p, g, c.free_host);
        p->plan->is_settled = false;
    }
    if (!add_or_promote(p, g)) {
        hand_over_or_remove(p, g, &c);
    }
    if (c.coming > 0 || is_in_motion(p, g)) {
        p->plan->is_settled = false;
    }
    if (c.voters >= voters_possible(p) && g->state->key_id >= p->layout->key_id) { /* G5 */
        group_list_add(&p->plan->replicated, g->row->id);
    }
}

static void found(Planner *p, const Group *g)
{
    EACH_HOST (h, p) {
        if (is_pinned(g, h) && h->node->is_up) {
            (void)give(p, ORDER_FOUND, g->row->id, h, 0, 0);
        }
    }
}

/* ---- evenness ---- */

/* The last link of a chain of hand-overs, which ends at a node that leads at least two groups fewer than the first. */
typedef struct Shift {
    const Group *group; /* NULL = there is no chain */
    const StatusMember *to;
    uint32_t link_count;
} Shift;

/* The length comes first: the shortest chain is then shorter in the next pass, so no lead moves back and forth. */
static Shift better_shift(Shift best, Shift other)
{
    if (best.group != NULL && other.link_count == best.link_count) {
        return cost_of_vacating(other.group) < cost_of_vacating(best.group) ? other : best;
    }
    return best.group == NULL || other.link_count < best.link_count ? other : best;
}

/* The best of `best` and the chains that begin at `from`, which are found breadth first. */
static Shift find_shift(Planner *p, Host *from, Shift best)
{
    Host *queue[ROSTER_NODES_MAX] = {from};
    uint32_t links_to[ROSTER_NODES_MAX] = {0}; /* by host; 0 = not reached yet */
    for (uint32_t at = 0, count = 1; at < count; at++) {
        const uint32_t link_count = links_to[queue[at] - p->hosts] + 1;
        EACH_GROUP (g, p) {
            EACH_MEMBER (m, g) {
                Host *h = host_at(p, m->node);
                if (g->leader != queue[at] || !may_lead(p, g, m) || h == from || links_to[h - p->hosts] != 0) {
                    continue;
                }
                if (h->leads + 2 <= from->leads) {
                    best = better_shift(best, (Shift){g, m, link_count});
                } else {
                    links_to[h - p->hosts] = link_count;
                    queue[count++] = h;
                }
            }
        }
    }
    return best;
}

static bool even_out_leads(Planner *p)
{
    Shift best = {0};
    EACH_HOST (h, p) {
        best = h->leads > 1 ? find_shift(p, h, best) : best;
    }
    if (best.group != NULL) {
        move_lead(p, best.group, best.to);
    }
    return best.group != NULL;
}

/* G8. Adds one replica in a zone that has at least two fewer than another, which then has the surplus. */
static bool even_out_zones(Planner *p)
{
    EACH_GROUP (g, p) {
        const Census c = count_replicas(p, g);
        const StatusMember *surplus = surplus_voter(p, g, NULL);
        if (c.free_host != NULL && surplus != NULL && c.voters == p->layout->voters_wanted &&
            zone_mates(p, g, c.free_host) < zone_mates(p, g, host_at(p, surplus->node))) {
            join(p, g, c.free_host);
            return true;
        }
    }
    return false;
}

/* How many replicas more than `h` the node has that would give up its replica for one on `h`; 0 = none would. */
static uint32_t gain_of_replica(Planner *p, const Group *g, const Host *h)
{
    const StatusMember *surplus = surplus_voter(p, g, h);
    const Host *from = surplus != NULL ? host_at(p, surplus->node) : NULL;
    const bool keeps_spread = from != NULL && zone_mates(p, g, from) + share_zone(from, h) >= zone_mates(p, g, h);
    return keeps_spread && from->replicas > h->replicas ? from->replicas - h->replicas : 0;
}

/*
 * Adds one replica. A node that leads no group gets a replica of a group that it could lead. Otherwise the node with
 * the fewest replicas gets one that a node with more can give up.
 */
static void even_out_replicas(Planner *p)
{
    const Group *chosen = NULL;
    const Host *target = NULL;
    uint32_t best_gain = 1;
    EACH_GROUP (g, p) {
        EACH_HOST (h, p) {
            const uint32_t gain = h->leads == 0 && g->leader->leads > 1 ? GROUPS_MAX : gain_of_replica(p, g, h);
            if (gain > best_gain && may_join(g, h)) {
                chosen = g;
                target = h;
                best_gain = gain;
            }
        }
    }
    if (chosen != NULL) {
        join(p, chosen, target);
    }
}

static void even_out(Planner *p)
{
    bool is_all_up = true;
    EACH_GROUP (g, p) {
        if (g->is_going || g->row->state == GROUP_FORMING) {
            return;
        }
    }
    EACH_HOST (h, p) {
        is_all_up &= !stays(h) || takes_work(h);
    }
    /* The replicas of the next group go to the emptiest nodes, and need no copy of data. */
    const bool awaits_group = p->plan->nodes.idle_node != 0 && p->group_count + 1 < p->plan->nodes.n;
    if (!even_out_zones(p) && !even_out_leads(p) && is_all_up && !awaits_group) {
        even_out_replicas(p);
    }
}

/* ---- nodes that go ---- */

static NodeHold hold_of(Planner *p, const Host *h)
{
    const bool gives_replicas = h->node->stance == STANCE_LEAVES || voters_possible(p) == p->layout->voters_wanted;
    NodeHold hold = {.node = h->node->id};
    EACH_GROUP (g, p) {
        const bool is_member = member_on(h, g) != NULL;
        if (g->leader == NULL && (is_member || (g->state == NULL && g->row->state != GROUP_FORMING))) {
            return (NodeHold){h->node->id, "waiting for a group of shards to have a leader", true};
        }
        if (h == g->leader) {
            hold.why = "handing over the lead of its groups";
        } else if (is_member && gives_replicas && hold.why == NULL) {
            hold.why = "moving its replicas to other nodes";
        }
    }
    hold.why = has_surplus_group(p) ? "waiting for the shards of a group to move" : hold.why;
    hold.needs_node = h->node->is_up;
    return hold;
}

void layout_plan(const Layout *layout, LayoutPlan *out_plan)
{
    Planner planner = {.layout = layout, .plan = out_plan}, *p = &planner;
    memset(out_plan, 0, offsetof(LayoutPlan, orders));
    out_plan->is_settled = true;
    group_list_add(&out_plan->replicated, GROUP_HOME);
    take_stock(p);
    describe_nodes(p);
    delete_retired(p);
    EACH_GROUP (g, p) {
        if (g->leader != NULL) {
            mend(p, g);
        } else if (g->state == NULL) {
            found(p, g);
        }
        out_plan->is_settled &= g->leader != NULL;
    }
    if (out_plan->is_settled) {
        even_out(p);
    }
    EACH_HOST (h, p) {
        const NodeHold hold = h->node->stance != STANCE_STAYS ? hold_of(p, h) : (NodeHold){0};
        if (hold.why != NULL) {
            out_plan->holds.at[out_plan->holds.count++] = hold;
        }
    }
}
