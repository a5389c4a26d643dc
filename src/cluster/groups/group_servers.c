/*
 * cluster/groups/group_servers.c: each engine of a further group has a server without sockets, its *group server*.
 *
 * Home's server accepts every client. It hands the client's socket to the group server, or relays the client if that
 * server is on another node. The group server does the login, and fences its reads by its own router. A leader's server
 * gets the clients of the group's placed databases, of `cluster_route = any` and of `cluster_key`. A follower's gets only
 * the first.
 */
#include <stdio.h>

#include "cluster/groups/groups_int.h"
#include "cluster/health/health.h"
#include "cluster/route/route.h"
#include "net/protocol.h"
#include "session/replica/replica.h"

/* ---- the hooks of a replica ---- */

static void on_engine_failed(void *node)
{
    cluster_node_engine_failed(node);
}

Status group_server_open(void *arg, Engine *engine, Error *unused)
{
    ReplicaEntry *entry = arg;
    Groups *g = entry->groups;
    Listeners none = {.n = 0};
    Error err;
    (void)unused;
    if (g->options->group_server == NULL) {
        return ST_OK;
    }
    ServerOptions options = *g->options->group_server;
    options.engine = engine;
    options.listeners = &none;
    options.cluster = router_for_server(cluster_node_router(entry->node));
    options.failed = on_engine_failed;
    options.arg = entry->node;
    err_clear(&err);
    router_know_groups(cluster_node_router(entry->node), g, entry->group);
    mutex_lock(&g->servers_mutex); /* first, or another node could relay a client whom no count includes */
    if (server_start(&options, &err, &entry->server) == ST_OK) {
        entry->next_server = g->servers;
        g->servers = entry;
    } else {
        log_error(engine_log(engine), LOG_WARNING, &err, "preparing for clients, which this replica cannot serve");
    }
    mutex_unlock(&g->servers_mutex);
    return ST_OK;
}

void group_server_reload(void *arg, Engine *engine)
{
    const ReplicaEntry *entry = arg;
    (void)engine;
    if (entry->server != NULL) {
        server_reload(entry->server);
    }
}

/* At an orderly stop the statements have had their time already (server_drain_groups). */
void group_server_close(void *arg, Engine *engine, NodeClosing how)
{
    ReplicaEntry *entry = arg;
    Groups *g = entry->groups;
    (void)engine;
    (void)how;
    if (entry->server == NULL) {
        return;
    }
    mutex_lock(&g->servers_mutex);
    ReplicaEntry **at = &g->servers;
    while (*at != entry) {
        at = &(*at)->next_server;
    }
    *at = entry->next_server;
    mutex_unlock(&g->servers_mutex);
    server_depose(entry->server);
    server_free(entry->server);
    entry->server = NULL;
}

/* A client of this node looks at `is_vacating` and joins the server under servers_mutex. The router has a mutex for the others. */
uint32_t group_server_client_count(ReplicaEntry *entry)
{
    Groups *g = entry->groups;
    uint32_t count = 0;
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *open = g->servers; open != NULL; open = open->next_server) {
        count = open == entry ? router_client_count(cluster_node_router(entry->node)) : count;
    }
    mutex_unlock(&g->servers_mutex);
    return count;
}

void group_server_wake_sessions(ReplicaEntry *entry, bool ends_pinned)
{
    Groups *g = entry->groups;
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *open = g->servers; open != NULL; open = open->next_server) {
        if (open == entry) {
            server_wake_sessions(entry->server, ends_pinned);
        }
    }
    mutex_unlock(&g->servers_mutex);
}

bool groups_hand_back(Groups *g, const HandedClient *client)
{
    mutex_lock(&g->servers_mutex);
    const bool is_taken = g->home_server != NULL && server_take_back(g->home_server, client);
    mutex_unlock(&g->servers_mutex);
    return is_taken;
}

/* ---- for home's router ---- */

/* A list of addresses, or a wildcard, makes no valid address. */
static void default_client_address(const Groups *g, uint16_t port, char out[RAFT_ADDRESS_BYTES])
{
    const char *listen = server_setting(cluster_node_settings(g->home), SETTING_listen_addresses).s.p;
    const char *own = g->options->address;
    (void)snprintf(out, RAFT_ADDRESS_BYTES, strchr(listen, ':') != NULL ? "[%s]:%u" : "%s:%u", listen, port);
    if (peer_address_check(out, NULL) != ST_OK) {
        (void)snprintf(out, RAFT_ADDRESS_BYTES, "%.*s:%u", (int)(strrchr(own, ':') - own), own, port);
    }
}

static void note_client_address(Groups *g, uint16_t port)
{
    const Str given = server_setting(cluster_node_settings(g->home), SETTING_cluster_client_address).s;
    char by_default[RAFT_ADDRESS_BYTES];
    Error err;
    err_clear(&err);
    const bool is_given = given.len > 0 && peer_address_check(given.p, &err) == ST_OK;
    if (given.len > 0 && !is_given) {
        log_error(g->log, LOG_WARNING, &err, "reading cluster_client_address");
    }
    default_client_address(g, port, by_default);
    mutex_lock(&g->mutex);
    (void)snprintf(g->client_address, sizeof g->client_address, "%s", is_given ? given.p : by_default);
    mutex_unlock(&g->mutex);
}

