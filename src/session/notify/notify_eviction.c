/*
 * session/notify/notify_eviction.c: moves unread notifications from memory to a file (see notify_queue_int.h).
 *
 * A sender that finds the memory full does this before its own commit, so a failure is that sender's alone. It copies a
 * buffer at a time under the queue's mutex, and writes without it. Listeners go on reading from memory meanwhile, and
 * later skip what they have read in this way.
 */
#include <limits.h>

#include "os/thread.h"
#include "session/notify/notify_queue_int.h"

enum {
    EVICTED_BYTES_MAX = 4 * 1024 * 1024, /* of memory at a time, which bounds the wait of other senders */
    EVICTION_WAIT_US = 10 * 1000,        /* between two looks at a waiting sender's interrupts */
};

typedef struct Eviction {
    NotifyQueue *queue;
    NotifyFile *file;
    NotifyWriter writer;
    size_t memory_bytes;  /* of the notifications that are copied */
    uint64_t last_serial; /* among them; 0 = none yet */
    uint32_t files_before;
} Eviction;

/* Fills the writer's buffer, and returns whether more is to be copied. A published file ends the prefix (A6). */
static bool copy_some_locked(Eviction *e)
{
    NotifyQueue *q = e->queue;
    if (e->last_serial == 0 && !TAILQ_EMPTY(&q->notifications)) {
        q->next_to_evict = TAILQ_FIRST(&q->notifications);
        e->files_before = q->next_to_evict->files_before;
        e->file->base_serial = q->next_to_evict->serial;
    }
    for (const Notification *n = q->next_to_evict;
         n != NULL && n->files_before == e->files_before && e->memory_bytes < EVICTED_BYTES_MAX; n = q->next_to_evict) {
        const NotifyRecord record = {{n->serial - e->file->base_serial, n->gate, n->pid, n->text_bytes}, n->text};
        if (!notify_writer_buffer(&e->writer, &record)) {
            return true;
        }
        e->memory_bytes += notification_bytes(n);
        e->last_serial = n->serial;
        q->next_to_evict = TAILQ_NEXT(n, in_queue);
    }
    return false;
}

static Status evict_prefix(Ctx *cx, Eviction *e)
{
    NotifyQueue *q = e->queue;
    TRY(notify_file_new(cx, q->hub, &e->file));
    TRY(notify_writer_init(&e->writer, cx, e->file));
    for (bool has_more = true; has_more;) {
        mutex_lock(&q->mutex);
        has_more = copy_some_locked(e);
        mutex_unlock(&q->mutex);
        SYNC_POINT("notify.evicting");
        TRY(notify_file_reserve(cx, e->file, e->writer.buffered));
        TRY(notify_writer_flush(&e->writer));
    }
    mutex_lock(&q->mutex);
    const bool is_replaced = notify_replace_prefix_locked(q, e->file, e->last_serial);
    mutex_unlock(&q->mutex);
    return is_replaced ? ST_OK : ctx_nomem(cx, sizeof(NotifyFile *));
}

static Status evict_from_fullest(Ctx *cx, NotifyHub *hub)
{
    Eviction e = {.queue = notify_hub_fullest(hub)};
    if (e.queue == NULL) {
        return ST_END;
    }
    const Status st = evict_prefix(cx, &e);
    mutex_lock(&e.queue->mutex);
    e.queue->next_to_evict = NULL;
    mutex_unlock(&e.queue->mutex);
    notify_writer_done(&e.writer);
    notify_file_release(e.file);
    notify_queue_release(e.queue);
    return st;
}

Status notify_evict(Ctx *cx, NotifyHub *hub)
{
    TRY(ctx_poll(cx));
    if (atomic_exchange(&hub->is_evicting, 1) != 0) {
        ctx_wait_begin(cx, WAIT_SPILL_WRITE);
        os_park(&hub->is_evicting, 1, EVICTION_WAIT_US);
        ctx_wait_end(cx);
        return ST_OK;
    }
    guard_hold(); /* Other senders wait for this thread. */
    const Status st = evict_from_fullest(cx, hub);
    guard_release();
    atomic_store(&hub->is_evicting, 0);
    os_unpark(&hub->is_evicting, UINT_MAX);
    return st;
}
