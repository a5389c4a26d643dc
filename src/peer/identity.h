/*
 * peer/identity.h: who a node is: its key, its certificate, and the cluster's own certificate authority.
 *
 * The first node makes the authority. Every member holds its key, because any of them may be the leader that admits the
 * next node. A node's certificate names the cluster and the node. Certificates do not expire, and no clock is read to
 * check them. Keys are Ed25519, drawn from os_random_bytes, so a simulated run is a function of its seed.
 */
#ifndef RDB_PEER_IDENTITY_H
#define RDB_PEER_IDENTITY_H

#include "base/str.h"
#include "os/file.h"

/* As in Raft. Never 0, and never used again in one cluster. */
typedef uint64_t NodeId;

enum {
    PEER_ADDRESS_BYTES = 264, /* "HOST:PORT" with its zero */
    PEER_KEY_BYTES = 32,
    PEER_CERTIFICATE_BYTES_MAX = 640,
    PEER_CONTACTS_MAX = 16,
    PEER_CLUSTER_TEXT_BYTES = 33,
};

#define PEER_IDENTITY_FILE "rustdb.node"

/* SHA-256. */
typedef struct PeerDigest {
    uint8_t bytes[32];
} PeerDigest;
/* Returns the SHA-256 digest of `bytes`. */
PeerDigest peer_digest(Str bytes);
/* Returns whether two digests are equal. It compares in constant time. */
bool peer_digest_equals(PeerDigest a, PeerDigest b);

typedef struct PeerContact {
    NodeId node;
    char address[PEER_ADDRESS_BYTES];
} PeerContact;

typedef struct PeerCertificate {
    uint32_t len;
    uint8_t der[PEER_CERTIFICATE_BYTES_MAX];
} PeerCertificate;

/* Plain data, which may be copied. It holds secrets. */
typedef struct PeerIdentity {
    NodeId node; /* 0: the node has no certificate yet, and only `next_key` counts */
    uint8_t cluster[16];
    uint8_t key[PEER_KEY_BYTES];
    uint8_t authority_key[PEER_KEY_BYTES];
    /* The key for the next certificate. It is durable before the node asks for one, so a repeated request is the same request. */
    uint8_t next_key[PEER_KEY_BYTES];
    PeerCertificate certificate;
    uint32_t contact_count;
    uint32_t is_rejoining; /* 1: the node has lost its log, and must not take part under this id again */
    PeerContact contacts[PEER_CONTACTS_MAX]; /* the members when it joined */
} PeerIdentity;

/* Makes a new cluster: its id, its authority, and the identity of its first node. */
STATUS peer_identity_found(NodeId node, Error *err, PeerIdentity *out_identity);
/* Makes the identity of another node of the issuer's cluster. For tests: a real node never lets its key leave. */
STATUS peer_identity_issue(const PeerIdentity *issuer, NodeId node, Error *err, PeerIdentity *out_identity);

/* Reads PEER_IDENTITY_FILE. ST_FILE_NOT_FOUND if there is none, XX001 if it is damaged. */
STATUS peer_identity_load(Vfs *vfs, Error *err, PeerIdentity *out_identity);
/* Replaces that file, atomically and durably. */
STATUS peer_identity_save(Vfs *vfs, const PeerIdentity *identity, Error *err);

/* Writes the cluster's id as 32 hexadecimal digits. */
void peer_cluster_text(const PeerIdentity *identity, char out_text[PEER_CLUSTER_TEXT_BYTES]);

/* ---- for joining ---- */

typedef struct PeerPublicKey {
    uint8_t bytes[PEER_KEY_BYTES];
} PeerPublicKey;
/* Derives the public key from a private key. A join token identifies the authority by its public key. */
STATUS peer_public_key(const uint8_t key[PEER_KEY_BYTES], Error *err, PeerPublicKey *out_public);
/* Signs a certificate that makes the owner of the public key that node of the issuer's cluster. */
STATUS peer_certify(const PeerIdentity *issuer, NodeId node, const PeerPublicKey *public_key, Error *err,
                    PeerCertificate *out_certificate);
/* Checks that keys, certificates and ids belong together. Fails with XX001. */
STATUS peer_identity_check(const PeerIdentity *identity, Error *err);

#endif
