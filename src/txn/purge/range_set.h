/*
 * txn/purge/range_set.h: the ranges of one index that have only entries of deleted rows. Private; dead_ranges.c does the locking.
 */
#ifndef RDB_TXN_RANGE_SET_H
#define RDB_TXN_RANGE_SET_H

#include "access/btree/btree_place.h"

enum { RANGE_KEY_MAX = 116, RANGES_MAX = 256 };

/* A place with room for its key. No range begins or ends at a longer key. */
typedef struct RangeEnd {
    uint64_t tid;
    uint32_t len;
    uint8_t key[RANGE_KEY_MAX];
} RangeEnd;

/* False: the key is too long. */
MUST_CHECK bool range_end_set(RangeEnd *end, BTreePlace place);
static inline BTreePlace range_end_place(const RangeEnd *end)
{
    return (BTreePlace){{end->key, end->len}, end->tid};
}

typedef struct DeadRange {
    RangeEnd low, high;
    uint64_t ts;       /* a snapshot from here on sees no row of it */
    uint64_t first_ts; /* of the oldest range that was merged into it */
    uint64_t entries;  /* at most so many; UINT32_MAX stands for more */
    Lsn gate;          /* of the commits that deleted the rows */
} DeadRange;

/* Ascending, not empty, and without overlap. */
typedef struct RangeSet {
    uint32_t n;
    DeadRange v[RANGES_MAX];
} RangeSet;

/*
 * Moves a place over the adjoining ranges that the snapshot may skip, and raises the gate by theirs. False: it stands at or in a range
 * that is too young for the snapshot.
 */
bool range_set_skip(const RangeSet *s, uint64_t snapshot, bool backward, RangeEnd *io_place, Lsn *io_gate);
/* Where the next range begins, for a place that is in none. False: no range follows. */
bool range_set_next(const RangeSet *s, bool backward, const RangeEnd *place, RangeEnd *out_begin);
/*
 * Adds a range that was read from its low end (`backward`: its high one), as far as it overlaps no other. `now`: the newest commit
 * timestamp. A full set joins two ranges, or gives up its smallest.
 */
void range_set_add(RangeSet *s, DeadRange range, bool backward, uint64_t now);
/* No range covers the entry afterwards. */
void range_set_cut(RangeSet *s, BTreePlace entry);
/* Drops the ranges whose entries purge has removed. */
void range_set_expire(RangeSet *s, uint64_t horizon);

#endif
