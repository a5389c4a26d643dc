/*
 * types/extensions/postgis/formats/types.c: geometry and geography as types: their modifiers, input, output and order.
 */
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"

/* ---- modifiers. Clients decode them, so the bits are PostGIS's: SRID << 8 | kind << 2 | dims. ---- */

enum { KIND_SHIFT = 2, SRID_SHIFT = 8, WORD_MARK = INT32_MIN };
static const char *const dims_names[] = {"", "M", "Z", "ZM"};

static Geom of_typmod(int32_t typmod)
{
    return typmod < 0 ? (Geom){0}
                      : (Geom){.kind = (uint8_t)((typmod >> KIND_SHIFT) % GEOM_KINDS),
                               .dims = typmod & (GEOM_Z | GEOM_M),
                               .srid = typmod >> SRID_SHIFT};
}

static Status bad_modifier(Error *err)
{
    return err_set(err, ST_INVALID_PARAMETER_VALUE,
                   "the modifiers must be a type such as Point or LineStringZ, and optionally an SRID up to %d",
                   SRID_MAX);
}

static Status read_word(Str word, Error *err, int32_t *out)
{
    unsigned kind = GEOM_ANY;
    const Status st = take_kind(&word, err, &kind);
    *out = WORD_MARK + (int32_t)(kind << KIND_SHIFT | take_dims(&word));
    return st == ST_NOT_FOUND || (st == ST_OK && str_trim(word).len > 0) ? bad_modifier(err) : st;
}

static bool is_word(int32_t mod)
{
    return mod < WORD_MARK + (GEOM_KINDS << KIND_SHIFT);
}

static Status read_modifier(const TypeRow *row, const int32_t *mods, unsigned n, Error *err, int32_t *out)
{
    const int32_t srid = n > 1 ? mods[1] : 0, usual = row->oid == OID_GEOGRAPHY ? SRID_WGS84 : SRID_UNKNOWN;
    if (n > 2 || !is_word(mods[0]) || is_word(srid) || srid > SRID_MAX) {
        return bad_modifier(err);
    }
    if (row->oid == OID_GEOGRAPHY && srid > 0) {
        TRY(srid_refuse_projected(err, srid));
    }
    *out = (srid > 0 ? srid : usual) << SRID_SHIFT | (mods[0] - WORD_MARK);
    return ST_OK;
}

static void write_modifier(int32_t typmod, StrBuf *out)
{
    const Geom g = of_typmod(typmod);
    if (g.srid != SRID_UNKNOWN) {
        strbuf_printf(out, "(%s%s,%d)", geom_kind_names[g.kind], dims_names[g.dims], g.srid);
    } else if (typmod > 0) {
        strbuf_printf(out, "(%s%s)", geom_kind_names[g.kind], dims_names[g.dims]);
    }
}

static Status fit(Ctx *cx, int32_t typmod, Geom *io)
{
    const Geom column = of_typmod(typmod);
    if (typmod < 0) {
        return ST_OK;
    }
    if (io->srid == SRID_UNKNOWN) {
        io->srid = column.srid;
    }
    if (column.srid != SRID_UNKNOWN && io->srid != column.srid) {
        return GEOM_INVALID(cx, "the column takes the SRID %d, but the geometry has %d", column.srid, io->srid);
    }
    if (column.kind == GEOM_POINT && io->kind == GEOM_MULTIPOINT && io->n == 0) { /* Old dumps write empty points so. */
        io->kind = GEOM_POINT;
    }
    if ((column.kind != GEOM_ANY && io->kind != column.kind) || io->dims != column.dims) {
        return GEOM_INVALID(cx, "the column takes a %s%s, but the geometry is a %s%s", geom_kind_names[column.kind],
                            dims_names[column.dims], geom_kind_names[io->kind], dims_names[io->dims]);
    }
    return ST_OK;
}

ROW_FN(fit)
{
    const Str value = row_str(r, 0);
    Geom g;
    TRY(geom_read(r, value, &g));
    TRY(fit(r->cx, row_i32_or(r, 1, r->fx->call->result.typmod), &g));
    return g.srid == stored_srid(value) && g.kind == stored_kind(value) ? row_give(r, value) : geom_give(r, &g);
}

ROW_FN(typmod_type)
{
    const Geom g = of_typmod(row_i32(r, 0));
    strbuf_printf(&r->text, "%s%s", geom_kind_names[g.kind], dims_names[g.dims]);
    return ST_OK;
}

ROW_FN(typmod_dims)
{
    r->value.i32 = (int32_t)geom_stride(of_typmod(row_i32(r, 0)).dims);
    r->is_null = row_i32(r, 0) < 0;
    return ST_OK;
}

KERNEL1(k_typmod_srid, int32_t, int32_t, r = of_typmod(a).srid;)

/* ---- input and output ---- */

typedef Status GeomReader(RowCall *r, Str form, Geom *out);
enum { SCRATCH_BYTES = 1024 };

static Status read_text(RowCall *r, Str text, Geom *out)
{
    return (text.len > 0 && text.p[0] == '{' ? geojson_read : wkt_read)(r, text, out);
}

Status geom_or_text_arg(RowCall *r, unsigned i, Geom *out)
{
    return (r->fx->call->args[i].oid == OID_TEXT ? read_text : geom_read)(r, row_str(r, i), out);
}

