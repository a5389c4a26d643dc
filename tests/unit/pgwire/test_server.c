/*
 * The server over sessions without SQL (fake_session.h): what each message is answered with, who waits for what, and that nothing is
 * left at the end. A reply is written as the letters of its messages: "TDDCZ".
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "auth/scram.h"
#include "base/rng.h"
#include "fake_session.h"
#include "pgwire/protocol.h"
#include "os/net/socket.h"
#include "os/thread.h"

enum { PATIENCE_MS = 60000, ROOM = 1 << 20 };

typedef struct Client {
    int fd;
    uint32_t pid;
    char key[4];
    char letters[4096]; /* of the last reply */
    char sqlstate[6];   /* of its last error */
    char tag[64];
    char *buf; /* received */
    size_t len, at;
} Client;

typedef struct Fixture {
    Engine *engine;
    Server *server;
    _Atomic int failures;
} Fixture;

static void on_failure(void *arg)
{
    atomic_fetch_add((_Atomic int *)arg, 1);
}

static const Protocol *const PROTOCOLS[] = {&PGWIRE_PROTOCOL, NULL};

static void start(Fixture *f)
{
    Error err;
    err_clear(&err);
    ServerOptions o = {.engine = f->engine,
                       .listen = "127.0.0.1",
                       .socket_dir = "",
                       .protocols = PROTOCOLS,
                       .failed = on_failure,
                       .arg = (void *)&f->failures};
    Status st = server_start(&o, &err, &f->server);
    if (st != ST_OK) {
        fail_msg("%s", err.message);
    }
}

