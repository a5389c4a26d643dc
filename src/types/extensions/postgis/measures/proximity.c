/*
 * types/extensions/postgis/measures/proximity.c: distances and predicates between two geographies.
 *
 * The nearest places are found on the sphere. The distance on a spheroid is that of the geodesic between those two.
 */
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/measures/geography.h"

/* Angles on the sphere: up to `surely` a distance is within some limit, and beyond `at_most` it is not. */
typedef struct Reach {
    double surely, at_most;
} Reach;

/* A spheroid's radius of curvature is least along the meridian at the equator, and greatest at the poles. */
static inline Reach reach_of(Spheroid s, double metres)
{
    const double rounding = 1e-6, ratio = 1 - s.flattening;
    return (Reach){(metres - rounding) * (ratio / s.radius), (metres + rounding) * (1 / (s.radius * ratio * ratio))};
}

static double chord_of(double angle)
{
    return angle >= M_PI ? 3 : fmax(2 * sin(angle / 2), SPHERE_TOLERANCE);
}

static inline Vertex vertex_at(const Ordinate *p)
{
    return (Vertex){.x = p[0], .y = p[1]};
}

/*
 * Finds the nearest points of the two arguments on the sphere, or any pair within reach.surely. They may be NaN if none
 * are within reach.
 */
static Status nearest_places(RowCall *r, Reach reach, Vertex out[2])
{
    const Ordinate *p = stored_point(row_str(r, 0)), *q = stored_point(row_str(r, 1));
    EdgeTree *trees[2];
    Nearest nearest = {.distance = HUGE_VAL};
    TRY(args_same_srid(r));
    if (p != NULL && q != NULL) {
        out[0] = vertex_at(p);
        out[1] = vertex_at(q);
        return ST_OK;
    }
    if (!args_have_empty(r)) {
        TRY(edges_of_args(r, ON_SPHERE, trees));
        TRY(edges_nearest(trees, chord_of(reach.surely), chord_of(reach.at_most), &nearest));
    }
    out[0] = isinf(nearest.distance) ? (Vertex){.x = NAN} : sphere_degrees(nearest.on[0]);
    out[1] = nearest.distance <= SPHERE_TOLERANCE ? out[0] : sphere_degrees(nearest.on[1]);
    return ST_OK;
}

/* ---- distances ---- */

static Status give_metres(RowCall *r, Spheroid s)
{
    Vertex ends[2];
    TRY(nearest_places(r, (Reach){0, M_PI}, ends));
    r->is_null = !isfinite(ends[0].x + ends[0].y + ends[1].x + ends[1].y);
    r->value.f64 = 0;
    if (!r->is_null && !vertex_equal(ends[0], ends[1])) {
        TRY(globe_metres(r, s, ends[0], ends[1], &r->value.f64));
    }
    return ST_OK;
}

/* To ten nanometres, as in PostGIS. */
static double rounded(double metres)
{
    return round(metres * 1e8) / 1e8;
}

ROW_FN(geography_distance)
{
    Spheroid s;
    TRY(globe_of_arg(r, flag_arg(r, 2), &s));
    TRY(give_metres(r, s));
    r->value.f64 = r->value.f64 <= SPHERE_TOLERANCE * s.radius ? 0 : rounded(r->value.f64);
    return ST_OK;
}

/* Replaces an argument by its cast to geography if it has a latitude beyond a pole, or if only it lacks an SRID. */
static Status bring_onto_globe(RowCall *r, unsigned i)
{
    const Str value = row_str(r, i);
    Geom g;
    const bool needs_srid = stored_srid(value) == SRID_UNKNOWN && stored_srid(row_str(r, 1 - i)) != SRID_UNKNOWN;
    if (!needs_srid &&
        (stored_is_empty(value) || (stored_box(value).low[1] >= -90 && stored_box(value).high[1] <= 90))) {
        return ST_OK;
    }
    TRY(geom_arg(r, i, &g));
    TRY(geom_to_geography(r, &g));
    if (!needs_srid) {
        g.srid = stored_srid(value);
    }
    TRY(geom_give(r, &g));
    StrView *room = row_alloc(r, 1, sizeof *room);
    r->args[i] = room;
    return room != NULL ? shape_store(r, r->arena, room) : ST_OUT_OF_MEMORY;
}

