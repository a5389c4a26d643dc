/*
 * contrib/dblink/dblink.h: what the files of dblink share. Private.
 *
 * A *link* is a connection to another server. It is named, or the session's one unnamed link, or *transient*: made from
 * a connection string for a single call. Named and unnamed links last until dblink_disconnect or the end of the
 * session, and take no part in its transactions.
 *
 * Invariants
 *  L1  A role that is no superuser connects only by a password that the server asks for (R1 of remote/remote.h).
 *  L2  A link holds at most about READ_AHEAD_BYTES of a result. Rows go to the call's result set, which spills to disk.
 */
#ifndef RDB_CONTRIB_DBLINK_DBLINK_H
#define RDB_CONTRIB_DBLINK_DBLINK_H

#include "contrib/contrib_int.h"
#include "remote/remote.h"

enum { READ_AHEAD_BYTES = 1024 * 1024 };

/* Whole messages of the server, each as its type, the length of its body and the body. */
typedef struct MessageQueue {
    StrBuf bytes;
    size_t at; /* of the first message that has not been taken */
} MessageQueue;

typedef struct Dblink {
    struct Dblink *next; /* of the session, oldest first */
    char name[CAT_NAME_MAX + 1];
    bool is_named, is_transient;
    bool is_being_read; /* so the check of a domain, which runs meanwhile, must not use or close it */
    RemoteConnection *remote;
    uint32_t n_cursors;         /* that are open in a transaction which dblink_open has begun */
    MessageQueue read_ahead;    /* what dblink_is_busy has received; it ends with a result at the latest */
    bool has_whole_result;      /* its last message ends a result */
    Error failure_ahead;        /* which follows those messages; status ST_OK = none */
    MessageQueue notifications; /* for dblink_get_notify */
    StrBuf last_error;          /* for dblink_error_message; empty = none */
} Dblink;

/* ---- links.c ---- */

/* Finds the link of this name, or the unnamed one if name.p is NULL. Fails with 08003 if there is none. */
STATUS dblink_find(Session *s, Str name, Dblink **out_link);
/*
 * Finds a link as dblink_find does. A `target` that names none is a foreign server or a connection string, and gets a
 * transient link. The caller ends with dblink_release.
 */
STATUS dblink_acquire(Session *s, Str target, Dblink **out_link);
/* Closes and frees the link if it is transient. */
void dblink_release(Session *s, Dblink *link);
/* Closes all links of the session. */
void dblink_close_all(Session *s);
/* Returns whether the session has a link. */
bool dblink_has_links(const Session *s);

NativeFunction dblink_connect, dblink_disconnect, dblink_get_connections, dblink_error_message;

/* ---- results.c ---- */

typedef enum ResultScope {
    LAST_RESULT, /* reads until the request has ended */
    NEXT_RESULT, /* reads the result of one statement, if one is left */
} ResultScope;

/* What a request has returned. */
typedef struct Outcome {
    char tag[TAG_BYTES]; /* of the last statement; "" = there was none */
    bool has_rows;       /* it was a query, maybe of no rows */
} Outcome;

/* Sends a request, after the results of earlier ones have been read and dropped. */
STATUS dblink_send(Dblink *link, Str sql);
/* Returns whether a request is under way, or a result of it has not been read. */
bool dblink_has_results(const Dblink *link);
/* Reads results. Their rows, or a command's tag, become the result set of `call`; with NULL they are dropped. */
STATUS dblink_receive(Dblink *link, ResultScope scope, RoutineCall *call, Outcome *out_outcome);
/* Receives what has arrived, without waiting. *out_is_busy is true if dblink_receive would wait for the server. */
STATUS dblink_read_ahead(Dblink *link, bool *out_is_busy);
/* Takes the body of the oldest notification, which is valid until the link is read again. Returns false if there is none. */
bool dblink_take_notification(Dblink *link, Str *out_body);

/* ---- queries.c ---- */

NativeFunction dblink_record, dblink_exec, dblink_open, dblink_fetch, dblink_close;
NativeFunction dblink_send_query, dblink_is_busy, dblink_get_result, dblink_cancel_query, dblink_get_notify;

/* ---- build_sql.c ---- */

NativeFunction dblink_get_pkey, dblink_build_sql_insert, dblink_build_sql_update, dblink_build_sql_delete;

#endif
