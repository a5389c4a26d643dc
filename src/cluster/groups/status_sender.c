/*
 * cluster/groups/status_sender.c: the thread that sends this node's status to all others, and takes theirs. It also carries orders.
 *
 * It has connections of its own, because home's Raft does not run while the node copies home's data, and the other groups go on
 * meanwhile. It waits for nothing but the network.
 */
#include <stdio.h>

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "cluster/groups/groups_int.h"

enum {
    TELL_EVERY_US = 200 * 1000,
    IDLE_TELL_EVERY_US = 400 * 1000,
    DOWN_AFTER_TIMEOUTS = 2,
    DOWN_AFTER_US_MIN = 1500 * 1000
};
/* The kind of a status message says whether the sender hears the receiver. Without that, their channels end. */
enum { MESSAGE_STATUS_UNHEARD = 1, MESSAGE_STATUS_HEARD = 2, MESSAGE_ORDER = 3 };
#define STATUS_SENDER_TENANT UINT32_MAX

/* ---- neighbours ---- */

Neighbour *neighbour_find(Groups *g, NodeKey key)
{
    for (Neighbour *n = g->neighbours; key != 0 && n < g->neighbours + NEIGHBOURS_MAX; n++) {
        if (atomic_load(&n->key) == key) {
            return n;
        }
    }
    return NULL;
}

/* A free place, or else that of the former member that has been silent for longest. */
static Neighbour *spare_place_locked(Groups *g)
{
    Neighbour *spare = NULL;
    for (Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        if (atomic_load(&n->key) == 0) {
            return n;
        }
        spare = n != g->neighbours && n->id == 0 && (spare == NULL || n->heard_us < spare->heard_us) ? n : spare;
    }
    return spare;
}

Neighbour *neighbour_add_locked(Groups *g, const char *address)
{
    const NodeKey key = node_key(address);
    Neighbour *n = neighbour_find(g, key);
    if (n != NULL || (n = spare_place_locked(g)) == NULL) {
        return n;
    }
    if (n->status == NULL && (n->status = mem_alloc0(g->budget, sizeof *n->status)) == NULL) {
        return NULL;
    }
    n->status->count = 0;
    (void)snprintf(n->status->address, sizeof n->status->address, "%s", address);
    n->known_us = os_monotonic_us();
    n->heard_us = 0;
    n->id = 0;
    atomic_store(&n->mutual_us, 0);
    atomic_store(&n->key, key);
    return n;
}

bool neighbour_is_up_locked(const Groups *g, const Neighbour *n, int64_t now_us)
{
    const int64_t after_us = DOWN_AFTER_TIMEOUTS * groups_setting(g, SETTING_cluster_election_timeout);
    return n == g->neighbours || (n->heard_us != 0 && now_us - n->heard_us < MAX(after_us, DOWN_AFTER_US_MIN));
}

void groups_know_nodes(Groups *g, const PeerIdentity *identity)
{
    atomic_store(&g->node_id, (uint32_t)identity->node);
    mutex_lock(&g->mutex);
    for (Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        n->id = 0;
    }
    for (uint32_t i = 0; i < identity->contact_count; i++) {
        Neighbour *n = neighbour_add_locked(g, identity->contacts[i].address);
        if (n != NULL) {
            n->id = (uint32_t)identity->contacts[i].node;
        }
    }
    g->neighbours[0].id = (uint32_t)identity->node;
    status_sender_hurry_locked(g);
    mutex_unlock(&g->mutex);
}

const Neighbour *groups_leader_locked(Groups *g, GroupId group, const ReplicaStatus **out_replica)
{
    const int64_t now_us = os_monotonic_us();
    const Neighbour *leader = NULL;
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        const ReplicaStatus *r = node_status_replica(n->status, group);
        if (r != NULL && r->leads && (leader == NULL || r->term > (*out_replica)->term) &&
            neighbour_is_up_locked(g, n, now_us)) {
            leader = n;
            *out_replica = r;
        }
    }
    return leader;
}

