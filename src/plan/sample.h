/*
 * plan/sample.h: estimates for expressions over one column, which have no statistics of their own. Private.
 *
 * Key idea: the common values and the bounds of the histogram that ANALYZE keeps of a column are a weighted sample of it. An expression
 * is evaluated on them. That covers fields of jsonb, patterns, and functions of dates alike.
 */
#ifndef RDB_PLAN_SAMPLE_H
#define RDB_PLAN_SAMPLE_H

#include "plan/plan_int.h"

enum { SAMPLES_MAX = 16 };

typedef struct Sampled {
    uint32_t hash; /* of the expression */
    Oid table;
    bool is_known;   /* false: the column has no statistics, or the expression fails for one of the values */
    double distinct; /* different values of the expression */
    double holds;    /* of a condition: the part of the rows for which the sample shows it to be true, */
    double unseen;   /* and the part that may come on top, because the sample is too small to show it */
} Sampled;

/* The samples of one statement. Their number bounds the time that they take. */
typedef struct Samples {
    Sampled v[SAMPLES_MAX];
    uint32_t n;
    bool are_put_off; /* no new sample is taken, */
    bool were_missed; /* though one was asked for */
} Samples;

/* What the sample says of `e`, which is evaluated for so many rows. NULL: nothing, or it is not worth the time. */
const Sampled *sample_of(const Planner *p, const Expr *e, double rows);

#endif
