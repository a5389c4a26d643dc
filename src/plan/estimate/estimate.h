/*
 * plan/estimate/estimate.h: estimates from the statistics of indexed expressions, and from those of what values contain.
 * Private.
 *
 * None of the operators here is leakproof. So a column above a security barrier gets no estimate from its values.
 */
#ifndef RDB_PLAN_ESTIMATE_ESTIMATE_H
#define RDB_PLAN_ESTIMATE_ESTIMATE_H

#include "plan/facts.h"
#include "plan/sample.h"

/* ---- indexed.c ---- */

/*
 * Returns whether anything is known of `e` because an index has it as a key, and if so stores that in *out. A partial
 * index does not count, since it describes only some rows.
 */
bool estimate_indexed(const Planner *p, const Expr *e, IndexedFacts *out);

/* ---- contents.c ---- */

/* A condition `subject OPERATOR value`. */
typedef struct ContentTest {
    const char *operator; /* its name, for this order of the operands */
    const Expr *subject;  /* a column or an indexed expression */
    const CatStatistics *statistics;
    const Expr *value; /* a constant that is not NULL */
} ContentTest;

/*
 * Estimates a condition on the elements, the lexemes, the bounds or the bounding box of a column or an indexed
 * expression. Returns the part of all rows that satisfy it, or a negative number if no such statistics tell.
 */
double estimate_contents(const Planner *p, const Expr *condition);

/* ---- elements.c: these return a part of the values that are not NULL, or a negative number ---- */

/* Estimates @>, && and <@ between two arrays. */
double estimate_array_operator(const ContentTest *test);
/* Estimates `value = ANY (subject)`. */
double estimate_array_member(const ContentTest *test);
/* Estimates `subject @@ value` for a tsvector and a tsquery. */
double estimate_text_search(const Planner *p, const ContentTest *test);

/* ---- width.c ---- */

/*
 * Estimates the part of all rows whose `subject` lies between two bounds of unknown value. Returns a negative number
 * unless the bounds differ by a known amount and the subject has a histogram of numbers or times.
 */
double estimate_by_width(const Planner *p, const Expr *subject, const Expr *lower, const Expr *upper);

/* Estimates the rows of a call of generate_series. Returns a negative number if its arguments do not tell. */
double estimate_series(const Planner *p, const Expr *call);

#endif
