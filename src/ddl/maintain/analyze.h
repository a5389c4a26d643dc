/*
 * ddl/maintain/analyze.h: what the values of a column's sample say. Private.
 */
#ifndef RDB_SESSION_ANALYZE_H
#define RDB_SESSION_ANALYZE_H

#include "catalog/statistics/joint_statistics.h"
#include "catalog/statistics/statistics.h"

/* A value that is not NULL and not too long to be kept. */
typedef struct SampleValue {
    uint64_t value[2] VALUE_ALIGNED;
    uint32_t number; /* in the order of the table's rows */
    uint32_t row;    /* the same, with the rows that have no kept value */
} SampleValue;

typedef struct Sample {
    const ValueType *type;
    SampleValue *values;
    uint32_t n;
    uint32_t rows;     /* all that were looked at, */
    uint32_t nulls;    /* with NULL, */
    uint32_t too_long; /* with a value that was not kept: taken to be different from all others */
    uint32_t *long_rows; /* which those are; NULL: nobody asks */
    double bytes;      /* of all values */
    double table_rows; /* estimated */
    uint32_t target;   /* most common values to keep, and parts of the histogram */
} Sample;

/* Sorts the values. Results are in cx->arena. */
STATUS analyze_column(Ctx *cx, Sample *s, CatStatistics *out);
/* Adds a value of a sample, or NULL, to an array of statistics. */
STATUS analyze_add_value(Ctx *cx, const ValueType *t, ArrayBuilder *b, const uint64_t value[2]);
/*
 * What the samples say together: one for each column of the object, all of the same rows and not empty. Sorts the values.
 * The result is in cx->arena.
 */
STATUS analyze_joint(Ctx *cx, const CatJointDefinition *of, Sample *const *samples, uint32_t target,
                     CatJointData *out_data);

#endif
