/*
 * http/anonymous.c: bounds the tasks that wait for clients which have not logged in.
 *
 * Anybody can begin a call and not finish it. Beyond the bound the oldest such exchange fails, not the newest, so that
 * strangers cannot keep out a probe or a login whose message is a moment behind its head.
 */
#include "http/http_int.h"

enum { ANONYMOUS_MAX = 384 };
STATIC_ASSERT((int)ANONYMOUS_MAX < (int)TASKS_OF_PROBES, "waiting probes leave room for others");

void anonymous_init(AnonymousWaiters *all)
{
    mutex_init(&all->mutex, RANK_LEAF);
    TAILQ_INIT(&all->exchanges);
}

void anonymous_done(AnonymousWaiters *all)
{
    ASSERT(all->n == 0);
    mutex_done(&all->mutex);
}

static void remove_locked(AnonymousWaiters *all, HttpExchange *x)
{
    TAILQ_REMOVE(&all->exchanges, x, in_anonymous);
    all->n--;
}

/* Returns the task that has to give way; 0 = none. */
static ConnectionKey add_locked(AnonymousWaiters *all, HttpExchange *x)
{
    TAILQ_INSERT_TAIL(&all->exchanges, x, in_anonymous);
    if (++all->n <= ANONYMOUS_MAX) {
        return 0;
    }
    HttpExchange *oldest = TAILQ_FIRST(&all->exchanges);
    remove_locked(all, oldest);
    atomic_store(&oldest->is_evicted, true);
    return oldest->task_key;
}

void anonymous_note(HttpExchange *x, bool waits)
{
    AnonymousWaiters *all = &service_of(x->server)->anonymous;
    ConnectionKey evicted = 0;
    if (LIKELY(waits == x->waits_anonymously)) {
        return;
    }
    x->waits_anonymously = waits;
    mutex_lock(&all->mutex);
    if (waits) {
        evicted = add_locked(all, x);
    } else if (!atomic_exchange(&x->is_evicted, false)) {
        remove_locked(all, x);
    }
    mutex_unlock(&all->mutex);
    connection_wake(x->server, evicted, SIGNAL_WAKE);
}

Status anonymous_check(HttpExchange *x)
{
    return x->waits_anonymously && atomic_load(&x->is_evicted)
               ? err_set(&x->error, ST_TOO_MANY_CONNECTIONS, "too many requests without a login are in progress")
               : ST_OK;
}
