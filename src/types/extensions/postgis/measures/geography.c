/*
 * types/extensions/postgis/measures/geography.c: lengths, areas, directions and centres on the globe.
 */
#include "types/extensions/postgis/measures/geography.h"

#include "types/extensions/postgis/measures/vec.h"

enum { GEODESIC_STEPS = 256 };

Status globe_of_arg(RowCall *r, bool use_spheroid, Spheroid *out)
{
    const int32_t srid = stored_srid(row_str(r, 0));
    Spheroid s = SPHEROID_WGS84;
    if (srid != SRID_UNKNOWN && srid != SRID_WGS84) {
        TRY(srid_spheroid(r, srid, &s));
    }
    *out = use_spheroid ? s : (Spheroid){globe_mean_radius(s), 0};
    return ST_OK;
}

/* The haversine formula, but not towards the antipode, where it loses digits, nor for a latitude beyond a pole. */
double globe_angle(Vertex a, Vertex b)
{
    const double north = sin((b.y - a.y) * (DEGREE / 2)), east = sin((b.x - a.x) * (DEGREE / 2));
    const double narrowing = cos(a.y * DEGREE) * cos(b.y * DEGREE), haversine = north * north + narrowing * east * east;
    const double angle =
        narrowing >= 0 && haversine < 0.9 ? 2 * asin(sqrt(haversine)) : sphere_angle(sphere_place(a), sphere_place(b));
    return angle <= SPHERE_TOLERANCE ? 0 : angle;
}

Status globe_metres(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out)
{
    double azimuth = 0;
    if (s.flattening == 0) {
        *out = s.radius * globe_angle(a, b);
    } else {
        TRY(geodesic_between(r, s, fabs(a.y) > 90 ? sphere_degrees(sphere_place(a)) : a,
                             fabs(b.y) > 90 ? sphere_degrees(sphere_place(b)) : b, out, &azimuth));
    }
    return ctx_work(r->cx, GEODESIC_STEPS);
}

/* ---- sizes ---- */

static Status add_length(RowCall *r, Geom *path, PathRole role, void *spheroid)
{
    (void)role;
    for (uint32_t i = 1; i < path->n; i++) {
        const Vertex a = geom_vertex(path, i - 1), b = geom_vertex(path, i);
        double metres = 0;
        TRY(globe_metres(r, *(Spheroid *)spheroid, a, b, &metres));
        r->value.f64 += hypot(metres, b.z - a.z);
    }
    return ST_OK;
}

static Status add_area(RowCall *r, Geom *ring, PathRole role, void *spheroid)
{
    double area = 0;
    TRY(geodesic_area(r, *(Spheroid *)spheroid, ring, &area));
    r->value.f64 += role == PATH_SHELL ? area : -area;
    return ST_OK;
}

static Status give_sum(RowCall *r, unsigned roles, PathFn *add, Spheroid s)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.f64 = 0;
    return shape_walk(r, &g, roles, add, &s);
}

/* As in PostGIS, both the length and the perimeter of a GeometryCollection count its lines and its rings. */
static Status give_length(RowCall *r, unsigned roles)
{
    Spheroid s;
    TRY(globe_of_arg(r, flag_arg(r, 1), &s));
    return give_sum(r, stored_kind(row_str(r, 0)) == GEOM_COLLECTION ? PATH_EDGES : roles, add_length, s);
}

ROW_FN(geography_length)
{
    return give_length(r, PATH_LINE);
}

ROW_FN(geography_perimeter)
{
    return give_length(r, PATH_RINGS);
}

ROW_FN(length_spheroid)
{
    return give_sum(r, PATH_EDGES, add_length, spheroid_arg(r, 1));
}

ROW_FN(geography_area)
{
    Spheroid s;
    TRY(globe_of_arg(r, flag_arg(r, 1), &s));
    return give_sum(r, PATH_RINGS, add_area, s);
}

/* ---- directions, in radians clockwise from north ---- */

ROW_FN(geography_azimuth)
{
    Spheroid s;
    Vertex a, b;
    double metres = 0, degrees = 0;
    TRY(vertex_arg(r, 0, &a));
    TRY(vertex_arg(r, 1, &b));
    TRY(args_same_srid(r));
    TRY(globe_of_arg(r, true, &s));
    TRY(geodesic_between(r, s, a, b, &metres, &degrees));
    r->value.f64 = degrees < 0 ? degrees * DEGREE + 2 * M_PI : fabs(degrees) * DEGREE;
    r->is_null = a.x == b.x && a.y == b.y;
    return ST_OK;
}

