/*
 * types/extensions/postgis/library/derived.c: what GEOS derives from one geometry.
 */
#include "types/extensions/postgis/library/library_int.h"

/* It takes the further arguments from g->r. NULL: it has failed. */
typedef GEOSGeometry *Derive(Geos *g, const GEOSGeometry *input);

typedef struct Derivation {
    Derive *derive;
    Geom geom;
} Derivation;

static Status run_derivation(Geos *g, void *derivation)
{
    Derivation *d = derivation;
    GEOSGeometry *input = NULL;
    TRY(geos_input(g, &d->geom, &input));
    return geos_output(g, d->derive(g, input), &d->geom);
}

/*
 * Makes the call's result what `derive` computes from the first argument with GEOS. An empty geometry gives an empty
 * one of `empty_kind`, or itself for GEOM_ANY.
 */
static Status give_derived(RowCall *r, Derive *derive, GeomKind empty_kind)
{
    Derivation d = {.derive = derive};
    TRY(shape_arg(r, 0, &d.geom));
    if (geom_vertex_count(&d.geom) > 0) {
        TRY(geos_run(r, run_derivation, &d));
    } else if (empty_kind != GEOM_ANY) {
        d.geom = geom_like(&d.geom, empty_kind);
    }
    return geom_give(r, &d.geom);
}

static GEOSGeometry *centroid(Geos *g, const GEOSGeometry *input)
{
    return GEOS(g, GetCentroid, input);
}

ROW_FN(centroid)
{
    return give_derived(r, centroid, GEOM_POINT);
}

static GEOSGeometry *point_on_surface(Geos *g, const GEOSGeometry *input)
{
    return GEOS(g, PointOnSurface, input);
}

ROW_FN(point_on_surface)
{
    return give_derived(r, point_on_surface, GEOM_POINT);
}

static GEOSGeometry *convex_hull(Geos *g, const GEOSGeometry *input)
{
    return GEOS(g, ConvexHull, input);
}

ROW_FN(convex_hull)
{
    return give_derived(r, convex_hull, GEOM_ANY);
}

static bool is_directed(const RowCall *r)
{
    return r->n_args > 1 && *(const uint8_t *)r->args[1];
}

static GEOSGeometry *line_merge(Geos *g, const GEOSGeometry *input)
{
    return is_directed(g->r) ? GEOS(g, LineMergeDirected, input) : GEOS(g, LineMerge, input);
}

ROW_FN(line_merge)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    if (is_directed(r) && plugin->LineMergeDirected == NULL) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "merging directed lines needs GEOS 3.11");
    }
    return give_derived(r, line_merge, GEOM_ANY);
}

static GEOSGeometry *simplify(Geos *g, const GEOSGeometry *input)
{
    return GEOS(g, TopologyPreserveSimplify, input, row_f64(g->r, 1));
}

ROW_FN(simplify)
{
    if (!(row_f64(r, 1) >= 0)) {
        return GEOM_INVALID(r->cx, "the tolerance must be zero or more");
    }
    return give_derived(r, simplify, GEOM_ANY);
}

static GEOSGeometry *reduce_precision(Geos *g, const GEOSGeometry *input)
{
    return GEOS(g, Geom_setPrecision, input, g->r->value.f64, 0);
}

ROW_FN(reduce_precision)
{
    r->value.f64 = row_f64(r, 1);
    TRY(geos_number(r->cx, "the size of a grid", &r->value.f64));
    return give_derived(r, reduce_precision, GEOM_ANY);
}

static GEOSGeometry *clip(Geos *g, const GEOSGeometry *input)
{
    const GeomBox box = box_arg(g->r, 1);
    return GEOS(g, ClipByRect, input, box.low[0], box.low[1], box.high[0], box.high[1]);
}

/* Counts the edges of rings that are neither inside the box nor beyond one of its sides. */
static size_t count_cut_edges(const Geom *g, bool is_ring, const GeomBox *box)
{
    size_t n = 0;
    int before = 0;
    for (uint32_t i = 0; i < g->n; i++) {
        if (geom_has_parts(g)) {
            n += count_cut_edges(&g->parts[i], g->kind == GEOM_POLYGON, box);
        } else if (is_ring) {
            const Vertex v = geom_vertex(g, i);
            const int beyond = (v.x <= box->low[0]) | (v.x >= box->high[0]) << 1 | (v.y <= box->low[1]) << 2 |
                               (v.y >= box->high[1]) << 3;
            n += i > 0 && beyond != before && (beyond & before) == 0;
            before = beyond;
        }
    }
    return n;
}

/*
 * Computes ST_ClipByBox2D, and fails with 54000 if too many edges would be cut. GEOS joins the pieces in quadratic
 * time, and hardly looks for interrupts meanwhile.
 */
static Status give_clipped(RowCall *r, const GeomBox *box)
{
    enum { CUT_EDGES_MAX = 10000 };
    Geom geom;
    TRY(geom_arg(r, 0, &geom));
    if (count_cut_edges(&geom, false, box) <= CUT_EDGES_MAX) {
        return give_derived(r, clip, GEOM_ANY);
    }
    const Status st = err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                              "ST_ClipByBox2D can cut at most %d edges of polygons", CUT_EDGES_MAX);
    err_hint(r->cx->err, "ST_Intersection has no such limit.");
    return st;
}

ROW_FN(clip)
{
    const Str value = row_str(r, 0);
    const GeomBox box = box_arg(r, 1);
    bool is_inside = true;
    for (int d = 0; d < 2 && !stored_is_empty(value); d++) {
        const FloatBox own = stored_box(value);
        if (!isfinite(box.low[d]) || !isfinite(box.high[d])) {
            return GEOM_INVALID(r->cx, "the box to clip by must be finite");
        }
        if (own.low[d] > box.high[d] || own.high[d] < box.low[d]) {
            return geom_give(r, &(Geom){.kind = (uint8_t)stored_kind(value), .srid = stored_srid(value)});
        }
        is_inside &= own.low[d] >= box.low[d] && own.high[d] <= box.high[d];
    }
    return is_inside ? row_give(r, value) : give_clipped(r, &box);
}

KERNEL_LIST(gis_derived_kernels, K("gis_planar_centroid", k_centroid), K("gis_point_on_surface", k_point_on_surface),
            K("gis_convex_hull", k_convex_hull), K("gis_line_merge", k_line_merge),
            K("gis_simplify_preserving", k_simplify), K("gis_reduce_precision", k_reduce_precision),
            K("gis_clip_by_box", k_clip))
