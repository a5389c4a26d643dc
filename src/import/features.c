/*
 * import/features.c: the features of a GeoJSON file (RFC 7946, or RFC 8142 for a sequence), as flat JSON objects.
 *
 * The outermost objects are read member by member, so only one feature of a collection is in memory. An outermost object
 * without "features" is itself a feature. The server reads the geometry, which gets the collection's "crs".
 */
#include <inttypes.h>

#include "base/try.h"
#include "import/record_int.h"
#include "types/io.h"
#include "types/json/json.h"

enum { RECORD_SEPARATOR = 0x1e };

static Status fail(const TextReader *text, uint64_t line, const char *what)
{
    err_clear(text->cx->err);
    return err_set(text->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has %s", line, what);
}

static void put_member(Str name, Str value, StrBuf *out)
{
    strbuf_append(out, name.p, name.len);
    strbuf_putc(out, ':');
    strbuf_append(out, value.p, value.len);
    strbuf_putc(out, ',');
}

typedef struct Flattening {
    StrBuf *row;
    Str type, id, properties, geometry;
} Flattening;

static void find_members(void *arg, const JsonMember *m)
{
    Flattening *f = arg;
    f->type = str_eq(m->name, STR_LIT("\"type\"")) ? m->value : f->type;
    f->id = str_eq(m->name, STR_LIT("\"id\"")) ? m->value : f->id;
    f->properties = str_eq(m->name, STR_LIT("\"properties\"")) ? m->value : f->properties;
    f->geometry = str_eq(m->name, STR_LIT("\"geometry\"")) ? m->value : f->geometry;
}

static void put_property(void *arg, const JsonMember *m)
{
    const Flattening *f = arg;
    const bool is_taken = str_eq(m->name, STR_LIT("\"" FEATURE_GEOMETRY "\"")) ||
                          (f->id.len > 0 && str_eq(m->name, STR_LIT("\"feature_id\"")));
    strbuf_puts(f->row, is_taken ? "\"property_" : "\"");
    put_member((Str){m->name.p + 1, m->name.len - 1}, m->value, f->row);
}

static Status flatten(FeatureReader *r, TextReader *text, Record *io)
{
    Flattening f = {.row = &r->row, .properties = STR_LIT(""), .geometry = STR_LIT("null")};
    const Status st = json_check(text->cx, io->raw);
    if (st != ST_OK) {
        return st == ST_INVALID_TEXT_REPRESENTATION ? fail(text, io->line, "a feature that is not valid JSON") : st;
    }
    if (json_first(io->raw) == '{') {
        TRY(json_members(text->cx, io->raw, find_members, &f));
    }
    if (!str_eq(f.type, STR_LIT("\"Feature\""))) {
        return fail(text, io->line, "neither a Feature nor a FeatureCollection");
    }
    strbuf_reset(&r->row);
    strbuf_putc(&r->row, '{');
    if (f.id.len > 0) {
        put_member(STR_LIT("\"feature_id\""), f.id, &r->row);
    }
    if (json_first(f.properties) == '{') {
        TRY(json_members(text->cx, f.properties, put_property, &f));
    }
    strbuf_puts(&r->row, "\"" FEATURE_GEOMETRY "\":");
    strbuf_putc(&r->row, f.geometry.p[0]);
    if (f.geometry.p[0] == '{') {
        strbuf_puts(&r->row, r->crs.len > 0 ? r->crs.p : "\"crs\":{\"properties\":{\"name\":\"EPSG:4326\"}},");
    }
    strbuf_append(&r->row, f.geometry.p + 1, f.geometry.len - 1);
    strbuf_putc(&r->row, '}');
    io->raw = strbuf_str(&r->row);
    return r->row.failed || r->crs.failed ? ctx_nomem(text->cx, r->row.len) : ST_OK;
}

static Status take_crs(FeatureReader *r, const TextReader *text, Str value)
{
    if (value.p[0] != '{' || memmem(value.p, value.len, "CRS84\"", 6) != NULL ||
        memmem(value.p, value.len, ":4326\"", 6) != NULL) {
        return ST_OK;
    }
    put_member(STR_LIT("\"crs\""), value, &r->crs);
    return r->is_collection ? fail(text, text->line, "\"crs\" behind \"features\"; move it before them") : ST_OK;
}

static Status read_member(FeatureReader *r, TextReader *text)
{
    Str token;
    TRY(json_next_value(text, &token));
    const bool is_list = str_eq(token, STR_LIT("\"features\"")), is_crs = str_eq(token, STR_LIT("\"crs\""));
    strbuf_putc(&r->outer, r->outer.len == 0 ? '{' : ',');
    strbuf_append(&r->outer, token.p, token.len);
    TRY(json_expect(text, ':'));
    if (is_list) {
        r->is_collection = r->is_first = true;
        r->closer = ']';
        return json_expect(text, '[');
    }
    TRY(json_next_value(text, &token));
    strbuf_putc(&r->outer, ':');
    strbuf_append(&r->outer, token.p, token.len);
    if (r->outer.failed || r->outer.len > IMPORT_RECORD_BYTES_MAX) {
        return ctx_nomem(text->cx, r->outer.len);
    }
    return is_crs ? take_crs(r, text, token) : ST_OK;
}

static Status begin_object(FeatureReader *r, TextReader *text, char next)
{
    if (next == '\0' || next == RECORD_SEPARATOR) {
        return next == '\0' ? ST_END : json_expect(text, next);
    }
    strbuf_reset(&r->outer);
    strbuf_reset(&r->crs);
    r->closer = '}';
    r->is_first = true;
    r->is_collection = false;
    return json_expect(text, '{');
}

Status features_next(FeatureReader *r, TextReader *text, Record *out_record)
{
    for (char next = 0;;) {
        TRY(json_peek(text, &next));
        if (r->closer == 0) {
            out_record->line = text->line;
            TRY(begin_object(r, text, next));
            continue;
        }
        if (next == r->closer || !r->is_first) {
            TRY(json_expect(text, (char)(next == r->closer ? next : ',')));
        }
        r->is_first = false;
        if (next == r->closer) {
            r->closer = next == ']' ? '}' : 0;
            if (!r->is_collection) {
                strbuf_putc(&r->outer, '}');
                out_record->raw = strbuf_str(&r->outer);
                return flatten(r, text, out_record);
            }
        } else if (r->closer == '}') {
            TRY(read_member(r, text));
        } else {
            TRY(json_peek(text, &next));
            out_record->line = text->line;
            TRY(json_next_value(text, &out_record->raw));
            return flatten(r, text, out_record);
        }
    }
}

void features_init(FeatureReader *r, Budget *budget)
{
    *r = (FeatureReader){0};
    strbuf_init(&r->outer, budget);
    strbuf_init(&r->crs, budget);
    strbuf_init(&r->row, budget);
}

void features_done(FeatureReader *r)
{
    strbuf_done(&r->outer);
    strbuf_done(&r->crs);
    strbuf_done(&r->row);
}
