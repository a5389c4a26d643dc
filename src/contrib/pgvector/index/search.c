/*
 * contrib/pgvector/index/search.c: which lists to read, and which of their rows to measure.
 *
 * A row is a candidate if its estimate, less a margin for the error, is within the k-th least distance so far.
 * Candidates are measured from the most promising on, so the limit falls quickly.
 *
 * Lists are read from the nearest on. A *hit* is a row that counts, and is among the k nearest or close to it. The
 * search ends when it has read a multiple of the lists that gave most of the hits. So it reads few lists where the data
 * has clusters, and all where it has none, and a filter makes it go as far as the rows that pass.
 *
 * An exact search reads all lists, and takes bounds in the place of estimates.
 */
#include "base/guard.h"
#include "base/minmax.h"
#include "contrib/pgvector/index/ivf_int.h"

enum { LISTS_AT_FIRST = 3, RESTARTS_MAX = 3 };
static const float SURE_MARGIN = 3; /* in standard deviations */

/* What a search keeps of a block of codes, since a greater k makes more of them candidates. */
typedef struct Estimates {
    float lower[BLOCK_CODES]; /* the estimate less the margin */
    float scale[BLOCK_CODES];
    Tid tids[BLOCK_CODES];
    float deviation;     /* of a code whose scale is 1 */
    float least;         /* `lower` of an unmeasured code, as of retake_candidates */
    uint32_t unmeasured; /* a bit for each code */
    uint32_t list;       /* how many lists had been read with its own */
} Estimates;

typedef struct Candidate {
    float lower;
    float likely; /* the estimate less one standard deviation */
    uint32_t list;
    double distance;
} Candidate;

/* What an effort stands for. */
typedef struct Effort {
    float margin;      /* in standard deviations */
    double reach;      /* scales the multiple of the lists with hits */
    double more_lists; /* beyond that */
} Effort;

typedef struct IvfSearcher {
    Ctx *cx; /* this and the next two: of the call underway */
    const Ivf *x;
    const IvfSearch *search;
    Effort effort;
    double query_norm, query_scale; /* IVF_PRODUCT: the square of its length, and what it was multiplied by */
    Directory *directory;
    Ranking ranking;
    U64Map visited; /* ids of lists */
    uint32_t n_read, n_restarts;
    uint32_t last_measured; /* the greatest Estimates.list of a candidate by the usual margin */
    ListCodes codes;
    VEC(Estimates) blocks;
    size_t n_sure;          /* blocks that measure_surely has seen */
    MinHeap waiting;        /* numbers of codes in `blocks`, by their estimates less a margin */
    VEC(Candidate) counted; /* those that were measured, and count */
    MinHeap scratch;
    float query[IVF_WIDTH_MAX];
} IvfSearcher;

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
static float exact_limit(const IvfSearcher *s)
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
static double take_ranked(IvfSearcher *s, size_t rank)
{
    min_heap_order(&s->scratch);
    for (; rank > 0; rank--) {
        (void)min_heap_pop(&s->scratch);
    }
    return s->scratch.v[0].priority;
}

/* The greatest `lower` of the k nearest rows. */
static float worst_of_nearest(const IvfSearcher *s)
{
    float worst = -INFINITY;
    for (size_t i = 0; i < s->counted.n; i++) {
        const Candidate *c = &s->counted.v[i];
        worst = c->distance <= *s->search->bound && c->lower > worst ? c->lower : worst;
    }
    return worst;
}

/* Where distances do not follow from estimates, rows are measured up to a multiple of the worst rank of a near one. */
static float ranked_limit(IvfSearcher *s)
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

static Status rank_lists(IvfSearcher *s)
{
    s->ranking.directory = s->directory;
    s->codes.version = s->directory->version;
    return ranking_begin(s->cx, &s->ranking);
}

static float candidate_limit(const IvfSearcher *s)
{
    return ivf_space_is_exact(&s->x->space) ? exact_limit(s) : INFINITY;
}

static float greatest_scale(const IvfSearcher *s)
{
    float most = 0;
    for (size_t i = 0; i < s->codes.size.codes; i++) {
        const float scale = block_of(s->codes.blocks, s->x->space.width, i)->scale[i % BLOCK_CODES];
        most = MAX(scale, most);
    }
    return most;
}

