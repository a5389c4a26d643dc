/*
 * types/extensions/postgis/formats/wkt.c: well-known text (OGC 06-103r4, section 7), and PostGIS's extended form of it.
 */
#include "types/extensions/postgis/formats/formats.h"

/* ---- reading ---- */

typedef struct WktReader {
    RowCall *r;
    Str text, rest;
    unsigned dims; /* by the first tag or vertex */
    bool knows_dims;
} WktReader;

static Status expected(const WktReader *w, const char *what)
{
    return err_set(w->r->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid geometry: %s is expected at position %zu",
                   what, w->text.len - w->rest.len + 1);
}

static Status read_vertex(WktReader *w, Vertex *out)
{
    double v[4] = {0};
    unsigned n = 0;
    while (n < ARRAY_LEN(v) && take_number(&w->rest, &v[n])) {
        n++;
    }
    if (!w->knows_dims) {
        w->dims = (n > 2 ? GEOM_Z : 0) | (n > 3 ? GEOM_M : 0);
        w->knows_dims = true;
    }
    if (n != geom_stride(w->dims)) {
        return expected(w, n < geom_stride(w->dims) ? "a number" : "a point with fewer numbers");
    }
    *out = (Vertex){v[0], v[1], v[2], v[n - 1]};
    return ctx_work(w->r->cx, WORK_NODE);
}

static Status read_vertices(WktReader *w, Geom *io)
{
    size_t room = 1;
    for (size_t i = 0; io->kind == GEOM_LINE && i < w->rest.len && w->rest.p[i] != ')'; i++) {
        room += w->rest.p[i] == ',';
    }
    do {
        Vertex v = {0};
        TRY(read_vertex(w, &v));
        if (io->n == 0) {
            io->dims = (uint8_t)w->dims;
            TRY(geom_reserve(w->r, io, room));
        }
        geom_add_vertex(io, v);
    } while (io->n < room && take_text(&w->rest, ","));
    return ST_OK;
}

static Status read_tag(WktReader *w, Geom *io)
{
    unsigned kind = GEOM_ANY;
    if (take_kind(&w->rest, w->r->cx->err, &kind) == ST_FEATURE_NOT_SUPPORTED) {
        return ST_FEATURE_NOT_SUPPORTED;
    }
    const unsigned dims = take_dims(&w->rest);
    if (kind == GEOM_ANY || (dims != 0 && w->knows_dims && dims != w->dims)) {
        return expected(w, kind == GEOM_ANY ? "a type such as POINT" : "a part with the same dimensions");
    }
    io->kind = (uint8_t)kind;
    w->dims |= dims;
    w->knows_dims |= dims != 0;
    return ST_OK;
}

/* Parses one WKT node and its parts. It reads a type name first if io->kind is GEOM_ANY. */
static Status read_node(WktReader *w, unsigned depth, Geom *io)
{
    const bool may_be_bare = io->kind == GEOM_POINT; /* in a multipoint */
    if (io->kind == GEOM_ANY) {
        TRY(read_tag(w, io));
    }
    if (take_text(&w->rest, "EMPTY")) {
        return ST_OK;
    }
    if (!take_text(&w->rest, "(")) {
        return may_be_bare ? read_vertices(w, io) : expected(w, "\"(\"");
    }
    if (!geom_has_parts(io)) {
        TRY(read_vertices(w, io));
    }
    while (geom_has_parts(io) && (io->n == 0 || take_text(&w->rest, ","))) {
        Geom *part;
        TRY(geom_next_part(w->r, io, depth + 1, &part));
        TRY(read_node(w, depth + 1, part));
    }
    return take_text(&w->rest, ")") ? ST_OK : expected(w, "\")\"");
}

static void set_dims(Geom *io, unsigned dims)
{
    io->dims = (uint8_t)dims;
    for (uint32_t i = 0; geom_has_parts(io) && i < io->n; i++) {
        set_dims(&io->parts[i], dims);
    }
}

