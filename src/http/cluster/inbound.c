/*
 * http/cluster/inbound.c: the transport of exchanges that another node relays, beside HTTP/1.1 and HTTP/2.
 *
 * The connection has one exchange at a time and no time limit: the other node closes it when its client leaves, or when it has been
 * idle for long.
 */
#include "http/cluster/cluster.h"

typedef struct Inbound {
    FrameInput in;
    HttpExchange *x;
    bool is_in_request; /* between HEAD and END; the exchange may have ended before */
    bool must_push;     /* something of the answer has been sent since the last PUSH */
    bool may_decline;   /* the other node knows FRAME_DECLINED */
} Inbound;

static void drop_exchange(Inbound *h)
{
    if (h->x != NULL) {
        link_close(h->x);
        h->x = NULL;
    }
}

/* ---- requests ---- */

static bool begin_request(Connection *c, Str payload)
{
    Inbound *h = c->state;
    RelayedClient from;
    if (h->x != NULL || h->is_in_request || !relayed_client_decode(&payload, &from) || payload.len == 0) {
        return false;
    }
    const unsigned flags = (uint8_t)payload.p[0];
    const Str fields = {payload.p + 1, payload.len - 1};
    h->x = frames_are_fields(fields, SIZE_MAX) ? exchange_new(c, &from.client, (flags & REQUEST_IS_HTTP2) != 0) : NULL;
    if (h->x == NULL) {
        return false;
    }
    h->x->is_upgraded = (flags & REQUEST_IS_UPGRADED) != 0;
    h->x->is_from_peer = true;
    h->x->cluster_route = from.route;
    h->x->link.has_request = true;
    h->is_in_request = true;
    h->may_decline = (flags & REQUEST_MAY_BE_DECLINED) != 0;
    link_add_text(h->x, fields);
    return true;
}

static bool take_frame(Connection *c, FrameType type, Str payload)
{
    Inbound *h = c->state;
    if (type == FRAME_HEAD) {
        return begin_request(c, payload);
    }
    if (!h->is_in_request || (type != FRAME_DATA && type != FRAME_END)) {
        return false;
    }
    h->is_in_request = type == FRAME_DATA;
    if (h->x != NULL && type == FRAME_DATA) {
        link_give_body(h->x, payload);
    } else if (h->x != NULL) {
        link_end_body(h->x);
    }
    return true;
}

/* False: there is none for now. */
static bool take_input(Connection *c)
{
    Inbound *h = c->state;
    char buffer[READ_BYTES];
    const bool has_room = h->x == NULL || !h->is_in_request || link_has_room(h->x);
    const size_t n = c->unread && has_room ? connection_read(c, buffer, sizeof buffer) : 0;
    if (n == 0) {
        return false;
    }
    FrameType type = FRAME_ABORT;
    Str payload = {0};
    Status st;
    frames_give(&h->in, (Str){buffer, n});
    while ((st = frames_next(&h->in, &type, &payload)) == ST_OK && take_frame(c, type, payload)) {
    }
    c->broken |= st != ST_WOULD_BLOCK;
    if (!c->broken && h->x != NULL && !h->x->link.started) {
        link_start(h->x, c);
    }
    return true;
}

/* ---- answers ---- */

static void put_head(Connection *c, HttpExchange *x)
{
    const Inbound *h = c->state;
    char status[2];
    if (x->is_declined && h->may_decline) {
        frames_put(&c->out, FRAME_DECLINED, STR_LIT(""));
    }
    store_be16(status, (uint16_t)x->status);
    frames_put(&c->out, FRAME_HEAD, (Str){status, sizeof status});
    frames_put(&c->out, FRAME_HEAD, strbuf_str(&x->headers));
    x->link.head_sent = true;
}

/* False: there is nothing to send. */
static bool put_answer(Connection *c, HttpExchange *x)
{
    Inbound *h = c->state;
    const Str piece = link_next_output(x, PIECE_BYTES);
    if (x->link.aborted) {
        frames_put(&c->out, FRAME_ABORT, STR_LIT(""));
        drop_exchange(h);
        return true;
    }
    h->must_push |= !x->link.head_sent || piece.len > 0;
    if (!x->link.head_sent) {
        put_head(c, x);
    }
    if (piece.len > 0) {
        frames_put(&c->out, FRAME_DATA, piece);
    }
    if (link_is_drained(x)) {
        frames_put(&c->out, FRAME_END, strbuf_str(&x->trailers));
        drop_exchange(h);
    } else if (h->must_push && x->link.sent == x->link.sending.len) {
        frames_put(&c->out, FRAME_PUSH, STR_LIT(""));
        h->must_push = false;
    }
    return piece.len > 0;
}

static bool give_output(Connection *c)
{
    Inbound *h = c->state;
    if (h->x == NULL) {
        return false;
    }
    (void)link_collect(h->x, c);
    const bool gave = h->x->link.has_head && outq_queued_bytes(&c->out) < PIECE_BYTES && put_answer(c, h->x);
    if (outq_open_bytes(&c->out) > 0 || c->out.failed) {
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL)); /* the task has waited for gate and fence */
    }
    return gave;
}

/* ---- a turn ---- */

static Turn turn(Connection *c, uint32_t signals)
{
    Inbound *h = c->state;
    unsigned rounds = 0;
    (void)signals;
    for (bool moved = true; moved && c->fd >= 0 && !c->broken && rounds < ROUNDS_PER_TURN; rounds++) {
        const bool was_full = outq_queued_bytes(&c->out) >= PIECE_BYTES;
        moved = give_output(c);
        (void)connection_flush(c, true);
        moved |= was_full && outq_queued_bytes(&c->out) < PIECE_BYTES;
        moved |= !c->broken && take_input(c);
    }
    if (c->fd >= 0) {
        const bool is_idle = h->x == NULL && outq_queued_bytes(&c->out) == 0;
        c->broken |= c->hung_up || (is_idle && server_is_draining(c->server));
    }
    return rounds == ROUNDS_PER_TURN ? TURN_MORE : TURN_DONE;
}

static void open_connection(Connection *c)
{
    Inbound *h = c->state;
    strbuf_init(&h->in.bytes, server_budget(c->server));
    connection_set_deadline(c, DEADLINE_NONE, 0);
}

static void close_connection(Connection *c)
{
    Inbound *h = c->state;
    drop_exchange(h);
    strbuf_done(&h->in.bytes);
}

const Protocol HTTP_RELAYED_PROTOCOL = {
    .state_bytes = sizeof(Inbound),
    .open = open_connection,
    .turn = turn,
    .close = close_connection,
};