static Status store(RowCall *r, GeomReader *read, const ValueType *t, Str form, Arena *heap, void *out)
{
    Geom g;
    TRY(read(r, form, &g));
    if (t->oid == OID_GEOGRAPHY) {
        TRY(geom_to_geography(r, &g));
    }
    TRY(fit(r->cx, t->typmod, &g));
    TRY(geom_give(r, &g));
    return !r->text.failed && heap_str(heap, r->text.p, r->text.len, out) ? ST_OK : ctx_nomem(r->cx, r->text.len);
}

/*
 * Parses an external form with `read`, and stores the value in `heap`. It uses an arena of its own, because fx->arena
 * may be `heap` and so cannot be rewound.
 */
static Status input(FnCtx *fx, GeomReader *read, const ValueType *t, Str form, Arena *heap, void *out)
{
    Arena scratch;
    RowCall r = {.fx = fx, .cx = fx->cx, .arena = &scratch};
    arena_init(&scratch, fx->cx->budget, SCRATCH_BYTES);
    strbuf_init(&r.text, fx->cx->budget);
    const Status st = store(&r, read, t, form, heap, out);
    strbuf_done(&r.text);
    arena_done(&scratch);
    return st;
}

static Status output(FnCtx *fx, const void *value, unsigned form, StrBuf *sb)
{
    Arena scratch;
    Geom g;
    arena_init(&scratch, fx->cx->budget, SCRATCH_BYTES);
    const Status st = geom_read(&(RowCall){.cx = fx->cx, .arena = &scratch}, strview_str(value), &g);
    if (st == ST_OK) {
        wkb_write(&g, form, sb);
    }
    arena_done(&scratch);
    return st;
}

static Status geometry_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    return input(fx, read_text, t, text, heap, out);
}

static Status geometry_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    return input(fx, wkb_read, t, bytes, heap, out);
}

static Status geometry_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    return output(fx, value, WKB_EXTENDED | WKB_HEX, sb);
}

static Status geometry_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    return output(fx, value, WKB_EXTENDED, sb);
}

Status geom_give_read(RowCall *r, Geom *g)
{
    if (r->n_args > 1) {
        TRY(geom_set_srid(r->cx, g, row_i32(r, 1)));
    }
    if (r->fx->call->result.oid == OID_GEOGRAPHY) {
        TRY(geom_to_geography(r, g));
        TRY(srid_spheroid(r, g->srid, &(Spheroid){0}));
    }
    return geom_give(r, g);
}

ROW_FN(cast)
{
    Geom g;
    TRY(geom_or_text_arg(r, 0, &g));
    return geom_give_read(r, &g);
}

/* ---- order: by the Z-order of the box's centre, so that a sort clusters a table; then by length and bytes ---- */

static uint64_t spread_bits(float low, float high)
{
    const float centre = isfinite(low) && isfinite(high) ? low / 2 + high / 2 : 0;
    const uint32_t bits = load_u32(&centre);
    uint64_t v = bits >> 31 ? ~bits : bits | UINT32_C(1) << 31, mask = UINT32_MAX;
    for (unsigned shift = 16; shift > 0; shift /= 2) {
        mask ^= mask << shift;
        v = (v | v << shift) & mask;
    }
    return v;
}

static uint64_t place_of(Str value)
{
    if (stored_is_empty(value)) {
        return 0;
    }
    const FloatBox box = stored_box(value);
    return spread_bits(box.low[0], box.high[0]) << 1 | spread_bits(box.low[1], box.high[1]);
}

static int compare(const ValueType *t, const void *left, const void *right)
{
    const Str a = strview_str(left), b = strview_str(right);
    const uint64_t of_a = place_of(a), of_b = place_of(b);
    (void)t;
    if (of_a != of_b) {
        return of_a < of_b ? -1 : 1;
    }
    return a.len == b.len ? memcmp(a.p, b.p, a.len) : a.len < b.len ? -1 : 1;
}

static void key(const ValueType *t, const void *value, StrBuf *out)
{
    const Str bytes = strview_str(value);
    (void)t;
    put_be64(out, place_of(bytes));
    put_be32(out, (uint32_t)bytes.len);
    strbuf_append(out, bytes.p, bytes.len);
}

static uint64_t hash(const ValueType *t, const void *value)
{
    (void)t;
    return index_hash(0, strview_str(value));
}

#define COMMON_OPS                                                                                                     \
    .in = geometry_in, .recv = geometry_recv, .out = geometry_out, .send = geometry_send, .compare = compare,          \
    .hash = hash, .key = key, .read_modifier = read_modifier, .apply_modifier = k_fit,                                 \
    .read_modifier_word = read_word, .write_modifier = write_modifier, .parses_in_parallel = true
const TypeOps GEOMETRY_OPS = {COMMON_OPS, .to_json = geometry_to_json}, GEOGRAPHY_OPS = {COMMON_OPS};

KERNEL_LIST(gis_types_kernels, K("gis_fit", k_fit), K("gis_typmod_type", k_typmod_type),
            K("gis_typmod_dims", k_typmod_dims), K("gis_typmod_srid", k_typmod_srid), K("gis_cast", k_cast))
