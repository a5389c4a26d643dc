/*
 * arrow/value_vector.c: values that have been read, as vectors of an SQL type.
 *
 * The text of a value defines the result. The functions `take_*` are short cuts to it: each returns false for whatever
 * is not plain, and the text then gives the value or the error. They differ from the text in two cases: a whole float
 * is an integer although its text has an exponent, and a UUID gives a bytea its 16 bytes.
 */
#include "arrow/c_interface.h"
#include "arrow/source.h"
#include "base/try.h"
#include "types/numeric/numeric.h"
#include "types/text/database_bytes.h"

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

static bool has_same_bytes(const ArrowField *f, const ValueType *type)
{
    const bool is_same_kind = f->kind == ARROW_INT     ? is_integer(type->oid) && !f->is_unsigned
                              : f->kind == ARROW_FLOAT ? type->oid == OID_FLOAT4 || type->oid == OID_FLOAT8
                                                       : f->kind == ARROW_FIXED_BINARY && type->oid == OID_UUID;
    return is_same_kind && f->width == phys_bytes((PhysType)type->phys);
}

static bool take_integer(int64_t value, const ValueType *type, void *out)
{
    switch (type->phys) {
    case P_I16: return !__builtin_add_overflow(value, 0, (int16_t *)out);
    case P_I32: return !__builtin_add_overflow(value, 0, (int32_t *)out);
    default: *(int64_t *)out = value; return true;
    }
}

static bool take_whole_float(const ArrowField *f, const char *p, const ValueType *type, void *out)
{
    union {
        float narrow;
        double wide;
    } stored;
    memcpy(&stored, p, f->width);
    const double value = f->width == sizeof(float) ? (double)stored.narrow : stored.wide;
    return value >= -0x1p63 && value < 0x1p63 && (double)(int64_t)value == value &&
           take_integer((int64_t)value, type, out);
}

static bool take_microseconds(const ArrowField *f, const char *p, int64_t *out)
{
    static const int64_t FACTORS[] = {1000000, 1000, 1};
    const int64_t count = (int64_t)load_u64(p);
    *out = count / 1000;
    return f->unit == ARROW_NANOSECONDS ? count % 1000 == 0 : !__builtin_mul_overflow(count, FACTORS[f->unit], out);
}

static bool take_string(Ctx *cx, const ArrowSource *s, size_t row, StrView *out)
{
    Str text = STR_LIT("");
    if (source_bytes(cx, s, row, &text) != ST_OK || text.len > VALUE_BYTES_MAX) {
        return false;
    }
    store_view(out, text.p, (uint32_t)text.len);
    return memchr(text.p, '\0', text.len) == NULL && utf8_valid(text.p, text.len, NULL);
}

static bool take_value(Ctx *cx, const ArrowSource *s, size_t row, const ValueType *type, void *out)
{
    const ArrowField *f = &s->field;
    const char *p = s->slots.p + row * f->width;
    int64_t n = 0;
    switch (f->kind) {
    case ARROW_BOOL: *(uint8_t *)out = source_bit(s, s->slots, row); return type->oid == OID_BOOL;
    case ARROW_INT:
        n = load_signed(p, f->width);
        return is_integer(type->oid) && (n >= 0 || !f->is_unsigned) && take_integer(n, type, out);
    case ARROW_FLOAT: return is_integer(type->oid) && take_whole_float(f, p, type, out);
    case ARROW_FIXED_BINARY:
        if (!f->is_uuid || type->oid != OID_BYTEA) {
            return false;
        }
        store_view(out, p, f->width);
        return true;
    case ARROW_DECIMAL:
        n = load_signed(p, 4);
        return type->oid == OID_NUMERIC && type->phys == P_STR && f->scale >= 0 && f->width == sizeof(Int128) &&
               memcmp(p, &(Int128){n}, sizeof(Int128)) == 0 && num_view_small(n, f->scale, out);
    case ARROW_DATE:
        n = load_signed(p, 4) - ARROW_EPOCH_DAYS;
        return type->oid == OID_DATE && f->width == 4 && n > DATE_NEG_INFINITY && datetime_has(OID_DATE, n) &&
               take_integer(n, type, out);
    case ARROW_TIMESTAMP:
        return type->oid == (f->is_utc ? OID_TIMESTAMPTZ : OID_TIMESTAMP) && take_microseconds(f, p, &n) &&
               n > TIMESTAMP_NEG_INFINITY + ARROW_EPOCH_US && datetime_has(type->oid, n - ARROW_EPOCH_US) &&
               take_integer(n - ARROW_EPOCH_US, type, out);
    case ARROW_UTF8:
    case ARROW_LARGE_UTF8:
    case ARROW_UTF8_VIEW: return (type->oid == OID_TEXT || type->oid == OID_VARCHAR) && take_string(cx, s, row, out);
    default: return false;
    }
}

static Status read_text(const ArrowReader *r, FnCtx *fx, uint32_t row, uint32_t column, StrBuf *text)
{
    bool is_null = false;
    strbuf_reset(text);
    TRY(arrow_reader_text(r, fx->cx, row, column, text, &is_null));
    ASSERT(!is_null);
    return ST_OK;
}

Status arrow_reader_vector(const ArrowReader *r, FnCtx *fx, uint32_t column, uint32_t first, uint32_t n,
                           const ValueType *type, Vector *out)
{
    ASSERT(column < r->n_columns && n <= r->rows - first && type->typmod == -1);
    const ArrowSource *s = &r->columns[column];
    const size_t width = phys_bytes((PhysType)type->phys);
    const bool is_copied = s->dictionary == NULL && has_same_bytes(&s->field, type);
    if (is_copied) {
        memcpy(out->data, s->slots.p + first * width, n * width);
    }
    Status st = ST_OK;
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = is_copied && s->validity.len == 0 ? n : 0; st == ST_OK && i < n; i++) {
        size_t row = first + i;
        const ArrowSource *values = source_find(s, &row);
        void *to = (char *)out->data + i * width;
        if (values == NULL) {
            vec_set_null(out, i);
        } else if (!is_copied && (row >= values->length || !take_value(fx->cx, values, row, type, to))) {
            st = read_text(r, fx, first + i, column, &text);
            st = st == ST_OK ? type_in(fx, type, strbuf_str(&text), fx->arena, to) : st;
        }
    }
    strbuf_done(&text);
    TRY(st);
    return vector_check_encoding(fx, type, out, NULL, n);
}
