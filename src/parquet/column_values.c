/*
 * parquet/column_values.c: the Parquet type for an SQL type, and its values in the plain encoding.
 *
 * A value is written exactly, or the statement fails. A type that Parquet lacks is written as its text; so is an interval,
 * because Parquet's has neither a sign nor microseconds.
 */
#include "base/minmax.h"
#include "parquet/writer_int.h"
#include "types/array/array.h"
#include "types/numeric/numeric.h"

enum { INT64_DIGITS = 18, INT128_DIGITS = 38 };

static const struct {
    Oid type;
    Storage storage;
    uint32_t width;
    Annotation annotation;
} forms[] = {
    {OID_BOOL, STORAGE_BOOLEAN, 1, {0}},
    {OID_INT2, STORAGE_INT32, 4, {.meaning = MEANS_INTEGER, .bits = 16}},
    {OID_INT4, STORAGE_INT32, 4, {0}},
    {OID_INT8, STORAGE_INT64, 8, {0}},
    {OID_OID, STORAGE_INT64, 8, {0}},
    {OID_FLOAT4, STORAGE_FLOAT, 4, {0}},
    {OID_FLOAT8, STORAGE_DOUBLE, 8, {0}},
    {OID_DATE, STORAGE_INT32, 4, {.meaning = MEANS_DATE}},
    {OID_TIME, STORAGE_INT64, 8, {.meaning = MEANS_TIME, .unit = UNIT_MICROS}},
    {OID_TIMESTAMP, STORAGE_INT64, 8, {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MICROS}},
    {OID_TIMESTAMPTZ, STORAGE_INT64, 8, {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MICROS, .is_utc = true}},
    {OID_UUID, STORAGE_FIXED, 16, {.meaning = MEANS_UUID}},
    {OID_BYTEA, STORAGE_BYTES, 0, {0}},
    {OID_TEXT, STORAGE_BYTES, 0, {.meaning = MEANS_STRING}},
    {OID_VARCHAR, STORAGE_BYTES, 0, {.meaning = MEANS_STRING}},
    {OID_BPCHAR, STORAGE_BYTES, 0, {.meaning = MEANS_STRING}},
    {OID_JSON, STORAGE_BYTES, 0, {.meaning = MEANS_JSON}},
};

static void set_decimal(ColumnWriter *c, int precision, int scale)
{
    c->storage = precision <= INT64_DIGITS ? STORAGE_INT64 : STORAGE_FIXED;
    c->width = precision <= INT64_DIGITS ? sizeof(int64_t) : sizeof(Int128);
    c->annotation = (Annotation){
        .meaning = MEANS_DECIMAL, .precision = (uint32_t)precision, .scale = scale > 0 ? (uint32_t)scale : 0};
}

/* Parquet wants a scale from 0 to the precision, and most readers at most 38 digits. */
static bool choose_decimal(ColumnWriter *c)
{
    int precision = 0, scale = 0;
    if (!numeric_typmod(c->type.typmod, &precision, &scale) || (c->type.precision > 0 && scale != c->type.scale)) {
        precision = c->type.precision;
        scale = c->type.scale;
    }
    precision = scale < 0 ? precision - scale : MAX(scale, precision);
    set_decimal(c, precision, scale);
    return precision > 0 && precision <= INT128_DIGITS;
}

void parquet_column_choose(ColumnWriter *c, const ValueType *type, bool numerics_as_text)
{
    const Oid element = type_element(type->oid);
    c->is_list = element != 0 && type_array(element) == type->oid; /* not int2vector */
    c->type = c->is_list ? type_of_elements(type, element) : *type;
    c->type.typmod = type->typmod;
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        if (forms[i].type == c->type.oid) {
            c->storage = forms[i].storage;
            c->width = forms[i].width;
            c->annotation = forms[i].annotation;
            return;
        }
    }
    if (c->type.oid != OID_NUMERIC || !choose_decimal(c)) {
        c->storage = STORAGE_BYTES;
        c->width = 0;
        c->annotation = (Annotation){.meaning = c->type.oid == OID_JSONB ? MEANS_JSON : MEANS_STRING};
        c->is_printed = true;
        c->is_open = c->type.oid == OID_NUMERIC && !numerics_as_text;
    }
}

