/*
 * types/extensions/postgis/formats/polyline.c: Google's encoded polylines.
 *
 * Latitudes and longitudes are rounded, and their differences are written in letters of five bits, the lowest first.
 */
#include "base/varint.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/shapes/shapes.h"

enum { LETTER_FIRST = '?', LETTER_BITS = 5, HAS_MORE = 1 << LETTER_BITS, NUMBER_BITS = 55, PRECISION_USUAL = 5 };

static double scale_arg(const RowCall *r)
{
    return pow(10, row_i32(r, 1) < 0 ? PRECISION_USUAL : row_i32(r, 1));
}

static Status put_path(RowCall *r, Geom *path, PathRole role, void *io_last)
{
    (void)role;
    int64_t *last = io_last;
    const double scale = scale_arg(r);
    for (uint32_t i = 0; i < 2 * path->n; i++) {
        const Vertex v = geom_vertex(path, i / 2);
        const double scaled = round((i % 2 == 0 ? v.y : v.x) * scale);
        if (!(fabs(scaled) < 0x1p53)) {
            return GEOM_INVALID(r->cx, "a coordinate is out of range for an encoded polyline");
        }
        uint64_t bits = zigzag_encode((int64_t)scaled - last[i % 2]);
        for (; bits >= HAS_MORE; bits >>= LETTER_BITS) {
            strbuf_putc(&r->text, (char)(LETTER_FIRST + HAS_MORE + bits % HAS_MORE));
        }
        strbuf_putc(&r->text, (char)(LETTER_FIRST + bits));
        last[i % 2] = (int64_t)scaled;
    }
    return ST_OK;
}

ROW_FN(as_polyline)
{
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (g.srid != SRID_WGS84 || (g.kind != GEOM_LINE && g.kind != GEOM_MULTIPOINT)) {
        return GEOM_INVALID(r->cx, "an encoded polyline needs a LineString or MultiPoint with SRID %d", SRID_WGS84);
    }
    return shape_walk(r, &g, PATH_ALL, put_path, (int64_t[2]){0});
}

static Status add_difference(Ctx *cx, Str text, size_t *io_at, double *io_sum)
{
    int64_t bits = 0;
    for (int shift = 0, letter = HAS_MORE; letter >= HAS_MORE; shift += LETTER_BITS) {
        letter = *io_at < text.len ? (uint8_t)text.p[(*io_at)++] - LETTER_FIRST : -1;
        if (letter < 0 || letter >= 2 * HAS_MORE || shift >= NUMBER_BITS) {
            return GEOM_INVALID(cx, "the encoded polyline is invalid at byte %zu", *io_at);
        }
        bits |= (int64_t)(letter % HAS_MORE) << shift;
    }
    *io_sum += (double)(bits >> 1 ^ -(bits & 1));
    return ctx_work(cx, 1);
}

ROW_FN(from_polyline)
{
    const Str text = row_str(r, 0);
    const double scale = scale_arg(r);
    Geom line = {.kind = GEOM_LINE, .srid = SRID_WGS84};
    Vertex sum = {0};
    TRY(geom_reserve(r, &line, text.len / 2));
    for (size_t at = 0; at < text.len;) {
        TRY(add_difference(r->cx, text, &at, &sum.y));
        TRY(add_difference(r->cx, text, &at, &sum.x));
        const Vertex v = {.x = sum.x / scale, .y = sum.y / scale};
        if (line.n == 0 || !vertex_equal(v, geom_vertex(&line, line.n - 1))) {
            geom_add_vertex(&line, v);
        }
    }
    return geom_give(r, &line);
}

KERNEL_LIST(gis_polyline_kernels, K("gis_as_polyline", k_as_polyline), K("gis_from_polyline", k_from_polyline))
