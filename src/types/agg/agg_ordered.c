/*
 * types/agg/agg_ordered.c: ordered-set aggregates: percentile_disc, percentile_cont, mode.
 *
 * The caller hands over values in the order of WITHIN GROUP, and behind them, as the second argument, the fraction or array of
 * fractions that is asked for. All values are kept: where the answer lies is known only at the end. Percentiles of numbers and
 * times also come in a form that takes the values in any order, and selects those that it needs (agg_select.h).
 */
#include <math.h>

#include "base/try.h"
#include "base/work.h"
#include "types/agg/agg_int.h"
#include "types/agg/agg_select.h"
#include "types/array/array.h"
#include "types/datetime/datetime_fn.h"
#include "types/kernels.h"

typedef struct Ordered {
    ArrayBuilder values;
    bool started;
    bool has_fraction; /* false: it is NULL */
    union {
        double one;
        StrView array;
    } fraction;
} Ordered;

static Status keep_fraction(FnCtx *fx, const AggCall *c, Arena *arena, Ordered *s, const void *v)
{
    s->has_fraction = v != NULL;
    if (v == NULL) {
        return ST_OK;
    }
    if (c->args[1].phys != P_STR) {
        s->fraction.one = *(const double *)v;
        return ST_OK;
    }
    const StrView *str = v;
    return heap_str(arena, strview_ptr(str), str->len, &s->fraction.array) ? ST_OK : ctx_nomem(fx->cx, str->len);
}

static Status start(FnCtx *fx, const AggCall *c, Arena *arena, Ordered *s, const void *fraction)
{
    if (!s->started) {
        s->started = true;
        array_builder_init(&s->values, arena, c->args[0].oid);
        if (c->nargs > 1) {
            return keep_fraction(fx, c, arena, s, fraction);
        }
    }
    s->values.arena = arena;
    return ST_OK;
}

/* Adds an 8-byte value if there is room. Nothing here reads the builder's NULL flags. */
static inline bool add_word(ArrayBuilder *b, const void *words, size_t i)
{
    if (b->n == b->cap || (b->elem_phys != P_F64 && b->elem_phys != P_I64)) {
        return false;
    }
    memcpy((uint64_t *)(void *)b->values + b->n++, (const uint64_t *)words + i, sizeof(uint64_t));
    return true;
}

static Status ordered_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                             uint32_t row)
{
    Ordered *s = state;
    if (vec_is_null(args[0], row) || add_word(&s->values, args[0]->data, row & vec_mask(args[0]))) {
        return ST_OK;
    }
    const void *fraction = c->nargs > 1 && !vec_is_null(args[1], row) ? vec_at(args[1], row) : NULL;
    Status st = start(fx, c, arena, s, fraction);
    return st != ST_OK || array_builder_add(&s->values, vec_at(args[0], row), true) ? st : ctx_nomem(fx->cx, 0);
}

static const void *value_at(const Ordered *s, uint32_t i)
{
    return s->values.values + i * phys_bytes((PhysType)s->values.elem_phys);
}

static Status ordered_combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    Ordered *a = into;
    const Ordered *b = from;
    Status st = b->started ? start(fx, c, arena, a, b->has_fraction ? &b->fraction : NULL) : ST_OK;
    for (uint32_t i = 0; b->started && i < b->values.n && st == ST_OK; i++) {
        if (!add_word(&a->values, b->values.values, i) && !array_builder_add(&a->values, value_at(b, i), true)) {
            return ctx_nomem(fx->cx, 0);
        }
    }
    return st;
}

/* The state, the bytes of a fraction that is an array, then the values, strings with their lengths. */
static void ordered_save(const AggCall *c, const void *state, StrBuf *out)
{
    const Ordered *s = state;
    strbuf_append(out, s, sizeof *s);
    if (s->has_fraction && c->args[1].phys == P_STR) {
        strbuf_append(out, strview_ptr(&s->fraction.array), s->fraction.array.len);
    }
    for (uint32_t i = 0; s->started && i < s->values.n; i++) {
        const void *v = value_at(s, i);
        if (s->values.elem_phys == P_STR) {
            const StrView *str = v;
            strbuf_append(out, &str->len, sizeof str->len);
            strbuf_append(out, strview_ptr(str), str->len);
        } else {
            strbuf_append(out, v, phys_bytes((PhysType)s->values.elem_phys));
        }
    }
}