static Status refuse(const ParquetWriter *w, const ColumnWriter *c, const char *value)
{
    const Status st = err_set(w->cx->err, ST_DATA_EXCEPTION, "column \"%.*s\" has %s, which Parquet cannot hold",
                              (int)c->name.len, c->name.p, value);
    err_hint(w->cx->err, "Cast the column to text.");
    return st;
}

/* ---- values ---- */

static void store_decimal(const ColumnWriter *c, Int128 digits, char *to)
{
    if (c->storage == STORAGE_INT64) {
        store_u64(to, (uint64_t)digits);
    } else {
        store_be64(to, (uint64_t)(digits >> 64));
        store_be64(to + sizeof(uint64_t), (uint64_t)digits);
    }
}

static Status put_decimal(ParquetWriter *w, const ColumnWriter *c, const void *value, char *to)
{
    Int128 digits = NUM_NAN_I128;
    if (c->type.phys == P_STR) {
        Num number;
        TRY(num_from_view(w->cx, &w->scratch, value, &number));
        digits = num_to_i128(&number, (int)c->annotation.scale, &digits) ? digits : NUM_NAN_I128;
    } else if (c->type.phys == P_I128) {
        digits = *(const Int128 *)value;
    } else if (*(const int64_t *)value != NUM_NAN_I64) {
        digits = *(const int64_t *)value;
    }
    store_decimal(c, digits, to);
    return digits != NUM_NAN_I128 ? ST_OK : refuse(w, c, "the numeric NaN");
}

static Status put_timestamp(const ParquetWriter *w, const ColumnWriter *c, int64_t us, char *to)
{
    if (!timestamp_is_finite(us)) {
        store_u64(to, (uint64_t)(us > 0 ? INT64_MAX : -INT64_MAX));
        return ST_OK;
    }
    store_u64(to, (uint64_t)us + EPOCH_US);
    return us < INT64_MAX - EPOCH_US ? ST_OK : refuse(w, c, "a timestamp beyond the year 294246");
}

static int32_t days_of(int32_t date)
{
    return date == DATE_INFINITY ? INT32_MAX : date == DATE_NEG_INFINITY ? -INT32_MAX : date + EPOCH_DAYS;
}

static inline Status put_fixed(ParquetWriter *w, const ColumnWriter *c, Oid type, const void *value, char *to)
{
    switch (type) {
    case OID_NUMERIC: return put_decimal(w, c, value, to);
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return put_timestamp(w, c, *(const int64_t *)value, to);
    case OID_DATE: store_u32(to, (uint32_t)days_of(*(const int32_t *)value)); break;
    case OID_BOOL: *to = *(const char *)value; break;
    case OID_INT2: store_u32(to, (uint32_t)(int16_t)load_u16(value)); break;
    case OID_OID: store_u64(to, load_u32(value)); break;
    case OID_INT4:
    case OID_FLOAT4: memcpy(to, value, sizeof(int32_t)); break;
    case OID_UUID: memcpy(to, value, sizeof(Uuid)); break;
    default: memcpy(to, value, sizeof(int64_t)); break;
    }
    return ST_OK;
}

static void measure(ColumnWriter *c, Str number)
{
    const char *first = number.p + (number.p[0] == '-'), *end = number.p + number.len;
    const char *point = memchr(number.p, '.', number.len);
    const size_t whole = *first == '0' ? 0 : (size_t)((point != NULL ? point : end) - first);
    const size_t scale = point != NULL ? (size_t)(end - point - 1) : 0;
    c->whole_digits = MAX(whole, c->whole_digits);
    c->mixes_scales |= c->has_value && scale != c->scale;
    c->has_value = true;
    c->scale = MAX(scale, c->scale);
    c->why_text = !ascii_digit(*first) ? "A DECIMAL has neither NaN nor Infinity."
                  : c->whole_digits + c->scale > INT128_DIGITS
                      ? "A DECIMAL for all its values would have more than 38 digits."
                      : NULL;
    c->is_open = c->why_text == NULL;
}

