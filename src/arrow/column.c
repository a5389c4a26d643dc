/*
 * arrow/column.c: from vectors to Arrow's buffers.
 *
 * Values of a fixed width are gathered as they lie, with zeros for NULL, and then converted and checked in place. So
 * the loops know nothing of selections and nulls, and the garbage under a null bit never reaches a client.
 */
#include "arrow/column.h"

#include "base/minmax.h"
#include "base/try.h"
#include "base/work.h"
#include "types/array/array.h"
#include "types/datetime/infinity.h"
#include "types/numeric/numeric.h"

enum { ELEMENTS_AT_ONCE = 64, SHOWN_BYTES_MAX = 64 };

#define DAY_US INT64_C(86400000000)

/* The rows that are being appended. */
typedef struct Rows {
    FnCtx *fx;
    const ValueType *type;
    const Vector *v;
    const uint16_t *sel;
    uint32_t n;
} Rows;

bool column_init(ArrowColumn *c, const ArrowField *field, const char *name, Arena *arena)
{
    *c = (ArrowColumn){.field = field, .name = name};
    strbuf_init(&c->nulls, arena->budget);
    strbuf_init(&c->offsets, arena->budget);
    strbuf_init(&c->values, arena->budget);
    if (field->kind != ARROW_LIST) {
        return true;
    }
    c->elements = ARENA_NEW(arena, ArrowColumn);
    return c->elements != NULL && column_init(c->elements, field->children, name, arena);
}

void column_done(ArrowColumn *c)
{
    for (; c != NULL; c = c->elements) {
        strbuf_done(&c->nulls);
        strbuf_done(&c->offsets);
        strbuf_done(&c->values);
    }
}

size_t column_bytes(const ArrowColumn *c)
{
    return c->nulls.len + c->offsets.len + c->values.len + (c->elements != NULL ? column_bytes(c->elements) : 0);
}

/* ---- buffers ---- */

/* Returns the new bytes, which are not initialized. NULL: no memory. */
static char *extend(StrBuf *b, size_t bytes)
{
    if (!strbuf_reserve(b, bytes)) {
        return NULL;
    }
    b->len += bytes;
    b->p[b->len] = '\0';
    return b->p + b->len - bytes;
}

static void cut(StrBuf *b, size_t bytes)
{
    if (bytes == 0) {
        strbuf_reset(b);
    } else if (bytes < b->len) {
        b->len = bytes;
        b->p[bytes] = '\0';
    }
}

static Status extend_bits(Ctx *cx, StrBuf *b, size_t bits)
{
    const size_t more = (bits + 7) / 8 - b->len;
    char *p = extend(b, more);
    if (p == NULL) {
        return ctx_nomem(cx, more);
    }
    memset(p, 0, more);
    return ST_OK;
}

static void set_bit(StrBuf *b, size_t i, bool value)
{
    ((uint8_t *)b->p)[i / 8] |= (uint8_t)(value << (i % 8));
}

static void cut_bits(StrBuf *b, size_t bits)
{
    cut(b, (bits + 7) / 8);
    if (b->len > bits / 8) {
        ((uint8_t *)b->p)[bits / 8] &= (uint8_t)((1u << (bits % 8)) - 1);
    }
}

/* Returns the place of the end offsets of n more values. */
static Status extend_offsets(Ctx *cx, ArrowColumn *c, uint32_t n, char **out_ends)
{
    strbuf_append(&c->offsets, &(uint32_t){0}, c->offsets.len == 0 ? sizeof(uint32_t) : 0);
    *out_ends = extend(&c->offsets, n * sizeof(uint32_t));
    return *out_ends != NULL ? ST_OK : ctx_nomem(cx, n * sizeof(uint32_t));
}

static Status check_offset(Ctx *cx, const ArrowColumn *c, size_t offset)
{
    return offset <= INT32_MAX ? ST_OK
                               : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                                         "a value of column \"%s\" is too large for Arrow", c->name);
}

/* ---- values of a fixed width ---- */

static bool is_null(const Rows *r, uint32_t i)
{
    return vec_is_null(r->v, sel_row(r->sel, i));
}

static const void *value_at(const Rows *r, uint32_t i)
{
    return vec_at(r->v, sel_row(r->sel, i));
}

