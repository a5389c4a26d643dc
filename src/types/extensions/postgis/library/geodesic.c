/*
 * types/extensions/postgis/library/geodesic.c: lengths, directions and areas on a spheroid, by PROJ's geodesic.h.
 */
#include "types/extensions/postgis/library/library_int.h"

/* The coefficients of the spheroid that this thread has used last. */
static _Thread_local struct geod_geodesic current;

static Status use_spheroid(RowCall *r, Spheroid s, const SpatialPlugin **out_plugin)
{
    TRY(spatial_plugin(r->cx->err, out_plugin));
    if (current.a != s.radius || current.f != s.flattening) {
        (*out_plugin)->geodesic_init(&current, s.radius, s.flattening);
    }
    return ctx_work(r->cx, WORK_NODE);
}

Status geodesic_between(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out_metres, double *out_azimuth)
{
    const SpatialPlugin *plugin = NULL;
    TRY(use_spheroid(r, s, &plugin));
    plugin->geodesic_inverse(&current, a.y, a.x, b.y, b.x, out_metres, out_azimuth, NULL);
    return ST_OK;
}

Status geodesic_project(RowCall *r, Spheroid s, Vertex from, double azimuth, double metres, Vertex *out)
{
    const SpatialPlugin *plugin = NULL;
    TRY(use_spheroid(r, s, &plugin));
    *out = from;
    plugin->geodesic_direct(&current, from.y, from.x, azimuth, metres, &out->y, &out->x, NULL);
    return ST_OK;
}

Status geodesic_area(RowCall *r, Spheroid s, const Geom *ring, double *out)
{
    const SpatialPlugin *plugin = NULL;
    struct geod_polygon polygon;
    TRY(use_spheroid(r, s, &plugin));
    plugin->polygon_init(&polygon, false);
    for (uint32_t i = 0; i + 1 < ring->n; i++) {
        const Vertex v = geom_vertex(ring, i);
        plugin->polygon_add(&current, &polygon, v.y, v.x);
        TRY(ctx_work(r->cx, WORK_NODE));
    }
    plugin->polygon_compute(&current, &polygon, false, true, out, NULL);
    *out = fabs(*out);
    return ST_OK;
}
