/*
 * types/extensions/postgis/formats/geojson.c: writes GeoJSON (RFC 7946), with the member "crs" of its earlier version.
 */
#include "base/minmax.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"
#include "types/json/json.h"
#include "types/json/json_exact.h"

/* ---- geometries ---- */

enum { WITH_BOX = 1, WITH_CRS = 2, WITH_URN = 4, WITH_UNUSUAL_CRS = 8, DECIMALS_OF_JSON = 9 };
enum { DECIMALS_EXACT = 25 }; /* 17 digits after up to 8 zeros; smaller numbers get an exponent */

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

static bool is_finite(const Geom *g)
{
    const size_t n = geom_has_parts(g) ? g->n : (size_t)g->n * geom_stride(g->dims);
    for (size_t i = 0; i < n; i++) {
        if (geom_has_parts(g) ? !is_finite(&g->parts[i]) : !isfinite(g->ordinates[i])) {
            return false;
        }
    }
    return true;
}

/* Feeds and protocols call it outside statements, so it does not read spatial_ref_sys. */
static Status put_geometry(FnCtx *fx, const ValueType *t, const void *value, bool exact, StrBuf *sb)
{
    const ArenaMark mark = arena_mark(fx->arena);
    RowCall r = {.cx = fx->cx, .arena = fx->arena};
    Geom g;
    TRY(geom_read(&r, strview_str(value), &g));
    if (exact && ((g.dims & GEOM_M) != 0 || !is_finite(&g))) {
        strbuf_putc(sb, '"');
        TRY(type_out(fx, t, value, sb)); /* Hexadecimal digits need no escapes. */
        strbuf_putc(sb, '"');
    } else {
        TRY(put_object(&r, &g, exact ? DECIMALS_EXACT : DECIMALS_USUAL, WITH_CRS, sb));
    }
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

Status geometry_to_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    return put_geometry(fx, t, value, false, sb);
}

Status geometry_to_exact_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    return put_geometry(fx, t, value, true, sb);
}

bool type_holds_geometry(const ValueType *t)
{
    return t->oid == OID_GEOMETRY || type_element(t->oid) == OID_GEOMETRY;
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

KERNEL_LIST(gis_geojson_kernels, K("gis_as_geojson", k_as_geojson), K("gis_cast_to_json", k_cast_to_json),
            K("gis_row_as_geojson", k_row_as_geojson, FN_READS_SETTINGS | FN_READS_CATALOG))
