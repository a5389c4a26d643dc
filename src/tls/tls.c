/*
 * tls/tls.c: a connection's TLS: handshake, bytes, end.
 *
 * libssl reads and writes through a BIO of ours over os/net/socket.h: with MSG_NOSIGNAL, since the library has no signal handlers, and without a
 * system call when the socket is known to be empty. It reads ahead, so a message costs one call, as without TLS.
 */
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>

#include "tls/tls_int.h"
#include "tls/tls_node.h"
#include "os/net/socket.h"

struct Tls {
    TlsContext *context;
    Budget *budget;
    SSL *ssl;
    size_t charged_bytes;
    int fd;
    bool open;
    bool broken;  /* nothing more can be said or heard */
    bool is_mute; /* the socket has refused a write, but what has arrived before can still be read */
    bool wants_write;
    bool direct;  /* began without asking */
    bool empty;   /* the last read took all there was, and no event has come since */
    bool hung_up; /* so it is to be read to its end */
    bool ended;
    char *host;  /* that the server's certificate must name, or NULL */
    char *early; /* bytes read before TLS began; NULL: none left */
    size_t early_bytes, early_at;
    void (*unwatch)(void *watcher); /* may be NULL */
    void *watcher;
};

/* ---- the socket, as libssl sees it ---- */

static int take_early(Tls *t, char *p, size_t room)
{
    size_t left = t->early_bytes - t->early_at;
    size_t n = left < room ? left : room;
    memcpy(p, t->early + t->early_at, n);
    t->early_at += n;
    if (n == left) {
        mem_free(t->budget, t->early, t->early_bytes);
        t->early = NULL;
    }
    return (int)n;
}

static int socket_read(BIO *b, char *p, int room)
{
    Tls *t = BIO_get_data(b);
    size_t n = 0;
    BIO_clear_retry_flags(b);
    if (room <= 0) {
        return 0;
    }
    if (t->early != NULL) {
        return take_early(t, p, (size_t)room);
    }
    Status st = t->empty ? ST_WOULD_BLOCK : net_read(t->fd, p, (size_t)room, NULL, &n);
    if (st == ST_OK) {
        t->empty = n < (size_t)room && !t->hung_up;
        return (int)n;
    }
    if (st == ST_WOULD_BLOCK) {
        t->empty = true;
        BIO_set_retry_read(b);
        return -1;
    }
    t->ended = true;
    return 0;
}

static int socket_write(BIO *b, const char *p, int bytes)
{
    const Tls *t = BIO_get_data(b);
    size_t n = 0;
    BIO_clear_retry_flags(b);
    Status st = net_write(t->fd, p, (size_t)bytes, NULL, &n);
    if (st == ST_OK) {
        return (int)n;
    }
    if (st == ST_WOULD_BLOCK) {
        BIO_set_retry_write(b);
    }
    return -1;
}

static long socket_control(BIO *b, int command, long number, void *p)
{
    const Tls *t = BIO_get_data(b);
    (void)number;
    (void)p;
    return command == BIO_CTRL_FLUSH || (command == BIO_CTRL_EOF && t->ended);
}

BIO_METHOD *tls_socket_method(void)
{
    BIO_METHOD *m = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "connection");
    if (m != NULL && (!BIO_meth_set_read(m, socket_read) || !BIO_meth_set_write(m, socket_write) ||
                      !BIO_meth_set_ctrl(m, socket_control))) {
        BIO_meth_free(m);
        m = NULL;
    }
    return m;
}

/* ---- begin and end ---- */

static MUST_CHECK bool give_socket(Tls *t)
{
    t->ssl = SSL_new(t->context->ssl);
    BIO *b = t->ssl != NULL ? BIO_new(t->context->socket) : NULL;
    if (b == NULL) {
        return false;
    }
    BIO_set_data(b, t);
    BIO_set_init(b, 1);
    SSL_set_bio(t->ssl, b, b); /* it is the SSL's from here on */
    return true;
}

