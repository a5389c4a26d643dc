/*
 * plan/scan/distance_form.h: expressions that are functions of one distance, such as 1 - (e <=> q) / 2 > 0.9.
 *
 * Key idea: such a *form* is a chain of *steps* from the whole expression down to the distance. Each step maps a range
 * of its results back to a range of its argument. So a comparison, however it is written, gives a range of distances.
 * Every step but FORM_EITHER gives NULL for NULL, and NaN or an error for NaN.
 */
#ifndef RDB_PLAN_SCAN_DISTANCE_FORM_H
#define RDB_PLAN_SCAN_DISTANCE_FORM_H

#include "expr/expr.h"

enum { FORM_STEPS_MAX = 10 };

/* Of the argument x and a value c. */
typedef enum FormOp {
    FORM_AT_MOST, /* x < c, or x <= c */
    FORM_AT_LEAST,
    FORM_EQUAL,
    FORM_PLUS,
    FORM_MINUS,
    FORM_MINUS_FROM, /* c - x */
    FORM_TIMES,
    FORM_DIVIDED,
    FORM_DIVIDING, /* c / x */
    FORM_POWER,
    FORM_EXP,
    FORM_ROUND, /* in any direction, to c decimal places */
    FORM_CAST,
    FORM_EITHER, /* x or c: COALESCE, GREATEST, LEAST */
    FORM_NONE
} FormOp;

typedef struct FormStep {
    FormOp op;
    const Expr *operand; /* c; NULL: the operation implies it */
    double value;        /* c; NaN: it is not known */
} FormStep;

typedef struct DistanceForm {
    const Expr *distance; /* a call that gives a number for two values which are no numbers */
    const FnRow *fn;      /* the static row of its function */
    FormStep steps[FORM_STEPS_MAX];
    uint32_t n;
} DistanceForm;

typedef struct FormRange {
    double low, high; /* inclusive, and not NaN */
} FormRange;

/* False: `e` is no form. Whether the operands are the same for all rows is for the caller to see. */
MUST_CHECK bool form_of(const Expr *e, DistanceForm *out);
bool form_is_of_vectors(const DistanceForm *f);
/* Casts the operands to double precision, and sets the values of those that are constant. */
STATUS form_fold(const ExprBuilder *b, DistanceForm *io);
/* A range with all x whose result may be in `results`, whatever the rounding. A comparison counts as true. */
FormRange form_step_back(FormOp op, double c, FormRange results);
/* Does a folded form never rise with the distance? A step without effect, such as + 0, asks for the answer no. */
bool form_is_similarity(const DistanceForm *f, bool may_be_negative);
/* Might the steps of a folded form fail for some distances and not for others? */
bool form_may_fail(const DistanceForm *f);

#endif
