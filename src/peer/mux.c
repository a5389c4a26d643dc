/*
 * peer/mux.c: the connection of a Mux: its frames, and who reads and writes them.
 *
 * One thread at a time has the link. Others leave their frames and events for it, so one write takes all frames that wait.
 */
#include <limits.h>

#include "base/testing/planted.h"
#include "base/try.h"
#include "peer/mux_int.h"

enum { READ_BYTES = 32 * 1024, ROUNDS_FOR_OTHERS = 8 };

/* ---- waking ---- */

void mux_unlock(Mux *m)
{
    uint16_t wakes[MUX_WAKES_MAX];
    const unsigned count = m->wake_count;
    const bool wakes_poller = m->wakes_poller;
    memcpy(wakes, m->wakes, sizeof wakes);
    m->wake_count = 0;
    m->wakes_poller = false;
    mutex_unlock(&m->mutex);
    for (unsigned i = 0; i < count; i++) {
        os_unpark(&m->words[wakes[i]], UINT_MAX);
    }
    if (wakes_poller) {
        m->link->ops->wake(m->link);
    }
}

static void wake_locked(MuxStream *c)
{
    Mux *m = c->mux;
    const uint16_t word = c->number % MUX_WORDS;
    m->wakes_poller |= m->polling == c;
    if (!c->is_parked) {
        return;
    }
    c->is_parked = false;
    TAILQ_REMOVE(&m->parked, c, in_parked);
    atomic_fetch_add(&m->words[word], 1);
    if (m->wake_count < MUX_WAKES_MAX) {
        m->wakes[m->wake_count++] = word;
    } else {
        os_unpark(&m->words[word], UINT_MAX);
    }
}

static void wake_senders_locked(Mux *m)
{
    for (MuxStream *c = TAILQ_FIRST(&m->parked), *next = NULL; m->room_waiter_count > 0 && c != NULL; c = next) {
        next = TAILQ_NEXT(c, in_parked);
        if (c->awaits_room) {
            wake_locked(c);
        }
    }
    m->wakes_poller |= m->polling != NULL && m->polling->awaits_room;
}

static void announce_input_locked(MuxStream *c)
{
    wake_locked(c);
    if (c->mux->service != NULL && !c->is_scheduled) { /* M4 */
        c->is_scheduled = true;
        TAILQ_INSERT_TAIL(&c->mux->ready, c, in_ready);
    }
}

void mux_hand_over_locked(Mux *m)
{
    if (m->service != NULL) {
        m->wakes_poller |= m->polling_count > 0 && (!TAILQ_EMPTY(&m->ready) || m->is_closing);
    } else if (m->polling_count == 0 && m->next_polling == NULL && !TAILQ_EMPTY(&m->parked)) {
        m->next_polling = TAILQ_FIRST(&m->parked);
        wake_locked(TAILQ_FIRST(&m->parked)); /* Its answer is likely to be the next. */
    }
}

/* ---- ending ---- */

void mux_end_stream_locked(MuxStream *c)
{
    c->has_ended = true;
    announce_input_locked(c);
}

void mux_end_streams_locked(Mux *m)
{
    size_t cursor = 0;
    m->is_closing = m->wakes_poller = true;
    for (uint64_t number = 0, address = 0; u64map_next(&m->streams, &cursor, &number, &address);) {
        mux_end_stream_locked((MuxStream *)(uintptr_t)address);
    }
}

static void break_locked(Mux *m, const char *failure)
{
    if (m->failure == NULL) {
        m->failure = failure;
        m->link->ops->hang_up(m->link); /* M3: idle mux streams may keep the Mux for long */
        mux_end_streams_locked(m);
    }
}

void mux_check_silence_locked(Mux *m)
{
    if (m->watch.is_silent != NULL && m->watch.is_silent(m->watch.arg)) {
        break_locked(m, "has fallen silent");
    }
}

/* ---- frames ---- */

static size_t payload_bytes(const MuxHeader *header)
{
    return header->type == MUX_PART || header->type == MUX_LAST_PART ? header->bytes : 0;
}

