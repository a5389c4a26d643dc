/*
 * pgwire/waiting.c: the waiting room: who comes while the engine opens gets 57P03, as from PostgreSQL, and not "connection refused".
 *
 * The sockets listen before the engine is opened, which can last (a recovery), so that a second server on the same port learns it at once; the
 * server takes them over as they are. One thread reads start-up packets, over TLS where that is on and asked for,
 * answers and hangs up. It also answers HTTP/1.1 (waiting_http.h), so that a health probe does not end a long recovery.
 * It has few seats: when all are taken, who came first goes.
 *
 * A single server whose engine has failed opens the room once more, until its process ends. Then /health fails too.
 *
 * A cluster's node is without an engine for a moment after it has lost the lead. So its room at first *holds* all clients but probes:
 * it reads nothing of them, and hands them to the next server. If none has come in time, or the node expects none soon, they are
 * answered like any other.
 */
#include <stdlib.h>

#include "net/cluster/parked.h"
#include "net/firewall.h"
#include "net/protocol.h"
#include "os/thread.h"
#include "pgwire/pgwire.h"
#include "pgwire/protocol.h"
#include "pgwire/waiting_http.h"
#include "settings/value.h"

enum { SEATS = 32, PACKET_HEAD_BYTES = 8, GUEST_KEY = LISTENERS_MAX };
enum { TLS_HANDSHAKE = 22, HTTP_REQUEST_BYTES_MAX = 1 << 20, HELD_MAX = 4096, LOOK_EVERY_MS = 100 };

typedef struct Guest {
    int fd;   /* -1: the seat is free */
    Tls *tls; /* NULL: in clear */
    NetAddr peer;
    bool is_untouched; /* nothing has been read */
    uint8_t head[PACKET_HEAD_BYTES];
    uint32_t got;  /* of the head */
    uint32_t left; /* of the packet behind it, to be read over; of HTTP, the most that is still read */
    bool speaks_http;
    WaitingRequest request;
} Guest;

struct WaitingRoom {
    Listeners listen;
    NetPoller poller;
    Budget budget;    /* of TLS; the seats bound it */
    TlsContext *tls;  /* NULL: off, or */
    bool tls_to_come; /* on, with a certificate that is yet to be made or to be complained of */
    bool serves_http;
    bool has_failed;        /* the engine */
    bool is_member;         /* of a cluster */
    bool holds;             /* its clients, at the moment */
    int64_t holds_until_us; /* at the latest */
    bool (*expects_server)(void *arg); /* NULL: always */
    void *arg;
    CidrSet deny, allow; /* of the firewall */
    OsThread *thread;
    _Atomic bool closing;
    unsigned next; /* the seat to be given next */
    Guest guests[SEATS];
};

static void see_off(WaitingRoom *w, Guest *g)
{
    if (g->fd >= 0) {
        net_poller_remove(&w->poller, g->fd);
        tls_free(g->tls);
        g->tls = NULL;
        net_close(g->fd);
        g->fd = -1;
    }
}

/* False: the guest keeps its seat. */
static bool hold(WaitingRoom *w, Guest *g)
{
    Listeners *l = &w->listen;
    if (g->fd < 0 || !g->is_untouched || !w->holds || l->n_held == HELD_MAX) {
        return false;
    }
    net_poller_remove(&w->poller, g->fd);
    l->held[l->n_held++] = (HeldClient){g->fd, g->peer};
    g->fd = -1;
    return true;
}

static void clear_seat(WaitingRoom *w, Guest *g)
{
    if (!hold(w, g)) {
        see_off(w, g);
    }
}

static bool is_probe(const Guest *g)
{
    char start[16];
    size_t n = 0;
    return net_peek(g->fd, start, sizeof start, NULL, &n) != ST_OK || waiting_request_is_probe((Str){start, n});
}

/* An answer fits any socket's buffer; who has gone has gone. */
static void send_last(Guest *g, const void *p, size_t bytes)
{
    const struct iovec all = {(void *)(uintptr_t)p, bytes};
    Error err;
    size_t n;
    err_clear(&err);
    if ((g->tls != NULL ? tls_writev(g->tls, &all, 1, &err, &n) : net_write(g->fd, p, bytes, &err, &n)) == ST_OK) {
        net_shutdown_write(g->fd);
    }
}

