/*
 * distributed/move/policy.c: which groups there should be, and which shards move (see policy.h).
 *
 * A rebalancing first gives the cluster its groups, so that no shard moves twice. Each active group then has a quota of each colocation.
 * The shards that are left over by the division stay with the groups that have most, so every shard that moves must move.
 */
#include "distributed/move/policy.h"

#include "base/minmax.h"

/* ---- the layout ---- */

static GroupList groups_in(const ShardLayout *layout, GroupState state)
{
    GroupList list = {0};
    if (state == GROUP_ACTIVE) {
        group_list_add(&list, GROUP_HOME);
    }
    for (uint32_t i = 0; i < layout->n_groups && list.n < GROUPS_MAX; i++) {
        if (layout->groups[i].state == state) {
            group_list_add(&list, layout->groups[i].id);
        }
    }
    return list;
}

static CatGroup row_of(const ShardLayout *layout, GroupId group)
{
    uint32_t at = 0;
    while (layout->groups[at].id != group) {
        at++;
        ASSERT(at < layout->n_groups);
    }
    return layout->groups[at];
}

GroupList layout_active_groups(const ShardLayout *layout)
{
    return groups_in(layout, GROUP_ACTIVE);
}

bool layout_is_active(const ShardLayout *layout, GroupId group)
{
    const GroupList active = groups_in(layout, GROUP_ACTIVE);
    return group_list_has(&active, group);
}

bool layout_uses(const ShardLayout *layout, GroupId group)
{
    bool uses = false;
    for (uint32_t i = 0; i < layout->n_maps; i++) {
        const CatColocation *c = &layout->maps[i].colocation;
        uses |= group_list_has(&c->groups, group) || group_list_has(&c->with_strays, group);
    }
    for (uint32_t i = 0; i < layout->n_databases; i++) {
        uses |= layout->databases[i].row.owner == group || layout->databases[i].row.copy_group == group;
    }
    return uses;
}

const LayoutMap *layout_map_of(const ShardLayout *layout, Oid database, uint32_t shard)
{
    for (const LayoutMap *map = layout->maps; map < layout->maps + layout->n_maps; map++) {
        if (map->database == database && shard - map->colocation.first_shard < map->colocation.n_shards) {
            return map;
        }
    }
    return NULL;
}

/* ---- groups ---- */

/* Without distributed tables or cluster_spread_databases no group is added, but those that exist stay. */
static uint32_t groups_wanted(const ShardLayout *layout, uint32_t n_nodes)
{
    const uint32_t most = layout->n_maps > 0 || layout->is_spreading ? GROUPS_MAX : groups_in(layout, GROUP_ACTIVE).n;
    ASSERT(n_nodes > 0);
    return MIN(n_nodes, most);
}

bool policy_has_groups(const ShardLayout *layout, uint32_t n_nodes)
{
    return groups_in(layout, GROUP_ACTIVE).n == groups_wanted(layout, n_nodes) &&
           groups_in(layout, GROUP_FORMING).n == 0;
}

bool policy_groups_differ(const ShardLayout *layout, uint32_t n_nodes)
{
    return !policy_has_groups(layout, n_nodes) || groups_in(layout, GROUP_DRAINING).n > 0;
}

static PartitionTask wait_for(const char *reason)
{
    return (PartitionTask){.kind = TASK_WAIT, .reason = reason};
}

static PartitionTask change_state(const ShardLayout *layout, GroupId group, GroupState state)
{
    PartitionTask task = {.kind = TASK_PUT, .group = row_of(layout, group)};
    task.group.state = state;
    return task;
}

static PartitionTask add_group(const ShardLayout *layout, const ShardNodes *nodes)
{
    const GroupList draining = groups_in(layout, GROUP_DRAINING);
    const GroupId last = layout->n_groups > 0 ? layout->groups[layout->n_groups - 1].id : GROUP_HOME;
    if (draining.n > 0) {
        return change_state(layout, draining.v[0], GROUP_ACTIVE);
    }
    return nodes->idle_node == 0
               ? wait_for("a node that is up and leads no group")
               : (PartitionTask){.kind = TASK_PUT, .group = {last + 1, GROUP_FORMING, nodes->idle_node}};
}

