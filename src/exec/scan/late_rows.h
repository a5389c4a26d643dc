/*
 * exec/scan/late_rows.h: completing the rows of a LIMIT with their late columns (plan/scan/late_fetch.h). Private.
 */
#ifndef RDB_EXEC_SCAN_LATE_ROWS_H
#define RDB_EXEC_SCAN_LATE_ROWS_H

#include "exec/exec_int.h"

typedef struct LateRows LateRows;

/* For `open` of the LIMIT, whose capacity it lowers. *out_rows is to be ended also after a failure. */
STATUS late_rows_open(Op *limit, LateRows **out_rows);
/* `rows` has the columns of the LIMIT's child, and stays valid while some of them are pending. */
void late_rows_begin(LateRows *r, const Chunk *rows);
/* Makes the next pending rows the LIMIT's output. */
STATUS late_rows_next(LateRows *r);

/* These take NULL. */
bool late_rows_are_pending(const LateRows *r);
void late_rows_clear(LateRows *r);
void late_rows_end(LateRows *r);

#endif
