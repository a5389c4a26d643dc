/*
 * plan/scan/scan_nearest.h: the plan of a nearest-neighbor scan, an INDEX_SCAN that returns rows by their distance from
 * a value (exec/nearest/README.md).
 */
#ifndef RDB_PLAN_SCAN_NEAREST_H
#define RDB_PLAN_SCAN_NEAREST_H

#include "plan/physical.h"
#include "plan/scan/distance_form.h"

/* The positions of values in the scan's `bounds`. Each but the query is NULL where it does not apply. */
typedef enum NearestBound {
    NEAREST_QUERY,
    /* Of a LIMIT that gets every row of the scan, or that sorts them again. */
    NEAREST_COUNT,
    NEAREST_OFFSET,
    /*
     * From here on, for each threshold: the operands of its steps, then the value that its distance is measured from.
     */
    NEAREST_THRESHOLDS,
    NEAREST_BOUNDS_MAX = 32
} NearestBound;

/* How the scan treats a *late* row, which an approximate search finds after a farther row was chosen. */
typedef enum NearestMode {
    NEAREST_EXACT,   /* no row is late */
    NEAREST_RELAXED, /* it comes out of order, and the rows of the LIMIT are sorted again */
    NEAREST_PAGED    /* it is found out of order, and the scan sorts the LIMIT's rows itself */
} NearestMode;

typedef struct PhysicalNearest {
    uint32_t column;              /* of the index */
    int strategy;                 /* of one of its class's `distances` */
    const char *negated_distance; /* of the class */
    unsigned key_arg;             /* the argument of `distance` that is the key */
    const Expr *bounds[NEAREST_BOUNDS_MAX];
    FormOp ops[NEAREST_BOUNDS_MAX]; /* of the thresholds' bounds; FORM_NONE for the last of each */
    uint32_t n_bounds;
    PhysicalExprs distance;         /* one real or double precision, over the scan's chunk */
    double rows_wanted, table_rows; /* estimates */
    bool may_be_approximate;        /* a LIMIT may then change the mode (build_nearest.c) */
    NearestMode mode;
    bool descends, nulls_first; /* the order is by a similarity, so NaN comes before numbers; and NULL before NaN */
    /* By the scan's columns: */
    const bool *unused; /* no node above reads it */
    const bool *not_in_filter, *not_in_distance;
} PhysicalNearest;

#endif
