/*
 * types/extensions/postgis/measures/vec.h: three-dimensional vectors, and geometry on the unit sphere. A *place* is a
 * point on it, as a vector of length 1.
 */
#ifndef RDB_TYPES_POSTGIS_VEC_H
#define RDB_TYPES_POSTGIS_VEC_H

#include "types/extensions/postgis/geometry.h"

#define DEGREE (M_PI / 180)
/* Places on the unit sphere that are closer than this are the same. On the earth it is 0.3 micrometres. */
#define SPHERE_TOLERANCE 5e-14

typedef union Vec3 {
    struct {
        double x, y, z;
    };
    double at[3];
} Vec3;

/* Returns the vector with the x and y of a vertex, and z = 0. */
static inline Vec3 v3_flat(Vertex v)
{
    return (Vec3){{v.x, v.y, 0}};
}

/* Returns a + factor * b. */
static inline Vec3 v3_add(Vec3 a, double factor, Vec3 b)
{
    return (Vec3){{a.x + factor * b.x, a.y + factor * b.y, a.z + factor * b.z}};
}

/* Returns a - b. */
static inline Vec3 v3_minus(Vec3 a, Vec3 b)
{
    return (Vec3){{a.x - b.x, a.y - b.y, a.z - b.z}};
}

/* Returns `a` scaled by `factor`. */
static inline Vec3 v3_times(Vec3 a, double factor)
{
    return (Vec3){{a.x * factor, a.y * factor, a.z * factor}};
}

/* Returns the dot product. */
static inline double v3_dot(Vec3 a, Vec3 b)
{
    return a.x * b.x + a.y * b.y + a.z * b.z;
}

/* Returns the cross product. */
static inline Vec3 v3_cross(Vec3 a, Vec3 b)
{
    return (Vec3){{a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x}};
}

/* Returns the Euclidean length. */
static inline double v3_length(Vec3 a)
{
    return sqrt(v3_dot(a, a));
}

/* Returns the Euclidean distance between two points. */
static inline double v3_distance(Vec3 a, Vec3 b)
{
    return v3_length(v3_minus(a, b));
}

/* Returns `a` scaled to length 1. The zero vector stays as it is. */
static inline Vec3 v3_unit(Vec3 a)
{
    const double length = v3_length(a);
    return length > 0 ? v3_times(a, 1 / length) : a;
}

/* ---- the sphere. An arc is the shorter part of the great circle through its ends. ---- */

/* Converts a longitude (x) and latitude (y) in degrees to a unit vector. */
Vec3 sphere_place(Vertex degrees);

/* Converts a direction to its longitude (x) and latitude (y) in degrees. A pole has longitude 0. */
Vertex sphere_degrees(Vec3 direction);

/* Returns the angle in radians between two unit vectors. */
double sphere_angle(Vec3 a, Vec3 b);

/*
 * Returns whether the point is inside the ring, which means on its smaller side. The answer for a point on the ring is
 * arbitrary.
 */
bool sphere_ring_holds(const Geom *ring, Vec3 place);

/* Fails with 22023 if `a` and `b` are antipodes, between which no arc is defined. */
STATUS arc_check(Ctx *cx, Vec3 a, Vec3 b);

/* Returns the unit normal of the plane of the arc from `a` to `b`, or the zero vector if they are equal. */
Vec3 arc_normal(Vec3 a, Vec3 b);

/* Returns the point of the arc from `a` to `b` that is nearest to `place`. */
Vec3 arc_nearest(Vec3 a, Vec3 b, Vec3 place);

/*
 * Returns whether the arc from c to d crosses the arc from a to b, which has this normal, and sets *out to the crossing
 * if so. A vertex on the latter arc counts as lying to its right, so a path that passes through it crosses once.
 */
bool arc_crossing(Vec3 a, Vec3 b, Vec3 normal, Vec3 c, Vec3 d, Vec3 *out);

#endif