static int setup(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    f->engine = fake_engine_new();
    start(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    Fixture *f = *state;
    fake_engine_end_hogs(f->engine); /* a failed test may have left some */
    server_free(f->server);
    fake_engine_free(f->engine);
    free(f);
    return 0;
}

/* ---- the client ---- */

static void dial_port(Client *c, uint16_t port)
{
    Error err;
    err_clear(&err);
    memset(c, 0, sizeof *c);
    c->buf = malloc(ROOM);
    assert_int_equal(net_connect_tcp("127.0.0.1", port, PATIENCE_MS, &err, &c->fd), ST_OK);
}

static void dial(Fixture *f, Client *c)
{
    dial_port(c, server_port(f->server));
}

static void hang_up(Client *c)
{
    net_close(c->fd);
    free(c->buf);
}

static void send_bytes(Client *c, const void *p, size_t n)
{
    Error err;
    err_clear(&err);
    while (n > 0) {
        size_t sent = 0;
        Status st = net_write(c->fd, p, n, &err, &sent);
        if (st == ST_WOULD_BLOCK) {
            st = net_wait(c->fd, true, PATIENCE_MS, &err);
        }
        if (st != ST_OK) {
            return; /* the server has closed: the reply tells */
        }
        p = (const char *)p + sent;
        n -= sent;
    }
}

/* A message of a type and a body; type 0 = a start-up packet. */
static void send_message(Client *c, char type, const void *body, size_t n)
{
    char head[5] = {type};
    store_be32(head + 1, (uint32_t)n + 4);
    send_bytes(c, type == 0 ? head + 1 : head, type == 0 ? 4 : 5);
    send_bytes(c, body, n);
}

static void send_query(Client *c, const char *text)
{
    send_message(c, 'Q', text, strlen(text) + 1);
}

/* False: the server has closed, or nothing came in time. */
static bool receive(Client *c, int patience_ms)
{
    Error err;
    size_t n = 0;
    err_clear(&err);
    memmove(c->buf, c->buf + c->at, c->len - c->at);
    c->len -= c->at;
    c->at = 0;
    Status st;
    while ((st = net_read(c->fd, c->buf + c->len, ROOM - c->len, &err, &n)) == ST_WOULD_BLOCK) {
        if (net_wait(c->fd, false, patience_ms, &err) != ST_OK) {
            return false;
        }
    }
    c->len += n;
    return st == ST_OK;
}

static void look_at(Client *c, char type, const char *body, size_t n)
{
    if (type == 'K') {
        c->pid = load_be32(body);
        memcpy(c->key, body + 4, 4);
    } else if (type == 'C') {
        snprintf(c->tag, sizeof c->tag, "%s", body);
    } else if (type == 'E') {
        for (const char *p = body; p < body + n && *p != '\0'; p += strlen(p) + 1) {
            if (*p == 'C') {
                memcpy(c->sqlstate, p + 1, 5);
            }
        }
    }
}

/* Reads up to and with the next message of the type `last`, or the end ('!' in the letters). */
static const char *reply(Client *c, char last, int patience_ms)
{
    size_t letters = 0;
    c->sqlstate[0] = '\0';
    for (;;) {
        while (c->len - c->at < 5 || c->len - c->at < 1 + (size_t)load_be32(c->buf + c->at + 1)) {
            if (!receive(c, patience_ms)) {
                strcpy(c->letters + letters, "!");
                return c->letters;
            }
        }
        char type = c->buf[c->at];
        size_t n = load_be32(c->buf + c->at + 1);
        look_at(c, type, c->buf + c->at + 5, n - 4);
        c->at += 1 + n;
        if (letters < sizeof c->letters - 2) {
            c->letters[letters++] = type;
        }
        c->letters[letters] = '\0';
        if (type == last) {
            return c->letters;
        }
    }
}

#define EXPECT(c, last, letters) assert_string_equal(reply(c, last, PATIENCE_MS), letters)

static void send_start(Client *c, const char *user, const char *more, size_t more_bytes)
{
    char body[512];
    store_be32(body, 3 << 16);
    size_t n = 4 + (size_t)snprintf(body + 4, 128, "user%c%s", 0, user) + 1;
    memcpy(body + n, more, more_bytes);
    n += more_bytes;
    body[n++] = '\0';
    send_message(c, 0, body, n);
}

static void login(Fixture *f, Client *c, const char *user)
{
    dial(f, c);
    send_start(c, user, "", 0);
    EXPECT(c, 'Z', "RSKZ");
}

#define WAIT_UNTIL(condition)                                                                                          \
    for (int waited_ms = 0; !(condition); waited_ms++) {                                                               \
        assert_true(waited_ms < PATIENCE_MS);                                                                          \
        os_sleep_us(1000);                                                                                             \
    }

/* A statement that waits, and does so when this returns: before that a cancel request has no effect. */
static void send_wait(Fixture *f, Client *c)
{
    int waiting = fake_engine_waiting(f->engine);
    send_query(c, "wait");
    WAIT_UNTIL(fake_engine_waiting(f->engine) != waiting);
}

/* ---- simple protocol ---- */

static void queries_are_answered(void **state)
{
    Client c;
    login(*state, &c, "postgres");
    send_query(&c, "rows 3");
    EXPECT(&c, 'Z', "TDDDCZ");
    assert_string_equal(c.tag, "SELECT 3");
    send_query(&c, "rows 1; notice; set; rows 0");
    EXPECT(&c, 'Z', "TDCNCCTCSZ");
    send_query(&c, " ; ");
    EXPECT(&c, 'Z', "IZ");
    send_query(&c, "rows 1; error; rows 1");
    EXPECT(&c, 'Z', "TDCEZ");
    assert_string_equal(c.sqlstate, "22012");
    send_query(&c, "rows 1; nosuch");
    EXPECT(&c, 'Z', "TDCEZ");
    send_message(&c, 'F', "\0\0\0\1\0\0\0\0\0\0", 10);
    EXPECT(&c, 'Z', "EZ");
    assert_string_equal(c.sqlstate, "42883");
    send_query(&c, "rows 100000"); /* more than the queue holds, and the client reads late */
    os_sleep_us(50 * 1000);
    reply(&c, 'Z', PATIENCE_MS);
    assert_string_equal(c.tag, "SELECT 100000");
    send_message(&c, 'X', "", 0);
    assert_string_equal(reply(&c, 'Z', PATIENCE_MS), "!");
    hang_up(&c);
}

/* A statement with much output holds no thread: with one seat, others are served while its client does not read. */
static void a_full_queue_suspends(void **state)
{
    Client slow, other;
    login(*state, &slow, "postgres");
    login(*state, &other, "postgres");
    send_query(&slow, "wide 400 100000");
    for (int i = 0; i < 100; i++) {
        send_query(&other, "rows 1");
        EXPECT(&other, 'Z', "TDCZ");
    }
    reply(&slow, 'Z', PATIENCE_MS);
    assert_string_equal(slow.tag, "SELECT 400");
    hang_up(&slow);
    hang_up(&other);
}

/* ---- extended protocol ---- */

static void send_extended(Client *c, const char *text, uint32_t rows_max)
{
    char buf[300], limit[5] = {0};
    size_t n = (size_t)snprintf(buf, sizeof buf, "%c%s", 0, text) + 1;
    memcpy(buf + n, "\0\0", 2);
    send_message(c, 'P', buf, n + 2);
    send_message(c, 'B', "\0\0\0\0\0\0\0\0", 8);
    send_message(c, 'D', "P\0", 2);
    store_be32(limit + 1, rows_max);
    send_message(c, 'E', limit, 5);
}

static void extended_messages_are_answered(void **state)
{
    Client c;
    login(*state, &c, "postgres");
    send_extended(&c, "rows 5", 2);
    send_message(&c, 'E', "\0\0\0\0\2", 5);
    send_message(&c, 'E', "\0\0\0\0\2", 5);
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "12TDDsDDsDCZ");
    send_extended(&c, "error", 0);
    send_extended(&c, "rows 1", 0); /* passed over */
    send_message(&c, 'S', "", 0);
    send_extended(&c, "begin", 0); /* pipelined behind it */
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "12nEZ");
    EXPECT(&c, 'Z', "12nCZ");
    send_message(&c, 'B', "\0nosuch\0\0\0\0\0\0\0", 14);
    send_message(&c, 'H', "", 0);
    EXPECT(&c, 'E', "E"); /* without a Sync */
    assert_string_equal(c.sqlstate, "26000");
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "Z");
    send_message(&c, 'C', "Swhatever", 10);
    send_message(&c, 'D', "S", 2);
    send_message(&c, 'P', "x", 2); /* malformed */
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "3tnEZ");
    assert_string_equal(c.sqlstate, "08P01");
    hang_up(&c);
}

