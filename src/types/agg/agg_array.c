/*
 * types/agg/agg_array.c: array_agg, over elements and over arrays. The state has the parts of the result in their
 * stored layout, so it is no larger than the result.
 */
#include "base/try.h"
#include "base/work.h"
#include "types/agg/agg_int.h"
#include "types/array/array_parts.h"

/* Of the arrays that are collected. */
typedef struct Shape {
    int32_t ndim;
    int32_t dims[ARRAY_DIMS_MAX], lower[ARRAY_DIMS_MAX];
} Shape;

typedef struct Items {
    AggBytes nulls, values, bytes; /* as in ArrayParts */
    const Shape *shape;            /* on the state's arena; NULL over elements */
    uint32_t n_elements;
    int32_t n_rows;
} Items;

static Str part(const AggBytes *s)
{
    return (Str){s->p, s->len};
}

static inline Status append(FnCtx *fx, Arena *arena, AggBytes *s, const void *p, uint32_t len)
{
    if (LIKELY(len > 0 && len <= sizeof(StrView) && len <= s->cap - s->len)) {
        memcpy(s->p + s->len, p, len);
        s->len += len;
        return ST_OK;
    }
    return (uint64_t)s->len + len > VALUE_BYTES_MAX ? array_too_large(fx->cx->err)
                                                    : agg_bytes_append(fx, arena, s, p, len);
}

static Status set_null(FnCtx *fx, Arena *arena, Items *s)
{
    while (s->nulls.len <= s->n_elements / 8) {
        TRY(append(fx, arena, &s->nulls, "", 1));
    }
    ((uint8_t *)s->nulls.p)[s->n_elements / 8] |= (uint8_t)(1 << s->n_elements % 8);
    return ST_OK;
}

/* `value` NULL is a NULL. */
static Status add_element(FnCtx *fx, Arena *arena, Items *s, PhysType phys, const void *value)
{
    static const uint64_t zeros[2] VALUE_ALIGNED = {0, 0};
    if (value == NULL) {
        TRY(set_null(fx, arena, s));
        value = zeros;
    }
    if (phys == P_STR) {
        TRY(append(fx, arena, &s->bytes, strview_ptr(value), ((const StrView *)value)->len));
        TRY(append(fx, arena, &s->values, &s->bytes.len, sizeof s->bytes.len));
    } else {
        TRY(append(fx, arena, &s->values, value, (uint32_t)phys_bytes(phys)));
    }
    s->n_elements++;
    return ST_OK;
}

static Status add_elements(FnCtx *fx, Arena *arena, Items *s, const ArrayView *a)
{
    for (uint32_t i = 0; i < a->n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        array_element(a, i, value);
        TRY(add_element(fx, arena, s, (PhysType)a->elem_phys, array_is_null(a, i) ? NULL : value));
        TRY(ctx_work(fx->cx, 8));
    }
    return ST_OK;
}

/* Keeps the shape of the first array, and fails for any other. */
static Status check_shape(FnCtx *fx, Arena *arena, Items *s, const Shape *shape)
{
    if (s->shape == NULL) {
        s->shape = arena_copy(arena, shape, sizeof *shape);
        return s->shape != NULL ? ST_OK : ctx_nomem(fx->cx, sizeof *shape);
    }
    return memcmp(s->shape, shape, sizeof *shape) == 0
               ? ST_OK
               : err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate arrays of different dimensionality");
}

static Status add_array(FnCtx *fx, Arena *arena, Items *s, const StrView *v)
{
    ArrayView a;
    array_view(v, &a);
    if (a.ndim == 0) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate empty arrays");
    }
    Shape shape = {.ndim = a.ndim};
    memcpy(shape.dims, a.dims, sizeof *a.dims * (size_t)a.ndim);
    memcpy(shape.lower, a.lower, sizeof *a.lower * (size_t)a.ndim);
    TRY(check_shape(fx, arena, s, &shape));
    if (a.ndim == ARRAY_DIMS_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)", a.ndim + 1, ARRAY_DIMS_MAX);
    }
    return add_elements(fx, arena, s, &a);
}

