/*
 * types/extensions/postgis/measures/along.c: places along lines: by a fraction of the length, and at even steps.
 */
#include "types/extensions/postgis/measures/edges.h"
#include "types/extensions/postgis/measures/geography.h"

static double edge_length(const Geom *line, uint32_t i)
{
    return vertex_distance(geom_vertex(line, i), geom_vertex(line, i + 1));
}

static double length_of(const Geom *g)
{
    double length = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        length += geom_has_parts(g) ? length_of(&g->parts[i]) : i > 0 ? edge_length(g, i - 1) : 0;
    }
    return length;
}

static Status check_fractions(RowCall *r, double from, double to)
{
    if (!(from >= 0 && from <= 1 && to >= 0 && to <= 1)) {
        return GEOM_INVALID(r->cx, "a fraction of a line must be between 0 and 1");
    }
    return from <= to ? ST_OK : GEOM_INVALID(r->cx, "a piece of a line cannot end before it starts");
}

/*
 * Returns the first point at this distance along a line, which must not be empty. *out_next is the first vertex that is
 * not before it.
 */
static Vertex place_at(const Geom *line, double distance, uint32_t *out_next)
{
    double passed = 0;
    uint32_t i = 0;
    for (; i + 1 < line->n && passed < distance; i++) {
        const double length = edge_length(line, i);
        if (passed + length > distance) {
            *out_next = i + 1;
            return vertex_between(geom_vertex(line, i), geom_vertex(line, i + 1), (distance - passed) / length);
        }
        passed += length;
    }
    *out_next = i;
    return geom_vertex(line, i);
}

ROW_FN(line_interpolate_point)
{
    const double fraction = row_f64(r, 1);
    Geom line;
    uint32_t next = 0;
    TRY(check_fractions(r, fraction, 1));
    TRY(arg_of_kind(r, 0, GEOM_LINE, &line));
    if (line.n == 0) {
        return shape_give(r, &line, GEOM_POINT, NULL, 0);
    }
    const Vertex v = place_at(&line, fraction == 1 ? HUGE_VAL : fraction * length_of(&line), &next);
    return shape_give(r, &line, GEOM_POINT, &v, 1);
}

ROW_FN(line_locate_point)
{
    Geom line;
    Vertex point;
    double least = HUGE_VAL, passed = 0, found = 0;
    TRY(arg_of_kind(r, 0, GEOM_LINE, &line));
    TRY(vertex_arg(r, 1, &point));
    for (uint32_t i = 0; i + 1 < line.n; i++) {
        const Vec3 a = v3_flat(geom_vertex(&line, i)), b = v3_flat(geom_vertex(&line, i + 1));
        const Vec3 foot = segment_nearest(a, b, v3_flat(point));
        const double distance = v3_distance(foot, v3_flat(point));
        if (distance < least) {
            least = distance;
            found = passed + v3_distance(a, foot);
        }
        passed += v3_distance(a, b);
    }
    r->value.f64 = passed > 0 ? fmin(found / passed, 1) : line.n > 0;
    return args_same_srid(r);
}

/*
 * Extracts the piece of a line between two distances, without repeated vertices. It is a point if one vertex remains.
 */
static Status cut_line(RowCall *r, Geom line, double from, double to, Geom *out)
{
    uint32_t first = 0, last = 0;
    const Vertex start = place_at(&line, from, &first), end = place_at(&line, to, &last);
    *out = geom_like(&line, GEOM_LINE);
    TRY(geom_reserve(r, out, (size_t)last + 2));
    geom_add_vertex(out, start);
    for (uint32_t i = first; i <= last; i++) {
        const Vertex v = i < last ? geom_vertex(&line, i) : end;
        if (!vertex_equal(v, geom_vertex(out, out->n - 1))) {
            geom_add_vertex(out, v);
        }
    }
    out->kind = out->n == 1 ? GEOM_POINT : GEOM_LINE;
    return ST_OK;
}

static Status cut_lines(RowCall *r, Geom *io, double from, double to)
{
    double passed = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < io->n; i++) {
        const double end = passed + length_of(&io->parts[i]);
        if (io->parts[i].n > 0 && from <= end && to >= passed) {
            TRY(cut_line(r, io->parts[i], from < end ? from - passed : HUGE_VAL, to < end ? to - passed : HUGE_VAL,
                         &io->parts[kept]));
            io->kind = io->parts[kept++].kind == GEOM_POINT ? GEOM_COLLECTION : io->kind;
        }
        passed = end;
    }
    io->n = kept;
    return ST_OK;
}

