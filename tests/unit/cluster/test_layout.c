/* Where replicas and leaders go: layout_plan against a model of nodes and groups, with random changes and failures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/testing/planted.h"
#include "base/rng.h"
#include "cluster/groups/layout.h"

enum { NODES_MAX = 8, IDS_MAX = 64, PASSES_MAX = 600, EVENTS = 14, SEEDS = 120 };

typedef struct Model {
    Rng rng;
    Layout layout;
    LayoutPlan plan;
    NodeStatus status[NODES_MAX];
    CatGroup rows[IDS_MAX];
    unsigned foundings[IDS_MAX], joins;
    uint64_t last_replica;
    uint32_t last_node;
    uint32_t zone_count; /* 0 = nodes have none */
    bool recycles;       /* clients come and go */
} Model;

/* ---- the model ---- */

static LayoutNode *node_at(Model *m, NodeKey key)
{
    for (uint32_t i = 0; i < m->layout.node_count; i++) {
        if (m->layout.nodes[i].key == key) {
            return &m->layout.nodes[i];
        }
    }
    return NULL;
}

static NodeStatus *status_of(Model *m, const LayoutNode *node)
{
    return &m->status[node->status - m->status];
}

static ReplicaStatus *replica_of(Model *m, const LayoutNode *node, GroupId group)
{
    const ReplicaStatus *r = node != NULL ? node_status_replica(node->status, group) : NULL;
    return r != NULL ? &status_of(m, node)->at[r - node->status->at] : NULL;
}

static ReplicaStatus *leader_of(Model *m, GroupId group, LayoutNode **out_node)
{
    for (uint32_t i = 0; i < m->layout.node_count; i++) {
        ReplicaStatus *r = replica_of(m, &m->layout.nodes[i], group);
        if (r != NULL && r->leads) {
            *out_node = &m->layout.nodes[i];
            return r;
        }
    }
    return NULL;
}

static const char *draw_zone(Model *m)
{
    static const char *const zones[] = {"a", "b", "c", "d"};
    return m->zone_count > 0 ? zones[rng_below(&m->rng, m->zone_count)] : "";
}

static void add_node(Model *m)
{
    for (NodeStatus *status = m->status; status < m->status + NODES_MAX; status++) {
        if (status->address[0] == '\0') {
            const uint32_t id = ++m->last_node;
            status->count = 0;
            (void)snprintf(status->address, sizeof status->address, "n%u:1", id);
            m->layout.nodes[m->layout.node_count++] = (LayoutNode){.id = id,
                                                                   .key = node_key(status->address),
                                                                   .address = status->address,
                                                                   .serves = true,
                                                                   .is_up = true,
                                                                   .status = status,
                                                                   .zone = draw_zone(m),
                                                                   .votes_in_home = id <= 3};
            return;
        }
    }
}

static void delete_replica(Model *m, const LayoutNode *node, GroupId group)
{
    NodeStatus *status = status_of(m, node);
    ReplicaStatus *r = replica_of(m, node, group);
    *r = status->at[--status->count];
}

static bool is_alive(Model *m, GroupId group, const StatusMember *member)
{
    const LayoutNode *node = node_at(m, member->node);
    const ReplicaStatus *r = replica_of(m, node, group);
    return r != NULL && node->is_up && r->id == member->id;
}

static uint32_t live_voters(Model *m, const ReplicaStatus *list, uint32_t *out_voters)
{
    uint32_t live = 0;
    *out_voters = 0;
    for (const StatusMember *member = list->members; member < list->members + list->member_count; member++) {
        *out_voters += member->is_voter;
        live += member->is_voter && is_alive(m, list->group, member);
    }
    return live;
}

static void take_lead(Model *m, ReplicaStatus *from, const StatusMember *to)
{
    ReplicaStatus *next = replica_of(m, node_at(m, to->node), from->group);
    const ReplicaStatus list = *from;
    from->leads = false;
    from->phase = NODE_FOLLOWING;
    *next = list;
    next->id = to->id;
    next->term++;
    next->is_vacating = false;
    next->client_count = 0;
}

