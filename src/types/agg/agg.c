/*
 * types/agg/agg.c: aggregate functions (see agg.h): which there are, how states are driven; counts, extreme values, bits.
 *
 * Families share a state. Sums and what is made of them stand in agg_sum.c, functions that keep every row in agg_list.c and agg_array.c.
 */
#include "base/arena_large.h"
#include "types/agg/agg_batch.h"
#include "base/try.h"
#include "types/agg/agg_int.h"
#include "types/extensions/extension.h"
#include "types/user_fn.h"
#include "types/io.h"
#include "types/text/collator.h"

/* ---- count ---- */

static Status count_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    (void)fx, (void)c, (void)arena, (void)args, (void)row;
    ++*(int64_t *)state;
    return ST_OK;
}
static Status count_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    (void)fx, (void)c, (void)arena;
    *(int64_t *)into += *(const int64_t *)from;
    return ST_OK;
}
static Status count_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    (void)fx, (void)c, (void)heap, (void)out_null;
    *(int64_t *)out = *(const int64_t *)state;
    return ST_OK;
}
static void count_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                       const uint16_t *sel, uint32_t n)
{
    (void)c, (void)arg;
    if (group == NULL) {
        *(int64_t *)(void *)base += n;
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        ++*(int64_t *)(void *)(base + group[sel_row(sel, i)] * stride);
    }
}

/* ---- the extreme value ---- */

typedef struct Extreme {
    uint64_t value[2] VALUE_ALIGNED;
    char *buf; /* of a long string: reused while it fits */
    uint32_t cap;
    bool any;
    bool is_null; /* only of the first value */
} Extreme;

/* A copy of the value, in place of the one before. */
static Status extreme_keep(FnCtx *fx, const AggCall *c, Arena *arena, Extreme *s, const void *v)
{
    s->any = true;
    if (c->args[0].phys != P_STR || ((const StrView *)v)->len <= STRVIEW_INLINE) {
        memcpy(s->value, v, phys_bytes((PhysType)c->args[0].phys));
        return ST_OK;
    }
    const StrView *str = v;
    if (str->len > s->cap) {
        uint32_t cap = str->len < 32 ? 64 : (uint32_t)arena_grown_size(str->len);
        char *buf = arena_grow(arena, s->buf, s->cap, cap);
        if (buf == NULL) {
            return ctx_nomem(fx->cx, cap);
        }
        s->buf = buf;
        s->cap = cap;
    }
    memmove(s->buf, str->ptr, str->len);
    StrView kept = strview_make(s->buf, str->len);
    memcpy(s->value, &kept, sizeof kept);
    return ST_OK;
}

/* Equal values can look different (1.0 and 1.00, 30 days and a month): of these types PostgreSQL answers with the last of them. */
static bool takes_equal(const ValueType *t)
{
    return t->oid == OID_NUMERIC || t->oid == OID_INTERVAL || t->oid == OID_FLOAT4 || t->oid == OID_FLOAT8 ||
           !collator_is_deterministic(t->collator) || (t->phys == P_STR && type_element(t->oid) != 0);
}

static Status extreme_take(FnCtx *fx, const AggCall *c, Arena *arena, Extreme *s, const void *v)
{
    int sign = c->def->what == W_MIN ? -1 : 1;
    int order = s->any ? c->compare(&c->args[0], v, s->value) * sign : 1;
    if (order < 0 || (order == 0 && !takes_equal(&c->args[0]))) {
        return ST_OK;
    }
    return extreme_keep(fx, c, arena, s, v);
}
static Status extreme_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                             uint32_t row)
{
    return extreme_take(fx, c, arena, state, vec_at(args[0], row));
}
/* Are the values signed integers in the order of the type? Those of numeric are of one scale, and in order but for NaN. */
static bool orders_as_integer(const ValueType *t)
{
    switch (t->oid) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_DATE:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return true;
    case OID_NUMERIC: return t->phys == P_I64;
    default: return false;
    }
}

enum { EXTREME_BLOCK = 64 }; /* a loop of a fixed length becomes vector code */

/*
 * The loops look for the least *rank*. `flip` has all bits set for max: the greatest value is the one with the least complement. `shift` is 1
 * for numeric: subtracting it takes NaN, the least integer, round to the greatest.
 */
