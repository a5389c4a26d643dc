/* The transport: each story runs on the simulated network under the scheduler, and over TLS on loopback sockets. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/testing/planted.h"
#include "base/rng.h"
#include "os/sim/sched.h"
#include "os/sim/simdisk.h"
#include "os/net/socket.h"
#include "os/thread.h"
#include "peer/mux.h"
#include "peer/peer.h"
#include "peer/simnet.h"
#include "tls/tls.h"

/* Stories run on other threads than cmocka's, so they use ASSERT. */
#define OK(call) ASSERT((call) == ST_OK)

enum { NODES = 3, PATIENCE_US = 60 * 1000 * 1000, NUMBERED = 7 };

typedef struct TestNode {
    Peers *peers;
    PeerIdentity identity;
    PeerTerm term;
    char address[64];
    SimHost *host;
    Vfs *vfs;
    PeerHub *hub;
    uint64_t last[NODES + 1], count[NODES + 1], bytes; /* of numbered messages, by sender */
    unsigned unreachable;
    _Atomic bool is_told_removed;
} TestNode;

typedef struct World {
    void (*story)(struct World *w);
    uint64_t seed; /* 0: sockets */
    const char *loopback;
    Budget budget;
    Error err;
    Ctx cx;
    SimNet *net;
    TestNode at[NODES + 1];
} World;

static void on_removed(void *arg)
{
    atomic_store(&((TestNode *)arg)->is_told_removed, true);
}

static Status echo(void *arg, Ctx *cx, PeerStream *s)
{
    Str piece;
    (void)arg;
    Status st = peer_stream_receive(cx, s, &piece);
    if (st == ST_OK && str_eq(piece, STR_LIT("fail"))) {
        st = err_set(cx->err, ST_DISK_FULL, "asked by node %d", (int)peer_stream_node(s));
        err_hint(cx->err, "Do not ask.");
    }
    return st == ST_OK ? peer_stream_send(cx, s, &piece, 1) : st;
}

static uint16_t free_port(World *w)
{
    NetListener l;
    OK(net_listen_tcp("127.0.0.1", 0, 1, &w->err, &l));
    const uint16_t port = l.addr.port;
    net_listener_close(&l);
    return port;
}

/* A port that was free may be taken a moment later, so a node on sockets tries others. */
static void open_node(World *w, NodeId id)
{
    TestNode *n = &w->at[id];
    const PeersConfig config = {.budget = &w->budget,
                                .identity = &n->identity,
                                .address = n->address,
                                .terms = &n->term,
                                .term_count = 1,
                                .vfs = n->vfs,
                                .host = n->host,
                                .dead_us = n->host != NULL ? 0 : PATIENCE_US,
                                .on_removed = on_removed,
                                .arg = n,
                                .hub = n->hub};
    Status st = ST_OBJECT_IN_USE;
    while (st == ST_OBJECT_IN_USE) {
        err_clear(&w->err);
        if (n->host == NULL) {
            (void)snprintf(n->address, sizeof n->address, "%s:%u", w->loopback, free_port(w));
        }
        st = peers_open(&config, &w->err, &n->peers);
    }
    OK(st);
    peers_serve(n->peers, &(PeerService){"echo", echo, NULL, false});
    peers_serve(n->peers, &(PeerService){"door", echo, NULL, true});
}

static void introduce(World *w, NodeId to, NodeId whom)
{
    OK(peers_set_address(w->at[to].peers, whom, w->at[whom].address, &w->err));
}

static void reopen_node(World *w, NodeId id)
{
    peers_close(w->at[id].peers);
    open_node(w, id);
}

static void tell_story(void *arg)
{
    World *w = arg;
    budget_init(&w->budget, "test", NULL, 0, 0);
    err_clear(&w->err);
    ctx_init(&w->cx, &w->err, &w->budget, NULL);
    OK(w->seed != 0 ? simnet_new(&w->budget, w->seed, &w->err, &w->net) : ST_OK);
    for (NodeId id = 1; id <= NODES; id++) {
        TestNode *n = &w->at[id];
        const char name[] = {(char)('a' + id), '\0'};
        OK(id == 1 ? peer_identity_found(1, &w->err, &n->identity)
                   : peer_identity_issue(&w->at[1].identity, id, &w->err, &n->identity));
        n->term = (PeerTerm){"log", 2, 1, 2};
        n->host = w->net != NULL ? simnet_host(w->net, name) : NULL;
        (void)snprintf(n->address, sizeof n->address, "%s:1", name);
        OK(peer_hub_new(&w->budget, &w->err, &n->hub));
        open_node(w, id);
    }
    introduce(w, 1, 2);
    introduce(w, 3, 2);
    w->story(w);
    for (NodeId id = 1; id <= NODES; id++) {
        peers_close(w->at[id].peers);
        peer_hub_free(w->at[id].hub);
    }
    simnet_free(w->net);
    budget_done(&w->budget);
}

