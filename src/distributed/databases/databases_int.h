/*
 * distributed/databases/databases_int.h: the requests of CALL_DATABASES. Private.
 */
#ifndef RDB_DISTRIBUTED_DATABASES_DATABASES_INT_H
#define RDB_DISTRIBUTED_DATABASES_DATABASES_INT_H

#include "distributed/databases/databases.h"
#include "distributed/databases/owners.h"
#include "distributed/link/wire.h"
#include "session/core.h"

/* The numbers are sent. "a -> b" names the arguments after the database, and the answer. Each has a row in calls.c. */
typedef enum DatabasesOp {
    /* In the session's transaction: */
    DATABASES_HOLD = 1,       /* microseconds 8, HoldScope 1 -> whether it is held 1 */
    DATABASES_PUT_OWNER = 2,  /* owner 4, group of the copy 4 -> */
    DATABASES_DROP_COPY = 3,  /* -> */
    DATABASES_LIST = 4,       /* -> the listing of a new, empty copy (catalog/shard/seed/seed.h) */
    DATABASES_FILL = 5,       /* the changes that make that copy equal to home's catalog -> */
    DATABASES_HAS_AUTHOR = 6, /* a role's name -> whether a label in some database names it 1 */
    /* Outside of it: */
    DATABASES_OUTWAIT = 7,   /* microseconds 8, HoldScope 1 -> whether the transactions have ended 1 */
    DATABASES_EVICT = 8,     /* -> */
    DATABASES_LEND_OIDS = 9, /* -> the first count 8, txn_now 8 */
    DATABASES_REPORT = 10,   /* see balancer/report.c */
    /* In the transaction again: */
    DATABASES_DEPENDENTS = 11, /* a role 4 -> for each database that has any: its OID 4, their number 8 */
    DATABASES_OPS
} DatabasesOp;

/* Serves one operation, whose arguments are in `r`. */
typedef Status DatabasesHandler(Session *s, Oid database, WireReader *r, StrBuf *answer);

/* The handlers, in hold.c, owners.c, oids.c, authors.c, dependents.c, convert.c and balancer/report.c. */
DatabasesHandler databases_serve_outwait, databases_serve_hold;
DatabasesHandler databases_serve_put_owner, databases_serve_drop_copy, databases_serve_evict;
DatabasesHandler databases_serve_lend_oids, databases_serve_has_author, databases_serve_dependents;
DatabasesHandler databases_serve_list, databases_serve_fill, databases_serve_report;

/* Sets *out_is to whether the session's group may run sessions of the database, as its transaction sees it. */
STATUS databases_is_served_here(Session *s, Oid database, bool *out_is);

typedef struct DatabasesRequest {
    DatabasesOp op;
    Oid database;
    Str arguments;
} DatabasesRequest;

/* Appends the bytes of a request. */
void databases_put_request(const DatabasesRequest *request, StrBuf *out);

/* Runs the request in the session's own group first, if that is listed, and then in all others at once. */
STATUS databases_call(Session *s, const GroupList *groups, const DatabasesRequest *request, CallAnswer *take,
                      void *arg);

#endif
