/*
 * peer/messages.c: the poller's side: queues, connections for messages, and keepalives.
 *
 * Each node connects to each other that it has something to say to, so two nodes have two connections and need no tie-break.
 *
 *     no link --send--> dialing, messages queue --ok--> open --error, silence--> no link; the queue is dropped
 *                               \--failed--> no link, and sends fail until redial_us
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "peer/peer_int.h"

enum {
    BACKOFF_US_MIN = 20 * 1000,
    BACKOFF_US_MAX = 500 * 1000,
    PINGS_PER_DEAD = 4,
    READ_BYTES = 32 * 1024,
    TURN_BYTES = 4 << 20, /* read from one node in one poll, so that the caller gets to sync and answer */
};

static unsigned node_count(Peers *p)
{
    return atomic_load_explicit(&p->node_count, memory_order_acquire); /* acquire: pairs with peers_add_locked */
}

/* ---- channels ---- */

static void close_channel(Peers *p, Channel *c)
{
    link_close(c->link);
    strbuf_done(&c->in);
    strbuf_done(&c->out);
    *c = (Channel){0};
    strbuf_init(&c->in, p->config.budget);
    strbuf_init(&c->out, p->config.budget);
}

void peers_free_node(Peers *p, Node *node)
{
    close_channel(p, &node->outgoing);
    close_channel(p, &node->incoming);
    link_close(node->dialed);
    link_close(node->arrived);
    mem_free(p->config.budget, node, sizeof *node);
}

static void lose_channel(Peers *p, Node *node, Channel *c)
{
    close_channel(p, c);
    if (c == &node->outgoing) {
        node->has_unreported_loss = true;
        node->redial_us = os_monotonic_us() + node->backoff_us;
        node->backoff_us = node->backoff_us * 2 + BACKOFF_US_MIN;
        node->backoff_us = MIN(node->backoff_us, BACKOFF_US_MAX);
    }
}

static void open_channel(Peers *p, Node *node, Channel *c, Link *link)
{
    c->link = link;
    c->heard_us = c->spoke_us = os_monotonic_us();
    if (link == NULL || p->endpoint->ops->watch(p->endpoint, link, NULL) != ST_OK) {
        lose_channel(p, node, c);
    }
}

static void drop_front(StrBuf *b, size_t len)
{
    if (len == b->len) {
        strbuf_reset(b);
    } else if (len > 0) {
        memmove(b->p, b->p + len, b->len - len);
        b->len -= len;
    }
}

static void flush_channel(Peers *p, Node *node, Channel *c)
{
    size_t len = 0;
    if (c->link == NULL || c->out.len == 0) {
        return;
    }
    const Str unwritten = {c->out.p + c->written_bytes, c->out.len - c->written_bytes};
    const Status st = c->link->ops->write(c->link, unwritten, NULL, &len);
    if (st == ST_OK) {
        peers_count(&p->sent_bytes, len);
        c->written_bytes += len;
        if (c->written_bytes >= c->out.len / 2) { /* so that no byte is moved often */
            drop_front(&c->out, c->written_bytes);
            c->written_bytes = 0;
        }
    } else if (st != ST_WOULD_BLOCK) {
        lose_channel(p, node, c);
    }
}

void peers_flush(Peers *p)
{
    for (unsigned i = 0, n = node_count(p); i < n; i++) {
        flush_channel(p, p->nodes[i], &p->nodes[i]->outgoing);
    }
}

/* ---- sending ---- */

static void dial(Worker *w)
{
    Peers *p = w->peers;
    PeerStream *s = NULL;
    Link *link = NULL;
    if (peer_stream_open(&w->cx, p, w->node, "", p->config.dead_us, &s) == ST_OK) {
        link = stream_take_link(s);
        peer_stream_close(s);
        peers_count(&p->connects, 1);
    } else if (atomic_load(&w->intr) == 0) {
        const bool is_refused = w->err.status == ST_SQLSERVER_REJECTED_ESTABLISHMENT_OF_SQLCONNECTION;
        peers_complain(p, is_refused ? LOG_WARNING : LOG_INFO, &w->err, "cluster");
    }
    mutex_lock(&p->mutex);
    Node *node = peers_find(p, w->node); /* a node is not freed while it is dialed */
    node->dialed = link;
    node->has_dial_ended = true;
    mutex_unlock(&p->mutex);
    peers_tell_poller(p);
}