static Status update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    Items *s = state;
    const void *value = vec_is_null(args[0], row) ? NULL : vec_at(args[0], row);
    s->n_rows++;
    if (c->args[0].oid != c->result.oid) {
        return add_element(fx, arena, s, (PhysType)c->args[0].phys, value);
    }
    return value == NULL ? err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays")
                         : add_array(fx, arena, s, value);
}

static Status final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Items *s = state;
    int32_t dims[ARRAY_DIMS_MAX] = {s->n_rows}, lower[ARRAY_DIMS_MAX] = {1};
    const int inner = s->shape != NULL ? s->shape->ndim : 0;
    *out_null = s->n_rows == 0;
    if (*out_null) {
        return ST_OK;
    }
    for (int i = 0; i < inner; i++) {
        dims[i + 1] = s->shape->dims[i];
        lower[i + 1] = s->shape->lower[i];
    }
    const ArrayParts parts = {.elem = type_element(c->result.oid),
                              .ndim = inner + 1,
                              .dims = dims,
                              .lower = lower,
                              .nulls = part(&s->nulls),
                              .values = part(&s->values),
                              .bytes = part(&s->bytes)};
    return array_of_parts(fx->cx, &parts, heap, out);
}

/* Adds the rows of `value`, which is a result of the same call. */
static Status add_result(FnCtx *fx, Arena *arena, Items *s, const StrView *value)
{
    ArrayView a;
    array_view(value, &a);
    if (a.ndim > 1) {
        Shape shape = {.ndim = a.ndim - 1};
        memcpy(shape.dims, a.dims + 1, sizeof *a.dims * (size_t)shape.ndim);
        memcpy(shape.lower, a.lower + 1, sizeof *a.lower * (size_t)shape.ndim);
        TRY(check_shape(fx, arena, s, &shape));
    }
    s->n_rows += a.dims[0];
    return add_elements(fx, arena, s, &a);
}

static Status combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    StrView value;
    bool is_empty = false;
    TRY(final(fx, c, from, fx->arena, &value, &is_empty));
    return is_empty ? ST_OK : add_result(fx, arena, into, &value);
}

/* A saved state is its result, or nothing without rows. */
static void save(const AggCall *c, const void *state, StrBuf *out)
{
    enum { SCRATCH_CHUNK_BYTES = 4096 };
    Error err;
    Ctx cx;
    Arena scratch;
    StrView value;
    bool is_empty = false;
    err_clear(&err);
    arena_init(&scratch, out->budget, SCRATCH_CHUNK_BYTES);
    ctx_init(&cx, &err, out->budget, &scratch);
    if (final(&(FnCtx){.cx = &cx, .arena = &scratch}, c, state, &scratch, &value, &is_empty) != ST_OK) {
        out->failed = true;
    } else if (!is_empty) {
        strbuf_append(out, strview_ptr(&value), value.len);
    }
    arena_done(&scratch);
}

static Status load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    (void)c;
    if (bytes.len == 0) {
        return ST_OK;
    }
    const StrView value = strview_make(bytes.p, (uint32_t)bytes.len);
    return add_result(fx, arena, state, &value);
}

const AggDef *agg_array_find(const char *name, AggCall *c)
{
    static const AggDef defs[] = {{.name = "array_agg",
                                   .state_bytes = ROUND16(sizeof(Items)),
                                   .takes_nulls = true,
                                   .update = update,
                                   .combine = combine,
                                   .final = final,
                                   .save = save,
                                   .load = load}};
    const AggDef *def = AGG_FIND(defs, name);
    if (def != NULL && c->args[0].oid == OID_NUMERIC) {
        c->args[0] = value_type_of(OID_NUMERIC);
    }
    return def;
}
