/*
 * types/extensions/postgis/tiles/clip.c: the square of a tile, and a geometry in that tile's integer coordinates.
 */
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/tiles/tiles.h"

enum { ZOOM_MAX = 31, BUFFER_USUAL = 256 };

static Status check_area(Ctx *cx, const GeomBox *box)
{
    const double width = box->high[0] - box->low[0], height = box->high[1] - box->low[1];
    return width > 0 && height > 0 && isfinite(width + height) ? ST_OK : GEOM_INVALID(cx, "the bounds have no area");
}

/* (zoom, x, y, bounds, margin). The world wraps around in x, so a margin ends only at its top and bottom. */
ROW_FN(tile_envelope)
{
    const double n = ldexp(1, row_i32(r, 0)), x = row_i32(r, 1), y = row_i32(r, 2), margin = row_f64(r, 4);
    Geom g;
    TRY(geom_arg(r, 3, &g));
    const GeomBox world = geom_box(&g);
    TRY(check_area(r->cx, &world));
    if (n < 1 || row_i32(r, 0) > ZOOM_MAX || x < 0 || x >= n || y < 0 || y >= n || !(margin >= -0.5)) {
        return GEOM_INVALID(
            r->cx, "a tile has a zoom from 0 to %d, x and y below 2^zoom, and a margin of at least -0.5", ZOOM_MAX);
    }
    const double width = (world.high[0] - world.low[0]) / n, height = (world.high[1] - world.low[1]) / n;
    GeomBox tile = world;
    if (1 + 2 * margin <= n) {
        tile.low[0] = world.low[0] + width * (x - margin);
        tile.high[0] = world.low[0] + width * (x + 1 + margin);
    }
    tile.low[1] = fmax(world.low[1], world.high[1] - height * (y + 1 + margin));
    tile.high[1] = fmin(world.high[1], world.high[1] - height * (y - margin));
    TRY(geom_of_box(r, &tile, &g));
    return geom_give(r, &g);
}

/* ---- onto the grid ---- */

static Status add_part(RowCall *r, Geom *io, const Geom *part)
{
    Geom *place;
    TRY(geom_next_part(r, io, 1, &place));
    *place = *part;
    return ST_OK;
}

Status tile_gather(RowCall *r, const Geom *g, Geom *io)
{
    const unsigned multi = g->kind + (unsigned)GEOM_POLYGON;
    for (uint32_t i = 0; g->kind > GEOM_POLYGON && i < g->n; i++) {
        TRY(tile_gather(r, &g->parts[i], io));
    }
    if (g->kind > GEOM_POLYGON || g->n == 0 || multi < io->kind) {
        return ST_OK;
    }
    if (multi > io->kind) {
        *io = geom_like(g, multi);
    }
    return add_part(r, io, g);
}

typedef struct Grid {
    double scale[2], offset[2];
} Grid;

static Vertex onto_grid(const void *arg, Vertex v)
{
    const Grid *grid = arg;
    return (Vertex){.x = rint(v.x * grid->scale[0] + grid->offset[0]),
                    .y = rint(v.y * grid->scale[1] + grid->offset[1])};
}

static bool is_collinear(Vertex a, Vertex v, Vertex b)
{
    return (v.x - a.x) * (b.y - v.y) == (v.y - a.y) * (b.x - v.x);
}

static bool is_between(Vertex a, Vertex v, Vertex b)
{
    return is_collinear(a, v, b) && (v.x - a.x) * (b.x - v.x) + (v.y - a.y) * (b.y - v.y) >= 0;
}

/* Adds a vertex, and drops what the line then does not need. */
static void extend(Geom *io, Vertex v)
{
    const Vertex last = io->n > 0 ? geom_vertex(io, io->n - 1) : v;
    if (io->n == 0 || last.x != v.x || last.y != v.y) {
        io->n -= io->n > 1 && is_between(geom_vertex(io, io->n - 2), last, v);
        geom_add_vertex(io, v);
    }
}

/* Drops needless vertices, and the lines, rings and polygons that have collapsed. It writes over *io's own vertices. */
static void thin_out(Geom *io)
{
    const Geom from = *io;
    const uint32_t least = io->kind == GEOM_POLYGON ? 4 : io->kind == GEOM_MULTILINE ? 2 : 1;
    io->n = 0;
    for (uint32_t i = 0; i < from.n && (io->kind != GEOM_POLYGON || i == 0 || io->n > 0); i++) {
        if (!geom_has_parts(io)) {
            extend(io, geom_vertex(&from, i));
            continue;
        }
        thin_out(&from.parts[i]);
        io->parts[io->n] = from.parts[i];
        io->n += from.parts[i].n >= least;
    }
}

/* ---- clipping ---- */

static bool box_has(const GeomBox *box, Vertex v)
{
    return v.x >= box->low[0] && v.x <= box->high[0] && v.y >= box->low[1] && v.y <= box->high[1];
}

