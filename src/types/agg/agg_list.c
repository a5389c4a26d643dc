/*
 * types/agg/agg_list.c: aggregates that keep every row: string_agg, xmlagg, array_agg.
 */
#include "types/agg/agg_int.h"
#include "types/array/array.h"
#include "types/text/text_part.h"
#include "types/xml/xml.h"

/* ---- string_agg ---- */

Status agg_bytes_append(FnCtx *fx, Arena *arena, AggBytes *s, const char *p, uint32_t len)
{
    if ((uint64_t)s->len + len > VALUE_BYTES_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "string buffer exceeds maximum allowed length (%u bytes)", VALUE_BYTES_MAX);
    }
    if (s->len + len > s->cap) {
        uint32_t cap = s->len + len < 64 ? 128 : (s->len + len) * 2;
        char *bigger = arena_alloc(arena, cap);
        if (bigger == NULL) {
            return ctx_nomem(fx->cx, cap);
        }
        Status st = text_copy(fx->cx, bigger, (Str){s->p, s->len});
        if (st != ST_OK) {
            return st;
        }
        s->p = bigger;
        s->cap = cap;
    }
    Status st = text_copy(fx->cx, s->p + s->len, (Str){p, len});
    s->len += len;
    return st;
}

/* The buffer starts with the first row's delimiter, which the result leaves out: so states can be joined. */
static Status bytes_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    AggBytes *s = state;
    (void)c;
    const StrView *v = vec_at(args[0], row);
    Status st = ST_OK;
    if (vec_is_null(args[0], row)) {
        return ST_OK;
    }
    if (!vec_is_null(args[1], row)) {
        const StrView *sep = vec_at(args[1], row);
        s->first_sep = s->any ? s->first_sep : sep->len;
        st = agg_bytes_append(fx, arena, s, strview_ptr(sep), sep->len);
    }
    s->any = true;
    return st != ST_OK ? st : agg_bytes_append(fx, arena, s, strview_ptr(v), v->len);
}
Status agg_bytes_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    AggBytes *a = into;
    const AggBytes *b = from;
    (void)c;
    if (!b->any) {
        return ST_OK;
    }
    a->first_sep = a->any ? a->first_sep : b->first_sep;
    a->any = true;
    return agg_bytes_append(fx, arena, a, b->p, b->len);
}
Status agg_bytes_give(FnCtx *fx, const AggBytes *s, Str open, Str close, Arena *heap, void *out, bool *out_null)
{
    char small[STRVIEW_INLINE];
    size_t own = s->len - s->first_sep, len = own + open.len + close.len;
    *out_null = !s->any;
    if (!s->any) {
        return ST_OK;
    }
    char *p = len <= sizeof small ? small : heap_bytes(heap, len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, len);
    }
    memcpy(p, open.p, open.len);
    memcpy(p + open.len + own, close.p, close.len);
    Status st = text_copy(fx->cx, p + open.len, (Str){s->p + s->first_sep, own});
    *(StrView *)out = strview_make(p, (uint32_t)len);
    return st;
}
static Status bytes_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)c;
    return agg_bytes_give(fx, state, STR_LIT(""), STR_LIT(""), heap, out, out_null);
}
void agg_bytes_save(const AggCall *c, const void *state, StrBuf *out)
{
    const AggBytes *s = state;
    (void)c;
    strbuf_append(out, s, sizeof *s);
    strbuf_append(out, s->p, s->len);
}
Status agg_bytes_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    AggBytes *s = state;
    (void)c;
    ASSERT(bytes.len >= sizeof *s);
    memcpy(s, bytes.p, sizeof *s);
    uint32_t len = s->len;
    s->p = NULL;
    s->len = s->cap = 0;
    ASSERT(bytes.len == sizeof *s + len);
    return agg_bytes_append(fx, arena, s, bytes.p + sizeof *s, len);
}

/* ---- xmlagg ---- */

/* The result has no XML declaration. */
static Status xml_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    (void)c;
    AggBytes *s = state;
    XmlParts parts;
    if (vec_is_null(args[0], row)) {
        return ST_OK;
    }
    xml_split(strview_str(vec_at(args[0], row)), &parts);
    s->any = true;
    return agg_bytes_append(fx, arena, s, parts.body.p, (uint32_t)parts.body.len);
}

/* ---- array_agg ---- */

typedef struct Items {
    ArrayBuilder *builder; /* on the state's arena; NULL = no row yet */
    int32_t ndim;          /* of the arrays collected (array_agg over arrays) */
    int32_t count;
    int32_t dims[ARRAY_DIMS_MAX];
    int32_t lower[ARRAY_DIMS_MAX]; /* of the first of them, which the result keeps */
} Items;

static Status items_start(FnCtx *fx, const AggCall *c, Arena *arena, Items *s)
{
    if (s->builder == NULL) {
        s->builder = ARENA_NEW(arena, ArrayBuilder);
        if (s->builder == NULL) {
            return ctx_nomem(fx->cx, sizeof *s->builder);
        }
        array_builder_init(s->builder, arena, type_element(c->result.oid));
    }
    s->builder->arena = arena;
    return ST_OK;
}

