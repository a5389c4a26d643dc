/*
 * http/http1.c: HTTP/1.1 (RFC 9112) on a connection, parsed by llhttp.
 *
 * A connection has one exchange at a time. The next request is parsed when the last answer has left, so a client that
 * pipelines and does not read costs one buffer.
 */
#include <llhttp.h>

#include "http/cluster/cluster.h"
#include "http/http_int.h"

enum { LINGER_US = 5 * 1000 * 1000 };

typedef enum Phase {
    PHASE_HEAD,   /* the head of a request is being read, or none has begun */
    PHASE_BODY,   /* its body is */
    PHASE_ANSWER, /* the request is complete */
    PHASE_RAW,    /* it was the handshake of a WebSocket, and all further input goes to its route */
    PHASE_LAST,   /* the last answer is being sent, and nothing more is parsed */
    PHASE_LINGER, /* it has left. Input is dropped until the client closes: a reset could overtake the answer */
} Phase;

typedef struct Http1 {
    llhttp_t parser;
    Client client;
    Phase phase;
    HttpExchange *x;
    StrBuf pending;    /* read and not parsed */
    size_t head_bytes; /* of this request so far */
    char head_last;    /* the last of them */
    bool is_clean;     /* the last request was read to its end */
    bool close_resets; /* a body that only the close ends is incomplete, so an orderly close would mislead */
    bool is_endless;   /* the request's route is ROUTE_ENDLESS */
    bool keeps_alive, has_chunks, drops_body, has_bad_target;
} Http1;

/* ---- the parser's callbacks ---- */

static Http1 *state_of(const llhttp_t *parser)
{
    return ((const Connection *)parser->data)->state;
}

static void add_field(HttpExchange *x, const char *name, const char *value)
{
    link_add_text(x, (Str){name, strlen(name) + 1});
    link_add_text(x, (Str){value, strlen(value) + 1});
}

static int on_begin(llhttp_t *parser)
{
    Http1 *h = state_of(parser);
    h->x = exchange_new(parser->data, &h->client, false);
    if (h->x == NULL) {
        return -1;
    }
    link_add_text(h->x, STR_LIT(":path"));
    link_end_text(h->x);
    return 0;
}

/* The fields of a trailer are dropped. */
static int on_text(llhttp_t *parser, const char *at, size_t len)
{
    Http1 *h = state_of(parser);
    if (h->phase == PHASE_HEAD) {
        link_add_text(h->x, (Str){at, len});
    }
    return 0;
}

static int on_text_end(llhttp_t *parser)
{
    Http1 *h = state_of(parser);
    if (h->phase == PHASE_HEAD) {
        link_end_text(h->x);
    }
    return 0;
}

static bool has_body(const llhttp_t *parser)
{
    return parser->content_length > 0 || (parser->flags & F_TRANSFER_ENCODING) != 0;
}

static int on_head_end(llhttp_t *parser)
{
    Http1 *h = state_of(parser);
    add_field(h->x, ":method", llhttp_method_name((llhttp_method_t)parser->method));
    parser->upgrade = 0; /* an offer such as h2c is passed over, and a WebSocket takes the connection anyway */
    h->phase = PHASE_BODY;
    h->keeps_alive = llhttp_should_keep_alive(parser) != 0;
    h->has_chunks = parser->http_major == 1 && parser->http_minor >= 1;
    h->drops_body = parser->method == HTTP_HEAD;
    h->has_bad_target = !target_normalize(h->x);
    h->is_endless = parser->method == HTTP_GET && (route_flags(h->x) & ROUTE_ENDLESS) != 0;
    h->x->is_upgraded = h->is_endless && h->has_chunks && !has_body(parser) && websocket_is_offered(h->x);
    h->x->link.has_request = true;
    return HPE_PAUSED;
}

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
    link_give_body(state_of(parser)->x, (Str){at, len});
    return 0;
}