#define RANK(T, value) (T)((T)((uint64_t)(value) - shift) ^ flip)
#define INTEGER_EXTREMES(name, T)                                                                                      \
    static void name(T flip, uint64_t shift, char *base, size_t stride, const uint32_t *group, const T *v,             \
                     const uint16_t *sel, uint32_t n)                                                                  \
    {                                                                                                                  \
        for (uint32_t i = 0; group != NULL && i < n; i++) {                                                            \
            const uint32_t row = sel_row(sel, i);                                                                      \
            Extreme *s = (Extreme *)(void *)(base + group[row] * stride);                                              \
            T best;                                                                                                    \
            memcpy(&best, s->value, sizeof best);                                                                      \
            /* By a mask, because compilers make a branch of a conditional here, which is hard to predict. */ \
            const T keeps = (T)(0 - (s->any & (RANK(T, best) < RANK(T, v[row])))); \
            best = (T)(v[row] ^ ((best ^ v[row]) & keeps));                                       \
            memcpy(s->value, &best, sizeof best);                                                                      \
            s->any = true;                                                                                             \
        }                                                                                                              \
        if (group != NULL || n == 0) {                                                                                 \
            return;                                                                                                    \
        }                                                                                                              \
        Extreme *s = (Extreme *)(void *)base;                                                                          \
        T best = v[sel_row(sel, 0)];                                                                                   \
        if (s->any) {                                                                                                  \
            memcpy(&best, s->value, sizeof best);                                                                      \
        }                                                                                                              \
        best = RANK(T, best);                                                                                          \
        uint32_t i = 0;                                                                                                \
        for (; sel == NULL && i + EXTREME_BLOCK <= n; i += EXTREME_BLOCK) {                                            \
            const T *block = v + i;                                                                                    \
            for (size_t k = 0; k < EXTREME_BLOCK; k++) {                                                               \
                const T x = RANK(T, block[k]);                                                                         \
                best = x < best ? x : best;                                                                            \
            }                                                                                                          \
        }                                                                                                              \
        for (; i < n; i++) {                                                                                           \
            const T x = RANK(T, v[sel_row(sel, i)]);                                                                   \
            best = x < best ? x : best;                                                                                \
        }                                                                                                              \
        best = (T)((uint64_t)(best ^ flip) + shift);                                                                   \
        memcpy(s->value, &best, sizeof best);                                                                          \
        s->any = true;                                                                                                 \
    }
INTEGER_EXTREMES(extremes_i16, int16_t)
INTEGER_EXTREMES(extremes_i32, int32_t)
INTEGER_EXTREMES(extremes_i64, int64_t)

/* Only for types that orders_as_integer. */
static void extreme_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                         const uint16_t *sel, uint32_t n)
{
    const int16_t flip = c->def->what == W_MAX ? -1 : 0;
    switch (arg->phys) {
    case P_I16: extremes_i16(flip, 0, base, stride, group, arg->data, sel, n); break;
    case P_I32: extremes_i32(flip, 0, base, stride, group, arg->data, sel, n); break;
    default: extremes_i64(flip, c->args[0].oid == OID_NUMERIC, base, stride, group, arg->data, sel, n); break;
    }
}

/* Can `is_surely_less` tell of most values that they change nothing? */
static bool has_quick_order(const ValueType *t)
{
    return t->oid == OID_FLOAT8 || ((t->oid == OID_TEXT || t->oid == OID_VARCHAR) && collator_order(t->collator) == NULL);
}

/* Zeros follow the bytes of a short string. */
static inline bool is_surely_less(PhysType phys, const void *a, const void *b)
{
    double x, y;
    if (phys == P_STR) {
        return load_be64(strview_ptr(a)) < load_be64(strview_ptr(b));
    }
    memcpy(&x, a, sizeof x);
    memcpy(&y, b, sizeof y);
    return x < y;
}

/* agg_update for a flat argument whose type has_quick_order. */
static inline __attribute__((always_inline)) Status sift_extremes(PhysType phys, FnCtx *fx, const AggCall *c, Arena *arena, char *base,
                  size_t stride, const uint32_t *group, const Vector *arg, const uint16_t *sel, uint32_t n)
{
    const Vector values = *arg;
    const bool is_max = c->def->what == W_MAX;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        Extreme *s = (Extreme *)(void *)(base + (group != NULL ? group[row] : 0) * stride);
        const void *v = (const char *)values.data + row * phys_bytes(phys);
        if (vec_is_null(&values, row) || (s->any && (is_max ? is_surely_less(phys, v, s->value) : is_surely_less(phys, s->value, v)))) {
            continue;
        }
        const Status st = extreme_take(fx, c, arena, s, v);
        if (UNLIKELY(st != ST_OK)) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}

