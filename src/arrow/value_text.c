/*
 * arrow/value_text.c: the text of a value that has been read, in a form that no setting of a session reads differently.
 */
#include <inttypes.h>

#include "arrow/metadata.h"
#include "arrow/source.h"
#include "base/try.h"
#include "base/work.h"
#include "types/func.h"

#define DAY_MS INT64_C(86400000)

/* ---- numbers ---- */

static Status put_as(Ctx *cx, Oid type, const void *value, StrBuf *out)
{
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &session_facts_default};
    const ValueType t = value_type_of(type);
    return type_out(&fx, &t, value, out);
}

static Status put_float(Ctx *cx, const char *p, size_t bytes, StrBuf *out)
{
    union {
        float narrow;
        double wide;
    } value;
    memcpy(&value, p, bytes);
    return put_as(cx, bytes == sizeof(float) ? OID_FLOAT4 : OID_FLOAT8, &value, out);
}

/* Divides a number of n words by ten, and returns the remainder. */
static unsigned pop_digit(uint32_t *words, size_t n)
{
    uint64_t rest = 0;
    for (size_t i = n; i-- > 0;) {
        rest = rest << 32 | words[i];
        words[i] = (uint32_t)(rest / 10);
        rest %= 10;
    }
    return (unsigned)rest;
}

static void put_decimal(const ArrowField *f, const char *p, StrBuf *out)
{
    uint32_t words[8];
    char digits[80]; /* the last one first */
    size_t n_words = f->width / sizeof *words;
    int32_t n = 0;
    memcpy(words, p, f->width);
    if (words[n_words - 1] > INT32_MAX) {
        strbuf_putc(out, '-');
        bool carries = true;
        for (size_t i = 0; i < n_words; i++) {
            words[i] = ~words[i] + carries;
            carries = carries && words[i] == 0;
        }
    }
    do {
        digits[n++] = (char)('0' + pop_digit(words, n_words));
        while (n_words > 0 && words[n_words - 1] == 0) {
            n_words--;
        }
    } while (n_words > 0);
    for (int32_t i = n > f->scale ? n - 1 : f->scale; i >= 0 || i >= f->scale; i--) {
        strbuf_append(out, ".", f->scale > 0 && i == f->scale - 1);
        strbuf_putc(out, (char)(i >= 0 && i < n ? digits[i] : '0'));
    }
}

/* ---- dates and times ---- */

static Int128 floor_divide(Int128 a, int64_t b)
{
    return a / b - (a % b < 0);
}

/* Nanoseconds are rounded, as the digits of a literal are. */
static Int128 to_microseconds(int64_t count, unsigned unit)
{
    static const int64_t NANOSECONDS[] = {1000000000, 1000000, 1000, 1};
    return floor_divide((Int128)count * NANOSECONDS[unit] + 500, 1000);
}

static Status out_of_range(Ctx *cx, const char *type)
{
    return err_set(cx->err, ST_DATETIME_FIELD_OVERFLOW, "%s out of range", type);
}

static Status put_date(Ctx *cx, const char *p, size_t bytes, StrBuf *out)
{
    const Int128 days = floor_divide(load_signed(p, bytes), bytes == sizeof(int32_t) ? 1 : DAY_MS) - ARROW_EPOCH_DAYS;
    if (days <= DATE_NEG_INFINITY || days >= DATE_INFINITY || !datetime_has(OID_DATE, (int64_t)days)) {
        return out_of_range(cx, "date");
    }
    return put_as(cx, OID_DATE, &(int32_t){(int32_t)days}, out);
}

static Status put_time(Ctx *cx, const ArrowField *f, const char *p, StrBuf *out)
{
    const Oid type = f->kind == ARROW_TIME ? OID_TIME : f->is_utc ? OID_TIMESTAMPTZ : OID_TIMESTAMP;
    const Int128 us = to_microseconds(load_signed(p, f->width), f->unit) - (type == OID_TIME ? 0 : ARROW_EPOCH_US);
    if (us <= TIMESTAMP_NEG_INFINITY || us >= TIMESTAMP_INFINITY || !datetime_has(type, (int64_t)us)) {
        return out_of_range(cx, type == OID_TIME ? "time" : "timestamp");
    }
    return put_as(cx, type, &(int64_t){(int64_t)us}, out);
}

