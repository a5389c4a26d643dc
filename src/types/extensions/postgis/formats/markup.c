/*
 * types/extensions/postgis/formats/markup.c: writes GML 2, GML 3 and KML, which differ mostly in their elements' names.
 */
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"

typedef struct Dialect {
    const char *nodes[GEOM_KINDS];
    const char *members[GEOM_KINDS]; /* around each part of a node; NULL: nothing */
    const char *hole;
} Dialect;

static const Dialect GML2 = {
    {"LinearRing", "Point", "LineString", "Polygon", "MultiPoint", "MultiLineString", "MultiPolygon", "MultiGeometry"},
    {[GEOM_POLYGON] = "outerBoundaryIs", "pointMember", "lineStringMember", "polygonMember", "geometryMember"},
    "innerBoundaryIs"};
static const Dialect GML3 = {
    {"LinearRing", "Point", "LineString", "Polygon", "MultiPoint", "MultiCurve", "MultiSurface", "MultiGeometry"},
    {[GEOM_POLYGON] = "exterior", "pointMember", "curveMember", "surfaceMember", "geometryMember"},
    "interior"};
static const Dialect KML = {{"LinearRing", "Point", "LineString", "Polygon", "MultiGeometry", "MultiGeometry",
                             "MultiGeometry", "MultiGeometry"},
                            {[GEOM_POLYGON] = "outerBoundaryIs"},
                            "innerBoundaryIs"};

enum { RING = GEOM_ANY };
enum { WITH_URN = 1, NO_DIMENSION = 2, NO_CURVES = 4, LATITUDE_FIRST = 16, ONLY_BOX = 32 };

typedef struct Markup {
    RowCall *r;
    const Dialect *dialect;
    int32_t decimals, options;
    Str prefix, id;
    Str srs; /* until the root has it */
} Markup;

static void put_escaped(const Markup *m, const char *before, Str text, const char *after)
{
    strbuf_puts(&m->r->text, before);
    for (size_t i = 0; i < text.len; i++) {
        if (strchr("<>&\"", text.p[i]) != NULL) {
            strbuf_printf(&m->r->text, "&#%d;", text.p[i]);
        } else {
            strbuf_putc(&m->r->text, text.p[i]);
        }
    }
    strbuf_puts(&m->r->text, after);
}

static void put_name(const Markup *m, const char *before, const char *name, const char *after)
{
    if (name != NULL) {
        put_escaped(m, before, m->prefix, m->prefix.len > 0 ? ":" : "");
        strbuf_printf(&m->r->text, "%s%s", name, after);
    }
}

static void begin_element(Markup *m, const char *name)
{
    put_name(m, "<", name, "");
    if (m->srs.len > 0) {
        put_escaped(m, " srsName=\"", m->srs, "\"");
        m->srs.len = 0;
    }
}

static void put_dimension(const Markup *m, const Geom *g)
{
    if (m->dialect == &GML3 && (m->options & NO_DIMENSION) == 0) {
        strbuf_printf(&m->r->text, " srsDimension=\"%u\"", geom_stride(g->dims & GEOM_Z));
    }
    strbuf_putc(&m->r->text, '>');
}

static void put_position(const Markup *m, const Geom *g, const Ordinate *v)
{
    const bool swaps = m->dialect == &GML3 && (m->options & LATITUDE_FIRST) != 0;
    const double position[] = {v[swaps], v[!swaps], g->dims & GEOM_Z ? v[2] : 0};
    put_ordinates(position, geom_stride(g->dims & GEOM_Z), m->dialect == &GML3 ? ' ' : ',', m->decimals, &m->r->text);
}

static Status put_vertices(const Markup *m, const Geom *g, bool is_curve)
{
    const char *list = m->dialect != &GML3 ? "coordinates" : g->kind == GEOM_POINT ? "pos" : "posList";
    const char *outer = is_curve ? "segments" : NULL, *inner = is_curve ? "LineStringSegment" : NULL;
    put_name(m, "<", outer, ">");
    put_name(m, "<", inner, ">");
    put_name(m, "<", list, "");
    put_dimension(m, g);
    for (size_t i = 0; i < g->n; i++) {
        TRY(ctx_work(m->r->cx, WORK_NODE));
        strbuf_append(&m->r->text, " ", i > 0);
        put_position(m, g, g->ordinates + i * geom_stride(g->dims));
    }
    put_name(m, "</", list, ">");
    put_name(m, "</", inner, ">");
    put_name(m, "</", outer, ">");
    return ST_OK;
}

