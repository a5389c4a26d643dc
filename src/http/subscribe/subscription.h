/*
 * http/subscribe/subscription.h: an answer without end, the same for server-sent events, WebSocket and gRPC.
 *
 * Key idea: nothing is pushed to a subscriber. A commit only wakes its task, which then pulls events from a source, as
 * far as the exchange has room for them, and writes them in the transport's format.
 *
 *     open --> round --caught up--> idle --commit, DDL, keepalive--> round ...
 *                ^  `--http_out is full--> waits for the client
 *                `-------------------------------'
 *
 * Invariants
 *  U1  While it is idle or waits for its client, it holds a session, but no worker, transaction, snapshot or lock.
 *  U2  It writes only while http_out is not full, so its memory is bounded by X2 and one row.
 *  U3  A cursor leaves only when the log is durable up to it, and only behind all events up to it (subscription_reach).
 *  U4  After any DDL, the role's rights are checked before more is read, and within a second if it is idle.
 */
#ifndef RDB_HTTP_SUBSCRIBE_SUBSCRIPTION_H
#define RDB_HTTP_SUBSCRIBE_SUBSCRIPTION_H

#include "http/subscribe/events.h"

typedef enum SubscriptionKind { SUBSCRIBES_CHANGES, SUBSCRIBES_LIVE, SUBSCRIPTION_KINDS } SubscriptionKind;

/* What it points to lives as long as the exchange. */
typedef struct SubscriptionRequest {
    SubscriptionKind kind;
    const EventFormat *format;
    Str after;         /* a cursor; empty = none */
    const Str *tables; /* SUBSCRIBES_CHANGES */
    size_t n_tables;
    Str query; /* SUBSCRIBES_LIVE */
    const SessionValue *params;
    uint32_t n_params;
} SubscriptionRequest;

/* All zero at first. */
typedef struct Subscription {
    SubscriptionRequest request; /* format is NULL before subscription_init */
    EventWriter writer;
    /* For subscription_wake, from any thread. */
    Server *server;
    ConnectionKey task;
    _Atomic bool has_updates;

    Session *session; /* NULL until the source is opened */
    void *source_state;
    Cursor cursor;
    bool is_primed; /* it has had a round, so the head of the answer may leave */
    bool is_caught_up;
    uint64_t definitions; /* engine_definitions before the last check of the login */
    int64_t round_us;     /* the source wants a round then, even without changes; 0 = never */
    int64_t keepalive_us; /* a position is to be sent then */
    int64_t rest_us;      /* the session gives memory back then; 0 = it has */
    uint64_t n_rows;      /* changes or rows that are written, and not yet counted in the metrics */
} Subscription;

/* Initializes a zeroed subscription for the request. Its source is opened by the first subscription_step. */
void subscription_init(Subscription *sub, HttpExchange *x, const SubscriptionRequest *request);
/*
 * Opens the source if necessary, and writes the events that are due. It is the step of a route whose client has logged
 * in. It returns ST_WOULD_BLOCK or a failure, never ST_OK.
 */
STATUS subscription_step(Subscription *sub);
/*
 * Closes the source, updates the metrics, and frees the subscription's buffer. It is for HttpRoute.close, and may be
 * called without subscription_init.
 */
void subscription_done(Subscription *sub);

/* Appends the metrics of all subscriptions in Prometheus's text format. */
void subscriptions_write_metrics(const Server *server, StrBuf *out);

#endif