/* A NULL azimuth is north. */
ROW_FN(geography_project)
{
    if (r->args[0] == NULL || r->args[1] == NULL) {
        return row_give_null(r);
    }
    const double metres = row_f64(r, 1), azimuth = number_arg_or(r, 2, 0) / DEGREE;
    Spheroid s;
    Vertex v;
    TRY(vertex_arg(r, 0, &v));
    TRY(globe_of_arg(r, true, &s));
    if (metres == 0) {
        return row_give(r, row_str(r, 0));
    }
    if (!(fabs(metres) <= M_PI * globe_mean_radius(s)) || !isfinite(azimuth)) {
        return GEOM_INVALID(r->cx, "st_project needs a finite azimuth, and goes at most halfway around the globe");
    }
    TRY(geodesic_project(r, s, v, azimuth, metres, &v));
    return shape_give(r, &(Geom){.srid = stored_srid(row_str(r, 0))}, GEOM_POINT, &v, 1);
}

/* ---- the centroid ---- */

typedef struct Centroid {
    Spheroid spheroid;
    size_t n;
    Vertex first;
    Vec3 weighted, plain; /* sums of places; the plain one serves if there is no length or area */
} Centroid;

/*
 * Adds one edge to the weighted sum of a centroid. As in PostGIS, a ring's edge weighs as much as its triangle with the
 * first vertex, also where that lies outside.
 */
static Status weigh_edge(RowCall *r, Centroid *c, PathRole role, Vertex a, Vertex b)
{
    Vec3 centre = v3_add(sphere_place(a), 1, sphere_place(b));
    double weight = 0;
    if (role == PATH_LINE) {
        TRY(globe_metres(r, c->spheroid, a, b, &weight));
    } else {
        const Ordinate corners[] = {a.x, a.y, b.x, b.y, c->first.x, c->first.y, a.x, a.y};
        TRY(geodesic_area(r, c->spheroid, &(Geom){.kind = GEOM_LINE, .n = 4, .ordinates = corners}, &weight));
        centre = v3_unit(v3_add(centre, 1, sphere_place(c->first)));
    }
    c->weighted = v3_add(c->weighted, weight, centre);
    return ST_OK;
}

static Status weigh_path(RowCall *r, Geom *path, PathRole role, void *arg)
{
    Centroid *c = arg;
    for (uint32_t i = 0; i < path->n; i++) {
        const Vertex v = geom_vertex(path, i);
        c->first = c->n++ == 0 ? v : c->first;
        c->plain = v3_add(c->plain, 1, sphere_place(v));
        if (i > 0) {
            TRY(weigh_edge(r, c, role, geom_vertex(path, i - 1), v));
        }
        TRY(ctx_work(r->cx, GEODESIC_STEPS));
    }
    return ST_OK;
}

ROW_FN(geography_centroid)
{
    Centroid c = {0};
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const Geom flat = {.kind = GEOM_COLLECTION, .srid = g.srid};
    if (geom_vertex_count(&g) == 0) {
        return geom_give(r, &flat);
    }
    if (g.kind == GEOM_POINT) {
        return geom_give(r, &g);
    }
    if (g.kind == GEOM_COLLECTION) {
        return shape_wrong_kind(r, "geography of one kind", g.kind);
    }
    TRY(globe_of_arg(r, flag_arg(r, 1), &c.spheroid));
    TRY(shape_walk(r, &g, PATH_ALL, weigh_path, &c));
    const Vertex centre = sphere_degrees(v3_length(c.weighted) > 0 ? c.weighted : c.plain);
    return shape_give(r, &flat, GEOM_POINT, &centre, 1);
}

KERNEL_LIST(gis_geography_kernels, K("gis_geography_length", k_geography_length),
            K("gis_geography_perimeter", k_geography_perimeter), K("gis_length_spheroid", k_length_spheroid),
            K("gis_geography_area", k_geography_area), K("gis_geography_azimuth", k_geography_azimuth),
            K("gis_geography_project", k_geography_project), K("gis_geography_centroid", k_geography_centroid))
