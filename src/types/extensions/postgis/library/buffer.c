/*
 * types/extensions/postgis/library/buffer.c: ST_Buffer.
 */
#include "types/extensions/postgis/library/buffer.h"

enum { QUARTER_SEGMENTS_MAX = 100000 };
enum { SIDE_BOTH, SIDE_LEFT, SIDE_RIGHT };

Buffer buffer_of_radius(double radius)
{
    return (Buffer){.radius = radius,
                    .quarter_segments = 8,
                    .mitre_limit = 5,
                    .cap = GEOSBUF_CAP_ROUND,
                    .join = GEOSBUF_JOIN_ROUND};
}

Status buffer_check(RowCall *r, Buffer *io)
{
    TRY(geos_number(r->cx, "the radius of a buffer", &io->radius));
    TRY(geos_number(r->cx, "mitre_limit", &io->mitre_limit));
    if (fabs(io->quarter_segments) > QUARTER_SEGMENTS_MAX) {
        return err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a quarter circle can have at most %d segments",
                       QUARTER_SEGMENTS_MAX);
    }
    return ST_OK;
}

static bool read_number(RowCall *r, Str text, double *out)
{
    const ValueType type = {.oid = OID_FLOAT8, .typmod = -1, .phys = P_F64};
    if (type_in(r->fx, &type, text, r->arena, out) == ST_OK) {
        return isfinite(*out);
    }
    err_clear(r->cx->err);
    return false;
}

bool buffer_read_option(RowCall *r, Str name, Str value, Buffer *io)
{
    static const int caps[] = {0, GEOSBUF_CAP_ROUND, GEOSBUF_CAP_FLAT, GEOSBUF_CAP_FLAT, GEOSBUF_CAP_SQUARE};
    static const int joins[] = {0, GEOSBUF_JOIN_ROUND, GEOSBUF_JOIN_MITRE, GEOSBUF_JOIN_MITRE, GEOSBUF_JOIN_BEVEL};
    if (option_place(name, "endcap") == 0) {
        io->cap = caps[option_place(value, "round flat butt square") + 1];
        return io->cap != 0;
    }
    if (option_place(name, "join") == 0) {
        io->join = joins[option_place(value, "round mitre miter bevel") + 1];
        return io->join != 0;
    }
    if (option_place(name, "side") == 0) {
        io->side = option_place(value, "both left right");
        return io->side >= 0;
    }
    const int number = option_place(name, "quad_segs mitre_limit miter_limit");
    return number >= 0 && read_number(r, value, number == 0 ? &io->quarter_segments : &io->mitre_limit);
}

static Status read_style(RowCall *r, Buffer *io)
{
    if (r->fx->call->args[2].oid == OID_INT4) {
        io->quarter_segments = row_i32(r, 2);
        return ST_OK;
    }
    for (Str options = row_str(r, 2), name, value; option_next(&options, &name, &value);) {
        if (!buffer_read_option(r, name, value, io)) {
            return option_invalid(r->cx, name, value,
                                  "quad_segs=N, endcap=round|flat|square, join=round|mitre|bevel, mitre_limit=N and "
                                  "side=both|left|right");
        }
        TRY(ctx_work(r->cx, WORK_NODE));
    }
    return ST_OK;
}

static Status widen(Geos *g, void *buffer)
{
    Buffer *b = buffer;
    GEOSGeometry *input = NULL;
    TRY(geos_input(g, &b->geom, &input));
    const BufferStyle style = {b->cap, b->join, b->mitre_limit, b->side != SIDE_BOTH};
    const double width = b->side == SIDE_RIGHT ? -b->radius : b->radius;
    GEOSGeometry *result = GEOS(g, StyledBuffer, input, width, (int)b->quarter_segments, style);
    return geos_output(g, result, &b->geom);
}

ROW_FN(buffer)
{
    Buffer b = buffer_of_radius(row_f64(r, 1));
    const char *plane = NULL;
    TRY(shape_arg(r, 0, &b.geom));
    if (r->n_args > 2) {
        TRY(read_style(r, &b));
    }
    TRY(buffer_check(r, &b));
    if (geom_vertex_count(&b.geom) == 0) {
        return geom_give(r, &(Geom){.kind = GEOM_POLYGON, .srid = b.geom.srid});
    }
    if (r->fx->call->result.oid == OID_GEOGRAPHY) {
        TRY(plane_enter(r, &b.geom, 1, &plane));
    }
    TRY(geos_run(r, widen, &b));
    if (plane != NULL) {
        TRY(plane_leave(r, plane, &b.geom));
    }
    return geom_give(r, &b.geom);
}

KERNEL_LIST(gis_buffer_kernels, K("gis_buffer", k_buffer))
