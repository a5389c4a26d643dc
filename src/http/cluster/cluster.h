/*
 * http/cluster/cluster.h: exchanges on a cluster's node. Private to http.
 *
 * Key idea: a node relays requests, not connections, so it can answer its own /ready between two queries of the same client, and
 * knows which request is open when the leader is lost. An uplink carries one exchange at a time, as frames of a type byte, a
 * big-endian length of four bytes and a payload:
 *
 *     request   HEAD (the client's facts, a byte of flags, the fields)   DATA ...            END
 *     answer    HEAD (two bytes of status, the fields)                   DATA ... PUSH ...   END (the trailers), or ABORT
 *
 * PUSH stands where the route has passed its output on. The relaying node passes on only there, so its client sees the same pieces.
 * DECLINED precedes the error of a request that has had no effect, and may be sent to another node. Release 0.4 does not know
 * that frame, and does not set REQUEST_MAY_BE_DECLINED.
 */
#ifndef RDB_HTTP_CLUSTER_CLUSTER_H
#define RDB_HTTP_CLUSTER_CLUSTER_H

#include "http/http_int.h"
#include "net/cluster/uplink.h"

/* ---- place.c ---- */

/* Before the route's first step: finds the node for the exchange, and on a follower passes the fence. */
STATUS cluster_place(HttpExchange *x);
/*
 * Before a fenced exchange takes a session from the pool (H4). ST_OK: a switchover waits for the rest of this step. While
 * one holds transactions back: ST_WOULD_BLOCK, or 57P03 if the exchange is relayed or the lead has gone.
 */
STATUS cluster_admit(HttpExchange *x);
void cluster_end_step(HttpExchange *x); /* after each step of a fenced exchange */
/*
 * For an exchange that has ended: replaces an answer that cannot be confirmed, and then returns true. `is_deliverable`: it has passed
 * its gate and its fence.
 */
bool cluster_overrules(HttpExchange *x, bool is_deliverable);
/* Answers that the outcome is unknown, or aborts an answer that can no longer say so. */
void cluster_answer_unknown(HttpExchange *x);
unsigned cluster_route_flags(HttpExchange *x); /* ROUTE_* of this very request */

/* ---- frames.c ---- */

typedef enum FrameType {
    FRAME_HEAD = 'H',
    FRAME_DATA = 'D',
    FRAME_PUSH = 'P',
    FRAME_END = 'E',
    FRAME_DECLINED = 'N',
    FRAME_ABORT = 'A'
} FrameType;
enum { REQUEST_IS_HTTP2 = 1u << 0, REQUEST_IS_UPGRADED = 1u << 1, REQUEST_MAY_BE_DECLINED = 1u << 2 };

typedef struct FrameInput {
    StrBuf bytes;
    size_t at; /* of the next frame */
} FrameInput;

/* Adds to the queue's message in progress. A long payload becomes several frames. */
void frames_put(OutQueue *q, FrameType type, Str payload);
void frames_give(FrameInput *in, Str bytes);
/* The payload is valid until frames_give. ST_WOULD_BLOCK, ST_PROTOCOL_VIOLATION, ST_OUT_OF_MEMORY; it records no error. */
STATUS frames_next(FrameInput *in, FrameType *out_type, Str *out_payload);
/* Is it a list like HttpExchange.head, of at most so many fields? */
bool frames_are_fields(Str bytes, size_t fields_max);

/* ---- outbound.c: the node that has the client ---- */

STATUS relay_begin_exchange(HttpExchange *x, const RelayedClient *client);
STATUS relay_step(HttpExchange *x); /* in place of the route's */
void relay_close(HttpExchange *x);

/* ---- inbound.c: the node that runs the route ---- */

extern const Protocol HTTP_RELAYED_PROTOCOL;

#endif