const ReplicaStatus *groups_home_key_locked(Groups *g)
{
    const ReplicaStatus *newest = NULL;
    for (const Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        const ReplicaStatus *r = node_status_replica(n->status, GROUP_HOME);
        newest = r != NULL && (newest == NULL || r->key_id > newest->key_id) ? r : newest;
    }
    return newest;
}

/* ---- waking ---- */

static void wake_dialers(Groups *g)
{
    atomic_fetch_add(&g->status_count, 1);
    os_unpark(&g->status_count, UINT_MAX);
}

void status_sender_hurry_locked(Groups *g)
{
    g->has_status = true;
    if (g->is_active && g->peers != NULL) {
        peers_wake(g->peers);
        wake_dialers(g);
    }
}

void status_sender_activate_locked(Groups *g)
{
    if (!g->is_active) {
        g->is_active = true;
        for (Neighbour *n = g->neighbours; n < g->neighbours + NEIGHBOURS_MAX; n++) {
            n->known_us = os_monotonic_us();
        }
        status_sender_hurry_locked(g);
    }
}

/* An order takes the place of an older one of its kind. When the queue is full it is lost, and given again later. */
void order_queue_put(OrderQueue *queue, const GroupOrder *order)
{
    uint32_t at = 0;
    while (at < queue->count && (queue->at[at].group != order->group || queue->at[at].kind != order->kind ||
                                 queue->at[at].to != order->to)) {
        at++;
    }
    if (at < ORDERS_MAX) {
        queue->at[at] = *order;
        queue->count += at == queue->count;
    }
}

/* ---- receiving ---- */

static bool names_other_leaders(const NodeStatus *old, const NodeStatus *status)
{
    for (const ReplicaStatus *r = status->at; r < status->at + status->count; r++) {
        const ReplicaStatus *before = node_status_replica(old, r->group);
        if (r->leads && (before == NULL || !before->leads || before->term != r->term)) {
            return true;
        }
    }
    return false;
}

static uint32_t home_key_id(const NodeStatus *status)
{
    const ReplicaStatus *home = node_status_replica(status, GROUP_HOME);
    return home != NULL ? home->key_id : 0;
}

static void take_status(Groups *g, bool is_heard)
{
    const int64_t now_us = os_monotonic_us();
    mutex_lock(&g->mutex);
    status_sender_activate_locked(g);
    Neighbour *n = neighbour_add_locked(g, g->arriving->address);
    if (n != NULL && n != g->neighbours) {
        NodeStatus *old = n->status;
        const bool is_back = !neighbour_is_up_locked(g, n, now_us);
        g->has_status |= is_back;
        if (is_back || names_other_leaders(old, g->arriving)) {
            wake_dialers(g);
        }
        if (home_key_id(g->arriving) > home_key_id(old)) {
            supervisor_wake(g);
        }
        n->status = g->arriving;
        n->heard_us = now_us;
        g->arriving = old;
        if (is_heard) {
            atomic_store(&n->mutual_us, now_us);
        }
    }
    mutex_unlock(&g->mutex);
}

static void take_order(Groups *g, const GroupOrder *order)
{
    mutex_lock(&g->mutex);
    order_queue_put(&g->inbox, order);
    mutex_unlock(&g->mutex);
    supervisor_wake(g);
}

static void on_message(void *arg, NodeId from, uint8_t kind, Str payload)
{
    Groups *g = arg;
    GroupOrder order;
    if (kind == MESSAGE_STATUS_UNHEARD || kind == MESSAGE_STATUS_HEARD) {
        if (node_status_read(payload, g->arriving) && node_key(g->arriving->address) == from) {
            take_status(g, kind == MESSAGE_STATUS_HEARD);
        }
    } else if (kind == MESSAGE_ORDER && group_order_read(payload, &order) && order.to == peers_self(g->peers)) {
        take_order(g, &order);
    }
}

/* ---- sending ---- */

