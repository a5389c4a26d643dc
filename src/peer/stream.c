/*
 * peer/stream.c: blocking calls on a link, and the client's side of the greeting.
 *
 * A stream reads exactly the bytes of one frame, and never ahead. So its link can be handed on between any two frames.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "peer/peer_int.h"

enum { FAILURE_TIMEOUT_US = 1000 * 1000, DIRECT_BYTES = 16 * 1024, IDLE_BUFFER_BYTES_MAX = 256 * 1024 };
#define NO_DEADLINE (INT64_MAX / 2)

Status stream_new(Budget *budget, Peers *p, Link *link, int64_t timeout_us, Error *err, PeerStream **out_stream)
{
    PeerStream *s = mem_alloc(budget, sizeof *s);
    if (s == NULL) {
        link_close(link);
        (void)err_set(err, ST_OUT_OF_MEMORY, NULL);
        return ST_OUT_OF_MEMORY;
    }
    *s = (PeerStream){
        .budget = budget, .peers = p, .link = link, .timeout_us = timeout_us, .frame_bytes_max = FRAME_SMALL_BYTES_MAX};
    s->watch = (PeerWatch){.slice_us = LINK_WAIT_SLICE_US};
    strbuf_init(&s->in, budget);
    strbuf_init(&s->out, budget);
    *out_stream = s;
    return ST_OK;
}

void peer_stream_close(PeerStream *s)
{
    if (s != NULL) {
        link_close(s->link);
        strbuf_done(&s->in);
        strbuf_done(&s->out);
        mem_free(s->budget, s, sizeof *s);
    }
}

NodeId peer_stream_node(const PeerStream *s)
{
    return s->node;
}

void peer_stream_set_timeout(PeerStream *s, int64_t timeout_us)
{
    s->timeout_us = timeout_us;
}

void peer_stream_watch(PeerStream *s, const PeerWatch *watch)
{
    ASSERT(watch->slice_us > 0);
    s->watch = *watch;
}

bool peer_stream_has_ended(const PeerStream *s)
{
    return s->link->ops->has_ended(s->link);
}

Link *stream_take_link(PeerStream *s)
{
    Link *link = s->link;
    s->link = NULL;
    s->is_broken = true;
    return link;
}

Status peer_stream_detach(PeerStream *s, Error *err, int *out_fd, Tls **out_tls)
{
    ASSERT(!s->is_broken);
    if (s->link->ops->detach == NULL) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "a simulated connection has no socket");
    }
    Link *link = stream_take_link(s);
    link->ops->detach(link, out_fd, out_tls);
    return ST_OK;
}

/* ---- bytes ---- */

static int64_t deadline_after(int64_t timeout_us)
{
    return timeout_us < 0 || timeout_us > NO_DEADLINE ? NO_DEADLINE : os_monotonic_us() + timeout_us;
}

static Status connection_failed(const PeerStream *s, Error *err, const char *what)
{
    if (s->node == 0) {
        return err_set(err, ST_CONNECTION_FAILURE, "the connection %s", what);
    }
    return err_set(err, ST_CONNECTION_FAILURE, "the connection to node %" PRIu64 " %s", s->node, what);
}

/* Takes the status of a call on the link. ST_OK: go on, after a wait if the call would have blocked. */
static Status go_on(Ctx *cx, PeerStream *s, Status st, int64_t deadline_us)
{
    if (st != ST_WOULD_BLOCK) {
        return st == ST_END ? connection_failed(s, cx->err, "has ended") : st;
    }
    const int64_t left_us = deadline_us - os_monotonic_us();
    TRY(ctx_poll(cx));
    if (left_us <= 0) {
        return connection_failed(s, cx->err, "has timed out");
    }
    const PeerWatch *watch = &s->watch;
    if (watch->is_silent != NULL && watch->is_silent(watch->arg)) {
        return connection_failed(s, cx->err, "has fallen silent");
    }
    ctx_wait_begin(cx, watch->event != WAIT_NONE ? watch->event
                       : s->link->wants_write    ? WAIT_CLIENT_WRITE
                                                 : WAIT_CLIENT);
    s->link->ops->wait(s->link, MIN(left_us, watch->slice_us));
    ctx_wait_end(cx);
    return ST_OK;
}

