/*
 * types/extensions/postgis/library/offset.c: ST_OffsetCurve, the line that runs beside another at a distance.
 */
#include "types/extensions/postgis/library/apply.h"
#include "types/extensions/postgis/library/buffer.h"
#include "types/extensions/postgis/shapes/shapes.h"

static GEOSGeometry *offset_curve(Geos *g, const GEOSGeometry *a, const GEOSGeometry *b, const void *style)
{
    (void)b;
    const Buffer *s = style;
    return GEOS(g, OffsetCurve, a, s->radius, (int)s->quarter_segments, s->join, s->mitre_limit);
}

typedef struct Curves {
    const Buffer *style;
    PartList lines;
} Curves;

static Status add_curves(RowCall *r, Geom *line, PathRole role, void *curves)
{
    (void)role;
    Curves *c = curves;
    Geom result;
    TRY(geos_apply(r, offset_curve, line, NULL, c->style, &result));
    TRY(geom_map(r, &result, 0, NULL, NULL));
    return geom_vertex_count(&result) > 0 ? parts_add_leaves(r, &c->lines, &result) : ST_OK;
}

/* Replaces style->geom by a multiline of the curves of its lines. */
static Status offset_lines(RowCall *r, Buffer *style)
{
    Curves c = {style, {.all = {.kind = GEOM_MULTILINE, .srid = style->geom.srid}}};
    TRY(buffer_check(r, style));
    TRY(shape_walk(r, &style->geom, PATH_LINE, add_curves, &c));
    style->geom = c.lines.all;
    return ST_OK;
}

Status geos_offset_lines(RowCall *r, Geom *io, double distance)
{
    Buffer style = buffer_of_radius(distance);
    style.geom = *io;
    TRY(offset_lines(r, &style));
    *io = style.geom;
    return ST_OK;
}

static Status refuse_path(RowCall *r, Geom *path, PathRole role, void *arg)
{
    (void)path, (void)arg;
    return shape_wrong_kind(r, "line", role == PATH_POINT ? GEOM_POINT : GEOM_POLYGON);
}

/* (line, distance, params) */
ROW_FN(offset_curve)
{
    Buffer style = buffer_of_radius(row_f64(r, 1));
    if (style.radius == 0 || stored_is_empty(row_str(r, 0))) {
        return row_give(r, row_str(r, 0));
    }
    for (Str options = row_str(r, 2), name, value; option_next(&options, &name, &value);) {
        if (option_place(name, "endcap side") >= 0 || !buffer_read_option(r, name, value, &style)) {
            return option_invalid(r->cx, name, value, "quad_segs=N, join=round|mitre|bevel and mitre_limit=N");
        }
        TRY(ctx_work(r->cx, WORK_NODE));
    }
    TRY(geom_arg(r, 0, &style.geom));
    TRY(shape_walk(r, &style.geom, PATH_POINT | PATH_RINGS, refuse_path, NULL));
    const bool is_line = style.geom.kind == GEOM_LINE;
    TRY(offset_lines(r, &style));
    Geom result = style.geom.n == 1 ? style.geom.parts[0] : style.geom;
    result.srid = style.geom.srid;
    if (is_line && result.n == 0) {
        result = geom_like(&result, GEOM_LINE);
    }
    return geom_give(r, &result);
}

KERNEL_LIST(gis_offset_kernels, K("gis_offset_curve", k_offset_curve))
