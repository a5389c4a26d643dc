/*
 * exec/join/box_search.h: a band (band.h) whose rows are found by their bounding boxes: the spatial join. Private.
 *
 * Key idea: the band sorts its rows along a Hilbert curve, so that a page has neighbours. Its two last columns are the
 * corners of each row's box, and the pages are the leaves of a packed R-tree. Only the tree must stay in memory.
 */
#ifndef RDB_EXEC_JOIN_BOX_SEARCH_H
#define RDB_EXEC_JOIN_BOX_SEARCH_H

#include "exec/collect.h"

enum { BOX_PAGE_ROWS = 64 };
/* Two corners, each in an int8, and the keys to sort by: an int8 and an int4. */
enum { BOX_COLUMN_LOW, BOX_COLUMN_HIGH, BOX_COLUMN_CURVE, BOX_COLUMN_CURVE_REST, BOX_COLUMNS };

typedef struct BoxSearch BoxSearch;

/* Creates an empty search for the nested loop `loop`. Call box_search_end on *out even after a failure. */
STATUS box_search_open(Op *loop, BoxSearch **out);
/* Discards the R-tree, so that pages can be added anew. */
void box_search_clear(BoxSearch *s);
/* Frees the search's resources. */
void box_search_end(BoxSearch *s);

/*
 * Computes the BOX_COLUMNS of the selected right rows: the corners of their boxes and their positions on the Hilbert
 * curve. `operands` are a value and a distance, neither NULL. The vectors are valid until the next call.
 */
STATUS box_search_columns(BoxSearch *s, const Vector *const *operands, const uint16_t *sel, uint32_t n,
                          const Vector **out_columns);
/* Adds the next page of sorted rows as a leaf of the R-tree. It has at most BOX_PAGE_ROWS rows. */
STATUS box_search_add_page(BoxSearch *s, const Chunk *page);
/* Builds the R-tree after the last page has been added. Searches will read the pages through `pages`. */
STATUS box_search_finish(BoxSearch *s, RowReader *pages);

/*
 * Begins the search for the right rows whose boxes overlap that of left row `row`. `operands` are its value and
 * distance. If `operands` is NULL, the search finds all rows.
 */
STATUS box_search_find(BoxSearch *s, const Vector *const *operands, uint32_t row);
/*
 * Sets *out to the next chunk of candidate rows, or to NULL if there is none. The chunk is valid until the next call.
 */
STATUS box_search_next(BoxSearch *s, Chunk **out);

#endif
