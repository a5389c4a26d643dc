/*
 * parquet/value.c: the SQL type of a leaf, and its plain values as values of that type. Each value is checked as the type's input would.
 */
#include <math.h>

#include "base/work.h"
#include "parquet/reader_int.h"
#include "types/io.h"
#include "types/numeric/numeric.h"

enum { INT96_BYTES = 12, INTERVAL_BYTES = 12, UINT64_DIGITS = 20, DECIMAL_BYTES_MAX = 128, THOUSAND = 1000 };

/* ---- types ---- */

static Oid integer_type(const ParquetLeaf *leaf)
{
    const Annotation *a = &leaf->annotation;
    const uint32_t bits = a->bits + a->is_unsigned;
    if (leaf->storage == STORAGE_INT32) {
        return bits <= 16 ? OID_INT2 : bits <= 32 ? OID_INT4 : OID_INT8;
    }
    return leaf->storage != STORAGE_INT64 ? 0 : a->is_unsigned ? OID_NUMERIC : OID_INT8;
}

static Oid only_if(bool fits, Oid type)
{
    return fits ? type : 0;
}

/* 0: the annotation does not fit the storage. One that is not known, such as GEOMETRY, leaves the values as they are stored. */
static Oid sql_type(const ParquetLeaf *leaf)
{
    static const Oid stored[] = {OID_BOOL,   OID_INT4,   OID_INT8,  OID_TIMESTAMP,
                                 OID_FLOAT4, OID_FLOAT8, OID_BYTEA, OID_BYTEA};
    const Annotation *a = &leaf->annotation;
    const bool is_integer = leaf->storage == STORAGE_INT32 || leaf->storage == STORAGE_INT64;
    const bool is_bytes = leaf->storage >= STORAGE_BYTES, has_unit = a->unit >= UNIT_MILLIS && a->unit <= UNIT_NANOS;
    switch (a->meaning) {
    case MEANS_STRING:
    case MEANS_ENUM: return only_if(is_bytes, OID_TEXT);
    case MEANS_JSON: return only_if(is_bytes, OID_JSON);
    case MEANS_NULL: return OID_TEXT;
    case MEANS_INTEGER: return integer_type(leaf);
    case MEANS_DECIMAL:
        return only_if((is_integer || is_bytes) && a->precision > 0 && a->scale <= a->precision, OID_NUMERIC);
    case MEANS_DATE: return only_if(leaf->storage == STORAGE_INT32, OID_DATE);
    case MEANS_TIME: return only_if(is_integer && has_unit, OID_TIME);
    case MEANS_TIMESTAMP:
        return only_if(leaf->storage == STORAGE_INT64 && has_unit, a->is_utc ? OID_TIMESTAMPTZ : OID_TIMESTAMP);
    case MEANS_INTERVAL: return only_if(is_bytes && leaf->width == INTERVAL_BYTES, OID_INTERVAL);
    case MEANS_UUID: return only_if(leaf->width == sizeof(Uuid), OID_UUID);
    case MEANS_FLOAT16: return only_if(leaf->width == sizeof(uint16_t), OID_FLOAT4);
    default: return stored[leaf->storage];
    }
}

Status parquet_choose_type(Ctx *cx, ParquetLeaf *io_leaf)
{
    static const uint32_t widths[STORAGE_FIXED] = {1, 4, 8, INT96_BYTES, 4, 8, 0};
    Annotation *a = &io_leaf->annotation;
    io_leaf->width = io_leaf->storage == STORAGE_FIXED ? io_leaf->width : widths[io_leaf->storage];
    const Oid type = sql_type(io_leaf);
    if (type == 0 || (io_leaf->storage == STORAGE_FIXED && io_leaf->width == 0)) {
        return parquet_damaged(cx, "the logical type of a field does not fit its physical type");
    }
    if (type != OID_NUMERIC) {
        io_leaf->type = value_type_of(type);
        return ST_OK;
    }
    if (a->meaning == MEANS_INTEGER) {
        a->precision = UINT64_DIGITS;
        a->scale = 0;
    }
    TRY(parquet_limit(cx, a->precision, PARQUET_DECIMAL_DIGITS_MAX, "digits in a decimal"));
    return value_type(type, numeric_typmod_make((int)a->precision, (int)a->scale), cx->err, &io_leaf->type);
}

static Status ends_early(Ctx *cx)
{
    return parquet_damaged(cx, "a page has too few values");
}