/* Binary results, and as many formats as columns. */
static void results_come_in_the_format_asked_for(void **state)
{
    Client c;
    login(*state, &c, "postgres");
    send_message(&c, 'P', "\0rows 2\0\0\0", 10);
    send_message(&c, 'B', "\0\0\0\0\0\0\0\1\0\1", 10);
    send_message(&c, 'E', "\0\0\0\0\0", 5);
    send_message(&c, 'S', "", 0);
    while (c.len < 60 && receive(&c, PATIENCE_MS)) {
    }
    /* ParseComplete, BindComplete, then the first row: two columns, the first four bytes of zero. */
    assert_memory_equal(c.buf + 10 + 5, "\0\2\0\0\0\4\0\0\0\0\0\0\0\14row number 0", 26);
    EXPECT(&c, 'Z', "12DDCZ");
    send_message(&c, 'B', "\0\0\0\0\0\0\0\3\0\1\0\1\0\1", 14);
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "EZ");
    assert_string_equal(c.sqlstate, "08P01");
    hang_up(&c);
}

/* ---- COPY ---- */

static void copy_goes_both_ways(void **state)
{
    Client c;
    login(*state, &c, "postgres");
    send_query(&c, "copyin; rows 1");
    EXPECT(&c, 'G', "G");
    send_message(&c, 'd', "1\tone\n", 6);
    send_message(&c, 'd', "2\ttwo\n", 6);
    send_message(&c, 'c', "", 0);
    EXPECT(&c, 'C', "C");
    assert_string_equal(c.tag, "COPY 12");
    EXPECT(&c, 'Z', "TDCZ");
    send_query(&c, "copyin");
    send_message(&c, 'd', "!\n", 2);
    send_message(&c, 'd', "more\n", 5); /* passed over */
    send_message(&c, 'c', "", 0);
    EXPECT(&c, 'Z', "GEZ");
    send_query(&c, "copyin");
    send_message(&c, 'f', "no", 3);
    EXPECT(&c, 'Z', "GEZ");
    assert_string_equal(c.sqlstate, "57014");
    send_query(&c, "copyout 3");
    EXPECT(&c, 'Z', "HdddcCZ");
    send_extended(&c, "copyin", 0);
    send_message(&c, 'd', "x", 1);
    send_message(&c, 'c', "", 0);
    send_message(&c, 'S', "", 0);
    EXPECT(&c, 'Z', "12nGCZ");
    hang_up(&c);
}