static int on_end(llhttp_t *parser)
{
    Http1 *h = state_of(parser);
    if (!h->x->is_upgraded) {
        link_end_body(h->x);
    }
    h->phase = h->x->is_upgraded ? PHASE_RAW : PHASE_ANSWER;
    return HPE_PAUSED;
}

static const llhttp_settings_t CALLBACKS = {
    .on_message_begin = on_begin,
    .on_url = on_text,
    .on_url_complete = on_text_end,
    .on_header_field = on_text,
    .on_header_field_complete = on_text_end,
    .on_header_value = on_text,
    .on_header_value_complete = on_text_end,
    .on_headers_complete = on_head_end,
    .on_body = on_body,
    .on_message_complete = on_end,
};

/* ---- requests ---- */

static void drop_exchange(Http1 *h)
{
    if (h->x != NULL) {
        link_close(h->x);
        h->x = NULL;
    }
}

/* Answers a request that cannot be read, in place of its route, and ends the connection. */
static void refuse(Connection *c, unsigned status, Status st, const char *what, const char *why)
{
    Http1 *h = c->state;
    const bool may_have_run = h->x != NULL && h->x->link.started; /* X4 */
    drop_exchange(h);
    h->x = may_have_run ? NULL : exchange_new(c, &h->client, false);
    h->phase = PHASE_LAST;
    h->is_clean = h->drops_body = false;
    if (h->x == NULL) {
        if (!may_have_run && outq_queued_bytes(&c->out) == 0) {
            connection_refuse(c, ST_OUT_OF_MEMORY);
        }
        c->broken = true;
        return;
    }
    (void)!http_refuse(h->x, status, st, "%s: %s", what, why);
    link_answer_error(h->x);
}

static void refuse_malformed(Connection *c, const char *why)
{
    refuse(c, 400, ST_PROTOCOL_VIOLATION, "malformed HTTP request", why);
}

/* llhttp only needs `chunked` to be the last coding, and decodes no other (RFC 9112, sections 6.1 and 6.3). */
static bool check_codings(Connection *c)
{
    const Http1 *h = c->state;
    Str coding, last = {0};
    unsigned n = 0;
    for (FieldItems items = header_items(h->x, "transfer-encoding"); items_next(&items, &coding); n++) {
        last = coding;
    }
    if (!h->has_chunks || !str_eq_ascii_nocase(last, STR_LIT("chunked"))) {
        refuse_malformed(c, h->has_chunks ? "The last transfer coding is not chunked"
                                          : "HTTP/1.0 has no transfer codings");
        return false;
    }
    if (n > 1) {
        refuse(c, 501, ST_FEATURE_NOT_SUPPORTED, "the transfer coding is not supported", "only chunked is");
    }
    return n == 1;
}

static bool check_whole_head(Connection *c)
{
    const Http1 *h = c->state;
    if (h->has_bad_target || (h->has_chunks && request_host(h->x).p == NULL)) {
        refuse_malformed(c, h->has_bad_target ? "Invalid authority in the target" : "Missing Host header");
        return false;
    }
    return (h->parser.flags & F_TRANSFER_ENCODING) == 0 || check_codings(c);
}

/* What llhttp lets pass: a head of any size, and lines that continue a field (RFC 9112, section 5.2). */
static bool check_head(Connection *c, Str parsed)
{
    Http1 *h = c->state;
    h->head_bytes += parsed.len;
    if (h->head_bytes > HEAD_BYTES_MAX) {
        refuse(c, 431, ST_PROGRAM_LIMIT_EXCEEDED, "the head of the request is too large", "the limit is 32 kB");
        return false;
    }
    for (size_t i = 0; i < parsed.len; h->head_last = parsed.p[i++]) {
        if (h->head_last == '\n' && (parsed.p[i] == ' ' || parsed.p[i] == '\t')) {
            refuse_malformed(c, "Folded header line");
            return false;
        }
    }
    return h->phase != PHASE_BODY || h->x->head.failed || check_whole_head(c);
}

