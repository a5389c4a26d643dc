/*
 * storage/wal/checkpointer.h: the thread that runs checkpoints, and the bound that it sets on the log.
 *
 * The log's *length* is the disk space that it has taken since the last complete checkpoint began. What a transaction, a
 * backup or the archive keeps from before does not count, since no checkpoint could free it. While a checkpoint writes
 * its pages, the length that operations may reach rises with its progress, up to a bound. So writers go at the pace of
 * the disk, and the files of the log stay within twice max_wal_size, or four segments if that is more.
 *
 * C2  An operation waits for a checkpoint only after the hooks of that checkpoint have run. From then on it needs only
 *     latches and the disk, and an operation that waits for admission holds no latch.
 * C3  Rollbacks and the store's own threads never wait for a checkpoint, and nobody waits for one that has failed.
 */
#ifndef RDB_STORAGE_WAL_CHECKPOINTER_H
#define RDB_STORAGE_WAL_CHECKPOINTER_H

#include "storage/storage_int.h"

/* Starts the checkpointer thread. */
STATUS checkpointer_start(Ctx *cx, Store *s);
/* Waits for the thread to end, after Store.stop was set. Does nothing if it has not started. */
void checkpointer_join(Store *s);
/* Wakes the thread if a checkpoint is due. The thread has no timer of its own. */
void checkpointer_wake(Store *s);
/* Wakes the thread if a checkpoint is due, for a caller that holds job_mutex. */
void checkpointer_wake_locked(Store *s);

/* Returns the log's length as defined above, including the records that are not written yet. */
uint64_t wal_length_bytes(Store *s);
/* Returns how many more segments after the current one fit into the bound. */
uint64_t wal_segments_left(Store *s);

/*
 * Sets the length that the log may reach from the progress of the running checkpoint, which has written `done` of at
 * most `total` pages. The log's length was `first_bytes` before them.
 */
void throttle_advance(Store *s, uint64_t first_bytes, uint64_t done, uint64_t total);
/* Lifts the limit that throttle_advance has set. */
void throttle_end(Store *s);
/*
 * Returns whether a checkpoint limits the log's length. The load is relaxed: an operation that misses a change counts
 * as admitted before it.
 */
static inline bool throttle_is_on(const Store *s)
{
    return atomic_load_explicit(&s->checkpointer.allowed_bytes, memory_order_relaxed) != 0;
}

/*
 * Returns whether the log has reached the length that the running checkpoint allows, so that throttle_wait would wait.
 */
bool throttle_holds(Store *s);
/* Waits until the running checkpoint lets the log grow. It can be interrupted. */
STATUS throttle_wait(Ctx *cx, Store *s);

#endif
