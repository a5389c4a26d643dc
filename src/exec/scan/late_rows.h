/*
 * exec/scan/late_rows.h: completing the rows of a LIMIT with their late columns (plan/scan/late_fetch.h). Private.
 */
#ifndef RDB_EXEC_SCAN_LATE_ROWS_H
#define RDB_EXEC_SCAN_LATE_ROWS_H

#include "exec/exec_int.h"

typedef struct LateRows LateRows;

/*
 * Creates the state when the LIMIT is opened, and lowers the LIMIT's capacity. Call late_rows_end on *out_rows even
 * after a failure.
 */
STATUS late_rows_open(Op *limit, LateRows **out_rows);
/*
 * Makes `rows`, a chunk of the LIMIT's child, the pending rows. The chunk must stay valid while any of them are
 * pending.
 */
void late_rows_begin(LateRows *r, const Chunk *rows);
/*
 * Fetches the late columns of the next pending rows, and makes the completed rows the LIMIT's output. Some rows must be
 * pending.
 */
STATUS late_rows_next(LateRows *r);

/* Returns whether rows of late_rows_begin are still to be returned. `r` may be NULL. */
bool late_rows_are_pending(const LateRows *r);
/* Discards the pending rows. `r` may be NULL. */
void late_rows_clear(LateRows *r);
/* Frees the resources of `r`, which may be NULL. */
void late_rows_end(LateRows *r);

#endif
