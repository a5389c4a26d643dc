/*
 * distributed/home/service.c: home's answers to CALL_HOME, and the state of this folder in an engine.
 */
#include "distributed/home/home_int.h"

/* A participant that listens for its coordinator. */
struct HomeListener {
    Origin origin;
    uint64_t serial; /* when it was last notified; 0 = never, and it is in no list */
    LIST_ENTRY(HomeListener) in_service;
};

/* ---- life ---- */

static Status open_service(Engine *e, Error *err)
{
    HomeService *h = e->participants->home_service = mem_alloc0(&e->budget, sizeof *h);
    if (h == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    os_random_bytes(&h->epoch, sizeof h->epoch);
    mutex_init(&h->mutex, RANK_LEAF);
    cond_init(&h->notified);
    u64map_init(&h->parts, &e->budget);
    return ST_OK;
}

static Status open_clients(Engine *e, Error *err)
{
    HomeClients *all = e->participants->home_clients = mem_alloc0(&e->budget, sizeof *all);
    if (all == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    all->engine = e;
    mutex_init(&all->mutex, RANK_SERVER);
    cond_init(&all->changed);
    u64map_init(&all->watched, &e->budget);
    return ST_OK;
}

Status home_open(Engine *e, Error *err)
{
    return e->participants == NULL ? ST_OK : e->links->here == GROUP_HOME ? open_service(e, err) : open_clients(e, err);
}

void home_close(Engine *e)
{
    HomeService *h = e->participants != NULL ? e->participants->home_service : NULL;
    HomeClients *all = e->participants != NULL ? e->participants->home_clients : NULL;
    if (h != NULL) {
        ASSERT(LIST_EMPTY(&h->listeners));
        notifications_drop_all(e);
        u64map_done(&h->parts);
        cond_done(&h->notified);
        mutex_done(&h->mutex);
        mem_free(&e->budget, h, sizeof *h);
    }
    if (all != NULL) {
        ASSERT(all->watched.count == 0 && all->watcher == NULL);
        u64map_done(&all->watched);
        cond_done(&all->changed);
        mutex_done(&all->mutex);
        mem_free(&e->budget, all, sizeof *all);
    }
}

/* ---- advisory locks ---- */

static Status serve_advisory(Session *s, WireReader *r, StrBuf *answer)
{
    Participant *p = s->own->cluster.participant;
    const unsigned action = wire_take_u8(r);
    const LockScope scope = wire_take_u8(r) != 0 ? LOCK_SCOPE_SESSION : LOCK_SCOPE_TXN;
    const LockMode mode = wire_take_u8(r) != 0 ? LOCK_SHARE : LOCK_EXCLUSIVE;
    const unsigned n_keys = wire_take_u8(r);
    const LockTag tag = {LOCK_KIND_ADVISORY, {s->view.database, wire_take_u64(r), n_keys}};
    bool is_done = false;
    TRY(wire_check(&s->cx, r, action >= ADVISORY_LOCK && action <= ADVISORY_UNLOCK_ALL && participant_is_joined(p)));
    LockOwner *owner = txn_lock_owner(s->txn);
    p->has_read = true; /* A deposed leader's lock excludes nobody. */
    TRY(sysinfo_advisory_here(&s->cx, owner, &(AdvisoryRequest){(AdvisoryAction)action, scope, mode, tag}, &is_done));
    wire_put_u8(answer, (is_done ? ADVISORY_IS_DONE : 0u) |
                            (owner->holds[LOCK_SCOPE_SESSION].newest != NULL ? ADVISORY_HAS_LOCKS : 0u));
    return ST_OK;
}

/* ---- listeners ---- */

static void unlist_locked(const HomeListener *l)
{
    if (l->serial != 0) {
        LIST_REMOVE(l, in_service);
    }
}

void home_listener_notified(void *participant)
{
    const Participant *p = participant;
    HomeService *h = p->engine->participants->home_service;
    HomeListener *l = p->listener;
    mutex_lock(&h->mutex);
    unlist_locked(l);
    l->serial = ++h->last_serial;
    LIST_INSERT_HEAD(&h->listeners, l, in_service);
    cond_broadcast(&h->notified);
    mutex_unlock(&h->mutex);
}

void home_listener_free(Engine *e, HomeListener *l)
{
    HomeService *h = e->participants->home_service;
    if (l != NULL) {
        mutex_lock(&h->mutex);
        unlist_locked(l);
        mutex_unlock(&h->mutex);
        mem_free(&e->budget, l, sizeof *l);
    }
}

static Status stop_at_channel(void *arg, Str channel)
{
    (void)arg, (void)channel;
    return ST_END;
}

static Status serve_listening(Session *s, WireReader *r, bool listens, StrBuf *answer)
{
    Participant *p = s->own->cluster.participant;
    const Str channel = wire_take_rest(r);
    TRY(wire_check(&s->cx, r, channel.len > 0 && channel.len < NOTIFY_CHANNEL_BYTES));
    if (p->listener == NULL) {
        p->listener = mem_alloc0(&s->engine->budget, sizeof *p->listener);
        if (p->listener == NULL) {
            return ctx_nomem(&s->cx, sizeof *p->listener);
        }
        p->listener->origin = session_origin(s);
    }
    TRY(notify_set_listening(s, channel, listens));
    wire_put_u8(answer, notify_each_channel(s, stop_at_channel, NULL) == ST_END);
    return ST_OK;
}

static Status serve_fetch_notifications(Session *s, const WireReader *r, StrBuf *answer)
{
    TRY(wire_check(&s->cx, r, !s->own->block.begun));
    for (SessionNotification n;
         answer->len < HOME_FETCH_BYTES && !answer->failed && session_next_notification(s, &n);) {
        wire_put_u32(answer, (uint32_t)n.pid);
        wire_put_field(answer, str_from(n.channel));
        wire_put_field(answer, str_from(n.payload));
    }
    return ST_OK;
}

/* The question names the last answer that has arrived, so a lost answer loses no wake-up. */
static Status serve_poll(Session *s, HomeService *h, WireReader *r, StrBuf *answer)
{
    const uint64_t epoch = wire_take_u64(r), serial = wire_take_u64(r), seen = epoch == h->epoch ? serial : 0;
    const GroupId group = session_origin(s).group;
    TRY(wire_check(&s->cx, r, true));
    mutex_lock(&h->mutex);
    if (h->last_serial == seen && s->engine->has_threads) {
        (void)cond_wait_for(&h->notified, &h->mutex, HOME_POLL_US);
    }
    wire_put_u64(answer, h->epoch);
    wire_put_u64(answer, h->last_serial);
    for (const HomeListener *l = LIST_FIRST(&h->listeners); l != NULL && l->serial > seen;
         l = LIST_NEXT(l, in_service)) {
        if (l->origin.group == group) {
            wire_put_u32(answer, (uint32_t)l->origin.pid);
        }
    }
    mutex_unlock(&h->mutex);
    return ST_OK;
}

Status home_serve(Session *s, Str request, StrBuf *answer)
{
    HomeService *h = s->engine->participants->home_service;
    WireReader r = {.left = request};
    switch (h != NULL ? wire_take_u8(&r) : 0) {
    case HOME_ADVISORY: return serve_advisory(s, &r, answer);
    case HOME_NOTIFY: return notifications_hold(s, &r, true);
    case HOME_NOTIFY_PART: return notifications_hold(s, &r, false);
    case HOME_SUBSCRIBE: return serve_listening(s, &r, true, answer);
    case HOME_UNSUBSCRIBE: return serve_listening(s, &r, false, answer);
    case HOME_FETCH: return serve_fetch_notifications(s, &r, answer);
    case HOME_POLL: return serve_poll(s, h, &r, answer);
    default: return wire_check(&s->cx, &r, false);
    }
}
