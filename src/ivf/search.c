/*
 * ivf/search.c: which lists to read, and which of their rows to measure.
 *
 * A row is a candidate if its estimate, less a margin for the error, is within the k-th least distance so far.
 * Candidates are measured from the most promising on, so the limit falls quickly.
 *
 * Lists are read from the nearest on. A *hit* is a row that counts, and is among the k nearest or close to it. The
 * search ends when it has read a multiple of the lists that gave most of the hits. So it reads few lists where the data
 * has clusters, and all where it has none, and a filter makes it go as far as the rows that pass.
 */
#include "base/guard.h"
#include "ivf/ivf_int.h"

enum { LISTS_AT_FIRST = 3, RESTARTS_MAX = 3 };
static const float SURE_MARGIN = 4; /* in standard deviations */

typedef struct Candidate {
    Tid tid;
    float lower;   /* the estimate less the margin */
    float likely;  /* the estimate less one standard deviation */
    uint32_t list; /* how many lists had been read with its own */
    double distance;
} Candidate;

/* What an effort stands for. */
typedef struct Effort {
    float margin;      /* in standard deviations */
    double reach;      /* scales the multiple of the lists with hits */
    double more_lists; /* beyond that */
} Effort;

typedef struct Searcher {
    Ctx *cx;
    const Ivf *x;
    const IvfSearch *search;
    Effort effort;
    float *query;
    double query_norm, query_scale; /* IVF_PRODUCT: the square of its length, and what it was multiplied by */
    Directory *directory;
    Ranking ranking;
    U64Map visited; /* ids of lists */
    uint32_t n_read, n_restarts;
    ListCodes codes;
    VEC(Candidate) candidates;
    MinHeap waiting;        /* places in `candidates`, by `lower` */
    VEC(Candidate) counted; /* those that were measured, and count */
    MinHeap scratch;
} Searcher;

/* The constants are fitted to the data of bench/vectors.py, and to normal data with and without clusters. */
static Effort effort_of(IvfMetric metric, double effort)
{
    effort *= metric == IVF_PRODUCT ? 1.5 : 1; /* centroids say less about products than about distances */
    return (Effort){.margin = (float)fmax(0.3, 1.8 + 0.35 * log2(effort)),
                    .reach = sqrt(effort),
                    .more_lists = 9 * pow(effort, 0.75)};
}

/* Few hits say little about where the next ones are, so the search goes further beyond them. */
static double multiple_for(const Effort *effort, size_t hits)
{
    return 1 + effort->reach * (0.5 + 2.5 / sqrt((double)hits + 1));
}

/* ---- the limit of estimates ---- */

/* The bound in the terms of estimates, a little more for their rounding. */
static float exact_limit(const Searcher *s)
{
    const double bound = *s->search->bound, slack = 1e-5;
    switch (s->x->space.metric) {
    case IVF_PRODUCT: return (float)(s->query_norm * (1 + slack) + 2 * s->query_scale * bound);
    case IVF_COSINE: return (float)(2 * bound + slack / 10);
    case IVF_HAMMING: return (float)(bound * (1 + slack));
    default: return (float)(bound * bound * (1 + slack));
    }
}

/* The item of s->scratch that so many others precede. */
static double take_ranked(Searcher *s, size_t rank)
{
    min_heap_order(&s->scratch);
    for (; rank > 0; rank--) {
        (void)min_heap_pop(&s->scratch);
    }
    return s->scratch.v[0].priority;
}

/* The greatest `lower` of the k nearest rows. */
static float worst_of_nearest(const Searcher *s)
{
    float worst = -INFINITY;
    for (size_t i = 0; i < s->counted.n; i++) {
        const Candidate *c = &s->counted.v[i];
        worst = c->distance <= *s->search->bound && c->lower > worst ? c->lower : worst;
    }
    return worst;
}

/* Where distances do not follow from estimates, rows are measured up to a multiple of the worst rank of a near one. */
static float ranked_limit(Searcher *s)
{
    enum { ROWS_FOR_A_LIST = 8 };
    const float worst = worst_of_nearest(s);
    size_t rank = 0;
    for (size_t i = 0; i < s->counted.n; i++) {
        s->scratch.v[i].priority = s->counted.v[i].lower;
        rank += s->counted.v[i].lower <= worst;
    }
    s->scratch.n = s->counted.n;
    rank = (size_t)((double)rank * (1 + 2 * s->effort.reach) + ROWS_FOR_A_LIST * s->effort.more_lists);
    return rank < s->counted.n ? (float)take_ranked(s, rank) : INFINITY;
}

