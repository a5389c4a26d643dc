/*
 * exec/join/band.h: the kept right side of a nested loop, sorted so that a left row sees only the rows near its bounds. Private.
 *
 * Key idea: the rows lie in small pages in the order of PhysicalBand's `first`. Of each page the least `first` and the greatest `last` stay
 * in memory, and a tree over the latter leads to the next page that reaches `low`. The search ends at a page that begins beyond `high`. The loop
 * tests its whole condition on the pages, so the band only has to leave out no partner. The pages may be in a file.
 *
 * A band of bounding boxes has another order and another tree: box_search.h.
 */
#ifndef RDB_EXEC_JOIN_BAND_H
#define RDB_EXEC_JOIN_BAND_H

#include "exec/collect.h"

enum { BAND_PAGE_ROWS = 128 };

typedef struct Band Band;

STATUS band_open(Op *loop, Band **out); /* *out is for band_end, also after a failure */
void band_restart(Band *b);             /* forgets the rows. NULL is allowed */
void band_end(Band *b);                 /* NULL is allowed */

/* Takes all rows out of `right`. *out_sorted false: an end cannot be computed for one of them, and they stay there. */
STATUS band_sort(Band *b, RowReader *right, bool *out_sorted);
/* The next chunk of the left side. */
STATUS band_left(Band *b, const Chunk *left);
/* Begins the search for this row of it. */
STATUS band_find(Band *b, uint32_t row);
/* The next page that may have partners, valid until the next call; NULL: no more. Its first columns are the right side's. */
STATUS band_next(Band *b, Chunk **out);

#endif
