/*
 * types/agg/agg_numeric.c: sum, avg, variance and stddev of numeric that does not fit into 64 bits, or whose form is variable.
 *
 * Key idea: exact sums that put off carrying. Most numbers of the variable form have one or two limbs near the decimal point: those are added up in
 * 64 bits for each limb, and only the others by school-book addition. Fixed forms of 128 bits have a sum of 192.
 */
#include "base/try.h"
#include "types/agg/agg_batch.h"
#include "types/agg/agg_int.h"
#include "types/numeric/num_kernels.h"
#include "types/numeric/num_limbs.h"
#include "types/numeric/num_small.h"

/* ---- numeric of any form ---- */

/*
 * Limbs of 10^9, 1, 10^-9 and 10^-18, each summed with its sign and without carrying: most numbers have no others, and are at most two limbs,
 * which lie in the view itself.
 */
enum { NEAR_LIMBS = 4, NEAR_WEIGHT = 1 };
#define NEAR_ROWS_MAX (INT64_C(1) << 32) /* 10^9 each: no overflow */

typedef struct Near {
    int64_t limbs[NEAR_LIMBS + 1]; /* the last one stays 0: it is the second limb of views that have one */
    int64_t rows;
    int32_t dscale;
    int32_t unused;
} Near;

/* A growing number: its limbs live in a buffer of the state's arena, doubled when too small. */
typedef struct Total {
    uint32_t *limbs;
    uint32_t n;
    uint32_t cap;
    int32_t weight;
    int32_t dscale;
    uint32_t kind;
    uint32_t unused;
} Total;

typedef struct NumSum {
    Near near; /* sum = near + sum */
    Total sum;
    Total squares;
    int64_t count;
    int64_t nans;
    int64_t infs;
    int64_t neg_infs;
} NumSum;

static Num total_num(const Total *t)
{
    return (Num){.kind = (NumKind)t->kind, .dscale = t->dscale, .weight = t->weight, .n = t->n, .limbs = t->limbs};
}

static Status total_add(FnCtx *fx, Arena *arena, Total *t, const Num *v)
{
    Num have = total_num(t);
    Num sum;
    Status st = num_add(fx->cx, fx->arena, &have, v, &sum);
    if (st != ST_OK) {
        return st;
    }
    if (sum.n > t->cap) {
        uint32_t cap = sum.n * 2 < 8 ? 8 : sum.n * 2;
        uint32_t *limbs = arena_alloc(arena, cap * sizeof *limbs);
        if (limbs == NULL) {
            return ctx_nomem(fx->cx, cap * sizeof *limbs);
        }
        t->limbs = limbs;
        t->cap = cap;
    }
    if (sum.n > 0) {
        memmove(t->limbs, sum.limbs, sum.n * sizeof *sum.limbs);
    }
    t->n = sum.n;
    t->weight = sum.weight;
    t->dscale = sum.dscale;
    t->kind = sum.kind;
    return ST_OK;
}

/* false: not such a number. */
static bool near_add(Near *s, const StrView *v)
{
    if (v->len > STRVIEW_INLINE || s->rows == NEAR_ROWS_MAX) {
        return false;
    }
    uint16_t head = load_u16(v->inl);
    int32_t at = NEAR_WEIGHT - (int16_t)load_u16(v->inl + 2);
    int32_t n = (int32_t)(v->len / sizeof(uint32_t)) - 1;
    if (head >> 14 > NUM_NEG || at < 0 || at >= NEAR_LIMBS || at + n > NEAR_LIMBS) {
        return false;
    }
    int64_t sign = head >> 14 == NUM_NEG ? -1 : 1;
    s->limbs[at] += sign * load_u32(v->inl + 4); /* bytes behind a view's end are zero */
    s->limbs[at + 1] += sign * load_u32(v->inl + 8);
    s->dscale = max_int(s->dscale, head & 0x3fff);
    s->rows++;
    return true;
}

static Status near_num(FnCtx *fx, const Near *s, Num *out)
{
    Num whole;
    Num fraction;
    Status st = num_from_i128(fx->cx, fx->arena, (Int128)s->limbs[0] * NUM_BASE + s->limbs[1], 0, &whole);
    st = st != ST_OK ? st
                     : num_from_i128(fx->cx, fx->arena, (Int128)s->limbs[2] * NUM_BASE + s->limbs[3],
                                     2 * NUM_BASE_DIGITS, &fraction);
    st = st != ST_OK ? st : num_add(fx->cx, fx->arena, &whole, &fraction, out);
    out->dscale = st == ST_OK ? s->dscale : 0;
    return st;
}

