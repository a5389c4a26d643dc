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
    /* For monitoring, which must work under any load: */
    ROUTE_IS_PROBE = 1u << 6,     /* it is served on a surplus connection, and its task is a TASK_PROBE */
    ROUTE_IS_IMMEDIATE = 1u << 7, /* one step completes it and never waits, so it runs without a task */
};

struct HttpRoute {
    const char *method; /* GET also serves HEAD */
    const char *path;   /* a last '*' matches any rest */
    unsigned flags;
    unsigned (*more_flags)(HttpExchange *x); /* of this very request, by its head alone. May be NULL. */
    size_t state_bytes;                      /* of http_state, zeroed */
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

void *http_state(HttpExchange *x);
Ctx *http_ctx(HttpExchange *x); /* its arena lives as long as the exchange, and its error is http_error */
Error *http_error(HttpExchange *x);
Server *http_server(const HttpExchange *x);
Connection *http_task(const HttpExchange *x); /* a signal for it causes a step */
void *http_grpc_state(const HttpExchange *x);
/* After so long from now the exchange fails with 57014, also in the middle of a statement. */
void http_set_deadline(HttpExchange *x, int64_t after_us);
void http_clear_deadline(HttpExchange *x);

/* ---- the request ---- */

/* These live as long as the exchange. p is NULL for what is absent. */
Str http_method(const HttpExchange *x);
Str http_path(const HttpExchange *x); /* without the query; only unreserved characters are decoded */
Str http_header(const HttpExchange *x, const char *name); /* the first one, in any case */
/* Of the URL's query, decoded. 08P01 for a broken escape, 22021 if it is no UTF-8 text. */
STATUS http_parameter(HttpExchange *x, const char *name, Str *out_value);
/* Is the media type of the body this one? */
bool http_has_type(const HttpExchange *x, const char *media_type);
/* The index of the type that `Accept` prefers; the first wins a tie. n: it accepts none. */
unsigned http_accepted(const HttpExchange *x, const char *const *media_types, unsigned n);
/* Decodes %XX, and '+' if `is_query`, into the exchange's arena. Fails as http_parameter. */
STATUS http_unescape(HttpExchange *x, Str text, bool is_query, Str *out_text);

/* The whole body, with a zero byte behind it. Fails with 413 above http_max_body. */
STATUS http_body(HttpExchange *x, Str *out_body);
/* The next bytes of a body of any size, valid until the next call. Empty: the end. */
STATUS http_body_next(HttpExchange *x, Str *out_data);
/* The same without a time limit. Empty: there are none now. A step follows when more arrive. */
STATUS http_body_poll(HttpExchange *x, Str *out_data);
/*
 * Does the request ask a ROUTE_ENDLESS route for a WebSocket? Its body is then all that the client sends after the head,
 * and the body of an answer with the status 101 leaves as it is.
 */
bool http_is_upgraded(const HttpExchange *x);

/* ---- login and session ---- */

const Client *http_client(const HttpExchange *x);
/* Can neither a foreign web page nor a proxy have sent it? `trust` and metrics_allow admit no other request. */
bool http_may_trust(const HttpExchange *x);
/* From `Authorization`, Basic or Bearer, and the parameter `database`. A malformed header is CREDENTIAL_NONE. */
STATUS http_credentials(HttpExchange *x, Credentials *out_credentials);
/* The answer to a refusal waits until LOGIN_REFUSAL_US have passed. */
STATUS http_login_as(HttpExchange *x, const Credentials *credentials);
STATUS http_login(HttpExchange *x);                     /* with http_credentials */
STATUS http_login_by(HttpExchange *x, Str field);       /* with this value in place of `Authorization` */
const Principal *http_principal(const HttpExchange *x); /* NULL before the login */

/*
 * A session of the principal, from the pool. It waits connection_queue_timeout for a place, then fails with 53300.
 * When the exchange ends, a transaction that is still open is rolled back.
 */
STATUS http_session(HttpExchange *x, Session **out_session);
/* A call of the session has failed: logs its error and makes it http_error. Returns its status. */
STATUS http_session_failed(HttpExchange *x);
STATUS http_batch_failed(HttpExchange *x, Session *session); /* The same, and ends the batch. */

/* A session that outlives its exchange, for a transaction over several requests. It keeps its place. */
typedef struct HttpSession HttpSession;
HttpSession *http_session_detach(HttpExchange *x);
/* Makes it the session of an exchange that has none. The exchange owns it from now on, also after a failure. */
STATUS http_session_attach(HttpExchange *x, HttpSession *session);
void http_session_close(HttpSession *session); /* a detached one; it rolls back */

/* ---- the answer ---- */

/* The head can change until http_has_begun. The default status is 200. */
void http_set_status(HttpExchange *x, unsigned status);
void http_set_type(HttpExchange *x, const char *content_type); /* a static string */
/* `name` is in lower case, and replaces a default header. Bytes of `value` that are not printable ASCII become '?'. */
void http_add_header(HttpExchange *x, const char *name, Str value);
void http_add_trailer(HttpExchange *x, const char *name, Str value); /* HTTP/2 alone sends them */

StrBuf *http_out(HttpExchange *x); /* the part of the body that has not left: append to it */
bool http_out_is_full(const HttpExchange *x);
/* Passes http_out on if it is full. ST_WOULD_BLOCK: write no more until a later call has returned ST_OK. */
STATUS http_flush(HttpExchange *x);
STATUS http_push(HttpExchange *x); /* the same, however little it holds */
bool http_has_begun(const HttpExchange *x);
/* Ends an answer that has begun so that the client cannot take it for complete. */
void http_abort(HttpExchange *x);

/* ---- errors ---- */

/* Sets http_error, for which http_answer_problem will use `status`. Returns st. */
STATUS http_refuse(HttpExchange *x, unsigned status, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* The status for http_error: that of http_refuse, or else the one of its SQLSTATE. */
unsigned http_error_status(const HttpExchange *x);
/* Replaces the answer by http_error as application/problem+json (RFC 9457), or aborts one that has begun. */
void http_answer_problem(HttpExchange *x, unsigned status);
void http_put_problem(const Error *problem, unsigned status, StrBuf *out);
/* Appends text with %XX for '%' and for each byte that is not printable ASCII. */
void http_put_escaped(Str text, StrBuf *out);

#endif
