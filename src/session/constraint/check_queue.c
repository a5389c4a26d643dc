/*
 * session/constraint/check_queue.c: events as bytes, in memory and in a temporary file (see check_queue.h).
 *
 * An event is stored as a Head, the values of `key` and of `now`, the bytes of those that are long strings, and `entry`.
 */
#include "session/core.h"

enum { WINDOW_BYTES = 64 * 1024, KEPT_BYTES = 1024, HOSTILE_TAIL_BYTES = 128 };

typedef struct Head {
    Tid tid;
    uint64_t body_bytes;
    Oid constraint, child, parent;
    uint32_t strings;
    uint8_t n, n_values;
    char action;
} Head;

void check_queue_init(CheckQueue *q, Budget *budget)
{
    *q = (CheckQueue){.tail.budget = budget, .window.budget = budget};
}

void check_queue_done(CheckQueue *q)
{
    temp_free(q->file);
    VEC_DONE(&q->tail);
    VEC_DONE(&q->window);
    check_queue_init(q, q->tail.budget);
}

void check_queue_cut(CheckQueue *q, uint64_t end)
{
    ASSERT(end <= check_queue_end(q));
    if (end < q->spilled) {
        q->spilled = end;
        q->window.n = 0;
    }
    q->tail.n = (size_t)(end - q->spilled);
    if (end == 0 && (q->file != NULL || q->tail.cap > KEPT_BYTES)) {
        check_queue_done(q);
    }
}

/* The bytes of value number i that are not within the value itself. */
static uint32_t outside_bytes(const Head *h, unsigned i, const HeapValue *v)
{
    bool is_string = (h->strings >> i % h->n & 1) != 0 && v->state == HEAP_PRESENT;
    return is_string && v->view.len > HEAP_VIEW_INLINE ? v->view.len : 0;
}

/* ---- adding ---- */

static Status open_file(Session *s, CheckQueue *q)
{
    TRY(temp_create(s->engine->vfs, &s->own->temp_quota, &s->error, &q->file));
    ctx_count(&s->cx, COUNT_TEMP_FILES, 1);
    return ST_OK;
}

static Status spill(Session *s, CheckQueue *q)
{
    TRY(q->file == NULL ? open_file(s, q) : ST_OK);
    ctx_wait_begin(&s->cx, WAIT_SPILL_WRITE);
    Status st = temp_write(q->file, q->tail.v, q->tail.n, q->spilled, &s->error);
    ctx_wait_end(&s->cx);
    TRY(st);
    ctx_count(&s->cx, COUNT_TEMP_BYTES, q->tail.n);
    q->spilled += q->tail.n;
    q->tail.n = 0;
    return ST_OK;
}

static Status make_room(Session *s, CheckQueue *q, size_t bytes)
{
    DebugExecution debug = s->own->config.debug_execution;
    size_t most = debug == DEBUG_FILES || debug == DEBUG_ALL ? HOSTILE_TAIL_BYTES : s->own->config.work_mem_bytes;
    if (q->tail.n > 0 && q->tail.n + bytes > most) {
        TRY(spill(s, q));
    }
    return VEC_RESERVE(&q->tail, bytes) ? ST_OK : ctx_nomem(&s->cx, bytes);
}

static void put(CheckQueue *q, const void *p, size_t bytes)
{
    if (bytes > 0) {
        memcpy(q->tail.v + q->tail.n, p, bytes);
        q->tail.n += bytes;
    }
}

static const HeapValue *value_of(const RefEvent *e, unsigned i)
{
    return i < e->n ? &e->key[i] : &e->now[i - e->n];
}

