/*
 * types/array/array.c: array values: layout, building, order, hash, key (see array.h).
 */
#include "types/array/array.h"

#include "base/arena_large.h"
#include "base/rng.h"
#include "base/try.h"
#include "base/work.h"
#include "types/array/array_parts.h"
#include "types/io.h"
#include "types/text/text_part.h"

enum { HEAD_BYTES = 8, FLAG_NULLS = 1 };

/* ---- layout ---- */

static uint8_t elem_phys(Oid elem)
{
    const TypeRow *row = type_by_oid(elem);
    ASSERT(row != NULL && row->phys != P_NONE);
    return row->phys;
}

void array_view(const StrView *v, ArrayView *out)
{
    const char *p = strview_ptr(v);
    *out = (ArrayView){.elem = load_u32(p), .ndim = load_u16(p + 4)};
    ASSERT(v->len >= HEAD_BYTES && out->ndim <= ARRAY_DIMS_MAX);
    uint16_t flags = load_u16(p + 6);
    out->elem_phys = elem_phys(out->elem);
    out->n = out->ndim > 0;
    p += HEAD_BYTES;
    for (int i = 0; i < out->ndim; i++) {
        out->dims[i] = (int32_t)load_u32(p + 4 * i);
        out->lower[i] = (int32_t)load_u32(p + 4 * (out->ndim + i));
        out->n *= (uint32_t)out->dims[i];
    }
    p += 8 * out->ndim;
    if (flags & FLAG_NULLS) {
        out->nulls = (const uint8_t *)p;
        p += (out->n + 7) / 8;
    }
    out->values = p;
    out->bytes = p + (size_t)out->n * 4;
}

void array_element(const ArrayView *a, uint32_t i, void *out)
{
    ASSERT(i < a->n);
    if (a->elem_phys != P_STR) {
        size_t width = phys_bytes((PhysType)a->elem_phys);
        memcpy(out, a->values + i * width, width);
        return;
    }
    uint32_t begin = i == 0 ? 0 : load_u32(a->values + (size_t)(i - 1) * 4);
    uint32_t end = load_u32(a->values + (size_t)i * 4);
    *(StrView *)out = strview_make(a->bytes + begin, end - begin);
}

/* ---- builder ---- */

void array_builder_init(ArrayBuilder *b, Arena *arena, Oid elem)
{
    *b = (ArrayBuilder){.arena = arena, .elem = elem, .elem_phys = elem_phys(elem)};
}

static bool builder_grow(ArrayBuilder *b)
{
    const size_t width = phys_bytes((PhysType)b->elem_phys);
    const uint32_t cap = b->cap == 0 ? 16 : (uint32_t)(arena_grown_size(b->cap * width) / width);
    char *values = arena_grow(b->arena, b->values, b->cap * width, cap * width);
    if (values == NULL) {
        return false;
    }
    b->values = values;
    bool *nulls = arena_grow(b->arena, b->nulls, b->cap, cap);
    if (nulls == NULL) {
        return false;
    }
    b->nulls = nulls;
    b->cap = cap;
    return true;
}

bool array_builder_add(ArrayBuilder *b, const void *value, bool copy)
{
    size_t width = phys_bytes((PhysType)b->elem_phys);
    if (b->n == b->cap && (b->n >= ARRAY_ITEMS_MAX || !builder_grow(b))) {
        return false;
    }
    char *at = b->values + b->n * width;
    b->nulls[b->n] = value == NULL;
    if (value == NULL) {
        memset(at, 0, width);
        b->has_nulls = true;
    } else if (b->elem_phys == P_STR) {
        const StrView *s = value;
        StrView kept = *s;
        if (copy && !heap_str(b->arena, strview_ptr(s), s->len, &kept)) {
            return false;
        }
        memcpy(at, &kept, sizeof kept);
        b->bytes += s->len;
    } else {
        memcpy(at, value, width);
    }
    b->n++;
    return true;
}