/* Members that are up learn the leader's list, and some catch up. */
static void replicate(Model *m, ReplicaStatus *leader)
{
    for (StatusMember *member = leader->members; member < leader->members + leader->member_count; member++) {
        const bool lives = is_alive(m, leader->group, member);
        member->is_caught_up = lives && (member->is_caught_up || rng_below(&m->rng, 3) == 0);
        ReplicaStatus *r = replica_of(m, node_at(m, member->node), leader->group);
        if (lives && r != leader) {
            *r = *leader;
            r->id = member->id;
            r->leads = false;
            r->phase = member->is_caught_up ? NODE_FOLLOWING : NODE_COPYING;
        }
    }
}

static void elect(Model *m, GroupId group)
{
    LayoutNode *node = NULL;
    ReplicaStatus *leader = leader_of(m, group, &node);
    for (uint32_t i = 0; leader != NULL && !node->is_up && i < leader->member_count; i++) {
        if (leader->members[i].is_voter && is_alive(m, group, &leader->members[i])) {
            take_lead(m, leader, &leader->members[i]);
            return;
        }
    }
    if (leader != NULL && node->is_up) {
        replicate(m, leader);
    }
}

static void change_members(Model *m, ReplicaStatus *leader, const GroupOrder *order)
{
    const StatusMember *found = node_status_member(leader, order->replica);
    uint32_t voters = 0;
    assert_true(leader->leads && leader->members_index == order->as_of && order->replica != leader->id);
    assert_true((found == NULL) == (order->kind == ORDER_ADD));
    if (found == NULL) {
        leader->members[leader->member_count++] =
            (StatusMember){order->replica, node_key(order->address), false, false};
    } else if (order->kind == ORDER_PROMOTE) {
        leader->members[found - leader->members].is_voter = true;
    } else {
        const LayoutNode *node = node_at(m, found->node);
        const bool may_shrink = !found->is_voter || node == NULL || node->stance == STANCE_LEAVES ||
                                (node->is_up && !is_alive(m, order->group, found));
        leader->members[found - leader->members] = leader->members[--leader->member_count];
        (void)live_voters(m, leader, &voters);
        assert_true(may_shrink || voters >= m->layout.voters_wanted); /* G4 */
    }
    leader->members_index++;
    const uint32_t live = live_voters(m, leader, &voters);
    assert_true(2 * live > voters);
}

static void obey(Model *m, const GroupOrder *order)
{
    LayoutNode *node = node_at(m, order->to), *leading = NULL;
    NodeStatus *status = status_of(m, node);
    ReplicaStatus *r = replica_of(m, node, order->group);
    assert_true(node->is_up);
    assert_true((r == NULL) == (order->kind == ORDER_FOUND || order->kind == ORDER_JOIN));
    if (r == NULL) {
        r = &status->at[status->count++];
        *r = (ReplicaStatus){.group = order->group, .id = ++m->last_replica, .phase = NODE_JOINING, .is_new = true};
    }
    switch (order->kind) {
    case ORDER_FOUND:
        assert_int_equal(m->foundings[order->group]++, 0); /* G2 */
        *r = (ReplicaStatus){.group = r->group, .id = r->id, .phase = NODE_LEADING, .leads = true, .members_index = 1};
        r->members[r->member_count++] = (StatusMember){r->id, node->key, true, true};
        break;
    case ORDER_JOIN: m->joins++; break;
    case ORDER_DROP:
        assert_null(node_status_member(leader_of(m, order->group, &leading), r->id)); /* G3 */
        delete_replica(m, node, order->group);
        break;
    case ORDER_RETIRE:
        assert_int_equal(m->rows[order->group - 2].state, GROUP_RETIRED);
        delete_replica(m, node, order->group);
        break;
    case ORDER_HAND_OVER:
    case ORDER_VACATE:
        assert_true(r->leads && r->term == order->as_of && node_status_member(r, order->replica)->is_voter);
        r->is_vacating = order->kind == ORDER_VACATE;
        if (order->replica != r->id && !(r->is_vacating && r->client_count > 0)) {
            take_lead(m, r, node_status_member(r, order->replica));
        }
        break;
    default: change_members(m, r, order); break;
    }
}

