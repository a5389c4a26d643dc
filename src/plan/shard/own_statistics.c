/*
 * plan/shard/own_statistics.c: from the statistics of a distribution key in all groups to those in one.
 *
 * Key idea: a group has all rows of the keys that it owns, and none of the others. Any other column is taken to be alike
 * in all groups.
 */
#include <math.h>

#include "base/minmax.h"
#include "catalog/shard/placement.h"
#include "catalog/statistics/statistics.h"
#include "plan/shard/split.h"
#include "types/array/array.h"

typedef struct KeyShare {
    const CatColocation *colocation;
    GroupId here;
    ValueType type; /* of the elements of `common` */
    ArrayView common, fractions;
} KeyShare;

/* The fraction of all rows that have common value i, if this group owns it; otherwise 0. */
static float own_fraction(const KeyShare *k, uint32_t i, ExprValue *out_value)
{
    float fraction = 0;
    if (array_is_null(&k->common, i)) {
        return 0;
    }
    array_element(&k->common, i, out_value);
    array_element(&k->fractions, i, &fraction);
    return k->colocation->owners[shard_of_key(&k->type, out_value, k->colocation->n_shards)] == k->here ? fraction : 0;
}

/*
 * Reduces the most common values to those of this group, which has the fraction `own_rows` of all rows. Returns false
 * if memory is short.
 */
static bool keep_own_common(const ExprBuilder *b, const KeyShare *k, double own_rows, CatStatistics *io)
{
    ArrayBuilder values, fractions;
    array_builder_init(&values, b->arena, k->common.elem);
    array_builder_init(&fractions, b->arena, OID_FLOAT4);
    for (uint32_t i = 0; i < k->common.n; i++) {
        ExprValue value;
        const float fraction = (float)(own_fraction(k, i, &value) / own_rows);
        if (fraction > 0 &&
            (!array_builder_add(&values, &value, true) || !array_builder_add(&fractions, &fraction, true))) {
            return false;
        }
    }
    io->common = io->common_fractions = (StrView){0};
    return values.n == 0 || (array_builder_finish(&values, b->cx, b->arena, &io->common) == ST_OK &&
                             array_builder_finish(&fractions, b->cx, b->arena, &io->common_fractions) == ST_OK);
}

Status split_own_statistics(const ExprBuilder *b, const CatRelation *rel, int16_t attribute, GroupId here,
                            const CatStatistics **io_statistics)
{
    const CatStatistics *all = *io_statistics;
    if (all == NULL || !cat_is_distributed(rel) || rel->placement->key != attribute ||
        rel->placement->colocation.groups.n == 1) {
        return ST_OK;
    }
    KeyShare k = {.colocation = &rel->placement->colocation, .here = here};
    if (all->common.len > 0 && all->common_fractions.len > 0) {
        array_view(&all->common, &k.common);
        array_view(&all->common_fractions, &k.fractions);
        k.common.n = MIN(k.common.n, k.fractions.n);
        k.type = type_of_elements(&rel->columns[attribute - 1].value_type, k.common.elem);
    }
    double rest = 1 - all->null_fraction, own_common = 0, n_own_common = 0;
    for (uint32_t i = 0; i < k.common.n; i++) {
        ExprValue value;
        float fraction = 0;
        array_element(&k.fractions, i, &fraction);
        rest -= fraction;
        fraction = own_fraction(&k, i, &value);
        own_common += fraction;
        n_own_common += fraction > 0;
    }
    const double share = 1 / split_table_scale(rel, here);
    const double nulls = k.colocation->owners[0] == here ? all->null_fraction : 0;
    const double own_rows = own_common + fmax(rest, 0) * share + nulls;
    if (own_common + nulls == 0 && rest < 1e-4) { /* ANALYZE has seen no row of this group */
        return ST_OK;
    }
    CatStatistics *own = arena_copy(b->arena, all, sizeof *all);
    if (own == NULL || (k.common.n > 0 && !keep_own_common(b, &k, own_rows, own))) {
        return ctx_nomem(b->cx, sizeof *all);
    }
    own->null_fraction = (float)(nulls / own_rows);
    if (all->distinct > 0) { /* A negative one is relative to the rows already. */
        own->distinct = (float)fmax(1, n_own_common + fmax((double)all->distinct - k.common.n, 0) * share);
    }
    *io_statistics = own;
    return ST_OK;
}
