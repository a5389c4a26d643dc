/*
 * types/agg/agg_select.h: percentiles by selection, which takes time in proportion to the values and needs no sort.
 */
#ifndef RDB_TYPES_AGG_SELECT_H
#define RDB_TYPES_AGG_SELECT_H

#include "types/agg/agg.h"

/* For a call that is to get its rows in ascending order. True: it has been changed to one that takes them in any order. */
bool agg_drop_order(AggCall *io_call);

bool agg_can_select(const ValueType *t);
/* Rearranges n values so that those at the given places, from 0, are as after a sort. ST_OUT_OF_MEMORY; those of ctx_poll. */
STATUS agg_select(Ctx *cx, const ValueType *t, void *io_values, uint32_t n, uint32_t *io_ranks, uint32_t n_ranks);

#endif
