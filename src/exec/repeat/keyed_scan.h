/*
 * exec/repeat/keyed_scan.h: a hash index that a scan makes for itself when it is repeated for other values. Private.
 *
 * A correlated subquery or a LATERAL join reads its table again for each outer row. If the scan's condition has `column
 * = outer value` and it has read all rows a few times, it keeps the rows by the hash of those columns. Later runs test
 * the whole condition on the rows of one hash, in the table's order, so they give what the scan would. In the first
 * condition, either side may be an expression.
 */
#ifndef RDB_EXEC_REPEAT_KEYED_SCAN_H
#define RDB_EXEC_REPEAT_KEYED_SCAN_H

#include "exec/exec_int.h"

/* The operator. It stands above a SEQ_SCAN, or a FILTER over a CTE_SCAN, and shares its child's plan node. */
extern const OpClass op_keyed_scan;
/*
 * Returns whether `node` should get an op_keyed_scan above it. It must have a condition `column = outer value`. Scans
 * that workers share, recheck a changed row or record reads for SERIALIZABLE get none.
 */
bool keyed_scan_suits(const Exec *e, const Physical *node);

#endif