/* ---- reading lists ---- */

static Status rank_lists(Searcher *s)
{
    s->ranking.directory = s->directory;
    s->codes.version = s->directory->version;
    return ranking_begin(s->cx, &s->ranking);
}

static Status add_candidates(Searcher *s, const List *list)
{
    const CodeKernels *kernels = code_kernels();
    const size_t width = s->x->space.width, n = s->codes.size.codes;
    const bool is_exact = space_is_exact(&s->x->space);
    const float limit = is_exact ? exact_limit(s) : INFINITY;
    /* With a greatest distance and too few rows within it, no other row would take the place of a missed one. */
    const bool lacks_rows = limit < INFINITY && s->counted.n < s->search->k;
    const float margin = !is_exact ? 1 : lacks_rows ? SURE_MARGIN : s->effort.margin;
    float lower[BLOCK_CODES];
    Probe probe;
    if (!VEC_RESERVE(&s->candidates, n) || !VEC_RESERVE(&s->waiting, n)) {
        return ctx_nomem(s->cx, s->candidates.n * sizeof(Candidate));
    }
    const float rise = probe_init(&probe, width, s->query, list->centroid, margin) * (margin - 1);
    s->n_read++;
    for (size_t at = 0; at < n; at += BLOCK_CODES) {
        const CodeBlock *block = block_of(s->codes.blocks, width, at);
        uint32_t mask = kernels->estimate(&probe, block, limit, lower);
        for (mask &= n - at < BLOCK_CODES ? (1U << (n - at)) - 1 : UINT32_MAX; mask != 0; mask &= mask - 1) {
            const int i = __builtin_ctz(mask);
            s->waiting.v[s->waiting.n++] = (MinItem){lower[i], s->candidates.n};
            s->candidates.v[s->candidates.n++] = (Candidate){.tid = block->tids[i],
                                                             .lower = lower[i],
                                                             .likely = lower[i] + rise * block->scale[i],
                                                             .list = s->n_read};
        }
    }
    return ST_OK;
}

/* If the list has been replaced, its rows are in new lists, or in some that were read before they came. */
static Status read_list(Searcher *s, const List *list)
{
    bool found = false;
    TRY(u64map_put(&s->visited, list->id, 0) ? ST_OK : ctx_nomem(s->cx, s->visited.count * sizeof(uint64_t)));
    TRY(stored_codes(s->cx, s->x, list->id, &s->codes, &found));
    if (found) {
        return add_candidates(s, list);
    }
    if (s->n_restarts++ < RESTARTS_MAX) {
        u64map_clear(&s->visited);
        s->counted.n = s->candidates.n = s->waiting.n = s->n_read = 0;
    }
    directory_release(s->directory);
    s->directory = NULL;
    TRY(directory_acquire(s->cx, s->x, &s->directory));
    return rank_lists(s);
}

static Status read_lists(Searcher *s, uint32_t until)
{
    while (s->n_read < until && s->ranking.heap.n > 0) {
        const List *list = ranking_next(&s->ranking);
        uint64_t unused = 0;
        TRY(u64map_get(&s->visited, list->id, &unused) ? ST_OK : read_list(s, list));
    }
    min_heap_order(&s->waiting);
    return ST_OK;
}

/* ---- measuring rows ---- */

static bool has_waiting(const Searcher *s, float limit)
{
    return s->waiting.n > 0 && s->waiting.v[0].priority <= limit;
}

static Status measure_batch(Searcher *s, float limit, size_t most)
{
    Candidate *batch[IVF_BATCH_MAX];
    Tid tids[IVF_BATCH_MAX];
    double distances[IVF_BATCH_MAX];
    uint32_t n = 0;
    for (; n < most && n < IVF_BATCH_MAX && has_waiting(s, limit); n++) {
        batch[n] = &s->candidates.v[min_heap_pop(&s->waiting).value];
        tids[n] = batch[n]->tid;
    }
    s->scratch.n = 0;
    if (!VEC_RESERVE(&s->counted, n) || !VEC_RESERVE(&s->scratch, s->counted.n + n)) {
        return ctx_nomem(s->cx, s->counted.n * sizeof(Candidate));
    }
    TRY(s->search->measure(s->search->arg, tids, n, distances));
    for (uint32_t i = 0; i < n; i++) {
        batch[i]->distance = distances[i];
        s->counted.v[s->counted.n] = *batch[i];
        s->counted.n += isnan(distances[i]) ? 0U : 1U;
    }
    return ST_OK;
}

