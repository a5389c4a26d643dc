/*
 * cluster/groups/groups.c: the life of the Groups, and what a replica entry gives to its replica.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "cluster/groups/groups_int.h"
#include "cluster/route/route.h"

enum { CONFIRM_TIMEOUTS = 10 };

/* A further group gets its data keys when home does (G5). The last two pairs count only while its directory is initialised. */
static const char *const OWN_SETTINGS[] = {"key_rotation_interval",  "0", "encryption_key_file", "",
                                           "encryption_key_command", ""};
enum { OWN_PAIRS = ARRAY_LEN(OWN_SETTINGS) / 2, KEYLESS_PAIRS = 2 };

int64_t groups_setting(const Groups *g, SettingId id)
{
    return setting_scaled(id, server_setting(cluster_node_settings(g->home), id).i);
}

/* ---- links ---- */

static Status confirm_lead(void *arg, Ctx *cx, int64_t staleness_us)
{
    const ReplicaEntry *entry = arg;
    if (atomic_load(&entry->term) == 0) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node does not lead group %" PRIu32, entry->group);
    }
    return router_confirm_read(cx, cluster_node_router(entry->node), staleness_us,
                               CONFIRM_TIMEOUTS * groups_setting(entry->groups, SETTING_cluster_election_timeout));
}

static uint64_t term_of(void *entry)
{
    return atomic_load(&((ReplicaEntry *)entry)->term);
}

static void replica_entry_init(ReplicaEntry *entry, Groups *g, GroupId group)
{
    entry->groups = g;
    entry->group = group;
    entry->links =
        (ShardLinks){.arg = entry, .here = group, .dial = channel_dial, .confirm_lead = confirm_lead, .term = term_of};
    steer_fill_links(&entry->links);
}

/* ---- replica entries of further groups ---- */

static void log_with_group(void *arg, const LogRecord *record)
{
    const ReplicaEntry *entry = arg;
    LogRecord named = *record;
    named.group = entry->group;
    log_forward(entry->groups->log, &named);
}

static void on_ended(void *arg)
{
    ReplicaEntry *entry = arg;
    atomic_store(&entry->has_ended, true);
    supervisor_wake(entry->groups);
}

ReplicaEntry *replica_entry_new(Groups *g, GroupId group)
{
    ReplicaEntry *entry = mem_alloc0(g->budget, sizeof *entry);
    if (entry == NULL) {
        return NULL;
    }
    replica_entry_init(entry, g, group);
    (void)snprintf(entry->directory, sizeof entry->directory, "%s/" GROUPS_DIRECTORY "/%" PRIu32, vfs_root(g->vfs),
                   group);
    entry->options = (NodeOptions){.engine = g->options->engine,
                                   .address = g->options->address,
                                   .host = g->options->host,
                                   .hooks = {.arg = entry,
                                             .ready = group_server_open,
                                             .reloaded = group_server_reload,
                                             .closing = group_server_close,
                                             .ended = on_ended},
                                   .entry = entry};
    EngineOptions *engine = &entry->options.engine;
    engine->dir = entry->directory;
    engine->vfs = NULL;
    engine->password = NULL;
    engine->key_home = vfs_root(g->vfs);
    engine->settings = g->settings;
    engine->n_settings = g->n_settings - KEYLESS_PAIRS;
    if (g->log != NULL) {
        entry->log = (Log){.min_level = atomic_load(&g->log->min_level)};
        log_relay(&entry->log, &entry->log_sink, g->log, log_with_group, entry);
        engine->log = &entry->log;
    }
    return entry;
}

void replica_entry_free(ReplicaEntry *entry)
{
    if (entry != NULL) {
        ASSERT(entry->node == NULL);
        mem_free(entry->groups->budget, entry, sizeof *entry);
    }
}

ClusterNode *replica_entry_home(const ReplicaEntry *entry)
{
    return entry->groups->home;
}

bool replica_entry_shuns_lead(const ReplicaEntry *entry)
{
    return atomic_load(&entry->groups->is_drained) || atomic_load(&entry->groups->is_stopping);
}

bool replica_entry_is_vacating(const ReplicaEntry *entry)
{
    return atomic_load(&entry->is_vacating);
}

int replica_entry_active_format(const ReplicaEntry *entry)
{
    return atomic_load(&entry->groups->active_format);
}

/* G1. The last three digits show the node in the server log. */
uint64_t replica_entry_draw_id(const ReplicaEntry *entry)
{
    const uint64_t lowest = UINT64_C(10000000000), digits = 1000;
    uint64_t random = 0;
    os_random_bytes(&random, sizeof random);
    return (lowest + random % (9 * lowest)) * digits + atomic_load(&entry->groups->node_id) % digits;
}

