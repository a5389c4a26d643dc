/*
 * cli/serve_node.c: `rustdb serve --cluster`: a node, and a server for each of its engines.
 *
 * The sockets listen all the time. They pass from the waiting room to a server when an engine is ready, and back when it closes.
 * The node's thread does that, in the hooks. The main thread only waits for signals.
 */
#include "cli/serve.h"
#include "cli/stop.h"
#include "cluster/node.h"
#include "cluster/route/route.h"
#include "os/signal.h"
#include "peer/peer.h"
#include "net/cluster/cluster.h"
#include "pgwire/protocol.h"

enum { LOOK_EVERY_US = 20 * 1000, OTHERS_AWAITED_US = 5 * 1000 * 1000 };

typedef struct Serving {
    NodeOptions options;
    ProgramLog *log;
    ClusterNode *node;
    WaitingRoom *waiting; /* NULL while a server has the sockets, or after they were lost to a failure */
    Server *server;
    _Atomic bool is_stopping, has_ended;
    int64_t stop_begin_us, stop_timeout_us; /* set before the node is told to stop */
    Status outcome;
    Error err;
} Serving;

/* ---- what was given ---- */

static int refuse(const char *text)
{
    (void)fprintf(stderr, "rustdb serve: %s\n", text);
    return EXIT_USAGE;
}

int serve_node_check(NodeArguments *arguments, const char *data, bool initialises)
{
    Error err;
    err_clear(&err);
    if (is_replica_directory(data)) {
        return refuse("the directory is one group of a cluster's node: name the node's data directory");
    }
    if (arguments->address == NULL) {
        if (arguments->token_file != NULL) {
            return refuse("--join needs --cluster HOST:PORT");
        }
        return is_node_directory(data)
                   ? refuse("the directory belongs to a cluster's node: start it with --cluster HOST:PORT")
                   : EXIT_WELL;
    }
    if (peer_address_check(arguments->address, &err) != ST_OK) {
        (void)say_failed("serve", &err);
        return EXIT_USAGE;
    }
    if (arguments->token_file == NULL) {
        return EXIT_WELL;
    }
    if (initialises) {
        return refuse("a node that joins gets its roles from the cluster: leave out --user and --password-file");
    }
    /* A node that has joined needs its token no more, and the file may be gone. */
    if (password_file_read(arguments->token_file, arguments->token, sizeof arguments->token, &err) != ST_OK &&
        !is_node_directory(data)) {
        (void)fprintf(stderr, "rustdb serve: no token can be read from \"%s\"\n", arguments->token_file);
        return EXIT_FAILED;
    }
    return EXIT_WELL;
}

/* ---- the hooks ---- */

static void on_engine_failed(void *node)
{
    cluster_node_engine_failed(node);
}

static Status on_ready(void *arg, Engine *engine, Error *err)
{
    Serving *s = arg;
    const ServerOptions more = {
        .cluster = router_for_server(cluster_node_router(s->node)), .failed = on_engine_failed, .arg = s->node};
    const Status st = serve_start_server(engine, s->waiting, &more, err, &s->server);
    waiting_close(s->waiting);
    s->waiting = NULL;
    return st;
}

static void on_reloaded(void *arg, Engine *engine)
{
    Serving *s = arg;
    if (engine != NULL) {
        server_reload(s->server);
    }
    program_log_set_level(s->log, server_setting(cluster_node_settings(s->node), SETTING_log_min_messages).i);
}

/* As on a single server, statements get three quarters of shutdown_timeout. */
static void let_statements_end(Serving *s)
{
    const int64_t until_us = s->stop_begin_us + s->stop_timeout_us / 4 * 3;
    server_drain(s->server);
    server_drain_groups(s->server);
    while (server_connection_count(s->server) + server_group_connection_count(s->server) > 0 &&
           os_monotonic_us() < until_us) {
        os_sleep_us(LOOK_EVERY_US);
    }
}

static bool reopens_soon(void *node)
{
    return cluster_node_reopens_soon(node);
}

static void open_waiting_room(Serving *s, Listeners *listeners)
{
    const ServerOptions options = {
        .settings = cluster_node_settings(s->node), .listeners = listeners, .holds_clients = true, .arg = s->node};
    Error err;
    err_clear(&err);
    if (waiting_open_with(&options, reopens_soon, &err, &s->waiting) != ST_OK) {
        log_error(&s->log->log, LOG_ERROR, &err, "listening for clients until the next recovery has ended");
    }
}

/* A statement that waits for the disk keeps its server from ending. Meanwhile new clients are sent to their next host. */
static void free_server(Serving *s)
{
    WaitingRoom *interim = NULL;
    if (cluster_node_awaits_disk(s->node)) {
        Listeners shared;
        Error err;
        const ServerOptions options = {.settings = cluster_node_settings(s->node), .listeners = &shared};
        err_clear(&err);
        server_share_listeners(s->server, &shared);
        if (waiting_open(&options, &err, &interim) != ST_OK) {
            log_error(&s->log->log, LOG_WARNING, &err, "answering clients while the server ends");
        }
    }
    server_free(s->server);
    waiting_close(interim);
}

