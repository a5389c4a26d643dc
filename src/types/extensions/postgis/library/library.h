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

/* The prepared form of an argument that repeats. It belongs to one call site, and begins as NULL. */
typedef struct GeosCache GeosCache;
void geos_cache_free(GeosCache *cache);
/* a and b are stored values with one SRID, and neither is empty. io_cache may be NULL. */
STATUS geos_relates(RowCall *r, GeosCache **io_cache, GeomRelation relation, Str a, Str b, bool *out);
/* Repairs a polygon, or a multipolygon of valid polygons. The coordinates are integers, before and after. */
STATUS geos_repair_on_grid(RowCall *r, const Geom *g, Geom *out);

/* ---- reference systems. WGS 84 needs neither the table nor the plug-in. ---- */

/* 22023: the SRID is not known, or has no longitudes and latitudes. */
STATUS srid_spheroid(RowCall *r, int32_t srid, Spheroid *out);
/* Likewise, but a system without longitudes and latitudes gives the radius 0. */
STATUS srid_find_spheroid(RowCall *r, int32_t srid, Spheroid *out);
/* 22023 if it is one of PROJ's projected systems. Users' systems pass, because a dump has them after its tables. */
STATUS srid_refuse_projected(Error *err, int32_t srid);
/* auth_name and auth_srid; the name is empty if the SRID is not known. */
STATUS srid_authority(RowCall *r, int32_t srid, Str *out_name, int32_t *out_code);
STATUS geom_transform(RowCall *r, Geom *io, int32_t srid);

/* ---- geodesics, in degrees and metres ---- */

STATUS geodesic_between(RowCall *r, Spheroid s, Vertex a, Vertex b, double *out_metres, double *out_azimuth);
STATUS geodesic_project(RowCall *r, Spheroid s, Vertex from, double azimuth, double metres, Vertex *out);
STATUS geodesic_area(RowCall *r, Spheroid s, const Geom *ring, double *out); /* not negative */

#endif
