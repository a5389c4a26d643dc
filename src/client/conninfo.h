/*
 * client/conninfo.h: where a client connects to and how, as PostgreSQL's clients take it: options, a connection string or URI, the environment.
 */
#ifndef RDB_CLIENT_CONNINFO_H
#define RDB_CLIENT_CONNINFO_H

#include <stdbool.h>

#include "base/status.h"
#include "base/str.h"

typedef enum ConnParam {
#define KEYWORD(id, ...) CONN_##id,
#include "client/keywords.def"
#undef KEYWORD
    CONN_PARAMS
} ConnParam;

/* In the order of how much they ask for. */
typedef enum SslMode { SSL_DISABLE, SSL_ALLOW, SSL_PREFER, SSL_REQUIRE, SSL_VERIFY_CA, SSL_VERIFY_FULL } SslMode;
typedef enum ChannelBinding { BINDING_DISABLE, BINDING_PREFER, BINDING_REQUIRE } ChannelBinding;
/* The values of target_session_attrs, and those of require_auth that work here. */
typedef enum ServerKind { KIND_ANY, KIND_READ_WRITE, KIND_READ_ONLY, KIND_PRIMARY, KIND_STANDBY, KIND_PREFER_STANDBY } ServerKind;
typedef enum ConnMethod { CONN_BY_NOTHING, CONN_BY_PASSWORD, CONN_BY_MD5, CONN_BY_SCRAM } ConnMethod;

typedef struct ConnHost {
    char *name;    /* a name or address, or a directory with a Unix socket */
    char *address; /* hostaddr; "" = the name is resolved */
    uint16_t port;
} ConnHost;

enum { CONN_HOSTS_MAX = 64 };

typedef struct ConnInfo {
    char *v[CONN_PARAMS]; /* malloc; NULL = not given; none after conninfo_complete */

    /* conninfo_complete sets the rest. */
    bool is_given[CONN_PARAMS]; /* by the caller, a service or the environment; false for the service itself */
    int number[CONN_PARAMS];    /* an integer, at least 0, or the place of a word in its list in keywords.def */
    ConnHost hosts[CONN_HOSTS_MAX];
    unsigned n_hosts;
    unsigned methods; /* a bit for each ConnMethod that the server may ask for */
    SslMode sslmode;
    ChannelBinding binding;
    bool direct;    /* TLS without asking first */
    int timeout_ms; /* for each step of connecting */
} ConnInfo;

/* Returns the connection parameter called `name`, or CONN_PARAMS if there is none. */
ConnParam keyword_named(Str name);
/* Is the "name of a database" a connection string or URI? */
bool conninfo_is_string(const char *text);
/* Takes what it says over what is there: "host=x sslmode=require" or "postgresql://user@host:1/database?sslmode=require". */
STATUS conninfo_parse(ConnInfo *c, const char *text, Error *err);
/* The same, but the error names the address by its `role` and quotes nothing, which might be a mistyped password. */
STATUS conninfo_parse_quietly(ConnInfo *c, const char *role, const char *text, Error *err);
STATUS conninfo_set(ConnInfo *c, ConnParam what, const char *value, Error *err);
/*
 * Takes what was not given from the service, then from the environment ($PGHOST, ...) if asked, then from the defaults.
 * The variables that locate the files of passwords and services always count. 0A000 for what libpq has and we do not.
 */
STATUS conninfo_complete(ConnInfo *c, bool environment, Error *err);
/* Appends " name='value'". */
void conninfo_write(ConnParam what, const char *value, StrBuf *out);
void conninfo_done(ConnInfo *c);

#endif
