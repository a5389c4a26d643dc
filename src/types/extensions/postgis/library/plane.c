/*
 * types/extensions/postgis/library/plane.c: the projection in which GEOS works on a geography.
 *
 * The zones are those that PostGIS's answers show: the two polar caps, a zone of UTM, a cell of 30 degrees of latitude
 * with an equal-area projection around its centre, or else Mercator's.
 */
#include "types/extensions/postgis/library/library_int.h"

/* In degrees. Longitudes count from the first vertex, so that the antimeridian is no border. */
typedef struct Extent {
    double origin, west, east, south, north;
} Extent;

static void widen(const Geom *g, Extent *io)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (geom_has_parts(g)) {
            widen(&g->parts[i], io);
            continue;
        }
        const Vertex v = geom_vertex(g, i);
        const double origin = isnan(io->origin) ? v.x : io->origin, x = remainder(v.x - origin, 360);
        *io = (Extent){origin, fmin(io->west, x), fmax(io->east, x), fmin(io->south, v.y), fmax(io->north, v.y)};
    }
}

static const char *equal_area(Arena *arena, double longitude, double latitude)
{
    /* In tenths, because the locale of a program that embeds the engine may have a decimal comma. */
    const int tenths = (int)fabs(longitude * 10);
    return arena_printf(arena, "+proj=laea +datum=WGS84 +lat_0=%d +lon_0=%s%d.%d", (int)latitude,
                        longitude < 0 ? "-" : "", tenths / 10, tenths % 10);
}

static const char *choose_plane(Arena *arena, Extent e)
{
    const double x = remainder(e.origin + (e.west + e.east) / 2, 360), y = (e.south + e.north) / 2;
    const double width = e.east - e.west, height = e.north - e.south;
    const double cell_y = 30 * floor(y / 30) + 15, cell_width = fabs(cell_y) < 30 ? 30 : fabs(cell_y) < 60 ? 45 : 90;
    if (fabs(y) > 70 && height < 45) {
        return equal_area(arena, y > 0 ? -40 : 0, copysign(90, y));
    }
    if (width < 6) {
        return arena_printf(arena, "+proj=utm +datum=WGS84 +zone=%d%s", (int)fmin((x + 180) / 6 + 1, 60),
                            y < 0 ? " +south" : "");
    }
    if (height < 25 && width < cell_width) {
        return equal_area(arena, cell_width * (floor(x / cell_width) + 0.5), cell_y);
    }
    return "+proj=merc +datum=WGS84";
}

Status plane_enter(RowCall *r, Geom *io_all, unsigned n, const char **out_plane)
{
    ASSERT(n > 0);
    Extent extent = {NAN, NAN, NAN, NAN, NAN};
    const char *globe = NULL;
    widen(&(Geom){.kind = GEOM_COLLECTION, .n = n, .parts = io_all}, &extent);
    *out_plane = choose_plane(r->arena, extent);
    if (*out_plane == NULL) {
        return ctx_nomem(r->cx, sizeof extent);
    }
    TRY(srid_definitions(r, io_all->srid, &globe));
    for (unsigned i = 0; i < n; i++) {
        TRY(transform_between(r, globe, *out_plane, &io_all[i]));
    }
    return ST_OK;
}

Status plane_leave(RowCall *r, const char *plane, Geom *io)
{
    const char *globe = NULL;
    TRY(srid_definitions(r, io->srid, &globe));
    TRY(transform_between(r, plane, globe, io));
    return geom_to_geography(r, io);
}
