/*
 * types/agg/agg_pair.c: statistics of pairs (Y, X): corr, covar_*, regr_*. Sums after Youngs and Cramer, in PostgreSQL's order of operations.
 */
#include <math.h>

#include "types/agg/agg_int.h"

typedef struct PairSum {
    double n;
    double sx, sxx; /* sum, and sum of squares of deviations */
    double sy, syy;
    double sxy;
} PairSum;

/* A sum of deviations that became infinite: an error when all that went in was finite, else not a number. */
static Status settle(FnCtx *fx, double *sum, bool finite)
{
    if (!isinf(*sum)) {
        return ST_OK;
    }
    *sum = NAN;
    return finite ? err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow") : ST_OK;
}

/* The count and the sums have the pair already; `before` is the count without it. */
static inline void add_deviations(PairSum *s, double x, double y, double before)
{
    const double dx = x * s->n - s->sx;
    const double dy = y * s->n - s->sy;
    const double scale = 1.0 / (s->n * before);
    s->sxx += dx * dx * scale;
    s->syy += dy * dy * scale;
    s->sxy += dx * dy * scale;
}

static Status pair_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    PairSum *s = state;
    (void)arena;
    if (vec_is_null(args[0], row) || vec_is_null(args[1], row)) {
        return ST_OK;
    }
    double y = *(const double *)vec_at(args[0], row);
    double x = *(const double *)vec_at(args[1], row);
    PairSum old = *s;
    s->n += 1;
    if (c->def->what == W_SUM) { /* regr_count: no sums that could overflow */
        return ST_OK;
    }
    s->sx += x;
    s->sy += y;
    if (old.n == 0) {
        s->sxx = isfinite(x) ? 0 : NAN;
        s->syy = isfinite(y) ? 0 : NAN;
        s->sxy = isfinite(x) && isfinite(y) ? 0 : NAN;
        return ST_OK;
    }
    add_deviations(s, x, y, old.n);
    bool finite_x = !isinf(old.sx) && !isinf(x);
    bool finite_y = !isinf(old.sy) && !isinf(y);
    if ((isinf(s->sx) && finite_x) || (isinf(s->sy) && finite_y)) {
        return err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow");
    }
    Status st = settle(fx, &s->sxx, finite_x);
    st = st != ST_OK ? st : settle(fx, &s->syy, finite_y);
    return st != ST_OK ? st : settle(fx, &s->sxy, finite_x && finite_y);
}

uint32_t agg_pair_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *const *args,
                       const uint16_t *sel, uint32_t n)
{
    if (c->def->update != pair_update || args[0]->kind != VEC_FLAT || args[1]->kind != VEC_FLAT) {
        return 0;
    }
    const Vector ys = *args[0], xs = *args[1];
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(&ys, row) || vec_is_null(&xs, row)) {
            continue;
        }
        PairSum *s = (PairSum *)(void *)(base + (group != NULL ? group[row] : 0) * stride);
        const double y = ((const double *)ys.data)[row], x = ((const double *)xs.data)[row], before = s->n;
        if (!(fabs(x) + fabs(y) + fabs(s->sx) + fabs(s->sy) < AGG_MODERATE)) {
            return i;
        }
        s->n += 1;
        s->sx += x;
        s->sy += y;
        if (before > 0) {
            add_deviations(s, x, y, before);
        }
    }
    return n;
}

static Status pair_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    PairSum *a = into;
    const PairSum *b = from;
    (void)fx, (void)c, (void)arena;
    if (a->n == 0 || b->n == 0) {
        *a = a->n == 0 ? *b : *a;
        return ST_OK;
    }
    double n = a->n + b->n;
    double dx = a->sx / a->n - b->sx / b->n;
    double dy = a->sy / a->n - b->sy / b->n;
    double weight = a->n * b->n / n;
    *a = (PairSum){.n = n,
                   .sx = a->sx + b->sx,
                   .sy = a->sy + b->sy,
                   .sxx = a->sxx + b->sxx + weight * dx * dx,
                   .syy = a->syy + b->syy + weight * dy * dy,
                   .sxy = a->sxy + b->sxy + weight * dx * dy};
    return ST_OK;
}

static Status pair_count(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)fx, (void)c, (void)heap, (void)out_null;
    *(int64_t *)out = (int64_t)((const PairSum *)state)->n;
    return ST_OK;
}

static Status pair_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const PairSum *s = state;
    double r = 0;
    (void)fx, (void)heap;
    *out_null = s->n < (c->def->what == W_COVAR_SAMP ? 2 : 1);
    switch (c->def->what) {
    case W_SXX: r = s->sxx; break;
    case W_SYY: r = s->syy; break;
    case W_SXY: r = s->sxy; break;
    case W_AVG_X: r = s->sx / s->n; break;
    case W_AVG_Y: r = s->sy / s->n; break;
    case W_COVAR_POP: r = s->sxy / s->n; break;
    case W_COVAR_SAMP: r = s->sxy / (s->n - 1); break;
    case W_CORR:
        *out_null = *out_null || s->sxx == 0 || s->syy == 0;
        r = s->sxy / sqrt(s->sxx * s->syy);
        break;
    case W_R2:
        *out_null = *out_null || s->sxx == 0;
        r = s->syy == 0 ? 1 : (s->sxy * s->sxy) / (s->sxx * s->syy);
        break;
    case W_SLOPE:
        *out_null = *out_null || s->sxx == 0;
        r = s->sxy / s->sxx;
        break;
    default: /* W_INTERCEPT */
        *out_null = *out_null || s->sxx == 0;
        r = (s->sy - s->sx * s->sxy / s->sxx) / s->n;
        break;
    }
    *(double *)out = r;
    return ST_OK;
}

#define PAIR(name, what, final)                                                                                        \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(PairSum)), true, pair_update, pair_combine, final, NULL, NULL, NULL, false          \
    }
static const AggDef pair_defs[] = {
    PAIR("regr_count", W_SUM, pair_count),      PAIR("regr_sxx", W_SXX, pair_final),
    PAIR("regr_syy", W_SYY, pair_final),        PAIR("regr_sxy", W_SXY, pair_final),
    PAIR("regr_avgx", W_AVG_X, pair_final),     PAIR("regr_avgy", W_AVG_Y, pair_final),
    PAIR("covar_pop", W_COVAR_POP, pair_final), PAIR("covar_samp", W_COVAR_SAMP, pair_final),
    PAIR("corr", W_CORR, pair_final),           PAIR("regr_r2", W_R2, pair_final),
    PAIR("regr_slope", W_SLOPE, pair_final),    PAIR("regr_intercept", W_INTERCEPT, pair_final),
};

const AggDef *agg_pair_find(const char *name)
{
    return AGG_FIND(pair_defs, name);
}