/* The packet was read in full: unread bytes would make the hang-up a reset, which may overtake the answer. */
static void answer(const WaitingRoom *w, Guest *g)
{
#define STARTING_UP "SFATAL\0VFATAL\0C57P03\0Mthe database system is starting up\0"
    static const char plain[] = STARTING_UP; /* with a zero at the end */
    static const char of_member[] = STARTING_UP "DThe node recovers, or waits for a majority of the cluster.\0";
    static const char failed[] = "SFATAL\0VFATAL\0C57P03\0M" SERVER_FAILED_TEXT "\0";
    STATIC_ASSERT(sizeof failed <= sizeof of_member, "the room for the message");
    Str fields = {plain, sizeof plain};
    if (w->has_failed) {
        fields = (Str){failed, sizeof failed};
    } else if (w->is_member) {
        fields = (Str){of_member, sizeof of_member};
    }
    uint8_t message[5 + sizeof of_member] = {'E', 0, 0, 0, (uint8_t)(4 + fields.len)};
    memcpy(message + 5, fields.p, fields.len);
    send_last(g, message, 5 + fields.len);
}

/* For the same reason, what follows the head of a request is read over until the client hangs up. */
static void hear_http(Guest *g, const uint8_t *p, size_t bytes)
{
    const Str reply = waiting_request_feed(&g->request, (Str){(const char *)p, bytes});
    if (reply.len > 0) {
        send_last(g, reply.p, reply.len);
    }
}

