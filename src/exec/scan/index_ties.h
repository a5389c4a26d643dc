/*
 * exec/scan/index_ties.h: the part of an index scan that reads long keys (catalog/method/long_key.h). Private.
 *
 * *Ties* are the entries whose keys have one head. The tree can neither order them nor hold them against a long bound.
 * So the scan's cursor stops before each long key. Then the whole keys of its ties are made from their rows, tested,
 * and sorted within work_mem.
 */
#ifndef RDB_EXEC_INDEX_TIES_H
#define RDB_EXEC_INDEX_TIES_H

#include "exec/scan/index_range.h"

typedef struct IndexTies IndexTies;

/* `ranges` outlive it. *out is to be ended also after a failure. */
STATUS index_ties_open(Op *op, const IndexRanges *ranges, IndexTies **out);
/* The cursor of range number `range` stands before the long key `first`. Takes its ties, and moves the cursor past them. */
STATUS index_ties_collect(IndexTies *t, uint32_t range, BTreeCursor *cursor, BTreeBytes first);
/* Fills an empty batch with the next TIDs, in the order of the scan; with none after the last. */
STATUS index_ties_next(IndexTies *t, BTreeBatch *io_batch);
/* Both take NULL. */
void index_ties_clear(IndexTies *t);
void index_ties_end(IndexTies *t);

#endif
