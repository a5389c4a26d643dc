/*
 * peer/identity.c: see identity.h.
 */
#include "peer/identity.h"

#include <stdio.h>

#include "base/try.h"
#include "os/thread.h"
#include "peer/small_file.h"
#include "tls/tls_node.h"

[[gnu::nonstring]] static const char IDENTITY_MAGIC[8] = "RDBNODE1";

typedef struct IdentityFile {
    char magic[8];
    PeerIdentity identity;
} IdentityFile;
STATIC_ASSERT(sizeof(IdentityFile) == 5136, "on-disk format");
STATIC_ASSERT((int)PEER_KEY_BYTES == (int)TLS_NODE_KEY_BYTES, "keys are passed as they are");

PeerDigest peer_digest(Str bytes)
{
    PeerDigest digest;
    tls_sha256(bytes, digest.bytes);
    return digest;
}

bool peer_digest_equals(PeerDigest a, PeerDigest b)
{
    volatile unsigned difference = 0;
    for (size_t i = 0; i < sizeof a.bytes; i++) {
        difference |= (unsigned)(a.bytes[i] ^ b.bytes[i]);
    }
    return difference == 0;
}

void peer_cluster_text(const PeerIdentity *identity, char out_text[PEER_CLUSTER_TEXT_BYTES])
{
    for (size_t i = 0; i < sizeof identity->cluster; i++) {
        (void)snprintf(out_text + 2 * i, 3, "%02x", identity->cluster[i]);
    }
}

/* ---- certificates ---- */

Status peer_public_key(const uint8_t key[PEER_KEY_BYTES], Error *err, PeerPublicKey *out_public)
{
    return tls_node_public_key(key, err, out_public->bytes);
}

Status peer_certify(const PeerIdentity *issuer, NodeId node, const PeerPublicKey *public_key, Error *err,
                    PeerCertificate *out_certificate)
{
    char cluster[PEER_CLUSTER_TEXT_BYTES];
    PeerCertificate made = {0};
    size_t len = 0;
    ASSERT(node != 0 && node != UINT64_MAX);
    peer_cluster_text(issuer, cluster);
    const TlsNodeName name = {cluster, node, public_key->bytes};
    TRY(tls_node_certify(issuer->authority_key, &name, err, made.der, sizeof made.der, &len));
    made.len = (uint32_t)len;
    *out_certificate = made;
    return ST_OK;
}

Status peer_identity_issue(const PeerIdentity *issuer, NodeId node, Error *err, PeerIdentity *out_identity)
{
    PeerIdentity made;
    PeerPublicKey public_key;
    memset(&made, 0, sizeof made);
    made.node = node;
    memcpy(made.cluster, issuer->cluster, sizeof made.cluster);
    memcpy(made.authority_key, issuer->authority_key, sizeof made.authority_key);
    os_random_bytes(made.key, sizeof made.key);
    TRY(peer_public_key(made.key, err, &public_key));
    TRY(peer_certify(issuer, node, &public_key, err, &made.certificate));
    *out_identity = made;
    return ST_OK;
}

Status peer_identity_found(NodeId node, Error *err, PeerIdentity *out_identity)
{
    PeerIdentity authority = {0};
    os_random_bytes(authority.cluster, sizeof authority.cluster);
    os_random_bytes(authority.authority_key, sizeof authority.authority_key);
    return peer_identity_issue(&authority, node, err, out_identity);
}

Status peer_identity_check(const PeerIdentity *identity, Error *err)
{
    char cluster[PEER_CLUSTER_TEXT_BYTES];
    PeerPublicKey own, authority;
    const Str der = {(const char *)identity->certificate.der, identity->certificate.len};
    TRY(peer_public_key(identity->key, err, &own));
    TRY(peer_public_key(identity->authority_key, err, &authority));
    peer_cluster_text(identity, cluster);
    if (identity->node == 0 || der.len > PEER_CERTIFICATE_BYTES_MAX ||
        !tls_node_certificate_is(der, authority.bytes, &(TlsNodeName){cluster, identity->node, own.bytes})) {
        return err_set(err, ST_CORRUPTED, "the certificate of the node does not match its key and its cluster");
    }
    return ST_OK;
}

/* ---- the file ---- */

static bool is_within_bounds(const PeerIdentity *identity)
{
    bool is_good =
        identity->contact_count <= PEER_CONTACTS_MAX && identity->certificate.len <= PEER_CERTIFICATE_BYTES_MAX;
    for (unsigned i = 0; i < PEER_CONTACTS_MAX; i++) {
        is_good = is_good && memchr(identity->contacts[i].address, '\0', PEER_ADDRESS_BYTES) != NULL;
    }
    return is_good;
}

Status peer_identity_load(Vfs *vfs, Error *err, PeerIdentity *out_identity)
{
    IdentityFile file;
    size_t len = 0;
    TRY(peer_file_read(vfs, PEER_IDENTITY_FILE, sizeof file, err, &file, &len));
    if (len != sizeof file || memcmp(file.magic, IDENTITY_MAGIC, sizeof file.magic) != 0 ||
        !is_within_bounds(&file.identity)) {
        return err_set(err, ST_CORRUPTED, "file \"%s\" is not the identity of a node", PEER_IDENTITY_FILE);
    }
    *out_identity = file.identity;
    return ST_OK;
}

Status peer_identity_save(Vfs *vfs, const PeerIdentity *identity, Error *err)
{
    IdentityFile file;
    ASSERT(is_within_bounds(identity));
    memcpy(file.magic, IDENTITY_MAGIC, sizeof file.magic);
    memcpy(&file.identity, identity, sizeof *identity);
    return peer_file_write(vfs, PEER_IDENTITY_FILE, (Str){(const char *)&file, sizeof file}, err);
}
