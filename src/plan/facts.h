/*
 * plan/facts.h: what ANALYZE found about a column, and which part of the rows that says a comparison is true for. Private.
 */
#ifndef RDB_PLAN_FACTS_H
#define RDB_PLAN_FACTS_H

#include <math.h>

#include "plan/plan_int.h"
#include "types/array/array.h"

/* PostgreSQL's guesses where nobody has looked. */
#define SELECTIVITY_INEQUALITY (1.0 / 3)
#define SELECTIVITY_MATCH 0.005
/* Rows that statistics rule out may have come since. */
#define SELECTIVITY_LEAST 1e-6

enum { PROC_STARTS_WITH = 3696 }; /* pg_proc.oid */

typedef struct Facts {
    const CatStatistics *s; /* NULL: nobody has looked */
    double distinct;        /* different values */
    double nulls;           /* fraction */
    ArrayView common, fractions, histogram;
    bool unique;
    bool is_hidden; /* cost_is_hidden: the values are there only for leakproof comparisons */
} Facts;

/* `rows`: of what is not a table's column. `values`: not only how many there are; of a key that is known without looking. */
Facts facts_of(const Planner *p, const Expr *e, double rows, bool values);

bool facts_is_unique(const CatRelation *r, int16_t attribute); /* by an index on that column alone */

/* scan/source_scan.c: what a source estimates of this column of its own; NULL = nothing. */
const CatStatistics *facts_of_source(const Planner *p, ColumnId id);

/* What has about as many different values as `e`: the argument of a cast that changes no value, or of a change of case. */
const Expr *facts_as_varied(const Expr *e);
/* derived.c: the different values of a constant, or of a column that is no table's; 0 = not known. */
double facts_derived_distinct(const Planner *p, const Expr *e);
double facts_common_fraction(const Facts *f, uint32_t i); /* of the rows, that have common value i */

/* All parts are of all rows, NULLs included. */
double facts_equality(const Planner *p, const Facts *f, const Expr *column, const Expr *value);
double facts_membership(const Planner *p, const Facts *f, const Expr *column, const Expr *array); /* = ANY (array) */
/* column < value, or >; `equal`: or equal. */
double facts_inequality(const Planner *p, const Facts *f, const Expr *column, const Expr *value, bool greater,
                        bool equal);
double facts_similarity(const Planner *p, const Facts *f, Str pattern); /* LIKE */

/* The part of the rows of `key`'s table that lie between the least and the greatest value of `other`; 1 if that is not known. */
double facts_overlap(const Planner *p, const Expr *key, const Expr *other);

/* Converts a number or a time to a double, in its own unit. Returns false for a type of which only the order counts. */
bool facts_as_number(const ValueType *t, const void *v, double *out);

/* Clears passes[i] where values[i], of the bound's column, fails the bound; false: that cannot be told. Not for a prefix. */
bool facts_filter(const Planner *p, const ExprBound *bound, const ArrayView *values, bool *passes);

/* How many an array has, as far as that is known; those of a constant in *out. */
uint32_t facts_elements(const Expr *array, ArrayView *out);
/* The same estimate, also for ARRAY(SELECT ...); at least 1. */
double facts_length(const Planner *p, const Expr *array);

static inline double facts_fraction(double s)
{
    return s > 0 ? fmin(s, 1) : 0; /* NaN too */
}

#endif