static uint64_t simulate(void (*story)(World *w), uint64_t seed)
{
    World w = {.story = story, .seed = seed};
    SchedStats stats;
    assert_int_equal(sched_run(seed, 3, tell_story, &w, NULL, &stats), ST_OK);
    return stats.hash;
}

static void on_sockets(void (*story)(World *w), const char *loopback)
{
    World w = {.story = story, .loopback = loopback};
    tell_story(&w);
}

static void both_ways(void (*story)(World *w))
{
    assert_true(simulate(story, 1) == simulate(story, 1));
    (void)simulate(story, 2);
    on_sockets(story, "127.0.0.1");
}

/* ---- messages ---- */

static char FILLING[1 << 20];

static void on_message(void *arg, NodeId from, uint8_t kind, Str payload)
{
    TestNode *n = arg;
    const uint64_t number = load_u64(payload.p);
    ASSERT(kind == NUMBERED && from <= NODES && number > n->last[from]); /* P2 */
    ASSERT(memcmp(payload.p + 8, FILLING, payload.len - 8) == 0);
    n->last[from] = number;
    n->count[from]++;
    n->bytes += payload.len - 8;
}

static void on_unreachable(void *arg, NodeId node)
{
    (void)node;
    ((TestNode *)arg)->unreachable++;
}

static bool send_numbered(World *w, NodeId from, NodeId to, uint64_t number, size_t len)
{
    const Str parts[] = {{(const char *)&number, 8}, {FILLING, len}};
    return peers_send(w->at[from].peers, to, NUMBERED, parts, 2);
}

static void poll_all(World *w, int64_t timeout_us)
{
    for (NodeId id = 1; id <= NODES; id++) {
        peers_poll(w->at[id].peers, timeout_us, &(PeerReceiver){on_message, on_unreachable, &w->at[id]});
    }
}

/* Sends rising numbers until one of them has arrived. */
static void get_through(World *w, NodeId from, NodeId to, uint64_t first)
{
    const int64_t deadline_us = os_monotonic_us() + PATIENCE_US;
    for (uint64_t number = first; w->at[to].last[from] < first; number++) {
        ASSERT(os_monotonic_us() < deadline_us);
        (void)send_numbered(w, from, to, number, 10);
        poll_all(w, 2000);
    }
}

static void messages_in_order(World *w)
{
    const int64_t deadline_us = os_monotonic_us() + PATIENCE_US;
    uint64_t bytes = 0;
    ASSERT(!send_numbered(w, 2, 1, 1, 0)); /* node 2 has not heard of node 1 */
    for (uint64_t i = 1; i <= 200; i++) {
        const size_t len = i % 25 == 0 ? sizeof FILLING : i * i;
        ASSERT(send_numbered(w, 1, 2, i, len));
        bytes += len;
    }
    while (w->at[2].count[1] < 200) {
        ASSERT(os_monotonic_us() < deadline_us);
        poll_all(w, 1000);
    }
    ASSERT(w->at[2].bytes == bytes && peers_queued_bytes(w->at[1].peers, 2) == 0);
    get_through(w, 2, 1, 1);
    reopen_node(w, 1); /* on sockets at another port, which it tells */
    introduce(w, 1, 2);
    get_through(w, 1, 2, 1000);
    get_through(w, 2, 1, 1000000);
}

static void test_messages_arrive_in_order(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof FILLING; i++) {
        FILLING[i] = (char)(i * 31 / 7);
    }
    both_ways(messages_in_order);
}

static void one_message(World *w)
{
    get_through(w, 1, 2, 1);
    get_through(w, 2, 1, 1);
}

