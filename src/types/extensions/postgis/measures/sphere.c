/*
 * types/extensions/postgis/measures/sphere.c: arcs and rings on the unit sphere (vec.h), and sphere_box (measures.h).
 */
#include "base/minmax.h"
#include "types/extensions/postgis/measures/measures.h"
#include "types/extensions/postgis/measures/vec.h"

static const Vec3 NORTH = {{0, 0, 1}}, SOUTH = {{0, 0, -1}};
static const double MARGIN_DEGREES = 1e-9; /* more than rounding and SPHERE_TOLERANCE can make */

Vec3 sphere_place(Vertex degrees)
{
    const double longitude = degrees.x * DEGREE, latitude = degrees.y * DEGREE, from_axis = cos(latitude);
    return (Vec3){{from_axis * cos(longitude), from_axis * sin(longitude), sin(latitude)}};
}

Vertex sphere_degrees(Vec3 direction)
{
    const double latitude = atan2(direction.z, hypot(direction.x, direction.y)) / DEGREE;
    return (Vertex){.x = 90 - fabs(latitude) < SPHERE_TOLERANCE / DEGREE ? 0 : atan2(direction.y, direction.x) / DEGREE,
                    .y = latitude};
}

double sphere_angle(Vec3 a, Vec3 b)
{
    return 2 * atan2(v3_distance(a, b), v3_length(v3_add(a, 1, b)));
}

/*
 * Returns the area of the ring's side that does not contain `outside`. It sums a fan of triangles around that point's
 * antipode, each by the formula of Van Oosterom and Strackee (1983).
 */
static double ring_area(const Geom *ring, Vec3 outside)
{
    double area = 0;
    Vec3 a = {0};
    for (uint32_t i = 0; i < ring->n; i++) {
        const Vec3 b = v3_minus(sphere_place(geom_vertex(ring, i)), outside);
        area += i > 0 ? 2 * atan2(v3_dot(outside, v3_cross(a, b)), v3_dot(a, b)) : 0;
        a = b;
    }
    return fabs(area);
}

bool sphere_ring_holds(const Geom *ring, Vec3 place)
{
    return ring_area(ring, place) > 2 * M_PI;
}

/* ---- arcs ---- */

Status arc_check(Ctx *cx, Vec3 a, Vec3 b)
{
    if (v3_length(v3_add(a, 1, b)) < SPHERE_TOLERANCE) {
        return GEOM_INVALID(cx, "an edge of a geography cannot join two opposite points of the globe");
    }
    return ST_OK;
}

/* This form of a x b keeps its precision when the ends are close. */
Vec3 arc_normal(Vec3 a, Vec3 b)
{
    return v3_unit(v3_cross(v3_minus(a, b), v3_add(a, 1, b)));
}

/* Is the place in the wedge between the ends of the arc? */
static bool is_beside(Vec3 a, Vec3 b, Vec3 normal, Vec3 place)
{
    return v3_dot(v3_minus(place, a), v3_cross(normal, a)) > 0 && v3_dot(v3_minus(place, b), v3_cross(normal, b)) < 0;
}

Vec3 arc_nearest(Vec3 a, Vec3 b, Vec3 place)
{
    if (v3_distance(a, b) > SPHERE_TOLERANCE) {
        const Vec3 normal = arc_normal(a, b), foot = v3_add(place, -v3_dot(place, normal), normal);
        if (is_beside(a, b, normal, place) && v3_length(foot) > SPHERE_TOLERANCE) {
            return v3_unit(foot);
        }
    }
    return v3_distance(place, a) <= v3_distance(place, b) ? a : b;
}

bool arc_crossing(Vec3 a, Vec3 b, Vec3 normal, Vec3 c, Vec3 d, Vec3 *out)
{
    const double side_c = v3_dot(normal, c), side_d = v3_dot(normal, d);
    if ((side_c > 0) == (side_d > 0)) {
        return false;
    }
    *out = v3_unit(v3_add(v3_times(c, fabs(side_d)), fabs(side_c), d));
    return is_beside(a, b, normal, *out) && v3_distance(a, b) > SPHERE_TOLERANCE;
}

/* ---- the box ---- */

static void include(GeomBox *io, int axis, double degrees)
{
    io->low[axis] = MIN(degrees, io->low[axis]);
    io->high[axis] = MAX(degrees, io->high[axis]);
}

static bool reaches_pole(const GeomBox *box)
{
    return box->low[1] <= MARGIN_DEGREES - 90 || box->high[1] >= 90 - MARGIN_DEGREES;
}

/* Longitudes go on beyond 180 degrees: each is taken within half a turn of the one before. */
static void include_path(const Geom *path, GeomBox *io)
{
    double longitude = io->low[0] <= io->high[0] ? (io->low[0] + io->high[0]) / 2 : 0;
    Vec3 a = {0};
    for (uint32_t i = 0; i < path->n; i++) {
        const Vertex v = geom_vertex(path, i);
        const Vec3 b = path->n > 1 ? sphere_place(v) : a;
        if (isfinite(v.x)) {
            longitude = v.x + 360 * rint((longitude - v.x) / 360);
        }
        include(io, 0, longitude);
        include(io, 1, v.y);
        if (i > 0) {
            include(io, 1, sphere_degrees(arc_nearest(a, b, NORTH)).y);
            include(io, 1, sphere_degrees(arc_nearest(a, b, SOUTH)).y);
        }
        a = b;
    }
}

static void include_all(const Geom *g, GeomBox *io)
{
    if (!geom_has_parts(g)) {
        include_path(g, io);
        return;
    }
    for (uint32_t i = 0; i < g->n; i++) {
        include_all(&g->parts[i], io);
        if (g->kind != GEOM_POLYGON || (io->high[0] - io->low[0] < 180 && !reaches_pole(io))) {
            continue;
        }
        if (sphere_ring_holds(&g->parts[i], NORTH)) {
            io->high[1] = 90;
        }
        if (sphere_ring_holds(&g->parts[i], SOUTH)) {
            io->low[1] = -90;
        }
    }
}

GeomBox sphere_box(const Geom *g)
{
    ASSERT_SLOW(geom_vertex_count(g) > 0);
    const double margin = g->kind == GEOM_POINT ? 0 : MARGIN_DEGREES;
    GeomBox box = {{HUGE_VAL, HUGE_VAL}, {-HUGE_VAL, -HUGE_VAL}, g->srid};
    include_all(g, &box);
    if (box.low[1] > box.high[1]) { /* All latitudes are NaN. */
        box.low[1] = box.high[1] = 0;
    }
    const double west = box.low[0] - margin, east = box.high[0] + margin, turns = 360 * rint(west / 360);
    const bool is_around = reaches_pole(&box) || east - west >= 360;
    return (GeomBox){{is_around ? -180 : west - turns, fmax(box.low[1] - margin, -90)},
                     {is_around ? 180 : east - turns, fmin(box.high[1] + margin, 90)},
                     g->srid};
}
