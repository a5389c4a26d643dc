/*
 * session/notify/notify_queue.c: channels, subscriptions and the order of notifications (see notify_queue.h and README.md).
 */
#include "session/notify/notify_queue.h"

#include <stdio.h>

#include "base/binary_heap.h"

/* It exists while it has subscriptions. */
struct NotifyChannel {
    Named named;
    char name[NOTIFY_CHANNEL_BYTES];
    uint32_t n_subscriptions;
    NotifySubscription *caught_up;
    Notification *newest; /* NULL: all have caught up */
};

/* It exists while sessions are attached to it. */
struct NotifyQueue {
    NotifyHub *hub;
    Oid database;
    uint32_t n_attached;            /* under the hub's mutex */
    _Atomic(NotifyBatch *) arrived; /* committed and not yet published, newest first */
    Mutex mutex;                    /* guards the channels and all that they lead to */
    NameTable channels;
};

/* ---- notifications ---- */

Notification *notification_new(NotifyHub *hub, int32_t pid, Str channel, Str payload)
{
    ASSERT(channel.len > 0 && channel.len < NOTIFY_CHANNEL_BYTES && payload.len < NOTIFY_PAYLOAD_BYTES);
    size_t bytes = sizeof(Notification) + 1 + channel.len + payload.len + 1;
    Notification *n = mem_alloc0(hub->budget, bytes);
    if (n == NULL) {
        return NULL;
    }
    n->named.name = n->text;
    n->pid = pid;
    n->bytes = (uint32_t)bytes;
    n->text[0] = (char)channel.len;
    memcpy(n->text + 1, channel.p, channel.len);
    if (payload.len > 0) {
        memcpy(n->text + 1 + channel.len, payload.p, payload.len);
    }
    return n;
}

void notification_free(NotifyHub *hub, Notification *n)
{
    mem_free(hub->budget, n, n->bytes);
}

static void copy_channel(const Notification *n, char out[NOTIFY_CHANNEL_BYTES])
{
    size_t len = (size_t)n->text[0];
    memcpy(out, n->text + 1, len);
    out[len] = '\0';
}

static void copy_out(const Notification *n, SessionNotification *out)
{
    const char *payload = n->text + 1 + n->text[0];
    out->pid = n->pid;
    copy_channel(n, out->channel);
    memcpy(out->payload, payload, strlen(payload) + 1);
}

/* The end of one that was admitted. */
static void retire(NotifyHub *hub, Notification *n)
{
    budget_release(&hub->room, n->bytes);
    notification_free(hub, n);
}

/* ---- the hub and its queues ---- */

void notify_hub_init(NotifyHub *hub, Budget *budget)
{
    hub->budget = budget;
    budget_init(&hub->room, "notification queue", NULL, 0, 0);
    mutex_init(&hub->mutex, RANK_LEAF);
    u64map_init(&hub->queues, budget);
    u64map_init(&hub->listeners, budget);
    atomic_init(&hub->next_serial, 1);
    atomic_init(&hub->next_warning_us, 0);
}

void notify_hub_start(NotifyHub *hub, TxnSystem *txns, size_t limit_bytes)
{
    hub->limit_bytes = limit_bytes;
    budget_set_limit(&hub->room, limit_bytes);
    txn_set_commit_hook(txns, notify_batch_arrive);
}

void notify_hub_done(NotifyHub *hub)
{
    ASSERT(hub->queues.count == 0 && hub->listeners.count == 0);
    u64map_done(&hub->listeners);
    u64map_done(&hub->queues);
    mutex_done(&hub->mutex);
    budget_done(&hub->room); /* A4 */
}

double notify_hub_usage(NotifyHub *hub)
{
    return (double)budget_used(&hub->room) / (double)hub->limit_bytes;
}