static Status ordered_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    Ordered saved;
    Ordered *s = state;
    const char *p = bytes.p + sizeof saved;
    ASSERT(bytes.len >= sizeof saved);
    memcpy(&saved, bytes.p, sizeof saved);
    if (!saved.started) {
        return ST_OK;
    }
    if (saved.has_fraction && c->args[1].phys == P_STR) {
        uint32_t len = saved.fraction.array.len;
        saved.fraction.array = strview_make(p, len);
        p += len;
    }
    Status st = start(fx, c, arena, s, saved.has_fraction ? &saved.fraction : NULL);
    for (uint32_t i = 0; i < saved.values.n && st == ST_OK; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        uint32_t len = (uint32_t)phys_bytes((PhysType)saved.values.elem_phys);
        if (saved.values.elem_phys == P_STR) {
            memcpy(&len, p, sizeof len);
            p += sizeof len;
            StrView str = strview_make(p, len);
            memcpy(v, &str, sizeof str);
        } else {
            memcpy(v, p, len);
        }
        p += len;
        st = array_builder_add(&s->values, v, true) ? ST_OK : ctx_nomem(fx->cx, 0);
    }
    return st;
}

static Status put_value(FnCtx *fx, const AggCall *c, const Ordered *s, uint32_t i, Arena *heap, void *out)
{
    const void *v = value_at(s, i);
    const StrView *str = v;
    if (c->args[0].phys == P_STR) {
        return heap_str(heap, strview_ptr(str), str->len, out) ? ST_OK : ctx_nomem(fx->cx, str->len);
    }
    memcpy(out, v, phys_bytes((PhysType)c->args[0].phys));
    return ST_OK;
}

/* ---- percentiles ---- */

/* Between two neighbours: low + (high - low) * part. */
static Status between(FnCtx *fx, const AggCall *c, const void *low, const void *high, double part, void *out)
{
    if (c->args[0].oid == OID_FLOAT8) {
        double a = *(const double *)low;
        *(double *)out = a + part * (*(const double *)high - a);
        return ST_OK;
    }
    if (!interval_between(low, high, part, out)) {
        return err_set(fx->cx->err, ST_DATETIME_FIELD_OVERFLOW, "interval out of range");
    }
    return ST_OK;
}

static Status check_fraction(FnCtx *fx, double p)
{
    return p >= 0 && p <= 1
               ? ST_OK
               : err_set(fx->cx->err, ST_NUMERIC_VALUE_OUT_OF_RANGE, "percentile value %g is not between 0 and 1", p);
}

/* What of the final step needs no state: it gives back the fraction, if it is one. Only the binder can call it. */
KERNEL1(k_fraction, double, double, if (vec_is_null(args[0], row)) NULL_RESULT FAIL_IF(check_fraction(fx, a)); r = a;)
KERNEL_LIST(ordered_kernel_list, K("percentile_cont_float8_final", k_fraction))

/* The places of the one or two values that make the percentile. Returns how far it lies from the first to the second. */
static double places_of(const AggCall *c, uint32_t n, double p, uint32_t out[2])
{
    const double at = c->def->what == W_DISCRETE ? fmax(ceil(p * n), 1) - 1 : p * (n - 1);
    out[0] = (uint32_t)floor(at);
    out[1] = (uint32_t)ceil(at);
    return at - out[0];
}

static Status percentile(FnCtx *fx, const AggCall *c, const Ordered *s, double p, Arena *heap, void *out)
{
    uint32_t places[2];
    TRY(check_fraction(fx, p));
    const double part = places_of(c, s->values.n, p, places);
    return places[0] == places[1] ? put_value(fx, c, s, places[0], heap, out)
                                  : between(fx, c, value_at(s, places[0]), value_at(s, places[1]), part, out);
}

