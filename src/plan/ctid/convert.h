/*
 * plan/ctid/convert.h: calls that convert between the forms of a ctid. Only plans have them; SQL cannot name them.
 */
#ifndef RDB_PLAN_CTID_CONVERT_H
#define RDB_PLAN_CTID_CONVERT_H

#include "plan/ctid/forms.h"

/* Where the ctids of a column come from. */
typedef struct CtidOrigin {
    const CatRelation **tables; /* those that store rows */
    uint32_t n_tables;
    bool is_marked;
    bool may_repeat; /* a plain ctid may stand for a row of each table */
    bool is_remote;  /* nothing is converted for them: some come from other groups, whose pages are not known here */
} CtidOrigin;

typedef enum CtidConversion {
    CTID_TO_ONE,  /* 0A000 if a plain ctid fits several tables */
    CTID_TO_EACH, /* of tid[]: a plain ctid becomes one element for each table that it fits */
    CTID_CHECK,   /* 0A000 if it has the other form */
} CtidConversion;

STATUS ctid_refuse_mixed(Ctx *cx); /* 0A000 */
/* Has the constant the origin's form already? */
bool ctid_const_fits(const CtidOrigin *origin, const Expr *e);
/* Brings a tid, its text or an array of either to the origin's form. One that names no page of its tables stays, and equals no ctid. */
STATUS ctid_convert(const ExprBuilder *b, const CtidOrigin *origin, CtidConversion how, const Expr **io);
/* Replaces a call of <, <=, >= or >. The forms sort differently, so here the row's ctid takes the form of the bound. */
STATUS ctid_order(const ExprBuilder *b, const CtidOrigin *origin, const Expr **io);

#endif