static void send_locked(Groups *g, const Neighbour *to, uint8_t kind, const StrBuf *message)
{
    const NodeKey key = atomic_load(&to->key);
    /* Nothing is sent while the connection has a backlog: the status would be stale when it arrived. */
    if (!message->failed && peers_queued_bytes(g->peers, key) < PEER_FRAME_BYTES_MAX / 64 &&
        peers_set_address(g->peers, key, to->status->address, NULL) == ST_OK) {
        (void)peers_send(g->peers, key, kind, (const Str[]){strbuf_str(message)}, 1);
    }
}

/*
 * Has a leader on this node been replaced, without having closed its engine? That lasts only while its disk hangs. Its
 * connections are sound, but it answers no request, and its transactions hold locks in other groups.
 */
static bool has_stale_leader_locked(Groups *g)
{
    const NodeStatus *own = g->neighbours[0].status;
    for (const ReplicaStatus *r = own->at; r < own->at + own->count; r++) {
        const ReplicaStatus *newest = NULL;
        const bool may_have_led = r->leads || (r->hangs && r->phase == NODE_WAITING);
        if (may_have_led && groups_leader_locked(g, r->group, &newest) != g->neighbours) {
            return !PLANTED("stale_leader_keeps_channels");
        }
    }
    return false;
}

static void send_status_locked(Groups *g, int64_t now_us)
{
    const bool answers = !has_stale_leader_locked(g);
    StrBuf message;
    strbuf_init(&message, g->budget);
    node_status_write(g->neighbours[0].status, &message);
    for (const Neighbour *n = g->neighbours + 1; n < g->neighbours + NEIGHBOURS_MAX; n++) {
        const bool is_up = neighbour_is_up_locked(g, n, now_us);
        if (n->id != 0 || is_up) {
            send_locked(g, n, is_up && answers ? MESSAGE_STATUS_HEARD : MESSAGE_STATUS_UNHEARD, &message);
        }
    }
    strbuf_done(&message);
}

static void send_orders_locked(Groups *g)
{
    for (const GroupOrder *order = g->outbox.at; order < g->outbox.at + g->outbox.count; order++) {
        const Neighbour *to = neighbour_find(g, order->to);
        if (to == g->neighbours) {
            order_queue_put(&g->inbox, order);
            supervisor_wake(g);
        } else if (to != NULL) {
            StrBuf message;
            strbuf_init(&message, g->budget);
            group_order_write(order, &message);
            send_locked(g, to, MESSAGE_ORDER, &message);
            strbuf_done(&message);
        }
    }
    g->outbox.count = 0;
}

static void run(void *arg)
{
    Groups *g = arg;
    const PeerReceiver receiver = {.message = on_message, .arg = g};
    for (int64_t due_us = 0; !atomic_load(&g->ends_status_sender);) {
        const int64_t now_us = os_monotonic_us();
        mutex_lock(&g->mutex);
        const bool is_active = g->is_active;
        if (is_active && (g->has_status || now_us >= due_us)) {
            send_status_locked(g, now_us);
            due_us = now_us + (g->has_status || g->has_progressed ? TELL_EVERY_US : IDLE_TELL_EVERY_US);
            g->has_status = g->has_progressed = false;
        }
        send_orders_locked(g);
        mutex_unlock(&g->mutex);
        mux_channels_tend(g, false);
        peers_poll(g->peers, is_active ? due_us - now_us : -1, &receiver);
    }
}

Status status_sender_start(Groups *g, Error *err)
{
    const PeerIdentity identity = {.node = node_key(g->options->address)};
    const PeersConfig config = {.budget = g->budget,
                                .identity = &identity,
                                .address = g->options->address,
                                .host = g->options->host,
                                .hub = g->hub,
                                .tenant = STATUS_SENDER_TENANT};
    Peers *peers = NULL;
    TRY(peers_open(&config, err, &peers));
    mutex_lock(&g->mutex);
    g->peers = peers;
    mutex_unlock(&g->mutex);
    return os_thread_start("groups-status", run, g, err, &g->status_sender);
}

void status_sender_stop(Groups *g)
{
    if (g->status_sender != NULL) {
        atomic_store(&g->ends_status_sender, true);
        peers_wake(g->peers);
        os_thread_join(g->status_sender);
    }
    peers_close(g->peers);
}
