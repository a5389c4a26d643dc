/*
 * types/extensions/postgis/measures/measures.h: what the other folders ask about the sphere.
 */
#ifndef RDB_TYPES_POSTGIS_MEASURES_H
#define RDB_TYPES_POSTGIS_MEASURES_H

#include "types/extensions/postgis/geometry.h"

/*
 * Longitudes and latitudes that hold all points of a geography that is not empty, also those of its edges and its inside.
 * low[0] is within [-180, 180], and high[0] is above 180 across the antimeridian. Around a pole it has all longitudes.
 */
GeomBox sphere_box(const Geom *g);

#endif
