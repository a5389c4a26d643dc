/*
 * txn/purge/range_set.h: the set of key ranges of one index that have only entries of deleted rows. It is private to
 * txn/, and dead_ranges.c does the locking.
 */
#ifndef RDB_TXN_RANGE_SET_H
#define RDB_TXN_RANGE_SET_H

#include "access/btree/btree_place.h"

enum { RANGE_KEY_MAX = 116, RANGES_MAX = 256 };

/* A position in the index (BTreePlace) with its own copy of the key. No range begins or ends at a longer key. */
typedef struct RangeEnd {
    uint64_t tid;
    uint32_t len;
    uint8_t key[RANGE_KEY_MAX];
} RangeEnd;

/* Copies a position into *end. Returns false if its key is longer than RANGE_KEY_MAX. */
MUST_CHECK bool range_end_set(RangeEnd *end, BTreePlace place);

/* Returns the position that `end` holds. Its key points into *end. */
static inline BTreePlace range_end_place(const RangeEnd *end)
{
    return (BTreePlace){{end->key, end->len}, end->tid};
}

typedef struct DeadRange {
    RangeEnd low, high;
    uint64_t ts;       /* snapshots from this timestamp on see no row of the range */
    uint64_t first_ts; /* of the oldest range that was merged into it */
    uint64_t entries;  /* at most so many; UINT32_MAX stands for more */
    Lsn gate;          /* of the commits that deleted the rows */
} DeadRange;

/* The ranges ascend, are not empty, and do not overlap. */
typedef struct RangeSet {
    uint32_t n;
    DeadRange v[RANGES_MAX];
} RangeSet;

/*
 * Advances *io_place, in the scan's direction, over the adjoining ranges that the snapshot may skip, and raises
 * *io_gate to their gates. Returns false if it stops at or in a range that is too young for the snapshot.
 */
bool range_set_skip(const RangeSet *s, uint64_t snapshot, bool backward, RangeEnd *io_place, Lsn *io_gate);

/*
 * Finds where the next range in the scan's direction begins, for a position that is in no range. Returns false if no
 * range follows.
 */
bool range_set_next(const RangeSet *s, bool backward, const RangeEnd *place, RangeEnd *out_begin);

/*
 * Adds a range that was read from its low end, or with `backward` from its high end, and cuts it short where it would
 * overlap another. `now` is the newest commit timestamp. A full set joins two ranges, or drops its smallest.
 */
void range_set_add(RangeSet *s, DeadRange range, bool backward, uint64_t now);

/*
 * Splits the range that covers `entry`, if there is one, so that no range covers it afterwards. If the key is too long,
 * the whole range is dropped.
 */
void range_set_cut(RangeSet *s, BTreePlace entry);

/* Drops the ranges whose timestamp is at or below `horizon`, since purge has removed their entries. */
void range_set_expire(RangeSet *s, uint64_t horizon);

#endif