Status stream_shake(Ctx *cx, PeerStream *s)
{
    const int64_t deadline_us = deadline_after(s->timeout_us);
    for (Status st; (st = s->link->ops->shake(s->link, cx->err)) != ST_OK;) {
        TRY(go_on(cx, s, st, deadline_us));
    }
    s->node = s->link->node;
    return ST_OK;
}

static Status write_all(Ctx *cx, PeerStream *s, Str bytes, int64_t deadline_us)
{
    for (size_t at = 0; at < bytes.len;) {
        size_t len = 0;
        TRY(go_on(cx, s, s->link->ops->write(s->link, (Str){bytes.p + at, bytes.len - at}, cx->err, &len),
                  deadline_us));
        at += len;
    }
    if (s->peers != NULL) {
        peers_count(&s->peers->sent_bytes, bytes.len);
    }
    return ST_OK;
}

/* Reads the part of the frame that begins at `offset`, or what an interrupted call has left of it. */
static Status read_part(Ctx *cx, PeerStream *s, size_t offset, char *p, size_t bytes, int64_t deadline_us)
{
    while (s->received_bytes < offset + bytes) {
        const size_t at = s->received_bytes - offset;
        size_t len = 0;
        TRY(go_on(cx, s, s->link->ops->read(s->link, p + at, bytes - at, cx->err, &len), deadline_us));
        s->received_bytes += len;
    }
    return ST_OK;
}

/* ---- frames ---- */

static Status write_gathered(Ctx *cx, PeerStream *s, int64_t deadline_us)
{
    const Status st = s->out.failed ? ctx_nomem(cx, s->out.len) : write_all(cx, s, strbuf_str(&s->out), deadline_us);
    strbuf_reset(&s->out);
    return st;
}

/* Small parts are gathered, so that a frame is one write. Large ones are written from where they lie. */
static Status write_frame(Ctx *cx, PeerStream *s, FrameHeader header, const Str *parts, unsigned part_count)
{
    const int64_t deadline_us = deadline_after(s->timeout_us);
    strbuf_append(&s->out, &header, sizeof header);
    for (unsigned i = 0; i < part_count; i++) {
        if (parts[i].len >= DIRECT_BYTES) {
            TRY(write_gathered(cx, s, deadline_us));
            TRY(write_all(cx, s, parts[i], deadline_us));
        } else if (parts[i].len > 0) {
            strbuf_append(&s->out, parts[i].p, parts[i].len);
        }
    }
    return write_gathered(cx, s, deadline_us);
}

Status stream_send_frame(Ctx *cx, PeerStream *s, FrameType type, const Str *parts, unsigned part_count)
{
    const size_t len = frame_payload_bytes(parts, part_count);
    if (s->is_broken) {
        return connection_failed(s, cx->err, "has ended");
    }
    if (len > PEER_FRAME_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a piece of %zu bytes is too long for another node", len);
    }
    TRY(ctx_poll(cx));
    const Status st = write_frame(cx, s, (FrameHeader){.len = (uint32_t)len, .type = (uint8_t)type}, parts, part_count);
    s->is_broken = st != ST_OK;
    return st;
}

static Status read_frame(Ctx *cx, PeerStream *s, FrameType type, Str *out_payload)
{
    const int64_t deadline_us = deadline_after(s->timeout_us);
    FrameHeader header;
    if (s->watch.is_silent != NULL && s->received_bytes == 0 && s->in.cap > IDLE_BUFFER_BYTES_MAX) {
        strbuf_done(&s->in); /* Such streams are many, and mostly idle. */
        strbuf_init(&s->in, s->budget);
    }
    TRY(read_part(cx, s, 0, s->header, sizeof s->header, deadline_us));
    TRY(frame_header_read(s->header, s->frame_bytes_max, cx->err, &header));
    TRY(strbuf_reserve(&s->in, header.len) ? ST_OK : ctx_nomem(cx, header.len));
    TRY(read_part(cx, s, sizeof s->header, s->in.p, header.len, deadline_us));
    if (s->peers != NULL) {
        peers_count(&s->peers->received_bytes, s->received_bytes);
    }
    s->received_bytes = 0;
    const Str payload = {s->in.p, header.len};
    if (header.type == FRAME_ERROR && type != FRAME_HELLO) {
        return failure_read(payload, cx->err, &s->was_told_removal);
    }
    if (header.type != type) {
        return err_set(cx->err, ST_PROTOCOL_VIOLATION, "it has sent an unexpected frame of type %u", header.type);
    }
    *out_payload = payload;
    return ST_OK;
}

