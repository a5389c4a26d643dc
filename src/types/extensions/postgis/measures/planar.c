/*
 * types/extensions/postgis/measures/planar.c: distances, lengths and areas of geometries, in their own units.
 */
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* ---- distances. An empty geometry has none, nor has one without a finite vertex. ---- */

static Status nearest_of_args(RowCall *r, Space space, double enough, double limit, Nearest *out)
{
    EdgeTree *trees[2];
    *out = (Nearest){.distance = HUGE_VAL};
    TRY(args_same_srid(r));
    if (args_have_empty(r)) {
        return ST_OK;
    }
    TRY(edges_of_args(r, space, trees));
    return edges_nearest(trees, enough, limit, out);
}

static Status give_distance(RowCall *r, Space space)
{
    Nearest nearest;
    TRY(nearest_of_args(r, space, 0, HUGE_VAL, &nearest));
    r->value.f64 = nearest.distance;
    r->is_null = isinf(nearest.distance);
    return ST_OK;
}

static Status any_distance(RowCall *r)
{
    return give_distance(r, IN_PLANE);
}

static Status any_dwithin(RowCall *r)
{
    const double limit = row_f64(r, 2);
    Nearest nearest;
    if (limit < 0) {
        return GEOM_INVALID(r->cx, "the distance of st_dwithin must not be negative");
    }
    TRY(nearest_of_args(r, IN_PLANE, limit, limit, &nearest));
    r->value.b = isfinite(nearest.distance) && nearest.distance <= limit;
    return ST_OK;
}

/* Infinite unless they are two points with one SRID. */
static inline double point_distance(Str a, Str b)
{
    const Ordinate *p = stored_point(a), *q = stored_point(b);
    if (p == NULL || q == NULL || stored_srid(a) != stored_srid(b)) {
        return HUGE_VAL;
    }
    return vertex_distance((Vertex){.x = p[0], .y = p[1]}, (Vertex){.x = q[0], .y = q[1]});
}

KERNEL2(k_distance, StrView, StrView, double, {
    r = point_distance(strview_str(&a), strview_str(&b));
    BY_ROW_UNLESS(r < HUGE_VAL, any_distance);
})

KERNEL3(k_dwithin, StrView, StrView, double, uint8_t, {
    const double distance = point_distance(strview_str(&a), strview_str(&b));
    BY_ROW_UNLESS(distance < HUGE_VAL && c >= 0, any_dwithin);
    r = distance <= c;
})

/* A geometry without Z is at every height. */
ROW_FN(distance_3d)
{
    return give_distance(r, stored_dims(row_str(r, 0)) & stored_dims(row_str(r, 1)) & GEOM_Z ? IN_SPACE : IN_PLANE);
}

static Status give_nearest(RowCall *r, GeomKind kind)
{
    Nearest n;
    TRY(nearest_of_args(r, IN_PLANE, -1, HUGE_VAL, &n));
    const Vertex ends[] = {{.x = n.on[0].x, .y = n.on[0].y}, {.x = n.on[1].x, .y = n.on[1].y}};
    r->is_null = isinf(n.distance);
    return shape_give(r, &(Geom){.srid = stored_srid(row_str(r, 0))}, kind, ends, kind == GEOM_LINE ? 2 : 1);
}

ROW_FN(closest_point)
{
    return give_nearest(r, GEOM_POINT);
}

ROW_FN(shortest_line)
{
    return give_nearest(r, GEOM_LINE);
}

ROW_FN(azimuth)
{
    Vertex a, b;
    TRY(vertex_arg(r, 0, &a));
    TRY(vertex_arg(r, 1, &b));
    r->is_null = a.x == b.x && a.y == b.y;
    r->value.f64 = fmod(2 * M_PI + M_PI / 2 - atan2(b.y - a.y, b.x - a.x), 2 * M_PI);
    return args_same_srid(r);
}

/* ---- sizes ---- */

static Status add_length(RowCall *r, Geom *path, PathRole role, void *space)
{
    (void)role;
    double length = 0;
    for (uint32_t i = 1; i < path->n; i++) {
        const Vertex a = geom_vertex(path, i - 1), b = geom_vertex(path, i);
        length += v3_length((Vec3){{a.x - b.x, a.y - b.y, *(Space *)space == IN_SPACE ? a.z - b.z : 0}});
    }
    r->value.f64 += length;
    return ST_OK;
}

static Status add_area(RowCall *r, Geom *ring, PathRole role, void *arg)
{
    (void)arg;
    r->value.f64 += copysign(shape_ring_area(ring), role == PATH_SHELL ? 1 : -1);
    return ST_OK;
}

static Status give_sum(RowCall *r, unsigned roles, PathFn *add, Space space)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.f64 = 0;
    return shape_walk(r, &g, roles, add, &space);
}

ROW_FN(length)
{
    return give_sum(r, PATH_LINE, add_length, IN_PLANE);
}

ROW_FN(length_3d)
{
    return give_sum(r, PATH_LINE, add_length, IN_SPACE);
}

ROW_FN(perimeter)
{
    return give_sum(r, PATH_RINGS, add_length, IN_PLANE);
}

ROW_FN(perimeter_3d)
{
    return give_sum(r, PATH_RINGS, add_length, IN_SPACE);
}

ROW_FN(area)
{
    return give_sum(r, PATH_RINGS, add_area, IN_PLANE);
}

KERNEL_LIST(gis_planar_kernels, K("gis_distance", k_distance, KERNEL_SITE),
            K("gis_distance_knn", k_distance, KERNEL_SITE), K("gis_dwithin", k_dwithin, KERNEL_SITE),
            K("gis_distance_3d", k_distance_3d, KERNEL_SITE), K("gis_closest_point", k_closest_point, KERNEL_SITE),
            K("gis_shortest_line", k_shortest_line, KERNEL_SITE), K("gis_azimuth", k_azimuth),
            K("gis_length", k_length), K("gis_length_3d", k_length_3d), K("gis_perimeter", k_perimeter),
            K("gis_perimeter_3d", k_perimeter_3d), K("gis_area", k_area))
