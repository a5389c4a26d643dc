/*
 * types/extensions/sslinfo/sslinfo.c: declares the functions of contrib/sslinfo.
 */
#include "types/extensions/declare.h"

#define THIS EXTENSION_sslinfo

/* They read the session, so no parallel worker calls them. */
#define OF_CONNECTION(n, name, fn_flags, ...)                                                                          \
    FUNCTION_ROW(n, name, name, __VA_ARGS__, .kind = 'f', .language = 'i', .parallel = 'r', .volatility = 'v',         \
                 .flags = FN_STRICT | (fn_flags))

static const FnRow functions[] = {
    OF_CONNECTION(0, "ssl_extension_info", FN_RETSET, OID_RECORD, NO_ARGS,
                  WITH_OUTPUTS("ooo", "name,value,critical", OID_TEXT, OID_TEXT, OID_BOOL), .rows = 1000),
    OF_CONNECTION(1, "ssl_is_used", 0, OID_BOOL, NO_ARGS),
    OF_CONNECTION(2, "ssl_version", 0, OID_TEXT, NO_ARGS),
    OF_CONNECTION(3, "ssl_cipher", 0, OID_TEXT, NO_ARGS),
    OF_CONNECTION(4, "ssl_client_cert_present", 0, OID_BOOL, NO_ARGS),
    OF_CONNECTION(5, "ssl_client_serial", 0, OID_NUMERIC, NO_ARGS),
    OF_CONNECTION(6, "ssl_client_dn", 0, OID_TEXT, NO_ARGS),
    OF_CONNECTION(7, "ssl_issuer_dn", 0, OID_TEXT, NO_ARGS),
    OF_CONNECTION(8, "ssl_client_dn_field", 0, OID_TEXT, ARGS(OID_TEXT)),
    OF_CONNECTION(9, "ssl_issuer_field", 0, OID_TEXT, ARGS(OID_TEXT)),
};

const Extension sslinfo_extension = {
    .name = "sslinfo", .version = "1.2", .comment = PG_TEXT_EXTENSION_sslinfo, .format = 7, LIST(functions)};
