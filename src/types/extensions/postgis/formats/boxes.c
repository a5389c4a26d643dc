/*
 * types/extensions/postgis/formats/boxes.c: the types box2d, box3d and spheroid, and the casts with PostgreSQL's own shapes.
 */
#include "types/extensions/postgis/formats/formats.h"
#include "types/geometry/geometry.h"

static Status malformed(const FnCtx *fx, const char *example)
{
    return err_set(fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input: the form is %s", example);
}

static bool take_corner(Str *io, bool may_have_z, double *out)
{
    const bool found = take_number(io, &out[0]) && take_number(io, &out[1]);
    if (may_have_z) {
        (void)take_number(io, &out[2]);
    }
    return found;
}

static Status box_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    const bool is_3d = t->oid == OID_BOX3D;
    double a[3] = {0}, b[3] = {0};
    GeomBox box = {0};
    if (!take_text(&text, is_3d ? "BOX3D(" : "BOX(") || !take_corner(&text, is_3d, a) || !take_text(&text, ",") ||
        !take_corner(&text, is_3d, b) || !take_text(&text, ")") || str_trim(text).len > 0) {
        return malformed(fx, is_3d ? "BOX3D(x y z,x y z)" : "BOX(x y,x y)");
    }
    for (size_t d = 0; d < ARRAY_LEN(a); d++) {
        box.low[d] = fmin(a[d], b[d]);
        box.high[d] = fmax(a[d], b[d]);
    }
    return heap_str(heap, (const char *)&box, GEOM_BOX_BYTES, out) ? ST_OK : ctx_nomem(fx->cx, sizeof box);
}

static Status box_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const GeomBox box = box_arg(&(RowCall){.fx = fx, .args = {value}}, 0);
    const size_t n = t->oid == OID_BOX3D ? 3 : 2;
    strbuf_puts(sb, n == 3 ? "BOX3D(" : "BOX(");
    put_ordinates(box.low, n, ' ', DECIMALS_USUAL, sb);
    strbuf_putc(sb, ',');
    put_ordinates(box.high, n, ' ', DECIMALS_USUAL, sb);
    strbuf_putc(sb, ')');
    return ST_OK;
}

const TypeOps GEOM_BOX_OPS = {.in = box_in, .out = box_out, .recv = plain_text_recv, .send = plain_text_send};

static Status spheroid_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    struct {
        Spheroid s;
        char name[64];
    } value = {0};
    double inverse = 0;
    size_t len = 0;
    (void)t;
    const bool begins = take_text(&text, "SPHEROID[\"") || take_text(&text, "SPHEROID(\"");
    for (; text.len > 0 && *text.p != '"' && len < sizeof value.name; text.len--) {
        value.name[len++] = *text.p++;
    }
    if (!begins || !take_text(&text, "\",") || !take_number(&text, &value.s.radius) || !take_text(&text, ",") ||
        !take_number(&text, &inverse) || !(value.s.radius > 0 && (inverse == 0 || inverse > 1))) {
        return malformed(fx, "SPHEROID[\"name\",radius,inverse flattening]");
    }
    value.s.flattening = inverse == 0 ? 0 : 1 / inverse;
    return heap_str(heap, (const char *)&value, sizeof value.s + len, out) ? ST_OK : ctx_nomem(fx->cx, sizeof value);
}

static Status spheroid_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    enum { DECIMALS = 12 };
    const Str bytes = strview_str(value);
    Spheroid s;
    (void)fx, (void)t;
    memcpy(&s, bytes.p, sizeof s);
    strbuf_printf(sb, "SPHEROID(\"%.*s\",", (int)(bytes.len - sizeof s), bytes.p + sizeof s);
    put_ordinates((double[]){s.radius, s.flattening == 0 ? 0 : 1 / s.flattening}, 2, ',', DECIMALS, sb);
    strbuf_putc(sb, ')');
    return ST_OK;
}

