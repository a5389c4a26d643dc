/*
 * parquet/widen.c: a column that is read as another type than its file states, because other files of its data set have that type.
 *
 * Key idea: the leaf itself gets the new type, and parquet_convert yields values of it. So dictionaries, bounds and predicates never
 * see the stored type. A value keeps its meaning, or the read fails.
 */
#include "access/key_filter.h"
#include "base/minmax.h"
#include "parquet/reader_int.h"
#include "types/numeric/numeric.h"

enum { BLOCK_VALUES = 256 };

/* ---- the common type ---- */

static bool is_integer(const ValueType *t)
{
    return t->oid == OID_INT2 || t->oid == OID_INT4 || t->oid == OID_INT8;
}

static bool is_float(const ValueType *t)
{
    return t->oid == OID_FLOAT4 || t->oid == OID_FLOAT8;
}

static bool is_number(const ValueType *t)
{
    return is_integer(t) || is_float(t) || t->oid == OID_NUMERIC;
}

static bool is_array(const ValueType *t)
{
    return t->phys == P_STR && type_element(t->oid) != 0;
}

static bool is_nested(const ValueType *t)
{
    return is_array(t) || t->oid == OID_JSONB;
}

static Status scalar_of(Ctx *cx, const ValueType *t, ValueType *out)
{
    return value_type(is_array(t) ? type_element(t->oid) : t->oid, t->typmod, cx->err, out);
}

/* The most digits before and behind the point. False: the type sets no bounds. */
static bool count_digits(const ValueType *t, int *out_whole, int *out_scale)
{
    int precision = t->oid == OID_INT2 ? 5 : t->oid == OID_INT4 ? 10 : 19;
    *out_scale = 0;
    const bool has_bounds = t->oid == OID_NUMERIC ? numeric_typmod(t->typmod, &precision, out_scale) : is_integer(t);
    *out_whole = precision - *out_scale;
    return has_bounds;
}

static int32_t common_typmod(const ValueType *a, const ValueType *b)
{
    int whole[2], scale[2];
    if (!count_digits(a, &whole[0], &scale[0]) || !count_digits(b, &whole[1], &scale[1])) {
        return -1;
    }
    const int most = scale[scale[1] > scale[0]];
    return numeric_typmod_make(whole[whole[1] > whole[0]] + most, most);
}

static bool are(const ValueType *a, const ValueType *b, Oid one, Oid other)
{
    return (a->oid == one && b->oid == other) || (a->oid == other && b->oid == one);
}

/* The text of bytes is not the string that they may be, and that of a number would be an interval of so many seconds. */
static bool share_text(const ValueType *a, const ValueType *b)
{
    return a->oid != OID_BYTEA && b->oid != OID_BYTEA &&
           (are(a, b, OID_TEXT, OID_INTERVAL) || (a->oid != OID_INTERVAL && b->oid != OID_INTERVAL));
}

static Oid common_scalar(const ValueType *a, const ValueType *b, const ValueType *target)
{
    if (is_integer(a) && is_integer(b)) {
        return a->phys > b->phys ? a->oid : b->oid;
    }
    if (is_number(a) && is_number(b)) {
        const bool is_exact = a->oid == OID_NUMERIC || b->oid == OID_NUMERIC || (target != NULL && !is_float(target));
        return is_exact ? OID_NUMERIC : OID_FLOAT8;
    }
    if (are(a, b, OID_DATE, OID_TIMESTAMP)) {
        return OID_TIMESTAMP;
    }
    if (are(a, b, OID_TEXT, OID_JSON) || (target != NULL && share_text(a, b))) {
        return OID_TEXT;
    }
    return are(a, b, OID_TEXT, OID_NUMERIC) ? OID_NUMERIC : 0; /* an export may have its numerics as text */
}

bool parquet_shows_scales(const ValueType *target)
{
    const Oid oid = target == NULL ? 0 : is_array(target) ? type_element(target->oid) : target->oid;
    return oid == OID_TEXT || oid == OID_VARCHAR || (oid == OID_NUMERIC && target->typmod == -1);
}

