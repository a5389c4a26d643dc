/*
 * distributed/link/participants.c: an engine's table of participants, and the thread that watches them.
 *
 * Key idea: a participant that works or waits for a lock does not read its channel. So a cancel request comes on another channel and
 * finds it here, and the watcher ends it when its channel breaks.
 */
#include "distributed/link/participant_int.h"
#include "session/stats/metrics.h"

enum { WATCH_US = 50 * 1000 };

Status participants_new(Engine *e, Error *err)
{
    Participants *all = mem_alloc0(&e->budget, sizeof *all);
    if (all == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    all->engine = e;
    all->messages = counter_new(engine_metrics(e), "rustdb_shard_messages_total", NULL,
                                "Requests and answers that were sent to other groups.");
    all->bytes = counter_new(engine_metrics(e), "rustdb_shard_sent_bytes_total", NULL,
                             "Bytes of the requests and answers that were sent to other groups.");
    mutex_init(&all->mutex, RANK_SERVER);
    mutex_init(&all->idle_mutex, RANK_LEAF);
    cond_init(&all->changed);
    u64map_init(&all->all, &e->budget);
    u64map_init(&all->by_id, &e->budget);
    e->participants = all;
    return ST_OK;
}

void participants_free(Engine *e)
{
    Participants *all = e->participants;
    if (all == NULL) {
        return;
    }
    mutex_lock(&all->mutex);
    ASSERT(all->all.count == 0);
    all->stops = true;
    cond_signal(&all->changed);
    mutex_unlock(&all->mutex);
    if (all->watcher != NULL) {
        os_thread_join(all->watcher);
    }
    for (uint32_t i = 0; i < all->n_idle; i++) {
        all->idle[i].channel->ops->close(all->idle[i].channel);
    }
    u64map_done(&all->all);
    u64map_done(&all->by_id);
    cond_done(&all->changed);
    mutex_done(&all->idle_mutex);
    mutex_done(&all->mutex);
    mem_free(&e->budget, all, sizeof *all);
    e->participants = NULL;
}

static Participant *next_locked(const Participants *all, size_t *io_cursor)
{
    uint64_t pid = 0, address = 0;
    return u64map_next(&all->all, io_cursor, &pid, &address) ? (Participant *)(uintptr_t)address : NULL;
}

/* ---- the watcher ---- */

static bool must_end(Participant *p)
{
    spin_lock(&p->lock);
    const bool is_running = p->running != 0;
    spin_unlock(&p->lock);
    return (p->stop != NULL && atomic_load(p->stop) != 0) || (is_running && p->channel->ops->is_broken(p->channel));
}

static void watch(void *participants)
{
    Participants *all = participants;
    mutex_lock(&all->mutex);
    while (!all->stops) {
        size_t cursor = 0;
        for (Participant *p; (p = next_locked(all, &cursor)) != NULL;) {
            if (must_end(p)) {
                (void)engine_interrupt(all->engine, p->session->pid, INTR_TERMINATE);
            }
        }
        atomic_store(&all->is_watcher_asleep, true); /* before the look at n_threads, so that no signal is missed */
        if (all->all.count == 0 || atomic_load(&all->n_threads) == 0) {
            cond_wait(&all->changed, &all->mutex);
        }
        atomic_store(&all->is_watcher_asleep, false);
        if (!all->stops) {
            (void)cond_wait_for(&all->changed, &all->mutex, WATCH_US);
        }
    }
    mutex_unlock(&all->mutex);
}

void participants_thread_begins(Participants *all)
{
    atomic_fetch_add(&all->n_threads, 1);
    if (atomic_load(&all->is_watcher_asleep)) {
        mutex_lock(&all->mutex);
        cond_signal(&all->changed);
        mutex_unlock(&all->mutex);
    }
}

void participants_thread_ends(Participants *all)
{
    const uint32_t before = atomic_fetch_sub(&all->n_threads, 1);
    ASSERT(before > 0);
}

/* ---- the table ---- */

static Status add_locked(Participants *all, Participant *p, Error *err)
{
    uint64_t other = 0;
    if (p->id == UINT64_MAX || u64map_get(&all->by_id, p->id, &other)) {
        return err_set(err, ST_PROTOCOL_VIOLATION, "invalid identifier of a remote session");
    }
    if (all->watcher == NULL && all->engine->has_threads) {
        TRY(os_thread_start("participants", watch, all, err, &all->watcher));
    }
    if (!u64map_reserve(&all->by_id, all->by_id.count + 1) ||
        !u64map_put(&all->all, (uint32_t)p->session->pid, (uintptr_t)p)) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (p->id != 0 && !u64map_put(&all->by_id, p->id, (uintptr_t)p)) {
        UNREACHABLE(); /* there is room */
    }
    if (all->all.count == 1) {
        cond_signal(&all->changed);
    }
    return ST_OK;
}

Status participants_add(Participant *p, Error *err)
{
    Participants *all = p->engine->participants;
    mutex_lock(&all->mutex);
    const Status st = add_locked(all, p, err);
    mutex_unlock(&all->mutex);
    return st;
}

void participants_remove(Participant *p)
{
    Participants *all = p->engine->participants;
    mutex_lock(&all->mutex);
    if (u64map_remove(&all->all, (uint32_t)p->session->pid, NULL) && p->id != 0) {
        (void)u64map_remove(&all->by_id, p->id, NULL);
    }
    mutex_unlock(&all->mutex);
}

bool participants_cancel(Engine *e, uint64_t id, uint64_t request)
{
    Participants *all = e->participants;
    uint64_t address = 0;
    mutex_lock(&all->mutex);
    const bool found = id != UINT64_MAX && u64map_get(&all->by_id, id, &address);
    if (found) {
        Participant *p = (Participant *)(uintptr_t)address;
        spin_lock(&p->lock); /* the bit must not meet a later request */
        p->cancelled = request;
        if (p->running == request) {
            atomic_fetch_or(&p->session->intr, INTR_CANCEL);
        }
        spin_unlock(&p->lock);
        (void)engine_interrupt(e, p->session->pid, 0);
    }
    mutex_unlock(&all->mutex);
    return found;
}

bool participants_find_export(Engine *e, GroupId origin, Ts snapshot, char out_name[TXN_SNAPSHOT_NAME_BYTES])
{
    Participants *all = e->participants;
    size_t cursor = 0;
    bool found = false;
    mutex_lock(&all->mutex);
    for (Participant *p; !found && (p = next_locked(all, &cursor)) != NULL;) {
        spin_lock(&p->lock);
        found = p->origin_group == origin && p->exported.v == snapshot.v;
        if (found) {
            memcpy(out_name, p->export_name, TXN_SNAPSHOT_NAME_BYTES);
        }
        spin_unlock(&p->lock);
    }
    mutex_unlock(&all->mutex);
    return found;
}

void participants_leave(Engine *e, Oid database)
{
    Participants *all = e->participants;
    size_t cursor = 0;
    if (all == NULL) {
        return;
    }
    mutex_lock(&all->mutex);
    for (Participant *p; (p = next_locked(all, &cursor)) != NULL;) {
        spin_lock(&p->lock);
        const bool leaves = p->is_idle && p->session->view.database == database;
        if (leaves) {
            atomic_fetch_or(&p->intr, INTR_TERMINATE);
        }
        spin_unlock(&p->lock);
        if (leaves && p->end_channel != NULL) {
            p->end_channel(p->channel);
        }
    }
    mutex_unlock(&all->mutex);
}

/* ---- groups that are down ---- */

bool group_was_down(Engine *e, GroupId group)
{
    Participants *all = e->participants;
    if (all == NULL) {
        return true;
    }
    mutex_lock(&all->idle_mutex);
    const bool was_down = group_list_has(&all->down, group);
    mutex_unlock(&all->idle_mutex);
    return was_down;
}

void group_note_down(Engine *e, GroupId group, bool is_down)
{
    Participants *all = e->participants;
    if (all == NULL) {
        return;
    }
    mutex_lock(&all->idle_mutex);
    if (!is_down) {
        group_list_remove(&all->down, group);
    } else {
        all->down.n = all->down.n < GROUPS_MAX ? all->down.n : 0; /* it may be full of groups that have been retired */
        group_list_add(&all->down, group);
    }
    mutex_unlock(&all->idle_mutex);
}