static void on_closing(void *arg, Engine *engine, NodeClosing how)
{
    Serving *s = arg;
    Listeners listeners;
    const bool listens_on = !atomic_load(&s->is_stopping);
    (void)engine;
    if (listens_on) {
        server_take_listeners(s->server, &listeners);
    }
    if (how == NODE_CLOSING_STOP) {
        let_statements_end(s);
        router_stop_accepting(cluster_node_router(s->node), true);
    } else {
        server_depose(s->server);
    }
    free_server(s);
    s->server = NULL;
    if (listens_on) {
        open_waiting_room(s, &listeners);
    }
}

static void on_ended(void *arg)
{
    Serving *s = arg;
    atomic_store(&s->has_ended, true);
    os_signal_raise();
}

/* The waiting room may have parked clients. */
static void on_releasing(void *arg)
{
    Serving *s = arg;
    waiting_close(s->waiting);
    s->waiting = NULL;
}

/* ---- the main thread ---- */

static Status start_node(void *arg, Error *err)
{
    Serving *s = arg;
    return cluster_node_start(&s->options, err, &s->node);
}

static void stop_node(void *arg)
{
    Serving *s = arg;
    cluster_node_depart(s->node, s->stop_timeout_us);
    atomic_store(&s->is_stopping, true);
    s->outcome = cluster_node_stop(s->node, true, &s->err);
}

/*
 * A node serves only with a majority. Whoever starts the nodes one after another must not wait for that, so the start
 * also ends when the node has waited for the others for a while. Returns whether it has ended.
 */
static bool end_start(Serving *s, int64_t *io_waiting_since_us)
{
    const NodePhase phase = cluster_node_phase(s->node);
    if (phase == NODE_COPYING || phase == NODE_RECOVERING) {
        *io_waiting_since_us = os_monotonic_us();
        return false;
    }
    if (phase != NODE_JOINING && phase != NODE_WAITING) {
        return true; /* serve_start_server tells the service manager */
    }
    if (os_monotonic_us() - *io_waiting_since_us < OTHERS_AWAITED_US) {
        return false;
    }
    serve_tell_ready(&s->log->log);
    return true;
}

/* Until it is told to stop, or the node has ended. */
static void attend(Serving *s)
{
    int64_t waiting_since_us = os_monotonic_us();
    bool has_started = false;
    while (!atomic_load(&s->has_ended)) {
        has_started = has_started || end_start(s, &waiting_since_us);
        const OsSignal signal = os_signal_wait(has_started ? -1 : LOOK_EVERY_US);
        if (signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_INTERRUPT) {
            log_line(&s->log->log, LOG_NOTICE, "told to stop");
            return;
        }
        if (signal == OS_SIGNAL_RELOAD) {
            log_line(&s->log->log, LOG_INFO, "reading the configuration again");
            cluster_node_reload(s->node);
            program_log_reopen(s->log, cluster_node_settings(s->node));
        }
        if (signal == OS_SIGNAL_ROTATE) {
            program_log_rotate(s->log, cluster_node_settings(s->node));
        }
    }
}

static void stop(Serving *s)
{
    const int64_t timeout = server_setting(cluster_node_settings(s->node), SETTING_shutdown_timeout).i;
    /* A recovery cannot be interrupted, but it may be cut off anywhere. */
    const bool is_recovering = cluster_node_phase(s->node) == NODE_RECOVERING;
    s->stop_begin_us = os_monotonic_us();
    s->stop_timeout_us = setting_scaled(SETTING_shutdown_timeout, timeout);
    stop_within(&s->log->log, is_recovering ? 0 : s->stop_timeout_us, stop_node, s);
}

/* A removal is no failure: a service manager must not start the node again. */
static int tell_outcome(Serving *s)
{
    Log *log = &s->log->log;
    if (s->outcome == ST_OK) {
        log_line(log, LOG_NOTICE, "stopped");
        return EXIT_WELL;
    }
    if (s->outcome == ST_ADMIN_SHUTDOWN) {
        log_line(log, LOG_WARNING, "stopped: %s. %s", s->err.message, s->err.hint != NULL ? s->err.hint : "");
        return EXIT_WELL;
    }
    if (atomic_load(&s->log->file) != stderr) {
        log_error(log, LOG_FATAL, &s->err, "running the node");
    }
    return say_failed("serve", &s->err);
}

int serve_node(const NodeArguments *arguments, const EngineOptions *o, const RunAs *who, WaitingRoom *waiting,
               ProgramLog *log)
{
    Serving s = {.log = log, .waiting = waiting};
    s.options = (NodeOptions){.engine = *o,
                              .address = arguments->address,
                              .join_token = arguments->token_file != NULL ? arguments->token : NULL,
                              .group_server = &SERVE_ALL_PROTOCOLS,
                              .hooks = {.arg = &s,
                                        .ready = on_ready,
                                        .reloaded = on_reloaded,
                                        .closing = on_closing,
                                        .ended = on_ended,
                                        .releasing = on_releasing}};
    err_clear(&s.err);
    if (serve_open_heeding_signals(start_node, &s, &log->log, NULL, &s.err) != ST_OK) {
        waiting_close(s.waiting);
        return say_failed("serve", &s.err);
    }
    serve_tell_user(&log->log, who);
    attend(&s);
    stop(&s);
    return tell_outcome(&s);
}