static void test_names_and_ipv6(void **state)
{
    NetListener l;
    (void)state;
    on_sockets(one_message, "localhost");
    if (net_listen_tcp("::1", 0, 1, NULL, &l) == ST_OK) {
        net_listener_close(&l);
        on_sockets(one_message, "[::1]");
    }
}

static void bad_weather(World *w)
{
    simnet_set_weather(w->net, &(SimWeather){100, 5000, .loss_one_in = 20, .reset_one_in = 30});
    for (uint64_t i = 1; i <= 500; i++) {
        (void)send_numbered(w, 1, 2, i, i * 100);
        poll_all(w, 3000);
    }
    ASSERT(w->at[2].count[1] > 0 && w->at[2].count[1] < 500 && w->at[1].unreachable > 0);
    simnet_heal(w->net);
    get_through(w, 1, 2, 1000);
}

static void partition_and_full_queue(World *w)
{
    unsigned queued = 0;
    one_message(w);
    simnet_block(w->at[1].host, w->at[2].host, true);
    get_through(w, 2, 1, 1000); /* the other direction goes on */
    const uint64_t before = w->at[2].count[1];
    while (send_numbered(w, 1, 2, 1000 + queued, sizeof FILLING)) {
        queued++;
    }
    ASSERT(queued == PEER_QUEUE_BYTES_MAX / sizeof FILLING - 1); /* P5 */
    while (w->at[1].unreachable == 0) {
        poll_all(w, 100 * 1000);
    }
    ASSERT(peers_queued_bytes(w->at[1].peers, 2) == 0 && w->at[2].count[1] == before);
    simnet_heal(w->net);
    get_through(w, 1, 2, 2000);
}

static void idle_and_dead(World *w)
{
    one_message(w);
    while (os_monotonic_us() < PATIENCE_US) {
        poll_all(w, 100 * 1000);
    }
    ASSERT(w->at[1].unreachable == 0 && peers_stats(w->at[1].peers).connects == 1);
    simnet_power(w->at[2].host, false);
    while (w->at[1].unreachable == 0) {
        poll_all(w, 100 * 1000);
    }
    simnet_power(w->at[2].host, true);
    get_through(w, 1, 2, 1000);
}

static void test_faults_of_the_network(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        (void)simulate(bad_weather, seed);
    }
    (void)simulate(partition_and_full_queue, 1);
    (void)simulate(idle_and_dead, 1);
}

/* ---- streams and admission ---- */

static Status call(World *w, NodeId from, NodeId to, const char *service, Str request)
{
    StrBuf answer;
    strbuf_init(&answer, &w->budget);
    err_clear(&w->err);
    const Status st = peers_call(&w->cx, w->at[from].peers, to, service, request, PATIENCE_US, &answer);
    ASSERT(st != ST_OK || str_eq(strbuf_str(&answer), request));
    strbuf_done(&answer);
    return st;
}

static bool says(const World *w, const char *text)
{
    return strstr(w->err.message, text) != NULL;
}

static void streams(World *w)
{
    PeerStream *s = NULL;
    Str piece;
    OK(call(w, 1, 2, "echo", (Str){FILLING, sizeof FILLING}));
    OK(call(w, 1, 1, "echo", STR_LIT("")));
    ASSERT(call(w, 1, 2, "echo", STR_LIT("fail")) == ST_DISK_FULL && says(w, "asked by node 1"));
    ASSERT(strcmp(w->err.hint, "Do not ask.") == 0);
    ASSERT(call(w, 1, 2, "other", STR_LIT("")) == ST_CANNOT_CONNECT_NOW);
    ASSERT(call(w, 1, 3, "echo", STR_LIT("")) == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION);
    OK(peers_set_address(w->at[1].peers, 3, w->at[2].address, NULL)); /* P1 */
    ASSERT(call(w, 1, 3, "echo", STR_LIT("")) != ST_OK && says(w, "node 2 answers there"));
    err_clear(&w->err);
    OK(peer_stream_open(&w->cx, w->at[1].peers, 2, "echo", PATIENCE_US, &s));
    peers_withdraw(w->at[2].peers, "echo");
    ASSERT(peer_stream_receive(&w->cx, s, &piece) == ST_CONNECTION_FAILURE);
    peer_stream_close(s);
    ASSERT(call(w, 1, 2, "echo", STR_LIT("")) == ST_CANNOT_CONNECT_NOW);
}