/* Dumps have this form, so it takes whatever a function can make, such as a line of one point. */
static Status read_hex(WktReader *w, Geom *out)
{
    char *bytes = row_alloc(w->r, w->rest.len / 2, 1);
    size_t n = 0;
    if (bytes == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (; w->rest.len > 0; w->rest = (Str){w->rest.p + 2, w->rest.len - 2}) {
        const int high = hex_digit(w->rest.p[0]), low = w->rest.len > 1 ? hex_digit(w->rest.p[1]) : -1;
        if (high < 0 || low < 0) {
            return expected(w, "a pair of hexadecimal digits");
        }
        bytes[n++] = (char)(high << 4 | low);
        TRY(ctx_round(w->r->cx, n));
    }
    return wkb_read(w->r, (Str){bytes, n}, out);
}

Status wkt_read(RowCall *r, Str text, Geom *out)
{
    WktReader w = {.r = r, .text = text, .rest = text};
    double srid = 0;
    if (take_text(&w.rest, "SRID=") &&
        !(take_number(&w.rest, &srid) && srid == trunc(srid) && fabs(srid) <= INT32_MAX && take_text(&w.rest, ";"))) {
        return expected(&w, "an SRID with \";\" behind it");
    }
    *out = (Geom){0};
    if (w.rest.len > 0 && w.rest.p[0] == '0') {
        TRY(read_hex(&w, out));
    } else {
        TRY(read_node(&w, 1, out));
        set_dims(out, w.dims);
        TRY(geom_check_lines(r->cx, out));
    }
    if (str_trim(w.rest).len > 0) {
        return expected(&w, "the end");
    }
    return srid != 0 ? geom_set_srid(r->cx, out, (int64_t)srid) : ST_OK;
}

ROW_FN(from_text)
{
    Geom g;
    TRY(wkt_read(r, row_str(r, 0), &g));
    return geom_give_read(r, &g);
}

#define FROM_TEXT(name, wanted)                                                                                        \
    ROW_FN(name)                                                                                                       \
    {                                                                                                                  \
        Geom g = {0};                                                                                                  \
        TRY(wkt_read(r, row_str(r, 0), &g));                                                                           \
        return g.kind == (wanted) ? geom_give_read(r, &g) : row_give_null(r);                                          \
    }
FROM_TEXT(point_from_text, GEOM_POINT)
FROM_TEXT(line_from_text, GEOM_LINE)
FROM_TEXT(polygon_from_text, GEOM_POLYGON)
FROM_TEXT(polygons_from_text, GEOM_MULTIPOLYGON)

/* ---- writing ---- */

static void put_tag(const Geom *g, bool is_extended, StrBuf *out)
{
    static const char *const iso[] = {"", " M ", " Z ", " ZM "};
    for (const char *p = geom_kind_names[g->kind]; *p != '\0'; p++) {
        strbuf_putc(out, (char)(*p & ~0x20));
    }
    strbuf_puts(out, !is_extended ? iso[g->dims] : g->dims == GEOM_M ? "M" : "");
    strbuf_append(out, " ", g->n == 0 && (is_extended || g->dims == 0));
}

static Status put_node(RowCall *r, const Geom *g, unsigned parent, bool is_extended)
{
    const size_t stride = geom_stride(g->dims);
    const bool has_parentheses = g->n > 0 && !(is_extended && parent == GEOM_MULTIPOINT);
    if (parent == GEOM_COLLECTION) {
        put_tag(g, is_extended, &r->text);
    }
    strbuf_puts(&r->text, g->n == 0 ? "EMPTY" : has_parentheses ? "(" : "");
    for (uint32_t i = 0; i < g->n; i++) {
        strbuf_append(&r->text, ",", i > 0);
        TRY(ctx_work(r->cx, WORK_NODE));
        if (geom_has_parts(g)) {
            TRY(put_node(r, &g->parts[i], g->kind, is_extended));
        } else {
            put_ordinates(g->ordinates + i * stride, stride, ' ', r->n_args > 1 ? row_i32(r, 1) : DECIMALS_USUAL,
                          &r->text);
        }
    }
    strbuf_append(&r->text, ")", has_parentheses);
    return ST_OK;
}

ROW_FN(as_text)
{
    Geom g;
    TRY(geom_or_text_arg(r, 0, &g));
    return put_node(r, &g, GEOM_COLLECTION, false);
}

ROW_FN(as_ewkt)
{
    Geom g;
    TRY(geom_or_text_arg(r, 0, &g));
    if (g.srid != SRID_UNKNOWN) {
        strbuf_printf(&r->text, "SRID=%d;", g.srid);
    }
    return put_node(r, &g, GEOM_COLLECTION, true);
}

KERNEL_LIST(gis_wkt_kernels, K("gis_from_text", k_from_text), K("gis_point_from_text", k_point_from_text),
            K("gis_line_from_text", k_line_from_text), K("gis_polygon_from_text", k_polygon_from_text),
            K("gis_polygons_from_text", k_polygons_from_text), K("gis_as_text", k_as_text), K("gis_as_ewkt", k_as_ewkt))
