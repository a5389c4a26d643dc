/*
 * types/agg/agg_batch.h: aggregate functions for a table of groups, whose new rows are zeros: that is what agg_init writes.
 */
#ifndef RDB_TYPES_AGG_BATCH_H
#define RDB_TYPES_AGG_BATCH_H

#include "types/agg/agg.h"

/* As agg_finalize, but row i of `out` is the result of the state at base + groups[i] * stride. */
STATUS agg_finalize_groups(FnCtx *fx, const AggCall *call, const char *base, size_t stride, const uint32_t *groups,
                           uint32_t n, Vector *out);

/* Is the result the same in every byte however the rows are divided and ordered? Not so for min of 1.0 and 1.00. */
bool agg_ignores_order(const AggCall *call);

/* Does the state depend on the order of the rows, and may it grow with each? */
bool agg_is_list(const AggCall *call);

/*
 * For a call whose argument is a product of two numerics of these types. If true, the call now takes the two factors as its
 * arguments, and sums their products as integers where the product itself would have the variable form.
 */
bool agg_take_factors(AggCall *call, const ValueType *x, const ValueType *y);

#endif