/* What the partition manager does. Returns whether it has more to do. */
static bool manage_groups(Model *m)
{
    const ShardNodes *nodes = &m->plan.nodes;
    uint32_t live = 1;
    for (CatGroup *g = m->rows; g < m->rows + m->layout.group_count; g++) {
        if (g->id == nodes->to_retire) {
            LayoutNode *node = NULL;
            assert_true(!m->layout.keeps_sessions || g->state != GROUP_ACTIVE ||
                        leader_of(m, g->id, &node)->client_count == 0); /* G7 */
            g->state = g->state == GROUP_ACTIVE ? GROUP_DRAINING : GROUP_RETIRED;
            return true;
        }
        if (g->state == GROUP_FORMING) {
            g->state = group_list_has(&m->plan.replicated, g->id) ? GROUP_ACTIVE : g->state;
            return true;
        }
        live += g->state != GROUP_RETIRED;
    }
    if (live < nodes->n && nodes->idle_node != 0) {
        m->rows[m->layout.group_count] = (CatGroup){m->layout.group_count + 2, GROUP_FORMING, nodes->idle_node};
        m->layout.group_count++;
        return true;
    }
    return false;
}

/* What home's manager does. Returns whether a job still runs. */
static bool manage_nodes(Model *m)
{
    Layout *l = &m->layout;
    for (uint32_t i = 0; i < l->node_count; i++) {
        LayoutNode *node = &l->nodes[i];
        const LayoutNode *home = node_at(m, l->home_leader);
        if (node->serves && (home == NULL || !home->is_up || home->stance != STANCE_STAYS)) {
            l->home_leader = node->key;
            return true;
        }
        if (node->stance == STANCE_LEAVES && node_hold(&m->plan.holds, node->id) == NULL) {
            status_of(m, node)->address[0] = '\0';
            *node = l->nodes[--l->node_count];
            return true;
        }
    }
    return m->plan.holds.count > 0;
}

/* A leader that vacates loses a client. The number of any other is arbitrary. */
static void recycle_clients(Model *m)
{
    for (uint32_t i = 0; i < m->layout.group_count; i++) {
        LayoutNode *node = NULL;
        ReplicaStatus *r = leader_of(m, m->rows[i].id, &node);
        if (r != NULL) {
            r->client_count =
                r->is_vacating ? r->client_count - (r->client_count > 0) : (uint32_t)rng_below(&m->rng, 4);
        }
    }
}

/* A quarter of the orders is lost. */
static void settle(Model *m)
{
    for (unsigned pass = 0;; pass++) {
        assert_true(pass < PASSES_MAX);
        for (LayoutNode *node = m->layout.nodes; node < m->layout.nodes + m->layout.node_count; node++) {
            node->serves = node->is_up && node->stance == STANCE_STAYS;
            node->is_down_in_home = !node->is_up;
        }
        for (uint32_t i = 0; i < m->layout.group_count; i++) {
            elect(m, m->rows[i].id);
        }
        if (m->recycles) {
            recycle_clients(m);
        }
        layout_plan(&m->layout, &m->plan);
        m->layout.vacancies = m->plan.vacancies;
        for (uint32_t i = 0; i < m->plan.order_count; i++) {
            if (rng_below(&m->rng, 4) != 0) {
                obey(m, &m->plan.orders[i]);
            }
        }
        const bool has_groups_to_do = manage_groups(m);
        if (!manage_nodes(m) && !has_groups_to_do && m->plan.is_settled && !(m->recycles && m->plan.order_count > 0)) {
            return;
        }
    }
}