static void test_streams(void **state)
{
    (void)state;
    both_ways(streams);
}

static Status visit(World *w, const uint8_t *authority_key, const char *service)
{
    PeerVisit v = {.address = w->at[2].address, .own_address = w->at[3].address, .host = w->at[3].host};
    PeerStream *s = NULL;
    err_clear(&w->err);
    OK(peer_public_key(authority_key, NULL, &v.authority));
    const Status st = peer_stream_visit(&w->cx, &v, service, PATIENCE_US, &s);
    peer_stream_close(s);
    return st;
}

static void strangers(World *w)
{
    const Status refused = ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION;
    OK(visit(w, w->at[1].identity.authority_key, "door"));
    ASSERT(visit(w, w->at[1].identity.authority_key, "echo") == refused && says(w, "without a certificate"));
    ASSERT(visit(w, w->at[1].identity.authority_key, "") == refused);
    ASSERT(visit(w, w->at[1].identity.key, "door") != ST_OK && says(w, "not issued by this cluster"));

    w->at[3].term = (PeerTerm){"log", 2, 2, 3}; /* a newer program */
    reopen_node(w, 3);
    introduce(w, 3, 2);
    OK(call(w, 3, 2, "echo", STR_LIT("")));
    w->at[3].term.used = 3;
    reopen_node(w, 3);
    introduce(w, 3, 2);
    ASSERT(call(w, 3, 2, "echo", STR_LIT("")) == refused && says(w, "version of the log"));

    OK(peer_identity_found(3, NULL, &w->at[3].identity));
    reopen_node(w, 3);
    introduce(w, 3, 2);
    ASSERT(call(w, 3, 2, "door", STR_LIT("")) != ST_OK && says(w, "not issued by this cluster"));
}

static void removal(World *w)
{
    SimDisk *disk = NULL;
    OK(simdisk_new(&w->budget, NULL, &disk));
    OK(simdisk_vfs(disk, NULL, &w->at[2].vfs));
    reopen_node(w, 2);
    introduce(w, 1, 2);
    get_through(w, 1, 2, 1);
    peers_remove(w->at[2].peers, 1);
    for (uint64_t i = 1000; !atomic_load(&w->at[1].is_told_removed); i++) {
        (void)send_numbered(w, 1, 2, i, 0);
        poll_all(w, 1000);
    }
    reopen_node(w, 2);
    reopen_node(w, 1);
    introduce(w, 1, 2);
    ASSERT(call(w, 1, 2, "echo", STR_LIT("")) != ST_OK && says(w, "node 1 has been removed"));
    OK(call(w, 1, 2, "door", STR_LIT("")));
    ASSERT(w->at[2].last[1] < 1000 && !send_numbered(w, 2, 1, 1, 0));
    peers_close(w->at[2].peers);
    w->at[2].peers = NULL;
    vfs_free(w->at[2].vfs);
    simdisk_free(disk);
}

static void test_strangers_and_removed_nodes_are_refused(void **state)
{
    (void)state;
    both_ways(strangers);
    both_ways(removal);
}

static Status greet_raw(void *arg, Ctx *cx, PeerStream *s)
{
    const struct iovec raw = {"raw", 3};
    int fd = -1;
    Tls *tls = NULL;
    size_t len = 0;
    (void)arg;
    OK(peer_stream_detach(s, cx->err, &fd, &tls));
    OK(tls_writev(tls, &raw, 1, cx->err, &len));
    tls_free(tls);
    net_close(fd);
    return ST_OK;
}

static void detaching(World *w)
{
    PeerStream *s = NULL;
    Tls *tls = NULL;
    int fd = -1;
    char bytes[8];
    size_t len = 0;
    peers_serve(w->at[2].peers, &(PeerService){"relay", greet_raw, NULL, false});
    OK(peer_stream_open(&w->cx, w->at[1].peers, 2, "relay", PATIENCE_US, &s));
    OK(peer_stream_detach(s, &w->err, &fd, &tls));
    peer_stream_close(s);
    while (tls_read(tls, bytes, sizeof bytes, NULL, &len) == ST_WOULD_BLOCK) {
        OK(net_wait(fd, false, PATIENCE_US / 1000, NULL));
        tls_arrived(tls, false);
    }
    ASSERT(str_eq((Str){bytes, len}, STR_LIT("raw")));
    tls_free(tls);
    net_close(fd);
}

