/*
 * catalog/statistics/statistics.h: what ANALYZE found out about a column's values: rows of pg_statistic.
 */
#ifndef RDB_CATALOG_STATISTICS_H
#define RDB_CATALOG_STATISTICS_H

#include "catalog/catalog.h"

/* Arrays are values as types/array/array.h has them; len 0 = there is none. */
typedef struct CatStatistics {
    float null_fraction;
    float distinct;           /* different values; negative: minus their number for each row; 0 = unknown */
    int32_t width;            /* mean bytes of a value */
    StrView common;           /* the most common values, */
    StrView common_fractions; /* float4: how many of all rows have each, falling */
    StrView histogram; /* bounds of parts with as many rows each, of the values that are not among the common ones */
    bool has_correlation;
    float correlation; /* of the order of values with that of rows, -1 .. 1 */
} CatStatistics;

/* Strings live in cx->arena. */
STATUS catalog_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum, CatStatistics *out, bool *out_found);
/* Replaces them. Plans that use the table become out of date. */
STATUS catalog_set_column_statistics(Ctx *cx, CatView *v, const CatRelation *table, int16_t attnum,
                                     const CatStatistics *s);
STATUS catalog_forget_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum);

#endif