static Status num_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                         uint32_t row)
{
    NumSum *s = state;
    Num v;
    Num square;
    if (c->def->what < W_VAR_POP && c->args[0].phys == P_STR && near_add(&s->near, vec_at(args[0], row))) {
        s->count++;
        return ST_OK;
    }
    ArenaMark mark = arena_mark(fx->arena);
    Status st = num_load(fx->cx, fx->arena, &c->args[0], vec_at(args[0], row), &v);
    if (st != ST_OK) {
        return st;
    }
    s->count++;
    if (num_is_special(&v)) {
        s->nans += v.kind == NUM_NAN;
        s->infs += v.kind == NUM_INF;
        s->neg_infs += v.kind == NUM_NEG_INF;
        return ST_OK;
    }
    st = total_add(fx, arena, &s->sum, &v);
    if (st == ST_OK && c->def->what >= W_VAR_POP) {
        st = num_mul(fx->cx, fx->arena, &v, &v, &square);
        st = st != ST_OK ? st : total_add(fx, arena, &s->squares, &square);
    }
    if (arena != fx->arena) {
        arena_rewind(fx->arena, mark);
    }
    return st;
}

static Status num_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    NumSum *a = into;
    const NumSum *b = from;
    Num near;
    Num sum = total_num(&b->sum);
    Num squares = total_num(&b->squares);
    (void)c;
    a->count += b->count;
    a->nans += b->nans;
    a->infs += b->infs;
    a->neg_infs += b->neg_infs;
    Status st = near_num(fx, &b->near, &near);
    st = st != ST_OK ? st : total_add(fx, arena, &a->sum, &near);
    st = st != ST_OK ? st : total_add(fx, arena, &a->sum, &sum);
    return st != ST_OK ? st : total_add(fx, arena, &a->squares, &squares);
}

static Status num_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const NumSum *s = state;
    Num far = total_num(&s->sum);
    Num squares = total_num(&s->squares);
    Num near;
    Num sum;
    Num r;
    if (s->count == 0) {
        *out_null = true;
        return ST_OK;
    }
    Status st = near_num(fx, &s->near, &near);
    st = st != ST_OK ? st : num_add(fx->cx, fx->arena, &near, &far, &sum);
    if (st != ST_OK) {
        return st;
    }
    bool special = s->nans + s->infs + s->neg_infs > 0;
    if (special) {
        bool nan = s->nans > 0 || (s->infs > 0 && s->neg_infs > 0) || c->def->what >= W_VAR_POP;
        sum = num_special(nan ? NUM_NAN : s->infs > 0 ? NUM_INF : NUM_NEG_INF);
    }
    if (c->def->what >= W_VAR_POP) {
        st = agg_variance(fx, c->def->what, s->count, &sum, &squares, &r, out_null);
    } else if (c->def->what == W_AVG) {
        st = agg_average(fx, &sum, s->count, &r);
    } else {
        r = sum;
    }
    return st != ST_OK || *out_null ? st : num_store(fx->cx, heap, &c->result, &r, out);
}

static void num_save(const AggCall *c, const void *state, StrBuf *out)
{
    const NumSum *s = state;
    (void)c;
    strbuf_append(out, s, sizeof *s);
    strbuf_append(out, s->sum.limbs, s->sum.n * sizeof(uint32_t));
    strbuf_append(out, s->squares.limbs, s->squares.n * sizeof(uint32_t));
}

static Status num_load_state(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    NumSum *s = state;
    (void)c;
    ASSERT(bytes.len >= sizeof *s);
    memcpy(s, bytes.p, sizeof *s);
    Total *totals[2] = {&s->sum, &s->squares};
    const char *p = bytes.p + sizeof *s;
    for (int i = 0; i < 2; i++) {
        size_t len = totals[i]->n * sizeof(uint32_t);
        ASSERT((size_t)(p - bytes.p) + len <= bytes.len);
        totals[i]->limbs = arena_copy(arena, p, len);
        totals[i]->cap = totals[i]->n;
        if (totals[i]->limbs == NULL) {
            return ctx_nomem(fx->cx, len);
        }
        p += len;
    }
    return ST_OK;
}

/* ---- fixed forms of 19 to 38 digits ---- */