static Status items_add_array(FnCtx *fx, Items *s, const StrView *v)
{
    ArrayView a;
    array_view(v, &a);
    if (a.ndim == 0) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate empty arrays");
    }
    size_t bytes = sizeof *a.dims * (size_t)a.ndim;
    bool alike = s->ndim == a.ndim && memcmp(s->dims, a.dims, bytes) == 0 && memcmp(s->lower, a.lower, bytes) == 0;
    if (s->count > 0 && !alike) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate arrays of different dimensionality");
    }
    if (a.ndim == ARRAY_DIMS_MAX) {
        return err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                       "number of array dimensions (%d) exceeds the maximum allowed (%d)", a.ndim + 1, ARRAY_DIMS_MAX);
    }
    if (s->count++ == 0) {
        s->ndim = a.ndim;
        memcpy(s->dims, a.dims, sizeof s->dims);
        memcpy(s->lower, a.lower, sizeof s->lower);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        bool is_null = array_is_null(&a, i);
        array_element(&a, i, value);
        if (!array_builder_add(s->builder, is_null ? NULL : value, true)) {
            return ctx_nomem(fx->cx, 0);
        }
    }
    return ST_OK;
}

static Status items_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    Items *s = state;
    Status st = items_start(fx, c, arena, s);
    if (st != ST_OK) {
        return st;
    }
    bool is_null = vec_is_null(args[0], row);
    if (c->args[0].oid == c->result.oid) {
        return is_null ? err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays")
                       : items_add_array(fx, s, vec_at(args[0], row));
    }
    s->count++;
    return array_builder_add(s->builder, is_null ? NULL : vec_at(args[0], row), true) ? ST_OK : ctx_nomem(fx->cx, 0);
}

static Status items_finish(FnCtx *fx, const Items *s, Arena *heap, StrView *out)
{
    ArrayBuilder b = *s->builder;
    if (s->ndim == 0) {
        return array_builder_finish(&b, fx->cx, heap, out);
    }
    int32_t dims[ARRAY_DIMS_MAX];
    int32_t lower[ARRAY_DIMS_MAX];
    dims[0] = s->count;
    memcpy(dims + 1, s->dims, sizeof *dims * (size_t)s->ndim);
    lower[0] = 1;
    memcpy(lower + 1, s->lower, sizeof *lower * (size_t)s->ndim);
    return array_builder_finish_dims(&b, fx->cx, s->ndim + 1, dims, lower, heap, out);
}

static Status items_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Items *s = state;
    (void)c;
    *out_null = s->builder == NULL;
    return s->builder == NULL ? ST_OK : items_finish(fx, s, heap, out);
}

/* Elements of an array value back into a state. */
static Status items_refill(FnCtx *fx, const AggCall *c, Arena *arena, Items *s, const Items *shape, const StrView *all)
{
    ArrayView a;
    Status st = items_start(fx, c, arena, s);
    array_view(all, &a);
    for (uint32_t i = 0; i < a.n && st == ST_OK; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        array_element(&a, i, value);
        if (!array_builder_add(s->builder, array_is_null(&a, i) ? NULL : value, true)) {
            st = ctx_nomem(fx->cx, 0);
        }
    }
    if (st == ST_OK && s->count > 0 && shape->ndim > 0 && memcmp(s->dims, shape->dims, sizeof s->dims) != 0) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "cannot accumulate arrays of different dimensionality");
    }
    if (s->count == 0) {
        memcpy(s->lower, shape->lower, sizeof s->lower);
    }
    s->ndim = shape->ndim;
    s->count += shape->count;
    memcpy(s->dims, shape->dims, sizeof s->dims);
    return st;
}

static Status items_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const Items *b = from;
    StrView all;
    if (b->builder == NULL) {
        return ST_OK;
    }
    ArrayBuilder copy = *b->builder;
    Status st = array_builder_finish(&copy, fx->cx, fx->arena, &all);
    return st != ST_OK ? st : items_refill(fx, c, arena, into, b, &all);
}

static void items_save(const AggCall *c, const void *state, StrBuf *out)
{
    const Items *s = state;
    Error err;
    Ctx cx;
    Arena scratch;
    StrView all;
    (void)c;
    strbuf_append(out, s, sizeof *s);
    if (s->builder == NULL) {
        return;
    }
    err_clear(&err);
    arena_init(&scratch, out->budget, 4096);
    ctx_init(&cx, &err, out->budget, &scratch);
    ArrayBuilder copy = *s->builder;
    if (array_builder_finish(&copy, &cx, &scratch, &all) == ST_OK) {
        strbuf_append(out, strview_ptr(&all), all.len);
    } else {
        out->failed = true;
    }
    arena_done(&scratch);
}

static Status items_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    Items saved;
    Items *s = state;
    ASSERT(bytes.len >= sizeof saved);
    memcpy(&saved, bytes.p, sizeof saved);
    *s = (Items){0};
    if (saved.builder == NULL) {
        return ST_OK;
    }
    StrView all = strview_make(bytes.p + sizeof saved, (uint32_t)(bytes.len - sizeof saved));
    return items_refill(fx, c, arena, s, &saved, &all);
}

/* ---- which ---- */

static const AggDef list_defs[] = {{"string_agg", W_SUM, ROUND16(sizeof(AggBytes)), true, bytes_update,
                                    agg_bytes_combine, bytes_final, agg_bytes_save, agg_bytes_load, NULL, false},
                                   {"xmlagg", W_SUM, ROUND16(sizeof(AggBytes)), true, xml_update, agg_bytes_combine,
                                    bytes_final, agg_bytes_save, agg_bytes_load, NULL, false},
                                   {"array_agg", W_SUM, ROUND16(sizeof(Items)), true, items_update, items_combine,
                                    items_final, items_save, items_load, NULL, false}};

const AggDef *agg_list_find(const char *name, AggCall *c)
{
    const AggDef *def = AGG_FIND(list_defs, name);
    if (def != NULL && def->update == items_update && c->args[0].oid == OID_NUMERIC) {
        c->args[0] = value_type_of(OID_NUMERIC);
    }
    return def;
}