static Status extreme_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const Extreme *b = from;
    return b->any ? extreme_take(fx, c, arena, into, b->value) : ST_OK;
}
static Status extreme_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Extreme *s = state;
    *out_null = !s->any;
    if (s->any && c->result.phys == P_STR) {
        const StrView *v = (const StrView *)s->value;
        return heap_str(heap, strview_ptr(v), v->len, out) ? ST_OK : ctx_nomem(fx->cx, v->len);
    }
    memcpy(out, s->value, phys_bytes((PhysType)c->result.phys));
    return ST_OK;
}
static void extreme_save(const AggCall *c, const void *state, StrBuf *out)
{
    const Extreme *s = state;
    const StrView *v = (const StrView *)s->value;
    strbuf_append(out, s, sizeof *s);
    if (s->any && c->args[0].phys == P_STR) {
        strbuf_append(out, strview_ptr(v), v->len);
    }
}
static Status extreme_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    Extreme saved;
    Extreme *s = state;
    ASSERT(bytes.len >= sizeof saved);
    memcpy(&saved, bytes.p, sizeof saved);
    *s = (Extreme){.is_null = saved.is_null};
    if (!saved.any) {
        return ST_OK;
    }
    if (c->args[0].phys != P_STR) {
        memcpy(s->value, saved.value, sizeof s->value);
        s->any = true;
        return ST_OK;
    }
    StrView v = strview_make(bytes.p + sizeof saved, (uint32_t)(bytes.len - sizeof saved));
    return extreme_take(fx, c, arena, s, &v);
}

/* ---- the first value ---- */

/* `v` NULL is NULL. */
static Status first_take(FnCtx *fx, const AggCall *c, Arena *arena, Extreme *s, const void *v)
{
    if (s->any || s->is_null) {
        return ST_OK;
    }
    s->is_null = v == NULL;
    return v != NULL ? extreme_keep(fx, c, arena, s, v) : ST_OK;
}

static Status first_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                           uint32_t row)
{
    return first_take(fx, c, arena, state, vec_is_null(args[0], row) ? NULL : vec_at(args[0], row));
}

static Status first_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const Extreme *b = from;
    return b->any || b->is_null ? first_take(fx, c, arena, into, b->any ? b->value : NULL) : ST_OK;
}

/* ---- booleans and bits ---- */

typedef struct Bits {
    uint64_t v;
    bool any;
} Bits;

static void bits_take(const AggCall *c, Bits *s, uint64_t v)
{
    s->v = !s->any ? v : c->def->what == W_AND ? (s->v & v) : c->def->what == W_OR ? (s->v | v) : (s->v ^ v);
    s->any = true;
}
static Status bits_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    uint64_t v = 0;
    (void)fx, (void)arena;
    memcpy(&v, vec_at(args[0], row), phys_bytes((PhysType)c->args[0].phys));
    bits_take(c, state, v);
    return ST_OK;
}
static Status bits_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const Bits *b = from;
    (void)fx, (void)arena;
    if (b->any) {
        bits_take(c, into, b->v);
    }
    return ST_OK;
}
static Status bits_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Bits *s = state;
    (void)fx, (void)heap;
    *out_null = !s->any;
    memcpy(out, &s->v, phys_bytes((PhysType)c->result.phys));
    return ST_OK;
}

/* ---- bit strings: the first is kept, and the others are put into it ---- */