static Status measure_by_bound(Searcher *s)
{
    enum { BATCH_FIRST = 12, BATCH_GROWTH = 2 };
    for (size_t most = BATCH_FIRST; has_waiting(s, exact_limit(s)); most += BATCH_GROWTH) {
        TRY(measure_batch(s, exact_limit(s), most));
    }
    s->waiting.n = s->candidates.n = 0; /* the limit never rises */
    return ST_OK;
}

/* The limit takes a pass over the rows that count, so it is renewed when they have grown by a part. */
static Status measure_by_rank(Searcher *s)
{
    float limit = ranked_limit(s);
    while (has_waiting(s, limit)) {
        const size_t enough = s->counted.n + s->counted.n / 4;
        while (s->counted.n <= enough && has_waiting(s, limit)) {
            TRY(measure_batch(s, limit, IVF_BATCH_MAX / 2));
        }
        limit = ranked_limit(s);
    }
    return ST_OK;
}

/* ---- when to stop ---- */

static uint32_t lists_wanted(Searcher *s)
{
    enum { HITS_FOR_A_LATE_ONE = 10 };
    if (*s->search->bound == INFINITY) {
        return 2 * s->n_read;
    }
    const float limit = space_is_exact(&s->x->space) ? exact_limit(s) : worst_of_nearest(s);
    s->scratch.n = 0;
    for (size_t i = 0; i < s->counted.n; i++) {
        const Candidate *c = &s->counted.v[i];
        if (c->distance <= *s->search->bound || c->likely <= limit) {
            s->scratch.v[s->scratch.n++].priority = -(double)c->list;
        }
    }
    const double multiple = multiple_for(&s->effort, s->scratch.n);
    const double with_hits =
        s->scratch.n >= s->search->k ? -take_ranked(s, (s->scratch.n - 1) / HITS_FOR_A_LATE_ONE) : s->n_read;
    return (uint32_t)ceil(with_hits * multiple + s->effort.more_lists);
}

/* The order by inner product does not depend on the query's length. Estimates are best at that of the centroids. */
static void scale_query(Searcher *s)
{
    const Directory *d = s->directory;
    const double norm = distance_kernels()->dot(s->query, s->query, d->width);
    double usual = 0;
    for (uint32_t i = 0; i < d->n; i++) {
        usual += d->norms[i];
    }
    const float scale = norm > 0 && usual > 0 ? (float)sqrt(usual / d->n / norm) : 1;
    s->query_scale = isnormal(scale) ? scale : 1;
    s->query_norm = norm * s->query_scale * s->query_scale;
    s->ranking.spread = (float)sqrt(s->query_norm / fmin(s->x->space.dimensions, s->x->space.width));
    point_scale(s->query, d->width, (float)s->query_scale);
}

static Status run(Searcher *s)
{
    TRY(directory_acquire(s->cx, s->x, &s->directory));
    if (s->ranking.by_product) {
        scale_query(s);
    }
    TRY(rank_lists(s));
    for (uint32_t until = LISTS_AT_FIRST; s->n_read < until && s->ranking.heap.n > 0; until = lists_wanted(s)) {
        TRY(read_lists(s, until));
        TRY(space_is_exact(&s->x->space) ? measure_by_bound(s) : measure_by_rank(s));
    }
    return ST_OK;
}

Status ivf_search(Ctx *cx, const Ivf *x, const IvfSearch *search)
{
    Budget *budget = cx->budget;
    float query[IVF_WIDTH_MAX];
    ASSERT(search->k > 0 && search->effort > 0);
    if (!ivf_point(&x->space, search->query, query) || point_may_be_shortened(query, x->space.width)) {
        return ST_END;
    }
    Searcher s = {.cx = cx,
                  .x = x,
                  .search = search,
                  .effort = effort_of(x->space.metric, search->effort),
                  .query = query,
                  .ranking = {.query = query, .by_product = x->space.metric == IVF_PRODUCT, .heap = {.budget = budget}},
                  .codes = {.bytes = {.budget = budget}},
                  .candidates = {.budget = budget},
                  .waiting = {.budget = budget},
                  .counted = {.budget = budget},
                  .scratch = {.budget = budget}};
    u64map_init(&s.visited, budget);
    const Status st = GUARDED(cx, run(&s));
    directory_release(s.directory);
    u64map_done(&s.visited);
    VEC_DONE(&s.ranking.heap);
    VEC_DONE(&s.codes.bytes);
    VEC_DONE(&s.candidates);
    VEC_DONE(&s.waiting);
    VEC_DONE(&s.counted);
    VEC_DONE(&s.scratch);
    return st;
}