void groups_attach_home_server(Groups *g, Server *s)
{
    if (s != NULL) {
        note_client_address(g, server_port(s));
    }
    mutex_lock(&g->servers_mutex);
    g->home_server = s;
    mutex_unlock(&g->servers_mutex);
}

typedef struct Choice {
    GroupList open;
    GroupId chosen;
} Choice;

static Status choose_active(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count)
{
    Choice *choice = arg;
    (void)cx;
    for (uint32_t i = 0; choice->chosen == 0 && i < count; i++) {
        choice->chosen = rows[i].state == GROUP_ACTIVE && group_list_has(&choice->open, rows[i].id) ? rows[i].id : 0;
    }
    return ST_OK;
}

static GroupId choose_open(Groups *g, Engine *home, Choice *choice)
{
    Error err;
    Ctx cx;
    Lsn gate;
    err_clear(&err);
    ctx_init(&cx, &err, g->budget, NULL);
    return choice->open.n > 0 && cluster_read_groups(&cx, home, choose_active, choice, &gate) == ST_OK ? choice->chosen
                                                                                                       : 0;
}

GroupId groups_choose_server(Groups *g, Engine *home)
{
    Choice choice = {0};
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *entry = g->servers; entry != NULL; entry = entry->next_server) {
        if (!server_is_deposed(entry->server) && !replica_entry_is_vacating(entry) &&
            !engine_is_follower(server_engine(entry->server))) {
            group_list_add(&choice.open, entry->group);
        }
    }
    mutex_unlock(&g->servers_mutex);
    return choose_open(g, home, &choice);
}

bool groups_node_takes_clients(Groups *g, Engine *home, uint64_t node)
{
    Choice choice = {0};
    mutex_lock(&g->mutex);
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        for (uint32_t i = 0; n->id == node && n->status != NULL && i < n->status->count; i++) {
            const ReplicaStatus *r = &n->status->at[i];
            if (r->group != GROUP_HOME && r->leads && !r->is_vacating) {
                group_list_add(&choice.open, r->group);
            }
        }
    }
    mutex_unlock(&g->mutex);
    return choose_open(g, home, &choice) != 0;
}

uint64_t groups_leading_node(Groups *g, GroupId group)
{
    const ReplicaStatus *replica = NULL;
    mutex_lock(&g->mutex);
    const Neighbour *leader = groups_leader_locked(g, group, &replica);
    const ReplicaStatus *home =
        leader != NULL && !replica->is_vacating ? node_status_replica(leader->status, GROUP_HOME) : NULL;
    const uint64_t node = home != NULL ? home->id : 0;
    mutex_unlock(&g->mutex);
    return node;
}

static bool takes_readers_locked(Groups *g, GroupId group, const StatusMember *m, const Neighbour *n)
{
    const ReplicaStatus *r = node_status_replica(n->status, group);
    return r != NULL && r->id == m->id && r->phase == NODE_FOLLOWING && (r->flags & NODE_IS_STOPPING) == 0 &&
           health_of_replica(r->phase, r->flags, m->is_caught_up) == HEALTH_OK &&
           neighbour_is_up_locked(g, n, os_monotonic_us());
}

uint32_t groups_reading_nodes(Groups *g, GroupId group, uint64_t out_nodes[RAFT_MEMBERS_MAX])
{
    const ReplicaStatus *list = NULL;
    uint32_t count = 0;
    mutex_lock(&g->mutex);
    const Neighbour *leader = groups_leader_locked(g, group, &list);
    for (uint32_t i = 0; leader != NULL && i < list->member_count; i++) {
        const Neighbour *n = neighbour_find(g, list->members[i].node);
        const ReplicaStatus *home = n != NULL && n != leader ? node_status_replica(n->status, GROUP_HOME) : NULL;
        if (home != NULL && takes_readers_locked(g, group, &list->members[i], n)) {
            out_nodes[count++] = home->id;
        }
    }
    mutex_unlock(&g->mutex);
    return count;
}

uint64_t groups_leader_node(Groups *g, GroupId group)
{
    const ReplicaStatus *replica = NULL;
    mutex_lock(&g->mutex);
    const Neighbour *leader = groups_leader_locked(g, group, &replica);
    const ReplicaStatus *home = leader != NULL ? node_status_replica(leader->status, GROUP_HOME) : NULL;
    const uint64_t node = home != NULL ? home->id : 0;
    mutex_unlock(&g->mutex);
    return node;
}

bool groups_has_server(Groups *g, GroupId group)
{
    bool has = false;
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *entry = g->servers; entry != NULL; entry = entry->next_server) {
        has |= entry->group == group && !server_is_deposed(entry->server);
    }
    mutex_unlock(&g->servers_mutex);
    return has;
}

bool groups_are_active(Groups *g)
{
    mutex_lock(&g->mutex);
    const bool is_active = g->is_active;
    mutex_unlock(&g->mutex);
    return is_active;
}

void groups_each_server(Groups *g, void (*fn)(void *arg, GroupId group, Server *s), void *arg)
{
    mutex_lock(&g->servers_mutex);
    for (const ReplicaEntry *entry = g->servers; entry != NULL; entry = entry->next_server) {
        fn(arg, entry->group, entry->server);
    }
    mutex_unlock(&g->servers_mutex);
}
