/*
 * exec/join/lateral_results.h: the rows that a nested loop's lateral side has returned, by the left row's numbers.
 *
 * Left rows with equal PhysicalJoin.row_numbers share one run of the right side. If they need not be adjacent, the loop
 * remembers the result of each run here. Sorting the left rows instead would compute all of them before the first is
 * returned, also under a LIMIT.
 *
 * The rows go to a file beyond work_mem. The numbers stay in memory. Once the engine's memory is short, no further
 * results are remembered, and the right side runs again for those numbers.
 */
#ifndef RDB_EXEC_JOIN_LATERAL_RESULTS_H
#define RDB_EXEC_JOIN_LATERAL_RESULTS_H

#include "exec/collect.h"

typedef struct LateralResults LateralResults;

/*
 * Creates an empty cache when the loop is opened. *out_results is set as soon as lateral_results_end has something to
 * free.
 */
STATUS lateral_results_open(Op *loop, LateralResults **out_results);
/* Forgets all results. `r` may be NULL. */
void lateral_results_clear(LateralResults *r);
/* Frees the resources of `r`, which may be NULL. */
void lateral_results_end(LateralResults *r);

/*
 * Looks for the result of the numbers in row `row` of `left`, and adds its rows to `to`. If there is none, the caller
 * must run the right side to its end, and pass each chunk to lateral_results_add, before it asks again.
 */
STATUS lateral_results_find(LateralResults *r, const Chunk *left, uint32_t row, RowStore *to, bool *out_found);
/* Appends `rows` to the result that lateral_results_find has last missed, unless memory was too short to keep it. */
STATUS lateral_results_add(LateralResults *r, const Chunk *rows);

#endif
