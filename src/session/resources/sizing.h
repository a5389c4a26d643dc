/*
 * session/resources/sizing.h: the sizes that `auto` gives. Pure functions; governor.c feeds them and acts on them.
 *
 * A size doubles past 80 % use while the machine can afford it, and halves under memory pressure. Between the two lies
 * a band of available memory in which nothing changes, so a step is not taken back by its own effect.
 */
#ifndef RDB_SESSION_RESOURCES_SIZING_H
#define RDB_SESSION_RESOURCES_SIZING_H

#include <stdbool.h>
#include <stddef.h>

#include "os/machine.h"

/* What an operator gets under work_mem = auto: the first like a fixed work_mem, up to the second while there is plenty. */
enum { WORK_MEM_SURE_BYTES = 4 << 20, WORK_MEM_MOST_BYTES = 1 << 30 };

/* Is less than a sixteenth of the memory available? */
bool sizing_under_pressure(const MachineState *m);

/* How many addresses the pool should reserve. `address_limit` is RLIMIT_AS, of which threads and the heap need most. */
size_t sizing_pool_capacity(const MachineState *m, uint64_t address_limit);
size_t sizing_pool_ceiling(const MachineState *m, size_t capacity);
size_t sizing_pool_start(size_t ceiling);

typedef struct PoolUse {
    size_t bytes, used_bytes;
    bool missed; /* since the last step was considered */
} PoolUse;
/* The pool's next size. It halves only if `halve`, which the caller sets once for each reading under pressure. */
size_t sizing_pool_step(const MachineState *m, size_t ceiling, PoolUse use, bool halve);

/*
 * The limit of other memory. It must double before a charge is refused, and a charge cannot wait for that. So charges
 * are checked against `reach_bytes`, the limit that doubling can come to now, and `limit_bytes` follows their sum.
 */
typedef struct MemorySize {
    size_t limit_bytes, reach_bytes;
} MemorySize;
size_t sizing_memory_ceiling(const MachineState *m, uint64_t address_limit);
MemorySize sizing_memory_start(size_t ceiling);
/* The limit never falls so low that what is in use would leave no room. */
MemorySize sizing_memory_step(const MachineState *m, size_t ceiling, MemorySize now, size_t used_bytes, bool halve);

/*
 * Other memory borrows from the pool: its limit rises by the loan, and the pool's ceiling falls. The pool keeps an eighth of
 * its ceiling, and no loan takes the limit beyond 1 GB.
 */
size_t sizing_loan_most(size_t pool_ceiling, size_t memory_ceiling);
/*
 * The next loan, for a limit of `own_bytes` without it. It keeps between a quarter and a half of `own_bytes` free: in that
 * band no work spills early, and none takes memory only to be faster (budget_spare, budget_surplus).
 */
size_t sizing_loan_step(size_t loan_bytes, size_t most_bytes, size_t own_bytes, size_t needed_bytes);
/* Where a further loan comes from: first from what the pool could still grow by, and then from its frames. */
typedef struct LoanParts {
    size_t of_growth, of_frames;
} LoanParts;
LoanParts sizing_loan_parts(const MachineState *m, size_t pool_ceiling, size_t pool_bytes, size_t loan_bytes,
                            size_t further_bytes);
/* How much of what the pool can still lend may be used before it has shrunk. */
size_t sizing_credit(const MachineState *m, size_t lendable_bytes);

/* What one operator can get when it is alone. */
size_t sizing_work_mem(size_t memory_ceiling);

#endif