static Int128 digits_of(Str number, size_t scale)
{
    Int128 digits = 0;
    for (size_t i = number.p[0] == '-'; i < number.len; i++) {
        if (number.p[i] == '.') {
            scale -= number.len - i - 1;
        } else {
            digits = digits * 10 + (number.p[i] - '0');
        }
    }
    return (number.p[0] == '-' ? -digits : digits) * pow10_i128[scale];
}

static Status collect_scales(const ParquetWriter *w, ColumnWriter *c)
{
    Bytes texts = bytes_of(strbuf_str(&c->plain));
    for (size_t i = 0; i < c->definitions.len; i++) {
        const bool has_value = c->definitions.p[i] == (c->is_list ? LEVEL_ELEMENT : 1);
        const Str number = has_value ? bytes_take(&texts, bytes_number(&texts, LENGTH_BYTES)) : STR_LIT("");
        const char *point = memchr(number.p, '.', number.len);
        strbuf_putc(&c->scales, (char)(point != NULL ? number.p + number.len - point - 1 : 0));
    }
    return c->scales.failed ? ctx_nomem(w->cx, c->definitions.len) : ST_OK;
}

/* The precision is all that the width allows, so that exports of like values have one type. */
Status parquet_column_settle(ParquetWriter *w, ColumnWriter *c)
{
    ASSERT(c->is_open && c->whole_digits + c->scale <= INT128_DIGITS);
    set_decimal(c, c->whole_digits + c->scale <= INT64_DIGITS ? INT64_DIGITS : INT128_DIGITS, (int)c->scale);
    if (c->mixes_scales) {
        TRY(collect_scales(w, c));
    }
    TRY(parquet_buffer_resize(w->cx, &w->numbers, c->n_values * c->width));
    Bytes texts = bytes_of(strbuf_str(&c->plain));
    for (size_t i = 0; i < c->n_values; i++) {
        const Str number = bytes_take(&texts, bytes_number(&texts, LENGTH_BYTES));
        store_decimal(c, digits_of(number, c->scale), w->numbers.p + i * c->width);
    }
    for (size_t i = 0; i < c->pages.n; i++) {
        c->pages.v[i].bytes = c->pages.v[i].values * c->width;
    }
    c->plain.len = 0;
    strbuf_append(&c->plain, w->numbers.p, w->numbers.len);
    return c->plain.failed ? ctx_nomem(w->cx, w->numbers.len) : ST_OK;
}

static Status add_printed(ParquetWriter *w, ColumnWriter *c, const void *value)
{
    FnCtx fx = {.cx = w->cx, .arena = &w->scratch, .facts = &w->facts};
    strbuf_reset(&w->page);
    TRY(type_out(&fx, &c->type, value, &w->page));
    strbuf_append(&c->plain, &(uint32_t){(uint32_t)w->page.len}, LENGTH_BYTES);
    strbuf_append(&c->plain, w->page.p, w->page.len);
    if (c->is_open && !w->page.failed) {
        measure(c, strbuf_str(&w->page));
    }
    return w->page.failed ? ctx_nomem(w->cx, w->page.len) : ST_OK;
}

static Status add_strings(const ParquetWriter *w, ColumnWriter *c, const StrView *values, const uint16_t *rows,
                          uint32_t n)
{
    size_t bytes = (size_t)n * LENGTH_BYTES;
    for (uint32_t i = 0; i < n; i++) {
        bytes += values[rows[i]].len;
    }
    if (!strbuf_reserve(&c->plain, bytes + sizeof *values)) {
        return ctx_nomem(w->cx, bytes);
    }
    char *to = c->plain.p + c->plain.len;
    for (uint32_t i = 0; i < n; i++) {
        const StrView *v = &values[rows[i]];
        memcpy(to, v, sizeof *v); /* the view of a short string is its plain encoding */
        if (v->len > STRVIEW_INLINE) {
            memcpy(to + LENGTH_BYTES, v->ptr, v->len);
        }
        to += LENGTH_BYTES + v->len;
    }
    c->plain.len += bytes;
    return ST_OK;
}