static bool is_reachable(Peers *p, Node *node)
{
    if (node->outgoing.link != NULL || node->is_dialing) {
        return true;
    }
    if (os_monotonic_us() < node->redial_us) {
        return false;
    }
    node->is_dialing = peers_start_worker(p, dial, node->id, NULL, NULL) == ST_OK;
    return node->is_dialing;
}

static size_t queued_bytes(const Node *node)
{
    return node->outgoing.out.len - node->outgoing.written_bytes;
}

size_t peers_queued_bytes(Peers *p, NodeId to)
{
    const Node *node = peers_find(p, to);
    return node != NULL ? queued_bytes(node) : 0;
}

bool peers_send(Peers *p, NodeId to, uint8_t kind, const Str *parts, unsigned part_count)
{
    Node *node = peers_find(p, to);
    const size_t len = frame_payload_bytes(parts, part_count);
    const bool is_queued = node != NULL && !node->is_gone && len <= PEER_FRAME_BYTES_MAX &&
                           queued_bytes(node) + len <= PEER_QUEUE_BYTES_MAX && is_reachable(p, node) &&
                           frame_append(&node->outgoing.out, FRAME_DATA, kind, parts, part_count);
    if (is_queued) {
        node->outgoing.has_sent = true;
    } else {
        peers_count(&p->dropped_messages, 1);
    }
    return is_queued;
}

/* ---- receiving ---- */

/* Delivers the whole frames in the buffer, and makes room for the rest of the next one. */
static Status deliver(const Node *node, Channel *c, const PeerReceiver *receiver, Error *err)
{
    size_t at = 0, missing = 0;
    while (missing == 0 && c->in.len - at >= FRAME_HEADER_BYTES) {
        FrameHeader header;
        TRY(frame_header_read(c->in.p + at, PEER_FRAME_BYTES_MAX, err, &header));
        const size_t end = at + FRAME_HEADER_BYTES + header.len;
        if (end > c->in.len) {
            missing = end - c->in.len;
            continue;
        }
        if (header.type == FRAME_DATA && c == &node->incoming) {
            receiver->message(receiver->arg, node->id, header.kind, (Str){c->in.p + end - header.len, header.len});
        }
        at = end;
    }
    drop_front(&c->in, at);
    return strbuf_reserve(&c->in, missing) ? ST_OK : ST_OUT_OF_MEMORY;
}

static Status read_channel(Peers *p, const Node *node, Channel *c, const PeerReceiver *receiver, Error *err)
{
    for (size_t total = 0; c->link->may_read && total < TURN_BYTES;) {
        size_t len = 0;
        TRY(strbuf_reserve(&c->in, c == &node->incoming ? READ_BYTES : FRAME_HEADER_BYTES) ? ST_OK : ST_OUT_OF_MEMORY);
        const Status st = c->link->ops->read(c->link, c->in.p + c->in.len, c->in.cap - c->in.len - 1, NULL, &len);
        if (st != ST_OK) {
            return st == ST_WOULD_BLOCK ? ST_OK : st;
        }
        c->in.len += len;
        c->heard_us = os_monotonic_us();
        total += len;
        peers_count(&p->received_bytes, len);
        TRY(deliver(node, c, receiver, err));
    }
    return ST_OK;
}

/*
 * Silence is judged against the time before the wait. Whatever had arrived by then has just been read, so a process that was
 * itself paused does not take its peers for dead.
 */
static void tend_channel(Peers *p, Node *node, Channel *c, const PeerReceiver *receiver, int64_t polled_us)
{
    if (c->link == NULL) {
        return;
    }
    const Status st = read_channel(p, node, c, receiver, NULL);
    if (st == ST_PROTOCOL_VIOLATION) {
        log_line(p->config.log, LOG_WARNING, "node %" PRIu64 " has sent a frame that is too long", node->id);
    }
    if (st != ST_OK || polled_us - c->heard_us > p->config.dead_us) {
        lose_channel(p, node, c);
    } else if (polled_us - c->spoke_us >= p->config.dead_us / PINGS_PER_DEAD) {
        c->spoke_us = polled_us;
        node->backoff_us = c == &node->outgoing ? 0 : node->backoff_us; /* the connection has lasted */
        if (c->has_sent || c->out.len > 0 || frame_append(&c->out, FRAME_PING, 0, NULL, 0)) {
            flush_channel(p, node, c);
        }
        c->has_sent = false;
    }
}

