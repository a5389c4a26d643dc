/*
 * exec/join/merge.h: the right side of a merge join, as the nested loop sees it: the rows whose keys equal those of one left row. Private.
 *
 * Both sides come in the order of their keys, so rows with one key, a *group*, stand together, and no group is needed again once a greater
 * left row has come. A group that lies within a chunk of the right side is looked at there; one that goes on in the next chunk is kept
 * in a RowStore, which may spill.
 */
#ifndef RDB_EXEC_MERGE_H
#define RDB_EXEC_MERGE_H

#include "exec/collect.h"

typedef struct Merge Merge;

STATUS merge_open(Op *op, Merge **out);
void merge_restart(Merge *m);
void merge_end(Merge *m); /* NULL is allowed */

/* The next chunk of the left side. */
STATUS merge_left(Merge *m, const Chunk *left);
/* Goes on to the group that equals this row of it, if there is one. Rows may be asked for in ascending order only. */
STATUS merge_find(Merge *m, uint32_t row);
/* The next of the group's rows, valid until the next call; NULL: no more. */
STATUS merge_next(Merge *m, Chunk **out);
/* These rows of the chunk given last have a partner: for RIGHT and FULL. */
void merge_matched(Merge *m, const uint16_t *rows, uint32_t n);
/* When the left side has ended: the next rows of the right side that have none. NULL: no more. */
STATUS merge_rest(Merge *m, Chunk **out);

#endif