static Status add_candidates(IvfSearcher *s, const List *list)
{
    const CodeKernels *kernels = code_kernels();
    const size_t width = s->x->space.width, n = s->codes.size.codes;
    const float limit = candidate_limit(s);
    float deviation = 0;
    Probe probe;
    if (!VEC_RESERVE(&s->blocks, whole_blocks(n) / BLOCK_CODES) || !VEC_RESERVE(&s->waiting, n)) {
        return ctx_nomem(s->cx, s->blocks.n * sizeof(Estimates));
    }
    if (s->search->is_exact) {
        probe_init_bound(&probe, width, s->query, list->centroid, greatest_scale(s));
    } else {
        deviation = probe_init(&probe, width, s->query, list->centroid, s->effort.margin);
    }
    s->n_read++;
    for (size_t at = 0; at < n; at += BLOCK_CODES) {
        const CodeBlock *block = block_of(s->codes.blocks, width, at);
        Estimates *e = &s->blocks.v[s->blocks.n];
        e->deviation = deviation;
        e->unmeasured = n - at < BLOCK_CODES ? (1U << (n - at)) - 1 : UINT32_MAX;
        e->list = s->n_read;
        for (uint32_t mask = kernels->estimate(&probe, block, limit, e->lower) & e->unmeasured; mask != 0;
             mask &= mask - 1) {
            const size_t i = (size_t)__builtin_ctz(mask);
            s->waiting.v[s->waiting.n++] = (MinItem){e->lower[i], s->blocks.n * BLOCK_CODES + i};
        }
        memcpy(e->scale, block->scale, sizeof e->scale);
        memcpy(e->tids, block->tids, sizeof e->tids);
        s->blocks.n++;
    }
    return ST_OK;
}

/* Takes the candidates of the blocks from `first` on anew, by the present limit and this margin. */
static Status retake_candidates(IvfSearcher *s, size_t first, float margin)
{
    const float limit = candidate_limit(s);
    s->waiting.n = 0;
    for (size_t b = first; b < s->blocks.n; b++) {
        Estimates *e = &s->blocks.v[b];
        const float fall = e->deviation * (margin - s->effort.margin);
        float least = INFINITY;
        TRY(VEC_RESERVE(&s->waiting, BLOCK_CODES) ? ST_OK : ctx_nomem(s->cx, s->waiting.n * sizeof(MinItem)));
        for (uint32_t mask = e->unmeasured; mask != 0; mask &= mask - 1) {
            const size_t i = (size_t)__builtin_ctz(mask);
            const float lower = e->lower[i] - fall * e->scale[i];
            least = MIN(e->lower[i], least);
            if (lower <= limit) {
                s->waiting.v[s->waiting.n++] = (MinItem){lower, b * BLOCK_CODES + i};
            }
        }
        e->least = least;
    }
    min_heap_order(&s->waiting);
    return ST_OK;
}

static void forget_lists(IvfSearcher *s)
{
    u64map_clear(&s->visited);
    s->counted.n = s->blocks.n = s->waiting.n = s->n_sure = s->n_read = s->last_measured = 0;
}

/* If the list has been replaced, its rows are in new lists, or in some that were read before they came. */
static Status read_list(IvfSearcher *s, const List *list)
{
    bool found = false;
    TRY(u64map_put(&s->visited, list->id, 0) ? ctx_poll(s->cx) : ctx_nomem(s->cx, s->visited.count * sizeof(uint64_t)));
    TRY(stored_codes(s->cx, s->x, list->id, &s->codes, &found));
    if (found) {
        return add_candidates(s, list);
    }
    if (s->n_restarts++ < RESTARTS_MAX) {
        forget_lists(s);
    } else if (s->search->is_exact) {
        return ST_END;
    }
    directory_release(s->directory);
    s->directory = NULL;
    TRY(directory_acquire(s->cx, s->x, &s->directory));
    return rank_lists(s);
}

static Status read_lists(IvfSearcher *s, uint32_t until)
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

static bool has_waiting(const IvfSearcher *s, float limit)
{
    return s->waiting.n > 0 && s->waiting.v[0].priority <= limit;
}

static Status measure_batch(IvfSearcher *s, float limit, size_t most)
{
    Candidate batch[IVF_BATCH_MAX];
    Tid tids[IVF_BATCH_MAX];
    double distances[IVF_BATCH_MAX];
    uint32_t n = 0;
    for (; n < most && n < IVF_BATCH_MAX && has_waiting(s, limit); n++) {
        const size_t code = min_heap_pop(&s->waiting).value, i = code % BLOCK_CODES;
        Estimates *e = &s->blocks.v[code / BLOCK_CODES];
        const float rise = e->deviation * (s->effort.margin - 1) * e->scale[i];
        batch[n] = (Candidate){.lower = e->lower[i], .likely = e->lower[i] + rise, .list = e->list};
        tids[n] = e->tids[i];
        e->unmeasured &= ~(1U << i);
        s->last_measured = e->lower[i] <= limit && e->list > s->last_measured ? e->list : s->last_measured;
    }
    s->scratch.n = 0;
    if (!VEC_RESERVE(&s->counted, n) || !VEC_RESERVE(&s->scratch, s->counted.n + n)) {
        return ctx_nomem(s->cx, s->counted.n * sizeof(Candidate));
    }
    TRY(s->search->measure(s->search->arg, tids, n, distances));
    for (uint32_t i = 0; i < n; i++) {
        batch[i].distance = distances[i];
        s->counted.v[s->counted.n] = batch[i];
        s->counted.n += isnan(distances[i]) ? 0U : 1U;
    }
    return ST_OK;
}

