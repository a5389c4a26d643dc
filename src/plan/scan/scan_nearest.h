/*
 * plan/scan/scan_nearest.h: an INDEX_SCAN that gives rows by their distance from a value (exec/nearest/README.md).
 */
#ifndef RDB_PLAN_SCAN_NEAREST_H
#define RDB_PLAN_SCAN_NEAREST_H

#include "plan/physical.h"

/* The places of values in the scan's `bounds`. Each but the query is NULL where it does not apply. */
typedef enum NearestBound {
    NEAREST_QUERY,
    /* The filter passes no row whose distance is above CEILING - SUBTRAHEND. */
    NEAREST_CEILING,
    NEAREST_SUBTRAHEND,
    /* Of a LIMIT that gets every row of the scan. */
    NEAREST_COUNT,
    NEAREST_OFFSET,
    NEAREST_BOUNDS
} NearestBound;

typedef struct PhysicalNearest {
    uint32_t column; /* of the index */
    int strategy;    /* of one of its class's `distances` */
    const Expr *bounds[NEAREST_BOUNDS];
    PhysicalExprs distance;         /* one real or double precision, over the scan's chunk */
    double rows_wanted, table_rows; /* estimates */
    bool is_sorted_again;           /* so a row that an approximate search finds late may come out of order */
    /* By the scan's columns: */
    const bool *unused; /* no node above reads it */
    const bool *not_in_filter, *not_in_distance;
} PhysicalNearest;

#endif
