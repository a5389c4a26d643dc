/*
 * ddl/maintain/analyze_column.c: from a sample's values to statistics: PostgreSQL's formulas (compute_scalar_stats in analyze.c there), so
 * that estimates are like its own.
 */
#include "ddl/maintain/analyze.h"

#include <math.h>
#include <stdlib.h>

#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/numeric/numeric.h"

/* Equal values, which are neighbours once they are sorted. */
typedef struct Run {
    uint32_t first, n;
} Run;

typedef struct Runs {
    uint32_t distinct; /* different values seen, */
    uint32_t multiple; /* and how many of them more than once */
    Run *common;       /* [target] the longest runs, falling */
    uint32_t n_common;
    double products; /* sum of place by value * place in the table, for the correlation */
} Runs;

static int compare_values(const void *a, const void *b, void *arg)
{
    const SampleValue *x = a;
    const SampleValue *y = b;
    int c = type_cmp(arg, x->value, y->value);
    return c != 0 ? c : (x->number > y->number) - (x->number < y->number);
}

static void note_common(Runs *t, Run run, uint32_t most)
{
    if (t->n_common == most && run.n <= t->common[most - 1].n) {
        return;
    }
    t->n_common += t->n_common < most;
    uint32_t i = t->n_common - 1;
    for (; i > 0 && run.n > t->common[i - 1].n; i--) {
        t->common[i] = t->common[i - 1];
    }
    t->common[i] = run;
}

static Status count_runs(Ctx *cx, const Sample *s, Runs *t)
{
    for (uint32_t i = 0, first = 0; i < s->n; i++) {
        TRY(ctx_work(cx, WORK_CACHE_MISS));
        t->products += (double)i * s->values[i].number;
        if (i + 1 < s->n && type_cmp(s->type, s->values[i].value, s->values[i + 1].value) == 0) {
            continue;
        }
        Run run = {first, i + 1 - first};
        first = i + 1;
        t->distinct++;
        if (run.n > 1) {
            t->multiple++;
            note_common(t, run, s->target);
        }
    }
    return ST_OK;
}

/* How many different values the whole table has (Haas and Stokes 1998, their Duj1 estimator). */
static double estimate_distinct(const Sample *s, const Runs *t, double null_fraction)
{
    if (t->multiple == 0) {
        return -1 + null_fraction; /* all different: a key */
    }
    double distinct = t->distinct;
    if (s->too_long > 0 || t->multiple != t->distinct) { /* otherwise none is left to be seen */
        double once = (double)t->distinct - t->multiple + s->too_long;
        double seen = once + t->multiple;
        double n = (double)s->rows - s->nulls;
        double all = s->table_rows * (1 - null_fraction);
        distinct = all > 0 ? n * seen / (n - once + once * n / all) : 0;
        distinct = floor(fmin(fmax(distinct, seen), all) + 0.5);
    }
    return distinct > 0.1 * s->table_rows ? -distinct / s->table_rows : distinct; /* it will grow with the table */
}

/* How many of the common values are surely more common than the average of the rest. */
static uint32_t significant(const Sample *s, const Runs *t, const CatStatistics *found)
{
    double rows = s->table_rows;
    double n = s->rows;
    double distinct = found->distinct < 0 ? -(double)found->distinct * rows : found->distinct;
    uint32_t k = t->n_common;
    double before = 0;
    if (n >= rows || rows <= 1) {
        return k; /* all rows were seen */
    }
    for (uint32_t i = 0; i + 1 < k; i++) {
        before += t->common[i].n;
    }
    while (k > 0) {
        double others = distinct - (k - 1);
        double share = fmin(1, fmax(0, 1 - before / n - found->null_fraction)) / fmax(1, others);
        double expected = rows * t->common[k - 1].n / n;
        double variance = n * expected * (rows - expected) * (rows - n) / (rows * rows * (rows - 1));
        if (t->common[k - 1].n > share * n + 2 * sqrt(variance) + 0.5) {
            break;
        }
        k--;
        before -= k > 0 ? t->common[k - 1].n : 0;
    }
    return k;
}

/* ---- arrays ---- */

/* Numbers in fixed form become what arrays hold. */
Status analyze_add_value(Ctx *cx, const ValueType *t, ArrayBuilder *b, const uint64_t value[2])
{
    const void *v = value;
    StrView view;
    if (v != NULL && t->oid == OID_NUMERIC && t->phys != P_STR) {
        Int128 coefficient = t->phys == P_I64 ? (Int128)(int64_t)value[0] : *(const Int128 *)v;
        Num n = {.kind = NUM_NAN};
        if (coefficient != (t->phys == P_I64 ? (Int128)NUM_NAN_I64 : NUM_NAN_I128)) {
            TRY(num_from_i128(cx, cx->arena, coefficient, t->scale, &n));
        }
        TRY(num_to_view(cx, cx->arena, &n, &view));
        v = &view;
    }
    return array_builder_add(b, v, false) ? ST_OK : ctx_nomem(cx, sizeof view);
}