/* Each part has its sign, or IntervalStyle sql_standard would extend the first sign to the others. */
static Status put_interval(Ctx *cx, const ArrowField *f, const char *p, StrBuf *out)
{
    int64_t months = 0, days = 0;
    Int128 us = 0;
    if (f->kind == ARROW_DURATION) {
        us = to_microseconds(load_signed(p, 8), f->unit);
    } else if (f->unit == ARROW_DAY_TIME) {
        days = load_signed(p, 4);
        us = to_microseconds(load_signed(p + 4, 4), ARROW_MILLISECONDS);
    } else {
        months = load_signed(p, 4);
    }
    if (f->kind == ARROW_INTERVAL && f->unit == ARROW_MONTH_DAY_NANO) {
        days = load_signed(p + 4, 4);
        us = to_microseconds(load_signed(p + 8, 8), ARROW_NANOSECONDS);
    }
    if (us < INT64_MIN || us > INT64_MAX) {
        return out_of_range(cx, "interval");
    }
    strbuf_printf(out, "%+" PRId64 " months %+" PRId64 " days %+" PRId64 " microseconds", months, days, (int64_t)us);
    return ST_OK;
}

/* ---- strings and lists ---- */

static Status find_range(Ctx *cx, const ArrowSource *s, size_t row, size_t bound, size_t *out_from, size_t *out_to)
{
    const size_t bytes = offset_bytes(s->field.kind);
    const size_t from = bytes > 0 ? (size_t)load_signed(s->slots.p + row * bytes, bytes) : row * s->field.width;
    const size_t to = bytes > 0 ? (size_t)load_signed(s->slots.p + (row + 1) * bytes, bytes) : from + s->field.width;
    if (from > to || to > bound) {
        return source_malformed(cx, "an offset is out of bounds");
    }
    *out_from = from;
    *out_to = to;
    return ST_OK;
}

/* A view is a length, then either the bytes, or their first four, the number of their buffer and their offset in it. */
static Status find_viewed(Ctx *cx, const ArrowSource *s, const char *view, Str *out_bytes)
{
    const size_t length = load_u32(view), buffer = load_u32(view + 8), offset = load_u32(view + 12);
    BufferEntry e = {0, 0};
    if (length <= VIEW_INLINE_BYTES) {
        *out_bytes = (Str){view + 4, length};
        return ST_OK;
    }
    if (s->view_pointers != NULL) {
        *out_bytes = (Str){(const char *)s->view_pointers[buffer] + offset, length};
        return ST_OK;
    }
    if (buffer < s->view_buffers.len / sizeof e) {
        memcpy(&e, s->view_buffers.p + buffer * sizeof e, sizeof e);
    }
    if (offset + length > e.bytes) {
        return source_malformed(cx, "a view is out of bounds");
    }
    *out_bytes = (Str){s->bytes.p + e.offset + offset, length};
    return ST_OK;
}

Status source_bytes(Ctx *cx, const ArrowSource *s, size_t row, Str *out_bytes)
{
    if (s->field.kind == ARROW_UTF8_VIEW || s->field.kind == ARROW_BINARY_VIEW) {
        return find_viewed(cx, s, s->slots.p + row * VIEW_BYTES, out_bytes);
    }
    const Str all = s->field.kind == ARROW_FIXED_BINARY ? s->slots : s->bytes;
    size_t from = 0, to = 0;
    TRY(find_range(cx, s, row, all.len, &from, &to));
    *out_bytes = (Str){all.p + from, to - from};
    return ST_OK;
}

static void put_hex(Str bytes, bool is_uuid, StrBuf *out)
{
    static const char DIGITS[] = "0123456789abcdef";
    for (size_t i = 0; i < bytes.len; i++) {
        const uint8_t byte = (uint8_t)bytes.p[i];
        strbuf_append(out, "-", is_uuid && i >= 4 && i <= 10 && i % 2 == 0);
        strbuf_append(out, (char[]){DIGITS[byte >> 4], DIGITS[byte & 15]}, 2);
    }
}

