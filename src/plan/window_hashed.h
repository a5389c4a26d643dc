/*
 * plan/window_hashed.h: a window whose rows are not sorted.
 *
 * All its calls are aggregates of fixed size over the whole partition, which a hash table finds. Rows keep their order
 * only if there is no PARTITION BY.
 */
#ifndef RDB_PLAN_WINDOW_HASHED_H
#define RDB_PLAN_WINDOW_HASHED_H

#include "plan/physical.h"

enum { WINDOW_FRAME_HASHED = 1 << 30 }; /* in PhysicalWindow.frame, beside the bits of the syntax */

/* Returns whether `n` is a window that finds its partitions by hashing, and so needs no sorted input. */
static inline bool window_is_hashed(const Physical *n)
{
    return n->kind == PHYSICAL_WINDOW && (n->u.window.frame & WINDOW_FRAME_HASHED) != 0;
}

#endif
