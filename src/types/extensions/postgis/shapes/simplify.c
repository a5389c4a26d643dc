/*
 * types/extensions/postgis/shapes/simplify.c: functions that drop vertices, and the parts that collapse.
 */
#include "base/sort.h"
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/shapes/shapes.h"

/* Removes the empty parts of *io at all depths. A polygon whose outer ring is empty loses all rings. */
static void drop_empty_parts(Geom *io)
{
    uint32_t kept = 0;
    if (!geom_has_parts(io)) {
        return;
    }
    for (uint32_t i = 0; i < io->n && (io->kind != GEOM_POLYGON || io->parts[0].n > 0); i++) {
        drop_empty_parts(&io->parts[i]);
        if (io->parts[i].n > 0) {
            io->parts[kept++] = io->parts[i];
        }
    }
    io->n = kept;
}

/* ---- ST_SnapToGrid ---- */

typedef struct Grid {
    Vertex origin, size;
} Grid;

static double snap(double v, double origin, double size)
{
    return size > 0 ? rint((v - origin) / size) * size + origin : v;
}

static Status snap_path(RowCall *r, Geom *path, PathRole role, void *grid)
{
    const Vertex o = ((Grid *)grid)->origin, s = ((Grid *)grid)->size;
    const Geom from = *path;
    Vertex last = {0};
    path->n = 0;
    TRY(geom_reserve(r, path, from.n));
    for (uint32_t i = 0; i < from.n; i++) {
        const Vertex v = geom_vertex(&from, i);
        const Vertex to = {snap(v.x, o.x, s.x), snap(v.y, o.y, s.y), snap(v.z, o.z, s.z), snap(v.m, o.m, s.m)};
        if (i == 0 || !vertex_equal(to, last)) {
            geom_add_vertex(path, to);
        }
        last = to;
    }
    if (path->n < path_vertices_min(role)) {
        path->n = 0;
    }
    return ST_OK;
}

static Status give_snapped(RowCall *r, Grid grid)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (geom_vertex_count(&g) > 0 && !vertex_equal(grid.size, (Vertex){0})) {
        TRY(shape_walk(r, &g, PATH_ALL, snap_path, &grid));
        drop_empty_parts(&g);
    }
    return geom_give(r, &g);
}

/* One size, two sizes, or an origin and two sizes. */
ROW_FN(snap_to_grid)
{
    const Vertex first = {.x = row_f64(r, 1), .y = number_arg_or(r, 2, row_f64(r, 1))};
    return give_snapped(r, r->n_args > 3 ? (Grid){first, {.x = row_f64(r, 3), .y = row_f64(r, 4)}}
                                         : (Grid){.size = first});
}

ROW_FN(snap_to_grid_4d)
{
    Grid grid = {.size = {row_f64(r, 2), row_f64(r, 3), row_f64(r, 4), row_f64(r, 5)}};
    TRY(vertex_arg(r, 1, &grid.origin));
    return give_snapped(r, grid);
}

/* ---- ST_Simplify: Douglas and Peucker (1973) ---- */

/*
 * Returns the first vertex between two others that is farthest from their segment, or `first` if the square of that
 * distance is not above `least`. The squares are scaled in place of a division, so that equal distances on a grid
 * compare as equal.
 */
static uint32_t farthest(const Geom *path, uint32_t first, uint32_t last, double least)
{
    const Vec3 a = v3_flat(geom_vertex(path, first)), b = v3_flat(geom_vertex(path, last)), along = v3_minus(b, a);
    const double whole = v3_dot(along, along), scale = whole > 0 ? whole : 1;
    double most = least * scale;
    uint32_t found = first;
    for (uint32_t i = first + 1; i < last; i++) {
        const Vec3 v = v3_flat(geom_vertex(path, i));
        const double reached = v3_dot(v3_minus(v, a), along), aside = v3_cross(v3_minus(v, a), along).z;
        const Vec3 from_end = v3_minus(v, reached > 0 ? b : a);
        const double square = reached > 0 && reached < whole ? aside * aside : v3_dot(from_end, from_end) * scale;
        if (square > most) {
            most = square;
            found = i;
        }
    }
    return found;
}

/*
 * Simplifies one path with the Douglas-Peucker algorithm, for ST_Simplify. A path that keeps too few vertices becomes
 * empty.
 */