Status array_builder_add_range(ArrayBuilder *b, Ctx *cx, const ArrayView *a, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        if (!array_is_null(a, i)) {
            array_element(a, i, v);
        }
        if (!array_builder_add(b, array_is_null(a, i) ? NULL : v, false)) {
            return ctx_nomem(cx, 0);
        }
        Status st = ctx_work(cx, 4);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

Status array_builder_finish(ArrayBuilder *b, Ctx *cx, Arena *heap, StrView *out)
{
    int32_t dims = (int32_t)b->n;
    int32_t lower = 1;
    return array_builder_finish_dims(b, cx, b->n > 0, &dims, &lower, heap, out);
}

static Status put_values(const ArrayBuilder *b, Ctx *cx, char *p)
{
    size_t width = phys_bytes((PhysType)b->elem_phys);
    if (b->elem_phys != P_STR) {
        if (b->n > 0) {
            memcpy(p, b->values, b->n * width);
        }
        return ST_OK;
    }
    char *bytes = p + (size_t)b->n * 4;
    uint32_t end = 0;
    for (uint32_t i = 0; i < b->n; i++) {
        StrView s;
        memcpy(&s, b->values + i * width, sizeof s);
        uint32_t len = b->nulls[i] ? 0 : s.len;
        memcpy(bytes + end, strview_ptr(&s), len);
        end += len;
        store_u32(p + (size_t)i * 4, end);
        Status st = ctx_work(cx, len / 4 + 4);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

Status array_too_large(Error *err)
{
    return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%u)", VALUE_BYTES_MAX);
}

/*
 * Allocates a value with the element type and shape of `parts`, and writes its head. It has `null_bytes` of zeroed null
 * bits, at *out_nulls, and behind them `value_bytes` that the caller fills.
 */
static inline __attribute__((always_inline)) Status begin_value(Ctx *cx, const ArrayParts *parts, size_t null_bytes, size_t value_bytes, Arena *heap,
                          Str *out_value, char **out_nulls)
{
    const int ndim = parts->ndim;
    const size_t len = HEAD_BYTES + (size_t)ndim * 8 + null_bytes + value_bytes;
    uint32_t n;
    if (len > VALUE_BYTES_MAX) {
        return array_too_large(cx->err);
    }
    TRY(array_check_shape(cx->err, ndim, parts->dims, parts->lower, &n)); /* an upper bound must fit an integer */
    char *p = arena_alloc_value(heap, len);
    if (p == NULL) {
        return ctx_nomem(cx, len);
    }
    store_u32(p, parts->elem);
    store_u16(p + 4, (uint16_t)ndim);
    store_u16(p + 6, null_bytes > 0 ? FLAG_NULLS : 0);
    for (int i = 0; i < ndim; i++) {
        store_u32(p + HEAD_BYTES + 4 * i, (uint32_t)parts->dims[i]);
        store_u32(p + HEAD_BYTES + 4 * (ndim + i), (uint32_t)parts->lower[i]);
    }
    *out_value = (Str){p, len};
    *out_nulls = p + HEAD_BYTES + 8 * ndim;
    memset(*out_nulls, 0, null_bytes);
    return ST_OK;
}

Status array_builder_finish_dims(ArrayBuilder *b, Ctx *cx, int ndim, const int32_t *dims, const int32_t *lower,
                                 Arena *heap, StrView *out)
{
    size_t null_bytes = b->has_nulls ? (b->n + 7) / 8 : 0;
    size_t value_bytes =
        b->elem_phys == P_STR ? (size_t)b->n * 4 + b->bytes : (size_t)b->n * phys_bytes((PhysType)b->elem_phys);
    const ArrayParts shape = {.elem = b->elem, .ndim = ndim, .dims = dims, .lower = lower};
    Str value = {0};
    char *at = NULL;
    TRY(begin_value(cx, &shape, null_bytes, value_bytes, heap, &value, &at));
    for (uint32_t i = 0; i < b->n && b->has_nulls; i++) {
        at[i / 8] = (char)(at[i / 8] | (b->nulls[i] ? 1 << (i % 8) : 0));
    }
    Status st = put_values(b, cx, at + null_bytes);
    *out = strview_make(value.p, (uint32_t)value.len);
    return st;
}

Status array_of_parts(Ctx *cx, const ArrayParts *parts, Arena *heap, StrView *out)
{
    uint32_t n = 0;
    Str value = {0};
    char *at = NULL;
    TRY(array_check_shape(cx->err, parts->ndim, parts->dims, parts->lower, &n));
    const size_t null_bytes = parts->nulls.len > 0 ? (n + 7) / 8 : 0;
    ASSERT(parts->nulls.len <= null_bytes);
    TRY(begin_value(cx, parts, null_bytes, parts->values.len + parts->bytes.len, heap, &value, &at));
    TRY(text_copy(cx, at, parts->nulls));
    TRY(text_copy(cx, at + null_bytes, parts->values));
    TRY(text_copy(cx, at + null_bytes + parts->values.len, parts->bytes));
    *out = strview_make(value.p, (uint32_t)value.len);
    return ST_OK;
}

Status array_check_shape(Error *err, int ndim, const int32_t *dims, const int32_t *lower, uint32_t *out_n)
{
    int64_t n = ndim > 0;
    for (int i = 0; i < ndim; i++) {
        n = dims[i] < 0 ? INT64_MAX : n * dims[i];
        if (n > ARRAY_ITEMS_MAX) {
            return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                           ARRAY_ITEMS_MAX);
        }
    }
    for (int i = 0; i < ndim; i++) {
        if ((int64_t)lower[i] + dims[i] > INT32_MAX) {
            return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "array lower bound is too large: %d", lower[i]);
        }
    }
    *out_n = (uint32_t)n;
    return ST_OK;
}

