/*
 * plan/scan/late_columns.h: chooses, during layout, the columns that a LIMIT fetches only for the rows that it returns
 * (late materialization; late_fetch.h). Private.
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

/* The late columns of one LIMIT. The three arrays are parallel. */
typedef struct LateColumns {
    LateTable *tables; /* NULL: no column is late */
    ColumnIds ids;
    PLAN_VEC(ValueType) types;
    PLAN_VEC(LateColumn) columns;
} LateColumns;

/*
 * Chooses the columns that are cheaper to fetch above `limit` than in their scans. Call it before the LIMIT's child is
 * laid out. Until late_columns_restore, those columns count as unused, and the addresses of their rows as used.
 */
STATUS late_columns_choose(Planner *p, const Physical *limit, LateColumns *out);
/* Restores the use counts that late_columns_choose changed. Call it after the LIMIT's child is laid out. */
void late_columns_restore(const Planner *p, const LateColumns *late);
/*
 * Stores in limit->u.limit.late which columns the LIMIT fetches, and from which tables. Column i of the LIMIT is number
 * from[i] in the list of its child's columns followed by the late ones.
 */
STATUS late_columns_attach(Planner *p, const LateColumns *late, const uint32_t *from, Physical *limit);

#endif
