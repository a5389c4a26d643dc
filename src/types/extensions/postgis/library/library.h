/*
 * types/extensions/postgis/library/library.h: what the other folders ask of GEOS, PROJ and spatial_ref_sys.
 *
 * The first call that needs a library loads the plug-in. Results are in r->arena.
 */
#ifndef RDB_TYPES_POSTGIS_LIBRARY_H
#define RDB_TYPES_POSTGIS_LIBRARY_H

#include "types/extensions/postgis/geometry.h"

/* For postgis.c. The labels of _postgis_stock_srids are users' reference systems. */
extern const ExtensionLibraries SPATIAL_LIBRARIES;
enum { OID_STOCK_SRIDS = EXTENSION_OID(EXTENSION_postgis, BLOCK_FUNCTIONS, 710) };

/* ---- GEOS ---- */

typedef enum GeomRelation {
    GEOM_INTERSECTS,
    GEOM_CONTAINS,
    GEOM_CONTAINS_PROPERLY,
    GEOM_COVERS,
    GEOM_TOUCHES,
    GEOM_CROSSES,
    GEOM_OVERLAPS,
    GEOM_EQUALS
} GeomRelation;

/* GEOS's forms of one geometry that repeats. It belongs to one call site, and begins as NULL. */
typedef struct GeosCache GeosCache;

/* Frees the forms. `cache` may be NULL. */
void geos_cache_free(GeosCache *cache);

/*
 * Tests with GEOS whether `a` has this relation to `b`. Both are stored values with one SRID, and neither may be empty.
 * *io_cache keeps the forms of `a`, so it must always come with the same value; io_cache is NULL if `a` does not repeat.
 */
STATUS geos_relates(RowCall *r, GeosCache **io_cache, GeomRelation relation, Str a, Str b, bool *out);

/* Makes a polygon, or a multipolygon of valid polygons, valid. The coordinates are integers, before and after. */
STATUS geos_repair_on_grid(RowCall *r, const Geom *g, Geom *out);

/* Computes the centroid of a geometry that is not empty. `out` may be `g`. */
STATUS geos_centroid(RowCall *r, const Geom *g, Geom *out);

/* Replaces *io by a multiline of the curves that run at this distance to the left of its lines, without Z and M. */
STATUS geos_offset_lines(RowCall *r, Geom *io, double distance);

/* ---- reference systems. WGS 84 needs neither the table nor the plug-in. ---- */

/*
 * Finds the spheroid of a reference system. Fails with 22023 if the SRID is unknown, or has no longitudes and
 * latitudes.
 */
STATUS srid_spheroid(RowCall *r, int32_t srid, Spheroid *out);

/*
 * Finds the spheroid of a reference system, whose radius is 0 if the system has no longitudes and latitudes. Fails with
 * 22023 if the SRID is unknown.
 */
STATUS srid_find_spheroid(RowCall *r, int32_t srid, Spheroid *out);

/*
 * Fails with 22023 if the SRID is one of PROJ's projected systems. User-defined systems pass, because a dump restores
 * them after its tables.
 */
STATUS srid_refuse_projected(Error *err, int32_t srid);

/* Looks up auth_name and auth_srid of a reference system. The name is empty if the SRID is unknown. */
STATUS srid_authority(RowCall *r, int32_t srid, Str *out_name, int32_t *out_code);

/* Transforms the coordinates of *io to the reference system `srid`, as ST_Transform does. */
STATUS geom_transform(RowCall *r, Geom *io, int32_t srid);

/* ---- geodesics, in degrees and metres ---- */

/* Computes the length of the geodesic from `a` to `b` on the spheroid, and its azimuth at `a`. */
STATUS geodesic_between(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out_metres, double *out_azimuth);

/* Computes the point that lies `metres` away from `from` along the geodesic with this azimuth. */
STATUS geodesic_project(RowCall *r, Spheroid s, Vertex from, double azimuth, double metres, Vertex *out);

/* Computes the area inside a ring on the spheroid, in square metres. It is never negative. */
STATUS geodesic_area(RowCall *r, Spheroid s, const Geom *ring, double *out);

#endif