/* 192 bits, two's complement: no number of rows overflows them. */
typedef struct WideSum {
    UInt128 low;
    int64_t high;
    int64_t count;
    int64_t nans;
} WideSum;

static inline void wide_add(WideSum *s, UInt128 low, int64_t high)
{
    s->low += low;
    s->high += high + (s->low < low);
}

static inline void wide_take(WideSum *s, Int128 v)
{
    bool nan = v == NUM_NAN_I128;
    s->count++;
    s->nans += nan;
    v = nan ? 0 : v;
    wide_add(s, (UInt128)v, v < 0 ? -1 : 0);
}

static Status wide_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    (void)fx, (void)c, (void)arena;
    wide_take(state, *(const Int128 *)vec_at(args[0], row));
    return ST_OK;
}

static void wide_rows(const AggCall *c, char *base, size_t stride, const uint32_t *group, const Vector *arg,
                      const uint16_t *sel, uint32_t n)
{
    const Int128 *values = arg->data;
    (void)c;
    if (group == NULL) {
        WideSum s = *(WideSum *)(void *)base;
        for (uint32_t i = 0; i < n; i++) {
            wide_take(&s, values[sel_row(sel, i)]);
        }
        *(WideSum *)(void *)base = s;
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        wide_take((WideSum *)(void *)(base + group[row] * stride), values[row]);
    }
}

static Status wide_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    WideSum *a = into;
    const WideSum *b = from;
    (void)fx, (void)c, (void)arena;
    wide_add(a, b->low, b->high);
    a->count += b->count;
    a->nans += b->nans;
    return ST_OK;
}

static Status wide_num(FnCtx *fx, const WideSum *s, int scale, Num *out)
{
    if (s->high == ((Int128)s->low < 0 ? -1 : 0) && (Int128)s->low != NUM_NAN_I128) {
        return num_from_i128(fx->cx, fx->arena, (Int128)s->low, scale, out);
    }
    bool negative = s->high < 0;
    UInt128 low = negative ? -s->low : s->low;
    uint64_t high = negative ? ~(uint64_t)s->high + (low == 0) : (uint64_t)s->high;
    Status st = agg_num_of_words(fx, (uint64_t[]){high, (uint64_t)(low >> 64), (uint64_t)low}, 3, scale, out);
    out->kind = st == ST_OK && negative ? NUM_NEG : out->kind;
    return st;
}

static Status wide_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const WideSum *s = state;
    Num sum = num_special(NUM_NAN);
    Num r;
    if (s->count == 0) {
        *out_null = true;
        return ST_OK;
    }
    NumSmall small = {(Int128)s->low, c->args[0].scale};
    if (s->nans == 0 && s->high == (small.coefficient < 0 ? -1 : 0) &&
        (c->def->what == W_SUM || num_small_divide(small, (NumSmall){s->count, 0}, &small))) {
        return num_small_to_view(fx->cx, heap, small, out);
    }
    Status st = s->nans > 0 ? ST_OK : wide_num(fx, s, c->args[0].scale, &sum);
    r = sum;
    st = st == ST_OK && c->def->what == W_AVG ? agg_average(fx, &sum, s->count, &r) : st;
    return st != ST_OK ? st : num_store(fx->cx, heap, &c->result, &r, out);
}

/* ---- sums of products ---- */

/* The bounds of the factors allow more than 38 digits, but nearly all of them have less than 19. */
typedef struct ProductSum {
    WideSum small; /* products of factors of 64 bits; first, for the cache */
    NumSum others;
} ProductSum;

static Status product_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                             uint32_t row)
{
    NumSum *s = &((ProductSum *)state)->others;
    Num x, y, product;
    if (vec_is_null(args[0], row) || vec_is_null(args[1], row)) {
        return ST_OK;
    }
    TRY(num_load(fx->cx, fx->arena, &c->args[0], vec_at(args[0], row), &x));
    TRY(num_load(fx->cx, fx->arena, &c->args[1], vec_at(args[1], row), &y));
    TRY(num_mul(fx->cx, fx->arena, &x, &y, &product));
    s->count++;
    s->nans += num_is_special(&product);
    return num_is_special(&product) ? ST_OK : total_add(fx, arena, &s->sum, &product);
}

/* false: it needs more than 64 bits, or is NaN. */
static inline bool small_factor(const Vector *v, uint32_t row, int64_t *out)
{
    row &= vec_mask(v);
    const Int128 x = v->phys == P_I64 ? ((const int64_t *)v->data)[row] : ((const Int128 *)v->data)[row];
    *out = (int64_t)x;
    return x == *out && *out != NUM_NAN_I64;
}