ROW_FN(distance_sphere)
{
    if (r->n_args == 2) {
        TRY(bring_onto_globe(r, 0));
        TRY(bring_onto_globe(r, 1));
        return geography_distance_row(r);
    }
    if (!(row_f64(r, 2) > 0)) {
        return GEOM_INVALID(r->cx, "the radius of a sphere must be positive");
    }
    return give_metres(r, (Spheroid){row_f64(r, 2), 0});
}

ROW_FN(distance_spheroid)
{
    return give_metres(r, r->n_args > 2 ? spheroid_arg(r, 2) : SPHEROID_WGS84);
}

static Status any_distance_knn(RowCall *r)
{
    Spheroid s;
    TRY(globe_of_arg(r, false, &s));
    return give_metres(r, s);
}

static inline const Ordinate *wgs84_point(const StrView *value)
{
    return stored_srid(strview_str(value)) == SRID_WGS84 ? stored_point(strview_str(value)) : NULL;
}

KERNEL2(k_geography_distance_knn, StrView, StrView, double, {
    const Ordinate *p = wgs84_point(&a), *q = wgs84_point(&b);
    r = p != NULL && q != NULL ? globe_mean_radius(SPHEROID_WGS84) * globe_angle(vertex_at(p), vertex_at(q)) : NAN;
    BY_ROW_UNLESS(!isnan(r), any_distance_knn);
})

/* ---- predicates ---- */

static Status any_dwithin(RowCall *r)
{
    const double limit = row_f64(r, 2);
    Spheroid s;
    Vertex ends[2];
    TRY(globe_of_arg(r, flag_arg(r, 3), &s));
    const Reach reach = reach_of(s, fmax(limit, 0));
    TRY(nearest_places(r, reach, ends));
    const double angle = globe_angle(ends[0], ends[1]);
    r->value.b = limit >= 0 && angle <= reach.at_most;
    if (r->value.b && angle > 0 && angle > reach.surely) {
        double metres = 0;
        TRY(globe_metres(r, s, ends[0], ends[1], &metres));
        r->value.b = fmin(metres, rounded(metres)) <= limit;
    }
    return ST_OK;
}

/* The sphere decides unless the distance is within about 0.5% of the limit. The latitudes alone often do. */
KERNEL3(k_geography_dwithin, StrView, StrView, double, uint8_t, {
    const Ordinate *p = wgs84_point(&a), *q = wgs84_point(&b);
    BY_ROW_UNLESS(p != NULL && q != NULL, any_dwithin);
    const Reach reach = reach_of(SPHEROID_WGS84, c);
    if (fabs(p[1] - q[1]) * DEGREE <= reach.at_most) {
        const double angle = globe_angle(vertex_at(p), vertex_at(q));
        r = angle <= reach.surely;
        BY_ROW_UNLESS(r || angle > reach.at_most, any_dwithin);
    }
})

ROW_FN(geography_intersects)
{
    Vertex ends[2];
    TRY(nearest_places(r, (Reach){0, 0}, ends));
    r->value.b = globe_angle(ends[0], ends[1]) == 0;
    return ST_OK;
}

static Status give_covers(RowCall *r, int outer)
{
    EdgeTree *trees[2];
    bool covers = false;
    TRY(args_same_srid(r));
    if (!args_have_empty(r)) {
        TRY(edges_of_args(r, ON_SPHERE, trees));
        TRY(sphere_covers(r, trees[outer], trees[!outer], &covers));
    }
    r->value.b = covers;
    return ST_OK;
}

ROW_FN(geography_covers)
{
    return give_covers(r, 0);
}

ROW_FN(geography_coveredby)
{
    return give_covers(r, 1);
}

KERNEL_LIST(gis_proximity_kernels, K("gis_geography_distance", k_geography_distance, KERNEL_SITE),
            K("gis_distance_sphere", k_distance_sphere, KERNEL_SITE),
            K("gis_distance_spheroid", k_distance_spheroid, KERNEL_SITE),
            K("gis_geography_distance_knn", k_geography_distance_knn, KERNEL_SITE),
            K("gis_geography_dwithin", k_geography_dwithin, KERNEL_SITE),
            K("gis_geography_intersects", k_geography_intersects, KERNEL_SITE),
            K("gis_geography_covers", k_geography_covers, KERNEL_SITE),
            K("gis_geography_coveredby", k_geography_coveredby, KERNEL_SITE))