static Status begin(TlsContext *c, Budget *budget, int fd, Error *err, Tls **out_tls)
{
    Tls *t = mem_alloc0(budget, sizeof *t);
    if (t == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    t->context = tls_context_hold(c);
    t->budget = budget;
    t->fd = fd;
    if (budget_charge(budget, TLS_SHAKING_BYTES)) {
        t->charged_bytes = TLS_SHAKING_BYTES;
    }
    ERR_clear_error();
    if (t->charged_bytes == 0 || !give_socket(t)) {
        tls_free(t);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    *out_tls = t;
    return ST_OK;
}

Status tls_accept(TlsContext *c, Budget *budget, int fd, Str early, Error *err, Tls **out_tls)
{
    Tls *t = NULL;
    Status st = begin(c, budget, fd, err, &t);
    if (st != ST_OK) {
        return st;
    }
    if (early.len > 0) {
        t->early = mem_alloc(budget, early.len);
        if (t->early == NULL) {
            tls_free(t);
            return err_set(err, ST_OUT_OF_MEMORY, NULL);
        }
        memcpy(t->early, early.p, early.len);
        t->early_bytes = early.len;
        t->direct = true;
    }
    SSL_set_accept_state(t->ssl);
    *out_tls = t;
    return ST_OK;
}

/* Called for each certificate of the chain, and last for the server's own. */
static int verify_host(int is_valid, X509_STORE_CTX *store)
{
    const Tls *t = SSL_get_app_data(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    if (is_valid == 0 || X509_STORE_CTX_get_error_depth(store) > 0 ||
        tls_names_host(X509_STORE_CTX_get0_cert(store), t->host)) {
        return is_valid;
    }
    X509_STORE_CTX_set_error(store, net_addr_parse(t->host, &(NetAddr){0}) ? X509_V_ERR_IP_ADDRESS_MISMATCH
                                                                           : X509_V_ERR_HOSTNAME_MISMATCH);
    return 0;
}

/* Addresses are not named to the server (RFC 6066, section 3). */
static MUST_CHECK bool expect_host(Tls *t, const char *host)
{
    const bool is_address = net_addr_parse(host, &(NetAddr){0});
    if (!is_address && !t->context->omits_sni && SSL_set_tlsext_host_name(t->ssl, host) != 1) {
        return false;
    }
    if (t->context->trust != TLS_TRUST_HOST) {
        return true;
    }
    t->host = OPENSSL_strdup(host);
    SSL_set_verify(t->ssl, SSL_VERIFY_PEER, verify_host);
    return t->host != NULL && SSL_set_app_data(t->ssl, t) == 1;
}

Status tls_connect(TlsContext *c, Budget *budget, int fd, const char *host, Error *err, Tls **out_tls)
{
    Tls *t = NULL;
    Status st = begin(c, budget, fd, err, &t);
    if (st != ST_OK) {
        return st;
    }
    if (!expect_host(t, host)) {
        tls_free(t);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    SSL_set_connect_state(t->ssl);
    *out_tls = t;
    return ST_OK;
}

void tls_abort(Tls *t)
{
    t->broken = true;
}

void tls_free(Tls *t)
{
    if (t == NULL) {
        return;
    }
    if (t->open && !t->broken && !t->is_mute) {
        ERR_clear_error();
        (void)SSL_shutdown(t->ssl); /* "close notify"; nobody waits for the other side's */
    }
    if (t->unwatch != NULL) {
        t->unwatch(t->watcher);
    }
    SSL_free(t->ssl);
    OPENSSL_free(t->host);
    if (t->early != NULL) {
        mem_free(t->budget, t->early, t->early_bytes);
    }
    budget_release(t->budget, t->charged_bytes);
    tls_context_release(t->context);
    mem_free(t->budget, t, sizeof *t);
}

/* ---- outcomes ---- */

const char *tls_reason(char buf[128])
{
    unsigned long code = ERR_get_error();
    const char *text = ERR_reason_error_string(code);
    if (code == 0) {
        return "no SSL error reported";
    }
    if (ERR_SYSTEM_ERROR(code)) {
        return strerror_r(ERR_GET_REASON(code), buf, 128);
    }
    if (text == NULL) {
        snprintf(buf, 128, "SSL error code %lu", code);
        return buf;
    }
    return text;
}

/* A certificate that was not found good is what people meet most: the plain reason does not say what is wrong with it. */
static Status refused(const Tls *t, Error *err)
{
    char buf[128];
    const char *reason = tls_reason(buf);
    long verdict = SSL_get_verify_result(t->ssl);
    return verdict == X509_V_OK
               ? err_set(err, ST_CONNECTION_FAILURE, "%s", reason)
               : err_set(err, ST_CONNECTION_FAILURE, "%s: %s", reason, X509_verify_cert_error_string(verdict));
}

/* Of a call that did not succeed. */
static Status outcome(Tls *t, int result, Error *err)
{
    t->wants_write = false;
    switch (SSL_get_error(t->ssl, result)) {
    case SSL_ERROR_WANT_READ: return ST_WOULD_BLOCK;
    case SSL_ERROR_WANT_WRITE: t->wants_write = true; return ST_WOULD_BLOCK;
    case SSL_ERROR_ZERO_RETURN: return ST_END;
    case SSL_ERROR_SSL: t->broken = true; return t->ended ? ST_END : refused(t, err);
    default: t->broken = true; return ST_END; /* the socket has failed */
    }
}

const SSL *tls_ssl(const Tls *t)
{
    return t->ssl;
}

bool tls_is_open(const Tls *t)
{
    return t != NULL && t->open;
}

bool tls_has_authorities(const Tls *t)
{
    return t->context->has_authorities;
}

bool tls_wants_write(const Tls *t)
{
    return t->wants_write;
}

/* ---- handshake ---- */

static Status check_protocol(Tls *t, Error *err)
{
    const unsigned char *name;
    unsigned n = 0;
    SSL_get0_alpn_selected(t->ssl, &name, &n);
    if (t->direct && n == 0 && !t->context->allows_unnamed) {
        t->broken = true;
        return err_set(err, ST_CONNECTION_FAILURE,
                       "received direct SSL connection request without ALPN protocol negotiation extension");
    }
    return ST_OK;
}

Str tls_protocol(const Tls *t)
{
    const unsigned char *name;
    unsigned n = 0;
    SSL_get0_alpn_selected(t->ssl, &name, &n);
    return (Str){n > 0 ? (const char *)name : "", n};
}

Status tls_handshake(Tls *t, Error *err)
{
    ASSERT(!t->open && !t->broken);
    ERR_clear_error();
    int result = SSL_do_handshake(t->ssl);
    if (result != 1) {
        Status st = outcome(t, result, err);
        return st == ST_END ? err_set(err, ST_CONNECTION_FAILURE, "EOF detected") : st;
    }
    Status st = check_protocol(t, err);
    if (st == ST_OK) {
        t->open = true;
        t->wants_write = false;
        budget_release(t->budget, t->charged_bytes - TLS_OPEN_BYTES); /* T2 */
        t->charged_bytes = TLS_OPEN_BYTES;
    }
    return st;
}

/* ---- bytes ---- */

void tls_arrived(Tls *t, bool hung_up)
{
    t->empty = false;
    t->hung_up |= hung_up;
}

bool tls_may_have_more(const Tls *t)
{
    return !t->empty || SSL_has_pending(t->ssl) == 1;
}

/* ERR_clear_error frees the texts of all 16 places in the queue, even if it is empty. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0) {
        ERR_clear_error();
    }
}

void tls_keep_buffers(Tls *t)
{
    SSL_clear_mode(t->ssl, SSL_MODE_RELEASE_BUFFERS);
}

void tls_set_watcher(Tls *t, void (*unwatch)(void *watcher), void *watcher)
{
    t->unwatch = unwatch;
    t->watcher = watcher;
}

bool tls_has_watcher(const Tls *t)
{
    return t != NULL && t->unwatch != NULL;
}

Status tls_read(Tls *t, void *p, size_t bytes, Error *err, size_t *out_bytes)
{
    ASSERT(t->open);
    if (t->broken) {
        return ST_END;
    }
    forget_errors();
    int result = SSL_read_ex(t->ssl, p, bytes, out_bytes);
    return result == 1 ? ST_OK : outcome(t, result, err);
}

Status tls_writev(Tls *t, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes)
{
    size_t sent = 0;
    ASSERT(t->open);
    if (t->broken || t->is_mute) {
        return ST_END;
    }
    for (unsigned i = 0; i < n; i++) {
        for (size_t at = 0; at < iov[i].iov_len;) {
            size_t part = 0;
            forget_errors();
            int result = SSL_write_ex(t->ssl, (const char *)iov[i].iov_base + at, iov[i].iov_len - at, &part);
            if (result != 1) {
                t->is_mute = SSL_get_error(t->ssl, result) == SSL_ERROR_SYSCALL;
                Status st = t->is_mute ? ST_END : outcome(t, result, err);
                if (st == ST_WOULD_BLOCK && sent > 0) {
                    *out_bytes = sent; /* the next call meets it again */
                    return ST_OK;
                }
                return st;
            }
            at += part;
            sent += part;
        }
    }
    *out_bytes = sent;
    return ST_OK;
}
