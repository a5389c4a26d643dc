/*
 * peer/mux_stream.c: one mux stream of a Mux: pieces, credit and waits.
 *
 * A piece travels in parts. A large part waits until the connection's queue is short, and a small one does not. So
 * small pieces overtake the large pieces of other mux streams.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "peer/mux_int.h"

enum {
    SMALL_PART_BYTES = 4096,
    QUEUED_BYTES_FOR_LARGE = 64 * 1024,
    QUEUED_BYTES_FOR_SMALL = 1 << 20,
    CREDIT_BYTES_MIN = MUX_WINDOW_BYTES / 4, /* less is not worth a frame */
    KEPT_BUFFER_BYTES = 32 * 1024,           /* mux streams are many, and mostly idle */
};
STATIC_ASSERT(CREDIT_BYTES_MIN + sizeof(MuxHeader) + MUX_PAYLOAD_BYTES_MAX <= MUX_WINDOW_BYTES,
              "the credit that a receiver holds back stops no sender");

static void empty_buffer(const Mux *m, StrBuf *buffer)
{
    if (buffer->cap > KEPT_BUFFER_BYTES) {
        strbuf_done(buffer);
        strbuf_init(buffer, m->budget);
    }
    strbuf_reset(buffer);
}

static void leave(Mux *m)
{
    mux_hand_over_locked(m);
    mux_unlock(m);
}

/* ---- waiting ---- */

static Status refuse_ended(Ctx *cx, const Mux *m)
{
    return err_set(cx->err, ST_CONNECTION_FAILURE, "the connection to the node at %s %s", m->link->remote,
                   m->failure != NULL ? m->failure : "has ended");
}

static void park_locked(MuxStream *c)
{
    Mux *m = c->mux;
    _Atomic uint32_t *word = &m->words[c->number % MUX_WORDS];
    const uint32_t seen = atomic_load(word);
    c->is_parked = true;
    TAILQ_INSERT_TAIL(&m->parked, c, in_parked);
    mux_unlock(m);
    os_park(word, seen, m->watch.slice_us);
    mutex_lock(&m->mutex);
    m->next_polling = m->next_polling != c ? m->next_polling : NULL;
    if (c->is_parked) {
        c->is_parked = false;
        TAILQ_REMOVE(&m->parked, c, in_parked);
    }
}

typedef bool Condition(const MuxStream *c, size_t bytes);

static Status wait_locked(Ctx *cx, MuxStream *c, Condition *holds, size_t bytes)
{
    Mux *m = c->mux;
    while (!holds(c, bytes)) {
        mux_check_silence_locked(m);
        TRY(ctx_interrupted(cx));
        TRY(c->has_ended ? refuse_ended(cx, m) : ST_OK);
        if (m->service == NULL && m->polling_count == 0) {
            m->polling = c;
            mux_poll_locked(m, m->watch.slice_us);
        } else {
            park_locked(c);
        }
    }
    return ST_OK;
}

/* The hooks of `cx` may wait themselves, so they run without the mutex, and while another thread polls. */
static Status await_locked(Ctx *cx, MuxStream *c, Condition *holds, size_t bytes)
{
    Mux *m = c->mux;
    Status st = ST_OK;
    while (st == ST_OK && !holds(c, bytes)) {
        leave(m);
        ctx_wait_begin(cx, m->watch.event);
        mutex_lock(&m->mutex);
        st = wait_locked(cx, c, holds, bytes);
        leave(m);
        ctx_wait_end(cx);
        mutex_lock(&m->mutex);
    }
    return st;
}

/* ---- sending ---- */

static bool has_credit(const MuxStream *c, size_t bytes)
{
    return c->credit_bytes >= sizeof(MuxHeader) + bytes;
}

static bool has_room(const MuxStream *c, size_t bytes)
{
    return c->mux->queued.len < (bytes <= SMALL_PART_BYTES ? QUEUED_BYTES_FOR_SMALL : QUEUED_BYTES_FOR_LARGE);
}

static Status begin_part_locked(Ctx *cx, MuxStream *c, MuxFrameType type, size_t bytes)
{
    Mux *m = c->mux;
    TRY(await_locked(cx, c, has_credit, bytes)); /* M1 */
    c->awaits_room = true;
    m->room_waiter_count++;
    const Status st = await_locked(cx, c, has_room, bytes);
    m->room_waiter_count--;
    c->awaits_room = false;
    TRY(st);
    c->credit_bytes -= PLANTED("credit_is_not_spent") ? 0 : sizeof(MuxHeader) + bytes;
    /* A service that is being withdrawn may still tell the outcome of a request. */
    const bool is_open = !c->has_ended || m->service != NULL;
    return is_open && mux_queue_locked(m, type, c->number, bytes) ? ST_OK : refuse_ended(cx, m);
}

static Status send_locked(Ctx *cx, MuxStream *c, const Str *parts, size_t left)
{
    size_t at = 0;
    do {
        size_t room = MIN(left, MUX_PAYLOAD_BYTES_MAX);
        left -= room;
        TRY(begin_part_locked(cx, c, left > 0 ? MUX_PART : MUX_LAST_PART, room));
        while (room > 0) {
            for (; at == parts->len; parts++) {
                at = 0;
            }
            const size_t len = MIN(parts->len - at, room);
            strbuf_append(&c->mux->queued, parts->p + at, len);
            at += len;
            room -= len;
        }
        mux_transfer_locked(c->mux);
    } while (left > 0);
    return ST_OK;
}

