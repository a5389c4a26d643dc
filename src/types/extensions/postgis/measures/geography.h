/*
 * types/extensions/postgis/measures/geography.h: the globe on which a call measures. Private.
 */
#ifndef RDB_TYPES_POSTGIS_GEOGRAPHY_H
#define RDB_TYPES_POSTGIS_GEOGRAPHY_H

#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* The mean of the three half axes. */
static inline double globe_mean_radius(Spheroid s)
{
    return s.radius - s.radius * s.flattening / 3;
}

static inline Spheroid spheroid_arg(const RowCall *r, unsigned i)
{
    Spheroid s;
    memcpy(&s, row_str(r, i).p, sizeof s);
    return s;
}

/* The spheroid of the first argument's SRID (WGS 84 if it has none), or the sphere of its mean radius. */
STATUS globe_of_arg(RowCall *r, bool use_spheroid, Spheroid *out);
/* A sphere needs no library. */
STATUS globe_metres(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out);
double globe_angle(Vertex a, Vertex b); /* on the sphere */

#endif
