/*
 * types/extensions/postgis/index/locate.h: the point-in-polygon test. An *area* is a polygon or multipolygon.
 */
#ifndef RDB_TYPES_POSTGIS_LOCATE_H
#define RDB_TYPES_POSTGIS_LOCATE_H

#include "types/extensions/postgis/geometry.h"
#include "types/opclass/packed_tree.h"

typedef enum PointPlace { PLACE_OUTSIDE, PLACE_BOUNDARY, PLACE_INSIDE } PointPlace;

/* Successive edges of one ring. Rings are numbered through the whole area. */
typedef struct EdgeRun {
    uint32_t at, n_edges; /* `at`: the offset of its first vertex in the stored value */
    uint32_t ring, shell;
} EdgeRun;

enum { GRID_SIDE = 24 };

/* A call site's cache of its last area, with an index if the area repeats. */
typedef struct Locator {
    Str area; /* The owner clears it before the bytes at this address may change. */
    unsigned stride;
    VEC(EdgeRun) runs;
    FloatBox box; /* with `n_uses`, it tells that an area is likely to repeat */
    unsigned n_uses;
    StrBuf prepared; /* a copy of the area, if `tree` has the boxes of its runs; otherwise empty */
    PackedTree tree;
    bool has_open_ring;
    uint8_t
        cells[GRID_SIDE * GRID_SIDE]; /* of a prepared area's box: the place of all points of each, if it is known */
} Locator;

/* Initialize an empty locator, and free its memory. */
void locator_init(Locator *l, Budget *budget);
void locator_done(Locator *l);

/*
 * Finds whether the point (x, y) is inside, outside or on the boundary of `area`, a stored value that must not be
 * empty. The answer is exact unless products of coordinates leave the range of double.
 */
STATUS locator_place(RowCall *r, Locator *l, Str area, double x, double y, PointPlace *out);

#endif
