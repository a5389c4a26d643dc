/*
 * http/exchange.h: one request and its answer, as a route sees them. HTTP/1.1 and HTTP/2 look the same here.
 *
 * Key idea: a route is one function, `step`, that never waits for the client. It runs in a task (net/task.h) and is
 * called again whenever something has changed. The calls that may have to wait return ST_WOULD_BLOCK, and return at
 * once when they have succeeded before, so a step can begin from the top each time:
 *
 *     TRY(http_login(x));
 *     TRY(http_body(x, &body));
 *     TRY(http_session(x, &session));
 *
 * Invariants
 *  X1  No byte of an answer leaves before the log is durable up to the gate of the exchange's session.
 *  X2  Memory is bounded: a body is read no faster than the route takes it, and http_flush stops a route that writes
 *      faster than the client reads.
 *  X3  When a client leaves, its session is terminated, also in the middle of a statement.
 */
#ifndef RDB_HTTP_EXCHANGE_H
#define RDB_HTTP_EXCHANGE_H

#include "http/service.h"
#include "net/login.h"
#include "net/task.h"
#include "session/session.h"

typedef struct HttpExchange HttpExchange;

enum {
    ROUTE_STREAMS = 1u << 0, /* its answer leaves in pieces from the start, instead of after the first MiB */
    ROUTE_GRPC = 1u << 1,    /* no default headers; `database` is metadata; an empty answer is its trailers alone */
    ROUTE_ENDLESS = 1u << 2, /* it answers until the client leaves, and may do so as a WebSocket (http_is_upgraded) */
    /* In a cluster: */
    ROUTE_IS_LOCAL = 1u << 3,     /* the node that is asked answers, also without a majority */
    ROUTE_NEEDS_LEADER = 1u << 4, /* whatever cluster_route says */
    ROUTE_IS_STICKY = 1u << 5,    /* it keeps state between requests, so they go to the same replica */
    ROUTE_STAYS_HERE = 1u << 8,   /* as with cluster_route = local */
    ROUTE_NEEDS_HOME = 1u << 9,   /* it opens no session, and runs in the home group whichever group has its database */
    /* For monitoring, which must work under any load: */
    ROUTE_IS_PROBE = 1u << 6,     /* it is served on a surplus connection, and its task is a TASK_PROBE */
    ROUTE_IS_IMMEDIATE = 1u << 7, /* one step completes it and never waits, so it runs without a task */
};

struct HttpRoute {
    const char *method; /* GET also serves HEAD */
    const char *path;   /* a last '*' matches any rest */
    unsigned flags;
    unsigned (*more_flags)(HttpExchange *x); /* of this very request, by its head alone. May be NULL. */
    /* Reads the credentials from the head, for the sake of the database that they name. NULL: http_credentials. */
    Status (*credentials)(HttpExchange *x, Credentials *out_credentials);
    size_t state_bytes; /* of http_state, zeroed */
    /* ST_OK: the answer is complete. ST_WOULD_BLOCK: call again later. Others: it has failed with http_error. */
    Status (*step)(HttpExchange *x);
    /*
     * Answers http_error, which may also be a timeout that `step` has not seen. A cluster's node calls it once more,
     * after `close`, for an answer that it cannot confirm. NULL: http_answer_problem.
     */
    void (*fail)(HttpExchange *x);
    /* Frees what the state holds, however the exchange ends. The session is still there. May be NULL. */
    void (*close)(HttpExchange *x);
};

/* ---- the exchange ---- */

