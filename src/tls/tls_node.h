/*
 * tls/tls_node.h: certificates and contexts for the nodes of a cluster.
 *
 * All keys are Ed25519. The authority is a key without a certificate of its own, and signs the nodes' certificates directly.
 * A certificate is good if that signature is: there is no chain, no host name and no period of validity, so no clock is read.
 * Its subject is "O=cluster, CN=node".
 */
#ifndef RDB_TLS_TLS_NODE_H
#define RDB_TLS_TLS_NODE_H

#include "tls/tls.h"

enum { TLS_NODE_KEY_BYTES = 32, TLS_SHA256_BYTES = 32 };

void tls_sha256(Str bytes, uint8_t out_digest[TLS_SHA256_BYTES]);
STATUS tls_node_public_key(const uint8_t *private_key, Error *err, uint8_t out_public[TLS_NODE_KEY_BYTES]);

typedef struct TlsNodeName {
    const char *cluster;
    uint64_t node;
    const uint8_t *public_key;
} TlsNodeName;

/* Writes a certificate in DER, of at most `room` bytes. Equal arguments give equal bytes. */
STATUS tls_node_certify(const uint8_t *authority_key, const TlsNodeName *name, Error *err, uint8_t *out_der,
                        size_t room, size_t *out_len);
/* Has the authority with that public key signed the certificate, for exactly this name and key? */
bool tls_node_certificate_is(Str der, const uint8_t *authority_public, const TlsNodeName *name);

typedef struct TlsNodeOptions {
    const uint8_t *authority_public;
    Str certificate;    /* DER; empty for a guest, who can only connect */
    const uint8_t *key; /* its private key */
} TlsNodeOptions;

/* For tls_accept and tls_connect alike, with TLS 1.3. A server must show a good certificate; a client a good one or none. */
STATUS tls_node_context(const TlsNodeOptions *options, Budget *budget, Error *err, TlsContext **out_context);
/* The node that the other side's certificate names, on an open connection; 0 if it has shown none. */
uint64_t tls_node_of(const Tls *t);
/* Has the handshake failed because another authority signed the other side's certificate? */
bool tls_node_is_foreign(const Tls *t);
/* The name that the client has asked for (SNI), also after a failed handshake; NULL = none. */
const char *tls_node_server_name(const Tls *t);

/* For the few connections that are always busy: their 33 kB of buffers are not freed after each record. */
void tls_keep_buffers(Tls *t);

/* For whoever watches the socket while the connection changes hands: tls_free calls `unwatch`. */
void tls_set_watcher(Tls *t, void (*unwatch)(void *watcher), void *watcher);
bool tls_has_watcher(const Tls *t); /* It owns the socket's keepalive settings. False for NULL. */

#endif
