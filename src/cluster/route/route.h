/*
 * cluster/route/route.h: the router of a node: linearizable reads, and which node serves a client or a costly statement.
 *
 * Key idea: the router decides and connects, and the server moves the bytes. It gives the engine and the server one table of
 * functions each, since both lie below this module. A router belongs to one engine, and the node makes a new one for the next:
 *
 *     router_new --> engine_open --> router_start --> ready hook ... closing hook --> router_stop --> engine_close --> router_free
 *
 * It has no thread and needs no notice of elections: it reads Raft's status and the nodes' reports when it is asked. Without a
 * Server it runs under the deterministic scheduler.
 *
 * What `rustdb serve` does with its sockets (net/server.h, pgwire/protocol.h):
 *
 *     at the start     waiting_open with ServerOptions.holds_clients
 *     ready hook       waiting_take_listeners, then server_start with ServerOptions.cluster = router_for_server(router)
 *     closing hook     server_take_listeners; server_depose if the engine is aborted, or else the orderly stop; then
 *                      server_free, and waiting_open with those listeners and holds_clients
 */
#ifndef RDB_CLUSTER_ROUTE_ROUTE_H
#define RDB_CLUSTER_ROUTE_ROUTE_H

#include "cluster/node.h"
#include "session/replica/engine_cluster.h"

struct Groups;
typedef struct Router Router;

/*
 * Makes the router for the node's next engine, and sets `route` and `route_arg` in that engine's table. The node's id, group and
 * peers must stay as they are until router_free. Fails with 53200 (out_of_memory).
 */
STATUS router_new(ClusterNode *node, EngineCluster *io_table, Error *err, Router **out_router);
/* The engine is open and has no client yet. From now on other nodes may send it statements. */
void router_start(Router *r, Engine *engine);
/* Closes the sessions that run for other nodes, and waits for them. The Server is freed already. Allowed without router_start. */
void router_stop(Router *r);
void router_free(Router *r); /* NULL is allowed */

/* For ServerOptions.cluster. It is valid as long as the router. */
const struct ServerCluster *router_for_server(Router *r);
/* The connections of that server. They include every client that another node has been told to relay. */
uint32_t router_client_count(Router *r);
uint32_t router_clients_with(Router *r, unsigned trait); /* server_count_clients; 0 without a server */
/* Waits until that server has no login under way, for 200 ms at most, because anybody can begin one. */
void router_await_logins(Router *r);
void router_stop_accepting(Router *r, bool is_final); /* server_stop_accepting, and then the same wait */
/* server_wake_sessions for that server, if there is one. */
void router_wake_sessions(Router *r, bool ends_pinned);
/* For the router of a further group, before its server starts: the node's groups, through which it reaches home's server. */
void router_know_groups(Router *r, struct Groups *groups);

/*
 * The rule for linearizable reads, for a caller that uses sessions without a Server and may block. On a follower, call it after a
 * statement has arrived and before it runs. On the leader, call it before an error or the reply of a transaction that has written
 * nothing is passed on; calling it before the statement runs is right too.
 *
 * It returns when this engine is known to hold every commit that was acknowledged before the call, or `staleness_us` before it.
 * Fails with 57P03 (cannot_connect_now) if no majority has confirmed that within `timeout_us`, or if the engine has lost the lead.
 */
STATUS router_confirm_read(Ctx *cx, Router *r, int64_t staleness_us, int64_t timeout_us);

#endif
