/*
 * http/websocket.c: the WebSocket at /v2 (RFC 6455), a tunnel for PostgreSQL's protocol. wslay reads and writes frames.
 *
 * Binary messages are one stream of bytes in each direction: their boundaries mean nothing. Bytes of the inner
 * protocol stay in its output queue until the frames that hold them have left, so its gates and bounds apply as they do
 * on a plain socket.
 */
#include <openssl/evp.h>
#include <wslay/wslay.h>

#include "auth/base64.h"
#include "base/minmax.h"
#include "http/http_int.h"
#include "http/routes.h"

enum {
    KEY_BYTES = 16,
    WSLAY_BYTES = 10 * 1024, /* that wslay allocates for a connection: two buffers of 4 KiB and its state */
    FRAMED_BYTES_MAX = 64 * 1024,
};

typedef struct WebSocket {
    wslay_event_context_ptr frames;
    bool may_trust;
    /* During a read. The payload is written over the frames that wslay has taken already. */
    Str input;
    char *payload;
    size_t payload_bytes;
    bool in_data_frame;
    /* Frames for the socket. */
    StrBuf out;
    size_t out_sent;
    size_t carried; /* bytes of the inner protocol in them */
} WebSocket;

/* ---- wslay's callbacks ---- */

static ssize_t give_input(wslay_event_context_ptr frames, uint8_t *buffer, size_t room, int flags, void *arg)
{
    WebSocket *w = arg;
    const size_t n = MIN(w->input.len, room);
    (void)flags;
    if (n == 0) {
        wslay_event_set_error(frames, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(buffer, w->input.p, n);
    w->input = (Str){w->input.p + n, w->input.len - n};
    return (ssize_t)n;
}

static ssize_t take_output(wslay_event_context_ptr frames, const uint8_t *data, size_t len, int flags, void *arg)
{
    WebSocket *w = arg;
    (void)frames;
    (void)flags;
    strbuf_append(&w->out, data, len);
    return (ssize_t)len;
}

static void on_frame(wslay_event_context_ptr frames, const struct wslay_event_on_frame_recv_start_arg *frame, void *arg)
{
    static const char reason[] = "only binary messages are accepted";
    WebSocket *w = arg;
    w->in_data_frame = !wslay_is_ctrl_frame(frame->opcode) && wslay_event_get_read_enabled(frames);
    if (frame->opcode == WSLAY_TEXT_FRAME) {
        w->in_data_frame = false;
        wslay_event_shutdown_read(frames);
        (void)wslay_event_queue_close(frames, WSLAY_CODE_UNSUPPORTED_DATA, (const uint8_t *)reason, sizeof reason - 1);
    }
}

static void on_payload(wslay_event_context_ptr frames, const struct wslay_event_on_frame_recv_chunk_arg *chunk,
                       void *arg)
{
    WebSocket *w = arg;
    (void)frames;
    if (w->in_data_frame && chunk->data_length > 0) {
        ASSERT(w->payload + w->payload_bytes + chunk->data_length <= w->input.p);
        memcpy(w->payload + w->payload_bytes, chunk->data, chunk->data_length);
        w->payload_bytes += chunk->data_length;
    }
}

/* ---- the tunnel ---- */

/* Writes what has been framed. ST_WOULD_BLOCK: some is left. */
static Status write_frames(Connection *c, Error *err)
{
    WebSocket *w = c->tunnel_state;
    if (w->out.len == 0 && wslay_event_send(w->frames) != 0) {
        return err_set(err, ST_CONNECTION_FAILURE, "could not frame a WebSocket message");
    }
    if (w->out.failed) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    while (w->out_sent < w->out.len) {
        const struct iovec rest = {w->out.p + w->out_sent, w->out.len - w->out_sent};
        size_t sent = 0;
        TRY(connection_write_socket(c, &rest, 1, err, &sent));
        w->out_sent += sent;
    }
    strbuf_done(&w->out);
    strbuf_init(&w->out, server_budget(c->server));
    w->out_sent = 0;
    return ST_OK;
}

static Status write_all_frames(Connection *c, Error *err)
{
    WebSocket *w = c->tunnel_state;
    do {
        TRY(write_frames(c, err));
    } while (wslay_event_want_write(w->frames));
    return ST_OK;
}

static void resume(Connection *c)
{
    Error *err = &c->scratch->err;
    err_reuse(err);
    const Status st = write_all_frames(c, err);
    if (st == ST_WOULD_BLOCK) {
        connection_await_room(c);
    } else if (st != ST_OK) {
        c->broken = true;
    }
}

/* The pieces make one message, since a browser takes long for each. */
static Status queue_message(Connection *c, const struct iovec *iov, unsigned n, Error *err)
{
    WebSocket *w = c->tunnel_state;
    StrBuf joined;
    Status st = ST_OK;
    strbuf_init(&joined, server_budget(c->server));
    for (unsigned i = 0; n > 1 && i < n && joined.len + iov[i].iov_len <= FRAMED_BYTES_MAX; i++) {
        strbuf_append(&joined, iov[i].iov_base, iov[i].iov_len);
    }
    const Str bytes = joined.len > 0 && !joined.failed ? strbuf_str(&joined) : (Str){iov->iov_base, iov->iov_len};
    const struct wslay_event_msg message = {WSLAY_BINARY_FRAME, (const uint8_t *)bytes.p, bytes.len};
    if (wslay_event_queue_msg(w->frames, &message) == 0) {
        w->carried = bytes.len;
    } else {
        st = err_set(err, ST_CONNECTION_FAILURE, "the WebSocket is closed");
    }
    strbuf_done(&joined);
    return st;
}

static Status write_payload(Connection *c, const struct iovec *iov, unsigned n, Error *err, size_t *out_bytes)
{
    WebSocket *w = c->tunnel_state;
    const bool is_retry = w->carried > 0;
    if (!is_retry && n > 0) {
        TRY(queue_message(c, iov, n, err));
    }
    TRY(write_all_frames(c, err));
    *out_bytes = w->carried;
    w->carried = 0;
    return ST_OK;
}

static size_t unframe(Connection *c, char *p, size_t n)
{
    WebSocket *w = c->tunnel_state;
    w->input = (Str){p, n};
    w->payload = p;
    w->payload_bytes = 0;
    c->broken |= wslay_event_recv(w->frames) != 0;
    if (wslay_event_want_write(w->frames)) {
        resume(c);
    }
    c->unread |= !wslay_event_get_read_enabled(w->frames); /* the next read closes the connection */
    return w->payload_bytes;
}

static size_t read_payload(Connection *c, char *p, size_t room)
{
    WebSocket *w = c->tunnel_state;
    for (unsigned round = 0; round < ROUNDS_PER_TURN; round++) {
        if (c->broken || !wslay_event_get_read_enabled(w->frames)) {
            connection_close(c);
            return 0;
        }
        if (!c->unread || (w->out.len > 0 && wslay_event_want_write(w->frames))) {
            return 0; /* a client that sends pings and reads no pongs is not read either */
        }
        const size_t n = connection_read_socket(c, p, room);
        const size_t payload_bytes = n > 0 ? unframe(c, p, n) : 0;
        if (n == 0 || payload_bytes > 0) {
            return payload_bytes;
        }
    }
    connection_wake(c->server, connection_key(c), SIGNAL_READ); /* only control frames so far */
    return 0;
}

static void free_websocket(Budget *budget, WebSocket *w)
{
    wslay_event_context_free(w->frames);
    strbuf_done(&w->out);
    budget_release(budget, WSLAY_BYTES);
    mem_free(budget, w, sizeof *w);
}

static void close_tunnel(Connection *c)
{
    WebSocket *w = c->tunnel_state;
    if (!c->broken && wslay_event_queue_close(w->frames, WSLAY_CODE_NORMAL_CLOSURE, NULL, 0) == 0) {
        Error ignored; /* the connection ends either way */
        err_clear(&ignored);
        (void)write_all_frames(c, &ignored);
    }
    free_websocket(server_budget(c->server), w);
    c->tunnel_state = NULL;
}

static bool may_trust(const Connection *c)
{
    return ((const WebSocket *)c->tunnel_state)->may_trust;
}

static const Tunnel TUNNEL = {
    .protocol = CLIENT_WEBSOCKET,
    .read = read_payload,
    .writev = write_payload,
    .resume = resume,
    .close = close_tunnel,
    .may_trust = may_trust,
};

/* ---- the handshake ---- */

static WebSocket *new_websocket(Budget *budget)
{
    static const struct wslay_event_callbacks callbacks = {.recv_callback = give_input,
                                                           .send_callback = take_output,
                                                           .on_frame_recv_start_callback = on_frame,
                                                           .on_frame_recv_chunk_callback = on_payload};
    if (!budget_charge(budget, WSLAY_BYTES)) {
        return NULL;
    }
    WebSocket *w = mem_alloc0(budget, sizeof *w);
    if (w == NULL || wslay_event_context_server_init(&w->frames, &callbacks, w) != 0) {
        mem_free(budget, w, w != NULL ? sizeof *w : 0);
        budget_release(budget, WSLAY_BYTES);
        return NULL;
    }
    wslay_event_config_set_no_buffering(w->frames, 1);
    strbuf_init(&w->out, budget);
    return w;
}

/* RFC 6455, section 4.2.2. */
Status websocket_accept_key(HttpExchange *x, Str *out_value)
{
    const Str key = http_header(x, "sec-websocket-key");
    uint8_t nonce[KEY_BYTES], digest[EVP_MAX_MD_SIZE];
    size_t nonce_bytes = 0, digest_bytes = 0;
    if (key.len == 0 || !base64_decode(key, true, nonce, sizeof nonce, &nonce_bytes) || nonce_bytes != KEY_BYTES) {
        return err_set(&x->error, ST_PROTOCOL_VIOLATION, "Sec-WebSocket-Key is not 16 bytes in base64");
    }
    const char *salted = arena_printf(&x->arena, "%.*s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", (int)key.len, key.p);
    char *text = arena_alloc(&x->arena, 2 * sizeof digest);
    if (salted == NULL || text == NULL ||
        !EVP_Q_digest(NULL, "SHA1", NULL, salted, strlen(salted), digest, &digest_bytes)) {
        return ctx_nomem(&x->cx, key.len);
    }
    base64_encode(digest, digest_bytes, text);
    *out_value = (Str){text, base64_text_bytes(digest_bytes)};
    return ST_OK;
}

static Status ask_for_upgrade(HttpExchange *x)
{
    http_add_header(x, "sec-websocket-version", STR_LIT("13"));
    if (!x->is_http2) {
        http_add_header(x, "upgrade", STR_LIT("websocket"));
    }
    return http_refuse(x, 426, ST_PROTOCOL_VIOLATION, "this route takes a WebSocket of version 13, over HTTP/1.1");
}

const HttpRoute ROUTE_WEBSOCKET = {.method = "GET", .path = "/v2", .flags = ROUTE_IS_LOCAL, .step = ask_for_upgrade};

bool websocket_is_offered(const HttpExchange *x)
{
    return str_eq(http_method(x), STR_LIT("GET")) && header_has_item(x, "upgrade", STR_LIT("websocket")) &&
           header_has_item(x, "connection", STR_LIT("upgrade")) &&
           header_has_item(x, "sec-websocket-version", STR_LIT("13"));
}

bool websocket_is_asked(const HttpExchange *x)
{
    return !x->head.failed && str_eq(http_path(x), str_from(ROUTE_WEBSOCKET.path)) && websocket_is_offered(x);
}

Status websocket_accept(Connection *c, HttpExchange *x)
{
    Str accepted = {0};
    TRY(access_check(x, CLIENT_WEBSOCKET));
    TRY(websocket_accept_key(x, &accepted));
    WebSocket *w = new_websocket(x->cx.budget);
    if (w == NULL) {
        return ctx_nomem(&x->cx, WSLAY_BYTES);
    }
    strbuf_printf(&w->out,
                  "HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: upgrade\r\n"
                  "sec-websocket-accept: %.*s\r\n\r\n",
                  (int)accepted.len, accepted.p);
    if (w->out.failed) {
        free_websocket(x->cx.budget, w);
        return ctx_nomem(&x->cx, accepted.len);
    }
    w->may_trust = http_may_trust(x);
    connection_enter_tunnel(c, service_of(c->server)->options.tunneled, &TUNNEL, w);
    return ST_OK;
}
