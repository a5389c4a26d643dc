/*
 * arrow/reader.c: reads schemas, and finds and checks the buffers of record batches.
 */
#include "arrow/flatbuffer.h"
#include "arrow/metadata.h"
#include "arrow/source.h"
#include "base/try.h"

enum {
    PAIRS_MAX = 16, /* of a field's metadata that are looked at */
    /* An array of nulls takes no bytes, so a few bytes could claim any amount of work. */
    LENGTH_WITHOUT_BYTES_MAX = 1 << 20,
};

void arrow_reader_init(ArrowReader *r, Arena *arena)
{
    *r = (ArrowReader){.arena = arena};
}

static Status unsupported(Ctx *cx, const char *what)
{
    return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "Arrow data with %s are not supported", what);
}

/* ---- the schema ---- */

static bool is_list(ArrowKind kind)
{
    return kind == ARROW_LIST || kind == ARROW_LARGE_LIST || kind == ARROW_FIXED_LIST;
}

/* The bytes of a number of so many bits. 0: that is no power of two between the bounds. */
static uint32_t width_of(int64_t bits, int64_t least, int64_t most)
{
    return bits >= least && bits <= most && (bits & (bits - 1)) == 0 ? (uint32_t)bits / 8 : 0;
}

/* Leaves the width 0 if the unit is unknown. */
static void read_temporal(FlatReader *in, size_t type, ArrowField *f)
{
    const bool defaults_to_first = f->kind == ARROW_TIMESTAMP || f->kind == ARROW_INTERVAL;
    const uint64_t unit = (uint64_t)flat_scalar(in, type, TEMPORAL_UNIT, 2, defaults_to_first ? 0 : 1);
    f->unit = (uint8_t)unit;
    if (f->kind == ARROW_DATE || f->kind == ARROW_INTERVAL) {
        f->width = unit <= (f->kind == ARROW_DATE ? DATE_IN_MILLISECONDS : ARROW_MONTH_DAY_NANO) ? 4u << unit : 0;
    } else if (unit <= ARROW_NANOSECONDS) {
        f->width = f->kind == ARROW_TIME ? width_of(flat_scalar(in, type, TIME_BITS, 4, 32), 32, 64) : 8;
        f->is_utc = f->kind == ARROW_TIMESTAMP && flat_string(in, type, TIMESTAMP_ZONE).len > 0;
    }
}

static Status read_type(Ctx *cx, FlatReader *in, size_t type, ArrowField *f)
{
    int64_t n = 0;
    switch (f->kind) {
    case ARROW_NULL:
    case ARROW_BOOL:
    case ARROW_UTF8:
    case ARROW_BINARY:
    case ARROW_LIST:
    case ARROW_LARGE_UTF8:
    case ARROW_LARGE_BINARY:
    case ARROW_LARGE_LIST: return ST_OK;
    case ARROW_UTF8_VIEW:
    case ARROW_BINARY_VIEW: f->width = VIEW_BYTES; break;
    case ARROW_INT:
        f->width = width_of(flat_scalar(in, type, INT_BITS, 4, 0), 8, 64);
        f->is_unsigned = flat_scalar(in, type, INT_SIGNED, 1, 0) == 0;
        break;
    case ARROW_FLOAT:
        n = flat_scalar(in, type, FLOAT_PRECISION, 2, 0);
        f->width = n == PRECISION_SINGLE ? 4 : 8;
        return n == PRECISION_SINGLE || n == PRECISION_DOUBLE ? ST_OK : unsupported(cx, "16-bit floats");
    case ARROW_DECIMAL:
        f->scale = (int32_t)flat_scalar(in, type, DECIMAL_SCALE, 4, 0);
        n = f->scale >= -DECIMAL_SCALE_MAX && f->scale <= DECIMAL_SCALE_MAX
                ? flat_scalar(in, type, DECIMAL_BITS, 4, 128)
                : 0;
        f->width = width_of(n, 32, 256);
        break;
    case ARROW_DATE:
    case ARROW_TIME:
    case ARROW_TIMESTAMP:
    case ARROW_DURATION:
    case ARROW_INTERVAL: read_temporal(in, type, f); break;
    case ARROW_FIXED_BINARY:
    case ARROW_FIXED_LIST:
        n = flat_scalar(in, type, FIXED_SIZE, 4, 0);
        f->width = n > 0 ? (uint32_t)n : 0;
        break;
    default: return unsupported(cx, "structs, maps, unions, list views or run-end encoding");
    }
    return f->width > 0 ? ST_OK : source_malformed(cx, "a type has an impossible width, unit or scale");
}

