/*
 * plan/ctid/convert.h: builds the calls that convert between plain ctids and *marked* ones, which also identify the
 * partition or child table (forms.h). These calls occur only in plans; SQL cannot name them.
 */
#ifndef RDB_PLAN_CTID_CONVERT_H
#define RDB_PLAN_CTID_CONVERT_H

#include "plan/ctid/forms.h"

/* The tables from which the ctids of a column come, and the form that they have. */
typedef struct CtidOrigin {
    const CatRelation **tables; /* those that store rows */
    uint32_t n_tables;
    bool has_foreign_table; /* its ctids stay as its server gives them, whatever `is_marked` says */
    bool is_marked;
    bool may_repeat; /* a plain ctid may stand for a row of each table */
    bool is_remote;  /* nothing is converted for them: some come from other groups, whose pages are not known here */
} CtidOrigin;

typedef enum CtidConversion {
    CTID_TO_ONE,  /* converts one value; 0A000 if a plain ctid fits several tables */
    CTID_TO_EACH, /* of tid[]: a plain ctid becomes one element for each table that it fits */
    CTID_CHECK,   /* converts nothing; 0A000 if the value has the other form */
} CtidConversion;

/* Reports 0A000 for a comparison that mixes a ctid read through a parent table with one that is not. */
STATUS ctid_refuse_mixed(Ctx *cx);
/* Returns whether `e` is a tid constant that already has the origin's form, and so needs no conversion. */
bool ctid_const_fits(const CtidOrigin *origin, const Expr *e);
/*
 * Wraps *io in a call that converts it to the origin's form. *io is a tid, its text, or an array of either. A tid that
 * names no page of the origin's tables is left unchanged, and equals no ctid. CTID_TO_EACH requires an array and a
 * marked origin.
 */
STATUS ctid_convert(const ExprBuilder *b, const CtidOrigin *origin, CtidConversion how, const Expr **io);
/*
 * Replaces *io, a call of <, <=, >= or > on a row's ctid and a bound, by a call that accepts a bound of either form.
 * The two forms sort differently, so that call converts the row's ctid to the form of the bound. `bound` is the number
 * of that operand, or -1 if either may be the bound.
 */
STATUS ctid_order(const ExprBuilder *b, const CtidOrigin *origin, int bound, const Expr **io);

#endif