/* ---- updates from other threads ---- */

static void take_updates_of(Peers *p, Node *node)
{
    mutex_lock(&p->mutex);
    const bool has_dialed = node->has_dial_ended;
    Link *dialed = node->dialed, *arrived = node->arrived;
    node->dialed = node->arrived = NULL;
    node->has_dial_ended = false;
    node->is_gone = node->is_removed;
    mutex_unlock(&p->mutex);
    if (has_dialed) {
        node->is_dialing = false;
        open_channel(p, node, &node->outgoing, dialed);
    }
    if (arrived != NULL) {
        close_channel(p, &node->incoming);
        open_channel(p, node, &node->incoming, arrived);
        node->redial_us = 0; /* it is back */
    }
    if (node->is_gone) {
        close_channel(p, &node->outgoing);
        close_channel(p, &node->incoming);
    }
}

static void forget(Peers *p, unsigned index)
{
    Node *node = p->nodes[index];
    mutex_lock(&p->mutex);
    p->nodes[index] = p->nodes[atomic_fetch_sub(&p->node_count, 1) - 1];
    mutex_unlock(&p->mutex);
    peers_free_node(p, node);
}

static bool take_updates(Peers *p)
{
    if (!atomic_load(&p->has_updates) || !atomic_exchange(&p->has_updates, false)) {
        return false;
    }
    peers_flush(p); /* a node that was just removed gets the last messages, which may tell it so */
    for (unsigned i = 0; i < node_count(p);) {
        take_updates_of(p, p->nodes[i]);
        if (p->nodes[i]->is_gone && !p->nodes[i]->is_dialing) {
            forget(p, i);
        } else {
            i++;
        }
    }
    return true;
}

/* ---- the poll ---- */

void peers_wake(Peers *p)
{
    if (atomic_exchange(&p->poller_state, POLLER_WOKEN) == POLLER_WAITING) {
        p->endpoint->ops->wake_poller(p->endpoint);
    }
}

static bool has_work(Peers *p)
{
    for (unsigned i = 0, n = node_count(p); i < n; i++) {
        const Link *in = p->nodes[i]->incoming.link, *out = p->nodes[i]->outgoing.link;
        if (p->nodes[i]->has_unreported_loss || (in != NULL && in->may_read) || (out != NULL && out->may_read)) {
            return true;
        }
    }
    return atomic_load(&p->has_updates);
}

static void await(Peers *p, int64_t timeout_us)
{
    const int64_t ping_us = p->config.dead_us / PINGS_PER_DEAD;
    int state = POLLER_BUSY;
    timeout_us = timeout_us < 0 || timeout_us > ping_us ? ping_us : timeout_us;
    if (timeout_us == 0 || has_work(p) || !atomic_compare_exchange_strong(&p->poller_state, &state, POLLER_WAITING)) {
        timeout_us = 0;
    }
    p->endpoint->ops->poll(p->endpoint, timeout_us);
    /* An exchange, so that the caller sees what a waker did before a wake-up that is swallowed here. */
    (void)atomic_exchange(&p->poller_state, POLLER_BUSY);
}

void peers_poll(Peers *p, int64_t timeout_us, const PeerReceiver *receiver)
{
    const int64_t polled_us = os_monotonic_us();
    peers_flush(p);
    await(p, timeout_us);
    if (take_updates(p)) {
        peers_flush(p);
    }
    for (unsigned i = 0, n = node_count(p); i < n; i++) {
        Node *node = p->nodes[i];
        tend_channel(p, node, &node->incoming, receiver, polled_us);
        tend_channel(p, node, &node->outgoing, receiver, polled_us);
        const bool is_lost = node->has_unreported_loss;
        node->has_unreported_loss = false;
        if (is_lost && receiver->node_lost != NULL) {
            receiver->node_lost(receiver->arg, node->id);
        }
    }
}
