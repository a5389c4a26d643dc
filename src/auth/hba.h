/*
 * auth/hba.h: host rules: who may connect from where to what, and how he proves who he is. The file has the format of
 * PostgreSQL's pg_hba.conf (chapter "The pg_hba.conf File").
 *
 * Key idea: the first line that fits type, address, database, user and protocol decides; no line is a refusal. A file is parsed
 * whole into an immutable HbaRules; lines with errors are kept with their error, for a view of the file, but rules with
 * any error are not to be put in force (hba_check). Without a file hba_default decides.
 *
 * Supported: local, host, hostssl, hostnossl, hostnogssenc; all, sameuser, samerole, replication, names; +role; all,
 * samehost, samenet, CIDR addresses, addresses with a mask; trust, reject, scram-sha-256, cert; the options clientcert,
 * clientname, protocol and owner. Everything else of PostgreSQL's (host names, @file, other methods and options) is an error that names the line and
 * what is supported.
 *
 * Rules are read by any number of threads at once.
 */
#ifndef RDB_AUTH_HBA_H
#define RDB_AUTH_HBA_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/origin.h"
#include "base/mem.h"
#include "base/status.h"
#include "base/str.h"
#include "os/net/socket.h"

typedef enum HbaType { HBA_LOCAL, HBA_HOST, HBA_HOSTSSL, HBA_HOSTNOSSL, HBA_HOSTNOGSSENC } HbaType;
typedef enum HbaMethod { HBA_TRUST, HBA_REJECT, HBA_SCRAM, HBA_CERT } HbaMethod;
/* What the client's certificate must say, whatever the method; each asks for what stands before it too. */
typedef enum HbaClientCert {
    HBA_CLIENTCERT_NONE,
    HBA_CLIENTCERT_SIGNED, /* verify-ca: by an authority we trust */
    HBA_CLIENTCERT_NAMED,  /* verify-full, and always with HBA_CERT: made out to the user */
} HbaClientCert;
typedef enum HbaAddress { HBA_ADDR_NONE, HBA_ADDR_ALL, HBA_ADDR_MASK, HBA_ADDR_SAMEHOST, HBA_ADDR_SAMENET } HbaAddress;

/* A word of the file. Quoted, it is a plain name: keywords and "+" mean nothing in it. */
typedef struct HbaToken {
    Str text;
    bool quoted;
} HbaToken;

typedef struct HbaLine {
    uint32_t line;     /* 1-based, the first of a continued one */
    const char *error; /* NULL = good; otherwise only `line` holds */
    HbaType type;
    HbaMethod method;
    HbaClientCert client_cert;
    bool whole_name;    /* clientname=DN: the user is its distinguished name, not its common name */
    bool own_user_only; /* owner=server: the line is for clients with HbaPeer.is_own_user */
    uint32_t protocols; /* protocol=: bit 1 << ClientProtocol for each that the line is for; 0 = all */
    HbaAddress address;
    NetAddr addr; /* HBA_ADDR_MASK */
    NetAddr mask;
    const HbaToken *databases;
    uint32_t database_count;
    const HbaToken *users;
    uint32_t user_count;
} HbaLine;

typedef struct HbaRules HbaRules;

/* In the data directory: a copy of the cluster's rules. It applies if hba_file names no file, unless it is empty. */
#define HBA_CLUSTER_FILE "rustdb.cluster_hba.conf"

/* Returns whether HBA_CLUSTER_FILE applies: hba_file is empty, or names a link to that file. */
bool hba_follows_cluster(Str data_directory, Str hba_file, Budget *budget);
/* Puts the path of the rules that apply into the empty `out`, which stays empty if there are none. */
void hba_locate(Str data_directory, Str hba_file, StrBuf *out);
/* Appends the text of the file; `path` is an absolute one. */
STATUS hba_read(const char *path, Budget *budget, StrBuf *out, Error *err);
/*
 * Parses the text of a file; `name` is its name for messages. Only memory can fail: errors of lines are in the rules.
 */
STATUS hba_parse(Str text, const char *name, Budget *budget, Error *err, HbaRules **out_rules);
void hba_free(HbaRules *rules);
/* F0000 with the first line's error, "line 3 of configuration file ...", if any line has one or there is no line. */
STATUS hba_check(const HbaRules *rules, Error *err);
uint32_t hba_line_count(const HbaRules *rules);
const HbaLine *hba_line(const HbaRules *rules, uint32_t i); /* in the order of the file */

/* Who asks. */
typedef struct HbaPeer {
    NetAddr addr; /* NET_UNIX: a Unix socket */
    bool tls;
    bool is_own_user; /* the client's socket belongs to the server's operating-system user or to root */
    ClientProtocol protocol;
    bool replication; /* physical replication: matches the database word `replication` only */
    Str database;
    Str user;
    /* Is `user` a member of `role`, directly or not? For +role and samerole. */
    bool (*is_member)(void *arg, Str role, Str user);
    void *arg;
    const NetInterface *interfaces; /* of this machine, for samehost and samenet */
    uint32_t interface_count;
} HbaPeer;

/* The line that decides, or NULL. */
const HbaLine *hba_match(const HbaRules *rules, const HbaPeer *peer);
/* 28000 for a refusal, in PostgreSQL's words; `line` NULL when none matched. */
Status hba_refuse(const HbaLine *line, const HbaPeer *peer, Error *err);

/*
 * Returns the method that applies without a file. It trusts only the server's own operating-system user and root: on the
 * Unix socket, and over loopback until the administrator has a password. Everybody else gets SCRAM.
 */
HbaMethod hba_default(const HbaPeer *peer, bool administrator_has_password);

#endif
