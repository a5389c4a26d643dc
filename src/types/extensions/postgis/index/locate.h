/*
 * types/extensions/postgis/index/locate.h: the point-in-polygon test, and the search for edges near a box. An *area* is
 * a polygon or multipolygon.
 */
#ifndef RDB_TYPES_POSTGIS_LOCATE_H
#define RDB_TYPES_POSTGIS_LOCATE_H

#include "types/extensions/postgis/geometry.h"
#include "types/opclass/packed_tree.h"

typedef enum PointPlace { PLACE_OUTSIDE, PLACE_BOUNDARY, PLACE_INSIDE } PointPlace;

/* Successive edges of one ring or line, or a point, which has none. Rings are numbered through the whole area. */
typedef struct EdgeRun {
    uint32_t at, n_edges; /* `at`: the offset of its first vertex in the stored value */
    uint32_t ring, shell;
} EdgeRun;

enum { GRID_SIDE = 24 };

/* The edges of one stored value, with an index once a large value has been used often. */
typedef struct Locator {
    Str value; /* empty: none has been read */
    unsigned stride;
    VEC(EdgeRun) runs;
    FloatBox box;
    unsigned n_uses;
    bool is_indexed; /* `tree` has the boxes of the runs */
    PackedTree tree;
    bool has_open_ring;
    uint8_t cells[GRID_SIDE * GRID_SIDE]; /* of an indexed area's box: the place of all points of each, if known */
} Locator;

/* Initialize an empty locator, and free its memory. */
void locator_init(Locator *l, Budget *budget);
void locator_done(Locator *l);

/* Reads a stored value, which is neither empty nor a GEOMETRYCOLLECTION, and must outlive the locator's use. */
STATUS locator_read(RowCall *r, Locator *l, Str value);

/* Counts a use of the value, and builds the index when that pays. */
STATUS locator_use(RowCall *r, Locator *l);

/*
 * Finds whether the point (x, y) is inside, outside or on the boundary of the value, which must be an area. The answer
 * is exact unless products of coordinates leave the range of double.
 */
STATUS locator_place(RowCall *r, Locator *l, double x, double y, PointPlace *out);

/* Returns false only if no edge or point of the value, which must be indexed, lies in the box. */
bool locator_may_meet(const Locator *l, const FloatBox *box);

#endif