static Status refuse_value(const ArrowColumn *c, const Rows *r, uint32_t i, Status st, const char *arrow_type)
{
    Error *err = r->fx->cx->err;
    StrBuf text;
    strbuf_init(&text, r->fx->cx->budget);
    (void)!type_out(r->fx, r->type, value_at(r, i), &text); /* its error, if any, comes first and stands */
    (void)err_set(err, st, "value \"%.*s\" of column \"%s\" is out of range for Arrow's type %s",
                  (int)utf8_clip(text.p, text.len, SHOWN_BYTES_MAX), text.p, c->name, arrow_type);
    err_hint(err, "Cast the column to text, or replace such values with NULLIF or CASE.");
    strbuf_done(&text);
    return st;
}

/* Inlined for each width, so that the copies are single moves. */
static inline __attribute__((always_inline)) void gather_as(const Rows *r, size_t width, char *to)
{
    const char *from = r->v->data;
    const uint32_t mask = vec_mask(r->v);
    if (r->sel == NULL && mask != 0) {
        memcpy(to, from, r->n * width);
    } else {
        for (uint32_t i = 0; i < r->n; i++) {
            memcpy(to + i * width, from + (sel_row(r->sel, i) & mask) * width, width);
        }
    }
    for (uint32_t i = 0; r->v->nulls != NULL && i < r->n; i++) {
        if (is_null(r, i)) {
            memset(to + i * width, 0, width);
        }
    }
}

static void gather(const Rows *r, char *to)
{
    switch (phys_bytes((PhysType)r->v->phys)) {
    case 1: gather_as(r, 1, to); break;
    case 2: gather_as(r, 2, to); break;
    case 4: gather_as(r, 4, to); break;
    case 8: gather_as(r, 8, to); break;
    default: gather_as(r, 16, to); break;
    }
}

/* The substitutes of infinite values lie at the ends of the years 1 to 9999, which Python and most other hosts hold. */
enum { FIRST_DAY = -719162, LAST_DAY = 2932896, INTERVAL_DAYS_MAX = 106751 /* in 64 bits of nanoseconds */ };

/* Returns whether an infinite value may get a substitute, and counts it if so. */
static bool adjusts(const ArrowColumn *c, bool is_infinite)
{
    if (!is_infinite || c->adjusted == NULL) {
        return false;
    }
    ++*c->adjusted;
    return true;
}

/* A time with a zone keeps a day's distance from the ends, so that it is within those years in every zone. */
static int64_t finite_timestamp(const ArrowField *field, bool is_future)
{
    if (field->is_utc) {
        return (is_future ? LAST_DAY : FIRST_DAY + 1) * DAY_US;
    }
    return is_future ? (LAST_DAY + 1) * DAY_US - 1 : FIRST_DAY * DAY_US;
}

static Status convert_dates(const ArrowColumn *c, const Rows *r, int32_t *days)
{
    for (uint32_t i = 0; i < r->n; i++) {
        const int32_t day = days[i];
        if (day == DATE_NEG_INFINITY || __builtin_add_overflow(day, ARROW_EPOCH_DAYS, &days[i])) {
            if (!adjusts(c, day == DATE_NEG_INFINITY || day == DATE_INFINITY)) {
                return refuse_value(c, r, i, ST_DATETIME_FIELD_OVERFLOW, "date32");
            }
            days[i] = day > 0 ? LAST_DAY : FIRST_DAY;
        }
    }
    return ST_OK;
}

/* Arrow's day ends before 24:00:00. */
static Status check_times(const ArrowColumn *c, const Rows *r, const int64_t *us)
{
    for (uint32_t i = 0; i < r->n; i++) {
        if (us[i] >= DAY_US) {
            return refuse_value(c, r, i, ST_DATETIME_FIELD_OVERFLOW, "time64");
        }
    }
    return ST_OK;
}

static Status convert_timestamps(const ArrowColumn *c, const Rows *r, int64_t *us)
{
    for (uint32_t i = 0; i < r->n; i++) {
        const int64_t time = us[i];
        if (time == TIMESTAMP_NEG_INFINITY || __builtin_add_overflow(time, ARROW_EPOCH_US, &us[i])) {
            if (!adjusts(c, time == TIMESTAMP_NEG_INFINITY || time == TIMESTAMP_INFINITY)) {
                return refuse_value(c, r, i, ST_DATETIME_FIELD_OVERFLOW, "timestamp");
            }
            us[i] = finite_timestamp(c->field, time > 0);
        }
    }
    return ST_OK;
}

