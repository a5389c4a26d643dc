/*
 * types/extensions/postgis/library/apply.h: one function of GEOS from geometries to a geometry. Private.
 */
#ifndef RDB_TYPES_POSTGIS_APPLY_H
#define RDB_TYPES_POSTGIS_APPLY_H

#include "types/extensions/postgis/library/library_int.h"

/* Returns a new geometry, or NULL if GEOS has failed. `b` is NULL for a function of one geometry. */
typedef GEOSGeometry *GeosFunction(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg);

/* Converts `a` and `b`, which may be NULL, runs the function, and converts its result. `out` may be `a` or `b`. */
STATUS geos_apply(RowCall *r, GeosFunction *function, const Geom *a, const Geom *b, const void *arg, Geom *out);

/* Computes the collection of the polygons that the lines and rings of `g` enclose. They must be noded. */
STATUS geos_polygonize(RowCall *r, const Geom *g, Geom *out);

#endif