bool mux_queue_locked(Mux *m, MuxFrameType type, uint64_t stream, size_t bytes)
{
    const MuxHeader header = {stream, (uint32_t)bytes, type};
    ASSERT(payload_bytes(&header) <= MUX_PAYLOAD_BYTES_MAX);
    if (m->queued.len > PEER_QUEUE_BYTES_MAX || !strbuf_reserve(&m->queued, sizeof header + payload_bytes(&header))) {
        break_locked(m, "has run out of memory");
    }
    if (m->failure == NULL) {
        strbuf_append(&m->queued, &header, sizeof header);
    }
    return m->failure == NULL;
}

/* The first credit tells the dialer that the mux stream is accepted. */
static bool take_open_locked(Mux *m, uint64_t number)
{
    if (m->service == NULL || number <= m->last_number) {
        return false;
    }
    m->last_number = number;
    const bool accepts = !m->is_closing && (m->service->accepts == NULL || m->service->accepts(m->service->arg));
    MuxStream *c = accepts ? mux_stream_new_locked(m, number) : NULL;
    if (c == NULL) {
        return mux_queue_locked(m, MUX_CLOSE, number, 0);
    }
    c->credit_bytes = MUX_WINDOW_BYTES;
    return mux_queue_locked(m, MUX_CREDIT, number, MUX_WINDOW_BYTES);
}

static bool take_part_locked(MuxStream *c, Str frame)
{
    c->received_bytes += frame.len;
    if (c->received_bytes > MUX_WINDOW_BYTES) { /* M1 */
        return false;
    }
    if (strbuf_reserve(&c->inbox, frame.len)) {
        strbuf_append(&c->inbox, frame.p, frame.len);
        announce_input_locked(c);
    } else {
        mux_end_stream_locked(c);
    }
    return true;
}

/* False: the frame is invalid. Frames may still arrive for a mux stream that this end has closed. */
static bool take_frame_locked(Mux *m, const MuxHeader *header, Str frame)
{
    uint64_t address = 0;
    if (header->type == MUX_OPEN) {
        return take_open_locked(m, header->stream);
    }
    MuxStream *c = u64map_get(&m->streams, header->stream, &address) ? (MuxStream *)(uintptr_t)address : NULL;
    if (c == NULL || c->has_ended) {
        return header->stream <= m->last_number;
    }
    switch (header->type) {
    case MUX_PART:
    case MUX_LAST_PART: return take_part_locked(c, frame);
    case MUX_CREDIT:
        c->credit_bytes += header->bytes;
        wake_locked(c);
        return c->credit_bytes <= MUX_WINDOW_BYTES;
    case MUX_CLOSE:
        if (!PLANTED("close_is_ignored")) {
            mux_end_stream_locked(c);
        }
        return true;
    default: return false;
    }
}

static bool take_frames_locked(Mux *m)
{
    MuxHeader header;
    size_t at = 0;
    while (m->in.len - at >= sizeof header) {
        memcpy(&header, m->in.p + at, sizeof header);
        const Str frame = {m->in.p + at, sizeof header + payload_bytes(&header)};
        if (header.stream == UINT64_MAX || payload_bytes(&header) > MUX_PAYLOAD_BYTES_MAX) {
            return false;
        }
        if (frame.len > m->in.len - at) {
            break;
        }
        if (!take_frame_locked(m, &header, frame)) {
            return false;
        }
        at += frame.len;
    }
    m->in.len -= at;
    memmove(m->in.p, m->in.p + at, at > 0 ? m->in.len : 0);
    return true;
}

/* ---- the link ---- */

static Status read_some(Mux *m)
{
    TRY(strbuf_reserve(&m->in, 2 * (size_t)READ_BYTES) ? ST_OK : ST_OUT_OF_MEMORY);
    for (size_t total = 0, len = 0; total == 0 || (m->link->may_read && total < READ_BYTES); total += len) {
        TRY(m->link->ops->read(m->link, m->in.p + m->in.len, READ_BYTES, NULL, &len));
        m->in.len += len;
        if (m->peers != NULL) {
            peers_count(&m->peers->received_bytes, len);
        }
    }
    return ST_OK;
}

static void read_locked(Mux *m)
{
    const LinkEvents events = m->events;
    m->events = 0;
    mux_unlock(m);
    m->link->ops->note_events(m->link, events);
    const Status st = read_some(m);
    mutex_lock(&m->mutex);
    m->may_read = st == ST_OK && m->link->may_read;
    if (m->in.len > 0 && !take_frames_locked(m)) {
        break_locked(m, "has carried an invalid frame");
    } else if (st != ST_OK && st != ST_WOULD_BLOCK) {
        break_locked(m, "has ended");
    }
}