bool replica_entry_is_admitted(ReplicaEntry *entry, uint64_t id, PeerIdentity *io_identity, uint64_t *out_members_index)
{
    Groups *g = entry->groups;
    const ReplicaStatus *leader = NULL;
    mutex_lock(&g->mutex);
    const bool is_admitted =
        groups_leader_locked(g, entry->group, &leader) != NULL && node_status_member(leader, id) != NULL;
    if (is_admitted) {
        memset(io_identity->contacts, 0, sizeof io_identity->contacts);
        io_identity->contact_count = 0;
        *out_members_index = leader->members_index;
    }
    for (uint32_t i = 0; is_admitted && i < leader->member_count; i++) {
        const Neighbour *n = neighbour_find(g, leader->members[i].node);
        if (n != NULL && n != g->neighbours) {
            PeerContact *contact = &io_identity->contacts[io_identity->contact_count++];
            contact->node = leader->members[i].id;
            memcpy(contact->address, n->status->address, sizeof contact->address);
        }
    }
    mutex_unlock(&g->mutex);
    return is_admitted;
}

uint32_t replica_entry_settings_without_keys(const ReplicaEntry *entry)
{
    return entry->groups->n_settings;
}

/* ---- all replica entries ---- */

GroupId replica_entry_group(const ReplicaEntry *entry)
{
    return entry->group;
}

PeerHub *replica_entry_hub(const ReplicaEntry *entry)
{
    return entry->groups->hub;
}

uint32_t replica_entry_tenant(const ReplicaEntry *entry)
{
    return entry->group != GROUP_HOME ? entry->group : 0;
}

const ShardLinks *replica_entry_links(const ReplicaEntry *entry)
{
    return &entry->links;
}

void replica_entry_fill_table(ReplicaEntry *entry, EngineCluster *io_table)
{
    Groups *g = entry->groups;
    io_table->groups = &GROUP_OPS;
    io_table->groups_arg = g;
    io_table->engine_count = &g->engine_count;
    io_table->busy_engine_count = &g->busy_engine_count;
    io_table->bans = &g->bans;
    if (entry->group != GROUP_HOME) {
        const uint32_t node = atomic_load(&g->node_id);
        io_table->node_id = node != 0 ? node : 1;
        io_table->further_group = entry->group;
        io_table->kept_format =
            replica_entry_active_format(entry) < CATALOG_FORMAT ? replica_entry_active_format(entry) : 0;
        io_table->node_vfs = g->vfs;
    }
}

void replica_entry_set_term(ReplicaEntry *entry, uint64_t term)
{
    atomic_store(&entry->term, term);
}

ReplicaStatus *groups_own_status_locked(Groups *g, GroupId group)
{
    NodeStatus *own = g->neighbours[0].status;
    const ReplicaStatus *found = node_status_replica(own, group);
    return found != NULL ? &own->at[found - own->at] : NULL;
}

static bool is_urgent(const ReplicaStatus *a, const ReplicaStatus *b)
{
    bool differs = a->id != b->id || a->phase != b->phase || a->leads != b->leads || a->flags != b->flags ||
                   a->key_id != b->key_id || a->members_index != b->members_index || a->is_vacating != b->is_vacating;
    for (uint32_t i = 0; !differs && i < b->member_count; i++) {
        differs = a->members[i].is_caught_up != b->members[i].is_caught_up;
    }
    return differs;
}

void replica_entry_tell(ReplicaEntry *entry, const ReplicaStatus *status)
{
    Groups *g = entry->groups;
    if (entry->group == GROUP_HOME) {
        atomic_store(&g->is_drained, (status->flags & NODE_IS_STOPPING) != 0);
    }
    ReplicaStatus told = *status;
    told.group = entry->group;
    if (told.leads && replica_entry_active_format(entry) >= feature_format(FEATURE_VACATING)) {
        told.is_vacating = replica_entry_is_vacating(entry); /* first, so that no client comes after the count (G7) */
        told.client_count = group_server_client_count(entry);
    }
    mutex_lock(&g->mutex);
    if (replica_entry_active_format(entry) >= feature_format(FEATURE_LOCALITY)) {
        memcpy(g->neighbours[0].status->client_address, g->client_address, sizeof g->client_address);
    }
    ReplicaStatus *own = groups_own_status_locked(g, entry->group);
    if (own != NULL) {
        const bool hurries = is_urgent(own, &told);
        g->has_progressed |= own->flushed.v != told.flushed.v || own->replayed.v != told.replayed.v;
        *own = told;
        if (hurries) {
            status_sender_hurry_locked(g);
            supervisor_wake(g);
        }
    }
    mutex_unlock(&g->mutex);
}