/* None of the rows is NULL. */
static Status add_values(ParquetWriter *w, ColumnWriter *c, const void *values, const uint16_t *rows, uint32_t n)
{
    const size_t bytes = phys_bytes((PhysType)c->type.phys), width = c->width;
    const Oid type = c->type.oid;
    c->n_values += n;
    for (uint32_t i = 0; c->is_printed && i < n; i++) {
        TRY(add_printed(w, c, (const char *)values + rows[i] * bytes));
    }
    if (width == 0) {
        return c->is_printed ? ST_OK : add_strings(w, c, values, rows, n);
    }
    if (!strbuf_reserve(&c->plain, n * width)) {
        return ctx_nomem(w->cx, n * width);
    }
    char *to = c->plain.p + c->plain.len;
    for (uint32_t i = 0; i < n; i++) {
        TRY(put_fixed(w, c, type, (const char *)values + rows[i] * bytes, to + i * width));
    }
    c->plain.len += n * width;
    return ST_OK;
}

/* ---- rows ---- */

static void add_levels(ColumnWriter *c, bool repeats, char definition)
{
    strbuf_putc(&c->repetitions, (char)repeats);
    strbuf_putc(&c->definitions, definition);
}

static Status add_list(ParquetWriter *w, ColumnWriter *c, const StrView *value)
{
    ArrayView a = {0};
    if (value != NULL) {
        array_view(value, &a);
    }
    if (a.n == 0) {
        add_levels(c, false, value != NULL ? LEVEL_EMPTY : LEVEL_NULL);
    } else if (a.ndim > 1 || a.lower[0] != 1) {
        return refuse(w, c, a.ndim > 1 ? "an array of several dimensions" : "an array that does not begin at 1");
    }
    for (uint32_t i = 0; i < a.n; i++) {
        StrView element VALUE_ALIGNED;
        add_levels(c, i > 0, array_is_null(&a, i) ? LEVEL_NULL_ELEMENT : LEVEL_ELEMENT);
        if (!array_is_null(&a, i)) {
            array_element(&a, i, &element);
            TRY(add_values(w, c, &element, &(uint16_t){0}, 1));
        }
    }
    return ST_OK;
}

static Status add_scalars(ParquetWriter *w, ColumnWriter *c, const Vector *v, const uint16_t *rows, uint32_t n)
{
    uint8_t levels[VECTOR_SIZE];
    uint16_t present[VECTOR_SIZE] = {0};
    uint32_t n_present = 0;
    const bool is_dense = v->nulls == NULL && v->kind == VEC_FLAT;
    memset(levels, 1, n);
    for (uint32_t i = 0; i < n && !is_dense; i++) {
        levels[i] = !vec_is_null(v, rows[i]);
        present[n_present] = (uint16_t)(rows[i] & vec_mask(v));
        n_present += levels[i];
    }
    strbuf_append(&c->definitions, levels, n);
    return add_values(w, c, v->data, is_dense ? rows : present, is_dense ? n : n_present);
}

Status parquet_column_add(ParquetWriter *w, ColumnWriter *c, const Vector *v, const uint16_t *rows, uint32_t n)
{
    ASSERT(n <= VECTOR_SIZE);
    arena_reset(&w->scratch);
    TRY(c->is_list ? ST_OK : add_scalars(w, c, v, rows, n));
    for (uint32_t i = 0; c->is_list && i < n; i++) {
        TRY(add_list(w, c, vec_is_null(v, rows[i]) ? NULL : vec_at(v, rows[i])));
    }
    return c->plain.failed || c->definitions.failed || c->repetitions.failed ? ctx_nomem(w->cx, c->plain.len) : ST_OK;
}