/* ---- the log ---- */

static void a_reply_waits_for_the_log(void **state)
{
    Fixture *f = *state;
    Client c, other;
    login(f, &c, "postgres");
    login(f, &other, "postgres");
    fake_engine_hold_log(f->engine);
    send_query(&c, "rows 1; commit"); /* not even the first statement's reply may leave: one write for all */
    assert_string_equal(reply(&c, 'Z', 50), "!");
    send_query(&other, "rows 1");
    EXPECT(&other, 'Z', "TDCZ");
    fake_engine_release_log(f->engine, true);
    EXPECT(&c, 'Z', "TDCCZ");
    hang_up(&c);
    hang_up(&other);
}

/* The flusher sends some of these replies itself. Other clients have asked for more meanwhile, or have left. */
static void one_flush_answers_all_who_wait(void **state)
{
    enum { CLIENTS = 12 };
    Fixture *f = *state;
    static Client clients[CLIENTS];
    fake_engine_hold_log(f->engine);
    for (unsigned i = 0; i < CLIENTS; i++) {
        login(f, &clients[i], "postgres");
        send_query(&clients[i], "commit");
        assert_string_equal(reply(&clients[i], 'Z', 5), "!");
    }
    send_query(&clients[1], "rows 1");
    hang_up(&clients[0]);
    assert_string_equal(reply(&clients[1], 'Z', 20), "!");
    fake_engine_release_log(f->engine, true);
    for (unsigned i = 1; i < CLIENTS; i++) {
        EXPECT(&clients[i], 'Z', "CZ");
        if (i > 1) {
            send_query(&clients[i], "rows 1");
        }
        EXPECT(&clients[i], 'Z', "TDCZ");
        hang_up(&clients[i]);
    }
}

static void a_failed_log_closes_without_a_reply(void **state)
{
    Fixture *f = *state;
    Client c, idle;
    login(f, &c, "postgres");
    login(f, &idle, "postgres");
    fake_engine_hold_log(f->engine);
    send_query(&c, "commit");
    WAIT_UNTIL(fake_engine_commit_waits(f->engine));
    fake_engine_release_log(f->engine, false);
    EXPECT(&c, 'Z', "!");
    assert_int_equal(c.sqlstate[0], '\0');
    assert_int_equal(atomic_load(&f->failures), 1);
    hang_up(&c);
    hang_up(&idle);
}

static void cancel(Fixture *f, uint32_t pid, const char key[4])
{
    Client c;
    char body[12];
    dial(f, &c);
    store_be32(body, 1234 << 16 | 5678);
    store_be32(body + 4, pid);
    memcpy(body + 8, key, 4);
    send_message(&c, 0, body, 12);
    EXPECT(&c, 'Z', "!");
    hang_up(&c);
}

/* ---- threads ---- */

