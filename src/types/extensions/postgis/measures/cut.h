/*
 * types/extensions/postgis/measures/cut.h: cuts lines at points that lie on them.
 */
#ifndef RDB_TYPES_POSTGIS_CUT_H
#define RDB_TYPES_POSTGIS_CUT_H

#include "types/extensions/postgis/shapes/shapes.h"

/* The order of a line's pieces. By points, its last piece comes first, and then the piece that ends at each point. */
typedef enum CutOrder { CUT_ALONG_LINE, CUT_BY_POINTS } CutOrder;

/*
 * Appends the pieces of each part of `lines`, which are all lines, to the list. A point of `points`, a point or
 * multipoint, cuts a line where that first passes through it exactly. Z and M are interpolated there.
 */
STATUS cut_lines(RowCall *r, const Geom *lines, const Geom *points, CutOrder order, PartList *io);

#endif
