/*
 * types/opclass/interval.h: finding intervals in an ordered index. For the classes of ranges and boxes.
 *
 * Key idea: intervals are grouped by size. Those of one size class are kept in the order of their lower ends, and their
 * sizes differ by a factor of at most four. So a condition on the upper end is also one on the lower end, and a search
 * reads one short run of keys in each class. Keys hold both ends, and a filter decides without the row.
 *
 * Coordinates are unsigned numbers that never decrease as values grow; different values may share one.
 */
#ifndef RDB_TYPES_OPCLASS_INTERVAL_H
#define RDB_TYPES_OPCLASS_INTERVAL_H

#include <math.h>

#include "types/opclass/opclass.h"

enum { SIZE_CLASSES = 33 };

/* The coordinates from `from` to `to`, both included. */
typedef struct Extent {
    uint64_t from, to;
} Extent;
#define EXTENT_ALL ((Extent){0, UINT64_MAX})

/* Where the two ends of an interval are wanted. */
typedef struct Ends {
    Extent low, high;
} Ends;
#define ENDS_ANYWHERE ((Ends){EXTENT_ALL, EXTENT_ALL})

/* Returns whether the coordinate `at` lies in the extent. */
static inline bool extent_has(Extent e, uint64_t at)
{
    return e.from <= at && at <= e.to;
}

/* Returns the size class of an interval's length: the smallest k with size < 4^k. */
static inline unsigned size_class(uint64_t size)
{
    return size == 0 ? 0 : (65U - (unsigned)__builtin_clzll(size)) / 2;
}

/* Returns the greatest length in a size class. */
static inline uint64_t size_class_max(unsigned size_class)
{
    return size_class == SIZE_CLASSES - 1 ? UINT64_MAX : (UINT64_C(1) << 2 * size_class) - 1;
}

/* Returns the range in which the lower end of an interval of this size class must lie to satisfy `ends`. The result has
 * from > to if there is none. */
static inline Extent lower_ends(const Ends *ends, unsigned size_class)
{
    const uint64_t size = size_class_max(size_class), least = ends->high.from > size ? ends->high.from - size : 0;
    return (Extent){ends->low.from > least ? ends->low.from : least,
                    ends->low.to < ends->high.to ? ends->low.to : ends->high.to};
}

/* Maps a double to a coordinate, preserving order. The mapping is linear in steps of 2^-28 up to 2^24, and logarithmic
 * beyond. NaN maps to the greatest coordinate. */
static inline uint64_t coordinate_of_double(double x)
{
    const double offset = 0x1p24, shifted = fabs(x) + offset;
    const uint64_t middle = UINT64_C(1) << 63, distance = load_u64(&shifted) - load_u64(&offset);
    return isnan(x) ? UINT64_MAX : x < 0 ? middle - distance : middle + distance;
}

/* Returns the number that has this coordinate, to within a step, or an infinity for one beyond all finite numbers. */
static inline double double_of_coordinate(uint64_t at)
{
    const double offset = 0x1p24, infinite = INFINITY;
    const uint64_t middle = UINT64_C(1) << 63, bits = (at < middle ? middle - at : at - middle) + load_u64(&offset);
    double shifted = 0;
    store_u64(&shifted, bits < load_u64(&infinite) ? bits : load_u64(&infinite));
    return at < middle ? offset - shifted : shifted - offset;
}

#endif