static Status measure_by_bound(IvfSearcher *s)
{
    enum { BATCH_FIRST = 12, BATCH_GROWTH = 2 };
    for (size_t most = BATCH_FIRST; has_waiting(s, exact_limit(s)); most += BATCH_GROWTH) {
        TRY(measure_batch(s, exact_limit(s), most));
    }
    s->waiting.n = 0; /* the limit rises only with k */
    return ST_OK;
}

/* The limit takes a pass over the rows that count, so it is renewed when they have grown by a part. */
static Status measure_by_rank(IvfSearcher *s)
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

/* Are fewer than k rows within the ceiling so far? Then no other row would take the place of a missed one. */
static bool lacks_rows(const IvfSearcher *s)
{
    return *s->search->bound == s->search->ceiling && candidate_limit(s) < INFINITY;
}

static Status measure_surely(IvfSearcher *s)
{
    TRY(retake_candidates(s, s->n_sure, fmaxf(SURE_MARGIN, s->effort.margin)));
    s->n_sure = s->blocks.n;
    s->scratch.n = 0;
    TRY(VEC_RESERVE(&s->scratch, s->blocks.n) ? ST_OK : ctx_nomem(s->cx, s->blocks.n * sizeof(MinItem)));
    return measure_by_bound(s);
}

/* ---- when to stop ---- */

/* Where hits are lacking, all candidates stand in for them, and the codes that came closest to being one. */
static uint32_t lists_with_candidates(IvfSearcher *s)
{
    enum { CLOSEST_BLOCKS = 10 };
    uint64_t last = s->last_measured;
    ASSERT(s->n_sure == s->blocks.n && s->blocks.n <= s->scratch.cap);
    for (s->scratch.n = 0; s->scratch.n < s->blocks.n; s->scratch.n++) {
        const Estimates *e = &s->blocks.v[s->scratch.n];
        s->scratch.v[s->scratch.n] = (MinItem){e->least, e->list};
    }
    min_heap_order(&s->scratch);
    for (unsigned i = 0; i < CLOSEST_BLOCKS && s->scratch.n > 0; i++) {
        const uint64_t list = min_heap_pop(&s->scratch).value;
        last = MAX(list, last);
    }
    return (uint32_t)last;
}

