/*
 * types/extensions/postgis/tiles/tiles.h: what the clipping and the encoding of vector tiles share. Private.
 */
#ifndef RDB_TYPES_POSTGIS_TILES_H
#define RDB_TYPES_POSTGIS_TILES_H

#include "types/extensions/postgis/geometry.h"

enum { TILE_EXTENT_USUAL = 4096 };

/*
 * Collects the parts of `g` that have the highest dimension into the multi-geometry *io, because a tile's feature has
 * only one. *io must be zeroed at first.
 */
STATUS tile_gather(RowCall *r, const Geom *g, Geom *io);

/* Fails with 22023 unless a tile's extent is positive. */
static inline Status tile_check_extent(Ctx *cx, int32_t extent)
{
    return extent > 0 ? ST_OK : GEOM_INVALID(cx, "the extent of a tile must be positive");
}

#endif