/* ---- life ---- */

static size_t settings_bytes(const Groups *g)
{
    return 2 * (size_t)g->n_settings * sizeof *g->settings;
}

static Status prepare(Groups *g, Error *err)
{
    const EngineOptions *o = &g->options->engine;
    g->n_settings = o->n_settings + OWN_PAIRS;
    g->settings = mem_alloc(g->budget, settings_bytes(g));
    g->arriving = mem_alloc0(g->budget, sizeof *g->arriving);
    mutex_lock(&g->mutex);
    const Neighbour *self = neighbour_add_locked(g, g->options->address != NULL ? g->options->address : "");
    mutex_unlock(&g->mutex);
    if (g->settings == NULL || g->arriving == NULL || self == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    for (uint32_t i = 0; i < 2 * g->n_settings; i++) {
        g->settings[i] = i < 2 * o->n_settings ? o->settings[i] : OWN_SETTINGS[i - 2 * o->n_settings];
    }
    self->status->at[self->status->count++] = (ReplicaStatus){.group = GROUP_HOME, .phase = NODE_WAITING};
    return peer_hub_new(g->budget, err, &g->hub);
}

Status groups_new(ClusterNode *home, const NodeOptions *options, Vfs *vfs, Error *err, Groups **out_groups)
{
    Budget *budget = cluster_node_budget(home);
    Groups *g = mem_alloc0(budget, sizeof *g);
    if (g == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    g->home = g->home_entry.node = home;
    g->options = options;
    g->budget = g->rows.budget = budget;
    g->log = cluster_node_log(home);
    g->vfs = vfs;
    atomic_init(&g->engine_count, 1);
    atomic_init(&g->active_format, CATALOG_FORMAT_OLDEST_ACTIVE);
    mutex_init(&g->mutex, RANK_ENGINE);
    bans_init(&g->bans, g->budget);
    mutex_init(&g->servers_mutex, RANK_NONE);
    mutex_init(&g->connections_mutex, RANK_TASK);
    replica_entry_init(&g->home_entry, g, GROUP_HOME);
    const Status st = prepare(g, err);
    if (st != ST_OK) {
        groups_free(g);
        return st;
    }
    *out_groups = g;
    return ST_OK;
}

/*
 * The supervisor lists the node's replicas before any status is sent. If the node reported no replicas, they would be
 * removed from their groups.
 */
Status groups_start(Groups *g, Error *err)
{
    TRY(supervisor_start(g, err));
    return status_sender_start(g, err);
}

void groups_begin_stop(Groups *g, bool orderly)
{
    if (g != NULL) {
        atomic_store(&g->is_orderly, orderly);
        atomic_store(&g->is_stopping, true);
        atomic_store(&g->supervisor_intr, INTR_TERMINATE);
        if (!orderly) {
            atomic_store(&g->ends_supervisor, true);
        }
        supervisor_wake(g);
    }
}

void groups_free(Groups *g)
{
    if (g == NULL) {
        return;
    }
    supervisor_stop(g);
    status_sender_stop(g);
    mux_channels_tend(g, true);
    peer_hub_free(g->hub);
    for (Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        mem_free(g->budget, n->status, n->status != NULL ? sizeof *n->status : 0);
    }
    mem_free(g->budget, g->arriving, g->arriving != NULL ? sizeof *g->arriving : 0);
    mem_free(g->budget, (void *)g->settings, g->settings != NULL ? settings_bytes(g) : 0);
    VEC_DONE(&g->rows);
    mutex_done(&g->connections_mutex);
    mutex_done(&g->servers_mutex);
    bans_done(&g->bans);
    mutex_done(&g->mutex);
    mem_free(g->budget, g, sizeof *g);
}

void groups_reload(Groups *g)
{
    if (g != NULL) {
        atomic_store(&g->wants_reload, true);
        supervisor_wake(g);
    }
}

void groups_note_format(Groups *g, int format)
{
    if (format > atomic_load(&g->active_format)) {
        atomic_store(&g->active_format, format);
    }
}

ReplicaEntry *groups_home_entry(Groups *g)
{
    return &g->home_entry;
}

Status groups_each_replica(Groups *g, ReplicaTool *fn, void *arg, Error *err)
{
    GroupList groups;
    TRY(directories_list(g, false, err, &groups));
    for (uint32_t i = 0; i < groups.n; i++) {
        ReplicaEntry *entry = replica_entry_new(g, groups.v[i]);
        const Status st = entry != NULL ? fn(arg, &entry->options, err) : err_set(err, ST_OUT_OF_MEMORY, NULL);
        replica_entry_free(entry);
        TRY(st);
    }
    return ST_OK;
}