int32_t notify_hub_slowest(NotifyHub *hub)
{
    size_t cursor = 0;
    uint64_t pid, at, least = UINT64_MAX;
    int32_t slowest = 0;
    mutex_lock(&hub->mutex);
    while (u64map_next(&hub->listeners, &cursor, &pid, &at)) {
        uint64_t oldest = atomic_load(&((NotifyListener *)(uintptr_t)at)->oldest);
        if (oldest != 0 && oldest < least) {
            least = oldest;
            slowest = (int32_t)pid;
        }
    }
    mutex_unlock(&hub->mutex);
    return slowest;
}

/* Creates it if need be. NULL: no memory. */
static NotifyQueue *queue_of_locked(NotifyHub *hub, Oid database)
{
    uint64_t at;
    if (u64map_get(&hub->queues, database, &at)) {
        return (NotifyQueue *)(uintptr_t)at;
    }
    NotifyQueue *q = mem_alloc0(hub->budget, sizeof *q);
    if (q == NULL || !u64map_put(&hub->queues, database, (uintptr_t)q)) {
        mem_free(hub->budget, q, q != NULL ? sizeof *q : 0);
        return NULL;
    }
    q->hub = hub;
    q->database = database;
    mutex_init(&q->mutex, RANK_LEAF);
    u64map_init(&q->channels.map, hub->budget);
    return q;
}

static void queue_free_locked(NotifyQueue *q)
{
    ASSERT(q->channels.map.count == 0 && atomic_load(&q->arrived) == NULL);
    (void)u64map_remove(&q->hub->queues, q->database, NULL);
    u64map_done(&q->channels.map);
    mutex_done(&q->mutex);
    mem_free(q->hub->budget, q, sizeof *q);
}

bool notify_attach(NotifyHub *hub, Oid database, NotifyListener *l)
{
    l->behind.budget = hub->budget;
    mutex_lock(&hub->mutex);
    l->queue = u64map_put(&hub->listeners, (uint64_t)l->pid, (uintptr_t)l) ? queue_of_locked(hub, database) : NULL;
    if (l->queue != NULL) {
        l->queue->n_attached++;
    } else {
        (void)u64map_remove(&hub->listeners, (uint64_t)l->pid, NULL);
    }
    mutex_unlock(&hub->mutex);
    return l->queue != NULL;
}

void notify_detach(NotifyListener *l)
{
    NotifyHub *hub = l->queue->hub;
    ASSERT(l->n_subscriptions == 0);
    while (atomic_load(&l->pins) != 0) { /* no new ones come, and waking does not block */
        os_yield();
    }
    mutex_lock(&hub->mutex);
    (void)u64map_remove(&hub->listeners, (uint64_t)l->pid, NULL);
    if (--l->queue->n_attached == 0) {
        queue_free_locked(l->queue);
    }
    mutex_unlock(&hub->mutex);
    VEC_DONE(&l->behind);
}

/* ---- where a subscription stands: in its listener's heap, or in its channel's list; all under the queue's mutex ---- */

static bool is_further_behind(NotifySubscription *const *a, NotifySubscription *const *b, const void *context)
{
    (void)context;
    return (*a)->cursor->serial < (*b)->cursor->serial;
}

static void note_heap_index(NotifySubscription *const *sub, size_t index)
{
    (*sub)->heap_index = index;
}

DEFINE_INDEXED_BINARY_HEAP(behind, NotifySubscription *, is_further_behind, note_heap_index)

/* Fills the hole at i with `sub`, sifting up or down. */
static void behind_fill(NotifyListener *l, size_t i, NotifySubscription *sub)
{
    behind_sift_up(l->behind.v, i, sub, NULL);
    if (sub->heap_index == i) {
        behind_sift_down(l->behind.v, l->behind.n, i, sub, NULL);
    }
}

static void enlist(NotifySubscription *sub)
{
    NotifyListener *l = sub->listener;
    if (sub->cursor != NULL) {
        ASSERT(l->behind.n < l->behind.cap); /* A3 */
        behind_fill(l, l->behind.n++, sub);
        return;
    }
    sub->link = &sub->channel->caught_up;
    sub->next = *sub->link;
    if (sub->next != NULL) {
        sub->next->link = &sub->next;
    }
    *sub->link = sub;
}

