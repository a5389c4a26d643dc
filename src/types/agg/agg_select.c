/*
 * types/agg/agg_select.c: bringing the values of some ranks to their places, without sorting the others (see agg_select.h).
 *
 * Hoare's selection, which follows only the parts that have a wanted rank. After too many bad pivots the rest is sorted.
 */
#include "types/agg/agg_select.h"

#include "base/rng.h"
#include "base/sort.h"
#include "base/try.h"
#include "base/work.h"

enum { DEPTH_MAX = 96 };

typedef struct Selection {
    Ctx *cx;
    char *values;
    PhysType phys;
} Selection;

/* An integer in the order of the values; NaN is the greatest. */
static inline int64_t key_of(PhysType phys, const char *value)
{
    if (phys != P_F64) {
        return phys == P_I32 ? (int32_t)load_u32(value) : (int64_t)load_u64(value);
    }
    const int64_t bits = (int64_t)load_u64(value), infinity = INT64_C(0x7ff) << 52;
    return (bits & INT64_MAX) > infinity ? INT64_MAX : bits < 0 ? bits ^ INT64_MAX : bits;
}

static int compare(const void *a, const void *b, void *arg)
{
    const Selection *s = arg;
    const int64_t x = key_of(s->phys, a), y = key_of(s->phys, b);
    return (x > y) - (x < y);
}

/* Moves the values from .. to - 1 that are below `limit` to the front, without a branch on them. Returns where the others begin. */
static inline __attribute__((always_inline)) uint32_t split_as(PhysType phys, char *values, uint32_t from, uint32_t to,
                                                               int64_t limit)
{
    const size_t width = phys == P_I32 ? 4 : 8;
    for (uint32_t i = from; i < to; i++) {
        char value[8];
        memcpy(value, values + i * width, width);
        memmove(values + i * width, values + from * width, width);
        memcpy(values + from * width, value, width);
        from += key_of(phys, value) < limit;
    }
    return from;
}

static uint32_t split(const Selection *s, uint32_t from, uint32_t to, int64_t limit)
{
    return s->phys == P_I32   ? split_as(P_I32, s->values, from, to, limit)
           : s->phys == P_I64 ? split_as(P_I64, s->values, from, to, limit)
                              : split_as(P_F64, s->values, from, to, limit);
}

static uint32_t ranks_below(const uint32_t *ranks, uint32_t n, uint32_t end)
{
    uint32_t below = 0;
    while (below < n && ranks[below] < end) {
        below++;
    }
    return below;
}

static Status select_in(Selection *s, uint32_t from, uint32_t to, const uint32_t *ranks, uint32_t n_ranks, int depth)
{
    const size_t width = phys_bytes(s->phys);
    if (n_ranks == 0 || to - from < 2) {
        return ST_OK;
    }
    if (depth == DEPTH_MAX) {
        return sort_array(s->cx, s->values + from * width, to - from, width, compare, s);
    }
    TRY(ctx_work(s->cx, to - from));
    const uint32_t place = from + (uint32_t)(mix64((uint64_t)from << 32 | to) % (to - from));
    const int64_t pivot = key_of(s->phys, s->values + place * width);
    uint32_t middle = split(s, from, to, pivot);
    const uint32_t below = ranks_below(ranks, n_ranks, middle);
    TRY(select_in(s, from, middle, ranks, below, depth + 1));
    if (middle == from) { /* the pivot is the least: all that equal it are done with */
        middle = pivot < INT64_MAX ? split(s, from, to, pivot + 1) : to;
    }
    const uint32_t done = ranks_below(ranks, n_ranks, middle);
    return select_in(s, middle, to, ranks + done, n_ranks - done, depth + 1);
}

static int by_rank(const void *a, const void *b, void *arg)
{
    (void)arg;
    return (*(const uint32_t *)a > *(const uint32_t *)b) - (*(const uint32_t *)a < *(const uint32_t *)b);
}

bool agg_can_select(const ValueType *t)
{
    return t->oid == OID_FLOAT8 || t->oid == OID_INT4 || t->oid == OID_INT8 || t->oid == OID_DATE ||
           t->oid == OID_TIMESTAMP || t->oid == OID_TIMESTAMPTZ;
}

Status agg_select(Ctx *cx, const ValueType *t, void *io_values, uint32_t n, uint32_t *io_ranks, uint32_t n_ranks)
{
    ASSERT(agg_can_select(t));
    Selection s = {cx, io_values, (PhysType)t->phys};
    TRY(sort_array(cx, io_ranks, n_ranks, sizeof *io_ranks, by_rank, NULL));
    ASSERT(n_ranks == 0 || io_ranks[n_ranks - 1] < n);
    return select_in(&s, 0, n, io_ranks, n_ranks, 0);
}
