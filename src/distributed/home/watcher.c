/*
 * distributed/home/watcher.c: the thread that looks after idle sessions with locks or channels in home.
 *
 * Key idea: a participant speaks only when it is asked (K1). So one thread of the group keeps a question open in home:
 * which of its sessions have notifications? It wakes those, and each fetches its own. Between two questions it ends the
 * sessions whose channels have broken.
 */
#include "distributed/home/home_int.h"

typedef struct Watcher {
    HomeClients *all;
    Ctx cx;
    Error err;
    StrBuf buffer;
    uint64_t epoch, serial; /* of home's last answer */
    int64_t checked_us;
} Watcher;

void watcher_end_session(Engine *e, int32_t pid)
{
    log_line(e->log, LOG_INFO, "ending session %d, whose advisory locks or channels in the home group were lost", pid);
    (void)engine_interrupt(e, pid, INTR_TERMINATE);
}

/* The pin keeps the session open, so that its owner is called without a lock. */
static void wake(HomeClients *all, uint32_t pid)
{
    SessionPrivate *own = NULL;
    uint64_t address = 0;
    mutex_lock(&all->mutex);
    if (u64map_get(&all->watched, pid, &address)) {
        HomeClient *c = (HomeClient *)(uintptr_t)address;
        own = c->session->own;
        atomic_store(&c->is_notified, true);
        atomic_fetch_add(&own->entry.pins, 1);
    }
    mutex_unlock(&all->mutex);
    if (own != NULL) {
        if (own->options.notified != NULL) {
            own->options.notified(own->options.owner);
        }
        atomic_fetch_sub(&own->entry.pins, 1);
    }
}

static Status poll_home(Watcher *w)
{
    char request[1 + 2 * sizeof(uint64_t)] = {HOME_POLL};
    store_u64(request + 1, w->epoch);
    store_u64(request + 1 + sizeof w->epoch, w->serial);
    err_clear(&w->err);
    strbuf_reset(&w->buffer);
    TRY(remote_ask(&w->cx, w->all->engine, GROUP_HOME, 0, CALL_HOME, (Str){request, sizeof request}, 0, &w->buffer));
    WireReader r = {.left = strbuf_str(&w->buffer)};
    w->epoch = wire_take_u64(&r);
    w->serial = wire_take_u64(&r);
    while (r.left.len > 0 && !r.is_broken) {
        wake(w->all, wire_take_u32(&r));
    }
    return wire_check(&w->cx, &r, true);
}

/* Without memory a session is left for the next time. */
static void end_lost_sessions(Watcher *w)
{
    size_t cursor = 0;
    w->checked_us = os_monotonic_us();
    strbuf_reset(&w->buffer);
    mutex_lock(&w->all->mutex);
    for (uint64_t pid = 0, address = 0; u64map_next(&w->all->watched, &cursor, &pid, &address);) {
        Channel *channel = ((HomeClient *)(uintptr_t)address)->watched;
        if (channel->ops->is_broken(channel)) {
            wire_put_u32(&w->buffer, (uint32_t)pid);
        }
    }
    mutex_unlock(&w->all->mutex);
    for (size_t at = 0; at + sizeof(uint32_t) <= w->buffer.len; at += sizeof(uint32_t)) {
        watcher_end_session(w->all->engine, (int32_t)load_u32(w->buffer.p + at));
    }
}

/* False: the engine stops. */
static bool await_clients(HomeClients *all, bool pauses)
{
    mutex_lock(&all->mutex);
    for (; atomic_load(&all->interrupts) == 0 && (pauses || all->watched.count == 0); pauses = false) {
        (void)cond_wait_for(&all->changed, &all->mutex, pauses ? HOME_POLL_US : -1);
    }
    mutex_unlock(&all->mutex);
    return atomic_load(&all->interrupts) == 0;
}

static void watch(void *clients)
{
    Watcher w = {.all = clients};
    ctx_init(&w.cx, &w.err, &w.all->engine->budget, NULL);
    w.cx.intr = &w.all->interrupts;
    strbuf_init(&w.buffer, w.cx.budget);
    for (bool has_failed = false; await_clients(w.all, has_failed);) {
        has_failed = poll_home(&w) != ST_OK;
        if (has_failed || os_monotonic_us() - w.checked_us >= HOME_POLL_US) {
            end_lost_sessions(&w);
        }
    }
    strbuf_done(&w.buffer);
}

static Status add_locked(HomeClients *all, HomeClient *c, Channel *channel)
{
    Ctx *cx = &c->session->cx;
    TRY(atomic_load(&all->interrupts) != 0 ? err_set(cx->err, ST_ADMIN_SHUTDOWN, NULL) : ST_OK);
    TRY(all->watcher == NULL ? os_thread_start("home watcher", watch, all, cx->err, &all->watcher) : ST_OK);
    TRY(u64map_put(&all->watched, (uint32_t)c->session->pid, (uintptr_t)c) ? ST_OK : ctx_nomem(cx, sizeof *c));
    c->watched = channel;
    cond_signal(&all->changed);
    return ST_OK;
}

Status watcher_add(HomeClient *c, Channel *channel)
{
    HomeClients *all = c->session->engine->participants->home_clients;
    ASSERT(c->watched == NULL && channel != NULL);
    mutex_lock(&all->mutex);
    const Status st = add_locked(all, c, channel);
    mutex_unlock(&all->mutex);
    return st;
}

void watcher_remove(HomeClient *c)
{
    HomeClients *all = c->session->engine->participants->home_clients;
    if (c->watched != NULL) {
        mutex_lock(&all->mutex);
        (void)u64map_remove(&all->watched, (uint32_t)c->session->pid, NULL);
        c->watched = NULL;
        mutex_unlock(&all->mutex);
    }
}

void home_stop(Engine *e)
{
    HomeClients *all = e->participants != NULL ? e->participants->home_clients : NULL;
    if (all == NULL) {
        return;
    }
    mutex_lock(&all->mutex);
    OsThread *watcher = all->watcher;
    all->watcher = NULL;
    atomic_store(&all->interrupts, INTR_TERMINATE);
    cond_signal(&all->changed);
    mutex_unlock(&all->mutex);
    if (watcher != NULL) {
        os_thread_join(watcher);
    }
}