Status check_queue_add(Session *s, CheckQueue *q, const RefEvent *e)
{
    Head h = {.tid = e->tid,
              .body_bytes = e->entry.len,
              .constraint = e->constraint,
              .child = e->child,
              .parent = e->parent,
              .strings = e->strings,
              .n = (uint8_t)e->n,
              .n_values = (uint8_t)(e->now != NULL ? 2 * e->n : e->n),
              .action = e->action};
    ASSERT(e->n <= CAT_INDEX_COLUMNS_MAX);
    for (unsigned i = 0; i < h.n_values; i++) {
        h.body_bytes += sizeof(HeapValue) + outside_bytes(&h, i, value_of(e, i));
    }
    TRY(make_room(s, q, sizeof h + h.body_bytes));
    put(q, &h, sizeof h);
    for (unsigned i = 0; i < h.n_values; i++) {
        put(q, value_of(e, i), sizeof(HeapValue));
    }
    for (unsigned i = 0; i < h.n_values; i++) {
        put(q, value_of(e, i)->view.ptr, outside_bytes(&h, i, value_of(e, i)));
    }
    put(q, e->entry.p, e->entry.len);
    return ST_OK;
}

/* ---- reading ---- */

static Status damaged(Session *s)
{
    return err_set(&s->error, ST_CORRUPTED, "the temporary file of pending constraint checks is damaged");
}

static Status move_window(Session *s, CheckQueue *q, uint64_t at, size_t bytes_min)
{
    size_t bytes = q->spilled - at < WINDOW_BYTES ? (size_t)(q->spilled - at) : WINDOW_BYTES;
    bytes = bytes < bytes_min ? bytes_min : bytes;
    q->window.n = 0;
    if (!VEC_RESERVE(&q->window, bytes)) {
        return ctx_nomem(&s->cx, bytes);
    }
    ctx_wait_begin(&s->cx, WAIT_SPILL_READ);
    Status st = temp_read(q->file, q->window.v, bytes, at, &s->error);
    ctx_wait_end(&s->cx);
    q->window_at = at;
    q->window.n = st == ST_OK ? bytes : 0;
    return st;
}

/* Copies so many bytes of the stream to cx->arena. */
static Status fetch(Session *s, CheckQueue *q, uint64_t at, uint64_t bytes, char **out)
{
    bool in_file = at < q->spilled;
    if (bytes == 0 || bytes > (in_file ? q->spilled : check_queue_end(q)) - at) {
        return damaged(s);
    }
    *out = arena_alloc(s->cx.arena, bytes);
    if (*out == NULL) {
        return ctx_nomem(&s->cx, bytes);
    }
    if (in_file && (at < q->window_at || at + bytes > q->window_at + q->window.n)) {
        TRY(move_window(s, q, at, bytes));
    }
    memcpy(*out, in_file ? q->window.v + (at - q->window_at) : q->tail.v + (at - q->spilled), bytes);
    return ST_OK;
}

/* False: the lengths do not fit together. */
static bool decode(const Head *h, char *body, RefEvent *out)
{
    HeapValue *values = (HeapValue *)(void *)body;
    uint64_t at = h->n_values * sizeof *values;
    if (h->n > CAT_INDEX_COLUMNS_MAX || (h->n_values != h->n && h->n_values != 2 * h->n)) {
        return false;
    }
    for (unsigned i = 0; i < h->n_values && at <= h->body_bytes; i++) {
        uint32_t bytes = outside_bytes(h, i, &values[i]);
        if (bytes > 0) {
            values[i].view.ptr = body + at;
            at += bytes;
        }
    }
    if (at > h->body_bytes) {
        return false;
    }
    *out = (RefEvent){.constraint = h->constraint,
                      .child = h->child,
                      .parent = h->parent,
                      .action = h->action,
                      .n = h->n,
                      .key = values,
                      .now = h->n_values > h->n ? values + h->n : NULL,
                      .entry = {(const uint8_t *)body + at, (uint32_t)(h->body_bytes - at)},
                      .tid = h->tid,
                      .strings = h->strings};
    return true;
}

Status check_queue_read(Session *s, CheckQueue *q, uint64_t *io_at, RefEvent *out_event)
{
    Head h;
    char *bytes = NULL;
    ASSERT(*io_at < check_queue_end(q));
    TRY(ctx_poll(&s->cx));
    TRY(fetch(s, q, *io_at, sizeof h, &bytes));
    memcpy(&h, bytes, sizeof h);
    TRY(h.body_bytes > 0 ? fetch(s, q, *io_at + sizeof h, h.body_bytes, &bytes) : ST_OK);
    if (!decode(&h, bytes, out_event)) {
        return damaged(s);
    }
    *io_at += sizeof h + h.body_bytes;
    return ST_OK;
}
