/*
 * ddl/maintain/analyze_joint.c: from the samples of several columns to statistics about them together.
 *
 * Key idea: each value becomes a small number first. The rows' groups under a set of columns then follow from those under the set
 * without its last column by one sort of pairs of numbers, so all sets are visited depth first with one array for each level.
 */
#include <math.h>

#include "base/minmax.h"
#include "base/sort.h"
#include "base/try.h"
#include "catalog/statistics/joint_statistics.h"
#include "ddl/maintain/analyze.h"

/* The rows of the sample in groups that are numbered from 0. */
typedef struct Groups {
    uint32_t n;
    uint32_t *of_row;
    uint32_t *sizes;
    uint32_t *first_row;
} Groups;

typedef struct Pair {
    uint32_t group, code, row;
} Pair;

typedef struct Analysis {
    Ctx *cx;
    Sample *const *samples;
    unsigned n_columns;
    uint32_t rows;
    Groups columns[JOINT_COLUMNS_MAX];             /* by one column; NULL is group 0, which may be empty */
    const SampleValue **values[JOINT_COLUMNS_MAX]; /* by row; NULL: a null, or a value too long to be kept */
    Groups levels[JOINT_COLUMNS_MAX];
    Pair *pairs;
    bool *mixed;
    double distinct[JOINT_SETS];
    double degrees[JOINT_SETS][JOINT_COLUMNS_MAX];
} Analysis;

/* ---- groups ---- */

static bool make_groups(Analysis *a, Groups *out)
{
    const size_t n = (size_t)a->rows + 1;
    uint32_t *all = ARENA_ARRAY(a->cx->arena, uint32_t, 3 * n);
    if (all == NULL) {
        return false;
    }
    *out = (Groups){.of_row = all, .sizes = all + n, .first_row = all + 2 * n};
    return true;
}

static void add_row(Groups *g, uint32_t row, bool begins_group)
{
    if (begins_group) {
        g->sizes[g->n] = 0;
        g->first_row[g->n++] = row;
    }
    g->of_row[row] = g->n - 1;
    g->sizes[g->n - 1]++;
}

static int compare_values(const void *a, const void *b, void *arg)
{
    return type_cmp(arg, ((const SampleValue *)a)->value, ((const SampleValue *)b)->value);
}

static Status number_values(Analysis *a, unsigned column)
{
    Sample *s = a->samples[column];
    Groups *g = &a->columns[column];
    const SampleValue **values = a->values[column];
    TRY(sort_array(a->cx, s->values, s->n, sizeof *s->values, compare_values, (void *)(uintptr_t)s->type));
    for (uint32_t row = 0; row < a->rows; row++) {
        values[row] = NULL;
        g->of_row[row] = 0;
    }
    g->n = 1;
    g->sizes[0] = s->nulls;
    for (uint32_t i = 0; i < s->n; i++) {
        values[s->values[i].row] = &s->values[i];
        add_row(g, s->values[i].row, i == 0 || type_cmp(s->type, s->values[i - 1].value, s->values[i].value) != 0);
    }
    for (uint32_t i = 0; i < s->too_long; i++) {
        add_row(g, s->long_rows[i], true);
    }
    return ST_OK;
}

static int compare_pairs(const void *a, const void *b, void *arg)
{
    (void)arg;
    const Pair *x = a, *y = b;
    return x->group != y->group ? (x->group > y->group) - (x->group < y->group)
                                : (x->code > y->code) - (x->code < y->code);
}

/* Divides the groups of `outer` (NULL: all rows as one) by one more column. */
static Status divide(Analysis *a, const Groups *outer, unsigned column, Groups *out)
{
    for (uint32_t row = 0; row < a->rows; row++) {
        a->pairs[row] = (Pair){outer != NULL ? outer->of_row[row] : 0, a->columns[column].of_row[row], row};
    }
    TRY(sort_array(a->cx, a->pairs, a->rows, sizeof *a->pairs, compare_pairs, NULL));
    out->n = 0;
    for (uint32_t i = 0; i < a->rows; i++) {
        add_row(out, a->pairs[i].row, i == 0 || compare_pairs(&a->pairs[i - 1], &a->pairs[i], NULL) != 0);
    }
    return ctx_poll(a->cx);
}

