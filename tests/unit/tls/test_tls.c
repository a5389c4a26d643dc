/*
 * TLS without a server: both ends in one thread over a socket pair. What a connection holds, bytes in every portion, libssl without memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <cmocka.h>
#include <openssl/crypto.h>

#include "base/rng.h"
#include "tls/tls.h"

/* ---- libssl's memory, counted ---- */

enum { HEAD_BYTES = 16 };
static bool at_server; /* who allocates */
static int64_t held[2], most[2];
static int64_t countdown = -1; /* of the server's allocations; the one that brings it to 0 fails */
static bool fired;

static void *count_alloc(size_t bytes, const char *file, int line)
{
    (void)file;
    (void)line;
    if (at_server && countdown > 0 && --countdown == 0) {
        fired = true;
        return NULL;
    }
    char *p = malloc(bytes + HEAD_BYTES);
    if (p != NULL) {
        memcpy(p, &(size_t){bytes}, sizeof(size_t));
        p[8] = (char)at_server;
        held[at_server] += (int64_t)bytes;
        most[at_server] = held[at_server] > most[at_server] ? held[at_server] : most[at_server];
        p += HEAD_BYTES;
    }
    return p;
}

static void count_free(void *q, const char *file, int line)
{
    char *p = q;
    size_t bytes;
    (void)file;
    (void)line;
    if (p != NULL) {
        p -= HEAD_BYTES;
        memcpy(&bytes, p, sizeof bytes);
        held[(int)p[8]] -= (int64_t)bytes;
        free(p);
    }
}

static void *count_realloc(void *q, size_t bytes, const char *file, int line)
{
    size_t old = 0;
    void *new = count_alloc(bytes, file, line);
    if (new != NULL && q != NULL) {
        memcpy(&old, (char *)q - HEAD_BYTES, sizeof old);
        memcpy(new, q, old < bytes ? old : bytes);
        count_free(q, file, line);
    }
    return new;
}

/* ---- two ends ---- */

typedef struct Fixture {
    char folder[64], cert[96], key[96];
    Budget budget;
    Error err;
    TlsContext *server, *client;
} Fixture;

static int begin(void **state)
{
    Fixture *f = calloc(1, sizeof *f);
    budget_init(&f->budget, "test", NULL, 0, 0);
    strcpy(f->folder, "/tmp/rustdb-tls-XXXXXX");
    assert_non_null(mkdtemp(f->folder));
    snprintf(f->cert, sizeof f->cert, "%s/crt", f->folder);
    snprintf(f->key, sizeof f->key, "%s/key", f->folder);
    assert_int_equal(tls_make_certificate(f->cert, f->key, &f->err), ST_OK);
    assert_int_equal(tls_make_certificate(f->cert, f->key, &f->err), ST_OBJECT_IN_USE);
    err_clear(&f->err);
    const TlsServerOptions so = {.cert_file = f->cert,
                                 .key_file = f->key,
                                 .ca_file = "",
                                 .crl_file = "",
                                 .crl_dir = "",
                                 .ciphers = "HIGH:!aNULL",
                                 .curve = "prime256v1",
                                 .dh_file = "",
                                 .version_min = 3};
    const TlsClientOptions co = {
        .trust = TLS_TRUST_HOST, .ca_file = f->cert, .crl_file = "", .cert_file = "", .key_file = ""};
    assert_int_equal(tls_server_context(&so, &f->budget, &f->err, &f->server), ST_OK);
    assert_int_equal(tls_client_context(&co, &f->budget, &f->err, &f->client), ST_OK);
    *state = f;
    return 0;
}

static int end(void **state)
{
    Fixture *f = *state;
    tls_context_release(f->server);
    tls_context_release(f->client);
    unlink(f->cert);
    unlink(f->key);
    rmdir(f->folder);
    budget_done(&f->budget);
    free(f);
    return 0;
}

typedef struct Pair {
    int fd[2]; /* client, server */
    Tls *tls[2];
} Pair;

static void pair_close(Pair *p)
{
    for (int i = 0; i < 2; i++) {
        at_server = i == 1;
        tls_free(p->tls[i]);
        close(p->fd[i]);
    }
    at_server = false;
}

static Status step(Fixture *f, Pair *p, int side)
{
    if (tls_is_open(p->tls[side])) {
        return ST_OK;
    }
    at_server = side == 1;
    err_clear(&f->err);
    tls_arrived(p->tls[side], false);
    Status st = tls_handshake(p->tls[side], &f->err);
    at_server = false;
    return st;
}

/* Whatever comes of it, the pair is to be closed. */
static Status pair_open(Fixture *f, Pair *p)
{
    *p = (Pair){0};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, p->fd), 0);
    assert_int_equal(tls_connect(f->client, &f->budget, p->fd[0], "localhost", &f->err, &p->tls[0]), ST_OK);
    at_server = true;
    Status st = tls_accept(f->server, &f->budget, p->fd[1], (Str){"", 0}, &f->err, &p->tls[1]);
    at_server = false;
    for (int i = 0; st == ST_OK && i < 20; i++) {
        Status there = step(f, p, 0);
        st = step(f, p, 1);
        if (st == ST_OK && there == ST_OK) {
            return ST_OK;
        }
        st = st == ST_WOULD_BLOCK ? ST_OK : st;
        if (there != ST_OK && there != ST_WOULD_BLOCK) {
            return there;
        }
    }
    return st;
}

