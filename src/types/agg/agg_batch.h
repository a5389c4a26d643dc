/*
 * types/agg/agg_batch.h: aggregate functions for a table of groups, whose new rows are zeros: that is what agg_init writes.
 */
#ifndef RDB_TYPES_AGG_BATCH_H
#define RDB_TYPES_AGG_BATCH_H

#include "types/agg/agg.h"

/* As agg_finalize, but row i of `out` is the result of the state at base + groups[i] * stride. */
STATUS agg_finalize_groups(FnCtx *fx, const AggCall *call, const char *base, size_t stride, const uint32_t *groups,
                           uint32_t n, Vector *out);

#endif