Status parquet_widen(Ctx *cx, const ValueType *other, const ValueType *target, ValueType *io_type)
{
    ValueType a, b;
    if (io_type->oid == other->oid && io_type->typmod == other->typmod) {
        return ST_OK;
    }
    if (is_nested(io_type) != is_nested(other)) {
        return ST_NOT_FOUND;
    }
    if (is_array(io_type) != is_array(other)) {
        *io_type = value_type_of(OID_JSONB);
        return ST_OK;
    }
    TRY(scalar_of(cx, io_type, &a));
    TRY(scalar_of(cx, other, &b));
    const Oid oid = common_scalar(&a, &b, target);
    const int32_t typmod = oid == OID_NUMERIC && !parquet_shows_scales(target) ? common_typmod(&a, &b) : -1;
    return oid != 0 ? value_type(is_array(other) ? type_array(oid) : oid, typmod, cx->err, io_type) : ST_NOT_FOUND;
}

/* ---- columns ---- */

bool parquet_is_untyped(const ParquetFile *file, uint32_t column)
{
    const ParquetField *f = &file->fields[column];
    if (f->kind != FIELD_LEAF && !field_is_array(f)) {
        return false;
    }
    const ParquetLeaf *leaf = &file->leaves[f->first_leaf];
    bool is_null = leaf->storage != STORAGE_BOOLEAN;
    for (uint32_t i = 0; i < file->n_groups && is_null; i++) {
        const ParquetChunk *chunk = &file->groups[i].chunks[f->first_leaf];
        is_null = chunk->n_entries == 0 || (chunk->n_nulls == (int64_t)chunk->n_entries && chunk->min.p == NULL);
    }
    return is_null || leaf->annotation.meaning == MEANS_NULL;
}

Status parquet_retype_leaf(Ctx *cx, Arena *arena, const ValueType *type, ParquetLeaf *io_leaf)
{
    io_leaf->stored = io_leaf->stored != NULL ? io_leaf->stored : arena_copy(arena, io_leaf, sizeof *io_leaf);
    io_leaf->has_other_order |= type->phys == P_STR || io_leaf->type.phys == P_STR;
    io_leaf->type = *type;
    return io_leaf->stored != NULL ? ST_OK : ctx_nomem(cx, sizeof *io_leaf);
}

Status parquet_retype(Ctx *cx, Arena *arena, uint32_t column, const ValueType *type, ParquetFile *io_file)
{
    ParquetField *f = &io_file->fields[column];
    ValueType *own = &io_file->types[column], of_leaf = *type;
    if (own->oid == type->oid && own->typmod == type->typmod) {
        return ST_OK;
    }
    if (is_nested(own) && !is_nested(type)) {
        return ST_NOT_FOUND;
    }
    ASSERT(own->oid != OID_JSONB);
    *own = *type;
    f->is_document = f->kind == FIELD_LIST && type->oid == OID_JSONB;
    TRY(field_is_array(f) ? scalar_of(cx, type, &of_leaf) : ST_OK);
    return f->is_document ? ST_OK : parquet_retype_leaf(cx, arena, &of_leaf, &io_file->leaves[f->first_leaf]);
}

void parquet_read_as_stored(ParquetFile *io_file, uint32_t column)
{
    const ParquetField *f = &io_file->fields[column];
    ParquetLeaf *leaf = &io_file->leaves[f->first_leaf];
    const bool has_zone = leaf->storage == STORAGE_INT96 && leaf->type.oid == OID_TIMESTAMPTZ;
    if ((f->kind == FIELD_LEAF || field_is_array(f)) && (has_zone || leaf->annotation.meaning == MEANS_DURATION)) {
        leaf->annotation.meaning = MEANS_NOTHING;
        leaf->type = value_type_of(has_zone ? OID_TIMESTAMP : OID_INT8);
        io_file->types[column] = parquet_column_type(io_file, f);
    }
}

/* ---- values ---- */

typedef struct Cast {
    FnCtx fx;
    const ValueType *from, *to;
    Arena *heap;
    StrBuf text;
} Cast;

static Status print(Cast *c, const ValueType *type, const void *value)
{
    strbuf_reset(&c->text);
    TRY(type_out(&c->fx, type, value, &c->text));
    return c->text.failed ? ctx_nomem(c->fx.cx, c->text.len) : ST_OK;
}

