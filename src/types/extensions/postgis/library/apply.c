/*
 * types/extensions/postgis/library/apply.c: see apply.h. It also has the functions that need little more than that.
 */
#include "types/extensions/postgis/library/apply.h"

#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/shapes/shapes.h"

typedef struct Application {
    GeosFunction *function;
    const Geom *a, *b;
    const void *arg;
    Geom result;
} Application;

static Status run_application(Geos *g, void *application)
{
    Application *call = application;
    GEOSGeometry *a = NULL, *b = NULL;
    TRY(geos_input(g, call->a, &a));
    if (call->b != NULL) {
        TRY(geos_input(g, call->b, &b));
    }
    return geos_output(g, call->function(g, a, b, call->arg), &call->result);
}

Status geos_apply(RowCall *r, GeosFunction *function, const Geom *a, const Geom *b, const void *arg, Geom *out)
{
    Application call = {.function = function, .a = a, .b = b, .arg = arg};
    TRY(geos_run(r, run_application, &call));
    call.result.srid = a->srid;
    *out = call.result;
    return ST_OK;
}

/* ---- the centre of a member of a cluster ---- */

static GEOSGeometry *centroid(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, GetCentroid, a);
}

Status geos_centroid(RowCall *r, const Geom *g, Geom *out)
{
    return geos_apply(r, centroid, g, NULL, NULL, out);
}

/* ---- ST_Normalize ---- */

static GEOSGeometry *normalize(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, Normalized, a);
}

ROW_FN(normalize)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    TRY(geos_apply(r, normalize, &g, NULL, NULL, &g));
    return geom_give(r, &g);
}

/* ---- ST_Snap ---- */

static GEOSGeometry *snap(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *tolerance)
{
    return GEOS(g, Snap, a, b, *(const double *)tolerance);
}

ROW_FN(snap)
{
    Geom g, to;
    const double tolerance = row_f64(r, 2);
    TRY(args_same_srid(r));
    TRY(geom_arg(r, 0, &g));
    TRY(geom_arg(r, 1, &to));
    TRY(geos_apply(r, snap, &g, &to, &tolerance, &g));
    return geom_give(r, &g);
}

/* ---- ST_ConcaveHull ---- */

static GEOSGeometry *concave_hull(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, ConcaveHullOfAny, a, row_f64(g->r, 1), flag_arg(g->r, 2));
}

ROW_FN(concave_hull)
{
    Geom g;
    if (!SPATIAL_HAS_CONCAVE_HULL) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "concave hulls need GEOS 3.11");
    }
    if (!(row_f64(r, 1) >= 0 && row_f64(r, 1) <= 1)) {
        return GEOM_INVALID(r->cx, "the convexity of a hull must be from 0 to 1");
    }
    TRY(geom_arg(r, 0, &g));
    if (geom_vertex_count(&g) == 0) {
        return geom_give(r, &(Geom){.kind = GEOM_POLYGON, .srid = g.srid});
    }
    const bool has_several = g.kind == GEOM_MULTIPOLYGON && g.n > 1;
    TRY(geos_apply(r, concave_hull, &g, NULL, NULL, &g));
    if (has_several) { /* GEOS begins the rings at vertices that differ from call to call. */
        TRY(geos_apply(r, normalize, &g, NULL, NULL, &g));
    }
    return geom_give(r, &g);
}

/* ---- ST_Polygonize ---- */

static GEOSGeometry *polygonize(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *arg)
{
    (void)b, (void)arg;
    return GEOS(g, EnclosedPolygons, a);
}

Status geos_polygonize(RowCall *r, const Geom *g, Geom *out)
{
    return geos_apply(r, polygonize, g, NULL, NULL, out);
}

Status geos_give_polygons(RowCall *r, const Geom *all, uint32_t n)
{
    ASSERT(n > 0);
    Geom g = geom_like(all, GEOM_COLLECTION);
    g.parts = (Geom *)(uintptr_t)all;
    g.n = n;
    for (uint32_t i = 0; i < n; i++) {
        g.dims |= all[i].dims;
    }
    TRY(geos_polygonize(r, &g, &g));
    return geom_give(r, &g);
}

ROW_FN(polygonize)
{
    const ArrayView array = row_array(r, 0);
    Geom all = {.kind = GEOM_COLLECTION};
    TRY(geom_reserve(r, &all, array.n));
    for (uint32_t i = 0; i < array.n; i++) {
        const Str value = array_string(&array, i);
        if (value.p != NULL) {
            TRY(geom_read(r, value, &all.parts[all.n++]));
            TRY(geom_same_srid(r->cx, all.parts[0].srid, stored_srid(value)));
        }
    }
    return all.n == 0 ? row_give_null(r) : geos_give_polygons(r, all.parts, all.n);
}

KERNEL_LIST(gis_apply_kernels, K("gis_normalize", k_normalize), K("gis_snap", k_snap),
            K("gis_concave_hull", k_concave_hull), K("gis_polygonize", k_polygonize))
