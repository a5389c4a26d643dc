/*
 * http/http2.c: HTTP/2 (RFC 9113) on a connection, framed by nghttp2. Each stream is an exchange.
 *
 * A stream's window opens as its route takes the body. The connection's window opens at once, so that a request that
 * waits for a lock cannot keep the holder of the lock from getting its data.
 */
#include <nghttp2/nghttp2.h>
#include <stdio.h>

#include "http/http_int.h"

enum {
    STREAMS_MAX = 100,
    CONNECTION_WINDOW_BYTES = 4 * BODY_WINDOW_BYTES,
    ANSWER_FIELDS_MAX = 64,
    RESETS_AT_ONCE = 1000, /* more, or more than RESETS_PER_SECOND, end the connection */
    RESETS_PER_SECOND = 100,
};

typedef struct Http2 {
    nghttp2_session *session;
    Client client;
    TAILQ_HEAD(, HttpExchange) streams; /* at most STREAMS_MAX, oldest first */
    bool has_said_goodbye;
    bool has_answered; /* a frame of an answer was made in this turn */
} Http2;

/* ---- nghttp2's memory is charged to the server's budget ---- */

typedef union Block {
    size_t bytes; /* with this header */
    max_align_t alignment;
} Block;

static void *charged_realloc(void *p, size_t bytes, void *budget)
{
    Block *old = p != NULL ? (Block *)p - 1 : NULL;
    Block *block = mem_realloc(budget, old, old != NULL ? old->bytes : 0, sizeof(Block) + bytes);
    if (block == NULL) {
        return NULL;
    }
    block->bytes = sizeof(Block) + bytes;
    return block + 1;
}

static void *charged_malloc(size_t bytes, void *budget)
{
    return charged_realloc(NULL, bytes, budget);
}

static void *charged_calloc(size_t n, size_t bytes, void *budget)
{
    void *p = charged_malloc(n * bytes, budget);
    return p != NULL ? memset(p, 0, n * bytes) : NULL;
}

static void charged_free(void *p, void *budget)
{
    if (p != NULL) {
        Block *block = (Block *)p - 1;
        mem_free(budget, block, block->bytes);
    }
}

/* ---- streams ---- */

static HttpExchange *exchange_of(nghttp2_session *session, int32_t stream)
{
    return nghttp2_session_get_stream_user_data(session, stream);
}

static void remove_stream(Http2 *h, HttpExchange *x)
{
    TAILQ_REMOVE(&h->streams, x, link.in_streams);
    link_close(x);
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    Connection *c = arg;
    Http2 *h = c->state;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) {
        return 0;
    }
    HttpExchange *x = exchange_new(c, &h->client, true);
    if (x == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* resets the stream */
    }
    x->link.stream = frame->hd.stream_id;
    TAILQ_INSERT_TAIL(&h->streams, x, link.in_streams);
    return nghttp2_session_set_stream_user_data(session, x->link.stream, x);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name, size_t name_len,
                     const uint8_t *value, size_t value_len, uint8_t flags, void *arg)
{
    HttpExchange *x = exchange_of(session, frame->hd.stream_id);
    (void)flags;
    (void)arg;
    if (x == NULL || x->link.has_request || x->error.status != ST_OK) {
        return 0;
    }
    if (x->head.len + name_len + value_len + 2 > HEAD_BYTES_MAX) {
        (void)!http_refuse(x, 431, ST_PROGRAM_LIMIT_EXCEEDED,
                           "the head of the request is too large: the limit is 32 kB");
        return 0;
    }
    link_add_text(x, (Str){(const char *)name, name_len + 1}); /* nghttp2 ends both with a zero byte */
    link_add_text(x, (Str){(const char *)value, value_len + 1});
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    const bool is_request = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    HttpExchange *x = is_request ? exchange_of(session, frame->hd.stream_id) : NULL;
    (void)arg;
    if (x != NULL) {
        x->link.has_request = true;
        if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
            link_end_body(x);
        }
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t len, void *arg)
{
    HttpExchange *x = exchange_of(session, stream);
    (void)flags;
    (void)arg;
    if (x != NULL) {
        link_give_body(x, (Str){(const char *)data, len});
    }
    return nghttp2_session_consume_connection(session, len) == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

/* A client that still sends when its answer is complete is told to stop (RFC 9113, section 8.1). */
static int on_frame_sent(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    Http2 *h = ((Connection *)arg)->state;
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) {
        return 0;
    }
    h->has_answered = true;
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) == 0) {
        return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    }
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *arg)
{
    HttpExchange *x = exchange_of(session, stream);
    (void)code;
    if (x != NULL) {
        (void)nghttp2_session_set_stream_user_data(session, stream, NULL);
        remove_stream(((Connection *)arg)->state, x);
    }
    return 0;
}

