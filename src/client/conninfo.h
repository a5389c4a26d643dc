/*
 * client/conninfo.h: where a client connects to and how, as PostgreSQL's clients take it: options, a connection string or URI, the environment.
 */
#ifndef RDB_CLIENT_CONNINFO_H
#define RDB_CLIENT_CONNINFO_H

#include <stdbool.h>

#include "base/status.h"
#include "base/str.h"

typedef enum ConnParam {
    CONN_HOST,
    CONN_PORT,
    CONN_USER,
    CONN_DATABASE,
    CONN_PASSWORD,
    CONN_APPLICATION,
    CONN_OPTIONS,
    CONN_ENCODING,
    CONN_SSLMODE,
    CONN_SSLNEGOTIATION,
    CONN_SSLROOTCERT,
    CONN_SSLCERT,
    CONN_SSLKEY,
    CONN_SSLCRL,
    CONN_BINDING,
    CONN_TIMEOUT,
    CONN_PARAMS
} ConnParam;

/* In the order of how much they ask for. */
typedef enum SslMode { SSL_DISABLE, SSL_ALLOW, SSL_PREFER, SSL_REQUIRE, SSL_VERIFY_CA, SSL_VERIFY_FULL } SslMode;
typedef enum ChannelBinding { BINDING_DISABLE, BINDING_PREFER, BINDING_REQUIRE } ChannelBinding;

typedef struct ConnInfo {
    char *v[CONN_PARAMS]; /* malloc; NULL = not given; none after conninfo_complete */
    SslMode sslmode;      /* these four by conninfo_complete */
    ChannelBinding binding;
    bool direct;    /* TLS without asking first */
    int timeout_ms; /* for each step of connecting */
} ConnInfo;

/* Is the "name of a database" a connection string or URI? */
bool conninfo_is_string(const char *text);
/* Takes what it says over what is there: "host=x sslmode=require" or "postgresql://user@host:1/database?sslmode=require". */
STATUS conninfo_parse(ConnInfo *c, const char *text, Error *err);
STATUS conninfo_set(ConnInfo *c, ConnParam what, const char *value, Error *err);
/* The environment ($PGHOST, ...) for what was not given, if asked, then what is usual; checks words. */
STATUS conninfo_complete(ConnInfo *c, bool environment, Error *err);
/* Appends " name='value'". */
void conninfo_write(ConnParam what, const char *value, StrBuf *out);
const char *conninfo_variable(ConnParam what); /* "PGHOST" */
void conninfo_done(ConnInfo *c);

#endif
