/*
 * plan/scan/distance_form.c: see distance_form.h.
 */
#include "plan/scan/distance_form.h"

#include <math.h>

#include "base/try.h"
#include "expr/fold.h"
#include "types/ops.h"

/* ---- from expressions to steps ---- */

static const struct {
    const char *name; /* of a built-in operator or function */
    uint32_t nargs;
    FormOp ops[2]; /* by the place of x among the arguments */
    double value;  /* of a call with one argument */
} calls[] = {
    {"<", 2, {FORM_AT_MOST, FORM_AT_LEAST}, NAN},
    {"<=", 2, {FORM_AT_MOST, FORM_AT_LEAST}, NAN},
    {">", 2, {FORM_AT_LEAST, FORM_AT_MOST}, NAN},
    {">=", 2, {FORM_AT_LEAST, FORM_AT_MOST}, NAN},
    {"=", 2, {FORM_EQUAL, FORM_EQUAL}, NAN},
    {"+", 2, {FORM_PLUS, FORM_PLUS}, NAN},
    {"-", 2, {FORM_MINUS, FORM_MINUS_FROM}, NAN},
    {"*", 2, {FORM_TIMES, FORM_TIMES}, NAN},
    {"/", 2, {FORM_DIVIDED, FORM_DIVIDING}, NAN},
    {"^", 2, {FORM_POWER, FORM_NONE}, NAN},
    {"pow", 2, {FORM_POWER, FORM_NONE}, NAN},
    {"power", 2, {FORM_POWER, FORM_NONE}, NAN},
    {"round", 2, {FORM_ROUND, FORM_NONE}, NAN},
    {"trunc", 2, {FORM_ROUND, FORM_NONE}, NAN},
    {"-", 1, {FORM_MINUS_FROM}, 0},
    {"abs", 1, {FORM_POWER}, 1}, /* a power only bounds x from above */
    {"sqrt", 1, {FORM_POWER}, 0.5},
    {"exp", 1, {FORM_EXP}, 0},
    {"round", 1, {FORM_ROUND}, 0},
    {"trunc", 1, {FORM_ROUND}, 0},
    {"floor", 1, {FORM_ROUND}, 0},
    {"ceil", 1, {FORM_ROUND}, 0},
};

static bool is_float(const Expr *e)
{
    return e->type.oid == OID_FLOAT8 || e->type.oid == OID_FLOAT4;
}

static bool is_integer(const Expr *e)
{
    return e->type.oid == OID_INT2 || e->type.oid == OID_INT4 || e->type.oid == OID_INT8;
}

static bool is_number(const Expr *e)
{
    return is_float(e) || is_integer(e) || e->type.oid == OID_NUMERIC;
}

static FormStep step_of_cast(const Expr *e)
{
    int precision = 0, scale = 0;
    const bool rounds =
        is_integer(e) || (e->type.oid == OID_NUMERIC && numeric_typmod(e->type.typmod, &precision, &scale));
    return (FormStep){.op = rounds ? FORM_ROUND : FORM_CAST, .value = scale};
}

/* Returns the built-in call `e` as a step on its argument number `x`, or FORM_NONE if it is no known step. */
static FormStep step_of(const Expr *e, uint32_t x)
{
    if (e->op == EXPR_FORM_CAST_EXPLICIT || e->op == EXPR_FORM_CAST_IMPLICIT || e->op == EXPR_FORM_REP) {
        return x == 0 && is_number(e) ? step_of_cast(e) : (FormStep){.op = FORM_NONE};
    }
    const OperRow *oper = e->u.call->oper != 0 ? oper_by_oid(e->u.call->oper) : NULL;
    const char *name = oper != NULL ? oper->name : e->u.call->call.fn != NULL ? e->u.call->call.fn->name : "";
    const Expr *operand = e->nargs == 2 ? e->args[1 - x] : NULL;
    for (size_t i = 0; i < ARRAY_LEN(calls) && !is_integer(e) && (operand == NULL || is_number(operand)); i++) {
        if (calls[i].nargs == e->nargs && strcmp(calls[i].name, name) == 0) {
            return (FormStep){calls[i].ops[x], operand, calls[i].value};
        }
    }
    return (FormStep){.op = FORM_NONE};
}

/*
 * Returns whether `e` is a chain of steps down to a distance, and stores them from `depth` on. Functions must be the
 * built-in ones: a call of an extension's function by name has its own row, and may have been replaced.
 */
static bool find_distance(const Expr *e, uint32_t depth, DistanceForm *io)
{
    const FnRow *fn = e->kind == EXPR_CALL ? e->u.call->call.fn : NULL;
    const FnRow *known = fn != NULL ? fn_by_oid(fn->oid) : NULL;
    const bool is_built_in = fn == known || (known != NULL && strcmp(fn->src, known->src) == 0);
    const bool is_either = (e->kind == EXPR_COALESCE || e->kind == EXPR_MIN_MAX) && e->nargs == 2;
    if ((e->kind != EXPR_CALL && !is_either) || !(e->facts & EXPR_HAS_COLUMN) || !is_built_in) {
        return false;
    }
    if (fn != NULL && is_float(e) && e->nargs == 2 && !is_number(e->args[0])) {
        io->distance = e;
        io->fn = known;
        io->n = depth;
        return true;
    }
    for (uint32_t x = 0; x < e->nargs && x < 2 && depth < FORM_STEPS_MAX; x++) {
        if (is_number(e->args[x]) && find_distance(e->args[x], depth + 1, io)) {
            io->steps[depth] = is_either ? (FormStep){FORM_EITHER, e->args[1 - x], NAN} : step_of(e, x);
            return io->steps[depth].op != FORM_NONE;
        }
    }
    return false;
}