static Status string_take(FnCtx *fx, const AggCall *c, Arena *arena, Extreme *s, const StrView *v)
{
    const char op = c->def->what == W_AND ? '&' : c->def->what == W_OR ? '|' : '#';
    if (!s->any) {
        return extreme_keep(fx, c, arena, s, v);
    }
    StrView *own = (StrView *)(void *)s->value;
    char *p = own->len <= STRVIEW_INLINE ? own->inl : s->buf;
    return bits_merge(fx->cx->err, op, v, (uint8_t *)p + 4, (int32_t)load_be32(p));
}
static Status string_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                            uint32_t row)
{
    return string_take(fx, c, arena, state, vec_at(args[0], row));
}
static Status string_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const Extreme *b = from;
    return b->any ? string_take(fx, c, arena, into, (const StrView *)(const void *)b->value) : ST_OK;
}
static Status string_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    Extreme saved;
    ASSERT(bytes.len >= sizeof saved);
    memcpy(&saved, bytes.p, sizeof saved);
    *(Extreme *)state = (Extreme){0};
    StrView v = strview_make(bytes.p + sizeof saved, (uint32_t)(bytes.len - sizeof saved));
    return saved.any ? extreme_keep(fx, c, arena, state, &v) : ST_OK;
}

/* ---- which ---- */

#define COUNT_DEF(name, nulls)                                                                                         \
    {                                                                                                                  \
        name, W_SUM, 16, nulls, count_update, count_combine, count_final, NULL, NULL, count_rows, true                 \
    }
#define EXTREME_DEF(name, what)                                                                                        \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(Extreme)), false, extreme_update, extreme_combine, extreme_final, extreme_save,     \
            extreme_load, extreme_rows, true                                                                           \
    }
#define BITS_DEF(name, what)                                                                                           \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(Bits)), false, bits_update, bits_combine, bits_final, NULL, NULL, NULL, true        \
    }

#define STRING_DEF(name, what)                                                                                         \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(Extreme)), false, string_update, string_combine, extreme_final, extreme_save,       \
            string_load, NULL, true                                                                                    \
    }

#define FIRST_DEF(name, nulls)                                                                                         \
    {                                                                                                                  \
        name, W_MIN, ROUND16(sizeof(Extreme)), nulls, first_update, first_combine, extreme_final, extreme_save,        \
            extreme_load, NULL, true                                                                                   \
    }
static const AggDef string_defs[] = {STRING_DEF("bit_and", W_AND), STRING_DEF("bit_or", W_OR),
                                     STRING_DEF("bit_xor", W_XOR)};
static const AggDef extreme_defs[] = {EXTREME_DEF("min", W_MIN), EXTREME_DEF("max", W_MAX),
                                      FIRST_DEF("any_value", false), FIRST_DEF("rustdb_first_of_group", true)};
static const AggDef bits_defs[] = {BITS_DEF("bool_and", W_AND), BITS_DEF("every", W_AND), BITS_DEF("bool_or", W_OR),
                                   BITS_DEF("bit_and", W_AND),  BITS_DEF("bit_or", W_OR), BITS_DEF("bit_xor", W_XOR)};
static const AggDef count_defs[] = {COUNT_DEF("count", false)};

const AggDef *agg_find(const AggDef *defs, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(defs[i].name, name) == 0) {
            return &defs[i];
        }
    }
    return NULL;
}
Status agg_resolve(const FnRow *fn, const ValueType *args, unsigned nargs, Oid result_oid, Error *err, AggCall *out)
{
    AggCall c = {.fn = fn, .nargs = (uint16_t)(nargs < AGG_ARGS_MAX ? nargs : AGG_ARGS_MAX)};
    Status st = value_type(result_oid, -1, err, &c.result);
    if (st != ST_OK) {
        return st;
    }
    for (unsigned i = 0; i < c.nargs; i++) {
        c.args[i] = args[i];
    }
    const AggRow *row = agg_row(fn->oid);
    const AggDef *def = row != NULL && row->kind == 'n' ? AGG_FIND(count_defs, fn->name) : NULL;
    if (user_fn(fn) != NULL) {
        def = agg_user_find(&c);
    } else if (row != NULL && row->kind == 'o' && nargs >= 1) {
        def = agg_ordered_find(fn->name, &c);
    } else if (def == NULL && nargs >= 1 && (fn->kind == 'w' || (row != NULL && row->kind == 'n'))) {
        const Extension *x = extension_of(fn->oid);
        def = x->find_aggregate != NULL ? x->find_aggregate(fn->name) : NULL;
        def = def != NULL ? def : agg_sum_find(fn->name, &c);
        def = def != NULL ? def : agg_list_find(fn->name);
        def = def != NULL ? def : agg_array_find(fn->name, &c);
        def = def != NULL ? def : agg_json_find(fn->name);
        def = def != NULL ? def : agg_range_find(fn->name);
        def = def != NULL || nargs != 2 ? def : agg_pair_find(fn->name);
        def = def != NULL || args[0].oid != OID_BIT ? def : AGG_FIND(string_defs, fn->name);
        def = def != NULL ? def : AGG_FIND(bits_defs, fn->name);
        if (def == NULL && (def = AGG_FIND(extreme_defs, fn->name)) != NULL) {
            c.compare = type_compare(&c.args[0]);
            def = c.compare != NULL || def->update == first_update ? def : NULL;
            c.result.phys = c.args[0].phys; /* a fixed numeric stays one */
            c.result.precision = c.args[0].precision;
            c.result.scale = c.args[0].scale;
        }
    }
    if (def == NULL) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "aggregate function %s is not supported", fn->name);
    }
    c.def = def;
    c.state_bytes = def->state_bytes;
    *out = c;
    return ST_OK;
}