/* Many more statements that wait or compute than seats: short ones go on. */
static void long_statements_do_not_hold_up_short_ones(void **state)
{
    enum { LONG = 20 };
    Client busy[LONG], c;
    for (int i = 0; i < LONG; i++) {
        login(*state, &busy[i], "postgres");
        send_query(&busy[i], i % 2 == 0 ? "wait" : "busy");
    }
    login(*state, &c, "postgres");
    for (int i = 0; i < 20; i++) {
        send_query(&c, "rows 1");
        EXPECT(&c, 'Z', "TDCZ");
    }
    fake_engine_end_hogs(((Fixture *)*state)->engine);
    for (int i = 1; i < LONG; i += 2) {
        EXPECT(&busy[i], 'Z', "CZ");
    }
    for (int i = 0; i < LONG; i++) {
        hang_up(&busy[i]); /* the waiting ones go when the server is freed */
    }
    hang_up(&c);
}

/* More statements than seats that never ask for interrupts: everybody else is served, those in a hog's batch too. */
static void nobody_can_keep_a_seat(void **state)
{
    enum { HOGS = 3, SHORT = 20 };
    Fixture *f = *state;
    Client hogs[HOGS], brief[SHORT], late;
    for (int i = 0; i < HOGS; i++) {
        login(f, &hogs[i], "postgres");
    }
    for (int i = 0; i < SHORT; i++) {
        login(f, &brief[i], "postgres");
    }
    for (int i = 0; i < SHORT; i++) {
        if (i < HOGS) {
            send_query(&hogs[i], "hog");
        }
        send_query(&brief[i], "rows 1");
    }
    for (int i = 0; i < SHORT; i++) {
        EXPECT(&brief[i], 'Z', "TDCZ");
        hang_up(&brief[i]);
    }
    login(f, &late, "postgres");
    send_wait(f, &late);
    cancel(f, late.pid, late.key);
    EXPECT(&late, 'Z', "EZ");
    server_drain(f->server); /* which reaches the idle */
    EXPECT(&late, 'Z', "E!");
    fake_engine_end_hogs(f->engine);
    for (int i = 0; i < HOGS; i++) {
        EXPECT(&hogs[i], 'Z', "CZ");
        hang_up(&hogs[i]);
    }
    hang_up(&late);
}

/* ---- cancel, terminate ---- */

static void a_cancel_request_needs_the_key(void **state)
{
    Fixture *f = *state;
    Client c;
    login(f, &c, "postgres");
    send_wait(f, &c);
    char wrong[4] = {(char)(c.key[0] ^ 1), c.key[1], c.key[2], c.key[3]};
    cancel(f, c.pid, wrong);
    cancel(f, c.pid + 1, c.key);
    assert_string_equal(reply(&c, 'Z', 50), "!");
    cancel(f, c.pid, c.key);
    EXPECT(&c, 'Z', "EZ");
    assert_string_equal(c.sqlstate, "57014");
    cancel(f, c.pid, c.key); /* idle: no effect */
    send_query(&c, "rows 1");
    EXPECT(&c, 'Z', "TDCZ");
    hang_up(&c);
}

static void terminated_sessions_end(void **state)
{
    Fixture *f = *state;
    Client busy, idle;
    login(f, &busy, "postgres");
    login(f, &idle, "postgres");
    send_wait(f, &busy);
    assert_true(engine_interrupt(f->engine, (int32_t)busy.pid, INTR_TERMINATE));
    assert_true(engine_interrupt(f->engine, (int32_t)idle.pid, INTR_TERMINATE));
    EXPECT(&busy, 'Z', "E!");
    assert_string_equal(busy.sqlstate, "57P01");
    EXPECT(&idle, 'Z', "E!");
    assert_string_equal(idle.sqlstate, "57P01");
    hang_up(&busy);
    hang_up(&idle);
}

static void draining_ends_the_idle_and_lets_the_busy_finish(void **state)
{
    Fixture *f = *state;
    Client busy, idle, late;
    login(f, &busy, "postgres");
    login(f, &idle, "postgres");
    send_query(&busy, "busy");
    WAIT_UNTIL(fake_engine_busy(f->engine) == 1);
    server_drain(f->server);
    EXPECT(&idle, 'Z', "E!");
    assert_string_equal(idle.sqlstate, "57P01");
    dial(f, &late);
    send_start(&late, "postgres", "", 0);
    EXPECT(&late, 'Z', "E!");
    assert_string_equal(late.sqlstate, "57P03");
    fake_engine_end_hogs(f->engine);
    EXPECT(&busy, 'Z', "CZ");
    EXPECT(&busy, 'Z', "E!");
    hang_up(&busy);
    hang_up(&idle);
    hang_up(&late);
}