/* M3: a write may notice the end of the connection before anybody has read the last answers. */
static void read_rest_locked(Mux *m)
{
    m->events |= LINK_HAS_ENDED;
    do {
        read_locked(m);
    } while (m->failure == NULL && m->may_read);
}

static void write_locked(Mux *m)
{
    size_t len = 0;
    if (m->out.len == 0) {
        const StrBuf empty = m->out;
        m->out = m->queued;
        m->queued = empty;
        wake_senders_locked(m);
    }
    m->is_full = true; /* before the write, so that an event during it is not lost */
    mux_unlock(m);
    const Status st =
        m->link->ops->write(m->link, (Str){m->out.p + m->written_bytes, m->out.len - m->written_bytes}, NULL, &len);
    mutex_lock(&m->mutex);
    if (st == ST_OK) {
        m->is_full = false;
        m->written_bytes += len;
        if (m->written_bytes == m->out.len) {
            m->written_bytes = m->out.len = 0;
        }
        if (m->peers != NULL) {
            peers_count(&m->peers->sent_bytes, len);
        }
    } else if (st != ST_WOULD_BLOCK) {
        read_rest_locked(m);
        break_locked(m, "has ended");
    }
}

void mux_transfer_locked(Mux *m)
{
    if (m->is_link_taken) {
        return;
    }
    m->is_link_taken = true;
    for (unsigned round = 0; m->failure == NULL; round++) {
        const bool reads = m->may_read || m->events != 0, writes = !m->is_full && m->queued.len + m->out.len > 0;
        if ((!reads && !writes) || (round >= ROUNDS_FOR_OTHERS && m->polling_count > 0)) {
            m->wakes_poller |= reads || writes;
            break;
        }
        if (round >= ROUNDS_FOR_OTHERS) {
            mux_hand_over_locked(m);
        }
        if (reads) {
            read_locked(m);
        }
        if (writes && m->failure == NULL) {
            write_locked(m);
        }
    }
    m->is_link_taken = false;
}

void mux_poll_locked(Mux *m, int64_t timeout_us)
{
    m->polling_count++;
    mux_unlock(m);
    const LinkEvents events = m->link->ops->await_events(m->link, timeout_us);
    mutex_lock(&m->mutex);
    m->polling_count--;
    m->polling = NULL;
    m->events |= events & ~(LinkEvents)LINK_HAS_ROOM;
    m->is_full &= (events & LINK_HAS_ROOM) == 0;
    mux_transfer_locked(m);
}

void mux_tend_locked(Mux *m)
{
    mux_check_silence_locked(m);
    if (m->service == NULL && m->polling_count == 0 && m->failure == NULL) {
        mux_poll_locked(m, 0);
        mux_hand_over_locked(m);
    }
}

bool mux_tend(Mux *m)
{
    mutex_lock(&m->mutex);
    mux_tend_locked(m);
    const bool works = m->failure == NULL;
    mux_unlock(m);
    return works;
}

/* ---- life ---- */

Status mux_new(PeerStream *s, Error *err, Mux **out_mux)
{
    ASSERT(!s->is_broken && s->received_bytes == 0);
    TRY(s->link->ops->share(s->link, err));
    Mux *m = mem_alloc0(s->budget, sizeof *m);
    if (m == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    m->budget = s->budget;
    m->peers = s->peers;
    m->watch = s->watch;
    m->link = stream_take_link(s);
    m->events = LINK_HAS_BYTES; /* TLS may have read ahead */
    mutex_init(&m->mutex, RANK_IO);
    u64map_init(&m->streams, m->budget);
    strbuf_init(&m->queued, m->budget);
    strbuf_init(&m->in, m->budget);
    strbuf_init(&m->out, m->budget);
    TAILQ_INIT(&m->parked);
    TAILQ_INIT(&m->ready);
    *out_mux = m;
    return ST_OK;
}

void mux_free(Mux *m)
{
    if (m == NULL) {
        return;
    }
    ASSERT(m->streams.count == 0 && m->polling_count == 0 && !m->is_link_taken);
    link_close(m->link);
    strbuf_done(&m->queued);
    strbuf_done(&m->in);
    strbuf_done(&m->out);
    u64map_done(&m->streams);
    mutex_done(&m->mutex);
    mem_free(m->budget, m, sizeof *m);
}
