/*
 * types/extensions/postgis/formats/twkb.c: writes Tiny Well-known Binary (version 0.23 of its specification).
 *
 * Ordinates are rounded to integers, and each is written as its difference from that of the previous vertex.
 */
#include "base/minmax.h"
#include "base/varint.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"

enum { HAS_BOX = 1, HAS_SIZE = 2, HAS_DIMS = 8, IS_EMPTY = 16 };
enum { DECIMALS_MAX = 7, ORDINATES_MAX = 4 };

typedef struct Twkb {
    Ctx *cx;
    int32_t decimals, z_decimals, m_decimals;
    unsigned flags, stride;
    double scale[ORDINATES_MAX];
} Twkb;

/* What follows one header. The members of a collection have headers of their own. */
typedef struct Body {
    StrBuf bytes;
    int64_t last[ORDINATES_MAX], low[ORDINATES_MAX], high[ORDINATES_MAX];
} Body;

static void widen(const Twkb *t, const int64_t *low, const int64_t *high, Body *io)
{
    for (unsigned d = 0; d < t->stride; d++) {
        io->low[d] = MIN(low[d], io->low[d]);
        io->high[d] = MAX(high[d], io->high[d]);
    }
}

/* Puts the number in front of the bytes from `at` on. */
static void insert_varint(uint64_t v, size_t at, StrBuf *io)
{
    char number[2 * sizeof v];
    const size_t end = io->len;
    varint_append(io, v);
    if (!io->failed) {
        const size_t bytes = io->len - end;
        memcpy(number, io->p + end, bytes);
        memmove(io->p + at + bytes, io->p + at, end - at);
        memcpy(io->p + at, number, bytes);
    }
}

/*
 * Appends the vertices of a point or line as scaled differences. A vertex that repeats after rounding is left out, as
 * long as `least` remain.
 */
static Status put_vertices(const Twkb *t, const Geom *g, uint32_t least, Body *io)
{
    const size_t start = io->bytes.len;
    uint32_t n_kept = g->n;
    for (size_t i = 0; i < g->n; i++) {
        int64_t v[ORDINATES_MAX] = {0};
        for (unsigned d = 0; d < t->stride; d++) {
            const double scaled = g->ordinates[i * t->stride + d] * t->scale[d];
            if (!(fabs(scaled) < 0x1p62)) {
                return GEOM_INVALID(t->cx, "a coordinate is out of range for TWKB");
            }
            v[d] = llround(scaled);
        }
        if (i > 0 && n_kept > least && memcmp(v, io->last, sizeof v) == 0) {
            n_kept--;
            continue;
        }
        for (unsigned d = 0; d < t->stride; d++) {
            varint_append(&io->bytes, zigzag_encode(v[d] - io->last[d]));
            io->last[d] = v[d];
        }
        widen(t, v, v, io);
    }
    if (g->kind == GEOM_LINE) {
        insert_varint(n_kept, start, &io->bytes);
    }
    return ctx_work(t->cx, WORK_NODE + g->n);
}

static Status put_geometry(const Twkb *t, const Geom *g, Body *io_outer);

static Status put_body(const Twkb *t, const Geom *g, bool is_ring, Body *io)
{
    if (!geom_has_parts(g)) {
        return put_vertices(t, g, is_ring ? 4 : 2, io);
    }
    /* The format has no empty points in a multipoint. */
    varint_append(&io->bytes, g->kind == GEOM_MULTIPOINT ? geom_vertex_count(g) : g->n);
    for (uint32_t i = 0; i < g->n; i++) {
        if (g->kind == GEOM_COLLECTION) {
            TRY(put_geometry(t, &g->parts[i], io));
        } else {
            TRY(put_body(t, &g->parts[i], g->kind == GEOM_POLYGON, io));
        }
    }
    return ST_OK;
}

static void put_with_header(const Twkb *t, const Geom *g, const Body *body, StrBuf *out)
{
    const unsigned flags = body->bytes.len > 0 ? t->flags : (t->flags & ~(unsigned)HAS_BOX) | IS_EMPTY;
    strbuf_putc(out, (char)(zigzag_encode(t->decimals) << 4 | g->kind));
    strbuf_putc(out, (char)flags);
    if (flags & HAS_DIMS) {
        strbuf_putc(out, (char)(t->m_decimals << 5 | t->z_decimals << 2 | (g->dims & GEOM_M) << 1 | g->dims >> 1));
    }
    const size_t start = out->len;
    for (unsigned d = 0; (flags & HAS_BOX) && d < t->stride; d++) {
        varint_append(out, zigzag_encode(body->low[d]));
        varint_append(out, zigzag_encode(body->high[d] - body->low[d]));
    }
    strbuf_append(out, body->bytes.p, body->bytes.len);
    if (flags & HAS_SIZE) {
        insert_varint(out->len - start, start, out);
    }
    out->failed |= body->bytes.failed;
}

static Status put_geometry(const Twkb *t, const Geom *g, Body *io_outer)
{
    Body body = {.low = {INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX},
                 .high = {INT64_MIN, INT64_MIN, INT64_MIN, INT64_MIN}};
    strbuf_init(&body.bytes, t->cx->budget);
    const Status st = geom_vertex_count(g) > 0 ? put_body(t, g, false, &body) : ST_OK;
    if (st == ST_OK) {
        put_with_header(t, g, &body, &io_outer->bytes);
        widen(t, body.low, body.high, io_outer);
    }
    strbuf_done(&body.bytes);
    return st;
}

static bool is_set(const RowCall *r, unsigned i)
{
    return r->args[i] != NULL && *(const uint8_t *)r->args[i];
}

/* (geom, prec, prec_z, prec_m, with_sizes, with_boxes) */
ROW_FN(as_twkb)
{
    enum { DECIMALS_OF_DEGREES = 5 };
    Geom g;
    Spheroid spheroid;
    if (r->args[0] == NULL) {
        return row_give_null(r);
    }
    TRY(geom_arg(r, 0, &g));
    Twkb t = {r->cx, row_i32_or(r, 1, 0), row_i32_or(r, 2, 0), row_i32_or(r, 3, 0), .stride = geom_stride(g.dims)};
    if (r->args[1] == NULL && g.srid != SRID_UNKNOWN) {
        TRY(srid_find_spheroid(r, g.srid, &spheroid));
        t.decimals = spheroid.radius > 0 ? DECIMALS_OF_DEGREES : 0;
    }
    if (t.decimals < -DECIMALS_MAX || t.decimals > DECIMALS_MAX ||
        (uint32_t)(t.z_decimals | t.m_decimals) > DECIMALS_MAX) {
        return GEOM_INVALID(r->cx, "TWKB has -7 to 7 decimals for x and y, and 0 to 7 for z and m");
    }
    t.flags = (is_set(r, 4) ? HAS_SIZE : 0u) | (is_set(r, 5) ? HAS_BOX : 0u) | (g.dims != 0 ? HAS_DIMS : 0u);
    for (unsigned d = 0; d < t.stride; d++) {
        t.scale[d] = pow(10, d < 2 ? t.decimals : d == 2 && (g.dims & GEOM_Z) ? t.z_decimals : t.m_decimals);
    }
    Body all = {.bytes = r->text};
    const Status st = put_geometry(&t, &g, &all);
    r->text = all.bytes;
    return st;
}

KERNEL_LIST(gis_twkb_kernels, K("gis_as_twkb", k_as_twkb))
