/*
 * base/observe/tally.h: what one session does, for others to look at: counters and what it waits for.
 *
 * Key idea: one thread at a time writes a tally, others only read it; so counting is an addition in memory that nobody else writes, without a
 * locked instruction. Sums over sessions are made when somebody asks. What belongs to the whole engine, or is written by many threads, is a
 * metric (metrics.h) or a counter of the module.
 */
#ifndef RDB_BASE_TALLY_H
#define RDB_BASE_TALLY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* What a thread waits for. */
typedef enum WaitEvent {
    WAIT_NONE,
    WAIT_CLIENT,       /* for what it sends next */
    WAIT_CLIENT_WRITE, /* for it to read what it was sent */
    WAIT_LOCK_TABLE,
    WAIT_LOCK_ROW,
    WAIT_LOCK_TRANSACTION,
    WAIT_LOCK_OBJECT,
    WAIT_LOCK_ADVISORY,
    WAIT_ROOM, /* in the log, the buffer pool or on disk, before an operation */
    WAIT_LOG,  /* to become durable */
    WAIT_CHECKPOINT,
    WAIT_PAGE_READ,
    WAIT_PAGE_WRITE,
    WAIT_UNDO_READ,
    WAIT_SPILL_READ,
    WAIT_SPILL_WRITE,
    WAIT_SLEEP,
    WAIT_SESSION_END, /* of another one, which was told to end */
    WAIT_ROLE_QUEUE,  /* for its turn under role_max_statements */
    WAIT_GROUP,       /* for the answer of another group of a cluster */
    WAIT_DECISION,    /* of a distributed transaction whose rows it reads */
    WAIT_PURGE,       /* for its turn to delete a row, while purge is behind */
    WAIT_REMOTE_SERVER, /* of postgres_fdw or dblink */
    WAIT_EVENTS
} WaitEvent;

/* Is it a wait in the lock manager? These stand together above. */
static inline bool wait_is_for_lock(WaitEvent event)
{
    return event >= WAIT_LOCK_TABLE && event < WAIT_ROOM;
}

typedef enum CountKind {
    COUNT_COMMITS,
    COUNT_ROLLBACKS,
    COUNT_PAGES_HIT,    /* found in the buffer pool */
    COUNT_PAGES_READ,   /* from disk */
    COUNT_ROWS_SCANNED, /* that came out of whole pages */
    COUNT_ROWS_FETCHED, /* by their address */
    COUNT_ROWS_INSERTED,
    COUNT_ROWS_UPDATED,
    COUNT_ROWS_DELETED,
    COUNT_DEADLOCKS,
    COUNT_TEMP_FILES,
    COUNT_TEMP_BYTES,
    COUNT_WAL_RECORDS, /* but for commits */
    COUNT_WAL_BYTES,
    COUNT_KINDS
} CountKind;

typedef struct Tally {
    _Atomic uint32_t waits_for; /* WaitEvent */
    _Atomic uint64_t counts[COUNT_KINDS];
} Tally;

/* Adds to a counter that only one thread at a time writes. Relaxed, as all uses: a count publishes nothing. */
static inline void count_own(_Atomic uint64_t *counter, uint64_t n)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + n, memory_order_relaxed);
}
static inline uint64_t count_read(const _Atomic uint64_t *counter)
{
    return atomic_load_explicit(counter, memory_order_relaxed);
}

#endif