static Status percentile_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Ordered *s = state;
    ArrayView fractions;
    ArrayBuilder results;
    *out_null = !s->started || !s->has_fraction;
    if (*out_null) {
        return ST_OK;
    }
    if (c->args[1].phys != P_STR) {
        return percentile(fx, c, s, s->fraction.one, heap, out);
    }
    array_view(&s->fraction.array, &fractions);
    array_builder_init(&results, fx->arena, c->args[0].oid);
    for (uint32_t i = 0; i < fractions.n; i++) {
        uint64_t v[2] VALUE_ALIGNED;
        double p = 0;
        bool is_null = array_is_null(&fractions, i);
        array_element(&fractions, i, &p);
        Status st = is_null ? ST_OK : percentile(fx, c, s, p, fx->arena, v);
        if (st != ST_OK) {
            return st;
        }
        if (!array_builder_add(&results, is_null ? NULL : v, false)) {
            return ctx_nomem(fx->cx, 0);
        }
    }
    return array_builder_finish_dims(&results, fx->cx, fractions.ndim, fractions.dims, fractions.lower, heap, out);
}

/* Fractions that are NULL or out of range are left to percentile_final. */
static Status select_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Ordered *s = state;
    const bool is_array = c->args[1].phys == P_STR;
    ArrayView fractions = {.n = s->started && s->has_fraction};
    if (fractions.n > 0 && is_array) {
        array_view(&s->fraction.array, &fractions);
    }
    uint32_t *ranks = arena_alloc(fx->arena, 2 * (fractions.n + (size_t)1) * sizeof *ranks), n_ranks = 0;
    if (ranks == NULL) {
        return ctx_nomem(fx->cx, fractions.n * sizeof *ranks);
    }
    for (uint32_t i = 0; i < fractions.n; i++) {
        double p = s->fraction.one;
        if (is_array) {
            array_element(&fractions, i, &p);
        }
        if (p >= 0 && p <= 1) {
            (void)places_of(c, s->values.n, p, ranks + n_ranks);
            n_ranks += 2;
        }
    }
    TRY(agg_select(fx->cx, &c->args[0], s->values.values, s->values.n, ranks, n_ranks));
    return percentile_final(fx, c, state, heap, out, out_null);
}

/* ---- mode ---- */

/* The first of the values that come most often. */
static Status mode_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const Ordered *s = state;
    uint32_t best = 0;
    uint32_t best_count = 0;
    uint32_t first = 0;
    *out_null = !s->started;
    for (uint32_t i = 0; s->started && i < s->values.n; i++) {
        TRY(ctx_round(fx->cx, i));
        first = type_cmp(&c->args[0], value_at(s, first), value_at(s, i)) == 0 ? first : i;
        if (i - first + 1 > best_count) {
            best = first;
            best_count = i - first + 1;
        }
    }
    return *out_null ? ST_OK : put_value(fx, c, s, best, heap, out);
}

#define ORDERED(name, what, final)                                                                                     \
    {                                                                                                                  \
        name, what, ROUND16(sizeof(Ordered)), true, ordered_update, ordered_combine, final, ordered_save,              \
            ordered_load, NULL, false                                                                                  \
    }
static const AggDef ordered_defs[] = {ORDERED("percentile_disc", W_DISCRETE, percentile_final),
                                      ORDERED("percentile_cont", W_CONTINUOUS, percentile_final),
                                      ORDERED("mode", W_SUM, mode_final)};

static const AggDef selecting_defs[] = {ORDERED("percentile_disc", W_DISCRETE, select_final),
                                        ORDERED("percentile_cont", W_CONTINUOUS, select_final)};

bool agg_drop_order(AggCall *io_call)
{
    const bool selects = io_call->def->final == percentile_final && agg_can_select(&io_call->args[0]);
    io_call->def = selects ? AGG_FIND(selecting_defs, io_call->def->name) : io_call->def;
    return selects;
}

const AggDef *agg_ordered_find(const char *name, AggCall *c)
{
    const AggDef *def = AGG_FIND(ordered_defs, name);
    if (def != NULL && c->args[0].oid == OID_NUMERIC) {
        c->args[0] = value_type_of(OID_NUMERIC);
    }
    return def != NULL && type_compare(&c->args[0]) != NULL ? def : NULL;
}
