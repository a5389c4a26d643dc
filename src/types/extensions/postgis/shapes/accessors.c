/*
 * types/extensions/postgis/shapes/accessors.c: the kind, the counts and the parts of a geometry.
 *
 * Parts count from 1. A part that the geometry lacks is NULL.
 */
#include "types/extensions/postgis/shapes/shapes.h"

#include "base/minmax.h"

ROW_FN(kind_in_capitals)
{
    for (const char *c = geom_kind_names[stored_kind(row_str(r, 0))]; *c != '\0'; c++) {
        strbuf_putc(&r->text, (char)(*c >= 'a' ? *c - 'a' + 'A' : *c));
    }
    return row_give(r, str_from(stored_dims(row_str(r, 0)) == GEOM_M ? "M" : ""));
}

ROW_FN(kind)
{
    strbuf_puts(&r->text, "ST_");
    return row_give(r, str_from(geom_kind_names[stored_kind(row_str(r, 0))]));
}

static bool is_closed(const Geom *g)
{
    if (g->kind == GEOM_LINE && g->n > 0) {
        const Vertex a = geom_vertex(g, 0), b = geom_vertex(g, g->n - 1);
        return a.x == b.x && a.y == b.y && a.z == b.z;
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        if (!is_closed(&g->parts[i])) {
            return false;
        }
    }
    return g->n > 0;
}

static int dimension(const Geom *g)
{
    int most = g->kind == GEOM_COLLECTION ? 0 : (g->kind - GEOM_POINT) % GEOM_POLYGON;
    for (uint32_t i = 0; g->kind == GEOM_COLLECTION && i < g->n; i++) {
        const int of_part = dimension(&g->parts[i]);
        most = MAX(of_part, most);
    }
    return most;
}

ROW_FN(dimension)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.i32 = dimension(&g);
    return ST_OK;
}

ROW_FN(is_closed)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.b = is_closed(&g);
    return ST_OK;
}

/* ---- counts ---- */

ROW_FN(npoints)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.i32 = (int32_t)geom_vertex_count(&g);
    return ST_OK;
}

ROW_FN(num_points)
{
    r->is_null = stored_kind(row_str(r, 0)) != GEOM_LINE;
    return npoints_row(r);
}

static uint32_t count_members(const Geom *g)
{
    return geom_vertex_count(g) == 0 ? 0 : g->kind > GEOM_POLYGON ? g->n : 1;
}

ROW_FN(num_geometries)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.i32 = (int32_t)count_members(&g);
    return ST_OK;
}

static Status count_ring(RowCall *r, Geom *ring, PathRole role, void *arg)
{
    (void)ring, (void)role, (void)arg;
    r->value.i32++;
    return ST_OK;
}

static Status give_ring_count(RowCall *r, unsigned roles)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    r->value.i32 = 0;
    return shape_walk(r, &g, roles, count_ring, NULL);
}

ROW_FN(nrings)
{
    return give_ring_count(r, PATH_RINGS);
}

ROW_FN(num_interior_rings)
{
    r->is_null = stored_kind(row_str(r, 0)) != GEOM_POLYGON;
    return give_ring_count(r, PATH_HOLE);
}

/* ---- parts ---- */

ROW_FN(geometry_n)
{
    const int64_t n = row_i32(r, 1);
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (n < 1 || n > count_members(&g)) {
        return row_give_null(r);
    }
    return geom_give(r, g.kind > GEOM_POLYGON ? &g.parts[n - 1] : &g);
}

ROW_FN(exterior_ring)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (g.kind != GEOM_POLYGON) {
        return row_give_null(r);
    }
    return g.n > 0 ? geom_give(r, &g.parts[0]) : shape_give(r, &g, GEOM_LINE, NULL, 0);
}

ROW_FN(interior_ring_n)
{
    const int64_t n = row_i32(r, 1);
    Geom g;
    TRY(geom_arg(r, 0, &g));
    return g.kind == GEOM_POLYGON && n >= 1 && n < g.n ? geom_give(r, &g.parts[n]) : row_give_null(r);
}

/* A negative n counts from the end. */
static Status give_vertex(RowCall *r, const Geom *path, int64_t n)
{
    const int64_t i = n < 0 ? path->n + n : n - 1;
    if (i < 0 || i >= path->n) {
        return row_give_null(r);
    }
    const Vertex v = geom_vertex(path, (uint32_t)i);
    return shape_give(r, path, GEOM_POINT, &v, 1);
}

/* Without n it is ST_EndPoint. */
ROW_FN(point_n)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    return g.kind == GEOM_LINE ? give_vertex(r, &g, r->n_args > 1 ? row_i32(r, 1) : -1) : row_give_null(r);
}

ROW_FN(start_point)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    while (geom_has_parts(&g) && g.n > 0) {
        g = g.parts[0];
    }
    return give_vertex(r, &g, 1);
}

/* Counts the members of that kind at any depth, and copies them to `out` unless it is NULL. */
static uint32_t extract(const Geom *g, unsigned kind, uint32_t n, Geom *out)
{
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->n; i++) {
        n = extract(&g->parts[i], kind, n, out);
    }
    if (g->kind != kind || g->n == 0) {
        return n;
    }
    if (out != NULL) {
        out[n] = *g;
    }
    return n + 1;
}

static unsigned highest_kind(const Geom *g)
{
    unsigned most = g->kind <= GEOM_POLYGON ? g->kind : GEOM_ANY;
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->n; i++) {
        const unsigned of_part = highest_kind(&g->parts[i]);
        most = MAX(of_part, most);
    }
    return most;
}

ROW_FN(collection_extract)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    const unsigned kind = r->n_args > 1 && row_i32(r, 1) != 0 ? (unsigned)row_i32(r, 1) : highest_kind(&g);
    if (kind > GEOM_POLYGON) {
        return GEOM_INVALID(r->cx, "the kind to extract must be 1 (points), 2 (lines) or 3 (polygons)");
    }
    if (g.kind <= GEOM_POLYGON) {
        return g.kind == kind ? geom_give(r, &g) : shape_give(r, &g, kind, NULL, 0);
    }
    Geom found = geom_like(&g, kind == GEOM_ANY ? GEOM_COLLECTION : shape_multi_kind(kind));
    TRY(geom_reserve(r, &found, extract(&g, kind, 0, NULL)));
    found.n = extract(&g, kind, 0, found.parts);
    return geom_give(r, &found);
}

KERNEL_LIST(gis_accessors_kernels, K("gis_kind_in_capitals", k_kind_in_capitals), K("gis_kind", k_kind),
            K("gis_dimension", k_dimension), K("gis_is_closed", k_is_closed), K("gis_npoints", k_npoints),
            K("gis_num_points", k_num_points), K("gis_num_geometries", k_num_geometries), K("gis_nrings", k_nrings),
            K("gis_num_interior_rings", k_num_interior_rings), K("gis_geometry_n", k_geometry_n),
            K("gis_exterior_ring", k_exterior_ring), K("gis_interior_ring_n", k_interior_ring_n),
            K("gis_point_n", k_point_n), K("gis_start_point", k_start_point),
            K("gis_collection_extract", k_collection_extract))
