/*
 * feed/watch.c: waking readers when a commit with events has become durable.
 *
 * Key idea: while anybody watches, one WalWaiter is registered with the log, for the oldest such commit that is not
 * durable. A committer queues its commit and then looks for watches; a watcher counts itself and then looks at the
 * queue. So one of them sees the other.
 */
#include "feed/feed_int.h"

static void unlist_locked(Feed *f, FeedWatch *w)
{
    LIST_REMOVE(w, in_feed);
    w->listed = false;
    atomic_fetch_sub(&f->n_watches, 1);
}

static void wake_below(Feed *f, Lsn position)
{
    mutex_lock(&f->mutex);
    for (FeedWatch *w = LIST_FIRST(&f->watches), *next = NULL; w != NULL; w = next) {
        next = LIST_NEXT(w, in_feed);
        if (lsn_lt(w->after, position)) {
            unlist_locked(f, w);
            w->wake(w->arg);
        }
    }
    mutex_unlock(&f->mutex);
}

void watches_wake_all(Feed *f)
{
    wake_below(f, LSN_MAX);
}

static Lsn newest_durable(Feed *f)
{
    return commit_queue_newest(f->txns, (CommitPoint){feed_durable(f), {UINT64_MAX}}).position;
}

static void became_durable(WalWaiter *waiter, bool is_durable)
{
    Feed *f = (Feed *)(void *)((char *)waiter - offsetof(Feed, waiter));
    atomic_store(&f->is_armed, false);
    if (!is_durable) {
        watches_wake_all(f);
    } else if (atomic_load(&f->n_watches) > 0) {
        watches_poke(f);
    }
}

/* Waits for the first commit above `woken`, which may have become durable, and even stored, meanwhile. */
static void arm(Feed *f, Lsn woken)
{
    QueuedCommit next;
    uint32_t n = 0;
    const bool is_queued = commit_queue_read(f->txns, woken, &next, 1, &n);
    if ((n > 0 || !is_queued) && atomic_load(&f->n_watches) > 0 && !atomic_exchange(&f->is_armed, true)) {
        wal_on_durable(feed_store(f), n > 0 ? next.at.position : woken, &f->waiter, became_durable);
    }
}

void watches_poke(Feed *f)
{
    const Lsn durable = newest_durable(f);
    wake_below(f, durable);
    arm(f, durable);
}

void feed_watch(Feed *f, FeedWatch *w, Lsn after)
{
    mutex_lock(&f->mutex);
    w->after = after;
    if (!w->listed) {
        w->listed = true;
        LIST_INSERT_HEAD(&f->watches, w, in_feed);
        atomic_fetch_add(&f->n_watches, 1);
    }
    mutex_unlock(&f->mutex);
    const Lsn durable = newest_durable(f);
    if (lsn_lt(after, durable)) {
        wake_below(f, durable);
    }
    arm(f, durable);
}

void feed_unwatch(Feed *f, FeedWatch *w)
{
    mutex_lock(&f->mutex);
    if (w->listed) {
        unlist_locked(f, w);
    }
    mutex_unlock(&f->mutex);
}
