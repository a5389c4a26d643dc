/*
 * tls/tls_certificate.c: what certificates say, and one of our own for a server that has none.
 */
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>
#include <unistd.h>

#include "tls/tls_int.h"

/* ---- the other side's ---- */

enum { NAME_BYTES = sizeof((NetTls *)NULL)->subject };

/* "/CN=x/O=y", as PostgreSQL writes names into pg_stat_ssl. */
static void write_name(X509_NAME *name, char *out)
{
    char *text = NULL;
    BIO *b = BIO_new(BIO_s_mem());
    for (int i = 0; b != NULL && i < X509_NAME_entry_count(name); i++) {
        const X509_NAME_ENTRY *e = X509_NAME_get_entry(name, i);
        BIO_printf(b, "/%s=", OBJ_nid2sn(OBJ_obj2nid(X509_NAME_ENTRY_get_object(e))));
        ASN1_STRING_print_ex(b, X509_NAME_ENTRY_get_data(e),
                             (ASN1_STRFLGS_RFC2253 & ~ASN1_STRFLGS_ESC_MSB) | ASN1_STRFLGS_UTF8_CONVERT);
    }
    long n = b != NULL ? BIO_get_mem_data(b, &text) : 0;
    n = n > 0 ? (long)utf8_clip(text, (size_t)n, NAME_BYTES - 1) : 0;
    memcpy(out, n > 0 ? text : "", (size_t)n);
    out[n] = '\0';
    BIO_free(b);
}

static void write_serial(const X509 *certificate, char *out)
{
    BIGNUM *n = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
    char *text = n != NULL ? BN_bn2dec(n) : NULL;
    if (text != NULL) {
        snprintf(out, NAME_BYTES, "%s", text);
    }
    OPENSSL_free(text);
    BN_free(n);
}

void tls_facts(const Tls *t, NetTls *out)
{
    const SSL *ssl = tls_ssl(t);
    const X509 *certificate = SSL_get0_peer_certificate(ssl);
    memset(out, 0, sizeof *out);
    snprintf(out->version, sizeof out->version, "%s", SSL_get_version(ssl));
    snprintf(out->cipher, sizeof out->cipher, "%s", SSL_get_cipher(ssl));
    out->bits = SSL_get_cipher_bits(ssl, NULL);
    if (certificate != NULL && SSL_get_verify_result(ssl) == X509_V_OK) {
        out->has_certificate = true;
        write_name(X509_get_subject_name(certificate), out->subject);
        write_name(X509_get_issuer_name(certificate), out->issuer);
        write_serial(certificate, out->serial);
    }
}

static bool append_common_name(X509_NAME *name, StrBuf *out)
{
    int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
    unsigned char *text = NULL;
    int n = at >= 0 ? ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at))) : -1;
    if (n > 0) {
        strbuf_append(out, text, (size_t)n);
    }
    OPENSSL_free(text);
    return n > 0;
}

static bool append_distinguished_name(X509_NAME *name, StrBuf *out)
{
    char *text;
    BIO *b = BIO_new(BIO_s_mem());
    long n = b != NULL && X509_NAME_print_ex(b, name, 0, XN_FLAG_RFC2253) >= 0 ? BIO_get_mem_data(b, &text) : 0;
    if (n > 0) {
        strbuf_append(out, text, (size_t)n);
    }
    BIO_free(b);
    return n > 0;
}

bool tls_peer_name(const Tls *t, bool distinguished, StrBuf *out)
{
    size_t before = out->len;
    X509 *certificate = SSL_get0_peer_certificate(tls_ssl(t));
    X509_NAME *name = certificate != NULL ? X509_get_subject_name(certificate) : NULL;
    bool found = name != NULL && (distinguished ? append_distinguished_name(name, out) : append_common_name(name, out));
    /* CVE-2009-4034: "postgres\0.example.com" is not postgres. */
    return found && !out->failed && memchr(out->p + before, '\0', out->len - before) == NULL;
}

