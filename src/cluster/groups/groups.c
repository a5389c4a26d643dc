/*
 * cluster/groups/groups.c: the life of the Groups, and what a seat gives to its replica.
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
    const Seat *seat = arg;
    if (atomic_load(&seat->term) == 0) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node does not lead group %" PRIu32, seat->group);
    }
    return router_confirm_read(cx, cluster_node_router(seat->node), staleness_us,
                               CONFIRM_TIMEOUTS * groups_setting(seat->groups, SETTING_cluster_election_timeout));
}

static uint64_t term_of(void *seat)
{
    return atomic_load(&((Seat *)seat)->term);
}

static void seat_init(Seat *seat, Groups *g, GroupId group)
{
    seat->groups = g;
    seat->group = group;
    seat->links =
        (ShardLinks){.arg = seat, .here = group, .dial = channel_dial, .confirm_lead = confirm_lead, .term = term_of};
    steer_fill_links(&seat->links);
}

/* ---- seats of further groups ---- */

/* Names the group: in JSON as the first field, and in text after the time and the level (base/log.c). */
static void write_line(void *arg, const char *line, size_t len)
{
    enum { TEXT_HEAD_BYTES = sizeof "2026-01-02 03:04:05.678901 UTC WARNING  " - 1, LINE_BYTES = 8192 + 32 };
    const Seat *seat = arg;
    const Log *log = seat->groups->log;
    const bool is_json = seat->log.format == LOG_JSON;
    const size_t head = is_json ? 1 : TEXT_HEAD_BYTES;
    char named[LINE_BYTES];
    const int all = len <= head ? -1
                    : is_json   ? snprintf(named, sizeof named, "{\"group\":%" PRIu32 ",%.*s", seat->group,
                                           (int)(len - head), line + head)
                                : snprintf(named, sizeof named, "%.*sgroup %" PRIu32 ": %.*s", (int)head, line,
                                           seat->group, (int)(len - head), line + head);
    const bool fits = all > 0 && (size_t)all < sizeof named;
    log->write_line(log->sink, fits ? named : line, fits ? (size_t)all : len);
}

static void on_ended(void *arg)
{
    Seat *seat = arg;
    atomic_store(&seat->has_ended, true);
    supervisor_wake(seat->groups);
}

Seat *seat_new(Groups *g, GroupId group)
{
    Seat *seat = mem_alloc0(g->budget, sizeof *seat);
    if (seat == NULL) {
        return NULL;
    }
    seat_init(seat, g, group);
    (void)snprintf(seat->directory, sizeof seat->directory, "%s/" GROUPS_DIRECTORY "/%" PRIu32, vfs_root(g->vfs),
                   group);
    seat->options = (NodeOptions){.engine = g->options->engine,
                                  .address = g->options->address,
                                  .host = g->options->host,
                                  .hooks = {.arg = seat,
                                            .promoted = group_server_open,
                                            .reloaded = group_server_reload,
                                            .closing = group_server_close,
                                            .ended = on_ended},
                                  .seat = seat};
    EngineOptions *engine = &seat->options.engine;
    engine->dir = seat->directory;
    engine->vfs = NULL;
    engine->password = NULL;
    engine->key_home = vfs_root(g->vfs);
    engine->settings = g->settings;
    engine->n_settings = g->n_settings - KEYLESS_PAIRS;
    if (g->log != NULL) {
        seat->log = (Log){.min_level = atomic_load(&g->log->min_level),
                          .format = g->log->format,
                          .write_line = write_line,
                          .sink = seat,
                          .now_us = g->log->now_us,
                          .clock = g->log->clock};
        engine->log = &seat->log;
    }
    return seat;
}

void seat_free(Seat *seat)
{
    if (seat != NULL) {
        ASSERT(seat->node == NULL);
        mem_free(seat->groups->budget, seat, sizeof *seat);
    }
}

bool seat_shuns_lead(const Seat *seat)
{
    return atomic_load(&seat->groups->is_drained) || atomic_load(&seat->groups->is_stopping);
}

bool seat_is_vacating(const Seat *seat)
{
    return atomic_load(&seat->is_vacating);
}

int seat_active_format(const Seat *seat)
{
    return atomic_load(&seat->groups->active_format);
}

