/*
 * types/extensions/postgis/measures/vec.h: vectors of three dimensions. A place on the sphere is one of length 1.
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

static inline Vec3 v3_flat(Vertex v)
{
    return (Vec3){{v.x, v.y, 0}};
}

/* a + factor * b */
static inline Vec3 v3_add(Vec3 a, double factor, Vec3 b)
{
    return (Vec3){{a.x + factor * b.x, a.y + factor * b.y, a.z + factor * b.z}};
}

static inline Vec3 v3_minus(Vec3 a, Vec3 b)
{
    return (Vec3){{a.x - b.x, a.y - b.y, a.z - b.z}};
}

static inline Vec3 v3_times(Vec3 a, double factor)
{
    return (Vec3){{a.x * factor, a.y * factor, a.z * factor}};
}

static inline double v3_dot(Vec3 a, Vec3 b)
{
    return a.x * b.x + a.y * b.y + a.z * b.z;
}

static inline Vec3 v3_cross(Vec3 a, Vec3 b)
{
    return (Vec3){{a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x}};
}

static inline double v3_length(Vec3 a)
{
    return sqrt(v3_dot(a, a));
}

static inline double v3_distance(Vec3 a, Vec3 b)
{
    return v3_length(v3_minus(a, b));
}

/* The zero vector stays as it is. */
static inline Vec3 v3_unit(Vec3 a)
{
    const double length = v3_length(a);
    return length > 0 ? v3_times(a, 1 / length) : a;
}

/* ---- the sphere. An arc is the shorter part of the great circle through its ends. ---- */

Vec3 sphere_place(Vertex degrees);
Vertex sphere_degrees(Vec3 direction);
double sphere_angle(Vec3 a, Vec3 b);
/* The inside of a ring is its smaller side. The answer for a place on the ring is arbitrary. */
bool sphere_ring_holds(const Geom *ring, Vec3 place);

STATUS arc_check(Ctx *cx, Vec3 a, Vec3 b); /* 22023: the ends are antipodes */
Vec3 arc_normal(Vec3 a, Vec3 b);           /* of length 1, or 0 if the ends are equal */
Vec3 arc_nearest(Vec3 a, Vec3 b, Vec3 place);
/*
 * Does the arc from c to d cross that from a to b, which has this normal? A vertex on the latter counts as lying to its
 * right, so a path that passes through it crosses once.
 */
bool arc_crossing(Vec3 a, Vec3 b, Vec3 normal, Vec3 c, Vec3 d, Vec3 *out);

#endif
