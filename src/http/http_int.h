/*
 * http/http_int.h: an exchange from inside, and what the connections share. Private.
 *
 * An exchange has two owners. The connection writes the request's head, starts the task, and from then on only moves
 * bytes. The task runs the route. They meet in the mailbox, and the one that lets go last frees the exchange.
 *
 *     connection --request body--> Mailbox.in  --swap--> piece --> route
 *     connection <-- sending <--swap-- Mailbox.out <--swap-- out <-- route
 */
#ifndef RDB_HTTP_HTTP_INT_H
#define RDB_HTTP_HTTP_INT_H

#include <sys/queue.h>

#include "auth/memo.h"
#include "base/try.h"
#include "http/exchange.h"
#include "os/thread.h"
#include "session/reuse.h"
#include "settings/settings.h"

enum {
    HEAD_BYTES_MAX = 32 * 1024,     /* of a request's line and fields */
    BODY_WINDOW_BYTES = 256 * 1024, /* of a request's body that its route has not taken */
    HELD_BYTES = 1 << 20,           /* of an answer, before its first byte leaves */
    PIECE_BYTES = 128 * 1024,       /* of an answer, passed on at once from then on */
    READ_BYTES = 64 * 1024,
    ROUNDS_PER_TURN = 16, /* of reading and writing by one connection while others may wait */
};

/* ---- what connections share (service.c, pool.c) ---- */

typedef struct Pool {
    Mutex mutex;                    /* RANK_LEAF; guards the rest and the links of idle sessions */
    U64Map by_key;                  /* hash of a login -> its newest idle session */
    TAILQ_HEAD(, HttpSession) idle; /* the oldest first */
    uint32_t n_idle;
} Pool;

/* The exchanges that wait for a client which has not logged in. */
typedef struct AnonymousWaiters {
    Mutex mutex;                          /* RANK_LEAF; guards the rest, and the links of the exchanges */
    TAILQ_HEAD(, HttpExchange) exchanges; /* the oldest first */
    uint32_t n;
} AnonymousWaiters;

typedef struct SubscriptionCounts {
    _Atomic uint64_t open, rows, lost;
} SubscriptionCounts;

typedef struct HttpService {
    Server *server;
    HttpOptions options;
    Pool pool;
    AnonymousWaiters anonymous;
    Memo request_ids; /* request_ids.h */
    void *grpc_state;
    SubscriptionCounts subscriptions[2]; /* by SubscriptionKind */
} HttpService;

/* Returns the state that the server's HTTP connections share. */
static inline HttpService *service_of(const Server *s)
{
    return server_service(s);
}

/* Returns the server-wide value of a setting. */
static inline SettingValue service_setting(Server *s, SettingId id)
{
    return server_setting(engine_settings(server_engine(s)), id);
}

/*
 * Returns how long a client may take for a head, or for any progress with a body in either direction. That is
 * authentication_timeout.
 */
static inline int64_t service_patience_us(Server *s)
{
    return setting_scaled(SETTING_authentication_timeout, service_setting(s, SETTING_authentication_timeout).i);
}

/* Initializes an empty pool of sessions. */
void pool_init(Pool *pool, Budget *budget);
/* Closes all idle sessions and frees the pool's resources. */
void pool_done(Pool *pool);
/* Closes the sessions that have been idle for long. True: others are left. */
bool pool_expire(Pool *pool);
/* Closes all sessions that are idle now. */
void pool_close_idle(Pool *pool);
/*
 * Resets the exchange's session, if it has one, and returns it to the pool, or closes it if that fails. Frees its
 * connection slot.
 */
void pool_release(HttpExchange *x);
/* Returns the engine's Session within an HttpSession. */
Session *pool_session(const HttpSession *session);

/* ---- anonymous.c ---- */

/* Initializes an empty list of waiters. */
void anonymous_init(AnonymousWaiters *all);
/* Frees the resources of the list, which must be empty. */
void anonymous_done(AnonymousWaiters *all);
/*
 * Records whether the exchange `waits` for a client that has not logged in. Adding it to the list may evict an older
 * exchange. The task calls it at the end of each turn.
 */
void anonymous_note(HttpExchange *x, bool waits);
/* Fails with 53300 if the exchange must give way to a newer one. */
STATUS anonymous_check(HttpExchange *x);

/* ---- the exchange ---- */

/* Guarded by `mutex` (RANK_LEAF). */
typedef struct Mailbox {
    Mutex mutex;
    StrBuf in, out;
    size_t in_taken; /* by the route, since the connection last looked */
    bool in_ended, in_wanted;
    bool has_head; /* status, type and headers are final */
    bool ended;    /* so are the trailers, and `out` is the rest of the body */
    bool aborted, lacks_end;
    bool task_waits; /* for `in` to fill or for `out` to empty */
} Mailbox;