static Status convert_intervals(const ArrowColumn *c, const Rows *r, char *values)
{
    for (uint32_t i = 0; i < r->n; i++, values += sizeof(Interval)) {
        Interval v;
        int64_t ns = 0;
        memcpy(&v, values, sizeof v);
        if (adjusts(c, interval_infinite(&v) != 0)) {
            v = (Interval){.days = v.days > 0 ? INTERVAL_DAYS_MAX : -INTERVAL_DAYS_MAX};
        }
        if (__builtin_mul_overflow(v.time_us, 1000, &ns)) {
            return refuse_value(c, r, i, ST_DATETIME_FIELD_OVERFLOW, "month_day_nano_interval");
        }
        store_u32(values, (uint32_t)v.months);
        store_u32(values + 4, (uint32_t)v.days);
        store_u64(values + 8, (uint64_t)ns);
    }
    return ST_OK;
}

/* Numerics in fixed form. Those of 8 bytes are widened from the back. NaN is beyond every precision. */
static Status convert_decimals(const ArrowColumn *c, const Rows *r, char *values)
{
    const Int128 bound = pow10_i128[c->field->precision];
    const bool is_narrow = r->v->phys == P_I64;
    for (size_t i = r->n; i-- > 0;) {
        Int128 v = 0;
        if (is_narrow) {
            const int64_t narrow = (int64_t)load_u64(values + i * sizeof narrow);
            v = narrow == NUM_NAN_I64 ? NUM_NAN_I128 : narrow;
        } else {
            memcpy(&v, values + i * sizeof v, sizeof v);
        }
        if (v >= bound || v <= -bound) {
            return refuse_value(c, r, (uint32_t)i, ST_NUMERIC_VALUE_OUT_OF_RANGE, "decimal");
        }
        memcpy(values + i * sizeof v, &v, sizeof v);
    }
    return ST_OK;
}

static Status append_fixed(ArrowColumn *c, const Rows *r)
{
    ASSERT(c->field->kind == ARROW_DECIMAL || c->field->width == phys_bytes((PhysType)r->v->phys));
    void *values = extend(&c->values, (size_t)r->n * c->field->width);
    if (values == NULL) {
        return ctx_nomem(r->fx->cx, (size_t)r->n * c->field->width);
    }
    gather(r, values);
    switch (c->field->kind) {
    case ARROW_DATE: return convert_dates(c, r, values);
    case ARROW_TIME: return check_times(c, r, values);
    case ARROW_TIMESTAMP: return convert_timestamps(c, r, values);
    case ARROW_INTERVAL: return convert_intervals(c, r, values);
    case ARROW_DECIMAL: return convert_decimals(c, r, values);
    default: return ST_OK;
    }
}

static Status append_bools(ArrowColumn *c, const Rows *r)
{
    const uint8_t *values = r->v->data;
    const uint32_t mask = vec_mask(r->v);
    TRY(extend_bits(r->fx->cx, &c->values, (size_t)c->length + r->n));
    for (uint32_t i = 0; i < r->n; i++) {
        set_bit(&c->values, (size_t)c->length + i, !is_null(r, i) && values[sel_row(r->sel, i) & mask] != 0);
    }
    return ST_OK;
}

/* ---- numerics in any form, through their text ---- */

/* Appends a decimal digit to a 256-bit number in two's complement; the digits of a negative number are negative. */
static void push_digit(uint64_t limbs[4], int digit)
{
    Int128 carry = digit;
    for (int i = 0; i < 4; i++) {
        carry += (Int128)limbs[i] * 10;
        limbs[i] = (uint64_t)carry;
        carry >>= 64;
    }
}

/* False: the text is NaN or an infinity, or the field cannot hold it exactly. */
static bool parse_decimal(Str text, const ArrowField *field, uint64_t limbs[4])
{
    const char *point = memchr(text.p, '.', text.len);
    const size_t whole = point != NULL ? (size_t)(point - text.p) : text.len, end = whole + 1 + (size_t)field->scale;
    const bool is_negative = text.p[0] == '-';
    int32_t digits = 0;
    for (size_t i = is_negative; i < end || i < text.len; i++) {
        const char digit = i < text.len ? text.p[i] : '0';
        if (i == whole || (i >= end && digit == '0')) {
            continue;
        }
        digits += digits > 0 || digit != '0';
        if (i >= end || !ascii_digit(digit) || digits > field->precision) {
            return false;
        }
        push_digit(limbs, is_negative ? '0' - digit : digit - '0');
    }
    return true;
}