/* Appends the XML element of a node and its parts, in the markup's dialect. */
static Status put_node(Markup *m, const Geom *g, unsigned kind)
{
    const bool is_curve = m->dialect == &GML3 && kind == GEOM_LINE && (m->options & NO_CURVES) == 0;
    const char *name = is_curve ? "Curve" : m->dialect->nodes[kind];
    TRY(ctx_work(m->r->cx, WORK_NODE + m->prefix.len + m->id.len));
    begin_element(m, name);
    if (m->dialect == &GML3 && m->id.len > 0 && kind != RING) {
        put_name(m, " ", "id", "=");
        put_escaped(m, "\"", m->id, "\"");
    }
    if (g->n == 0) {
        return row_give(m->r, STR_LIT("/>"));
    }
    strbuf_putc(&m->r->text, '>');
    if (!geom_has_parts(g)) {
        TRY(put_vertices(m, g, is_curve));
    }
    for (uint32_t i = 0; geom_has_parts(g) && i < g->n; i++) {
        const char *member = kind == GEOM_POLYGON && i > 0 ? m->dialect->hole : m->dialect->members[kind];
        put_name(m, "<", member, ">");
        TRY(put_node(m, &g->parts[i], kind == GEOM_POLYGON ? RING : g->parts[i].kind));
        put_name(m, "</", member, ">");
    }
    put_name(m, "</", name, ">");
    return ST_OK;
}

static Status put_box(Markup *m, const Geom *g)
{
    const GeomBox box = geom_box(g);
    const bool is_3 = m->dialect == &GML3;
    begin_element(m, is_3 ? "Envelope" : "Box");
    put_dimension(m, g);
    put_name(m, "<", is_3 ? "lowerCorner" : "coordinates", ">");
    put_position(m, g, box.low);
    if (is_3) {
        put_name(m, "</", "lowerCorner", ">");
        put_name(m, "<", "upperCorner", ">");
    } else {
        strbuf_putc(&m->r->text, ' ');
    }
    put_position(m, g, box.high);
    put_name(m, "</", is_3 ? "upperCorner" : "coordinates", ">");
    put_name(m, "</", is_3 ? "Envelope" : "Box", ">");
    return ST_OK;
}

/* ([version,] value, decimals, options, prefix, id) */
ROW_FN(as_gml)
{
    const unsigned at = r->fx->call->args[0].oid == OID_INT4;
    const int32_t version = at == 0 ? 2 : row_i32_or(r, 0, 2);
    Markup m = {.r = r,
                .dialect = version == 2 ? &GML2 : &GML3,
                .decimals = row_i32_or(r, at + 1, DECIMALS_USUAL),
                .options = row_i32_or(r, at + 2, 0),
                .prefix = row_str_or(r, at + 3, "gml"),
                .id = row_str_or(r, at + 4, "")};
    Geom g = {0};
    if (version != 2 && version != 3) {
        return GEOM_INVALID(r->cx, "the version of GML must be 2 or 3");
    }
    if ((m.options & ~(WITH_URN | NO_DIMENSION | NO_CURVES | LATITUDE_FIRST | ONLY_BOX)) != 0) {
        return GEOM_INVALID(r->cx, "the options of GML are a sum of 1, 2, 4, 16 and 32");
    }
    if (r->args[at] != NULL) {
        TRY(geom_or_text_arg(r, at, &g));
    }
    if (geom_vertex_count(&g) == 0) {
        return row_give_null(r);
    }
    TRY(srid_name(r, g.srid, (m.options & WITH_URN) != 0, &m.srs));
    return m.options & ONLY_BOX ? put_box(&m, &g) : put_node(&m, &g, g.kind);
}

ROW_FN(as_kml)
{
    Markup m = {.r = r, .dialect = &KML, .decimals = row_i32_or(r, 1, DECIMALS_USUAL), .prefix = row_str_or(r, 2, "")};
    Geom g;
    TRY(geom_or_text_arg(r, 0, &g));
    TRY(geom_transform(r, &g, SRID_WGS84));
    return geom_vertex_count(&g) == 0 ? row_give_null(r) : put_node(&m, &g, g.kind);
}

KERNEL_LIST(gis_markup_kernels, K("gis_as_gml", k_as_gml), K("gis_as_kml", k_as_kml))
