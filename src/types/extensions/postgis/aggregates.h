/*
 * types/extensions/postgis/aggregates.h: the aggregates of the folders.
 */
#ifndef RDB_TYPES_POSTGIS_AGGREGATES_H
#define RDB_TYPES_POSTGIS_AGGREGATES_H

#include "types/agg/agg_int.h"
#include "types/extensions/postgis/geometry.h"

/* NULL: the folder has none of this name. */
const AggDef *shapes_aggregate(const char *name);
const AggDef *tiles_aggregate(const char *name);

/* Gives the union of n > 0 geometries with one SRID. */
STATUS geos_give_union(RowCall *r, const Geom *all, uint32_t n);

extern const AggDef CLUSTER_DBSCAN;

#endif
