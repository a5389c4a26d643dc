/*
 * tls/choices.h: checks a server's versions, ciphers and curve before there is a certificate (tls_context.c).
 */
#ifndef RDB_TLS_CHOICES_H
#define RDB_TLS_CHOICES_H

#include "tls/tls.h"

/* Fails as tls_server_context would for them. */
STATUS tls_check_choices(const TlsServerOptions *o, Budget *budget, Error *err);

#endif