/* Parses up to the end of a request, and returns the bytes behind it. */
static Str parse(Connection *c, Str data)
{
    Http1 *h = c->state;
    for (bool paused = true; paused && (h->phase == PHASE_HEAD || h->phase == PHASE_BODY);) {
        const bool in_head = h->phase == PHASE_HEAD;
        const llhttp_errno_t result = llhttp_execute(&h->parser, data.p, data.len);
        paused = result == HPE_PAUSED;
        if (result != HPE_OK && !paused) {
            refuse_malformed(c, llhttp_get_error_reason(&h->parser));
            return (Str){0};
        }
        const size_t used = paused ? (size_t)(llhttp_get_error_pos(&h->parser) - data.p) : data.len;
        llhttp_resume(&h->parser);
        if (in_head && !check_head(c, (Str){data.p, used})) {
            return (Str){0};
        }
        data = (Str){data.p + used, data.len - used};
    }
    if (h->phase == PHASE_RAW) {
        link_give_body(h->x, data);
        return (Str){0};
    }
    return data;
}

static bool wants_input(Connection *c)
{
    Http1 *h = c->state;
    switch (h->phase) {
    case PHASE_HEAD: return outq_queued_bytes(&c->out) == 0;
    case PHASE_BODY:
    case PHASE_RAW: return link_has_room(h->x);
    case PHASE_LINGER: return true;
    default: return false;
    }
}

/* False: there is none for now. */
static bool take_input(Connection *c)
{
    Http1 *h = c->state;
    char buffer[READ_BYTES];
    size_t n = h->pending.len;
    if (n > 0) {
        memcpy(buffer, h->pending.p, n);
        strbuf_done(&h->pending);
        strbuf_init(&h->pending, server_budget(c->server));
    } else if (c->unread) {
        n = connection_read(c, buffer, sizeof buffer);
    }
    if (n > 0 && h->phase != PHASE_LINGER) {
        const Str rest = parse(c, (Str){buffer, n});
        strbuf_append(&h->pending, rest.p, rest.len);
        c->broken |= h->pending.failed;
    }
    return n > 0;
}

/* ---- answers ---- */

static void put(Connection *c, const char *text)
{
    outq_append(&c->out, text, strlen(text));
}

static void put_number(Connection *c, const char *before, uint64_t n, unsigned base, const char *after)
{
    char digits[20];
    size_t at = sizeof digits;
    do {
        digits[--at] = "0123456789abcdef"[n % base];
        n /= base;
    } while (n != 0);
    put(c, before);
    outq_append(&c->out, digits + at, sizeof digits - at);
    put(c, after);
}

static void set_close_resets(Connection *c, bool on)
{
    Http1 *h = c->state;
    if (h->close_resets != on) {
        h->close_resets = on;
        net_reset_on_close(c->fd, on);
    }
}

static void put_head(Connection *c, HttpExchange *x)
{
    Http1 *h = c->state;
    Str name, value;
    put_number(c, "HTTP/1.1 ", x->status, 10, " ");
    put(c, status_phrase(x->status));
    for (size_t at = 0; fields_next(&x->headers, &at, &name, &value);) {
        put(c, "\r\n");
        put(c, name.p);
        put(c, ": ");
        put(c, value.p);
    }
    x->link.head_sent = true;
    if (x->status == 101) {
        h->has_chunks = false;
        put(c, "\r\nconnection: upgrade\r\n\r\n");
        return;
    }
    if (!x->link.is_whole) {
        h->keeps_alive &= h->has_chunks; /* otherwise the end of the connection ends the body */
        set_close_resets(c, !h->has_chunks);
        put(c, h->has_chunks ? "\r\ntransfer-encoding: chunked" : "");
    } else if (x->status != 204 && x->status != 304) {
        put_number(c, "\r\ncontent-length: ", x->link.sending.len, 10, "");
    }
    /* The rest of a request that is answered before its end is not read. */
    h->keeps_alive &=
        h->phase != PHASE_LAST && (h->phase == PHASE_ANSWER || !x->link.task_is_done) && !server_is_draining(c->server);
    h->keeps_alive &= !server_dismisses_clients(c->server);
    put(c, !h->keeps_alive ? "\r\nconnection: close" : h->has_chunks ? "" : "\r\nconnection: keep-alive");
    put(c, "\r\n\r\n");
}

