/*
 * types/extensions/postgis/tiles/encode.c: ST_AsMVT, a layer of Mapbox's Vector Tile Specification 2.1.
 *
 * The state is the rows as they came, each behind its length. The other arguments stand before the first
 * row, and are marked. So states spill and combine as bytes, and only the end encodes.
 */
#include "base/varint.h"
#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/tiles/tiles.h"
#include "types/json/json.h"
#include "types/text/text_format.h"

enum { ARG_ROW, ARG_NAME, ARG_EXTENT, ARG_GEOMETRY, ARG_ID };
static const uint32_t IS_ARGUMENT = 0x80000000, IS_NULL = 0x40000000, LENGTH_MASK = 0x3fffffff;

/* ---- the state ---- */

static Status keep(FnCtx *fx, Arena *arena, AggBytes *state, const Vector *v, uint32_t row, uint32_t mark)
{
    const Str bytes = vec_is_null(v, row) ? STR_LIT("")
                      : v->phys == P_STR  ? strview_str(vec_at(v, row))
                                          : (Str){vec_at(v, row), sizeof(int32_t)};
    const uint32_t head = (uint32_t)bytes.len | mark | (vec_is_null(v, row) ? IS_NULL : 0);
    TRY(agg_bytes_append(fx, arena, state, (const char *)&head, sizeof head));
    return agg_bytes_append(fx, arena, state, bytes.p, (uint32_t)bytes.len);
}

static Status update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    AggBytes *rows = state;
    if (c->args[ARG_ROW].oid != OID_RECORD) {
        return GEOM_INVALID(fx->cx, "the first argument of ST_AsMVT must be a row");
    }
    for (unsigned i = ARG_NAME; !rows->any && i < c->nargs; i++) {
        TRY(keep(fx, arena, rows, args[i], row, IS_ARGUMENT));
    }
    rows->any = true;
    return keep(fx, arena, rows, args[ARG_ROW], row, 0);
}

/* ---- protocol buffers ---- */

/* Each is a field's number and wire type. */
enum {
    TILE_LAYER = 0x1a,
    LAYER_NAME = 0x0a,
    LAYER_FEATURE = 0x12,
    LAYER_KEY = 0x1a,
    LAYER_VALUE = 0x22,
    LAYER_EXTENT = 0x28,
    LAYER_VERSION = 0x78
};
enum { FEATURE_ID = 0x08, FEATURE_TAGS = 0x12, FEATURE_TYPE = 0x18, FEATURE_GEOMETRY = 0x22 };
enum { OF_STRING = 0x0a, OF_FLOAT = 0x15, OF_DOUBLE = 0x19, OF_UNSIGNED = 0x28, OF_SIGNED = 0x30, OF_BOOL = 0x38 };
enum { MOVE_TO = 1, LINE_TO = 2, CLOSE_PATH = 7, COUNT_SHIFT = 3 };

static void put_number(char field, uint64_t v, StrBuf *out)
{
    strbuf_putc(out, field);
    varint_append(out, v);
}

static void put_bytes(char field, Str bytes, StrBuf *out)
{
    put_number(field, bytes.len, out);
    strbuf_append(out, bytes.p, bytes.len);
}

/* Empties *io, and passes on its failure. */
static void move_bytes(char field, StrBuf *io, StrBuf *out)
{
    put_bytes(field, strbuf_str(io), out);
    out->failed |= io->failed;
    strbuf_reset(io);
}

/* ---- properties ---- */

/* The encoded keys or values, each once. */
typedef struct Distinct {
    StrBuf bytes;
    U64Map known; /* by a hash: number << 32 | offset */
} Distinct;

typedef struct Layer {
    RowCall r; /* its text is the layer */
    Str args[AGG_ARGS_MAX];
    Distinct keys, values;
    StrBuf feature, list, value, text;
    int64_t pen[2];
    Status status; /* of add_member */
} Layer;

static uint64_t number_of(Distinct *d, char field, Str item)
{
    const size_t at = d->bytes.len;
    uint64_t hash = index_hash(0, item), found;
    put_bytes(field, item, &d->bytes);
    for (; u64map_get(&d->known, hash, &found); hash++) {
        if (memcmp(d->bytes.p + (uint32_t)found, d->bytes.p + at, d->bytes.len - at) == 0) {
            d->bytes.len = at;
            return found >> 32;
        }
    }
    const uint64_t number = d->known.count;
    d->bytes.failed |= at > UINT32_MAX || !u64map_put(&d->known, hash, number << 32 | at);
    return number;
}

/* The value is in l->value; none stands for NULL. */
static void add_tag(Layer *l, Str key)
{
    const uint64_t number = number_of(&l->keys, LAYER_KEY, key);
    if (l->value.len > 0) {
        varint_append(&l->list, number);
        varint_append(&l->list, number_of(&l->values, LAYER_VALUE, strbuf_str(&l->value)));
    }
    l->r.text.failed |= l->value.failed;
    strbuf_reset(&l->value);
}