AggKind agg_kind(const FnRow *fn)
{
    const char *name = user_fn(fn) == NULL ? fn->name : "";
    const AggDef *extreme = AGG_FIND(extreme_defs, name), *sum = agg_numeric_find(name, &(ValueType){0});
    if (extreme != NULL && extreme->update != first_update) {
        return extreme->what == W_MIN ? AGG_KIND_MIN : AGG_KIND_MAX;
    }
    if (sum != NULL && (sum->what == W_SUM || sum->what == W_AVG)) {
        return sum->what == W_SUM ? AGG_KIND_SUM : AGG_KIND_AVG;
    }
    return AGG_FIND(count_defs, name) != NULL  ? AGG_KIND_COUNT
           : AGG_FIND(bits_defs, name) != NULL ? AGG_KIND_BITWISE
                                               : AGG_KIND_OTHER;
}

void agg_init(const AggCall *call, char *base, size_t stride, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        memset(base + i * stride, 0, call->state_bytes);
    }
}

/* Neighbouring rows of one group, as buckets of time have them, take the loop for a single state. None of the rows is null. */
static void update_runs(const AggCall *call, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                        const uint16_t *sel, uint32_t n)
{
    enum { RUN_ROWS_MIN = 32 };
    Vector rest = arg != NULL ? *arg : (Vector){0};
    for (uint32_t n_short = 0; n > 0 && n_short < 2;) {
        const uint32_t first = group[sel_row(sel, 0)];
        uint32_t run = 1;
        while (run < n && group[sel_row(sel, run)] == first) {
            run++;
        }
        call->def->update_rows(call, base + first * stride, stride, NULL, &rest, sel, run);
        n_short += run < RUN_ROWS_MIN;
        n -= run;
        if (sel != NULL) {
            sel += run;
        } else {
            group += run;
            rest.data = arg != NULL ? (char *)rest.data + run * phys_bytes((PhysType)rest.phys) : NULL;
        }
    }
    call->def->update_rows(call, base, stride, group, &rest, sel, n);
}

/* Takes null rows out, some rows at a time. */
static void update_rows(const AggCall *call, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                        const uint16_t *sel, uint32_t n)
{
    uint16_t some[256];
    if (arg == NULL || arg->nulls == NULL) {
        (group != NULL && n >= ARRAY_LEN(some) ? update_runs : call->def->update_rows)(call, base, stride, group, arg, sel, n);
        return;
    }
    for (uint32_t at = 0; at < n;) {
        uint32_t kept = 0;
        for (uint32_t end = n - at < ARRAY_LEN(some) ? n : at + (uint32_t)ARRAY_LEN(some); at < end; at++) {
            uint32_t row = sel_row(sel, at);
            some[kept] = (uint16_t)row;
            kept += !vec_is_null(arg, row);
        }
        call->def->update_rows(call, base, stride, group, arg, some, kept);
    }
}