static Status append_decimal(ArrowColumn *c, const Rows *r, uint32_t i)
{
    uint64_t limbs[4] = {0};
    const size_t at = c->values.len; /* the text stands there for a moment */
    if (!is_null(r, i)) {
        TRY(type_out(r->fx, r->type, value_at(r, i), &c->values));
        if (!c->values.failed && !parse_decimal((Str){c->values.p + at, c->values.len - at}, c->field, limbs)) {
            return refuse_value(c, r, i, ST_NUMERIC_VALUE_OUT_OF_RANGE, "decimal");
        }
        c->values.len = at;
    }
    strbuf_append(&c->values, limbs, c->field->width);
    return c->values.failed ? ctx_nomem(r->fx->cx, at) : ST_OK;
}

static Status append_decimals(ArrowColumn *c, const Rows *r)
{
    if (r->v->phys != P_STR && r->type->scale == c->field->scale && c->field->width == sizeof(Int128)) {
        return append_fixed(c, r);
    }
    for (uint32_t i = 0; i < r->n; i++) {
        TRY(append_decimal(c, r, i));
    }
    return ST_OK;
}

/* ---- values of any length ---- */

static Status append_strings(ArrowColumn *c, const Rows *r)
{
    Ctx *cx = r->fx->cx;
    const StrView *views = r->v->data;
    const uint32_t mask = vec_mask(r->v);
    const size_t start = c->values.len;
    size_t end = start;
    char *ends = NULL;
    TRY(extend_offsets(cx, c, r->n, &ends));
    for (uint32_t i = 0; i < r->n; i++) {
        end += is_null(r, i) ? 0 : views[sel_row(r->sel, i) & mask].len;
        store_u32(ends + i * sizeof(uint32_t), (uint32_t)end);
    }
    TRY(check_offset(cx, c, end));
    if (!strbuf_reserve(&c->values, end - start + STRVIEW_INLINE)) {
        return ctx_nomem(cx, end - start);
    }
    char *to = c->values.p + start;
    for (uint32_t i = 0; i < r->n; i++) {
        const StrView *view = &views[sel_row(r->sel, i) & mask];
        if (is_null(r, i)) {
            continue;
        }
        if (view->len <= STRVIEW_INLINE) {
            memcpy(to, view->inl, STRVIEW_INLINE); /* a constant size needs no call */
        } else {
            memcpy(to, view->ptr, view->len);
        }
        to += view->len;
    }
    *to = '\0';
    c->values.len = end;
    return ST_OK;
}

static Status append_elements(ArrowColumn *c, FnCtx *fx, const ArrayView *a)
{
    const ValueType type = value_type_of(a->elem);
    uint64_t data[2 * ELEMENTS_AT_ONCE] VALUE_ALIGNED, nulls = 0;
    const Vector v = {
        .phys = a->elem_phys, .capacity = ELEMENTS_AT_ONCE, .data = data, .nulls = a->nulls != NULL ? &nulls : NULL};
    for (uint32_t first = 0; first < a->n; first += ELEMENTS_AT_ONCE) {
        uint32_t n = MIN(a->n - first, ELEMENTS_AT_ONCE);
        nulls = 0;
        for (uint32_t i = 0; i < n; i++) {
            nulls |= (uint64_t)array_is_null(a, first + i) << i;
            array_element(a, first + i, vec_at(&v, i));
        }
        TRY(column_append(c, fx, &type, &v, NULL, SIZE_MAX, &n));
        TRY(ctx_work(fx->cx, 4 * (size_t)n));
    }
    return ST_OK;
}

static Status append_list(ArrowColumn *c, FnCtx *fx, const StrView *value)
{
    ArrayView a;
    array_view(value, &a);
    if (a.ndim > 1) {
        const Status st =
            err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                    "column \"%s\" has an array of %d dimensions, but its Arrow list has one", c->name, a.ndim);
        err_hint(fx->cx->err, "Cast the column to text, or use to_json.");
        return st;
    }
    return a.n > 0 ? append_elements(c->elements, fx, &a) : ST_OK;
}

