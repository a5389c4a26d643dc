/*
 * session/resources/shortage.c: see shortage.h.
 */
#include "session/resources/shortage.h"

#include "base/minmax.h"
#include "base/small_client.h"
#include "os/thread.h"

enum {
    WAIT_US_MAX = 10 * 1000 * 1000, /* The pool may have to write most of its pages first. */
    POLL_US = 5 * 1000,
    REFUSE_US = 100 * 1000,
};

static thread_local bool is_governor; /* W2 */

static bool has_ended(const Shortage *s, uint32_t round)
{
    return (int32_t)(atomic_load(&s->rounds_ended) - round) >= 0;
}

/* Wakes the governor, and returns the number of the first round that begins from now on. */
static uint32_t ask_for_round(Shortage *s)
{
    const uint32_t round = atomic_load(&s->rounds_begun) + 1;
    atomic_fetch_add(&s->governor_word, 1);
    os_unpark(&s->governor_word, 1);
    return round;
}

static void note_weight(Shortage *s, size_t weight)
{
    size_t least = atomic_load(&s->least_weight);
    while (weight < least && !atomic_compare_exchange_weak(&s->least_weight, &least, weight)) {
    }
}

/* `weight` is SIZE_MAX for a charge that is not small. */
static void await_room(Shortage *s, size_t bytes, size_t weight)
{
    const int64_t deadline_us = os_monotonic_us() + WAIT_US_MAX;
    note_weight(s, weight);
    uint32_t round = ask_for_round(s);
    while (budget_free(s->budget) < bytes && atomic_load(&s->most_bytes) > 0) {
        note_weight(s, weight);
        if (has_ended(s, round)) {
            if (weight == SIZE_MAX || !atomic_load(&s->is_reclaiming)) {
                return;
            }
            round = ask_for_round(s); /* W4 */
        }
        if (os_monotonic_us() >= deadline_us) {            /* W1 */
            atomic_store(&s->refuses_until_us, INT64_MAX); /* until the round ends */
            atomic_store(&s->refuses_small_until_us, INT64_MAX);
            return;
        }
        os_park(&s->rounds_ended, atomic_load(&s->rounds_ended), POLL_US);
    }
}

/*
 * The engine's own work often has another way, such as a file, and may be done for the largest statement. So its
 * charges weigh at least two reserves, and cancel only a statement that has a good part of the memory.
 */
static size_t small_weight(const Shortage *s, const Budget *asker, size_t bytes)
{
    const size_t weight = budget_weight(asker, bytes);
    if (weight > BUDGET_SMALL_CLIENT_BYTES) {
        return SIZE_MAX;
    }
    return asker == s->budget ? MAX(weight, 2 * atomic_load(&s->budget->reserve)) : weight;
}

static bool make_room(BudgetRelief *relief, const Budget *asker, size_t bytes, size_t leave_bytes)
{
    Shortage *s = (Shortage *)relief;
    const size_t weight = small_weight(s, asker, bytes);
    const int64_t refuses_until_us =
        atomic_load(weight == SIZE_MAX ? &s->refuses_until_us : &s->refuses_small_until_us);
    if (is_governor || bytes > atomic_load(&s->most_bytes) || os_monotonic_us() < refuses_until_us) {
        return false;
    }
    atomic_fetch_add(&s->wanted_bytes, bytes);
    await_room(s, bytes + leave_bytes, weight);
    atomic_fetch_sub(&s->wanted_bytes, bytes);
    return true;
}

void shortage_serve(Shortage *s, Budget *budget)
{
    is_governor = true;
    s->budget = budget;
    atomic_store(&s->least_weight, SIZE_MAX);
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

size_t shortage_take_least_weight(Shortage *s)
{
    return atomic_exchange(&s->least_weight, SIZE_MAX);
}

void shortage_end_round(Shortage *s, RoundResult result, size_t most_bytes)
{
    const int64_t until_us = result == ROUND_MADE_ROOM ? 0 : os_monotonic_us() + REFUSE_US;
    atomic_store(&s->most_bytes, most_bytes);
    atomic_store(&s->refuses_until_us, until_us);
    atomic_store(&s->refuses_small_until_us, result == ROUND_IN_VAIN_FOR_ALL ? until_us : 0);
    atomic_store(&s->is_reclaiming, result == ROUND_RECLAIMS);
    const uint32_t round = atomic_fetch_add(&s->rounds_ended, 1) + 1;
    ASSERT(is_governor && round == atomic_load(&s->rounds_begun));
    if (atomic_load(&s->wanted_bytes) > 0) {
        os_unpark(&s->rounds_ended, UINT32_MAX);
    }
}