static Status put_common(Ctx *cx, const Sample *s, const Runs *t, CatStatistics *out)
{
    ArrayBuilder values;
    ArrayBuilder fractions;
    array_builder_init(&values, cx->arena, s->type->oid);
    array_builder_init(&fractions, cx->arena, OID_FLOAT4);
    for (uint32_t i = 0; i < t->n_common; i++) {
        float fraction = (float)((double)t->common[i].n / s->rows);
        TRY(analyze_add_value(cx, s->type, &values, s->values[t->common[i].first].value));
        if (!array_builder_add(&fractions, &fraction, true)) {
            return ctx_nomem(cx, sizeof fraction);
        }
    }
    TRY(array_builder_finish(&values, cx, cx->arena, &out->common));
    return array_builder_finish(&fractions, cx, cx->arena, &out->common_fractions);
}

static int compare_runs(const void *a, const void *b)
{
    const Run *x = a;
    const Run *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

/* The i-th value when the common ones are left out; `common` in the order of values. */
static const SampleValue *uncommon(const Sample *s, const Runs *t, uint32_t *io_common, uint32_t *io_skipped,
                                   uint32_t i)
{
    while (*io_common < t->n_common && t->common[*io_common].first <= i + *io_skipped) {
        *io_skipped += t->common[(*io_common)++].n;
    }
    return &s->values[i + *io_skipped];
}

static Status put_histogram(Ctx *cx, const Sample *s, const Runs *t, CatStatistics *out)
{
    uint32_t bounds = t->distinct - t->n_common;
    uint32_t n = s->n;
    uint32_t common = 0;
    uint32_t skipped = 0;
    ArrayBuilder b;
    bounds = bounds > s->target ? s->target + 1 : bounds;
    if (bounds < 2) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < t->n_common; i++) {
        n -= t->common[i].n;
    }
    qsort(t->common, t->n_common, sizeof *t->common, compare_runs);
    array_builder_init(&b, cx->arena, s->type->oid);
    for (uint32_t i = 0; i < bounds; i++) {
        uint32_t at = (uint32_t)((uint64_t)i * (n - 1) / (bounds - 1));
        TRY(analyze_add_value(cx, s->type, &b, uncommon(s, t, &common, &skipped, at)->value));
    }
    return array_builder_finish(&b, cx, cx->arena, &out->histogram);
}

/* ---- all of it ---- */

static void put_correlation(const Sample *s, const Runs *t, CatStatistics *out)
{
    double n = s->n;
    double sum = (n - 1) * n / 2;
    double squares = (n - 1) * n * (2 * n - 1) / 6;
    out->has_correlation = s->n > 1;
    out->correlation = s->n > 1 ? (float)((n * t->products - sum * sum) / (n * squares - sum * sum)) : 0;
}

Status analyze_column(Ctx *cx, Sample *s, CatStatistics *out)
{
    const PhysType phys = (PhysType)s->type->phys;
    uint32_t present = s->rows - s->nulls;
    Runs t = {.common = ARENA_ARRAY(cx->arena, Run, s->target + 1)};
    *out = (CatStatistics){.null_fraction = s->rows > 0 ? (float)s->nulls / (float)s->rows : 0};
    if (t.common == NULL) {
        return ctx_nomem(cx, s->target * sizeof *t.common);
    }
    out->width = phys != P_STR ? (int32_t)phys_bytes(phys) : present > 0 ? (int32_t)(s->bytes / present) : 0;
    if (present == 0) {
        return ST_OK;
    }
    if (s->n == 0 || type_compare(s->type) == NULL) {
        out->distinct = s->n == 0 ? -1 + out->null_fraction : 0;
        return ST_OK;
    }
    SYNC_POINT("analyze.sort");
    TRY(sort_array(cx, s->values, s->n, sizeof *s->values, compare_values, (void *)(uintptr_t)s->type));
    SYNC_POINT("analyze.sorted");
    TRY(count_runs(cx, s, &t));
    out->distinct = (float)estimate_distinct(s, &t, out->null_fraction);
    bool complete = t.n_common == t.distinct && s->too_long == 0 && out->distinct > 0;
    t.n_common = complete ? t.n_common : significant(s, &t, out);
    put_correlation(s, &t, out);
    if (t.n_common > 0) {
        TRY(put_common(cx, s, &t, out));
    }
    return put_histogram(cx, s, &t, out);
}