/* The nodes name one group at a time. If more must go, the youngest do. */
static PartitionTask drain_group(const ShardLayout *layout, const ShardNodes *nodes)
{
    const GroupList active = groups_in(layout, GROUP_ACTIVE);
    if (nodes->to_retire == 0) {
        return wait_for(nodes->awaits_clients
                            ? "the sessions of a group that must go to end; cluster_keep_sessions = off ends them"
                            : "the nodes to name a group that can go");
    }
    const bool is_named = nodes->to_retire != GROUP_HOME && group_list_has(&active, nodes->to_retire);
    return change_state(layout, is_named ? nodes->to_retire : active.v[active.n - 1], GROUP_DRAINING);
}

static PartitionTask change_groups(const ShardLayout *layout, const ShardNodes *nodes)
{
    const GroupList forming = groups_in(layout, GROUP_FORMING);
    const uint32_t n_active = groups_in(layout, GROUP_ACTIVE).n, n_wanted = groups_wanted(layout, nodes->n);
    if (forming.n > 0) {
        return n_active < n_wanted ? (PartitionTask){.kind = TASK_SEED, .group = row_of(layout, forming.v[0])}
                                   : change_state(layout, forming.v[0], GROUP_RETIRED);
    }
    return n_active < n_wanted   ? add_group(layout, nodes)
           : n_active > n_wanted ? drain_group(layout, nodes)
                                 : (PartitionTask){.kind = TASK_NONE};
}

/* ---- evenness ---- */

static uint32_t count_owned(const CatColocation *c, GroupId group)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->n_shards; i++) {
        n += c->owners[i] == group;
    }
    return n;
}

/*
 * How many shards `group` should own if `n_groups` groups share them. Those are the active groups that own the most
 * shards, and groups that are yet to be founded.
 */
static uint32_t quota_of(const CatColocation *c, const GroupList *active, uint32_t n_groups, GroupId group)
{
    const uint32_t owned = count_owned(c, group);
    uint32_t rank = 0;
    for (uint32_t i = 0; i < active->n; i++) {
        const uint32_t other = count_owned(c, active->v[i]);
        rank += other > owned || (other == owned && active->v[i] < group);
    }
    return group_list_has(active, group) && rank < n_groups ? c->n_shards / n_groups + (rank < c->n_shards % n_groups)
                                                            : 0;
}

/* Below 0: it has too few. */
static int32_t surplus_of(const CatColocation *c, const GroupList *active, uint32_t n_groups, GroupId group)
{
    return (int32_t)count_owned(c, group) - (int32_t)quota_of(c, active, n_groups, group);
}

uint32_t policy_shards_left(const ShardLayout *layout, uint32_t n_nodes)
{
    const GroupList active = groups_in(layout, GROUP_ACTIVE);
    const uint32_t n_wanted = groups_wanted(layout, n_nodes);
    uint32_t n = 0;
    for (const LayoutMap *map = layout->maps; map < layout->maps + layout->n_maps; map++) {
        for (uint32_t i = 0; i < map->colocation.groups.n; i++) {
            const int32_t surplus = surplus_of(&map->colocation, &active, n_wanted, map->colocation.groups.v[i]);
            n += surplus > 0 ? (uint32_t)surplus : 0;
        }
    }
    return n;
}

