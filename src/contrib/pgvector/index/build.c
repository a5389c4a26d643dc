/*
 * contrib/pgvector/index/build.c: the lists of a whole table.
 *
 * Centroids are trained on a sample. Each row is assigned to the nearest one, and the rows of each centroid are then
 * written as rewrite.c does it, with their true mean, and split if they are many. Only the sample's points are in
 * memory together.
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "contrib/pgvector/index/ivf_int.h"

enum { SAMPLE_FOR_A_LIST = 48, SAMPLE_FOR_A_LIST_MIN = 12, TRAINING_ROUNDS = 3, CLUSTER_MIN = 3, TASK_ROWS = 512 };

typedef struct Builder {
    const Ivf *x;
    const IvfBuild *how;
    Arena arena;
    Clusters sample;
    uint32_t target;
    Directory *centroids;
    uint32_t *labels; /* by row; LIST_NONE: it is not to be in the index */
    Tid *grouped;     /* the rows by their labels */
    size_t *starts;   /* where those of each label begin, and the end */
} Builder;

static Status run_on_rows(Builder *b, IvfPhase phase, IvfTask *task, size_t n_rows)
{
    return b->how->run(b->how->arg, phase, task, b, (n_rows + TASK_ROWS - 1) / TASK_ROWS);
}

/* ---- training ---- */

/* Takes one row of each of `most` equal stretches of the table, if that has any with a point. */
static Status take_sample(Ctx *cx, Builder *b, size_t most, float *points, size_t *out_rows)
{
    const IvfBuild *how = b->how;
    *out_rows = 0;
    for (size_t i = 0; i < most; i++) {
        const size_t from = how->n_tids * i / most, n = how->n_tids * (i + 1) / most - from;
        bool found = false;
        for (size_t tried = 0; tried < n && !found; tried++) {
            const Tid tid = how->tids[from + (mix64(i) % n + tried) % n];
            TRY(how->rows.read(how->rows.arg, cx, tid, points + b->sample.n * b->sample.width, &found));
            *out_rows += found && tried == 0 ? n : 0;
        }
        b->sample.n += found;
    }
    return ST_OK;
}

/* Leaves out the centroids of tiny clusters, which are mostly noise. One remains, by SAMPLE_FOR_A_LIST_MIN. */
static Status take_centroids(Ctx *cx, Builder *b)
{
    Clusters *c = &b->sample;
    uint32_t kept = 0;
    for (size_t i = 0; i < c->k; i++) {
        if (c->sizes[i] >= CLUSTER_MIN || c->k == 1) {
            memmove(c->centroids + kept++ * c->width, c->centroids + i * c->width, c->width * sizeof(float));
        }
    }
    ASSERT(kept > 0);
    c->k = kept;
    directory_release(b->centroids);
    b->centroids = NULL;
    return directory_of_centroids(cx, c->width, c->centroids, c->k, &b->centroids);
}

static uint32_t label_of(const Builder *b, const float *point)
{
    const uint32_t label = nearest_list(b->centroids, point, INFINITY, NULL);
    return label != LIST_NONE ? label : 0;
}

static Status label_sample(void *arg, Ctx *cx, const IvfRows *rows, size_t number)
{
    const Builder *b = arg;
    (void)rows;
    for (size_t i = number * TASK_ROWS; i < (number + 1) * TASK_ROWS && i < b->sample.n; i++) {
        b->sample.labels[i] = label_of(b, b->sample.points + i * b->sample.width);
    }
    return ctx_poll(cx);
}

static size_t least_of(size_t a, size_t b)
{
    return MIN(a, b);
}

/* b->centroids stays NULL if no row has a point. */
static Status train(Ctx *cx, Builder *b)
{
    const size_t n = b->how->n_tids, point_bytes = b->x->space.width * sizeof(float);
    const size_t wanted = (n / list_target_of_rows(n) + 1) * SAMPLE_FOR_A_LIST;
    const size_t most = least_of(least_of(n, wanted), b->how->sample_bytes / point_bytes + 1);
    float *points = arena_alloc(&b->arena, most * point_bytes);
    size_t rows = 0;
    b->sample = (Clusters){.width = b->x->space.width, .points = points};
    TRY(points != NULL ? take_sample(cx, b, most, points, &rows) : ctx_nomem(cx, most * point_bytes));
    if (b->sample.n == 0) {
        return ST_OK;
    }
    b->target = list_target_of_rows(rows);
    b->sample.k = (uint32_t)least_of(rows / b->target, b->sample.n / SAMPLE_FOR_A_LIST_MIN) + 1;
    TRY(kmeans(cx, &b->arena, &b->sample));
    for (unsigned round = 0; round < TRAINING_ROUNDS; round++) {
        TRY(take_centroids(cx, b));
        TRY(run_on_rows(b, IVF_TRAINING, label_sample, b->sample.n));
        kmeans_update(&b->sample);
    }
    return take_centroids(cx, b);
}

/* ---- all rows ---- */

static Status label_rows(void *arg, Ctx *cx, const IvfRows *rows, size_t number)
{
    const Builder *b = arg;
    float point[IVF_WIDTH_MAX];
    for (size_t i = number * TASK_ROWS; i < (number + 1) * TASK_ROWS && i < b->how->n_tids; i++) {
        bool found = false;
        TRY(rows->read(rows->arg, cx, b->how->tids[i], point, &found));
        b->labels[i] = found ? label_of(b, point) : LIST_NONE;
    }
    return ST_OK;
}

/* A counting sort. */
static void group_rows(const Builder *b)
{
    for (size_t i = 0; i < b->how->n_tids; i++) {
        if (b->labels[i] != LIST_NONE) {
            b->starts[b->labels[i]]++;
        }
    }
    for (uint32_t label = 0; label < b->centroids->n; label++) {
        b->starts[label + 1] += b->starts[label];
    }
    for (size_t i = b->how->n_tids; i-- > 0;) {
        if (b->labels[i] != LIST_NONE) {
            b->grouped[--b->starts[b->labels[i]]] = b->how->tids[i];
        }
    }
}

static Status write_group(void *arg, Ctx *cx, const IvfRows *rows, size_t label)
{
    const Builder *b = arg;
    Rewrite r = {.x = b->x, .rows = rows, .target = b->target};
    return rewrite_rows(cx, &r, b->grouped + b->starts[label], b->starts[label + 1] - b->starts[label]);
}

static Status build(Ctx *cx, Builder *b)
{
    const size_t n = b->how->n_tids;
    TRY(n > 0 ? train(cx, b) : ST_OK);
    if (b->centroids == NULL) {
        return ST_OK;
    }
    arena_reset(&b->arena);
    b->labels = ARENA_ARRAY(&b->arena, uint32_t, n);
    b->grouped = ARENA_ARRAY(&b->arena, Tid, n);
    b->starts = ARENA_ARRAY(&b->arena, size_t, b->centroids->n + 1);
    if (b->labels == NULL || b->grouped == NULL || b->starts == NULL) {
        return ctx_nomem(cx, n * sizeof(Tid));
    }
    TRY(run_on_rows(b, IVF_ASSIGNING, label_rows, n));
    group_rows(b);
    return b->how->run(b->how->arg, IVF_WRITING, write_group, b, b->centroids->n);
}

Status ivf_build(Ctx *cx, const Ivf *x, const IvfBuild *how)
{
    Builder b = {.x = x, .how = how};
    arena_init(&b.arena, cx->budget, IVF_ARENA_BYTES);
    const Status st = build(cx, &b);
    directory_release(b.centroids);
    arena_done(&b.arena);
    return st;
}
