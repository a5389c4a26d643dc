/*
 * catalog/statistics/row_sample.h: choosing the rows of a table that ANALYZE looks at.
 */
#ifndef RDB_CATALOG_STATISTICS_ROW_SAMPLE_H
#define RDB_CATALOG_STATISTICS_ROW_SAMPLE_H

#include "catalog/catalog.h"

/* Of a longer value, ANALYZE takes only the length. */
enum { SAMPLE_LONG_BYTES = 1024 };

typedef struct RowSample {
    Tid *tids; /* in the order of the table */
    uint32_t n, max;
    double seen;       /* rows of the pages that were read */
    double table_rows; /* estimated from them */
    Arena *scratch;    /* of one page or row */
} RowSample;

typedef struct RowSampling {
    Ctx *cx;
    Txn *txn;
    const CatRelation *rel;
    Arena *scratch;            /* is emptied for each page */
    Status (*poll)(void *arg); /* before each page */
    void *arg;
} RowSampling;

/*
 * Chooses a random sample of up to `max` rows, in their newest versions, from at most `max` pages. Each row has the
 * same chance. The TIDs are in cx->arena.
 */
STATUS row_sample_choose(const RowSampling *how, uint32_t max, RowSample *out_sample);

#endif
