/*
 * types/datetime/datetime_fn.h: what datetime_fn.c lends to its neighbours. Private.
 */
#ifndef RDB_TYPES_DATETIME_FN_H
#define RDB_TYPES_DATETIME_FN_H

#include "types/datetime/datetime.h"

/* 22008 unless it is a date; negative years are BC. */
STATUS date_make(FnCtx *fx, int32_t year, int32_t month, int32_t day, int32_t *out);
/* AT TIME ZONE: local time of the named zone to UTC, or back. */
STATUS timestamp_at_zone(FnCtx *fx, const StrView *name, int64_t ts, bool to_utc, int64_t *out);
/* low + (high - low) * part; false = out of range. */
bool interval_between(const Interval *low, const Interval *high, double part, Interval *out);
/* false = out of range. */
bool interval_add(const Interval *a, const Interval *b, Interval *out);
bool interval_sub(const Interval *a, const Interval *b, Interval *out);
STATUS date_to_timestamp(FnCtx *fx, int32_t date, int64_t *out); /* midnight; 22008 out of range */

/* The zone that AT TIME ZONE means by the name; it may be built in `room`. 22023 if there is none. */
STATUS time_zone_named(FnCtx *fx, const StrView *name, TimeZone *room, const TimeZone **out_zone);
/* timestamptz + interval, with the days and months of that zone. */
STATUS timestamp_add_in_zone(FnCtx *fx, const TimeZone *zone, int64_t ts, const Interval *span, int64_t *out);

#endif