Status stream_receive_frame(Ctx *cx, PeerStream *s, FrameType type, Str *out_payload)
{
    if (s->is_broken) {
        return connection_failed(s, cx->err, "has ended");
    }
    TRY(ctx_poll(cx));
    return read_frame(cx, s, type, out_payload);
}

Status peer_stream_send(Ctx *cx, PeerStream *s, const Str *parts, unsigned part_count)
{
    return stream_send_frame(cx, s, FRAME_DATA, parts, part_count);
}

Status peer_stream_receive(Ctx *cx, PeerStream *s, Str *out_piece)
{
    return stream_receive_frame(cx, s, FRAME_DATA, out_piece);
}

void stream_send_failure(PeerStream *s, const Error *failure, bool is_removal)
{
    Error ignored;
    Ctx cx;
    StrBuf payload;
    err_clear(&ignored);
    ctx_init(&cx, &ignored, s->budget, NULL);
    strbuf_init(&payload, s->budget);
    failure_write(failure, is_removal, &payload);
    s->timeout_us = FAILURE_TIMEOUT_US;
    if (payload.failed || stream_send_frame(&cx, s, FRAME_ERROR, (const Str[]){strbuf_str(&payload)}, 1) != ST_OK) {
        s->is_broken = true;
    }
    strbuf_done(&payload);
}

/* ---- opening ---- */

typedef struct Call {
    Peers *peers; /* NULL for a visit */
    Endpoint *endpoint;
    Terms terms;
    NodeId to; /* 0 = whichever member is there */
    const char *address, *service;
    int64_t timeout_us;
    uint32_t tenant;
} Call;

static Status greet(Ctx *cx, const Call *call, PeerStream *s)
{
    StrBuf hello;
    Str welcome;
    TRY(stream_shake(cx, s));
    if (s->node != 0 && call->tenant != 0 && call->to != 0) {
        s->node = s->link->node = call->to; /* The other hub checks it. */
    }
    if (s->node == 0 || (call->to != 0 && s->node != call->to)) {
        return err_set(cx->err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "node %" PRIu64 " answers there",
                       s->node);
    }
    const Route route = {call->tenant, call->peers != NULL ? peers_self(call->peers) : 0, call->to};
    strbuf_init(&hello, s->budget);
    hello_write(call->service, call->peers != NULL ? call->peers->address : "", &call->terms, route, &hello);
    const Status st = hello.failed ? ctx_nomem(cx, hello.len)
                                   : stream_send_frame(cx, s, FRAME_HELLO, (const Str[]){strbuf_str(&hello)}, 1);
    strbuf_done(&hello);
    return st == ST_OK ? stream_receive_frame(cx, s, FRAME_WELCOME, &welcome) : st;
}

/* Says whom the bare reason in `err` is about. Interrupts and a lack of memory stay as they are. */
static Status explain(const Call *call, const PeerStream *s, Status st, Error *err)
{
    const bool is_refusal = st == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION && s != NULL && s->node != 0;
    char who[32] = "the node";
    Error cause;
    if (strncmp(status_sqlstate(st), "08", 2) != 0) {
        return st;
    }
    if (call->to != 0) {
        (void)snprintf(who, sizeof who, "node %" PRIu64, call->to);
    }
    err_copy(&cause, err);
    err_clear(err);
    st = is_refusal ? err_set(err, st, "%s at %s refuses the connection: %s", who, call->address, cause.message)
                    : err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "could not connect to %s at %s: %s",
                              who, call->address, cause.message);
    if (cause.detail != NULL) {
        err_detail(err, "%s", cause.detail);
    }
    return st;
}

bool peer_error_is_foreign(const Error *err)
{
    return err->status == ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION &&
           strstr(err->message, LINK_FOREIGN_TEXT) != NULL;
}