static void test_a_detached_stream_loses_no_byte(void **state)
{
    (void)state;
    on_sockets(detaching, "127.0.0.1");
}

/* ---- tenants ---- */

enum { TENANT = 7, FIRST = 1001, SECOND = 2002 };

static Peers *open_tenant(World *w, NodeId node, NodeId id)
{
    TestNode *n = &w->at[node];
    Peers *p = NULL;
    const PeerIdentity identity = {.node = id};
    const PeersConfig config = {.budget = &w->budget,
                                .identity = &identity,
                                .address = n->address,
                                .host = n->host,
                                .on_removed = on_removed,
                                .arg = n,
                                .hub = n->hub,
                                .tenant = TENANT};
    OK(peers_open(&config, &w->err, &p));
    peers_serve(p, &(PeerService){"echo", echo, NULL, false});
    return p;
}

/* The status, and in the error's message who the other side takes the caller for. */
static Status ask_tenant(World *w, Peers *from, NodeId to)
{
    StrBuf answer;
    strbuf_init(&answer, &w->budget);
    err_clear(&w->err);
    OK(peers_set_address(from, to, w->at[2].address, &w->err));
    const Status st = peers_call(&w->cx, from, to, "echo", STR_LIT("fail"), PATIENCE_US, &answer);
    strbuf_done(&answer);
    return st;
}

static void tenants(World *w)
{
    Peers *first = open_tenant(w, 1, FIRST), *second = open_tenant(w, 2, SECOND);
    PeerStream *s = NULL;
    Str piece;
    ASSERT(ask_tenant(w, first, SECOND) == ST_DISK_FULL && strcmp(w->err.message, "asked by node 1001") == 0);
    ASSERT(ask_tenant(w, first, SECOND + 1) == ST_CANNOT_CONNECT_NOW);
    ASSERT(peer_hub_open_stream(&w->cx, w->at[3].hub, w->at[2].address, TENANT + 1, "echo", PATIENCE_US, &s) ==
           ST_CANNOT_CONNECT_NOW);

    /* A node without such a tenant reaches it too, and its stream outlasts the owner of the port. */
    err_clear(&w->err);
    OK(peer_hub_open_stream(&w->cx, w->at[3].hub, w->at[2].address, TENANT, "echo", PATIENCE_US, &s));
    reopen_node(w, 2);
    ASSERT(!peer_stream_has_ended(s));
    OK(peer_stream_send(&w->cx, s, &STR_LIT("still"), 1));
    OK(peer_stream_receive(&w->cx, s, &piece));
    ASSERT(str_eq(piece, STR_LIT("still")) && peer_stream_receive(&w->cx, s, &piece) == ST_CONNECTION_FAILURE);
    peer_stream_close(s);

    /* The removal of a node locks its tenant out, but is not the tenant's own. */
    peers_remove(w->at[2].peers, 1);
    ASSERT(ask_tenant(w, first, SECOND) == ST_CANNOT_CONNECT_NOW && !atomic_load(&w->at[1].is_told_removed));
    Peers *third = open_tenant(w, 3, FIRST);
    peers_remove(second, FIRST);
    ASSERT(ask_tenant(w, third, SECOND) == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION);
    ASSERT(atomic_load(&w->at[3].is_told_removed));
    peers_close(first);
    peers_close(second);
    peers_close(third);
}

static void test_tenants_share_a_port(void **state)
{
    (void)state;
    both_ways(tenants);
}

static bool interrupt_wait(void *intr)
{
    atomic_store((_Atomic uint32_t *)intr, INTR_CANCEL);
    return false;
}

static bool is_always_silent(void *arg)
{
    (void)arg;
    return true;
}

