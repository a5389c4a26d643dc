/*
 * distributed/home/notifications.c: notifications that wait in home for the commit of their transaction (H3).
 *
 * They are in memory or in a temporary file. That loses none, because no listener outlives home's engine.
 */
#include "distributed/home/home_int.h"
#include "distributed/link/notifications.h"
#include "session/notify/notify_queue.h"

typedef struct HeldNotifications {
    NotifyListener sender; /* keeps the database's queue; a prepared part may outlive its participant */
    NotifyBatch batch;
    bool is_complete; /* the batch has all its parts, and is admitted */
} HeldNotifications;

/* Publishes them if their transaction has committed. */
static void release(Engine *e, HeldNotifications *held)
{
    if (held == NULL) {
        return;
    }
    notify_publish(held->sender.queue);
    notify_batch_withdraw(&held->batch);
    notify_batch_clear(&held->batch);
    notify_detach(&held->sender);
    mem_free(&e->budget, held, sizeof *held);
}

/* ---- of a participant ---- */

static Status begin_holding(Session *s, Participant *p)
{
    Engine *e = s->engine;
    HeldNotifications *held = mem_alloc0(&e->budget, sizeof *held);
    if (held == NULL) {
        return ctx_nomem(&s->cx, sizeof *held);
    }
    held->sender.pid = engine_new_pid(e);
    if (!notify_attach(&e->notify, s->view.database, &held->sender)) {
        mem_free(&e->budget, held, sizeof *held);
        return ctx_nomem(&s->cx, sizeof *held);
    }
    notify_batch_init(&held->batch, &e->notify, &e->budget, session_origin(s).pid);
    p->notifications = held;
    return ST_OK;
}

/* The coordinator has removed the duplicates. */
static Status fill(Session *s, WireReader *r, HeldNotifications *held, bool is_last)
{
    TRY(notifications_decode(&s->cx, r, &held->batch));
    return is_last ? notify_batch_admit(&s->cx, &held->batch, held->sender.queue) : ST_OK;
}

Status notifications_hold(Session *s, WireReader *r, bool is_last)
{
    Participant *p = s->own->cluster.participant;
    TRY(wire_check(&s->cx, r,
                   participant_is_joined(p) && (p->notifications == NULL || !p->notifications->is_complete)));
    if (p->notifications == NULL && r->left.len == 0) {
        return ST_OK;
    }
    if (p->notifications == NULL) {
        TRY(begin_holding(s, p));
    }
    ASSERT(p->notifications != NULL);
    p->notifications->is_complete = is_last;
    const Status st = fill(s, r, p->notifications, is_last);
    if (st != ST_OK) {
        home_notifications_end(s);
    }
    return st;
}

void home_notifications_commit(Session *s)
{
    HeldNotifications *held = s->own->cluster.participant->notifications;
    if (held != NULL && held->is_complete) {
        txn_set_commit_note(s->txn, &held->batch);
    }
}

void home_notifications_end(Session *s)
{
    release(s->engine, s->own->cluster.participant->notifications);
    s->own->cluster.participant->notifications = NULL;
}

/* ---- of a prepared part ---- */

static HeldNotifications *find(Engine *e, uint64_t part, bool removes)
{
    HomeService *h = e->participants->home_service;
    uint64_t address = 0;
    if (h == NULL) {
        return NULL;
    }
    mutex_lock(&h->mutex);
    const bool is_found = removes ? u64map_remove(&h->parts, part, &address) : u64map_get(&h->parts, part, &address);
    mutex_unlock(&h->mutex);
    return is_found ? (HeldNotifications *)(uintptr_t)address : NULL;
}

Status home_notifications_prepare(Session *s, uint64_t part)
{
    HomeService *h = s->engine->participants->home_service;
    Participant *p = s->own->cluster.participant;
    TRY(wire_check(&s->cx, &(WireReader){0}, find(s->engine, part, false) == NULL));
    if (p->notifications == NULL) {
        return ST_OK;
    }
    mutex_lock(&h->mutex);
    const bool is_kept = u64map_put(&h->parts, part, (uintptr_t)p->notifications);
    mutex_unlock(&h->mutex);
    p->notifications = is_kept ? NULL : p->notifications;
    return is_kept ? ST_OK : ctx_nomem(&s->cx, sizeof part);
}

void home_part_ends(Engine *e, uint64_t part, Txn *t)
{
    HeldNotifications *held = find(e, part, false);
    if (held != NULL && held->is_complete) {
        txn_set_commit_note(t, &held->batch);
    }
}

void home_part_ended(Engine *e, uint64_t part)
{
    release(e, find(e, part, true));
}

void notifications_drop_all(Engine *e)
{
    size_t cursor = 0;
    for (uint64_t part = 0, address = 0;
         u64map_next(&e->participants->home_service->parts, &cursor, &part, &address);) {
        release(e, (HeldNotifications *)(uintptr_t)address);
    }
}
