/*
 * contrib/pgvector/index/ranking.c: the lists that are nearest to a point.
 *
 * Centroids have codes as rows do. Only those whose estimate may win get their distance computed.
 */
#include "contrib/pgvector/index/ivf_int.h"

#include "base/minmax.h"

/* In standard deviations of an estimate. A search reads several lists, so their order matters less. */
static const float NEAREST_MARGIN = 1.5F, RANKING_MARGIN = 1;
static const float RADIUS_MARGIN = 2; /* in units of Ranking.spread */

enum { STEP_LISTS = 2048 };

typedef struct Nearest {
    const Directory *d;
    const float *point;
    const List *except;
    FloatSumFn *l2_squared;
    float distance;
    uint32_t at;
} Nearest;

static void try_list(Nearest *best, uint32_t at)
{
    const List *list = at < best->d->n ? best->d->lists[at] : best->except;
    const float distance =
        list != best->except ? best->l2_squared(best->point, list->centroid, best->d->width) : INFINITY;
    if (distance < best->distance) {
        best->distance = distance;
        best->at = at;
    }
}

/* The list with the least estimate goes first, since its distance rules out most others. */
static void try_lists(Nearest *best, const Probe *probe, uint32_t first, uint32_t n)
{
    const CodeKernels *kernels = code_kernels();
    float lower[STEP_LISTS], least = best->distance;
    uint32_t least_at = LIST_NONE;
    for (uint32_t at = 0; at < n; at += BLOCK_CODES) {
        uint32_t mask =
            kernels->estimate(probe, block_of(best->d->blocks, best->d->width, first + at), least, lower + at);
        for (; mask != 0; mask &= mask - 1) {
            const uint32_t i = at + (uint32_t)__builtin_ctz(mask);
            if (i < n && lower[i] < least) {
                least = lower[i];
                least_at = first + i;
            }
        }
    }
    try_list(best, least_at);
    for (uint32_t i = 0; i < n; i++) {
        if (UNLIKELY(lower[i] < best->distance) && first + i != least_at) {
            try_list(best, first + i);
        }
    }
}

uint32_t nearest_list(const Directory *d, const float *point, float limit, const List *except)
{
    Nearest best = {d, point, except, distance_kernels()->l2_squared, limit, LIST_NONE};
    Probe probe;
    (void)probe_init(&probe, d->width, point, d->origin, NEAREST_MARGIN);
    for (uint32_t first = 0; first < d->n; first += STEP_LISTS) {
        try_lists(&best, &probe, first, MIN(d->n - first, STEP_LISTS));
    }
    return best.at;
}

/* An item's value is a place in the directory, and has this bit once its priority is no estimate any more. */
static const uint64_t IS_COMPUTED = UINT64_C(1) << 32;

/* Less the centroid's norm, the distance is |q|^2 - 2 <q, c>. A wide list promises more than its centroid does. */
static double priority_of(const Ranking *r, uint32_t at, float distance)
{
    const Directory *d = r->directory;
    return r->by_product ? distance - d->norms[at] - 2 * RADIUS_MARGIN * r->spread * d->lists[at]->radius : distance;
}

Status ranking_begin(Ctx *cx, Ranking *r)
{
    const Directory *d = r->directory;
    const CodeKernels *kernels = code_kernels();
    float lower[BLOCK_CODES];
    Probe probe;
    r->heap.n = 0;
    TRY(VEC_RESERVE(&r->heap, d->n) ? ST_OK : ctx_nomem(cx, d->n * sizeof(MinItem)));
    (void)probe_init(&probe, d->width, r->query, d->origin, RANKING_MARGIN);
    for (uint32_t at = 0; at < d->n; at++) {
        if (at % BLOCK_CODES == 0) {
            (void)kernels->estimate(&probe, block_of(d->blocks, d->width, at), 0, lower);
        }
        r->heap.v[at] = (MinItem){priority_of(r, at, lower[at % BLOCK_CODES]), at};
    }
    r->heap.n = d->n;
    min_heap_order(&r->heap);
    return ST_OK;
}

List *ranking_next(Ranking *r)
{
    const Directory *d = r->directory;
    while (r->heap.n > 0 && (r->heap.v[0].value & IS_COMPUTED) == 0) {
        const uint32_t at = (uint32_t)r->heap.v[0].value;
        const float distance = distance_kernels()->l2_squared(r->query, d->lists[at]->centroid, d->width);
        min_heap_replace_first(&r->heap, (MinItem){priority_of(r, at, distance), at | IS_COMPUTED});
    }
    return r->heap.n > 0 ? d->lists[(uint32_t)min_heap_pop(&r->heap).value] : NULL;
}
