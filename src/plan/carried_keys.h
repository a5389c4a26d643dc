/*
 * plan/carried_keys.h: finds GROUP BY keys whose long values need not be read or compared. Private.
 *
 * A column is functionally dependent on the other keys if they include the primary key of its table. If ANALYZE has
 * also found the column wide, it is *carried*: the aggregate does not compare it, but keeps its value from each group's
 * first row. That value may be a reference to an out-of-line value.
 */
#ifndef RDB_PLAN_CARRIED_KEYS_H
#define RDB_PLAN_CARRIED_KEYS_H

#include "plan/build.h"

/* Sets *out_is_carried to whether key number `key` of `a` is carried. With grouping sets, no key is. */
STATUS group_key_is_carried(const Planner *p, const LogicalAggregate *a, uint32_t key, bool *out_is_carried);
/*
 * Sets *out to a copy of the aggregate `l` in which aggregate calls replace the carried keys, with the columns
 * reordered to match. If no key is carried, *out is `l` itself.
 */
STATUS group_keys_carry(Planner *p, const Logical *l, const Logical **out);

#endif
