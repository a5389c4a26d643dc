/*
 * types/opclass/box_histogram.h: the statistics of a column whose values have bounding boxes (box_keys.h).
 *
 * Key idea: the boxes of a sample are halved again and again by their centres, as in a k-d tree. So each *cell* has
 * about as many of them, and cells are small where values are dense. Within a cell the centres are taken to be spread
 * evenly, and the boxes to have one size.
 *
 * A histogram is an array of float4 with seven numbers for each cell:
 *     0 to 3   the least x and y of the centres, and the greatest
 *     4, 5     the mean half width and half height of the boxes
 *     6        the cell's part of the values that are not NULL
 */
#ifndef RDB_TYPES_OPCLASS_BOX_HISTOGRAM_H
#define RDB_TYPES_OPCLASS_BOX_HISTOGRAM_H

#include "types/opclass/box_keys.h"

/*
 * Makes a histogram of at most `cells_max` cells in cx->arena, and reorders the boxes. There is at least one, and all
 * exist. `n_values` also counts the values that have no box.
 */
STATUS box_histogram_make(Ctx *cx, Rect *boxes, uint32_t n, uint32_t n_values, uint32_t cells_max, StrView *out);
/* Estimates which part of the values that are not NULL have a box that meets `query`. */
double box_histogram_estimate(const StrView *histogram, const Rect *query);

#endif
