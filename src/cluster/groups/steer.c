/*
 * cluster/groups/steer.c: the part of the manager's pass that is about groups, and what the partition manager learns from it.
 */
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "cluster/groups/groups_int.h"

/* ---- a pass ---- */

void groups_wake_manager(Groups *g, void (*wake)(void *arg), void *arg)
{
    mutex_lock(&g->mutex);
    g->wake_manager = wake;
    g->manager = arg;
    g->nodes = (ShardNodes){0};
    g->replicated.n = 0;
    g->is_settled = false;
    mutex_unlock(&g->mutex);
}

void groups_note_change(Groups *g)
{
    if (g == NULL) {
        return;
    }
    mutex_lock(&g->mutex);
    g->changes++;
    if (g->wake_manager != NULL) {
        g->wake_manager(g->manager);
    }
    mutex_unlock(&g->mutex);
}

static Status keep_rows(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count)
{
    Groups *g = arg;
    g->rows.n = 0;
    for (uint32_t i = 0; i < count; i++) {
        TRY(VEC_PUSH(&g->rows, rows[i]) ? ST_OK : ctx_nomem(cx, sizeof *rows));
    }
    return ST_OK;
}

Status groups_load(Ctx *cx, Groups *g, Engine *e, Lsn *out_gate)
{
    mutex_lock(&g->mutex);
    g->loaded_changes = g->changes;
    mutex_unlock(&g->mutex);
    return cluster_read_groups(cx, e, keep_rows, g, out_gate);
}

/* A node that returns under a new id has kept its replicas, and counts from its first moment. */
static bool has_joined(const RosterNode *node)
{
    return node->state != ROSTER_INVITED && (node->state != ROSTER_JOINING || node->replaces != 0);
}

static bool has_successor(const Roster *roster, const RosterNode *node)
{
    for (const RosterNode *other = node + 1; other < roster->nodes + roster->node_count; other++) {
        if (has_joined(other) && strcmp(other->address, node->address) == 0) {
            return true;
        }
    }
    return false;
}

static LayoutNode describe_locked(Groups *g, const RosterNode *node, const ClusterSurvey *survey)
{
    const int64_t now_us = os_monotonic_us();
    const SurveyMember *member = survey_member(survey, node->id);
    LayoutNode out = {.id = node->id,
                      .key = node_key(node->address),
                      .address = node->address,
                      .zone = node->zone,
                      .is_down_in_home = member == NULL || !member->is_up,
                      .votes_in_home = member != NULL && member->is_voter,
                      .stance = node->state == ROSTER_LEAVING    ? STANCE_LEAVES
                                : node->state == ROSTER_DRAINING ? STANCE_DRAINS
                                                                 : STANCE_STAYS,
                      .serves = member != NULL && member->is_up && member->serves && !member->cannot_write &&
                                !member->is_stopping};
    const Neighbour *n = neighbour_find(g, out.key);
    if (n != NULL && g->is_active) {
        const int64_t silent_us = now_us - (n->heard_us != 0 ? n->heard_us : n->known_us);
        out.status = n->status;
        out.is_up = neighbour_is_up_locked(g, n, now_us);
        out.is_given_up = !out.is_up && survey->replace_after_us > 0 && silent_us >= survey->replace_after_us;
    }
    return out;
}

/* An operator who drains or removes a node has asked for its moves. So sessions get only the time to move away. */
static bool keeps_sessions(const Groups *g, const Roster *roster)
{
    enum { MOVING_AWAY_US = 10 * 1000 * 1000 };
    const bool can_move = atomic_load(&g->active_format) >= feature_format(FEATURE_MOVING_SESSIONS);
    const int64_t due_us = can_move ? os_wall_us() - MOVING_AWAY_US : INT64_MAX;
    bool is_asked = false;
    for (const RosterJob *job = roster->jobs; job < roster->jobs + roster->job_count; job++) {
        is_asked |= job->state == JOB_RUNNING && (job->kind == JOB_DRAIN || job->kind == JOB_REMOVE) &&
                    job->started_us <= due_us;
    }
    return !is_asked && !g->has_placed_databases &&
           atomic_load(&g->active_format) >= feature_format(FEATURE_VACATING) &&
           server_setting(cluster_node_settings(g->home), SETTING_cluster_keep_sessions).i != 0;
}

const LayoutPlan *groups_steer(Groups *g, const Roster *roster, const ClusterSurvey *survey, bool gives_orders)
{
    LayoutPlan *plan = &g->plan;
    Layout layout = {.voters_wanted = survey->voters_wanted,
                     .vacancies = roster->vacancies,
                     .home_leader = atomic_load(&g->neighbours[0].key),
                     .keeps_sessions = keeps_sessions(g, roster),
                     .groups = g->rows.v,
                     .group_count = (uint32_t)g->rows.n};
    mutex_lock(&g->mutex);
    if (g->rows.n > 0) {
        status_sender_activate_locked(g);
    }
    layout.key_id = groups_home_key_locked(g)->key_id;
    for (const RosterNode *node = roster->nodes; node < roster->nodes + roster->node_count; node++) {
        if (has_joined(node) && !has_successor(roster, node)) {
            layout.nodes[layout.node_count++] = describe_locked(g, node, survey);
        }
    }
    layout_plan(&layout, plan);
    for (uint32_t i = 0; gives_orders && i < plan->order_count; i++) {
        order_queue_put(&g->outbox, &plan->orders[i]);
        peers_wake(g->peers);
    }
    g->judged_changes = g->loaded_changes;
    g->nodes = plan->nodes;
    g->replicated = plan->replicated;
    g->is_settled = plan->is_settled;
    mutex_unlock(&g->mutex);
    return plan;
}

/* ---- ShardLinks ---- */

static Groups *lock_groups(void *entry)
{
    Groups *g = ((ReplicaEntry *)entry)->groups;
    mutex_lock(&g->mutex);
    return g;
}

static void nodes(void *entry, ShardNodes *out_nodes)
{
    Groups *g = lock_groups(entry);
    *out_nodes = g->judged_changes == g->changes ? g->nodes : (ShardNodes){.n = g->nodes.n};
    mutex_unlock(&g->mutex);
}

static bool is_replicated(void *entry, GroupId group)
{
    Groups *g = lock_groups(entry);
    const bool is = group_list_has(&g->replicated, group);
    mutex_unlock(&g->mutex);
    return is;
}

static bool is_settled(void *entry)
{
    Groups *g = lock_groups(entry);
    const bool is = g->is_settled && g->judged_changes == g->changes;
    mutex_unlock(&g->mutex);
    return is;
}

static void groups_changed(void *entry)
{
    groups_note_change(((ReplicaEntry *)entry)->groups);
}

void steer_fill_links(ShardLinks *io_links)
{
    io_links->nodes = nodes;
    io_links->is_replicated = is_replicated;
    io_links->is_settled = is_settled;
    io_links->groups_changed = groups_changed;
}

void groups_note_placed_databases(Groups *g, bool are_any)
{
    g->has_placed_databases = are_any;
}
