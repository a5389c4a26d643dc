/*
 * exec/cte_rows.h: a WITH query for an operator that reads it without a scan. Private.
 */
#ifndef RDB_EXEC_CTE_ROWS_H
#define RDB_EXEC_CTE_ROWS_H

#include "exec/exec_int.h"

/*
 * Returns all rows of plan->ctes[number], which must have no outer references and no scans. The first call computes
 * them, and they live as long as the execution.
 */
STATUS exec_cte_rows(Exec *e, uint32_t number, RowStore **out_rows);

#endif
