/*
 * grpc/flight/handles.h: what Flight keeps between calls: transactions, prepared statements and results.
 *
 *     handle_new --> taken --handle_release--> idle --handle_take--> taken --handle_drop--> gone
 *                                                \--------its time has passed-------------^
 *
 * Invariants
 *  H1  Only its owner finds a handle: the same token, or without one the same role, and the same database.
 *  H2  One call at a time has taken a handle, and only that call touches its content. Others wait.
 *  H3  A role's handles are bounded in number and in memory, and every idle one has a time at which it expires.
 *  H4  The clock only looks. A task drops the expired handles, since that rolls transactions back.
 *  H5  A statement that was prepared in a transaction never commits by itself while its client may believe that it is
 *      in one. The calls that run it name no transaction, so it follows its client's EndTransaction and BeginTransaction.
 */
#ifndef RDB_GRPC_FLIGHT_HANDLES_H
#define RDB_GRPC_FLIGHT_HANDLES_H

#include "grpc/call.h"
#include "grpc/flight/spool.h"

enum { HANDLE_ID_BYTES = 16 };

typedef enum HandleKind { HANDLE_TRANSACTION, HANDLE_STATEMENT, HANDLE_RESULT } HandleKind;

typedef struct Handle {
    char id[HANDLE_ID_BYTES]; /* random */
    HandleKind kind;
    /* A transaction. Without a session it has run nothing yet. */
    HttpSession *session;
    /* A statement, or a result whose query has not run yet. */
    StrBuf query;
    uint32_t n_params;
    StrBuf parameters; /* rows of parameters.h */
    /* A result whose statement has run. */
    Spool spool;
} Handle;

extern const ServerService FLIGHT_HANDLES;

/* Fails with 53400 if the role or the server has too many. */
STATUS handle_new(HttpExchange *x, HandleKind kind, Handle **out_handle);
/*
 * Takes the caller's handle with that id for this call's exclusive use. Returns ST_WOULD_BLOCK while another call has
 * it. Fails as NOT_FOUND, with 25P01, 26000 or 34000, if the caller owns no such handle.
 */
STATUS handle_take(HttpExchange *x, HandleKind kind, Str id, Handle **out_handle);
/* Takes a handle as handle_take does, but gives NULL instead of an error if the caller owns no such handle. */
STATUS handle_take_if_any(HttpExchange *x, HandleKind kind, Str id, Handle **out_handle);
/*
 * Makes a taken handle idle, and sets the time at which it expires. It is for a statement, a result, or a transaction
 * without a session. `h` may be NULL.
 */
void handle_release(HttpExchange *x, Handle *h);
/* Moves the exchange's session into a transaction, and releases that. */
void handle_release_with_session(HttpExchange *x, Handle *h, Session *session);
/* Destroys a taken handle, which may be NULL. */
void handle_drop(HttpExchange *x, Handle *h);
/* Drops the caller's idle handles that were last used on the caller's connection. */
void handles_drop_own(HttpExchange *x);

/* Binds a newly prepared statement, which the caller has taken, to the transaction in which it was prepared (H5). */
void handle_join_transaction(HttpExchange *x, Handle *statement, const Handle *transaction);
/*
 * Returns the id of the transaction in which the statement runs now, copied to `buffer`. It is empty if each run
 * commits.
 */
Str handle_transaction_of(HttpExchange *x, const Handle *statement, char buffer[HANDLE_ID_BYTES]);
/*
 * Unbinds the caller's prepared statements from the transaction `id`, which the caller has asked to end and which may
 * be gone. If ending it has failed, they wait for the next transaction.
 */
void handles_leave_transaction(HttpExchange *x, Str id, bool has_succeeded);
/* Binds the prepared statements whose transaction has ended on the caller's connection to this new transaction. */
void handles_follow_into(HttpExchange *x, const Handle *transaction);

/* Makes the spool of a result. The files of a role's results together stay within the session's temp_file_limit. */
void handle_begin_spool(HttpExchange *x, Handle *h, const Session *session);

/* Returns the id by which the client names the handle. */
static inline Str handle_id(const Handle *h)
{
    return (Str){h->id, sizeof h->id};
}

#endif