ROW_FN(line_substring)
{
    Geom g;
    TRY(check_fractions(r, row_f64(r, 1), row_f64(r, 2)));
    TRY(geom_arg(r, 0, &g));
    if (g.kind != GEOM_LINE && g.kind != GEOM_MULTILINE) {
        return shape_wrong_kind(r, "LineString or MultiLineString", g.kind);
    }
    if (geom_vertex_count(&g) == 0) {
        return row_give_null(r);
    }
    const double length = length_of(&g), from = row_f64(r, 1) * length, to = row_f64(r, 2) * length;
    if (g.kind == GEOM_LINE) {
        TRY(cut_line(r, g, from, to, &g));
    } else {
        TRY(cut_lines(r, &g, from, to));
    }
    return geom_give(r, &g);
}

/* ---- even steps ---- */

typedef struct Steps {
    Space space;
    double longest; /* on the sphere, an angle */
} Steps;

/* An arc is halved until it is short enough. A repeated vertex takes no step. */
static double count_steps(const Steps *steps, const Geom *line, uint32_t i)
{
    const Vertex a = geom_vertex(line, i), b = geom_vertex(line, i + 1);
    const double n = steps->space == ON_SPHERE
                         ? exp2(ceil(log2(sphere_angle(sphere_place(a), sphere_place(b)) / steps->longest)))
                         : ceil(vertex_distance(a, b) / steps->longest);
    return n > 1 ? n : !vertex_equal(a, b);
}

/* Divides the edge from `a` to `b` into n equal steps, and appends the end of each to *io. */
static Status add_steps(RowCall *r, Space space, Vertex a, Vertex b, uint32_t n, Geom *io)
{
    Vec3 start = {0}, ahead = {0};
    double angle = 0;
    if (space == ON_SPHERE) {
        const Vec3 end = sphere_place(b);
        start = sphere_place(a);
        TRY(arc_check(r->cx, start, end));
        ahead = v3_cross(arc_normal(start, end), start);
        angle = sphere_angle(start, end);
    }
    for (uint32_t i = 1; i <= n; i++) {
        const double share = (double)i / n;
        Vertex v = vertex_between(a, b, share);
        if (space == ON_SPHERE) {
            const Vertex on_arc =
                sphere_degrees(v3_add(v3_times(start, cos(angle * share)), sin(angle * share), ahead));
            v.x = on_arc.x;
            v.y = on_arc.y;
        }
        geom_add_vertex(io, i < n ? v : b);
        TRY(ctx_work(r->cx, sizeof v));
    }
    return ST_OK;
}

/* Adds vertices to a path so that no edge is longer than the limit in `arg`, for ST_Segmentize. */
static Status segmentize(RowCall *r, Geom *path, PathRole role, void *arg)
{
    const Steps *steps = arg;
    const Geom from = *path;
    double n = 1;
    if (!(steps->longest > 0)) {
        return GEOM_INVALID(r->cx, "the greatest length of a segment must be positive");
    }
    for (uint32_t i = 0; i + 1 < from.n; i++) {
        n += count_steps(steps, &from, i);
        TRY(ctx_work(r->cx, sizeof(Vertex)));
    }
    if (n < path_vertices_min(role)) {
        return ST_OK;
    }
    path->n = 0;
    TRY(geom_reserve(r, path, (size_t)fmin(n, UINT32_MAX)));
    geom_add_vertex(path, geom_vertex(&from, 0));
    for (uint32_t i = 0; i + 1 < from.n; i++) {
        TRY(add_steps(r, steps->space, geom_vertex(&from, i), geom_vertex(&from, i + 1),
                      (uint32_t)count_steps(steps, &from, i), path));
    }
    return ST_OK;
}

ROW_FN(segmentize)
{
    return shape_give_changed(r, PATH_EDGES, segmentize, &(Steps){IN_PLANE, row_f64(r, 1)});
}

ROW_FN(geography_segmentize)
{
    Spheroid sphere;
    TRY(globe_of_arg(r, false, &sphere));
    return shape_give_changed(r, PATH_EDGES, segmentize, &(Steps){ON_SPHERE, row_f64(r, 1) / sphere.radius});
}

KERNEL_LIST(gis_along_kernels, K("gis_line_interpolate_point", k_line_interpolate_point),
            K("gis_line_locate_point", k_line_locate_point), K("gis_line_substring", k_line_substring),
            K("gis_segmentize", k_segmentize), K("gis_geography_segmentize", k_geography_segmentize))