/* False: there is nothing to send. */
static bool put_body(Connection *c, HttpExchange *x)
{
    const Http1 *h = c->state;
    const bool chunked = h->has_chunks && !x->link.is_whole && !h->drops_body;
    const Str piece = link_next_output(x, PIECE_BYTES);
    if (chunked && piece.len > 0) {
        put_number(c, "", piece.len, 16, "\r\n");
    }
    outq_append(&c->out, piece.p, h->drops_body ? 0 : piece.len);
    put(c, chunked && piece.len > 0 ? "\r\n" : "");
    put(c, chunked && link_is_drained(x) && !x->link.aborted && !x->link.lacks_end ? "0\r\n\r\n" : "");
    return piece.len > 0;
}

static void end_exchange(Http1 *h)
{
    drop_exchange(h);
    h->is_clean = h->phase == PHASE_ANSWER;
    h->phase = h->is_clean && h->keeps_alive ? PHASE_HEAD : PHASE_LAST;
    h->head_bytes = 0;
    h->head_last = '\0';
}

/* Queues the next part of the answer. False: there is none for now. */
static bool give_output(Connection *c)
{
    Http1 *h = c->state;
    HttpExchange *x = h->x;
    bool gave = false;
    if (x == NULL || !x->link.started) {
        return false;
    }
    (void)link_collect(x, c);
    if (x->link.in_wanted && !x->link.continued && !x->link.has_head) {
        x->link.continued = true;
        const bool waits = h->phase == PHASE_BODY && h->has_chunks;
        put(c, waits && header_has_item(x, "expect", STR_LIT("100-continue")) ? "HTTP/1.1 100 Continue\r\n\r\n" : "");
    }
    if (x->link.has_head && !x->link.aborted && outq_queued_bytes(&c->out) < PIECE_BYTES) {
        if (!x->link.head_sent) {
            put_head(c, x);
        }
        gave = put_body(c, x);
        if (link_is_drained(x) && x->link.lacks_end && !h->has_chunks) {
            x->link.aborted = true; /* only a reset tells this client of the failure */
        } else if (link_is_drained(x) && !x->link.aborted) {
            h->keeps_alive &= !x->link.lacks_end;
            end_exchange(h);
            gave = true;
        }
    }
    c->broken |= h->x != NULL && x->link.aborted;
    if (outq_open_bytes(&c->out) > 0) {
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL)); /* the task has waited for the gate */
    }
    return gave;
}

/* ---- a turn ---- */

/* Starts the request whose head is complete. False: the connection is a WebSocket now. */
static bool start_request(Connection *c)
{
    Http1 *h = c->state;
    HttpExchange *x = h->x;
    if (x == NULL || !x->link.has_request || x->link.started) {
        return true;
    }
    if (h->phase == PHASE_ANSWER && h->pending.len == 0 && websocket_is_asked(x) && websocket_accept(c, x) == ST_OK) {
        return false;
    }
    link_start(x, c);
    return true;
}

/* A client that has only closed its sending side, as netcat does, still gets the answer to a GET, if that has an end. */
static bool client_has_left(const Connection *c)
{
    const Http1 *h = c->state;
    return c->hung_up && h->x != NULL && h->x->link.started && !h->x->link.task_is_done &&
           (h->is_endless || (h->parser.method != HTTP_GET && h->parser.method != HTTP_HEAD));
}

static void end_when_sent(Connection *c)
{
    Http1 *h = c->state;
    const bool is_idle = h->x == NULL && outq_queued_bytes(&c->out) == 0;
    if (is_idle && !c->broken) {
        set_close_resets(c, false);
    }
    if (!is_idle) {
        c->broken |= client_has_left(c);
    } else if (c->draining || c->terminated || (h->phase == PHASE_LAST && h->is_clean)) {
        connection_close(c);
    } else if (h->phase == PHASE_LAST) {
        h->phase = PHASE_LINGER;
        connection_set_deadline(c, DEADLINE_GOODBYE, LINGER_US);
        if (c->tls == NULL && !h->close_resets) {
            net_shutdown_write(c->fd);
        }
    }
}