static Status open_call(Ctx *cx, const Call *call, PeerStream **out_stream)
{
    const Endpoint *e = call->endpoint;
    const int64_t deadline_us = deadline_after(call->timeout_us);
    HostPort to;
    Link *link = NULL;
    PeerStream *s = NULL;
    TRY(host_port_parse(call->address, cx->err, &to));
    ctx_wait_begin(cx, WAIT_CLIENT_WRITE);
    Status st = e->ops->connect(cx, call->endpoint, &to, deadline_us, &link);
    ctx_wait_end(cx);
    if (st == ST_OK) {
        const int64_t left_us = deadline_us - os_monotonic_us();
        st = stream_new(e->budget, call->peers, link, MAX(left_us, 0), cx->err, &s);
    }
    st = st == ST_OK ? greet(cx, call, s) : st;
    if (st == ST_OK) {
        s->timeout_us = call->timeout_us;
        s->frame_bytes_max = PEER_FRAME_BYTES_MAX;
        *out_stream = s;
        return ST_OK;
    }
    if (s != NULL && s->was_told_removal && call->peers != NULL && call->peers->config.on_removed != NULL) {
        call->peers->config.on_removed(call->peers->config.arg);
    }
    st = explain(call, s, st, cx->err);
    peer_stream_close(s);
    return st;
}

static Status find_address(Peers *p, NodeId to, Error *err, char out_address[PEER_ADDRESS_BYTES])
{
    mutex_lock(&p->mutex);
    const Node *node = peers_find(p, to);
    const char *address = to == p->identity.node ? p->address : node != NULL && !node->is_removed ? node->address : "";
    memcpy(out_address, address, strlen(address) + 1);
    mutex_unlock(&p->mutex);
    if (out_address[0] == '\0') {
        return err_set(err, ST_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION,
                       "the address of node %" PRIu64 " is unknown", to);
    }
    return ST_OK;
}

Status peer_stream_open(Ctx *cx, Peers *p, NodeId to, const char *service, int64_t timeout_us, PeerStream **out_stream)
{
    char address[PEER_ADDRESS_BYTES];
    TRY(find_address(p, to, cx->err, address));
    Call call = {p, p->endpoint, peers_terms(p), to, address, service, timeout_us, p->config.tenant};
    TRY(call.tenant != 0 ? hub_dialer(p->config.hub, cx->err, &call.endpoint, &call.terms) : ST_OK);
    return open_call(cx, &call, out_stream);
}

Status peer_hub_open_stream(Ctx *cx, PeerHub *hub, const char *address, uint32_t tenant, const char *service,
                            int64_t timeout_us, PeerStream **out_stream)
{
    Call call = {.address = address, .service = service, .timeout_us = timeout_us, .tenant = tenant};
    TRY(hub_dialer(hub, cx->err, &call.endpoint, &call.terms));
    return open_call(cx, &call, out_stream);
}

Status peer_stream_visit(Ctx *cx, const PeerVisit *visit, const char *service, int64_t timeout_us,
                         PeerStream **out_stream)
{
    EndpointOptions options = {
        .budget = cx->budget, .authority = visit->authority, .identity = visit->identity, .host = visit->host};
    Endpoint *e = NULL;
    Terms terms;
    terms_init(&terms, visit->terms, visit->term_count);
    TRY(host_port_parse(visit->own_address, cx->err, &options.own));
    TRY(endpoint_new(&options, cx->err, &e));
    const Status st = open_call(cx, &(Call){NULL, e, terms, 0, visit->address, service, timeout_us, 0}, out_stream);
    e->ops->free(e);
    return st;
}

Status peers_call(Ctx *cx, Peers *p, NodeId to, const char *service, Str request, int64_t timeout_us, StrBuf *answer)
{
    PeerStream *s = NULL;
    Str piece = STR_LIT("");
    TRY(peer_stream_open(cx, p, to, service, timeout_us, &s));
    ASSERT(s != NULL);
    Status st = peer_stream_send(cx, s, &request, 1);
    st = st == ST_OK ? peer_stream_receive(cx, s, &piece) : st;
    if (st == ST_OK) {
        strbuf_append(answer, piece.p, piece.len);
        st = answer->failed ? ctx_nomem(cx, piece.len) : ST_OK;
    }
    peer_stream_close(s);
    return st;
}