/* ---- answers ---- */

typedef struct Fields {
    nghttp2_nv v[ANSWER_FIELDS_MAX];
    size_t n;
} Fields;

static void add_field(Fields *f, Str name, Str value)
{
    ASSERT(f->n < ANSWER_FIELDS_MAX);
    f->v[f->n++] = (nghttp2_nv){(uint8_t *)(uintptr_t)name.p, (uint8_t *)(uintptr_t)value.p, name.len, value.len,
                                NGHTTP2_NV_FLAG_NONE};
}

static void add_fields(Fields *f, const StrBuf *fields)
{
    Str name, value;
    for (size_t at = 0; fields_next(fields, &at, &name, &value);) {
        add_field(f, name, value);
    }
}

static ssize_t read_answer(nghttp2_session *session, int32_t stream, uint8_t *buffer, size_t room, uint32_t *io_flags,
                           nghttp2_data_source *source, void *arg)
{
    HttpExchange *x = source->ptr;
    const Str piece = link_next_output(x, room);
    (void)arg;
    if (x->link.aborted) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* resets the stream */
    }
    memcpy(buffer, piece.p, piece.len);
    if (!link_is_drained(x)) {
        return piece.len > 0 ? (ssize_t)piece.len : NGHTTP2_ERR_DEFERRED;
    }
    if (x->link.lacks_end) {
        return piece.len > 0 ? (ssize_t)piece.len : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    *io_flags |= NGHTTP2_DATA_FLAG_EOF;
    if (x->trailers.len > 0) {
        Fields trailers;
        trailers.n = 0;
        add_fields(&trailers, &x->trailers);
        *io_flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (nghttp2_submit_trailer(session, stream, trailers.v, trailers.n) != 0) {
            return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        }
    }
    return (ssize_t)piece.len;
}

static int submit_head(Http2 *h, HttpExchange *x)
{
    const nghttp2_data_provider body = {.source.ptr = x, .read_callback = read_answer};
    const char status[3] = {(char)('0' + x->status / 100), (char)('0' + x->status / 10 % 10),
                            (char)('0' + x->status % 10)};
    const bool is_empty = x->link.is_whole && x->link.sending.len == 0;
    char length[24];
    Fields head;
    head.n = 0;
    add_field(&head, STR_LIT(":status"), (Str){status, sizeof status});
    add_fields(&head, &x->headers);
    if (is_empty) {
        add_fields(&head, &x->trailers);
    } else if (x->link.is_whole && x->trailers.len == 0) {
        (void)snprintf(length, sizeof length, "%zu", x->link.sending.len);
        add_field(&head, STR_LIT("content-length"), str_from(length));
    }
    x->link.head_sent = true;
    const bool has_body = !is_empty && !str_eq(http_method(x), STR_LIT("HEAD"));
    return nghttp2_submit_response(h->session, x->link.stream, head.v, head.n, has_body ? &body : NULL);
}

