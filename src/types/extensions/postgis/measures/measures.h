/*
 * types/extensions/postgis/measures/measures.h: what the other folders ask about the sphere.
 */
#ifndef RDB_TYPES_POSTGIS_MEASURES_H
#define RDB_TYPES_POSTGIS_MEASURES_H

#include "types/extensions/postgis/geometry.h"

/*
 * Returns a box of longitudes and latitudes around a geography, which must not be empty. The box also covers its edges
 * and its inside. low[0] is within [-180, 180], and high[0] is above 180 across the antimeridian. Around a pole it has
 * all longitudes.
 */
GeomBox sphere_box(const Geom *g);

#endif