/* The piece is longer than the simulated window, so the receive has to wait within it. */
static void interruptions(World *w)
{
    const Str whole = {FILLING, sizeof FILLING};
    _Atomic uint32_t intr = 0;
    Ctx cx = w->cx;
    PeerStream *s = NULL;
    Str piece;
    unsigned count = 0;
    cx.intr = &intr;
    for (size_t i = 0; i < sizeof FILLING; i++) {
        FILLING[i] = (char)(i % 251);
    }
    OK(peer_stream_open(&cx, w->at[1].peers, 2, "echo", PATIENCE_US, &s));
    OK(peer_stream_send(&cx, s, &whole, 1));
    peer_stream_watch(s, &(PeerWatch){interrupt_wait, (void *)&intr, 1000, WAIT_NONE});
    for (Status st; (st = peer_stream_receive(&cx, s, &piece)) != ST_OK; count++) {
        ASSERT(st == ST_QUERY_CANCELED);
        atomic_store(&intr, 0);
        err_clear(cx.err);
    }
    ASSERT(count > 1 && str_eq(piece, whole));
    peer_stream_close(s);

    OK(peer_stream_open(&w->cx, w->at[1].peers, 2, "echo", PATIENCE_US, &s));
    peer_stream_watch(s, &(PeerWatch){is_always_silent, NULL, 1000, WAIT_NONE});
    ASSERT(peer_stream_receive(&w->cx, s, &piece) == ST_CONNECTION_FAILURE);
    peer_stream_close(s);
}

static void test_a_receive_goes_on_after_an_interrupt(void **state)
{
    (void)state;
    (void)simulate(interruptions, 1);
}

/* ---- addresses and identities ---- */

static void test_addresses(void **state)
{
    static const char *const good[] = {"db-1.example.org:5433", "10.0.0.1:1", "[fe80::1]:65535"};
    static const char *const bad[] = {"",    "a",    "a:",    ":1",          "a:0", "a:65536",   "a:1x",  "::1:5",
                                      "[:1", "[]:1", "[a]:1", "[1.2.3.4]:1", "*:1", "0.0.0.0:1", "a b:1", "[::]:1"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        assert_int_equal(peer_address_check(good[i], NULL), ST_OK);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_int_equal(peer_address_check(bad[i], NULL), ST_INVALID_PARAMETER_VALUE);
    }
}

static void test_the_identity_file(void **state)
{
    Budget budget;
    SimDisk *disk = NULL;
    Vfs *vfs = NULL;
    PeerIdentity made, read;
    (void)state;
    budget_init(&budget, "test", NULL, 0, 0);
    OK(simdisk_new(&budget, NULL, &disk));
    OK(simdisk_vfs(disk, NULL, &vfs));
    assert_int_equal(peer_identity_load(vfs, NULL, &read), ST_FILE_NOT_FOUND);
    OK(peer_identity_found(UINT64_MAX - 1, NULL, &made));
    OK(peer_identity_save(vfs, &made, NULL));
    OK(peer_identity_load(vfs, NULL, &read));
    assert_memory_equal(&made, &read, sizeof made);
    OK(peer_identity_check(&read, NULL));
    read.node--;
    assert_int_equal(peer_identity_check(&read, NULL), ST_CORRUPTED);
    OK(simdisk_corrupt(disk, PEER_IDENTITY_FILE, 100, 1, NULL));
    assert_int_equal(peer_identity_load(vfs, NULL, &read), ST_CORRUPTED);
    vfs_free(vfs);
    simdisk_free(disk);
    budget_done(&budget);
}

/* ---- mux streams ---- */

enum { FLOOD_PIECES = 4, TALKERS = 6 };

typedef struct Shared {
    World *world;
    Mux *mux;
    int64_t deadline_us;
    _Atomic unsigned waiting, answered, ended, talkers;
    _Atomic bool is_released, refuses;
} Shared;

static bool is_late(void *shared)
{
    return os_monotonic_us() > ((Shared *)shared)->deadline_us;
}

static bool reaches(Shared *s, const _Atomic unsigned *counter, unsigned count)
{
    while (atomic_load(counter) != count && !is_late(s)) {
        os_sleep_us(10 * 1000);
    }
    return !is_late(s);
}

/* An echo. "wait" is answered once it is released, "flood" after more than the credit, and "close" never. */
static bool serve_stream(void *arg, Ctx *cx, MuxStream *c, void *state)
{
    Shared *s = arg;
    Str piece = STR_LIT("");
    ASSERT(++*(int *)state == 1); /* M4 */
    bool stays = mux_stream_receive(cx, c, &piece) == ST_OK && !str_eq(piece, STR_LIT("close"));
    atomic_fetch_add(&s->waiting, str_eq(piece, STR_LIT("wait")));
    while (str_eq(piece, STR_LIT("wait")) && !atomic_load(&s->is_released) && ctx_poll(cx) == ST_OK) {
        os_sleep_us(10 * 1000);
    }
    for (int i = 0; stays && str_eq(piece, STR_LIT("flood")) && i < FLOOD_PIECES; i++) {
        stays = mux_stream_send(cx, c, &(Str){FILLING, sizeof FILLING}, 1) == ST_OK;
    }
    stays = stays && mux_stream_send(cx, c, &piece, 1) == ST_OK;
    atomic_fetch_add(stays ? &s->answered : &s->ended, 1);
    --*(int *)state;
    return stays;
}

