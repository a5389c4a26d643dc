/*
 * plan/estimate/width.c: estimates from the distance of two bounds: the rows of a table between them, and the steps of a series.
 *
 * Key idea: in `at >= d AND at < d + interval '1 hour'`, both bounds are the same value plus constants. The range is
 * taken to lie where the column's values are as dense as between their quartiles, which a few far values do not move.
 */
#include "expr/fold.h"
#include "plan/estimate/estimate.h"
#include "plan/joint.h"
#include "types/datetime/datetime.h"

enum { DAYS_IN_MONTH = 30, HISTOGRAM_MIN = 5 };

/* Times are measured in microseconds, and numbers as they are. */
static double unit_of(Oid type)
{
    return type == OID_DATE ? (double)US_PER_DAY : 1;
}

/* Returns the constant that `e` is at present, such as the value of a parameter or of now(), or else `e`. */
static const Expr *present_value(const Planner *p, const Expr *e)
{
    const SessionFacts *facts = p->statistics != NULL ? p->statistics->facts : NULL;
    const Expr *value;
    if (!expr_is_row_free(e) || params_put(p, e, &value) != ST_OK) {
        return e;
    }
    const bool may_fold = facts != NULL && !expr_is_const(value) && (value != e || (e->facts & EXPR_HAS_STABLE));
    return !may_fold || expr_fold(&p->b, facts, value, &value) == ST_OK ? value : e;
}

/* Returns whether `e` is a known number or interval. If so, *out is what it adds to a value of type `to`. */
static bool as_offset(const Planner *p, const Expr *e, Oid to, double *out)
{
    const ValueType plain = value_type_of(e->type.oid);
    e = present_value(p, e);
    if (!expr_is_const(e) || e->u.value == NULL || expr_rep(&p->b, e, &plain, &e) != ST_OK || !expr_is_const(e)) {
        return false;
    }
    if (plain.oid == OID_INTERVAL) {
        Interval v;
        memcpy(&v, e->u.value, sizeof v);
        *out = ((double)v.months * DAYS_IN_MONTH + v.days) * (double)US_PER_DAY + (double)v.time_us;
        return true;
    }
    double number;
    if (!facts_as_number(&plain, e->u.value, &number)) {
        return false;
    }
    *out = number * unit_of(to);
    return true;
}

/* Returns `e` without the constants that are added to it or subtracted from it. Their sum is stored in *out_offset. */
static const Expr *without_offsets(const Planner *p, const Expr *e, double *out_offset)
{
    *out_offset = 0;
    while (e->kind == EXPR_CALL && e->nargs == 2) {
        const OperRow *op = oper_by_oid(e->u.call->oper);
        const bool adds = op != NULL && strcmp(op->name, "+") == 0;
        const bool subtracts = op != NULL && strcmp(op->name, "-") == 0;
        double offset;
        if ((adds || subtracts) && as_offset(p, e->args[1], e->args[0]->type.oid, &offset)) {
            e = e->args[0];
        } else if (adds && as_offset(p, e->args[0], e->args[1]->type.oid, &offset)) {
            e = e->args[1];
        } else {
            break;
        }
        *out_offset += adds ? offset : -offset;
    }
    return e;
}

/* Returns the distance between the first and the third quartile of the histogram, or 0 if it is not known. */
static double quartile_distance(const Facts *f, Oid type)
{
    const ValueType plain = value_type_of(type);
    const uint32_t n = f->histogram.n;
    uint64_t values[2][2] VALUE_ALIGNED;
    double low, high;
    if (n < HISTOGRAM_MIN) {
        return 0;
    }
    array_element(&f->histogram, n / 4, values[0]);
    array_element(&f->histogram, n - 1 - n / 4, values[1]);
    if (!facts_as_number(&plain, values[0], &low) || !facts_as_number(&plain, values[1], &high)) {
        return 0;
    }
    return (high - low) * unit_of(type);
}

double estimate_by_width(const Planner *p, const Expr *subject, const Expr *lower, const Expr *upper)
{
    const Expr *column = cost_subject(p, subject);
    double below, above;
    if (column == NULL || without_offsets(p, lower, &below)->hash != without_offsets(p, upper, &above)->hash) {
        return -1;
    }
    const Facts f = facts_of(p, column, 1, true);
    const double half_of_the_values = quartile_distance(&f, column->type.oid);
    if (!(above >= below && half_of_the_values > 0)) { /* NaN too */
        return -1;
    }
    return (1 - f.nulls) * facts_fraction(fmax(0.5 * (above - below) / half_of_the_values, 1 / f.distinct));
}

/* Returns whether it is known how far `last` lies above `first`, and if so stores that in *out. */
static bool distance_of(const Planner *p, const Expr *first, const Expr *last, double *out)
{
    const Oid type = first->type.oid;
    double from, to;
    const bool is_known = without_offsets(p, first, &from)->hash == without_offsets(p, last, &to)->hash ||
                          (as_offset(p, first, type, &from) && as_offset(p, last, type, &to));
    if (is_known) {
        *out = to - from;
    }
    return is_known;
}

double estimate_series(const Planner *p, const Expr *call)
{
    double distance, step = 1;
    if ((call->nargs > 2 && !as_offset(p, call->args[2], call->args[0]->type.oid, &step)) || step == 0 ||
        !distance_of(p, call->args[0], call->args[1], &distance) || !isfinite(distance / step)) {
        return -1;
    }
    return fmax(1, floor(distance / step) + 1);
}
