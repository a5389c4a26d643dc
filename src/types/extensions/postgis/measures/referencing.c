/*
 * types/extensions/postgis/measures/referencing.c: linear referencing, which finds places by their measure M.
 */
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/shapes/shapes.h"

static Status measured_arg(RowCall *r, Geom *out)
{
    TRY(geom_arg(r, 0, out));
    if ((out->dims & GEOM_M) == 0) {
        return GEOM_INVALID(r->cx, "%s takes a geometry with measures", r->fx->call->fn->name);
    }
    return ST_OK;
}

/* Returns the place on the edge that has this measure. The measures of its ends must differ. */
static Vertex vertex_at_measure(Vertex a, Vertex b, double m)
{
    Vertex v = vertex_between(a, b, (m - a.m) / (b.m - a.m));
    v.m = m;
    return m == a.m ? a : m == b.m ? b : v;
}

static Status add_point(RowCall *r, PartList *io, Vertex v)
{
    Geom point = geom_like(&io->all, GEOM_POINT);
    TRY(geom_reserve(r, &point, 1));
    geom_add_vertex(&point, v);
    return parts_add(r, io, &point);
}

/* ---- ST_AddMeasure ---- */

static double length_of(const Geom *line)
{
    double length = 0;
    for (uint32_t i = 1; i < line->n; i++) {
        length += vertex_distance(geom_vertex(line, i - 1), geom_vertex(line, i));
    }
    return length;
}

/* A line without length gets the measures in equal steps. */
static Status measure_line(RowCall *r, Geom *io, double from, double to)
{
    const Geom line = *io;
    const double length = length_of(&line);
    double reached = 0;
    *io = geom_like(&line, GEOM_LINE);
    io->dims |= GEOM_M;
    TRY(geom_reserve(r, io, line.n));
    for (uint32_t i = 0; i < line.n; i++) {
        Vertex v = geom_vertex(&line, i);
        reached += i > 0 ? vertex_distance(geom_vertex(&line, i - 1), v) : 0;
        v.m = from + (length > 0 ? (to - from) * reached / length : i > 0 ? (to - from) * i / (line.n - 1) : 0);
        geom_add_vertex(io, v);
    }
    return ST_OK;
}

ROW_FN(add_measure)
{
    const double from = row_f64(r, 1), range = row_f64(r, 2) - from;
    double length = 0, reached = 0;
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (g.kind == GEOM_LINE) {
        TRY(measure_line(r, &g, from, row_f64(r, 2)));
        return geom_give(r, &g);
    }
    if (g.kind != GEOM_MULTILINE) {
        return shape_wrong_kind(r, "line", g.kind);
    }
    g.dims |= GEOM_M;
    for (uint32_t i = 0; i < g.n; i++) {
        length += length_of(&g.parts[i]);
    }
    for (uint32_t i = 0; i < g.n; i++) {
        const double start = from + range * reached / length;
        reached += length_of(&g.parts[i]);
        TRY(measure_line(r, &g.parts[i], start, from + range * reached / length));
    }
    return geom_give(r, &g);
}

/* ---- ST_LocateAlong ---- */

/* An edge that has the measure everywhere gives its middle. A positive offset is to the left. */
static Vertex place_on_edge(Vertex a, Vertex b, double m, double offset)
{
    if (vertex_equal(a, b)) {
        return a;
    }
    Vertex v = a.m == b.m ? vertex_between(a, b, 0.5) : vertex_at_measure(a, b, m);
    if (offset != 0) {
        const double angle = atan2(b.y - a.y, b.x - a.x);
        v.x -= sin(angle) * offset;
        v.y += cos(angle) * offset;
    }
    return v;
}

/* The measure is the call's second argument, and the offset its last. */
static Status add_places(RowCall *r, Geom *path, PathRole role, void *list)
{
    const double m = row_f64(r, 1), offset = row_f64(r, r->n_args - 1), same_within = 1e-12;
    Vertex last = {.x = NAN};
    if (role == PATH_POINT) {
        return fabs(geom_vertex(path, 0).m - m) <= same_within ? parts_add(r, list, path) : ST_OK;
    }
    for (uint32_t i = 1; i < path->n; i++) {
        const Vertex a = geom_vertex(path, i - 1), b = geom_vertex(path, i);
        if (!((a.m <= m && m <= b.m) || (b.m <= m && m <= a.m))) {
            continue;
        }
        const Vertex v = place_on_edge(a, b, m, offset);
        if (!vertex_equal(v, last)) {
            TRY(add_point(r, list, v));
        }
        last = v;
    }
    return ST_OK;
}

/* (geometry, measure, leftrightoffset) */
ROW_FN(locate_along)
{
    Geom g;
    TRY(measured_arg(r, &g));
    if (g.kind == GEOM_POLYGON || g.kind >= GEOM_MULTIPOLYGON) {
        return shape_wrong_kind(r, "point or line", g.kind);
    }
    if (g.kind == GEOM_MULTILINE && g.n == 0) {
        return row_give_null(r);
    }
    PartList places = {.all = geom_like(&g, GEOM_MULTIPOINT)};
    TRY(shape_walk(r, &g, PATH_ALL, add_places, &places));
    return geom_give(r, &places.all);
}