/* The connection's own view, which link_collect brings up to date. */
typedef struct Link {
    TAILQ_ENTRY(HttpExchange) in_streams; /* of the connection */
    int32_t stream;
    bool has_request; /* its head is complete */
    bool started, head_sent, continued;
    StrBuf sending;
    size_t sent;     /* of `sending` */
    size_t in_taken; /* to be added to the stream's window */
    bool in_wanted, has_head, aborted;
    bool is_whole;     /* `sending` is the whole body */
    bool lacks_end;    /* the answer is aborted once the body is sent */
    bool is_last;      /* `sending` is the rest of the body */
    bool task_is_done; /* only the client's reading is left */
} Link;

/* What a task waits for with a time limit. */
enum { FIELD_BUCKETS = 64 };

typedef enum Awaited { AWAITS_NOTHING, AWAITS_BODY, AWAITS_ROOM, AWAITS_PLACE } Awaited;

typedef struct HttpRelay HttpRelay;

struct HttpExchange {
    /* Fixed when the task starts. */
    Server *server;
    ConnectionKey connection, task_key;
    Client client;
    bool is_http2;
    bool is_upgraded;
    bool is_from_peer; /* another node relays it, and has set cluster_route */
    StrBuf head;       /* name, value, name, value ..., each with a zero byte behind it; also ":method" and ":path" */
    bool has_index;
    uint32_t first_field[FIELD_BUCKETS]; /* by the hash of a name: 1 + the offset in `head` of the first; 0 = none */

    _Atomic uint32_t owners;
    _Atomic bool abandoned;   /* by the connection */
    _Atomic bool has_updates; /* in the mailbox, for the connection */
    _Atomic bool is_read;     /* the client has taken a part of a long piece, since the task last looked */
    Mailbox mailbox;
    Link link;
    TAILQ_ENTRY(HttpExchange) in_anonymous;
    _Atomic bool is_evicted; /* from the anonymous waiters; written under their mutex */

    /* The task's own. The connection reads the answer's head and trailers once the mailbox calls them final. */
    Connection *task;
    const HttpRoute *route;
    void *state;
    Ctx cx;
    Arena arena;
    StrBuf body, piece;
    StrBuf kept;     /* all of the body that has been read, while the request may still go to another server */
    size_t kept_max; /* 0: `kept` is not complete */
    StrBuf returned; /* the start of the body, which a server has declined; it is read again first */
    Principal principal;
    HttpSession *session;
    Lsn gate;
    ClusterRoute cluster_route;
    bool has_body;
    bool has_principal;
    bool waits_anonymously;
    bool is_placed;        /* cluster_place has succeeded */
    bool is_fenced;        /* the route runs here, behind the task's fence */
    bool had_session;      /* so the route may have run a statement */
    bool is_declined;      /* another server must run the route, which has had no effect here */
    bool may_move;         /* this node has the client, and any group may own the database */
    bool owes_answer;      /* see engine_owe_answer */
    HttpRelay *relay;      /* NULL unless another node runs the route */
    int64_t declined_us;   /* when a server first declined a request that may move; 0 = none has */
    int64_t deadline_us;   /* http_set_deadline; 0 = none */
    int64_t not_before_us; /* the connection holds back the answer to a refused login so long; 0 = none */
    int64_t awaited_until_us;
    Awaited awaited;
    bool awaits_again; /* this turn has ended in that wait */
    bool has_begun, has_ended, is_aborted, lacks_end;
    unsigned status, error_status;
    const char *type;
    StrBuf headers, trailers; /* as `head` */
    StrBuf out;
    Error error; /* last: it is not zeroed */
};

/* ---- exchange.c: the task ---- */

/* Allocates an exchange that the connection owns. Returns NULL if memory runs out. */
HttpExchange *exchange_new(Connection *c, const Client *client, bool is_http2);
/* Drops one owner's reference, and frees the exchange if that was the last. */
void exchange_release(HttpExchange *x);
/*
 * Runs one turn of the exchange's task: advances the route and, once the answer is complete and may be sent, hands it
 * to the connection and ends the task.
 */
Turn exchange_run(Connection *task, uint32_t signals);
/* Answers a ROUTE_IS_IMMEDIATE route on the connection's own turn. */
void exchange_run_at_once(HttpExchange *x);
/* Returns ST_WOULD_BLOCK. The time limit runs from the first such call since exchange_progress. */
STATUS exchange_await(HttpExchange *x, Awaited what);
/* Cancels the time limit that exchange_await has started. */
void exchange_progress(HttpExchange *x);
/*
 * Checks that the log is durable up to the exchange's gate, so that output may be sent (X1). After ST_WOULD_BLOCK a
 * signal follows. In a cluster it also passes the fence, and fails as that does.
 */
STATUS exchange_pass_gate(HttpExchange *x, Error *err);

/* ---- link.c: the connection's side of an exchange ---- */

/* Appends a part of a field's name or value to the request's head. */
void link_add_text(HttpExchange *x, Str text);
/* Ends the current name or value of the request's head. */
void link_end_text(HttpExchange *x);
/* Passes received bytes of the request's body to the task. They are dropped if the task is done. */
void link_give_body(HttpExchange *x, Str data);
/* Tells the task that the request's body is complete. */
void link_end_body(HttpExchange *x);
/* Returns whether the mailbox has room for more of the request's body. */
bool link_has_room(HttpExchange *x);
/*
 * Starts the task for a request whose head is complete. The connection calls it at the end of a turn. For an immediate
 * route, after an error, or if no task can be had, the answer is ready at once.
 */
