/*
 * contrib/postgres_fdw/link.h: a session's connection for one user mapping, and its remote transaction. Private.
 *
 * The rules are PostgreSQL's. The remote transaction begins with the first request, at REPEATABLE READ or, if the local
 * one is, at SERIALIZABLE. It commits just before the local one. A rollback to a local savepoint undoes the remote work
 * since then.
 *
 * Key idea: START TRANSACTION, SAVEPOINT and the closing of portals travel in the request of the next statement, before
 * its Sync. So they cost no round trip, and if one of them fails the statement does not run.
 *
 * Invariants
 *  K1  No request is under way between two calls of the wrapper, so any number of scans can share a link.
 *  K2  For each local savepoint that is older than some remote work, the first of `savepoints` whose number is not less
 *      than its own was set before that work, and after all earlier work (`follow_savepoints`).
 *  K3  A connection that is lost after its transaction has done work is not replaced before the transaction ends.
 *  K4  No rollback to a savepoint closes a remote portal whose local query goes on (`choose_fetch_rows` in reader.c).
 */
#ifndef RDB_CONTRIB_POSTGRES_FDW_LINK_H
#define RDB_CONTRIB_POSTGRES_FDW_LINK_H

#include "base/map.h"
#include "contrib/postgres_fdw/postgres_fdw.h"
#include "session/statement/foreign_tables.h"

/* The server keeps two statements: the INSERT of a whole batch, and that of the rows that are left over. */
typedef enum LinkSlot { LINK_WHOLE_BATCH, LINK_REST, LINK_KEPT_STATEMENTS } LinkSlot;

typedef struct Link {
    struct Link *next;
    Session *session;
    Oid server, mapping_role; /* of its user mapping; 0 = PUBLIC */
    char server_name[CAT_NAME_MAX + 1];
    RemoteConnection *remote; /* NULL = not connected */
    StrBuf options;           /* those that it has connected with */
    bool is_outdated;         /* they have changed, or the mapping is gone */
    bool is_kept;             /* keep_connections */
    bool commits_in_parallel, aborts_in_parallel;
    bool is_trusted;  /* it has logged in with the rights of a superuser */
    uint32_t n_users; /* readers and writers */

    bool is_in_transaction;
    bool has_worked;           /* a request of the transaction has succeeded */
    uint64_t transaction;      /* counts them */
    VEC(uint32_t) savepoints;  /* for each remote one, the innermost local Savepoint.number when it was set */
    uint64_t n_portals;        /* so far, for their names */
    const char *parsed_last;   /* the name of the statement that link_put_bind binds */
    StrBuf closing;            /* Close messages for the next request */
    StrBuf request;            /* that is being written */
    uint32_t n_own_statements; /* at its start, whose answers the caller does not see */

    uint64_t n_kept[LINK_KEPT_STATEMENTS]; /* statements that have been sent for a slot; the server has the last */
} Link;

/* The links of a session. Block.foreign points to it. */
typedef struct Links {
    ForeignTransactions hooks;
    Link *first;
    uint64_t definitions; /* Engine.definitions when the options of all links were last compared */
} Links;

/* ---- links.c ---- */

/* Returns NULL if the session has never had a link. */
Links *links_of(const Session *s);
/* Finds or makes the link of the table's role, and connects it unless it has a connection. link_release undoes it. */
STATUS link_acquire(Session *s, const ForeignRelation *relation, Link **out_link);
void link_release(Link *link); /* NULL is allowed */
/* Replaces a connection that the server has closed between two transactions. */
STATUS link_reconnect(Link *link, const ForeignRelation *relation);
void link_disconnect(Link *link);
/* Marks the links whose server or user mapping has changed, and closes those that are not in use. */
STATUS links_check(Session *s);
/* Frees the links that have no connection and no user. */
void links_tidy(Session *s);
/* EnginePart.session_ends */
void links_end(Session *s);

/* ---- application_name.c ---- */

/* Sets the keyword from postgres_fdw.application_name, or else from the server's `option`, which may be NULL. */
STATUS link_name_application(Session *s, const char *option, ConnInfo *io_info);

/* ---- transaction.c ---- */

extern const ForeignTransactions LINK_TRANSACTIONS;

/* Begins a request with what its transaction and savepoints need. Fails if K3 forbids the use of the link. */
STATUS link_begin_request(Link *link);

/* ---- request.c: the extended query protocol ---- */

/* A parameter as a text; p NULL is NULL. */
typedef struct LinkValues {
    const Str *v;
    uint32_t n;
} LinkValues;

/* Identifies a statement that the server has parsed for an earlier request. */
typedef struct LinkKept {
    LinkSlot slot;
    uint64_t number; /* 0 = it has not been sent */
    uint64_t transaction;
} LinkKept;

/* These append to link->request. `types` may be NULL, and then the server infers them. "" is the unnamed portal. */
void link_put_parse(Link *link, Str sql, const Oid *types, uint32_t n_types);
/* For a long statement that several requests of a transaction run: it is sent only if the server does not have it. */
void link_put_kept_parse(Link *link, Str sql, LinkKept *io_kept);
/* Asks for the RowDescription of the statement that was parsed last. */
void link_put_describe(Link *link);
void link_put_bind(Link *link, const char *portal, LinkValues values);
void link_put_execute(Link *link, const char *portal, uint32_t rows_max);
/* Appends a statement without parameters or rows, whose answer link_run keeps to itself. */
void link_put_own(Link *link, const char *sql);
/* Closes the portal with the next request. */
void link_close_portal(Link *link, const char *portal);

/* What a request is for. `write` appends its messages, and is called again if the request is repeated. */
typedef struct LinkRequest {
    const ForeignRelation *relation;
    const char *sql; /* for the context of errors */
    void *arg;
    void (*write)(void *arg, Link *link);
    /* Gets each RowDescription, DataRow, CommandComplete and PortalSuspended. */
    Status (*take)(void *arg, ClientMessage message);
} LinkRequest;

/* Runs a request to its end, in the link's transaction. */
STATUS link_run(Link *link, const LinkRequest *request);
/* Runs one statement, and gives the texts of its first row in `arena`. With n 0 it gives nothing. */
STATUS link_query_row(Link *link, const ForeignRelation *relation, const char *sql, Arena *arena, uint32_t n,
                      const char **out_values);
/* Returns the number of rows in the tag of a CommandComplete. */
uint64_t link_rows_of_tag(Str body);

#endif