/* ---- ST_LocateBetween ---- */

typedef struct Clip {
    double low, high;
    PartList pieces;
} Clip;

/* Returns -1 for a measure below the range, 0 for one in it, and 1 for any other. */
static int zone_of(const Clip *c, Vertex v)
{
    return v.m < c->low ? -1 : !(v.m <= c->high);
}

/* Appends at most two vertices: where the edge that ends at vertex i enters the range, and where it ends in it. */
static void add_inner_part(const Clip *c, const Geom *path, uint32_t i, Geom *io)
{
    const Vertex a = geom_vertex(path, i > 0 ? i - 1 : 0), b = geom_vertex(path, i);
    const int from = zone_of(c, a), to = zone_of(c, b);
    if (from != 0 && from != to) {
        path_add_distinct(io, vertex_at_measure(a, b, from < 0 ? c->low : c->high));
    }
    if (to == 0) {
        path_add_distinct(io, b);
    } else if (from != to) {
        path_add_distinct(io, vertex_at_measure(a, b, to < 0 ? c->low : c->high));
    }
}

static Status clip_line(RowCall *r, Clip *c, const Geom *line)
{
    Geom piece = geom_like(line, GEOM_LINE);
    TRY(geom_reserve(r, &piece, 2 * (size_t)line->n)); /* All pieces lie in this room, one after the other. */
    for (uint32_t i = 0; i < line->n; i++) {
        add_inner_part(c, line, i, &piece);
        if (piece.n > 0 && (i + 1 == line->n || zone_of(c, geom_vertex(line, i)) != 0)) {
            piece.kind = piece.n == 1 ? GEOM_POINT : GEOM_LINE;
            TRY(parts_add(r, &c->pieces, &piece));
            piece.ordinates += (size_t)piece.n * geom_stride(piece.dims);
            piece.n = 0;
        }
    }
    return ST_OK;
}

/* Clips each ring as Sutherland and Hodgman do, so the result need not be valid. */
static Status clip_polygon(RowCall *r, Clip *c, const Geom *polygon)
{
    Geom result = geom_like(polygon, GEOM_POLYGON);
    TRY(geom_reserve(r, &result, polygon->n));
    for (uint32_t k = 0; k < polygon->n && (k == 0 || result.n > 0); k++) {
        Geom ring = geom_like(polygon, GEOM_LINE);
        TRY(geom_reserve(r, &ring, 2 * (size_t)polygon->parts[k].n + 1));
        for (uint32_t i = 0; i < polygon->parts[k].n; i++) {
            add_inner_part(c, &polygon->parts[k], i, &ring);
        }
        if (ring.n > 0) {
            path_add_distinct(&ring, geom_vertex(&ring, 0));
        }
        if (ring.n >= path_vertices_min(PATH_SHELL)) {
            result.parts[result.n++] = ring;
        }
    }
    return result.n > 0 ? parts_add(r, &c->pieces, &result) : ST_OK;
}

/* Adds the pieces of a point, line or polygon. The collection stays a multi-geometry while all leaves give one kind. */
static Status clip_leaf(RowCall *r, Clip *c, const Geom *leaf, bool is_first)
{
    Geom *all = &c->pieces.all;
    const uint32_t n_before = all->n;
    TRY((leaf->kind == GEOM_POLYGON ? clip_polygon : clip_line)(r, c, leaf));
    const GeomKind multi = shape_multi_kind(leaf->kind);
    all->kind = (uint8_t)(is_first || all->kind == multi ? multi : GEOM_COLLECTION);
    for (uint32_t i = n_before; i < all->n; i++) {
        if (all->parts[i].kind != leaf->kind) {
            all->kind = GEOM_COLLECTION;
        }
    }
    return ST_OK;
}

/* (geometry, frommeasure, tomeasure, leftrightoffset) */
ROW_FN(locate_between)
{
    Geom g;
    if (row_f64(r, 1) == row_f64(r, 2)) {
        return locate_along_row(r);
    }
    TRY(measured_arg(r, &g));
    PartList leaves = {.all = geom_like(&g, GEOM_COLLECTION)};
    Clip c = {fmin(row_f64(r, 1), row_f64(r, 2)), fmax(row_f64(r, 1), row_f64(r, 2)), leaves};
    c.pieces.all.kind = g.kind > GEOM_POLYGON ? g.kind : GEOM_COLLECTION;
    TRY(parts_add_leaves(r, &leaves, &g));
    for (uint32_t i = 0; i < leaves.all.n; i++) {
        TRY(clip_leaf(r, &c, &leaves.all.parts[i], i == 0));
    }
    if (g.kind == GEOM_COLLECTION && g.n > 1) {
        c.pieces.all.kind = GEOM_COLLECTION;
    }
    if (row_f64(r, 3) != 0 && c.pieces.all.n > 0) {
        TRY(geos_offset_lines(r, &c.pieces.all, row_f64(r, 3)));
    }
    return geom_give(r, &c.pieces.all);
}

KERNEL_LIST(gis_referencing_kernels, K("gis_add_measure", k_add_measure), K("gis_locate_along", k_locate_along),
            K("gis_locate_between", k_locate_between))
