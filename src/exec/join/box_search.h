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

STATUS box_search_open(Op *loop, BoxSearch **out); /* *out is for box_search_end, also after a failure */
void box_search_clear(BoxSearch *s);               /* forgets the pages */
void box_search_end(BoxSearch *s);

/* The BOX_COLUMNS of right rows, until the next call. `operands` are a value and a distance, which are not NULL. */
STATUS box_search_columns(BoxSearch *s, const Vector *const *operands, const uint16_t *sel, uint32_t n,
                          const Vector **out_columns);
STATUS box_search_add_page(BoxSearch *s, const Chunk *page);
STATUS box_search_finish(BoxSearch *s, RowReader *pages);

/* Begins the search for a left row. Without `operands` it finds all rows. */
STATUS box_search_find(BoxSearch *s, const Vector *const *operands, uint32_t row);
STATUS box_search_next(BoxSearch *s, Chunk **out); /* as band_next */

#endif
