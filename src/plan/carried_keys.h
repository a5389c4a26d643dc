/*
 * plan/carried_keys.h: keys of GROUP BY whose long values need not be read. Private.
 *
 * A column parts no groups if the primary key of its table is among the keys too. If ANALYZE has found it wide, it is
 * *carried*: the aggregate does not compare it, but keeps the value of each group's first row, which may be a reference.
 */
#ifndef RDB_PLAN_CARRIED_KEYS_H
#define RDB_PLAN_CARRIED_KEYS_H

#include "plan/build.h"

STATUS group_key_is_carried(const Planner *p, const LogicalAggregate *a, uint32_t key, bool *out_is_carried);
/* The aggregate with calls in the place of its carried keys, and its columns in that order; `l` itself if it has none. */
STATUS group_keys_carry(Planner *p, const Logical *l, const Logical **out);

#endif
