/*
 * cluster/groups/show.c: the status as the views and the metrics show it.
 */
#include "base/rng.h"
#include "cluster/groups/groups_int.h"
#include "net/protocol.h"
#include "cluster/health/health.h"

static const ReplicaStatus *newest_list_locked(Groups *g, GroupId group)
{
    const ReplicaStatus *newest = NULL;
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        const ReplicaStatus *r = node_status_replica(n->status, group);
        if (r != NULL && r->member_count > 0 && (newest == NULL || r->members_index > newest->members_index)) {
            newest = r;
        }
    }
    return newest;
}

static GroupReplica describe_locked(Groups *g, GroupId group, const StatusMember *m, const Neighbour *leader)
{
    const Neighbour *n = neighbour_find(g, m->node);
    const ReplicaStatus *r = n != NULL ? node_status_replica(n->status, group) : NULL;
    GroupReplica out = {.node = n != NULL ? n->id : 0, .is_voter = m->is_voter};
    if (r != NULL && r->id == m->id) {
        out.leads = n == leader;
        out.is_up =
            neighbour_is_up_locked(g, n, os_monotonic_us()) && r->phase >= NODE_WAITING && r->phase < NODE_ENDED;
        out.awaited_clients = r->is_vacating ? r->client_count : 0;
        out.term = r->term;
        out.flushed = r->flushed;
        out.replayed = r->replayed;
    }
    out.health = health_for_survey(out.is_up ? health_of_replica(r->phase, r->flags, m->is_caught_up) : HEALTH_DOWN);
    return out;
}

static void survey(void *groups, GroupId group, GroupSurvey *out_survey)
{
    Groups *g = groups;
    const ReplicaStatus *list = NULL;
    mutex_lock(&g->mutex);
    const Neighbour *leader = groups_leader_locked(g, group, &list);
    list = leader != NULL ? list : newest_list_locked(g, group);
    out_survey->count = list != NULL ? list->member_count : 0;
    for (uint32_t i = 0; i < out_survey->count; i++) {
        const GroupReplica replica = describe_locked(g, group, &list->members[i], leader);
        uint32_t at = i;
        for (; at > 0 && out_survey->at[at - 1].node > replica.node; at--) {
            out_survey->at[at] = out_survey->at[at - 1];
        }
        out_survey->at[at] = replica;
    }
    mutex_unlock(&g->mutex);
}

/* A replica that waits to be added has no data. */
static bool is_converting(void *groups, uint32_t key_id)
{
    Groups *g = groups;
    bool converts = false;
    mutex_lock(&g->mutex);
    const NodeStatus *own = g->neighbours[0].status;
    for (const ReplicaStatus *r = own->at; r < own->at + own->count; r++) {
        converts |= r->group != GROUP_HOME && r->phase != NODE_JOINING && (r->is_converting || r->key_id < key_id);
    }
    mutex_unlock(&g->mutex);
    return converts;
}

/* A group's leader speaks for it. Between two leaders, as after the last restart of a rolling upgrade, its followers do. */
static bool is_upgrading(void *groups)
{
    Groups *g = groups;
    bool upgrades = false;
    mutex_lock(&g->mutex);
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        const bool is_up = n->status != NULL && neighbour_is_up_locked(g, n, os_monotonic_us());
        for (uint32_t i = 0; is_up && i < n->status->count; i++) {
            const ReplicaStatus *r = &n->status->at[i], *leader = NULL;
            upgrades |=
                (r->flags & NODE_IS_UPGRADING) != 0 && (r->leads || groups_leader_locked(g, r->group, &leader) == NULL);
        }
    }
    mutex_unlock(&g->mutex);
    return upgrades;
}

/* NULL = none is known. */
static const char *leader_address_locked(Groups *g, GroupId group)
{
    const ReplicaStatus *replica = NULL;
    const Neighbour *leader = groups_leader_locked(g, group, &replica);
    return leader != NULL && leader->status->client_address[0] != '\0' ? leader->status->client_address : NULL;
}

static bool leader_address(void *groups, GroupId group, StrBuf *out)
{
    Groups *g = groups;
    mutex_lock(&g->mutex);
    const char *address = leader_address_locked(g, group);
    strbuf_puts(out, address != NULL ? address : "");
    mutex_unlock(&g->mutex);
    return address != NULL;
}

static uint32_t hash_leaders_locked(Groups *g)
{
    uint64_t hash = 0;
    bool has_further = false;
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        for (uint32_t i = 0; n->status != NULL && i < n->status->count; i++) {
            const ReplicaStatus *r = &n->status->at[i];
            if (r->leads && leader_address_locked(g, r->group) == n->status->client_address) {
                hash += mix64(node_key(n->status->client_address) + r->group);
                has_further |= r->group != GROUP_HOME;
            }
        }
    }
    return has_further ? (uint32_t)hash | 1 : 0;
}

/* Sessions ask after each transaction. It is computed for a new leader, and once a second for one that has fallen silent. */
static uint32_t leaders_hash(void *groups)
{
    Groups *g = groups;
    const uint32_t stamp = atomic_load(&g->status_count) + (uint32_t)(os_monotonic_us() / (1000 * 1000));
    uint64_t known = atomic_load(&g->leaders_hash);
    if (known >> 32 != stamp) {
        mutex_lock(&g->mutex);
        known = (uint64_t)stamp << 32 | hash_leaders_locked(g);
        atomic_store(&g->leaders_hash, known);
        mutex_unlock(&g->mutex);
    }
    return (uint32_t)known;
}

static Status each_engine(void *groups, Status (*fn)(void *arg, GroupId group, Engine *e), void *arg)
{
    Groups *g = groups;
    Status st = ST_OK;
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *entry = g->servers; st == ST_OK && entry != NULL; entry = entry->next_server) {
        st = fn(arg, entry->group, server_engine(entry->server));
    }
    mutex_unlock(&g->servers_mutex);
    return st;
}

const ClusterGroupOps GROUP_OPS = {.survey = survey,
                                   .is_converting = is_converting,
                                   .is_upgrading = is_upgrading,
                                   .leader_address = leader_address,
                                   .leaders_hash = leaders_hash,
                                   .each_engine = each_engine};