const TypeOps SPHEROID_OPS = {.in = spheroid_in, .out = spheroid_out, .recv = plain_text_recv, .send = plain_text_send};

/* ---- casts ---- */

/* From a geometry or a box to any of the three boxes. */
ROW_FN(to_box)
{
    GeomBox box;
    if (r->fx->call->args[0].oid == OID_GEOMETRY) {
        Geom g;
        TRY(geom_arg(r, 0, &g));
        box = geom_box(&g);
        r->is_null = stored_is_empty(row_str(r, 0));
    } else {
        box = box_arg(r, 0);
    }
    if (r->fx->call->result.oid == OID_BOX) {
        const Box plain = {{box.high[0], box.high[1]}, {box.low[0], box.low[1]}};
        return row_give(r, (Str){(const char *)&plain, sizeof plain});
    }
    if (r->fx->call->result.oid == OID_BOX2D || r->fx->call->args[0].oid == OID_BOX2D) {
        box.low[2] = box.high[2] = 0;
        box.srid = SRID_UNKNOWN;
    }
    return box_give(r, &box);
}

/* The low corner is at the bottom of the box, and the high one at its top. */
static Vertex lift(const void *arg, Vertex v)
{
    const GeomBox *box = arg;
    v.z = v.x == box->high[0] && v.y == box->high[1] ? box->high[2] : box->low[2];
    return v;
}

ROW_FN(from_box)
{
    const GeomBox box = box_arg(r, 0);
    Geom g;
    TRY(geom_of_box(r, &box, &g));
    if (r->fx->call->args[0].oid == OID_BOX3D) {
        TRY(geom_map(r, &g, GEOM_Z, lift, &box));
    } else {
        g.srid = SRID_UNKNOWN;
    }
    return geom_give(r, &g);
}

ROW_FN(from_point)
{
    return geom_give(r, &(Geom){.kind = GEOM_POINT, .n = 1, .ordinates = r->args[0]});
}

ROW_FN(from_path)
{
    const GeoPath path = path_load(r->args[0]);
    const Point first = path_point(path, 0), last = path_point(path, path.n - 1);
    Geom line = {.kind = GEOM_LINE, .n = path.n, .ordinates = (const Ordinate *)path.points};
    if (r->fx->call->args[0].oid == OID_PATH) {
        return geom_give(r, &line);
    }
    if (first.x != last.x || first.y != last.y) {
        TRY(geom_reserve(r, &line, (size_t)line.n + 1));
        geom_add_vertex(&line, geom_vertex(&line, 0));
    }
    return geom_give(r, &(Geom){.kind = GEOM_POLYGON, .n = 1, .parts = &line});
}

/* To a point, a path or a polygon. */
ROW_FN(to_native)
{
    const Oid type = r->fx->call->result.oid;
    const GeomKind kind = type == OID_POINT ? GEOM_POINT : type == OID_PATH ? GEOM_LINE : GEOM_POLYGON;
    Geom g;
    TRY(geom_arg(r, 0, &g));
    if (g.kind != kind) {
        return GEOM_INVALID(r->cx, "this cast takes a %s, not a %s", geom_kind_names[kind], geom_kind_names[g.kind]);
    }
    if (kind == GEOM_POLYGON && g.n > 0) {
        g = g.parts[0];
    }
    if (g.n == 0) {
        return row_give_null(r);
    }
    if (kind == GEOM_POINT) {
        memcpy(&r->value, g.ordinates, sizeof(Point));
        return ST_OK;
    }
    TRY(geom_map(r, &g, 0, NULL, NULL));
    strbuf_putc(&r->text, (char)(kind == GEOM_POLYGON)); /* GeoPath.is_closed */
    return row_give(r, (Str){(const char *)g.ordinates, g.n * sizeof(Point)});
}

KERNEL_LIST(gis_boxes_kernels, K("gis_to_box", k_to_box), K("gis_from_box", k_from_box),
            K("gis_from_point", k_from_point), K("gis_from_path", k_from_path), K("gis_to_native", k_to_native))