static uint32_t big_endian(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

/* False: the guest has to go. Nobody is told that there is no TLS if there will be. */
static bool answer_encryption(WaitingRoom *w, Guest *g, bool asks_tls)
{
    const bool yes = asks_tls && w->tls != NULL;
    Error err;
    size_t n;
    err_clear(&err);
    if (asks_tls && w->tls_to_come) {
        answer(w, g);
        return false;
    }
    return net_write(g->fd, yes ? "S" : "N", 1, &err, &n) == ST_OK &&
           (!yes || tls_accept(w->tls, &w->budget, g->fd, STR_LIT(""), &err, &g->tls) == ST_OK);
}

/* The head of a packet is complete. False: the guest has to go. */
static bool judge(WaitingRoom *w, Guest *g)
{
    if (g->head[0] == TLS_HANDSHAKE && g->tls == NULL && w->tls != NULL) {
        const Str early = {(const char *)g->head, sizeof g->head};
        Error err;
        err_clear(&err);
        g->got = 0;
        return tls_accept(w->tls, &w->budget, g->fd, early, &err, &g->tls) == ST_OK;
    }
    if (g->head[0] >= 'A' && g->head[0] <= 'Z' && w->serves_http && memcmp(g->head, "PRI ", 4) != 0) { /* not HTTP/2 */
        g->speaks_http = true;
        g->left = HTTP_REQUEST_BYTES_MAX;
        hear_http(g, g->head, sizeof g->head);
        return true;
    }
    uint32_t bytes = big_endian(g->head);
    uint32_t code = big_endian(g->head + 4);
    if (bytes < PACKET_HEAD_BYTES || bytes > WIRE_STARTUP_BYTES_MAX || code == WIRE_CANCEL_REQUEST) {
        return false;
    }
    g->left = bytes - PACKET_HEAD_BYTES;
    if (code == WIRE_SSL_REQUEST || code == WIRE_GSSENC_REQUEST) {
        g->got = 0; /* the next packet follows */
        return g->left == 0 && g->tls == NULL && answer_encryption(w, g, code == WIRE_SSL_REQUEST);
    }
    return true;
}

static Status receive(Guest *g, void *p, size_t bytes, Error *err, size_t *out_bytes)
{
    if (g->tls == NULL) {
        return net_read(g->fd, p, bytes, err, out_bytes);
    }
    tls_arrived(g->tls, false);
    Status st = tls_is_open(g->tls) ? ST_OK : tls_handshake(g->tls, err);
    return st == ST_OK ? tls_read(g->tls, p, bytes, err, out_bytes) : st;
}

static unsigned awaited(const Guest *g)
{
    return g->tls != NULL && tls_wants_write(g->tls) ? NET_WRITE : NET_READ;
}

/* Reads what is there. False: the guest has to go. */
static bool attend_to(WaitingRoom *w, Guest *g)
{
    Error err;
    uint8_t over[1024];
    err_clear(&err);
    for (;;) {
        size_t n;
        const bool in_head = g->got < PACKET_HEAD_BYTES;
        size_t want = in_head ? PACKET_HEAD_BYTES - g->got : g->left < sizeof over ? g->left : sizeof over;
        Status st = receive(g, in_head ? g->head + g->got : over, want, &err, &n);
        if (st != ST_OK) {
            return st == ST_WOULD_BLOCK;
        }
        if (!in_head) {
            g->left -= (uint32_t)n;
            hear_http(g, over, g->speaks_http ? n : 0);
        } else if ((g->got += (uint32_t)n) == PACKET_HEAD_BYTES && !judge(w, g)) {
            return false;
        }
        if (g->got == PACKET_HEAD_BYTES && g->left == 0) {
            if (!g->speaks_http) {
                answer(w, g);
            }
            return false;
        }
    }
}

static void look_after(WaitingRoom *w, unsigned seat, bool first)
{
    Guest *g = &w->guests[seat];
    Error err;
    err_clear(&err);
    if (g->fd < 0 || (!first && g->is_untouched && w->holds && !is_probe(g) && hold(w, g))) {
        return;
    }
    g->is_untouched = first;
    bool stays =
        first ? net_poller_add(&w->poller, g->fd, GUEST_KEY + seat, NET_READ, &err) == ST_OK
              : attend_to(w, g) && net_poller_arm(&w->poller, g->fd, GUEST_KEY + seat, awaited(g), &err) == ST_OK;
    if (!stays) {
        see_off(w, g);
    }
}

static unsigned give_seat(WaitingRoom *w, int fd, const NetAddr *peer)
{
    unsigned seat = w->next++ % SEATS;
    clear_seat(w, &w->guests[seat]);
    w->guests[seat] = (Guest){.fd = fd, .peer = *peer, .request.has_failed = w->has_failed};
    look_after(w, seat, true);
    return seat;
}

/* How long the poller may wait. */
static int end_holding_if_due(WaitingRoom *w)
{
    const bool has_time = os_monotonic_us() < w->holds_until_us;
    w->holds = has_time && (w->expects_server == NULL || w->expects_server(w->arg));
    if (w->holds) {
        return LOOK_EVERY_MS;
    }
    parked_release(&w->listen.parked, NULL);
    while (w->listen.n_held > 0) {
        const HeldClient *held = &w->listen.held[--w->listen.n_held];
        look_after(w, give_seat(w, held->fd, &held->peer), false);
    }
    return has_time ? LOOK_EVERY_MS : -1;
}

static void let_in(WaitingRoom *w, const NetListener *l)
{
    Error err;
    NetAddr peer;
    int fd;
    err_clear(&err);
    if (net_accept(l, &err, &fd, &peer) != ST_OK) {
        return;
    }
    if (firewall_filter(&w->deny, &w->allow, &peer) != NULL) {
        net_close(fd);
        return;
    }
    (void)give_seat(w, fd, &peer);
}

static void waiting_main(void *arg)
{
    WaitingRoom *w = arg;
    Error err;
    err_clear(&err);
    while (!atomic_load_explicit(&w->closing, memory_order_acquire)) {
        NetEvent events[SEATS];
        unsigned n = 0;
        if (net_poller_wait(&w->poller, events, SEATS, end_holding_if_due(w), &err, &n) != ST_OK) {
            return; /* clients wait for the server then */
        }
        for (unsigned i = 0; i < n; i++) {
            if (events[i].key < w->listen.n) {
                let_in(w, &w->listen.v[events[i].key]);
            } else if (events[i].key != NET_WAKE_KEY) {
                look_after(w, (unsigned)(events[i].key - GUEST_KEY), false);
            }
        }
    }
}

static Status read_firewall(WaitingRoom *w, ServerSettings *settings, Error *err)
{
    w->deny.budget = w->allow.budget = &w->budget;
    const bool parsed = cidr_set_parse(&w->deny, server_setting(settings, SETTING_firewall_deny).s) &&
                        cidr_set_parse(&w->allow, server_setting(settings, SETTING_firewall_allow).s);
    return parsed ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

static Status begin_holding(WaitingRoom *w, Error *err)
{
    ASSERT(w->listen.held == NULL);
    w->is_member = true;
    w->listen.held = calloc(HELD_MAX, sizeof *w->listen.held);
    if (w->listen.held == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    w->holds_until_us = os_monotonic_us() + CLUSTER_PATIENCE_US;
    return ST_OK;
}

Status waiting_open(const ServerOptions *o, Error *err, WaitingRoom **out_room)
{
    return waiting_open_with(o, NULL, err, out_room);
}

Status waiting_open_with(const ServerOptions *o, bool (*expects_server)(void *arg), Error *err, WaitingRoom **out_room)
{
    WaitingRoom *w = calloc(1, sizeof *w); /* there is no engine yet whose budget it could be on */
    if (w == NULL) {
        if (o->listeners != NULL) {
            listeners_close(o->listeners);
        }
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    w->poller = (NetPoller){-1, -1};
    w->expects_server = expects_server;
    w->arg = o->arg;
    w->has_failed = o->reports_failure;
    for (unsigned i = 0; i < SEATS; i++) {
        w->guests[i].fd = -1;
    }
    budget_init(&w->budget, "waiting room", NULL, 0, 0);
    if (o->settings != NULL && secure_context(o->settings, &w->budget, err, &w->tls) != ST_OK) {
        w->tls_to_come = true;
        err_clear(err);
    }
    w->serves_http =
        o->settings == NULL || setting_list_has(server_setting(o->settings, SETTING_protocols).s, STR_LIT("http"));
    if (w->tls != NULL) {
        tls_context_offer(w->tls, PGWIRE_PROTOCOL.alpn);
        tls_context_offer(w->tls, "http/1.1");
        tls_context_allow_unnamed(w->tls);
    }
    Status st = ST_OK;
    if (o->listeners != NULL) {
        w->listen = *o->listeners;
    } else {
        st = listeners_open(&w->listen, o, err);
    }
    if (st == ST_OK && o->holds_clients) {
        st = begin_holding(w, err);
    }
    if (st == ST_OK && o->settings != NULL) {
        st = read_firewall(w, o->settings, err);
    }
    if (st == ST_OK) {
        st = net_poller_init(&w->poller, err);
    }
    for (unsigned i = 0; st == ST_OK && i < w->listen.n; i++) {
        st = net_poller_add_listener(&w->poller, w->listen.v[i].fd, i, err);
    }
    if (st == ST_OK) {
        st = os_thread_start("net waiting", waiting_main, w, err, &w->thread);
    }
    if (st != ST_OK) {
        waiting_close(w);
        return st;
    }
    *out_room = w;
    return ST_OK;
}

void waiting_take_listeners(WaitingRoom *w, Listeners *out)
{
    if (w->thread != NULL) {
        atomic_store_explicit(&w->closing, true, memory_order_release);
        net_poller_wake(&w->poller);
        os_thread_join(w->thread);
        w->thread = NULL;
    }
    for (unsigned i = 0; i < SEATS; i++) {
        clear_seat(w, &w->guests[i]);
    }
    for (unsigned i = 0; i < w->listen.n && w->poller.epoll_fd >= 0; i++) {
        net_poller_remove(&w->poller, w->listen.v[i].fd);
    }
    *out = w->listen;
    w->listen = (Listeners){.n = 0};
}

void waiting_close(WaitingRoom *w)
{
    Listeners left;
    if (w == NULL) {
        return;
    }
    waiting_take_listeners(w, &left);
    listeners_close(&left);
    net_poller_done(&w->poller);
    tls_context_release(w->tls);
    VEC_DONE(&w->deny);
    VEC_DONE(&w->allow);
    budget_done(&w->budget);
    free(w);
}
