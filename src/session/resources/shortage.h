/*
 * session/resources/shortage.h: lets an allocation that would exceed the engine's memory budget wait while the governor
 * makes room. A *charge* is such a request to the budget, and a *round* is one attempt to make room. Only the
 * governor's thread calls these functions.
 *
 * W1  A wait is bounded and takes no lock. A thread may hold a latch that the shrinking pool needs, so it gets credit
 *     meanwhile.
 * W2  The governor's own charges do not wait.
 * W3  After a round that gained nothing, and after a wait that timed out, charges fail at once for a while.
 * W4  A *small* charge (base/small_client.h) is not refused because a large one has waited in vain. It goes on waiting
 *     while a canceled statement gives its memory back.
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
    _Atomic int64_t refuses_until_us, refuses_small_until_us; /* W3, W4 */
    _Atomic size_t least_weight; /* of the small charges that wait; each round resets it to SIZE_MAX */
    _Atomic bool is_reclaiming;  /* W4: the last round has left a canceled statement running */
    const Budget *budget;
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

/* Returns the least weight of the small charges that have waited since the last call, or SIZE_MAX if none has. */
size_t shortage_take_least_weight(Shortage *s);

typedef enum RoundResult {
    ROUND_MADE_ROOM, /* or nobody waited */
    ROUND_RECLAIMS,  /* a statement was canceled for the small charges */
    ROUND_IN_VAIN,   /* for the large charges; no small one waited */
    ROUND_IN_VAIN_FOR_ALL
} RoundResult;

/*
 * Ends a round, and wakes the waiting threads. Unless it has made room, charges fail at once for a while (W3, W4). From
 * now on a charge of more than `most_bytes` does not wait.
 */
void shortage_end_round(Shortage *s, RoundResult result, size_t most_bytes);

#endif