bool form_of(const Expr *e, DistanceForm *out)
{
    if (e->kind == EXPR_BOOL_TEST && e->op == EXPR_IS_TRUE) {
        e = e->args[0];
    }
    return !(e->facts & (EXPR_HAS_VOLATILE | EXPR_HAS_SET)) && find_distance(e, 0, out);
}

bool form_is_of_vectors(const DistanceForm *f)
{
    const Oid type = f->distance->args[0]->type.oid;
    return type == OID_BIT || type_traits(type)->is_float_vector;
}

Status form_fold(const ExprBuilder *b, DistanceForm *io)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    for (FormStep *s = io->steps; s < io->steps + io->n; s++) {
        if (s->operand != NULL) {
            TRY(expr_cast(b, s->operand, &float8, EXPR_FORM_CAST_IMPLICIT, false, -1, &s->operand));
            TRY(expr_fold(b, NULL, s->operand, &s->operand));
            s->value = expr_is_const(s->operand) && s->operand->u.value != NULL ? s->operand->u.value->f64 : NAN;
        }
    }
    return ST_OK;
}

/* ---- what steps do ---- */

static const FormRange ALL = {-INFINITY, INFINITY};

static FormRange between(double a, double b)
{
    return isnan(a) || isnan(b) ? ALL : (FormRange){fmin(a, b), fmax(a, b)};
}

/* The coarsest rounding is that of a cast from real to numeric, which keeps six digits. */
FormRange form_step_back(FormOp op, double c, FormRange results)
{
    const double relative = 1e-5, absolute = 1e-12 * (1 + fabs(c));
    const double low = results.low - fabs(results.low) * relative - absolute;
    const double high = results.high + fabs(results.high) * relative + absolute;
    switch (isfinite(c) && low <= high ? op : FORM_NONE) {
    case FORM_AT_MOST: return between(-INFINITY, c);
    case FORM_AT_LEAST: return between(c, INFINITY);
    case FORM_EQUAL: return between(c, c);
    case FORM_PLUS: return between(low - c, high - c);
    case FORM_MINUS: return between(low + c, high + c);
    case FORM_MINUS_FROM: return between(c - low, c - high);
    case FORM_TIMES: return c != 0 ? between(low / c, high / c) : ALL;
    case FORM_DIVIDED: return c != 0 ? between(low * c, high * c) : ALL;
    case FORM_DIVIDING: return low > 0 || high < 0 ? between(c / low, c / high) : ALL;
    case FORM_POWER: return c > 0 ? between(-INFINITY, pow(fmax(0, high), 1 / c)) : ALL;
    case FORM_EXP: return between(log(fmax(0, low)), log(high));
    case FORM_ROUND: return between(low - pow(10, -c), high + pow(10, -c));
    case FORM_CAST: return between(low, high);
    case FORM_EITHER: return c < low || c > high ? between(low, high) : ALL;
    case FORM_NONE: break;
    }
    return ALL;
}

/* Is the argument of this step above 0 for all distances from 0 on? */
static bool has_positive_argument(const DistanceForm *f, uint32_t step)
{
    FormRange others = {-INFINITY, 0};
    for (uint32_t i = step + 1; i < f->n; i++) {
        others = form_step_back(f->steps[i].op, f->steps[i].value, others);
    }
    return others.high < 0;
}

/* Returns 1 if the step never falls, -1 if it never rises, and 0 if neither is known or it has no effect. */
static int direction_of(const DistanceForm *f, uint32_t step, bool may_be_negative)
{
    const double c = f->steps[step].value;
    const int sign = (c > 0) - (c < 0);
    switch (isinf(c) ? FORM_NONE : f->steps[step].op) {
    case FORM_PLUS:
    case FORM_MINUS: return c != 0;
    case FORM_MINUS_FROM: return -1;
    case FORM_TIMES:
    case FORM_DIVIDED: return c != 1 ? sign : 0;
    case FORM_DIVIDING: return !may_be_negative && has_positive_argument(f, step) ? -sign : 0;
    case FORM_POWER: return !may_be_negative && step + 1 == f->n && c > 0;
    case FORM_EXP:
    case FORM_ROUND:
    case FORM_CAST: return 1;
    default: return 0;
    }
}

bool form_is_similarity(const DistanceForm *f, bool may_be_negative)
{
    int direction = 1;
    for (uint32_t i = 0; i < f->n; i++) {
        direction *= direction_of(f, i, may_be_negative);
    }
    return direction < 0;
}

/* A finite distance has the range of a real, so sums and products with moderate numbers stay within a double's. */
bool form_may_fail(const DistanceForm *f)
{
    const double moderate = 1e6;
    for (const FormStep *s = f->steps; s < f->steps + f->n; s++) {
        const bool adds = s->op == FORM_PLUS || s->op == FORM_MINUS || s->op == FORM_MINUS_FROM;
        const bool is_moderate = fabs(s->value) <= moderate && fabs(s->value) >= 1 / moderate;
        if (adds ? !is_moderate && f->n > 1 : !is_moderate || (s->op != FORM_TIMES && s->op != FORM_DIVIDED)) {
            return true;
        }
    }
    return false;
}
