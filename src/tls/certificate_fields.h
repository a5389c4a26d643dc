/*
 * tls/certificate_fields.h: keeps the other side's certificate, and reads its fields later, for sslinfo.
 */
#ifndef RDB_TLS_CERTIFICATE_FIELDS_H
#define RDB_TLS_CERTIFICATE_FIELDS_H

#include "tls/tls.h"

/* Returns the other side's certificate in DER, in the arena. It is empty without a verified one, or without memory. */
Str tls_peer_certificate(const Tls *t, Arena *arena);

typedef enum CertificateName { CERTIFICATE_SUBJECT, CERTIFICATE_ISSUER } CertificateName;

/*
 * Appends the first attribute `field` ("CN", "commonName") of a name of the certificate, in UTF-8. *out_found tells
 * whether there is one. Fails with 22023 if no attribute can have this name.
 */
STATUS certificate_field(Str der, CertificateName name, const char *field, Error *err, StrBuf *out, bool *out_found);

typedef Status CertificateExtensionVisitor(void *arg, Str name, Str value, bool is_critical);

/* Visits the certificate's extensions, with their values as OpenSSL prints them, until a visit fails. */
STATUS certificate_each_extension(Str der, CertificateExtensionVisitor *visit, void *arg, Error *err);

#endif
