/*
 * tls/tls_context.c: what connections share: certificate, key, authorities, versions, ciphers. PostgreSQL's settings with its checks and texts.
 */
#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tls/choices.h"
#include "tls/tls_int.h"

static const unsigned char PROTOCOL[] = "\x0apostgresql"; /* as ALPN has it */
enum { PROTOCOL_BYTES = sizeof PROTOCOL - 1 };

/* ---- life ---- */

Status tls_context_new(const SSL_METHOD *method, Budget *budget, Error *err, TlsContext **out_context)
{
    char buf[128];
    TlsContext *c = mem_alloc0(budget, sizeof *c);
    if (c == NULL || !budget_charge(budget, TLS_CONTEXT_BYTES)) {
        mem_free(budget, c, c != NULL ? sizeof *c : 0);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    ERR_clear_error();
    atomic_init(&c->users, 1);
    c->budget = budget;
    c->ssl = SSL_CTX_new(method);
    c->socket = tls_socket_method();
    if (c->ssl == NULL || c->socket == NULL) {
        Status st = err_set(err, ST_CONFIG_FILE_ERROR, "could not create SSL context: %s", tls_reason(buf));
        tls_context_release(c);
        return st;
    }
    /* Buffers go whenever they are empty: a connection that waits holds none. */
    SSL_CTX_set_mode(c->ssl,
                     SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER | SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_read_ahead(c->ssl, 1);
    SSL_CTX_set_options(c->ssl, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_session_cache_mode(c->ssl, SSL_SESS_CACHE_OFF);
    *out_context = c;
    return ST_OK;
}

TlsContext *tls_context_hold(TlsContext *c)
{
    atomic_fetch_add_explicit(&c->users, 1, memory_order_relaxed); /* the caller has one already */
    return c;
}

void tls_context_release(TlsContext *c)
{
    /* Release and acquire: who frees it comes after all who have used it. */
    if (c == NULL || atomic_fetch_sub_explicit(&c->users, 1, memory_order_acq_rel) > 1) {
        return;
    }
    SSL_CTX_free(c->ssl);
    BIO_meth_free(c->socket);
    EVP_PKEY_free(c->authority);
    budget_release(c->budget, TLS_CONTEXT_BYTES);
    mem_free(c->budget, c, sizeof *c);
}

/* ---- certificate and key ---- */

/* Who may read it? Root's files are often there for a group: of several servers on a machine. */
static Status check_key_file(const char *path, Error *err)
{
    struct stat s;
    char text[128];
    if (stat(path, &s) != 0) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not access private key file \"%s\": %s", path,
                       strerror_r(errno, text, sizeof text));
    }
    if (!S_ISREG(s.st_mode)) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "private key file \"%s\" is not a regular file", path);
    }
    if (s.st_uid != geteuid() && s.st_uid != 0) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "private key file \"%s\" must be owned by the database user or root",
                       path);
    }
    mode_t refused = s.st_uid == 0 ? S_IWGRP | S_IXGRP | S_IRWXO : S_IRWXG | S_IRWXO;
    if ((s.st_mode & refused) != 0) {
        err_set(err, ST_CONFIG_FILE_ERROR, "private key file \"%s\" has group or world access", path);
        err_detail(err, "File must have permissions u=rw (0600) or less if owned by the database user, or permissions "
                        "u=rw,g=r (0640) or less if owned by root.");
        return ST_CONFIG_FILE_ERROR;
    }
    return ST_OK;
}

typedef struct Passphrase {
    const char *text; /* NULL or "" = none is known */
    bool is_missed;
} Passphrase;

/* Without this callback libssl would ask at the terminal. */
static int give_passphrase(char *out, int room, int writing, void *arg)
{
    Passphrase *p = arg;
    const size_t len = p->text != NULL ? strnlen(p->text, (size_t)room) : 0;
    (void)writing;
    p->is_missed = len == 0;
    if (len > 0) {
        memcpy(out, p->text, len);
    }
    return (int)len;
}

static Status load_key(SSL_CTX *ssl, const char *path, Passphrase passphrase, Error *err)
{
    char buf[128];
    Status st = check_key_file(path, err);
    if (st != ST_OK) {
        return st;
    }
    SSL_CTX_set_default_passwd_cb(ssl, give_passphrase);
    SSL_CTX_set_default_passwd_cb_userdata(ssl, &passphrase);
    int loaded = SSL_CTX_use_PrivateKey_file(ssl, path, SSL_FILETYPE_PEM);
    SSL_CTX_set_default_passwd_cb_userdata(ssl, NULL);
    if (loaded == 1) {
        return SSL_CTX_check_private_key(ssl) == 1
                   ? ST_OK
                   : err_set(err, ST_CONFIG_FILE_ERROR, "check of private key failed: %s", tls_reason(buf));
    }
    if (passphrase.is_missed) {
        err_set(err, ST_CONFIG_FILE_ERROR, "private key file \"%s\" cannot be loaded because it requires a passphrase",
                path);
        err_hint(err, "Take the passphrase off: openssl pkey -in KEY -out NEW_KEY.");
        return ST_CONFIG_FILE_ERROR;
    }
    return err_set(err, ST_CONFIG_FILE_ERROR, "could not load private key file \"%s\": %s", path, tls_reason(buf));
}

