/*
 * cli/replay/record.c: `rustdb record`: its command line, and a thread for each connection.
 */
#include <inttypes.h>
#include <unistd.h>

#include "cli/cli_int.h"
#include "cli/replay/proxy.h"
#include "os/process.h"
#include "os/signal.h"
#include "os/thread.h"

enum { PORT_USUAL = 6432, BACKLOG = 1024, WAIT_MS = 50 };

static struct {
    const char *file, *to, *port, *certificate, *key;
} given;
static const Option options[] = {
    {NULL, 0, "FILE", "the recording; it must not exist yet", &given.file, NULL, true},
    {"to", 0, "CONNECTION",
     "the server, as a URI or connection string; each client\nbrings its own user, password and database", &given.to,
     NULL, true},
    {"port", 'p', "N", "where it listens on 127.0.0.1 (6432)", &given.port, NULL, false},
    {"tls-cert", 0, "FILE", "a certificate, for clients that insist on TLS", &given.certificate, NULL, false},
    {"tls-key", 0, "FILE", "its key", &given.key, NULL, false},
};
const Command record_command = {
    .name = "record",
    .summary = "Records an application's statements, as a proxy before its server.",
    .more = "SIGINT or SIGTERM ends it, and its connections. If the disk is full or slow, it stops recording and\n"
            "goes on relaying. The file holds the application's data. rustdb replay runs it.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Relayed {
    const Proxy *proxy;
    int fd;
    uint64_t session;
    OsThread *thread;
    struct Relayed *next_ended;
} Relayed;

static Relayed *_Atomic ended; /* their threads are to be joined */

static void run_connection(void *arg)
{
    Relayed *c = arg;
    proxy_serve(c->proxy, c->fd, c->session);
    while (!atomic_compare_exchange_weak(&ended, &c->next_ended, c)) {
    }
}

static void join_ended(Budget *budget)
{
    for (Relayed *c = atomic_exchange(&ended, NULL), *next; c != NULL; c = next) {
        next = c->next_ended;
        os_thread_join(c->thread);
        mem_free(budget, c, sizeof *c);
    }
}

static Status accept_one(const Proxy *proxy, const NetListener *listener, uint64_t session, Error *err)
{
    Relayed accepted = {.proxy = proxy, .session = session};
    TRY(net_wait(listener->fd, false, WAIT_MS, err));
    TRY(net_accept(listener, err, &accepted.fd, &(NetAddr){0}));
    Relayed *c = mem_alloc(proxy->budget, sizeof *c);
    if (c != NULL) {
        *c = accepted;
        if (os_thread_start("relay", run_connection, c, err, &c->thread) == ST_OK) {
            return ST_OK;
        }
        mem_free(proxy->budget, c, sizeof *c);
    }
    net_close(accepted.fd);
    return err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static void accept_until_signal(const Proxy *proxy, const NetListener *listener)
{
    uint64_t n_sessions = 0;
    const char *failure = NULL;
    for (OsSignal s; (s = os_signal_wait(0)) != OS_SIGNAL_INTERRUPT && s != OS_SIGNAL_TERMINATE;) {
        Error err;
        err_clear(&err);
        const Status st = accept_one(proxy, listener, n_sessions + 1, &err);
        n_sessions += st == ST_OK;
        if (st != ST_OK && st != ST_WOULD_BLOCK) {
            (void)fprintf(stderr, "rustdb record: could not take a connection: %s\n", status_text(st));
            os_sleep_us(SECOND_US);
        }
        join_ended(proxy->budget);
        if (failure == NULL && (failure = recorder_failure(proxy->recorder)) != NULL) {
            (void)fprintf(stderr, "rustdb record: stopped recording, and goes on relaying: %s\n", failure);
        }
    }
}

/*
 * Parses the server's address into proxy->server, and tests a connection. That happens before the proxy listens, so a
 * proxy that points at itself is refused.
 */
static Status find_server(Proxy *proxy, ConnInfo *info, Error *err)
{
    Stream trial;
    bool refused = false;
    TRY(conninfo_parse_quietly(info, "server", given.to, err));
    if (info->v[CONN_SSLCERT] != NULL) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED,
                       "a client certificate cannot be used: the proxy would lend it to every client");
    }
    TRY(conninfo_set(info, CONN_SSLCERTMODE, "disable", err));
    TRY(conninfo_complete(info, true, err));
    if (info->n_hosts > 1 || info->binding == BINDING_REQUIRE) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "%s",
                       info->n_hosts > 1 ? "--to must name one host"
                                         : "required channel binding cannot pass the proxy; use sslmode=verify-full");
    }
    TRY(client_target(info, err, &proxy->server));
    (void)snprintf(proxy->server.address, sizeof proxy->server.address, "%s", info->hosts[0].address);
    TRY(stream_open(&proxy->server, info->sslmode != SSL_DISABLE, proxy->budget, err, &refused, &trial));
    stream_close(&trial);
    return ST_OK;
}

static Status start(Proxy *proxy, ConnInfo *info, Error *err, NetListener *out_listener)
{
    TRY(find_server(proxy, info, err));
    if (given.certificate != NULL) {
        const TlsServerOptions tls = {.cert_file = given.certificate,
                                      .key_file = given.key,
                                      .ca_file = "",
                                      .crl_file = "",
                                      .crl_dir = "",
                                      .ciphers = "HIGH:!aNULL",
                                      .curve = "prime256v1",
                                      .dh_file = "",
                                      .version_min = 3};
        TRY(tls_server_context(&tls, proxy->budget, err, &proxy->tls));
    }
    os_raise_descriptor_limit();
    TRY(net_listen_tcp("127.0.0.1", proxy->port, BACKLOG, err, out_listener));
    proxy->port = out_listener->addr.port;
    return recorder_open(given.file, proxy->budget, err, &proxy->recorder);
}

int record_main(int argc, char **argv)
{
    static Budget budget;
    static ConnInfo info;
    static Proxy proxy = {.budget = &budget};
    NetListener listener = {.fd = -1};
    Error err;
    uint64_t port = PORT_USUAL;
    const OptionsResult parsed = options_parse(&record_command, argc, argv);
    if (parsed != OPTIONS_OK || !option_number(&record_command, "port", given.port, 0, UINT16_MAX, &port)) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    if ((given.certificate == NULL) != (given.key == NULL)) {
        (void)fprintf(stderr, "rustdb record: --tls-cert and --tls-key need each other; see rustdb record --help\n");
        return EXIT_USAGE;
    }
    err_clear(&err);
    budget_init(&budget, "record", NULL, 0, 0);
    proxy.port = (uint16_t)port;
    if (start(&proxy, &info, &err, &listener) != ST_OK) {
        return say_failed("record", &err);
    }
    (void)fprintf(stderr, "rustdb record: recording on 127.0.0.1:%u\n", proxy.port);
    accept_until_signal(&proxy, &listener);
    const uint64_t n_requests = recorder_finish(proxy.recorder);
    const char *failure = recorder_failure(proxy.recorder);
    if (failure != NULL) {
        (void)fprintf(stderr, "rustdb record: %s is incomplete: %s\n", given.file, failure);
    } else {
        (void)fprintf(stderr, "rustdb record: %" PRIu64 " requests are in %s\n", n_requests, given.file);
    }
    _exit(failure != NULL ? EXIT_FAILED : EXIT_WELL); /* Threads still use libssl, so no exit handler may run. */
}