static Status put_bytes(Ctx *cx, const ArrowSource *s, size_t row, bool is_element, StrBuf *out)
{
    const ArrowKind kind = s->field.kind;
    Str bytes = STR_LIT("");
    TRY(source_bytes(cx, s, row, &bytes));
    if (kind != ARROW_UTF8 && kind != ARROW_LARGE_UTF8 && kind != ARROW_UTF8_VIEW) {
        strbuf_puts(out, s->field.is_uuid ? "" : is_element ? "\\\\x" : "\\x");
        put_hex(bytes, s->field.is_uuid, out);
    } else if (!is_element) {
        strbuf_append(out, bytes.p, bytes.len);
    } else {
        for (size_t i = 0; i < bytes.len; i++) {
            strbuf_append(out, "\\", bytes.p[i] == '"' || bytes.p[i] == '\\');
            strbuf_putc(out, bytes.p[i]);
        }
    }
    return ctx_work(cx, bytes.len);
}

static bool is_null(const ArrowSource *s, size_t row)
{
    ASSERT(row < s->length);
    return source_find(s, &row) == NULL;
}

static Status put_value(Ctx *cx, const ArrowSource *s, size_t row, bool is_element, StrBuf *out);

static Status put_list(Ctx *cx, const ArrowSource *s, size_t row, StrBuf *out)
{
    const bool quotes = s->elements->elements == NULL;
    size_t from = 0, to = 0;
    TRY(find_range(cx, s, row, s->elements->length, &from, &to));
    strbuf_putc(out, '{');
    for (size_t i = from; i < to && !out->failed && out->len <= VALUE_BYTES_MAX; i++) {
        strbuf_append(out, ",", i > from);
        if (is_null(s->elements, i)) {
            strbuf_puts(out, "NULL");
        } else {
            strbuf_append(out, "\"", quotes);
            TRY(put_value(cx, s->elements, i, true, out));
            strbuf_append(out, "\"", quotes);
        }
        TRY(ctx_work(cx, WORK_CACHE_MISS));
    }
    strbuf_putc(out, '}');
    return ST_OK;
}

/* ---- any value ---- */

static Status put_value(Ctx *cx, const ArrowSource *s, size_t row, bool is_element, StrBuf *out)
{
    s = source_find(s, &row);
    if (s == NULL || row >= s->length) {
        return source_malformed(cx, "an index of a dictionary is out of bounds");
    }
    const ArrowField *f = &s->field;
    if (s->elements != NULL) {
        return put_list(cx, s, row, out);
    }
    const char *p = s->slots.p + row * f->width;
    const bool has_ns = f->unit == (f->kind == ARROW_INTERVAL ? ARROW_MONTH_DAY_NANO : ARROW_NANOSECONDS);
    if (has_ns && load_signed(p + f->width - 8, 8) % 1000 != 0) {
        if (s->adjusted == NULL) {
            return err_set(cx->err, ST_DATETIME_FIELD_OVERFLOW,
                           "a time has nanoseconds: round it to microseconds first");
        }
        ++*s->adjusted;
    }
    switch (f->kind) {
    case ARROW_BOOL: strbuf_puts(out, source_bit(s, s->slots, row) ? "true" : "false"); return ST_OK;
    case ARROW_INT:
        if (f->is_unsigned) {
            strbuf_printf(out, "%" PRIu64, load_few(p, f->width));
            return ST_OK;
        }
        return put_as(cx, OID_INT8, &(int64_t){load_signed(p, f->width)}, out);
    case ARROW_FLOAT: return put_float(cx, p, f->width, out);
    case ARROW_DECIMAL: put_decimal(f, p, out); return ST_OK;
    case ARROW_DATE: return put_date(cx, p, f->width, out);
    case ARROW_TIME:
    case ARROW_TIMESTAMP: return put_time(cx, f, p, out);
    case ARROW_DURATION:
    case ARROW_INTERVAL: return put_interval(cx, f, p, out);
    default: return put_bytes(cx, s, row, is_element, out);
    }
}

Status arrow_reader_text(const ArrowReader *r, Ctx *cx, uint32_t row, uint32_t column, StrBuf *out, bool *out_is_null)
{
    ASSERT(row < r->rows && column < r->n_columns);
    *out_is_null = is_null(&r->columns[column], row);
    if (!*out_is_null) {
        TRY(put_value(cx, &r->columns[column], row, false, out));
    }
    if (out->len > VALUE_BYTES_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the text of the Arrow values is longer than 1 GB");
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}
