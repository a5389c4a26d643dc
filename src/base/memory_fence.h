/*
 * base/memory_fence.h: the two fences of a read that is validated afterwards (a seqlock; Boehm, MSPC 2012).
 *
 *     writer: change the version; memory_fence_release(); change the data
 *     reader: read the data;      memory_fence_acquire(); read the version again
 *
 * A reader that has seen changed data then sees the changed version. No memory order on the version can replace either
 * fence: on Arm a later store may pass a seq_cst store, and a seq_cst load may pass an earlier load. On x86 the fences
 * cost no instruction.
 *
 * The thread sanitizer supports no fences, so its builds only restrain the compiler.
 */
#ifndef RDB_BASE_MEMORY_FENCE_H
#define RDB_BASE_MEMORY_FENCE_H

#include <stdatomic.h>

/* Orders the writer's change of the version before its later changes of the data. */
static inline void memory_fence_release(void)
{
#ifdef __SANITIZE_THREAD__
    atomic_signal_fence(memory_order_release);
#else
    atomic_thread_fence(memory_order_release);
#endif
}

/* Orders the reader's reads of the data before its second read of the version. */
static inline void memory_fence_acquire(void)
{
#ifdef __SANITIZE_THREAD__
    atomic_signal_fence(memory_order_acquire);
#else
    atomic_thread_fence(memory_order_acquire);
#endif
}

#endif