/* The route wants the body, for which the client may be waiting (RFC 9110, section 10.1.1). */
static int submit_continue(Http2 *h, HttpExchange *x)
{
    Fields head;
    x->link.continued = true;
    if (!header_has_item(x, "expect", STR_LIT("100-continue")) ||
        nghttp2_session_get_stream_remote_close(h->session, x->link.stream) != 0) {
        return 0;
    }
    head.n = 0;
    add_field(&head, STR_LIT(":status"), STR_LIT("100"));
    return nghttp2_submit_headers(h->session, NGHTTP2_FLAG_NONE, x->link.stream, NULL, head.v, head.n, NULL);
}

/* Tells nghttp2 what the stream's task has done. Returns its error code. */
static int attend(Connection *c, HttpExchange *x)
{
    Http2 *h = c->state;
    Link *l = &x->link;
    if (!link_collect(x, c)) {
        return 0;
    }
    if (l->aborted) {
        return nghttp2_submit_rst_stream(h->session, NGHTTP2_FLAG_NONE, l->stream, NGHTTP2_INTERNAL_ERROR);
    }
    const int result = l->in_taken > 0 ? nghttp2_session_consume_stream(h->session, l->stream, l->in_taken) : 0;
    l->in_taken = 0;
    if (result != 0 || !l->has_head) {
        return result == 0 && l->in_wanted && !l->continued ? submit_continue(h, x) : result;
    }
    if (!l->head_sent) {
        return submit_head(h, x);
    }
    return nghttp2_session_resume_data(h->session, l->stream) == NGHTTP2_ERR_NOMEM ? NGHTTP2_ERR_NOMEM : 0;
}

/* Returns whether a task is running. */
static bool attend_all(Connection *c)
{
    Http2 *h = c->state;
    bool is_busy = false;
    for (HttpExchange *x = TAILQ_FIRST(&h->streams); x != NULL; x = TAILQ_NEXT(x, link.in_streams)) {
        if (x->link.has_request && !x->link.started) {
            if (!target_normalize(x)) {
                (void)err_set(&x->error, ST_PROTOCOL_VIOLATION, "invalid authority in the target");
            }
            link_start(x, c);
        }
        c->broken |= attend(c, x) != 0;
        is_busy |= x->link.started && !x->link.task_is_done;
    }
    return is_busy;
}

/* ---- a turn ---- */

/* True: it has stopped because the queue is full. */
static bool queue_frames(Connection *c)
{
    Http2 *h = c->state;
    ssize_t n = 1;
    while (n > 0 && outq_queued_bytes(&c->out) + outq_open_bytes(&c->out) < PIECE_BYTES) {
        const uint8_t *frames = NULL;
        n = nghttp2_session_mem_send(h->session, &frames);
        if (n > 0) {
            outq_append(&c->out, frames, (size_t)n);
        }
    }
    if (outq_open_bytes(&c->out) > 0 || c->out.failed) {
        connection_sent(c, outq_commit(&c->out, LSN_NONE, NULL)); /* the tasks have waited for their gates */
    }
    c->broken |= n < 0;
    return n > 0;
}

static void say_goodbye(Http2 *h, uint32_t code)
{
    h->has_said_goodbye = true;
    (void)nghttp2_session_terminate_session(h->session, code); /* without memory the deadline ends it */
}

/* False: there is none for now. */
static bool take_input(Connection *c)
{
    Http2 *h = c->state;
    char buffer[READ_BYTES];
    const size_t n = c->unread ? connection_read(c, buffer, sizeof buffer) : 0;
    const ssize_t result = n > 0 ? nghttp2_session_mem_recv(h->session, (const uint8_t *)buffer, n) : 0;
    if (result < 0) { /* the session is unusable; nghttp2 has itself answered what the protocol has an error for */
        c->broken = true;
    }
    return n > 0;
}

static void heed_signals(Connection *c, uint32_t signals)
{
    Http2 *h = c->state;
    if ((signals & SIGNAL_DEADLINE) != 0) {
        say_goodbye(h, NGHTTP2_NO_ERROR);
        (void)queue_frames(c);
        (void)connection_flush(c, true);
        c->broken = true;
    } else if (!h->has_said_goodbye && (c->draining || c->terminated)) {
        h->has_said_goodbye = true; /* the streams that have begun go on */
        c->broken |=
            nghttp2_submit_goaway(h->session, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(h->session),
                                  NGHTTP2_NO_ERROR, NULL, 0) != 0;
    }
}