static Status simplify_path(RowCall *r, Geom *path, PathRole role, void *arg)
{
    (void)arg;
    const double tolerance = row_f64(r, 1);
    const uint32_t needed = flag_arg(r, 2) && role != PATH_HOLE ? path_vertices_min(role) : 0;
    const Geom from = *path;
    uint32_t *ahead = row_alloc(r, from.n, sizeof *ahead); /* a stack of kept vertices, the next one on top */
    if (ahead == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    path->n = 0;
    TRY(geom_reserve(r, path, (size_t)from.n + 1));
    geom_add_vertex(path, geom_vertex(&from, 0));
    ahead[0] = from.n - 1;
    for (uint32_t at = 0, n = 1; n > 0;) {
        const uint32_t next = ahead[n - 1];
        const uint32_t split = farthest(&from, at, next, path->n + n < needed ? -1 : tolerance * tolerance);
        TRY(ctx_work(r->cx, next - at));
        if (split != at) {
            ahead[n++] = split;
        } else {
            at = ahead[--n];
            geom_add_vertex(path, geom_vertex(&from, at));
        }
    }
    const bool is_dot = path->n == 2 && vertex_distance(geom_vertex(path, 0), geom_vertex(path, 1)) == 0;
    if (path->n < path_vertices_min(role) || (is_dot && needed == 0)) {
        path->n = 0;
    }
    return ST_OK;
}

ROW_FN(simplify)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const size_t before = geom_vertex_count(&g);
    TRY(shape_walk(r, &g, PATH_EDGES, simplify_path, NULL));
    if (geom_vertex_count(&g) != before) {
        drop_empty_parts(&g);
        r->is_null = g.n == 0;
    }
    return geom_give(r, &g);
}

/* ---- ST_RemoveRepeatedPoints ---- */

/* Removes vertices that repeat within the tolerance. Both ends stay, and so do as many vertices as the path needs. */
static Status thin_path(RowCall *r, Geom *path, PathRole role, void *arg)
{
    (void)arg;
    const double tolerance = row_f64(r, 1);
    const Geom from = *path;
    path->n = 1;
    TRY(geom_reserve(r, path, from.n));
    for (uint32_t i = 1; i < from.n; i++) {
        const Vertex v = geom_vertex(&from, i), last = geom_vertex(path, path->n - 1);
        const bool repeats = tolerance > 0 ? vertex_distance(v, last) <= tolerance : vertex_equal(v, last);
        if (!repeats || path->n + from.n - i <= path_vertices_min(role)) {
            geom_add_vertex(path, v);
        } else if (i + 1 == from.n) {
            path->n--;
            geom_add_vertex(path, v);
        }
    }
    return ST_OK;
}

/* Orders points by one axis, then by the other, and then as they were stored. NaN comes last. */
static int compare_points(const void *a, const void *b, void *first_axis)
{
    const Ordinate *p = ((const Geom *)a)->ordinates, *q = ((const Geom *)b)->ordinates;
    for (int turn = 0, d = *(int *)first_axis; turn < 2; turn++, d = !d) {
        const int order = (p[d] > q[d] || isnan(p[d])) - (p[d] < q[d] || isnan(q[d]));
        if (order != 0) {
            return order;
        }
    }
    return (p > q) - (p < q);
}

typedef struct Thinning {
    EdgeTree tree;
    Geom *points;
    const Vec3 *kept;
    double tolerance;
} Thinning;

static Status clear_if_near(void *arg, const Edge *point)
{
    Thinning *t = arg;
    if (point->a > t->kept && v3_distance(*point->a, *t->kept) <= t->tolerance) {
        t->points[point->a - t->tree.vertices].n = 0;
    }
    return ST_OK;
}

/*
 * Removes the points of each multipoint that repeat within the tolerance. As in PostGIS, the lowest of near points
 * stays, and the result is ordered by x.
 */
static Status thin_multipoints(RowCall *r, Geom *io)
{
    for (uint32_t i = 0; io->kind == GEOM_COLLECTION && i < io->n; i++) {
        TRY(thin_multipoints(r, &io->parts[i]));
    }
    if (io->kind != GEOM_MULTIPOINT || geom_vertex_count(io) == 0) {
        return ST_OK;
    }
    Thinning t = {.points = io->parts, .tolerance = fmax(row_f64(r, 1), 0)};
    drop_empty_parts(io);
    TRY(sort_array(r->cx, io->parts, io->n, sizeof(Geom), compare_points, &(int){1}));
    TRY(edges_build(r, io, IN_PLANE, &t.tree));
    for (uint32_t i = 0; i < io->n; i++) {
        t.kept = &t.tree.vertices[i];
        if (io->parts[i].n > 0) {
            TRY(edges_search(&t.tree, &(EdgeSearch){bounds_of(t.kept, 1), &t.tolerance, clear_if_near, &t}));
        }
    }
    drop_empty_parts(io);
    return sort_array(r->cx, io->parts, io->n, sizeof(Geom), compare_points, &(int){0});
}

ROW_FN(remove_repeated_points)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const size_t before = geom_vertex_count(&g);
    TRY(shape_walk(r, &g, PATH_EDGES, thin_path, NULL));
    TRY(thin_multipoints(r, &g));
    if (geom_vertex_count(&g) == before) {
        return row_give(r, row_str(r, 0));
    }
    drop_empty_parts(&g);
    return geom_give(r, &g);
}

KERNEL_LIST(gis_simplify_kernels, K("gis_snap_to_grid", k_snap_to_grid), K("gis_snap_to_grid_4d", k_snap_to_grid_4d),
            K("gis_simplify", k_simplify), K("gis_remove_repeated_points", k_remove_repeated_points))