static Status out_of_range(Ctx *cx, const ParquetLeaf *leaf)
{
    char name[TYPE_NAME_BYTES];
    const Oid type = leaf->type.oid;
    type_name_text(type, name);
    return type == OID_NUMERIC
               ? num_field_overflow(cx->err, (int)leaf->annotation.precision, (int)leaf->annotation.scale, false)
               : err_set(cx->err, type == OID_INT2 ? ST_NUMERIC_VALUE_OUT_OF_RANGE : ST_DATETIME_FIELD_OVERFLOW,
                         "%s out of range", name);
}

/* ---- strings ---- */

Status parquet_check_text(Ctx *cx, Str text)
{
    size_t at = 0;
    const char *bad = !utf8_valid(text.p, text.len, &at) ? text.p + at : memchr(text.p, 0, text.len);
    return bad == NULL ? ST_OK
                       : err_set(cx->err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                                 "invalid byte sequence for encoding \"UTF8\": 0x%02x", (uint8_t)*bad);
}

/* Bytes that are zero or not ASCII. Blocks of a fixed length are vectorized. */
static size_t count_unusual(const char *p, size_t len)
{
    enum { BLOCK = 240 };
    size_t count = 0, at = 0;
    for (; at + BLOCK <= len; at += BLOCK) {
        uint8_t here = 0;
        for (size_t i = 0; i < BLOCK; i++) {
            here = (uint8_t)(here + ((int8_t)p[at + i] <= 0));
        }
        count += here;
    }
    for (; at < len; at++) {
        count += (int8_t)p[at] <= 0;
    }
    return count;
}

static Status convert_strings(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, StrView *out)
{
    const char *p = in->p, *end = p + in->left;
    const uint32_t width = leaf->width;
    const size_t head = width == 0 ? LENGTH_BYTES : 0;
    size_t n_empty = 0, lengths = 0;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t len = width == 0 && end - p >= LENGTH_BYTES ? load_u32(p) : width;
        if (head + len > (size_t)(end - p)) {
            return ends_early(cx);
        }
        store_view(&out[i], p + head, len);
        p += head + len;
        n_empty += len == 0;
        lengths |= len;
    }
    /* Short ASCII strings are checked together: all unusual bytes must be the zeros of their lengths. */
    const Str all = bytes_take(in, (size_t)(p - in->p));
    const bool is_valid =
        leaf->type.oid == OID_BYTEA || (leaf->type.oid == OID_TEXT && width == 0 && lengths <= INT8_MAX &&
                                        count_unusual(all.p, all.len) == (size_t)n * (LENGTH_BYTES - 1) + n_empty);
    for (uint32_t i = 0; i < n && !is_valid; i++) {
        TRY(parquet_check_text(cx, strview_str(&out[i])));
        TRY(leaf->type.oid == OID_JSON ? json_check(cx, strview_str(&out[i])) : ST_OK);
    }
    return ST_OK;
}

/* ---- decimals ---- */

static int64_t load_integer(const ParquetLeaf *leaf, const char *p)
{
    return leaf->width == sizeof(int64_t) ? (int64_t)load_u64(p)
           : leaf->annotation.is_unsigned ? (int64_t)load_u32(p)
                                          : (int32_t)load_u32(p);
}

/* Big-endian two's complement. False: it has over 128 bits. */
static bool load_decimal(const ParquetLeaf *leaf, Str bytes, Int128 *out)
{
    if (leaf->storage < STORAGE_BYTES) {
        *out = leaf->annotation.is_unsigned ? (Int128)load_u64(bytes.p) : load_integer(leaf, bytes.p);
        return true;
    }
    if (bytes.len <= sizeof(int64_t)) {
        *out = (int64_t)__builtin_bswap64(load_few(bytes.p, bytes.len)) >> (64 - 8 * bytes.len);
        return true;
    }
    Int128 value = (int64_t)load_be64(bytes.p);
    for (size_t i = sizeof(int64_t); i < bytes.len; i++) {
        const Int128 next = (Int128)((UInt128)value << 8 | (uint8_t)bytes.p[i]);
        if (next >> 8 != value) {
            return false;
        }
        value = next;
    }
    *out = value;
    return true;
}

/* Horner's rule in numerics, for more than 38 digits. */
static Status convert_wide(Ctx *cx, const ParquetLeaf *leaf, Str bytes, Arena *scratch, Num *out)
{
    const int scale = (int)leaf->annotation.scale;
    Num base, digit, shifted;
    if (leaf->storage < STORAGE_BYTES || bytes.len > DECIMAL_BYTES_MAX) {
        return out_of_range(cx, leaf);
    }
    TRY(num_from_i128(cx, scratch, 256, 0, &base));
    TRY(num_from_i128(cx, scratch, (int8_t)bytes.p[0], 0, out));
    for (size_t i = 1; i < bytes.len; i++) {
        TRY(num_from_i128(cx, scratch, (uint8_t)bytes.p[i], 0, &digit));
        TRY(num_mul(cx, scratch, out, &base, &shifted));
        TRY(num_add(cx, scratch, &shifted, &digit, out));
    }
    const char *unit = arena_printf(scratch, "1e-%d", scale);
    TRY(unit != NULL ? num_parse(cx, scratch, str_from(unit), &base) : ctx_nomem(cx, bytes.len));
    TRY(num_mul(cx, scratch, out, &base, &shifted));
    return num_apply_typmod(cx, scratch, &shifted, leaf->type.typmod, out);
}

