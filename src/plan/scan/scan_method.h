/*
 * plan/scan/scan_method.h: the search conditions of an index that is no B+tree. TidSource.search of a TID_SOURCE_METHOD
 * points to one MethodCondition for each of scan.bounds.
 */
#ifndef RDB_PLAN_SCAN_METHOD_H
#define RDB_PLAN_SCAN_METHOD_H

#include "plan/scan/tid_source.h"

/* column OP bound, or column OP ANY (bound). */
typedef struct MethodCondition {
    unsigned column; /* of the index */
    int strategy;    /* of the column's IndexClass */
    bool any;
    bool is_distance; /* the bound is IndexSearch.distance for the next condition */
} MethodCondition;

#endif