static uint32_t lists_wanted(IvfSearcher *s)
{
    enum { HITS_FOR_A_LATE_ONE = 10 };
    if (*s->search->bound == INFINITY) {
        return 2 * s->n_read;
    }
    if (lacks_rows(s)) {
        return (uint32_t)ceil(lists_with_candidates(s) * (1 + s->effort.reach / 2) + s->effort.more_lists);
    }
    const float limit = ivf_space_is_exact(&s->x->space) ? exact_limit(s) : worst_of_nearest(s);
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
static void scale_query(IvfSearcher *s)
{
    const Directory *d = s->directory;
    const double norm = distance_kernels()->dot(s->query, s->query, d->width);
    const double norm_min = 1e-30; /* below it, products lose digits to underflow, and a scale would magnify that */
    double usual = 0;
    for (uint32_t i = 0; i < d->n; i++) {
        usual += d->norms[i];
    }
    const float scale = norm > norm_min && usual > 0 ? (float)sqrt(usual / d->n / norm) : 1;
    s->query_scale = isnormal(scale) ? scale : 1;
    s->query_norm = norm * s->query_scale * s->query_scale;
    s->ranking.spread = (float)sqrt(s->query_norm / fmin(s->x->space.dimensions, s->x->space.width));
    point_scale(s->query, d->width, (float)s->query_scale);
}

/* ---- whole searches ---- */

static Status search_likely(IvfSearcher *s)
{
    uint32_t until = LISTS_AT_FIRST;
    TRY(s->n_read > 0 ? retake_candidates(s, 0, s->effort.margin) : rank_lists(s));
    do {
        TRY(read_lists(s, until));
        TRY(ivf_space_is_exact(&s->x->space) ? measure_by_bound(s) : measure_by_rank(s));
        TRY(lacks_rows(s) ? measure_surely(s) : ST_OK);
        until = lists_wanted(s);
    } while (s->n_read < until && s->ranking.heap.n > 0);
    return ST_OK;
}

/* It keeps nothing for a greater k, since that would be something of each row. */
static Status search_exactly(IvfSearcher *s)
{
    forget_lists(s);
    TRY(rank_lists(s));
    while (s->ranking.heap.n > 0) {
        TRY(read_lists(s, s->n_read + LISTS_AT_FIRST));
        TRY(measure_by_bound(s));
        s->blocks.n = s->counted.n = 0;
    }
    return ST_OK;
}

static Status begin(IvfSearcher *s)
{
    const IvfSpace *space = &s->x->space;
    IvfKind kind = IVF_REGULAR;
    if (!ivf_point(space, s->search->query, s->query, &kind) || kind != IVF_REGULAR ||
        (s->search->is_exact && !ivf_space_is_exact(space))) {
        return ST_END;
    }
    s->effort = effort_of(space->metric, s->search->effort);
    s->effort.margin = ivf_space_is_exact(space) ? s->effort.margin : 1;
    s->ranking.query = s->query;
    s->ranking.by_product = space->metric == IVF_PRODUCT;
    TRY(directory_acquire(s->cx, s->x, &s->directory));
    if (s->ranking.by_product) {
        scale_query(s);
    }
    return ST_OK;
}

static Status run(IvfSearcher *s)
{
    TRY(s->directory == NULL ? begin(s) : ST_OK);
    s->n_sure = s->n_restarts = 0;
    return s->search->is_exact ? search_exactly(s) : search_likely(s);
}

static IvfSearcher *searcher_new(Budget *budget)
{
    IvfSearcher *s = mem_alloc(budget, sizeof *s);
    if (s != NULL) {
        memset(s, 0, offsetof(IvfSearcher, query));
        s->ranking.heap.budget = s->codes.bytes.budget = s->blocks.budget = budget;
        s->waiting.budget = s->counted.budget = s->scratch.budget = budget;
        u64map_init(&s->visited, budget);
    }
    return s;
}

Status ivf_search(Ctx *cx, const Ivf *x, const IvfSearch *search, Budget *budget, void **io_searcher)
{
    ASSERT(search->k > 0 && search->effort > 0);
    IvfSearcher *s = *io_searcher = *io_searcher != NULL ? *io_searcher : searcher_new(budget);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    s->cx = cx;
    s->x = x;
    s->search = search;
    const Status st = GUARDED(cx, run(s));
    VEC_DONE(&s->codes.bytes); /* a merge of partitions keeps many searchers */
    VEC_DONE(&s->waiting);
    return st;
}

void ivf_searcher_free(void *searcher)
{
    IvfSearcher *s = searcher;
    directory_release(s->directory);
    u64map_done(&s->visited);
    VEC_DONE(&s->ranking.heap);
    VEC_DONE(&s->codes.bytes);
    VEC_DONE(&s->waiting);
    VEC_DONE(&s->blocks);
    VEC_DONE(&s->counted);
    VEC_DONE(&s->scratch);
    mem_free(s->blocks.budget, s, sizeof *s);
}

static Status sample_lists(IvfSearcher *s, double *out_share)
{
    enum { SAMPLE_LISTS = 32 };
    size_t n_codes = 1;
    TRY(begin(s));
    for (uint32_t i = 0; i < s->directory->n; i += s->directory->n / SAMPLE_LISTS + 1) {
        bool found = false;
        TRY(stored_codes(s->cx, s->x, s->directory->lists[i]->id, &s->codes, &found));
        TRY(found ? add_candidates(s, s->directory->lists[i]) : ST_OK);
        n_codes += s->codes.size.codes;
    }
    *out_share = (double)s->waiting.n / (double)n_codes;
    return ST_OK;
}

Status ivf_share_within(Ctx *cx, const Ivf *x, Str query, double ceiling, double *out_share)
{
    const IvfSearch search = {.query = query, .effort = 1, .is_exact = true, .bound = &ceiling};
    IvfSearcher *s = searcher_new(cx->budget);
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    s->cx = cx;
    s->x = x;
    s->search = &search;
    *out_share = 1;
    const Status st = GUARDED(cx, sample_lists(s, out_share));
    ivf_searcher_free(s);
    return st != ST_END ? st : ST_OK;
}
