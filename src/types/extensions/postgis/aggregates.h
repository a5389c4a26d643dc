/*
 * types/extensions/postgis/aggregates.h: the aggregate and window functions that the subfolders define.
 */
#ifndef RDB_TYPES_POSTGIS_AGGREGATES_H
#define RDB_TYPES_POSTGIS_AGGREGATES_H

#include "types/agg/agg_int.h"
#include "types/extensions/postgis/geometry.h"

/* Returns the definition of an aggregate of shapes/functions.def, or NULL for another name. */
const AggDef *shapes_aggregate(const char *name);

/* Returns the definition of st_asmvt, or NULL for another name. */
const AggDef *tiles_aggregate(const char *name);

/* Computes the union of n > 0 geometries with one SRID, and makes it the call's result. */
STATUS geos_give_union(RowCall *r, const Geom *all, uint32_t n);

/* Makes the call's result the collection of the polygons that the lines of n > 0 geometries with one SRID enclose. */
STATUS geos_give_polygons(RowCall *r, const Geom *all, uint32_t n);

extern const AggDef CLUSTER_DBSCAN, CLUSTER_KMEANS;

#endif
