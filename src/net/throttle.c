/*
 * net/throttle.c: load control under contention for rows (see throttle.h).
 */
#include "net/throttle.h"

void throttle_init(Throttle *t, uint32_t crowd)
{
    *t = (Throttle){.crowd = crowd};
    mutex_init(&t->mutex, RANK_LEAF);
}

void throttle_done(Throttle *t)
{
    ASSERT(t->first == NULL);
    mutex_done(&t->mutex);
}

static uint64_t period_locked(const Throttle *t)
{
    return t->ticks / THROTTLE_PERIOD_TICKS;
}

static uint32_t waits_locked(const Throttle *t)
{
    return t->waits[0] + t->waits[1];
}

void throttle_wait_begin(Throttle *t, ThrottleEntry *e)
{
    mutex_lock(&t->mutex);
    e->waits = true;
    e->period = period_locked(t);
    t->waits[e->period % 2]++;
    if (waits_locked(t) > t->crowd) {
        e->marked = THROTTLE_MARK_TRANSACTIONS;
        e->admitted = true;
    }
    mutex_unlock(&t->mutex);
}

void throttle_wait_end(Throttle *t, ThrottleEntry *e)
{
    mutex_lock(&t->mutex);
    e->waits = false;
    t->waits[e->period % 2] -= period_locked(t) - e->period < 2;
    mutex_unlock(&t->mutex);
}

bool throttle_hold(Throttle *t, ThrottleEntry *e)
{
    ASSERT(e->marked > 0 && !e->admitted); /* H1 */
    e->admitted = true;
    mutex_lock(&t->mutex);
    const bool held = t->first != NULL || waits_locked(t) > t->crowd;
    if (held) {
        e->period = period_locked(t);
        e->next = NULL;
        *(t->first != NULL ? &t->last->next : &t->first) = e;
        t->last = e;
    }
    mutex_unlock(&t->mutex);
    return held;
}

/* The first n, and all that are overdue. */
static ThrottleEntry *release_locked(Throttle *t, uint32_t n)
{
    ThrottleEntry *released = t->first, **end = &released;
    for (uint32_t i = 0; *end != NULL && (i < n || period_locked(t) - (*end)->period >= 2); i++) {
        end = &(*end)->next;
    }
    t->first = *end;
    *end = NULL;
    return released;
}

/* None, one or two take its place: so the number of open transactions settles where some wait, but no crowd. */
ThrottleEntry *throttle_ended(Throttle *t, ThrottleEntry *e)
{
    ASSERT(e->marked > 0 && e->admitted);
    e->marked--;
    e->admitted = false;
    mutex_lock(&t->mutex);
    const uint32_t waits = waits_locked(t);
    ThrottleEntry *released = release_locked(t, waits > t->crowd ? 0 : waits > t->crowd / 4 ? 1 : 2);
    t->unblock = 0;
    mutex_unlock(&t->mutex);
    return released;
}

ThrottleEntry *throttle_tick(Throttle *t)
{
    mutex_lock(&t->mutex);
    if (++t->ticks % THROTTLE_PERIOD_TICKS == 0) {
        t->waits[period_locked(t) % 2] = 0;
    }
    ThrottleEntry *released = release_locked(t, t->unblock);
    /* Not all at once: after a slow sync of the log they would be a crowd again. */
    t->unblock = t->first != NULL ? 2 * t->unblock + t->crowd / 4 : 0;
    mutex_unlock(&t->mutex);
    return released;
}
