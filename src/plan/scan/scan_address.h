/*
 * plan/scan/scan_address.h: making a scan deliver the addresses of its rows, which the statement does not name.
 * Private.
 */
#ifndef RDB_PLAN_SCAN_SCAN_ADDRESS_H
#define RDB_PLAN_SCAN_SCAN_ADDRESS_H

#include "plan/plan_int.h"

/*
 * Creates a column for the row addresses of `scan`, and returns its id. EXPLAIN shows it as the scan's ctid. This may
 * reallocate p->columns.
 */
STATUS scan_address_new(Planner *p, const PhysicalScan *scan, ColumnId *out_id);
/*
 * Appends the address column `id`, read as `attribute`, to the output of `scan`. That must be a table scan or a
 * MEMBER_SCAN that is not laid out yet.
 */
STATUS scan_address_add(Planner *p, Physical *scan, int16_t attribute, ColumnId id);

#endif
