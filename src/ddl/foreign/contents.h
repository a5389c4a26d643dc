/*
 * ddl/foreign/contents.h: the statements of this module that reach the rows of foreign tables: ANALYZE and TRUNCATE.
 */
#ifndef RDB_DDL_FOREIGN_CONTENTS_H
#define RDB_DDL_FOREIGN_CONTENTS_H

#include "ddl/ddl_int.h"

/* A row of a sample, in one allocation with its strings. */
typedef struct SampledRow {
    size_t bytes;
    uint64_t number;    /* in the order in which the rows came */
    HeapValue values[]; /* by attnum - 1 */
} SampledRow;

typedef struct ForeignSample {
    VEC(SampledRow *) rows; /* in their order */
    double table_rows;
} ForeignSample;

/*
 * Reads the table with its owner's user mapping, and keeps a uniform sample of at most `max` rows. Of wide rows it keeps
 * fewer. The caller calls foreign_sample_done, also after a failure.
 */
STATUS foreign_sample_read(Ddl *d, const CatRelation *rel, uint32_t max, ForeignSample *out_sample);
void foreign_sample_done(ForeignSample *sample);

/* Empties those of the tables that are foreign, with one statement for each server. */
STATUS foreign_truncate(Ddl *d, const CatRelation *const *tables, size_t n, const AstTruncateStmt *statement);

#endif