/* ---- figures ---- */

/* The estimator of analyze_column.c. */
static double distinct_in_table(const Analysis *a, const Groups *g)
{
    const double n = a->rows, all = fmax(a->samples[0]->table_rows, n);
    double once = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        once += g->sizes[i] == 1;
    }
    return floor(fmin(fmax(n * g->n / (n - once + once * n / all), g->n), all) + 0.5);
}

/* The part of the rows that are in a group with one value of the column. */
static double degree(const Analysis *a, const Groups *g, unsigned column)
{
    const uint32_t *codes = a->columns[column].of_row;
    double agreeing = 0;
    memset(a->mixed, 0, g->n * sizeof *a->mixed);
    for (uint32_t row = 0; row < a->rows; row++) {
        a->mixed[g->of_row[row]] |= codes[row] != codes[g->first_row[g->of_row[row]]];
    }
    for (uint32_t i = 0; i < g->n; i++) {
        agreeing += a->mixed[i] ? 0 : g->sizes[i];
    }
    return agreeing / a->rows;
}

/* Visits the sets that add columns from `first` on to `set`, which has `level` of them. Only the set of all reaches the last level. */
static Status visit(Analysis *a, unsigned set, unsigned level, unsigned first)
{
    Groups *g = &a->levels[level];
    for (unsigned column = first; column < a->n_columns; column++) {
        const unsigned wider = set | 1U << column;
        TRY(divide(a, level > 0 ? &a->levels[level - 1] : NULL, column, g));
        a->distinct[wider] = distinct_in_table(a, g);
        for (unsigned other = 0; other < a->n_columns; other++) {
            a->degrees[wider][other] = (wider >> other & 1) == 0 ? degree(a, g, other) : 0;
        }
        TRY(column + 1 < a->n_columns ? visit(a, wider, level + 1, column + 1) : ST_OK);
    }
    return ST_OK;
}

/* Lists the figures of the sets that have `more` further columns from `first` on, in PostgreSQL's order. */
static void list_figures(const Analysis *a, unsigned set, unsigned first, unsigned more, CatJointStatistics *io)
{
    for (unsigned column = first; more > 0 && column < a->n_columns; column++) {
        list_figures(a, set | 1U << column, column + 1, more - 1, io);
    }
    if (more > 0) {
        return;
    }
    if ((io->of.kinds & JOINT_DISTINCT) != 0 && (set & (set - 1)) != 0) {
        io->distinct[io->n_distinct++] = (JointFigure){.columns = (uint8_t)set, .value = a->distinct[set]};
    }
    for (unsigned column = 0; (io->of.kinds & JOINT_DEPENDENCIES) != 0 && column < a->n_columns; column++) {
        if (a->degrees[set][column] > 0) {
            io->dependencies[io->n_dependencies++] =
                (JointFigure){(uint8_t)set, (uint8_t)column, a->degrees[set][column]};
        }
    }
}

/* ---- the most common combinations ---- */

/* Pair.code is the group's size here. */
static int compare_sizes(const void *a, const void *b, void *arg)
{
    (void)arg;
    const Pair *x = a, *y = b;
    return x->code != y->code ? (x->code < y->code) - (x->code > y->code)
                              : (x->group > y->group) - (x->group < y->group);
}

static bool is_kept(const Analysis *a, uint32_t row)
{
    for (unsigned c = 0; c < a->n_columns; c++) {
        if (a->values[c][row] == NULL && a->columns[c].of_row[row] != 0) {
            return false;
        }
    }
    return true;
}

/* Leaves in a->pairs the groups whose size the sample tells with a standard error of a fifth at most, the largest first. */
static Status choose_common(Analysis *a, uint32_t target, uint32_t *out_n)
{
    ASSERT(a->n_columns > 0 && a->n_columns <= JOINT_COLUMNS_MAX);
    const Groups *g = &a->levels[a->n_columns - 1];
    const double n = a->rows, all = fmax(a->samples[0]->table_rows, n);
    const double least = all > n ? n * (all - n) / (all - n + 0.04 * n * (all - 1)) : 0;
    uint32_t chosen = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->sizes[i] >= least && is_kept(a, g->first_row[i])) {
            a->pairs[chosen++] = (Pair){i, g->sizes[i], g->first_row[i]};
        }
    }
    *out_n = MIN(chosen, target);
    return sort_array(a->cx, a->pairs, chosen, sizeof *a->pairs, compare_sizes, NULL);
}

