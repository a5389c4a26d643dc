/*
 * session/resources/shortage.h: charges that the engine's budget would refuse wait here while the governor makes room.
 *
 * W1  A wait is bounded and takes no lock. A thread may hold a latch that the shrinking pool needs, so it gets credit meanwhile.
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

/* The governor's thread calls the rest. Charges wait between these two, and `s` must live as long as the budget. */
void shortage_serve(Shortage *s, Budget *budget);
void shortage_stop(Shortage *s);

/* A round is one attempt to make room. Returns the bytes that are wanted. */
size_t shortage_begin_round(Shortage *s);
/* Would the budget still refuse those who wait? */
bool shortage_lasts(const Shortage *s, const Budget *budget);
void shortage_end_round(Shortage *s, bool was_in_vain, size_t most_bytes);

#endif