static bool accepts(void *shared)
{
    return !atomic_load(&((Shared *)shared)->refuses);
}

static Status serve_streams(void *arg, Ctx *cx, PeerStream *stream)
{
    return mux_serve(cx, stream, &(MuxService){serve_stream, arg, sizeof(int), accepts});
}

static bool sends(Ctx *cx, MuxStream *c, Str piece)
{
    const Str halves[] = {{piece.p, piece.len / 2}, {"", 0}, {piece.p + piece.len / 2, piece.len - piece.len / 2}};
    return mux_stream_send(cx, c, halves, ARRAY_LEN(halves)) == ST_OK;
}

static bool hears(Ctx *cx, MuxStream *c, Str expected)
{
    Str piece;
    return mux_stream_receive(cx, c, &piece) == ST_OK && str_eq(piece, expected);
}

static bool echoes(Ctx *cx, MuxStream *c, Str piece)
{
    return sends(cx, c, piece) && hears(cx, c, piece);
}

/* Gives `check` two mux streams of one connection. */
static bool holds(World *w, bool (*check)(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b))
{
    Shared s = {.world = w, .deadline_us = os_monotonic_us() + (w->net != NULL ? 1 : 5) * (int64_t)PATIENCE_US};
    PeerStream *stream = NULL;
    MuxStream *a = NULL, *b = NULL;
    peers_serve(w->at[2].peers, &(PeerService){"conduits", serve_streams, &s, false});
    OK(peer_stream_open(&w->cx, w->at[1].peers, 2, "conduits", PATIENCE_US, &stream));
    /* With so long a slice, a lost wake-up ends the connection. */
    peer_stream_watch(stream, &(PeerWatch){is_late, &s, PATIENCE_US, WAIT_NONE});
    OK(mux_new(stream, &w->err, &s.mux));
    peer_stream_close(stream);
    OK(mux_stream_open(&w->cx, s.mux, &a));
    OK(mux_stream_open(&w->cx, s.mux, &b));
    const bool has_held = check(&s, &w->cx, a, b) && !is_late(&s);
    peers_withdraw(w->at[2].peers, "conduits");
    err_clear(&w->err);
    ASSERT(!has_held || (!hears(&w->cx, b, STR_LIT("")) && w->err.status == ST_CONNECTION_FAILURE));
    err_clear(&w->err);
    mux_stream_close(a);
    mux_stream_close(b);
    mux_free(s.mux);
    return has_held;
}

static bool an_unread_stream_holds_up_no_other(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b)
{
    bool works = sends(cx, a, STR_LIT("flood"));
    (void)s;
    for (int i = 0; works && i < 50; i++) {
        works = echoes(cx, b, STR_LIT("small"));
    }
    for (int i = 0; works && i < FLOOD_PIECES; i++) {
        works = hears(cx, a, (Str){FILLING, sizeof FILLING});
    }
    return works && hears(cx, a, STR_LIT("flood"));
}

static bool a_waiting_stream_holds_up_no_other(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b)
{
    const bool works = sends(cx, a, STR_LIT("wait")) && reaches(s, &s->waiting, 1) && echoes(cx, b, STR_LIT(""));
    atomic_store(&s->is_released, true);
    return works && hears(cx, a, STR_LIT("wait"));
}

static bool each_end_learns_of_a_close(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b)
{
    MuxStream *third = NULL;
    OK(mux_stream_open(cx, s->mux, &third));
    mux_stream_close(third);
    atomic_store(&s->refuses, true);
    return reaches(s, &s->ended, 1) && mux_stream_open(cx, s->mux, &third) == ST_CONNECTION_FAILURE &&
           sends(cx, a, STR_LIT("last")) && sends(cx, a, STR_LIT("close")) && hears(cx, a, STR_LIT("last")) &&
           !hears(cx, a, STR_LIT("")) && mux_stream_has_ended(a) && !mux_stream_has_ended(b) &&
           echoes(cx, b, STR_LIT("still"));
}

