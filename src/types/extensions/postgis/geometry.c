/*
 * types/extensions/postgis/geometry.c: see geometry.h.
 */
#include "types/extensions/postgis/geometry.h"

#include "base/minmax.h"
#include "types/extensions/postgis/library/library.h"

const char *const geom_kind_names[GEOM_KINDS] = {"Geometry",   "Point",           "LineString",   "Polygon",
                                                 "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection"};

enum { KIND_BITS = 3, NODE_BYTES = 4 };

static size_t vertex_bytes(const Geom *g)
{
    return geom_stride(g->dims) * sizeof(double);
}

static Status too_large(Ctx *cx)
{
    return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a geometry can have at most 1 GB");
}

/* ---- in memory ---- */

Status geom_reserve(RowCall *r, Geom *io, size_t n)
{
    const size_t item_bytes = geom_has_parts(io) ? sizeof(Geom) : vertex_bytes(io);
    ASSERT(n >= io->n);
    if (n > VALUE_BYTES_MAX / item_bytes) {
        return too_large(r->cx);
    }
    void *room = row_alloc(r, n, item_bytes);
    if (room == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    if (io->n > 0) {
        memcpy(room, geom_has_parts(io) ? (const void *)io->parts : io->ordinates, io->n * item_bytes);
    }
    if (geom_has_parts(io)) {
        io->parts = room;
    } else {
        io->ordinates = room;
    }
    return ctx_work(r->cx, n * item_bytes);
}

void geom_add_vertex(Geom *io, Vertex v)
{
    const double all[] = {v.x, v.y, io->dims & GEOM_Z ? v.z : v.m, v.m};
    memcpy((char *)(uintptr_t)io->ordinates + io->n++ * vertex_bytes(io), all, vertex_bytes(io));
}

size_t geom_vertex_count(const Geom *g)
{
    size_t n = geom_has_parts(g) ? 0 : g->n;
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        n += geom_vertex_count(&g->parts[i]);
    }
    return n;
}

static void widen_box(const Geom *g, GeomBox *io)
{
    for (uint32_t i = 0; i < g->n; i++) {
        if (geom_has_parts(g)) {
            widen_box(&g->parts[i], io);
            continue;
        }
        const Vertex v = geom_vertex(g, i);
        const double at[] = {v.x, v.y, v.z};
        for (size_t d = 0; d < ARRAY_LEN(at); d++) {
            io->low[d] = MIN(at[d], io->low[d]);
            io->high[d] = MAX(at[d], io->high[d]);
        }
    }
}

GeomBox geom_box(const Geom *g)
{
    GeomBox box = {{HUGE_VAL, HUGE_VAL, HUGE_VAL}, {-HUGE_VAL, -HUGE_VAL, -HUGE_VAL}, g->srid};
    widen_box(g, &box);
    return box;
}

Status geom_map(RowCall *r, Geom *io, unsigned dims, Vertex (*change)(const void *arg, Vertex v), const void *arg)
{
    const Geom from = *io;
    io->dims = (uint8_t)dims;
    if (geom_has_parts(io)) {
        for (uint32_t i = 0; i < io->n; i++) {
            TRY(geom_map(r, &io->parts[i], dims, change, arg));
        }
        return ST_OK;
    }
    io->n = 0;
    TRY(geom_reserve(r, io, from.n));
    for (uint32_t i = 0; i < from.n; i++) {
        geom_add_vertex(io, change != NULL ? change(arg, geom_vertex(&from, i)) : geom_vertex(&from, i));
    }
    return ST_OK;
}

Status geom_of_box(RowCall *r, const GeomBox *box, Geom *out)
{
    const Vertex low = {.x = box->low[0], .y = box->low[1]}, high = {.x = box->high[0], .y = box->high[1]};
    const Vertex around[] = {low, {.x = low.x, .y = high.y}, high, {.x = high.x, .y = low.y}, low};
    const int sides = (low.x != high.x) + (low.y != high.y);
    Geom line = {.kind = sides == 0 ? GEOM_POINT : GEOM_LINE, .srid = box->srid};
    TRY(geom_reserve(r, &line, ARRAY_LEN(around)));
    for (int i = 0; i <= 2 * sides; i += sides == 1 ? 2 : 1) {
        geom_add_vertex(&line, around[i]);
    }
    *out = line;
    if (sides == 2) {
        *out = geom_like(&line, GEOM_POLYGON);
        TRY(geom_reserve(r, out, 1));
        out->parts[out->n++] = line;
    }
    return ST_OK;
}

/*
 * Returns the vertex with its longitude and latitude wrapped into their ranges. A latitude beyond a pole is mirrored
 * there, and keeps its longitude, as in PostGIS.
 */
static Vertex onto_globe(const void *arg, Vertex v)
{
    (void)arg;
    const double rounding = 1e-10;
    if (fabs(v.x) > 180) {
        v.x = fabs(v.x) <= 180 + rounding ? copysign(180, v.x) : remainder(v.x, 360);
    }
    v.y = remainder(v.y, 360);
    if (fabs(v.y) > 90) {
        v.y = fabs(v.y) <= 90 + rounding ? copysign(90, v.y) : copysign(180, v.y) - v.y;
    }
    return v;
}