static PartitionTask even_out(const LayoutMap *map, const GroupList *active, uint32_t shards_max)
{
    const CatColocation *c = &map->colocation;
    PartitionTask task = {.kind = TASK_MOVE, .map = map, .shards = {.n_shards = c->n_shards}};
    int32_t most = 0, least = 0;
    for (uint32_t i = 0; i < c->groups.n; i++) {
        const int32_t surplus = surplus_of(c, active, active->n, c->groups.v[i]);
        task.from = surplus > most ? c->groups.v[i] : task.from;
        most = MAX(surplus, most);
    }
    for (uint32_t i = 0; i < active->n; i++) {
        const int32_t surplus = surplus_of(c, active, active->n, active->v[i]);
        task.to = surplus < least ? active->v[i] : task.to;
        least = MIN(surplus, least);
    }
    ASSERT((most > 0) == (least < 0));
    const uint32_t n = (uint32_t)MIN(most, -least);
    for (uint32_t i = c->n_shards; i-- > 0 && task.n_shards < n && task.n_shards < shards_max;) {
        if (c->owners[i] == task.from) {
            shard_set_add(&task.shards, i);
            task.n_shards++;
        }
    }
    task.kind = n > 0 ? TASK_MOVE : TASK_NONE;
    return task;
}

/* ---- tasks ---- */

PartitionTask policy_tidy(const ShardLayout *layout)
{
    for (const LayoutMap *map = layout->maps; map < layout->maps + layout->n_maps; map++) {
        if (map->colocation.with_strays.n > 0) {
            return (PartitionTask){.kind = TASK_TIDY, .map = map};
        }
    }
    return (PartitionTask){.kind = TASK_NONE};
}

PartitionTask policy_convert(const ShardLayout *layout, Oid after)
{
    for (const LayoutDatabase *d = layout->databases; d < layout->databases + layout->n_databases; d++) {
        const bool is_due = layout->is_spreading ? d->row.owner == OWNER_NONE && !d->must_stay_common
                                                 : d->row.owner == GROUP_HOME && d->row.copy_group == 0;
        if (is_due && d->row.database > after) {
            return (PartitionTask){.kind = TASK_CONVERT, .database = d};
        }
    }
    return (PartitionTask){.kind = TASK_NONE};
}

PartitionTask policy_rebalance(const ShardLayout *layout, const ShardNodes *nodes, uint32_t shards_max)
{
    const GroupList active = groups_in(layout, GROUP_ACTIVE), draining = groups_in(layout, GROUP_DRAINING);
    PartitionTask task = change_groups(layout, nodes);
    for (uint32_t i = 0; task.kind == TASK_NONE && i < layout->n_maps; i++) {
        task = even_out(&layout->maps[i], &active, shards_max);
    }
    task = task.kind == TASK_NONE ? policy_tidy(layout) : task;
    if (task.kind == TASK_NONE && draining.n > 0 && layout_uses(layout, draining.v[0])) {
        return wait_for("the databases of a group that must go to leave it");
    }
    if (task.kind == TASK_NONE && draining.n > 0) {
        task = change_state(layout, draining.v[0], GROUP_RETIRED);
        task.kind = TASK_RETIRE;
    }
    return task;
}

PartitionTask policy_ordered_move(const ShardLayout *layout, const Roster *roster, uint32_t shards_max)
{
    PartitionTask task = {.kind = TASK_NONE};
    for (const RosterJob *job = roster->jobs; job < roster->jobs + roster->job_count; job++) {
        const bool is_due = job->kind == JOB_MOVE && job->state == JOB_RUNNING && layout_is_active(layout, job->group);
        const LayoutMap *map = is_due ? layout_map_of(layout, job->database, job->shard) : NULL;
        const uint32_t shard = map != NULL ? job->shard - map->colocation.first_shard : 0;
        const GroupId owner = map != NULL ? map->colocation.owners[shard] : job->group;
        if (owner != job->group && task.kind == TASK_NONE) {
            task = (PartitionTask){.kind = TASK_MOVE,
                                   .map = map,
                                   .shards = {.n_shards = map->colocation.n_shards},
                                   .from = owner,
                                   .to = job->group};
        }
        if (map != NULL && map == task.map && owner == task.from && job->group == task.to &&
            task.n_shards < shards_max) {
            shard_set_add(&task.shards, shard);
            task.n_shards++;
        }
    }
    return task;
}