static bool is_open(const Connection *c)
{
    return c->fd >= 0 && !c->broken;
}

static void time_out(Connection *c)
{
    const Http1 *h = c->state;
    if (h->phase == PHASE_HEAD && h->x != NULL) {
        refuse(c, 408, ST_QUERY_CANCELED, "the head of the request is incomplete", "authentication_timeout has passed");
    } else {
        c->broken = true;
    }
}

static Turn turn(Connection *c, uint32_t signals)
{
    Http1 *h = c->state;
    const uint64_t sent_before = c->out.consumed;
    unsigned rounds = 0;
    if ((signals & SIGNAL_DEADLINE) != 0) {
        time_out(c);
    }
    for (bool moved = true; moved && is_open(c) && rounds < ROUNDS_PER_TURN; rounds++) {
        const bool was_full = outq_queued_bytes(&c->out) >= PIECE_BYTES;
        moved = give_output(c);
        (void)connection_flush(c, true);
        moved |= was_full && outq_queued_bytes(&c->out) < PIECE_BYTES;
        end_when_sent(c);
        if (is_open(c) && wants_input(c) && take_input(c)) {
            moved = true;
            if (is_open(c) && !start_request(c)) {
                return TURN_MORE;
            }
        }
    }
    if (is_open(c) && h->phase != PHASE_LINGER) {
        link_watch(c, h->x != NULL && h->x->link.started && !h->x->link.task_is_done, c->out.consumed != sent_before);
    }
    return rounds == ROUNDS_PER_TURN ? TURN_MORE : TURN_DONE;
}

/* ---- open and close ---- */

/* A method: PostgreSQL's first packet begins with a zero byte, and a TLS record with 22. */
static bool recognizes(Str opening)
{
    return opening.p[0] >= 'A' && opening.p[0] <= 'Z';
}

static Str refusal(Status why)
{
#define REFUSAL(bytes)                                                                                                 \
    "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/problem+json\r\nconnection: "                       \
    "close\r\ncontent-length: " #bytes "\r\n\r\n"
#define PROBLEM "{\"type\":\"about:blank\",\"title\":\"Service Unavailable\",\"status\":503,\"severity\":\"ERROR\","
#define NO_MEMORY PROBLEM "\"code\":\"53200\",\"message\":\"out of memory\"}\n"
#define NO_PLACE PROBLEM "\"code\":\"53300\",\"message\":\"sorry, too many clients already\"}\n"
    STATIC_ASSERT(sizeof NO_MEMORY - 1 == 126 && sizeof NO_PLACE - 1 == 144, "content-length");
    return why == ST_OUT_OF_MEMORY ? STR_LIT(REFUSAL(126) NO_MEMORY) : STR_LIT(REFUSAL(144) NO_PLACE);
}

static void open_connection(Connection *c)
{
    Http1 *h = c->state;
    llhttp_init(&h->parser, HTTP_REQUEST, &CALLBACKS);
    h->parser.data = c;
    connection_client(c, &h->client);
    strbuf_init(&h->pending, server_budget(c->server));
}

static void close_connection(Connection *c)
{
    Http1 *h = c->state;
    if (h->close_resets && c->tls != NULL) {
        tls_abort(c->tls);
    }
    drop_exchange(h);
    strbuf_done(&h->pending);
}

const Protocol HTTP1_PROTOCOL = {
    .alpn = "http/1.1",
    .is_tls_default = true,
    .state_bytes = sizeof(Http1),
    .recognizes = recognizes,
    .open = open_connection,
    .turn = turn,
    .refusal = refusal,
    .when_relayed = &HTTP_RELAYED_PROTOCOL,
    .close = close_connection,
};