/* Before there is a server its port answers, also those who ask for encryption first; the server goes on with the same sockets. */
static void the_early_are_told_to_come_back(void **state)
{
    static const char ssl_request[8] = {0, 0, 0, 8, 4, (char)210, 22, 47};
    Fixture *f = *state;
    Client silent, client;
    Error err;
    WaitingRoom *room;
    ServerOptions o = {.engine = f->engine, .listen = "127.0.0.1", .port = server_port(f->server), .socket_dir = ""};
    err_clear(&err);
    server_free(f->server);
    f->server = NULL;
    assert_int_equal(waiting_open(&o, &err, &room), ST_OK);
    dial_port(&silent, o.port);
    for (int i = 0; i < 100; i++) {
        dial_port(&client, o.port);
        if (i % 2 == 0) {
            send_bytes(&client, ssl_request, sizeof ssl_request);
            assert_true(receive(&client, PATIENCE_MS));
            assert_int_equal(client.buf[client.at++], 'N');
        }
        send_start(&client, "postgres", "", 0);
        EXPECT(&client, 'Z', "E!");
        assert_string_equal(client.sqlstate, "57P03");
        hang_up(&client);
    }
    Listeners listeners;
    waiting_take_listeners(room, &listeners);
    o.listeners = &listeners;
    o.protocols = PROTOCOLS;
    assert_int_equal(server_start(&o, &err, &f->server), ST_OK);
    waiting_close(room);
    login(f, &client, "postgres");
    hang_up(&client);
    hang_up(&silent);
}

/* ---- login ---- */

static void refused(Fixture *f, const char *user, const char *more, size_t n, const char *sqlstate)
{
    Client c;
    dial(f, &c);
    send_start(&c, user, more, n);
    EXPECT(&c, 'Z', "E!");
    assert_string_equal(c.sqlstate, sqlstate);
    hang_up(&c);
}

static void strangers_are_refused(void **state)
{
    Fixture *f = *state;
    Client c;
    refused(f, "nobody", "", 0, "28000");
    refused(f, "group", "", 0, "28000");
    refused(f, "postgres", "database\0nowhere", 17, "3D000");
    refused(f, "postgres", "nonsense\0x", 11, "42704");
    refused(f, "postgres", "options\0-c nonsense=x", 22, "42704");
    refused(f, "postgres", "options\0-z", 11, "42601");
    refused(f, "postgres", "replication\0maybe", 18, "22023");
    dial(f, &c);
    send_message(&c, 0, "\4\322\26/", 4); /* SSLRequest */
    assert_true(receive(&c, PATIENCE_MS));
    assert_int_equal(c.buf[0], 'N');
    c.at = 1;
    send_start(&c, "postgres", "options\0-c a=b\\ c --d-e=f", 26);
    EXPECT(&c, 'Z', "RSKZ");
    hang_up(&c);
}

static void connections_are_limited(void **state)
{
    Fixture *f = *state;
    Client a, b;
    server_free(f->server);
    fake_engine_set(f->engine, "max_connections", 2);
    fake_engine_set(f->engine, "superuser_reserved_connections", 1);
    start(f);
    login(f, &a, "user");
    refused(f, "user", "", 0, "53300");
    login(f, &b, "postgres");
    refused(f, "postgres", "", 0, "53300");
    hang_up(&a);
    hang_up(&b);
}