static Status put_wide(Ctx *cx, const ParquetLeaf *leaf, Str bytes, Arena *heap, StrView *out)
{
    Arena scratch;
    Num value;
    arena_init(&scratch, cx->budget, 8192);
    Status st = convert_wide(cx, leaf, bytes, &scratch, &value);
    if (st == ST_OK) {
        st = num_to_view(cx, heap, &value, out);
    }
    arena_done(&scratch);
    return st == ST_OK ? ctx_work(cx, bytes.len * WORK_CACHE_MISS) : st;
}

static Status convert_decimals(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, Arena *heap, void *out)
{
    const Int128 limit = pow10_i128[leaf->type.precision];
    for (uint32_t i = 0; i < n; i++) {
        const Str bytes = bytes_take(in, leaf->width > 0 ? leaf->width : bytes_number(in, LENGTH_BYTES));
        Int128 value = 0;
        if (bytes.len == 0) {
            return ends_early(cx);
        }
        if (leaf->type.phys == P_STR) {
            TRY(put_wide(cx, leaf, bytes, heap, (StrView *)out + i));
        } else if (!load_decimal(leaf, bytes, &value) || value >= limit || value <= -limit) {
            return out_of_range(cx, leaf);
        } else if (leaf->type.phys == P_I64) {
            ((int64_t *)out)[i] = (int64_t)value;
        } else {
            ((Int128 *)out)[i] = value;
        }
    }
    return ST_OK;
}

static bool copy_decimals(const ParquetLeaf *leaf, const char *p, size_t n, uint64_t *out)
{
    const uint64_t max = (uint64_t)pow10_i128[leaf->type.precision] - 1;
    for (size_t i = 0; i < n; i++) {
        out[i] = load_u64(p + i * sizeof *out);
        if (UNLIKELY(out[i] + max > 2 * max)) {
            return false;
        }
    }
    return true;
}

/* ---- other values of a fixed width; false: one is out of range ---- */

static bool to_smallint(const ParquetLeaf *leaf, const char *p, int16_t *out)
{
    *out = (int16_t)load_u16(p);
    return *out == load_integer(leaf, p);
}

static bool to_bigint(const ParquetLeaf *leaf, const char *p, int64_t *out)
{
    *out = load_integer(leaf, p);
    return true;
}

static bool to_date(const ParquetLeaf *leaf, const char *p, int32_t *out)
{
    const int64_t days = load_integer(leaf, p);
    *out = days == INT32_MAX ? DATE_INFINITY : days == -INT32_MAX ? DATE_NEG_INFINITY : (int32_t)(days - EPOCH_DAYS);
    return days == -INT32_MAX || (days >= -UNIX_EPOCH_JDATE && datetime_has(OID_DATE, *out));
}

/* Nanoseconds are rounded down. */
static Int128 microseconds(int64_t n, TimeUnit unit)
{
    if (unit == UNIT_SECONDS) {
        return (Int128)n * THOUSAND * THOUSAND;
    }
    return unit == UNIT_MILLIS ? (Int128)n * THOUSAND : unit == UNIT_MICROS ? n : n / THOUSAND - (n % THOUSAND < 0);
}

static bool to_time(const ParquetLeaf *leaf, const char *p, int64_t *out)
{
    const Int128 us = microseconds(load_integer(leaf, p), leaf->annotation.unit);
    *out = (int64_t)us;
    return us >= 0 && us <= US_PER_DAY;
}

static bool to_timestamp(const ParquetLeaf *leaf, const char *p, int64_t *out)
{
    const int64_t n = (int64_t)load_u64(p);
    if (n == INT64_MAX || n == -INT64_MAX) {
        *out = n > 0 ? TIMESTAMP_INFINITY : TIMESTAMP_NEG_INFINITY;
        return true;
    }
    const Int128 us = leaf->storage == STORAGE_INT96
                          ? microseconds(n, UNIT_NANOS) + ((Int128)load_u32(p + sizeof n) - PG_EPOCH_JDATE) * US_PER_DAY
                          : microseconds(n, leaf->annotation.unit) - EPOCH_US;
    *out = (int64_t)us;
    return us == *out && timestamp_in_range(*out);
}

