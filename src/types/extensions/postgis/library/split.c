/*
 * types/extensions/postgis/library/split.c: ST_Split and ST_Node, which cut geometries where others meet them.
 *
 * GEOS has no function for splitting. A line is cut by a line through their difference. A polygon is cut by noding its
 * rings with the blade, and keeping the faces that lie inside it.
 */
#include "types/extensions/postgis/library/apply.h"
#include "types/extensions/postgis/measures/cut.h"
#include "types/extensions/postgis/measures/edges.h"

/* ---- GEOS's functions ---- */

static GEOSGeometry *difference(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)arg;
    return GEOS(g, Difference, a, b);
}

static GEOSGeometry *noded_union(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)arg;
    return GEOS(g, Union, a, b);
}

static GEOSGeometry *inner_point(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, PointOnSurface, a);
}

static GEOSGeometry *node(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, Node, a);
}

static GEOSGeometry *merge(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, LineMerge, a);
}

/* ---- ST_Split ---- */

typedef struct Split {
    GeomKind blade_kind; /* of its parts, if it is a multi-geometry */
    Geom blade;          /* the rings in place of a polygon */
    PartList pieces;
} Split;

static Status add_path(RowCall *r, Geom *path, PathRole role, void *list)
{
    (void)role;
    return parts_add(r, list, path);
}

static Status rings_of(RowCall *r, Geom area, Geom *out)
{
    PartList rings = {.all = geom_like(&area, GEOM_MULTILINE)};
    TRY(shape_walk(r, &area, PATH_RINGS, add_path, &rings));
    *out = rings.all;
    return ST_OK;
}

static Status refuse_overlap(Geos *g, void *pair)
{
    const Geom *const *lines = pair;
    GEOSGeometry *a = NULL, *b = NULL;
    bool overlap = false;
    TRY(geos_input(g, lines[0], &a));
    TRY(geos_input(g, lines[1], &b));
    TRY(geos_answer(g, GEOS(g, RelatePattern, a, b, "1********"), &overlap));
    return overlap ? GEOM_INVALID(g->r->cx, "the blade runs along the line that it is to split") : ST_OK;
}

static Status split_line(RowCall *r, Split *s, const Geom *line)
{
    Geom pieces;
    TRY(geos_run(r, refuse_overlap, (const Geom *[]){line, &s->blade}));
    TRY(geos_apply(r, difference, line, &s->blade, NULL, &pieces));
    return parts_add_leaves(r, &s->pieces, &pieces);
}

static Status split_polygon(RowCall *r, Split *s, const Geom *polygon)
{
    Geom lines, faces, point;
    EdgeTree rings;
    TRY(rings_of(r, *polygon, &lines));
    TRY(geos_apply(r, noded_union, &lines, &s->blade, NULL, &lines));
    TRY(geos_polygonize(r, &lines, &faces));
    TRY(edges_build(r, polygon, IN_PLANE, &rings));
    for (uint32_t i = 0; i < faces.n; i++) {
        bool is_inside = false;
        TRY(geos_apply(r, inner_point, &faces.parts[i], NULL, NULL, &point));
        if (point.n > 0) {
            TRY(edges_enclose(&rings, (Vec3){{point.ordinates[0], point.ordinates[1], 0}}, &is_inside));
        }
        if (is_inside) {
            TRY(parts_add(r, &s->pieces, &faces.parts[i]));
        }
    }
    return ST_OK;
}

static Status check_kinds(RowCall *r, GeomKind kind, GeomKind blade)
{
    if (kind == GEOM_LINE ? blade != GEOM_ANY : kind == GEOM_POLYGON && blade == GEOM_LINE) {
        return ST_OK;
    }
    return GEOM_INVALID(r->cx, "a %s cannot be split by a %s", geom_kind_names[kind],
                        geom_kind_names[stored_kind(row_str(r, 1))]);
}

/* GEOS has removed M. All pieces get Z if the geometry or any of them has it. */
static Status give_pieces(RowCall *r, Geom *pieces)
{
    unsigned dims = pieces->dims & GEOM_Z;
    for (uint32_t i = 0; i < pieces->n; i++) {
        dims |= pieces->parts[i].dims;
    }
    TRY(geom_map(r, pieces, dims, NULL, NULL));
    return geom_give(r, pieces);
}

ROW_FN(split)
{
    Geom g;
    Split s = {0};
    TRY(args_same_srid(r));
    TRY(geom_arg(r, 0, &g));
    TRY(geom_arg(r, 1, &s.blade));
    PartList leaves = {.all = geom_like(&g, GEOM_COLLECTION)};
    s.pieces.all = leaves.all;
    s.blade_kind = s.blade.kind <= GEOM_POLYGON ? s.blade.kind : geom_part_kind(s.blade.kind);
    TRY(parts_add_leaves(r, &leaves, &g));
    s.pieces.all.dims = leaves.all.n > 0 ? g.dims : 0;
    if (g.kind == GEOM_MULTIPOINT) {
        return check_kinds(r, GEOM_MULTIPOINT, s.blade_kind);
    }
    for (uint32_t i = 0; i < leaves.all.n; i++) {
        TRY(check_kinds(r, leaves.all.parts[i].kind, s.blade_kind));
    }
    if (s.blade_kind == GEOM_POINT) {
        const CutOrder order = s.blade.kind == GEOM_POINT ? CUT_ALONG_LINE : CUT_BY_POINTS;
        TRY(cut_lines(r, &leaves.all, &s.blade, order, &s.pieces));
        return geom_give(r, &s.pieces.all);
    }
    if (s.blade_kind == GEOM_POLYGON) {
        TRY(rings_of(r, s.blade, &s.blade));
    }
    for (const Geom *leaf = leaves.all.parts; leaf < leaves.all.parts + leaves.all.n; leaf++) {
        TRY((leaf->kind == GEOM_LINE ? split_line : split_polygon)(r, &s, leaf));
    }
    return give_pieces(r, &s.pieces.all);
}

/* ---- ST_Node ---- */

static Status add_ends(RowCall *r, Geom *line, PathRole role, void *list)
{
    (void)role;
    Geom end = geom_like(line, GEOM_POINT);
    end.n = 1;
    end.ordinates = line->ordinates;
    TRY(parts_add(r, list, &end));
    end.ordinates += (size_t)(line->n - 1) * geom_stride(line->dims);
    return parts_add(r, list, &end);
}

/* The result has the fewest nodes that include all crossings and the ends of the given lines. */
ROW_FN(node)
{
    Geom g, merged;
    TRY(geom_arg(r, 0, &g));
    if (g.kind != GEOM_LINE && g.kind != GEOM_MULTILINE) {
        return shape_wrong_kind(r, "line", g.kind);
    }
    PartList ends = {.all = geom_like(&g, GEOM_MULTIPOINT)};
    TRY(shape_walk(r, &g, PATH_LINE, add_ends, &ends));
    TRY(geos_apply(r, node, &g, NULL, NULL, &merged));
    TRY(geos_apply(r, merge, &merged, NULL, NULL, &merged));
    PartList lines = {.all = geom_like(&merged, GEOM_MULTILINE)}, pieces = lines;
    TRY(parts_add_leaves(r, &lines, &merged));
    TRY(cut_lines(r, &lines.all, &ends.all, CUT_ALONG_LINE, &pieces));
    return geom_give(r, pieces.all.n > 1 ? &pieces.all : &merged);
}

KERNEL_LIST(gis_split_kernels, K("gis_split", k_split), K("gis_node", k_node))
