/*
 * pgwire/pause.c: a request that waits while a move holds its database (session/cluster/ownership.h).
 *
 * The session has not seen such a request, so it would forget a cancel request, and then run the statement for as long
 * as it takes. The connection fails the request in its place. That begins no transaction, so it needs no reservation.
 */
#include "pgwire/pgwire_int.h"

enum { HEAD_BYTES = 5 }; /* a message's type and length */

static bool ends_request(char type)
{
    return type == WIRE_QUERY || type == WIRE_FUNCTION_CALL || type == WIRE_SYNC;
}

static bool begins_statement(char type)
{
    return type == WIRE_QUERY || type == WIRE_FUNCTION_CALL || type == WIRE_PARSE || type == WIRE_BIND;
}

/*
 * Returns whether the bytes are one whole request. Drivers send BEGIN and the first statement together, and that
 * statement would commit by itself if only the BEGIN failed.
 */
static bool is_lone_request(Str bytes)
{
    while (bytes.len >= HEAD_BYTES) {
        const size_t message_bytes = 1 + (size_t)load_be32(bytes.p + 1);
        if (ends_request(bytes.p[0]) || message_bytes > bytes.len) {
            return message_bytes == bytes.len;
        }
        bytes = (Str){bytes.p + message_bytes, bytes.len - message_bytes};
    }
    return false;
}

void pause_note_request(Connection *c)
{
    if (!pg(c)->has_paused_request && wire_pending_bytes(&pg(c)->in) > 0) {
        pg(c)->has_paused_request = true;
        query_interrupted(c); /* It forgets a cancel request that was meant for an earlier statement. */
    }
}

bool pause_is_cancelled(const Connection *c)
{
    ASSERT(pg(c)->has_paused_request);
    return (atomic_load(session_ctx(pg(c)->session)->intr) & INTR_CANCEL) != 0;
}

bool pause_may_fail_request(const Connection *c)
{
    const Str pending = wire_pending(&pg(c)->in);
    return !c->unread && wire_is_between_messages(&pg(c)->in) && is_lone_request(pending) &&
           begins_statement(pending.p[0]);
}

void pause_fail_request(Connection *c)
{
    Error *err = &c->scratch->err;
    WireFrame frame;
    pg(c)->has_paused_request = false;
    err_reuse(err);
    if (wire_next(&pg(c)->in, err, &frame) != ST_OK || order_message(&pg(c)->order, frame.type, err) != ORDER_HANDLE) {
        connection_end(c, err);
        return;
    }
    (void)err_set(err, ST_QUERY_CANCELED, NULL);
    worker_statement_begin(c->worker);
    query_refuse(c, frame.type, err);
    worker_statement_end(c->worker);
}