size_t tls_binding(const Tls *t, uint8_t out[TLS_BINDING_BYTES_MAX])
{
    const SSL *ssl = tls_ssl(t);
    const X509 *certificate = SSL_is_server(ssl) ? SSL_get_certificate(ssl) : SSL_get0_peer_certificate(ssl);
    int hash = NID_undef;
    unsigned n = 0;
    if (certificate == NULL || X509_get_signature_info((X509 *)(uintptr_t)certificate, &hash, NULL, NULL, NULL) != 1 ||
        hash == NID_undef) {
        ERR_clear_error();
        return 0;
    }
    /* RFC 5929, section 4.1: never a weak one. */
    const EVP_MD *md = hash == NID_md5 || hash == NID_sha1 ? EVP_sha256() : EVP_get_digestbynid(hash);
    return md != NULL && X509_digest(certificate, md, out, &n) == 1 ? n : 0;
}

/* ---- our own ---- */

enum { VALID_S = 10 * 365 * 24 * 3600, SERIAL_BITS = 127 };

static bool add_extension(X509 *c, int what, const char *value)
{
    X509V3_CTX context;
    X509V3_set_ctx(&context, c, c, NULL, NULL, 0);
    X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, &context, what, value);
    bool added = e != NULL && X509_add_ext(c, e, -1) == 1;
    X509_EXTENSION_free(e);
    return added;
}

static bool set_serial(X509 *c)
{
    BIGNUM *n = BN_new();
    bool set = n != NULL && BN_rand(n, SERIAL_BITS, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
               BN_to_ASN1_INTEGER(n, X509_get_serialNumber(c)) != NULL;
    BN_free(n);
    return set;
}

static bool fill(X509 *c, EVP_PKEY *key)
{
    char host[256] = "", names[512];
    X509_NAME *name = X509_get_subject_name(c);
    if (gethostname(host, sizeof host - 1) != 0 || strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                                                "0123456789.-") != strlen(host)) {
        host[0] = '\0';
    }
    snprintf(names, sizeof names, "DNS:localhost,IP:127.0.0.1,IP:::1%s%s", host[0] != '\0' ? ",DNS:" : "", host);
    const char *common = host[0] != '\0' && strlen(host) <= 64 ? host : "localhost";
    return X509_set_version(c, X509_VERSION_3) == 1 && set_serial(c) &&
           X509_gmtime_adj(X509_getm_notBefore(c), -3600) != NULL && /* clocks differ */
           X509_gmtime_adj(X509_getm_notAfter(c), VALID_S) != NULL && X509_set_pubkey(c, key) == 1 &&
           X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_UTF8, (const unsigned char *)common, -1, -1, 0) ==
               1 &&
           X509_set_issuer_name(c, name) == 1 && add_extension(c, NID_basic_constraints, "critical,CA:TRUE") &&
           add_extension(c, NID_subject_key_identifier, "hash") && add_extension(c, NID_subject_alt_name, names) &&
           X509_sign(c, key, EVP_sha256()) > 0;
}

/* A new file, or an error. */
static FILE *create(const char *path, mode_t mode, Error *err)
{
    char text[128];
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    FILE *f = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (f == NULL) {
        (void)err_set(err, errno == EEXIST ? ST_OBJECT_IN_USE : ST_IO_ERROR, "could not create file \"%s\": %s", path,
                      strerror_r(errno, text, sizeof text));
    }
    if (f == NULL && fd >= 0) {
        close(fd);
    }
    return f;
}

static Status write_pair(const X509 *c, const EVP_PKEY *key, const char *cert_file, const char *key_file, Error *err)
{
    FILE *keys = create(key_file, 0600, err);
    FILE *certs = keys != NULL ? create(cert_file, 0644, err) : NULL;
    bool written = certs != NULL && PEM_write_PrivateKey(keys, key, NULL, NULL, 0, NULL, NULL) == 1 &&
                   PEM_write_X509(certs, c) == 1;
    written = (keys == NULL || fclose(keys) == 0) && written;
    written = (certs == NULL || fclose(certs) == 0) && written;
    if (!written && keys != NULL) {
        unlink(key_file);
    }
    if (!written && certs != NULL) {
        unlink(cert_file);
        return err_set(err, ST_IO_ERROR, "could not write certificate \"%s\" and its key", cert_file);
    }
    return written ? ST_OK : err->status;
}

Status tls_make_certificate(const char *cert_file, const char *key_file, Error *err)
{
    char buf[128];
    ERR_clear_error();
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *c = X509_new();
    Status st = key != NULL && c != NULL && fill(c, key)
                    ? write_pair(c, key, cert_file, key_file, err)
                    : err_set(err, ST_INTERNAL, "could not make a certificate: %s", tls_reason(buf));
    X509_free(c);
    EVP_PKEY_free(key);
    return st;
}
