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

/* The operation of a step, on its argument x and a value c. */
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

/*
 * Returns whether `e` is a function of one distance, and if so stores its steps in *out. The caller must check that the
 * operands are the same for all rows.
 */
MUST_CHECK bool form_of(const Expr *e, DistanceForm *out);
/* Returns whether the distance is between float vectors or between bit strings. */
bool form_is_of_vectors(const DistanceForm *f);
/* Casts the operands of the steps to double precision, folds them, and sets `value` for those that are constant. */
STATUS form_fold(const ExprBuilder *b, DistanceForm *io);
/*
 * Inverts one step: returns a range that contains every x for which `op` with `c` may give a value in `results`,
 * allowing for rounding errors. For a comparison, it returns the x for which that is true.
 */
FormRange form_step_back(FormOp op, double c, FormRange results);
/*
 * Returns whether a folded form never rises as the distance grows. A step without effect, such as + 0, makes the answer
 * false, which lets a query opt out. `may_be_negative` says whether the distance can be negative.
 */
bool form_is_similarity(const DistanceForm *f, bool may_be_negative);
/* Returns whether the steps of a folded form might raise an error for some distances and not for others. */
bool form_may_fail(const DistanceForm *f);

#endif
