/*
 * catalog/statistics/statistics.h: what ANALYZE found out about the values of a column or of an indexed expression:
 * rows of pg_statistic.
 */
#ifndef RDB_CATALOG_STATISTICS_H
#define RDB_CATALOG_STATISTICS_H

#include "catalog/catalog.h"
#include "types/range/histogram.h"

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
    /* A type has at most one of the following three. Their fractions are of the values that are not NULL. */
    StrView elements;          /* the most common elements of arrays or lexemes of tsvectors, ascending, */
    StrView element_fractions; /* float4: of each, then the least and the greatest, and for arrays that of NULL, */
    StrView element_counts;    /* float4: a histogram of the numbers of different elements of arrays, then their mean */
    RangeHistograms ranges;
    StrView boxes; /* types/opclass/box_histogram.h */
} CatStatistics;

/* Compares two lexemes in the order of CatStatistics.elements, which is by length and then by bytes. */
static inline int statistics_compare_lexemes(Str a, Str b)
{
    return a.len != b.len ? (a.len > b.len) - (a.len < b.len) : memcmp(a.p, b.p, a.len);
}

/* Reads the statistics of a column into cx->arena. For a key of an index, `table` is the index. */
STATUS catalog_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum, CatStatistics *out, bool *out_found);
/* The cached statistics of a column or key. */
typedef struct HeldStatistics {
    const CatStatistics *statistics; /* NULL: there are none */
    CatEntry *entry;                 /* private */
} HeldStatistics;

/* Finds the statistics in the catalog's cache. `owner` is the table or one of its indexes. They stay until they are closed. */
STATUS catalog_open_statistics(Ctx *cx, CatView *v, Oid table, Oid owner, int16_t attnum, HeldStatistics *out);
/* Releases them. `held` may be zeroed. */
void catalog_close_statistics(const HeldStatistics *held);

/* Replaces the statistics of a column. Plans that use the table become out of date. */
STATUS catalog_set_column_statistics(Ctx *cx, CatView *v, const CatRelation *table, int16_t attnum,
                                     const CatStatistics *s);
/* Does the same for key number `key` of an index of the table, counted from 0. The key must be an expression. */
STATUS catalog_set_key_statistics(Ctx *cx, CatView *v, const CatRelation *table, const CatIndex *x, unsigned key,
                                  const CatStatistics *s);
STATUS catalog_forget_column_statistics(Ctx *cx, CatView *v, Oid table, int16_t attnum);

#endif
