/*
 * session/resources/shortage.h: lets an allocation that would exceed the engine's memory budget wait while the governor
 * makes room. A *charge* is such a request to the budget, and a *round* is one attempt to make room. Only the
 * governor's thread calls these functions.
 *
 * W1  A wait is bounded and takes no lock. A thread may hold a latch that the shrinking pool needs, so it gets credit
 *     meanwhile.
 * W2  The governor's own charges do not wait.
 * W3  After a round that gained nothing, and after a wait that timed out, charges fail at once for a while.
 */
#ifndef RDB_SESSION_RESOURCES_SHORTAGE_H
#define RDB_SESSION_RESOURCES_SHORTAGE_H

#include "base/mem.h"

/* The atomic fields are sequentially consistent, so a round sees the bytes of all who waited when it began. */
typedef struct Shortage {
    BudgetRelief relief;
    _Atomic uint32_t governor_word; /* the governor parks on it */
    _Atomic size_t wanted_bytes;    /* by all who wait */
    _Atomic size_t most_bytes;      /* a larger charge cannot be helped */
    _Atomic uint32_t rounds_begun, rounds_ended;
    _Atomic int64_t refuses_until_us; /* W3 */
} Shortage;

/*
 * Makes charges that the budget would refuse wait for the calling thread's rounds. `s` must live as long as the budget.
 */
void shortage_serve(Shortage *s, Budget *budget);

/* Makes further charges fail at once instead of waiting. */
void shortage_stop(Shortage *s);

/* Begins a round, and returns the total bytes that waiting threads want. */
size_t shortage_begin_round(Shortage *s);

/* Returns whether the waiting threads want more bytes than the budget has free. */
bool shortage_lasts(const Shortage *s, const Budget *budget);

/*
 * Ends a round, and wakes the waiting threads. If it `was_in_vain`, charges fail at once for a while (W3). From now on
 * a charge of more than `most_bytes` does not wait.
 */
void shortage_end_round(Shortage *s, bool was_in_vain, size_t most_bytes);

#endif