static bool to_interval(const ParquetLeaf *leaf, const char *p, Interval *out)
{
    if (leaf->annotation.meaning == MEANS_DURATION) {
        const Int128 us = microseconds(load_integer(leaf, p), leaf->annotation.unit);
        *out = (Interval){.time_us = (int64_t)us};
        return us == out->time_us;
    }
    *out = (Interval){.months = (int32_t)load_u32(p),
                      .days = (int32_t)load_u32(p + 4),
                      .time_us = (int64_t)load_u32(p + 8) * THOUSAND};
    return out->months >= 0 && out->days >= 0;
}

/* IEEE 754 binary16: a sign, 5 bits of exponent and 10 of fraction. */
static bool from_half(const ParquetLeaf *leaf, const char *p, float *out)
{
    (void)leaf;
    const int bits = load_u16(p), exponent = bits >> 10 & 31, fraction = bits & 1023;
    const float special = fraction == 0 ? INFINITY : NAN;
    const float size = exponent == 31  ? special
                       : exponent == 0 ? ldexpf((float)fraction, -24)
                                       : ldexpf((float)(fraction + 1024), exponent - 25);
    *out = bits >> 15 != 0 ? -size : size;
    return true;
}

#define CONVERT_EACH(convert, Type)                                                                                    \
    for (size_t i = 0; i < n; i++) {                                                                                   \
        fit &= convert(leaf, p + i * leaf->width, (Type *)out + i);                                                    \
    }

static bool convert_fixed(const ParquetLeaf *restrict leaf, const char *p, size_t n, void *out)
{
    bool fit = true;
    switch (leaf->type.oid) {
    case OID_NUMERIC: return copy_decimals(leaf, p, n, out);
    case OID_INT2: CONVERT_EACH(to_smallint, int16_t) return fit;
    case OID_DATE: CONVERT_EACH(to_date, int32_t) return fit;
    case OID_TIME: CONVERT_EACH(to_time, int64_t) return fit;
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: CONVERT_EACH(to_timestamp, int64_t) return fit;
    case OID_INTERVAL: CONVERT_EACH(to_interval, Interval) return fit;
    default: break;
    }
    if (leaf->width == phys_bytes((PhysType)leaf->type.phys)) {
        memcpy(out, p, n * leaf->width);
    } else if (leaf->type.oid == OID_INT8) {
        CONVERT_EACH(to_bigint, int64_t)
    } else {
        CONVERT_EACH(from_half, float)
    }
    return fit;
}

void parquet_refuse_nanoseconds(ParquetFile *io_file)
{
    for (uint32_t i = 0; i < io_file->n_leaves; i++) {
        io_file->leaves[i].refuses_nanoseconds = true;
    }
}

static Status refuse_nanoseconds(Ctx *cx, const ParquetLeaf *leaf, Str values)
{
    const Meaning meaning = leaf->annotation.meaning;
    const bool is_time = meaning == MEANS_TIME || meaning == MEANS_TIMESTAMP || meaning == MEANS_DURATION;
    const bool counts_nanoseconds = leaf->storage == STORAGE_INT96 ||
                                    (leaf->storage == STORAGE_INT64 && is_time && leaf->annotation.unit == UNIT_NANOS);
    for (size_t at = 0; counts_nanoseconds && at < values.len; at += leaf->width) {
        const int64_t count = (int64_t)load_u64(values.p + at);
        if (count % THOUSAND != 0 && count != INT64_MAX && count != -INT64_MAX) {
            (void)err_set(cx->err, ST_DATETIME_FIELD_OVERFLOW, "a time has nanoseconds, which no type of SQL holds");
            err_hint(cx->err, "COPY with FORMAT parquet, and read_parquet, cut them to microseconds.");
            return ST_DATETIME_FIELD_OVERFLOW;
        }
    }
    return ST_OK;
}

Status parquet_convert(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, Arena *heap, void *out)
{
    if (leaf->stored != NULL) {
        return parquet_convert_retyped(cx, leaf, in, n, heap, out);
    }
    if (leaf->type.oid == OID_NUMERIC && (leaf->storage != STORAGE_INT64 || leaf->type.phys != P_I64)) {
        return convert_decimals(cx, leaf, in, n, heap, out);
    }
    if (leaf->type.phys == P_STR) {
        return convert_strings(cx, leaf, in, n, out);
    }
    const Str all = bytes_take(in, (uint64_t)n * leaf->width);
    if (in->failed) {
        return ends_early(cx);
    }
    if (leaf->refuses_nanoseconds) {
        TRY(refuse_nanoseconds(cx, leaf, all));
    }
    return convert_fixed(leaf, all.p, n, out) ? ST_OK : out_of_range(cx, leaf);
}
