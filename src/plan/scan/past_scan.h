/*
 * plan/scan/past_scan.h: PHYSICAL_PAST_SCAN, which reads a table as it was at the moment that `as_of` names.
 *
 * Key idea: as bags of rows, past = present + the old rows of later changes - their new rows. That stays true under any
 * filter and any projection. So the node's child is an ordinary scan of the present table, by any index, the node
 * applies the same filter to the later changes, and only the columns that the query needs are compared. No key is
 * needed.
 *
 * The child and the filter see rows that did not exist at that moment. They therefore get only conditions that neither
 * fail nor have effects; all others are tested above the node.
 */
#ifndef RDB_PLAN_PAST_SCAN_H
#define RDB_PLAN_PAST_SCAN_H

#include "plan/physical.h"

typedef struct PhysicalPast {
    const LogicalScan *table;  /* with its partitions and children, if it has a hierarchy */
    const int16_t *attributes; /* of the node's columns; the only system column is tableoid */
    uint32_t *columns;         /* where each of them is in the child's chunk */
    PhysicalExprs filter;      /* one boolean over the node's chunk: what the child tests; n 0 = none */
    /*
     * For a scan that is repeated with other exec parameters: the filter passes only rows whose column `key_column`
     * equals this value, which is over nothing and hashes alike. n 0 = there is no such condition.
     */
    PhysicalExprs key;
    uint32_t key_column; /* a ColumnId until the layout */
} PhysicalPast;

#endif
