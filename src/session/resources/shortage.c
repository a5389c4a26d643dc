/*
 * session/resources/shortage.c: see shortage.h.
 */
#include "session/resources/shortage.h"

#include "os/thread.h"

enum {
    WAIT_US_MAX = 10 * 1000 * 1000, /* The pool may have to write most of its pages first. */
    POLL_US = 5 * 1000,
    REFUSE_US = 100 * 1000,
};

static _Thread_local bool is_governor; /* W2 */

static bool has_ended(const Shortage *s, uint32_t round)
{
    return (int32_t)(atomic_load(&s->rounds_ended) - round) >= 0;
}

static void await_room(Shortage *s, const Budget *budget, size_t bytes)
{
    const int64_t deadline_us = os_monotonic_us() + WAIT_US_MAX;
    const uint32_t round = atomic_load(&s->rounds_begun) + 1;
    atomic_fetch_add(&s->governor_word, 1);
    os_unpark(&s->governor_word, 1);
    while (budget_free(budget) < bytes && !has_ended(s, round) && atomic_load(&s->most_bytes) > 0) {
        if (os_monotonic_us() >= deadline_us) {            /* W1 */
            atomic_store(&s->refuses_until_us, INT64_MAX); /* until the round ends */
            return;
        }
        os_park(&s->rounds_ended, atomic_load(&s->rounds_ended), POLL_US);
    }
}

static bool make_room(BudgetRelief *relief, const Budget *budget, size_t bytes, size_t leave_bytes)
{
    Shortage *s = (Shortage *)relief;
    if (is_governor || bytes > atomic_load(&s->most_bytes) || os_monotonic_us() < atomic_load(&s->refuses_until_us)) {
        return false;
    }
    atomic_fetch_add(&s->wanted_bytes, bytes);
    await_room(s, budget, bytes + leave_bytes);
    atomic_fetch_sub(&s->wanted_bytes, bytes);
    return true;
}

void shortage_serve(Shortage *s, Budget *budget)
{
    is_governor = true;
    s->relief.make_room = make_room;
    budget_set_relief(budget, &s->relief);
}

void shortage_stop(Shortage *s)
{
    atomic_store(&s->most_bytes, 0);
}

size_t shortage_begin_round(Shortage *s)
{
    atomic_fetch_add(&s->rounds_begun, 1);
    return atomic_load(&s->wanted_bytes);
}

bool shortage_lasts(const Shortage *s, const Budget *budget)
{
    return atomic_load(&s->wanted_bytes) > budget_room(budget);
}

void shortage_end_round(Shortage *s, bool was_in_vain, size_t most_bytes)
{
    atomic_store(&s->most_bytes, most_bytes);
    atomic_store(&s->refuses_until_us, was_in_vain ? os_monotonic_us() + REFUSE_US : 0);
    const uint32_t round = atomic_fetch_add(&s->rounds_ended, 1) + 1;
    ASSERT(is_governor && round == atomic_load(&s->rounds_begun));
    if (atomic_load(&s->wanted_bytes) > 0) {
        os_unpark(&s->rounds_ended, UINT32_MAX);
    }
}
