/*
 * types/extensions/postgis/measures/geography.h: chooses the sphere or spheroid on which a call measures, and computes
 * distances on it. Private.
 */
#ifndef RDB_TYPES_POSTGIS_GEOGRAPHY_H
#define RDB_TYPES_POSTGIS_GEOGRAPHY_H

#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* Returns the mean of the spheroid's three semi-axes. */
static inline double globe_mean_radius(Spheroid s)
{
    return s.radius - s.radius * s.flattening / 3;
}

/* Returns argument i of the call, a spheroid. */
static inline Spheroid spheroid_arg(const RowCall *r, unsigned i)
{
    Spheroid s;
    memcpy(&s, row_str(r, i).p, sizeof s);
    return s;
}

/*
 * Finds the spheroid of the first argument's SRID, or WGS 84 if it has none. Unless `use_spheroid`, the result is the
 * sphere of its mean radius.
 */
STATUS globe_of_arg(RowCall *r, bool use_spheroid, Spheroid *out);

/* Computes the distance in metres between two points, given in degrees, on the spheroid. A sphere needs no library. */
STATUS globe_metres(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out);

/* Returns the great-circle angle in radians between two points that are given in degrees. */
double globe_angle(Vertex a, Vertex b);

#endif