static void put_integer(int64_t v, StrBuf *out)
{
    put_number(v < 0 ? OF_SIGNED : OF_UNSIGNED, v < 0 ? zigzag_encode(v) : (uint64_t)v, out);
}

static void put_real(const void *v, size_t bytes, StrBuf *out)
{
    strbuf_putc(out, bytes == sizeof(float) ? OF_FLOAT : OF_DOUBLE);
    strbuf_append(out, v, bytes);
}

static bool is_integer(const RecordField *f, int64_t *out)
{
    const Oid type = f->type.oid;
    *out = f->is_null         ? -1
           : type == OID_INT2 ? (int16_t)f->value[0]
           : type == OID_INT4 ? (int32_t)f->value[0]
                              : (int64_t)f->value[0];
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* Adds a member of a jsonb object as a property of the feature, if it is a scalar. */
static Status put_member(Layer *l, Str name, Str value)
{
    const char first = json_first(value);
    StrView text;
    int64_t integer;
    double number;
    bool is_null = false;
    if (first == '"') {
        TRY(json_give(l->r.fx, value, true, l->r.arena, &text, &is_null));
        put_bytes(OF_STRING, strview_str(&text), &l->value);
    } else if (first == 't' || first == 'f') {
        put_number(OF_BOOL, first == 't', &l->value);
    } else if (int_parse(NULL, value, INT64_MIN, INT64_MAX, "bigint", &integer) == ST_OK) {
        put_integer(integer, &l->value);
    } else if (take_number(&value, &number)) {
        if (number == trunc(number) && fabs(number) < 0x1p63) {
            put_integer((int64_t)number, &l->value);
        } else {
            put_real(&number, sizeof number, &l->value);
        }
    }
    TRY(json_give(l->r.fx, name, true, l->r.arena, &text, &is_null));
    add_tag(l, strview_str(&text));
    return ST_OK;
}

static void add_member(void *arg, const JsonMember *m)
{
    Layer *l = arg;
    if (l->status == ST_OK) {
        l->status = put_member(l, m->name, m->value);
    }
}

/* Adds a field of the row as a property of the feature. A jsonb object adds its members instead. */
static Status add_property(Layer *l, const RecordField *f)
{
    int64_t integer;
    if (is_integer(f, &integer)) {
        put_integer(integer, &l->value);
    } else if (f->type.oid == OID_BOOL) {
        put_number(OF_BOOL, (uint8_t)f->value[0], &l->value);
    } else if (f->type.oid == OID_FLOAT4 || f->type.oid == OID_FLOAT8) {
        put_real(f->value, f->type.oid == OID_FLOAT4 ? sizeof(float) : sizeof(double), &l->value);
    } else {
        strbuf_reset(&l->text);
        TRY(type_out(l->r.fx, &f->type, f->value, &l->text));
        if (f->type.oid == OID_JSONB && !l->text.failed) {
            if (l->text.p[0] == '{') {
                TRY(json_members(l->r.cx, strbuf_str(&l->text), add_member, l));
            }
            return l->status;
        }
        move_bytes(OF_STRING, &l->text, &l->value);
    }
    add_tag(l, f->name);
    return ST_OK;
}

/* ---- features ---- */

static void move_pen(Layer *l, Vertex v)
{
    for (int d = 0; d < 2; d++) {
        const int64_t to = (int64_t)fmax(INT32_MIN, fmin(INT32_MAX, d == 0 ? v.x : v.y));
        varint_append(&l->list, zigzag_encode((int32_t)(to - l->pen[d])));
        l->pen[d] = to;
    }
}

static void draw(Layer *l, const Geom *g, bool is_ring)
{
    if (g->kind == GEOM_MULTIPOINT) {
        varint_append(&l->list, g->n << COUNT_SHIFT | MOVE_TO);
    }
    for (uint32_t i = 0; i + is_ring < g->n; i++) {
        if (g->kind == GEOM_LINE && i < 2) {
            varint_append(&l->list,
                          i == 0 ? 1 << COUNT_SHIFT | MOVE_TO : (g->n - 1 - is_ring) << COUNT_SHIFT | LINE_TO);
        }
        if (geom_has_parts(g)) {
            draw(l, &g->parts[i], g->kind == GEOM_POLYGON);
        } else {
            move_pen(l, geom_vertex(g, i));
        }
    }
    if (is_ring && g->n > 1) {
        varint_append(&l->list, 1 << COUNT_SHIFT | CLOSE_PATH);
    }
}

/*
 * Encodes one input row as a feature of the layer, with its id, properties and geometry. A row with an empty geometry
 * adds no feature.
 */
static Status add_feature(Layer *l, const ValueType *type, Str record)
{
    const StrView view = strview_make(record.p, (uint32_t)record.len);
    const RecordField *id = NULL;
    const bool is_first = l->keys.known.count == 0;
    int64_t number = -1;
    RowFeature row;
    Geom parts = {0};
    TRY(feature_read(&l->r, type, &view, l->args[ARG_GEOMETRY], &row));
    for (const RecordField *f = row.fields; f < row.fields + row.n; f++) {
        if (id == NULL && str_eq(f->name, l->args[ARG_ID]) && is_integer(f, &number)) {
            id = f;
        } else if (is_first && f != row.geometry && f->type.oid != OID_JSONB) {
            add_tag(l, f->name); /* The columns get the first numbers. */
        }
    }
    if (id == NULL && l->args[ARG_ID].len > 0) {
        return GEOM_INVALID(l->r.cx, "the row has no integer column of the name that is given for the id");
    }
    TRY(tile_gather(&l->r, &row.geom, &parts));
    if (parts.n == 0) {
        return ST_OK;
    }
    if (number >= 0) {
        put_number(FEATURE_ID, (uint64_t)number, &l->feature);
    }
    for (const RecordField *f = row.fields; f < row.fields + row.n; f++) {
        if (f != id && f != row.geometry && !f->is_null) {
            TRY(add_property(l, f));
        }
    }
    if (l->list.len > 0) {
        move_bytes(FEATURE_TAGS, &l->list, &l->feature);
    }
    put_number(FEATURE_TYPE, geom_part_kind(parts.kind), &l->feature);
    l->pen[0] = l->pen[1] = 0;
    draw(l, &parts, false);
    move_bytes(FEATURE_GEOMETRY, &l->list, &l->feature);
    move_bytes(LAYER_FEATURE, &l->feature, &l->r.text);
    return ctx_work(l->r.cx, record.len);
}

/*
 * Encodes the rows that ST_AsMVT has collected as a tile with one layer, in l->feature. A tile without features has no
 * bytes.
 */
static Status encode(Layer *l, const AggCall *c, const AggBytes *rows)
{
    size_t without_features = 0;
    for (uint32_t at = 0, i = ARG_NAME; at < rows->len; i++) {
        const uint32_t head = load_u32(rows->p + at);
        const Str bytes = {rows->p + at + sizeof head, head & LENGTH_MASK};
        const ArenaMark mark = arena_mark(l->r.arena);
        at += (uint32_t)(sizeof head + bytes.len);
        if (i < c->nargs && (head & IS_NULL) == 0) {
            l->args[i] = bytes;
        } else if (i == c->nargs) {
            put_bytes(LAYER_NAME, l->args[ARG_NAME], &l->r.text);
            without_features = l->r.text.len;
        }
        if ((head & IS_ARGUMENT) == 0) {
            TRY(add_feature(l, &c->args[ARG_ROW], bytes));
        }
        arena_rewind(l->r.arena, mark);
    }
    const uint32_t extent = l->args[ARG_EXTENT].len > 0 ? load_u32(l->args[ARG_EXTENT].p) : TILE_EXTENT_USUAL;
    if (l->r.text.len > without_features || l->r.text.failed) {
        strbuf_append(&l->r.text, l->keys.bytes.p, l->keys.bytes.len);
        strbuf_append(&l->r.text, l->values.bytes.p, l->values.bytes.len);
        put_number(LAYER_EXTENT, extent, &l->r.text);
        put_number(LAYER_VERSION, 2, &l->r.text);
        move_bytes(TILE_LAYER, &l->r.text, &l->feature);
    }
    return tile_check_extent(l->r.cx, (int32_t)extent);
}

static Status final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    Layer l = {.r = {.fx = fx, .cx = fx->cx, .arena = fx->arena}, .args[ARG_NAME] = STR_LIT("default")};
    StrBuf *const buffers[] = {&l.r.text, &l.keys.bytes, &l.values.bytes, &l.feature, &l.list, &l.value, &l.text};
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        strbuf_init(buffers[i], fx->cx->budget);
    }
    u64map_init(&l.keys.known, fx->cx->budget);
    u64map_init(&l.values.known, fx->cx->budget);
    const Status st = encode(&l, c, state);
    const size_t bytes = l.feature.len;
    bool failed = bytes > VALUE_BYTES_MAX || !heap_str(heap, l.feature.p, bytes, out);
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        failed |= buffers[i]->failed;
        strbuf_done(buffers[i]);
    }
    u64map_done(&l.keys.known);
    u64map_done(&l.values.known);
    *out_null = false;
    return st == ST_OK && failed ? ctx_nomem(fx->cx, bytes) : st;
}

const AggDef *tiles_aggregate(const char *name)
{
    static const AggDef defs[] = {{.name = "st_asmvt",
                                   .state_bytes = ROUND16(sizeof(AggBytes)),
                                   .update = update,
                                   .combine = agg_bytes_combine,
                                   .final = final,
                                   .save = agg_bytes_save,
                                   .load = agg_bytes_load}};
    return AGG_FIND(defs, name);
}