static Status refuse_change(Cast *c, const void *value)
{
    enum { SHOWN_BYTES = 100 };
    char name[TYPE_NAME_BYTES];
    Error *err = c->fx.cx->err;
    TRY(print(c, c->from, value));
    type_name_text(c->to->oid, name);
    (void)err_set(err, ST_DATA_EXCEPTION, "the value \"%.*s\" would change as %s, which other files have in its column",
                  (int)utf8_clip(c->text.p, c->text.len, SHOWN_BYTES), c->text.p, name);
    err_hint(err, "Give the column the type %s in a column definition list.", is_float(c->to) ? "numeric" : "text");
    return ST_DATA_EXCEPTION;
}

/* A string must be the very text of its number: 007 may be a code. */
static Status cast_by_text(Cast *c, const void *value, void *out)
{
    arena_reset(c->fx.arena);
    TRY(print(c, c->from, value));
    TRY(type_in(&c->fx, c->to, strbuf_str(&c->text), c->heap, out));
    if (c->from->oid != OID_TEXT) {
        return ST_OK;
    }
    TRY(print(c, c->to, out));
    return str_eq(strbuf_str(&c->text), strview_str(value)) ? ST_OK : refuse_change(c, value);
}

/* Multiplies integers or decimals of a fixed width by a power of ten. Both are little-endian. */
static void rescale(const Cast *c, const char *values, uint32_t n, char *out)
{
    const size_t bytes = phys_bytes((PhysType)c->from->phys), out_bytes = phys_bytes((PhysType)c->to->phys);
    const Int128 factor = pow10_i128[c->to->scale - c->from->scale];
    for (const char *p = values; p < values + n * bytes; p += bytes, out += out_bytes) {
        const Int128 digits =
            factor * (bytes == sizeof(Int128) ? *(const Int128 *)(const void *)p : key_filter_load(p, bytes));
        memcpy(out, &digits, out_bytes);
    }
}

static bool can_rescale(const ValueType *from, const ValueType *to)
{
    int whole[2], scale[2];
    return from->phys != P_STR && to->phys != P_STR && count_digits(from, &whole[0], &scale[0]) &&
           count_digits(to, &whole[1], &scale[1]) && whole[0] <= whole[1] && scale[0] <= scale[1] &&
           (is_integer(from) || !is_integer(to));
}

static Status cast_block(Cast *c, const void *values, uint32_t n, void *out)
{
    const size_t bytes = phys_bytes((PhysType)c->from->phys), out_bytes = phys_bytes((PhysType)c->to->phys);
    double *doubles = c->to->oid == OID_FLOAT8 ? out : NULL;
    if (can_rescale(c->from, c->to)) {
        rescale(c, values, n, out);
        return ST_OK;
    }
    for (uint32_t i = 0; i < n; i++) {
        const void *value = (const char *)values + i * bytes;
        if (doubles != NULL && c->from->oid == OID_FLOAT4) {
            doubles[i] = (double)*(const float *)value;
        } else if (doubles != NULL && is_integer(c->from)) {
            const int64_t integer = key_filter_load(value, bytes);
            doubles[i] = (double)integer;
            TRY(doubles[i] < 0x1p63 && (int64_t)doubles[i] == integer ? ST_OK : refuse_change(c, value));
        } else {
            TRY(cast_by_text(c, value, (char *)out + i * out_bytes));
        }
    }
    return ST_OK;
}

static Status cast_all(Cast *c, const ParquetLeaf *stored, Bytes *in, uint32_t n, char *out)
{
    StrView block[BLOCK_VALUES] VALUE_ALIGNED;
    for (uint32_t done = 0; done < n; done += BLOCK_VALUES) {
        const uint32_t count = MIN(n - done, BLOCK_VALUES);
        TRY(parquet_convert(c->fx.cx, stored, in, count, c->heap, block));
        TRY(cast_block(c, block, count, out + done * phys_bytes((PhysType)c->to->phys)));
        TRY(ctx_poll(c->fx.cx));
    }
    return ST_OK;
}

Status parquet_convert_retyped(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, Arena *heap, void *out)
{
    Arena scratch;
    Cast c = {
        {.cx = cx, .arena = &scratch, .facts = &session_facts_default}, &leaf->stored->type, &leaf->type, heap, {0}};
    arena_init(&scratch, cx->budget, 4096);
    strbuf_init(&c.text, cx->budget);
    const Status st = cast_all(&c, leaf->stored, in, n, out);
    strbuf_done(&c.text);
    arena_done(&scratch);
    return st;
}
