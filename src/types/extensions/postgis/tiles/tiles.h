/*
 * types/extensions/postgis/tiles/tiles.h: what clipping and encoding share. Private.
 */
#ifndef RDB_TYPES_POSTGIS_TILES_H
#define RDB_TYPES_POSTGIS_TILES_H

#include "types/extensions/postgis/geometry.h"

enum { TILE_EXTENT_USUAL = 4096 };

/* A feature has one dimension. *io, zeroed at first, becomes the multi-geometry of g's parts of the highest one. */
STATUS tile_gather(RowCall *r, const Geom *g, Geom *io);

static inline Status tile_check_extent(Ctx *cx, int32_t extent)
{
    return extent > 0 ? ST_OK : GEOM_INVALID(cx, "the extent of a tile must be positive");
}

#endif
