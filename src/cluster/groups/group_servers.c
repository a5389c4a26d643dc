/*
 * cluster/groups/group_servers.c: `cluster_route = any`. A leading engine of a further group has a server without sockets, its *group server*.
 *
 * Home's server accepts every client. It hands the client's socket to the group server, or relays the client if that
 * server is on another node (`cluster_key`). The group server does the login, and fences its reads by its own router.
 */
#include "cluster/groups/groups_int.h"
#include "cluster/route/route.h"
#include "net/protocol.h"

/* ---- the hooks of a replica ---- */

static void on_engine_failed(void *node)
{
    cluster_node_engine_failed(node);
}

void group_server_open(void *arg, Engine *engine, uint64_t term)
{
    Seat *seat = arg;
    Groups *g = seat->groups;
    Listeners none = {.n = 0};
    const ServerOptions options = {.engine = engine,
                                   .listeners = &none,
                                   .protocols = g->options->group_protocols,
                                   .cluster = router_for_server(cluster_node_router(seat->node)),
                                   .failed = on_engine_failed,
                                   .arg = seat->node};
    Error err;
    (void)term;
    err_clear(&err);
    if (options.protocols == NULL) {
        return;
    }
    mutex_lock(&g->servers_mutex); /* first, or another node could relay a client whom no count includes */
    if (server_start(&options, &err, &seat->server) == ST_OK) {
        seat->next_server = g->servers;
        g->servers = seat;
    } else {
        log_error(engine_log(engine), LOG_WARNING, &err, "preparing for clients; home's leader serves them instead");
    }
    mutex_unlock(&g->servers_mutex);
}

void group_server_reload(void *arg, Engine *engine)
{
    const Seat *seat = arg;
    (void)engine;
    if (seat->server != NULL) {
        server_reload(seat->server);
    }
}

/* At an orderly stop the statements have had their time already (server_drain_groups). */
void group_server_close(void *arg, Engine *engine, NodeClosing how)
{
    Seat *seat = arg;
    Groups *g = seat->groups;
    (void)engine;
    (void)how;
    if (seat->server == NULL) {
        return;
    }
    mutex_lock(&g->servers_mutex);
    Seat **at = &g->servers;
    while (*at != seat) {
        at = &(*at)->next_server;
    }
    *at = seat->next_server;
    mutex_unlock(&g->servers_mutex);
    server_depose(seat->server);
    server_free(seat->server);
    seat->server = NULL;
}

/* A client of this node looks at `is_vacating` and joins the server under servers_mutex. The router has a mutex for the others. */
uint32_t group_server_client_count(Seat *seat)
{
    Groups *g = seat->groups;
    uint32_t count = 0;
    mutex_lock(&g->servers_mutex);
    for (const Seat *open = g->servers; open != NULL; open = open->next_server) {
        count = open == seat ? router_client_count(cluster_node_router(seat->node)) : count;
    }
    mutex_unlock(&g->servers_mutex);
    return count;
}

/* ---- for home's router ---- */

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

GroupId groups_choose_server(Groups *g, Engine *home)
{
    Choice choice = {0};
    Error err;
    Ctx cx;
    Lsn gate;
    mutex_lock(&g->servers_mutex);
    for (const Seat *seat = g->servers; seat != NULL; seat = seat->next_server) {
        if (!server_is_deposed(seat->server) && !seat_is_vacating(seat)) {
            group_list_add(&choice.open, seat->group);
        }
    }
    mutex_unlock(&g->servers_mutex);
    err_clear(&err);
    ctx_init(&cx, &err, g->budget, NULL);
    return choice.open.n > 0 && cluster_read_groups(&cx, home, choose_active, &choice, &gate) == ST_OK ? choice.chosen
                                                                                                       : 0;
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

void groups_each_server(Groups *g, void (*fn)(void *arg, GroupId group, Server *s), void *arg)
{
    mutex_lock(&g->servers_mutex);
    for (const Seat *seat = g->servers; seat != NULL; seat = seat->next_server) {
        fn(arg, seat->group, seat->server);
    }
    mutex_unlock(&g->servers_mutex);
}