/* Clips a segment to the box (Liang and Barsky, 1984), and rounds its ends. Returns false if nothing of it is left. */
static bool clip_segment(const GeomBox *box, Vertex *io_a, Vertex *io_b)
{
    const double from[] = {io_a->x, io_a->y}, step[] = {io_b->x - io_a->x, io_b->y - io_a->y};
    double enters = 0, leaves = 1;
    for (int d = 0; d < 2; d++) {
        if (step[d] != 0) {
            enters = fmax(enters, ((step[d] > 0 ? box->low : box->high)[d] - from[d]) / step[d]);
            leaves = fmin(leaves, ((step[d] > 0 ? box->high : box->low)[d] - from[d]) / step[d]);
        }
    }
    *io_a = (Vertex){.x = rint(from[0] + enters * step[0]), .y = rint(from[1] + enters * step[1])};
    *io_b = (Vertex){.x = rint(from[0] + leaves * step[0]), .y = rint(from[1] + leaves * step[1])};
    return enters < leaves && box_has(box, *io_a);
}

/* Clips a line to the box, and adds the remaining pieces to *io_pieces. Their vertices share one array. */
static Status clip_line(RowCall *r, const Geom *line, const GeomBox *box, Geom *io_pieces)
{
    Geom piece = geom_like(line, GEOM_LINE);
    TRY(geom_reserve(r, &piece, 2 * (size_t)line->n));
    for (uint32_t i = 1; i < line->n; i++) {
        Vertex a = geom_vertex(line, i - 1), b = geom_vertex(line, i);
        const bool goes_on = i + 1 < line->n && box_has(box, b);
        if (clip_segment(box, &a, &b)) {
            extend(&piece, a);
            extend(&piece, b);
        }
        if (!goes_on && piece.n > 1) {
            TRY(add_part(r, io_pieces, &piece));
            piece.ordinates += 2 * (size_t)piece.n;
        }
        if (!goes_on) {
            piece.n = 0;
        }
    }
    return ST_OK;
}

/* A ring needs no spikes either. They are the usual reason why it is invalid after rounding. */
static void extend_ring(Geom *io, Vertex v)
{
    while (io->n > 1 && is_collinear(geom_vertex(io, io->n - 2), geom_vertex(io, io->n - 1), v)) {
        io->n--;
    }
    extend(io, v);
}

/* Keeps the side of a ring where ordinate d is at least (sign 1) or at most (-1) `edge`. Sutherland and Hodgman, 1974. */
static Status cut_ring(RowCall *r, int d, double sign, double edge, Geom *io)
{
    const Geom ring = *io;
    io->n = 0;
    TRY(geom_reserve(r, io, 2 * (size_t)ring.n));
    for (size_t i = 0, previous = (size_t)ring.n - 1; i < ring.n; previous = i++) {
        const Ordinate *a = ring.ordinates + 2 * previous, *b = ring.ordinates + 2 * i;
        const bool keeps_a = sign * (a[d] - edge) >= 0, keeps_b = sign * (b[d] - edge) >= 0;
        if (keeps_a != keeps_b) { /* From the inner end, so that neighbouring polygons get the same vertex. */
            const Ordinate *in = keeps_a ? a : b, *out = keeps_a ? b : a;
            const double cut = rint(in[!d] + (out[!d] - in[!d]) * ((edge - in[d]) / (out[d] - in[d])));
            geom_add_vertex(io, (Vertex){.x = d == 0 ? edge : cut, .y = d == 0 ? cut : edge});
        }
        if (keeps_b) {
            geom_add_vertex(io, (Vertex){.x = b[0], .y = b[1]});
        }
    }
    return ST_OK;
}

/* Clips a ring to the box. The pieces of a concave ring stay joined along the box, until the repair separates them. */
static Status clip_ring(RowCall *r, const GeomBox *box, Geom *io)
{
    const GeomBox own = geom_box(io);
    for (int d = 0; d < 2; d++) {
        if (own.low[d] < box->low[d]) {
            TRY(cut_ring(r, d, 1, box->low[d], io));
        }
        if (own.high[d] > box->high[d]) {
            TRY(cut_ring(r, d, -1, box->high[d], io));
        }
    }
    const Geom ring = *io;
    io->n = 0;
    TRY(geom_reserve(r, io, (size_t)ring.n + 1));
    for (uint32_t i = 0; ring.n > 0 && i <= ring.n; i++) {
        extend_ring(io, geom_vertex(&ring, i % ring.n));
    }
    return ST_OK;
}

/*
 * Reverses rings where needed, because the tile specification wants a positive area for the first ring and negative
 * ones for the holes.
 */
static Status orient(RowCall *r, Geom *io_polygon)
{
    for (uint32_t k = 0; k < io_polygon->n; k++) {
        const Geom ring = io_polygon->parts[k];
        double area = 0;
        for (uint32_t i = 1; i < ring.n; i++) {
            const Vertex a = geom_vertex(&ring, i - 1), b = geom_vertex(&ring, i);
            area += (a.x + b.x) * (b.y - a.y);
        }
        if ((area > 0) != (k == 0)) {
            io_polygon->parts[k].n = 0;
            TRY(geom_reserve(r, &io_polygon->parts[k], ring.n));
            for (uint32_t i = ring.n; i > 0; i--) {
                geom_add_vertex(&io_polygon->parts[k], geom_vertex(&ring, i - 1));
            }
        }
    }
    return ST_OK;
}

