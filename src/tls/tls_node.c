/*
 * tls/tls_node.c: see tls_node.h.
 */
#include "tls/tls_node.h"

#include <inttypes.h>
#include <openssl/err.h>
#include <openssl/sha.h>
#include <stdio.h>

#include "base/try.h"
#include "tls/tls_int.h"

enum { NUMBER_BYTES = 24 };

static Status library_failed(Error *err, const char *doing)
{
    char buf[128];
    return err_set(err, ST_INTERNAL, "could not %s: %s", doing, tls_reason(buf));
}

/* ---- keys ---- */

void tls_sha256(Str bytes, uint8_t out_digest[TLS_SHA256_BYTES])
{
    const unsigned char *made = SHA256((const unsigned char *)bytes.p, bytes.len, out_digest);
    ASSERT(made != NULL);
}

static EVP_PKEY *private_key_of(const uint8_t *bytes)
{
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, bytes, TLS_NODE_KEY_BYTES);
}

static EVP_PKEY *public_key_of(const uint8_t *bytes)
{
    return EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, bytes, TLS_NODE_KEY_BYTES);
}

Status tls_node_public_key(const uint8_t *private_key, Error *err, uint8_t out_public[TLS_NODE_KEY_BYTES])
{
    size_t len = TLS_NODE_KEY_BYTES;
    ERR_clear_error();
    EVP_PKEY *key = private_key_of(private_key);
    const bool is_made = key != NULL && EVP_PKEY_get_raw_public_key(key, out_public, &len) == 1;
    EVP_PKEY_free(key);
    return is_made ? ST_OK : library_failed(err, "derive a public key");
}

/* ---- certificates ---- */

static bool fill_name(X509_NAME *name, const char *cluster, const char *common)
{
    const unsigned char *texts[] = {(const unsigned char *)cluster, (const unsigned char *)common};
    return X509_NAME_add_entry_by_NID(name, NID_organizationName, MBSTRING_UTF8, texts[0], -1, -1, 0) == 1 &&
           X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_UTF8, texts[1], -1, -1, 0) == 1;
}

/* The end of validity is the one that RFC 5280, section 4.1.2.5, gives to a certificate that never expires. */
static bool fill(X509 *c, const TlsNodeName *name, EVP_PKEY *key)
{
    char number[NUMBER_BYTES];
    (void)snprintf(number, sizeof number, "%" PRIu64, name->node);
    return X509_set_version(c, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(c), name->node) == 1 &&
           ASN1_TIME_set_string_X509(X509_getm_notBefore(c), "19700101000000Z") == 1 &&
           ASN1_TIME_set_string_X509(X509_getm_notAfter(c), "99991231235959Z") == 1 &&
           fill_name(X509_get_subject_name(c), name->cluster, number) &&
           fill_name(X509_get_issuer_name(c), name->cluster, "authority") && X509_set_pubkey(c, key) == 1;
}

Status tls_node_certify(const uint8_t *authority_key, const TlsNodeName *name, Error *err, uint8_t *out_der,
                        size_t room, size_t *out_len)
{
    ERR_clear_error();
    EVP_PKEY *authority = private_key_of(authority_key);
    EVP_PKEY *key = public_key_of(name->public_key);
    X509 *c = X509_new();
    const bool is_signed =
        authority != NULL && key != NULL && c != NULL && fill(c, name, key) && X509_sign(c, authority, NULL) > 0;
    const int len = is_signed ? i2d_X509(c, NULL) : 0;
    const bool is_written = len > 0 && (size_t)len <= room && i2d_X509(c, &out_der) == len;
    X509_free(c);
    EVP_PKEY_free(key);
    EVP_PKEY_free(authority);
    if (!is_written) {
        return library_failed(err, "make a certificate");
    }
    *out_len = (size_t)len;
    return ST_OK;
}

