/*
 * tls/tls.h: TLS over a non-blocking socket, for the server and the shell. Everything of libssl is behind this header.
 *
 * Key idea: a Tls is to a connection what the socket was before: tls_read and tls_writev answer as net_read and net_writev do, with the same
 * statuses, and never wait. A TlsContext is what connections share: certificate, key, authorities, rules. It is made whole or not at all and
 * never changes, so a reload puts a new one in its place while old connections keep theirs.
 *
 *     handshake (ST_WOULD_BLOCK ...) --ST_OK--> open --read, write--> broken | freed
 *
 * Invariants
 *  T1  Bytes of a connection are read and written through its Tls from the moment it has one; before it is open nothing but the handshake is.
 *  T2  Memory: libssl allocates by itself, so a Tls charges to its budget what one was measured to hold (test_tls asserts it): more while it
 *      shakes hands, less when it is open. Record buffers are given back whenever they are empty; they are not charged.
 *
 * A Tls belongs to one thread at a time; a context to any number.
 */
#ifndef RDB_NET_TLS_H
#define RDB_NET_TLS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"
#include "os/net/socket.h"

enum {
    TLS_SHAKING_BYTES = 80 * 1024, /* charged for a connection until it is open */
    TLS_OPEN_BYTES = 26 * 1024,    /* and from then on; OpenSSL 3.5 holds more than 3.0 */
    TLS_CONTEXT_BYTES = 128 * 1024,
    TLS_BINDING_BYTES_MAX = 64,
};

typedef struct TlsContext TlsContext;
typedef struct Tls Tls;

/* ---- contexts ---- */

/* Texts may be "" for none. Protocol versions: 0 = any, 1..4 = TLS 1.0 .. 1.3. */
typedef struct TlsServerOptions {
    const char *cert_file, *key_file; /* PEM; the certificate with its chain */
    const char *ca_file;              /* authorities of clients' certificates */
    const char *crl_file, *crl_dir;
    const char *ciphers; /* of TLS 1.2 and older */
    const char *curve;
    const char *dh_file;
    int version_min, version_max;
    bool prefer_own_ciphers;
} TlsServerOptions;

/* F0000 with PostgreSQL's texts when a file cannot be read, the key is open to others, or it all does not fit together. */
STATUS tls_server_context(const TlsServerOptions *o, Budget *budget, Error *err, TlsContext **out_context);
/* Adds a protocol that clients may name by ALPN, before the context is used. Without any, it is "postgresql". */
void tls_context_offer(TlsContext *c, const char *protocol);
/* Lets a client that begins with TLS name no protocol. */
void tls_context_allow_unnamed(TlsContext *c);

typedef enum TlsTrust {
    TLS_TRUST_ANY,   /* encrypted, whoever it is */
    TLS_TRUST_CHAIN, /* signed by an authority of ca_file */
    TLS_TRUST_HOST,  /* and made out to the host that was asked for */
} TlsTrust;
typedef struct TlsClientOptions {
    TlsTrust trust;
    const char *ca_file; /* "system": the ones that this machine trusts; unused for TLS_TRUST_ANY */
    const char *crl_file;
    const char *cert_file, *key_file; /* what we show when asked; "" = nothing */
    const char *passphrase, *crl_dir; /* may be NULL */
    int version_min, version_max; /* as for a server */
    bool omits_sni;
} TlsClientOptions;
STATUS tls_client_context(const TlsClientOptions *o, Budget *budget, Error *err, TlsContext **out_context);

TlsContext *tls_context_hold(TlsContext *c);
void tls_context_release(TlsContext *c); /* NULL is allowed */

/*
 * Writes a new key and a certificate for it that nobody else has signed, made out to `localhost`, the loopback addresses and the name of this
 * machine, for ten years. Existing files are an error (ST_OBJECT_IN_USE).
 */
STATUS tls_make_certificate(const char *cert_file, const char *key_file, Error *err);

/* ---- connections ---- */

/*
 * The server's side. `early` are bytes that were read from the socket already: a client that begins with TLS instead of asking first. It must
 * then name a protocol by ALPN, unless the context allows otherwise.
 */
STATUS tls_accept(TlsContext *c, Budget *budget, int fd, Str early, Error *err, Tls **out_tls);
/* The client's side; `host` is a name or address. */
STATUS tls_connect(TlsContext *c, Budget *budget, int fd, const char *host, Error *err, Tls **out_tls);
/* Says goodbye if that is possible at once; the socket is the caller's. NULL is allowed. */
void tls_free(Tls *t);
/* Nothing more is sent, not even the goodbye, so the other side can tell that the stream was cut. */
void tls_abort(Tls *t);

/*
 * Goes on with the handshake: ST_OK when it is done, ST_WOULD_BLOCK when the other side must do something first, or, if tls_wants_write, the
 * socket must take more. Other statuses: it has failed, err says why in one line.
 */
STATUS tls_handshake(Tls *t, Error *err);
/* The protocol that ALPN has settled; empty if the client named none. */
Str tls_protocol(const Tls *t);
bool tls_is_open(const Tls *t); /* false for NULL */
bool tls_wants_write(const Tls *t);

/* The poller has told of the socket. `hung_up`: the other side has closed it, so it is to be read to its end. */
void tls_arrived(Tls *t, bool hung_up);
/* May there be more to read without another event? */
bool tls_may_have_more(const Tls *t);
/*
 * As net_read and net_writev. After ST_WOULD_BLOCK, or when less was taken than offered, the next call must offer the same bytes in the same
 * pieces, wherever they lie now; the last piece may have grown.
 */
STATUS tls_read(Tls *t, void *p, size_t bytes, Error *err, size_t *out_bytes);
STATUS tls_writev(Tls *t, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes);

/* ---- what was agreed on ---- */

void tls_facts(const Tls *t, NetTls *out);
/* Can the server tell whether a client's certificate is good? */
bool tls_has_authorities(const Tls *t);
/* Common name, or the whole distinguished name (RFC 2253), of the other side's certificate. False: none, or it has a zero byte in it. */
bool tls_peer_name(const Tls *t, bool distinguished, StrBuf *out);
/*
 * tls-server-end-point (RFC 5929): the digest of the server's certificate, on both sides. Returns its length; 0: the certificate's signature
 * names no hash (Ed25519), and channels cannot be bound.
 */
size_t tls_binding(const Tls *t, uint8_t out[TLS_BINDING_BYTES_MAX]);

#endif