/* With all nodes up: a group for each node that stays, its leader there, and the replicas of each zone nearly even. */
static void check_even(Model *m)
{
    const Layout *l = &m->layout;
    const uint32_t staying = m->plan.nodes.n, wanted = l->voters_wanted < staying ? l->voters_wanted : staying;
    for (const LayoutNode *node = l->nodes; node < l->nodes + l->node_count; node++) {
        uint32_t leads = node->key == l->home_leader, voters = 0;
        for (const ReplicaStatus *r = node->status->at; r < node->status->at + node->status->count; r++) {
            leads += r->leads;
            assert_int_equal(m->rows[r->group - 2].state, GROUP_ACTIVE);
            assert_in_range(live_voters(m, r, &voters), wanted, l->voters_wanted);
            assert_int_equal(voters, r->member_count);
        }
        assert_int_equal(leads, node->stance == STANCE_STAYS);
        assert_true(node->stance == STANCE_STAYS || staying < l->voters_wanted || node->status->count == 0);
        for (const LayoutNode *other = l->nodes; other < l->nodes + l->node_count; other++) {
            assert_true(node->stance != STANCE_STAYS || other->stance != STANCE_STAYS ||
                        strcmp(node->zone, other->zone) != 0 || node->status->count <= other->status->count + 1);
        }
    }
}

static Model *model_new(uint64_t seed, uint32_t nodes, uint32_t voters)
{
    Model *m = calloc(1, sizeof *m);
    assert_non_null(m);
    rng_seed(&m->rng, seed);
    m->layout.voters_wanted = voters;
    m->layout.groups = m->rows;
    while (m->layout.node_count < nodes) {
        add_node(m);
    }
    m->layout.home_leader = m->layout.nodes[0].key;
    settle(m);
    check_even(m);
    return m;
}

/* ---- stories ---- */

static void fail_node(Model *m, LayoutNode *node)
{
    const NodeKey key = node->key;
    const unsigned joins = m->joins;
    node->is_up = false;
    settle(m);
    assert_int_equal(m->joins, joins);
    node->is_given_up = rng_below(&m->rng, 2) == 0;
    node->stance = rng_below(&m->rng, 3) == 0 ? STANCE_LEAVES : node->stance;
    settle(m);
    node = node_at(m, key);
    if (node != NULL) {
        node->is_up = true;
        node->is_given_up = false;
    }
}

static void damage_replica(Model *m, const LayoutNode *node)
{
    ReplicaStatus *r = &status_of(m, node)->at[rng_below(&m->rng, node->status->count)];
    if (!r->leads) {
        const bool has_identity = rng_below(&m->rng, 2) == 0;
        *r = (ReplicaStatus){.group = r->group,
                             .id = has_identity ? ++m->last_replica : 0,
                             .phase = has_identity ? NODE_JOINING : NODE_ENDED,
                             .is_new = has_identity};
    }
}

static void happen(Model *m)
{
    LayoutNode *node = &m->layout.nodes[rng_below(&m->rng, m->layout.node_count)];
    const bool has_spare_voter = m->layout.voters_wanted >= 3 && m->plan.nodes.n >= 3;
    switch (rng_below(&m->rng, 7)) {
    case 0: node->stance = m->plan.nodes.n > 1 ? STANCE_LEAVES : node->stance; break;
    case 1: node->stance = node->stance == STANCE_STAYS && m->plan.nodes.n > 1 ? STANCE_DRAINS : STANCE_STAYS; break;
    case 2: m->layout.home_leader = node->stance == STANCE_STAYS ? node->key : m->layout.home_leader; break;
    case 3:
        if (has_spare_voter) {
            fail_node(m, node);
        }
        break;
    case 4:
        if (has_spare_voter && node->status->count > 0) {
            damage_replica(m, node);
        }
        break;
    case 5: m->layout.voters_wanted = 1 + 2 * (uint32_t)rng_below(&m->rng, 3); break;
    default: add_node(m); break;
    }
}

static void test_random_changes_end_even(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        Model *m = model_new(seed, 3 + seed % 4, 3);
        m->recycles = m->layout.keeps_sessions = seed > SEEDS / 2;
        for (unsigned i = 0; i < EVENTS; i++) {
            happen(m);
            settle(m);
            check_even(m);
        }
        free(m);
    }
}

static uint32_t replicas_in(Model *m, GroupId group, const char *zone)
{
    uint32_t count = 0;
    for (const LayoutNode *node = m->layout.nodes; node < m->layout.nodes + m->layout.node_count; node++) {
        count += strcmp(node->zone, zone) == 0 && replica_of(m, node, group) != NULL;
    }
    return count;
}

