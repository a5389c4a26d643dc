/*
 * plan/scan/late_columns.h: choosing the late columns of a LIMIT (late_fetch.h) while it is laid out. Private.
 */
#ifndef RDB_PLAN_SCAN_LATE_COLUMNS_H
#define RDB_PLAN_SCAN_LATE_COLUMNS_H

#include "plan/plan_int.h"
#include "plan/scan/late_fetch.h"

typedef struct LateColumn {
    LateTable *table;
    int16_t attribute;
    uint32_t uses; /* by the nodes above */
} LateColumn;

/* The three arrays are parallel. */
typedef struct LateColumns {
    LateTable *tables; /* NULL: no column is late */
    ColumnIds ids;
    PLAN_VEC(ValueType) types;
    PLAN_VEC(LateColumn) columns;
} LateColumns;

/* Before the LIMIT's child is laid out. From here to late_columns_restore, addresses count as used in the place of late columns. */
STATUS late_columns_choose(Planner *p, const Physical *limit, LateColumns *out);
void late_columns_restore(const Planner *p, const LateColumns *late);
/* Sets u.limit.late. Column i of the LIMIT is column from[i] of [its child's columns, the late ones]. */
STATUS late_columns_attach(Planner *p, const LateColumns *late, const uint32_t *from, Physical *limit);

#endif
