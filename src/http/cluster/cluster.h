/*
 * http/cluster/cluster.h: exchanges on a cluster's node. Private to http.
 *
 * Key idea: a node relays requests, not connections, so it can answer its own /ready between two queries of the same
 * client, and knows which request is open when the leader is lost. An uplink carries one exchange at a time, as frames
 * of a type byte, a big-endian length of four bytes and a payload:
 *
 *     request   HEAD (the client's facts, a byte of flags, the fields)   DATA ...            END
 *     answer    HEAD (two bytes of status, the fields)                   DATA ... PUSH ...   END (the trailers), or ABORT
 *
 * PUSH stands where the route has passed its output on. The relaying node passes on only there, so its client sees the
 * same pieces. DECLINED precedes the error of a request that has had no effect, and may be sent to another node.
 * Release 0.4 does not know that frame, and does not set REQUEST_MAY_BE_DECLINED.
 */
#ifndef RDB_HTTP_CLUSTER_CLUSTER_H
#define RDB_HTTP_CLUSTER_CLUSTER_H

#include "http/http_int.h"
#include "net/cluster/uplink.h"

/* ---- place.c ---- */

/*
 * Decides which node runs the exchange, before the route's first step. It either sets up relaying or raises the task's
 * fence, which a follower also passes here. Fails if this node is draining, unless the route is local.
 */
STATUS cluster_place(HttpExchange *x);
/*
 * Admits a fenced exchange before it takes a session from the pool. After ST_OK, a switchover waits for the rest of
 * this step. While a switchover holds transactions back it returns ST_WOULD_BLOCK, or fails with 57P03 if the exchange
 * is relayed or this node has lost the lead (H4).
 */
STATUS cluster_admit(HttpExchange *x);
/*
 * Prepares a declined request for another server, so that its next step places it anew. Returns false if its answer has
 * begun, its body has not been kept, or the client has waited for too long.
 */
MUST_CHECK bool cluster_rewind(HttpExchange *x);
/*
 * Undoes the steps of a route that this server has declined, if this node has the client and the database has moved.
 * Returns whether it did; SIGNAL_WAKE follows then.
 */
MUST_CHECK bool cluster_start_over(HttpExchange *x);
/*
 * Ends a step of a fenced exchange, so that a switchover no longer waits for it. If the exchange has ended on the
 * leader after using a session, it records that an answer is owed.
 */
void cluster_end_step(HttpExchange *x);
/*
 * Replaces the answer of an ended exchange by "outcome unknown" if the cluster cannot confirm it, and returns whether
 * it did. `is_deliverable` says that the answer has passed its durability gate and its fence.
 */
bool cluster_overrules(HttpExchange *x, bool is_deliverable);
/* Answers that the outcome is unknown, or aborts an answer that can no longer say so. */
void cluster_answer_unknown(HttpExchange *x);
/* Returns the ROUTE_ flags of the exchange's route, together with those that this request adds. */
unsigned cluster_route_flags(HttpExchange *x);

/* ---- owner.c ---- */

/* Sets *out_group to the further group that owns the database as far as this server knows, or else to 0. */
STATUS owner_find(HttpExchange *x, Str database, uint32_t *out_group);
/* Returns the database whose group must run the exchange. It is empty if the home group runs it in any case. */
Str owner_database_of(HttpExchange *x);
/* Declines the exchange with 57P03 if the catalog shows that another group must run it. */
STATUS owner_check(HttpExchange *x);
/*
 * Keeps the session's database in this group until session_release_database, and declines the exchange with 57P03 if it
 * has left. While a move holds the database, it returns ST_WOULD_BLOCK.
 */
STATUS owner_reserve(HttpExchange *x, Session *session);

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
/* Appends received bytes to the input, and discards the frames that have been read. */
void frames_give(FrameInput *in, Str bytes);
/*
 * Consumes the next whole frame. Its payload is valid until frames_give. Returns ST_WOULD_BLOCK if the frame is
 * incomplete, ST_PROTOCOL_VIOLATION if it is too long, or ST_OUT_OF_MEMORY, and records no error.
 */
STATUS frames_next(FrameInput *in, FrameType *out_type, Str *out_payload);
/* Returns whether `bytes` is a well-formed list like HttpExchange.head, of at most `fields_max` fields. */
bool frames_are_fields(Str bytes, size_t fields_max);

/* ---- outbound.c: the node that has the client ---- */

/* Starts to relay the exchange: sets x->relay, and queues the request's HEAD frame on the task's uplink. */
STATUS relay_begin_exchange(HttpExchange *x, const RelayedClient *client);
/*
 * Forwards the request's body to the other node and its answer to the client. It runs in place of the route's step, and
 * returns ST_WOULD_BLOCK until the answer is complete.
 */
STATUS relay_step(HttpExchange *x);
/* Frees the relay's buffers. The uplink is kept for reuse if the exchange was completed, and is otherwise closed. */
void relay_close(HttpExchange *x);

/* ---- inbound.c: the node that runs the route ---- */

extern const Protocol HTTP_RELAYED_PROTOCOL;

#endif