/* G8: no zone has two replicas of a group more than a zone that has a node left for one. */
static bool is_spread(Model *m)
{
    const Layout *l = &m->layout;
    bool is = true;
    for (const CatGroup *g = m->rows; g < m->rows + l->group_count; g++) {
        for (const LayoutNode *to = l->nodes; to < l->nodes + l->node_count; to++) {
            for (const LayoutNode *from = l->nodes; from < l->nodes + l->node_count; from++) {
                is &= to->stance != STANCE_STAYS || replica_of(m, to, g->id) != NULL ||
                      replicas_in(m, g->id, from->zone) < replicas_in(m, g->id, to->zone) + 2;
            }
        }
    }
    return is;
}

/* A cluster that gets its zones when it has been running. */
static Model *model_with_zones(uint32_t seed)
{
    Model *m = model_new(seed, 4 + seed % 5, 3);
    m->zone_count = 2 + seed % 3;
    m->recycles = m->layout.keeps_sessions = seed % 2 == 0;
    for (uint32_t i = 0; i < m->layout.node_count; i++) {
        m->layout.nodes[i].zone = draw_zone(m);
    }
    settle(m);
    return m;
}

static void test_random_changes_end_spread_over_the_zones(void **state)
{
    (void)state;
    for (uint32_t seed = 1; seed <= SEEDS; seed++) {
        Model *m = model_with_zones(seed);
        for (unsigned i = 0; i < EVENTS; i++) {
            check_even(m);
            assert_true(is_spread(m));
            happen(m);
            m->layout.nodes[rng_below(&m->rng, m->layout.node_count)].zone = draw_zone(m);
            settle(m);
        }
        free(m);
    }
}

static void test_the_planted_disregard_of_zones_is_found(void **state)
{
    (void)state;
    assert_int_equal(setenv("RDB_PLANT", "groups_ignore_zones", 1), 0);
    Model *m = model_with_zones(4);
    assert_int_equal(is_spread(m), !PLANTED("groups_ignore_zones"));
    assert_int_equal(unsetenv("RDB_PLANT"), 0);
    free(m);
}

static void test_the_successor_of_a_dead_node_changes_no_group(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < 20; seed++) {
        Model *m = model_new(seed, 3 + seed % 5, 3);
        const uint32_t group_count = m->layout.group_count;
        LayoutNode *dead = &m->layout.nodes[rng_below(&m->rng, m->layout.node_count)];
        dead->is_up = false;
        for (unsigned step = 0; step < 2; step++) {
            if (step == seed % 2) {
                add_node(m);
            } else {
                dead->stance = STANCE_LEAVES;
                m->layout.vacancies++;
            }
            settle(m);
        }
        check_even(m);
        assert_true(m->layout.group_count == group_count && m->layout.vacancies == 0);
        free(m);
    }
}

static void test_a_new_leader_of_home_moves_no_data(void **state)
{
    Model *m = model_new(1, 7, 3);
    const unsigned joins = m->joins;
    (void)state;
    for (uint32_t i = 0; i < m->layout.node_count; i++) {
        m->layout.home_leader = m->layout.nodes[i].key;
        settle(m);
        check_even(m);
    }
    assert_int_equal(m->joins, joins);
    free(m);
}

static void test_each_of_five_nodes_votes_in_three_groups(void **state)
{
    Model *m = model_new(1, 5, 3);
    (void)state;
    for (const LayoutNode *node = m->layout.nodes; node < m->layout.nodes + m->layout.node_count; node++) {
        assert_int_equal(node->status->count + node->votes_in_home, 3);
    }
    assert_int_equal(m->joins, 2 * m->layout.group_count); /* no replica has moved */
    free(m);
}

static void test_a_group_gets_no_data_before_the_key_of_home(void **state)
{
    Model *m = model_new(1, 3, 3);
    LayoutNode *node = NULL;
    (void)state;
    m->layout.key_id = 2;
    leader_of(m, 2, &node)->key_id = 2;
    leader_of(m, 3, &node)->key_id = 1;
    layout_plan(&m->layout, &m->plan);
    assert_true(group_list_has(&m->plan.replicated, 2));
    assert_false(group_list_has(&m->plan.replicated, 3));
    free(m);
}

