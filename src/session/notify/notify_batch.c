/*
 * session/notify/notify_batch.c: see notify_batch.h.
 */
#include "session/notify/notify_batch.h"

#include "base/minmax.h"

enum {
    ITEM_BYTES_MIN = 16 * 1024,   /* stay in memory even when that is short */
    ITEM_BYTES_MAX = 1024 * 1024, /* also bounds how long publishing a batch holds its queue's mutex */
};

static Notification *notification_new(const NotifyBatch *b, Str channel, Str payload)
{
    ASSERT(channel.len > 0 && channel.len < NOTIFY_CHANNEL_BYTES && payload.len < NOTIFY_PAYLOAD_BYTES);
    const size_t text_bytes = 1 + channel.len + payload.len + 1;
    Notification *n = mem_alloc0(b->hub->budget, sizeof *n + text_bytes);
    if (n == NULL) {
        return NULL;
    }
    n->named.name = n->text;
    n->pid = b->pid;
    n->text_bytes = (uint32_t)text_bytes;
    n->text[0] = (char)channel.len;
    memcpy(n->text + 1, channel.p, channel.len);
    if (payload.len > 0) {
        memcpy(n->text + 1 + channel.len, payload.p, payload.len);
    }
    return n;
}

void notification_free(NotifyHub *hub, Notification *n)
{
    mem_free(hub->budget, n, notification_bytes(n));
}

void notify_batch_init(NotifyBatch *b, NotifyHub *hub, Budget *budget, int32_t pid)
{
    *b = (NotifyBatch){.hub = hub, .pid = pid, .items.budget = budget};
    u64map_init(&b->distinct.map, budget);
}

static void set_item_bytes(NotifyBatch *b, size_t bytes)
{
    b->item_bytes = bytes;
    if (b->role_bytes > bytes) {
        budget_release(b->items.budget, b->role_bytes - bytes);
        b->role_bytes = bytes;
    }
}

static void free_items(NotifyBatch *b)
{
    for (size_t i = 0; i < b->items.n; i++) {
        notification_free(b->hub, b->items.v[i]);
    }
    b->items.n = 0;
    u64map_clear(&b->distinct.map);
    set_item_bytes(b, 0);
}

void notify_batch_clear(NotifyBatch *b)
{
    ASSERT(b->queue == NULL);
    free_items(b);
    notify_file_release(b->file);
    VEC_DONE(&b->items);
    u64map_done(&b->distinct.map);
    notify_batch_init(b, b->hub, b->items.budget, b->pid);
}

static Status write_items(NotifyWriter *w, const NotifyBatch *b)
{
    const uint64_t first = b->end.count - b->items.n;
    for (size_t i = 0; i < b->items.n; i++) {
        const Notification *n = b->items.v[i];
        const NotifyRecord record = {{.number = first + i, .pid = n->pid, .text_bytes = n->text_bytes}, n->text};
        TRY(notify_writer_put(w, &record));
    }
    return notify_writer_flush(w);
}

Status notify_batch_spill(Ctx *cx, NotifyBatch *b)
{
    NotifyWriter w;
    if (b->items.n == 0) {
        return ST_OK;
    }
    if (b->file == NULL) {
        TRY(notify_file_new(cx, b->hub, &b->file));
    }
    const uint64_t bytes_before = b->file->bytes;
    TRY(notify_writer_init(&w, cx, b->file));
    const Status st = write_items(&w, b);
    notify_writer_done(&w);
    if (st != ST_OK) {
        b->file->bytes = bytes_before;
        return st;
    }
    ASSERT(b->file->bytes == b->end.bytes);
    free_items(b);
    return ST_OK;
}

static bool is_full(const NotifyBatch *b)
{
    return b->item_bytes > ITEM_BYTES_MIN &&
           (b->item_bytes > MIN((size_t)ITEM_BYTES_MAX, b->hub->limit_bytes / 4) || budget_spare(b->items.budget) == 0);
}

/* The caller keeps the notification after a failure. */
static Status append(Ctx *cx, NotifyBatch *b, Notification *n)
{
    const size_t bytes = notification_bytes(n), record_bytes = sizeof(NotifyHead) + n->text_bytes;
    if (b->end.bytes + record_bytes > atomic_load(&b->hub->file_room.limit)) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "too many notifications in the NOTIFY queue");
    }
    if (is_full(b)) {
        TRY(notify_batch_spill(cx, b));
    }
    if (b->items.budget->group != NULL) {
        if (!budget_charge(b->items.budget, bytes)) {
            return ctx_nomem(cx, bytes);
        }
        b->role_bytes += bytes;
    }
    if (!VEC_RESERVE(&b->items, 1) || !names_add(&b->distinct, &n->named)) {
        return ctx_nomem(cx, bytes);
    }
    b->items.v[b->items.n++] = n;
    b->item_bytes += bytes;
    b->end.count++;
    b->end.bytes += record_bytes;
    return ST_OK;
}

Status notify_batch_add(Ctx *cx, NotifyBatch *b, Str channel, Str payload)
{
    ASSERT(b->queue == NULL);
    Notification *n = notification_new(b, channel, payload);
    if (n == NULL) {
        return ctx_nomem(cx, sizeof *n + payload.len);
    }
    const bool is_duplicate = names_find(&b->distinct, n->text) != NULL;
    const Status st = is_duplicate ? ST_OK : append(cx, b, n);
    if (is_duplicate || st != ST_OK) {
        notification_free(b->hub, n);
    }
    return st;
}

void notify_batch_back_to(NotifyBatch *b, NotifyPosition position)
{
    ASSERT(position.count <= b->end.count);
    for (; b->end.count > position.count && b->items.n > 0; b->end.count--) {
        Notification *n = b->items.v[--b->items.n];
        set_item_bytes(b, b->item_bytes - notification_bytes(n));
        names_remove(&b->distinct, &n->named);
        notification_free(b->hub, n);
    }
    b->end = position;
    if (b->file != NULL && position.count == 0) {
        notify_file_release(b->file);
        b->file = NULL;
    } else if (b->file != NULL) {
        b->file->bytes = MIN(b->file->bytes, position.bytes);
    }
}

Status notify_batch_make_distinct(Ctx *cx, NotifyBatch *b)
{
    if (b->file == NULL) {
        return ST_OK;
    }
    TRY(notify_batch_spill(cx, b));
    return notify_file_remove_duplicates(cx, &b->file, b->end.count);
}

typedef struct Visitor {
    NotifyVisit *fn;
    void *arg;
} Visitor;

static Status visit_record(void *visitor, const NotifyRecord *record)
{
    const Visitor *v = visitor;
    return v->fn(v->arg, notify_text_channel(record->text), str_from(notify_text_payload(record->text)));
}

Status notify_batch_each(Ctx *cx, const NotifyBatch *b, NotifyVisit *fn, void *arg)
{
    Visitor v = {fn, arg};
    if (b->file != NULL) {
        TRY(notify_file_each(cx, b->file, visit_record, &v));
    }
    for (size_t i = 0; i < b->items.n; i++) {
        TRY(visit_record(&v, &(NotifyRecord){.text = b->items.v[i]->text}));
    }
    return ST_OK;
}