/* G1. The last three digits show the node in the server log. */
uint64_t seat_draw_id(const Seat *seat)
{
    const uint64_t lowest = UINT64_C(10000000000), digits = 1000;
    uint64_t random = 0;
    os_random_bytes(&random, sizeof random);
    return (lowest + random % (9 * lowest)) * digits + atomic_load(&seat->groups->node_id) % digits;
}

bool seat_is_admitted(Seat *seat, uint64_t id, PeerIdentity *io_identity, uint64_t *out_members_index)
{
    Groups *g = seat->groups;
    const ReplicaStatus *leader = NULL;
    mutex_lock(&g->mutex);
    const bool is_admitted =
        groups_leader_locked(g, seat->group, &leader) != NULL && node_status_member(leader, id) != NULL;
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

uint32_t seat_settings_without_keys(const Seat *seat)
{
    return seat->groups->n_settings;
}

/* ---- all seats ---- */

GroupId seat_group(const Seat *seat)
{
    return seat->group;
}

PeerHub *seat_hub(const Seat *seat)
{
    return seat->groups->hub;
}

uint32_t seat_tenant(const Seat *seat)
{
    return seat->group != GROUP_HOME ? seat->group : 0;
}

const ShardLinks *seat_links(const Seat *seat)
{
    return &seat->links;
}

void seat_fill_table(Seat *seat, EngineCluster *io_table)
{
    Groups *g = seat->groups;
    io_table->groups = &GROUP_OPS;
    io_table->groups_arg = g;
    io_table->engine_count = &g->engine_count;
    if (seat->group != GROUP_HOME) {
        const uint32_t node = atomic_load(&g->node_id);
        io_table->node_id = node != 0 ? node : 1;
        io_table->further_group = seat->group;
        io_table->kept_format = seat_active_format(seat) < CATALOG_FORMAT ? seat_active_format(seat) : 0;
        io_table->node_vfs = g->vfs;
    }
}

void seat_set_term(Seat *seat, uint64_t term)
{
    atomic_store(&seat->term, term);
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

void seat_tell(Seat *seat, const ReplicaStatus *status)
{
    Groups *g = seat->groups;
    if (seat->group == GROUP_HOME) {
        atomic_store(&g->is_drained, (status->flags & NODE_IS_STOPPING) != 0);
    }
    ReplicaStatus told = *status;
    told.group = seat->group;
    if (told.leads && seat_active_format(seat) >= feature_format(FEATURE_VACATING)) {
        told.is_vacating = seat_is_vacating(seat); /* first, so that no client comes after the count (G7) */
        told.client_count = group_server_client_count(seat);
    }
    mutex_lock(&g->mutex);
    ReplicaStatus *own = groups_own_status_locked(g, seat->group);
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
    g->home = g->home_seat.node = home;
    g->options = options;
    g->budget = g->rows.budget = budget;
    g->log = cluster_node_log(home);
    g->vfs = vfs;
    atomic_init(&g->engine_count, 1);
    atomic_init(&g->active_format, CATALOG_FORMAT_OLDEST_ACTIVE);
    mutex_init(&g->mutex, RANK_ENGINE);
    mutex_init(&g->servers_mutex, RANK_NONE);
    mutex_init(&g->connections_mutex, RANK_TASK);
    seat_init(&g->home_seat, g, GROUP_HOME);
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
    conduits_tend(g, true);
    peer_hub_free(g->hub);
    for (Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        mem_free(g->budget, n->status, n->status != NULL ? sizeof *n->status : 0);
    }
    mem_free(g->budget, g->arriving, g->arriving != NULL ? sizeof *g->arriving : 0);
    mem_free(g->budget, (void *)g->settings, g->settings != NULL ? settings_bytes(g) : 0);
    VEC_DONE(&g->rows);
    mutex_done(&g->connections_mutex);
    mutex_done(&g->servers_mutex);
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

Seat *groups_home_seat(Groups *g)
{
    return &g->home_seat;
}

Status groups_each_replica(Groups *g, ReplicaTool *fn, void *arg, Error *err)
{
    GroupList groups;
    TRY(directories_list(g, false, err, &groups));
    for (uint32_t i = 0; i < groups.n; i++) {
        Seat *seat = seat_new(g, groups.v[i]);
        const Status st = seat != NULL ? fn(arg, &seat->options, err) : err_set(err, ST_OUT_OF_MEMORY, NULL);
        seat_free(seat);
        TRY(st);
    }
    return ST_OK;
}