static bool is_uuid(FlatReader *in, size_t field)
{
    const FlatVector pairs = flat_vector(in, field, FIELD_METADATA, sizeof(uint32_t));
    for (uint32_t i = 0; i < pairs.n && i < PAIRS_MAX; i++) {
        const size_t pair = flat_table_at(in, pairs, i);
        if (str_eq(flat_string(in, pair, PAIR_KEY), STR_LIT("ARROW:extension:name"))) {
            return str_eq(flat_string(in, pair, PAIR_VALUE), STR_LIT("arrow.uuid"));
        }
    }
    return false;
}

static Status read_field(ArrowReader *r, Ctx *cx, FlatReader *in, size_t field, unsigned depth, ArrowSource *s)
{
    const FlatVector children = flat_vector(in, field, FIELD_CHILDREN, sizeof(uint32_t));
    const size_t type = flat_table(in, field, FIELD_TYPE);
    s->field.kind = (ArrowKind)(uint8_t)flat_scalar(in, field, FIELD_KIND, 1, 0);
    if (in->is_broken || (is_list(s->field.kind) && children.n != 1)) {
        return source_malformed(cx, "a field is malformed");
    }
    if (flat_table(in, field, FIELD_DICTIONARY) != 0) {
        return unsupported(cx, "dictionaries");
    }
    TRY(read_type(cx, in, type, &s->field));
    s->field.is_uuid = s->field.kind == ARROW_FIXED_BINARY && is_uuid(in, field);
    if (!is_list(s->field.kind)) {
        return ST_OK;
    }
    if (depth == DEPTH_MAX) {
        return unsupported(cx, "lists of more than six dimensions");
    }
    s->elements = ARENA_NEW(r->arena, ArrowSource);
    if (s->elements == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    return read_field(r, cx, in, flat_table_at(in, children, 0), depth + 1, s->elements);
}

static Status read_schema(ArrowReader *r, Ctx *cx, FlatReader *in, size_t schema)
{
    const FlatVector fields = flat_vector(in, schema, SCHEMA_FIELDS, sizeof(uint32_t));
    if (flat_scalar(in, schema, SCHEMA_BIG_ENDIAN, 2, 0) != 0) {
        return unsupported(cx, "big-endian numbers");
    }
    if (fields.n > ARROW_COLUMNS_MAX) {
        return unsupported(cx, "more than 65535 columns");
    }
    r->columns = ARENA_ARRAY(r->arena, ArrowSource, fields.n);
    if (r->columns == NULL) {
        return ctx_nomem(cx, fields.n * sizeof *r->columns);
    }
    for (uint32_t i = 0; i < fields.n; i++) {
        TRY(read_field(r, cx, in, flat_table_at(in, fields, i), 0, &r->columns[i]));
    }
    if (in->is_broken) {
        return source_malformed(cx, "the schema is malformed");
    }
    r->n_columns = fields.n;
    r->has_schema = true;
    return ST_OK;
}

/* ---- a batch ---- */

/* The entries of a batch's header that no field has taken yet. As in FlatReader, a fault is noted and checked later. */
typedef struct BatchCursor {
    Str nodes, buffers, variadic_counts;
    Str body;
    bool is_broken;
} BatchCursor;

static Str entries_of(FlatReader *in, size_t batch, unsigned field, size_t entry_bytes)
{
    const FlatVector v = flat_vector(in, batch, field, entry_bytes);
    return (Str){in->bytes.p + v.first, v.n * entry_bytes};
}

static void take_entry(BatchCursor *c, Str *entries, size_t bytes, void *out_entry)
{
    if (entries->len < bytes) {
        c->is_broken = true;
        memset(out_entry, 0, bytes);
        return;
    }
    memcpy(out_entry, entries->p, bytes);
    *entries = (Str){entries->p + bytes, entries->len - bytes};
}

static Str take_buffer(BatchCursor *c, uint64_t least_bytes)
{
    BufferEntry e;
    take_entry(c, &c->buffers, sizeof e, &e);
    c->is_broken |= e.offset > c->body.len || e.bytes > c->body.len - e.offset || e.bytes < least_bytes;
    return c->is_broken || e.bytes == 0 ? STR_LIT("") : (Str){c->body.p + e.offset, e.bytes};
}

static void take_view_buffers(BatchCursor *c, ArrowSource *s)
{
    uint64_t n = 0;
    take_entry(c, &c->variadic_counts, sizeof n, &n);
    s->bytes = c->body;
    s->view_buffers = (Str){c->buffers.p, n * sizeof(BufferEntry)};
    for (uint64_t i = 0; i < n && !c->is_broken; i++) {
        (void)take_buffer(c, 0);
    }
}

static bool is_plausible_length(const BatchCursor *c, uint64_t length)
{
    return length <= INT32_MAX && (length <= LENGTH_WITHOUT_BYTES_MAX || length / 8 <= c->body.len);
}

static void take_arrays(BatchCursor *c, ArrowSource *s)
{
    const ArrowKind kind = s->field.kind;
    NodeEntry node;
    take_entry(c, &c->nodes, sizeof node, &node);
    c->is_broken |= !is_plausible_length(c, node.length);
    s->length = (uint32_t)node.length;
    if (c->is_broken || kind == ARROW_NULL) {
        return;
    }
    const uint64_t bitmap_bytes = (node.length + 7) / 8;
    s->validity = take_buffer(c, node.null_count != 0 ? bitmap_bytes : 0);
    s->validity.len = node.null_count != 0 ? s->validity.len : 0;
    if (offset_bytes(kind) > 0) {
        s->slots = take_buffer(c, node.length > 0 ? (node.length + 1) * offset_bytes(kind) : 0);
    } else if (kind != ARROW_FIXED_LIST) {
        s->slots = take_buffer(c, kind == ARROW_BOOL ? bitmap_bytes : node.length * s->field.width);
    }
    if (s->elements != NULL) {
        take_arrays(c, s->elements);
    } else if (offset_bytes(kind) > 0) {
        s->bytes = take_buffer(c, 0);
    } else if (kind == ARROW_UTF8_VIEW || kind == ARROW_BINARY_VIEW) {
        take_view_buffers(c, s);
    }
}

static Status read_batch(ArrowReader *r, Ctx *cx, FlatReader *in, size_t batch, Str body)
{
    const uint64_t rows = (uint64_t)flat_scalar(in, batch, BATCH_ROWS, 8, 0);
    BatchCursor c = {.nodes = entries_of(in, batch, BATCH_NODES, sizeof(NodeEntry)),
                     .buffers = entries_of(in, batch, BATCH_BUFFERS, sizeof(BufferEntry)),
                     .variadic_counts = entries_of(in, batch, BATCH_VARIADIC_COUNTS, sizeof(uint64_t)),
                     .body = body};
    if (flat_table(in, batch, BATCH_COMPRESSION) != 0) {
        return unsupported(cx, "compression");
    }
    for (uint32_t i = 0; i < r->n_columns && !c.is_broken; i++) {
        take_arrays(&c, &r->columns[i]);
        c.is_broken |= r->columns[i].length != rows;
    }
    if (in->is_broken || c.is_broken || c.nodes.len > 0 || !is_plausible_length(&c, rows)) {
        return source_malformed(cx, "a record batch does not match its schema or its body");
    }
    r->rows = (uint32_t)rows;
    return ST_OK;
}

Status arrow_reader_take(ArrowReader *r, Ctx *cx, Str header, Str body)
{
    FlatReader in = {.bytes = header};
    const size_t message = flat_root(&in), content = flat_table(&in, message, MESSAGE_HEADER);
    const int64_t version = flat_scalar(&in, message, MESSAGE_VERSION, 2, 0);
    const int64_t kind = flat_scalar(&in, message, MESSAGE_HEADER_KIND, 1, 0);
    r->rows = 0;
    if (in.is_broken || content == 0) {
        return source_malformed(cx, "the header of a message is malformed");
    }
    if (version != METADATA_V4 && version != METADATA_V5) {
        return unsupported(cx, "metadata of other versions than 4 and 5");
    }
    if (kind != (r->has_schema ? HEADER_BATCH : HEADER_SCHEMA)) {
        return source_malformed(cx, r->has_schema ? "a record batch was expected" : "a schema was expected");
    }
    return r->has_schema ? read_batch(r, cx, &in, content, body) : read_schema(r, cx, &in, content);
}