static Str subject_part(const X509 *c, int what)
{
    const X509_NAME *name = X509_get_subject_name(c);
    const int at = X509_NAME_get_index_by_NID(name, what, -1);
    if (at < 0) {
        return STR_LIT("");
    }
    const ASN1_STRING *text = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at));
    return (Str){(const char *)ASN1_STRING_get0_data(text), (size_t)ASN1_STRING_length(text)};
}

static uint64_t named_node(const X509 *c)
{
    const Str digits = subject_part(c, NID_commonName);
    uint64_t node = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (!ascii_digit(digits.p[i]) || __builtin_mul_overflow(node, 10, &node) ||
            __builtin_add_overflow(node, digits.p[i] - '0', &node)) {
            return 0;
        }
    }
    return node == UINT64_MAX ? 0 : node;
}

bool tls_node_certificate_is(Str der, const uint8_t *authority_public, const TlsNodeName *name)
{
    const unsigned char *p = (const unsigned char *)der.p;
    X509 *c = d2i_X509(NULL, &p, (long)der.len);
    EVP_PKEY *authority = public_key_of(authority_public);
    EVP_PKEY *key = public_key_of(name->public_key);
    const bool is_good = c != NULL && authority != NULL && key != NULL && X509_verify(c, authority) == 1 &&
                         X509_get0_pubkey(c) != NULL && EVP_PKEY_eq(X509_get0_pubkey(c), key) == 1 &&
                         named_node(c) == name->node &&
                         str_eq(subject_part(c, NID_organizationName), str_from(name->cluster));
    EVP_PKEY_free(key);
    EVP_PKEY_free(authority);
    X509_free(c);
    ERR_clear_error();
    return is_good;
}

/* ---- connections ---- */

/* Takes the place of the library's whole verification. The handshake itself proves that the other side has the key. */
static int verify_node(X509_STORE_CTX *store, void *arg)
{
    const TlsContext *context = arg;
    X509 *c = X509_STORE_CTX_get0_cert(store);
    if (c == NULL || X509_verify(c, context->authority) != 1 || named_node(c) == 0) {
        ERR_clear_error();
        X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_UNTRUSTED);
        return 0;
    }
    return 1;
}

static bool use_certificate(SSL_CTX *ssl, const TlsNodeOptions *options)
{
    const unsigned char *der = (const unsigned char *)options->certificate.p;
    EVP_PKEY *key = private_key_of(options->key);
    const bool is_used = key != NULL && SSL_CTX_use_certificate_ASN1(ssl, (int)options->certificate.len, der) == 1 &&
                         SSL_CTX_use_PrivateKey(ssl, key) == 1;
    EVP_PKEY_free(key);
    return is_used;
}

Status tls_node_context(const TlsNodeOptions *options, Budget *budget, Error *err, TlsContext **out_context)
{
    TlsContext *c = NULL;
    TRY(tls_context_new(TLS_method(), budget, err, &c));
    c->authority = public_key_of(options->authority_public);
    SSL_CTX_set_options(c->ssl, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(c->ssl, 0);
    SSL_CTX_set_mode(c->ssl, SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_verify(c->ssl, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_cert_verify_callback(c->ssl, verify_node, c);
    if (c->authority == NULL || SSL_CTX_set_min_proto_version(c->ssl, TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(c->ssl, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384") != 1 ||
        (options->certificate.len > 0 && !use_certificate(c->ssl, options))) {
        const Status st = library_failed(err, "set up TLS between nodes");
        tls_context_release(c);
        return st;
    }
    *out_context = c;
    return ST_OK;
}

uint64_t tls_node_of(const Tls *t)
{
    ASSERT(tls_is_open(t));
    const X509 *c = SSL_get0_peer_certificate(tls_ssl(t));
    return c != NULL && SSL_get_verify_result(tls_ssl(t)) == X509_V_OK ? named_node(c) : 0;
}

bool tls_node_is_foreign(const Tls *t)
{
    return SSL_get_verify_result(tls_ssl(t)) == X509_V_ERR_CERT_UNTRUSTED;
}

const char *tls_node_server_name(const Tls *t)
{
    return SSL_get_servername(tls_ssl(t), TLSEXT_NAMETYPE_host_name);
}
