/*
 * contrib/pgvector/index/kmeans.c: k clusters of about equal size, by halving again and again.
 *
 * Each step runs 2-means, and shares its clusters out between the two sides by their sizes. Where one side is tiny, as
 * with an outlier or with equal points, the step cuts in the middle instead. So the work is about n log k distances.
 */
#include "base/rng.h"
#include "base/work.h"
#include "contrib/pgvector/index/ivf_int.h"

enum { ROUNDS = 5, TRAINING_POINTS = 512, SIDE_SHARE_MIN = 16 };

typedef struct Halving {
    Ctx *cx;
    Clusters *c;
    uint32_t n_labels;
    float *normal, *sums[2]; /* the plane between the sides, and their points added up */
    float *middle;           /* a point of the plane */
} Halving;

static const float *point_of(const Halving *h, MinItem item)
{
    return h->c->points + item.value * h->c->width;
}

/* Puts the plane halfway between the two means. Returns the product of its normal with its points. */
static float set_plane(Halving *h, const uint32_t counts[2])
{
    const size_t width = h->c->width;
    point_scale(h->sums[0], width, 0.5F / (float)counts[0]);
    point_scale(h->sums[1], width, 0.5F / (float)counts[1]);
    for (size_t i = 0; i < width; i++) {
        h->normal[i] = h->sums[1][i] - h->sums[0][i];
        h->middle[i] = h->sums[1][i] + h->sums[0][i];
    }
    return distance_kernels()->dot(h->normal, h->middle, width);
}

/* Sets each priority to the point's height above the plane. The first sides are random ones. */
static void find_plane(Halving *h, MinItem *items, uint32_t n)
{
    FloatSumFn *dot = distance_kernels()->dot;
    const size_t width = h->c->width;
    const uint32_t step = n / TRAINING_POINTS + 1;
    float level = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        uint32_t counts[2] = {0};
        memset(h->sums[0], 0, 2 * width * sizeof(float));
        for (uint32_t i = 0; i < n; i += step) {
            const float *point = point_of(h, items[i]);
            const bool side =
                round > 0 ? dot(h->normal, point, width) > level : (i <= step ? i > 0 : mix64(i) % 2 != 0);
            point_add(h->sums[side], point, width);
            counts[side]++;
        }
        if (counts[0] == 0 || counts[1] == 0) {
            break;
        }
        level = set_plane(h, counts);
    }
    for (uint32_t i = 0; i < n; i++) {
        items[i].priority = dot(h->normal, point_of(h, items[i]), width) - level;
    }
}

/* Moves the points of one side to the front, and returns their number. */
static uint32_t cut(MinItem *items, uint32_t n)
{
    uint32_t above = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (items[i].priority > 0) {
            const MinItem item = items[i];
            items[i] = items[above];
            items[above++] = item;
        }
    }
    if (above > n / SIDE_SHARE_MIN && n - above > n / SIDE_SHARE_MIN) {
        return above;
    }
    MinHeap heap = {.v = items, .n = n};
    min_heap_order(&heap);
    while (heap.n > n / 2) {
        const MinItem least = min_heap_pop(&heap);
        items[heap.n] = least;
    }
    return n / 2;
}

/* The depth is at most SIDE_SHARE_MIN ln n. */
static Status divide(Halving *h, MinItem *items, uint32_t n, uint32_t k)
{
    ASSERT(k >= 1 && k <= n);
    if (k == 1) {
        for (uint32_t i = 0; i < n; i++) {
            h->c->labels[items[i].value] = h->n_labels;
        }
        h->n_labels++;
        return ST_OK;
    }
    TRY(ctx_work(h->cx, n * h->c->width));
    find_plane(h, items, n);
    const uint32_t front = cut(items, n), share = (uint32_t)(((uint64_t)k * front + n / 2) / n);
    const uint32_t k_front = share < 1 ? 1 : share < k ? share : k - 1;
    TRY(divide(h, items, front, k_front));
    return divide(h, items + front, n - front, k - k_front);
}

void kmeans_update(Clusters *c)
{
    memset(c->centroids, 0, c->k * c->width * sizeof(float));
    memset(c->sizes, 0, c->k * sizeof *c->sizes);
    for (size_t i = 0; i < c->n; i++) {
        point_add(c->centroids + c->labels[i] * c->width, c->points + i * c->width, c->width);
        c->sizes[c->labels[i]]++;
    }
    for (size_t i = 0; i < c->k; i++) {
        point_scale(c->centroids + i * c->width, c->width, c->sizes[i] > 0 ? 1 / (float)c->sizes[i] : 0);
    }
}

Status kmeans(Ctx *cx, Arena *arena, Clusters *c)
{
    MinItem *items = ARENA_ARRAY(arena, MinItem, c->n);
    float *room = ARENA_ARRAY(arena, float, 4 * c->width);
    c->labels = ARENA_ARRAY(arena, uint32_t, c->n);
    c->sizes = ARENA_ARRAY(arena, uint32_t, c->k);
    c->centroids = ARENA_ARRAY(arena, float, c->k * c->width);
    if (items == NULL || room == NULL || c->labels == NULL || c->sizes == NULL || c->centroids == NULL) {
        return ctx_nomem(cx, c->k * c->width * sizeof(float));
    }
    for (uint32_t i = 0; i < c->n; i++) {
        items[i].value = i;
    }
    Halving h = {cx, c, 0, room, {room + c->width, room + 2 * c->width}, room + 3 * c->width};
    TRY(divide(&h, items, c->n, c->k));
    kmeans_update(c);
    return ST_OK;
}
