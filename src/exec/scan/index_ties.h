/*
 * exec/scan/index_ties.h: the part of an index scan that reads long keys, of which the tree orders only a prefix, the
 * *head* (catalog/method/long_key.h). Private.
 *
 * *Ties* are the entries whose keys have the same head. The tree can neither order them nor compare them with a long
 * bound. So the scan's cursor stops before each long key. The whole keys of its ties are then computed from their rows,
 * tested, and sorted within work_mem.
 */
#ifndef RDB_EXEC_INDEX_TIES_H
#define RDB_EXEC_INDEX_TIES_H

#include "exec/scan/index_range.h"

typedef struct IndexTies IndexTies;

/*
 * Creates the state for the index scan `op`. `ranges` must outlive it. Call index_ties_end on *out even after a
 * failure.
 */
STATUS index_ties_open(Op *op, const IndexRanges *ranges, IndexTies **out);
/*
 * Collects and sorts the ties of the long key `first` that lie in range number `range`. `cursor` must stand before that
 * key, and is moved past the ties.
 */
STATUS index_ties_collect(IndexTies *t, uint32_t range, BTreeCursor *cursor, BTreeBytes first);
/* Fills an empty batch with the next collected TIDs, in the order of the scan. It stays empty after the last. */
STATUS index_ties_next(IndexTies *t, BTreeBatch *io_batch);
/* Discards the collected ties. `t` may be NULL. */
void index_ties_clear(IndexTies *t);
/* Frees the sorter of `t`, which may be NULL. */
void index_ties_end(IndexTies *t);

#endif
