/*
 * exec/join/band.h: the range join (band join). The materialized right side of a nested loop is sorted, so that a left
 * row is compared only with the rows near its bounds. Private.
 *
 * Key idea: the rows are stored in small pages, sorted by PhysicalBand's `first`. Each page's least `first` and
 * greatest `last` stay in memory as a zone map, and a tree over the latter leads to the next page that reaches `low`.
 * The search ends at a page that begins beyond `high`. The loop tests its whole condition on the pages, so the band
 * must only never miss a match. The pages may be in a file.
 *
 * A band of bounding boxes has another order and another tree: box_search.h.
 */
#ifndef RDB_EXEC_JOIN_BAND_H
#define RDB_EXEC_JOIN_BAND_H

#include "exec/collect.h"

enum { BAND_PAGE_ROWS = 128 };

typedef struct Band Band;

/* Creates an empty band for the nested loop `loop`. Call band_end on *out even after a failure. */
STATUS band_open(Op *loop, Band **out);
/* Discards the band's rows for a rescan. `b` may be NULL. */
void band_restart(Band *b);
/* Frees the band's resources. `b` may be NULL. */
void band_end(Band *b);

/*
 * Moves all rows from `right` into the band, sorted. If a sort key cannot be computed for one of them, *out_sorted is
 * false and they stay in `right`. The band must be empty.
 */
STATUS band_sort(Band *b, RowReader *right, bool *out_sorted);
/* Computes the search bounds for the rows of `left`, the next chunk of the left side. */
STATUS band_left(Band *b, const Chunk *left);
/* Begins the search for the matches of row `row` of the chunk that band_left was given. */
STATUS band_find(Band *b, uint32_t row);
/*
 * Sets *out to the next page that may hold matches, or to NULL if there is none. The page is valid until the next call.
 * Its first columns are those of the right side.
 */
STATUS band_next(Band *b, Chunk **out);

#endif