static Turn turn(Connection *c, uint32_t signals)
{
    Http2 *h = c->state;
    const uint64_t sent_before = c->out.consumed;
    unsigned rounds = 0;
    bool is_busy = false;
    h->has_answered = false;
    if (h->session == NULL) {
        return TURN_DONE;
    }
    heed_signals(c, signals);
    for (bool moved = true; moved && !c->broken && rounds < ROUNDS_PER_TURN; rounds++) {
        moved = take_input(c) && c->unread;
        if (c->fd < 0 || c->broken) {
            return TURN_DONE;
        }
        is_busy = attend_all(c);
        const bool has_more = queue_frames(c);
        (void)connection_flush(c, true);
        moved |= has_more && outq_queued_bytes(&c->out) < PIECE_BYTES;
    }
    if (!nghttp2_session_want_read(h->session) && !nghttp2_session_want_write(h->session)) {
        c->broken |= outq_queued_bytes(&c->out) == 0;
    }
    link_watch(c, is_busy, h->has_answered || (TAILQ_EMPTY(&h->streams) && c->out.consumed != sent_before));
    return rounds == ROUNDS_PER_TURN ? TURN_MORE : TURN_DONE;
}

/* ---- open and close ---- */

static bool recognizes(Str opening)
{
    return str_eq(opening, STR_LIT("PRI "));
}

/* SETTINGS, then GOAWAY with ENHANCE_YOUR_CALM. It does not claim that no stream has been processed. */
static Str refusal(Status why)
{
    (void)why;
    return STR_LIT("\0\0\0\4\0\0\0\0\0"
                   "\0\0\x08\7\0\0\0\0\0\x7f\xff\xff\xff\0\0\0\x0b");
}

static int make_session(Connection *c, nghttp2_session_callbacks *callbacks, nghttp2_option *options)
{
    Http2 *h = c->state;
    nghttp2_mem memory = {server_budget(c->server), charged_malloc, charged_free, charged_calloc, charged_realloc};
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_option_set_no_auto_window_update(options, 1);
    nghttp2_option_set_no_closed_streams(options, 1);
    nghttp2_option_set_stream_reset_rate_limit(options, RESETS_AT_ONCE, RESETS_PER_SECOND);
    nghttp2_session *session = NULL;
    const int result = nghttp2_session_server_new3(&session, callbacks, c, options, &memory);
    h->session = result == 0 ? session : NULL;
    return result;
}

static void open_connection(Connection *c)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, BODY_WINDOW_BYTES},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HEAD_BYTES_MAX},
    };
    Http2 *h = c->state;
    TAILQ_INIT(&h->streams);
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *options = NULL;
    connection_client(c, &h->client);
    const bool failed =
        nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&options) != 0 ||
        make_session(c, callbacks, options) != 0 ||
        nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE, settings, ARRAY_LEN(settings)) != 0 ||
        nghttp2_session_set_local_window_size(h->session, NGHTTP2_FLAG_NONE, 0, CONNECTION_WINDOW_BYTES) != 0;
    if (failed) {
        connection_refuse(c, ST_OUT_OF_MEMORY);
    }
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
}

static void close_connection(Connection *c)
{
    Http2 *h = c->state;
    nghttp2_session_del(h->session); /* it calls nothing back */
    h->session = NULL;
    while (!TAILQ_EMPTY(&h->streams)) {
        remove_stream(h, TAILQ_FIRST(&h->streams));
    }
}

const Protocol HTTP2_PROTOCOL = {
    .alpn = "h2",
    .state_bytes = sizeof(Http2),
    .recognizes = recognizes,
    .open = open_connection,
    .turn = turn,
    .refusal = refusal,
    .close = close_connection,
};