static void test_a_voter_of_a_group_without_a_leader_is_not_locked_out(void **state)
{
    Model *m = model_new(1, 3, 3);
    LayoutNode *node = NULL;
    (void)state;
    leader_of(m, 2, &node)->leads = false;
    node->is_up = false;
    node->stance = STANCE_LEAVES;
    layout_plan(&m->layout, &m->plan);
    assert_true(node_hold(&m->plan.holds, node->id)->needs_node);
    free(m);
}

/* Of three nodes, the leader of group 2 also leads group 3. */
static Model *model_with_clients(uint32_t in_second, uint32_t in_third)
{
    Model *m = model_new(1, 3, 3);
    LayoutNode *node = NULL, *idle = NULL;
    ReplicaStatus *second = leader_of(m, 2, &node), *third = leader_of(m, 3, &idle);
    take_lead(m, third, node_status_member(third, replica_of(m, node, 3)->id));
    second->client_count = in_second;
    leader_of(m, 3, &node)->client_count = in_third;
    m->layout.keeps_sessions = true;
    return m;
}

static void test_a_group_without_clients_moves_first(void **state)
{
    (void)state;
    for (GroupId busy = 2; busy <= 3; busy++) {
        Model *m = model_with_clients(busy == 2, busy == 3);
        LayoutNode *node = NULL;
        const ReplicaStatus *leader = leader_of(m, busy, &node);
        settle(m);
        check_even(m);
        assert_true(leader->leads && !leader->is_vacating);
        free(m);
    }
}

static void test_a_lead_waits_for_clients_and_no_job_for_the_lead(void **state)
{
    Model *m = model_with_clients(5, 3);
    LayoutNode *node = NULL;
    ReplicaStatus *second = leader_of(m, 2, &node), *third = leader_of(m, 3, &node);
    (void)state;
    settle(m);
    second->client_count = 1;
    settle(m);
    assert_true(second->leads && !second->is_vacating && third->leads && third->is_vacating);
    m->layout.keeps_sessions = false;
    settle(m);
    check_even(m);
    free(m);
}

static void test_status_survives_the_wire(void **state)
{
    Model *m = model_new(1, 3, 3);
    Budget budget;
    StrBuf bytes, again;
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    strbuf_init(&bytes, &budget);
    strbuf_init(&again, &budget);
    m->status[1].at[0].is_vacating = true;
    m->status[1].at[0].client_count = 7;
    node_status_write(&m->status[1], &bytes);
    for (size_t len = 0; len <= bytes.len; len++) {
        assert_int_equal(node_status_read((Str){bytes.p, len}, &m->status[0]), len == bytes.len);
    }
    node_status_write(&m->status[0], &again);
    assert_true(m->status[0].at[0].is_vacating && m->status[0].at[0].client_count == 7);
    assert_true(m->status[0].count == 2 && str_eq(strbuf_str(&bytes), strbuf_str(&again)));
    strbuf_done(&bytes);
    strbuf_done(&again);
    budget_done(&budget);
    free(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_changes_end_even),
        cmocka_unit_test(test_random_changes_end_spread_over_the_zones),
        cmocka_unit_test(test_the_planted_disregard_of_zones_is_found),
        cmocka_unit_test(test_the_successor_of_a_dead_node_changes_no_group),
        cmocka_unit_test(test_a_new_leader_of_home_moves_no_data),
        cmocka_unit_test(test_each_of_five_nodes_votes_in_three_groups),
        cmocka_unit_test(test_a_group_gets_no_data_before_the_key_of_home),
        cmocka_unit_test(test_a_voter_of_a_group_without_a_leader_is_not_locked_out),
        cmocka_unit_test(test_a_group_without_clients_moves_first),
        cmocka_unit_test(test_a_lead_waits_for_clients_and_no_job_for_the_lead),
        cmocka_unit_test(test_status_survives_the_wire),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