/* The exchange itself is tested with auth and psql; here that a password is asked for, and a wrong one refused. */
static void a_password_ends_trust(void **state)
{
    Fixture *f = *state;
    for (int right = 0; right < 2; right++) {
        Client c;
        ScramClient scram;
        ScramResult result;
        Budget budget;
        StrBuf out;
        Error err;
        err_clear(&err);
        budget_init(&budget, "test", NULL, 0, 0);
        strbuf_init(&out, &budget);
        fake_engine_password(f->engine, "secret");
        dial(f, &c);
        send_start(&c, "postgres", "", 0);
        EXPECT(&c, 'R', "R");
        ScramClientOptions o = {.password = str_from(right ? "secret" : "guess")};
        assert_int_equal(scram_client_init(&scram, &o, &budget, &err), ST_OK);
        assert_int_equal(scram_client_step(&scram, (Str){"", 0}, &out, &err, &result), ST_OK);
        char first[300] = SCRAM_MECHANISM;
        store_be32(first + sizeof SCRAM_MECHANISM, (uint32_t)out.len);
        memcpy(first + sizeof SCRAM_MECHANISM + 4, out.p, out.len);
        send_message(&c, 'p', first, sizeof SCRAM_MECHANISM + 4 + out.len);
        EXPECT(&c, 'R', "R");
        const char *end = c.buf + c.at; /* of the server's first message, "r=...,s=...,i=..." */
        size_t n = 2;
        while (memcmp(end - n, "r=", 2) != 0) {
            n++;
        }
        strbuf_reset(&out);
        assert_int_equal(scram_client_step(&scram, (Str){end - n, n}, &out, &err, &result), ST_OK);
        send_message(&c, 'p', out.p, out.len);
        assert_string_equal(reply(&c, 'Z', PATIENCE_MS), right ? "RRSKZ" : "E!");
        assert_string_equal(c.sqlstate, right ? "" : "28P01");
        scram_client_done(&scram);
        strbuf_done(&out);
        budget_done(&budget);
        hang_up(&c);
    }
}

static void a_lost_client_ends_its_statement_if_asked(void **state)
{
    Fixture *f = *state;
    Client c;
    fake_engine_set(f->engine, "client_connection_check_interval", 1000);
    login(f, &c, "postgres");
    send_wait(f, &c);
    hang_up(&c);
    WAIT_UNTIL(engine_session_count(f->engine) == 0);
}

static void silence_has_limits(void **state)
{
    Fixture *f = *state;
    Client idle, mute;
    fake_engine_set(f->engine, "idle_session_timeout", 100 * 1000);
    fake_engine_set(f->engine, "authentication_timeout", 1000 * 1000);
    login(f, &idle, "postgres");
    dial(f, &mute);
    EXPECT(&idle, 'Z', "E!");
    assert_string_equal(idle.sqlstate, "57P05");
    EXPECT(&mute, 'Z', "!");
    hang_up(&idle);
    hang_up(&mute);
}

static void the_idle_give_memory_back(void **state)
{
    Fixture *f = *state;
    Client c;
    login(f, &c, "postgres");
    WAIT_UNTIL(fake_engine_resting(f->engine) > 0);
    assert_int_equal(fake_engine_resting(f->engine), 1);
    send_query(&c, "rows 1");
    EXPECT(&c, 'Z', "TDCZ");
    hang_up(&c);
}

/* A connection that rests in the middle of a message has it still when the client goes on. */
static void the_idle_keep_half_a_message(void **state)
{
    static const char query[] = "Q\0\0\0\013rows 1";
    Fixture *f = *state;
    Client c;
    login(f, &c, "postgres");
    send_bytes(&c, query, 8);
    WAIT_UNTIL(fake_engine_resting(f->engine) > 0);
    assert_int_equal(fake_engine_resting(f->engine), 1);
    send_bytes(&c, query + 8, sizeof query - 8);
    EXPECT(&c, 'Z', "TDCZ");
    hang_up(&c);
}

/* ---- noise ---- */

