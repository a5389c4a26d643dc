/*
 * session/notify/notify_queue.c: channels, subscriptions and the order of notifications (see notify_queue.h and README.md).
 */
#include <stdio.h>

#include "base/binary_heap.h"
#include "base/minmax.h"
#include "base/work.h"
#include "session/notify/notify_queue_int.h"

#define FILE_BYTES_MAX ((size_t)8 << 30) /* of all queues together, as in PostgreSQL */

/* ---- notifications ---- */

static void copy_channel(const char *text, char out[NOTIFY_CHANNEL_BYTES])
{
    const Str channel = notify_text_channel(text);
    memcpy(out, channel.p, channel.len);
    out[channel.len] = '\0';
}

static void copy_out(int32_t pid, const char *text, SessionNotification *out)
{
    const char *payload = notify_text_payload(text);
    out->pid = pid;
    copy_channel(text, out->channel);
    memcpy(out->payload, payload, strlen(payload) + 1);
}

/* The end of one that was admitted. */
static void retire(NotifyHub *hub, Notification *n)
{
    budget_release(&hub->room, notification_bytes(n));
    notification_free(hub, n);
}

/* The end of one that was published, and is the oldest of its channel. */
static void retire_locked(NotifyQueue *q, Notification *n)
{
    if (n->channel->newest == n) {
        n->channel->newest = NULL;
    }
    if (q->next_to_evict == n) {
        q->next_to_evict = TAILQ_NEXT(n, in_queue);
    }
    TAILQ_REMOVE(&q->notifications, n, in_queue);
    atomic_fetch_sub(&q->memory_bytes, notification_bytes(n));
    retire(q->hub, n);
}

/* ---- the hub and its queues ---- */

void notify_hub_init(NotifyHub *hub, Budget *budget)
{
    hub->budget = budget;
    budget_init(&hub->room, "notification queue", NULL, 0, 0);
    budget_init(&hub->file_room, "notification files", NULL, FILE_BYTES_MAX, 0);
    mutex_init(&hub->mutex, RANK_LEAF);
    u64map_init(&hub->queues, budget);
    u64map_init(&hub->listeners, budget);
    atomic_init(&hub->next_serial, 1);
    atomic_init(&hub->next_warning_us, 0);
    atomic_init(&hub->is_evicting, 0);
}

void notify_hub_start(NotifyHub *hub, Vfs *vfs, TxnSystem *txns, size_t limit_bytes)
{
    hub->vfs = vfs;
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
    budget_done(&hub->file_room);
}

double notify_hub_usage(NotifyHub *hub)
{
    return (double)(budget_used(&hub->room) + budget_used(&hub->file_room)) /
           (double)(hub->limit_bytes + atomic_load(&hub->file_room.limit));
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
    LIST_INIT(&q->listeners);
    TAILQ_INIT(&q->notifications);
    return q;
}

static void queue_free_locked(NotifyQueue *q)
{
    ASSERT(q->channels.map.count == 0 && atomic_load(&q->arrived) == NULL);
    ASSERT(TAILQ_EMPTY(&q->notifications) && q->files_admitted == 0);
    (void)u64map_remove(&q->hub->queues, q->database, NULL);
    u64map_done(&q->channels.map);
    mutex_done(&q->mutex);
    mem_free(q->hub->budget, q, sizeof *q);
}

NotifyQueue *notify_hub_fullest(NotifyHub *hub)
{
    NotifyQueue *fullest = NULL;
    size_t cursor = 0, most = 0;
    mutex_lock(&hub->mutex);
    for (uint64_t database, at; u64map_next(&hub->queues, &cursor, &database, &at);) {
        NotifyQueue *q = (NotifyQueue *)(uintptr_t)at;
        const size_t bytes = atomic_load(&q->memory_bytes);
        if (bytes > most) {
            most = bytes;
            fullest = q;
        }
    }
    if (fullest != NULL) {
        fullest->n_attached++;
    }
    mutex_unlock(&hub->mutex);
    return fullest;
}

void notify_queue_release(NotifyQueue *q)
{
    NotifyHub *hub = q->hub;
    mutex_lock(&hub->mutex);
    if (--q->n_attached == 0) {
        queue_free_locked(q);
    }
    mutex_unlock(&hub->mutex);
}