Status agg_update(FnCtx *fx, const AggCall *call, Arena *arena, char *base, size_t stride, const uint32_t *group,
                  const Vector *const *args, const uint16_t *sel, uint32_t n)
{
    const AggDef *def = call->def;
    const Vector *arg = call->nargs > 0 ? args[0] : NULL;
    const bool takes_rows = def->update_rows == extreme_rows ? orders_as_integer(&call->args[0]) : def->update_rows != NULL;
    if (takes_rows && (arg == NULL || arg->kind == VEC_FLAT)) {
        update_rows(call, base, stride, group, arg, sel, n);
        return ST_OK;
    }
    if (agg_is_of_products(call)) {
        return agg_product_rows(fx, call, arena, base, stride, group, args, sel, n);
    }
    if (def->update == extreme_update && arg != NULL && arg->kind == VEC_FLAT && has_quick_order(&call->args[0])) {
        return arg->phys == P_STR ? sift_extremes(P_STR, fx, call, arena, base, stride, group, arg, sel, n)
                                  : sift_extremes(P_F64, fx, call, arena, base, stride, group, arg, sel, n);
    }
    const uint32_t done = call->nargs == 1 ? agg_float_rows(call, base, stride, group, arg, sel, n)
                                           : agg_pair_rows(call, base, stride, group, args, sel, n);
    for (uint32_t i = done; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        if (!def->takes_nulls && arg != NULL && vec_is_null(arg, row)) {
            continue;
        }
        void *state = base + (group != NULL ? group[row] : 0) * stride;
        Status st = def->update(fx, call, arena, state, args, row);
        if (UNLIKELY(st != ST_OK)) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}

Status agg_combine(FnCtx *fx, const AggCall *call, Arena *arena, void *into, const void *from)
{
    return call->def->combine(fx, call, arena, into, from);
}

Status agg_finalize_row(FnCtx *fx, const AggCall *call, const void *state, uint32_t row, Vector *out)
{
    bool is_null = false;
    ArenaMark mark = arena_mark(fx->arena);
    ASSERT(out->phys == call->result.phys && row < out->capacity);
    Status st = call->def->final(fx, call, state, &out->heap, vec_at(out, row), &is_null);
    if (st != ST_OK) {
        return fn_fail(fx, row, st);
    }
    if (is_null) {
        vec_set_null(out, row);
    }
    arena_rewind(fx->arena, mark);
    return ST_OK;
}

Status agg_finalize(FnCtx *fx, const AggCall *call, const char *base, size_t stride, uint32_t n, Vector *out)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        st = agg_finalize_row(fx, call, base + i * stride, i, out);
    }
    return st;
}

Status agg_finalize_groups(FnCtx *fx, const AggCall *call, const char *base, size_t stride, const uint32_t *groups,
                           uint32_t n, Vector *out)
{
    if (call->def->final == count_final) {
        for (uint32_t i = 0; i < n; i++) {
            ((int64_t *)out->data)[i] = *(const int64_t *)(const void *)(base + groups[i] * stride);
        }
        return ST_OK;
    }
    for (uint32_t i = agg_sum_finalize_plain(call, base, stride, groups, n, out); i < n; i++) {
        TRY(agg_finalize_row(fx, call, base + groups[i] * stride, i, out));
    }
    return ST_OK;
}

bool agg_takes_any_order(const AggCall *call)
{
    const bool of_floats = call->nargs > 0 && (call->args[0].phys == P_F32 || call->args[0].phys == P_F64);
    return call->def->exact || call->def->what == W_UNION ||
           (of_floats && call->def->save == NULL && call->def->combine != NULL); /* lists have `save` */
}

bool agg_ignores_order(const AggCall *call)
{
    const ValueType *t = &call->args[0];
    const bool is_text = t->oid == OID_TEXT || t->oid == OID_VARCHAR;
    return call->def->exact && call->def->combine != first_combine &&
           (call->def->combine != extreme_combine || orders_as_integer(t) || (is_text && !takes_equal(t)));
}

bool agg_is_list(const AggCall *call)
{
    return call->def->save != NULL && !agg_takes_any_order(call);
}

bool agg_is_exact(const AggCall *call)
{
    return call->def->exact;
}

void agg_save(const AggCall *call, const void *state, StrBuf *out)
{
    if (call->def->save != NULL) {
        call->def->save(call, state, out);
    } else {
        strbuf_append(out, state, call->state_bytes);
    }
}

Status agg_load(FnCtx *fx, const AggCall *call, Arena *arena, Str bytes, void *out_state)
{
    if (call->def->load != NULL) {
        memset(out_state, 0, call->state_bytes);
        return call->def->load(fx, call, arena, bytes, out_state);
    }
    ASSERT(bytes.len == call->state_bytes);
    memcpy(out_state, bytes.p, bytes.len);
    return ST_OK;
}