static void noise_does_no_harm(void **state)
{
    Fixture *f = *state;
    Rng rng;
    rng_seed(&rng, 7);
    for (int i = 0; i < 300; i++) {
        Client c;
        char bytes[512];
        for (size_t k = 0; k < sizeof bytes; k++) {
            bytes[k] = (char)rng_next(&rng);
        }
        if (i % 3 == 0) {
            dial(f, &c);
            send_bytes(&c, bytes, 1 + rng_next(&rng) % sizeof bytes);
        } else {
            login(f, &c, "postgres");
            static const char types[] = "QPBDECHSXcdfpF?";
            for (int m = 0; m < 8; m++) {
                send_message(&c, types[rng_next(&rng) % (sizeof types - 1)], bytes, rng_next(&rng) % 64);
            }
        }
        hang_up(&c);
    }
    Client c;
    login(f, &c, "postgres");
    send_query(&c, "rows 1");
    EXPECT(&c, 'Z', "TDCZ");
    hang_up(&c);
}

/* ---- crowds ---- */

typedef struct Crowd {
    Fixture *f;
    unsigned seed;
    _Atomic bool done;
} Crowd;

static void crowd_main(void *arg)
{
    enum { CLIENTS = 25, ROUNDS = 400 };
    static const char *const queries[] = {"rows 3", "commit", "rows 1; commit", "spin 2", "notice", "error"};
    Crowd *crowd = arg;
    Client c[CLIENTS];
    Rng rng;
    rng_seed(&rng, crowd->seed);
    for (int i = 0; i < CLIENTS; i++) {
        dial(crowd->f, &c[i]);
        send_start(&c[i], "postgres", "", 0);
        EXPECT(&c[i], 'Z', "RSKZ");
    }
    for (int round = 0; round < ROUNDS; round++) {
        for (int i = 0; i < CLIENTS; i++) {
            send_query(&c[i], queries[rng_next(&rng) % 6]);
        }
        for (int i = 0; i < CLIENTS; i++) {
            const char *letters = reply(&c[i], 'Z', PATIENCE_MS);
            ASSERT(letters[strlen(letters) - 1] == 'Z');
        }
    }
    for (int i = 0; i < CLIENTS; i++) {
        hang_up(&c[i]);
    }
}

/* Commits wait for a log that is slow: their replies are released by another thread, in bursts. */
static void flusher_main(void *arg)
{
    Crowd *crowd = arg;
    while (!atomic_load(&crowd->done)) {
        fake_engine_hold_log(crowd->f->engine);
        os_sleep_us(300);
        fake_engine_release_log(crowd->f->engine, true);
    }
}

static void crowds_are_served(void **state)
{
    enum { THREADS = 3 };
    Crowd log = {.f = *state};
    OsThread *flusher;
    OsThread *threads[THREADS];
    Crowd crowds[THREADS];
    Error err;
    err_clear(&err);
    assert_int_equal(os_thread_start("flusher", flusher_main, &log, &err, &flusher), ST_OK);
    for (unsigned i = 0; i < THREADS; i++) {
        crowds[i] = (Crowd){.f = *state, .seed = i + 1};
        assert_int_equal(os_thread_start("crowd", crowd_main, &crowds[i], &err, &threads[i]), ST_OK);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        os_thread_join(threads[i]);
    }
    atomic_store(&log.done, true);
    os_thread_join(flusher);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(queries_are_answered),
        T(a_full_queue_suspends),
        T(extended_messages_are_answered),
        T(results_come_in_the_format_asked_for),
        T(copy_goes_both_ways),
        T(a_reply_waits_for_the_log),
        T(one_flush_answers_all_who_wait),
        T(a_failed_log_closes_without_a_reply),
        T(long_statements_do_not_hold_up_short_ones),
        T(nobody_can_keep_a_seat),
        T(a_cancel_request_needs_the_key),
        T(terminated_sessions_end),
        T(draining_ends_the_idle_and_lets_the_busy_finish),
        T(the_early_are_told_to_come_back),
        T(strangers_are_refused),
        T(connections_are_limited),
        T(a_password_ends_trust),
        T(a_lost_client_ends_its_statement_if_asked),
        T(silence_has_limits),
        T(the_idle_give_memory_back),
        T(the_idle_keep_half_a_message),
        T(noise_does_no_harm),
        T(crowds_are_served),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