static void a_connection_is_charged_what_it_holds(void **state)
{
    enum { PAIRS = 50 };
    Fixture *f = *state;
    static Pair pairs[PAIRS];
    assert_int_equal(pair_open(f, &pairs[0]), ST_OK); /* what libssl loads once is loaded */
    int64_t before = most[1] = held[1];
    size_t charged = budget_used(&f->budget);
    assert_int_equal(pair_open(f, &pairs[1]), ST_OK);
    print_message("# a handshake takes %lld bytes of libssl\n", (long long)(most[1] - before));
    assert_in_range(most[1] - before, TLS_SHAKING_BYTES / 4, TLS_SHAKING_BYTES); /* T2 */
    for (int i = 2; i < PAIRS; i++) {
        assert_int_equal(pair_open(f, &pairs[i]), ST_OK);
    }
    int64_t each = (held[1] - before) / (PAIRS - 1);
    print_message("# an open connection holds %lld bytes of libssl\n", (long long)each);
    assert_in_range(each, TLS_OPEN_BYTES / 4, TLS_OPEN_BYTES); /* T2 */
    assert_true(budget_used(&f->budget) - charged >= 2 * (PAIRS - 1) * (size_t)TLS_OPEN_BYTES);
    for (int i = 0; i < PAIRS; i++) {
        pair_close(&pairs[i]);
    }
}

static void bytes_arrive_whole_in_every_portion(void **state)
{
    enum { BYTES = 3 << 20, PIECE = 50021 }; /* chunks of the output queue: their ends do not move */
    Fixture *f = *state;
    Pair p;
    Rng rng;
    rng_seed(&rng, 7);
    char *data = malloc(BYTES), *got = malloc(BYTES);
    for (size_t i = 0; i < BYTES; i++) {
        data[i] = (char)rng_next(&rng);
    }
    assert_int_equal(pair_open(f, &p), ST_OK);
    for (size_t sent = 0, read = 0; read < BYTES;) {
        size_t n = 0, left = BYTES - sent, cut = PIECE - sent % PIECE;
        cut = cut < left ? cut : left;
        struct iovec parts[2] = {{data + sent, cut}, {data + sent + cut, left - cut < PIECE ? left - cut : PIECE}};
        Status st = sent < BYTES ? tls_writev(p.tls[1], parts, 2, &f->err, &n) : ST_WOULD_BLOCK;
        assert_true(st == ST_OK || st == ST_WOULD_BLOCK);
        sent += st == ST_OK ? n : 0;
        tls_arrived(p.tls[0], false);
        for (size_t room; read < BYTES; read += n) {
            room = 1 + rng_next(&rng) % 20000;
            room = room < BYTES - read ? room : BYTES - read;
            st = tls_read(p.tls[0], got + read, room, &f->err, &n);
            if (st != ST_OK) {
                assert_int_equal(st, ST_WOULD_BLOCK);
                break;
            }
        }
    }
    assert_memory_equal(data, got, BYTES);
    free(data);
    free(got);
    pair_close(&p);
}

static void an_end_is_an_end(void **state)
{
    Fixture *f = *state;
    Pair p;
    char c;
    size_t n;
    assert_int_equal(pair_open(f, &p), ST_OK);
    tls_free(p.tls[1]); /* with a goodbye */
    p.tls[1] = NULL;
    tls_arrived(p.tls[0], false);
    assert_int_equal(tls_read(p.tls[0], &c, 1, &f->err, &n), ST_END);
    pair_close(&p);
    assert_int_equal(pair_open(f, &p), ST_OK);
    shutdown(p.fd[1], SHUT_WR); /* without */
    tls_arrived(p.tls[0], true);
    assert_int_equal(tls_read(p.tls[0], &c, 1, &f->err, &n), ST_END);
    assert_int_equal(tls_read(p.tls[0], &c, 1, &f->err, &n), ST_END);
    pair_close(&p);
}

static void both_sides_bind_the_same_certificate(void **state)
{
    Fixture *f = *state;
    Pair p;
    uint8_t ours[TLS_BINDING_BYTES_MAX], theirs[TLS_BINDING_BYTES_MAX];
    assert_int_equal(pair_open(f, &p), ST_OK);
    assert_int_equal(tls_binding(p.tls[0], ours), 32);
    assert_int_equal(tls_binding(p.tls[1], theirs), 32);
    assert_memory_equal(ours, theirs, 32);
    pair_close(&p);
}

/* Whichever allocation of libssl fails: an error, nothing lost, and the next connection works. */
static void libssl_may_have_no_memory(void **state)
{
    Fixture *f = *state;
    Pair p;
    int failures = 0;
    assert_int_equal(pair_open(f, &p), ST_OK);
    pair_close(&p);
    int64_t before = held[1];
    for (int64_t n = 1;; n++) {
        fired = false;
        countdown = n;
        Status st = pair_open(f, &p);
        countdown = -1;
        failures += st != ST_OK;
        pair_close(&p);
        if (!fired) {
            assert_int_equal(st, ST_OK);
            break;
        }
    }
    print_message("# %d failed handshakes\n", failures);
    assert_true(failures > 50);
    assert_true(held[1] - before < 4096); /* its error queue keeps some texts */
    assert_int_equal(pair_open(f, &p), ST_OK);
    pair_close(&p);
}

int main(void)
{
    if (CRYPTO_set_mem_functions(count_alloc, count_realloc, count_free) != 1) {
        return 1;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_connection_is_charged_what_it_holds),
        cmocka_unit_test(bytes_arrive_whole_in_every_portion),
        cmocka_unit_test(an_end_is_an_end),
        cmocka_unit_test(both_sides_bind_the_same_certificate),
        cmocka_unit_test(libssl_may_have_no_memory),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