Status mux_stream_send(Ctx *cx, MuxStream *c, const Str *parts, unsigned part_count)
{
    const size_t len = frame_payload_bytes(parts, part_count);
    ASSERT(len <= PEER_FRAME_BYTES_MAX);
    TRY(ctx_poll(cx));
    mutex_lock(&c->mux->mutex);
    const Status st = send_locked(cx, c, parts, len);
    c->has_ended |= st != ST_OK;
    leave(c->mux);
    return st;
}

/* ---- receiving ---- */

static bool has_input(const MuxStream *c, size_t bytes)
{
    return c->inbox.len > bytes;
}

/* Credit is given for an empty inbox only, so the inbox never outgrows the window. */
static void give_credit_locked(MuxStream *c)
{
    Mux *m = c->mux;
    c->taken_bytes = c->inbox.len = 0;
    if (c->is_piece_whole) {
        empty_buffer(m, &c->inbox);
    }
    if (c->received_bytes >= CREDIT_BYTES_MIN && mux_queue_locked(m, MUX_CREDIT, c->number, c->received_bytes)) {
        c->received_bytes = 0;
        mux_transfer_locked(m);
    }
}

static Status receive_locked(Ctx *cx, MuxStream *c)
{
    while (!c->is_piece_whole) {
        MuxHeader header;
        TRY(await_locked(cx, c, has_input, 0));
        memcpy(&header, c->inbox.p + c->taken_bytes, sizeof header);
        if (c->piece.len + header.bytes > PEER_FRAME_BYTES_MAX || !strbuf_reserve(&c->piece, header.bytes)) {
            c->has_ended = true;
            return c->piece.failed ? ctx_nomem(cx, header.bytes)
                                   : err_set(cx->err, ST_PROTOCOL_VIOLATION, "another node has sent too long a piece");
        }
        strbuf_append(&c->piece, c->inbox.p + c->taken_bytes + sizeof header, header.bytes);
        c->is_piece_whole = header.type == MUX_LAST_PART;
        c->taken_bytes += sizeof header + header.bytes;
        if (c->taken_bytes == c->inbox.len) {
            give_credit_locked(c);
        }
    }
    return ST_OK;
}

void mux_stream_drop_piece(MuxStream *c)
{
    if (c->is_piece_whole) {
        c->is_piece_whole = false;
        empty_buffer(c->mux, &c->piece);
    }
}

Status mux_stream_receive(Ctx *cx, MuxStream *c, Str *out_piece)
{
    TRY(ctx_poll(cx));
    mux_stream_drop_piece(c);
    mutex_lock(&c->mux->mutex);
    const Status st = receive_locked(cx, c);
    leave(c->mux);
    TRY(st);
    *out_piece = strbuf_str(&c->piece);
    return ST_OK;
}

/* ---- life ---- */

static size_t stream_bytes(const Mux *m)
{
    return sizeof(MuxStream) + (m->service != NULL ? m->service->state_bytes : 0);
}

MuxStream *mux_stream_new_locked(Mux *m, uint64_t number)
{
    MuxStream *c = m->streams.count < MUX_STREAMS_MAX ? mem_alloc0(m->budget, stream_bytes(m)) : NULL;
    if (c == NULL || !u64map_put(&m->streams, number, (uintptr_t)c)) {
        mem_free(m->budget, c, c != NULL ? stream_bytes(m) : 0);
        return NULL;
    }
    c->mux = m;
    c->number = number;
    strbuf_init(&c->inbox, m->budget);
    strbuf_init(&c->piece, m->budget);
    return c;
}

void mux_stream_close_locked(MuxStream *c)
{
    Mux *m = c->mux;
    ASSERT(!c->is_parked && m->polling != c);
    (void)u64map_remove(&m->streams, c->number, NULL);
    (void)mux_queue_locked(m, MUX_CLOSE, c->number, 0); /* M3 holds for a broken connection too */
    strbuf_done(&c->inbox);
    strbuf_done(&c->piece);
    mem_free(m->budget, c, stream_bytes(m));
    mux_transfer_locked(m);
}

static Status open_locked(Ctx *cx, Mux *m, MuxStream **out_stream)
{
    if (m->streams.count == MUX_STREAMS_MAX) {
        return err_set(cx->err, ST_TOO_MANY_CONNECTIONS, "too many sessions use the node at %s", m->link->remote);
    }
    MuxStream *c = mux_stream_new_locked(m, ++m->last_number);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    c->has_ended = !mux_queue_locked(m, MUX_OPEN, c->number, 0);
    mux_transfer_locked(m);
    const Status st = await_locked(cx, c, has_credit, 0);
    if (st == ST_OK) {
        *out_stream = c;
    } else {
        mux_stream_close_locked(c);
    }
    return st;
}

Status mux_stream_open(Ctx *cx, Mux *m, MuxStream **out_stream)
{
    ASSERT(m->service == NULL);
    mutex_lock(&m->mutex);
    const Status st = open_locked(cx, m, out_stream);
    leave(m);
    return st;
}

void mux_stream_close(MuxStream *c)
{
    Mux *m = c->mux;
    ASSERT(m->service == NULL);
    mutex_lock(&m->mutex);
    mux_stream_close_locked(c);
    leave(m);
}

void mux_stream_end(MuxStream *c)
{
    Mux *m = c->mux;
    mutex_lock(&m->mutex);
    mux_end_stream_locked(c);
    leave(m);
}

bool mux_stream_has_ended(MuxStream *c)
{
    mutex_lock(&c->mux->mutex);
    mux_tend_locked(c->mux);
    const bool has_ended = c->has_ended;
    mux_unlock(c->mux);
    return has_ended;
}