/* The other end answers the first of the writes with a reset, and the next one fails. */
static bool a_failed_write_loses_no_answer(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b)
{
    const bool works = sends(cx, a, STR_LIT("last")) && reaches(s, &s->answered, 1);
    peers_withdraw(s->world->at[2].peers, "conduits");
    for (int i = 0; i < 5 && sends(cx, b, STR_LIT("late")); i++) {
        os_sleep_us(10 * 1000);
    }
    err_clear(cx->err);
    return works && hears(cx, a, STR_LIT("last"));
}

static void talk(void *shared)
{
    enum { WORDS = 40 * 1000 };
    Shared *s = shared;
    MuxStream *c = NULL;
    uint64_t *noise = malloc(WORDS * sizeof *noise);
    Error err;
    Ctx cx;
    Rng rng;
    err_clear(&err);
    ctx_init(&cx, &err, &s->world->budget, NULL);
    rng_seed(&rng, s->world->seed * TALKERS + atomic_fetch_add(&s->talkers, 1));
    for (size_t i = 0; i < WORDS; i++) {
        noise[i] = rng_next(&rng);
    }
    OK(mux_stream_open(&cx, s->mux, &c));
    for (int i = 0; i < 40; i++) {
        ASSERT(echoes(&cx, c, (Str){(char *)noise, rng_below(&rng, i % 4 == 0 ? WORDS * sizeof *noise : 100)}));
    }
    mux_stream_close(c);
    free(noise);
}

static bool threads_share_the_connection(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b)
{
    OsThread *threads[TALKERS];
    for (int i = 0; i < TALKERS; i++) {
        OK(os_thread_start("talker", talk, s, NULL, &threads[i]));
    }
    for (int i = 0; i < TALKERS; i++) {
        os_thread_join(threads[i]);
    }
    return echoes(cx, a, STR_LIT("a")) && echoes(cx, b, STR_LIT("b")) && reaches(s, &s->ended, TALKERS);
}

static const struct {
    bool (*check)(Shared *s, Ctx *cx, MuxStream *a, MuxStream *b);
    const char *plant;
} STREAM_CHECKS[] = {
    {an_unread_stream_holds_up_no_other, "credit_is_not_spent"},
    {a_waiting_stream_holds_up_no_other, "no_idle_worker"},
    {each_end_learns_of_a_close, "close_is_ignored"},
};

static void mux_streams(World *w)
{
    for (size_t i = 0; i < ARRAY_LEN(STREAM_CHECKS); i++) {
        ASSERT(holds(w, STREAM_CHECKS[i].check));
    }
    ASSERT(holds(w, a_failed_write_loses_no_answer));
    ASSERT(holds(w, threads_share_the_connection));
}

static void planted_streams(World *w)
{
    for (size_t i = 0; i < ARRAY_LEN(STREAM_CHECKS); i++) {
        ASSERT(setenv("RDB_PLANT", STREAM_CHECKS[i].plant, 1) == 0);
        ASSERT(!PLANTED(STREAM_CHECKS[i].plant) || !holds(w, STREAM_CHECKS[i].check));
        ASSERT(unsetenv("RDB_PLANT") == 0);
    }
}

static void test_mux_streams(void **state)
{
    (void)state;
    both_ways(mux_streams);
}

static void test_planted_faults_of_streams_are_found(void **state)
{
    (void)state;
    (void)simulate(planted_streams, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_messages_arrive_in_order),
        cmocka_unit_test(test_names_and_ipv6),
        cmocka_unit_test(test_faults_of_the_network),
        cmocka_unit_test(test_streams),
        cmocka_unit_test(test_strangers_and_removed_nodes_are_refused),
        cmocka_unit_test(test_a_detached_stream_loses_no_byte),
        cmocka_unit_test(test_tenants_share_a_port),
        cmocka_unit_test(test_a_receive_goes_on_after_an_interrupt),
        cmocka_unit_test(test_mux_streams),
        cmocka_unit_test(test_planted_faults_of_streams_are_found),
        cmocka_unit_test(test_addresses),
        cmocka_unit_test(test_the_identity_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