/* Returns the route's state, which has HttpRoute.state_bytes and is zero at first. */
void *http_state(HttpExchange *x);
/* Returns the exchange's context. Its arena lives as long as the exchange, and its error is http_error. */
Ctx *http_ctx(HttpExchange *x);
/* Returns the Error in which the exchange's failure is recorded. */
Error *http_error(HttpExchange *x);
/* Returns the server that runs the exchange. */
Server *http_server(const HttpExchange *x);
/* Returns the task that runs the route. A signal to it causes a step. */
Connection *http_task(const HttpExchange *x);
/* Returns the server-wide state of HttpOptions.grpc_service. */
void *http_grpc_state(const HttpExchange *x);
/* Makes the exchange fail with 57014 once `after_us` have passed from now, also in the middle of a statement. */
void http_set_deadline(HttpExchange *x, int64_t after_us);
/* Cancels the deadline of http_set_deadline. */
void http_clear_deadline(HttpExchange *x);

/* ---- the request ---- */

/* Returns the request's method. Like the path and the headers, it lives as long as the exchange. */
Str http_method(const HttpExchange *x);
/* Returns the request's path without the query string. Only unreserved characters are decoded. */
Str http_path(const HttpExchange *x);
/* Returns the value of the first header called `name`, ignoring case. Its `p` is NULL if there is none. */
Str http_header(const HttpExchange *x, const char *name);
/*
 * Looks up a parameter of the URL's query string and decodes it; its `p` is NULL if it is absent. Fails with 08P01 for
 * a broken escape, and with 22021 if it is not UTF-8 text.
 */
STATUS http_parameter(HttpExchange *x, const char *name, Str *out_value);
/* Returns whether the request's Content-Type is `media_type`, ignoring case and parameters. */
bool http_has_type(const HttpExchange *x, const char *media_type);
/*
 * Returns the index of the media type that the Accept header prefers, or `n` if it accepts none. The first type wins a
 * tie, and also without that header.
 */
unsigned http_accepted(const HttpExchange *x, const char *const *media_types, unsigned n);
/* Decodes %XX, and '+' if `is_query`, into the exchange's arena. Fails as http_parameter. */
STATUS http_unescape(HttpExchange *x, Str text, bool is_query, Str *out_text);

/*
 * Collects the whole request body, followed by a zero byte. Returns ST_WOULD_BLOCK until it has arrived. Fails with
 * HTTP status 413 above http_max_body.
 */
STATUS http_body(HttpExchange *x, Str *out_body);
/*
 * Returns the next bytes of a body of any size, valid until the next call, or an empty piece at its end. Returns
 * ST_WOULD_BLOCK while it waits for the client, which has a time limit.
 */
STATUS http_body_next(HttpExchange *x, Str *out_data);
/*
 * Returns the bytes of the body that have arrived, which may be none, without a time limit. A step follows when more
 * arrive.
 */
STATUS http_body_poll(HttpExchange *x, Str *out_data);
/*
 * Returns whether the request asks a ROUTE_ENDLESS route for a WebSocket. Its body is then all that the client sends
 * after the head, and the body of an answer with the status 101 is sent unchanged.
 */
bool http_is_upgraded(const HttpExchange *x);

/* ---- login and session ---- */

/* Returns the description of the client that has sent the request. */
const Client *http_client(const HttpExchange *x);
/*
 * Returns whether neither a foreign web page nor a proxy can have sent the request. `trust` and metrics_allow admit no
 * other request.
 */
bool http_may_trust(const HttpExchange *x);
/*
 * Reads the credentials from the Authorization header (Basic or Bearer) and the parameter `database`. A malformed
 * header gives CREDENTIAL_NONE.
 */
STATUS http_credentials(HttpExchange *x, Credentials *out_credentials);
/*
 * Authenticates the exchange with `credentials`, unless it has logged in already. The answer to a refusal is delayed
 * until LOGIN_REFUSAL_US have passed.
 */
STATUS http_login_as(HttpExchange *x, const Credentials *credentials);
/* Authenticates the exchange, as http_login_as does, with the credentials of http_credentials. */
STATUS http_login(HttpExchange *x);
/* Authenticates the exchange, using `field` in place of the value of the Authorization header. */
STATUS http_login_by(HttpExchange *x, Str field);
/* Returns who has logged in, or NULL before the login. */
const Principal *http_principal(const HttpExchange *x);

