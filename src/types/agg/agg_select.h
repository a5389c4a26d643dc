/*
 * types/agg/agg_select.h: percentiles by selection, which takes time in proportion to the values and needs no sort.
 */
#ifndef RDB_TYPES_AGG_SELECT_H
#define RDB_TYPES_AGG_SELECT_H

#include "types/agg/agg.h"

/* For a call that is to get its rows in ascending order. True: it has been changed to one that takes them in any order. */
bool agg_drop_order(AggCall *io_call);

/* Returns whether agg_select supports the type: float8, int4, int8, date, timestamp or timestamptz. */
bool agg_can_select(const ValueType *t);
/* Rearranges the n values (quickselect) so that each position listed in `io_ranks` holds the value that an ascending
 * sort would put there. Positions count from 0 and must be below n; `io_ranks` is sorted as a side effect. Fails with
 * ST_OUT_OF_MEMORY or an error of ctx_poll. */
STATUS agg_select(Ctx *cx, const ValueType *t, void *io_values, uint32_t n, uint32_t *io_ranks, uint32_t n_ranks);

#endif