static void unlist(NotifySubscription *sub)
{
    NotifyListener *l = sub->listener;
    if (sub->cursor != NULL) {
        NotifySubscription *last = l->behind.v[--l->behind.n];
        if (last != sub) {
            behind_fill(l, sub->heap_index, last);
        }
        return;
    }
    *sub->link = sub->next;
    if (sub->next != NULL) {
        sub->next->link = sub->link;
    }
}

static void note_oldest(NotifyListener *l)
{
    atomic_store(&l->oldest, l->behind.n > 0 ? l->behind.v[0]->cursor->serial : 0);
}

/* Moves the cursor of an unlisted subscription on. The last reader frees the notification. */
static void advance(NotifySubscription *sub)
{
    Notification *n = sub->cursor;
    ASSERT(n->unread > 0 && (n->next == NULL || n->next->serial > n->serial)); /* A4, A1 */
    sub->cursor = n->next;
    if (--n->unread == 0) {
        if (sub->channel->newest == n) {
            sub->channel->newest = NULL;
        }
        retire(sub->listener->queue->hub, n);
    }
}

/* ---- listening ---- */

static NotifyChannel *channel_find(NotifyQueue *q, const char *name)
{
    return (NotifyChannel *)(void *)names_find(&q->channels, name);
}

/* Creates it if need be. NULL: no memory. */
static NotifyChannel *channel_of_locked(NotifyQueue *q, const char *name)
{
    NotifyChannel *c = channel_find(q, name);
    if (c != NULL) {
        return c;
    }
    c = mem_alloc0(q->hub->budget, sizeof *c);
    if (c == NULL) {
        return NULL;
    }
    (void)snprintf(c->name, sizeof c->name, "%s", name);
    c->named.name = c->name;
    if (!names_add(&q->channels, &c->named)) {
        mem_free(q->hub->budget, c, sizeof *c);
        return NULL;
    }
    return c;
}

bool notify_subscribe(NotifyListener *l, const char *channel, NotifySubscription *out)
{
    NotifyQueue *q = l->queue;
    mutex_lock(&q->mutex);
    bool has_room = VEC_RESERVE(&l->behind, l->n_subscriptions + 1 - l->behind.n);
    NotifyChannel *c = has_room ? channel_of_locked(q, channel) : NULL;
    if (c != NULL) {
        c->n_subscriptions++;
        l->n_subscriptions++;
        *out = (NotifySubscription){.listener = l, .channel = c};
        enlist(out);
    }
    mutex_unlock(&q->mutex);
    return c != NULL;
}

void notify_unsubscribe(NotifySubscription *sub)
{
    NotifyListener *l = sub->listener;
    NotifyChannel *c = sub->channel;
    NotifyQueue *q = l->queue;
    mutex_lock(&q->mutex);
    unlist(sub);
    while (sub->cursor != NULL) {
        advance(sub);
    }
    note_oldest(l);
    l->n_subscriptions--;
    if (--c->n_subscriptions == 0) {
        ASSERT(c->newest == NULL && c->caught_up == NULL); /* A4 */
        names_remove(&q->channels, &c->named);
        mem_free(q->hub->budget, c, sizeof *c);
    }
    mutex_unlock(&q->mutex);
}

bool notify_take(NotifyListener *l, SessionNotification *out, Lsn *out_gate)
{
    if (atomic_load(&l->oldest) == 0) {
        return false;
    }
    mutex_lock(&l->queue->mutex);
    NotifySubscription *sub = l->behind.v[0]; /* only the listener itself removes any */
    copy_out(sub->cursor, out);
    *out_gate = sub->cursor->gate;
    unlist(sub);
    advance(sub);
    enlist(sub);
    note_oldest(l);
    mutex_unlock(&l->queue->mutex);
    return true;
}

