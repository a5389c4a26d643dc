/*
 * types/extensions/postgis/formats/geojson.c: GeoJSON (RFC 7946), with the member "crs" of its earlier version.
 */
#include "base/minmax.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"
#include "types/json/json.h"

/* ---- reading: all vertices get a z, which is dropped at the end if none had one ---- */

typedef struct JsonReader {
    RowCall *r;
    bool has_z;
} JsonReader;

static Status invalid(const JsonReader *j, const char *why)
{
    return err_set(j->r->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid GeoJSON: %s", why);
}

/* Finds the value of a member of a JSON object. It is empty if `object` is no object, or lacks the member. */
static Status find_member(const JsonReader *j, Str object, Str name, Str *out)
{
    *out = (Str){0};
    if (json_first(object) == '{') {
        TRY(json_member(j->r->cx, object, &name, 0, out));
    }
    if (out->p == NULL) {
        *out = STR_LIT("");
    }
    return ST_OK;
}

/* Programs also send numbers as strings. */
static Status read_position(JsonReader *j, Str *io_text, Geom *io)
{
    double v[4] = {0};
    size_t n = 0;
    bool is_well = take_text(io_text, "[");
    for (; is_well && !take_text(io_text, "]"); n++) {
        is_well = n == 0 || take_text(io_text, ",");
        const bool is_quoted = take_text(io_text, "\"");
        is_well = is_well && take_number(io_text, &v[MIN(n, 3)]) && (!is_quoted || take_text(io_text, "\""));
        TRY(ctx_work(j->r->cx, WORK_NODE));
    }
    if (!is_well || n == 1) {
        return invalid(j, "a position must be an array of at least two numbers");
    }
    if (n == 0) {
        return ST_OK;
    }
    if ((io->n & (io->n - 1)) == 0) {
        TRY(geom_reserve(j->r, io, io->n > 0 ? 2 * (size_t)io->n : 1));
    }
    j->has_z |= n > 2;
    geom_add_vertex(io, (Vertex){v[0], v[1], v[2], 0});
    return ST_OK;
}

static Status read_coordinates(JsonReader *j, Str *io_text, unsigned depth, Geom *io)
{
    if (io->kind == GEOM_POINT) {
        return read_position(j, io_text, io);
    }
    if (!take_text(io_text, "[")) {
        return invalid(j, "\"coordinates\" must be arrays, nested as the type requires");
    }
    for (; !take_text(io_text, "]"); (void)take_text(io_text, ",")) {
        Geom *part;
        if (io->kind == GEOM_LINE) {
            TRY(read_position(j, io_text, io));
            continue;
        }
        TRY(geom_next_part(j->r, io, depth + 1, &part));
        TRY(read_coordinates(j, io_text, depth + 1, part));
        io->n -= io->kind == GEOM_POLYGON && part->n == 0;
    }
    return ST_OK;
}

static Status read_object(JsonReader *j, Str text, unsigned depth, Geom *io);

typedef struct JsonParts {
    JsonReader *j;
    Geom *whole;
    unsigned depth;
    Status status;
} JsonParts;

static void read_part(void *arg, const JsonMember *m)
{
    JsonParts *p = arg;
    Geom *part = NULL;
    if (p->status == ST_OK && (p->status = geom_next_part(p->j->r, p->whole, p->depth, &part)) == ST_OK) {
        p->status = read_object(p->j, m->value, p->depth, part);
    }
}

static Status read_object(JsonReader *j, Str text, unsigned depth, Geom *io)
{
    Str type, body;
    unsigned kind = GEOM_ANY;
    TRY(find_member(j, text, STR_LIT("type"), &type));
    if (!take_text(&type, "\"") || take_kind(&type, NULL, &kind) != ST_OK || kind == GEOM_ANY ||
        !take_text(&type, "\"")) {
        return invalid(j, "\"type\" must name a geometry, such as Point; of a Feature, pass the member \"geometry\"");
    }
    io->kind = (uint8_t)kind;
    TRY(find_member(j, text, str_from(kind == GEOM_COLLECTION ? "geometries" : "coordinates"), &body));
    if (kind != GEOM_COLLECTION) {
        return read_coordinates(j, &body, depth, io);
    }
    if (json_first(body) != '[') {
        return invalid(j, "\"geometries\" must be an array");
    }
    JsonParts parts = {j, io, depth + 1, ST_OK};
    TRY(json_members(j->r->cx, body, read_part, &parts));
    return parts.status;
}

static Status read_crs(const JsonReader *j, Str text, Geom *io)
{
    double code = 0;
    TRY(find_member(j, text, STR_LIT("crs"), &text));
    TRY(find_member(j, text, STR_LIT("properties"), &text));
    TRY(find_member(j, text, STR_LIT("name"), &text));
    if (text.len == 0) {
        return ST_OK;
    }
    if (take_text(&text, "\"EPSG:") || take_text(&text, "\"ESRI:") || take_text(&text, "\"urn:ogc:def:crs:EPSG::")) {
        (void)take_number(&text, &code);
    }
    return geom_set_srid(j->r->cx, io, fabs(code) <= SRID_MAX ? (int64_t)code : SRID_UNKNOWN);
}

static Status read_with_srid(RowCall *r, Str text, int32_t without_crs, Geom *out)
{
    JsonReader j = {.r = r};
    *out = (Geom){.dims = GEOM_Z, .srid = without_crs};
    TRY(json_check(r->cx, text));
    TRY(read_object(&j, text, 1, out));
    TRY(read_crs(&j, text, out));
    return j.has_z ? ST_OK : geom_map(r, out, 0, NULL, NULL);
}

Status geojson_read(RowCall *r, Str text, Geom *out)
{
    return read_with_srid(r, text, SRID_UNKNOWN, out);
}

ROW_FN(from_geojson)
{
    Geom g;
    TRY(type_out(r->fx, &r->fx->call->args[0], r->args[0], &r->text));
    if (r->text.failed) {
        return ctx_nomem(r->cx, r->text.len);
    }
    TRY(read_with_srid(r, strbuf_str(&r->text), SRID_WGS84, &g));
    strbuf_reset(&r->text);
    return geom_give(r, &g);
}

/* ---- writing ---- */

enum { WITH_BOX = 1, WITH_CRS = 2, WITH_URN = 4, WITH_UNUSUAL_CRS = 8, DECIMALS_OF_JSON = 9 };

Status srid_name(RowCall *r, int32_t srid, bool is_urn, Str *out)
{
    int32_t code = srid;
    *out = (Str){0};
    if (srid != SRID_UNKNOWN && r->fx == NULL) {
        *out = STR_LIT("EPSG");
    } else if (srid != SRID_UNKNOWN) {
        TRY(srid_authority(r, srid, out, &code));
    }
    if (out->len == 0) {
        return ST_OK;
    }
    const char *name =
        arena_printf(r->arena, is_urn ? "urn:ogc:def:crs:%.*s::%d" : "%.*s:%d", (int)out->len, out->p, code);
    if (name == NULL) {
        return ctx_nomem(r->cx, out->len);
    }
    *out = str_from(name);
    return ST_OK;
}

static Status put_crs(RowCall *r, int32_t srid, bool is_urn, StrBuf *out)
{
    Str name;
    TRY(srid_name(r, srid, is_urn, &name));
    if (name.len > 0) {
        strbuf_puts(out, "\"crs\":{\"type\":\"name\",\"properties\":{\"name\":");
        json_put_string(name, out);
        strbuf_puts(out, "}},");
    }
    return ST_OK;
}

static void put_box(const Geom *g, int32_t decimals, StrBuf *out)
{
    const GeomBox box = geom_box(g);
    const unsigned n = geom_stride(g->dims & GEOM_Z);
    strbuf_puts(out, "\"bbox\":[");
    for (unsigned i = 0; i < 2 * n; i++) {
        const double v = i < n ? box.low[i] : box.high[i - n];
        strbuf_printf(out, "%.*f%s", MIN(decimals, DECIMALS_USUAL), isfinite(v) ? v : 0, i + 1 < 2 * n ? "," : "],");
    }
}

/* Appends vertex i as a JSON array. NaN and infinity become null, because JSON lacks them. */
static void put_position(const Geom *g, uint32_t i, int32_t decimals, StrBuf *out)
{
    const Ordinate *v = g->ordinates + (size_t)i * geom_stride(g->dims);
    for (unsigned d = 0; d < geom_stride(g->dims & GEOM_Z); d++) {
        strbuf_putc(out, d == 0 ? '[' : ',');
        if (isfinite(v[d])) {
            put_ordinate(v[d], decimals, out);
        } else {
            strbuf_puts(out, "null");
        }
    }
    strbuf_putc(out, ']');
}

static Status put_object(RowCall *r, const Geom *g, int32_t decimals, int32_t options, StrBuf *out);

static Status put_array(RowCall *r, const Geom *g, int32_t decimals, StrBuf *out)
{
    const bool has_brackets = g->kind != GEOM_POINT || g->n == 0;
    strbuf_append(out, "[", has_brackets);
    for (uint32_t i = 0; i < g->n; i++) {
        TRY(ctx_work(r->cx, WORK_NODE));
        strbuf_append(out, ",", i > 0);
        if (g->kind == GEOM_COLLECTION) {
            TRY(put_object(r, &g->parts[i], decimals, 0, out));
        } else if (geom_has_parts(g)) {
            TRY(put_array(r, &g->parts[i], decimals, out));
        } else {
            put_position(g, i, decimals, out);
        }
    }
    strbuf_append(out, "]", has_brackets);
    return ST_OK;
}

static Status put_object(RowCall *r, const Geom *g, int32_t decimals, int32_t options, StrBuf *out)
{
    strbuf_puts(out, "{\"type\":\"");
    strbuf_puts(out, geom_kind_names[g->kind]);
    strbuf_puts(out, "\",");
    if ((options & (WITH_CRS | WITH_URN | (g->srid != SRID_WGS84 ? WITH_UNUSUAL_CRS : 0))) != 0) {
        TRY(put_crs(r, g->srid, (options & WITH_URN) != 0, out));
    }
    if (options & WITH_BOX) {
        put_box(g, decimals, out);
    }
    strbuf_puts(out, g->kind == GEOM_COLLECTION ? "\"geometries\":" : "\"coordinates\":");
    TRY(put_array(r, g, decimals, out));
    strbuf_putc(out, '}');
    return ST_OK;
}

/* Feeds and protocols call it outside statements, so it does not read spatial_ref_sys. */
Status geometry_to_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    const ArenaMark mark = arena_mark(fx->arena);
    RowCall r = {.cx = fx->cx, .arena = fx->arena};
    Geom g;
    (void)t;
    TRY(geom_read(&r, strview_str(value), &g));
    TRY(put_object(&r, &g, DECIMALS_USUAL, WITH_CRS, sb));
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

ROW_FN(as_geojson)
{
    Geom g;
    TRY(geom_or_text_arg(r, 0, &g));
    return put_object(r, &g, r->n_args > 1 ? row_i32(r, 1) : DECIMALS_OF_JSON, r->n_args > 2 ? row_i32(r, 2) : 0,
                      &r->text);
}

ROW_FN(cast_to_json)
{
    StrView json;
    Geom g;
    TRY(geom_arg(r, 0, &g));
    TRY(put_object(r, &g, DECIMALS_USUAL, WITH_CRS, &r->text));
    if (r->text.failed) {
        return ctx_nomem(r->cx, r->text.len);
    }
    TRY(type_in(r->fx, &r->fx->call->result, strbuf_str(&r->text), r->arena, &json));
    strbuf_reset(&r->text);
    return row_give(r, strview_str(&json));
}

/* ---- rows as features ---- */

Status feature_read(RowCall *r, const ValueType *t, const void *record, Str geometry_name, RowFeature *out)
{
    RecordWalk w = record_walk(record);
    RecordFields declared = {0};
    TRY(json_declared_fields(r->fx, t, &w, &declared));
    *out = (RowFeature){.fields = row_alloc(r, (size_t)w.left + 1, sizeof(RecordField))};
    if (out->fields == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    for (RecordField *f = out->fields; record_next(&w, f); f++, out->n++) {
        if (out->n < declared.n) {
            f->name = str_from(declared.names[out->n]);
            f->type.domain = declared.types[out->n].domain;
        } else if (f->name.len == 0) {
            const char *name = arena_printf(r->arena, "f%u", out->n + 1);
            if (name == NULL) {
                return ctx_nomem(r->cx, sizeof name);
            }
            f->name = str_from(name);
        }
        const bool is_spatial = f->type.oid == OID_GEOMETRY || f->type.oid == OID_GEOGRAPHY;
        if (out->geometry == NULL && is_spatial && (geometry_name.len == 0 || str_eq(f->name, geometry_name))) {
            out->geometry = f;
        }
    }
    if (out->geometry == NULL) {
        return GEOM_INVALID(r->cx, "the row has no geometry column%s", geometry_name.len > 0 ? " of that name" : "");
    }
    return out->geometry->is_null ? ST_OK
                                  : geom_read(r, strview_str((const StrView *)out->geometry->value), &out->geom);
}

ROW_FN(row_as_geojson)
{
    RowFeature feature;
    const char *between = "";
    TRY(feature_read(r, &r->fx->call->args[0], r->args[0], row_str(r, 1), &feature));
    ASSERT(feature.geometry != NULL);
    strbuf_puts(&r->text, "{\"type\": \"Feature\", \"geometry\": ");
    if (feature.geometry->is_null) {
        strbuf_puts(&r->text, "{\"type\": null}");
    } else {
        TRY(put_object(r, &feature.geom, row_i32(r, 2), WITH_UNUSUAL_CRS, &r->text));
    }
    strbuf_puts(&r->text, ", \"properties\": {");
    for (const RecordField *f = feature.fields; f < feature.fields + feature.n; f++) {
        if (f == feature.geometry) {
            continue;
        }
        strbuf_puts(&r->text, between);
        between = *(const uint8_t *)r->args[3] ? ",\n " : ", ";
        json_put_string(f->name, &r->text);
        strbuf_puts(&r->text, f->is_null ? ": null" : ": ");
        if (!f->is_null) {
            TRY(json_put_value(r->fx, &f->type, f->value, false, &r->text));
        }
    }
    return row_give(r, STR_LIT("}}"));
}

KERNEL_LIST(gis_geojson_kernels, K("gis_from_geojson", k_from_geojson), K("gis_as_geojson", k_as_geojson),
            K("gis_cast_to_json", k_cast_to_json),
            K("gis_row_as_geojson", k_row_as_geojson, FN_READS_SETTINGS | FN_READS_CATALOG))