void link_start(HttpExchange *x, Connection *c);
/* Answers with http_error without running a route. It is called instead of link_start. */
void link_answer_error(HttpExchange *x);
/*
 * Updates x->link from the mailbox. Returns false if there is nothing new, or if the answer must still be delayed, in
 * which case the connection is woken later.
 */
bool link_collect(HttpExchange *x, Connection *c);
/* Consumes up to `max` bytes of the answer's body and returns them, valid until the next call. */
Str link_next_output(HttpExchange *x, size_t max);
/* Returns whether the connection has taken the whole body of the answer. */
static inline bool link_is_drained(const HttpExchange *x)
{
    return x->link.is_last && x->link.sent == x->link.sending.len;
}
/* Drops the connection's reference to the exchange, and cancels its task if that still runs. */
void link_close(HttpExchange *x);
/* Times a connection that has no running task. `progress` starts the time anew. */
void link_watch(Connection *c, bool is_busy, bool progress);

/* ---- request.c, target.c, answer.c, access.c, routes.c ---- */

/* Steps through a list like HttpExchange.head. *io_at is 0 at first. */
bool fields_next(const StrBuf *fields, size_t *io_at, Str *out_name, Str *out_value);
/* Lets http_header start at the field that it looks for. The head must be complete. */
void request_index_fields(HttpExchange *x);
/* Takes the next item, trimmed, off a list with this separator. Returns false if there is none left. */
bool list_next(Str *io_list, char separator, Str *out_item);
/* The items of a field whose value is a list with commas, over all its lines (RFC 9110, section 5.3). */
typedef struct FieldItems {
    const HttpExchange *x;
    Str name, rest;
    size_t at; /* in the head, behind the line that `rest` is of */
} FieldItems;
/* Returns an iterator, for items_next, over the comma-separated items of all headers called `name`. */
FieldItems header_items(const HttpExchange *x, const char *name);
/* Stores the next item that is not empty in *out_item. Returns false if there is none left. */
bool items_next(FieldItems *items, Str *out_item);
/* Returns whether the header `name` lists `item`, ignoring case. */
bool header_has_item(const HttpExchange *x, const char *name, Str item);
/* Returns the byte that a %XX escape at offset `at` stands for, or -1 if there is none. */
int percent_escape_at(Str text, size_t at);
/*
 * Returns the bytes of the body that have arrived, as http_body_poll does, and tells whether the body ends with them.
 */
STATUS request_poll(HttpExchange *x, Str *out_data, bool *out_ended);
/* Stops keeping the body for request_rewind_body, and frees what has been kept. */
void request_forget_body(HttpExchange *x);
/* Lets the body be read from its start again. Returns false if it has not been kept (HttpExchange.kept_max). */
MUST_CHECK bool request_rewind_body(HttpExchange *x);
/* Returns the request's :authority in HTTP/2, or else its Host header. */
Str request_host(const HttpExchange *x);

/*
 * Rewrites a complete head so that its target is a path in which no unreserved character is escaped. The authority of
 * an absolute target replaces Host. False: that authority is malformed. A lack of memory shows in head.failed.
 */
MUST_CHECK bool target_normalize(HttpExchange *x);

/* Completes the head of the answer with the default headers. */
void answer_seal(HttpExchange *x);
/* Gives `out` to the mailbox. Unless it is the `last`, it does nothing and returns false while the mailbox is full. */
bool answer_hand_over(HttpExchange *x, bool last);
/* Returns the reason phrase of an HTTP status, such as "Not Found", or "" for an unknown one. */
const char *status_phrase(unsigned status);

/*
 * Checks what every request must satisfy before its route runs: well-formed fields, an allowed origin, a protocol that
 * the setting `protocols` lists, and no Content-Encoding.
 */
STATUS access_check(HttpExchange *x, ClientProtocol protocol);

/* Runs access_check, finds the request's route, and makes it the route of the exchange. */
STATUS route_choose(HttpExchange *x);
/*
 * Returns the flags of the route that route_choose would find, or 0. The connection calls it once the head is complete.
 */
unsigned route_flags(HttpExchange *x);

/* ---- websocket.c ---- */

/* Returns whether the request is a WebSocket handshake, for any path. */
bool websocket_is_offered(const HttpExchange *x);
/* Returns whether the request is a WebSocket handshake for the tunnel, ROUTE_WEBSOCKET. */
bool websocket_is_asked(const HttpExchange *x);
/* Computes the value of Sec-WebSocket-Accept, in the exchange's arena. Fails with 08P01 for a malformed key. */
STATUS websocket_accept_key(HttpExchange *x, Str *out_value);
/* Makes the connection a tunnel, which frees the caller's state and `x`. After a failure nothing has changed. */
STATUS websocket_accept(Connection *c, HttpExchange *x);

#endif