/* ---- order, hash, key ---- */

/* Elements of a type without an order count by their bytes, as in array_hash and array_key. */
static int compare_stored(const ValueType *t, const void *a, const void *b)
{
    return t->phys == P_STR ? strview_cmp(a, b) : memcmp(a, b, phys_bytes((PhysType)t->phys));
}

int array_compare(const ValueType *t, const void *x, const void *y)
{
    ArrayView a;
    ArrayView b;
    array_view(x, &a);
    array_view(y, &b);
    ValueType elem = type_of_elements(t, a.elem);
    CompareFn *cmp = type_compare(&elem);
    cmp = cmp != NULL ? cmp : compare_stored;
    if (t->oid == OID_OIDVECTOR && a.n != b.n) {
        return a.n < b.n ? -1 : 1; /* oidvector orders by length first */
    }
    for (uint32_t i = 0; i < a.n && i < b.n; i++) {
        bool na = array_is_null(&a, i);
        bool nb = array_is_null(&b, i);
        uint64_t va[2] VALUE_ALIGNED;
        uint64_t vb[2] VALUE_ALIGNED;
        if (na || nb) {
            if (na != nb) {
                return na - nb; /* NULL is larger */
            }
            continue;
        }
        array_element(&a, i, va);
        array_element(&b, i, vb);
        int c = cmp(&elem, va, vb);
        if (c != 0) {
            return c < 0 ? -1 : 1;
        }
    }
    if (a.n != b.n) {
        return a.n < b.n ? -1 : 1;
    }
    if (t->oid == OID_OIDVECTOR) {
        return 0; /* one that ARRAY[] has made begins at 1, the others at 0 */
    }
    if (a.ndim != b.ndim) {
        return a.ndim < b.ndim ? -1 : 1;
    }
    for (int i = 0; i < a.ndim; i++) {
        if (a.dims[i] != b.dims[i]) {
            return a.dims[i] < b.dims[i] ? -1 : 1;
        }
    }
    for (int i = 0; i < a.ndim; i++) {
        if (a.lower[i] != b.lower[i]) {
            return a.lower[i] < b.lower[i] ? -1 : 1;
        }
    }
    return 0;
}

uint64_t array_hash(const ValueType *t, const void *value)
{
    ArrayView a;
    array_view(value, &a);
    ValueType elem = type_of_elements(t, a.elem);
    Vector one = {.phys = elem.phys, .kind = VEC_FLAT, .capacity = 1};
    uint64_t h = mix64(a.n);
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        uint64_t null_bit = array_is_null(&a, i);
        one.nulls = null_bit ? &null_bit : NULL;
        one.data = v;
        array_element(&a, i, v);
        type_hash(&elem, &one, NULL, 1, true, &h);
    }
    return h;
}

/* Each element: 1 and its key, or 2 for NULL (which sorts last); 0 ends. Then dimensions and bounds, which decide last. */
void array_key(const ValueType *t, const void *value, StrBuf *out)
{
    ArrayView a;
    array_view(value, &a);
    ValueType elem = type_of_elements(t, a.elem);
    if (t->oid == OID_OIDVECTOR) {
        put_be32(out, a.n);
        a.ndim = 1; /* its shape does not count */
        a.dims[0] = (int32_t)a.n;
        a.lower[0] = 0;
    }
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        strbuf_putc(out, array_is_null(&a, i) ? 2 : 1);
        if (!array_is_null(&a, i)) {
            array_element(&a, i, v);
            type_key(&elem, v, out);
        }
    }
    strbuf_putc(out, 0);
    strbuf_putc(out, (char)a.ndim);
    for (int i = 0; i < a.ndim; i++) {
        put_be32(out, (uint32_t)a.dims[i]);
    }
    for (int i = 0; i < a.ndim; i++) {
        put_be32(out, (uint32_t)a.lower[i] ^ 0x80000000u);
    }
}
