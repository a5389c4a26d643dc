/*
 * session/resources/sizing.h: computes the memory sizes for settings that are `auto`. These are pure functions;
 * governor.c supplies their inputs and applies the results.
 *
 * A size doubles past 80 % use while the machine can afford it, and halves under memory pressure. Between the two lies
 * a band of available memory in which nothing changes, so a step is not taken back by its own effect.
 */
#ifndef RDB_SESSION_RESOURCES_SIZING_H
#define RDB_SESSION_RESOURCES_SIZING_H

#include <stddef.h>

#include "os/machine.h"

/* Under work_mem = auto an operator always gets the first size, and up to the second while memory is plentiful. */
enum { WORK_MEM_SURE_BYTES = 4 << 20, WORK_MEM_MOST_BYTES = 1 << 30 };

/* Returns whether less than a sixteenth of the machine's memory is available. */
bool sizing_under_pressure(const MachineState *m);

/*
 * Returns how many bytes of address space the buffer pool should reserve. `address_limit` is RLIMIT_AS, of which
 * threads and the heap need most.
 */
size_t sizing_pool_capacity(const MachineState *m, uint64_t address_limit);

/* Returns the largest automatic size of the buffer pool: half of the machine's memory, but at most `capacity`. */
size_t sizing_pool_ceiling(const MachineState *m, size_t capacity);

/* Returns the initial size of the buffer pool: a fixed size, but at most `ceiling`. */
size_t sizing_pool_start(size_t ceiling);

typedef struct PoolUse {
    size_t bytes, used_bytes;
    bool missed; /* a page was not in the pool, since the last step was considered */
} PoolUse;

/*
 * Returns the buffer pool's next size. It up to doubles if the pool is nearly full and has had misses. It halves only
 * if `halve` is true, which the caller sets once for each reading under pressure.
 */
size_t sizing_pool_step(const MachineState *m, size_t ceiling, PoolUse use, bool halve);

/*
 * The limit of other memory. It must double before a charge is refused, and a charge cannot wait for that. So charges
 * are checked against `reach_bytes`, the limit that doubling can come to now, and `limit_bytes` follows their sum.
 */
typedef struct MemorySize {
    size_t limit_bytes, reach_bytes;
} MemorySize;

/*
 * Returns the largest automatic memory_limit: a quarter of the machine's memory, or of `address_limit` if that is less.
 */
size_t sizing_memory_ceiling(const MachineState *m, uint64_t address_limit);

/* Returns the initial memory_limit: a fixed size, but at most `ceiling`. */
MemorySize sizing_memory_start(size_t ceiling);

/*
 * Returns the next memory_limit. It doubles while use is high, and halves if `halve` is true, but never falls so low
 * that `used_bytes` would leave no room.
 */
MemorySize sizing_memory_step(const MachineState *m, size_t ceiling, MemorySize now, size_t used_bytes, bool halve);

/*
 * Returns the largest *loan*: memory that the buffer pool gives up so that memory_limit can rise by as much. The pool
 * keeps an eighth of its ceiling, and no loan takes the limit beyond 1 GB.
 */
size_t sizing_loan_most(size_t pool_ceiling, size_t memory_ceiling);

/*
 * Returns the size of the next loan, for a limit of `own_bytes` without it. It keeps between a quarter and a half of
 * `own_bytes` free: in that band no work spills early, and none takes memory only to be faster (budget_spare,
 * budget_surplus).
 */
size_t sizing_loan_step(size_t loan_bytes, size_t most_bytes, size_t own_bytes, size_t needed_bytes);

/* Where a further loan comes from: first from what the pool could still grow by, and then from its frames. */
typedef struct LoanParts {
    size_t of_growth, of_frames;
} LoanParts;

/* Splits an additional loan of `further_bytes` into what the pool forgoes in growth and what it must shrink by. */
LoanParts sizing_loan_parts(const MachineState *m, size_t pool_ceiling, size_t pool_bytes, size_t loan_bytes,
                            size_t further_bytes);

/* Returns how much of what the pool can still lend may be allocated before the pool has actually shrunk. */
size_t sizing_credit(const MachineState *m, size_t lendable_bytes);

/* Returns the most memory that one operator can get under work_mem = auto, when it runs alone. */
size_t sizing_work_mem(size_t memory_ceiling);

#endif
