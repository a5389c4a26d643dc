/*
 * plan/sample.h: estimates for expressions over one column, which have no statistics of their own. Private.
 *
 * Key idea: the most common values and the histogram bounds that ANALYZE stores for a column are a weighted sample of
 * it. The planner evaluates the expression on them. That covers fields of jsonb, patterns, and functions of dates
 * alike.
 */
#ifndef RDB_PLAN_SAMPLE_H
#define RDB_PLAN_SAMPLE_H

#include "plan/plan_int.h"

enum { SAMPLES_MAX = 16, COMPARISONS_KEPT = 64 };

/* The result of evaluating one expression on the sample. */
typedef struct Sampled {
    uint32_t hash; /* of the expression */
    Oid table;
    bool is_known;   /* false: the column has no statistics, or the expression fails for one of the values */
    double distinct; /* the number of distinct values of the expression */
    double holds;    /* of a condition: the fraction of the rows for which the sample shows it to be true */
    double unseen;   /* the further fraction for which it may be true, which the sample is too small to show */
} Sampled;

/* What is known of an expression that an index has as a key (estimate/estimate.h). */
typedef struct IndexedFacts {
    uint32_t hash; /* of the expression */
    Oid table, type;
    const CatStatistics *statistics; /* NULL: ANALYZE has not run since the index was made */
    const CatRelation *scanned;
    bool is_unique;
    bool is_hidden; /* cost_is_hidden of one of its columns */
} IndexedFacts;

/* The estimate of one comparison of a column with a value (facts.c). */
typedef struct KeptComparison {
    uint64_t hash; /* of the statistics, the operator and the value; 0 = none */
    double part;
} KeptComparison;

/* The cached results of one statement. Their number is limited to bound the planning time. */
typedef struct Samples {
    Sampled v[SAMPLES_MAX];
    uint32_t n;
    IndexedFacts indexed[SAMPLES_MAX];
    uint32_t n_indexed;                           /* that were ever entered */
    KeptComparison comparisons[COMPARISONS_KEPT]; /* by hash */
    bool are_put_off;                             /* sample_of takes no new sample for now */
    bool were_missed;                             /* a sample that was not cached has been asked for */
} Samples;

/*
 * Evaluates `e` on the sample of its column, or finds the cached result, and returns it. `rows` is the number of rows
 * for which the query will evaluate `e`. Returns NULL if nothing can be learned, or if the rows are too few to be worth
 * the time.
 */
const Sampled *sample_of(const Planner *p, const Expr *e, double rows);

#endif
