/*
 * types/extensions/postgis/formats/geojson_read.c: reads GeoJSON (RFC 7946), with the member "crs" of its earlier version.
 *
 * All vertices get a z, which is dropped at the end if none had one.
 */
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/formats/loose_json.h"

typedef struct JsonReader {
    RowCall *r;
    bool has_z;
} JsonReader;

static Status invalid(const JsonReader *j, const char *why)
{
    return err_set(j->r->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid GeoJSON: %s", why);
}

/* ---- coordinates ---- */

/* Devices send numbers as strings, null for an unknown altitude, and further items such as a time. */
static Status read_position(JsonReader *j, Str *io_text, Geom *io)
{
    double v[3] = {0};
    size_t n = 0;
    const bool is_array = loose_open(io_text, '[');
    for (; is_array && loose_next(io_text); n++) {
        Str item;
        TRY(loose_take(j->r->cx, io_text, &item));
        if (n < ARRAY_LEN(v)) {
            TRY(loose_number(j->r, item, &v[n]));
        }
    }
    if (!is_array || n == 1) {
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

/* A polygon is empty if its first ring is. Otherwise it only loses its empty rings. */
static void drop_empty_rings(Geom *polygon)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < polygon->n && polygon->parts[0].n > 0; i++) {
        if (polygon->parts[i].n > 0) {
            polygon->parts[n++] = polygon->parts[i];
        }
    }
    polygon->n = n;
}

static Status read_coordinates(JsonReader *j, Str *io_text, unsigned depth, Geom *io)
{
    if (io->kind == GEOM_POINT) {
        return read_position(j, io_text, io);
    }
    if (!loose_open(io_text, '[')) {
        return invalid(j, "\"coordinates\" must be arrays, nested as the type requires");
    }
    const bool had_z = j->has_z;
    while (loose_next(io_text)) {
        Geom *part = NULL;
        if (io->kind == GEOM_LINE) {
            TRY(read_position(j, io_text, io));
        } else {
            TRY(geom_next_part(j->r, io, depth + 1, &part));
            TRY(read_coordinates(j, io_text, depth + 1, part));
        }
    }
    if (io->kind == GEOM_POLYGON) {
        drop_empty_rings(io);
        j->has_z = io->n > 0 ? j->has_z : had_z;
    }
    return ST_OK;
}

/* ---- objects ---- */

static Status read_kind(const JsonReader *j, Str type, Geom *io)
{
    TRY(loose_text(j->r, type, &type));
    for (unsigned kind = GEOM_POINT; kind < GEOM_KINDS && type.len > 0; kind++) {
        if (loose_equals(str_trim(type), geom_kind_names[kind])) {
            io->kind = (uint8_t)kind;
            return ST_OK;
        }
    }
    return invalid(j, "\"type\" must name a geometry, such as Point; of a Feature, pass the member \"geometry\"");
}

static Status read_object(JsonReader *j, Str object, unsigned depth, Geom *io, Str *out_crs)
{
    enum { TYPE, COORDINATES, GEOMETRIES, CRS, N_MEMBERS };
    static const char *const names[N_MEMBERS] = {"type", "coordinates", "geometries", "crs"};
    Str members[N_MEMBERS];
    TRY(loose_members(j->r, object, names, N_MEMBERS, members));
    TRY(read_kind(j, members[TYPE], io));
    *out_crs = members[CRS];
    if (io->kind != GEOM_COLLECTION) {
        return read_coordinates(j, &members[COORDINATES], depth, io);
    }
    if (!loose_open(&members[GEOMETRIES], '[')) {
        return invalid(j, "\"geometries\" must be an array");
    }
    while (loose_next(&members[GEOMETRIES])) {
        Geom *part = NULL;
        Str item, ignored_crs;
        TRY(loose_take(j->r->cx, &members[GEOMETRIES], &item));
        TRY(geom_next_part(j->r, io, depth + 1, &part));
        TRY(read_object(j, item, depth + 1, part, &ignored_crs));
    }
    return ST_OK;
}

/* ---- the reference system ---- */

/* Consumes digits, and returns their number. It is 0 if there are none, or if it is too large for an SRID. */
static int32_t take_code(Str *io)
{
    int32_t code = 0;
    for (; io->len > 0 && ascii_digit(io->p[0]); *io = (Str){io->p + 1, io->len - 1}) {
        code = code <= SRID_MAX ? 10 * code + (io->p[0] - '0') : code;
    }
    return code <= SRID_MAX ? code : SRID_UNKNOWN;
}

static bool take_authority(Str *io)
{
    return take_text(io, "EPSG:") || take_text(io, "ESRI:");
}

/* The name has AUTHORITY:CODE, or is a URN of the OGC in which a version may stand between the two. */
static int32_t srid_of_name(Str name)
{
    Str rest = name;
    if (take_text(&rest, "urn:ogc:def:crs:") && take_authority(&rest)) {
        const char *colon = memrchr(rest.p, ':', rest.len);
        return take_code(colon != NULL ? &(Str){colon + 1, (size_t)(rest.p + rest.len - colon) - 1} : &rest);
    }
    for (rest = name; rest.len > 0; (void)take_until(&rest, ':')) {
        if (take_authority(&rest)) {
            const int32_t code = take_code(&rest);
            return memchr(rest.p, ':', rest.len) == NULL ? code : SRID_UNKNOWN;
        }
    }
    return SRID_UNKNOWN;
}

/* PostGIS ignores a "crs" without "type". Release 0.5 reads its name, and `rustdb import` writes such a member. */
static Status read_crs(RowCall *r, Str crs, Geom *io)
{
    Str properties, name;
    TRY(loose_members(r, crs, (const char *[]){"properties"}, 1, &properties));
    TRY(loose_members(r, properties, (const char *[]){"name"}, 1, &name));
    if (name.len > 0) {
        TRY(loose_text(r, name, &name));
        io->srid = srid_of_name(name);
    }
    return ST_OK;
}

/* ---- whole values ---- */

/* What follows the object is ignored. */
static Status read_with_srid(RowCall *r, Str text, int32_t without_crs, Geom *out)
{
    JsonReader j = {.r = r};
    Str object, crs;
    *out = (Geom){.dims = GEOM_Z, .srid = without_crs};
    TRY(loose_take(r->cx, &text, &object));
    TRY(read_object(&j, object, 1, out, &crs));
    TRY(read_crs(r, crs, out));
    if (geom_vertex_count(out) == 0) {
        out->n = 0;
    }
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

KERNEL_LIST(gis_geojson_read_kernels, K("gis_from_geojson", k_from_geojson))