static Status load_pair(SSL_CTX *ssl, const char *cert_file, const char *key_file, const char *passphrase, const char *whose, Error *err)
{
    char buf[128];
    if (SSL_CTX_use_certificate_chain_file(ssl, cert_file) != 1) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not load %scertificate file \"%s\": %s", whose, cert_file,
                       tls_reason(buf));
    }
    return load_key(ssl, key_file, (Passphrase){.text = passphrase}, err);
}

/* ---- how connections are encrypted ---- */

static const int VERSIONS[] = {0, TLS1_VERSION, TLS1_1_VERSION, TLS1_2_VERSION, TLS1_3_VERSION};

static Status set_versions(SSL_CTX *ssl, int min, int max, Error *err)
{
    if (SSL_CTX_set_min_proto_version(ssl, VERSIONS[min]) != 1) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not set minimum SSL protocol version");
    }
    if (SSL_CTX_set_max_proto_version(ssl, VERSIONS[max]) != 1) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not set maximum SSL protocol version");
    }
    if (max != 0 && min > max) {
        err_set(err, ST_CONFIG_FILE_ERROR, "could not set SSL protocol version range");
        err_detail(err, "\"ssl_min_protocol_version\" cannot be higher than \"ssl_max_protocol_version\"");
        return ST_CONFIG_FILE_ERROR;
    }
    return ST_OK;
}

/* Of our own, or what libssl thinks as strong as the certificate. */
static Status set_dh(SSL_CTX *ssl, const char *path, Error *err)
{
    char buf[128];
    if (path[0] == '\0') {
        SSL_CTX_set_dh_auto(ssl, 1);
        return ST_OK;
    }
    BIO *file = BIO_new_file(path, "r");
    EVP_PKEY *parameters = file != NULL ? PEM_read_bio_Parameters(file, NULL) : NULL;
    BIO_free(file);
    if (parameters == NULL) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not load DH parameters file \"%s\": %s", path,
                       tls_reason(buf));
    }
    if (SSL_CTX_set0_tmp_dh_pkey(ssl, parameters) != 1) {
        EVP_PKEY_free(parameters);
        return err_set(err, ST_CONFIG_FILE_ERROR, "DH: could not set DH parameters: %s", tls_reason(buf));
    }
    return ST_OK;
}

static Status set_ciphers(SSL_CTX *ssl, const TlsServerOptions *o, Error *err)
{
    Status st = set_dh(ssl, o->dh_file, err);
    if (st == ST_OK && SSL_CTX_set1_groups_list(ssl, o->curve) != 1) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "ECDH: unrecognized curve name: %s", o->curve);
    }
    if (st == ST_OK && SSL_CTX_set_cipher_list(ssl, o->ciphers) != 1) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "could not set the cipher list (no valid ciphers available)");
    }
    if (o->prefer_own_ciphers) {
        SSL_CTX_set_options(ssl, SSL_OP_CIPHER_SERVER_PREFERENCE);
    }
    return st;
}

/* ---- who is trusted ---- */

static Status load_revoked(SSL_CTX *ssl, const char *file, const char *dir, Error *err)
{
    char buf[128];
    X509_STORE *store = SSL_CTX_get_cert_store(ssl);
    if (file[0] != '\0' && X509_STORE_load_file(store, file) != 1) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not load SSL certificate revocation list file \"%s\": %s",
                       file, tls_reason(buf));
    }
    if (dir[0] != '\0' && X509_STORE_load_path(store, dir) != 1) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not load SSL certificate revocation list directory \"%s\": %s",
                       dir, tls_reason(buf));
    }
    if (file[0] != '\0' || dir[0] != '\0') {
        X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL);
    }
    return ST_OK;
}

/* Clients are asked for a certificate; whether one must come, the host rules say (clientcert). */
static Status ask_clients(TlsContext *c, const char *ca_file, Error *err)
{
    char buf[128];
    if (ca_file[0] == '\0') {
        return ST_OK;
    }
    STACK_OF(X509_NAME) *names =
        SSL_CTX_load_verify_file(c->ssl, ca_file) == 1 ? SSL_load_client_CA_file(ca_file) : NULL;
    if (names == NULL) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not load root certificate file \"%s\": %s", ca_file,
                       tls_reason(buf));
    }
    SSL_CTX_set_client_CA_list(c->ssl, names); /* which is the context's now */
    SSL_CTX_set_verify(c->ssl, SSL_VERIFY_PEER | SSL_VERIFY_CLIENT_ONCE, NULL);
    c->has_authorities = true;
    return ST_OK;
}