/* Lists, and the text of other types. How large they are is known only afterwards. */
static Status append_each(ArrowColumn *c, Rows *r, size_t bytes_max)
{
    Ctx *cx = r->fx->cx;
    char *ends = NULL;
    TRY(extend_offsets(cx, c, r->n, &ends));
    for (uint32_t i = 0; i < r->n; i++) {
        if (!is_null(r, i)) {
            TRY(c->elements != NULL ? append_list(c, r->fx, value_at(r, i))
                                    : type_out(r->fx, r->type, value_at(r, i), &c->values));
        }
        const size_t end = c->elements != NULL ? c->elements->length : c->values.len;
        TRY(c->values.failed ? ctx_nomem(cx, end) : check_offset(cx, c, end));
        store_u32(ends + i * sizeof(uint32_t), (uint32_t)end);
        if (column_bytes(c) > bytes_max) {
            r->n = i + 1;
        }
    }
    cut(&c->offsets, ((size_t)c->length + r->n + 1) * sizeof(uint32_t));
    return ST_OK;
}

/* ---- any column ---- */

static bool is_own_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR || type == OID_BPCHAR || type == OID_NAME || type == OID_JSON;
}

static Status append_values(ArrowColumn *c, Rows *r, size_t bytes_max)
{
    switch (c->field->kind) {
    case ARROW_BOOL: return append_bools(c, r);
    case ARROW_DECIMAL: return append_decimals(c, r);
    case ARROW_BINARY: return append_strings(c, r);
    case ARROW_UTF8: return is_own_text(r->type->oid) ? append_strings(c, r) : append_each(c, r, bytes_max);
    case ARROW_LIST: return append_each(c, r, bytes_max);
    default: return append_fixed(c, r);
    }
}

Status column_append(ArrowColumn *c, FnCtx *fx, const ValueType *type, const Vector *v, const uint16_t *sel,
                     size_t bytes_max, uint32_t *io_rows)
{
    Rows r = {fx, type, v, sel, *io_rows};
    ASSERT(r.n > 0 && v->phys == type->phys);
    TRY(append_values(c, &r, bytes_max));
    if (v->nulls != NULL || c->nulls.len > 0) {
        TRY(extend_bits(fx->cx, &c->nulls, (size_t)c->length + r.n));
    }
    for (uint32_t i = 0; v->nulls != NULL && i < r.n; i++) {
        set_bit(&c->nulls, (size_t)c->length + i, is_null(&r, i));
    }
    c->length += r.n;
    *io_rows = r.n;
    return ST_OK;
}

static bool has_offsets(const ArrowColumn *c)
{
    return c->field->kind == ARROW_UTF8 || c->field->kind == ARROW_BINARY || c->field->kind == ARROW_LIST;
}

void column_truncate(ArrowColumn *c, uint32_t length)
{
    ASSERT(length <= c->length);
    c->length = length;
    cut_bits(&c->nulls, length);
    if (c->field->kind == ARROW_BOOL) {
        cut_bits(&c->values, length);
    } else if (!has_offsets(c)) {
        cut(&c->values, (size_t)length * c->field->width);
    } else {
        const uint32_t end = length > 0 ? load_u32(c->offsets.p + length * sizeof(uint32_t)) : 0;
        cut(&c->offsets, length > 0 ? ((size_t)length + 1) * sizeof(uint32_t) : 0);
        cut(&c->values, end);
        if (c->elements != NULL) {
            column_truncate(c->elements, end);
        }
    }
}

/* Turns the null bits into Arrow's validity bits, and returns the number of nulls. */
static uint32_t invert_nulls(ArrowColumn *c)
{
    uint8_t *bits = (uint8_t *)c->nulls.p;
    uint32_t count = 0;
    for (size_t i = 0; i < c->nulls.len; i++) {
        count += (uint32_t)__builtin_popcount(bits[i]);
        bits[i] = (uint8_t)~bits[i];
    }
    cut_bits(&c->nulls, count > 0 ? c->length : 0);
    return count;
}

uint32_t column_finish(ArrowColumn *c, ArrowBuffers *out_arrays)
{
    ArrowBuffers *a = out_arrays;
    *a = (ArrowBuffers){.length = c->length, .null_count = invert_nulls(c)};
    a->buffers[a->n_buffers++] = strbuf_str(&c->nulls);
    if (has_offsets(c)) {
        a->buffers[a->n_buffers++] = c->length > 0 ? strbuf_str(&c->offsets) : STR_LIT("\0\0\0\0");
    }
    if (c->elements != NULL) {
        return 1 + column_finish(c->elements, a + 1);
    }
    a->buffers[a->n_buffers++] = strbuf_str(&c->values);
    return 1;
}