/*
 * Returns the exchange's session, which the first call takes from the pool for the principal. It returns ST_WOULD_BLOCK
 * for up to connection_queue_timeout while no connection slot is free, and then fails with 53300. When the exchange
 * ends, a transaction that is still open is rolled back.
 */
STATUS http_session(HttpExchange *x, Session **out_session);
/*
 * Copies the session's error to http_error, logs it, and returns its status. It is for a call of the session that has
 * failed. If the engine has failed, the answer is aborted.
 */
STATUS http_session_failed(HttpExchange *x);
/* Records the session's error as http_session_failed does, and ends the batch unless the error ends the session. */
STATUS http_batch_failed(HttpExchange *x, Session *session);

/* A session that outlives its exchange, for a transaction over several requests. It keeps its place. */
typedef struct HttpSession HttpSession;
/* Takes the session away from the exchange and returns it. The caller later attaches or closes it. */
HttpSession *http_session_detach(HttpExchange *x);
/* Makes it the session of an exchange that has none. The exchange owns it from now on, also after a failure. */
STATUS http_session_attach(HttpExchange *x, HttpSession *session);
/* Closes a detached session, which rolls back its transaction, and frees its connection slot. */
void http_session_close(HttpSession *session);

/* ---- the answer ---- */

/*
 * Sets the answer's HTTP status, which is 200 by default. Like all changes to the head, it has no effect once
 * http_has_begun.
 */
void http_set_status(HttpExchange *x, unsigned status);
/* Sets the answer's Content-Type. The string must be static. */
void http_set_type(HttpExchange *x, const char *content_type);
/*
 * Adds a header to the answer, unless that has begun. `name` is in lower case, and replaces a default header. Bytes of
 * `value` that are not printable ASCII become '?'.
 */
void http_add_header(HttpExchange *x, const char *name, Str value);
/* Adds a trailer to the answer. Only HTTP/2 sends trailers. */
void http_add_trailer(HttpExchange *x, const char *name, Str value);

/* Returns the buffer with the unsent part of the answer's body. The route appends to it. */
StrBuf *http_out(HttpExchange *x);
/* Returns whether http_out holds enough for http_flush to pass it on. */
bool http_out_is_full(const HttpExchange *x);
/* Passes http_out on if it is full. ST_WOULD_BLOCK: write no more until a later call has returned ST_OK. */
STATUS http_flush(HttpExchange *x);
/*
 * Passes http_out on to the connection, however little it holds. After ST_WOULD_BLOCK the route must write no more
 * until a later call has returned ST_OK.
 */
STATUS http_push(HttpExchange *x);
/* Returns whether the answer's head has been passed on, so that status and headers can no longer change. */
bool http_has_begun(const HttpExchange *x);
/* Ends an answer that has begun so that the client cannot take it for complete. */
void http_abort(HttpExchange *x);
/* Does the same, but only after the client has been sent all that the route writes. */
void http_abort_at_end(HttpExchange *x);

/* ---- errors ---- */

/* Sets http_error, for which http_answer_problem will use `status`. Returns st. */
STATUS http_refuse(HttpExchange *x, unsigned status, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Returns the HTTP status for http_error: that given to http_refuse, or else the one that its SQLSTATE maps to. */
unsigned http_error_status(const HttpExchange *x);
/* Replaces the answer by http_error as application/problem+json (RFC 9457), or aborts one that has begun. */
void http_answer_problem(HttpExchange *x, unsigned status);
/* Appends an error as a JSON problem object (RFC 9457), with PostgreSQL's error fields as further members. */
void http_put_problem(const Error *problem, unsigned status, StrBuf *out);
/* Appends text with %XX for '%' and for each byte that is not printable ASCII. */
void http_put_escaped(Str text, StrBuf *out);

#endif
