/*
 * types/extensions/pgvector/aggregates.c: sum and avg of vector and halfvec.
 *
 * The state is an array of doubles: the count, and a sum for each dimension. As in pgvector, sum rounds to the type's
 * precision after each row, and avg only at the end.
 */
#include "base/try.h"
#include "types/agg/agg_int.h"
#include "types/extensions/pgvector/embedding.h"

static double *numbers_of(const AggBytes *s)
{
    return (double *)(void *)s->p;
}

static uint32_t dimensions_of(const AggBytes *s)
{
    return s->len / (uint32_t)sizeof(double) - 1;
}

/* Makes the state ready for more of that many dimensions. */
static Status admit(FnCtx *fx, const AggCall *c, Arena *arena, AggBytes *s, uint32_t dimensions)
{
    if (s->any) {
        return c->def->what == W_SUM
                   ? embedding_check_same(fx->cx->err, c->result.oid, dimensions_of(s), dimensions)
                   : embedding_check_dimensions(fx->cx->err, c->result.oid, dimensions, (int32_t)dimensions_of(s));
    }
    const uint32_t len = (dimensions + 1) * (uint32_t)sizeof(double);
    double *numbers = arena_alloc(arena, len);
    if (numbers == NULL) {
        return ctx_nomem(fx->cx, len);
    }
    for (uint32_t i = 0; i <= dimensions; i++) {
        numbers[i] = -0.0; /* which keeps the sign of a zero that is added */
    }
    *s = (AggBytes){.p = (char *)numbers, .len = len, .cap = len, .any = true};
    return ST_OK;
}

static Status round_sums(FnCtx *fx, const AggCall *c, AggBytes *s)
{
    for (uint32_t i = 1; c->def->what == W_SUM && i <= dimensions_of(s); i++) {
        float sum = (float)numbers_of(s)[i];
        TRY(embedding_round(fx->cx->err, c->result.oid, &sum));
        numbers_of(s)[i] = sum;
    }
    return ST_OK;
}

static Status update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args, uint32_t row)
{
    const Embedding e = embedding_of(c->result.oid, strview_str(vec_at(args[0], row)));
    TRY(admit(fx, c, arena, state, e.n));
    double *numbers = numbers_of(state);
    numbers[0]++;
    for (uint32_t i = 0; i < e.n; i++) {
        numbers[i + 1] += embedding_value(&e, i);
    }
    return round_sums(fx, c, state);
}

static Status combine(FnCtx *fx, const AggCall *c, Arena *arena, void *into, const void *from)
{
    const AggBytes *other = from;
    if (!other->any) {
        return ST_OK;
    }
    TRY(admit(fx, c, arena, into, dimensions_of(other)));
    for (uint32_t i = 0; i <= dimensions_of(other); i++) {
        numbers_of(into)[i] += numbers_of(other)[i];
    }
    return round_sums(fx, c, into);
}

static Status final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const AggBytes *s = state;
    *out_null = !s->any;
    if (!s->any) {
        return ST_OK;
    }
    const double *numbers = numbers_of(s), divisor = c->def->what == W_AVG ? numbers[0] : 1;
    float *values = ARENA_ARRAY(heap, float, dimensions_of(s));
    if (values == NULL) {
        return ctx_nomem(fx->cx, s->len);
    }
    for (uint32_t i = 0; i < dimensions_of(s); i++) {
        values[i] = (float)(numbers[i + 1] / divisor);
    }
    const Embedding e = embedding_of_floats(values, dimensions_of(s));
    return embedding_store(fx->cx, &e, c->result.oid, -1, heap, out);
}

#define DEF(function, which)                                                                                           \
    {                                                                                                                  \
        .name = (function), .what = (which), .state_bytes = ROUND16(sizeof(AggBytes)), .update = update,               \
        .combine = combine, .final = final, .save = agg_bytes_save, .load = agg_bytes_load                             \
    }

const AggDef *embedding_aggregate(const char *name)
{
    static const AggDef defs[] = {DEF("sum", W_SUM), DEF("avg", W_AVG)};
    return AGG_FIND(defs, name);
}