static Status add_combination(const Analysis *a, const Pair *group, ArrayBuilder *arrays)
{
    const double fraction = (double)group->code / a->rows;
    double base = 1;
    for (unsigned c = 0; c < a->n_columns; c++) {
        const SampleValue *v = a->values[c][group->row];
        base *= (double)a->columns[c].sizes[a->columns[c].of_row[group->row]] / a->rows;
        TRY(analyze_add_value(a->cx, a->samples[c]->type, &arrays[2 + c], v != NULL ? v->value : NULL));
    }
    return array_builder_add(&arrays[0], &fraction, true) && array_builder_add(&arrays[1], &base, true)
               ? ST_OK
               : ctx_nomem(a->cx, sizeof base);
}

static Status put_common(const Analysis *a, uint32_t n, StrView *out_arrays)
{
    ArrayBuilder arrays[2 + JOINT_COLUMNS_MAX];
    array_builder_init(&arrays[0], a->cx->arena, OID_FLOAT8);
    array_builder_init(&arrays[1], a->cx->arena, OID_FLOAT8);
    for (unsigned c = 0; c < a->n_columns; c++) {
        array_builder_init(&arrays[2 + c], a->cx->arena, a->samples[c]->type->oid);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_combination(a, &a->pairs[i], arrays));
    }
    for (unsigned i = 0; i < 2 + a->n_columns; i++) {
        TRY(array_builder_finish(&arrays[i], a->cx, a->cx->arena, &out_arrays[i]));
    }
    return ST_OK;
}

/* ---- all of it ---- */

static bool allocate(Analysis *a, CatJointStatistics *io)
{
    Arena *arena = a->cx->arena;
    a->pairs = ARENA_ARRAY(arena, Pair, a->rows);
    a->mixed = ARENA_ARRAY(arena, bool, a->rows);
    io->distinct = ARENA_ARRAY(arena, JointFigure, JOINT_SETS);
    io->dependencies = ARENA_ARRAY(arena, JointFigure, (size_t)JOINT_SETS * JOINT_COLUMNS_MAX);
    for (unsigned c = 0; c < a->n_columns; c++) {
        a->values[c] = ARENA_ARRAY(arena, const SampleValue *, a->rows);
        if (a->values[c] == NULL || !make_groups(a, &a->columns[c]) || !make_groups(a, &a->levels[c])) {
            return false;
        }
    }
    return a->pairs != NULL && a->mixed != NULL && io->distinct != NULL && io->dependencies != NULL;
}

Status analyze_joint(Ctx *cx, const CatJointDefinition *of, Sample *const *samples, uint32_t target,
                     CatJointData *out_data)
{
    CatJointStatistics found = {.of = *of};
    StrView common[2 + JOINT_COLUMNS_MAX];
    uint32_t n_common = 0;
    Analysis *a = ARENA_NEW(cx->arena, Analysis);
    if (a == NULL) {
        return ctx_nomem(cx, sizeof *a);
    }
    *a = (Analysis){.cx = cx, .samples = samples, .n_columns = of->n_columns, .rows = samples[0]->rows};
    if (!allocate(a, &found)) {
        return ctx_nomem(cx, a->rows * sizeof *a->pairs);
    }
    for (unsigned c = 0; c < a->n_columns; c++) {
        TRY(number_values(a, c));
    }
    TRY(visit(a, 0, 0, 0));
    for (unsigned size = 1; size <= a->n_columns; size++) {
        list_figures(a, 0, 0, size, &found);
    }
    TRY((of->kinds & JOINT_COMMON) != 0 ? choose_common(a, target, &n_common) : ST_OK);
    TRY(n_common > 0 ? put_common(a, n_common, common) : ST_OK);
    return joint_encode(cx, &found, n_common > 0 ? common : NULL, out_data);
}