/* 1 or -1 by the side of the edge on which the vertex lies; 0 if it is on its line, or within rounding of that. */
static int side_of(const Ordinate *edge, const Ordinate *v)
{
    const double left = (edge[2] - edge[0]) * (v[1] - edge[1]), right = (edge[3] - edge[1]) * (v[0] - edge[0]);
    return (left > right) - (left < right);
}

/*
 * Returns whether the polygon is one short ring whose edges do not meet. Most polygons of a tile are, and this test is
 * faster than converting one for GEOS.
 */
static bool is_plainly_valid(const Geom *polygon)
{
    enum { VERTICES_MAX = 48 };
    const Geom *ring = polygon->parts;
    bool is = polygon->n == 1 && ring->n >= 4 && ring->n <= VERTICES_MAX &&
              side_of(ring->ordinates, ring->ordinates + 4) != 0;
    for (size_t i = 2; is && i + 1 < ring->n; i++) {
        for (size_t k = i + 2 == ring->n; is && k + 1 < i; k++) {
            const Ordinate *a = ring->ordinates + 2 * i, *b = ring->ordinates + 2 * k;
            is = side_of(a, b) * side_of(a, b + 2) > 0 || side_of(b, a) * side_of(b, a + 2) > 0;
        }
    }
    return is;
}

/*
 * Clips polygons to the box, and collects valid, oriented results in *io. Each polygon is repaired by itself, because
 * most need no repair. Then those that rounding has joined are merged.
 */
static Status clip_polygons(RowCall *r, Geom all, const GeomBox *box, Geom *io)
{
    Geom valid;
    for (uint32_t i = 0; i < all.n; i++) {
        for (uint32_t k = 0; k < all.parts[i].n; k++) {
            TRY(clip_ring(r, box, &all.parts[i].parts[k]));
        }
    }
    thin_out(&all);
    for (uint32_t i = 0; i < all.n; i++) {
        valid = all.parts[i];
        if (!is_plainly_valid(&valid)) {
            TRY(geos_repair_on_grid(r, &all.parts[i], &valid));
        }
        TRY(tile_gather(r, &valid, io));
    }
    if (all.n > 1) {
        TRY(geos_repair_on_grid(r, io, &valid));
        *io = geom_like(io, io->kind);
        TRY(tile_gather(r, &valid, io));
    }
    for (uint32_t i = 0; i < io->n; i++) {
        TRY(orient(r, &io->parts[i]));
    }
    return ST_OK;
}

static Status clip(RowCall *r, const Geom *g, const GeomBox *box, Geom *out)
{
    *out = geom_like(g, g->kind);
    if (g->kind == GEOM_MULTIPOLYGON) {
        return clip_polygons(r, *g, box, out);
    }
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->kind == GEOM_MULTILINE) {
            TRY(clip_line(r, &g->parts[i], box, out));
        } else if (box_has(box, geom_vertex(&g->parts[i], 0))) {
            TRY(add_part(r, out, &g->parts[i]));
        }
    }
    return ST_OK;
}

/* (geom, bounds, extent, buffer, clip_geom) */
ROW_FN(as_mvt_geom)
{
    const double extent = row_i32_or(r, 2, TILE_EXTENT_USUAL);
    const double buffer =
        r->args[4] == NULL || *(const uint8_t *)r->args[4] ? row_i32_or(r, 3, BUFFER_USUAL) : INT32_MAX;
    Geom g, parts = {0};
    if (r->args[0] == NULL) {
        return row_give_null(r);
    }
    const GeomBox tile = r->args[1] != NULL ? box_arg(r, 1) : (GeomBox){0};
    TRY(check_area(r->cx, &tile));
    TRY(tile_check_extent(r->cx, (int32_t)extent));
    TRY(geom_arg(r, 0, &g));
    TRY(tile_gather(r, &g, &parts));
    const double across = extent / (tile.high[0] - tile.low[0]), up = extent / (tile.high[1] - tile.low[1]);
    const GeomBox box = geom_box(&parts);
    if (parts.kind != GEOM_MULTIPOINT && (box.high[0] - box.low[0]) * across < 0.5 &&
        (box.high[1] - box.low[1]) * up < 0.5) {
        return row_give_null(r);
    }
    TRY(geom_map(r, &parts, 0, onto_grid, &(Grid){{across, -up}, {-tile.low[0] * across, tile.high[1] * up}}));
    thin_out(&parts);
    if (parts.n == 0) {
        return row_give_null(r);
    }
    TRY(clip(r, &parts, &(GeomBox){.low = {-buffer, -buffer}, .high = {extent + buffer, extent + buffer}}, &g));
    if (g.n == 1) {
        g = g.parts[0];
    }
    g.srid = parts.srid;
    return g.n == 0 ? row_give_null(r) : geom_give(r, &g);
}

KERNEL_LIST(gis_tiles_kernels, K("gis_tile_envelope", k_tile_envelope), K("gis_as_mvt_geom", k_as_mvt_geom))
