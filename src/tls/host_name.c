/*
 * tls/host_name.c: whether a server's certificate names the host that a client has asked for.
 *
 * The rules are libpq's (PostgreSQL's manual, "Client Verification of Server Certificates"). They accept more than
 * OpenSSL's: an address as the common name or as a DNS name, and a wildcard before any domain.
 */
#include <openssl/x509v3.h>
#include <string.h>

#include "os/net/socket.h"
#include "tls/tls_int.h"

static Str text_of(const ASN1_STRING *s)
{
    return (Str){(const char *)ASN1_STRING_get0_data(s), (size_t)ASN1_STRING_length(s)};
}

/* A leading asterisk stands for the host's first label. */
static bool name_matches(Str name, const char *host)
{
    const char *domain = strchr(host, '.');
    if (name.len > 2 && name.p[0] == '*' && name.p[1] == '.' && domain != NULL && domain != host) {
        return str_eq_ascii_nocase((Str){name.p + 1, name.len - 1}, str_from(domain));
    }
    return str_eq_ascii_nocase(name, str_from(host));
}

static bool common_name_matches(const X509 *certificate, const char *host)
{
    const X509_NAME *subject = X509_get_subject_name(certificate);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    return at >= 0 && name_matches(text_of(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at))), host);
}

bool tls_names_host(const X509 *certificate, const char *host)
{
    NetAddr address = {0};
    const bool is_address = net_addr_parse(host, &address);
    const Str address_bytes = {(const char *)address.bytes, address.family == NET_IPV4 ? 4 : 16};
    GENERAL_NAMES *names = X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL);
    bool matches = false, has_own_kind = false;
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && !matches; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        has_own_kind |= name->type == (is_address ? GEN_IPADD : GEN_DNS);
        matches = (name->type == GEN_DNS && name_matches(text_of(name->d.dNSName), host)) ||
                  (name->type == GEN_IPADD && is_address && str_eq(text_of(name->d.iPAddress), address_bytes));
    }
    GENERAL_NAMES_free(names);
    return matches || (!has_own_kind && common_name_matches(certificate, host));
}
