/*
 * remote/remote.h: a session's connection to another server that speaks PostgreSQL's protocol.
 *
 * A *request* is what the server answers with one ReadyForQuery: a Query message, or messages up to a Sync. Several
 * requests may be under way. Every wait frees the session's worker thread, and ends at a cancel or a timeout. Texts travel
 * in the encoding of the session's database, and this interface has them in UTF-8. The server's notices are dropped.
 *
 * Invariants
 *  R1  A login that `needs_password` succeeds only if the server has asked for the password that was given. No default
 *      file of the operating system's user takes part in it.
 *  R2  After any failure but an error that the server has reported, either remote_abandon has been called, or the
 *      connection is broken and refuses all use (`fail`).
 *  R3  No error quotes a password.
 */
#ifndef RDB_REMOTE_REMOTE_H
#define RDB_REMOTE_REMOTE_H

#include "client/query.h"
#include "session/services.h"

/* With whose rights a connection is made. */
typedef struct RemoteLogin {
    const char *name;        /* of the foreign server, for messages; NULL = it is a connection string */
    const char *application; /* the default of application_name */
    bool needs_password;     /* the role may not use the logins that trust this server's host or user (R1) */
    bool may_name_files;     /* a superuser has written the keywords, so they may name files and services */
} RemoteLogin;

typedef struct RemoteConnection {
    Session *session;
    Client *client;     /* for `state` and `version`; NULL once the connection is broken */
    uint32_t n_pending; /* requests whose ReadyForQuery has not been received */
    bool has_error;     /* the server has reported one since the last request was sent, also if it was abandoned */

    /* Private. */
    ConnInfo info;
    const ByteEncoding *encoding; /* of the session's database; NULL = UTF8 */
    StrBuf converted;             /* the last message that was converted from it, or to it */
    char name[CAT_NAME_MAX + 1];
} RemoteConnection;

/*
 * Connects and logs in. *io_info has the keywords and has not been completed; it is consumed and zeroed, also after a
 * failure. Without a host and another port they mean this server. Fails with 08001, with 2F003 for R1, and with 42501 for a
 * file that may not be named. The connection is charged to the session's budget.
 */
STATUS remote_connect(Session *s, const RemoteLogin *login, ConnInfo *io_info, RemoteConnection **out_connection);
/* Fails with 42501 if one of the keywords names a file or a service, as remote_connect does without may_name_files. */
STATUS remote_refuse_files(Session *s, const ConnInfo *info);
/* Closes the socket, after which the connection refuses all use, and the server rolls back. */
void remote_break(RemoteConnection *c);
/* Closes the connection and frees it. A request that is under way runs on, as after PQfinish. NULL is allowed. */
void remote_disconnect(RemoteConnection *c);

static inline bool remote_is_broken(const RemoteConnection *c)
{
    return c->client == NULL;
}

/*
 * The functions below report to `err`, which is usually the session's error. An error of the server keeps its SQLSTATE,
 * and has the status ST_FDW_ERROR. After it no request is under way, and the connection can be used again.
 */

/* Sends a Query message, which is one request. */
STATUS remote_send_query(RemoteConnection *c, Str sql, Error *err);
/* Appends a text to a message that the caller is writing, in the connection's encoding. */
void remote_put_text(const RemoteConnection *c, Str text, StrBuf *out);
/* Sends whole messages that make up `n_requests` requests. It reads meanwhile, so that neither side blocks the other. */
STATUS remote_send(RemoteConnection *c, Str messages, uint32_t n_requests, Error *err);
/*
 * Waits for the next message other than a notice or a ParameterStatus. Its body is valid until the next call. A COPY is
 * refused with 0A000.
 */
STATUS remote_receive(RemoteConnection *c, Error *err, ClientMessage *out_message);
/* The same without waiting: returns ST_WOULD_BLOCK if no whole message has arrived. */
STATUS remote_try_receive(RemoteConnection *c, Error *err, ClientMessage *out_message);
/* Reads until no request is under way, and drops all rows. */
STATUS remote_finish(RemoteConnection *c, Error *err);
/*
 * Runs statements, and gives the rows of the last one that has a result, in `arena`. `out_rows` may be NULL, and then
 * `arena` too. `sql` NULL stands for a text that could not be allocated, as sql_format returns it.
 */
STATUS remote_execute(RemoteConnection *c, const char *sql, Arena *arena, Error *err, ClientRows *out_rows);
/*
 * Splits the body of a DataRow into `n` texts that point into it; p is NULL for NULL. Fails with 42804 if the row has
 * another number of columns, and with 22021 unless each text is UTF-8 without a zero byte.
 */
STATUS remote_split_row(Str body, uint32_t n, Error *err, Str *out_values);

/*
 * Cancels the requests that are under way, and waits for their end, for at most REMOTE_CLEANUP_MS. If that fails the
 * connection is broken. Interrupts are ignored meanwhile.
 */
enum { REMOTE_CLEANUP_MS = 2000 };
void remote_abandon(RemoteConnection *c);
/*
 * Runs a statement that undoes work, such as ROLLBACK, where no error can be reported. If it fails, or the server is
 * silent for REMOTE_CLEANUP_MS, the connection is broken, and so the server rolls back.
 */
void remote_clean_up(RemoteConnection *c, const char *sql);
/* The same for a ROLLBACK TO. It waits for REMOTE_UNDO_MS, as PostgreSQL does, since the transaction is to go on. */
enum { REMOTE_UNDO_MS = 30000 };
void remote_undo_part(RemoteConnection *c, const char *sql);
/* remote_clean_up in two steps, so that several servers can work at a time. Either may have nothing to do. */
void remote_begin_clean_up(RemoteConnection *c, const char *sql);
void remote_end_clean_up(RemoteConnection *c);

#endif
