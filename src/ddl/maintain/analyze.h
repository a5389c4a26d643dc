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

typedef struct ElementCounts ElementCounts;
typedef struct SampleBoxes SampleBoxes;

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
    bool describes_contents;
    ElementCounts *elements; /* Either of these wants all values, however long; NULL = it does not exist. */
    SampleBoxes *boxes;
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

/* ---- analyze_contents.c ---- */

/* Returns whether describing the contents of the type takes its long values too. */
bool analyze_reads_whole(const ValueType *t);
/* Prepares an empty sample of up to `rows_max` rows for describing what its values contain. Allocates from `keep`. */
STATUS analyze_begin_contents(Ctx *cx, Arena *keep, const SessionFacts *facts, uint32_t rows_max, Sample *s);
/* Gives a physical value that is not NULL to s->elements or s->boxes. cx->arena is scratch. */
STATUS analyze_take_contents(Ctx *cx, Sample *s, const void *value);
/* Adds the statistics of elements, ranges or boxes to *io, in cx->arena. Without analyze_begin_contents there are none. */
STATUS analyze_describe_contents(Ctx *cx, Sample *s, CatStatistics *io);

/* ---- analyze_elements.c ---- */

/* Returns whether the type is tsvector, or an array of scalars that have an order. */
bool analyze_has_elements(const ValueType *t);
/* Creates s->elements in `keep`, for up to `rows_max` values. */
STATUS analyze_begin_elements(Ctx *cx, Arena *keep, uint32_t rows_max, Sample *s);
/* Counts the elements of one value. */
STATUS analyze_count_elements(Ctx *cx, ElementCounts *c, const StrView *value);
/* Adds the statistics of the elements to *io, in cx->arena. Nothing can be counted afterwards. */
STATUS analyze_describe_elements(Ctx *cx, ElementCounts *c, CatStatistics *io);

#endif
