/*
 * cluster/route/route.h: the router of a node: linearizable reads, and which node serves a client or a costly
 * statement.
 *
 * Key idea: the router decides and connects, and the server moves the bytes. It gives the engine and the server one
 * table of functions each, since both lie below this module. A router belongs to one engine, and the node makes a new
 * one for the next:
 *
 *     router_new --> engine_open --> router_start --> ready hook ... closing hook --> router_stop --> engine_close --> router_free
 *
 * It has no thread and needs no notice of elections: it reads Raft's status and the nodes' reports when it is asked.
 * Without a Server it runs under the deterministic scheduler.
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
 * Makes the router for the node's next engine, and sets `route` and `route_arg` in that engine's table. The node's id,
 * group and peers must stay as they are until router_free. Fails with 53200 (out_of_memory).
 */
STATUS router_new(ClusterNode *node, EngineCluster *io_table, Error *err, Router **out_router);

/* Starts to accept relayed clients and statements from other nodes. The engine must be open and have no client yet. */
void router_start(Router *r, Engine *engine);
/*
 * Closes the sessions that run for other nodes, and waits for them. The Server is freed already. Allowed without
 * router_start.
 */
void router_stop(Router *r);

/* Frees the router, which may be NULL. */
void router_free(Router *r);

/* Returns the table of functions for ServerOptions.cluster. It is valid as long as the router. */
const struct ServerCluster *router_for_server(Router *r);

/*
 * Returns the number of connections of the router's server that have a client, or 0 without a server. It includes every
 * client that another node has been told to relay.
 */
uint32_t router_client_count(Router *r);

/* Returns how many clients of the router's server have the trait (server_count_clients), or 0 without a server. */
uint32_t router_clients_with(Router *r, unsigned trait);

/* Waits until the router's server has no login under way, for at most 200 ms, because anybody can begin one. */
void router_await_logins(Router *r);

/*
 * Waits until further groups have answered the requests of HTTP and gRPC that the router's server relays to them. It
 * waits for at most a second, because home's own transactions are held meanwhile.
 */
void router_await_relayed_requests(Router *r);

/* Calls server_stop_accepting on the router's server, if there is one, and then router_await_logins. */
void router_stop_accepting(Router *r, bool is_final);

/* Calls server_wake_sessions on the router's server, if there is one. */
void router_wake_sessions(Router *r, bool ends_pinned);

/*
 * Gives the router of the further group `group` the node's Groups, through which it reaches home's server. Call it before
 * its own server starts.
 */
void router_know_groups(Router *r, struct Groups *groups, uint32_t group);

/*
 * Makes a read linearizable: waits until this engine is known to hold every commit that was acknowledged before the
 * call, or `staleness_us` before it. Fails with 57P03 (cannot_connect_now) if no majority has confirmed that within
 * `timeout_us`, or if the engine has lost the leadership.
 *
 * It is for a caller that uses sessions without a Server and may block. On a follower, call it after a statement has
 * arrived and before it runs. On the leader, call it before passing on an error or the reply of a transaction that has
 * written nothing; calling it before the statement runs is right too.
 */
STATUS router_confirm_read(Ctx *cx, Router *r, int64_t staleness_us, int64_t timeout_us);

#endif
