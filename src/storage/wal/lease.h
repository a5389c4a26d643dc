/*
 * storage/wal/lease.h: each thread's unused part of a resource that a shared counter hands out.
 *
 * A thread takes more from the counter than it needs, and keeps the rest as its *lease*, on a cache line of its own.
 * Leases are atomic, so threads may share one, and a thread may give back what another has taken.
 *
 * The shared counter counts a lease as in use. It therefore errs on the safe side, and whoever finds it short recalls
 * all leases before waiting or refusing.
 */
#ifndef RDB_STORAGE_WAL_LEASE_H
#define RDB_STORAGE_WAL_LEASE_H

#include <stdatomic.h>

#include "base/cache.h"
#include "os/thread.h"

enum { LEASES = 64 };

typedef struct Leases {
    struct {
        alignas(CACHE_LINE_BYTES) _Atomic uint64_t unused;
    } of_thread[LEASES];
} Leases;

/* Takes `n` from the calling thread's lease. Returns false, and takes nothing, if the lease has less. */
static inline bool lease_take(Leases *leases, uint64_t n)
{
    if (n == 0) {
        return true;
    }
    _Atomic uint64_t *own = &leases->of_thread[os_thread_index() % LEASES].unused;
    uint64_t have = atomic_load(own);
    while (have >= n && !atomic_compare_exchange_weak(own, &have, have - n)) {
    }
    return have >= n;
}

/*
 * Adds `n` to the calling thread's lease. If the lease then exceeds twice `usual`, it is cut to `usual`. Returns the
 * surplus, which the caller gives back to the shared counter.
 */
static inline uint64_t lease_give(Leases *leases, uint64_t n, uint64_t usual)
{
    if (n == 0) {
        return 0;
    }
    _Atomic uint64_t *own = &leases->of_thread[os_thread_index() % LEASES].unused;
    uint64_t have = atomic_load(own), kept = 0;
    do {
        kept = have + n > 2 * usual ? usual : have + n;
    } while (!atomic_compare_exchange_weak(own, &have, kept));
    return have + n - kept;
}

/* Empties all leases. Returns their sum, which the caller gives back to the shared counter. */
static inline uint64_t leases_recall(Leases *leases)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < LEASES; i++) {
        _Atomic uint64_t *unused = &leases->of_thread[i].unused;
        sum += atomic_load(unused) > 0 ? atomic_exchange(unused, 0) : 0;
    }
    return sum;
}

#endif