/* ---- committing ---- */

bool notify_batch_admit(NotifyBatch *b)
{
    size_t bytes = 0;
    ASSERT(b->admitted_bytes == 0 && b->items.n > 0);
    for (size_t i = 0; i < b->items.n; i++) {
        bytes += b->items.v[i]->bytes;
    }
    b->admitted_bytes = budget_charge(&b->queue->hub->room, bytes) ? bytes : 0;
    return b->admitted_bytes > 0;
}

void notify_batch_withdraw(NotifyBatch *b)
{
    if (b->admitted_bytes > 0) {
        budget_release(&b->queue->hub->room, b->admitted_bytes);
        b->admitted_bytes = 0;
    }
}

void notify_batch_arrive(void *batch, uint64_t commit_ts, Lsn gate)
{
    NotifyBatch *b = batch;
    (void)commit_ts;
    ASSERT(b->admitted_bytes > 0); /* A3 */
    b->gate = gate;
    b->next = atomic_load(&b->queue->arrived);
    while (!atomic_compare_exchange_weak(&b->queue->arrived, &b->next, b)) {
    }
}

/* Oldest first. The mutex keeps a later publisher from overtaking this one. */
static NotifyBatch *take_arrived_locked(NotifyQueue *q)
{
    NotifyBatch *oldest = NULL;
    for (NotifyBatch *b = atomic_exchange(&q->arrived, NULL), *next; b != NULL; b = next) {
        next = b->next;
        b->next = oldest;
        oldest = b;
    }
    return oldest;
}

/* The listener had nothing to read until now. */
static void wake_later(NotifyListener *l, NotifyListener **io_to_wake)
{
    note_oldest(l);
    if (l->wake != NULL && !atomic_exchange(&l->wake_pending, true)) {
        atomic_fetch_add(&l->pins, 1);
        l->next_to_wake = *io_to_wake;
        *io_to_wake = l;
    }
}

static void wake_all(NotifyListener *l)
{
    for (NotifyListener *next; l != NULL; l = next) {
        next = l->next_to_wake;
        /* Cleared before the call: a publisher that found it set relies on a wake-up that is still to come (A5). */
        atomic_store(&l->wake_pending, false);
        l->wake(l->owner);
        atomic_fetch_sub(&l->pins, 1);
    }
}

static void append_locked(NotifyQueue *q, Notification *n, NotifyListener **io_to_wake)
{
    char name[NOTIFY_CHANNEL_BYTES];
    copy_channel(n, name);
    NotifyChannel *c = channel_find(q, name);
    if (c == NULL) {
        retire(q->hub, n);
        return;
    }
    n->unread = c->n_subscriptions;
    if (c->newest != NULL) {
        c->newest->next = n;
    }
    c->newest = n;
    while (c->caught_up != NULL) {
        NotifySubscription *sub = c->caught_up;
        unlist(sub);
        sub->cursor = n;
        enlist(sub);
        if (sub->listener->behind.n == 1) {
            wake_later(sub->listener, io_to_wake);
        }
    }
}

void notify_publish(NotifyQueue *q)
{
    NotifyListener *to_wake = NULL;
    SYNC_POINT("notify.before_publish");
    mutex_lock(&q->mutex);
    /* The batches of other sessions stay where they are meanwhile: each owner passes through this mutex before it goes on. */
    for (NotifyBatch *b = take_arrived_locked(q); b != NULL; b = b->next) {
        uint64_t serial = atomic_fetch_add(&q->hub->next_serial, b->items.n);
        for (size_t i = 0; i < b->items.n; i++) {
            b->items.v[i]->serial = serial + i;
            b->items.v[i]->gate = b->gate;
            append_locked(q, b->items.v[i], &to_wake);
        }
        b->items.n = b->admitted_bytes = 0;
    }
    mutex_unlock(&q->mutex);
    wake_all(to_wake);
}
