/*
 * tls/tls_int.h: what the files over libssl share: tls.c (connections), tls_context.c, tls_certificate.c, tls_node.c.
 */
#ifndef RDB_NET_TLS_INT_H
#define RDB_NET_TLS_INT_H

#include <openssl/ssl.h>
#include <stdatomic.h>

#include "tls/tls.h"

struct TlsContext {
    _Atomic uint32_t users;
    Budget *budget;
    SSL_CTX *ssl;
    BIO_METHOD *socket;        /* see tls.c */
    unsigned char offered[64]; /* protocols, as ALPN lists them */
    unsigned offered_bytes;
    bool allows_unnamed; /* tls_context_allow_unnamed */
    bool has_authorities;
    bool omits_sni;
    TlsTrust trust;      /* of a client's */
    EVP_PKEY *authority; /* of a cluster; see tls_node.c */
};

STATUS tls_context_new(const SSL_METHOD *method, Budget *budget, Error *err, TlsContext **out_context);
const SSL *tls_ssl(const Tls *t);
/* Why the library's last call failed, in its words; takes the reason out of its queue. */
const char *tls_reason(char buf[128]);
/* Returns whether the certificate is made out to this host name or address (host_name.c). */
bool tls_names_host(const X509 *certificate, const char *host);
/* How connections read and write. NULL: no memory. */
BIO_METHOD *tls_socket_method(void);

#endif