Status geom_to_geography(RowCall *r, Geom *io)
{
    const GeomBox box = geom_box(io);
    if (io->srid == SRID_UNKNOWN) {
        io->srid = SRID_WGS84;
    }
    if (box.low[0] >= -180 && box.high[0] <= 180 && box.low[1] >= -90 && box.high[1] <= 90) {
        return ST_OK;
    }
    TRY(srid_spheroid(r, io->srid, &(Spheroid){0})); /* Metres must not be wrapped as if they were degrees. */
    return geom_map(r, io, io->dims, onto_globe, NULL);
}

Status geom_set_srid(Ctx *cx, Geom *io, int64_t srid)
{
    if (srid > SRID_MAX) {
        return GEOM_INVALID(cx, "an SRID can be at most %d", SRID_MAX);
    }
    io->srid = srid > 0 ? (int32_t)srid : SRID_UNKNOWN;
    return ST_OK;
}

Status geom_same_srid(Ctx *cx, int32_t a, int32_t b)
{
    if (LIKELY(a == b)) {
        return ST_OK;
    }
    const Status st = GEOM_INVALID(cx, "the geometries have different SRIDs, %d and %d", a, b);
    err_hint(cx->err, "ST_SetSRID labels a geometry, and ST_Transform converts it.");
    return st;
}

/* ---- stored ---- */

static Status damaged(Ctx *cx)
{
    return err_set(cx->err, ST_CORRUPTED, "a stored geometry is damaged");
}

/* Decodes the stored node at *io_at and its parts, and advances that offset. *io already has the dims and the SRID. */
static Status read_node(RowCall *r, Str value, size_t *io_at, unsigned depth, Geom *io)
{
    if (*io_at + NODE_BYTES > value.len || depth > GEOM_DEPTH_MAX) { /* G2 */
        return damaged(r->cx);
    }
    const uint32_t word = load_u32(value.p + *io_at), n = word >> KIND_BITS;
    io->kind = word % GEOM_KINDS;
    *io_at += NODE_BYTES;
    if (!geom_has_parts(io)) {
        io->n = n;
        io->ordinates = (const Ordinate *)(value.p + *io_at);
        *io_at += n * vertex_bytes(io);
        return ST_OK;
    }
    TRY(geom_reserve(r, io, n));
    ASSERT(io->parts != NULL);
    for (; io->n < n; io->n++) {
        io->parts[io->n] = geom_like(io, GEOM_ANY);
        TRY(read_node(r, value, io_at, depth + 1, &io->parts[io->n]));
    }
    return ST_OK;
}

Status geom_read(RowCall *r, Str value, Geom *out)
{
    ASSERT(value.len > GEOM_HEAD_BYTES);
    size_t at = GEOM_HEAD_BYTES;
    *out = (Geom){.kind = GEOM_POINT,
                  .dims = (uint8_t)value.p[0] >> KIND_BITS & (GEOM_Z | GEOM_M),
                  .srid = stored_srid(value),
                  .ordinates = stored_point(value)};
    if (out->ordinates != NULL) {
        out->n = 1;
        at += vertex_bytes(out);
    } else {
        at += stored_is_empty(value) ? 0 : sizeof(FloatBox);
        TRY(read_node(r, value, &at, 1, out));
    }
    return at == value.len ? ctx_work(r->cx, value.len) : damaged(r->cx);
}

Status geom_check_depth(Ctx *cx, unsigned depth)
{
    if (depth > GEOM_DEPTH_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a geometry can nest at most %d deep", GEOM_DEPTH_MAX);
    }
    return ST_OK;
}

static Status put_node(Ctx *cx, const Geom *g, unsigned depth, StrBuf *out)
{
    const uint32_t word = g->n << KIND_BITS | g->kind;
    ASSERT(g->kind != GEOM_ANY && (g->kind != GEOM_POINT || g->n <= 1));
    TRY(geom_check_depth(cx, depth)); /* G2 */
    strbuf_append(out, &word, sizeof word);
    if (!geom_has_parts(g) && g->n > 0) {
        strbuf_append(out, g->ordinates, g->n * vertex_bytes(g));
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        ASSERT(g->kind == GEOM_COLLECTION || g->parts[i].kind == geom_part_kind(g->kind)); /* G1 */
        if (g->parts[i].dims != g->dims) {
            return GEOM_INVALID(cx, "the parts of a geometry must have the same dimensions");
        }
        TRY(put_node(cx, &g->parts[i], depth + 1, out));
    }
    return out->len <= VALUE_BYTES_MAX ? ST_OK : too_large(cx);
}

Status geom_write(Ctx *cx, const Geom *g, StrBuf *out)
{
    ASSERT(g->srid >= 0 && g->srid <= SRID_MAX);
    const bool is_empty = geom_vertex_count(g) == 0;
    const uint32_t head = (uint32_t)(g->srid << 8 | (is_empty ? GEOM_HEAD_EMPTY : 0) | g->dims << KIND_BITS | g->kind);
    strbuf_append(out, &head, sizeof head);
    if (!is_empty && g->kind == GEOM_POINT) {
        strbuf_append(out, g->ordinates, vertex_bytes(g));
        return ST_OK;
    }
    if (!is_empty) {
        const GeomBox b = geom_box(g);
        const FloatBox box = {{float_below(b.low[0]), float_below(b.low[1])},
                              {-float_below(-b.high[0]), -float_below(-b.high[1])}};
        strbuf_append(out, &box, sizeof box);
    }
    return put_node(cx, g, 1, out);
}
