/*
 * Fuzzes HTTP/1.1, HTTP/2 and the WebSocket with their routes: an input is what a client sends to a real server.
 *
 * The first byte chooses what comes before it, so that the fuzzer gets past the handshakes. The server listens on a
 * Unix socket in the engine's folder, and requests log in as a role that may only read one table with history.
 */
#include <openssl/crypto.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "boot/boot.h"
#include "grpc/service.h"
#include "http/service.h"
#include "pgwire/protocol.h"

enum { PORT = 1, QUIET_MS = 2, ANSWER_BYTES_MAX = 4 << 20 };

#define HEAD "HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic ZnV6ejo=\r\n"
#define UPGRADE                                                                                                        \
    "Upgrade: websocket\r\nConnection: upgrade\r\nSec-WebSocket-Version: 13\r\n"                                       \
    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"

static char folder[80];
static Engine *engine;
static Server *server;

static void check(bool ok, const char *what)
{
    if (!ok) {
        (void)fprintf(stderr, "failed: %s\n", what);
        abort();
    }
}

/* Closing asserts that nothing has leaked. */
static void stop(void)
{
    server_free(server);
    engine_close(engine, true);
}

static int dial(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof address.sun_path, "%s/.s.PGSQL.%d", folder, PORT);
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    check(fd >= 0 && connect(fd, (const struct sockaddr *)&address, sizeof address) == 0, "connect");
    return fd;
}

static void say(int fd, const void *p, size_t bytes)
{
    (void)send(fd, p, bytes, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* Reads until the server has been silent for so long, or has closed. Returns the number of bytes. */
static size_t listen_for(int fd, int first_ms)
{
    char answer[65536];
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    size_t total = 0;
    for (ssize_t n = 1; n > 0 && total < ANSWER_BYTES_MAX && poll(&ready, 1, total == 0 ? first_ms : QUIET_MS) > 0;) {
        n = read(fd, answer, sizeof answer);
        total += n > 0 ? (size_t)n : 0;
    }
    return total;
}

static void start(void)
{
    static const char *const settings[] = {"buffer_pool_size", "16MB", "synchronous_commit", "off", "audit", ""};
    static const Protocol *const protocols[] = {&HTTP2_PROTOCOL, &HTTP1_PROTOCOL, &PGWIRE_PROTOCOL, NULL};
    static const HttpOptions http = {
        .tunneled = &PGWIRE_PROTOCOL, .grpc_route = &GRPC_ROUTE, .grpc_service = &GRPC_SERVICE};
    static const char make_role[] =
        "POST /query HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic YWRtaW5fN2YzYTo=\r\n"
        "Content-Length: 139\r\n\r\ncreate role fuzz login; create table kept (id int) with (history = '1 h'); "
        "insert into kept values (1), (2); grant select on kept to fuzz; ";
    const char *base = getenv("TMPDIR");
    Error err;
    err_clear(&err);
    (void)snprintf(folder, sizeof folder, "%s/fuzz-XXXXXX", base != NULL ? base : "/tmp");
    check(mkdtemp(folder) != NULL, folder);
    const EngineOptions options = {
        .dir = folder, .admin = "admin_7f3a", .settings = settings, .n_settings = ARRAY_LEN(settings) / 2};
    const Status st = engine_open(&options, &err, &engine);
    check(st == ST_OK, err.message);
    const ServerOptions serving = {.engine = engine,
                                   .listen = "",
                                   .port = PORT,
                                   .socket_dir = folder,
                                   .protocols = protocols,
                                   .service = &HTTP_SERVICE,
                                   .service_options = &http};
    check(server_start(&serving, &err, &server) == ST_OK, "start");
    /* Handlers run in reverse order: OpenSSL's must come after the workers have ended and freed their state. */
    check(OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG, NULL) == 1, "OpenSSL");
    (void)atexit(stop);
    const int fd = dial();
    say(fd, make_role, sizeof make_role - 1);
    check(listen_for(fd, 60000) > 0, "create role");
    close(fd);
}

static void say_head(int fd, const char *route, const char *fields, size_t body_bytes)
{
    char head[512];
    const int n =
        snprintf(head, sizeof head, "POST %s " HEAD "%sContent-Length: %zu\r\n\r\n", route, fields, body_bytes);
    say(fd, head, (size_t)n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char open_head[] = "POST /query " HEAD;
    /* The preface, empty SETTINGS, and the HEADERS of a POST /query on stream 1. */
    static const char http2[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
                                "\0\0\x26\1\4\0\0\0\1\x83\x86\4\6/query\1\x09localhost\x0f\x08\x0e"
                                "Basic ZnV6ejo=";
    static const char upgrade[] = "GET /v2 " HEAD UPGRADE;
    static const char subscribe[] = "GET /changes?tables=kept&after=oldest HTTP/1.1\r\nHost: localhost\r\n" UPGRADE;
    static const char end_of_url[] = " " HEAD "\r\n";
    if (server == NULL) {
        start();
    }
    if (size == 0) {
        return 0;
    }
    const int fd = dial();
    const unsigned opening = data[0] % 8u;
    switch (opening) {
    case 0: say(fd, open_head, sizeof open_head - 1); break;
    case 1: say_head(fd, "/query", "Content-Type: application/json\r\n", size - 1); break;
    case 2: say_head(fd, "/sql", "", size - 1); break;
    case 3: say(fd, http2, sizeof http2 - 1); break;
    case 4:
        say(fd, upgrade, sizeof upgrade - 1);
        check(listen_for(fd, 60000) > 0, "upgrade");
        break;
    case 6: say(fd, "GET /", strlen("GET /")); break;
    case 7: say(fd, subscribe, sizeof subscribe - 1); break;
    default: break;
    }
    say(fd, data + 1, size - 1);
    say(fd, end_of_url, opening == 6 ? sizeof end_of_url - 1 : 0);
    (void)listen_for(fd, QUIET_MS);
    close(fd);
    return 0;
}
