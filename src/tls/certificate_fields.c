/*
 * tls/certificate_fields.c: see certificate_fields.h.
 */
#include "tls/certificate_fields.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/text/scrub.h"
#include "base/try.h"
#include "tls/tls_int.h"

Str tls_peer_certificate(const Tls *t, Arena *arena)
{
    const SSL *ssl = tls_ssl(t);
    const X509 *certificate = SSL_get0_peer_certificate(ssl);
    const int len = certificate != NULL && SSL_get_verify_result(ssl) == X509_V_OK ? i2d_X509(certificate, NULL) : 0;
    unsigned char *der = len > 0 ? arena_alloc(arena, (size_t)len) : NULL, *end = der;
    return der != NULL && i2d_X509(certificate, &end) == len ? (Str){(const char *)der, (size_t)len} : (Str){0};
}

/* The bytes were a valid certificate, so only memory can be lacking. */
static Status parse(Str der, Error *err, X509 **out_certificate)
{
    const unsigned char *bytes = (const unsigned char *)der.p;
    *out_certificate = d2i_X509(NULL, &bytes, (long)der.len);
    return *out_certificate != NULL ? ST_OK : err_set(err, ST_OUT_OF_MEMORY, NULL);
}

/* Returns what was printed, with a question mark for each byte that a text cannot have. */
static Str printed_text(BIO *b)
{
    char *text = NULL;
    const size_t len = (size_t)BIO_get_mem_data(b, &text);
    for (size_t at = 0; at < len;) {
        const unsigned bytes = text[at] == '\0'                 ? 0
                               : (unsigned char)text[at] < 0x80 ? 1
                                                                : utf8_char_bytes(text + at, len - at);
        if (bytes == 0) {
            text[at] = '?';
        }
        at += bytes > 0 ? bytes : 1;
    }
    return (Str){len > 0 ? text : "", len};
}

static Status append_entry(const X509_NAME_ENTRY *entry, Error *err, StrBuf *out)
{
    const unsigned long flags =
        (ASN1_STRFLGS_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB) | ASN1_STRFLGS_UTF8_CONVERT;
    BIO *b = BIO_new(BIO_s_mem());
    if (b == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    (void)ASN1_STRING_print_ex(b, X509_NAME_ENTRY_get_data(entry), flags);
    const Str text = printed_text(b);
    strbuf_append(out, text.p, text.len);
    BIO_free(b);
    return ST_OK;
}

Status certificate_field(Str der, CertificateName name, const char *field, Error *err, StrBuf *out, bool *out_found)
{
    X509 *certificate = NULL;
    const int nid = OBJ_txt2nid(field);
    ERR_clear_error(); /* the thread's next connection must not find it */
    if (nid == NID_undef) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "invalid X.509 field name: \"%s\"", field);
    }
    TRY(parse(der, err, &certificate));
    const X509_NAME *entries =
        name == CERTIFICATE_SUBJECT ? X509_get_subject_name(certificate) : X509_get_issuer_name(certificate);
    const int at = X509_NAME_get_index_by_NID(entries, nid, -1);
    *out_found = at >= 0;
    const Status st = at >= 0 ? append_entry(X509_NAME_get_entry(entries, at), err, out) : ST_OK;
    X509_free(certificate);
    return st;
}

/* An extension that OpenSSL does not know has its OID for a name, and its bytes in hexadecimal for a value. */
static Status visit_extension(X509_EXTENSION *extension, CertificateExtensionVisitor *visit, void *arg, Error *err)
{
    char name[128] = "";
    const ASN1_OBJECT *object = X509_EXTENSION_get_object(extension);
    const int nid = OBJ_obj2nid(object);
    BIO *b = BIO_new(BIO_s_mem());
    if (b == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    (void)OBJ_obj2txt(name, sizeof name, object, 1);
    (void)X509V3_EXT_print(b, extension, X509V3_EXT_DUMP_UNKNOWN, 0);
    const Status st = visit(arg, str_from(nid != NID_undef ? OBJ_nid2sn(nid) : name), printed_text(b),
                            X509_EXTENSION_get_critical(extension) != 0);
    BIO_free(b);
    return st;
}

Status certificate_each_extension(Str der, CertificateExtensionVisitor *visit, void *arg, Error *err)
{
    X509 *certificate = NULL;
    Status st = ST_OK;
    TRY(parse(der, err, &certificate));
    for (int i = 0; st == ST_OK && i < X509_get_ext_count(certificate); i++) {
        st = visit_extension(X509_get_ext(certificate, i), visit, arg, err);
    }
    X509_free(certificate);
    ERR_clear_error();
    return st;
}