bool notify_attach(NotifyHub *hub, Oid database, NotifyListener *l)
{
    l->behind.budget = l->files.budget = hub->budget;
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
    ASSERT(l->n_subscriptions == 0 && l->files.n == 0);
    while (atomic_load(&l->pins) != 0) { /* no new ones come, and waking does not block */
        os_yield();
    }
    mutex_lock(&hub->mutex);
    (void)u64map_remove(&hub->listeners, (uint64_t)l->pid, NULL);
    mutex_unlock(&hub->mutex);
    notify_queue_release(l->queue);
    VEC_DONE(&l->behind);
    VEC_DONE(&l->files);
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

static bool is_older_file(NotifyFile *const *a, NotifyFile *const *b, const void *context)
{
    (void)context;
    return (*a)->base_serial < (*b)->base_serial;
}

DEFINE_BINARY_HEAP(files, NotifyFile *, is_older_file)

static void hold_file(NotifyListener *l, NotifyFile *file)
{
    ASSERT(l->files.n < l->files.cap); /* A3 */
    atomic_fetch_add(&file->references, 1);
    files_sift_up(l->files.v, l->files.n++, file, NULL);
}

static bool file_comes_first(const NotifyListener *l)
{
    return l->files.n > 0 && (l->behind.n == 0 || l->files.v[0]->base_serial < l->behind.v[0]->cursor->serial);
}

static void note_oldest(NotifyListener *l)
{
    const uint64_t in_memory = l->behind.n > 0 ? l->behind.v[0]->cursor->serial : 0;
    atomic_store(&l->oldest, file_comes_first(l) ? l->files.v[0]->base_serial : in_memory);
}

/* Moves the cursor of an unlisted subscription on. The last reader frees the notification. */
static void advance(NotifySubscription *sub)
{
    Notification *n = sub->cursor;
    ASSERT(n->unread > 0 && (n->next == NULL || n->next->serial > n->serial)); /* A4, A1 */
    sub->cursor = n->next;
    if (--n->unread == 0) {
        retire_locked(sub->listener->queue, n);
    }
}

static bool is_behind_up_to(const NotifyListener *l, uint64_t serial)
{
    return l->behind.n > 0 && l->behind.v[0]->cursor->serial <= serial;
}

/* Each cursor moves once, so the time grows with the sum of notifications and subscriptions, not with their product. */
bool notify_replace_prefix_locked(NotifyQueue *q, NotifyFile *file, uint64_t last_serial)
{
    for (NotifyListener *l = LIST_FIRST(&q->listeners); l != NULL; l = LIST_NEXT(l, in_queue)) {
        if (is_behind_up_to(l, last_serial) && !VEC_RESERVE(&l->files, q->files_admitted + 1)) {
            return false;
        }
    }
    Notification *n = TAILQ_FIRST(&q->notifications);
    for (; n != NULL && n->serial <= last_serial; n = TAILQ_NEXT(n, in_queue)) {
        n->channel->after_prefix = n->next;
    }
    for (NotifyListener *l = LIST_FIRST(&q->listeners); l != NULL; l = LIST_NEXT(l, in_queue)) {
        if (is_behind_up_to(l, last_serial)) {
            hold_file(l, file);
        }
        while (is_behind_up_to(l, last_serial)) {
            NotifySubscription *sub = l->behind.v[0];
            unlist(sub);
            sub->cursor = sub->channel->after_prefix;
            enlist(sub);
        }
        note_oldest(l);
    }
    while (TAILQ_FIRST(&q->notifications) != n) {
        retire_locked(q, TAILQ_FIRST(&q->notifications));
    }
    return true;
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
    bool has_room = VEC_RESERVE(&l->behind, l->n_subscriptions + 1 - l->behind.n) &&
                    VEC_RESERVE(&l->files, q->files_admitted);
    NotifyChannel *c = has_room ? channel_of_locked(q, channel) : NULL;
    if (c != NULL) {
        c->n_subscriptions++;
        if (l->n_subscriptions++ == 0) {
            LIST_INSERT_HEAD(&q->listeners, l, in_queue);
        }
        channel_filter_add(&l->channels, str_from(channel));
        *out = (NotifySubscription){.listener = l, .channel = c, .first_serial = atomic_load(&q->hub->next_serial)};
        enlist(out);
    }
    mutex_unlock(&q->mutex);
    return c != NULL;
}

/* The listener has finished with the oldest of its files. */
static void drop_file(NotifyListener *l)
{
    mutex_lock(&l->queue->mutex);
    NotifyFile *file = l->files.v[0];
    l->files.n--;
    files_sift_down(l->files.v, l->files.n, 0, l->files.v[l->files.n], NULL);
    note_oldest(l);
    mutex_unlock(&l->queue->mutex);
    ASSERT(l->reader.file == NULL || l->reader.file == file); /* A6 */
    mem_free(l->files.budget, l->reader.buffer, l->reader.buffer_bytes);
    l->reader = (NotifyReader){0};
    notify_file_release(file);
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
    if (--l->n_subscriptions == 0) {
        LIST_REMOVE(l, in_queue);
        l->channels = (ChannelFilter){0};
    }
    if (--c->n_subscriptions == 0) {
        ASSERT(c->newest == NULL && c->caught_up == NULL); /* A4 */
        names_remove(&q->channels, &c->named);
        mem_free(q->hub->budget, c, sizeof *c);
    }
    mutex_unlock(&q->mutex);
    while (l->n_subscriptions == 0 && l->files.n > 0) { /* no other thread changes `files` now */
        drop_file(l);
    }
}

/* Reads on to the next notification that is meant for the listener. Returns ST_END at the end of the file. */
static Status scan_file(Ctx *cx, NotifyListener *l, NotifyReader *r, SessionNotification *out, Lsn *out_gate)
{
    for (;;) {
        NotifyRecord record;
        char channel[NOTIFY_CHANNEL_BYTES];
        TRY(ctx_work(cx, WORK_NODE));
        TRY(notify_reader_next(cx, r, &record));
        copy_channel(record.text, channel);
        const uint64_t serial = r->file->base_serial + record.head.number;
        const NotifySubscription *sub = serial > l->last_serial ? l->find(l, channel) : NULL;
        if (sub != NULL && serial >= sub->first_serial) {
            l->last_serial = serial;
            copy_out(record.head.pid, record.text, out);
            *out_gate = lsn_max(record.head.gate, r->file->gate);
            return ST_OK;
        }
    }
}

/* A listener that gets no buffer reads through one on the stack, because its notifications are committed. */
static Status take_from_file(Ctx *cx, NotifyListener *l, SessionNotification *out, Lsn *out_gate)
{
    if (l->reader.buffer == NULL) {
        l->reader.buffer = mem_alloc(l->files.budget, NOTIFY_BUFFER_BYTES);
    }
    if (l->reader.buffer != NULL) {
        l->reader.buffer_bytes = NOTIFY_BUFFER_BYTES;
        return scan_file(cx, l, &l->reader, out, out_gate);
    }
    char buffer[NOTIFY_RECORD_BYTES_MAX];
    NotifyReader r = {.file = l->reader.file, .at = l->reader.at, .buffer = buffer, .buffer_bytes = sizeof buffer};
    const Status st = scan_file(cx, l, &r, out, out_gate);
    l->reader.at = r.at;
    return st;
}

/* Returns false if a file comes first, and makes it the reader's. The listener has something to read. */
static bool take_from_memory(NotifyListener *l, SessionNotification *out, Lsn *out_gate)
{
    mutex_lock(&l->queue->mutex);
    if (file_comes_first(l)) {
        l->reader.file = l->files.v[0];
    } else {
        NotifySubscription *sub = l->behind.v[0];
        copy_out(sub->cursor->pid, sub->cursor->text, out);
        *out_gate = sub->cursor->gate;
        ASSERT(sub->cursor->serial > l->last_serial); /* A1 */
        l->last_serial = sub->cursor->serial;
        unlist(sub);
        advance(sub);
        enlist(sub);
        note_oldest(l);
    }
    mutex_unlock(&l->queue->mutex);
    return l->reader.file == NULL;
}

Status notify_take(Ctx *cx, NotifyListener *l, SessionNotification *out, Lsn *out_gate)
{
    while (atomic_load(&l->oldest) != 0) { /* only the listener itself makes it 0 */
        if (l->reader.file == NULL && take_from_memory(l, out, out_gate)) {
            return ST_OK;
        }
        const Status st = take_from_file(cx, l, out, out_gate);
        if (l->reader.at == l->reader.file->bytes) {
            drop_file(l);
        }
        if (st != ST_END) {
            return st;
        }
    }
    return ST_END;
}

/* ---- committing ---- */

/* Returns ST_END if the batch must go to a file after all: the memory is reserved by commits that are underway. */
static Status admit_items(Ctx *cx, const NotifyBatch *b)
{
    enum { EVICTIONS_MAX = 1000 }; /* Other senders may keep taking the room that this one waits for. */
    for (unsigned i = 0; i < EVICTIONS_MAX; i++) {
        if (budget_charge(&b->hub->room, b->item_bytes)) {
            return ST_OK;
        }
        TRY(notify_evict(cx, b->hub));
    }
    return ST_END;
}

static Status admit_file(Ctx *cx, NotifyBatch *b, NotifyQueue *q)
{
    bool has_room = true;
    TRY(notify_batch_spill(cx, b));
    TRY(notify_file_reserve(cx, b->file, b->file->bytes));
    mutex_lock(&q->mutex);
    for (NotifyListener *l = LIST_FIRST(&q->listeners); l != NULL && has_room; l = LIST_NEXT(l, in_queue)) {
        has_room = VEC_RESERVE(&l->files, q->files_admitted + 1);
    }
    q->files_admitted += has_room;
    mutex_unlock(&q->mutex);
    return has_room ? ST_OK : ctx_nomem(cx, sizeof(NotifyFile *));
}

Status notify_batch_admit(Ctx *cx, NotifyBatch *b, NotifyQueue *q)
{
    ASSERT(b->queue == NULL && b->end.count > 0);
    Status st = b->file == NULL ? admit_items(cx, b) : ST_END;
    if (st == ST_END) {
        st = admit_file(cx, b, q);
    }
    TRY(st);
    b->queue = q;
    return ST_OK;
}

void notify_batch_withdraw(NotifyBatch *b)
{
    if (b->queue != NULL && b->file != NULL) {
        mutex_lock(&b->queue->mutex);
        b->queue->files_admitted--;
        mutex_unlock(&b->queue->mutex);
    } else if (b->queue != NULL) {
        budget_release(&b->hub->room, b->item_bytes);
    }
    b->queue = NULL;
}

void notify_batch_arrive(void *batch, uint64_t commit_ts, Lsn gate)
{
    NotifyBatch *b = batch;
    (void)commit_ts;
    ASSERT(b->queue != NULL); /* A3 */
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

/* The listener may have had nothing to read until now. */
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
    copy_channel(n->text, name);
    NotifyChannel *c = channel_find(q, name);
    if (c == NULL) {
        retire(q->hub, n);
        return;
    }
    n->channel = c;
    n->unread = c->n_subscriptions;
    n->files_before = q->files_published;
    TAILQ_INSERT_TAIL(&q->notifications, n, in_queue);
    atomic_fetch_add(&q->memory_bytes, notification_bytes(n));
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

static void append_file_locked(NotifyQueue *q, NotifyFile *file, NotifyListener **io_to_wake)
{
    q->files_admitted--;
    q->files_published++;
    for (NotifyListener *l = LIST_FIRST(&q->listeners); l != NULL; l = LIST_NEXT(l, in_queue)) {
        if (channel_filters_overlap(&l->channels, &file->channels)) {
            hold_file(l, file);
            wake_later(l, io_to_wake);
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
        uint64_t serial = atomic_fetch_add(&q->hub->next_serial, b->end.count);
        if (b->file != NULL) {
            b->file->base_serial = serial;
            b->file->gate = b->gate;
            append_file_locked(q, b->file, &to_wake);
        }
        for (size_t i = 0; i < b->items.n; i++) {
            b->items.v[i]->serial = serial + i;
            b->items.v[i]->gate = b->gate;
            append_locked(q, b->items.v[i], &to_wake);
        }
        b->items.n = 0;
        b->queue = NULL;
    }
    mutex_unlock(&q->mutex);
    wake_all(to_wake);
}
