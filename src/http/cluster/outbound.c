/*
 * http/cluster/outbound.c: an exchange whose route runs on another node. Its task moves the request up the uplink and the answer down.
 *
 * The other node keeps the time limits of the route. The request is sent again only if that node has declined it. If the
 * uplink ends early, the outcome is unknown.
 */
#include "http/cluster/cluster.h"

enum { ANSWER_FIELDS_MAX = 40, TRAILERS_MAX = 20 };

struct HttpRelay {
    FrameInput in;
    StrBuf head; /* of the answer, until that begins: an error can still take its place */
    bool has_sent_all, must_push, is_answered;
};

static Status commit(HttpExchange *x)
{
    return outq_commit(&x->task->uplink->out, LSN_NONE, &x->error);
}

Status relay_begin_exchange(HttpExchange *x, const RelayedClient *client)
{
    HttpRelay *relay = ARENA_NEW(&x->arena, HttpRelay);
    if (relay == NULL) {
        return ctx_nomem(&x->cx, sizeof *relay);
    }
    strbuf_init(&relay->in.bytes, x->cx.budget);
    strbuf_init(&relay->head, x->cx.budget);
    x->relay = relay;
    relayed_client_encode(client, &relay->head);
    strbuf_putc(&relay->head, (char)(REQUEST_MAY_BE_DECLINED | (x->is_http2 ? REQUEST_IS_HTTP2 : 0) |
                                     (x->is_upgraded ? REQUEST_IS_UPGRADED : 0)));
    strbuf_append(&relay->head, x->head.p, x->head.len);
    if (relay->head.failed) {
        return ctx_nomem(&x->cx, x->head.len);
    }
    frames_put(&x->task->uplink->out, FRAME_HEAD, strbuf_str(&relay->head));
    strbuf_reset(&relay->head);
    return commit(x);
}

void relay_close(HttpExchange *x)
{
    HttpRelay *relay = x->relay;
    if (relay->is_answered && relay->has_sent_all && relay->in.at == relay->in.bytes.len) {
        uplink_keep(x->task);
    } else {
        uplink_close(x->task);
    }
    strbuf_done(&relay->in.bytes);
    strbuf_done(&relay->head);
}

/* ---- the request ---- */

static Status send_request(HttpExchange *x)
{
    HttpRelay *relay = x->relay;
    OutQueue *out = &x->task->uplink->out;
    while (!relay->has_sent_all && (outq_queued_bytes(out) < PIECE_BYTES || uplink_flush(x->task))) {
        Str data = {0};
        TRY(request_poll(x, &data, &relay->has_sent_all));
        if (data.len == 0 && !relay->has_sent_all) {
            break;
        }
        if (data.len > 0) {
            frames_put(out, FRAME_DATA, data);
        }
        if (relay->has_sent_all) {
            frames_put(out, FRAME_END, STR_LIT(""));
        }
        TRY(commit(x));
    }
    (void)uplink_flush(x->task);
    return ST_OK;
}

/* ---- the answer ---- */

static Status refuse_frame(HttpExchange *x)
{
    return err_set(&x->error, ST_PROTOCOL_VIOLATION, "invalid answer from another node");
}

/* The other node has added the default headers. */
static Status begin_answer(HttpExchange *x)
{
    const Str head = strbuf_str(&x->relay->head);
    if (x->has_begun) {
        return ST_OK;
    }
    const unsigned status = head.len >= 2 ? load_be16(head.p) : 0;
    if (!((status >= 200 && status < 600) || (status == 101 && x->is_upgraded)) ||
        !frames_are_fields((Str){head.p + 2, head.len - 2}, ANSWER_FIELDS_MAX)) {
        return refuse_frame(x);
    }
    x->status = status;
    strbuf_reset(&x->headers);
    strbuf_append(&x->headers, head.p + 2, head.len - 2);
    x->has_begun = true;
    request_forget_body(x);
    return ST_OK;
}

/* ST_WOULD_BLOCK: the exchange's next turn places it anew. ST_OK: the client gets the other node's error. */
static Status take_back(HttpExchange *x)
{
    if (!cluster_rewind(x)) {
        return ST_OK;
    }
    uplink_expect_refusals(x->task);
    relay_close(x);
    x->relay = NULL;
    connection_wake(x->server, connection_key(x->task), SIGNAL_WAKE);
    return ST_WOULD_BLOCK;
}

static Status take_frame(HttpExchange *x, FrameType type, Str payload)
{
    HttpRelay *relay = x->relay;
    switch (type) {
    case FRAME_HEAD: strbuf_append(&relay->head, payload.p, payload.len); return ST_OK;
    case FRAME_DATA: strbuf_append(&x->out, payload.p, payload.len); return ST_OK;
    case FRAME_PUSH: relay->must_push = true; return begin_answer(x);
    case FRAME_END:
        TRY(frames_are_fields(payload, TRAILERS_MAX) ? begin_answer(x) : refuse_frame(x));
        strbuf_append(&x->trailers, payload.p, payload.len);
        relay->is_answered = true;
        return ST_OK;
    case FRAME_DECLINED: return take_back(x);
    case FRAME_ABORT: return err_set(&x->error, ST_CONNECTION_FAILURE, "the other node has aborted its answer");
    }
    return refuse_frame(x);
}

static Status read_more(HttpExchange *x)
{
    char buffer[READ_BYTES];
    const size_t n = uplink_read(x->task, buffer, sizeof buffer);
    if (n == 0) {
        return x->task->uplink->has_ended ? err_set(&x->error, ST_CONNECTION_FAILURE, NULL) : ST_WOULD_BLOCK;
    }
    frames_give(&x->relay->in, (Str){buffer, n});
    return ST_OK;
}

Status relay_step(HttpExchange *x)
{
    HttpRelay *relay = x->relay;
    if (server_is_draining(x->server) && (cluster_route_flags(x) & ROUTE_ENDLESS) != 0) {
        return err_set(&x->error, ST_ADMIN_SHUTDOWN, NULL);
    }
    TRY(send_request(x));
    while (!relay->is_answered) {
        FrameType type = FRAME_ABORT;
        Str payload = {0};
        TRY(relay->must_push ? http_push(x) : ST_OK);
        relay->must_push = false;
        const Status st = frames_next(&relay->in, &type, &payload);
        TRY(st == ST_OK ? take_frame(x, type, payload) : st == ST_WOULD_BLOCK ? read_more(x) : st);
    }
    return ST_OK;
}