Status agg_product_rows(FnCtx *fx, const AggCall *c, Arena *arena, char *base, size_t stride, const uint32_t *group,
                        const Vector *const *args, const uint16_t *sel, uint32_t n)
{
    const Vector left = *args[0], right = *args[1];
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        ProductSum *s = (ProductSum *)(void *)(base + (group != NULL ? group[row] : 0) * stride);
        int64_t x, y;
        if (LIKELY(small_factor(&left, row, &x) && small_factor(&right, row, &y) && !vec_is_null(&left, row) &&
                   !vec_is_null(&right, row))) {
            const Int128 product = (Int128)x * y;
            wide_add(&s->small, (UInt128)product, product < 0 ? -1 : 0);
            s->small.count++;
            continue;
        }
        const Status st = product_update(fx, c, arena, s, args, row);
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}

static Status product_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    ProductSum *a = into;
    const ProductSum *b = from;
    TRY(wide_combine(fx, c, arena, &a->small, &b->small));
    return b->others.count > 0 ? num_combine(fx, c, arena, &a->others, &b->others) : ST_OK;
}

static Status product_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const ProductSum *s = state;
    const int64_t count = s->small.count + s->others.count;
    const Num others = s->others.nans > 0 ? num_special(NUM_NAN) : total_num(&s->others.sum);
    Num small, sum;
    *out_null = count == 0;
    if (count == 0) {
        return ST_OK;
    }
    TRY(wide_num(fx, &s->small, c->args[0].scale + c->args[1].scale, &small));
    TRY(num_add(fx->cx, fx->arena, &small, &others, &sum));
    Num result = sum;
    TRY(c->def->what == W_AVG ? agg_average(fx, &sum, count, &result) : ST_OK);
    return num_store(fx->cx, heap, &c->result, &result, out);
}

static void product_save(const AggCall *c, const void *state, StrBuf *out)
{
    const ProductSum *s = state;
    strbuf_append(out, &s->small, sizeof s->small);
    num_save(c, &s->others, out);
}

static Status product_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    ProductSum *s = state;
    ASSERT(bytes.len >= sizeof s->small);
    memcpy(&s->small, bytes.p, sizeof s->small);
    return num_load_state(fx, c, arena, (Str){bytes.p + sizeof s->small, bytes.len - sizeof s->small}, &s->others);
}

/* ---- which ---- */

#define NUM_DEF(name, what)                                                                                            \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(NumSum)), false, num_update, num_combine, num_final, num_save, num_load_state,      \
            NULL, true                                                                                                 \
    }
#define WIDE_DEF(name, what)                                                                                           \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(WideSum)), false, wide_update, wide_combine, wide_final, NULL, NULL, wide_rows,     \
            true                                                                                                       \
    }
static const AggDef num_defs[] = {NUM_DEF("sum", W_SUM), NUM_DEF("avg", W_AVG), AGG_STATISTICS(NUM_DEF)};
static const AggDef wide_defs[] = {WIDE_DEF("sum", W_SUM), WIDE_DEF("avg", W_AVG)};

#define PRODUCT_DEF(name, what)                                                                                        \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(ProductSum)), false, product_update, product_combine, product_final, product_save,  \
            product_load, NULL, true                                                                                   \
    }
static const AggDef product_defs[] = {[W_SUM] = PRODUCT_DEF("sum", W_SUM), [W_AVG] = PRODUCT_DEF("avg", W_AVG)};

bool agg_is_of_products(const AggCall *call)
{
    return call->def->update == product_update;
}

bool agg_take_factors(AggCall *call, const ValueType *x, const ValueType *y)
{
    if (call->def->update != num_update || call->def->what > W_AVG || !num_is_fixed(x) || !num_is_fixed(y)) {
        return false;
    }
    call->def = &product_defs[call->def->what];
    call->state_bytes = call->def->state_bytes;
    call->nargs = 2;
    call->args[0] = *x;
    call->args[1] = *y;
    return true;
}

const AggDef *agg_numeric_find(const char *name, const ValueType *t)
{
    const AggDef *wide = t->phys == P_I128 ? AGG_FIND(wide_defs, name) : NULL;
    return wide != NULL ? wide : AGG_FIND(num_defs, name);
}