/* A client that names protocols must name ours: what it has to say may be meant for another server (ALPACA). */
static int choose_protocol(SSL *ssl, const unsigned char **out, unsigned char *out_bytes, const unsigned char *in,
                           unsigned in_bytes, void *arg)
{
    unsigned char *chosen;
    const TlsContext *c = arg;
    const bool own = c->offered_bytes > 0;
    (void)ssl;
    if (SSL_select_next_proto(&chosen, out_bytes, own ? c->offered : PROTOCOL, own ? c->offered_bytes : PROTOCOL_BYTES,
                              in, in_bytes) != OPENSSL_NPN_NEGOTIATED) {
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    *out = chosen;
    return SSL_TLSEXT_ERR_OK;
}

void tls_context_offer(TlsContext *c, const char *protocol)
{
    const size_t len = strlen(protocol);
    ASSERT(len > 0 && c->offered_bytes + 1 + len <= sizeof c->offered);
    c->offered[c->offered_bytes] = (unsigned char)len;
    memcpy(c->offered + c->offered_bytes + 1, protocol, len);
    c->offered_bytes += 1 + (unsigned)len;
}

void tls_context_allow_unnamed(TlsContext *c)
{
    c->allows_unnamed = true;
}

/* ---- both sides ---- */

Status tls_check_choices(const TlsServerOptions *o, Budget *budget, Error *err)
{
    TlsContext *c = NULL;
    Status st = tls_context_new(TLS_server_method(), budget, err, &c);
    if (st == ST_OK) {
        st = set_versions(c->ssl, o->version_min, o->version_max, err);
    }
    if (st == ST_OK) {
        st = set_ciphers(c->ssl, o, err);
    }
    tls_context_release(c);
    return st;
}

Status tls_server_context(const TlsServerOptions *o, Budget *budget, Error *err, TlsContext **out_context)
{
    TlsContext *c = NULL;
    Status st = tls_context_new(TLS_server_method(), budget, err, &c);
    if (st != ST_OK) {
        return st;
    }
    SSL_CTX_set_options(c->ssl, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(c->ssl, 0);
    SSL_CTX_set_alpn_select_cb(c->ssl, choose_protocol, c);
    st = load_pair(c->ssl, o->cert_file, o->key_file, NULL, "server ", err);
    if (st == ST_OK) {
        st = set_versions(c->ssl, o->version_min, o->version_max, err);
    }
    if (st == ST_OK) {
        st = set_ciphers(c->ssl, o, err);
    }
    if (st == ST_OK) {
        st = ask_clients(c, o->ca_file, err);
    }
    if (st == ST_OK) {
        st = load_revoked(c->ssl, o->crl_file, o->crl_dir, err);
    }
    if (st != ST_OK) {
        tls_context_release(c);
        return st;
    }
    *out_context = c;
    return ST_OK;
}

static Status trust(TlsContext *c, const TlsClientOptions *o, Error *err)
{
    char buf[128];
    if (o->trust == TLS_TRUST_ANY) {
        return ST_OK;
    }
    bool loaded = strcmp(o->ca_file, "system") == 0 ? SSL_CTX_set_default_verify_paths(c->ssl) == 1
                                                    : SSL_CTX_load_verify_file(c->ssl, o->ca_file) == 1;
    if (!loaded) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "could not read root certificate file \"%s\": %s", o->ca_file,
                       tls_reason(buf));
    }
    SSL_CTX_set_verify(c->ssl, SSL_VERIFY_PEER, NULL);
    return load_revoked(c->ssl, o->crl_file, o->crl_dir != NULL ? o->crl_dir : "", err);
}

Status tls_client_context(const TlsClientOptions *o, Budget *budget, Error *err, TlsContext **out_context)
{
    TlsContext *c = NULL;
    Status st = tls_context_new(TLS_client_method(), budget, err, &c);
    if (st != ST_OK) {
        return st;
    }
    c->trust = o->trust;
    c->omits_sni = o->omits_sni;
    st = set_versions(c->ssl, o->version_min, o->version_max, err);
    if (st == ST_OK && SSL_CTX_set_alpn_protos(c->ssl, PROTOCOL, PROTOCOL_BYTES) != 0) {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK) {
        st = trust(c, o, err);
    }
    if (st == ST_OK && o->cert_file[0] != '\0') {
        st = load_pair(c->ssl, o->cert_file, o->key_file, o->passphrase, "", err);
    }
    if (st != ST_OK) {
        tls_context_release(c);
        return st;
    }
    *out_context = c;
    return ST_OK;
}
